# SPDX-License-Identifier: BSD-2-Clause
"""Advice on replication beside a reachable primary: convergence, or whatever removes its refusal. Pure."""

from __future__ import annotations

import itertools
from typing import Iterator, Mapping, Optional, Sequence

from ..gtid import EMPTY, GtidSet
from ..mysql_errors import ER
from ..refusal import Reason, Refusal
from ..replication import member, refusals
from ..replication import steps as planned
from ..server.applier_errors import RELAY_LOG_UNREADABLE, describe_failure
from ..server.state import CONNECTING, PENDING, WITNESS, HostReport, ServerState, TermRow, database_servers
from ..topology.diagnose import LOSSLESS, Diagnosis
from ..units import format_duration
from . import dry_runs, steps
from .incident import Incident
from .steps import CONVERGE, DEPLOY, FIX, WAIT, Step, listed, sentence

REJOINS_WITHIN = 30.0
"""Seconds after which a rejoin service that neither clones nor compares is no longer waited for."""
_RECONNECTS_WITHIN = 10
"""Seconds after the primary's start for which a receiver's error may predate that start."""
_WAITS = (planned.WaitConnected, planned.WaitReceived, planned.WaitVerified)

_NEED_REJOIN = ("errant_transactions", "proof_withdrawn", "rewound_and_different", "has_to_be_cloned")
_NEED_RESTART = ("fenced_not_read_only", "commits_wait", "primary_offline", "several_writable", "writable_stranger")
_NEED_DEPLOYMENT = ("replication_account_missing", "semi_sync_missing")
_NEED_MEMBERS = ("too_few_acknowledgers", "quorum_not_reached", "primary_in_doubt", "primary_lacks_transactions")
"""The refusals that end when a member returns, or with a failover."""
_OVERWRITES = "That overwrites the rows in which it differs from the primary; save what you need first."


def activity(incident: Incident) -> dict[str, str]:
    """Return what each member's own services are doing, or why they have given up, as a clause about the member."""
    states = incident.situation.observation.states.values()
    return {state.name: clause for state in states if (clause := _activity(incident, state)[0])}


def _activity(incident: Incident, state: ServerState) -> tuple[str, bool]:
    """Return the clause, and whether that is worth waiting for."""
    report, term = state.host_report or HostReport(), incident.situation.term
    primary = incident.situation.observation.by_uuid(term.primary_uuid) if term else None
    if state.name in incident.clones:
        return f"is being cloned from {incident.clones[state.name]}", True
    if not report.rejoining:
        return report.gave_up and f"has stopped rejoining by itself: {report.gave_up.rstrip('.')}", False
    lasted = format_duration(report.rejoining_for, coarse=True)
    is_pending = primary and incident.situation.facts_of(primary.name).returns.get(state.server_uuid) == PENDING
    if primary and is_pending and state.follows(primary.server_uuid):
        return f"has been rejoining for {lasted}, and is being compared with the primary", True
    is_promising = state is not primary and report.rejoining_for < REJOINS_WITHIN
    return f"has been rejoining for {lasted}: {report.rejoining.rstrip('.')}", is_promising


