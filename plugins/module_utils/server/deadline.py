# SPDX-License-Identifier: BSD-2-Clause
"""A deadline shared by several statements or polls. Errors report the total timeout, not the last remainder."""

from __future__ import annotations

import time
from typing import Callable, Iterator, Optional, TypeVar

from ..errors import HaError

Value = TypeVar("Value")


class RemainingTime(float):
    """A statement's timeout in seconds: the remainder of the total timeout ``total_timeout``."""

    whole: float

    def __new__(cls, seconds: float, whole: float) -> RemainingTime:
        left = super().__new__(cls, seconds)
        left.whole = whole
        return left


class StallTimeout(float):
    """The timeout of a statement whose work grows with the data: seconds without progress. See ``stall_watch``."""


def total_timeout(within: float) -> float:
    """Return the total timeout in seconds that ``within`` is part of."""
    return within.whole if isinstance(within, RemainingTime) else within


class Deadline:
    """A countdown of ``within`` seconds, which may itself be the remainder of another deadline."""

    def __init__(
        self,
        within: float,
        clock: Callable[[], float] = time.monotonic,
        sleep: Optional[Callable[[float], None]] = None,
    ) -> None:
        self._clock, self._sleep = clock, sleep or time.sleep
        self._seconds = within
        self._ends = clock() + within
        self.within = total_timeout(within)

    @property
    def left(self) -> RemainingTime:
        return RemainingTime(max(self._ends - self._clock(), 0.001), self.within)

    @property
    def for_polling(self) -> RemainingTime:
        """Return ``left``, but at least a third of the timeout.

        A poll with too little time would drop the connection to a healthy but busy server, and fail instead of
        reporting the server's state.
        """
        return RemainingTime(max(self.left, self._seconds / 3), self.within)

    @property
    def over(self) -> bool:
        return self._clock() >= self._ends

    def restart(self) -> None:
        self._ends = self._clock() + self._seconds

    def polls(self, every: float) -> Iterator[None]:
        """Yield at once, and again after each pause until the time is over."""
        yield
        while not self.over:
            self._sleep(every)
            yield

    def wait_until(self, read: Callable[[], Value], every: float, holds: Callable[[Value], object] = bool) -> Value:
        """Poll until the value satisfies ``holds`` or the time is over, and return the last value."""
        while not holds(value := read()) and not self.over:
            self._sleep(every)
        return value

    def retry(self, attempt: Callable[[], Value], every: float, is_transient: Callable[[Exception], object]) -> Value:
        """Repeat an attempt after each transient error. Once the time is over, its error is raised."""
        while True:
            try:
                return attempt()
            except (HaError, OSError) as error:
                if self.over or not is_transient(error):
                    raise
            self._sleep(every)
