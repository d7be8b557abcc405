# SPDX-License-Identifier: BSD-2-Clause
"""Row counts and checksums of a server's tables, for comparing two copies.

The server computes the checksum over every value of every row (``rows/canonical``). A table without a key may have
duplicate rows, which cancel out in the digest, so its checksum also has a sum after a colon.
"""

from __future__ import annotations

import contextlib
import queue
from typing import Callable, Iterator, Optional, Sequence

from ...errors import HaError
from ...rows.layout import Layout
from ...rows.layout_reader import read_layout
from ...rows.lookup import Range, quoted
from ...server.deadline import StallTimeout
from ...server.session import Session
from ..definitions import SYSTEM
from ..manifest import Table
from ..workers import Meter, Workers
from .table_scan import TableScan

_SCHEMAS = "SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA ORDER BY name"
_TABLES = (
    "SELECT TABLE_SCHEMA AS `schema`, TABLE_NAME AS `table` FROM information_schema.TABLES"
    f" WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN ({', '.join(['%s'] * len(SYSTEM))})"
    " ORDER BY 1, 2"
)
_JSON_COLUMNS = (
    "SELECT TABLE_SCHEMA AS s, TABLE_NAME AS t, COLUMN_NAME AS c FROM information_schema.COLUMNS"
    " JOIN information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME) WHERE DATA_TYPE = 'json'"
    " AND GENERATION_EXPRESSION = '' AND TABLE_TYPE = 'BASE TABLE'"
    f" AND TABLE_SCHEMA NOT IN ({', '.join(['%s'] * len(SYSTEM))})"
)
_JSON_SAMPLE = 1000
_ESTIMATE = "SELECT TABLE_ROWS AS number FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s"
SMALL = 10_000
"""The number of rows up to which a table is read with one statement."""


def schemas(session: Session, *, within: float) -> tuple[str, ...]:
    """Return the application schemas and the collection's own."""
    found = (str(row["name"]) for row in session.query(_SCHEMAS, within=within))
    return tuple(name for name in found if name.lower() not in SYSTEM)


def table_names(session: Session, *, within: float) -> list[tuple[str, str]]:
    """Return the schema and name of every base table."""
    return [
        (str(row["schema"]), str(row["table"])) for row in session.query(_TABLES, SYSTEM, within=StallTimeout(within))
    ]


def tables_with_columns(session: Session, columns: str, *, within: float) -> frozenset[tuple[str, str]]:
    """Return the base tables with a column that matches ``columns``, a SQL condition on information_schema.COLUMNS."""
    sql = "SELECT DISTINCT TABLE_SCHEMA AS `schema`, TABLE_NAME AS `table` FROM information_schema.COLUMNS"
    found = {
        (str(row["schema"]), str(row["table"]))
        for row in session.query(f"{sql} WHERE {columns}", within=StallTimeout(within))
    }
    return frozenset(found.intersection(table_names(session, within=within)))


def typed_json_warnings(session: Session, *, within: float) -> list[str]:
    """Name the JSON columns whose first rows change when dumped as text. The checksums, of the text, cannot tell."""
    found = []
    for row in session.query(_JSON_COLUMNS, SYSTEM, within=StallTimeout(within)):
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
    on_progress: Callable[[str], None] = lambda _line: None,
    on_table: Optional[Callable[[Session, str, str], None]] = None,
) -> tuple[Table, ...]:
    """Return the row count and checksum of every table. The sessions share the key ranges of a large one.

    :param sessions: sessions of one server that see the same data: there are no writes, or they share a snapshot.
    :param table_within: the timeout of a statement that reads rows.
    :param on_table: called for each table with one of the sessions.
    :raises HaError: a session's error. The sessions are then unusable.
    """
    free: queue.SimpleQueue[Session] = queue.SimpleQueue()
    for each in sessions:
        # The bound of a key range may be a zero date.
        each.execute("SET SESSION sql_mode = 'ALLOW_INVALID_DATES'", within=within)
        free.put(each)
    found: list[Table] = []
    large: list[tuple[bool, tuple[str, str], int]] = []

    @contextlib.contextmanager
    def borrowed() -> Iterator[Session]:
        session = free.get()
        try:
            yield session
        finally:
            free.put(session)

    def abort() -> None:
        for session in sessions:
            session.abort()

    def scan_of(session: Session, name: tuple[str, str]) -> TableScan:
        return TableScan(*name, layout(session, *name, within=within), checksums, table_within, found.append)

    def read_if_small(name: tuple[str, str]) -> None:
        with borrowed() as session:
            if on_table is not None:
                on_table(session, *name)
            scan = scan_of(session, name)
            if scan.has_more_rows(session, SMALL):
                large.append((scan.has_ranges, name, int(session.one(_ESTIMATE, name, within=within)["number"] or 0)))
            else:
                scan.read(session, scan.rest())
        workers.advance(1)

    def ranges() -> Iterator[tuple[TableScan, Range]]:
        # A table that cannot be split comes first: it keeps one session busy for long.
        for _has_ranges, name, _rows in sorted(large):
            with borrowed() as session:
                scan = scan_of(session, name)
            while not scan.is_split:
                with borrowed() as session:
                    range_ = scan.next_range(session)
                yield scan, range_

    def read_range(work: tuple[TableScan, Range]) -> None:
        with borrowed() as session:
            workers.advance(work[0].read(session, work[1]))

    names = table_names(sessions[0], within=within)
    workers = Workers(len(sessions), Meter(on_progress, "reading small tables", len(names), "tables"), abort)
    workers.run(read_if_small, names)
    if large:
        rows = sum(estimate for _has_ranges, _name, estimate in large)
        workers = Workers(len(sessions), Meter(on_progress, "reading large tables", rows, "rows"), abort)
        workers.run(read_range, ranges())
    return tuple(sorted(found, key=lambda each: (each.schema, each.table)))


def layout(session: Session, schema: str, name: str, *, within: float) -> Layout:
    """Read the layout of a table that must still exist.

    :raises HaError: ``table_gone``.
    """
    found = read_layout(session, (schema, name), within=within)
    if found is None:
        raise HaError(
            "table_gone",
            f"{session.name}: table {schema}.{name} was dropped or renamed before it could be read",
            evidence={"table": f"{schema}.{name}"},
            next_step="Take the backup again.",
        )
    return found
