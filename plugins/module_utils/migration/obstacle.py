# SPDX-License-Identifier: BSD-2-Clause
"""Obstacles to a migration, and their report. Pure."""

from __future__ import annotations

import dataclasses
from typing import Collection, Iterator, Sequence

from ..errors import HaError
from ..refusal import Reason, Refusal

UNACCEPTED = "migration_changes_behaviour"
UNCHECKED = "migration_unchecked"


@dataclasses.dataclass(frozen=True)
class Obstacle:
    """A problem that prevents a migration, and how to fix it.

    :param statements: the SQL statements that remove the obstacle when run on the source.
    :param name: the name by which an operator can accept it. An obstacle with a name blocks only the cutover; one
        without blocks the copy too.
    """

    problem: str
    fix: str
    statements: Sequence[str] = ()
    name: str = ""
    code: str = ""

    @property
    def reason(self) -> Reason:
        code = self.code or (UNACCEPTED if self.name else "migration_source_unfit")
        return Reason(code, self.problem, {"statements": list(self.statements), "accept": self.name}, self.fix)


def remaining(obstacles: Sequence[Obstacle], accepted: Collection[str]) -> list[Obstacle]:
    return [each for each in obstacles if not (each.name and each.name in accepted)]


def format_report(obstacles: Sequence[Obstacle], accepted: Collection[str]) -> Iterator[str]:
    """Yield the lines of the report."""
    left = remaining(obstacles, accepted)
    for each in sorted(left, key=lambda one: bool(one.name)):
        yield f"{'Before the cutover' if each.name else 'Before the copy'}: {each.problem}."
        yield f"  {each.fix}" + (f" Or add {each.name} to mysql_ha_migration_accept." if each.name else "")
        yield from (f"    {statement};" for statement in each.statements)
    yield from (f"Accepted: {each.problem}." for each in obstacles if each not in left)
    if not left:
        yield "No obstacle was found."


def refusal(obstacles: Sequence[Obstacle], accepted: Collection[str]) -> HaError:
    """Return the error for the remaining obstacles. Its evidence has the whole report."""
    left = sorted(remaining(obstacles, accepted), key=lambda one: bool(one.name))
    error = Refusal.of(each.reason for each in left).as_error()
    error.evidence["obstacles"] = list(format_report(obstacles, accepted))
    error.next_step = "Fix or accept what the report lists, and run the playbook again."
    return error
