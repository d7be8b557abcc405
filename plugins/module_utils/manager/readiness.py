# SPDX-License-Identifier: BSD-2-Clause
"""Determines whether writes are available, and whether the next failover would succeed. Pure.

``update_write_state`` tracks across ticks what a single tick cannot show: since when writes have been unavailable, and
since when each replica has been disconnected. Write availability is never inferred from a flag: the keeper's heartbeat
is an ordinary commit, so writes are available while it advances. ``obstacles`` returns the failover blockers that
polling can see; ``failover_dry_run.py`` finds those that need a full check.
"""

from __future__ import annotations

import dataclasses
from typing import Iterator, Mapping, Optional

from ..failover.dry_run import NO_SPACE
from ..failover.plan import TO_REMAINING
from ..server.state import ON, TermRow
from ..topology.durability import locks_required
from .sample import Sample
from .verdict import DEAD, DEAD_OR_ISOLATED, ClusterState, MemberState, Timing, Verdict, reachable_semi_sync_replicas

OPEN = "open"
"""Commits complete and are acknowledged."""
UNSAFE = "unsafe"
"""Commits complete without waiting for enough semi-sync replicas: a crash can lose them."""
WAITING = "waiting"
"""The primary is writable, but commits are blocked."""
CLOSED = "closed"
"""No server is writable."""
UNKNOWN = "unknown"
"""No reachable member shows whether commits complete."""

WRITES = (OPEN, UNSAFE, WAITING, CLOSED, UNKNOWN)
UNAVAILABLE = (WAITING, CLOSED)
"""The states in which writes are unavailable."""

RECEIVES_WITHIN = 5.0
"""Seconds. A receiver times out after four (replica_net_timeout), so one that appears connected and has received
nothing for longer than this is stuck.
"""

APPLIES_WITHIN = 30.0
"""Seconds that an applier may spend on one transaction before it is reported."""

WAKE_AFTER = 30.0
"""Seconds of unavailable or unsafe writes before the status becomes CRITICAL. A failover takes less than a second and a
mysqld restart a few; a longer outage does not resolve by itself.
"""


COMMITS_WITHIN = 10.0
"""Seconds for which application commits prove that writes are available while the heartbeat is stalled."""

WAKE_AFTER_LARGE = 10
"""Factor by which ``wake_after`` is extended while a large transaction is in transit, which ends by itself."""


@dataclasses.dataclass(frozen=True)
class WriteState:
    """A cluster's write availability, carried from tick to tick.

    ``writes``: one of WRITES. ``since`` (epoch): when writes became available or unavailable. ``beat``: the last
    heartbeat seen while they were unavailable. ``large``: the transaction that blocks all commits while the semi-sync
    replicas receive it. ``loose``: the reachable members that are not connected to the primary, and since when.
    ``executed``, ``committed_at``: while the heartbeat is stalled, the primary's GTID set, and when it last changed.
    """

    writes: str = UNKNOWN
    since: float = 0.0
    beat: tuple[int, int] = (0, -1)
    queueing: frozenset[str] = frozenset()
    large: str = ""
    loose: Mapping[str, float] = dataclasses.field(default_factory=dict)
    executed: str = ""
    committed_at: float = 0.0

    @property
    def wake_after(self) -> int:
        """Return the factor that applies to the configured ``wake_after``."""
        return WAKE_AFTER_LARGE if self.large else 1


def update_write_state(
    before: WriteState, watched: ClusterState, found: Verdict, timing: Timing, now: float
) -> WriteState:
    """Update the write state with a tick and its verdict. ``now`` is in epoch seconds."""
    if watched.late:
        return before  # measurements that span a late tick are invalid
    loose = _disconnected(before.loose, watched, found.primary, now)
    mark = watched.marks.get(found.primary)
    writes = _writes(watched, found, timing, mark)
    beat = mark.sample.beat if mark is not None and mark.sample is not None else before.beat
    if writes in (OPEN, UNSAFE) and before.writes in UNAVAILABLE and beat == before.beat:
        writes = WAITING  # possibly writable, but no commit has shown it yet
    if writes == UNKNOWN and before.writes in UNAVAILABLE:
        writes = before.writes  # a missing response is no evidence of a commit
    executed, committed_at = "", 0.0
    if writes == WAITING:
        executed, committed_at = _committed(before, watched, timing, mark, now)
        writes = OPEN if now - committed_at < COMMITS_WITHIN else WAITING
    if writes == before.writes == OPEN and executed == before.executed:
        return before if loose is before.loose else dataclasses.replace(before, loose=loose)
    queueing, large = _large_transaction(before, watched, timing) if writes == WAITING else (frozenset[str](), "")
    good = (OPEN, UNSAFE)
    same = writes == before.writes or (writes not in good and before.writes not in good and before.since > 0)
    since = before.since if same else now if writes in good or not before.since else now - _heartbeat_stall(watched)
    return WriteState(writes, since, beat, queueing, large, loose, executed, committed_at)


