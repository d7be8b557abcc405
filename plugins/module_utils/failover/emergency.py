# SPDX-License-Identifier: BSD-2-Clause
"""Emergency failover: replace a primary that is dead, partitioned from its replicas, or named in the request.

The order is the safety argument (docs/safety.md): no election before enough semi-sync replicas have a stopped receiver,
no promotion before the zero-loss proof, no writes before semi-sync is enabled, and the membership record is the new
primary's first transaction. ``election.elect_new_primary`` chooses the new primary.
"""

from __future__ import annotations

import dataclasses
from typing import Optional, Sequence

from ..errors import HaError
from ..gtid import GtidSet
from ..refusal import Refusal
from ..server import acknowledgers
from ..server.state import OFF, Member, Observation, ServerState
from ..topology import diagnose as verdicts
from ..topology import proof as proofs
from ..topology.proof import Proof
from ..topology.semi_sync_report import SemiSyncReport, evaluate_heartbeat, evaluate_primary
from . import dry_run, election, plan
from .current_run import CarriedSemiSyncState, Run, require_k_replicas
from .plan import Elected, NextTerm, Start
from .report import Report

LISTEN_EVERY = 0.1
"""Seconds between polls of replicas that still appear connected to an unreachable primary. A crash is detected as soon
as they notice it.
"""


def replace_primary(run: Run, start: Start, observation: Observation) -> Report:
    """Run an emergency failover: stop the receivers, elect the new primary, prove zero loss and promote it.

    :raises Refused: nothing was promoted, and the receivers were started again.
    """
    if start.needs_silence:
        with run.phase("silence"):
            _confirm_primary_down(run, start, observation)
    primary = observation.by_uuid(start.old_primary_uuid)
    if primary and primary.writable and not primary.offline_mode and run.request.replaces(primary.name):
        committed = GtidSet.parse(run.request.committed) | primary.executed
        run.request = dataclasses.replace(run.request, committed=str(committed))
    frozen = _stop_receivers(run, start)
    if run.request.lease_wait and plan.may_hold_lease(start, observation, run.request.lease_wait):
        run.lease_ends = run.effects.clock() + run.request.lease_wait
    partly_promoted = next((s for s in frozen.states.values() if s.writable), None)
    frozen = _leave_out_diverged(run, start, plan.without_waiting_commits(frozen, partly_promoted))
    elected = _elect_and_apply(run, start, frozen)
    proof, state = _prove(run, start, frozen, elected)
    return _promote(run, start, frozen, elected, proof, state, primary)


# --- confirm that the primary is down -------------------------------------------------------------------------------
def _confirm_primary_down(run: Run, start: Start, before: Observation) -> None:
    """Watch the replicas for longer than a heartbeat period, and refuse if they still receive from the primary.

    A hung host closes no connections, so its replicas appear connected. A primary that has just died also appears alive
    for a moment, while its replicas read what had already reached them. The failover is therefore refused only if the
    primary does not go quiet within one window and stay quiet for one window.

    A reachable primary with a full disk still sends replication heartbeats, but cannot commit.
    """
    if start.cut and run.effects.log_waits(start.old_primary):
        run.report.notes.append(f"the disk of {start.old_primary} is full")
        return
    window = plan.quiet_window(start, before)
    refuse_after = quiet_until = run.effects.clock() + window
    last = before
    while True:
        run.effects.wait(min(LISTEN_EVERY, max(quiet_until - run.effects.clock(), 0.0)))
        after = _poll_replicas(run, start, before)
        connected = verdicts.connected_replicas(after, start.old_primary_uuid)
        if not connected or plan.is_shutting_down(after, start.old_primary, connected):
            break
        now = run.effects.clock()
        refusal = plan.check_primary_down(start, last, after)
        if refusal and now >= refuse_after:
            run.refuse(refusal)
        if refusal:
            last, quiet_until = after, now + window
        elif now >= quiet_until:
            break
    if start.old_primary in before.answers and not start.cut:
        alive = plan.check_primary_down(start, last, run.effects.observe([start.old_primary]))
        if alive:
            run.refuse(alive)


def _poll_replicas(run: Run, start: Start, before: Observation) -> Observation:
    """Poll the replicas again. An unreachable primary is skipped here and polled once at the end."""
    after = run.effects.observe([n for n in before.answers if n != start.old_primary])
    silent = before.silent.get(start.old_primary)
    return dataclasses.replace(after, answers={**after.answers, silent.name: silent}) if silent else after


