# SPDX-License-Identifier: BSD-2-Clause
"""Resumption of an interrupted run: roll forward if its promotion had begun, otherwise roll back.

The failover journal supplies what can no longer be read from the servers.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..files.journal import BEGIN, TESTIMONY, InterruptedRun
from ..gtid import GtidSet
from ..refusal import Reason, Refusal
from ..server.state import Member, Observation, ServerState, TermRow
from ..topology import diagnose as verdicts
from ..topology import durability
from ..topology import proof as proofs
from ..topology.diagnose import Diagnosis
from ..topology.lineage import first_term_of_timeline
from . import emergency, plan, switchover
from .current_run import CATCH_UP, CarriedSemiSyncState, Run
from .plan import EMERGENCY, PLANNED, Elected, Start, registered_names
from .report import Report


def resume_run(
    run: Run, unfinished: InterruptedRun, observation: Observation, diagnosis: Diagnosis
) -> Optional[Report]:
    """Finish or roll back an interrupted run.

    The locks taken here are kept. If they were released, another run could change the state that the interrupted run
    left before this run continues from it.

    :returns: the report, if that also fulfils this run's request; None if this run starts from a clean state.
    """
    if diagnosis.term and 0 < unfinished.term < first_term_of_timeline(diagnosis.term.term):
        # The cluster was restored since: its members are other servers, even if they have the same names.
        run.journal.close_other(unfinished, f"term {diagnosis.term.term} is in force")
        return None
    carried = unfinished.last(TESTIMONY)
    if carried:
        _carry_over(run, carried)
    promote = unfinished.last("promote")
    if promote:
        elected = Elected(
            promote["elected"], promote["elected_uuid"], GtidSet.parse(promote["received"]), ("from the journal",)
        )
        promotion = _InterruptedPromotion(unfinished, promote, _start_from_record(promote["start"]), elected)
        return _roll_forward(run, promotion, observation, diagnosis)
    _roll_back(run, unfinished, observation)
    return None


def carry_over_last_state(run: Run, start: Start) -> None:
    """Carry over the last run's record of the old primary's semi-sync state, if it is about the same primary."""
    record = run.journal.of_previous_run(TESTIMONY)
    about = (start.term.revision, start.old_primary_uuid)
    if record is not None and (record["revision"], record["old_primary_uuid"]) == about:
        _carry_over(run, record)


def carry_over_committed(run: Run, start: Start) -> None:
    """Take over ``request.committed`` from the previous run, if that was for the same term and primary.

    It holds what a manager had seen committed on this primary. Without it, a later run could report zero loss as proven
    although the earlier run had to refuse.
    """
    record = run.journal.of_previous_run(BEGIN)
    if record is None or record.get("term") != start.term.term or run.request.committed:
        return
    committed = record.get("request", {}).get("committed", "")
    if start.old_primary_uuid in committed:
        run.request = dataclasses.replace(run.request, committed=committed)


def _carry_over(run: Run, record: Mapping[str, Any]) -> None:
    """Adopt an earlier run's record of the old primary's semi-sync state."""
    testimony, received = proofs.semi_sync_report_from_result(record["testimony"]), GtidSet.parse(record["received"])
    promoted = tuple(record.get("promoted", ()))
    run.carry(CarriedSemiSyncState(testimony, received, record["revision"], record["old_primary_uuid"], promoted))


def _payload(record: Mapping[str, Any]) -> dict[str, Any]:
    """Return a journal record without the fields that the journal adds."""
    return {k: v for k, v in record.items() if k not in ("what", "at")}


def _lock_reachable(run: Run, names: Sequence[str], observation: Observation) -> None:
    """Lock all of these members that are reachable, so that a run on another host that holds one is undisturbed."""
    reachable = sorted(name for name in names if name in observation.states)
    if reachable:
        run.effects.lock(reachable, len(reachable), run.request.lock_wait)


def _lock_and_poll(run: Run, names: Sequence[str], observation: Observation) -> tuple[Observation, Diagnosis]:
    """Lock the reachable ones of these members and poll again, because the lock's last holder may have changed them."""
    _lock_reachable(run, names, observation)
    after, diagnosis = run.poll()
    if any(name in after.states and name not in observation.states for name in names):
        _lock_reachable(run, names, after)
    return after, diagnosis


