# SPDX-License-Identifier: BSD-2-Clause
"""Dump the objects that a logical backup needs in addition to its tables.

No dump tool writes accounts and general tablespaces in a form that another server can load, and mydumper 0.10 writes
routines, triggers and events in a form that no server accepts.

Each file is input for the ``mysql`` client. A statement ends with ``;;`` at the end of a line.
"""

from __future__ import annotations

from typing import Any, Iterable, Iterator, Mapping

from ...server.session import Session, identifier
from .table_checksums import SYSTEM

ACCOUNTS, PROGRAMS, TABLESPACES = "accounts.sql", "programs.sql", "tablespaces.sql"
_HEAD = b"SET NAMES utf8mb4;\nDELIMITER ;;\n"
# Roles come first: an account may have one as its default role.
_ACCOUNTS = """SELECT u.User AS user, u.Host AS host FROM mysql.user u
    WHERE u.User NOT IN ('mysql.sys', 'mysql.session', 'mysql.infoschema')
    ORDER BY NOT EXISTS (SELECT 1 FROM mysql.role_edges r WHERE r.FROM_USER = u.User AND r.FROM_HOST = u.Host), 1, 2"""
_NOT_SYSTEM = f"NOT IN ({', '.join(['%s'] * len(SYSTEM))})"
_PROGRAMS = (
    "SELECT ROUTINE_SCHEMA AS `schema`, ROUTINE_TYPE AS kind, ROUTINE_NAME AS name FROM information_schema.ROUTINES"
    f" WHERE ROUTINE_SCHEMA {_NOT_SYSTEM} ORDER BY 1, 2, 3",
    # Triggers fire in the order in which they are created.
    "SELECT TRIGGER_SCHEMA AS `schema`, 'TRIGGER' AS kind, TRIGGER_NAME AS name FROM information_schema.TRIGGERS"
    f" WHERE TRIGGER_SCHEMA {_NOT_SYSTEM} ORDER BY 1, ACTION_ORDER, 3",
    "SELECT EVENT_SCHEMA AS `schema`, 'EVENT' AS kind, EVENT_NAME AS name FROM information_schema.EVENTS"
    f" WHERE EVENT_SCHEMA {_NOT_SYSTEM} ORDER BY 1, 3",
)
_TABLESPACES = (
    "SELECT NAME AS name, IF(ZIP_PAGE_SIZE, ZIP_PAGE_SIZE, PAGE_SIZE) AS block"
    " FROM information_schema.INNODB_TABLESPACES WHERE SPACE_TYPE = 'General' AND NAME <> 'mysql' ORDER BY 1"
)


def dump_accounts(session: Session, *, within: float) -> bytes:
    """Dump every account with its grants and password hash."""
    # A hash can contain any byte, which a text literal would corrupt.
    session.execute("SET SESSION print_identified_with_as_hex = ON", within=within)
    found = session.query(_ACCOUNTS, within=within)
    names = [f"{identifier(str(row['user']))}@{identifier(str(row['host']))}" for row in found]
    statements = [_only_value(session.one(f"SHOW CREATE USER {name}", within=within)) for name in names]
    lines = [f"CREATE USER IF NOT EXISTS {each[len('CREATE USER ') :]}" for each in statements]
    for name in names:
        lines += [_only_value(row) for row in session.query(f"SHOW GRANTS FOR {name}", within=within)]
    return _file(line.encode() for line in lines)


def dump_tablespaces(session: Session, *, within: float) -> bytes:
    """Dump the general tablespaces. They are restored into the data directory, wherever their files were."""
    return _file(
        f"CREATE TABLESPACE {identifier(str(row['name']))} FILE_BLOCK_SIZE = {int(row['block'])}".encode()
        for row in session.query(_TABLESPACES, within=within)
    )


def dump_stored_programs(session: Session, *, within: float) -> bytes:
    """Dump the routines, triggers and events of all schemas, each in its original character set."""
    found = [row for sql in _PROGRAMS for row in session.query(sql, SYSTEM, within=within)]
    lines: list[bytes] = []
    session.execute("SET SESSION character_set_results = binary", within=within)
    for row in found:
        schema, kind, name = str(row["schema"]), str(row["kind"]), str(row["name"])
        shown = session.query_exact(
            f"SHOW CREATE {kind} {identifier(schema)}.{identifier(name)}", within=within, most=1
        )
        lines += _create_statements(schema, kind, dict(zip(shown.columns, shown.rows[0])))
    session.execute("SET SESSION character_set_results = utf8mb4", within=within)
    return _file(lines)


def _create_statements(schema: str, kind: str, shown: Mapping[str, bytes]) -> Iterator[bytes]:
    """Yield the CREATE statement with the session settings it was created under, which are part of the object."""
    yield b"SET NAMES utf8mb4"
    yield f"USE {identifier(schema)}".encode()
    yield b"SET character_set_client = '%s', collation_connection = '%s'" % (
        shown["character_set_client"],
        shown["collation_connection"],
    )
    yield b"SET sql_mode = '%s'" % shown["sql_mode"]
    if shown.get("time_zone"):
        yield b"SET time_zone = '%s'" % shown["time_zone"]
    yield shown["SQL Original Statement" if kind == "TRIGGER" else f"Create {kind.title()}"]


def _only_value(row: Mapping[str, Any]) -> str:
    return str(next(iter(row.values())))


def _file(lines: Iterable[bytes]) -> bytes:
    return _HEAD + b"".join(line + b";;\n" for line in lines)