# --- stop the receivers ---------------------------------------------------------------------------------------------
def _stop_receivers(run: Run, start: Start) -> Observation:
    """Stop the receivers of all reachable registered semi-sync replicas, and return their state afterwards."""
    with run.phase("freeze"):
        run.journal.write("freeze", names=list(start.acknowledgers), old_primary=start.old_primary)
        run.frozen = list(start.acknowledgers)
        for name, error in run.effects.stop_receivers(start.acknowledgers).items():
            if error:
                run.report.notes.append(f"cannot stop the receiver of {name}: {error.message}")
        run.effects.keep_locks()
        after = run.effects.observe(list(start.acknowledgers))
        idle = [s.name for s in after.states.values() if s.applier and s.applier.state == OFF]
        if idle:
            run.report.notes += [f"{name}: {e.message}" for name, e in run.effects.start_appliers(idle).items() if e]
            after = run.effects.observe(list(start.acknowledgers))
        refusal = plan.check_enough_stopped(start, after, run.request)
        if refusal:
            run.refuse(refusal)
        run.unblock_appliers(after.states.values())
    return after


# --- elect, apply, prove --------------------------------------------------------------------------------------------
def _leave_out_diverged(run: Run, start: Start, frozen: Observation) -> Observation:
    """Treat a replica that has diverged from all others as unreachable, if the failover can do without it."""
    name = election.dispensable_outlier(
        start, plan.stopped_replicas(start, frozen), _find_errant_gtids(run, start, frozen)
    )
    if name is None:
        return frozen
    run.report.notes.append(f"{name} has diverged from the other replicas, and is left out")
    return dataclasses.replace(frozen, answers={n: answer for n, answer in frozen.answers.items() if n != name})


def _elect_and_apply(run: Run, start: Start, frozen: Observation) -> Elected:
    """Elect the new primary and wait until it has applied everything. If it cannot, elect another."""
    excluded: dict[str, str] = {}
    while True:
        with run.phase("elect"):
            held = plan.stopped_replicas(start, frozen)
            errant = _find_errant_gtids(run, start, frozen)
            elected = election.elect_new_primary(run.request, start, held, run.members, errant, excluded=excluded)
        if isinstance(elected, Refusal):
            run.refuse(elected)
        if elected.donor or not elected.received <= frozen.states[elected.name].stored:
            with run.phase("catch_up"):
                failures = _catch_up(run, start, frozen, elected)
            if failures:
                run.report.notes += [f"{name}: {why}" for name, why in failures.items()]
                excluded.update(failures)
                continue
        with run.phase("apply"):
            failure = run.wait_applied(elected.name, elected.received)
        if not failure:
            return elected
        run.report.notes.append(f"{elected.name} has not applied its relay log: {failure}")
        excluded[elected.name] = failure


def _catch_up(run: Run, start: Start, frozen: Observation, elected: Elected) -> dict[str, str]:
    """Let the elected server fetch what it lacks from its donor, and stop its receiver again.

    Meanwhile it is not connected to the old primary, so that stays fenced. The proof follows as for any other server.

    :returns: the server at fault and why; empty on success.
    """
    donor = frozen.states[elected.donor or elected.name]
    if donor.witness:
        # The proof follows the catch-up: a witness stays frozen, and goes on showing how fresh the last heartbeat was.
        return _fetch(run, start, frozen.states[elected.name], run.member(donor.name), elected.received)
    failures = _fetch_from_sidecar(run, start, donor)
    if failures or not elected.donor:
        return failures
    failure = run.wait_applied(elected.donor, elected.received)
    if failure:
        return {elected.donor: failure}
    # Change no source for a promotion that would be refused. And only the donor shows how fresh the old primary's last
    # heartbeat was, so keep that in case the donor fails too.
    proof, _state = _prove(run, start, frozen, dataclasses.replace(elected, name=elected.donor))
    refusal = plan.check_proof(proof, run.request)
    if refusal:
        run.report.record_proof(proof)
        run.refuse(refusal)
    run.carry(CarriedSemiSyncState(proof.testimony, elected.received, start.term.revision, start.old_primary_uuid))
    return _fetch(run, start, frozen.states[elected.name], run.member(elected.donor), elected.received)


def _fetch_from_sidecar(run: Run, start: Start, state: ServerState) -> dict[str, str]:
    """Let a database server fetch what only its sidecar witness has received."""
    if state.received <= state.stored or state.own_entry is None:
        return {}
    sidecar = dataclasses.replace(run.member(state.name), replication_port=state.own_entry.sidecar_port, witness=True)
    return _fetch(run, start, state, sidecar, state.received)


