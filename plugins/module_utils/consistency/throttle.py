# SPDX-License-Identifier: BSD-2-Clause
"""Throttle the consistency check while a server is busy.

Before each chunk, Threads_running is read on every server and the latency of that query is measured. The decision
itself is pure.
"""

from __future__ import annotations

import dataclasses
import time
from typing import Callable, Sequence

from ..errors import HaError
from ..server.session import Session

_THREADS_RUNNING = (
    "SELECT VARIABLE_VALUE AS running FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Threads_running'"
)
_PAUSES = (0.1, 0.2, 0.4, 0.8, 1.6)


@dataclasses.dataclass(frozen=True)
class Thresholds:
    """Throttling thresholds; 0 disables one.

    A server is busy above ``threads_running`` (not counting the check's own thread) or above ``latency`` seconds. After
    ``max_wait`` seconds of waiting the next chunk is read anyway, so that the run finishes.
    """

    threads_running: int = 0
    latency: float = 0.0
    max_wait: float = 60.0


@dataclasses.dataclass(frozen=True)
class Load:
    """One server's measured load. ``latency`` is in seconds."""

    server: str
    threads_running: int
    latency: float


def busy(loads: Sequence[Load], bounds: Thresholds) -> str:
    """Describe the first server that exceeds a threshold; return an empty string if none does."""
    for load in loads:
        if bounds.threads_running and load.threads_running > bounds.threads_running:
            return f"{load.server}: {load.threads_running} threads running"
        if bounds.latency and load.latency > bounds.latency:
            return f"{load.server}: query latency {load.latency:.3f} s"
    return ""


class Throttle:
    """Waits before each chunk while a server is busy.

    A server whose load cannot be read causes no wait: the comparison itself reports its failure.

    :param session: returns the connection to a server by name.
    :param until: the deadline of the run, by the clock.
    :param before: called first each time, to release anything held on a server before waiting.

    ``held`` and ``seconds``: the number and total duration of waits; ``overrun``: how many waits timed out.
    """

    def __init__(
        self,
        names: Sequence[str],
        session: Callable[[str], Session],
        bounds: Thresholds,
        *,
        statement: float,
        until: float = float("inf"),
        before: Callable[[], None] = lambda: None,
        log: Callable[[str], None] = lambda line: None,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._names = tuple(names)
        self._session = session
        self._until = until
        self._before = before
        self._unreadable: set[str] = set()
        self._bounds = bounds
        self._statement = statement
        self._log = log
        self._clock = clock
        self._sleep = sleep
        self.held = 0
        self.seconds = 0.0
        self.overrun = 0

    def wait(self) -> None:
        """Wait until no server is busy or the wait times out.

        :raises HaError: from ``before``.
        """
        self._before()
        if not (self._bounds.threads_running or self._bounds.latency):
            return
        began = self._clock()
        ends = min(began + self._bounds.max_wait, self._until)
        logged = ""
        for number in range(1_000_000):
            why = busy([self._load(name) for name in self._names], self._bounds)
            if not why:
                break
            if self._clock() >= ends:
                self.overrun += 1
                break
            if not logged:
                logged = why
                self._log(f"throttling: {why}")
            self._sleep(_PAUSES[min(number, len(_PAUSES) - 1)])
        if logged:
            self.held += 1
            self.seconds += self._clock() - began

    def _load(self, name: str) -> Load:
        began = self._clock()
        try:
            row = self._session(name).one(_THREADS_RUNNING, within=self._statement)
        except HaError as error:
            if name not in self._unreadable:
                self._unreadable.add(name)
                self._log(f"cannot read the load of {name}: {error.message}")
            return Load(name, 0, 0.0)
        return Load(name, max(int(row["running"]) - 1, 0), self._clock() - began)
