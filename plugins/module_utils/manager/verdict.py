# SPDX-License-Identifier: BSD-2-Clause
"""Failure detection: turns a cluster's polls into one verdict per tick. Pure.

``record_tick`` adds a tick to the cluster's state, whose size is bounded; ``judge`` returns the verdict.

How silence (the time in which a replica receives nothing from the primary) is measured: a member's response was true at
some moment between ``asked_at`` and ``answered_at``, both on the manager's monotonic clock. If two responses show the
same progress, the replica received nothing from the first one's ``answered_at`` to the second one's ``asked_at``,
whatever happened to this process in between. Nothing else counts as silence: no server clock is used, and a missing
response or a late tick restarts the count.

Invariants for every input (``tests/unit/manager/test_verdict.py``):

* The primary is never declared dead while a reachable semi-sync replica has made progress within ``Timing.silence``,
  unless that receiver has since disconnected from the primary or been repointed to another server, or unless the
  primary's port refuses connections and only replication heartbeats have arrived since: then mysqld is shutting down.
* It is declared dead only if some registered semi-sync replicas are reachable and none of them receives from it, and if
  either they number n - k + 1 or the primary's own host refuses the connection. In the latter case the failover is
  refused, with a reason for the operator, until enough of them are reachable.
* It is never declared dead while a MySQL server responds at its address.
* No death and no partition is declared in a late tick, or from a measurement that spans one.
"""

from __future__ import annotations

import dataclasses
import math
from typing import Any, Iterator, Mapping, Optional, Sequence, Union

from ..mysql_errors import ER
from ..server.state import CONNECTING, ON, REFUSED, TermRow, database_servers, never_acknowledged
from ..topology.durability import RPO_SUSPENDED, freeze_required
from . import schema_damage
from .sample import PollFailure, Sample

HEALTHY = "healthy"
"""The primary is reachable and writable, and its heartbeat is acknowledged."""
DEAD = "dead"
"""The primary's port refuses connections, and its semi-sync replicas have disconnected from it, or receive no more
commits because mysqld is shutting down.
"""
DEAD_OR_ISOLATED = "dead_or_isolated"
"""The primary is unreachable, and its semi-sync replicas have received nothing for too long: dead, hung or isolated."""
CONTROLLER_CUT = "controller_cut"
"""The manager is partitioned: it cannot reach the primary, but a semi-sync replica receives from it, or too few members
are reachable. Not acted on while commits arrive.
"""
REPLICATION_CUT = "replication_cut"
"""The primary is reachable, but its commits are blocked and too few semi-sync replicas can reach it, for longer than
the policy allows.
"""
DISK_FULL = "disk_full"
"""The primary is reachable, its binlog waits for disk space, and enough semi-sync replicas are connected to fence it.
"""
WRITES_STALLED = "writes_stalled"
"""The primary is alive, but clients cannot commit, and a move could help: see ``write_stall.py``."""
DEGRADED = "degraded"
"""The primary is reachable, but read-only, not using semi-sync, or blocked waiting for acknowledgements."""
UNKNOWN = "unknown"
"""There is not enough evidence yet."""

VERDICTS = (
    HEALTHY,
    DEAD,
    DEAD_OR_ISOLATED,
    CONTROLLER_CUT,
    REPLICATION_CUT,
    DISK_FULL,
    WRITES_STALLED,
    DEGRADED,
    UNKNOWN,
)
ALIVE_BUT_BLOCKED = (REPLICATION_CUT, DISK_FULL, WRITES_STALLED)
"""The primary is alive, but writes are unavailable. It is replaced if the policy allows."""
BUSY_MISSES = 2
"""The number of consecutive polls that a server may miss merely because it is busy."""


