# SPDX-License-Identifier: BSD-2-Clause
"""A temporary mysqld on this host, with a private data directory, reachable only through a Unix socket.

It dies with this process, however that ends. It writes no binlog, creates no transactions, and starts neither
replication nor the event scheduler.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import tempfile
from typing import Mapping, Optional, Sequence

from ..errors import HaError
from ..server.session import ConnectFailed, Login, Session
from ..server.session_variables import LONGEST_WAIT_TIMEOUT
from . import tablespace_keyring
from .programs import die_with_parent
from .resources import Activity

RESTART = 16
"""The exit status with which mysqld asks its parent to restart it, as at the end of a clone."""
_NO_DURABILITY = (
    "--innodb-flush-method=nosync",
    "--loose-innodb-redo-log-capacity=8M",
    "--loose-innodb-log-file-size=4M",
    "--innodb-doublewrite=OFF",
)
"""Durability is not needed here: the backup counts only after finalizing has synced all files."""
_POLL_INTERVAL = 0.1
ISOLATION_OPTIONS = (
    "--skip-networking",
    "--loose-mysqlx=OFF",
    "--server-id=1",
    "--gtid-mode=ON",
    "--enforce-gtid-consistency=ON",
    "--disable-log-bin",
    "--super-read-only=ON",
    "--skip-replica-start=ON",
    "--event-scheduler=OFF",
    "--secure-file-priv=NULL",
)
"""Options that isolate the server: no inbound or outbound connections, and nothing in the data starts by itself."""


class ScratchMysqld:
    """A temporary mysqld. Use it as a context manager: leaving the context kills the server.

    Call ``initialise``, ``start``, ``session`` and ``stop``. The timeouts for starting and stopping are seconds without
    progress.
    """

    def __init__(self, program: str, datadir: str, options: Mapping[str, str], keyring_directory: str = "") -> None:
        """Prepare the server without starting it.

        :param program: the path of mysqld.
        :param options: options that the data needs, such as innodb_page_size.
        :param keyring_directory: holds the keyring file. By default it is temporary.
        """
        self._program = program
        self.datadir = datadir
        self._options = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
        # A socket path is limited to 107 characters, and the repository's path may be long.
        self._temp_dir = tempfile.mkdtemp(prefix="mysql-backup-")
        self.socket = os.path.join(self._temp_dir, "s")
        # To a name without an extension, mysqld would append .err.
        self._log = os.path.join(self._temp_dir, "mysqld.log")
        self.keyring_directory = keyring_directory or self._temp_dir
        self._process: Optional[subprocess.Popen[bytes]] = None
        self.starts = 0

    def __enter__(self) -> ScratchMysqld:
        return self

    def __exit__(self, *_error: object) -> None:
        if self._process is not None and self._process.poll() is None:
            self._process.kill()
            self._process.wait()
        shutil.rmtree(self._temp_dir, ignore_errors=True)

    def initialise(self) -> None:
        """Create an empty data directory.

        :raises HaError: ``own_server_failed``.
        """
        self._run(["--initialize-insecure"])
        if self._process is None or self._process.wait() != 0:
            raise self._failed("could not initialize a data directory")

    def start(self, *more: str) -> None:
        """Start mysqld with the options ``more``, without waiting; ``session`` waits."""
        self.starts += 1
        self._run(
            [
                f"--socket={self.socket}",
                f"--pid-file={self._temp_dir}/pid",
                *ISOLATION_OPTIONS,
                *more,
            ]
        )

    def _run(self, options: Sequence[str]) -> None:
        as_root = ["--user=root"] if os.geteuid() == 0 else []
        try:
            command = tablespace_keyring.command(self._program, self.keyring_directory)
            command += [f"--datadir={self.datadir}", f"--log-error={self._log}", *_NO_DURABILITY]
            # For output from before mysqld opens its error log.
            with open(f"{self._log}.early", "ab") as early:
                # pylint: disable-next=ansible-bad-function
                self._process = subprocess.Popen(
                    [*command, *self._options, *as_root, *options],
                    stdin=subprocess.DEVNULL,
                    stdout=early,
                    stderr=early,
                    cwd=self._temp_dir,
                    env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "MYSQLD_PARENT_PID": str(os.getpid())},
                    preexec_fn=die_with_parent,  # noqa: PLW1509 - one call, of a library that is loaded
                )
        except OSError as error:
            raise self._failed(f"cannot be started: {error.strerror}") from error

    @property
    def ended(self) -> Optional[int]:
        """Return the exit status, or None while it runs."""
        return self._process.poll() if self._process is not None else 0

    def activity(self, timeout: float) -> Activity:
        return Activity(self._process.pid if self._process is not None else 0, timeout)

    def connect(self, *, within: float) -> Session:
        """Open a session as root through the server's Unix socket.

        :raises ConnectFailed: the server does not accept connections, or not yet.
        """
        login, settings = Login("root", unix_socket=self.socket), {"wait_timeout": LONGEST_WAIT_TIMEOUT}
        return Session.connect("the copy", "localhost", 0, login, within=within, settings=settings)

    def session(self, *, start_within: float) -> Session:
        """Wait until the server accepts connections, and return a session.

        :raises HaError: ``own_server_failed``.
        """
        activity = self.activity(start_within)
        while True:
            if self.ended is not None:
                raise self._failed("exited during startup")
            try:
                return self.connect(within=5.0)
            except ConnectFailed as error:
                if activity.has_stalled():
                    raise self._failed(f"accepts no connections, and was idle for {start_within:g} s") from error
            self.wait(_POLL_INTERVAL)

    def wait(self, seconds: float) -> bool:
        """Wait up to ``seconds`` and return whether the server has exited."""
        if self._process is None:
            return True
        try:
            self._process.wait(seconds)
        except subprocess.TimeoutExpired:
            return False
        return True

    def stop(self, *, within: float) -> None:
        """Shut the server down cleanly, so that all data is in its files.

        :raises HaError: ``own_server_failed``.
        """
        if self._process is None:
            return
        self._process.terminate()
        activity = self.activity(within)
        while not self.wait(_POLL_INTERVAL):
            if activity.has_stalled():
                raise self._failed(f"did not shut down, and was idle for {within:g} s")
        if self.ended != 0:
            raise self._failed("did not shut down cleanly")

    def _failed(self, what: str) -> HaError:
        log_lines: list[str] = []
        for log in (f"{self._log}.early", self._log):
            with contextlib.suppress(OSError), open(log, encoding="utf-8", errors="replace") as file:
                log_lines += [line.strip() for line in file if "[ERROR]" in line][-3:]
        return HaError(
            "own_server_failed",
            f"the temporary mysqld on this host ({self._program}) {what}"
            + (f": {' '.join(log_lines)}" if log_lines else ""),
            evidence={"program": self._program, "datadir": self.datadir, "exit": self.ended, "log": log_lines},
            next_step="On 'Permission denied', allow mysqld to write to the repository in AppArmor or SELinux, which"
            " restrict it to its own directories. Otherwise see the log in the evidence.",
        )
