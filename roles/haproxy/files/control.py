# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect and verify the HAProxy instance of a cluster, and carry its server states across a reload."""

from __future__ import annotations

import argparse
import csv
import json
import os
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

TIMEOUT = 3.0
MYSQL_PROTOCOL_VERSION, MYSQL_ERROR_PACKET = 10, 0xFF
OPEN, REFUSED, UNREACHABLE = "open", "refused", "unreachable"
PAUSE = ":pause"
"""The server that only delays retries. It is the last of its backend."""
Endpoint = tuple[str, int]


@dataclass(frozen=True)
class Server:
    """A ``server`` line. HAProxy numbers the servers of a backend from 1."""

    backend: str
    backend_id: int
    name: str
    number: int
    endpoint: Endpoint
    weight: int
    checked: bool


@dataclass
class Config:
    """What this program needs from a configuration that the role wrote."""

    checksum: str = ""
    socket: str = ""
    state_file: str = ""
    binds: dict[str, list[Endpoint]] = field(default_factory=dict)
    servers: list[Server] = field(default_factory=list)

    def backend(self, name: str) -> dict[str, Endpoint]:
        return {server.name: server.endpoint for server in self.servers if server.backend == name and server.checked}


def parse_endpoint(text: str) -> Endpoint:
    address, _colon, port = text.removeprefix("ipv6@").rpartition(":")
    return address, int(port)


def format_endpoint(endpoint: Endpoint) -> str:
    address, port = endpoint
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def parse_config(text: str) -> Config:
    config, section, section_id = Config(), "", 0
    for keyword, *words in filter(None, map(str.split, text.splitlines())):
        if keyword in ("frontend", "backend"):
            section = words[0].removesuffix("_endpoint")
        elif keyword == "id":
            section_id = int(words[0])
        elif keyword == "description":
            config.checksum = words[0]
        elif keyword == "stats" and words[0] == "socket":
            config.socket = words[1]
        elif keyword == "server-state-file":
            config.state_file = words[0]
        elif keyword == "bind" and section not in ("report", "pause"):
            config.binds.setdefault(section, []).append(parse_endpoint(words[0]))
        elif keyword == "server" and words[0] != PAUSE:
            name, address, *options = words
            number = 1 + sum(server.backend == section for server in config.servers)
            weight = int(options[options.index("weight") + 1]) if "weight" in options else 1
            config.servers.append(
                Server(section, section_id, name, number, parse_endpoint(address), weight, "check" in options)
            )
    return config