@dataclasses.dataclass(frozen=True)
class Timing:
    """The thresholds of failure detection, in seconds, with the reason for each default.

    * ``tick``: the poll interval. Two polls a second see a replication heartbeat (0.5 s) in every tick or the next.
    * ``deadline``: shorter than a tick, so that each tick ends before the next begins.
    * ``silence``: how long the semi-sync replicas must receive nothing before the primary counts as hung. More than
      three heartbeats, and at least twice the 99.9th percentile of the gaps under load (docs/manager.md).
    * ``confirm``: how much longer the silence must last for a second tick to confirm it; a delayed response has arrived
      by then. Both together are the keeper's ``failover_notice``: the old primary's host has released the VIP.
    * ``fallen``: how soon to poll again after a refused connection, for receivers that have not noticed yet.
    * ``stall``: how long the heartbeat row may stall on a reachable primary. The keeper writes it twice a second, and a
      commit can be slow under load.
    * ``late``: the delay above which a tick counts as late: more than a loaded machine causes, less than a tick.
    """

    tick: float = 0.5
    deadline: float = 0.4
    silence: float = 1.85
    confirm: float = 0.15
    fallen: float = 0.05
    stall: float = 2.0
    late: float = 0.25

    @property
    def shutdown(self) -> float:
        """Return how long no commit must have arrived before the primary counts as shutting down.

        This is more than two keeper heartbeats, and short enough for the last one to still prove the semi-sync state.
        """
        return max(1.2, 2 * self.tick + 0.2)


def problems(timing: Timing) -> tuple[str, ...]:
    """Return the inconsistencies between the thresholds. Each message begins with the name of one threshold."""
    found = [
        f"{field.name} must be a number of seconds greater than 0"
        for field in dataclasses.fields(timing)
        if not (math.isfinite(getattr(timing, field.name)) and getattr(timing, field.name) > 0)
    ]
    if found:
        return tuple(found)
    if timing.deadline >= timing.tick:
        found.append(f"deadline ({timing.deadline:g} s) must be shorter than tick ({timing.tick:g} s)")
    for name in ("silence", "stall"):
        if getattr(timing, name) < 3 * timing.tick:
            found.append(f"{name} ({getattr(timing, name):g} s) must be at least three ticks ({3 * timing.tick:g} s)")
    for name in ("confirm", "fallen"):
        if getattr(timing, name) > timing.tick:
            found.append(f"{name} ({getattr(timing, name):g} s) must not be longer than tick ({timing.tick:g} s)")
    return tuple(found)


Answer = Union[Sample, PollFailure]


@dataclasses.dataclass(frozen=True)
class Tick:
    """The responses of all members of one cluster to one poll. ``late``: this process missed its schedule."""

    asked_at: float
    ended_at: float
    answers: Mapping[str, Answer]
    late: bool = False


@dataclasses.dataclass(frozen=True)
class MemberState:
    """The state of one member, carried from tick to tick.

    * ``answer``: the newest poll result. ``sample``: the newest successful one.
    * ``silent_from``: when the first of the consecutive failed polls was sent. ``misses``: how many there are.
    * ``quiet_from``: the latest time at which its progress can have stopped. ``progressed_after``: when the last poll
      that still saw the previous progress was sent.
    * ``bare_from``, ``arrived_after``: the same two for transactions only, without replication heartbeats.
    * ``beat_from``: like ``quiet_from``, for this member's copy of the primary's heartbeat row.
      ``beat_seen_at``: when that row was first seen. No gap in the polls resets it, so it serves only for reporting.
    * ``was_uuid``: the previous server_uuid at this address, if it has changed.
    * ``closes``: the server's last response said that it is shutting down.
    """

    answer: Answer
    sample: Optional[Sample] = None
    silent_from: float = 0.0
    misses: int = 0
    quiet_from: float = 0.0
    progressed_after: float = -math.inf
    bare_from: float = 0.0
    arrived_after: float = -math.inf
    beat_from: float = 0.0
    beat_seen_at: float = math.inf
    was_uuid: str = ""
    closes: bool = False

    @property
    def heartbeat_stall(self) -> float:
        """Return the seconds for which the heartbeat row had been unchanged at the last poll."""
        return self.answer.asked_at - min(self.beat_from, self.beat_seen_at)


@dataclasses.dataclass(frozen=True)
class ClusterState:
    """The state of a cluster, carried from tick to tick.

    ``attached``: the members connected to the primary in the last tick in which it responded. ``suspected``: the
    verdict that the last tick would give if confirmed. ``committed``: the last ``gtid_executed`` seen on the primary
    of this term.
    """

    marks: Mapping[str, MemberState] = dataclasses.field(default_factory=dict)
    term: Optional[TermRow] = None
    attached: frozenset[str] = frozenset()
    late: bool = False
    asked_at: float = -math.inf
    suspected: str = ""
    committed: str = ""
    damage: schema_damage.SchemaDamage = schema_damage.SchemaDamage()


