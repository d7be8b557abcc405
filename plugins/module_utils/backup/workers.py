# SPDX-License-Identifier: BSD-2-Clause
"""Run the parts of a long job in threads, and report its progress with an estimate."""

from __future__ import annotations

import concurrent.futures
import threading
import time
from typing import Callable, Iterable, TypeVar

from ..units import format_progress, format_size

Item = TypeVar("Item")

_REPORT_EVERY = 0.5


class Meter:
    """The progress of one phase. Thread-safe. ``unit``: what is counted; empty for bytes."""

    def __init__(self, report: Callable[[str], None], label: str, total: int, unit: str = "") -> None:
        self._report, self._label, self._total, self._unit = report, label, total, unit
        self._began = time.monotonic()
        self._lock = threading.Lock()
        self.done = 0

    def add(self, amount: int) -> None:
        with self._lock:
            self.done += amount

    def report(self) -> None:
        done, total = self.done, max(self._total, self.done)
        amounts = f"{done} of {total} {self._unit}" if self._unit else f"{format_size(done)} of {format_size(total)}"
        with self._lock:
            self._report(f"{self._label}: {amounts}{format_progress(done, total, time.monotonic() - self._began)}")


class Workers:
    """Threads that each take the next item, so that memory does not grow with the number of items."""

    def __init__(self, threads: int, meter: Meter, abort: Callable[[], None] = lambda: None) -> None:
        """Set the number of threads, and the meter that counts their progress.

        :param abort: called after an error, to end any work that does not call ``advance``.
        """
        self._threads, self._meter, self._abort = threads, meter, abort
        self._stopped = threading.Event()

    def advance(self, amount: int) -> None:
        """Count progress. After an error elsewhere, this ends the calling worker."""
        self._meter.add(amount)
        if self._stopped.is_set():
            raise concurrent.futures.CancelledError

    def run(self, work: Callable[[Item], None], items: Iterable[Item]) -> None:
        """Do the work for every item. The first error is raised once all threads have ended."""
        remaining, lock = iter(items), threading.Lock()

        def worker() -> None:
            while not self._stopped.is_set():
                with lock:
                    item = next(remaining, None)
                if item is None:
                    return
                work(item)

        with concurrent.futures.ThreadPoolExecutor(self._threads) as pool:
            running = set()
            try:
                running = {pool.submit(worker) for _each in range(self._threads)}
                while running:
                    ended, running = concurrent.futures.wait(running, _REPORT_EVERY, concurrent.futures.FIRST_EXCEPTION)
                    for each in ended:
                        each.result()
                    self._meter.report()
            finally:
                self._stopped.set()
                if running:
                    self._abort()
