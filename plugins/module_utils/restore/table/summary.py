# SPDX-License-Identifier: BSD-2-Clause
"""Format the result of a table recovery, and the possible next steps, for the operator. Pure."""

from __future__ import annotations

from typing import Mapping, Sequence

from ...binlog.statement_names import TableName
from ...refusal import Reason
from ..object_names import argument
from .checkpoints import DIFFERENT, ONLY_LIVE, ONLY_RESTORED, CompareCheckpoint
from .definition import Definition, differences, quote_table
from .names import StagingNames
from .policy import MERGE, SWAP

_WIDTH = 9


def format_comparison(
    named: TableName, staging: StagingNames, moment: str, found: CompareCheckpoint, *, live: bool
) -> list[str]:
    """Summarize the comparison."""
    name = f"{named.schema}.{named.table}"
    lines = [
        f"{name}{f' as it was at {moment}' if moment else ''} is on the primary: {named.schema}.{staging.restored}"
    ]
    if not live:
        return [*lines, f"{_rows(found.restored)}. {name} itself no longer exists."]
    if not found.by_rows:
        lines.append(f"{_rows(found.restored)} in the restored table, {found.live} in the live table.")
        return [*lines, "The rows cannot be matched without a common key."]
    for number, what, kind in (
        (found.only_restored, "only in the restored table", ONLY_RESTORED),
        (found.only_live, "only in the live table", ONLY_LIVE),
        (found.different, "different", DIFFERENT),
    ):
        lines.append(f"{_rows(number)} {what}{_examples(number, found.examples.get(kind, []))}")
    return [*lines, f"{_rows(found.same)} identical"]


def _rows(number: int) -> str:
    return f"{number:>{_WIDTH}} row{'' if number == 1 else 's'}"


def _examples(number: int, examples: Sequence[str]) -> str:
    if not examples:
        return ""
    return f": {'; '.join(examples)}{' ...' if number > len(examples) else ''}"


def next_steps(
    named: TableName,
    staging: StagingNames,
    found: CompareCheckpoint,
    against: Mapping[str, Sequence[Reason]],
    *,
    live: bool,
) -> list[str]:
    """List the available actions. ``against``: for each action, the reasons why it would be refused now."""
    offers = {
        MERGE: f"inserts the {_rows(found.only_restored).strip()} missing from the live table, and changes no others",
        SWAP: f"makes the restored table live, and keeps the current table as {staging.before}",
        "export": "writes the restored table to an SQL file on the backup host",
        "discard": "drops the restored table",
    }
    if not live:
        offers[SWAP] = f"renames the restored table to {named.schema}.{named.table}"
    table = argument("mysql_ha_restore_table", [named])
    lines = [f"Next step: run the same playbook with {table} and one of:"]
    for action, effect in offers.items():
        if not against.get(action) and (action != MERGE or found.only_restored):
            lines.append(f"  -e mysql_ha_recover_action={action:<7}  {effect}")
    # If the live table was dropped, there is no need to explain why a merge is refused.
    for action in offers if live else (SWAP,):
        lines += [f"Cannot {action}: {reason.message}. {reason.next_step}" for reason in against.get(action, ())]
    return lines


def format_dropped_objects(what: Sequence[str]) -> list[str]:
    """Warn about triggers and foreign keys that the table had at the restore point and has since lost."""
    if not what:
        return []
    return [
        f"Dropped or changed since the restore point, and not restored by a merge or a swap: {', '.join(what)}."
        " The restored copy has their definitions."
    ]


def format_inexact(staged: Definition, original: Definition) -> list[str]:
    """Warn if the server did not recreate the definition exactly, or the staging table was altered."""
    found = differences(staged, original, ("primary", "copy"))
    if not found:
        return []
    return [
        f"Before a swap, check {quote_table(staged.named)}, which differs from the restored copy: {'; '.join(found)}"
    ]


def format_other_restores(named: TableName, tables: Sequence[str]) -> list[str]:
    """Report restored tables from other restore points, which were left in place."""
    return [
        f"{named.schema}.{name} is from a different point in time than the copy on the backup host, and was kept. To"
        " act on it, remove the copy (playbook point_in_time with mysql_ha_restore_state=absent)."
        for name in tables
    ]


def format_merge(named: TableName, number: int, left: int, children: Sequence[TableName] = ()) -> list[str]:
    """Summarize a merge. ``left``: rows that are still missing; ``children``: tables that reference this one."""
    lines = [f"{_rows(number).strip()} inserted into {named.schema}.{named.table}."]
    if left:
        lines.append(
            f"{_rows(left).strip()} could not be inserted: another row now has the same unique key, or the parent row"
            " is still missing."
        )
    if number and children:
        names = ", ".join(f"{each.schema}.{each.table}" for each in children)
        lines.append(f"ON DELETE actions on {names} were not undone. Recover these tables from the same point in time.")
    return lines


def format_swap(
    named: TableName, staging: StagingNames, renamed: Sequence[str], *, changed: bool, aside: bool
) -> list[str]:
    """Summarize a swap. ``renamed``: renamed triggers and constraints; ``aside``: the previous table was kept."""
    name = f"{named.schema}.{named.table}"
    if not aside:
        return [
            f"{name} {'was restored' if changed else 'exists, and there is no restored table to swap in'}.",
            *renamed,
        ]
    before = f"{named.schema}.{staging.before}"
    return [
        f"{name} is {'now' if changed else 'already'} the restored table. The previous table is {before}.",
        *renamed,
        f"When it is no longer needed: DROP TABLE {quote_table(TableName(named.schema, staging.before))}",
    ]
