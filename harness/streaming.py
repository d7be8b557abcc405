"""The binlog archiver as a local process, and a TCP proxy that breaks its connection to the source."""

from __future__ import annotations

import json
import os
import random
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from harness.errors import HarnessError
from lab.collection_tree import ensure
from lab.config import CHECKOUT

SERVICE = "ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.service"

_LOGIN_BYTES = 6000
"""Approximate size of the login in bytes. Connections break only after it, during the binlog dump."""


@dataclass(frozen=True)
class ResourceUsage:
    """CPU seconds and peak memory in bytes that a process has used so far."""

    seconds: float
    memory: int


class Service:
    """A binlog archiver that connects to ``members`` (name, host, port) as ``user`` and writes under ``place``."""

    def __init__(
        self,
        place: Path,
        members: Sequence[tuple[str, str, int]],
        user: str,
        password: str,
        program: Sequence[str] = (SERVICE,),
        **more: Any,
    ) -> None:
        self.directory = place / "repository"
        self._config = place / "stream.json"
        entries = [{"name": name, "host": host, "port": port} for name, host, port in members]
        given = {"cluster": "scratch", "directory": str(self.directory), "members": entries, "server_id": 4242}
        self._config.write_text(json.dumps({**given, "user": user, "password": password, **more}))
        self._config.chmod(0o600)
        self.said = place / "said"
        self._program = tuple(program)
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        with self.said.open("ab") as said:
            arguments = ["-m", *self._program, "--config", str(self._config)]
            self._process = self._begin(arguments, os.pathsep.join([str(ensure()), str(CHECKOUT)]), said)

    def _begin(self, arguments: Sequence[str], path: str, said: IO[bytes]) -> subprocess.Popen[bytes]:
        return subprocess.Popen([sys.executable, *arguments], stderr=said, env={**os.environ, "PYTHONPATH": path})

    def _signal(self, process: subprocess.Popen[bytes], number: int) -> None:
        process.send_signal(number)

    def end(self, how: int = signal.SIGTERM) -> None:
        if self._process is not None:
            self._signal(self._process, how)
            code = self._process.wait(60)
            self._process = None
            # SIGTERM may arrive before the process has installed its handler.
            if how == signal.SIGTERM and code not in (0, -how):
                raise HarnessError(f"the binlog archiver exited with {code}: {self.said.read_text()[-1000:]}")

    def __enter__(self) -> Service:
        self.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self.end(signal.SIGTERM)

    def status(self) -> dict[str, Any]:
        with suppress(FileNotFoundError):
            return dict(json.loads((self.directory / "stream" / "status.json").read_text()))
        return {}

    def has(self, gtids: str) -> bool:
        """Return whether all these GTIDs are flushed to disk."""
        return GtidSet.parse(gtids) <= self.durable

    def used(self) -> ResourceUsage:
        """Return the archiver's resource usage.

        :raises HarnessError: it is not running.
        """
        if self._process is None:
            raise HarnessError("the binlog archiver is not running")
        place = Path("/proc") / str(self._process.pid)
        user, system = (place / "stat").read_text().rpartition(")")[2].split()[11:13]
        peak = next(line for line in (place / "status").read_text().splitlines() if line.startswith("VmHWM:"))
        return ResourceUsage((int(user) + int(system)) / os.sysconf("SC_CLK_TCK"), int(peak.split()[1]) * 1024)

    @property
    def had(self) -> GtidSet:
        """The archived GTIDs plus those that precede the archive."""
        return self.durable | GtidSet.parse(self.status().get("previous") or "")

    @property
    def durable(self) -> GtidSet:
        return GtidSet.parse(self.status().get("durable", ""))

    def entries(self, kind: str) -> list[dict[str, Any]]:
        """Return the index entries of that kind."""
        lines = (self.directory / "stream" / "index.jsonl").read_text().splitlines()
        return [entry for entry in map(json.loads, lines) if entry["kind"] == kind]

    def files(self) -> Iterator[Path]:
        yield from sorted((self.directory / "stream").glob("0*/*"))


class BreakingProxy:
    """A TCP proxy that breaks ``cuts`` connections after a random number of bytes: usually few, at most about 200 KB.

    While ``spares`` is true, forwarded bytes do not count towards the limit.
    """

    def __init__(self, host: str, port: int, seed: int, cuts: int) -> None:
        self._to = (host, port)
        self._random = random.Random(seed)
        self.left = cuts
        self.spares = False
        self._dead = 0
        self._closed = threading.Event()
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = int(self._listener.getsockname()[1])
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self) -> None:
        while True:
            try:
                client, _address = self._listener.accept()
            except OSError:
                return
            threading.Thread(target=self._proxy_connection, args=(client,), daemon=True).start()

    def die(self) -> None:
        """Silently stop forwarding on all current connections, without closing them."""
        self._dead += 1

    def _proxy_connection(self, client: socket.socket) -> None:
        dead = self._dead
        bytes_left = _LOGIN_BYTES + int(10 ** self._random.uniform(1, 5.3)) if self.left > 0 else 1 << 60
        with suppress(OSError), client, socket.create_connection(self._to) as server:
            threading.Thread(target=self._forward_to_server, args=(client, server), daemon=True).start()
            while bytes_left > 0 and (data := server.recv(1 << 16 if self.spares else min(1 << 16, bytes_left))):
                if dead != self._dead:
                    self._closed.wait()
                    return
                client.sendall(data)
                bytes_left -= 0 if self.spares else len(data)
            self.left -= bytes_left <= 0
            for end in (client, server):
                # close() does not wake a thread that is blocked on the socket.
                end.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def _forward_to_server(client: socket.socket, server: socket.socket) -> None:
        with suppress(OSError):
            while data := client.recv(1 << 16):
                server.sendall(data)
            # Pass on the client's disconnect, because the server's connections are limited.
            server.shutdown(socket.SHUT_WR)

    def close(self) -> None:
        self._closed.set()
        self._listener.close()


@contextmanager
def breaking_proxy(host: str, port: int, seed: int, cuts: int) -> Iterator[BreakingProxy]:
    made = BreakingProxy(host, port, seed, cuts)
    try:
        yield made
    finally:
        made.close()
