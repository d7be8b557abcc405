# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that an HAProxy instance can be deployed on this host. Changes nothing.

Takes the request as JSON in its only argument. Prints ``problems``, and ``listen_addresses`` and ``servers`` with every
name resolved, so that HAProxy does not depend on DNS when it starts.
"""

from __future__ import annotations

import errno
import ipaddress
import json
import re
import socket
import sys
from pathlib import Path
from typing import Any, Iterator

WILDCARDS = ("0.0.0.0", "::")
DISABLED = {"write_port": "mysql_ha_write_port", "health_port": "mysql_ha_health_port"}


def resolve(host: str) -> str:
    """Return the IP address of a host, IPv4 if it has one, and the same one on every run."""
    found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    return str(min((family != socket.AF_INET, address[0]) for family, _type, _protocol, _name, address in found)[1])


def endpoints(config: str, keyword: str) -> set[tuple[str, int]]:
    """Return the addresses and ports of a configuration's ``bind`` or ``server`` lines."""
    found = re.findall(rf"^ +{keyword} (?:\S+ )??(?:ipv6@)?([0-9a-f.:]+):(\d+)(?= |$)", config, re.MULTILINE)
    return {(address, int(port)) for address, port in found}


def overlap(one: tuple[str, int], other: tuple[str, int]) -> bool:
    """Tell whether two listeners would compete for the same connections."""
    same_family = (":" in one[0]) == (":" in other[0])
    return one[1] == other[1] and same_family and (one[0] == other[0] or one[0] in WILDCARDS or other[0] in WILDCARDS)


def is_running(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(2)
        return connection.connect_ex(path) == 0


def bind_error(address: str, port: int) -> OSError | None:
    try:
        with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as listener:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            if ":" in address:
                listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
            listener.bind((address, port))
    except OSError as error:
        return error
    return None


def listener_problems(
    wanted: list[tuple[str, int]], config: Path, own: set[tuple[str, int]], port_advice: str, address_advice: str
) -> Iterator[str]:
    """Check each listener against the other instances, running or not, and against the kernel."""
    others = {
        path.stem: endpoints(path.read_text(encoding="utf-8"), "bind")
        for path in sorted(config.parent.glob("*.cfg"))
        if path != config
    }
    for listener in wanted:
        address, port = listener
        owners = [name for name, binds in others.items() if any(overlap(listener, bind) for bind in binds)]
        error = bind_error(address, port)
        if owners:
            yield f"Port {port} on {address} belongs to the HAProxy instance of the cluster {owners[0]}. {port_advice}."
        elif any(other != listener and overlap(listener, other) for other in wanted):
            yield f"haproxy_listen_addresses has a wildcard beside an address that it covers ({address}). Remove one."
        elif error is not None and error.errno != errno.EADDRINUSE:
            yield f"Cannot listen on {address}: {error.strerror}. {address_advice}."
        elif error is not None and not any(overlap(listener, bind) for bind in own):
            yield (
                f"Port {port} on {address} is in use (see: ss -ltnp sport = {port})."
                f" {port_advice}, or stop that program."
            )


def report_problems(report: dict[str, Any], ports: list[int], config: Path, own: set[tuple[str, int]]) -> list[str]:
    port_advice = "Set haproxy_report_port to a free port (0 turns the report off)"
    address_advice = "Set haproxy_report_address to a local IP address"
    if not report["port"]:
        return []
    if report["port"] in ports or report["port"] > 65535:
        return [f"The report for the managers cannot have port {report['port']}. {port_advice}."]
    try:
        address = str(ipaddress.ip_address(report["address"]))
    except ValueError:
        return [f"Cannot listen on {report['address']!r}. {address_advice}."]
    return list(listener_problems([(address, report["port"])], config, own, port_advice, address_advice))


def check(request: dict[str, Any]) -> dict[str, Any]:
    problems = []
    addresses = []
    for given in request["listen_addresses"]:
        try:
            addresses.append(str(ipaddress.ip_address(given.strip("[]"))))
        except ValueError:
            problems.append(f"haproxy_listen_addresses has {given!r}. Give IP addresses; 0.0.0.0 and :: mean all.")
    addresses = list(dict.fromkeys(addresses))

    servers = []
    for server in request["servers"]:
        try:
            servers.append({**server, "host": resolve(server["host"])})
        except (OSError, UnicodeError):
            problems.append(f"{server['host']} does not resolve here. Set mysql_ha_address of {server['name']}.")
    if not request["servers"]:
        problems.append("haproxy_members is empty. Leave it out to use the inventory's database hosts.")
    for key, variable in DISABLED.items():
        names = [server["name"] for server in request["servers"] if not server[key]]
        if names:
            problems.append(f"{variable} is 0 on {', '.join(names)}, and HAProxy needs that port. Set it and run site.")

    config = Path(request["config"])
    installed = config.read_text(encoding="utf-8") if config.exists() else ""
    known = {address for address, _port in endpoints(installed, "server")}
    if known and servers and not known & {server["host"] for server in servers}:
        problems.append(
            f"{config} belongs to a cluster of the same name with other members ({', '.join(sorted(known))})."
            " Give each cluster its own mysql_ha_cluster, or remove that instance first with haproxy_state=absent."
        )

    writer_port, reader_port = request["ports"]
    if writer_port == reader_port:
        problems.append(f"The writer and the reader endpoint both have port {writer_port}. Give them different ports.")
    own = endpoints(installed, "bind") if is_running(request["socket"]) else set()
    problems += listener_problems(
        [(address, port) for address in addresses for port in request["ports"]],
        config,
        own,
        "Set mysql_ha_haproxy_writer_port and mysql_ha_haproxy_reader_port to free ports",
        "Set haproxy_listen_addresses to local addresses",
    )
    report = {**request["report"], "port": int(request["report"]["port"])}
    problems += report_problems(report, request["ports"], config, own)
    return {
        "problems": list(dict.fromkeys(problems)),
        "listen_addresses": addresses,
        "servers": servers,
        "report": report,
    }


if __name__ == "__main__":
    print(json.dumps(check(json.loads(sys.argv[1]))))