def _start_from_record(record: Mapping[str, Any]) -> Start:
    values: dict[str, Any] = dict(record)
    term = dict(values["term"])
    term["members"] = tuple(Member(**m) for m in term["members"])
    values["term"] = TermRow(**term)
    values["acknowledgers"] = tuple(values["acknowledgers"])
    values["needs_silence"] = tuple(values["needs_silence"])
    return Start(**values)


# --- roll back ------------------------------------------------------------------------------------------------------
def _roll_back(run: Run, unfinished: InterruptedRun, observation: Observation) -> None:
    """Roll back a run that promoted no server: restore the old primary, or adopt the receivers that it stopped."""
    switch = unfinished.last("switch")
    if switch:
        start = _start_from_record(switch["start"])
        observation, diagnosis = _lock_and_poll(run, start.acknowledgers, observation)
        old = observation.states.get(start.old_primary)
        if old and diagnosis.term and diagnosis.term.revision == start.term.revision:
            # A server that has been reinstalled since is not registered, and must not acknowledge.
            registered = registered_names(start.term, observation)
            ahead = [s for n, s in observation.states.items() if n in switch["ahead"] and n in registered]
            switchover.undo_interrupted(run, start, old, ahead)
    else:
        observation, diagnosis = _lock_and_poll(run, unfinished.stopped_receivers(), observation)
        run.frozen = [n for n in unfinished.stopped_receivers() if n in observation.states]
        if diagnosis.term and diagnosis.term.term == unfinished.term:
            _adopt_catch_ups(run, unfinished, observation)
        # Without a primary, the receivers stay stopped for this run, and are restarted if it is refused.
        if _primary_reachable(diagnosis):
            run.restart_receivers()
    run.journal.close_other(unfinished, "undone")
    run.report.notes.append(f"rolled back run {unfinished.run_id}, which was interrupted before any promotion")


def _adopt_catch_ups(run: Run, unfinished: InterruptedRun, observation: Observation) -> None:
    """Take over the replicas that still point to their read-only donor. A promotion may have taken any other since."""
    for record in unfinished.records:
        if record["what"] != CATCH_UP:
            continue
        state, donor = observation.states.get(record["member"]), observation.states.get(record["donor"])
        if state is None or state.receiver is None or donor is None or donor.writable:
            continue
        address, own = run.member(donor.name), state.own_entry
        source = state.receiver.source_host, state.receiver.source_port
        if source == (address.host, own.sidecar_port) if own and donor is state else address.listens_at(*source):
            run.record_catch_up(state, donor.name, Member(**record["source"]))


def _primary_reachable(diagnosis: Diagnosis) -> bool:
    name = diagnosis.primary or ""
    return name in diagnosis.servers and diagnosis.servers[name].verdict in (
        verdicts.PRIMARY,
        verdicts.PRIMARY_READ_ONLY,
    )


# --- roll forward ---------------------------------------------------------------------------------------------------
@dataclasses.dataclass(frozen=True)
class _InterruptedPromotion:
    """A promotion that an interrupted run had begun. ``record`` is the ``promote`` record in its failover journal."""

    run: InterruptedRun
    record: Mapping[str, Any]
    start: Start
    elected: Elected

    @property
    def registered(self) -> Sequence[str]:
        """Return the semi-sync replicas of the record that it was to write. Journals before 0.3.0 do not list them."""
        return tuple(self.record.get("registered", self.start.acknowledgers))