@dataclasses.dataclass(frozen=True)
class PartitionThreshold:
    """The threshold for ``replication_cut``: a partition between primary and replicas must last ``after`` seconds.

    The default is at least twice the 99.9th percentile of heartbeat stalls under load, and less than the time after
    which replicas drop an unresponsive source (replica_net_timeout, 4 s): a receiver that is reconnecting takes two
    seconds to stop.
    """

    after: float = 3.0


@dataclasses.dataclass(frozen=True)
class Verdict:
    """The verdict on a cluster.

    * ``reasons``: sentences. ``evidence``: JSON-serializable. ``notes``: other problems, whatever the verdict.
    * ``poll_again``: seconds until an extra poll that cannot wait for the next tick, or None.
    * ``primary``: a member's name, or empty. ``suspected``: see ``ClusterState``.
    * ``closed``: the primary is reachable but not writable. ``turned``: an unfinished failover caused that.
    * ``stalled``: the primary is due to be moved because clients cannot commit.
    * ``alone``: the primary commits as the last server, without semi-sync.
    """

    verdict: str
    reasons: tuple[str, ...]
    primary: str = ""
    primary_uuid: str = ""
    evidence: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    poll_again: Optional[float] = None
    suspected: str = ""
    notes: tuple[str, ...] = ()
    closed: bool = False
    turned: bool = False
    stalled: bool = False
    alone: bool = False


# --- state -----------------------------------------------------------------------------------------------------------
def record_tick(watched: ClusterState, tick: Tick) -> ClusterState:
    """Add a tick to the cluster's state. A tick that is older than the previous one also counts as late."""
    late = tick.late or tick.asked_at < watched.asked_at
    began = tick.ended_at if late else None
    marks = {name: _update_member(watched.marks.get(name), answer, began) for name, answer in tick.answers.items()}
    # The rollback of a migration drops the records on all servers.
    known = watched.term
    if known and {m.name for m in database_servers(known.members)} <= set(_without_schema(marks)):
        known = None
    term = _newest_record(known, [m.answer for m in marks.values() if isinstance(m.answer, Sample)])
    marks = {name: _accept_registered(mark, term) for name, mark in marks.items()}
    changed = term is not None and (watched.term is None or term.primary_uuid != watched.term.primary_uuid)
    result = dataclasses.replace(
        watched,
        marks=marks,
        term=term,
        late=late,
        asked_at=tick.asked_at,
        suspected="" if late or changed else watched.suspected,
        attached=frozenset() if changed else watched.attached,
        committed="" if changed else watched.committed,
    )
    primary = primary_of(result)
    if (damage := schema_damage.update(watched.damage, term, primary, tick.answers)) is not watched.damage:
        result = dataclasses.replace(result, damage=damage)
    if term is not None and primary and isinstance(sample := marks[primary].answer, Sample):
        if sample.executed and sample.server_uuid == term.primary_uuid:
            result = dataclasses.replace(result, committed=sample.executed)
        attached = frozenset(
            name
            for name, mark in marks.items()
            if isinstance(mark.answer, Sample) and mark.answer.attached_to(term.primary_uuid)
        )
        # A busy replica misses a poll now and then. Its lost connection must still count as evidence of a crash.
        busy = {name for name in result.attached if name in marks and 0 < marks[name].misses <= BUSY_MISSES}
        result = dataclasses.replace(result, attached=attached | busy)
    return result


def _without_schema(marks: Mapping[str, MemberState]) -> list[str]:
    return [name for name, m in marks.items() if isinstance(m.answer, PollFailure) and m.answer.errno == ER.BAD_DB]


def _newest_record(known: Optional[TermRow], samples: Sequence[Sample]) -> Optional[TermRow]:
    """Return the newest membership record seen so far, unless it was never acknowledged."""
    term = None if known is None or never_acknowledged(known, samples) else known
    for sample in samples:
        if sample.term is not None and _newer(sample.term, term) and not never_acknowledged(sample.term, samples):
            term = sample.term
    return term


