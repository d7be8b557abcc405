# SPDX-License-Identifier: BSD-2-Clause
"""Planned switchover of a healthy cluster: prepare, block writes, drain, promote the target, demote the old primary.

Until the target has executed everything, any failure rolls the switchover back. ``election.choose_switchover_target``
chooses the target.
"""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Mapping, Optional, Sequence

from ..errors import HaError, combine_errors
from ..files.journal import END
from ..gtid import GtidSet
from ..refusal import Refusal
from ..server.locks import CAUGHT_UP
from ..server.session import StatementFailed
from ..server.state import Member, Observation, ServerState
from ..topology import proof as proofs
from ..topology.proof import Proof
from ..topology.semi_sync_report import SemiSyncReport
from . import applications, plan
from .current_run import Run, require_k_replicas
from .plan import Elected, Start
from .report import Report

VIP_RELEASE_SECONDS = 0.25
"""Seconds between writing the membership record and disabling semi-sync on the old primary. That statement takes up to
a second and blocks all reads of global variables. The keeper there, which polls constantly, must see first that its
server is read-only, or it keeps the VIP for that long.
"""
SETTLE_SECONDS = 3.0
"""Seconds for which a target that is within ``block_budget`` may try to get closer."""
_RECHECK_SECONDS = 0.25


def move_primary(run: Run, start: Start, observation: Observation) -> Report:
    """Run a switchover to ``start.target``.

    :raises HaError: the switchover was rolled back and the old primary accepts writes, except as ``not_undone`` in the
        evidence says.
    """
    cut_off = run.request.replaces(start.old_primary)
    if refusal := applications.handle_long_writers(run, start):
        run.refuse(refusal)
    states = observation.states
    target = states[start.target]
    ahead = plan_repointing(run, start, observation)
    run.journal.write("switch", start=dataclasses.asdict(start), ahead=list(ahead))
    moved: Sequence[str] = ()
    blocked = drains = False
    try:
        with run.phase("prepare"):
            run.unblock_appliers(state for name, state in states.items() if name != start.old_primary)
            if not cut_off:
                applications.warm_up(run, start)
            # The long wait comes first: a replica behind the target acknowledges nothing to the primary.
            _tell_flow_control(run, start, target.server_uuid)
            _catch_up(run, start, run.request.switchover_timeout)
            if states[start.old_primary].host_report and not cut_off:
                _wait_for_event_records(run, start)
            if not cut_off:
                # One may have begun during those waits.
                if refusal := applications.handle_long_writers(run, start):
                    raise refusal.as_error()
                drains = applications.prepare_drain(run, start)
            run.effects.rotate_binlog(start.target)
            _wait_for_receivers(run, start, ahead)
            moved = ahead
            _repoint_all(run, [states[n] for n in ahead], run.member(start.target))
            # A receiver that connected later would extend the time for which writes are blocked.
            _raise_first(run.effects.connected(ahead))
            _catch_up(run, start, SETTLE_SECONDS)
            _tell_flow_control(run, start, CAUGHT_UP)
        with run.phase("block"):
            if drains:
                applications.drain(run, start)
            run.effects.keep_locks()
            blocked = True
            run.effects.close_writes(start.old_primary, run.request.block_budget)
            if run.effects.block_xa(start.old_primary, run.request.block_budget):
                # XA clients that are disconnected later must not find the old primary behind the endpoints again.
                run.effects.wait(VIP_RELEASE_SECONDS)
        with run.phase("drain"):
            final = _executed(run, start)
            _drain(run, start, final)
            # The last point at which the switchover can be rolled back.
            run.effects.keep_locks()
    except HaError as error:
        failures = _roll_back(run, start, states, moved, blocked=blocked)
        if failures:
            error.evidence["not_undone"] = [failure.message for failure in failures]
        raise
    elected = Elected(target.name, target.server_uuid, final, ("executed everything the old primary had",))
    try:
        return _promote(run, start, elected, states, ahead)
    finally:
        _end_xa_sessions(run)


# --- before the point of no return ----------------------------------------------------------------------------------
def plan_repointing(run: Run, start: Start, observation: Observation) -> tuple[str, ...]:
    """Return the replicas to re-point before writes are blocked. Refuse if a required account is locked."""
    ahead = plan.replicas_to_repoint_early(start, observation, start.target)
    replicas = [observation.states[n] for n in (start.old_primary, *start.acknowledgers) if n != start.target]
    if refusal := plan.check_accounts(start, run.effects.locked_accounts(start.old_primary, replicas), ahead):
        run.refuse(refusal)
    return ahead


def _wait_for_event_records(run: Run, start: Start) -> None:
    """Give the primary's keeper time to record an event that was just altered. One that it misses is reported."""
    until = run.effects.clock() + SETTLE_SECONDS
    with contextlib.suppress(StatementFailed):  # the next step notices a lost primary
        while not run.effects.events_are_recorded(start.old_primary) and run.effects.clock() < until:
            run.effects.wait(_RECHECK_SECONDS)


