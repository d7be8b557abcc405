# SPDX-License-Identifier: BSD-2-Clause
"""WHERE conditions for single rows and key ranges, with exact, bound values. Pure."""

from __future__ import annotations

import decimal
import re
from typing import Any, NamedTuple, Optional, Sequence

from ..sql_text import identifier
from .layout import BYTES, NAMED, NEVER_NAMED, REALS, TEXTS, TIMES, WHOLE, ColumnFacts, Layout

LARGEST_BOUND = 1 << 16
"""Maximum size in bytes of a value in a condition. Larger values are compared only through the digest."""

Statement = tuple[str, tuple[Any, ...]]
"""SQL and the values bound to it."""


class RowLookupError(Exception):
    """Rows cannot be looked up in the table as defined. The message gives the reason and contains no values."""


class Lookup(NamedTuple):
    """A row to look up: its columns and values in key order, or in table order if there is no key."""

    columns: tuple[str, ...]
    values: tuple[Any, ...]


def quoted(name: str) -> str:
    """Quote an identifier, doubling percent signs for a statement with bound values."""
    return identifier(name).replace("%", "%%")


def term(column: ColumnFacts, value: Any, operator: str) -> Optional[Statement]:
    """Return the exact condition ``column operator value``; None if the type or size does not allow one.

    :param operator: ``=``, ``<=>``, ``<``, ``<=``, ``>`` or ``>=``; only ``<=>`` matches NULL.
    :raises Unfit: the value does not match the column type, or is NULL and the operator could never match it.
    """
    name = quoted(column.name)
    kind = column.data_type
    plain = f"{name} {operator} %s"
    if value is None:
        if operator != "<=>":
            raise RowLookupError(f"key column {column.name} has no value")
        return f"{name} {operator} NULL", ()
    if kind in NEVER_NAMED or (isinstance(value, (str, bytes)) and len(value) > LARGEST_BOUND):
        return None
    if isinstance(value, int):
        if kind in WHOLE or kind in NAMED:
            return plain, (value,)
        if kind in REALS:
            return plain, (float(value),)
    elif isinstance(value, float):
        if kind in REALS:
            return plain, (value,)
    elif isinstance(value, bytes):
        if kind in BYTES:
            return plain, (value,)
        if kind in TEXTS and re.fullmatch(r"\w+", column.charset) and re.fullmatch(r"\w+", column.collation):
            # The server refuses to compare the column with a value in another collation. A conversion would turn
            # invalid bytes into NULL, which matches nothing; in this literal they raise an error.
            return f"{name} {operator} _{column.charset} X%s COLLATE {column.collation}", (value.hex(),)
    elif isinstance(value, str):
        if kind in TIMES or kind in TEXTS or kind in NAMED:
            return plain, (value,)
        if kind == "decimal" and re.fullmatch(r"-?\d+(\.\d*)?", value):
            # A quoted number would be compared as a double.
            return plain, (decimal.Decimal(value),)
    raise RowLookupError(f"a value for {column.name} is not of its type ({column.type})")


def predicate(layout: Layout, lookups: Sequence[Lookup], operator: str) -> Statement:
    """Return a condition that matches the rows of these lookups.

    :raises Unfit: one of the rows cannot be looked up.
    """
    facts = {column.name: column for column in layout.columns}
    parts: list[str] = []
    values: list[Any] = []
    for lookup in lookups:
        terms = []
        for name, value in zip(lookup.columns, lookup.values):
            condition = term(facts[name], value, operator)
            if condition is not None:
                terms.append(condition[0])
                values.extend(condition[1])
        if not terms:
            raise RowLookupError("the table has no column by which rows can be looked up")
        parts.append(f"({' AND '.join(terms)})")
    return " OR ".join(parts), tuple(values)


def fits(layout: Layout, lookup: Lookup) -> None:
    """Raise ``RowLookupError`` if the row cannot be looked up."""
    predicate(layout, [lookup], "<=>")


# Key ranges

Bound = Optional[tuple[Any, ...]]
"""Values of the key columns; None for unbounded."""


class Range(NamedTuple):
    """The rows with ``after < key <= upto``, in the key's own order."""

    after: Bound
    upto: Bound


def within(layout: Layout, range_: Range) -> Statement:
    """Return the condition for a key range; ``TRUE`` if it is unbounded.

    :raises Unfit: a bound does not match the key's types.
    """
    parts: list[str] = []
    values: list[Any] = []
    for bound, strict in ((range_.after, True), (range_.upto, False)):
        if bound is not None:
            sql, bound_values = _beyond(layout.key_columns, bound, strict)
            parts.append(sql)
            values += bound_values
    return " AND ".join(parts) or "TRUE", tuple(values)


def _beyond(columns: Sequence[ColumnFacts], bound: Sequence[Any], strict: bool) -> Statement:
    """Return the condition for keys greater than the bound (``strict``), or else not greater than it.

    For two columns it is ``(a > x OR (a = x AND b > y))``. From two such conditions the optimizer builds ranges on the
    whole key. From ``a >= x AND (a > x OR b > y)`` it builds a range on the first column only, which may be equal in
    all rows, and from row constructors none at all.
    """
    first, value = columns[0], bound[0]
    if len(columns) == 1:
        return _exact(first, value, ">" if strict else "<=")
    outer, outer_values = _exact(first, value, ">" if strict else "<")
    equal, equal_values = _exact(first, value, "=")
    rest, rest_values = _beyond(columns[1:], bound[1:], strict)
    return f"({outer} OR ({equal} AND {rest}))", (*outer_values, *equal_values, *rest_values)


def _exact(column: ColumnFacts, value: Any, operator: str) -> Statement:
    condition = term(column, value, operator)
    if condition is None:
        raise RowLookupError(f"a value of {column.name} is too large to be a range bound")
    return condition
