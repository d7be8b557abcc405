# SPDX-License-Identifier: BSD-2-Clause
"""Estimate the time that a replica needs to apply its backlog, from successive GTID sets. Pure.

Replication lag does not tell that: a replica that is one second behind a primary ten times as fast needs ten.
"""

from __future__ import annotations

import dataclasses
from typing import NamedTuple, Optional

from ..gtid import GtidSet

DEFAULT_LIMIT = 2.0
"""The default of ``mysql_ha_max_failover_lag``, in seconds."""
WINDOW = 3.0
"""Seconds over which the apply rate is averaged."""
OVERLOAD = 1.15
"""The ratio of commit rate to apply rate above which the difference is not noise."""
STALLED_AFTER = 2.0
"""Seconds without a commit after which an applier is on one long statement, blocked or stopped."""


class Position(NamedTuple):
    """How many transactions the primary had committed at one moment, and how many of those a replica had applied."""

    at: float
    committed: int
    applied: int


def position(at: float, executed: GtidSet, purged: GtidSet, on_replica: GtidSet) -> Position:
    """Compare a primary's GTIDs with a replica's. Purged ones are no backlog: those of a loaded dump never arrive."""
    committed = len(executed)
    return Position(at, committed, committed - len(executed - on_replica - purged))


@dataclasses.dataclass(frozen=True)
class Backlog:
    """The recent positions of a replica, back to the last one at which its applier may have been idle."""

    positions: tuple[Position, ...] = ()
    progressed_at: float = 0.0

    def at(self, now: Position) -> Backlog:
        """Return the backlog with one more position."""
        last = self.positions[-1] if self.positions else None
        if last is None or now.applied >= last.committed or now.applied < last.applied or now.at <= last.at:
            return Backlog((now,), now.at)
        recent = [each for each in self.positions[:-1] if now.at - each.at <= WINDOW and not self.stalled]
        return Backlog((*recent, last, now), now.at if now.applied > last.applied else self.progressed_at)

    @property
    def transactions(self) -> int:
        return self.positions[-1].committed - self.positions[-1].applied

    @property
    def busy(self) -> bool:
        """Return whether the applier had work throughout the last interval. Only then is its rate its capacity."""
        return len(self.positions) > 1

    @property
    def stalled(self) -> bool:
        return self.positions[-1].at - self.progressed_at >= STALLED_AFTER

    @property
    def apply_rate(self) -> float:
        """Return the transactions a second of a busy applier, otherwise 0."""
        first, last = self.positions[0], self.positions[-1]
        return (last.applied - first.applied) / (last.at - first.at) if self.busy else 0.0

    @property
    def growing(self) -> bool:
        """Return whether the primary has committed faster than the replica applied, over most of the window."""
        first, last = self.positions[0], self.positions[-1]
        commits, applied = last.committed - first.committed, last.applied - first.applied
        return last.at - first.at > WINDOW / 2 and commits > OVERLOAD * applied

    @property
    def seconds(self) -> Optional[float]:
        """Return the seconds needed to apply the backlog.

        The result is 0 if the applier keeps up, and None if it committed nothing in the last interval.
        """
        if not self.busy:
            return 0.0
        return self.transactions / self.apply_rate if self.progressed_at == self.positions[-1].at else None