def ask(config: Config, command: str) -> str:
    """Send one command to HAProxy's admin socket and return the answer."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(TIMEOUT)
        connection.connect(config.socket)
        connection.sendall(f"{command}\n".encode())
        with connection.makefile(encoding="utf-8") as answer:
            return answer.read()


def state_file(config: Config, dump: str) -> str:
    """Return the server-state file for ``config``, given the running process's ``show servers state``.

    The dump cannot be loaded as it is. Its ports would override the configuration's, and a server that it lacks would
    count as up until its first check.
    """
    rows = [line.split() for line in dump.splitlines() if not line.startswith("#")]
    previous = {(row[1], row[3]): row for row in rows if len(row) > 12}
    lines = ["1"]
    for server in config.servers:
        if not server.checked:
            continue
        # Operational state, administrative state, weights, age, check status, check result, check health.
        down = ["0", "0", str(server.weight), str(server.weight), "0", "1", "0", "0"]
        row = previous.get((server.backend, server.name))
        address, port = server.endpoint
        identity = f"{server.backend_id} {server.backend} {server.number} {server.name} {address}"
        # The check is configured and enabled (6); no agent, forced ids, host name or SRV record.
        lines.append(f"{identity} {' '.join(row[5:13] if row else down)} 6 0 0 0 - {port} -")
    return "\n".join(lines) + "\n"


def save_state(config: Config) -> None:
    """Write the state file. Without a running process, every server starts as down."""
    try:
        dump = ask(config, "show servers state")
    except (FileNotFoundError, ConnectionRefusedError):
        dump = ""
    draft = Path(f"{config.state_file}.new")
    draft.write_text(state_file(config, dump), encoding="utf-8")
    os.replace(draft, config.state_file)


def status(config: Config) -> dict[str, Any]:
    info = dict(line.split(": ", 1) for line in ask(config, "show info").splitlines() if ": " in line)
    backends: dict[str, dict[str, Any]] = {}
    for row in csv.DictReader(ask(config, "show stat -1 4 -1").removeprefix("# ").splitlines()):
        if row["svname"] == PAUSE:
            continue
        backends.setdefault(row["pxname"], {})[row["svname"]] = {
            "up": row["status"].startswith(("UP", "no check")),
            "status": row["status"],
            "last_check": row["check_status"],
            "connections": int(row["scur"]),
            "mark_downs": int(row["chkdown"] or 0),
        }
    return {
        "version": info["Version"],
        "pid": int(info["Pid"]),
        "config_loaded": info.get("description") == config.checksum,
        "endpoints": {name: [format_endpoint(bind) for bind in binds] for name, binds in config.binds.items()},
        "primary": [name for name in config.backend("writer") if backends.get("writer", {}).get(name, {}).get("up")],
        "replicas": [name for name, server in backends.get("reader", {}).items() if server["up"]],
        "backends": backends,
    }


def reaches_mysql(endpoint: Endpoint) -> bool:
    """Tell whether a MySQL server answers there: with its greeting, or with an error such as too many connections."""
    address = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(endpoint[0], endpoint[0])
    try:
        with socket.create_connection((address, endpoint[1]), TIMEOUT) as connection, connection.makefile("rb") as data:
            packet = data.read(5)
    except OSError:
        return False
    return len(packet) == 5 and packet[4] in (MYSQL_PROTOCOL_VERSION, MYSQL_ERROR_PACKET)


def probe(endpoint: Endpoint) -> str:
    try:
        socket.create_connection(endpoint, TIMEOUT).close()
    except ConnectionRefusedError:
        return REFUSED
    except OSError:
        return UNREACHABLE
    return OPEN


def judge_member(name: str, ports: dict[str, tuple[int, str]]) -> tuple[list[str], list[str]]:
    """Return problems and warnings for a member's probed ports, by backend.

    A closed write port is normal on a replica. A filtered one would stay unnoticed until that member is promoted.
    """
    filtered = [str(port) for port, state in ports.values() if state == UNREACHABLE]
    if len(filtered) == len(ports):
        return [], [f"WARNING: {name} is unreachable from here. If that host is up, open its firewall for this one."]
    problems = []
    if filtered:
        problems.append(f"{name} is up, but port {', '.join(filtered)} is filtered. Open its firewall for this host.")
    if ports["hosts"][1] == REFUSED:
        problems.append(f"{name} serves no health checks on port {ports['hosts'][0]}. Run the playbook site.")
    return problems, []


def endpoint_problems(config: Config, current: dict[str, Any], without_primary: bool = False) -> list[str]:
    if not current["config_loaded"]:
        return ["The running HAProxy has not loaded the configuration file: its reload failed."]
    if without_primary:
        return []
    problems = [
        f"The {name} endpoint {format_endpoint(bind)} does not lead to a MySQL server."
        for name, binds in config.binds.items()
        for bind in binds
        if not reaches_mysql(bind)
    ]
    if not current["primary"]:
        problems.append("No member passes the health check /primary.")
    if problems:
        problems.append("Run the playbook site, which enables the write ports, and status, which shows the primary.")
    return problems


def verify(config: Config, timeout: float, without_primary: bool = False) -> dict[str, Any]:
    """Wait until both endpoints work, then check that every member could serve them."""
    deadline = time.monotonic() + timeout
    while True:
        try:
            current = status(config)
            problems = endpoint_problems(config, current, without_primary)
        except (OSError, KeyError) as error:
            current, problems = {}, [f"HAProxy does not answer on {config.socket}: {error}."]
        if not problems or time.monotonic() >= deadline:
            break
        time.sleep(0.2)

    servers = [server for server in config.servers if server.checked and server.backend != "write_ports"]
    members: dict[str, dict[str, tuple[int, str]]] = {}
    with ThreadPoolExecutor(len(servers)) as pool:
        for server, state in zip(servers, pool.map(probe, [server.endpoint for server in servers])):
            members.setdefault(server.name, {})[server.backend] = (server.endpoint[1], state)
    warnings = []
    for name, ports in members.items():
        member_problems, member_warnings = judge_member(name, ports)
        problems += member_problems + (member_warnings if without_primary else [])
        warnings += member_warnings
    return {**current, "problems": problems, "warnings": warnings}


def main(argv: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="mysql-ha-haproxy", description=__doc__)
    parser.add_argument("command", choices=("status", "verify", "save-state"))
    parser.add_argument("cluster", help="the instance's name, as in lossless-mysql-ha-haproxy@CLUSTER")
    parser.add_argument("--directory", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--timeout", type=float, default=0, help="seconds that verify waits for the endpoints")
    parser.add_argument("--without-primary", action="store_true", help="verify only that every member is reachable")
    options = parser.parse_args(argv)
    instances = {path.stem: path for path in sorted(options.directory.glob("*.cfg"))}
    if options.cluster not in instances:
        parser.error(f"no instance {options.cluster}; this host has: {', '.join(instances) or 'none'}")
    try:
        config = parse_config(instances[options.cluster].read_text(encoding="utf-8"))
        if options.command == "save-state":
            save_state(config)
            return 0
        report = (
            status(config) if options.command == "status" else verify(config, options.timeout, options.without_primary)
        )
    except OSError as error:
        print(
            f"mysql-ha-haproxy: {error}. Run as root, and see:"
            f" systemctl status lossless-mysql-ha-haproxy@{options.cluster}",
            file=sys.stderr,
        )
        return 1
    print(json.dumps(report, indent=2))
    return 1 if report.get("problems") else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
