# SPDX-License-Identifier: BSD-2-Clause
"""The ``mysqlbinlog`` engine: receive a server's binlog through MySQL's own client.

The client writes into named pipes. So its files take no disk space, a binlog that is encrypted on the source is never
stored in clear text, and it receives no faster than we archive. Each start gets its own directory, because the client
would overwrite an existing file.
"""

from __future__ import annotations

import contextlib
import functools
import os
import select
import shutil
import socket
import subprocess
import tempfile
import threading
import time
from typing import Callable, Optional

from ...errors import HaError
from ...gtid import GtidSet
from ...server.session import Login
from ...server.state import Member
from ..programs import die_with_parent
from . import mysql_clients, raw_packets
from .plan import BEGINNING
from .source import HEARTBEAT, WITHIN, Connection

NAME = "mysqlbinlog"
_LOG_FILE = "said"
_CHUNK = 1 << 20
_CONNECTION_ERRORS = ("Lost connection", "gone away", "Can't connect", "shutdown in progress")
"""Messages of the client that point to the source or the network."""


class Clients:
    """Connects to members through the MySQL client programs. Implements ``source.Connect``."""

    def __init__(self, login: Login, server_id: int, program: str = "") -> None:
        """Store the login and the server ID. The client programs are looked up on first use.

        :param program: the path of ``mysqlbinlog``, if it is not found by name.
        """
        self.login = login
        self.server_id = server_id
        self._given = program
        self._found: Optional[tuple[str, str]] = None

    def __call__(self, member: Member) -> Client:
        """Open a connection from which the member's binlog can be received.

        :raises HaError: as ``ask``.
        """
        return Client(member, self.ask(member), self)

    def ask(self, member: Member) -> mysql_clients.MysqlCliSession:
        """Open an SQL session on the member through the ``mysql`` client.

        :raises HaError: ``ConnectFailed``, ``backup_program_missing``, ``backup_program_unfit``.
        """
        return mysql_clients.MysqlCliSession(self.programs()[1], self.login, member, within=WITHIN)

    def programs(self) -> tuple[str, str]:
        """Return the paths of ``mysqlbinlog`` and ``mysql``. The search is repeated until it succeeds."""
        if self._found is None:
            self._found = mysql_clients.programs(self._given)
        return self._found


class Client(Connection):
    """A connection to one server through the MySQL client programs."""

    silence = 15.0
    # The source sends nothing while it reads a large event.

    def __init__(self, member: Member, session: mysql_clients.MysqlCliSession, clients: Clients) -> None:
        super().__init__(member, session)
        self._clients = clients

    def stream(self, file: str, position: int, has: Callable[[], GtidSet]) -> PipedBinlog:
        """Start mysqlbinlog to receive the binlog from this file and position; see ``Connection.stream``."""
        arguments = [
            "--read-from-remote-source=BINLOG-DUMP-NON-GTIDS",
            "--raw",
            "--stop-never",
            f"--connection-server-id={self._clients.server_id}",
            f"--start-position={position}",
        ]

        def begin(directory: str) -> subprocess.Popen[bytes]:
            with open(os.path.join(directory, _LOG_FILE), "wb") as output:
                return mysql_clients.start(
                    self._clients.programs()[0],
                    [*arguments, f"--result-file={directory}/", file],
                    self._clients.login,
                    self.member,
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    preexec_fn=die_with_parent,
                )

        return PipedBinlog(begin, file, position, GtidPoller(functools.partial(self._clients.ask, self.member)), has)


class GtidPoller:
    """Polls the source's gtid_executed, because mysqlbinlog does not pass heartbeats on."""

    def __init__(self, ask: Callable[[], mysql_clients.MysqlCliSession]) -> None:
        self._ask = ask
        self._ended = threading.Event()
        self._executed: Optional[GtidSet] = None
        threading.Thread(target=self._run, name="pulse", daemon=True).start()

    def _run(self) -> None:
        while not self._ended.is_set():
            # A busy server occasionally does not respond.
            with contextlib.suppress(HaError), contextlib.closing(self._ask()) as session:
                while not self._ended.wait(HEARTBEAT):
                    row = session.one("SELECT @@GLOBAL.gtid_executed AS executed", within=WITHIN)
                    self._executed = GtidSet.parse(str(row["executed"]))
            self._ended.wait(HEARTBEAT)

    def taken(self) -> Optional[GtidSet]:
        """Return the GTID set read since the last call, if any."""
        executed, self._executed = self._executed, None
        return executed

    def end(self) -> None:
        self._ended.set()