def _repoint_all(run: Run, states: Sequence[ServerState], target: Member) -> None:
    """Re-point these servers to the target as semi-sync replicas.

    :raises HaError: the first failure.
    """
    if states:
        _raise_first(run.effects.repoint_replicas(states, target, acknowledge=True))


def _raise_first(outcome: Mapping[str, Optional[HaError]]) -> None:
    for error in outcome.values():
        if error:
            raise error


def _executed(run: Run, start: Start) -> GtidSet:
    """Return the primary's executed GTIDs.

    :raises HaError: ``primary_lost``.
    """
    with applications.watching_primary(start):
        return run.effects.executed(start.old_primary)


def _tell_flow_control(run: Run, start: Start, request: str) -> None:
    with applications.watching_primary(start):
        run.effects.tell_flow_control(start.old_primary, request)


def _catch_up(run: Run, start: Start, timeout: float) -> None:
    """Let the target catch up in rounds while writes continue. A round takes as long as writes would be blocked.

    :raises HaError: ``target_behind``, ``primary_lost``.
    """
    clock, budget = run.effects.clock, run.request.block_budget
    deadline = good_enough_at = clock() + timeout

    def poll_primary() -> GtidSet:
        executed = _executed(run, start)
        if clock() > deadline + budget:
            lacks = len(executed - run.effects.executed(start.target))
            raise _target_behind(start, f"it still lacks {lacks} transactions after {timeout:g} s")
        return executed

    while True:
        began = clock()
        failure = run.wait_applied(start.target, poll_primary(), poll_primary)
        if failure:
            raise _target_behind(start, failure)
        took = clock() - began
        if took < budget / 4 or (took <= budget and clock() >= good_enough_at):
            return
        if took <= budget:
            good_enough_at = min(good_enough_at, began + SETTLE_SECONDS)
        run.effects.keep_locks()


def _wait_for_receivers(run: Run, start: Start, names: Sequence[str]) -> None:
    """Give k replicas a moment to receive what the primary has. The target's first commit will wait for them."""
    gtids, until = _executed(run, start), run.effects.clock() + SETTLE_SECONDS
    while len(names) >= start.term.k and run.effects.clock() < until:
        if sum(gtids <= state.received for state in run.effects.observe(names).states.values()) >= start.term.k:
            return
        run.effects.wait(_RECHECK_SECONDS)
        _executed(run, start)  # yield if the primary has died
        run.effects.keep_locks()


def _target_behind(start: Start, why: str) -> HaError:
    return HaError(
        "target_behind",
        f"cannot switch over: {start.target} is not catching up: {why}",
        evidence={"member": start.target},
        next_step="Nothing was changed. Wait until its replication lag is gone, choose another server, or raise"
        " switchover_timeout (mysql_ha_switchover_timeout).",
    )


def _drain(run: Run, start: Start, final: GtidSet) -> None:
    done, executed, error = run.effects.applied(start.target, final, run.request.block_budget)
    if not done:
        raise HaError(
            "target_behind",
            f"{start.target} did not execute the last transactions within {run.request.block_budget:g} s"
            + (f": {error}" if error else ""),
            evidence={"lacks": str(final - executed)},
            next_step="The old primary accepts writes again. Run the switchover again when the load is lower.",
        )


# --- promote --------------------------------------------------------------------------------------------------------
def _promote(
    run: Run, start: Start, elected: Elected, states: Mapping[str, ServerState], ahead: Sequence[str]
) -> Report:
    """Promote the target and demote the old primary. Writes are blocked, and the target has executed everything."""
    old = states.get(start.old_primary)
    following = [n for n in start.acknowledgers if n != elected.name]
    if old is not None:
        following.append(start.old_primary)
    proof = _proof(start, elected, run.effects.wall())
    decision = run.next_term(start, elected, following, states, proof.zero_loss)
    if isinstance(decision, Refusal):
        failures = _roll_back(run, start, states, ahead)
        if failures:
            # A refusal leaves nothing half done.
            raise combine_errors(failures)
        run.refuse(decision)
    run.report.record_proof(proof)
    run.write_promotion(start, elected, proof, decision.row)
    rest = [states[n] for n in following if n not in ahead and n != start.old_primary]
    to_demote = [old] if old is not None else []
    with run.phase("arm"):
        run.effects.leave_source(states[elected.name])
        row = dataclasses.replace(decision.row, no_tx_base=run.effects.enable_semi_sync(elected.name, decision.row.k))
    # Re-point the old primary and the replicas that stayed on it before writing the membership record, whose commit may
    # need their acknowledgement. The record is the first transaction that they can acknowledge.
    early = len(ahead) < row.k
    if early:
        _demote(run, to_demote, rest, elected)
        replicas = [n for n in following if n in states]
        require_k_replicas(elected, row, run.effects.connected(replicas, row.k))
        run.effects.wait_for_clients(elected.name, row.k)
    run.begin_term(elected.name, row)
    if not early:
        _demote(run, to_demote, rest, elected, vip_release=VIP_RELEASE_SECONDS)
    return run.verify(elected.name, row)


