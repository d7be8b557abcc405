# SPDX-License-Identifier: BSD-2-Clause
"""Build the queries that compare archived rows on two servers, and interpret the results. Pure.

The queries return digests, not values: for each matching row, the digest of its key and the digest of all its columns.
For a table without a key they return the digest of all columns and the number of rows with that digest. Either way the
result maps an identity to a value that must be equal on both servers. The archived values only locate the rows; they
are never compared with the servers' values.
"""

from __future__ import annotations

import re
from typing import Any, Mapping, NamedTuple, Optional, Sequence, Union

from ..binlog.rows_json import value_of
from ..rows.canonical import aggregate, column_digest, compared, digest, shown_value
from ..rows.confirmation import Answer
from ..rows.definitions import normalize_definition
from ..rows.layout import Layout
from ..rows.lookup import Lookup, RowLookupError, Statement, predicate, quoted

MAX_RESULT_ROWS = 5000
"""Maximum number of rows in one result set."""
BUCKETS = 4096
"""Number of parts into which a digest of changing rows is split."""


class TooMany(RowLookupError):
    """Too many rows to compare individually."""


class Buckets(NamedTuple):
    """The rows that a lookup matches, or those of the whole table; with ``numbers``, only the rows in these buckets."""

    lookup: Optional[Lookup]
    numbers: tuple[int, ...] = ()


Selection = Union[Sequence[Lookup], Buckets]


# Row lookups


def lookups(change: Mapping[str, Any], layout: Layout) -> list[Lookup]:
    """Return the lookups for the before and after images of an archived row change.

    :raises Unfit: the images have columns that the table lacks, or lack columns that the lookup needs.
    """
    before, after = change.get("before"), change.get("after")
    images = [image for image in (before, {**(before or {}), **after} if after else None) if image]
    if not images:
        raise RowLookupError("an archived row has no values")
    found: list[Lookup] = []
    for image in images:
        named = by_name(image, layout)
        columns = layout.key or tuple(column.name for column in layout.columns if not column.generated)
        missing = [name for name in columns if name not in named]
        if missing:
            raise RowLookupError(f"archived rows do not contain {', '.join(missing)}")
        lookup = Lookup(columns, tuple(value_of(named[name]) for name in columns))
        if lookup not in found:
            found.append(lookup)
    return found


def by_name(image: Mapping[str, Any], layout: Layout) -> Mapping[str, Any]:
    """Map ``@1``, ``@2``, ... to column names. Valid only while the table has as many columns as in the binlog."""
    if not all(re.fullmatch(r"@\d+", name) for name in image):
        return image
    if len(image) != len(layout.columns):
        raise RowLookupError(
            f"archived rows have {len(image)} columns without names, and the table has {len(layout.columns)}"
        )
    return {column.name: image[f"@{index}"] for index, column in enumerate(layout.columns, 1)}


# Queries


def _condition(layout: Layout, rows: Selection, operator: str) -> Statement:
    if not isinstance(rows, Buckets):
        return predicate(layout, rows, operator)
    condition, values = predicate(layout, [rows.lookup], "=") if rows.lookup else ("TRUE", ())
    if rows.numbers:
        condition += f" AND {_bucket(layout)} IN ({', '.join(map(str, rows.numbers))})"
    return condition, values


def _bucket(layout: Layout) -> str:
    return f"CRC32({digest(layout.key_columns or layout.columns)}) MOD {BUCKETS}"


def rows_query(schema: str, table: str, layout: Layout, rows: Selection) -> Statement:
    """Build the query for ``identity`` and ``content`` of each matching row; ``parse_rows`` reads its result.

    :raises Unfit: the rows cannot be looked up.
    """
    if layout.key:
        condition, values = _condition(layout, rows, "=")
        selected = f"{digest(layout.key_columns)} AS identity, {digest(layout.columns)} AS content"
        return _select(selected, schema, table, condition, values)
    condition, values = _condition(layout, rows, "<=>")
    selected = f"{digest(layout.columns)} AS identity, COUNT(*) AS content"
    return _select(selected, schema, table, f"{condition} GROUP BY 1", values)


def digest_query(schema: str, table: str, layout: Layout, lookup: Optional[Lookup], *, split: bool) -> Statement:
    """Build the query for the digest of all matching rows, or of the whole table; ``parse_digests`` reads it.

    :param split: return one digest for each bucket of rows, which takes longer.
    """
    condition, values = _condition(layout, Buckets(lookup), "=")
    selected = f"{_bucket(layout) if split else 0} AS bucket, {aggregate(compared(layout), multiset=True)}"
    return _select(selected, schema, table, f"{condition} GROUP BY 1" if split else condition, values)


def parse_digests(rows: Sequence[Mapping[str, Any]]) -> Answer:
    return {str(row["bucket"]): f"{row['number']} {row['digest']} {row['total']}" for row in rows}


def details_query(schema: str, table: str, layout: Layout, rows: Selection, *, reveal: bool) -> Statement:
    """Build the query for ``identity`` and the column digests ``d0``, ``d1``, ... of each matching row.

    With ``reveal`` it also returns value prefixes ``v0``, ``v1``, ... The table must have a key.
    """
    condition, values = _condition(layout, rows, "=")
    selected = [f"{digest(layout.key_columns)} AS identity"]
    selected += [f"{column_digest(column)} AS d{index}" for index, column in enumerate(layout.columns)]
    if reveal:
        selected += [f"{shown_value(column)} AS v{index}" for index, column in enumerate(layout.columns)]
    return _select(", ".join(selected), schema, table, condition, values)


def _select(selected: str, schema: str, table: str, condition: str, values: tuple[Any, ...]) -> Statement:
    sql = f"SELECT {selected} FROM {quoted(schema)}.{quoted(table)} WHERE {condition} LIMIT {MAX_RESULT_ROWS + 1}"
    return sql if values else sql.replace("%%", "%"), values


# Results


def parse_rows(rows: Sequence[Mapping[str, Any]]) -> Answer:
    """Map each row's identity to its content.

    :raises Unfit: too many rows, or a row whose digest the server could not compute.
    """
    if len(rows) > MAX_RESULT_ROWS:
        raise TooMany(f"more than {MAX_RESULT_ROWS} rows match")
    found = {}
    for row in rows:
        if row["identity"] is None or row["content"] is None:
            raise RowLookupError("a row is too large to compute its digest")
        found[str(row["identity"])] = str(row["content"])
    return found


# Definitions


def definition(selected: Optional[str]) -> Optional[str]:
    """Normalize SHOW CREATE output so that it is comparable across MySQL versions."""
    return None if selected is None else normalize_definition(selected)