def _accept_registered(mark: MemberState, term: Optional[TermRow]) -> MemberState:
    """Forget a change of server_uuid once the membership record lists the new server."""
    if mark.was_uuid and mark.sample and term and any(m.server_uuid == mark.sample.server_uuid for m in term.members):
        return dataclasses.replace(mark, was_uuid="")
    return mark


def _newer(row: TermRow, than: Optional[TermRow]) -> bool:
    return than is None or (row.term, row.revision) > (than.term, than.revision)


def _update_member(was: Optional[MemberState], answer: Answer, began: Optional[float]) -> MemberState:
    """Update a member's state with a poll result.

    :param began: in a late tick, the time from which all measurements restart.
    """
    late = began is not None
    if isinstance(answer, PollFailure):
        closes = answer.errno == ER.SERVER_SHUTDOWN
        if was is None:
            return MemberState(answer, silent_from=answer.asked_at, misses=1, closes=closes)
        going_on = was.misses and not late
        return dataclasses.replace(
            was,
            answer=answer,
            silent_from=was.silent_from if going_on else max(answer.asked_at, began or answer.asked_at),
            misses=was.misses + 1 if going_on else 1,
            beat_from=was.beat_from if began is None else began,
            closes=closes or was.closes,
        )
    before = was.sample if was else None
    quiet_from = bare_from = beat_from = beat_seen_at = max(answer.answered_at, began or answer.answered_at)
    if was and before and answer.beat == before.beat:
        beat_seen_at = was.beat_seen_at
        # After a longer outage of the primary, its replicas need time to reconnect.
        beat_from = beat_from if late or was.misses > BUSY_MISSES else was.beat_from
    if was is None or before is None or was.misses or late:
        progressed_after = arrived_after = -math.inf
    else:
        quiet_from, progressed_after = was.quiet_from, was.progressed_after
        bare_from, arrived_after = was.bare_from, was.arrived_after
        if answer.progress != before.progress:
            quiet_from, progressed_after = answer.answered_at, before.asked_at
        if answer.arrived != before.arrived:
            bare_from, arrived_after = answer.answered_at, before.asked_at
    other = before.server_uuid if before is not None and before.server_uuid != answer.server_uuid else ""
    return MemberState(
        answer=answer,
        sample=answer,
        quiet_from=quiet_from,
        progressed_after=progressed_after,
        bare_from=bare_from,
        arrived_after=arrived_after,
        beat_from=beat_from,
        beat_seen_at=beat_seen_at,
        was_uuid=other or (was.was_uuid if was else ""),
    )


def primary_of(watched: ClusterState) -> str:
    """Return the primary named in the newest membership record: by server_uuid, or else by its registered name."""
    if watched.term is None:
        return ""
    uuid = watched.term.primary_uuid
    for name, mark in watched.marks.items():
        if mark.sample is not None and mark.sample.server_uuid == uuid:
            return name
    registered = next((m for m in watched.term.members if m.server_uuid == uuid), None)
    if registered is not None and registered.name in watched.marks and watched.marks[registered.name].sample is None:
        return registered.name
    return ""


def reachable_semi_sync_replicas(watched: ClusterState) -> dict[str, MemberState]:
    """Return the states of the registered semi-sync replicas that responded to the last poll, each server once."""
    if watched.term is None:
        return {}
    registered_uuids = {m.server_uuid for m in watched.term.acknowledgers}
    found: dict[str, MemberState] = {}
    for name, mark in watched.marks.items():
        if isinstance(mark.answer, Sample) and mark.answer.server_uuid in registered_uuids:
            registered_uuids.discard(mark.answer.server_uuid)
            found[name] = mark
    return found


# --- verdicts --------------------------------------------------------------------------------------------------------
def judge(watched: ClusterState, timing: Timing, cut: PartitionThreshold = PartitionThreshold()) -> Verdict:
    """Return the verdict for the last tick."""
    term = watched.term
    if term is None:
        return _without_term(watched)
    name = primary_of(watched)
    found = _judge(watched, timing, cut, term, name)
    return dataclasses.replace(found, primary=name, primary_uuid=term.primary_uuid, notes=tuple(_notes(watched, term)))


def _notes(watched: ClusterState, term: TermRow) -> Iterator[str]:
    for name, mark in watched.marks.items():
        sample = mark.sample
        if sample is None:
            continue
        if mark.was_uuid:
            yield f"{name} is now a different server: server_uuid changed from {mark.was_uuid} to {sample.server_uuid}"
        if sample.writable and sample is mark.answer and sample.server_uuid != term.primary_uuid:
            yield f"{name} is writable but is not the primary of term {term.term}"


