# SPDX-License-Identifier: BSD-2-Clause
"""A running backup tool: its private option file, its log and its exit status."""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Optional, Sequence

from ...errors import HaError
from ..programs import die_with_parent, environment, option_file
from .backup_job import BackupJob

_SHOWN = 5
"""Number of log lines shown in an error."""


class ToolProcess:
    """A backup tool's process, with a private option file for its login."""

    def __init__(
        self,
        job: BackupJob,
        arguments: Sequence[str],
        snapshots: int,
        *,
        out: Optional[int] = None,
        begun: str = "",
        groups: str = "",
        logs_in: bool = True,
    ) -> None:
        """Prepare the command without starting it.

        :param out: its stdout, as for ``subprocess``; None sends it to the log.
        :param begun: a regular expression that matches its log once all its sessions are connected.
        :param groups: see ``option_file``.
        :param logs_in: pass it the option file.
        """
        self._temp_dir = tempfile.mkdtemp(prefix="mysql-backup-")
        options = self.file("login.cnf", option_file(job.login, job.source.host, job.source.port, groups))
        self._log_path = os.path.join(self._temp_dir, "said")
        self.snapshots = snapshots
        self._begun = re.compile(begun)
        self._path = job.program
        self._command = [job.program, *([f"--defaults-file={options}"] if logs_in else []), *arguments]
        self._out = out
        self._process: subprocess.Popen[bytes] | None = None

    def file(self, name: str, text: str) -> str:
        """Write a private file that is deleted on ``close``, and return its path."""
        path = os.path.join(self._temp_dir, name)
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def add(self, *arguments: str) -> None:
        """Add command-line arguments. Call this before ``start``."""
        self._command += arguments

    def start(self) -> None:
        """Start the process without waiting for it."""
        with open(self._log_path, "wb") as errors:
            # pylint: disable-next=ansible-bad-function
            self._process = subprocess.Popen(
                self._command,
                stdin=subprocess.DEVNULL,
                stdout=errors if self._out is None else self._out,
                stderr=errors,
                cwd=self._temp_dir,
                env=environment(),
                preexec_fn=die_with_parent,  # noqa: PLW1509 - one call, of a library that is loaded
            )

    @property
    def number(self) -> int:
        return self.process.pid

    def has_begun(self) -> bool:
        """Return whether the tool's log shows that it has begun; see ``snapshot.Program``."""
        with open(self._log_path, encoding="utf-8", errors="replace") as file:
            return bool(self._begun.search(file.read()))

    @property
    def process(self) -> subprocess.Popen[bytes]:
        if self._process is None:
            raise AssertionError("the process was not started")
        return self._process

    def suspend(self, seconds: float) -> None:
        """Suspend the process for ``seconds``, if positive."""
        if seconds <= 0:
            return
        self.process.send_signal(signal.SIGSTOP)
        try:
            time.sleep(seconds)
        finally:
            self.process.send_signal(signal.SIGCONT)

    def wait_for_success(self) -> None:
        """Wait for the tool to exit, and check its exit status.

        :raises HaError: ``backup_program_failed``.
        """
        code = self.process.wait()
        if code:
            raise self._failed(code)

    def still_runs(self) -> bool:
        """Return True while the tool runs, and False once it has exited successfully.

        :raises HaError: ``backup_program_failed``, if it has exited with an error.
        """
        code = self.process.poll()
        if code:
            raise self._failed(code)
        return code is None

    def _failed(self, code: int) -> HaError:
        log_lines = self.last_log_lines()
        return HaError(
            "backup_program_failed",
            f"{os.path.basename(self._path)} failed ({code}): {' '.join(log_lines) or 'no error output'}",
            evidence={"program": self._path, "exit": code, "said": log_lines},
            next_step="Fix the reported error, then take the backup again.",
        )

    def last_log_lines(self) -> list[str]:
        with contextlib.suppress(OSError), open(self._log_path, encoding="utf-8", errors="replace") as file:
            lines = [line.strip() for line in file if line.strip() and "** Message" not in line]
            return lines[-_SHOWN:]
        return []

    def close(self) -> None:
        if self._process is not None and self._process.poll() is None:
            self._process.kill()
            self._process.wait()
        shutil.rmtree(self._temp_dir, ignore_errors=True)