def _writes(watched: ClusterState, found: Verdict, timing: Timing, mark: Optional[MemberState]) -> str:
    if mark is None:
        return UNKNOWN
    sample = mark.answer
    if not isinstance(sample, Sample):
        if found.verdict in (DEAD, DEAD_OR_ISOLATED) or watched.damage.record:
            return CLOSED
        # The primary may be working although the manager cannot reach it: then its heartbeat reaches the replicas.
        moves = (
            any(isinstance(m.answer, Sample) for m in watched.marks.values())
            and _heartbeat_stall(watched) < timing.stall
        )
        return OPEN if moves else UNKNOWN
    if not sample.writable or sample.offline:
        return CLOSED
    if mark.heartbeat_stall >= timing.stall:
        return WAITING
    term = watched.term
    waits = sample.waits_for(0) if term is None else term.k > 0 and sample.waits_for(term.k)
    return OPEN if waits else UNSAFE


def _committed(
    before: WriteState, watched: ClusterState, timing: Timing, mark: Optional[MemberState], now: float
) -> tuple[str, float]:
    """Return the GTID set of a primary that has k receiving semi-sync replicas, and when that set last changed.

    A stopped keeper writes no heartbeat, but applications can still commit. What a replica receives is no evidence of
    that, because it may be catching up.
    """
    k = watched.term.k if watched.term else 0
    receiving = sum(
        isinstance(m.answer, Sample) and m.answer.receiver == ON and silence_seconds(m) < timing.silence
        for m in reachable_semi_sync_replicas(watched).values()
    )
    sample = mark.answer if mark is not None else None
    if not isinstance(sample, Sample) or not k or receiving < k or (sample.clients or 0) < k:
        return "", 0.0
    return sample.executed, now if before.executed and sample.executed != before.executed else before.committed_at


def _heartbeat_stall(watched: ClusterState) -> float:
    """Return for how long the primary's heartbeat has not advanced on any reachable member."""
    seen = [m.heartbeat_stall for m in watched.marks.values() if isinstance(m.answer, Sample)]
    return max(min(seen, default=0.0), 0.0)


def _large_transaction(before: WriteState, watched: ClusterState, timing: Timing) -> tuple[frozenset[str], str]:
    """Return the transactions being received now, and the one that was already being received in the last tick."""
    receiving = frozenset(
        mark.answer.queueing
        for mark in reachable_semi_sync_replicas(watched).values()
        if isinstance(mark.answer, Sample) and mark.answer.queueing and silence_seconds(mark) < timing.silence
    )
    both = receiving & (before.queueing | {before.large})
    return receiving, min(both, default="")


def _disconnected(before: Mapping[str, float], watched: ClusterState, primary: str, now: float) -> Mapping[str, float]:
    if not before and len(watched.attached) >= len(watched.marks) - 1:
        return before
    found = {
        name: before.get(name, now)
        for name, mark in watched.marks.items()
        if name != primary and name not in watched.attached and isinstance(mark.answer, Sample)
    }
    return before if found == before else found


# --- the next failover -----------------------------------------------------------------------------------------------
def silence_seconds(mark: MemberState) -> float:
    """Return a lower bound on how long this member has received nothing from its source."""
    return max(mark.answer.asked_at - mark.quiet_from, 0.0)


def stuck(mark: MemberState) -> str:
    """Return why a receiver that appears connected receives nothing; empty if it receives or is not connected."""
    sample = mark.answer
    if not isinstance(sample, Sample) or sample.receiver != ON:
        return ""
    if sample.no_space:
        return NO_SPACE
    return "its receiver gets no events or heartbeats" if silence_seconds(mark) > RECEIVES_WITHIN else ""


def is_reachable(watched: ClusterState, name: str) -> bool:
    mark = watched.marks.get(name)
    return mark is not None and isinstance(mark.answer, Sample)


def stuck_members(watched: ClusterState, primary: str) -> dict[str, str]:
    """Return the members that appear connected but receive nothing, with the reasons.

    While the primary is unreachable this is true of every replica and says nothing about them, so none is returned.
    """
    if not is_reachable(watched, primary):
        return {}
    found = {name: stuck(other) for name, other in watched.marks.items() if name != primary}
    return {name: why for name, why in found.items() if why}