def store_suspicion(watched: ClusterState, verdict: Verdict) -> ClusterState:
    """Store the verdict's suspicion for the next tick to confirm. Call it before the next ``record_tick``."""
    if watched.suspected == verdict.suspected:
        return watched
    return dataclasses.replace(watched, suspected=verdict.suspected)


def _without_term(watched: ClusterState) -> Verdict:
    if names := ", ".join(_without_schema(watched.marks)):
        when = "as before the cutover of migrate_in, or after the schema lossless_ha was dropped"
        return Verdict(UNKNOWN, (f"there is no membership record on {names}, {when}",))
    silent = [m.answer for m in watched.marks.values() if isinstance(m.answer, PollFailure)]
    if silent and len(silent) == len(watched.marks):
        return Verdict(CONTROLLER_CUT, ("no member is reachable: " + "; ".join(s.message for s in silent),))
    return Verdict(UNKNOWN, ("the primary is unknown: no reachable member has a membership record",))


def _judge(watched: ClusterState, timing: Timing, cut: PartitionThreshold, term: TermRow, name: str) -> Verdict:
    if not name:
        return Verdict(UNKNOWN, (f"the primary of term {term.term} ({term.primary_uuid}) is not among the members",))
    mark = watched.marks[name]
    if watched.damage.record:
        return Verdict(DEGRADED if isinstance(mark.answer, Sample) else UNKNOWN, watched.damage.findings)
    if isinstance(mark.answer, Sample):
        return _judge_reachable(watched, timing, cut, term, name, mark)
    return _judge_unreachable(watched, timing, term, name, mark.answer)


def _judge_reachable(
    watched: ClusterState, timing: Timing, cut: PartitionThreshold, term: TermRow, name: str, mark: MemberState
) -> Verdict:
    sample = mark.sample
    if sample is None:
        return Verdict(UNKNOWN, (f"{name} has never responded",))
    if not sample.writable or sample.offline:
        how = "in offline mode" if sample.offline else "read-only"
        finding = f"the primary {name} is reachable but {how}"
        turned = _disconnected_by_failover(watched, term, offline=sample.offline)
        if turned:
            finding += f"; {', '.join(turned)} were disconnected from it by an unfinished failover"
        return Verdict(DEGRADED, (finding,), closed=True, turned=bool(turned))
    still = sample.asked_at - mark.beat_from
    if still < timing.stall:
        if not term.k:
            return Verdict(DEGRADED, (RPO_SUSPENDED,), alone=True)
        if not sample.source_enabled:
            return Verdict(DEGRADED, (f"{name} does not wait for semi-sync acknowledgements",))
        if mark.heartbeat_stall >= timing.stall:
            return Verdict(DEGRADED, (f"{name} has committed no heartbeat for {mark.heartbeat_stall:.1f} s",))
        return Verdict(HEALTHY, ())
    acks = reachable_semi_sync_replicas(watched)
    required = _required(term)
    hearing = [n for n, m in acks.items() if _receives(m, term, timing)]
    # A large transaction shows no progress until all of it has arrived. A receiver that loses the primary in the middle
    # of one detects that itself, after replica_net_timeout.
    taking = [n for n, m in acks.items() if n not in hearing and _receives_large(m, term, timing, sample)]
    reached = [n for n in acks if n in hearing or n in taking]
    cut_off = [n for n, m in acks.items() if n not in reached and _receiver_running(m)]
    # An unfinished failover leaves the elected server's receiver stopped, and the others re-pointed to it.
    cut_off += [n for n in _disconnected_by_failover(watched, term, offline=False) if n not in cut_off]
    evidence = {
        "heartbeat_stands_still_s": round(still, 3),
        "wait_sessions": sample.wait_sessions,
        "heartbeat_waits": sample.waits,
        "hearing": hearing,
        "receiving": taking,
        "cut_off": cut_off,
        "k": term.k,
        "required": required,
    }
    if sample.no_space and len(reached) >= required:
        what = DISK_FULL
        reason = f"the disk of {name} is full: commits blocked for {still:.1f} s; {', '.join(reached)} still connected"
        return _judge_persistent(watched, timing, cut, what, reason, still, evidence)
    if len(reached) >= term.k:
        large = f": {', '.join(taking)} are receiving a large transaction" if taking else ""
        return Verdict(DEGRADED, (f"commits on {name} have been blocked for {still:.1f} s{large}",), evidence=evidence)
    waits = f"commits on {name} need {term.k} acknowledgements, but {len(reached)} semi-sync replicas are receiving"
    if len(cut_off) < required:
        away = [m.name for m in term.acknowledgers if m.name not in reached]
        return Verdict(DEGRADED, (f"{waits}: bring back {', '.join(away)}",), evidence=evidence)
    reason = f"{waits}; {', '.join(cut_off)} could not reach it for {still:.1f} s"
    return _judge_persistent(watched, timing, cut, REPLICATION_CUT, reason, still, evidence)


