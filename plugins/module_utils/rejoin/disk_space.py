# SPDX-License-Identifier: BSD-2-Clause
"""Wait for free disk space before mysqld starts.

On a full disk mysqld either stalls during startup and retries only once a minute, or exits because it cannot create its
temporary tablespace. Waiting here lets it start as soon as space is available.
"""

from __future__ import annotations

import glob
import os
import time
from typing import Callable, Iterable, Optional

from ..server.deadline import Deadline

NEEDED = 16 << 20
"""Bytes needed for a new binlog file and InnoDB's temporary tablespace (12 MiB, recreated at every start)."""
WITHIN = 60.0
"""Seconds after which mysqld is started anyway: no longer than it would stall by itself."""
_RECREATED_AT_START = ("ibtmp1", "#innodb_temp/*.ibt")
"""InnoDB's temporary tablespaces. After a crash they may be what fills the disk, and only a start removes them."""
_POLL_INTERVAL = 0.5


def free(directory: str) -> Optional[int]:
    """Return the bytes available to mysqld (not root) at startup, or None if the file system does not report them."""
    try:
        found = os.statvfs(directory)
        removed = [
            path for name in _RECREATED_AT_START for path in glob.glob(os.path.join(glob.escape(directory), name))
        ]
        freed = sum(os.stat(path).st_blocks * 512 for path in removed)
    except OSError:
        return None
    return found.f_bavail * found.f_frsize + freed if found.f_blocks else None


def wait(
    directories: Iterable[str],
    log: Callable[[str], None],
    *,
    left: Callable[[str], Optional[int]] = free,
    clock: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], None] = time.sleep,
) -> None:
    """Wait until every directory has enough free space, or until the timeout."""
    deadline = Deadline(WITHIN, clock, sleep)
    for directory in directories:
        for number, _poll in enumerate(deadline.polls(_POLL_INTERVAL)):
            if (available := left(directory)) is None or available >= NEEDED:
                break
            if not number:
                log(f"{directory}: {available} bytes are free; waiting for {NEEDED} bytes before starting mysqld")
        else:
            log(f"{directory}: still full after {WITHIN:g} s; starting mysqld, which will wait for disk space")
            return
