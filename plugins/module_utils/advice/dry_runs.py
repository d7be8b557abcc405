# SPDX-License-Identifier: BSD-2-Clause
"""Ask the planner of a playbook whether it would be refused now. Pure.

Each function builds the planner's input as its playbook does. It returns the step, or the planner's refusal.
"""

from __future__ import annotations

import dataclasses
import functools
import math
from typing import Mapping, Optional, Sequence, Union

from ..failover import dry_run, election
from ..failover import plan as failover_plan
from ..failover.plan import EMERGENCY, PLANNED, Request
from ..gtid import EMPTY, GtidSet
from ..refusal import Reason, Refusal
from ..rejoin.verdict import PeerTimeouts, Unknown, judge_peers
from ..replication import continue_alone, forced, member, predict
from ..replication.plan import Decide, next_step
from ..replication.situation import DesiredState
from ..replication.steps import Step as PlannedStep
from ..server.state import ServerState, TermRow
from ..topology.diagnose import diagnose
from . import steps
from .incident import Incident
from .steps import YOUR_NAME, Step, listed, sentence

Answer = Union[Step, Refusal]
Variables = Mapping[str, str]
LOWER_K = "Commits then wait for fewer replicas, until site restores k."
_OPERATOR = "an operator"


def fail_over(
    incident: Incident, why: str, *, replace: str = "", lower_k: bool = False, unproven: bool = False, to: str = ""
) -> Answer:
    """Ask the failover's planners. ``to``: a replica that is promoted although the inventory excludes it."""
    seen = incident.situation.observation
    request = Request(
        EMERGENCY,
        primary=to or Request.primary,
        replace_primary=replace,
        lower_k=failover_plan.TO_REMAINING if lower_k else incident.context.lower_k,
        accept_data_loss=_OPERATOR if unproven else "",
    )
    primary = seen.by_uuid(seen.term.primary_uuid) if seen.term else None
    found = dry_run.predict(request, seen, seen.members, primary, incident.context.stuck)
    if isinstance(found, Refusal) and not (set(found.codes) == {dry_run.UNOBSERVED} and _hides_heartbeat(incident)):
        return found
    if refusal := seen.term and failover_plan.check_not_superseded(seen.term, incident.forced):
        return refusal
    variables = {
        "mysql_ha_primary": to,
        "mysql_ha_replace_primary": replace,
        "mysql_ha_lower_k": failover_plan.TO_REMAINING if lower_k else "",
        "mysql_ha_accept_data_loss": YOUR_NAME if unproven else "",
    }
    costs = (
        "Zero loss cannot be proven: the last acknowledged transactions may be lost." if unproven else "",
        LOWER_K if lower_k else "",
        f"The inventory excludes {to} from promotion." if to else "",
    )
    given = {name: value for name, value in variables.items() if value}
    return Step(steps.FAILOVER, why, "Fail over.", variables=given, cost=" ".join(filter(None, costs)))


def _hides_heartbeat(incident: Incident) -> bool:
    """Return whether the last heartbeat may be in a relay log or a failover journal, where only a run finds it."""
    seen = incident.situation.observation
    names = failover_plan.registered_names(seen.term, seen) if seen.term else {}
    servers = [seen.states[name] for name in names]
    return incident.is_interrupted or not any(
        not state.witness and all(other.received <= state.executed for other in servers) for state in servers
    )


def switch_over(incident: Incident, why: str) -> Answer:
    seen, request = incident.situation.observation, Request(PLANNED)
    diagnosis = diagnose(seen)
    start = failover_plan.check_preconditions(request, seen, diagnosis)
    target = start if isinstance(start, Refusal) else election.choose_switchover_target(request, start, seen, diagnosis)
    return target if isinstance(target, Refusal) else Step(steps.SWITCHOVER, why, "Switch over.")


def converge(incident: Incident, desired: DesiredState) -> Union[tuple[Sequence[PlannedStep], Variables], Refusal]:
    """Return the steps of convergence, and the variables that it needs.

    If the inventory asks for more than the remaining members can give, the recorded k stays in force.
    """
    planned, end, _after = predict.plan(incident.situation, desired)
    if not isinstance(end, Refusal):
        return planned, {}
    term = incident.situation.term
    modest = dataclasses.replace(desired, k=min(desired.k, max(term.k if term else 1, 1)), survive=DesiredState.survive)
    if modest == desired:
        return end
    planned, end, _after = predict.plan(incident.situation, modest)
    variables = {"mysql_ha_wait_for_replica_count": str(modest.k), "mysql_ha_survive": ",".join(modest.survive)}
    return end if isinstance(end, Refusal) else (planned, variables)