def _judge_persistent(
    watched: ClusterState,
    timing: Timing,
    cut: PartitionThreshold,
    what: str,
    reason: str,
    still: float,
    evidence: dict[str, Any],
) -> Verdict:
    """Return a verdict on a live primary once it has lasted as long as the policy requires, and for two polls."""
    if watched.late:
        return Verdict(UNKNOWN, (reason, _LATE), evidence=evidence)
    if still < cut.after:
        return Verdict(DEGRADED, (reason,), evidence=evidence, poll_again=cut.after - still)
    if watched.suspected != what:
        return Verdict(DEGRADED, (reason,), evidence=evidence, poll_again=timing.confirm, suspected=what)
    return Verdict(what, (reason,), evidence=evidence, suspected=what)


def _receives_large(mark: MemberState, term: TermRow, timing: Timing, primary: Sample) -> bool:
    """Return whether a semi-sync replica is being sent a transaction that does not show as progress yet.

    The primary reads a large event before it sends it: its dump threads report that they are sending, but nothing
    arrives. A receiver that times out meanwhile reconnects immediately.
    """
    if _on(mark, term):
        return _queueing(mark) or primary.sending > 0
    return primary.sending > 0 and _receiver_running(mark) and _quiet(mark) < timing.silence


def _queueing(mark: MemberState) -> bool:
    return isinstance(mark.answer, Sample) and bool(mark.answer.queueing)


def _disconnected_by_failover(watched: ClusterState, term: TermRow, *, offline: bool) -> list[str]:
    """Return the semi-sync replicas that a failover disconnected, if they are enough to fence the primary.

    This differs from an operator who stops replicas and makes the primary read-only: after a failover one of them
    replicates from another server, or the primary is also in offline mode.
    """
    acks = reachable_semi_sync_replicas(watched)
    gone = [n for n, m in acks.items() if not _receiver_running(m) or _has_other_source(m, term)]
    enough = len(gone) >= _required(term) and (offline or any(_has_other_source(acks[n], term) for n in gone))
    return gone if enough else []


STARTS_WITHIN = 10.0
"""Seconds to wait for an unreachable primary while no receiver is running, as after a power failure. Its host may just
boot later than the others, and a failover would interfere. After that a failover is due, because writes are
unavailable.
"""

_STARTING = "no semi-sync replica has a running receiver; the primary may also still be starting"
_LATE = "the manager's poll was delayed: measurements that span the delay are discarded"


