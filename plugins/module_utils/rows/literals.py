# SPDX-License-Identifier: BSD-2-Clause
"""SQL that makes a server render its rows as INSERT value lists. Pure.

No client-side type conversion is involved, so a row inserted elsewhere is bit-identical (except for what JSON text
cannot express: a date in it becomes a string). Callers that copy rows still compare digests afterwards.
"""

from __future__ import annotations

from typing import Callable, Optional, Sequence

from .layout import BYTES, GEOMETRIES, NAMED, REALS, TEXTS, TIMES, ColumnFacts, Layout
from .lookup import quoted

_AS_TEXT = frozenset({"utf8mb4", "utf8mb3", "ascii"})
"""Character sets whose bytes are valid UTF-8, like a statement."""
_FIXED_SIZE = 24
"""Estimated size in bytes of a fixed-size value."""


def written(layout: Layout) -> tuple[ColumnFacts, ...]:
    """Return the columns that an INSERT must supply, which excludes generated columns."""
    return tuple(column for column in layout.columns if not column.generated)


def row(columns: Sequence[ColumnFacts], json: Optional[Callable[[str], str]] = None) -> str:
    """Return SQL that renders a row as ``(1, 'one', NULL)`` in UTF-8, or NULL if it is too large for the server.

    :param json: returns the SQL that renders a JSON column, given its quoted name. The default is the JSON text.
    """
    # A binary collation keeps the bytes unchanged, whatever the character sets of the other arguments.
    values = ", _binary', ', ".join(_value(column, json) for column in columns) or "''"
    return f"CONCAT(_binary'(' COLLATE `binary`, {values}, _binary')')"


def _value(column: ColumnFacts, json: Optional[Callable[[str], str]]) -> str:
    rendered = json(quoted(column.name)) if json and column.data_type == "json" else _literal(column)
    return f"IF({quoted(column.name)} IS NULL, _binary'NULL', {rendered})" if column.nullable else rendered


def _literal(column: ColumnFacts) -> str:
    name, kind = quoted(column.name), column.data_type
    if kind in TEXTS:
        if column.charset in _AS_TEXT:
            return f"QUOTE({name})"
        return f"CONCAT('_{column.charset} X''', HEX({name}), '''')"
    if kind in BYTES or kind in GEOMETRIES or kind == "vector":
        return f"CONCAT('X''', HEX({name}), '''')"
    if kind == "json":
        return f"QUOTE(CAST({name} AS CHAR CHARACTER SET utf8mb4))"
    if kind in REALS:
        # A FLOAT would show only six digits, and an unquoted -0 would lose its sign.
        return f"QUOTE(CAST({name} AS DOUBLE))"
    if kind in NAMED:
        return f"CAST({name} AS UNSIGNED)"
    if kind == "bit":
        return f"{name} + 0"
    return f"QUOTE({name})" if kind in TIMES else name


def one_line(rendered: bytes) -> bytes:
    r"""Escape the line breaks in a rendered row.

    They occur only within strings, and the ``mysql`` client would convert each ``\\r\\n`` to ``\\n``.
    """
    return rendered.replace(b"\n", b"\\n").replace(b"\r", b"\\r")


def length(columns: Sequence[ColumnFacts]) -> str:
    """Return SQL for the approximate size in bytes of the output of ``row``."""
    fixed = _FIXED_SIZE * len(columns)
    parts = [f"IFNULL({each}, 0)" for each in map(_length, columns) if each]
    return " + ".join([str(fixed), *parts])


def _length(column: ColumnFacts) -> str:
    name, kind = quoted(column.name), column.data_type
    if kind == "json":
        return f"JSON_STORAGE_SIZE({name})"
    if kind in TEXTS and column.charset in _AS_TEXT:
        return f"LENGTH({name})"
    return f"2 * LENGTH({name})" if kind in TEXTS | BYTES | GEOMETRIES or kind == "vector" else ""
