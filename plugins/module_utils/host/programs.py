# SPDX-License-Identifier: BSD-2-Clause
"""Run a program for a role."""

from __future__ import annotations

from typing import Sequence

from ..programs import commands


def run(argv: Sequence[str], *, timeout: float = 300.0) -> commands.Ended:
    """Run a program in the root directory, which every user may enter. Its output loses the last line ending."""
    ended = commands.run(argv, timeout=timeout, cwd="/")
    return ended._replace(stdout=ended.stdout.rstrip("\r\n"), stderr=ended.stderr.rstrip("\r\n"))
