# SPDX-License-Identifier: BSD-2-Clause
"""What the manager does about servers that came back by themselves, without anybody asking. Pure.

A server that was replaced stands in the term row and does not count. Its own host brings it back: rewound where that
was needed, attached to the primary, compared. What is left is to register it, so that n is what it was. That is done
only for a member that nobody took out of service and that is to acknowledge by the configuration.

A primary that was restarted, and that nobody has replaced, is opened by its own host as soon as k acknowledgers are
attached. Where that has not been done a moment later, its host cannot, and the manager does it.

A receiver that has ended with an error is started again: what ended it may be over, and writes may wait for it. One
that somebody stopped is left alone, unless so few are left that nobody can write.

A replica whose semi-sync is set up as a primary's applies nothing: that is switched off.

A read replica that missed a change of primary is re-pointed, or stopped if it is ahead of the new primary.
"""

from __future__ import annotations

from typing import Mapping, Sequence

from ..server.state import OFF, Member, TermRow
from .sample import Sample
from .verdict import Answer

FIRST, LONGEST = 2.0, 120.0
"""Seconds until it is tried again after it was refused; doubled each time up to the longest."""


def returned(term: TermRow, answers: Mapping[str, Answer], members: Sequence[Member]) -> tuple[str, ...]:
    """The members that follow the primary, are not counted, and are meant to be; by name."""
    wanted = {member.name for member in members if member.acknowledges}
    by_uuid = {member.server_uuid: member for member in term.members}
    found = []
    for name, answer in answers.items():
        if not isinstance(answer, Sample) or name not in wanted or answer.server_uuid == term.primary_uuid:
            continue
        entry = by_uuid.get(answer.server_uuid)
        if entry is None or entry.acknowledges or entry.out or entry.read_replica:
            continue
        if answer.attached_to(term.primary_uuid) and not answer.writable and not answer.offline:
            found.append(name)
    return tuple(sorted(found))


STRAYED_AGAIN = 30.0
"""The longest pause between two checks of a read replica that cannot follow."""


def strayed(term: TermRow, answers: Mapping[str, Answer]) -> tuple[str, ...]:
    """The read replicas whose source is not the primary, or whose receiver has an error; by name."""
    in_service = {member.server_uuid for member in term.read_replicas if not member.out}
    return tuple(
        name
        for name, answer in sorted(answers.items())
        if isinstance(answer, Sample) and answer.server_uuid in in_service and answer.receiver
        if not answer.writable and not answer.attached_to(term.primary_uuid)
        if answer.source_uuid != term.primary_uuid or answer.error_number
    )


OPEN_AGAIN = 5.0
"""The longest pause between two attempts to open a primary: nobody can write meanwhile."""

HOST_FIRST = 1.0
"""Seconds for which a primary's own host has the first turn."""

PERSON_FIRST = 5.0
"""Seconds for which who stopped a receiver can start it again."""


def ended(term: TermRow, answers: Mapping[str, Answer]) -> tuple[str, ...]:
    """The acknowledgers whose receiver has given up by itself, with an error; by name. Who was stopped has none."""
    return tuple(answer.name for answer in _off(term, answers) if answer.error_number)


def stopped(term: TermRow, answers: Mapping[str, Answer]) -> tuple[str, ...]:
    """The acknowledgers whose receiver somebody stopped, while fewer than k others follow; by name."""
    if len(_following(term, answers)) >= term.k:
        return ()
    return tuple(answer.name for answer in _off(term, answers) if not answer.error_number)


def armed(term: TermRow, answers: Mapping[str, Answer]) -> tuple[str, ...]:
    """The replicas that wait for acknowledgements as if they were the primary, by name: their applier waits with every
    commit, for nobody follows them. A configuration file, or SET PERSIST, has switched that on."""
    known = {member.server_uuid for member in term.members}
    found = [answer for _name, answer in sorted(answers.items()) if isinstance(answer, Sample)]
    return tuple(
        a.name for a in found if a.server_uuid in known and a.waits_in_vain and a.attached_to(term.primary_uuid)
    )


def _off(term: TermRow, answers: Mapping[str, Answer]) -> list[Sample]:
    """The acknowledgers whose receiver does not run, by name."""
    counted = {member.server_uuid for member in term.acknowledgers}
    found = [answer for _name, answer in sorted(answers.items()) if isinstance(answer, Sample)]
    return [a for a in found if a.server_uuid in counted and a.receiver == OFF and not a.offline]


def may_open(term: TermRow, answers: Mapping[str, Answer]) -> bool:
    """Whether the primary could take writes again: it answers, closed, and k acknowledgers follow it."""
    found = [answer for answer in answers.values() if isinstance(answer, Sample)]
    closed = any(a.server_uuid == term.primary_uuid and not a.writable and not a.offline for a in found)
    return closed and 0 < term.k <= len(_following(term, answers))


def _following(term: TermRow, answers: Mapping[str, Answer]) -> set[str]:
    """The acknowledgers that follow the primary, and say so."""
    registered = {member.server_uuid for member in term.acknowledgers}
    return {
        answer.server_uuid
        for answer in answers.values()
        if isinstance(answer, Sample)
        and answer.server_uuid in registered
        and answer.replica_enabled
        and answer.attached_to(term.primary_uuid)
    }


def pause(refused: int, longest: float = LONGEST) -> float:
    """Seconds until the next attempt after so many that were refused."""
    return min(FIRST * 2.0 ** max(refused - 1, 0), longest)
