# SPDX-License-Identifier: BSD-2-Clause
"""Prediction of each step's result, so that check mode can plan a whole run without executing it. Pure.

Nothing else relies on a prediction: a real run polls the servers again after every step.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Union

from ..gtid import EMPTY, GtidSet
from ..refusal import Refusal
from ..server.dialect import RETRY_FOREVER
from ..server.settings import MAXIMUM_TIMEOUT_MS
from ..server.state import OFF, ON, VERIFIED, Answer, Applier, Receiver, SemiSync, ServerState
from . import steps
from .plan import Decide, Settled, next_step
from .situation import DesiredState, ServerFacts, Situation
from .steps import Step

MAX_STEPS = 1000
"""More steps than any cluster needs. A planner that exceeds this has a defect."""


def plan(
    situation: Situation, desired: DesiredState, decide: Decide = next_step
) -> tuple[tuple[Step, ...], Union[Settled, Refusal], Situation]:
    """Return all predicted steps, the final decision, and the resulting situation."""
    taken: list[Step] = []
    for _turn in range(MAX_STEPS):
        decision = decide(situation, desired)
        if isinstance(decision, (Settled, Refusal)):
            return tuple(taken), decision, situation
        taken.append(decision)
        situation, desired = predict_step(situation, desired, decision), remaining(desired, decision)
    raise AssertionError(f"no end after {MAX_STEPS} steps; the last ones: {taken[-3:]}")


def remaining(desired: DesiredState, step: Step) -> DesiredState:
    """Return the desired state after a step: a clone removes its server from ``rebuild``.

    This must be tracked here, because a server's state does not show that it was rebuilt.
    """
    if not isinstance(step, steps.Clone):
        return desired
    return dataclasses.replace(desired, rebuild=desired.rebuild - {step.name})


def predict_step(situation: Situation, desired: DesiredState, step: Step) -> Situation:
    """Return the situation that the step is expected to produce."""
    state = situation.observation.states[step.name]
    facts = dict(situation.facts)
    if isinstance(step, steps.CreateSchema):
        facts[step.name] = dataclasses.replace(situation.facts_of(step.name), own_schema=True, schema_outdated=False)
    elif isinstance(step, steps.LockOut):
        facts[step.name] = _locked(situation.facts_of(step.name), dict.fromkeys(step.accounts, True))
    elif isinstance(step, steps.Readmit):
        facts[step.name] = _locked(situation.facts_of(step.name), {step.account: False})
    elif isinstance(step, steps.Repoint):
        facts[step.name] = dataclasses.replace(situation.facts_of(step.name), another_password=False)
    elif isinstance(step, steps.WaitVerified):
        facts = {name: _verified(each, step.server_uuid) for name, each in facts.items()}
    elif isinstance(step, steps.Clone):
        facts = {name: _verified(each, step.server_uuid) for name, each in facts.items()}
        facts[step.name] = dataclasses.replace(facts.get(step.name, ServerFacts()), wiped_by_clone=False)
    changed = _state(situation, desired, step, state)
    answers: dict[str, Answer] = dict(situation.observation.answers)
    answers[step.name] = changed
    if isinstance(step, steps.StopReceivers):
        answers.update({name: _with_stopped_receiver(situation.observation.states[name]) for name in step.others})
    observation = dataclasses.replace(situation.observation, answers=answers)
    return Situation(observation, facts)


def _verified(facts: ServerFacts, server_uuid: str) -> ServerFacts:
    if server_uuid not in facts.returns:
        return facts
    return dataclasses.replace(facts, returns={**facts.returns, server_uuid: VERIFIED})


def _locked(facts: ServerFacts, accounts: Mapping[str, bool]) -> ServerFacts:
    merged = dict(facts.replication_accounts, **accounts)
    attached = tuple(user for user in facts.dump_users if not accounts.get(user))
    return dataclasses.replace(facts, replication_accounts=merged, dump_users=attached)


def _semi(state: ServerState, **changes: Any) -> SemiSync:
    return dataclasses.replace(state.semi_sync, **changes)


def _state(situation: Situation, desired: DesiredState, step: Step, state: ServerState) -> ServerState:
    change = dataclasses.replace
    if isinstance(step, steps.OpenForAdministration):
        return change(state, super_read_only=False, read_only=True)
    if isinstance(step, steps.CreateSchema):
        return change(state, executed=state.executed | GtidSet.parse(f"{state.server_uuid}:1"))
    if isinstance(step, steps.AllowWrites):
        return change(state, super_read_only=False, read_only=False)
    if isinstance(step, steps.GoOnline):
        return change(state, offline_mode=False)
    if isinstance(step, steps.Disarm):
        return change(state, semi_sync=_semi(state, source_enabled=False, source_active=False))
    if isinstance(step, steps.Arm):
        semi = _semi(
            state,
            source_enabled=True,
            source_active=True,
            wait_count=step.k,
            timeout_ms=MAXIMUM_TIMEOUT_MS,
            wait_point="AFTER_SYNC",
            wait_no_replica=True,
        )
        return change(state, semi_sync=semi)
    if isinstance(step, steps.WriteTerm):
        detached = change(state, receiver=None, applier=None, channels=()) if step.remove_source else state
        return change(detached, term=change(step.row, written_at=state.clock))
    if isinstance(step, steps.StopAcknowledging):
        receiver = state.receiver
        if receiver and not step.restart:
            receiver = change(receiver, state=OFF)
        return _acknowledging(change(state, receiver=receiver), False)
    if isinstance(step, steps.Acknowledge):
        return _acknowledging(state, True, by_sidecar=step.by_sidecar)
    if isinstance(step, steps.ResetWitness):
        return _emptied(state) if state.witness else _acknowledging(state, False)
    if isinstance(step, steps.Clone):
        donor = situation.observation.states[step.donor]
        return change(
            state,
            executed=donor.executed,
            purged=donor.executed,
            receiver=None,
            applier=None,
            channels=(),
            super_read_only=True,
            read_only=True,
            offline_mode=False,
            term=donor.term,
            semi_sync=_semi(state, replica_enabled=False, replica_active=False),
        )
    if isinstance(step, steps.EndWaitingCommits):
        semi = _semi(state, source_enabled=False, source_active=False, wait_sessions=0)
        return change(state, semi_sync=semi, read_only=True, super_read_only=True, offline_mode=True)
    if isinstance(step, steps.StopReceivers):
        return _with_stopped_receiver(state)
    if isinstance(step, steps.CatchUp):
        return change(state, executed=state.executed | step.gtids)
    if isinstance(step, steps.TakeOver):
        semi = _semi(state, source_enabled=False, replica_enabled=False, replica_active=False)
        detached = change(state, receiver=None, applier=None, channels=(), semi_sync=semi)
        return change(detached, term=step.row, executed=state.received)
    if isinstance(step, steps.Repoint):
        return _repointed(situation, desired, step, state)
    if isinstance(step, (steps.SetDelay, steps.SetAside)):
        if state.receiver is None or state.applier is None:
            raise AssertionError("a replica without a channel")
        if isinstance(step, steps.SetDelay):
            return change(state, applier=change(state.applier, delay=step.seconds))
        applier = change(state.applier, state=OFF) if state.applier.delay else state.applier
        return change(state, receiver=change(state.receiver, state=OFF), applier=applier)
    if isinstance(step, steps.StopThreads):
        if state.receiver is None or state.applier is None:
            raise AssertionError("cannot stop threads without a replication channel")
        return change(
            state,
            receiver=change(state.receiver, state=OFF),
            applier=change(state.applier, state=ON if state.witness else OFF),
            semi_sync=_semi(state, replica_active=False),
        )
    if isinstance(step, (steps.StartThreads, steps.WaitConnected)):
        if state.receiver is None or state.applier is None:
            raise AssertionError("cannot start threads without a replication channel")
        receiver = change(
            state.receiver, state=ON, error_number=0, error="", source_uuid=_source_uuid(situation, state.receiver)
        )
        active = state.semi_sync.replica_enabled
        return change(
            state,
            receiver=receiver,
            applier=change(state.applier, state=ON),
            semi_sync=_semi(state, replica_active=active),
        )
    if isinstance(step, steps.WaitReceived):
        if state.receiver is None:
            raise AssertionError("cannot wait to receive without a receiver")
        executed = state.executed | step.gtids if step.applied else state.executed
        receiver = change(state.receiver, retrieved=state.receiver.retrieved | step.gtids)
        term = situation.term if step.applied else state.term
        return change(state, receiver=receiver, executed=executed, term=term)
    return state


def _with_stopped_receiver(state: ServerState) -> ServerState:
    sidecar = _with_stopped_receiver(state.sidecar) if isinstance(state.sidecar, ServerState) else state.sidecar
    receiver = state.receiver and dataclasses.replace(state.receiver, state=OFF)
    return dataclasses.replace(state, receiver=receiver, sidecar=sidecar)


def _emptied(witness: ServerState) -> ServerState:
    semi_sync = _semi(witness, replica_enabled=False, replica_active=False)
    return dataclasses.replace(witness, executed=EMPTY, purged=EMPTY, receiver=None, term=None, semi_sync=semi_sync)


def _acknowledging(state: ServerState, on: bool, *, by_sidecar: bool = False) -> ServerState:
    sidecar = state.sidecar
    if isinstance(sidecar, ServerState):
        receiver = state.receiver and dataclasses.replace(state.receiver, retrieved=EMPTY)
        sidecar = dataclasses.replace(sidecar, receiver=receiver) if by_sidecar else _emptied(sidecar)
    semi_sync = _semi(state, replica_enabled=on, replica_active=on, by_sidecar=by_sidecar)
    return dataclasses.replace(state, semi_sync=semi_sync, sidecar=sidecar)


def _source_uuid(situation: Situation, receiver: Receiver) -> str:
    for member in situation.observation.members:
        seen = situation.observation.states.get(member.name)
        if seen and member.listens_at(receiver.source_host, receiver.source_port):
            return seen.server_uuid
    return receiver.source_uuid


def _repointed(situation: Situation, desired: DesiredState, step: steps.Repoint, state: ServerState) -> ServerState:
    primary = situation.observation.states[step.primary]
    member = situation.observation.member(step.primary)
    receiver = dataclasses.replace(
        state.receiver or Receiver(ON),
        state=ON,
        source_host=member.host,
        source_port=primary.port_for(member, step.user),
        source_uuid=primary.server_uuid,
        user=step.user,
        auto_position=True,
        ssl=True,
        ssl_verify=bool(desired.ca),
        connect_retry=desired.connect_retry,
        retry_count=RETRY_FOREVER,
        heartbeat_period=desired.heartbeat_period,
        error_number=0,
        error="",
        retrieved=(state.receiver.retrieved if state.receiver else primary.executed - state.executed)
        | (primary.executed - state.executed),
    )
    applier = dataclasses.replace(state.applier or Applier(ON), state=ON)
    state = dataclasses.replace(state, receiver=receiver, applier=applier, channels=("",))
    return _acknowledging(state, step.acknowledge, by_sidecar=step.acknowledge and state.uses_sidecar)
