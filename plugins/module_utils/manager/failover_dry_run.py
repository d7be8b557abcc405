# SPDX-License-Identifier: BSD-2-Clause
"""The failover dry run: what would happen if the primary failed now. Pure.

It runs the failover's own planners in order, on the observed cluster with its primary removed: may the failover start,
are enough receivers stopped, which replica is elected, is zero loss proven, which replicas are semi-sync in the next
term. So the prediction matches what a real failover would do or refuse. All received transactions count as applied; in
reality that takes time, and an applier that cannot proceed is reported.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..failover import plan
from ..failover.election import elect_new_primary
from ..failover.plan import Request, Start
from ..gtid import GtidSet
from ..refusal import Reason, Refusal
from ..server.state import CONNECTING, OFF, ON, REFUSED, NoAnswer, Observation, ServerState, TermRow
from ..topology import durability, proof, semi_sync_report
from ..topology.diagnose import diagnose, errant
from .config import ClusterConfig
from .readiness import NO_SPACE
from .recover import Cause, request_for


@dataclasses.dataclass(frozen=True)
class DryRunResult:
    """The result of a dry run. ``elected``: the replica that would be promoted; if empty, ``reasons`` says why."""

    elected: str = ""
    reasons: tuple[Reason, ...] = ()
    plan: tuple[str, ...] = ()
    durability: tuple[str, ...] = ()


def without_primary(observation: Observation, primary: str, primary_uuid: str) -> Observation:
    """Return the observation as if the primary had just died: connections refused, and its replicas reconnecting."""
    answers: dict[str, Any] = {}
    for name, answer in observation.answers.items():
        receiver = getattr(answer, "receiver", None)
        if receiver is not None and receiver.source_uuid == primary_uuid and receiver.state == ON:
            answer = dataclasses.replace(answer, receiver=dataclasses.replace(receiver, state=CONNECTING))
        answers[name] = answer
    if primary in answers:
        answers[primary] = NoAnswer(primary, REFUSED, "simulated failure")
    return dataclasses.replace(observation, answers=answers)


def simulate_failover(
    config: ClusterConfig, observation: Observation, stuck: Optional[Mapping[str, str]] = None
) -> DryRunResult:
    """Predict the result of a failover of this cluster.

    :param stuck: the members whose receivers appear connected but receive nothing, with the reasons.
    """
    now = diagnose(observation, acknowledgement=config.acknowledgement)
    tolerance = (
        tuple(durability.format_durability(now.durability, doubted=now.lossless_doubted)) if now.durability else ()
    )
    primary = observation.by_uuid(now.primary_uuid)
    then = without_primary(observation, now.primary or "", now.primary_uuid)
    request = request_for(config, Cause())
    start = plan.check_preconditions(request, then, diagnose(then, acknowledgement=config.acknowledgement))
    if isinstance(start, Refusal):
        return DryRunResult(reasons=start.reasons, durability=tolerance)
    unhealthy = {
        s.name: NO_SPACE for s in observation.states.values() if s.receiver is not None and s.receiver.no_space
    }
    unhealthy = {name: why for name, why in {**(stuck or {}), **unhealthy}.items() if name in then.states}
    decided = _promotion(config, request, start, _with_receivers_stopped(then, start.term, primary), unhealthy)
    if isinstance(decided, Refusal):
        return DryRunResult(reasons=decided.reasons, durability=tolerance)
    return DryRunResult(decided, plan=tuple(plan.describe_plan(start, then)), durability=tolerance)


def _with_receivers_stopped(then: Observation, term: TermRow, primary: Optional[ServerState]) -> Observation:
    """Simulate stopping all stoppable receivers and applying everything, including membership record and heartbeats."""

    def stopped(state: ServerState) -> ServerState:
        receiver = state.receiver
        if receiver is not None and not receiver.no_space:  # MySQL cannot stop it while it waits for space
            receiver = dataclasses.replace(receiver, state=OFF)
        beats = state.heartbeats
        if primary is not None:
            beats = tuple(dataclasses.replace(beat, purged=str(primary.purged)) for beat in primary.heartbeats)
        sidecar = stopped(state.sidecar) if isinstance(state.sidecar, ServerState) else state.sidecar
        return dataclasses.replace(
            state,
            receiver=receiver,
            executed=state.received,
            term=term if state.term else None,
            heartbeats=beats,
            sidecar=sidecar,
        )

    answers = {name: stopped(a) if isinstance(a, ServerState) else a for name, a in then.answers.items()}
    return dataclasses.replace(then, answers=answers)


def _promotion(
    config: ClusterConfig, request: Request, start: Start, frozen: Observation, unhealthy: Mapping[str, str]
) -> str | Refusal:
    """Return the name of the replica that would be promoted, or the refusal.

    :param ill: the members that could not replicate from the elected server, with the reasons.
    """
    too_few = plan.check_enough_stopped(start, frozen, request)
    if too_few is not None:
        return too_few
    held = plan.stopped_replicas(start, frozen)
    errant_gtids = _errant(held, frozen, start)
    # These members cannot apply or write anything until an operator fixes them.
    broken = {
        s.name: f"its applier stopped with error {s.applier.error_number}"
        for s in held
        if s.applier is not None and s.applier.error_number
    }
    unable = {**broken, **unhealthy}
    elected = elect_new_primary(request, start, held, config.candidates, errant_gtids, excluded=unable)
    if isinstance(elected, Refusal):
        return elected
    state = frozen.states[elected.name]
    if elected.donor:
        state = dataclasses.replace(state, executed=elected.received, receiver=None)
        held = tuple(state if s.name == state.name else s for s in held)
    reported = semi_sync_report.evaluate_heartbeat(start.term, state, held)
    facts = proof.collect_proof_facts(start.term, state, held, reported, at=frozen.wall)
    refusal = plan.check_proof(proof.prove(start.term, state, held, reported, facts), request)
    registered = [frozen.states[name] for name in start.acknowledgers]
    others = [s for s in registered if s.name != elected.name and not errant_gtids.get(s.name)]
    following = [s.name for s in others if s.received <= state.received and s.name not in unhealthy]
    uuids = {name: s.server_uuid for name, s in frozen.states.items()}
    term = plan.next_term(
        start, elected.name, elected.server_uuid, following, config.candidates, uuids, request, proof="", run_id=""
    )
    reasons = (refusal.reasons if refusal is not None else ()) + _next_term_reasons(term, unhealthy)
    return Refusal(reasons) if reasons else elected.name


def _errant(held: Sequence[ServerState], frozen: Observation, start: Start) -> dict[str, GtidSet]:
    found = {s.name: errant(s, frozen, None, start.old_primary_uuid) for s in held}
    return {name: gtids for name, gtids in found.items() if gtids}


def _next_term_reasons(term: plan.NextTerm | Refusal, unhealthy: Mapping[str, str]) -> tuple[Reason, ...]:
    """Return the reasons why too few semi-sync replicas would remain, with the problem of each unhealthy one."""
    if not isinstance(term, Refusal):
        return ()
    problems = "".join(f"; {name}: {why}" for name, why in sorted(unhealthy.items()))
    return tuple(dataclasses.replace(reason, message=reason.message + problems) for reason in term.reasons)