def _fetch(run: Run, start: Start, state: ServerState, source: Member, gtids: GtidSet) -> dict[str, str]:
    """Let a database server replicate until it has applied these transactions. Return why it could not, by its name."""
    if state.receiver is None and not state.writable:
        # The old primary of an interrupted switchover: its applier would wait for acknowledgements.
        try:
            run.disable_semi_sync([state])
        except HaError as refused:
            return {state.name: refused.message}
    run.record_catch_up(state, source.name, plan.source_of(state, start.term))
    run.effects.keep_locks()
    if source.witness or state.sidecar:
        error = run.effects.fetch_from(state, source)
    else:
        error = (
            run.effects.repoint_replicas([state], source, acknowledge=True)[state.name]
            or run.effects.connected([state.name])[state.name]
        )
    cause = error.evidence.get("receiver_error") if error else ""
    failure = error.message + (f" ({cause})" if cause else "") if error else run.wait_applied(state.name, gtids)
    error = run.effects.stop_receivers([state.name])[state.name]
    name = "its sidecar witness" if source.name == state.name else source.name
    if failure or error:
        return {state.name: f"it cannot fetch from {name}: {failure or (error and error.message)}"}
    run.report.notes.append(f"{state.name} fetched {gtids - state.stored} from {name}")
    return {}


def _find_errant_gtids(run: Run, start: Start, observation: Observation) -> dict[str, GtidSet]:
    found = dry_run.find_errant(start, observation)
    run.report.errant.update({name: str(gtids) for name, gtids in found.items()})
    return found


def _prove(run: Run, start: Start, frozen: Observation, elected: Elected) -> tuple[Proof, ServerState]:
    """Poll the stopped replicas again, now that the elected one has applied everything, and build the proof.

    :returns: the zero-loss proof, and the state of the elected server that it rests on.
    """
    # Applying may have taken a long time. Poll again so that the proof describes the present state.
    again = run.effects.observe([s.name for s in plan.stopped_replicas(start, frozen)])
    now = again.states.get(elected.name)
    if now is None:
        raise HaError(
            "elected_lost",
            f"cannot promote {elected.name}: it became unreachable",
            evidence={"member": elected.name},
            next_step="Run the failover again. It elects another server if enough receivers can be stopped.",
        )
    if now.term and now.term.revision > start.term.revision:
        # The record was unapplied in a relay log. The set of semi-sync replicas has changed, so all counts are void.
        run.restart_receivers()
        raise HaError(
            "term_changed",
            f"failover stopped: {elected.name} has a newer membership record (revision {now.term.revision})",
            evidence={"gone_by": start.term.revision, "seen": now.term.revision},
            next_step="Run the failover again. The record is applied now and will be used.",
        )
    held = plan.stopped_replicas(start, plan.without_waiting_commits(again, now))
    testimony = _semi_sync_state(run, start, now, held)
    reset = run.carried.vouches_for(start, now) if run.carried else ()
    facts = proofs.collect_proof_facts(start.term, now, held, testimony, at=run.effects.wall(), reset_by_failover=reset)
    proof = proofs.prove(start.term, now, held, testimony, facts, GtidSet.parse(run.request.committed))
    return proofs.without_skipped(proof, now.name, run.effects.skipped_transactions(now.name)), now


def _semi_sync_state(run: Run, start: Start, elected: ServerState, held: Sequence[ServerState]) -> SemiSyncReport:
    """Return the old primary's semi-sync state: from its heartbeat, from an earlier run, or from the server itself."""
    unobserved = (dry_run.UNOBSERVED,)
    report = evaluate_heartbeat(start.term, elected, held)
    if report.reasons == unobserved and run.carried:
        report = run.carried.if_applicable(start, elected) or report
    if report.reasons == unobserved and start.cut:
        primary = _query_primary(run, start)
        queried = evaluate_primary(start.term, elected, primary) if primary else report
        report = queried if queried.holds or "semi_sync_unregistered_acknowledger" in queried.reasons else report
    return report


def _query_primary(run: Run, start: Start) -> Optional[ServerState]:
    """Read the old primary's state, with its acknowledgers identified as in a heartbeat; None if it does not answer."""
    try:
        # First, so that the GTID set includes what a session has acknowledged that is gone by now.
        found = acknowledgers.classify(start.term, run.effects.dump_threads(start.old_primary))
    except HaError:
        return None
    primary = run.effects.observe([start.old_primary]).by_uuid(start.old_primary_uuid)
    if primary is None:
        return None
    semi_sync = dataclasses.replace(primary.semi_sync, clients=found.correct(primary.semi_sync.clients))
    return dataclasses.replace(primary, semi_sync=semi_sync)