def _roll_forward(
    run: Run, promotion: _InterruptedPromotion, observation: Observation, diagnosis: Diagnosis
) -> Optional[Report]:
    """Continue the journaled promotion with its proof. No other server is elected while that one may have acted."""
    start, elected = promotion.start, promotion.elected
    run.report.old_primary, run.report.old_primary_uuid = start.old_primary, start.old_primary_uuid
    run.report.zero_loss, run.report.proof = promotion.record["zero_loss"], dict(promotion.record["proof"])
    run.report.accepted_by = promotion.record["accepted_by"]
    if not diagnosis.term or diagnosis.term.revision <= start.term.revision:
        observation, diagnosis = _lock_and_poll(run, start.acknowledgers, observation)
    state = observation.states.get(elected.name)
    if state is not None and state.server_uuid != elected.server_uuid:
        state = None
    term = diagnosis.term
    if term and term.revision > start.term.revision:
        written_by_elected = term.primary_uuid == elected.server_uuid and term.revision == start.term.revision + 1
        # A run without this journal may have promoted the same server. The journal's verdict is not that run's.
        same_verdict = term.proof == promotion.record["zero_loss"]
        if written_by_elected and same_verdict and state is not None and state.writable:
            return _repoint_remaining(run, promotion, observation, state, term)
        run.journal.close_other(promotion.run, f"term {term.term} is in force")
        return None
    if state is None or not _can_continue(run, promotion, observation, state):
        _start_over(run, promotion, observation)
        return None
    return _continue_promotion(run, promotion, observation, state)


def _repoint_remaining(
    run: Run, promotion: _InterruptedPromotion, observation: Observation, primary: ServerState, term: TermRow
) -> Report:
    """Finish a completed promotion: re-point the semi-sync replicas that do not replicate from the new primary yet."""
    _lock_reachable(run, promotion.start.acknowledgers, observation)
    run.report.record_primary(primary.name, term)
    uuids = {m.server_uuid for m in term.acknowledgers}
    to_repoint = [
        s
        for s in observation.states.values()
        if s.server_uuid in uuids
        and not s.follows(primary.server_uuid)
        and not s.writable
        and not (s.received - primary.received).of([promotion.start.old_primary_uuid])
    ]
    run.disable_semi_sync(to_repoint)
    if to_repoint:
        run.effects.repoint_replicas(to_repoint, run.member(primary.name), acknowledge=True)
    run.report.changed = True
    run.report.promoted_at = term.written_at
    report = run.verify(primary.name, term)
    run.journal.close_other(promotion.run, "finished by a later run")
    return report


def _can_continue(run: Run, promotion: _InterruptedPromotion, observation: Observation, state: ServerState) -> bool:
    """Return whether an interrupted promotion can continue as journaled.

    Switchover: the old primary is reachable, read-only, and has nothing that the elected server lacks. Emergency
    failover: the elected server is already writable, so it has left its source and its replicas are re-pointed. The old
    primary may be back and writable too, provided that it still cannot acknowledge commits.

    :raises Refused: the elected server is writable, and either the old primary is too or a server received more from
        it.
    """
    start, elected = promotion.start, promotion.elected
    old = observation.states.get(start.old_primary)
    if start.mode == PLANNED and not state.writable:
        return old is not None and not old.writable and old.executed <= state.received
    if not state.writable:
        return False
    fenced = plan.still_fenced(start, elected, observation)
    beyond = {
        s.name: str(extra_gtids)
        for s in observation.states.values()
        # Transactions that only a fenced primary has were never acknowledged: they were waiting when it was fenced or
        # died.
        if not (fenced and s.server_uuid == start.old_primary_uuid)
        and not plan.is_read_replica(run.member(s.name), start.term)
        and (extra_gtids := (s.received - state.received).of([start.old_primary_uuid]))
    }
    if beyond or (old is not None and old.writable and not (fenced and start.mode == EMERGENCY)):
        reason = Reason(
            "topology_several_writable",
            f"cannot resume the promotion: {elected.name} is writable without a membership record, and"
            f" {start.old_primary} has continued as primary",
            {"beyond": beyond, "journal": run.journal.path},
            "Compare both servers manually, then restart mysqld on the one that is to be demoted.",
        )
        run.refuse(Refusal((reason,)))
    return True


