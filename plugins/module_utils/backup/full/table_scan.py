# SPDX-License-Identifier: BSD-2-Clause
"""The row count and checksum of one table, added up from key ranges that several sessions read at once."""

from __future__ import annotations

import threading
import time
from typing import Callable

from ...rows import canonical, chunks, lookup
from ...rows.layout import Layout
from ...rows.lookup import Bound, Range
from ...server.session import Row, Session
from ..manifest import Table

_DIGITS = 64
_CHUNK_SECONDS, _MOST_ROWS = 0.5, 1_000_000
_WHOLE = Range(None, None)


class TableScan:
    """The scan of one table, divided into key ranges.

    One thread takes ranges until ``is_split`` is true, and any thread may read them. The thread that finishes the last
    range calls ``on_done``.
    """

    def __init__(
        self, schema: str, name: str, layout: Layout, checksum: bool, within: float, on_done: Callable[[Table], None]
    ) -> None:
        self._table = schema, name
        self._layout, self._checksum, self._within, self._on_done = layout, checksum, within, on_done
        self._size = chunks.ChunkSize(_CHUNK_SECONDS, _MOST_ROWS)
        self._lock = threading.Lock()
        self._after: Bound = None
        self._is_dense = False
        self._unread = self._rows = self._digest = self._total = 0
        self.has_ranges = chunks.has_ordered_key(layout)
        self.is_split = False

    def _select(self, session: Session, what: str, range_: Range, clauses: str = "") -> Row:
        condition, values = lookup.within(self._layout, range_)
        sql = f"SELECT {what} FROM {'.'.join(map(lookup.quoted, self._table))} WHERE {condition} {clauses}"
        return session.one(*chunks.statement(sql, values), within=self._within)

    def has_more_rows(self, session: Session, rows: int) -> bool:
        return bool(self._select(session, "1", _WHOLE, f"LIMIT 1 OFFSET {rows}"))

    def rest(self) -> Range:
        return self._take(None)

    def next_range(self, session: Session) -> Range:
        if not self.has_ranges:
            return self.rest()
        after, number = self._after, self._size.rows
        if self._is_dense and after is not None:
            # The next key after a computed one is found without a scan, and skips any gap.
            after, number = (after[0] + number - 1,), 1
        key = self._layout.key_columns
        row = self._select(
            session, canonical.key_values(key), Range(after, None), chunks.nth_row(self._table[1], key, number)
        )
        return self._take(canonical.key_of(key, row) if row else None)

    def _take(self, upto: Bound) -> Range:
        with self._lock:
            after, self._after, self.is_split = self._after, upto, upto is None
            self._unread += 1
        return Range(after, upto)

    def read(self, session: Session, range_: Range) -> int:
        """Add a range to the result, and return its row count."""
        layout, began = self._layout, time.monotonic()
        what = chunks.COUNT
        if self._checksum:
            what = canonical.aggregate(canonical.compared(layout), multiset=not layout.keys)
        row = self._select(session, what, range_)
        rows = int(row["number"])
        with self._lock:
            self._size.took(rows, time.monotonic() - began)
            if range_.after and range_.upto and chunks.has_integer_key(layout):
                self._is_dense = rows * chunks.SPARSE >= range_.upto[0] - range_.after[0]
            self._rows += rows
            # For an empty range the server returns zeros up to the maximum length.
            self._digest ^= int(str(row.get("digest", "0"))[:_DIGITS], 16)
            self._total += int(row.get("total") or 0)
            self._unread -= 1
            if self.is_split and not self._unread:
                checksum = f"{self._digest:0{_DIGITS}X}" + ("" if layout.keys else f":{self._total}")
                self._on_done(Table(*self._table, self._rows, checksum if self._checksum else ""))
        return rows
