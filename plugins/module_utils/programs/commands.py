# SPDX-License-Identifier: BSD-2-Clause
"""Run a program without a shell, and capture its output."""

from __future__ import annotations

import subprocess
from typing import Any, NamedTuple, Optional, Sequence

TIMED_OUT, NOT_STARTED = 124, 127
"""The exit statuses that timeout(1) and the shell use."""


class Ended(NamedTuple):
    """The exit status and the output. ``error``: why it did not start or finish, which ``stderr`` then describes."""

    rc: int
    stdout: str = ""
    stderr: str = ""
    error: Optional[Exception] = None

    @property
    def cause(self) -> str:
        """Return the cause of a failure, on one line."""
        return " ".join((self.stderr.strip() or self.stdout).split()) or f"exit code {self.rc}"


def run(argv: Sequence[str], *, timeout: Optional[float], stdin: str = "", **options: Any) -> Ended:
    """Run a program to its end. ``options``: those of ``subprocess.Popen``."""
    try:
        # pylint: disable-next=ansible-bad-function
        done = subprocess.run(argv, input=stdin.encode(), capture_output=True, timeout=timeout, check=False, **options)
    except subprocess.TimeoutExpired as error:
        return Ended(TIMED_OUT, "", f"{argv[0]} did not finish within {timeout:g} s", error)
    except OSError as error:
        return Ended(NOT_STARTED, "", f"cannot run {argv[0]}: {error.strerror}", error)
    return Ended(done.returncode, done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace"))
