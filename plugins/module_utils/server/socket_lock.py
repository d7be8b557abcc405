# SPDX-License-Identifier: BSD-2-Clause
"""Removal of the stale lock file of mysqld's Unix socket after a crash or power loss.

mysqld writes its PID to that file, and refuses to start while any process or thread of its user has that ID, even one
of its own threads. If the directory survives a restart (``/var/lib/mysql`` on RHEL and derivatives) and IDs are
assigned in the same order, as after a boot and in containers, every start attempt would fail.
"""

from __future__ import annotations

import os
import socket

CONNECT_WITHIN = 1.0


def remove_stale(path: str) -> bool:
    """Remove the lock file of a socket that has no listener.

    :returns: whether a lock file was removed.
    :raises OSError: the socket cannot be checked, or the file cannot be removed.
    """
    lock = f"{path}.lock"
    if not os.path.lexists(lock) or _listens(path):
        return False
    os.unlink(lock)
    return True


def _listens(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(CONNECT_WITHIN)
        try:
            client.connect(path)
        except (ConnectionRefusedError, FileNotFoundError):
            return False
        except (TimeoutError, socket.timeout, BlockingIOError):
            return True  # a process listens, but does not accept connections
        return True
