"""A standalone mysqld on a lab host, outside the cluster, with its own transient unit, data directory and socket.

It uses the settings that the collection requires on every server. This machine accesses it through /proc/PID/root of
the host's init process, so that it can watch a file and kill a process within microseconds.
"""

from __future__ import annotations

import contextlib
import os
import signal
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pymysql
import pymysql.cursors
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.settings import SETTINGS

from harness.errors import HarnessError
from harness.hosts import Hosts
from lab.process import wait_until

PLACE = "/var/lib/lab-side-server"
UNIT = "lab-side-server"
BINLOG = "binlog"
START_SECONDS, END_SECONDS, STATEMENT_SECONDS = 300.0, 60.0, 180.0

_VALUE_OVERRIDES = {"log_bin": BINLOG}
"""Required settings whose value in the option file is more specific than ON."""
_BY_SOCKET = {"skip_networking": "ON", "auto_generate_certs": "OFF"}
_ON_LOOPBACK = {"bind_address": "127.0.0.1", "skip_name_resolve": "ON"}

_CONFIGURATION = """[mysqld]
user = mysql
datadir = {place}/data
socket = {place}/mysqld.sock
pid_file = {place}/mysqld.pid
log_error = {place}/error.log
log_error_verbosity = 3
caching_sha2_password_auto_generate_rsa_keys = OFF
mysqlx = OFF
secure_file_priv = NULL
max_allowed_packet = 1G
innodb_buffer_pool_size = 128M
innodb_redo_log_capacity = 256M
"""


def configuration(place: str, own: Mapping[str, str]) -> str:
    """Return the option file. ``own`` overrides or extends the settings required on every server."""
    required = {
        ("loose_" if one.optional else "") + one.name: _VALUE_OVERRIDES.get(one.name, one.expected) for one in SETTINGS
    }
    listening = _ON_LOOPBACK if "port" in own else _BY_SOCKET
    lines = {**required, **listening, **own}
    return _CONFIGURATION.format(place=place) + "".join(f"{name} = {value}\n" for name, value in lines.items())


