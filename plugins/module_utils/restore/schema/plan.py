# SPDX-License-Identifier: BSD-2-Clause
"""Decide what a swap or a merge of a selection does, in which order, and why it is refused. Pure."""

from __future__ import annotations

import dataclasses
from typing import Collection, Iterator, Mapping, Optional, Sequence

from ...binlog.statement_names import TableName
from ...refusal import Reason
from ..object_names import shown
from ..table import policy
from ..table.definition import Definition, Facts, ForeignKey, TableSnapshot, Trigger, quote_table
from .ordering import dependencies_first
from .snapshot import INVALID, StoredObject

PUBLISH, MERGE, MERGE_CYCLE = "publish", "merge", "merge_cycle"
"""The steps of a merge: make missing tables live; insert the missing rows of a table, or of one in a cycle."""


@dataclasses.dataclass(frozen=True)
class TablePlan:
    """A staged table. ``live``: None if it was dropped. ``children``: the live tables that reference its name.

    It gets the triggers and the foreign keys of the restore point. If the live table has one that is not among them, it
    was maintained since, and its own are carried over instead.
    """

    snapshot: TableSnapshot
    staged: Facts
    live: Optional[Facts]
    children: tuple[TableName, ...] = ()

    @property
    def named(self) -> TableName:
        return self.snapshot.named

    @property
    def keeps_live_triggers(self) -> bool:
        then = {(each.timing, each.event, each.body) for each in self.snapshot.triggers}
        return self.live is not None and any((t.timing, t.event, t.body) not in then for t in self.live.triggers)

    @property
    def keeps_live_keys(self) -> bool:
        if self.live is None:
            return False
        then = {dataclasses.replace(key, name="") for key in self.snapshot.definition.foreign_keys}
        return any(dataclasses.replace(key, name="") not in then for key in self.live.definition.foreign_keys)

    @property
    def triggers(self) -> tuple[Trigger, ...]:
        return self.live.triggers if self.live and self.keeps_live_triggers else self.snapshot.triggers

    @property
    def key_source(self) -> Definition:
        """Return the definition whose foreign keys it gets when it goes live."""
        return self.live.definition if self.live and self.keeps_live_keys else self.snapshot.definition

    @property
    def merge_keys(self) -> tuple[ForeignKey, ...]:
        """Return the foreign keys that the table's rows must satisfy in a merge."""
        return (self.live or self.snapshot).definition.foreign_keys


@dataclasses.dataclass(frozen=True)
class ObjectPlan:
    """The restore point's views, routines and events, compared with the live ones.

    ``wanted``: the missing and the changed ones, in the order of creation. ``changed``: pairs of restored and live
    object. ``invalid``: views that were already broken, and are not created.
    """

    wanted: tuple[StoredObject, ...] = ()
    missing: tuple[StoredObject, ...] = ()
    changed: tuple[tuple[StoredObject, StoredObject], ...] = ()
    only_live: tuple[StoredObject, ...] = ()
    invalid: tuple[StoredObject, ...] = ()
    identical: int = 0

    def to_create(self, *, replace: bool) -> list[StoredObject]:
        return list(self.wanted if replace else self.missing)


def compare_objects(restored: Sequence[StoredObject], live: Sequence[StoredObject]) -> ObjectPlan:
    now, then = {each.identity: each for each in live}, {each.identity for each in restored}
    valid = [each for each in restored if each.state != INVALID]
    pairs = [(each, now[each.identity]) for each in valid if each.identity in now]
    changed = tuple(pair for pair in pairs if pair[0].digest != pair[1].digest)
    return ObjectPlan(
        tuple(each for each in valid if each.identity not in now or each.digest != now[each.identity].digest),
        tuple(each for each in valid if each.identity not in now),
        changed,
        tuple(each for each in live if each.identity not in then),
        tuple(each for each in restored if each.state == INVALID and each.identity not in now),
        len(pairs) - len(changed),
    )


def swap_refusals(tables: Sequence[TablePlan]) -> Iterator[Reason]:
    """Yield the reasons to refuse a swap that follow from the definitions."""
    selected = {each.named for each in tables}
    for table in tables:
        if table.live is None:
            continue
        outside = tuple(child for child in table.live.children if child not in selected)
        for reason in policy.swap_refusals(dataclasses.replace(table.live, children=outside), table.staged, {}):
            if reason.code == "recover_definition_changed":
                undo = f" To undo the change instead, first move {shown(table.named)} away with RENAME TABLE."
                yield dataclasses.replace(reason, next_step=reason.next_step + undo)
            else:
                yield reason


def merge_refusals(tables: Sequence[TablePlan], *, fire_triggers: bool) -> Iterator[Reason]:
    """Yield the reasons to refuse a merge into these tables, which lack rows, that follow from the definitions."""
    for table in tables:
        if table.live is not None:
            skip = f" To leave this table out, run DROP TABLE {quote_table(table.staged.named)}."
            for reason in policy.merge_refusals(table.live, table.staged, {}, fire_triggers=fire_triggers):
                yield dataclasses.replace(reason, next_step=reason.next_step + skip)


def name_taken(what: str, next_step: str) -> Reason:
    return Reason("recover_name_taken", what, {}, next_step)


def untrusted_functions(objects: Sequence[StoredObject]) -> Iterator[Reason]:
    """Yield the reason to refuse these objects on a server without ``log_bin_trust_function_creators``."""
    names = [shown(each.named) for each in objects if each.needs_trust]
    if names:
        yield Reason(
            "recover_function_untrusted",
            f"the server rejects functions that are not DETERMINISTIC, NO SQL or READS SQL DATA: {', '.join(names)}",
            {"functions": names},
            "Run SET GLOBAL log_bin_trust_function_creators = ON on every member, as when they were created.",
        )


def merge_steps(tables: Sequence[TablePlan]) -> list[tuple[str, tuple[TableName, ...]]]:
    """Return the steps of a merge, parents first. Consecutive missing tables go live in one step."""
    missing = {each.named for each in tables if each.live is None}
    needs: Mapping[TableName, Collection[TableName]] = {
        each.named: [key.parent for key in each.merge_keys] for each in tables
    }
    steps: list[tuple[str, list[TableName]]] = []
    for group in dependencies_first(needs):
        gone, live = [each for each in group if each in missing], [each for each in group if each not in missing]
        if gone and steps and steps[-1][0] == PUBLISH:
            steps[-1][1].extend(gone)
        elif gone:
            steps.append((PUBLISH, gone))
        if live:
            cycle = len(live) > 1 or live[0] in needs[live[0]]
            steps.append((MERGE_CYCLE if cycle else MERGE, live))
    return [(kind, tuple(names)) for kind, names in steps]