class Replicas:
    """The rules for one incident. ``refusal``: that of convergence, if any."""

    def __init__(self, incident: Incident, diagnosis: Diagnosis, term: TermRow, primary: ServerState) -> None:
        self._incident, self._diagnosis, self._term, self._primary = incident, diagnosis, term, primary
        self._situation, self._states = incident.situation, incident.situation.observation.states
        activities = {name: _activity(incident, state) for name, state in self._states.items()}
        self._busy = {name: clause for name, (clause, is_promising) in activities.items() if is_promising}
        self._converged = dry_runs.converge(incident, incident.desired)
        self.refusal = self._converged if isinstance(self._converged, Refusal) else None

    def steps(self) -> Iterator[Step]:
        for name, doing in self._busy.items():
            yield Step(WAIT, f"{name} {doing}.", "Wait for that to end.", (name,))
        if isinstance(self._converged, Refusal):
            reasons = [each for each in self._converged.reasons if each.evidence.get("member") not in self._busy]
            yield from self._remedies(reasons)
        else:
            yield from self._convergence(*self._converged)
        yield from self._unfit()
        yield from self._not_receiving()
        yield from self._without_sidecar()

    # --- convergence -------------------------------------------------------------------------------------------------
    def _convergence(self, plan: Sequence[planned.Step], variables: Mapping[str, str]) -> Iterator[Step]:
        possible = itertools.takewhile(lambda step: not self._waits_in_vain(step), plan)
        changes = [step for step in possible if not (isinstance(step, _WAITS) or self._only_describes(step))]
        if not changes or any(step.name in self._busy for step in plan):
            return
        if self._diagnosis.verdict != LOSSLESS or any(map(self._changes_quorum, changes)):
            why = sentence("; ".join(self._diagnosis.reasons) or "The membership record lacks a member, or a higher k")
            yield Step(CONVERGE, why, f"Converge replication: {changes[0].sentence}.", variables=variables)

    def _only_describes(self, step: planned.Step) -> bool:
        """Return whether a new record would differ only in members that do not acknowledge, which repairs nothing."""
        if not isinstance(step, planned.WriteTerm) or planned.NEW_DESCRIPTION not in step.sentence:
            return False
        return set(step.row.acknowledgers) == set(self._term.acknowledgers)

    def _changes_quorum(self, step: planned.Step) -> bool:
        if isinstance(step, planned.WriteTerm):
            return (step.row.n, step.row.k) != (self._term.n, self._term.k)
        return isinstance(step, planned.Clone)

    def _waits_in_vain(self, step: planned.Step) -> bool:
        state = self._states[step.name]
        if isinstance(step, planned.WaitConnected):
            return self.cannot_connect(state)
        return isinstance(step, _WAITS) and bool(state.receiver and state.receiver.no_space)

    def cannot_connect(self, state: ServerState) -> bool:
        """Return whether its receiver keeps failing to reach the primary."""
        receiver, primary = state.receiver, self._primary
        if receiver is None or receiver.state != CONNECTING or primary.fenced or primary.uptime < _RECONNECTS_WITHIN:
            return False
        source = self._situation.observation.member(primary.name)
        is_source = source.listens_at(receiver.source_host, receiver.source_port)
        return is_source and receiver.error_number not in (0, *ER.RECEIVER_LOGIN_REFUSED)

    def _not_receiving(self) -> Iterator[Step]:
        for state in self._in_service():
            receiver, name = state.receiver, state.name
            if receiver and (receiver.no_space or state.full_sidecar):
                yield Step(FIX, f"The disk of {name} is full.", f"Free space on {name}. It resumes by itself.", (name,))
            elif receiver and self.cannot_connect(state):
                why = sentence(f"{name} cannot replicate from {self._primary.name}: {receiver.error}")
                yield Step(FIX, why, "Fix that. It keeps trying.", (name,))
            elif receiver and receiver.state == CONNECTING and self.refusal is None:
                yield Step(WAIT, f"{name} is connecting to {self._primary.name}.", "Wait for that to end.", (name,))

    def _without_sidecar(self) -> Iterator[Step]:
        """A reinstalled server that a failover has registered acknowledges from its own relay log."""
        if self._term.acknowledgement != WITNESS or self.refusal or self._busy:
            return
        own = {m.server_uuid for m in database_servers(self._term.acknowledgers) if not m.sidecar_port}
        if names := tuple(state.name for state in self._in_service() if state.server_uuid in own):
            yield Step(DEPLOY, f"{listed(names)} acknowledges without a sidecar witness.", "Deploy it again.", names)

    def _in_service(self) -> Iterator[ServerState]:
        out = self._term.out_of_service
        return (s for s in self._states.values() if s is not self._primary and s.server_uuid not in out)

    # --- refusals ----------------------------------------------------------------------------------------------------
    def _remedies(self, reasons: Sequence[Reason]) -> Iterator[Step]:
        to_clone: dict[str, tuple[str, str]] = {}
        for reason in reasons:
            name, why = str(reason.evidence.get("member", "")), sentence(reason.message)
            if step := self._remedy(reason, name, why):
                yield step
            elif (cost := self._cost_of_clone(reason, name)) is not None:
                to_clone[name] = (self._without_rows(reason, name) or why, cost)
            elif self._needs_operator(reason):
                yield steps.by_hand(reason)
        yield from self._rebuilds(to_clone)

    def _needs_operator(self, reason: Reason) -> bool:
        """A healthy cluster needs no convergence, whatever that would say of the inventory."""
        is_about_a_member = reason.code in _NEED_MEMBERS or reason.code.startswith("connect_")
        return not is_about_a_member and self._diagnosis.verdict != LOSSLESS

    def _remedy(self, reason: Reason, name: str, why: str) -> Optional[Step]:
        evidence, incident = reason.evidence, self._incident
        answer: Optional[dry_runs.Answer] = None
        if reason.code in _NEED_RESTART:
            strangers = [each for each in evidence.get("writable", ()) if each != self._primary.name]
            answer = steps.restart(strangers or [name or self._primary.name], why)
        elif reason.code == "applier_broken" and evidence["errno"] == RELAY_LOG_UNREADABLE:
            answer = steps.restart([name], f"A relay log of {name} is unreadable.")
        elif reason.code in _NEED_DEPLOYMENT:
            answer = Step(DEPLOY, why, "Deploy the servers again.", tuple(self._situation.observation.database_servers))
        elif reason.code in _NEED_REJOIN and name in self._states:
            answer = self._rejoin(reason, self._states[name], why)
        elif reason.code == "primary_must_restart":
            answer = dry_runs.rebuild(incident, evidence["members"], why)
        elif reason.code == "quorum_disks_lost":
            answer = dry_runs.rebuild_from_survivor(incident, reason)
        return answer if isinstance(answer, Step) else None

    def _rejoin(self, reason: Reason, state: ServerState, why: str) -> Optional[dry_runs.Answer]:
        if state.host_report and state.host_report.rejoining:
            # The playbook would meet the same obstacle.
            doing = _activity(self._incident, state)[0]
            return Step(FIX, f"{why} {state.name} {doing}.", "Fix that. It keeps trying.", (state.name,))
        errant, lost = refusals.errant(self._situation, state, self._primary), EMPTY
        if errant and not errant & state.stored:
            return None  # only its sidecar has them
        if reason.code == "proof_withdrawn":
            lost = errant | GtidSet.parse(reason.evidence["gtids"])
        elif risks := self._incident.may_be_acknowledged.get(state.name):
            lost, why = errant, f"{why} {sentence(risks[0].message[0].upper() + risks[0].message[1:])}"
        return dry_runs.rejoin(self._incident, self._term, state, why, lost)

    def _cost_of_clone(self, reason: Reason, name: str) -> Optional[str]:
        """Return what a clone would cost that removes this refusal; None if it removes none."""
        if reason.code in ("purged_transactions_needed", "rewound_and_different", "has_to_be_cloned"):
            return ""
        if reason.code == "applier_broken":
            return "" if self._states[name].fitness.damage else _OVERWRITES
        if reason.code == "errant_transactions" and GtidSet.parse(reason.evidence["gtids"]) & self._states[name].stored:
            is_risky = self._incident.may_be_acknowledged.get(name)
            return "Clients may have received OK for them; archive them first (docs/archives.md)." if is_risky else ""
        return _OVERWRITES if reason.code == "data_without_transactions" else None

    def _without_rows(self, reason: Reason, name: str) -> str:
        """Describe an applier's error without the values that MySQL quotes."""
        if reason.code != "applier_broken":
            return ""
        failure = describe_failure(reason.evidence["error"]) or f"its relay log (error {reason.evidence['errno']})"
        return f"{name} cannot apply {failure}."

    # --- clones ------------------------------------------------------------------------------------------------------
    def _unfit(self) -> Iterator[Step]:
        rebuilt = [s for s in self._states.values() if self._term.is_out_for_rebuild(s.server_uuid)]
        for state in (s for s in rebuilt if not s.fitness.objection and s.name not in self._busy):
            request = member.Request(member.BRING_BACK, state.name)
            if dry_runs.can_operate(self._incident, request):
                yield dry_runs.rejoin_step(state.name, f"{state.name} was rebuilt, and is still out of service.", EMPTY)
        unfit = [s for s in (*self._in_service(), *rebuilt) if s.fitness.objection and s.name not in self._busy]
        yield from self._rebuilds(
            {s.name: (f"{s.name}: {s.fitness.objection}.", _OVERWRITES if s.fitness.differs else "") for s in unfit}
        )

    def _rebuilds(self, to_clone: Mapping[str, tuple[str, str]]) -> Iterator[Step]:
        """Yield the clone of the members that lose nothing by it, and then of all. The values are why, and the cost."""
        lossless = tuple(name for name, (_why, cost) in to_clone.items() if not cost)
        for names in filter(None, dict.fromkeys((lossless, tuple(to_clone)))):
            whys, costs = zip(*(to_clone[name] for name in names))
            cost = " ".join(filter(None, dict.fromkeys(costs)))
            answer = dry_runs.rebuild(self._incident, names, " ".join(whys), cost=cost)
            if isinstance(answer, Refusal) and answer.codes == ("too_few_acknowledgers",) and self._term.k > 1:
                cost = f"{cost} {dry_runs.LOWER_K}".strip()
                lowered = dry_runs.rebuild(self._incident, names, " ".join(whys), cost=cost, k=self._term.k - 1)
                answer = lowered if isinstance(lowered, Step) else answer
            if isinstance(answer, Step):
                yield answer
            elif len(names) == len(to_clone):
                reason = answer.reasons[0]
                why = f"{' '.join(whys)} A clone of {listed(names)} would be refused: {sentence(reason.message)}"
                again = dry_runs.rebuild_step(names, why, {}).command
                yield Step(FIX, why, f"{reason.next_step} The command is: {again}", names)