class Server:
    """A standalone mysqld. Every method that runs a command on the host can raise LabError."""

    def __init__(self, hosts: Hosts, host: str, name: str, own: Mapping[str, str]) -> None:
        self.host = host
        self.name = name
        self.place = f"{PLACE}/{name}"
        self._unit = f"{UNIT}-{name}"
        self._hosts = hosts
        self._own = own
        self.program = self.shell("realpath /usr/sbin/mysqld")
        self.port = int(own.get("port", 0))
        self._init = hosts.pid(host)
        self.root = Path(f"/proc/{self._init}/root{self.place}")
        """The server's directory, as a path on this machine."""

    @property
    def data(self) -> Path:
        return self.root / "data"

    @property
    def socket(self) -> str:
        """The socket path on the host."""
        return f"{self.place}/mysqld.sock"

    # --- life cycle --------------------------------------------------------------------------------------------------
    def create(self) -> None:
        """Initialize an empty server without starting it. Removes any previous one."""
        self.remove()
        self.shell(f"mkdir -p {self.place} && chown mysql: {PLACE} {self.place} && chmod 0750 {PLACE} {self.place}")
        self._hosts.put(self.host, self.place, "my.cnf", configuration(self.place, self._own))
        self.shell(
            f"chown mysql: {self.place}/my.cnf"
            f" && {self.program} --defaults-file={self.place}/my.cnf --initialize-insecure --innodb-flush-method=nosync"
            f" || {self._print_log_and_fail}"
        )

    def remove(self) -> None:
        self.shell(
            f"systemctl kill --signal=KILL {self._unit} 2>/dev/null; systemctl stop {self._unit} 2>/dev/null;"
            f" systemctl reset-failed {self._unit} 2>/dev/null; rm -rf {self.place}; rmdir {PLACE} 2>/dev/null; true"
        )

    def start(self) -> float:
        """Start mysqld and wait until crash recovery has finished. Return the seconds taken."""
        began = time.monotonic()
        self.shell(f"{self._command()} || {self._print_log_and_fail}")
        return time.monotonic() - began

    def stop(self) -> None:
        self.shell(f"systemctl stop {self._unit}")

    def begin_start(self) -> None:
        """Start mysqld without waiting for it."""
        self.shell(self._command("--no-block"))

    def _command(self, *options: str) -> str:
        return (
            f"systemd-run --quiet --collect {' '.join(options)} --unit={self._unit} --property=Type=notify"
            f" --property=TimeoutStartSec={START_SECONDS:.0f} --property=LimitNOFILE=10000 --uid=mysql --gid=mysql"
            f" {self.program} --defaults-file={self.place}/my.cnf"
        )

    @property
    def _print_log_and_fail(self) -> str:
        return f"{{ tail -n 5 {self.place}/error.log; exit 1; }}"

    def pid(self, within: float = END_SECONDS) -> int:
        """Return the PID of mysqld, as seen from this machine."""
        deadline = time.monotonic() + within
        while True:
            inner = self.shell(f"systemctl show -P MainPID {self._unit}")
            found = outer_pid(self._init, inner) if inner not in ("", "0") else None
            if found is not None:
                return found
            if time.monotonic() > deadline:
                raise HarnessError(f"mysqld ({self.name}) has no process")

    def kill(self, pid: int) -> None:
        """Send SIGKILL at once, then wait until the process is gone and systemd has noticed."""
        os.kill(pid, signal.SIGKILL)
        wait_until(
            lambda: not Path(f"/proc/{pid}").exists() and self._state() == "inactive",
            deadline=END_SECONDS,
            what=f"exit of mysqld ({self.name}) after kill -9",
            hint="see: make lab-status",
            every=0.02,
        )

    def _state(self) -> str:
        return self.shell(f"systemctl is-active {self._unit} || true")

    # --- SQL and shell -----------------------------------------------------------------------------------------------
    def connect(self, schema: str | None = None) -> Any:
        """Connect as root, with autocommit and dictionary rows.

        :raises pymysql.err.OperationalError: the server is unreachable.
        """
        return pymysql.connect(
            unix_socket=str(self.root / "mysqld.sock"),
            user="root",
            database=schema,
            autocommit=True,
            cursorclass=pymysql.cursors.DictCursor,
            connect_timeout=5,
            read_timeout=STATEMENT_SECONDS,
            max_allowed_packet=1 << 30,
        )

    @contextmanager
    def session(self, schema: str | None = None) -> Iterator[Any]:
        """Yield a cursor on a new connection."""
        connection = self.connect(schema)
        try:
            with connection.cursor() as cursor:
                yield cursor
        finally:
            with contextlib.suppress(pymysql.err.Error):
                connection.close()

    def sql(self, *statements: str) -> list[dict[str, Any]]:
        """Execute the statements in one session and return the rows of the last."""
        with self.session() as cursor:
            for statement in statements:
                cursor.execute(statement)
            return list(cursor.fetchall())

    def executed(self) -> GtidSet:
        return GtidSet.parse(self.sql("SELECT @@GLOBAL.gtid_executed AS gtids")[0]["gtids"])

    def open_writes(self) -> None:
        self.sql("SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF")

    def shell(self, script: str) -> str:
        return self._hosts.run(self.host, "bash", "-c", script)

    # --- files -------------------------------------------------------------------------------------------------------
    def binlogs(self) -> list[Path]:
        """Return the binlog files in the data directory, oldest first."""
        return sorted(path for path in self.data.glob(f"{BINLOG}.[0-9]*") if path.suffix[1:].isdigit())

    def indexed(self) -> list[Path]:
        """Return the binlog files listed in the index of a running server, oldest first."""
        return [self.data / Path(line).name for line in (self.data / f"{BINLOG}.index").read_text().splitlines()]

    def inside(self, path: Path) -> str:
        """Return the host-side path of a file in the data directory."""
        return f"{self.place}/data/{path.name}"

    def log_size(self) -> int:
        return (self.root / "error.log").stat().st_size

    def log_since(self, offset: int) -> str:
        with (self.root / "error.log").open("rb") as file:
            file.seek(offset)
            return file.read().decode(errors="replace")


@contextmanager
def running(hosts: Hosts, host: str, name: str, own: Mapping[str, str]) -> Iterator[Server]:
    """Yield a new writable server, then remove it."""
    server = Server(hosts, host, name, own)
    try:
        server.create()
        server.start()
        server.open_writes()
        yield server
    finally:
        server.remove()


def outer_pid(init: int, inner: str) -> int | None:
    """Translate PID ``inner`` in the PID namespace of process ``init`` to a PID on this machine, or None."""
    namespace = os.readlink(f"/proc/{init}/ns/pid")
    for entry in Path("/proc").iterdir():
        if not entry.name.isdigit():
            continue
        try:
            numbers = next(line for line in (entry / "status").read_text().splitlines() if line.startswith("NSpid:"))
            if numbers.split()[-1] == inner and os.readlink(entry / "ns/pid") == namespace:
                return int(entry.name)
        except (OSError, StopIteration):
            continue  # the process has exited
    return None
