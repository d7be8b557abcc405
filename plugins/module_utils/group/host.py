# SPDX-License-Identifier: BSD-2-Clause
"""What the group service needs from the operating system of its host."""

from __future__ import annotations

import os
from typing import Iterable

from .. import commands
from ..errors import HaError

FULL_BELOW = 4 << 20
"""Free bytes below which a disk counts as full."""
FREE_ABOVE = 64 << 20
"""Free bytes from which a full disk counts as usable again, so that its member does not leave right after joining."""


def full_directory(directories: Iterable[str], needed: int) -> str:
    """Return the first directory in which mysqld has no free inode or fewer free bytes than needed, or ""."""
    for directory in directories:
        try:
            found = os.statvfs(directory)
        except OSError:
            # The unit does not see every directory, such as one below /home. A stall is detected all the same.
            continue
        # Some file systems report no size, or no number of inodes.
        if (found.f_blocks and found.f_bavail * found.f_frsize < needed) or (found.f_files and not found.f_favail):
            return directory
    return ""


def kill(unit: str) -> None:
    """Kill mysqld. Its unit starts it again.

    :raises HaError: ``group_step_failed``.
    """
    done = commands.run(["systemctl", "kill", "--signal=KILL", "--", unit], timeout=10)
    if done.rc:
        next_step = "Kill this mysqld, so that the group expels it."
        raise HaError("group_step_failed", f"cannot kill {unit}: {done.cause}", next_step=next_step)
