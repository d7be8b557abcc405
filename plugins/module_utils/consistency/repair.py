# SPDX-License-Identifier: BSD-2-Clause
"""Build a repair plan for an operator to review. It is never executed automatically. Pure.

The recommended fix is to rebuild the replica by cloning: whatever changed one row may have changed others, in tables
that were not compared. If only a few rows differ, the plan lists statements that make the replica match the primary,
for an operator who knows the cause to run on the replica. They run without binary logging, without foreign key
cascades, and with the session settings under which the values were read.
"""

from __future__ import annotations

import re
from typing import Any, Mapping, Optional

from ..rows.canonical import SHOWN
from ..rows.layout import BYTES, NAMED, TEXTS, TIMES, ColumnFacts, Layout
from ..sql_text import identifier, string_literal
from .findings import COUNT, DIFFERENT, EXTRA, MISSING, VALUE, Difference, TableResult

CLONE, ROWS = "clone", "rows"
"""Repair methods: rebuild the whole replica, or run statements for individual rows."""

FEW = 20
"""Maximum number of differing rows for which statements are listed."""

FIRST = (
    "SET NAMES utf8mb4",
    "SET SESSION autocommit = 1, sql_log_bin = 0, foreign_key_checks = 0, time_zone = '+00:00',"
    " sql_mode = 'STRICT_ALL_TABLES,ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO'",
)
"""Session settings that the statements need: no truncation or substitution, zero stays zero, TIMESTAMP in UTC."""
_NUMBERS = frozenset({"decimal", "tinyint", "smallint", "mediumint", "int", "bigint", "year"})
_QUOTED = TEXTS | TIMES | NAMED
"""Types whose displayed text is the exact value. FLOAT is not one, nor is JSON, whose text loses the date and decimal
types."""
_LOSSLESS = frozenset({"", "utf8mb4", "utf8mb3", "utf8", "ascii", "latin1", "ucs2", "utf16", "utf16le", "utf32"})
"""Character sets that survive a round trip through utf8mb4."""
_NUMBER = re.compile(r"-?\d+(\.\d+)?")
_PLAIN = re.compile(r"[^\x00-\x1f\x7f]*")
_ORDER = {EXTRA: 0, VALUE: 1, MISSING: 2}
"""Extra rows are deleted first: they may hold a unique value that another row needs."""


def plan(result: TableResult, layout: Layout) -> Optional[dict[str, Any]]:
    """Return ``{table, replica, way, rows, sql, why}`` for a table that differs; None otherwise.

    ``way`` is the repair method: ``rows`` if there are statements for all differing rows, else ``clone``.
    """
    if result.verdict != DIFFERENT:
        return None
    few = 0 < result.difference_count <= FEW and len(result.differences) == result.difference_count
    ordered = sorted(result.differences, key=lambda each: _ORDER.get(each.kind, 0))
    statements = [_statement(result, layout, each) for each in ordered] if few else []
    found = {"table": result.name, "replica": result.replica, "rows": result.difference_count}
    if few and all(statements):
        why = "few rows differ; first find the cause and check that no trigger would fire, or rebuild the replica"
        return {**found, "way": ROWS, "sql": [*FIRST, *statements], "why": why}
    why = (
        "rows cannot be identified exactly, or their values are hidden (reveal)"
        if few
        else f"{result.difference_count} rows"
    )
    return {**found, "way": CLONE, "sql": [], "why": f"{why}: rebuild {result.replica} (playbook rebuild)"}


def _statement(result: TableResult, layout: Layout, difference: Difference) -> str:
    """Return the statement that makes the replica's row match the primary's; empty if none can be built."""
    if difference.kind == COUNT or not difference.key:
        return ""
    table = f"{identifier(result.schema)}.{identifier(result.table)}"
    where = _assignments(layout, difference.key)
    if difference.kind == EXTRA:
        return f"DELETE FROM {table} WHERE {' AND '.join(where)} LIMIT 1" if where else ""
    written = _values_to_write(layout, difference)
    values = _assignments(layout, written)
    if not where or not values:
        return ""
    if difference.kind == MISSING:
        return f"INSERT INTO {table} SET {', '.join(values)}"
    values += _preserve_on_update(layout, written)
    return f"UPDATE {table} SET {', '.join(values)} WHERE {' AND '.join(where)} LIMIT 1"


def _values_to_write(layout: Layout, difference: Difference) -> Mapping[str, Optional[str]]:
    """Return the values to write: the differing columns, or all columns, except generated ones."""
    values = difference.primary or {}
    names = difference.columns or tuple(values)
    return {name: values[name] for name in names if name in values and not layout.column(name).generated}


def _preserve_on_update(layout: Layout, written: Mapping[str, Optional[str]]) -> list[str]:
    """Return ``column = column`` for matching ON UPDATE columns, so that the repair does not change them."""
    preserved = [column.name for column in layout.columns if column.on_update and column.name not in written]
    return [f"{identifier(name)} = {identifier(name)}" for name in preserved]


def _assignments(layout: Layout, values: Mapping[str, Optional[str]]) -> list[str]:
    """Return ``column = value`` for each column; an empty list if any value is not known exactly."""
    found = []
    for name, value in values.items():
        literal = _literal(layout.column(name), value)
        if not literal:
            return []
        found.append(f"{identifier(name)} = {literal}")
    return found


def _literal(column: ColumnFacts, value: Optional[str]) -> str:
    kind = column.data_type
    if value is None:
        return "NULL"
    if len(value) >= SHOWN:
        return ""  # possibly truncated
    if kind in BYTES:
        return f"X'{value}'" if re.fullmatch(r"([0-9A-Fa-f]{2})*", value) else ""
    if kind in _NUMBERS:
        # A quoted number would be compared as a double.
        return value if _NUMBER.fullmatch(value) else ""
    if kind not in _QUOTED or column.charset not in _LOSSLESS:
        return ""
    if not _PLAIN.fullmatch(value):
        return f"_utf8mb4 X'{value.encode().hex().upper()}'"
    return string_literal(value)
