# SPDX-License-Identifier: GPL-3.0-or-later
"""A real HAProxy with the role's configuration, on loopback, before members whose ports a test opens and closes."""

from __future__ import annotations

import contextlib
import importlib.util
import os
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

import jinja2
import yaml
from ansible.plugins.filter.core import get_hash
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import health_routes
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services.http_service import Request
from waiting import eventually

from tests import prerequisites

ROLE = Path(__file__).resolve().parents[3] / "roles" / "haproxy"
GREETING = b"\x01\x00\x00\x00\x0a"

_spec = importlib.util.spec_from_file_location("haproxy_control", ROLE / "files" / "control.py")
assert _spec and _spec.loader
control: Any = sys.modules.setdefault(_spec.name, importlib.util.module_from_spec(_spec))
_spec.loader.exec_module(control)


def program() -> str:
    """Return HAPROXY_PROGRAM, to test another version, or the distribution's HAProxy, which is installed if missing."""
    return os.environ.get("HAPROXY_PROGRAM") or prerequisites.program("haproxy")


class Port:
    """A TCP port that refuses connections until it is opened. It stays bound, so nothing else can take it."""

    def __init__(self, address: str, serve: Callable[[socket.socket], None]) -> None:
        self._family = socket.AF_INET6 if ":" in address else socket.AF_INET
        self._address, self._serve, self.number = address, serve, 0
        self._reservation = self._bound()
        self.number = self._reservation.getsockname()[1]
        self._listener: socket.socket | None = None

    def _bound(self) -> socket.socket:
        bound = socket.socket(self._family)
        bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        bound.bind((self._address, self.number))
        return bound

    def open(self) -> None:
        self._listener = self._bound()
        self._listener.listen(128)
        threading.Thread(target=self._accept, args=(self._listener,), daemon=True).start()

    def drop(self) -> None:
        """Let new connections time out, by filling the accept queue."""
        self.close()
        self._listener = self._bound()
        self._listener.listen(0)
        with contextlib.suppress(TimeoutError):
            socket.create_connection((self._address, self.number), 1).close()

    def close(self) -> None:
        """Refuse new connections. Established ones stay, so that a test sees what HAProxy does with them."""
        if self._listener:
            self._listener.shutdown(socket.SHUT_RDWR)
            self._listener.close()
            self._listener = None

    def release(self) -> None:
        self.close()
        self._reservation.close()

    def _accept(self, listener: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._handle, args=(listener.accept()[0],), daemon=True).start()

    def _handle(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            self._serve(connection)


class Member:
    """Answers health checks for the paths in ``passes``, and tells each client its name and port."""

    def __init__(self, name: str, address: str = "127.0.0.1") -> None:
        self.name, self.address = name, address
        self.passes: set[str] = set()
        self.suspended = False
        self.term: int | None = 2
        self.requests: set[str] = set()
        self.answering = threading.Event()
        self.answering.set()
        self.mysql = Port(address, lambda connection: self._session(connection, "mysql"))
        self.write = Port(address, lambda connection: self._session(connection, "write"))
        self.health = Port(address, self._check)
        self.mysql.open()
        self.health.open()

    def _session(self, connection: socket.socket, port: str) -> None:
        connection.sendall(GREETING)
        while connection.recv(1):
            connection.sendall(f"{self.name}/{port}".encode())

    def _check(self, connection: socket.socket) -> None:
        request = connection.recv(4096).decode().split()
        if request:
            self.requests.add(request[1].partition("terms=")[0].rstrip("?&"))
            self.answering.wait()
            # The keeper's own code compares the terms.
            path, terms = request[1].partition("?")[0], request[1].rpartition("terms=")[2]
            reply = health_routes.answer(Request("GET", f"/term?terms={terms}"), {"term": self.term}, 0.0)
            status = reply.status if reply.status != 200 or path in ("/term", *self.passes) else 503
            if self.suspended and "x-haproxy-server-state:" in map(str.lower, request):
                status = 423
            connection.sendall(
                f"HTTP/1.0 {status:d} -\r\nContent-Length: {len(reply.body)}\r\n\r\n".encode() + reply.body
            )

    def release(self) -> None:
        self.answering.set()
        for port in (self.mysql, self.write, self.health):
            port.release()

    def server(self) -> dict[str, Any]:
        ports = {"port": self.mysql.number, "write_port": self.write.number, "health_port": self.health.number}
        return {"name": self.name, "host": self.address, "delayed": False, **ports}


class Client:
    """A connection through HAProxy."""

    def __init__(self, port: int, address: str = "127.0.0.1") -> None:
        self.socket = socket.create_connection((address, port), 20)
        with contextlib.suppress(ConnectionError):
            self.socket.recv(len(GREETING))

    def peer(self) -> str:
        """Return ``member/port``, or the empty string if the connection is closed."""
        try:
            self.socket.sendall(b"?")
            return self.socket.recv(100).decode()
        except ConnectionError:
            return ""


def peer(port: int, address: str = "127.0.0.1") -> str:
    client = Client(port, address)
    with client.socket:
        return client.peer()


class Instance:
    """Starts and reloads HAProxy with the commands of the role's unit."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        directory.chmod(0o755)
        self.file = directory / "test.cfg"
        self._program = program()
        self._process: subprocess.Popen[bytes] | None = None
        self._ports = [Port("127.0.0.1", print) for _endpoint in range(3)]
        self.writer, self.reader, self.report = (port.number for port in self._ports)

    def configure(self, members: list[Member], addresses: tuple[str, ...] = ("127.0.0.1",), **variables: Any) -> None:
        environment = jinja2.Environment(trim_blocks=True, undefined=jinja2.StrictUndefined)
        environment.filters["hash"] = get_hash
        values = {
            **yaml.safe_load((ROLE / "defaults" / "main.yml").read_text()),
            "haproxy_writer_port": self.writer,
            "haproxy_reader_port": self.reader,
            "haproxy_max_connections": 200,
            "haproxy_check_interval": 0.3,
            "haproxy_check_failures": 5,
            "haproxy_wait_for_primary": 0.5,
            "__haproxy_plan": {
                "listen_addresses": addresses,
                "servers": [member.server() for member in members],
                "report": {"address": "127.0.0.1", "port": self.report, "path": "/test/report"},
            },
            "__haproxy_instance": "test",
            "__haproxy_run_directory": self.directory,
            "__haproxy_run_prefix": self.directory / "test",
            **variables,
        }
        environment.globals["lookup"] = lambda plugin, name: values[name]
        self.file.write_text(
            environment.from_string((ROLE / "templates" / "haproxy.cfg.j2").read_text()).render(values)
        )
        self.config = control.parse_config(self.file.read_text())
        # Without server states, whatever HAProxy warns about is a fault of the configuration.
        Path(self.config.state_file).write_text("1\n")
        checked = subprocess.run([self._program, "-c", "-f", self.file], capture_output=True, text=True, check=False)
        assert checked.returncode == 0 and "WARNING" not in checked.stderr, checked.stderr
        control.save_state(self.config)

    def start(self) -> None:
        with (self.directory / "log").open("w") as log:
            command = [self._program, "-W", "-db", "-f", str(self.file)]
            self._process = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True)
        eventually(self._loaded, what="HAProxy has started")

    def reload(self) -> None:
        assert self._process
        self._process.send_signal(signal.SIGUSR2)
        eventually(self._loaded, what="HAProxy has reloaded")

    def _loaded(self) -> bool:
        assert self._process and self._process.poll() is None, (self.directory / "log").read_text()
        try:
            return bool(self.status()["config_loaded"])
        except (OSError, KeyError):
            return False

    def status(self) -> dict[str, Any]:
        return dict(control.status(self.config))

    def wait(self, **expected: list[str]) -> None:
        eventually(lambda: expected.items() <= self.status().items(), what=str(expected))

    def ask(self, command: str) -> str:
        return str(control.ask(self.config, command))

    def stop(self) -> None:
        if self._process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()
        for port in self._ports:
            port.release()
