# SPDX-License-Identifier: BSD-2-Clause
"""Dump, in mydumper's file format, the rows of the tables that mydumper would silently corrupt.

It omits invisible columns and keeps only six digits of a FLOAT; 0.10 also omits columns with an expression default
(including CURRENT_TIMESTAMP). Tables that it would never finish splitting into chunks are dumped here too, and those
whose files it would not name after them.
"""

from __future__ import annotations

import os
from typing import Any, Callable

from ...errors import HaError, os_error
from ...rows import literals
from ...server.deadline import StallTimeout
from ...server.session import Session
from ...sql_text import identifier
from . import table_checksums
from .dump_definitions import HEAD
from .mydumper_release import Release

FLOAT_COLUMNS = "DATA_TYPE = 'float' AND GENERATION_EXPRESSION = ''"
COLUMNS_LOST_BY_MYDUMPER = f"({FLOAT_COLUMNS}) OR LOCATE('INVISIBLE', EXTRA)"
"""SQL conditions on columns, for ``tables_with_columns``."""
ROWS = 1_000_000
"""Approximate number of rows per file."""
_STATEMENT_SIZE = 1 << 20
"""Approximate size of a statement in bytes."""
_COLUMN = "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME"
_FIRST_INDEX_COLUMNS = f"{_COLUMN}, INDEX_NAME FROM information_schema.STATISTICS WHERE SEQ_IN_INDEX = 1"
_INDEXED_INTEGERS = f"""{_COLUMN} FROM information_schema.COLUMNS
    WHERE COLUMN_KEY <> '' AND DATA_TYPE IN ('smallint', 'mediumint', 'int', 'bigint')"""


def lost_columns(release: Release) -> str:
    """Return the SQL condition on the columns that this release of mydumper does not dump exactly."""
    return COLUMNS_LOST_BY_MYDUMPER + (" OR LOCATE('DEFAULT_GENERATED', EXTRA)" if release.omits_defaults else "")


def _chunk_keys(session: Session, within: float) -> set[tuple[str, ...]]:
    """Return the integer columns by which mydumper may split a table. A join on the server takes quadratic time."""
    indexes, integers = (
        [tuple(map(str, row.values())) for row in session.query(sql, within=StallTimeout(within))]
        for sql in (_FIRST_INDEX_COLUMNS, _INDEXED_INTEGERS)
    )
    keyed = {each[:2] for each in indexes if each[3] == "PRIMARY"}
    return {each[:3] for each in indexes if each[3] == "PRIMARY" or each[:2] not in keyed}.intersection(integers)


def tables_with_overflowing_keys(session: Session, *, within: float, table_within: float) -> set[tuple[str, str]]:
    """Return the tables whose largest key is negative or needs 64 bits: mydumper's unsigned counter overflows."""
    base_tables, found = set(table_checksums.table_names(session, within=within)), set()
    for schema, table, key in _chunk_keys(session, within):
        if (schema, table) in base_tables:
            sql = f"SELECT MAX({identifier(key)}) AS largest FROM {identifier(schema)}.{identifier(table)}"
            if not 0 <= int(session.one(sql, within=table_within)["largest"] or 0) < 1 << 63:
                found.add((schema, table))
    return found


def write(
    session: Session,
    schema: str,
    table: str,
    dump: str,
    throttle: Callable[[], None],
    *,
    within: float,
    table_within: float,
) -> None:
    """Write the rows of one table as this session sees them.

    :param throttle: called after each statement; blocks until more may be written.
    :raises HaError: ``copy_incomplete``, ``repository_unusable``, or a session's error.
    """
    named = f"{identifier(schema)}.{identifier(table)}"
    if "/" in named:
        raise _incomplete(named, "its name contains a slash and cannot be a file name")
    prefix = os.path.join(dump, f"{schema}.{table}")
    columns = literals.written(table_checksums.layout(session, schema, table, within=within))
    insert = (
        f"INSERT INTO {identifier(table)} ({', '.join(identifier(each.name) for each in columns)}) VALUES\n".encode()
    )
    rows: list[bytes] = []
    buffered = written = 0

    def flush() -> None:
        nonlocal buffered, written
        _append(f"{prefix}.{written // ROWS:05}.sql", insert + b",\n".join(rows) + b";\n")
        buffered, written = 0, written + len(rows)
        rows.clear()
        throttle()

    def add_row(row: tuple[Any, ...]) -> None:
        nonlocal buffered
        if row[0] is None:
            raise _incomplete(named, "one of its rows is larger than max_allowed_packet as SQL text")
        rows.append(literals.one_line(row[0]))
        buffered += len(row[0])
        if buffered >= _STATEMENT_SIZE:
            flush()

    try:
        session.each_row(
            f"SELECT {literals.row(columns).replace('%%', '%')} FROM {named}", add_row, within=table_within
        )
    except HaError:
        session.close()
        raise
    if rows:
        flush()


def _append(path: str, statement: bytes) -> None:
    try:
        with open(path, "ab") as file:
            file.writelines((b"" if file.tell() else HEAD, statement))
    except OSError as error:
        # The session would mistake a bare OSError for a connection failure.
        next_step = "Free up disk space or repair the file system, then take the backup again."
        raise os_error("repository_unusable", path, error, next_step, path=path, errno=error.errno) from error


def _incomplete(named: str, why: str) -> HaError:
    return HaError(
        "copy_incomplete",
        f"{named} cannot be dumped: {why}",
        evidence={"table": named},
        next_step="Use the method clone.",
    )