def _judge_unreachable(
    watched: ClusterState, timing: Timing, term: TermRow, name: str, silence: PollFailure
) -> Verdict:
    mark = watched.marks[name]
    acks = reachable_semi_sync_replicas(watched)
    required = _required(term)
    finding = f"{name} is unreachable ({silence.kind})"
    quiet = {n: _quiet(m) for n, m in acks.items()}
    evidence: dict[str, Any] = {
        "kind": silence.kind,
        "errno": silence.errno,
        "unanswered": mark.misses,
        "silent_for_s": round(silence.answered_at - mark.silent_from, 3),
        "n": term.n,
        "k": term.k,
        "required": required,
        "receivers": {n: m.answer.receiver for n, m in acks.items() if isinstance(m.answer, Sample)},
        "quiet_s": {n: round(seconds, 3) for n, seconds in quiet.items()},
    }

    def verdict(what: str, *reasons: str, **more: Any) -> Verdict:
        return Verdict(what, (finding, *reasons), evidence=evidence, **more)

    if silence.errno == ER.SERVER_SHUTDOWN:
        return verdict(UNKNOWN, silence.message, poll_again=timing.fallen)
    if silence.alive:
        return Verdict(
            UNKNOWN, (f"{name} responds, but the manager cannot query it: {silence.message}",), evidence=evidence
        )
    if watched.late:
        return verdict(UNKNOWN, _LATE, poll_again=timing.confirm)
    receiving = [n for n, m in acks.items() if _receives(m, term, timing) and m.progressed_after >= mark.silent_from]
    evidence["heard_by"] = receiving
    connected = receiving or (mark.closes and _attached(acks, term))
    closing = _shutdown_duration(acks, timing, term, mark, silence) if connected and len(acks) >= required else None
    if closing is not None:
        evidence["no_commit_for_s"] = round(closing, 3)
        still = ", ".join(n for n, m in acks.items() if _on(m, term))
        only = f"{still} are still connected to it, but no commit has arrived for {closing:.1f} s"
        left = (timing.tick if mark.closes else timing.shutdown) - closing
        if left > 0:
            return verdict(UNKNOWN, only, poll_again=min(max(left, timing.fallen), timing.tick))
        return verdict(DEAD, f"{only}: mysqld is shutting down", suspected=DEAD)
    if receiving:
        return verdict(CONTROLLER_CUT, f"{', '.join(receiving)} still received from it")
    shortest = min(
        (seconds for n, seconds in quiet.items() if not _has_other_source(acks[n], term)),
        default=silence.asked_at - mark.silent_from,
    )
    waited_for = watched.suspected != DEAD_OR_ISOLATED and not any(_receiver_running(m) for m in acks.values())
    starts = STARTS_WITHIN - shortest if waited_for else 0.0
    if len(acks) < required:
        few = f"{len(acks)} of {term.n} semi-sync replicas are reachable, {required} are required for a failover"
        if silence.kind != REFUSED or not acks or _attached(acks, term):
            return verdict(CONTROLLER_CUT, few)
        if mark.misses < 2:
            return verdict(CONTROLLER_CUT, few, poll_again=timing.fallen)
        if starts > 0:
            return verdict(UNKNOWN, _STARTING, few, poll_again=min(starts, timing.tick))
        # Its own host refuses the connection, so the manager is not partitioned. The failover will be refused, and the
        # operator sees that refusal.
        return verdict(DEAD, f"{', '.join(acks)} also lost the connection to it", few, suspected=DEAD)
    fallen = [n for n, m in acks.items() if n in watched.attached and not _on(m, term)]
    if silence.kind == REFUSED and len(fallen) >= required and not _attached(acks, term):
        return verdict(DEAD, f"{', '.join(fallen)} lost the connection to it", suspected=DEAD)
    taking = [n for n, m in acks.items() if _on(m, term) and _queueing(m)]
    if silence.kind == REFUSED and taking:
        # Its commit is still in progress. If the primary were gone, the receiver would detect that itself.
        return verdict(
            UNKNOWN, f"{', '.join(taking)} are still receiving a transaction from it", poll_again=timing.tick
        )
    # The progress of a repointed replica comes from its new source.
    behind = [n for n, seconds in quiet.items() if seconds < timing.silence and not _has_other_source(acks[n], term)]
    if behind:
        left = min(timing.silence - quiet[n] for n in behind)
        soon = max(timing.silence - min(quiet.values()), timing.fallen)
        if silence.kind == REFUSED and silence.asked_at - mark.silent_from < 2 * timing.tick:
            soon = timing.fallen
        return verdict(
            UNKNOWN,
            f"{', '.join(behind)} received from it less than {timing.silence:g} s ago ({left:.1f} s left)",
            poll_again=min(soon, timing.tick),
        )
    if starts > 0:
        return verdict(UNKNOWN, _STARTING, poll_again=min(starts, timing.tick))
    quietest = f"{', '.join(sorted(quiet))} received nothing from it for {shortest:.1f} s"
    left = timing.silence + timing.confirm - shortest
    if watched.suspected != DEAD_OR_ISOLATED or mark.misses < 2 or left > 0:
        again = max(left, timing.fallen) if left > 0 else timing.confirm
        return verdict(UNKNOWN, quietest, "awaiting confirmation", poll_again=again, suspected=DEAD_OR_ISOLATED)
    return verdict(DEAD_OR_ISOLATED, quietest, suspected=DEAD_OR_ISOLATED)


