# SPDX-License-Identifier: BSD-2-Clause
"""The file that says why a witness may lack transactions that it acknowledged. All functions raise ``OSError``.

It is written before the evidence is removed, and deleted once the witness has caught up (``catch_up.py``).
"""

from __future__ import annotations

import contextlib
import os

from ..files import durable_file
from ..services.service_log import WARNING, log

NAME = "forgotten"


def read(directory: str) -> str:
    """Return the reason as a clause; empty if there is none."""
    try:
        with open(os.path.join(directory, NAME), encoding="utf-8", errors="replace") as stream:
            return stream.read().strip("\0\n") or "its files were damaged"
    except FileNotFoundError:
        return ""


def record(directory: str, why: str) -> None:
    """Store the reason, unless there is an earlier one."""
    log(WARNING, f"no failover counts this witness until it has caught up with a primary: {why}")
    if not read(directory):
        durable_file.replace(os.path.join(directory, NAME), why + "\n").close()


def clear(directory: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(directory, NAME))
    durable_file.sync_directory(directory)
