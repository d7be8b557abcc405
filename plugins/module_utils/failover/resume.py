# SPDX-License-Identifier: BSD-2-Clause
"""Taking up a run that was interrupted: forward if its promotion had begun, back if not.

What can no longer be seen on the servers stands in its journal.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..gtid import GtidSet
from ..journal import TESTIMONY, Unfinished
from ..refusal import Reason, Refusal
from ..server.state import Member, Observation, ServerState, TermRow
from ..topology import diagnose as verdicts
from ..topology import proof as proofs
from ..topology.diagnose import Diagnosis
from . import emergency, plan, switchover
from .current_run import Carried, Run
from .plan import EMERGENCY, PLANNED, Elected, Start
from .report import Report


def take_up(run: Run, unfinished: Unfinished, observation: Observation, diagnosis: Diagnosis) -> Optional[Report]:
    """Bring an interrupted run to an end.

    The locks that this takes are kept: were they let go, another run could come between what that one left and
    what this one goes on with.

    :returns: the report, when that fulfils this run; None when this run starts from a clean state.
    """
    carried = unfinished.last(TESTIMONY)
    if carried:
        _carry(run, carried)
    promote = unfinished.last("promote")
    if promote:
        elected = Elected(
            promote["elected"], promote["elected_uuid"], GtidSet.parse(promote["received"]), ("from the journal",)
        )
        begun = _Begun(unfinished, promote, _start_from_record(promote["start"]), elected)
        return _go_forward(run, begun, observation, diagnosis)
    _go_back(run, unfinished, observation, diagnosis)
    return None


def remember(run: Run, start: Start) -> None:
    """Take over what the last run was told, if that was about the same primary, which is still to be replaced."""
    told = run.journal.testimony()
    about = (start.term.revision, start.old_primary_uuid)
    if told is not None and (told["revision"], told["old_primary_uuid"]) == about:
        _carry(run, told)


def _carry(run: Run, record: Mapping[str, Any]) -> None:
    """Take over what an earlier run heard of the old primary; this run may be interrupted as well."""
    run.carried = Carried(
        proofs.testimony_from_result(record["testimony"]),
        GtidSet.parse(record["received"]),
        record["revision"],
        record["old_primary_uuid"],
    )
    run.journal.write(TESTIMONY, **_values(record))


def _values(record: Mapping[str, Any]) -> dict[str, Any]:
    """A record without what the journal itself adds to it."""
    return {k: v for k, v in record.items() if k not in ("what", "at")}


def _lock_answering(run: Run, names: Sequence[str], observation: Observation) -> None:
    """Every one of these that answers: a run of another host that holds any of them is not disturbed."""
    answering = sorted(name for name in names if name in observation.states)
    if answering:
        run.effects.lock(answering, len(answering), run.request.lock_wait)


def _start_from_record(record: Mapping[str, Any]) -> Start:
    values: dict[str, Any] = dict(record)
    term = dict(values["term"])
    term["members"] = tuple(Member(**m) for m in term["members"])
    values["term"] = TermRow(**term)
    values["acknowledgers"] = tuple(values["acknowledgers"])
    values["needs_silence"] = tuple(values["needs_silence"])
    return Start(**values)


# --- back -----------------------------------------------------------------------------------------------------------
def _go_back(run: Run, unfinished: Unfinished, observation: Observation, diagnosis: Diagnosis) -> None:
    """Nobody was promoted: the old primary takes writes again, or this run goes on with what is frozen."""
    switch = unfinished.last("switch")
    if switch:
        start = _start_from_record(switch["start"])
        _lock_answering(run, start.acknowledgers, observation)
        old = observation.states.get(start.old_primary)
        if old and diagnosis.term and diagnosis.term.revision == start.term.revision:
            ahead = [s for n, s in observation.states.items() if n in switch["ahead"]]
            switchover.undo_interrupted(run, start, old, ahead)
    else:
        _lock_answering(run, unfinished.stopped_receivers(), observation)
        stopped = [n for n in unfinished.stopped_receivers() if n in observation.states]
        if _primary_answers(diagnosis):
            errors = run.effects.start_receivers(stopped)
            run.report.notes += [f"{n}: {e.message}" for n, e in errors.items() if e]
        else:
            # They stay frozen for this run to go on with; if it is refused, they run again.
            run.frozen = stopped
    run.journal.close_other(unfinished, "undone")
    run.report.notes.append(f"run {unfinished.run_id} had been interrupted before it promoted anything: undone")


def _primary_answers(diagnosis: Diagnosis) -> bool:
    name = diagnosis.primary or ""
    return name in diagnosis.servers and diagnosis.servers[name].verdict in (
        verdicts.PRIMARY,
        verdicts.PRIMARY_READ_ONLY,
    )


# --- forward --------------------------------------------------------------------------------------------------------
@dataclasses.dataclass(frozen=True)
class _Begun:
    """A promotion that an interrupted run had begun; ``record``: what its journal says of it."""

    run: Unfinished
    record: Mapping[str, Any]
    start: Start
    elected: Elected


def _go_forward(run: Run, begun: _Begun, observation: Observation, diagnosis: Diagnosis) -> Optional[Report]:
    """The journal says whom to promote and on what proof. No second candidate while that one may have acted."""
    start, elected = begun.start, begun.elected
    run.report.old_primary, run.report.old_primary_uuid = start.old_primary, start.old_primary_uuid
    run.report.zero_loss, run.report.proof = begun.record["zero_loss"], dict(begun.record["proof"])
    run.report.accepted_by = begun.record["accepted_by"]
    state = observation.states.get(elected.name)
    if state is not None and state.server_uuid != elected.server_uuid:
        state = None
    term = diagnosis.term
    if term and term.revision > start.term.revision:
        its_own = term.primary_uuid == elected.server_uuid and term.revision == start.term.revision + 1
        if its_own and state is not None and state.writable:
            return _attach_rest(run, begun, observation, state, term)
        run.journal.close_other(begun.run, f"term {term.term} is in force")
        return None
    _lock_answering(run, start.acknowledgers, observation)
    if state is None or not _still_holds(run, begun, observation, state):
        _begin_again(run, begun, observation)
        return None
    return _go_on(run, begun, observation, state)


def _attach_rest(run: Run, begun: _Begun, observation: Observation, primary: ServerState, term: TermRow) -> Report:
    """The promotion itself was done: members of the new term that do not follow it yet do so now."""
    _lock_answering(run, begun.start.acknowledgers, observation)
    run.report.state_primary(primary.name, term)
    uuids = {m.server_uuid for m in term.acknowledgers}
    astray = [
        s
        for s in observation.states.values()
        if s.server_uuid in uuids and not s.follows(primary.server_uuid) and not s.writable
    ]
    run.disarm(astray)
    if astray:
        run.effects.follow(astray, run.member(primary.name), acknowledge=True)
    run.report.changed = True
    run.report.promoted_at = term.written_at
    report = run.verify(primary.name, term)
    run.journal.close_other(begun.run, "finished by a later run")
    return report


def _still_holds(run: Run, begun: _Begun, observation: Observation, state: ServerState) -> bool:
    """Whether an interrupted promotion may simply go on.

    Planned: the old primary answers, takes no writes, and has nothing that the elected server lacks. Emergency: the
    elected server takes writes already, so it has left its source and its followers are made. When the replication
    alone was cut, the old primary may take writes as well, as long as it still cannot acknowledge them.

    :raises Refused: it takes writes, and so does the old primary, or somebody received more of that one.
    """
    start, elected = begun.start, begun.elected
    old = observation.states.get(start.old_primary)
    if start.mode == PLANNED and not state.writable:
        return old is not None and not old.writable and old.executed <= state.received
    if not state.writable:
        return False
    fenced = plan.still_fenced(start, elected, observation)
    beyond = {
        s.name: str(surplus)
        for s in observation.states.values()
        # What a fenced primary alone has was never acknowledged: it waited when it was closed, or died.
        if not (fenced and s.server_uuid == start.old_primary_uuid)
        and not plan.is_read_replica(run.member(s.name), start.term)
        and (surplus := (s.received - state.received).of([start.old_primary_uuid]))
    }
    if beyond or (old is not None and old.writable and not (fenced and start.cut)):
        reason = Reason(
            "topology_several_writable",
            f"{elected.name} takes writes without a term, and {start.old_primary} went on meanwhile",
            {"beyond": beyond, "journal": run.journal.path},
            "Compare both servers by hand; restart mysqld on the one that is to give way.",
        )
        run.refuse(Refusal((reason,)))
    return True


def _begin_again(run: Run, begun: _Begun, observation: Observation) -> None:
    """What was proven then need not be so now: receivers may run again, the old primary may have worked on.

    So begin again with a freeze. It fences the elected server, too, whose followers are acknowledgers of the old term.
    Only what the old primary testified is kept, for those who heard it may have forgotten it.
    """
    start, name = begun.start, begun.elected.name
    _carry(
        run,
        {
            "testimony": begun.record["proof"]["testimony"],
            "received": begun.record["received"],
            "revision": start.term.revision,
            "old_primary_uuid": start.old_primary_uuid,
        },
    )
    old = observation.states.get(start.old_primary)
    if start.mode == PLANNED and old is not None:
        ahead = [s for n, s in observation.states.items() if n in start.acknowledgers]
        switchover.undo_interrupted(run, start, old, ahead)
    run.frozen = [n for n in start.acknowledgers if n in observation.states and start.mode == EMERGENCY]
    run.journal.close_other(begun.run, f"{name} had not begun to serve")
    run.report.notes.append(f"run {begun.run.run_id} had begun to promote {name}; begin again")


def _go_on(run: Run, begun: _Begun, observation: Observation, state: ServerState) -> Report:
    """All that comes after the journal's ``promote`` record once more, as in an emergency: by now the old primary of a
    switchover is a server like any other that is to follow."""
    start, elected = begun.start, begun.elected
    followers = [
        s
        for s in observation.states.values()
        if s.name != elected.name
        and s.received <= elected.received | state.received
        and not s.writable
        and (s.name in start.acknowledgers or (start.mode == PLANNED and s.name == start.old_primary))
    ]
    run.disarm(followers)
    following = [s.name for s in followers]
    decision = run.next_term(start, elected, following, observation.states, begun.record["zero_loss"])
    if isinstance(decision, Refusal):
        run.refuse(decision)
    run.journal.write("promote", **_values(begun.record))
    run.journal.close_other(begun.run, f"taken up by {run.journal.run_id}")
    run.report.notes.append(f"took up run {begun.run.run_id}, which had begun to promote {elected.name}")
    return emergency.finish(run, start, elected, decision, state, followers)
