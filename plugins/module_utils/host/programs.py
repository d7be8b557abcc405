# SPDX-License-Identifier: BSD-2-Clause
"""Runs a program on this host, without a shell."""

from __future__ import annotations

import dataclasses
import subprocess
from typing import Sequence

TIMEOUT = 300.0
TIMED_OUT, NOT_STARTED = 124, 127
"""The exit statuses that timeout(1) and the shell use."""


@dataclasses.dataclass(frozen=True)
class Ended:
    """The exit status and the output, without the last line ending."""

    rc: int
    stdout: str = ""
    stderr: str = ""


def run(argv: Sequence[str], *, timeout: float = TIMEOUT) -> Ended:
    """Run a program in the root directory, which every user may enter."""
    try:
        done = subprocess.run(
            argv, stdin=subprocess.DEVNULL, capture_output=True, cwd="/", timeout=timeout, check=False
        )
    except subprocess.TimeoutExpired:
        return Ended(TIMED_OUT, stderr=f"{argv[0]} did not finish within {timeout:g} s")
    except OSError as error:
        return Ended(NOT_STARTED, stderr=f"cannot run {argv[0]}: {error.strerror}")
    stdout, stderr = (text.decode(errors="replace").rstrip("\r\n") for text in (done.stdout, done.stderr))
    return Ended(done.returncode, stdout, stderr)
