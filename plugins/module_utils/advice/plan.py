# SPDX-License-Identifier: BSD-2-Clause
"""The one function that turns an observation of a semi-sync cluster into the next step. Pure.

The rules only propose steps, in the order of preference: what loses nothing comes first, and then what needs consent,
the cheapest first. The planner that would run a step decides whether it is advised (``dry_runs.py``).
"""

from __future__ import annotations

import dataclasses
import itertools
import shlex
from typing import Iterable, Iterator, Optional

from ..failover.plan import registered_names
from ..gtid import GtidSet
from ..refusal import Refusal
from ..replication import member, refusals
from ..replication.forced import rank
from ..server.applier_errors import RELAY_LOG_UNREADABLE, failed_gtid
from ..server.keeper_report import findings, missing
from ..server.state import MIGRATION_CHANNEL, ON, ServerState, TermRow, database_servers
from ..topology import diagnose as verdicts
from ..topology import withdrawal
from ..topology.semi_sync_report import FRESH_WITHIN
from . import dry_runs, hosts, replicas, steps
from .dry_runs import Answer
from .incident import Incident, Stall
from .steps import CONVERGE, DEPLOY, FIX, START, WAIT, Advice, Step, listed, sentence


def advise(incident: Incident) -> Advice:
    """Return what to do next."""
    seen, context = incident.situation.observation, incident.context
    activity = replicas.activity(incident)
    if incident.is_locked:
        return Advice((Step(WAIT, "A run holds the cluster lock.", "Wait for that to end."),), activity=activity)
    if seen.term is None or incident.schema_damage:
        return Advice(steps.in_order(_without_record(incident)), activity=activity)
    rules = _Rules(incident, seen.term)
    found = rules.advice()
    if found.is_outage and found.steps[0].action in (START, DEPLOY) and not context.lost >= seen.silent.keys():
        without = dataclasses.replace(context, lost=context.lost | seen.silent.keys())
        other = _Rules(dataclasses.replace(incident, context=without), seen.term).advice()
        ways = (step for step in (*other.steps[:1], other.otherwise) if step and step.command)
        found = dataclasses.replace(found, otherwise=next(ways, None))
    return dataclasses.replace(found, activity=activity)


def _without_record(incident: Incident) -> Iterator[Step]:
    seen, lost = incident.situation.observation, incident.context.lost
    if incident.schema_damage:
        why = sentence("; ".join(incident.schema_damage))
        yield Step(CONVERGE, why, "Let a running import finish, then repair the schema.")
    elif any(MIGRATION_CHANNEL in state.channels for state in seen.states.values()):
        yield Step(FIX, "A migration awaits its cutover.", "See docs/migrate-in.md.")
    elif not seen.silent:
        yield Step(FIX, "No server has a membership record.", "Deploy the cluster with the playbook site.")
    elif not seen.states and all(answer.alive for answer in seen.silent.values()):
        # This host's own password or CA is the likelier cause.
        yield Step(FIX, sentence("; ".join(answer.message for answer in seen.silent.values())), seen.next_step)
    else:
        yield from hosts.for_silent(seen.silent.values(), lost, {m.name for m in seen.members if m.witness})
        yield from hosts.for_lost(lost & seen.silent.keys()) if seen.states else [hosts.for_nothing_left()]


def _first(answers: Iterable[Answer]) -> Optional[Step]:
    return next((answer for answer in answers if isinstance(answer, Step)), None)


