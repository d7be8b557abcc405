# SPDX-License-Identifier: BSD-2-Clause
"""The part of read replicas in a failover: none until the new primary serves, then they are re-pointed.

The proof rests on the registered acknowledgers alone, so a read replica that is not asked is like one that does not
answer. Nothing that goes wrong with one fails the run.
"""

from __future__ import annotations

import dataclasses
from typing import Mapping, Optional, Protocol, Sequence

from ..errors import HaError
from ..server.state import OFF, Member, Observation, ServerState, TermRow
from ..topology.lineage import rejoin_command
from .plan import is_read_replica
from .report import Report

FOLLOWS, AHEAD, STOPPED, UNREACHABLE, FAILED = "follows", "ahead", "stopped", "unreachable", "failed"
"""What became of a read replica, in ``Report.read_replicas``."""

_LATER = "a manager or the playbook lossless.mysql_ha.site re-points it later"


class Effects(Protocol):
    """Those of the verbs of ``effects.LiveEffects`` that this needs."""

    def observe(self, names: Optional[Sequence[str]] = None) -> Observation: ...
    def keep_locks(self) -> None: ...

    def follow_unless_ahead(
        self, states: Sequence[ServerState], target: Member, primary: ServerState
    ) -> dict[str, Optional[HaError]]: ...


def observe_without(effects: Effects, members: Sequence[Member], named: str) -> Observation:
    """Observe all members but the read replicas, so that a hung one costs no time and a live one raises no objection.

    The term row decides: a member that is configured as a read replica and still registered is asked in a second round.

    :param named: a member that is asked in any case.
    """
    if all(m.acknowledges for m in members):
        seen = effects.observe()
    else:
        seen = effects.observe([m.name for m in members if m.acknowledges or m.name == named])
    while True:
        term = seen.term
        needed = [m for m in members if m.name == named or term is None or not is_read_replica(m, term)]
        missing = [m.name for m in needed if m.name not in seen.answers]
        if not missing:
            # One that alone holds the newest row stays: the row must not get lost with it.
            kept = _only(seen, needed)
            return kept if kept.term == term else _only(seen, [m for m in members if m.name in seen.answers])
        seen = dataclasses.replace(seen, answers={**seen.answers, **effects.observe(missing).answers})


def _only(seen: Observation, members: Sequence[Member]) -> Observation:
    return dataclasses.replace(seen, members=tuple(members), answers={m.name: seen.answers[m.name] for m in members})


def in_service(members: Sequence[Member], row: TermRow) -> list[str]:
    """The read replicas of this term that are not out of service."""
    out = {m.name for m in row.members if m.out}
    return [m.name for m in members if is_read_replica(m, row) and m.name not in out]


def repoint(effects: Effects, names: Sequence[str], seen: Observation, primary: str, report: Report) -> list[str]:
    """Re-point these read replicas, and report what became of each.

    :returns: the names of those that were acted on.
    """
    own = seen.states[primary]
    astray = []
    for name in names:
        state = seen.states.get(name)
        if state is None:
            _note(report, name, UNREACHABLE, f"does not answer: {_LATER}")
        elif state.applier is None or state.applier.state == OFF:
            # Starting it could replay the very mistake for which an operator stopped a delayed replica.
            _note(report, name, STOPPED, "has no running applier and was not re-pointed")
        elif state.follows(own.server_uuid):
            report.read_replicas[name] = FOLLOWS
        else:
            astray.append(state)
    if not astray:
        return []
    outcome: Mapping[str, Optional[HaError]]
    try:
        effects.keep_locks()
        outcome = effects.follow_unless_ahead(astray, seen.member(primary), own)
    except HaError as failure:
        outcome = {state.name: failure for state in astray}
    for name, error in outcome.items():
        if error is None:
            report.read_replicas[name] = FOLLOWS
        elif error.code == "errant_transactions":
            report.errant[name] = str(error.evidence["gtids"])
            why = f"is ahead of {primary} by {report.errant[name]} and was stopped. Run: {rejoin_command(name)}"
            _note(report, name, AHEAD, why)
        else:
            _note(report, name, FAILED, f"was not re-pointed ({error.message}): {_LATER}")
    return list(outcome)


def _note(report: Report, name: str, outcome: str, sentence: str) -> None:
    report.read_replicas[name] = outcome
    report.notes.append(f"read replica {name} {sentence}")
