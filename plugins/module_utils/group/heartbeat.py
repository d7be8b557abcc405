# SPDX-License-Identifier: BSD-2-Clause
"""The heartbeat of a group: each primary commits a row twice a second, which shows that commits succeed.

The rows replicate, so they also give each member's lag, and the write outage of an election.
"""

from __future__ import annotations

from ..server.schema import SCHEMA, query_if_exists
from ..server.session import Session
from .state import Heartbeat

INTERVAL = 0.5
TABLE = f"{SCHEMA}.group_heartbeat"

SERVES = """NOT @@GLOBAL.read_only AND NOT @@GLOBAL.offline_mode AND EXISTS (SELECT 1
    FROM performance_schema.replication_group_members
    WHERE MEMBER_ID = @@GLOBAL.server_uuid AND MEMBER_STATE = 'ONLINE' AND MEMBER_ROLE = 'PRIMARY')"""
"""SQL condition: this server is a primary that admits writes. Anywhere else a commit would be an errant transaction."""

_CREATE = f"""CREATE TABLE IF NOT EXISTS {TABLE} (
        server_uuid CHAR(36) CHARACTER SET ascii NOT NULL PRIMARY KEY,
        sequence BIGINT UNSIGNED NOT NULL,
        first_written_at DATETIME(6) NOT NULL,
        written_at DATETIME(6) NOT NULL
    ) ENGINE=InnoDB"""
_READ = f"""SELECT server_uuid, sequence, UNIX_TIMESTAMP(first_written_at) AS first_written_at,
    UNIX_TIMESTAMP(written_at) AS written_at FROM {TABLE} ORDER BY sequence, written_at"""
# A gap in its own sequence means that another member has been the primary meanwhile.
_WRITE = f"""INSERT INTO {TABLE} (server_uuid, sequence, first_written_at, written_at)
    SELECT @@GLOBAL.server_uuid, %s, NOW(6), NOW(6) FROM DUAL WHERE {SERVES}
    ON DUPLICATE KEY UPDATE first_written_at = IF(sequence + 1 = %s, first_written_at, NOW(6)), sequence = %s,
        written_at = NOW(6)"""


def read(session: Session, *, within: float) -> tuple[Heartbeat, ...]:
    """Return the heartbeats that this member has applied, oldest first."""
    rows = query_if_exists(session, _READ, within=within) or ()
    return tuple(
        Heartbeat(row["server_uuid"], int(row["sequence"]), float(row["first_written_at"]), float(row["written_at"]))
        for row in rows
    )


def write(session: Session, *, within: float) -> bool:
    """Commit a heartbeat if this server is a primary that admits writes, and return whether it is one."""
    if not int(session.one(f"SELECT {SERVES} AS serves", within=within)["serves"]):
        return False
    known = read(session, within=within)
    if not known:
        create_table(session, _CREATE, within=within)
    sequence = known[-1].sequence + 1 if known else 1
    session.execute(_WRITE, (sequence,) * 3, within=within)
    return True


def create_table(session: Session, statement: str, *, within: float) -> None:
    """Create a table of the group service, and the collection's schema if the servers have never run semi-sync."""
    session.execute(f"CREATE DATABASE IF NOT EXISTS {SCHEMA} CHARACTER SET utf8mb4", within=within)
    session.execute(statement, within=within)
