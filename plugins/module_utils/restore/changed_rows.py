# SPDX-License-Identifier: BSD-2-Clause
"""Summarize the row changes that individual binlog transactions made to a table.

Only one event is in memory at a time, whatever the size of the transaction.
"""

from __future__ import annotations

import dataclasses
from typing import Iterable, Iterator, Optional

from ..binlog import events
from ..binlog.cascades import folded
from ..binlog.events import HEADER_LENGTH, ROWS_KINDS, FormatDescription, Kind
from ..binlog.files import Content, contents_of
from ..binlog.rows import Decoder
from ..binlog.statement_names import TableName
from ..errors import HaError

MAX_COUNTED_ROWS = 500_000
"""Maximum number of rows counted per transaction."""
_PAYLOAD_FIELDS = 64
"""Maximum size of the fields that precede the compressed data in a transaction payload event."""


class TransactionReader:
    """Forward-only reader of transactions in one binlog file."""

    def __init__(self, pieces: Iterable[bytes]) -> None:
        self._pieces = iter(pieces)
        self._buffer = b""
        self._base = 0
        """File offset of the first buffered byte."""
        self._at = 0

    def _read(self, length: int) -> bytes:
        """Return the next ``length`` bytes.

        :raises EOFError: the file ends first.
        """
        while self._base + len(self._buffer) < self._at + length:
            piece = next(self._pieces, b"")
            if not piece:
                raise EOFError
            passed = min(self._at - self._base, len(self._buffer))
            parts, end = [self._buffer[passed:], piece], self._base + len(self._buffer) + len(piece)
            while self._at < end < self._at + length and (piece := next(self._pieces, b"")):
                parts.append(piece)
                end += len(piece)
            self._base, self._buffer = self._base + passed, b"".join(parts)
        begin, self._at = self._at - self._base, self._at + length
        return self._buffer[begin : begin + length]

    def transaction(self, offset: int, length: int, form: FormatDescription) -> Iterator[Content]:
        """Yield the events of one transaction, expanding a compressed payload into the events inside it.

        :raises EOFError: the transaction is incomplete.
        :raises HaError: see ``contents_of``.
        """
        end = offset + length
        while offset < end:
            self._at = offset
            header = events.decode_header(self._read(HEADER_LENGTH))
            size = header.length - HEADER_LENGTH - form.trailer
            if header.kind == Kind.TRANSACTION_PAYLOAD:
                payload = events.decode_payload(self._read(min(size, _PAYLOAD_FIELDS)))
                self._at = offset + HEADER_LENGTH + payload.offset
                yield from contents_of(payload, self._read, form)
            else:
                yield Content(header.kind, self._read(size), form)
            offset += max(header.length, HEADER_LENGTH)


@dataclasses.dataclass
class RowChanges:
    """Totals for one kind of row change in a transaction.

    ``size``: bytes of row events. ``thread``: thread ID of the originating session. ``rows``: rows counted.
    ``all_rows``: the count is complete.
    """

    thread: int
    all_rows: bool
    size: int = 0
    rows: int = 0
    tables: set[str] = dataclasses.field(default_factory=set)


def summarize_changes(
    transaction: Iterable[Content], table: Optional[TableName], *, count: bool = False
) -> dict[str, RowChanges]:
    """Return the totals of a transaction, keyed by ``write``, ``update`` and ``delete``.

    :param table: the table to report on; None for all tables.
    :param count: also count rows, which is many times slower.
    """
    found: dict[str, RowChanges] = {}
    matching_tables: dict[int, str] = {}
    thread, decoder = 0, Decoder()
    for kind, body, form in transaction:
        if kind == Kind.QUERY:
            thread = int.from_bytes(body[:4], "little")
        elif kind == Kind.TABLE_MAP:
            mapped = events.decode_table_map(body, form)
            if table is None or folded(TableName(mapped.schema, mapped.table)) == folded(table):
                matching_tables[mapped.table_id] = f"{mapped.schema}.{mapped.table}"
                count = count and _count_rows(decoder, Content(kind, body, form)) is not None
        elif matching_tables and kind in ROWS_KINDS:
            rows = events.decode_rows(body, kind, form)
            if rows.table_id in matching_tables:
                totals = found.setdefault(rows.operation, RowChanges(thread, count))
                totals.size += len(body)
                totals.tables.add(matching_tables[rows.table_id])
                number = (
                    _count_rows(decoder, Content(kind, body, form))
                    if count and totals.rows < MAX_COUNTED_ROWS
                    else None
                )
                totals.rows, totals.all_rows = totals.rows + (number or 0), totals.all_rows and number is not None
    return found


def _count_rows(decoder: Decoder, event: Content) -> Optional[int]:
    """Count the rows in an event; return None if the decoder does not support their format."""
    try:
        return sum(1 for _change in decoder.feed(*event))
    except HaError as error:
        if error.code != "binlog_rows_unsupported":
            raise
        return None
