# SPDX-License-Identifier: BSD-2-Clause
"""Split a table into chunks (key ranges), each sized to be read in a target time. Pure.

The first chunk has no lower bound and the last no upper bound, so a row that exists on only one server always falls
into a chunk. Boundaries of a single integer key are computed, which costs nothing. For other keys they are queried.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Optional, Sequence

from .layout import NAMED, WHOLE, ColumnFacts, Layout
from .lookup import Bound, Statement, quoted

LEAST, MOST = 1_000, 100_000
"""Minimum and maximum rows per chunk."""
_FIRST = 10_000
_GROWTH = 4.0
SPARSE = 4
"""Key values per row above which a key is too sparse to estimate row counts from."""
COUNT = "COALESCE(SUM(1), 0) AS number"
"""Counts rows. Unlike COUNT(*), which InnoDB does internally, it shows progress to a ``StallTimeout``."""


def has_integer_key(layout: Layout) -> bool:
    """Return whether the key is a single integer column, so that chunk boundaries can be computed."""
    key = layout.key_columns
    return len(key) == 1 and key[0].data_type in WHOLE and key[0].data_type != "bit"


def has_ordered_key(layout: Layout) -> bool:
    """Return whether the key supports range scans. ENUM and SET do not: their index is ordered by number."""
    key = layout.key_columns
    return bool(key) and not any(column.data_type in NAMED for column in key)


def nth_row(table: str, key: Sequence[ColumnFacts], number: int) -> str:
    """Return the clauses that select row ``number`` in the order of a key."""
    # Qualify the columns: one may have the same name as an alias such as k0.
    order = ", ".join(f"{quoted(table)}.{quoted(column.name)}" for column in key)
    return f"ORDER BY {order} LIMIT 1 OFFSET {max(number, 1) - 1}"


def statement(sql: str, values: tuple[Any, ...]) -> Statement:
    # Percent signs are doubled only in a statement with bound values.
    return sql if values else sql.replace("%%", "%"), values


class ChunkSize:
    """The adaptive chunk size: the number of rows that takes ``seconds`` to read."""

    def __init__(self, seconds: float, most: int = MOST) -> None:
        self.rows = min(_FIRST, most)
        self._seconds = seconds
        self._most = most

    def took(self, rows: int, seconds: float) -> None:
        """Adjust the size after a chunk of ``rows`` rows took ``seconds``."""
        if rows * 2 < self.rows and seconds <= self._seconds:
            return  # a small chunk is a poor sample
        factor = self._seconds / max(seconds, 0.001)
        target_rows = max(rows, 1) * min(max(factor, 1 / _GROWTH), _GROWTH)
        self.rows = int(min(max(target_rows, min(LEAST, self._most)), self._most))


@dataclasses.dataclass
class IntegerKeySplitter:
    """Computes chunk boundaries between the minimum and maximum of an integer key, from the key's density.

    A range of n key values holds at most n rows. Where the key is sparse, a wide range could hold a few rows or the
    whole table, so the boundary is queried instead. The same applies above the maximum, where new rows are inserted.
    """

    least: int
    most: int
    _from: Optional[int] = None
    _at: Optional[int] = None
    _density: float = 1.0

    def start(self, after: Bound) -> None:
        """Start the next chunk after this key."""
        self._from = self._position
        self._at = int(after[0]) if after is not None else self.least - 1

    def next(self, target_rows: int) -> Bound:
        """Return the upper bound for a chunk of about ``target_rows`` rows; None if it must be queried."""
        if self._density * SPARSE < 1:
            return None
        upto = self._position + max(1, int(target_rows / self._density))
        if upto >= self.most:
            return None
        self.start((upto,))
        return (upto,)

    def beyond(self, after: Bound, target_rows: int) -> tuple[Bound, int]:
        """Return the start key and row offset for the query that finds the next boundary.

        The row count up to the maximum is roughly known. A query from ``after`` would scan all those rows, the whole of
        a small table, only to find that nothing was inserted above them.
        """
        numbers = self.most - self._position
        if numbers <= 0 or self._density * SPARSE < 1:
            return after, target_rows
        return (self.most,), max(1, target_rows - int(numbers * self._density))

    def found(self, rows: int) -> None:
        """Update the density from the row count of the last chunk."""
        if self._from is not None:
            self._density = min(1.0, rows / max(self._position - self._from, 1))

    def covered(self) -> float:
        """Return the fraction of the key range that is done, 0 to 1."""
        return min(1.0, max(0.0, (self._position - self.least + 1) / max(self.most - self.least + 1, 1)))

    @property
    def _position(self) -> int:
        return self.least - 1 if self._at is None else self._at
