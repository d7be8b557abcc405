# SPDX-License-Identifier: BSD-2-Clause
"""Read what the advice for a semi-sync cluster rests on. Nothing is changed."""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any, Callable, Iterator, Mapping, Optional, Sequence, TypeVar

from ..clone.facts import read_progress
from ..errors import HaError
from ..failover.interrupted import InterruptedRuns
from ..files import journal
from ..refusal import Reason
from ..rejoin import errant, peers
from ..rejoin.verdict import Replica
from ..replication.facts import read_facts
from ..replication.situation import ServerFacts, Situation
from ..server import disk_full, locks
from ..server.session import Login, Session
from ..server.state import FAILED, Member, NoAnswer, Observation, ServerState, TermRow
from ..topology.diagnose import group_replication_refusals
from ..topology.observe import Members
from ..topology.schema_damage_queries import read_findings
from .incident import Context, Incident
from .plan import advise
from .steps import Advice

WITHIN = 2.0
_FACTS_WITHIN = 10.0
_ABOUT_INPUT = ("unknown_", "loss_accepted_by_nobody", "decided_by_nobody", "not_an_acknowledger")

T = TypeVar("T")


def ask(members: Sequence[Member], login: Login, context: Context) -> Advice:
    """Observe the cluster, and return the advice."""
    with contextlib.closing(Members(members, login, connect_within=WITHIN, witnesses=True)) as pool:
        observation = pool.observe(within=WITHIN)
        return Advice() if group_replication_refusals(observation) else advise(read(pool, observation, context))


@contextlib.contextmanager
def advising(advise_now: Callable[[], Advice]) -> Iterator[None]:
    """Give a refusal during a write outage the step that ends the outage. A planner knows only its own operation."""
    try:
        yield
    except HaError as error:
        if "reasons" in error.evidence and not error.code.startswith(_ABOUT_INPUT):
            advice = _or(Advice(), advise_now)
            error.next_step = advice.text if advice.is_outage else error.next_step
        raise


def read(pool: Members, observation: Observation, context: Context) -> Incident:
    """Add to an observation what the planners need. A member that fails those queries counts as unreachable."""
    if pool.add_former_sidecars(observation):
        observation = pool.observe(within=WITHIN)
    situation = _read_situation(pool, observation, context.user_prefix)
    seen, term = situation.observation, situation.term
    primary = seen.by_uuid(term.primary_uuid) if term else None
    servers = list(seen.database_servers)

    def on_each(names: Sequence[str], query: Callable[[Session], Any]) -> dict[str, Any]:
        answers = pool.on_each(names, query, within=WITHIN).items()
        return {name: answer for name, answer in answers if answer and not isinstance(answer, HaError)}

    busy = {name for name, state in seen.states.items() if state.host_report and state.host_report.rejoining}
    cloning = [name for name, facts in situation.facts.items() if facts.cloning]
    # A server that rejoins holds its own lock.
    locked = on_each(sorted({*servers} - busy), lambda each: locks.is_held(each, context.cluster, within=WITHIN))
    full = on_each(
        [primary.name] if primary else [], lambda each: disk_full.binlog_waits_for_space(each, within=WITHIN)
    )
    incident = Incident(
        context,
        situation,
        keepers=pool.keeper_reports(seen, within=WITHIN),
        schema_damage=read_findings(pool, seen, within=WITHIN),
        is_locked=bool(locked) and not cloning,
        is_disk_full=bool(full),
        may_be_acknowledged=_read_risks(pool, seen, term, primary) if term and primary else {},
        clones=on_each(cloning, _describe_clone),
    )
    return _or(incident, lambda: _with_journal(incident)) if context.journal_directory else incident


def _or(default: T, query: Callable[[], T]) -> T:
    try:
        return query()
    except HaError:
        return default


def _read_situation(pool: Members, observation: Observation, prefix: str) -> Situation:
    def query(session: Session) -> ServerFacts:
        return read_facts(session, prefix, within=_FACTS_WITHIN, tables=False)

    facts, answers = {}, dict(observation.answers)
    for name, found in pool.on_each(list(observation.states), query, within=_FACTS_WITHIN).items():
        if isinstance(found, ServerFacts):
            facts[name] = found
        else:
            answers[name] = NoAnswer(name, FAILED, found.message if found else f"{name}: its queries time out")
    return Situation(dataclasses.replace(observation, answers=answers), facts)


def _describe_clone(session: Session) -> str:
    clone = read_progress(session, within=WITHIN)
    return clone.source + (f", {100 * clone.data // clone.estimate} %" if clone.estimate else "")


def _read_risks(
    pool: Members, observation: Observation, term: TermRow, primary: ServerState
) -> Mapping[str, Sequence[Reason]]:
    """Return, as a rejoin would, why clients may have received OK for each server's errant transactions."""
    found = Replica(term, primary)

    def risks(state: ServerState) -> Sequence[Reason]:
        try:
            gtids = errant.find(state, peers.successor(pool, found, state.server_uuid, within=WITHIN))
            return errant.find_acknowledgement_risks(gtids, state, pool, found) if gtids.gtids else ()
        except HaError as error:
            return (Reason(error.code, error.message),)

    return {name: risks(state) for name, state in observation.database_servers.items() if state is not primary}


def _with_journal(incident: Incident) -> Incident:
    directory, cluster = incident.context.journal_directory, incident.context.cluster
    forced: Optional[Mapping[str, Any]] = journal.Journal(directory, cluster, "").of_previous_run(journal.FORCED)
    return dataclasses.replace(incident, forced=forced, is_interrupted=bool(InterruptedRuns(directory).of(cluster)))
