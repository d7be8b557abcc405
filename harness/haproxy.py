"""Control of HAProxy on the lab's application host through its admin socket."""

from __future__ import annotations

import socket
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.manager import APPLICATION_HOST

WRITER, HOSTS = "writer", "hosts"
"""The backend of the writer endpoint, and the one whose TCP checks its standby servers track."""
_SOCKETS = "/var/lib/haproxy/lossless-mysql-ha"
_RUNNING, _CHECK_CONFIGURED = "2", 0x02


@dataclass(frozen=True)
class Server:
    """One server of a backend. ``checked``: it has a health check of its own."""

    path: str
    address: str
    port: int
    up: bool
    checked: bool


def parse_servers(state: str) -> list[Server]:
    """Parse the output of ``show servers state``."""
    lines = [line.split() for line in state.splitlines()[1:] if line.strip()]
    if not lines or lines[0][0] != "#":
        raise HarnessError(f"HAProxy did not list its servers: {state.strip()}")
    rows = [dict(zip(lines[0][1:], line, strict=False)) for line in lines[1:]]
    return [
        Server(
            path=f"{row['be_name']}/{row['srv_name']}",
            address=row["srv_addr"],
            port=int(row["srv_port"]),
            up=row["srv_op_state"] == _RUNNING,
            checked=bool(int(row["srv_check_state"]) & _CHECK_CONFIGURED),
        )
        for row in rows
        if row["srv_name"] != ":pause"
    ]


class HAProxy:
    """Client of the runtime API. Every method raises HarnessError if HAProxy does not respond."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    def ask(self, *commands: str) -> str:
        """Send runtime API commands and return the responses."""
        path = f"/proc/{self._cluster.hosts.pid(APPLICATION_HOST)}/root{_SOCKETS}/{self._cluster.access.cluster}.sock"
        try:
            with socket.socket(socket.AF_UNIX) as connection:
                connection.settimeout(10.0)
                connection.connect(path)
                connection.sendall(f"{';'.join(commands)}\n".encode())
                return b"".join(iter(lambda: connection.recv(65536), b"")).decode()
        except OSError as error:
            raise HarnessError(f"cannot reach HAProxy on {APPLICATION_HOST}: {error}; run: make deployed") from error

    def servers(self, backend: str) -> list[Server]:
        return parse_servers(self.ask(f"show servers state {backend}"))

    @contextmanager
    def changed(self, commands: Sequence[str], undo: Sequence[str]) -> Iterator[None]:
        """Apply ``commands`` to the running process, and ``undo`` on exit."""
        try:
            self.ask(*commands)
            yield
        finally:
            self.ask(*undo)

    @contextmanager
    def all_up(self) -> Iterator[None]:
        """Stop the health checks and mark every writer server up, like a load balancer that fails open."""
        checked = [server.path for backend in (HOSTS, WRITER) for server in self.servers(backend) if server.checked]
        commands = [
            command for path in checked for command in (f"disable health {path}", f"set server {path} health up")
        ]
        with self.changed(commands, [f"enable health {path}" for path in checked]):
            self._expect_all_up()
            yield
            self._expect_all_up()

    def _expect_all_up(self) -> None:
        down = [server.path for server in self.servers(WRITER) if not server.up]
        if down:
            raise HarnessError(f"HAProxy should report every server as up, but {', '.join(down)} is down")