def _proof(start: Start, elected: Elected, at: float) -> Proof:
    """Build the zero-loss proof: the old primary is read-only, so its gtid_executed has every acknowledged commit."""
    executed = str(elected.received)
    fact = proofs.Fact("contains", start.old_primary_uuid, {"executed_by_old_primary": executed}, at)
    done = proofs.Fact("applied", elected.server_uuid, {"executed": executed}, at)
    return Proof(
        zero_loss=proofs.PROVEN,
        n=start.term.n,
        k=start.term.k,
        required=start.required,
        frozen=(),
        facts=(fact, done),
        missing=(),
        testimony=SemiSyncReport(True, ()),
    )


def _demote(
    run: Run, old: Sequence[ServerState], rest: Sequence[ServerState], elected: Elected, *, vip_release: float = 0.0
) -> None:
    with run.phase("demote"):
        if old and vip_release:
            run.effects.wait(vip_release)
        _end_xa_sessions(run)
        outcome: dict[str, Optional[HaError]] = {}
        for state in old:
            try:
                run.effects.disable_semi_sync(state.name)
            except HaError as lost:
                # Once the new primary serves, the loss of the old one is that of a replica.
                if not run.report.promoted_at:
                    raise
                outcome[state.name] = lost
        if servers := [state for state in (*rest, *old) if state.name not in outcome]:
            outcome.update(run.effects.repoint_replicas(servers, run.member(elected.name), acknowledge=True))
        for name, error in outcome.items():
            if error:
                run.report.notes.append(f"{name} does not replicate from the new primary yet: {error.message}")


def _end_xa_sessions(run: Run) -> None:
    try:
        remaining = run.effects.end_xa_sessions()
    except HaError as error:
        run.report.notes.append(f"cannot disconnect the XA clients of the old primary: {error.message}")
        return
    if remaining:
        run.report.notes.append(
            "cannot disconnect these XA sessions of the old primary, where they could still commit; KILL them as root:"
            f" {', '.join(map(str, remaining))}"
        )


# --- rollback -------------------------------------------------------------------------------------------------------
def _roll_back(
    run: Run, start: Start, states: Mapping[str, ServerState], ahead: Sequence[str], *, blocked: bool = True
) -> list[HaError]:
    """Make the old primary writable again if writes were ``blocked``, and re-point the replicas back to it.

    :returns: the steps that failed. If there are any, the failover journal stays open and the next run retries them.
    """
    failures = _reopen_old_primary(run, start.old_primary) if blocked else []
    if blocked and not failures:
        applications.admit_clients(run, start)
    failures += _repoint_back(run, start.old_primary, [states[n] for n in ahead])
    if failures:
        run.journal.write("not undone", notes=run.report.notes)
    else:
        run.journal.write(END, how="rolled back", notes=run.report.notes)
    return failures


def undo_interrupted(run: Run, start: Start, old: ServerState, ahead: Sequence[ServerState]) -> None:
    """Roll back an earlier run's switchover whose promotion had not begun.

    :param ahead: the servers that may already replicate from the target.
    :raises HaError: the old primary could not be made writable. Replicas that cannot be re-pointed are only noted.
    """
    reopen = not old.writable and old.semi_sync.source_enabled
    to_repoint = [s for s in ahead if not s.follows(start.old_primary_uuid)]
    failed = _reopen_old_primary(run, old.name) if reopen else []
    run.disable_semi_sync(to_repoint)
    _repoint_back(run, old.name, to_repoint)
    if failed:
        raise failed[0]
    if reopen:
        # The keeper could not commit heartbeats while the server was read-only, so the last one may be stale.
        run.effects.write_heartbeat(old.name, start.term.term)


def _reopen_old_primary(run: Run, old_primary: str) -> list[HaError]:
    """Make the old primary writable. A failure is noted and returned, so that the other steps are still tried."""
    try:
        run.effects.open_writes(old_primary)
    except HaError as error:
        run.report.notes.append(f"cannot make {old_primary} writable again: {error.message}")
        return [error]
    return []


def _repoint_back(run: Run, old_primary: str, servers: Sequence[ServerState]) -> list[HaError]:
    """Re-point these servers back to the old primary. Failures are noted and returned."""
    if not servers:
        return []
    outcome = run.effects.repoint_replicas(servers, run.member(old_primary), acknowledge=True)
    failed = {name: error for name, error in outcome.items() if error}
    for name, error in failed.items():
        run.report.notes.append(f"cannot re-point {name} back to {old_primary}: {error.message}")
    return list(failed.values())