class PipedBinlog:
    """The binlog as mysqlbinlog receives it, with a socket's interface for reading."""

    def __init__(
        self,
        begin: Callable[[str], subprocess.Popen[bytes]],
        file: str,
        position: int,
        pulse: GtidPoller,
        has: Callable[[], GtidSet],
    ) -> None:
        """Start the client.

        :param begin: starts the client, which writes into the given directory.
        :param has: returns the archived transactions. A source that has no others is idle.
        """
        self._within = 0.0
        self._pulse, self._has = pulse, has
        self._directory = tempfile.mkdtemp(prefix="mysql-stream-")
        self._file, self._position = file, position
        self._announced = False
        """Whether the Rotate event that names this file has been emitted."""
        self._packets = raw_packets.Packets()
        self._ready = memoryview(b"")
        self._context_switches = ""
        self._make(file)
        self._pipe = self._open()
        try:
            self._process = begin(self._directory)
        except HaError:
            self._clear()
            raise

    def _make(self, file: str) -> None:
        os.mkfifo(os.path.join(self._directory, file), 0o600)

    def _open(self) -> int:
        """Open this file's pipe, for which the client waits, after creating the pipe of the next file."""
        self._make(_next_file(self._file))
        return os.open(os.path.join(self._directory, self._file), os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)

    def settimeout(self, value: Optional[float], /) -> None:
        self._within = value or 0.0

    def recv_into(self, buffer: memoryview, /) -> int:
        """Read packets into the buffer.

        :raises socket.timeout:
        :raises HaError: ``connection_lost``, ``stream_refused``: the client has exited. ``stream_damaged``.
        """
        deadline = time.monotonic() + self._within
        while not self._ready:
            left = deadline - time.monotonic()
            self._ready = memoryview(self._read_packets(max(left, 0.0)))
            if not self._ready and left <= 0:
                raise socket.timeout
        size = min(len(buffer), len(self._ready))
        buffer[:size] = self._ready[:size]
        self._ready = self._ready[size:]
        return size

    def _read_packets(self, within: float) -> bytes:
        """Return the packets that arrive within the timeout, possibly none."""
        poll = select.poll()
        poll.register(self._pipe, select.POLLIN)
        if poll.poll(1000 * within):
            data = os.read(self._pipe, _CHUNK)
            if data:
                return self._announce_file() + self._packets.feed(data)
            if not self._packets.whole:
                raise self._ended()
            # The client closed the file, to open the next one or because it is exiting.
            os.close(self._pipe)
            self._file, self._position, self._announced = _next_file(self._file), BEGINNING, False
            self._packets = raw_packets.Packets()
            self._pipe = self._open()
            return b""
        if self._process.poll() is not None:
            raise self._ended()
        if not self._announced or not self._packets.whole:
            return b""
        executed = self._pulse.taken()
        if executed is not None and executed <= self._has():
            return raw_packets.heartbeat_event(self._file)
        # A repeated Rotate event only shows that the connection is alive.
        return raw_packets.rotate_event(self._file, self._position) if self._has_received() else b""

    def _has_received(self) -> bool:
        """Return whether the client has received anything since the last call.

        It writes an event only when all of it has arrived, which may take minutes.
        """
        with open(f"/proc/{self._process.pid}/status", encoding="ascii") as file:
            switches = next(line for line in file if line.startswith("voluntary_ctxt_switches"))
        before, self._context_switches = self._context_switches, switches
        return switches != before

    def _announce_file(self) -> bytes:
        """Return the Rotate event that must precede the first bytes of a file."""
        if self._announced:
            return b""
        self._announced = True
        return raw_packets.rotate_event(self._file, self._position)

    def _ended(self) -> HaError:
        """Return the error that explains why the client stopped."""
        self._process.kill()
        code = self._process.wait()
        with open(os.path.join(self._directory, _LOG_FILE), encoding="utf-8", errors="replace") as file:
            lines = [line.strip() for line in file if line.strip() and "[Warning]" not in line]
        output = " ".join(lines[-3:]) or f"exited with status {code}"
        lost = not lines or any(each in output for each in _CONNECTION_ERRORS)
        return HaError(
            "connection_lost" if lost else "stream_refused",
            f"mysqlbinlog: {output}",
            evidence={"exit": code, "file": self._file},
            next_step="It is restarted automatically."
            if lost
            else "Fix the reported error; it is restarted automatically.",
        )

    def close(self) -> None:
        self._process.kill()
        self._process.wait()
        self._clear()

    def _clear(self) -> None:
        self._pulse.end()
        os.close(self._pipe)
        shutil.rmtree(self._directory, ignore_errors=True)


def _next_file(file: str) -> str:
    """Return the name of the next binlog file. If it is wrong, the read times out and we reconnect."""
    name, _dot, number = file.rpartition(".")
    return f"{name}.{int(number) + 1:06}"
