# SPDX-License-Identifier: BSD-2-Clause
"""The heartbeat of a group: each primary commits a row twice a second, which shows that commits succeed.

The rows replicate, so they also give each member's lag, and the write outage of an election.
"""

from __future__ import annotations

import threading
import time
from typing import Callable, Optional

from ..errors import HaError
from ..mysql_errors import ER
from ..server.schema import SCHEMA, query_if_exists
from ..server.session import ConnectFailed, Session, StatementFailed
from .state import Heartbeat

INTERVAL = 0.5
_ELECTION_POLL = 0.2
_RELOAD_GRACE = 5.0
"""Seconds for which a table that was dropped or emptied is left alone. Writing it would abort the load of a dump."""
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


def is_server_full(error: HaError) -> bool:
    return isinstance(error, ConnectFailed) and error.errno == ER.CON_COUNT


class Writer:
    """Commits heartbeats while its member is a primary that admits writes. Other threads read its attributes.

    * ``alive_at``: the monotonic time at which it last committed, or found that it should not.
    * ``written``: the number of its commits. ``connection``: the ID of its session.
    * ``error``: why the last heartbeat was not written. ``own_fault``: that says nothing about the clients' commits.
    """

    def __init__(self) -> None:
        self.alive_at = time.monotonic()
        self.written = self.connection = self._sequence = 0
        self.error, self.own_fault = "", False
        self.refused = False
        """Whether the server had no free connection for it."""
        self._emptied_at: Optional[float] = None

    def run(self, connect: Callable[[], Session], due: Callable[[], bool], end: threading.Event, within: float) -> None:
        pause = 0.0
        while not end.wait(pause):
            pause = INTERVAL
            try:
                session = connect()
                row = session.one(f"SELECT CONNECTION_ID() AS id, {SERVES} AS serves", within=within)
                self.connection = row["id"]
                if due() and int(row["serves"]):
                    self.error = self.write(session, within=within)
                else:
                    pause, self._sequence, self.error = _ELECTION_POLL, 0, ""
                self.alive_at, self.own_fault, self.refused = time.monotonic(), False, False
            except HaError as error:
                self.refused = is_server_full(error)
                altered = isinstance(error, StatementFailed) and error.errno in ER.NAMES_ONLY
                self.error, self.own_fault = error.message, altered or isinstance(error, ConnectFailed)

    def write(self, session: Session, *, within: float) -> str:
        """Commit a heartbeat, or return why it must wait."""
        known = read(session, within=within)
        if not known:
            self._emptied_at = self._emptied_at or time.monotonic()
            if self._sequence and time.monotonic() - self._emptied_at < _RELOAD_GRACE:
                return f"{TABLE} was dropped or emptied; the group service restores it within {_RELOAD_GRACE:g} s"
            create_table(session, _CREATE, within=within)
        # A recovery compares these numbers, so they must not go back when an older dump is loaded.
        sequence = max(known[-1].sequence if known else 0, self._sequence) + 1
        session.execute(_WRITE, (sequence,) * 3, within=within)
        self._sequence, self._emptied_at = sequence, None
        self.written += 1
        return ""


def create_table(session: Session, statement: str, *, within: float) -> None:
    """Create a table of the group service, and the collection's schema if the servers have never run semi-sync."""
    session.execute(f"CREATE DATABASE IF NOT EXISTS {SCHEMA} CHARACTER SET utf8mb4", within=within)
    session.execute(statement, within=within)
