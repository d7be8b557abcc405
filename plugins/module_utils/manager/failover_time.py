# SPDX-License-Identifier: BSD-2-Clause
"""The expected write outage if the primary crashed now, from the backlogs that the manager observes. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Collection, Mapping, NamedTuple, Optional

from ..flow_control.backlog import Backlog, Position, position
from ..gtid import LAST_NUMBER, GtidSet
from .readiness import lag_of
from .sample import Sample
from .verdict import ClusterState, slowest_answer

SEMI_SYNC_SECONDS, ROUND_TRIPS, GROUP_SECONDS = 0.4, 25, 7.0
"""What a failover takes without a backlog (benchmarks/README.md)."""
_SMOOTHING = 0.2


class Replica(NamedTuple):
    """One replica's progress, as input for the estimate.

    :param position: its applier's position; None if it has applied the newest heartbeat.
    :param candidate: a failover could elect it.
    :param received: the position of its receiver, if the receiver is what acknowledges commits.
    """

    position: Optional[Position]
    lag: float
    candidate: bool
    received: Optional[Position] = None


@dataclasses.dataclass(frozen=True)
class Estimate:
    """The expected duration of a failover, and the backlogs from which it was computed.

    :param seconds: the time that each replica needs to apply its backlog, or its lag while it commits nothing.
    :param best: that time for the best candidate, plus the time that its replicas need to receive their backlog
        (``unreceived``) before they can acknowledge its first commit. None if no candidate answered.
    :param base: the seconds that the rest of a failover takes.
    :param exceeded_since: the Unix time since which ``best`` has been above the limit.
    """

    backlogs: Mapping[str, Backlog] = dataclasses.field(default_factory=dict)
    seconds: Mapping[str, float] = dataclasses.field(default_factory=dict)
    best: Optional[float] = None
    base: float = SEMI_SYNC_SECONDS
    exceeded_since: Optional[float] = None
    unreceived: Mapping[str, Backlog] = dataclasses.field(default_factory=dict)

    @property
    def expected(self) -> Optional[float]:
        return None if self.best is None else round(self.base + self.best, 1)

    def as_status(self, limit: float) -> dict[str, Any]:
        """Return the estimate's part of the ``failover`` entry in ``api.status()``."""
        return {
            "expected_s": self.expected,
            "backlog_s": self.best,
            "max_lag_s": limit or None,
            "exceeded_since": self.exceeded_since,
        }


def update(
    before: Estimate, replicas: Mapping[str, Replica], base: float, limit: float, now: float, spare: int = 0
) -> Estimate:
    """Return the new estimate, from the previous one and the replicas' current positions.

    :param spare: how many semi-sync replicas a new primary would have beyond k.
    """
    unreceived = {
        name: before.unreceived.get(name, Backlog()).at(each.received)
        for name, each in replicas.items()
        if each.received
    }
    backlogs = {
        name: before.backlogs.get(name, Backlog()).at(each.position) for name, each in replicas.items() if each.position
    }
    measured = {name: each.seconds for name, each in backlogs.items() if each.busy}
    seconds = {name: round(measured.get(name) or each.lag, 3) for name, each in replicas.items()}
    best = min((seconds[name] for name, each in replicas.items() if each.candidate), default=None)
    since = before.exceeded_since
    if best is not None:
        slowest_first = sorted((each.seconds or 0.0 for each in unreceived.values()), reverse=True)
        best = round(best + max(slowest_first[spare:], default=0.0), 3)
        since = (since or now) if 0 < limit < best else None
    return Estimate(backlogs, seconds, best, base, since, unreceived)


def receiver_position(primary: Sample, last_queued: str) -> Optional[Position]:
    """Return how many of the primary's own transactions a receiver has. They arrive in order."""
    origin, _colon, number = last_queued.rpartition(":")
    if origin != primary.server_uuid:
        return None
    executed = GtidSet.parse(primary.executed)
    unreceived = executed & GtidSet.parse(f"{origin}:{int(number) + 1}-{LAST_NUMBER}")
    return Position(primary.asked_at, len(executed), len(executed) - len(unreceived))


def of_semi_sync(
    before: Estimate, watched: ClusterState, primary: str, candidates: Collection[str], limit: float, now: float
) -> Estimate:
    """Update the estimate with a tick. ``candidates``: the members that the configuration allows to be elected."""
    samples = {name: mark.answer for name, mark in watched.marks.items() if isinstance(mark.answer, Sample)}
    own, replicas = samples.get(primary), {}
    registered = {m.server_uuid: m for m in watched.term.acknowledgers} if watched.term else {}
    for name, sample in samples.items():
        lag, entry = lag_of(watched, primary, name), registered.get(sample.server_uuid)
        if own and own.executed and entry and lag is not None:
            gtids = map(GtidSet.parse, (own.executed, own.purged, sample.applied))
            at = position(own.asked_at, *gtids) if lag else None
            received = receiver_position(own, sample.last_queued) if lag and not entry.sidecar_port else None
            replicas[name] = Replica(at, lag, entry.promotable and name in candidates, received)
    spare = max(watched.term.n - 1 - watched.term.k, 0) if watched.term else 0
    base = SEMI_SYNC_SECONDS + ROUND_TRIPS * slowest_answer(watched)
    return update(before, replicas, before.base + _SMOOTHING * (base - before.base), limit, now, spare)
