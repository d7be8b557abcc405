# SPDX-License-Identifier: BSD-2-Clause
"""What the group service needs from the operating system of its host."""

from __future__ import annotations

import contextlib
import os
import tempfile
import threading
import time
from typing import Iterable, Optional, Sequence

from ..errors import HaError
from ..programs import commands

FULL_BELOW = 4 << 20
"""Free bytes below which a disk counts as full."""
FREE_ABOVE = 64 << 20
"""Free bytes from which a full disk counts as usable again, so that its member does not leave right after joining."""
_PROBE_EVERY, _STALLED_AFTER = 1.25, 3.0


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


class DiskProbe:
    """Tells a hung disk from a member that applies nothing for another reason, by syncing a file without a name.

    The service sets ``directories``, and ``progressed_at`` whenever the member has committed. While it does, nothing is
    written.
    """

    def __init__(self) -> None:
        self.directories: Sequence[str] = ()
        self.progressed_at = time.monotonic()
        self._pending: Optional[tuple[str, float]] = None

    def run(self, end: threading.Event) -> None:
        while not end.wait(_PROBE_EVERY):
            for directory in set(self.directories) if time.monotonic() - self.progressed_at > _PROBE_EVERY else ():
                self._pending = directory, time.monotonic()
                # A full or hidden directory does not hang.
                with contextlib.suppress(OSError), tempfile.TemporaryFile(dir=directory, buffering=0) as file:
                    file.write(b"\0")
                    os.fdatasync(file.fileno())
                self._pending = None

    @property
    def stalled_for(self) -> float:
        pending = self._pending
        return time.monotonic() - max(pending[1] - _PROBE_EVERY, self.progressed_at) if pending else 0.0

    @property
    def stalled(self) -> str:
        """Return the directory whose disk does not respond, or ""."""
        pending = self._pending
        return pending[0] if pending and self.stalled_for > _STALLED_AFTER else ""


def kill(unit: str) -> None:
    """Kill mysqld. Its unit starts it again.

    :raises HaError: ``group_step_failed``.
    """
    done = commands.run(["systemctl", "kill", "--signal=KILL", "--", unit], timeout=10)
    if done.rc:
        next_step = "Kill this mysqld, so that the group expels it."
        raise HaError("group_step_failed", f"cannot kill {unit}: {done.cause}", next_step=next_step)
