# SPDX-License-Identifier: BSD-2-Clause
"""Predict whether an emergency failover would promote a replica, or be refused. Pure.

It runs the failover's own planners in order: may the failover start, are enough receivers stopped, which replica is
elected, is zero loss proven, which replicas are semi-sync in the next term. All received transactions count as applied;
in reality that takes time, and an applier that cannot proceed is reported.
"""

from __future__ import annotations

import dataclasses
from typing import Mapping, NamedTuple, Optional, Sequence, Union

from ..gtid import GtidSet
from ..refusal import Reason, Refusal
from ..server.state import OFF, Member, Observation, ServerState
from ..topology import proof, semi_sync_report
from ..topology.diagnose import diagnose, errant
from . import election, plan
from .plan import Request, Start

NO_SPACE = "no disk space is left for its relay log; it resumes automatically once space is freed"
UNOBSERVED = "semi_sync_unobserved"


class Prediction(NamedTuple):
    start: Start
    elected: str


def predict(
    request: Request,
    observation: Observation,
    members: Sequence[Member],
    primary: Optional[ServerState],
    stuck: Mapping[str, str],
) -> Union[Prediction, Refusal]:
    """Predict the failover that would begin with this observation.

    :param primary: the last state of the primary, if that is known. Its heartbeat counts as applied everywhere.
    :param stuck: the members whose receivers appear connected but receive nothing, with the reasons.
    """
    start = plan.check_preconditions(request, observation, diagnose(observation))
    if isinstance(start, Refusal):
        return start
    full = {s.name: NO_SPACE for s in observation.states.values() if s.receiver and s.receiver.no_space}
    unhealthy = {name: why for name, why in {**stuck, **full}.items() if name in observation.states}
    frozen = _with_receivers_stopped(observation, start, primary)
    decided = plan.check_enough_stopped(start, frozen, request) or _promotion(
        request, start, _without_outlier(start, frozen), members, primary, unhealthy
    )
    return decided if isinstance(decided, Refusal) else Prediction(start, decided)


def _with_receivers_stopped(observation: Observation, start: Start, primary: Optional[ServerState]) -> Observation:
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
            term=start.term if state.term else None,
            heartbeats=beats,
            sidecar=sidecar,
        )

    answers = {name: stopped(observation.states[name]) for name in start.acknowledgers}
    partly_promoted = next((s for s in answers.values() if s.writable), None)
    return plan.without_waiting_commits(dataclasses.replace(observation, answers=answers), partly_promoted)


def _without_outlier(start: Start, frozen: Observation) -> Observation:
    name = election.dispensable_outlier(start, plan.stopped_replicas(start, frozen), find_errant(start, frozen))
    return dataclasses.replace(frozen, answers={n: answer for n, answer in frozen.answers.items() if n != name})


def find_errant(start: Start, frozen: Observation) -> dict[str, GtidSet]:
    """Return the errant GTIDs of the stopped replicas.

    A partly promoted server's own transactions are its membership record and events. They are not errant.
    """
    held = (s for s in plan.stopped_replicas(start, frozen) if not s.writable)
    return {s.name: gtids for s in held if (gtids := errant(s, frozen, None, start.old_primary_uuid))}


def _promotion(
    request: Request,
    start: Start,
    frozen: Observation,
    members: Sequence[Member],
    primary: Optional[ServerState],
    unhealthy: Mapping[str, str],
) -> Union[str, Refusal]:
    """Return the name of the replica that would be promoted, or the refusal.

    :param unhealthy: the members that could not replicate from the elected server, with the reasons.
    """
    held, errant_gtids = plan.stopped_replicas(start, frozen), find_errant(start, frozen)
    # These members cannot apply or write anything until an operator fixes them.
    broken = {
        s.name: f"its applier stopped with error {s.applier.error_number}"
        for s in held
        if s.applier is not None and s.applier.error_number
    }
    elected = election.elect_new_primary(request, start, held, members, errant_gtids, excluded={**broken, **unhealthy})
    if isinstance(elected, Refusal):
        return elected
    state = frozen.states[elected.name]
    if elected.donor:
        beats = frozen.states[elected.donor].heartbeats or state.heartbeats
        state = dataclasses.replace(state, executed=elected.received, receiver=None, heartbeats=beats)
        held = tuple(state if s.name == state.name else s for s in held)
    reported = semi_sync_report.evaluate_heartbeat(start.term, state, held)
    if reported.reasons == (UNOBSERVED,) and start.cut and primary:
        reported = semi_sync_report.evaluate_primary(start.term, state, primary)
    facts = proof.collect_proof_facts(start.term, state, held, reported, at=frozen.wall)
    refusal = plan.check_proof(proof.prove(start.term, state, held, reported, facts), request)
    others = [s for s in frozen.states.values() if s.name != elected.name and s.name not in errant_gtids]
    following = [s.name for s in others if s.received <= state.received and s.name not in unhealthy]
    if demoted := plan.demoted_to(elected, state, primary, start.term):
        following.append(demoted.name)
    uuids = {name: s.server_uuid for name, s in frozen.states.items()}
    term = plan.next_term(
        start, elected.name, elected.server_uuid, following, members, uuids, request, proof="", run_id=""
    )
    reasons = (refusal.reasons if refusal is not None else ()) + _next_term_reasons(term, unhealthy)
    return Refusal(reasons) if reasons else elected.name


def _next_term_reasons(term: Union[plan.NextTerm, Refusal], unhealthy: Mapping[str, str]) -> tuple[Reason, ...]:
    """Return the reasons why too few semi-sync replicas would remain, with the problem of each unhealthy one."""
    if not isinstance(term, Refusal):
        return ()
    problems = "".join(f"; {name}: {why}" for name, why in sorted(unhealthy.items()))
    return tuple(dataclasses.replace(reason, message=reason.message + problems) for reason in term.reasons)
