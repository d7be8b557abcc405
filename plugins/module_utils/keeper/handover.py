# SPDX-License-Identifier: BSD-2-Clause
"""Pass suspended connections from a keeper that systemd restarts to its successor.

The keeper leaves a file. The clean-up after its exit renames that file instead of resetting the connections. So the
clean-up after a successor that fails to start does reset them.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
from pathlib import Path
from typing import Optional

from ..files import atomic_json
from ..files.durable_file import read_json_or_empty
from .restart import systemctl
from .suspension import Suspension

UNIT = "lossless-mysql-ha-keeper.service"
_OFFERED, _PASSED_ON = "handover.json", "handover.next.json"


def is_restarting() -> bool:
    """Return whether systemd will start the keeper again, and mysqld, which that start would wait for, has no job."""
    jobs = systemctl(("list-jobs", "--no-legend", "--full", UNIT, "mysql.service", "mysqld.service")) or ""
    return [line.split()[1:3] for line in jobs.splitlines()] == [[UNIT, "restart"]]


def offer(directory: str, suspension: Suspension) -> None:
    path = os.path.join(directory, _OFFERED)
    # Without the file, the clean-up resets the connections.
    with contextlib.suppress(OSError):
        atomic_json.write(path, dataclasses.asdict(suspension), temporary=f"{path}.new", mode=0o600)


def pass_on(directory: str) -> bool:
    """Return whether the keeper that has just ended has left its connections to a successor."""
    try:
        Path(directory, _PASSED_ON).unlink(missing_ok=True)
        Path(directory, _OFFERED).rename(Path(directory, _PASSED_ON))
    except OSError:
        return False
    return True


def accept(directory: str) -> Optional[Suspension]:
    """Return the predecessor's suspension, if it has left one."""
    path = os.path.join(directory, _PASSED_ON)
    values = read_json_or_empty(path)
    try:
        Path(directory, _OFFERED).unlink(missing_ok=True)
        os.unlink(path)
        return Suspension(float(values["until"]), str(values["server_uuid"]), int(values["term"]))
    except (OSError, KeyError, TypeError, ValueError):
        return None
