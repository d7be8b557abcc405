# SPDX-License-Identifier: BSD-2-Clause
"""Read replicas in a failover: ignored until the new primary is serving, then re-pointed.

The zero-loss proof rests on the registered semi-sync replicas alone, so skipping a read replica is the same as finding
it unreachable. No problem with a read replica fails the run.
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
"""The outcomes for a read replica in ``Report.read_replicas``."""

_LATER = "the manager or the playbook lossless.mysql_ha.site re-points it later"


class Effects(Protocol):
    """The operations of ``effects.LiveEffects`` that this module uses."""

    def observe(self, names: Optional[Sequence[str]] = None) -> Observation: ...
    def keep_locks(self) -> None: ...

    def repoint_unless_ahead(
        self, states: Sequence[ServerState], target: Member, primary: ServerState
    ) -> dict[str, Optional[HaError]]: ...


def observe_without_read_replicas(effects: Effects, members: Sequence[Member], named: str) -> Observation:
    """Poll all members except the read replicas, so that a hung one causes no delay and a live one no refusal.

    The membership record decides: a member that is configured as a read replica but still registered as a semi-sync
    replica is polled in a second round.

    :param named: a member that is always polled.
    """
    if all(m.acknowledges for m in members):
        observation = effects.observe()
    else:
        observation = effects.observe([m.name for m in members if m.acknowledges or m.name == named])
    while True:
        term = observation.term
        needed = [m for m in members if m.name == named or term is None or not is_read_replica(m, term)]
        missing = [m.name for m in needed if m.name not in observation.answers]
        if not missing:
            # Keep a read replica if it alone has the newest membership record, so that the record is not dropped.
            kept = _only(observation, needed)
            return (
                kept if kept.term == term else _only(observation, [m for m in members if m.name in observation.answers])
            )
        observation = dataclasses.replace(
            observation, answers={**observation.answers, **effects.observe(missing).answers}
        )


def _only(observation: Observation, members: Sequence[Member]) -> Observation:
    return dataclasses.replace(
        observation, members=tuple(members), answers={m.name: observation.answers[m.name] for m in members}
    )


def in_service(members: Sequence[Member], row: TermRow) -> list[str]:
    """Return the read replicas in the membership record that are not out of service."""
    out = {m.name for m in row.members if m.out}
    return [m.name for m in members if is_read_replica(m, row) and m.name not in out]


def repoint(
    effects: Effects, names: Sequence[str], observation: Observation, primary: str, report: Report
) -> list[str]:
    """Re-point these read replicas, and report the outcome for each.

    :returns: the names of the replicas that were acted on.
    """
    primary_state = observation.states[primary]
    to_repoint = []
    for name in names:
        state = observation.states.get(name)
        if state is None:
            _note(report, name, UNREACHABLE, f"is unreachable: {_LATER}")
        elif state.applier is None or state.applier.state == OFF:
            # Starting the applier could replay the very mistake for which an operator stopped a delayed replica.
            _note(report, name, STOPPED, "has no running applier and was not re-pointed")
        elif state.follows(primary_state.server_uuid):
            report.read_replicas[name] = FOLLOWS
        else:
            to_repoint.append(state)
    if not to_repoint:
        return []
    outcome: Mapping[str, Optional[HaError]]
    try:
        effects.keep_locks()
        outcome = effects.repoint_unless_ahead(to_repoint, observation.member(primary), primary_state)
    except HaError as failure:
        outcome = {state.name: failure for state in to_repoint}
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
