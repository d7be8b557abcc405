# SPDX-License-Identifier: BSD-2-Clause
"""Row counts and checksums of a server's tables, for comparing two copies.

The server computes the checksum over every value of every row (``rows/canonical``). A table without a key may have
duplicate rows, which cancel out in the digest, so its checksum also has a sum after a colon.
"""

from __future__ import annotations

import concurrent.futures
import queue
from typing import Callable, Optional, Sequence

from ...errors import HaError
from ...rows import canonical
from ...rows.layout import COLUMNS, UNIQUE_KEYS, Layout, layout_of
from ...rows.lookup import quoted
from ...server.session import Session
from ..definitions import SYSTEM
from ..manifest import Table

DIGITS = 64
_SCHEMAS = "SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA ORDER BY name"
_TABLES = (
    "SELECT TABLE_SCHEMA AS `schema`, TABLE_NAME AS `table` FROM information_schema.TABLES"
    f" WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN ({', '.join(['%s'] * len(SYSTEM))})"
    " ORDER BY DATA_LENGTH DESC, 1, 2"
)
_JSON_COLUMNS = (
    "SELECT TABLE_SCHEMA AS s, TABLE_NAME AS t, COLUMN_NAME AS c FROM information_schema.COLUMNS"
    " JOIN information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME) WHERE DATA_TYPE = 'json'"
    " AND GENERATION_EXPRESSION = '' AND TABLE_TYPE = 'BASE TABLE'"
    f" AND TABLE_SCHEMA NOT IN ({', '.join(['%s'] * len(SYSTEM))})"
)
_JSON_SAMPLE = 1000


def schemas(session: Session, *, within: float) -> tuple[str, ...]:
    """Return the application schemas and the collection's own."""
    found = (str(row["name"]) for row in session.query(_SCHEMAS, within=within))
    return tuple(name for name in found if name.lower() not in SYSTEM)


def table_names(session: Session, *, within: float) -> list[tuple[str, str]]:
    """Return the schema and name of every base table, largest first."""
    return [(str(row["schema"]), str(row["table"])) for row in session.query(_TABLES, SYSTEM, within=within)]


def tables_with_columns(session: Session, columns: str, *, within: float) -> frozenset[tuple[str, str]]:
    """Return the base tables with a column that matches ``columns``, a SQL condition on information_schema.COLUMNS."""
    sql = "SELECT DISTINCT TABLE_SCHEMA AS `schema`, TABLE_NAME AS `table` FROM information_schema.COLUMNS"
    found = {(str(row["schema"]), str(row["table"])) for row in session.query(f"{sql} WHERE {columns}", within=within)}
    return frozenset(found.intersection(table_names(session, within=within)))


def typed_json_warnings(session: Session, *, within: float) -> list[str]:
    """Name the JSON columns whose first rows change when dumped as text. The checksums, of the text, cannot tell."""
    found = []
    for row in session.query(_JSON_COLUMNS, SYSTEM, within=within):
        schema, name, column = (quoted(str(row[key])) for key in ("s", "t", "c"))
        sample = f"SELECT {column} AS v FROM {schema}.{name} LIMIT %s"
        changed = f"SELECT 1 FROM ({sample}) AS sample WHERE v <> CAST(CAST(v AS CHAR) AS JSON) LIMIT 1"
        if session.query(changed, (_JSON_SAMPLE,), within=within):
            found.append(
                f"{row['s']}.{row['t']}.{row['c']} has dates or other SQL values inside JSON, whose types a dump does"
                " not keep. Take clone backups too"
            )
    return found


def tables(
    sessions: Sequence[Session],
    *,
    checksums: bool,
    within: float,
    table_within: float,
    on_progress: Optional[Callable[[int, int], None]] = None,
    on_table: Optional[Callable[[Session, str, str], None]] = None,
) -> tuple[Table, ...]:
    """Return the row count and checksum of every table. Each session reads one table at a time.

    :param sessions: sessions of one server that see the same data: there are no writes, or they share a snapshot.
    :param on_progress: called with the number of finished tables and the total.
    :param on_table: called for each table with the session that reads it.
    :raises HaError: a session's error.
    """
    all_tables = table_names(sessions[0], within=within)
    free: queue.SimpleQueue[Session] = queue.SimpleQueue()
    for session in sessions:
        free.put(session)

    def one(name: tuple[str, str]) -> Table:
        session = free.get()
        try:
            if on_table is not None:
                on_table(session, *name)
            return table(session, *name, checksum=checksums, within=within, table_within=table_within)
        finally:
            free.put(session)

    found: list[Table] = []
    with concurrent.futures.ThreadPoolExecutor(len(sessions)) as pool:
        work = [pool.submit(one, name) for name in all_tables]
        try:
            for done in concurrent.futures.as_completed(work):
                found.append(done.result())
                if on_progress is not None:
                    on_progress(len(found), len(all_tables))
        except HaError:
            for each in work:
                each.cancel()
            raise
    return tuple(sorted(found, key=lambda each: (each.schema, each.table)))


def layout(session: Session, schema: str, name: str, *, within: float) -> Layout:
    """:raises HaError: ``table_gone``."""
    found = layout_of(
        session.query(COLUMNS, (schema, name), within=within), session.query(UNIQUE_KEYS, (schema, name), within=within)
    )
    if found is None:
        raise HaError(
            "table_gone",
            f"{session.name}: table {schema}.{name} was dropped or renamed before it could be read",
            evidence={"table": f"{schema}.{name}"},
            next_step="Take the backup again.",
        )
    return found


def table(session: Session, schema: str, name: str, *, checksum: bool, within: float, table_within: float) -> Table:
    """Return the row count and checksum of one table.

    :param table_within: timeout in seconds for reading it.
    """
    where = f"FROM {quoted(schema)}.{quoted(name)}"
    if not checksum:
        row = session.one(f"SELECT COUNT(*) AS number {where}".replace("%%", "%"), within=table_within)
        return Table(schema, name, int(row["number"]))
    found = layout(session, schema, name, within=within)
    aggregates = canonical.aggregate(canonical.compared(found), multiset=not found.keys)
    # Percent signs are doubled only in statements with bound values.
    row = session.one(f"SELECT {aggregates} {where}".replace("%%", "%"), within=table_within)
    total = f":{row['total'] or 0}" if not found.keys else ""
    # For an empty table the server returns zeros up to the maximum length.
    return Table(schema, name, int(row["number"]), f"{str(row['digest'])[:DIGITS]}{total}")
