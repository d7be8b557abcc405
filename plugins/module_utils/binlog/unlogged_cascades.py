# SPDX-License-Identifier: BSD-2-Clause
"""Find the tables in a binlog whose deletes and updates may have caused unlogged cascades (``key_rows``)."""

from __future__ import annotations

from typing import Optional

from ..errors import HaError
from . import events
from .events import GTID_KINDS, MAGIC, ROWS_KINDS, Kind
from .files import BinlogFile
from .key_rows import rows_header
from .statement_names import TableName


def tables_with_unlogged_cascades(path: str) -> Optional[frozenset[TableName]]:
    """Return the tables whose deletes and updates in this binlog file may have caused unlogged cascades.

    The file must end with a complete transaction, as an archive does. Return None if it cannot be fully decoded: any
    table may then be affected.

    :raises HaError: ``binlog_unreadable``.
    """
    found: set[TableName] = set()
    maps: dict[int, TableName] = {}
    try:
        with BinlogFile.open(path) as log:
            for kind, body, form in log.contents(len(MAGIC), log.size):
                if kind in GTID_KINDS:
                    maps.clear()
                elif kind == Kind.TABLE_MAP:
                    table = events.decode_table_map(body, form)
                    maps[table.table_id] = TableName(table.schema, table.table)
                elif kind in ROWS_KINDS:
                    header = rows_header(kind, body, 0, form)
                    if header.cascades and header.table_id in maps:
                        found.add(maps[header.table_id])
    except HaError as error:
        if error.code == "binlog_unreadable":
            raise
        return None
    return frozenset(found)
