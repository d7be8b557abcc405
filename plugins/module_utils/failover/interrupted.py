# SPDX-License-Identifier: BSD-2-Clause
"""Detection of interrupted failover runs, for the manager. It takes no lock and changes no journal."""

from __future__ import annotations

import errno
import os
import time
from typing import Callable, Optional

from ..files import durable_file, journal
from ..files.journal import InterruptedRun

QUIET = 10.0
"""Seconds that a failover journal must be unmodified before the lock is probed to see whether its run is alive. The
probe could make a starting run find the lock taken, and an operator who interrupted a run may be about to repeat it.
"""


class InterruptedRuns:
    """Finder of interrupted runs in this host's failover journals, whichever user wrote them. Not thread-safe.

    A finished journal never changes, so it is read only once. ``wall`` is a clock that tests can replace.
    """

    def __init__(self, directory: str, *, wall: Callable[[], float] = time.time) -> None:
        self._directory = directory
        self._wall = wall
        self._ended: dict[str, set[tuple[str, int, int]]] = {}

    def of(self, cluster: str) -> Optional[InterruptedRun]:
        """Return the cluster's newest unfinished run, unless a process is still working on it.

        :raises HaError: ``journal_damaged``, ``journal_unreadable``, ``journal_unwritable``. Every run would be refused
            for the same reason.
        """
        place = journal.cluster_directory(self._directory, cluster)
        if not _usable(place):
            return None
        finished = journal.FinishedList(self._directory, cluster)
        try:
            return self._find(place, finished)
        finally:
            finished.save()

    def _find(self, place: str, finished: journal.FinishedList) -> Optional[InterruptedRun]:
        # Only the journals that are still unlisted are remembered.
        known, self._ended[place] = self._ended.get(place, set()), set()
        for name in finished.unlisted(journal.list_journals(place)):
            stamp, written_at = _stamp(os.path.join(place, name))
            run = None if stamp in known else journal.read_run(place, name)
            if run is None:
                finished.add(name)
                # The journal of a run that has not begun may still grow.
                if abs(self._wall() - written_at) >= QUIET:
                    self._ended[place].add(stamp)
                continue
            if abs(self._wall() - written_at) < QUIET or _lock_is_held(os.path.join(place, journal.LOCK)):
                return None
            return run
        return None


def _usable(place: str) -> bool:
    """Return whether the cluster's journal directory exists. If it does not, check that a run could create it.

    :raises HaError: ``journal_unwritable``.
    """
    existing = os.path.abspath(place)
    while not os.path.lexists(existing):
        existing = os.path.dirname(existing)
    found = existing == os.path.abspath(place)
    lock = os.path.join(place, journal.LOCK)
    for path in (existing, *([lock] if found and os.path.lexists(lock) else [])):
        if not os.access(path, os.R_OK | os.W_OK | (0 if path == lock else os.X_OK)):
            raise journal.unwritable(path, PermissionError(errno.EACCES, os.strerror(errno.EACCES)))
    return found


def _stamp(path: str) -> tuple[tuple[str, int, int], float]:
    try:
        stat = os.stat(path, follow_symlinks=False)
    except OSError as error:
        raise journal.unreadable(path, error) from error
    return (path, stat.st_mtime_ns, stat.st_size), stat.st_mtime


def _lock_is_held(path: str) -> bool:
    """Return whether a run holds this host's failover lock."""
    try:
        handle = durable_file.open_file(path, os.O_RDONLY)
    except FileNotFoundError:
        return False
    except OSError as error:
        raise journal.unreadable(path, error) from error
    try:
        return durable_file.is_locked(handle)
    finally:
        os.close(handle)
