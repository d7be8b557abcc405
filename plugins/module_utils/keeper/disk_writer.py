# SPDX-License-Identifier: BSD-2-Clause
"""A thread for the writes to one file, so that a disk that hangs or fails stops nothing else."""

from __future__ import annotations

import threading
from typing import Callable, Optional

HUNG_AFTER = 3.0
"""Seconds after which an unfinished write is reported."""


class DiskWriter:
    """Runs one write at a time. A newer write replaces one that has not begun, so the file never goes back in time."""

    def __init__(self, name: str, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._condition = threading.Condition()
        self._next: Optional[Callable[[], None]] = None
        self._began_at: Optional[float] = None
        self._error = ""
        threading.Thread(target=self._run, name=name, daemon=True).start()

    def submit(self, write: Callable[[], None]) -> None:
        with self._condition:
            self._next = write
            self._condition.notify_all()

    def wait(self, within: float) -> None:
        """Wait until every write has ended, or the timeout expires."""
        with self._condition:
            self._condition.wait_for(lambda: self._next is None and self._began_at is None, within)

    def error(self) -> str:
        """Return why the file is out of date; empty after a write that succeeded."""
        with self._condition:
            hangs = self._began_at is not None and self._clock() - self._began_at >= HUNG_AFTER
            return "its disk does not respond" if hangs else self._error

    def _run(self) -> None:
        while True:
            with self._condition:
                while self._next is None:
                    self._condition.wait()
                write, self._next, self._began_at = self._next, None, self._clock()
            failure = ""
            try:
                write()
            except OSError as error:
                failure = str(error.strerror or error)
            with self._condition:
                self._began_at, self._error = None, failure
                self._condition.notify_all()