def rebuild(
    incident: Incident, names: Sequence[str], why: str, *, cost: str = "", unproven: bool = False, k: int = 0
) -> Answer:
    desired, chosen = incident.desired, frozenset(names)
    desired = dataclasses.replace(
        desired,
        k=k or desired.k,
        expendable=chosen,
        rebuild=chosen,
        untouched=desired.names - chosen,
        accepted_by=_OPERATOR if unproven else "",
    )
    found = converge(incident, desired)
    # The playbook restarts a primary whose commits are blocked.
    if isinstance(found, Refusal) and found.codes != ("primary_must_restart",):
        return found
    variables = {} if isinstance(found, Refusal) else dict(found[1])
    variables.update({"mysql_ha_wait_for_replica_count": str(k)} if k else {})
    variables.update({"mysql_ha_accept_data_loss": YOUR_NAME} if unproven else {})
    return rebuild_step(names, why, variables, cost)


def rebuild_step(names: Sequence[str], why: str, variables: Variables, cost: str = "") -> Step:
    variables = {"mysql_ha_rebuild": ",".join(names), **variables}
    return Step(steps.REBUILD, why, f"Replace the data of {listed(names)} with a clone.", tuple(names), variables, cost)


def rebuild_from_survivor(incident: Incident, lost_disks: Reason) -> Answer:
    """Answer the refusal ``quorum_disks_lost``."""
    cost = f"Acknowledged transactions that {lost_disks.evidence['survivor']} lacks are lost."
    return rebuild(incident, lost_disks.evidence["members"], sentence(lost_disks.message), cost=cost, unproven=True)


def rejoin(incident: Incident, term: TermRow, state: ServerState, why: str, given_up: GtidSet = EMPTY) -> Answer:
    seen, name = incident.situation.observation, state.name
    peers = dataclasses.replace(seen, answers={n: answer for n, answer in seen.answers.items() if n != name})
    found = judge_peers(state.server_uuid, peers, waited=math.inf, timeouts=PeerTimeouts())
    if isinstance(found, Unknown):
        return Refusal((found.reason,))
    counted = {m.name for m in term.members if m in term.acknowledgers or m.server_uuid == term.primary_uuid}
    desired = dataclasses.replace(
        incident.desired,
        k=max(term.k, 1),
        survive=DesiredState.survive,
        expendable=frozenset({name}),
        given_up=given_up,
        untouched=frozenset(m.name for m in term.members) - counted - {name},
    )
    return _refusal(incident, desired, next_step) or rejoin_step(name, why, given_up)


def rejoin_step(name: str, why: str, gtids: GtidSet) -> Step:
    """Return the step that rejoins a server. It needs consent if it gives up transactions."""
    variables = {"mysql_ha_returning": name, **({"mysql_ha_given_up": str(gtids)} if gtids else {})}
    if not gtids:
        return Step(steps.REJOIN, why, f"Rejoin {name}.", (name,), variables)
    instruction = "Review the rows with the data's owners (docs/archives.md), then give them up."
    return Step(steps.REJOIN, why, instruction, (name,), variables, "Clients may have received OK for them.")


def can_operate(incident: Incident, request: member.Request) -> bool:
    return _refusal(incident, incident.desired, functools.partial(member.next_step, request)) is None


def continue_in(incident: Incident, city: str, why: str) -> Answer:
    decide = functools.partial(continue_alone.next_step, city, _OPERATOR)
    variables = {"mysql_ha_continue_in": city, "mysql_ha_decided_by": YOUR_NAME}
    cost = f"If another city takes writes too, or {city} is lost meanwhile, acknowledged transactions are lost."
    step = Step(steps.CONTINUE_ALONE, why, f"Continue in {city} alone.", variables=variables, cost=cost)
    return _refusal(incident, incident.desired, decide) or step


def force(
    incident: Incident, candidates: Sequence[str], why: str, *, city: str = "", is_primary: bool = False
) -> Answer:
    """Promote the standby city or the last server."""
    order = forced.Order(_OPERATOR, tuple(candidates), city, known_term=(incident.forced or {}).get("term", 0))
    if refusal := _refusal(incident, incident.desired, functools.partial(forced.next_step, order)):
        return refusal
    decided = {"mysql_ha_decided_by": YOUR_NAME}
    if city:
        cost = "The last acknowledged transactions are lost; --check shows the last one that survives."
        variables = {"mysql_ha_to_city": city, **decided}
        return Step(steps.PROMOTE_STANDBY, why, f"Promote the standby city {city}.", variables=variables, cost=cost)
    cost = "RPO 0 is suspended until a replica has caught up."
    cost = cost if is_primary else f"It may lack acknowledged transactions; --check shows its last one. {cost}"
    variables = {"mysql_ha_survivor": candidates[0], **decided}
    return Step(steps.LAST_SERVER, why, f"Let {candidates[0]} take writes alone.", tuple(candidates), variables, cost)


def _refusal(incident: Incident, desired: DesiredState, decide: Decide) -> Optional[Refusal]:
    end = predict.plan(incident.situation, desired, decide)[1]
    return end if isinstance(end, Refusal) else None
