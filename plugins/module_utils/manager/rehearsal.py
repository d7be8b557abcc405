# SPDX-License-Identifier: BSD-2-Clause
"""The next failover, rehearsed: what would come of it, were the primary to die now. Pure.

The procedure's own deciders are asked, one after the other, about a cluster that is as it was observed but for its
primary: may it start, are enough held, who is elected, is it proven, who acknowledges next. So what is promised here is
what would be done, and what is refused here would be refused. Whatever they received counts as applied; that takes its
time, and an applier that cannot is said.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..failover import plan
from ..failover.plan import Request, Start
from ..gtid import GtidSet
from ..refusal import Reason, Refusal
from ..server.state import CONNECTING, OFF, ON, REFUSED, NoAnswer, Observation, ServerState, TermRow
from ..topology import durability, proof, testimony
from ..topology.diagnose import diagnose, errant
from .config import ClusterConfig
from .readiness import NO_SPACE
from .recover import Cause, request_for


@dataclasses.dataclass(frozen=True)
class Rehearsal:
    """``elected``: who would be promoted; empty when ``reasons`` say why nobody would be."""

    elected: str = ""
    reasons: tuple[Reason, ...] = ()
    plan: tuple[str, ...] = ()
    durability: tuple[str, ...] = ()


def without_primary(observation: Observation, primary: str, primary_uuid: str) -> Observation:
    """The same cluster, had its primary just died: nothing listens there, and the receivers have fallen from it."""
    answers: dict[str, Any] = {}
    for name, answer in observation.answers.items():
        receiver = getattr(answer, "receiver", None)
        if receiver is not None and receiver.source_uuid == primary_uuid and receiver.state == ON:
            answer = dataclasses.replace(answer, receiver=dataclasses.replace(receiver, state=CONNECTING))
        answers[name] = answer
    if primary in answers:
        answers[primary] = NoAnswer(primary, REFUSED, "as if it had died")
    return dataclasses.replace(observation, answers=answers)


def rehearse(config: ClusterConfig, observation: Observation, stuck: Optional[Mapping[str, str]] = None) -> Rehearsal:
    """What a failover of this cluster would come to.

    :param stuck: the members whose receivers receive nothing, though they seem attached, and why.
    """
    now = diagnose(observation, acknowledgement=config.acknowledgement)
    may_die = tuple(durability.sentences(now.durability)) if now.durability else ()
    primary = observation.by_uuid(now.primary_uuid)
    then = without_primary(observation, now.primary or "", now.primary_uuid)
    request = request_for(config, Cause())
    start = plan.may_start(request, then, diagnose(then, acknowledgement=config.acknowledgement))
    if isinstance(start, Refusal):
        return Rehearsal(reasons=start.reasons, durability=may_die)
    ill = {s.name: NO_SPACE for s in observation.states.values() if s.receiver is not None and s.receiver.no_space}
    ill = {name: why for name, why in {**(stuck or {}), **ill}.items() if name in then.states}
    decided = _promotion(config, request, start, _frozen(then, start.term, primary), ill)
    if isinstance(decided, Refusal):
        return Rehearsal(reasons=decided.reasons, durability=may_die)
    return Rehearsal(decided, plan=tuple(plan.sentences(start, then)), durability=may_die)


def _frozen(then: Observation, term: TermRow, primary: Optional[ServerState]) -> Observation:
    """Every receiver stopped that can be; all that was received applied, also the term row and the heartbeats."""

    def stopped(state: ServerState) -> ServerState:
        receiver = state.receiver
        if receiver is not None and not receiver.no_space:  # MySQL stops no receiver that waits for disk space
            receiver = dataclasses.replace(receiver, state=OFF)
        beats = primary.heartbeats if primary is not None else state.heartbeats
        return dataclasses.replace(
            state, receiver=receiver, executed=state.received, term=term if state.term else None, heartbeats=beats
        )

    answers = {name: stopped(a) if isinstance(a, ServerState) else a for name, a in then.answers.items()}
    return dataclasses.replace(then, answers=answers)


def _promotion(
    config: ClusterConfig, request: Request, start: Start, frozen: Observation, ill: Mapping[str, str]
) -> str | Refusal:
    """The name of who would be promoted.

    :param ill: who could not follow the elected server, and why.
    """
    too_few = plan.enough_held(start, frozen, request)
    if too_few is not None:
        return too_few
    held = plan.held(start, frozen)
    surplus = _errant(held, frozen, start)
    # Such a one applies nothing more, or writes nothing, until somebody mends it.
    broken = {
        s.name: f"its applier ended with error {s.applier.error_number}"
        for s in held
        if s.applier is not None and s.applier.error_number
    }
    unable = {**broken, **ill}
    elected = plan.elect(request, start, held, config.candidates, surplus, excluded=unable)
    if isinstance(elected, Refusal):
        return elected
    state = frozen.states[elected.name]
    heard = testimony.judge(start.term, state, held)
    facts = proof.gather(start.term, state, held, heard, at=frozen.wall)
    refusal = plan.may_promote(proof.prove(start.term, state, held, heard, facts), request)
    registered = [frozen.states[name] for name in start.acknowledgers]
    others = [s for s in registered if s.name != elected.name and not surplus.get(s.name)]
    following = [s.name for s in others if s.received <= state.received and s.name not in ill]
    uuids = {name: s.server_uuid for name, s in frozen.states.items()}
    term = plan.next_term(
        start, elected.name, elected.server_uuid, following, config.candidates, uuids, request, proof="", run_id=""
    )
    reasons = (refusal.reasons if refusal is not None else ()) + _without(term, ill)
    return Refusal(reasons) if reasons else elected.name


def _errant(held: Sequence[ServerState], frozen: Observation, start: Start) -> dict[str, GtidSet]:
    found = {s.name: errant(s, frozen, None, start.old_primary_uuid) for s in held}
    return {name: gtids for name, gtids in found.items() if gtids}


def _without(term: plan.NextTerm | Refusal, ill: Mapping[str, str]) -> tuple[Reason, ...]:
    """Why too few would acknowledge, with what ails those that do not."""
    if not isinstance(term, Refusal):
        return ()
    ailing = "".join(f"; {name}: {why}" for name, why in sorted(ill.items()))
    return tuple(dataclasses.replace(reason, message=reason.message + ailing) for reason in term.reasons)
