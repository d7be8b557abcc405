# SPDX-License-Identifier: BSD-2-Clause
"""Re-pointing the read replicas that missed a change of primary (``returning.strayed``).

One thread does it for all clusters. Whether there is anything to do is checked without claiming the cluster, so a read
replica that stays broken never holds up a failover.
"""

from __future__ import annotations

import concurrent.futures
import dataclasses
import time
from typing import Callable, Optional, Sequence

from . import returning

Follow = Callable[[str], str]
"""Re-points the member of that name; returns why it did not, or the empty text."""


@dataclasses.dataclass
class _Strayed:
    """Of one member: when it is tried next, how often it was, and the last reason that was logged."""

    due: float
    attempts: int = 0
    logged: str = ""
    job: Optional[concurrent.futures.Future[None]] = None


class ReadReplicas:
    """``tick`` is called by the loop, which it never holds up. ``log`` takes a warning."""

    def __init__(self, log: Callable[[str], None], *, clock: Callable[[], float] = time.monotonic) -> None:
        self._log = log
        self._clock = clock
        self._known: dict[str, dict[str, _Strayed]] = {}
        self._worker = concurrent.futures.ThreadPoolExecutor(1, "read-replicas")

    def tick(self, cluster: str, names: Sequence[str], follow: Follow) -> None:
        """These have strayed now. The run that moved the primary has the first turn."""
        before, now = self._known.pop(cluster, {}), self._clock()
        if not names:
            return
        self._known[cluster] = {name: before.get(name) or _Strayed(now + returning.FIRST) for name in names}
        for name, strayed in self._known[cluster].items():
            if strayed.due <= now and (strayed.job is None or strayed.job.done()):
                strayed.job = self._worker.submit(self._attempt, cluster, name, strayed, follow)
                strayed.job.add_done_callback(self._ended)

    def _attempt(self, cluster: str, name: str, strayed: _Strayed, follow: Follow) -> None:
        try:
            why = follow(name)
        finally:
            strayed.attempts = min(strayed.attempts + 1, 16)
            strayed.due = self._clock() + returning.pause(strayed.attempts, returning.STRAYED_AGAIN)
        if why and why != strayed.logged:
            strayed.logged = why
            self._log(f"{cluster}: read replica {name} does not follow the primary: {why}")

    def _ended(self, done: concurrent.futures.Future[None]) -> None:
        error = None if done.cancelled() else done.exception()
        if error is not None:
            self._log(f"re-pointing a read replica ended with {type(error).__name__}: {error}")

    def close(self) -> None:
        self._worker.shutdown(wait=True, cancel_futures=True)
