# SPDX-License-Identifier: BSD-2-Clause
"""What the monitoring loop remembers of each cluster, and which of them are being changed."""

from __future__ import annotations

import concurrent.futures
import math
import threading
from typing import Any, Mapping, Optional

from . import restarts, verdict
from .config import ClusterConfig
from .policy import NoAction
from .verdict import ClusterState, Verdict
from .view import View


class WatchedCluster:
    """The loop's state for one cluster."""

    def __init__(self, config: ClusterConfig, now: float, wall: float, due: float) -> None:
        self.config = config
        self.due = due
        self.asked_for = due
        self.extra: Optional[float] = None
        self.last_asked = -1.0
        self.good_at: Optional[float] = None
        self.check_refusals = True
        self.commits = False
        """Its primary is healthy, though clients may not reach it."""
        self.stall_ended: Optional[tuple[int, float]] = None
        self.recorded_term = 0
        """The unproven term that the history has, or is being added to it."""
        self.restarts = restarts.Restarts()
        self.resume: Optional[Mapping[str, Any]] = None
        self.journals_at = -math.inf
        self.journals: Optional[concurrent.futures.Future[None]] = None
        self.journal_trouble = ""
        self.resumed: set[str] = set()
        self.returns: dict[str, tuple[int, float]] = {}
        """By member: the number of attempts to bring it back, and the time of the next one."""
        self.opening = (0, math.inf)
        """The same for making a restarted primary writable."""
        self.view = View(config, ClusterState(), Verdict(verdict.UNKNOWN, ("not polled yet",)), NoAction(), wall, wall)

    def next_at(self) -> float:
        return self.due if self.extra is None else min(self.due, self.extra)


class Claims:
    """The names of the clusters with a recovery, and with a member operation. Thread-safe."""

    def __init__(self) -> None:
        self._guard = threading.Lock()
        self.recoveries: set[str] = set()
        self.operations: set[str] = set()

    def holds(self, name: str) -> bool:
        return name in self.recoveries or name in self.operations

    def take(self, name: str, claims: set[str], *, urgent: bool = False) -> bool:
        """Add the cluster to one of the sets, unless something runs on it.

        :param urgent: do not wait for a member operation, which yields to a failover.
        """
        with self._guard:
            if name in self.recoveries or (name in self.operations and not urgent):
                return False
            claims.add(name)
            return True

    def release(self, name: str, claims: set[str]) -> None:
        with self._guard:
            claims.discard(name)