def _start_over(run: Run, promotion: _InterruptedPromotion, observation: Observation) -> None:
    """Abandon the journaled promotion, so that the failover starts over by stopping the receivers.

    The earlier proof may no longer hold: receivers may be running again, and the old primary may have committed more.
    Stopping the receivers also fences the elected server, because its replicas are semi-sync replicas of the old term.
    Only the old primary's last reported semi-sync state is kept, because the replicas may no longer have it.
    """
    start, name = promotion.start, promotion.elected.name
    _carry_over(
        run,
        {
            "testimony": promotion.record["proof"]["testimony"],
            "received": promotion.record["received"],
            "revision": start.term.revision,
            "old_primary_uuid": start.old_primary_uuid,
            "promoted": [promotion.elected.server_uuid] if promotion.record["zero_loss"] == proofs.PROVEN else [],
        },
    )
    old = observation.states.get(start.old_primary)
    if start.mode == PLANNED and old is not None and _target_committed_nothing(run, promotion, observation):
        ahead = [s for n, s in observation.states.items() if n in start.acknowledgers]
        switchover.undo_interrupted(run, start, old, ahead)
    run.frozen = [n for n in start.acknowledgers if n in observation.states and start.mode == EMERGENCY]
    run.repointed = promotion.registered
    run.journal.close_other(promotion.run, f"{name} had not begun to serve")
    run.report.notes.append(f"run {promotion.run.run_id} had begun to promote {name}; starting over")


def _target_committed_nothing(run: Run, promotion: _InterruptedPromotion, observation: Observation) -> bool:
    """Return whether a switchover can still be undone. If so, the receivers of its target's replicas are left stopped.

    The target may have been writable, and be so still. If it is unreachable, only its replicas show what it committed.
    """
    start, target = promotion.start, promotion.elected
    replicas = [name for name in (*start.acknowledgers, start.old_primary) if name != target.name]
    moved = [
        s.name
        for s in observation.states.values()
        if s.name in replicas and s.receiver and not s.follows(start.old_primary_uuid)
    ]
    failed = [name for name, error in run.effects.stop_receivers(moved).items() if error]
    after = run.effects.observe([name for name in (*replicas, target.name) if name in observation.states]).states
    unknown = [name for name in replicas if name not in after or name in failed]
    closed = target.name in after and not after[target.name].writable
    committed = any((s.received - target.received).of([target.server_uuid]) for s in after.values())
    if not committed and (closed or len(unknown) < durability.guaranteed_copies(start.term.k)):
        return True
    run.effects.start_receivers(moved)
    run.report.notes.append(f"the switchover is not undone: {target.name} may have committed transactions")
    return False


def _continue_promotion(
    run: Run, promotion: _InterruptedPromotion, observation: Observation, state: ServerState
) -> Report:
    """Repeat all steps after the journal's ``promote`` record, as in an emergency failover.

    By now the old primary of a switchover is just another server to re-point.
    """
    start, elected = promotion.start, promotion.elected
    old = observation.states.get(start.old_primary)
    if old is not None and old.writable:
        start = dataclasses.replace(start, cut=True)  # so that it is fenced
    with_old = start.mode == PLANNED or start.old_primary in promotion.registered
    names = (*start.acknowledgers, start.old_primary) if with_old else start.acknowledgers
    if sum(name in observation.states for name in names) <= start.term.k:
        # Too few of them are left, but a semi-sync replica that was down then may be back.
        names = (*names, *plan.registered_names(start.term, observation))
    candidates = {n: s for n, s in plan.without_waiting_commits(observation, state).states.items() if n in names}
    followers = [
        s
        for s in candidates.values()
        if s.name != elected.name and s.received <= elected.received | state.received and not s.writable
    ]
    run.disable_semi_sync(followers)
    following = [s.name for s in followers]
    repointed = [name for name in promotion.registered if name not in candidates]
    zero_loss, accepted_by = promotion.record["zero_loss"], promotion.record["accepted_by"]
    decision = run.next_term(start, elected, following, observation.states, zero_loss, repointed, accepted_by)
    if isinstance(decision, Refusal):
        run.refuse(decision)
    run.journal.write("promote", **_payload(promotion.record))
    run.journal.close_other(promotion.run, f"taken up by {run.journal.run_id}")
    run.report.notes.append(f"resumed run {promotion.run.run_id}, which had begun to promote {elected.name}")
    return emergency.finish_promotion(run, start, elected, decision, state, followers)