def stalled_appliers(watched: ClusterState, primary: str) -> dict[str, float]:
    """Return the replicas that receive but do not apply, with the seconds, measured by the primary's heartbeat row.

    A full data disk looks like this: both replication threads are ON, and no error is shown.
    """
    own = watched.marks.get(primary)
    if own is None or not isinstance(own.answer, Sample):
        return {}
    found = {
        name: round(mark.answer.asked_at - mark.beat_from, 1)
        for name, mark in watched.marks.items()
        if name in watched.attached and isinstance(mark.answer, Sample) and mark.answer.beat != own.answer.beat
        if not mark.answer.witness
    }
    moved = own.answer.asked_at - own.beat_from
    # A replica that receives nothing has nothing to apply.
    not_receiving = stuck_members(watched, primary)
    idle = {
        name: still for name, still in found.items() if still - moved > APPLIES_WITHIN and name not in not_receiving
    }
    return {name: still for name, still in idle.items() if not _waits_for_its_delay(watched, name, own.answer)}


def delay_of(watched: ClusterState, name: str) -> int:
    """Return a member's replication delay from the membership record; 0 for the primary."""
    term = watched.term
    return next((m.replication_delay for m in term.read_replicas if m.name == name), 0) if term else 0


def lag_of(watched: ClusterState, primary: str, name: str) -> Optional[float]:
    """Return the replication lag beyond the configured delay, from the heartbeat rows (both on the primary's clock)."""
    source, sample = watched.marks.get(primary), watched.marks[name].sample
    if name == primary or sample is None or source is None or source.sample is None or sample.beat_sequence < 0:
        return None
    behind = source.sample.beat_written_at - sample.beat_written_at
    if sample.applier_stopped and behind <= delay_of(watched, name):
        return None  # the heartbeat stands still, or has gone back
    return round(max(behind - delay_of(watched, name), 0.0), 3)


def _waits_for_its_delay(watched: ClusterState, name: str, primary: Sample) -> bool:
    delay, sample = delay_of(watched, name), watched.marks[name].sample
    if not delay or sample is None:
        return False
    return primary.beat_written_at - sample.beat_written_at <= delay + APPLIES_WITHIN


def obstacles(watched: ClusterState, found: Verdict, lower_k: str) -> tuple[str, ...]:
    """Return what would block a failover if the primary failed now, as far as polling can see."""
    return tuple(_obstacles(watched, watched.term, found.primary, lower_k)) if watched.term is not None else ()


def _obstacles(watched: ClusterState, term: TermRow, primary: str, lower_k: str) -> Iterator[str]:
    if watched.damage.record:
        yield watched.damage.record
        return
    if not term.n or not term.k:
        yield "no semi-sync replica is registered"
        return
    answering = reachable_semi_sync_replicas(watched)
    unhealthy = {name: why for name, why in stuck_members(watched, primary).items() if name in answering}
    idle = stalled_appliers(watched, primary)
    servers = [name for name, m in answering.items() if isinstance(m.answer, Sample) and not m.answer.witness]
    if answering and not servers:
        yield "no database server is a reachable semi-sync replica, and a witness cannot be promoted"
        return
    if answering and all(name in idle or name in unhealthy for name in servers):
        yield f"no candidate can apply its relay log (stalled appliers: {', '.join(sorted(idle)) or 'none'})"
    required = min(locks_required(term.n, term.k), term.n)
    out_of_space = [n for n, m in answering.items() if isinstance(m.answer, Sample) and m.answer.no_space]
    if len(answering) >= required > len(answering) - len(out_of_space):
        yield (
            f"the receiver of {', '.join(sorted(out_of_space))} cannot be stopped while it waits for disk space,"
            f" and a failover must stop {required} receivers"
        )
        return
    if len(answering) < required:
        reachable_uuids = {mark.answer.server_uuid for mark in answering.values() if isinstance(mark.answer, Sample)}
        absent = ", ".join(m.name for m in term.acknowledgers if m.server_uuid not in reachable_uuids)
        yield f"{len(answering)} of {term.n} semi-sync replicas are reachable, {required} required (missing: {absent})"
        return
    sidecars = {m.server_uuid for m in term.acknowledgers if m.sidecar_port}
    samples = [mark.answer for mark in answering.values() if isinstance(mark.answer, Sample)]
    down = sorted(each.name for each in samples if each.server_uuid in sidecars and not each.replica_enabled)
    if len(answering) - len(down) < required:
        yield f"the sidecar witness of {', '.join(down)} is down, stopped or full, and a failover needs it"
        return
    left = len(answering) - len(unhealthy) - 1
    if left < (1 if lower_k == TO_REMAINING else term.k):
        because = "".join(f"; {name}: {why}" for name, why in sorted(unhealthy.items()))
        yield f"a new primary would have {max(left, 0)} semi-sync replicas and need {term.k}{because}"
