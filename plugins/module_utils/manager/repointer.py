# SPDX-License-Identifier: BSD-2-Clause
"""Repoints the replicas that missed a change of primary (``auto_repair.replicas_to_repoint``).

One thread serves all clusters. It checks whether there is work without claiming the cluster, so a replica that stays
broken never delays a failover.
"""

from __future__ import annotations

import concurrent.futures
import dataclasses
import time
from typing import Callable, Optional, Sequence

from . import auto_repair

Follow = Callable[[str], str]
"""Repoints the named member; returns why it did not, or an empty string."""


@dataclasses.dataclass
class _RetryState:
    """The retry state of one member: the next attempt, the attempts so far and the last logged reason."""

    due: float
    attempts: int = 0
    logged: str = ""
    job: Optional[concurrent.futures.Future[None]] = None


class Repointer:
    """Schedules the repointing. The main loop calls ``tick``, which never blocks. ``log`` takes a warning."""

    def __init__(self, log: Callable[[str], None], *, clock: Callable[[], float] = time.monotonic) -> None:
        self._log = log
        self._clock = clock
        self._known: dict[str, dict[str, _RetryState]] = {}
        self._worker = concurrent.futures.ThreadPoolExecutor(1, "repointer")

    def tick(self, cluster: str, names: Sequence[str], follow: Follow) -> None:
        """Schedule these replicas for repointing, after a delay that lets the run that moved the primary do it."""
        before, now = self._known.pop(cluster, {}), self._clock()
        if not names:
            return
        self._known[cluster] = {name: before.get(name) or _RetryState(now + auto_repair.RETRY_FIRST) for name in names}
        for name, retry in self._known[cluster].items():
            if retry.due <= now and (retry.job is None or retry.job.done()):
                retry.job = self._worker.submit(self._attempt, cluster, name, retry, follow)
                retry.job.add_done_callback(self._ended)

    def _attempt(self, cluster: str, name: str, retry: _RetryState, follow: Follow) -> None:
        try:
            why = follow(name)
        finally:
            retry.attempts = min(retry.attempts + 1, 16)
            retry.due = self._clock() + auto_repair.retry_delay(retry.attempts, auto_repair.REPOINT_RETRY_MAX)
        if why and why != retry.logged:
            retry.logged = why
            self._log(f"{cluster}: {name} is not replicating from the primary: {why}")

    def _ended(self, done: concurrent.futures.Future[None]) -> None:
        error = None if done.cancelled() else done.exception()
        if error is not None:
            self._log(f"repointing a replica failed with {type(error).__name__}: {error}")

    def close(self) -> None:
        self._worker.shutdown(wait=True, cancel_futures=True)
