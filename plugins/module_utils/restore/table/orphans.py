# SPDX-License-Identifier: BSD-2-Clause
"""Count the rows of a restored table whose foreign key parents no longer exist."""

from __future__ import annotations

from typing import Optional, Sequence

from ...binlog.statement_names import TableName
from ...consistency.queries import Table
from ...rows.lookup import Bound, Range, quoted, within
from .definition import Facts, ForeignKey
from .pages import table_sql, with_values
from .primary import PrimaryConnection
from .staging_table import Primary

_BATCH_ROWS = 50_000


def count(
    primary: Primary, restored: Facts, keys: Sequence[ForeignKey], *, lacking_in: Optional[Facts] = None
) -> dict[TableName, int]:
    """Return the number of orphaned rows for each parent table.

    :param lacking_in: count only rows that this table lacks. Parents in the restored table itself then count too.
    """
    found: dict[TableName, int] = {}
    for key in keys:
        parents = [restored.named] if key.parent == primary.table else [key.parent]
        if lacking_in is not None and key.parent == primary.table:
            parents.append(key.parent)
        number = count_for_key(primary, restored, key, parents, lacking_in)
        found[key.parent] = found.get(key.parent, 0) + number
    return found


def count_for_key(
    primary: PrimaryConnection,
    restored: Facts,
    key: ForeignKey,
    parents: Sequence[TableName],
    lacking_in: Optional[Facts] = None,
) -> int:
    """Return the number of rows whose parent row is in none of the tables ``parents``."""
    conditions = [f"{_qualified_column(restored, name)} IS NOT NULL" for name in key.columns]
    pairs = list(zip(key.columns, key.parent_columns))
    conditions += [_missing(restored, parent, pairs) for parent in parents]
    if lacking_in is not None:
        conditions.append(is_lacking(restored, lacking_in))
    return count_where(primary, restored, conditions)


def count_where(primary: PrimaryConnection, restored: Facts, conditions: Sequence[str]) -> int:
    """Count the rows that meet all conditions, in statements of limited size."""
    table, number, after = Table(restored.named, restored.layout), 0, None
    while True:
        upto: Bound = None
        if table.key:
            row = primary.session.one(*table.boundary(Range(after, None), _BATCH_ROWS), within=primary.within)
            upto = table.key_of(row) if row else None
        condition, values = within(restored.layout, Range(after, upto))
        sql = (
            f"SELECT COUNT(*) AS number FROM {table_sql(restored.named)} WHERE {' AND '.join([condition, *conditions])}"
        )
        number += int(primary.session.one(*with_values(sql, values), within=primary.within)["number"])
        if upto is None:
            return number
        after = upto


def is_lacking(restored: Facts, live: Facts) -> str:
    """Return an SQL condition: the live table has no row with this restored row's key."""
    return _missing(restored, live.named, [(name, name) for name in restored.layout.key])


def _qualified_column(restored: Facts, column: str) -> str:
    return f"{table_sql(restored.named)}.{quoted(column)}"


def _missing(restored: Facts, other: TableName, pairs: Sequence[tuple[str, str]]) -> str:
    """Return an SQL condition: the other table has no matching row. ``pairs``: (restored column, other column)."""
    same = " AND ".join(
        f"other.{quoted(other_column)} = {_qualified_column(restored, column)}" for column, other_column in pairs
    )
    return f"NOT EXISTS (SELECT 1 FROM {table_sql(other)} AS other WHERE {same})"
