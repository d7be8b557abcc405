# SPDX-License-Identifier: BSD-2-Clause
"""Find the rows that foreign key cascades changed along with the archived rows; the binlog may not contain them.

A child row is looked up by the value that references its parent. The child should be unchanged, so the primary has it,
and its values on the primary locate the rows that were deleted with it, level by level. If the child is identical on
both servers, so are those values.
"""

from __future__ import annotations

from typing import Any, Callable, Iterator, Mapping, Optional, Sequence

from ..binlog.cascades import DELETED, Cascades, Effect, ForeignKey, folded
from ..binlog.rows_json import value_of
from ..binlog.statement_names import TableName
from ..rows.canonical import key_of, key_values
from ..rows.layout import Layout
from ..rows.lookup import Lookup, RowLookupError, Statement, predicate, quoted
from .compare_plan import MAX_RESULT_ROWS, by_name

MAX_CASCADE_DEPTH = 15
"""MySQL's maximum cascade depth."""
MAX_SEEN = 200_000

Values = tuple[Any, ...]


def references(
    change: Mapping[str, Any], layout: Layout, cascades: Cascades
) -> Iterator[tuple[ForeignKey, Values, bool]]:
    """Yield each foreign key through which a row change cascades, the referenced values, and whether it is a delete.

    :raises Unfit: the archived row does not contain the referenced columns.
    """
    if change.get("operation") not in ("delete", "update"):
        return
    gone = change["operation"] == "delete"
    for key in cascades.of(TableName(str(change["schema"]), str(change["table"]))):
        if not (key.on_delete if gone else key.on_update):
            continue
        before = _values(change.get("before") or {}, key, layout)
        if gone:
            yield key, before, True
            continue
        after = _values({**(change.get("before") or {}), **(change.get("after") or {})}, key, layout)
        if before != after:
            yield key, before, False
            yield key, after, False


def _values(image: Mapping[str, Any], key: ForeignKey, layout: Layout) -> Values:
    named = {name.casefold(): value for name, value in by_name(image, layout).items()}
    missing = [name for name in key.referenced if name.casefold() not in named]
    if missing:
        raise RowLookupError(
            f"archived rows do not contain {', '.join(missing)}, which {key.child.schema}.{key.child.table} references"
        )
    return tuple(value_of(named[name.casefold()]) for name in key.referenced)


def referenced_values_query(table: TableName, layout: Layout, lookup: Lookup, key: ForeignKey) -> Statement:
    """Build the query for the values that a foreign key references in the matching rows."""
    condition, values = predicate(layout, [lookup], "=")
    columns = [layout.column(_column_name(name, layout)) for name in key.referenced]
    sql = f"SELECT DISTINCT {key_values(columns)} FROM {quoted(table.schema)}.{quoted(table.table)} WHERE {condition}"
    return f"{sql} LIMIT {MAX_RESULT_ROWS + 1}", values


def _column_name(name: str, layout: Layout) -> str:
    return next(column.name for column in layout.columns if column.name.casefold() == name.casefold())


class CascadeWalker:
    """Traversal of foreign keys from parent rows to child rows.

    :param query: runs a query on the primary.
    :param layout_of: returns a table's layout if it is identical on both servers, else None.
    :param add_lookup: queues a row for comparison.
    """

    def __init__(
        self,
        cascades: Cascades,
        query: Callable[[str, Sequence[Any]], list[dict[str, Any]]],
        layout_of: Callable[[TableName], Optional[Layout]],
        add_lookup: Callable[[TableName, Lookup], None],
    ) -> None:
        self._cascades = cascades
        self._query = query
        self._layout_of = layout_of
        self._add_lookup = add_lookup
        self._seen: set[tuple[ForeignKey, Values, bool]] = set()

    def of(self, change: Mapping[str, Any], layout: Layout) -> None:
        """Queue the child rows of a row change.

        :raises Unfit: they cannot be looked up.
        """
        for key, values, gone in references(change, layout, self._cascades):
            self._follow(key, values, gone, 1)

    def _follow(self, key: ForeignKey, values: Values, gone: bool, level: int) -> None:
        """Queue the rows that reference these values. ``gone``: the parent row was deleted, not updated."""
        if None in values or (key, values, gone) in self._seen:
            return
        if len(self._seen) >= MAX_SEEN:
            self._seen.clear()
        self._seen.add((key, values, gone))
        layout = self._layout_of(key.child)
        if layout is None:
            return
        lookup = Lookup(tuple(_column_name(name, layout) for name in key.columns), values)
        self._add_lookup(key.child, lookup)
        if level >= MAX_CASCADE_DEPTH:
            return
        child = folded(key.child)
        deleted = gone and key.on_delete == "CASCADE"
        effects = [Effect(child, DELETED)] if deleted else [Effect(child, name.casefold()) for name in key.columns]
        following = dict.fromkeys(each for effect in effects for each, _effects in self._cascades.next(effect))
        for each in following:
            rows = self._query(*referenced_values_query(key.child, layout, lookup, each))
            if len(rows) > MAX_RESULT_ROWS:
                raise RowLookupError(f"more than {MAX_RESULT_ROWS} rows reference a changed row")
            columns = [layout.column(_column_name(name, layout)) for name in each.referenced]
            for row in rows:
                self._follow(each, _read(columns, row), deleted, level + 1)


def _read(columns: Sequence[Any], row: Mapping[str, Any]) -> Values:
    """Return the key values of a result row, with NULL as None."""
    return tuple(
        None if row[f"k{place}"] is None else key_of([column], {"k0": row[f"k{place}"]})[0]
        for place, column in enumerate(columns)
    )
