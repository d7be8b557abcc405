# SPDX-License-Identifier: BSD-2-Clause
"""Determine which tables may contain rows changed by foreign key cascades that are not in the binlog. Pure.

When the storage engine executes ON DELETE and ON UPDATE actions (before MySQL 9.6, and later with
``innodb_native_foreign_keys``), the binlog contains the parent row but no child rows. Each row event records whether
that applied when it was written, regardless of the current setting. Child rows are not changed by an insert, by a
statement run without foreign key checks, or by an update that leaves the referenced columns unchanged.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Container, Iterable, Iterator, Mapping, NamedTuple, Optional, Sequence

from ..errors import HaError
from .events import ROWS_KINDS, Kind
from .key_rows import KeyNotLogged, KeyPlan, RowsHeader
from .statement_names import TableName
from .tables import KeyPart, Table

FOREIGN_KEYS = (
    "SELECT k.CONSTRAINT_SCHEMA AS `schema`, k.TABLE_NAME AS `table`, k.CONSTRAINT_NAME AS name,"
    " k.COLUMN_NAME AS part, k.REFERENCED_TABLE_SCHEMA AS parent_schema, k.REFERENCED_TABLE_NAME AS parent,"
    " k.REFERENCED_COLUMN_NAME AS referenced, r.DELETE_RULE AS on_delete, r.UPDATE_RULE AS on_update"
    " FROM information_schema.REFERENTIAL_CONSTRAINTS r JOIN information_schema.KEY_COLUMN_USAGE k"
    " ON k.CONSTRAINT_SCHEMA = r.CONSTRAINT_SCHEMA AND k.CONSTRAINT_NAME = r.CONSTRAINT_NAME"
    " AND k.TABLE_NAME = r.TABLE_NAME"
    " WHERE r.DELETE_RULE IN ('CASCADE', 'SET NULL', 'SET DEFAULT')"
    " OR r.UPDATE_RULE IN ('CASCADE', 'SET NULL', 'SET DEFAULT')"
    " ORDER BY k.CONSTRAINT_SCHEMA, k.TABLE_NAME, k.CONSTRAINT_NAME, k.ORDINAL_POSITION"
)
_ALTERED = (
    "SELECT TABLE_SCHEMA AS `schema`, TABLE_NAME AS `table` FROM information_schema.TABLES"
    " WHERE TABLE_TYPE = 'BASE TABLE' AND CREATE_TIME >= {moment}"
    " AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'lossless_ha')"
)
"""Query for tables created or altered since a given time, whose foreign keys may have been different before. (Every
ALTER TABLE sets CREATE_TIME, including one that drops a foreign key; observed on 9.7.)
"""

ALTERED_WITHIN = _ALTERED.format(moment="NOW() - INTERVAL %s SECOND")
ALTERED_SINCE = _ALTERED.format(moment="FROM_UNIXTIME(%s)")

_ACTIONS = frozenset({"CASCADE", "SET NULL", "SET DEFAULT"})
DELETED = ""
"""Placeholder for the column in an ``Effect``: the row was deleted."""


class ForeignKey(NamedTuple):
    """A foreign key. ``on_delete``, ``on_update``: the action on the child; empty if the parent change is rejected."""

    child: TableName
    columns: tuple[str, ...]
    parent: TableName
    referenced: tuple[str, ...]
    on_delete: str
    on_update: str


class Effect(NamedTuple):
    """A delete from a table, or an update of one of its columns. Names are case-folded, because their case varies."""

    table: TableName
    column: str


def foreign_keys(rows: Iterable[Mapping[str, Any]]) -> tuple[ForeignKey, ...]:
    """Build the foreign keys from the result of ``FOREIGN_KEYS``."""
    found: dict[tuple[str, ...], list[Mapping[str, Any]]] = {}
    for row in rows:
        found.setdefault((str(row["schema"]), str(row["table"]), str(row["name"])), []).append(row)
    return tuple(
        ForeignKey(
            TableName(schema, table),
            tuple(str(part["part"]) for part in parts),
            TableName(str(parts[0]["parent_schema"]), str(parts[0]["parent"])),
            tuple(str(part["referenced"]) for part in parts),
            *(str(parts[0][rule]) if parts[0][rule] in _ACTIONS else "" for rule in ("on_delete", "on_update")),
        )
        for (schema, table, _name), parts in found.items()
    )


def folded(named: TableName) -> TableName:
    return TableName(named.schema.casefold(), named.table.casefold())


class Cascades:
    """The foreign keys that modify child rows."""

    def __init__(self, keys: Sequence[ForeignKey]) -> None:
        self._by_parent: dict[TableName, list[ForeignKey]] = {}
        for key in keys:
            self._by_parent.setdefault(folded(key.parent), []).append(key)

    def of(self, parent: TableName) -> Sequence[ForeignKey]:
        """Return the foreign keys that reference this table."""
        return self._by_parent.get(folded(parent), ())

    def any_of(self, named: TableName) -> Iterator[Effect]:
        """Yield every possible effect on a table, or on all tables of the schema if the table name is empty."""
        target = folded(named)
        for parent, keys in self._by_parent.items():
            if parent == target or (not target.table and parent.schema == target.schema):
                yield Effect(parent, DELETED)
                yield from (Effect(parent, name.casefold()) for key in keys for name in key.referenced)

    def next(self, effect: Effect) -> Iterator[tuple[ForeignKey, tuple[Effect, ...]]]:
        """Yield the foreign keys that propagate an effect, each with its effects on the child table."""
        for key in self._by_parent.get(effect.table, ()):
            child = folded(key.child)
            changed = tuple(Effect(child, name.casefold()) for name in key.columns)
            if effect.column == DELETED:
                if key.on_delete:
                    yield key, ((Effect(child, DELETED),) if key.on_delete == "CASCADE" else changed)
            elif key.on_update and effect.column in {name.casefold() for name in key.referenced}:
                yield key, changed

    def reached(self, effects: Iterable[Effect]) -> dict[TableName, Effect]:
        """Return every table that these effects may cascade to, at any depth, with the first effect that reaches it."""
        queue = [(effect, effect) for effect in effects]
        seen = {effect for effect, _first in queue}
        found: dict[TableName, Effect] = {}
        while queue:
            effect, first = queue.pop()
            for key, following in self.next(effect):
                found.setdefault(key.child, first)
                queue += [(each, first) for each in following if each not in seen]
                seen.update(following)
        return found


class Parent:
    """A referenced table, as described by a TABLE_MAP event; derives cascade effects from its row events.

    :param table: None if the event cannot be decoded; every referenced column is then assumed to have changed.
    """

    def __init__(self, named: TableName, cascades: Cascades, table: Optional[Table]) -> None:
        keys = cascades.of(named)
        self._table = folded(named)
        self._deletes = any(key.on_delete for key in keys)
        watched = {name.casefold() for key in keys if key.on_update for name in key.referenced}
        self._columns = {name: _column(table, name) for name in sorted(watched)}

    def replaced(self) -> Iterator[Effect]:
        """Yield the effect on a replica of a statement that both deletes and writes rows, as REPLACE does.

        Since MySQL 9.6 the source leaves child rows alone if the referenced columns are unchanged. But it logs a delete
        and a write, and a replica that applies the delete executes ON DELETE (observed on 9.7.4).
        """
        if self._deletes:
            yield Effect(self._table, DELETED)

    def effects(self, kind: int, header: RowsHeader, data: bytes, known: Container[Effect] = ()) -> Iterator[Effect]:
        """Yield the effects of a row event, skipping updates that are already in ``known``.

        :raises HaError: ``binlog_event_malformed``.
        """
        operation = ROWS_KINDS[Kind(kind)]
        if operation == "delete" and self._deletes:
            yield Effect(self._table, DELETED)
        elif operation == "update":
            for name, plan in self._columns.items():
                effect = Effect(self._table, name)
                if effect not in known and (plan is None or _changed(plan, kind, header, data)):
                    yield effect


def _column(table: Optional[Table], name: str) -> Optional[KeyPlan]:
    """Return a plan that extracts one column as if it were the key."""
    if table is None:
        return None
    index = next((index for index, column in enumerate(table.columns) if column.name.casefold() == name), None)
    if index is None:
        return None
    try:
        return KeyPlan(dataclasses.replace(table, key=(KeyPart(index),)), nullable=True)
    except HaError:
        return None


def _changed(plan: KeyPlan, kind: int, header: RowsHeader, data: bytes) -> bool:
    if not plan.written(header.images[1]):
        return False
    try:
        return any(len(found) > rows for rows, found in plan.keys(kind, header, data))
    except KeyNotLogged:
        return True  # the old value is not in the binlog