def _shutdown_duration(
    acks: Mapping[str, MemberState], timing: Timing, term: TermRow, mark: MemberState, silence: PollFailure
) -> Optional[float]:
    """Return for how long a primary that is shutting down has sent only replication heartbeats; None if it is not.

    mysqld closes its port first, then disconnects its clients, and its replicas last, up to ten seconds later. A
    network that rejects connections looks the same, except that the keeper's commits keep arriving. So unless the
    server itself reported the shutdown, it must have written its heartbeat until the port closed, and anything that
    arrived later must already have been in transit. In both cases a commit in progress is allowed to finish: see
    docs/safety.md.
    """
    before = mark.sample
    attached = [m for m in acks.values() if _on(m, term)]
    if silence.kind != REFUSED or before is None or not before.writable or not attached:
        return None
    wrote = before.asked_at - mark.beat_from < timing.shutdown
    trickled = all(m.arrived_after < mark.silent_from + timing.tick for m in attached)
    if not (mark.closes or (wrote and trickled)) or any(_queueing(m) for m in attached):
        return None
    return min(m.answer.asked_at - m.bare_from for m in attached)


def _required(term: TermRow) -> int:
    """Return how many receivers a failover must stop; more than all members if nothing can be proven."""
    return freeze_required(term.n, term.k) if term.n and term.k else len(term.members) + 1


def _quiet(mark: MemberState) -> float:
    """Return a lower bound on how long this member has received nothing."""
    return mark.answer.asked_at - mark.quiet_from


def _on(mark: MemberState, term: TermRow) -> bool:
    return isinstance(mark.answer, Sample) and mark.answer.attached_to(term.primary_uuid)


def _attached(acks: Mapping[str, MemberState], term: TermRow) -> bool:
    return any(_on(m, term) for m in acks.values())


def _receiver_running(mark: MemberState) -> bool:
    """Return whether the receiver is running. A stopped receiver is no evidence about its source."""
    return isinstance(mark.answer, Sample) and mark.answer.receiver in (ON, CONNECTING)


def _has_other_source(mark: MemberState, term: TermRow) -> bool:
    """Return whether the replica was repointed to a server other than the primary."""
    sample = mark.answer
    return isinstance(sample, Sample) and _receiver_running(mark) and sample.source_uuid not in ("", term.primary_uuid)


def _receives(mark: MemberState, term: TermRow, timing: Timing) -> bool:
    return _on(mark, term) and _quiet(mark) < timing.silence


def slowest_answer(watched: ClusterState) -> float:
    """Return how long the slowest reachable semi-sync replica took to answer the last poll, which is one round trip."""
    marks = reachable_semi_sync_replicas(watched).values()
    return max((m.answer.answered_at - m.answer.asked_at for m in marks), default=0.0)


def unresponsive(watched: ClusterState, timing: Timing) -> tuple[str, ...]:
    """Return the members that a failover should not wait for: they miss their polls, or their receiver is stuck.

    A replica whose disk hangs answers the poll, but not SHOW REPLICA STATUS.
    """
    replicas = reachable_semi_sync_replicas(watched)
    shortest = min(map(_quiet, replicas.values()), default=0.0)
    stuck = [
        n for n, m in replicas.items() if m.sample and m.sample.receiver == ON and _quiet(m) - shortest >= timing.stall
    ]
    if watched.term is None or len(replicas) - len(stuck) < max(_required(watched.term), watched.term.k + 1):
        stuck = []
    return (*(name for name, mark in watched.marks.items() if mark.misses >= 2), *stuck)


def quiet_heartbeat_counts(watched: ClusterState, timing: Timing) -> dict[str, int]:
    """Return ``Request.quiet``: the heartbeat count, by server_uuid, of each semi-sync replica past ``silence``."""
    return {
        m.answer.server_uuid: m.answer.heartbeats
        for m in reachable_semi_sync_replicas(watched).values()
        if isinstance(m.answer, Sample) and _quiet(m) >= timing.silence
    }