# --- promote --------------------------------------------------------------------------------------------------------
def _promote(
    run: Run,
    start: Start,
    frozen: Observation,
    elected: Elected,
    proof: Proof,
    state: ServerState,
    old_primary: Optional[ServerState],
) -> Report:
    """Check that the proof suffices, choose the new primary's replicas, and pass the point of no return.

    :param old_primary: None if it is unreachable.
    """
    run.report.record_proof(proof)
    refusal = plan.check_proof(proof, run.request)
    errant = _find_errant_gtids(run, start, frozen)
    followers = [
        s
        for s in frozen.states.values()
        if s.name != elected.name and s.name not in errant and s.received <= elected.received
    ]
    if demoted := plan.demoted_to(elected, state, old_primary, start.term):
        followers.append(demoted)
    repointed = plan.possibly_repointed(start, elected, frozen, old_primary, run.repointed)
    following = [s.name for s in followers]
    accepted_by = "" if proof.zero_loss == proofs.PROVEN else run.request.accept_data_loss
    decision = run.next_term(start, elected, following, frozen.states, proof.zero_loss, repointed, accepted_by)
    if refusal:
        run.refuse(refusal)
    if isinstance(decision, Refusal):
        run.refuse(decision)
    run.report.accepted_by = accepted_by
    run.report.notes += decision.notes
    run.write_promotion(start, elected, proof, decision.row)
    return finish_promotion(run, start, elected, decision, state, followers)


def finish_promotion(
    run: Run, start: Start, elected: Elected, decision: NextTerm, state: ServerState, followers: Sequence[ServerState]
) -> Report:
    """Complete a promotion from the failover journal's ``promote`` record on. Every step is idempotent.

    The order is: re-point the semi-sync replicas, enable semi-sync, allow writes, write the membership record.

    :param state: the state of the elected server.
    """
    run.effects.keep_locks()
    target, row = run.member(elected.name), decision.row

    def errant(received: GtidSet) -> GtidSet:
        # Another run may have started a replica that this one could not lock.
        return (received - elected.received - state.received).of([start.old_primary_uuid])

    with run.phase("acknowledgers"):
        if not state.semi_sync.source_enabled:  # a commit that waits for its acknowledgement would block it
            run.effects.rotate_binlog(elected.name)
            wanted = elected.received.of([start.old_primary_uuid])
            if behind := election.replicas_with_backlog(followers, wanted, row.k):
                run.report.notes += [f"{s.name} lacked {len(wanted - s.received)} transactions" for s in behind]
                run.effects.fetch_backlog(behind, target, wanted, errant)
        attached = run.effects.repoint_replicas(followers, target, acknowledge=True, errant=errant) if followers else {}
        for name, error in attached.items():
            if error:
                run.report.notes.append(f"{name} does not replicate from the new primary yet: {error.message}")
        repointed = [name for name, error in attached.items() if not error]
        require_k_replicas(elected, row, attached)
    with run.phase("arm"):
        run.effects.leave_source(state, [run.member(name) for name in repointed])
        counted = run.effects.enable_semi_sync(elected.name, row.k)
        # If an interrupted run made it writable, the counter may include client commits. Do not discount those.
        row = dataclasses.replace(row, no_tx_base=0 if state.writable else counted)
        # The replicas had time to connect while semi-sync was enabled. The first commit would wait for them anyway.
        require_k_replicas(elected, row, run.effects.connected(repointed, row.k))
        run.effects.wait_for_clients(elected.name, row.k)
    if start.cut and all(s.name != start.old_primary for s in followers):
        with run.phase("fence"):
            run.effects.keep_locks()
            _fence(run, start.old_primary)
    if run.lease_ends > run.effects.clock():
        with run.phase("lease"):
            while (left := run.lease_ends - run.effects.clock()) > 0:
                run.effects.keep_locks()
                run.effects.wait(min(left, 1.0))
    run.begin_term(elected.name, row)
    return run.verify(elected.name, row)


def _fence(run: Run, old_primary: str) -> None:
    """Fence a reachable old primary, immediately before the new one becomes writable.

    By then every step that can fail is done, and until then the old primary's clients can still read. A failure here
    does not stop the failover: the old primary cannot acknowledge commits, and its keeper fences it as soon as it
    learns of the new term.
    """
    try:
        left = run.effects.fence(old_primary)
    except HaError as error:
        run.report.notes.append(f"cannot fence {old_primary}: {error.message}")
    else:
        run.lease_ends = 0.0
        if left:
            accounts = ", ".join(left)
            run.report.notes.append(f"{old_primary} is fenced, but the sessions of {accounts} could not be killed")
