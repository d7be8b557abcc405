# SPDX-License-Identifier: BSD-2-Clause
"""Keep the manager working while the disk of its history or journals hangs.

Each operation runs in a worker thread, in order, and is waited for only briefly. Those that the disk holds up complete
when it returns. Until then, the manager is like one on another host, which cannot see these files either.
"""

from __future__ import annotations

import concurrent.futures
import errno
import functools
from typing import Any, Callable, Mapping, Optional, TypeVar

from ..errors import HaError
from ..files.journal import InterruptedRun, Journal, unwritable

WRITE_SECONDS = 1.0
"""Time for one synced write, after which the disk counts as hung."""
SLOW_SECONDS = 10.0
"""The same for reading all journals of a cluster, and for anything that a switchover does."""

Result = TypeVar("Result")


class DiskHangs(Exception):
    """The operation has not completed yet. It stays queued."""


class DiskQueue:
    """Runs file operations one after another, for one caller at a time."""

    def __init__(self) -> None:
        self._worker = concurrent.futures.ThreadPoolExecutor(1, "state-disk")
        self._overdue: Optional[concurrent.futures.Future[Any]] = None

    @property
    def hangs(self) -> bool:
        return self._overdue is not None and not self._overdue.done()

    def run(self, operation: Callable[[], Result], within: float = WRITE_SECONDS) -> Result:
        """Return the operation's result, or raise its error.

        :raises DiskHangs: after ``within`` seconds, or at once while an earlier operation is overdue.
        """
        future = self._worker.submit(operation)
        concurrent.futures.wait([future], timeout=0.0 if self.hangs else within)
        if not future.done():
            self._overdue = future
            raise DiskHangs
        return future.result()


@functools.cache
def _queue_of(_directory: str) -> DiskQueue:
    """Return the queue of a cluster's journals. A run must not overtake the release of the previous run's lock."""
    return DiskQueue()


class QueuedJournal(Journal):
    """A journal on a disk that may hang or be full.

    An ``urgent`` run, a failover, then continues: a manager can complete one without its journal. A switchover cannot
    be undone without it, and fails with ``journal_unwritable``.
    """

    def __init__(self, directory: str, cluster: str, run_id: str, *, urgent: bool) -> None:
        super().__init__(directory, cluster, run_id)
        self._journal = Journal(directory, cluster, run_id)
        self._disk, self._urgent, self._begun = _queue_of(self.directory), urgent, False
        self._failed = False

    def _unless_failed(self, operation: Callable[[], Result]) -> Optional[Result]:
        """End an urgent run's journal at its first failed write, so that it has no gap."""
        try:
            return None if self._failed else operation()
        except HaError as error:
            if not self._urgent or error.code != "journal_unwritable":
                raise
            self._failed = True
            return None

    def _run(self, operation: Callable[[], Result], within: float = WRITE_SECONDS) -> Optional[Result]:
        try:
            return self._disk.run(operation, within if self._urgent else SLOW_SECONDS)
        except DiskHangs as error:
            if self._urgent:
                return None
            self.release()
            raise unwritable(self.path, OSError(errno.ETIMEDOUT, "the disk does not respond")) from error

    def _change(self, operation: Callable[[], None], within: float = WRITE_SECONDS) -> None:
        self._run(lambda: self._unless_failed(operation), within)

    def acquire(self, wait: float = 0.0) -> None:
        self._change(lambda: self._journal.acquire(wait), WRITE_SECONDS + wait)

    def unfinished(self) -> Optional[InterruptedRun]:
        return self._run(self._journal.unfinished, SLOW_SECONDS)

    def of_previous_run(self, what: str) -> Optional[Mapping[str, Any]]:
        return self._run(lambda: self._journal.of_previous_run(what), SLOW_SECONDS)

    def write(self, what: str, **values: Any) -> None:
        self._change(lambda: self._journal.write(what, **values))
        self._begun = True

    def close_other(self, unfinished: InterruptedRun, how: str) -> None:
        self._change(lambda: self._journal.close_other(unfinished, how))

    @property
    def begun(self) -> bool:
        return self._begun

    def release(self) -> None:
        try:
            self._disk.run(self._journal.release)
        except DiskHangs:
            return
