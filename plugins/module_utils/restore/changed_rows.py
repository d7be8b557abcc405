# SPDX-License-Identifier: BSD-2-Clause
"""Summarize the row changes that individual binlog transactions made to a table.

Only one event is in memory at a time, whatever the size of the transaction.
"""

from __future__ import annotations

import dataclasses
from typing import Collection, Iterable, Optional

from ..binlog import events
from ..binlog.cascades import folded
from ..binlog.events import ROWS_KINDS, Kind
from ..binlog.files import Content
from ..binlog.rows import Decoder
from ..binlog.statement_names import TableName
from ..errors import HaError

MAX_COUNTED_ROWS = 500_000
"""Maximum number of rows counted per transaction."""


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


def is_wanted(named: TableName, wanted: Collection[TableName]) -> bool:
    """Return whether this table or its schema is among the folded names."""
    name = folded(named)
    return name in wanted or TableName(name.schema, "") in wanted


def summarize_changes(
    transaction: Iterable[Content], wanted: Collection[TableName], *, count: bool = False
) -> dict[str, RowChanges]:
    """Return the totals of a transaction, keyed by ``write``, ``update`` and ``delete``.

    :param wanted: the tables and schemas to report on, as ``folded`` returns them; empty for all tables.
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
            if not wanted or is_wanted(TableName(mapped.schema, mapped.table), wanted):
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
