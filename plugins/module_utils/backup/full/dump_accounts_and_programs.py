# SPDX-License-Identifier: BSD-2-Clause
"""Dump the objects that a logical backup needs in addition to its tables.

No dump tool writes accounts and general tablespaces in a form that another server can load. ``dump_definitions`` writes
``programs.sql``.

Each file is input for the ``mysql`` client. A statement ends with ``;;`` at the end of a line.
"""

from __future__ import annotations

from typing import Any, Iterable, Mapping

from ...server.session import Session
from ...sql_text import identifier

ACCOUNTS, PROGRAMS, TABLESPACES = "accounts.sql", "programs.sql", "tablespaces.sql"
_HEAD = b"SET NAMES utf8mb4;\nDELIMITER ;;\n"
# Roles come first: an account may have one as its default role.
_ACCOUNTS = """SELECT u.User AS user, u.Host AS host FROM mysql.user u
    WHERE u.User NOT IN ('mysql.sys', 'mysql.session', 'mysql.infoschema')
    ORDER BY NOT EXISTS (SELECT 1 FROM mysql.role_edges r WHERE r.FROM_USER = u.User AND r.FROM_HOST = u.Host), 1, 2"""
_TABLESPACES = (
    "SELECT NAME AS name, IF(ZIP_PAGE_SIZE, ZIP_PAGE_SIZE, PAGE_SIZE) AS block, ENCRYPTION AS encrypted"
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
        + (b" ENCRYPTION = 'Y'" if row["encrypted"] == "Y" else b"")
        for row in session.query(_TABLESPACES, within=within)
    )


def _only_value(row: Mapping[str, Any]) -> str:
    return str(next(iter(row.values())))


def _file(lines: Iterable[bytes]) -> bytes:
    return _HEAD + b"".join(line + b";;\n" for line in lines)
