# SPDX-License-Identifier: BSD-2-Clause
"""Insert the rows of a restored table that the live table lacks. Existing rows are never overwritten."""

from __future__ import annotations

import time
from typing import Callable, Sequence

from ...consistency.queries import Table
from ...mysql_errors import ER
from ...rows import literals
from ...rows.lookup import quoted, within
from ...server.session import StatementFailed
from . import policy
from .checkpoints import MergeCheckpoint
from .definition import Facts, ForeignKey, KeyPart
from .pages import PAGE_LIMITS, PageLimits, next_page, table_sql, with_values
from .primary import PrimaryConnection
from .send import WRITE_SETTINGS

_TRIES = 5
_RETRYABLE = frozenset({ER.DUP_ENTRY, ER.LOCK_WAIT_TIMEOUT, ER.LOCK_DEADLOCK})
"""Errors to retry: another client has inserted or locked such a row in the meantime."""


class Merge:
    """A resumable merge. After each batch it sleeps as long as the batch took, so that replicas can apply it.

    A row is skipped if it has no parent for one of the foreign keys ``needing_parent``.
    """

    def __init__(
        self,
        primary: PrimaryConnection,
        live: Facts,
        restored: Facts,
        *,
        needing_parent: Sequence[ForeignKey] = (),
        bounds: PageLimits = PAGE_LIMITS,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._session = primary.session
        self._within = primary.within
        self._table = Table(restored.named, restored.layout)
        self._bounds = bounds
        self._clock = clock
        self._sleep = sleep
        same = policy.shared_columns(live.layout, restored.layout)
        columns = ", ".join(quoted(each.name) for each in literals.written(live.layout) if each.name in same)
        ours = table_sql(restored.named)
        known = [key for key in needing_parent if {*key.columns} <= set(same)]
        free = " AND ".join([keys_are_free(live, restored), *(_has_parent(key, ours, itself=False) for key in known)])
        self._insert = (
            f"INSERT INTO {table_sql(live.named)} ({columns})"
            f" SELECT {columns} FROM {table_sql(restored.named)} WHERE {free}"
        )
        self._parents = " AND ".join(
            _has_parent(key, ours, itself=True)
            for key in live.definition.foreign_keys
            if key.parent == live.named and {*key.columns, *key.parent_columns} <= set(same)
        )

    def resume(self, checkpoint: MergeCheckpoint, paused: Callable[[], bool]) -> None:
        """Merge until finished or until ``paused`` returns true."""
        settings = ", ".join(f"SESSION {name} = %s" for name in WRITE_SETTINGS)
        self._session.execute(f"SET {settings}", tuple(WRITE_SETTINGS.values()), within=self._within)
        while not checkpoint.done:
            page = next_page(self._session, self._table, checkpoint.after, self._bounds, statement=self._within)
            condition, values = within(self._table.layout, page.range)
            began = self._clock()
            inserted = self._insert_batch(f"{self._insert} AND {condition}", values, checkpoint)
            checkpoint.rows, checkpoint.inserted = checkpoint.rows + page.rows, checkpoint.inserted + inserted
            checkpoint.after = page.range.upto
            checkpoint.done = checkpoint.after is None
            if checkpoint.done and checkpoint.waiting and checkpoint.inserted > checkpoint.earlier:
                checkpoint.done, checkpoint.waiting, checkpoint.earlier = False, False, checkpoint.inserted
            if inserted and not checkpoint.done:
                self._sleep(self._clock() - began)
            if paused():
                return

    def _insert_batch(self, sql: str, values: Sequence[object], checkpoint: MergeCheckpoint) -> int:
        """Insert one batch. In a self-referencing table, a row that precedes its parent waits for the next pass."""
        try:
            return self._insert_with_retry(sql, values)
        except StatementFailed as error:
            if error.errno != ER.NO_REFERENCED_ROW_2 or not self._parents:
                raise
        checkpoint.waiting = True
        return self._insert_with_retry(f"{sql} AND {self._parents}", values)

    def _insert_with_retry(self, sql: str, values: Sequence[object]) -> int:
        for left in reversed(range(_TRIES)):
            try:
                self._session.execute(*with_values(sql, values), within=self._within)
                return max(int(self._session.one("SELECT ROW_COUNT() AS number", within=self._within)["number"]), 0)
            except StatementFailed as error:
                if error.errno not in _RETRYABLE or not left:
                    raise
        raise AssertionError("the last attempt raises")


def keys_are_free(live: Facts, restored: Facts) -> str:
    """Return an SQL condition: no live row has one of the restored row's unique keys."""
    return " AND ".join(
        f"NOT EXISTS (SELECT 1 FROM {table_sql(live.named)} AS taken WHERE {_same(key, table_sql(restored.named))})"
        for key in live.definition.unique
        if {part.column for part in key} <= {column.name for column in restored.layout.columns}
    )


def _has_parent(key: ForeignKey, ours: str, *, itself: bool) -> str:
    """Return an SQL condition: the row needs no parent, has it in the live table or, with ``itself``, is its own."""

    def is_in(table: str) -> str:
        pairs = zip(key.columns, key.parent_columns)
        return " AND ".join(
            f"{table}.{quoted(parent_column)} = {ours}.{quoted(column)}" for column, parent_column in pairs
        )

    none = " OR ".join(f"{ours}.{quoted(name)} IS NULL" for name in key.columns)
    own = f" OR ({is_in(ours)})" if itself else ""
    return f"({none}{own} OR EXISTS (SELECT 1 FROM {table_sql(key.parent)} AS above WHERE {is_in('above')}))"


def _same(key: Sequence[KeyPart], ours: str) -> str:
    return " AND ".join(f"{_part('taken', part)} = {_part(ours, part)}" for part in key)


def _part(table: str, part: KeyPart) -> str:
    name = f"{table}.{quoted(part.column)}"
    return f"LEFT({name}, {part.prefix})" if part.prefix else name