class _Rules:
    def __init__(self, incident: Incident, term: TermRow) -> None:
        self._incident, self._term = incident, term
        self._seen, self._lost = incident.situation.observation, incident.context.lost
        self._diagnosis = verdicts.diagnose(self._seen)
        self._name = self._diagnosis.primary or ""

    def advice(self) -> Advice:
        primary = self._seen.by_uuid(self._term.primary_uuid)
        if duplicates := tuple(self._duplicates()):
            return Advice(duplicates)
        if primary is None:
            return self._without_primary()
        of_replicas = replicas.Replicas(self._incident, self._diagnosis, self._term, primary)
        if not primary.writable or primary.fenced or self._lacks_acknowledgements(primary):
            return self._without_commits(primary, of_replicas)
        usual = [*self._hosts(), *self._stopped_keepers(primary), *of_replicas.steps()]
        usual += [*self._of_data(primary), *self._for_operator()]
        if self._diagnosis.verdict == verdicts.ASYNCHRONOUS:
            usual.sort(key=lambda step: step.action != CONVERGE)
        stall = self._incident.context.stall or self._stall(primary)
        return self._stalled(stall, steps.in_order(usual)) if stall else Advice(steps.in_order(usual))

    def _duplicates(self) -> Iterator[Step]:
        """Yield the fix for copied data directories. No planner can count such servers."""
        for reason in refusals.check_identities(self._incident.situation, self._incident.desired):
            entry = self._term.entry(reason.evidence["value"])
            copies = tuple(name for name in reason.evidence["members"] if entry and name != entry.name)
            if entry and self._seen.by_uuid(self._term.primary_uuid):
                fix = f"On {listed(copies)}, delete auto.cnf in the data directory, and restart mysqld."
                yield Step(FIX, f"{reason.message}, which is that of {entry.name}.", fix, copies)

    # --- hosts and their services ------------------------------------------------------------------------------------
    def _silent(self) -> list[str]:
        term = self._term
        out = {m.name for m in term.members if m.out and not term.is_out_for_rebuild(m.server_uuid)}
        return [name for name in self._seen.silent if name not in out]

    def _hosts(self) -> Iterator[Step]:
        silent = (self._seen.silent[name] for name in self._silent())
        yield from hosts.for_silent(silent, self._lost, {m.name for m in self._seen.members if m.witness})
        states = [s for s in self._seen.states.values() if s.name not in self._lost]
        if names := [s.name for s in states if s.silent_sidecar]:
            yield steps.start(names, steps.WITNESS, f"The sidecar witness of {listed(names)} does not answer.")
        yield from self._start_keepers(missing(self._incident.keepers))

    def _stopped_keepers(self, primary: ServerState) -> Iterator[Step]:
        """If no keeper reports at all, heartbeats that have ended show that there are some."""
        reports = self._incident.keepers
        has_ended = any(beat.sequence > 1 for beat in primary.heartbeats) and not self._has_heartbeat(primary)
        if has_ended and all(report is None for report in reports.values()):
            yield from self._start_keepers(reports)

    def _start_keepers(self, stopped: Iterable[str]) -> Iterator[Step]:
        if names := [name for name in stopped if name not in self._lost]:
            yield steps.start(names, steps.KEEPER, f"The keeper of {listed(names)} is not running.")

    def _for_operator(self) -> Iterator[Step]:
        yield from hosts.for_lost(self._lost.intersection(self._silent()))
        if not self._term.k:
            instruction = "Bring back or add a replica in the primary's city. Semi-sync resumes once it has caught up."
            yield Step(FIX, "RPO 0 is suspended.", instruction)

    def _of_data(self, primary: ServerState) -> Iterator[Step]:
        facts = self._incident.situation.facts.values()
        for each in withdrawal.merge(each for known in facts for each in known.withdrawals):
            if not (each.given_up or self._seen.by_uuid(each.server_uuid)):
                why = f"The failover from {each.member} lost {each.gtids}, and that server is gone."
                yield dry_runs.rejoin_step(each.member, why, GtidSet.parse(each.gtids))
        if primary.fitness.damage:
            why = f"{primary.name}: {primary.fitness.objection}."
            yield _first([dry_runs.switch_over(self._incident, why)]) or Step(FIX, why, self._without_successor())

    def _without_successor(self) -> str:
        """Return what to do about a damaged primary that no replica in service can replace."""
        for entry in (each for each in database_servers(self._term.members) if each.out):
            state, request = self._seen.by_uuid(entry.server_uuid), member.Request(member.BRING_BACK, entry.name)
            is_candidate = state and not state.fitness.objection and not self._seen.member(state.name).never_promote
            if is_candidate and dry_runs.can_operate(self._incident, request):
                command = shlex.join(["mysql-ha", "member", "bring-back", self._incident.context.cluster, entry.name])
                return f"{entry.name} could take over, but is out of service. Run: {command}"
        return "No intact replica can take over now. See docs/damage.md#if-no-copy-is-intact."

    # --- a primary that has its replicas -----------------------------------------------------------------------------
    def _has_heartbeat(self, primary: ServerState) -> bool:
        beats = (beat for beat in primary.heartbeats if beat.server_uuid == primary.server_uuid)
        return any(primary.clock - beat.written_at <= FRESH_WITHIN for beat in beats)

    def _lacks_acknowledgements(self, primary: ServerState) -> bool:
        semi = primary.semi_sync
        states = (self._seen.states[name] for name in registered_names(self._term, self._seen))
        acknowledging = [
            s for s in states if verdicts.is_acknowledging(s, primary) and s.receiver and not s.receiver.no_space
        ]
        is_blocked = semi.clients < semi.wait_count or (semi.wait_sessions and not self._has_heartbeat(primary))
        return bool(semi.source_enabled and is_blocked and len(acknowledging) < semi.wait_count)

    def _stall(self, primary: ServerState) -> Optional[Stall]:
        """Return the stall that a single observation shows. The manager knows more."""
        keepers = self._incident.keepers
        if self._incident.is_disk_full:
            return Stall(f"The disk of {primary.name} is full")
        if self._diagnosis.verdict == verdicts.ASYNCHRONOUS or not any(each is not None for each in keepers.values()):
            return None
        if outages := findings(keepers, primary.name)[0]:
            return Stall("; ".join(outages), commits=True)
        if self._has_heartbeat(primary):
            return None
        fix = f"To see what they wait for, run mysql-ha status, or SHOW PROCESSLIST on {primary.name}."
        return Stall(f"Commits on {primary.name} do not complete", fix)

    def _stalled(self, stall: Stall, usual: tuple[Step, ...]) -> Advice:
        why, is_outage = sentence(stall.cause), stall.is_total
        if keeper := [step for step in usual if step.unit == steps.KEEPER and self._name in step.members]:
            return Advice(tuple(keeper), is_outage=is_outage)
        moves = [dry_runs.switch_over(self._incident, why)] if stall.commits else []
        moves += [dry_runs.fail_over(self._incident, why, replace=self._name)] if is_outage else []
        move = _first(moves)
        if stall.is_progressing:
            return Advice((Step(WAIT, why, "Wait for it to finish."),), move, is_outage)
        if stall.fix and self._name not in self._lost:
            return Advice((Step(FIX, why, stall.fix), *usual), move, is_outage)
        if move:
            return Advice((move,), is_outage=is_outage)
        # Only a step that commits nothing can bring back a replica that could take over.
        starts = [step for step in usual if step.action == START]
        refusal = next(each for each in reversed(moves) if isinstance(each, Refusal))
        fix = f"Fix that on {self._name}. No replica can take over: {sentence(refusal.reasons[0].message)}"
        return Advice((*starts, Step(FIX, why, fix)), is_outage=is_outage)

    # --- a write outage ----------------------------------------------------------------------------------------------
    def _without_commits(self, primary: ServerState, of_replicas: replicas.Replicas) -> Advice:
        """Advise on a primary that is reachable, but closed or without enough replicas."""
        why = sentence("; ".join(self._diagnosis.reasons) or f"{primary.name} has too few semi-sync replicas")
        usual = steps.in_order([*self._hosts(), *of_replicas.steps()])
        quorum = {primary.name, *(m.name for m in self._term.acknowledgers)}
        # Whatever convergence refuses is in the way, on any member.
        helping = [
            step
            for step in usual
            if not step.members or quorum.intersection(step.members) or (of_replicas.refusal and step.action != START)
        ]
        if automatic := [step for step in helping if step.is_automatic]:
            return Advice(tuple(automatic), is_outage=True)
        if step := _first([dry_runs.fail_over(self._incident, why, replace=primary.name)]):
            return Advice((step,), is_outage=True)
        forced = _first(self._with_consent(why, primary.name, primary))
        return self._last_resort(helping, forced, of_replicas.refusal, why)

    def _without_primary(self) -> Advice:
        silent = self._seen.silent.get(self._name)
        why = sentence(silent.message if silent else f"{self._name} is no longer the server that was the primary")
        receiving = [s.name for s in self._seen.states.values() if self._receives_from_primary(s)]
        stall = self._incident.context.stall
        replace = self._name if receiving or (silent and silent.alive) else ""
        failover = dry_runs.fail_over(self._incident, why, replace=replace)
        if len(set(receiving) & registered_names(self._term, self._seen).keys()) >= max(self._term.k, 1) and not stall:
            fix = f"{listed(receiving)} still replicate from it. {silent.next_step if silent else ''}".strip()
            return Advice((Step(FIX, why, fix),), _first([failover]))
        if isinstance(failover, Step):
            return Advice(self._around_failover(failover), is_outage=True)
        usual = steps.in_order([*self._hosts(), *self._of_survivors()])
        if automatic := [step for step in usual if step.is_automatic]:
            return Advice(tuple(automatic), is_outage=True)
        return self._last_resort(list(usual), _first(self._with_consent(why, replace)), failover, why)

    def _around_failover(self, failover: Step) -> tuple[Step, ...]:
        """Fail over first, unless the new primary needs a replica whose sidecar witness is down."""
        rest = steps.in_order(self._hosts())
        states = [self._seen.states[name] for name in registered_names(self._term, self._seen)]
        down = {each.name for each in states if each.silent_sidecar}
        if len(states) - len(down) > self._term.k:
            return (failover, *rest)
        first = [step for step in rest if step.unit == steps.WITNESS and down.intersection(step.members)]
        return (*first, failover, *(step for step in rest if step not in first))

    def _receives_from_primary(self, state: ServerState) -> bool:
        """Return whether it has just heard from the primary. A receiver stays connected to a lost host for a while."""
        receiver = state.receiver
        if receiver is None or receiver.state != ON or receiver.source_uuid != self._term.primary_uuid:
            return False
        return state.clock - max(receiver.last_heartbeat_at, receiver.last_queued_at) < FRESH_WITHIN

    def _of_survivors(self) -> Iterator[Step]:
        """Yield what keeps the remaining members from a failover."""
        found = dry_runs.converge(self._incident, self._incident.desired)
        for reason in found.reasons if isinstance(found, Refusal) else ():
            why = sentence(reason.message)
            if reason.code == "several_writable":
                yield steps.restart(reason.evidence["writable"], why)
            elif reason.code.startswith("duplicate_"):
                yield steps.by_hand(reason)
        for name in registered_names(self._term, self._seen):
            receiver, errors = self._seen.states[name].receiver, self._seen.states[name].applier
            if receiver and receiver.no_space:
                yield Step(FIX, f"The disk of {name} is full.", f"Free space on {name}.", (name,))
            elif errors and errors.error_number == RELAY_LOG_UNREADABLE:
                yield steps.restart([name], f"A relay log of {name} is unreadable.")

    def _with_consent(self, why: str, replace: str, primary: Optional[ServerState] = None) -> Iterator[Answer]:
        """Yield the ways to a writable primary that may lose data, the cheapest first."""
        incident, term = self._incident, self._term
        if primary:
            yield dry_runs.continue_in(incident, self._seen.member(primary.name).city, why)
            yield dry_runs.force(incident, [primary.name], why, is_primary=True)
        else:
            yield from self._skip(why, replace)
        targets = ("", *(m.name for m in self._seen.members if m.never_promote and m.name in self._seen.states))
        for unproven, lower_k, to in itertools.product((False, True), (False, True), targets):
            if unproven or lower_k or to:
                yield dry_runs.fail_over(incident, why, replace=replace, lower_k=lower_k, unproven=unproven, to=to)
        found = dry_runs.converge(incident, incident.desired)
        if isinstance(found, Refusal) and found.codes == ("quorum_disks_lost",):
            yield dry_runs.rebuild_from_survivor(incident, found.reasons[0])
        servers = sorted(self._seen.database_servers.values(), key=lambda s: rank(s, incident.situation, term))[::-1]
        standbys = database_servers(term.standbys)
        if standbys and all(term.entry(s.server_uuid) in standbys for s in servers):
            yield dry_runs.force(incident, [m.name for m in standbys], why, city=standbys[0].city)
        yield from (dry_runs.force(incident, [state.name], why) for state in servers)

    def _skip(self, why: str, replace: str) -> Iterator[Step]:
        """Yield the failover that skips the transaction at which every candidate has stopped."""
        answer = dry_runs.fail_over(self._incident, why, replace=replace)
        if not isinstance(answer, Refusal) or answer.codes != ("no_able_candidate",):
            return
        errors = (self._incident.situation.facts_of(name).applier_error for name in self._seen.states)
        if gtid := next(filter(None, map(failed_gtid, errors)), ""):
            variables = {"mysql_ha_skip_transaction": gtid, "mysql_ha_accept_data_loss": steps.YOUR_NAME}
            variables.update({"mysql_ha_replace_primary": replace} if replace else {})
            instruction = f"No replica can apply {gtid}. Archive and skip it, and fail over."
            cost = "The changes of that transaction are lost, unless it can be applied row by row."
            yield Step(steps.FAILOVER, why, instruction, variables=variables, cost=cost)

    def _last_resort(self, known: list[Step], forced: Optional[Step], refusal: Optional[Refusal], why: str) -> Advice:
        """Return what an operator can fix by hand, or else the step that needs consent."""
        if known:
            return Advice(tuple(known), None if known[0].command else forced, True)
        if forced:
            return Advice((forced,), is_outage=True)
        step = steps.by_hand(refusal.reasons[0]) if refusal else Step(FIX, why, "Bring back the semi-sync replicas.")
        return Advice((step,), is_outage=True)
