# SPDX-License-Identifier: BSD-2-Clause
"""Find the reasons to refuse a swap or a merge that would lose or corrupt data. Pure."""

from __future__ import annotations

from typing import Iterator, Mapping, Optional

from ...binlog.statement_names import TableName
from ...refusal import Reason
from ...rows.layout import Layout
from ...sql_text import tokens_of
from .definition import COLUMN, Facts, TableSnapshot, differences, quote_table

SWAP, MERGE = "swap", "merge"
_MAX_LISTED = 8


def swap_refusals(live: Optional[Facts], restored: Facts, orphans: Mapping[TableName, int]) -> tuple[Reason, ...]:
    """Return the reasons to refuse a swap.

    :param live: None if the live table was dropped.
    :param orphans: for each parent table, the number of restored rows whose parent row no longer exists.
    """
    return tuple(_swap_refusals(live, restored, orphans))


def _swap_refusals(live: Optional[Facts], restored: Facts, orphans: Mapping[TableName, int]) -> Iterator[Reason]:
    if live is not None:
        other = differences(live.definition, restored.definition)
        if other:
            yield Reason(
                "recover_definition_changed",
                f"{_name(live.named)} was altered after the restore point: {'; '.join(other[:_MAX_LISTED])}",
                {"differences": list(other)},
                f"Use ALTER TABLE {quote_table(restored.named)} to make the definitions match and swap again,"
                " or merge.",
            )
        if live.children:
            children = ", ".join(map(_name, live.children))
            yield Reason(
                "recover_table_referenced",
                f"foreign keys of {children} reference {_name(live.named)}, and would keep referencing the old table",
                {"children": [_name(each) for each in live.children]},
                "Merge instead, or recover these tables too (mysql_ha_restore_table=a.b,a.c), or drop these foreign"
                " keys, swap, and add them again.",
            )
    yield from orphan_refusals(restored, orphans)


def merge_refusals(
    live: Optional[Facts], restored: Facts, orphans: Mapping[TableName, int], *, fire_triggers: bool
) -> tuple[Reason, ...]:
    """Return the reasons to refuse a merge. ``fire_triggers``: the operator allows INSERT triggers to fire."""
    return tuple(_merge_refusals(live, restored, orphans, fire_triggers))


def _merge_refusals(
    live: Optional[Facts], restored: Facts, orphans: Mapping[TableName, int], fire_triggers: bool
) -> Iterator[Reason]:
    if live is None:
        yield Reason(
            "recover_table_gone", "there is no live table to merge into", {}, "Swap to make the restored table live."
        )
        return
    if not same_key(live.layout, restored.layout):
        yield Reason(
            "recover_no_key",
            f"cannot identify the rows missing from {_name(live.named)}: the tables have no common key",
            {"live": list(live.layout.key), "restored": list(restored.layout.key)},
            "Swap or export instead.",
        )
    wrong = incompatible_columns(live, restored)
    if wrong:
        yield Reason(
            "recover_definition_changed",
            f"the restored rows no longer fit {_name(live.named)} in the columns {', '.join(wrong[:_MAX_LISTED])}",
            {"columns": list(wrong)},
            f"Use ALTER TABLE {quote_table(restored.named)} to make the columns match, then merge again.",
        )
    fired = [trigger.name for trigger in live.triggers if trigger.event == "INSERT"]
    if fired and not fire_triggers:
        yield Reason(
            "recover_triggers_fire",
            f"each row merged into {_name(live.named)} would fire {', '.join(fired)},"
            " as it did when it was first inserted",
            {"triggers": fired},
            "Review the triggers. If they should fire, add -e mysql_ha_recover_fire_triggers=yes; otherwise swap.",
        )
    yield from orphan_refusals(restored, orphans)


def orphan_refusals(restored: Facts, orphans: Mapping[TableName, int]) -> Iterator[Reason]:
    """Yield a reason for each parent table that lacks rows."""
    for parent, number in orphans.items():
        if number:
            yield Reason(
                "recover_rows_orphaned",
                f"{number} rows reference rows that no longer exist in {_name(parent)}",
                {"parent": _name(parent), "rows": number},
                f"Recover {_name(parent)} first, or DELETE these rows from {quote_table(restored.named)}.",
            )


def dropped_objects(live: Facts, snapshot: TableSnapshot) -> tuple[str, ...]:
    """Return the triggers and foreign keys of the restore point that the live table lacks, as after DROP and CREATE.

    A swap or a merge keeps only those of the live table.
    """
    # Compare by content, because an earlier swap may have renamed them.
    triggers = {(each.timing, each.event, each.body) for each in live.triggers}
    keys = {(each.columns, each.parent, each.parent_columns) for each in live.definition.foreign_keys}
    return (
        *(f"trigger {each.name}" for each in snapshot.triggers if (each.timing, each.event, each.body) not in triggers),
        *(
            f"foreign key {each.name}"
            for each in snapshot.definition.foreign_keys
            if (each.columns, each.parent, each.parent_columns) not in keys
        ),
    )


def same_key(live: Layout, restored: Layout) -> bool:
    """Return whether both tables have the same key, so that a row of one can be looked up in the other."""
    return bool(live.key) and live.key == restored.key and live.key_columns == restored.key_columns


def shared_columns(live: Layout, restored: Layout) -> tuple[str, ...]:
    """Return the names of the columns that are identical in both tables."""
    theirs = {column.name: column for column in live.columns}
    return tuple(column.name for column in restored.columns if theirs.get(column.name) == column)


def incompatible_columns(live: Facts, restored: Facts) -> tuple[str, ...]:
    """Return the restored columns that the live table cannot take, and new live columns that require a value."""
    same = shared_columns(live.layout, restored.layout)
    unmatched = [column.name for column in restored.layout.columns if not column.generated and column.name not in same]
    old = {column.name for column in restored.layout.columns}
    needed = [part.name for part in live.definition.parts if part.kind == COLUMN and _needs_value(part.text)]
    return (*unmatched, *(name for name in needed if name not in old))


def _needs_value(column: str) -> bool:
    words = [token.upper() for token in tokens_of(column)]
    has_default = {"DEFAULT", "AUTO_INCREMENT", "GENERATED"} & set(words)
    return not has_default and any(pair == ("NOT", "NULL") for pair in zip(words, words[1:]))


def _name(named: TableName) -> str:
    return f"{named.schema}.{named.table}"
