# SPDX-License-Identifier: BSD-2-Clause
"""One consistent snapshot, shared by a dump tool and our own sessions.

No tool reports the GTID set of its dump on all MySQL versions, and on some versions the tools let DDL through. So
commits are blocked briefly (FLUSH TABLES WITH READ LOCK) until the tool and our sessions have opened their snapshots,
and DDL is blocked until the end (LOCK INSTANCE FOR BACKUP).
"""

from __future__ import annotations

import time
from contextlib import contextmanager
from typing import Callable, Iterator, NamedTuple, Optional, Protocol, Sequence

from ...errors import HaError
from ...gtid import GtidSet
from ...mysql_errors import ER
from ...server import processlist_query, xa
from ...server.executed import read_executed
from ...server.read_lock import LOCK_TIMEOUT, START_SNAPSHOT, LockPolicy, commits_blocked, release_lock
from ...server.session import Session, StatementFailed

_LOCK_POLICY = LockPolicy(attempts=6, long_statement=2, alternative="the method clone")
_OPENED_WITHIN = 10.0
_POLL_INTERVAL = 0.12
"""InnoDB refreshes INNODB_TRX only if it has not been read for 0.1 s."""
# The _pid attribute identifies the tool's connections. One that is still in START TRANSACTION has no snapshot yet.
_OPENED = """SELECT COUNT(DISTINCT t.PROCESSLIST_ID) AS number
    FROM performance_schema.session_connect_attrs a
    JOIN performance_schema.threads t ON t.PROCESSLIST_ID = a.PROCESSLIST_ID
    {} WHERE a.ATTR_NAME = '_pid' AND a.ATTR_VALUE = %s AND t.PROCESSLIST_USER = %s
        AND COALESCE(t.PROCESSLIST_INFO, '') NOT LIKE 'START TRANSACTION%%'"""
_BY_INNODB = _OPENED.format("JOIN information_schema.INNODB_TRX x ON x.trx_mysql_thread_id = t.PROCESSLIST_ID")
_BY_EVENTS = _OPENED.format(
    "JOIN performance_schema.events_transactions_current x ON x.THREAD_ID = t.THREAD_ID AND x.STATE = 'ACTIVE'"
    " JOIN performance_schema.events_statements_summary_by_thread_by_event_name s ON s.THREAD_ID = t.THREAD_ID"
    " AND s.EVENT_NAME = 'statement/sql/begin' AND s.COUNT_STAR > s.SUM_ERRORS"
)

_ACTIVE_SESSIONS = """SELECT COUNT(*) AS number FROM performance_schema.session_connect_attrs a
    JOIN performance_schema.threads t ON t.PROCESSLIST_ID = a.PROCESSLIST_ID
    WHERE a.ATTR_NAME = '_pid' AND a.ATTR_VALUE = %s AND t.PROCESSLIST_USER = %s AND t.PROCESSLIST_COMMAND <> 'Sleep'"""


class Program(Protocol):
    """A dump tool. ``number``: its PID; ``snapshots``: the number of snapshots that it opens."""

    snapshots: int

    @property
    def number(self) -> int: ...

    def start(self) -> None: ...

    def has_begun(self) -> bool:
        """Return whether the tool has logged that all its sessions are connected; True for a single-session tool."""

    def still_runs(self) -> bool:
        """Return False once the tool has exited successfully: all it read under the read lock is consistent.

        :raises HaError: the tool failed.
        """


class Snapshot(NamedTuple):
    """The exact GTID set, and the prepared XA transactions; None if the account cannot list them."""

    gtids: GtidSet
    prepared_xa: Optional[xa.Prepared]


class BackupLock:
    """LOCK INSTANCE FOR BACKUP, held by a dedicated session."""

    def __init__(self, session: Session, within: float) -> None:
        self._session = session
        self._within = within

    def still_held(self) -> None:
        """Check that the lock is still held. Call this regularly to keep the connection alive, and once at the end.

        :raises HaError: ``ddl_not_kept_out``.
        """
        try:
            self._session.execute("DO 0", within=self._within)
        except HaError as error:
            raise HaError(
                "ddl_not_kept_out",
                f"{self._session.name}: the connection that held the backup lock was lost, so the backup may mix old"
                " and new table definitions",
                evidence={"member": self._session.name, "error": error.message},
                next_step="Take the backup again.",
            ) from error

    def is_tool_active(self, program: Program, user: str) -> bool:
        """Return whether the server is executing a statement for this tool."""
        return bool(self._session.one(_ACTIVE_SESSIONS, (str(program.number), user), within=self._within)["number"])


@contextmanager
def backup_lock(session: Session, *, within: float) -> Iterator[BackupLock]:
    """Block DDL (CREATE, ALTER, DROP) for the duration of the block. Rows may still change.

    :raises HaError: ``ddl_at_work``.
    """
    session.execute(f"SET SESSION lock_wait_timeout = {LOCK_TIMEOUT}", within=within)
    try:
        session.execute("LOCK INSTANCE FOR BACKUP", within=LOCK_TIMEOUT + within)
    except StatementFailed as error:
        if error.errno != ER.LOCK_WAIT_TIMEOUT:
            raise
        raise HaError(
            "ddl_at_work",
            f"{session.name}: cannot take the backup lock: a DDL statement is running",
            evidence={"member": session.name},
            next_step="Wait for it to finish (SHOW PROCESSLIST), then run the backup again.",
        ) from error
    try:
        yield BackupLock(session, within)
    finally:
        release_lock(session, "UNLOCK INSTANCE", within)


def open_together(
    locker: Session,
    readers: Sequence[Session],
    program: Program,
    user: str,
    *,
    within: float,
    sleep: Callable[[float], None] = time.sleep,
) -> Snapshot:
    """Start the tool so that it and the readers see the same snapshot.

    :param user: the account that the tool logs in as.
    :raises HaError: ``snapshot_not_locked``, ``snapshot_not_seen``.
    """
    with commits_blocked(locker, _LOCK_POLICY, within, sleep):
        for reader in readers:
            reader.execute(START_SNAPSHOT, within=within)
        program.start()
        _wait_for(locker, program, user, within, sleep)
        gtids, xids = read_executed(locker, within=within), xa.prepared(locker, within=within)
        return Snapshot(gtids, None if xids is None else xa.count_changes(locker, xids, within=within))


def _wait_for(locker: Session, program: Program, user: str, within: float, sleep: Callable[[float], None]) -> None:
    """Wait until the tool has opened its snapshots. All commits are blocked meanwhile."""
    deadline: Optional[float] = None
    while True:
        sleep(_POLL_INTERVAL)
        begun = program.has_begun()
        (row,) = processlist_query.query(locker, _BY_INNODB, _BY_EVENTS, (str(program.number), user), within=within)
        opened = int(row["number"])
        if (begun and opened >= program.snapshots) or not program.still_runs():
            return
        now = time.monotonic()
        deadline = deadline or now + _OPENED_WITHIN
        if now > deadline:
            raise HaError(
                "snapshot_not_seen",
                f"{locker.name}: the tool opened {opened} of {program.snapshots} snapshots in {_OPENED_WITHIN:g} s",
                evidence={"member": locker.name, "opened": opened, "expected": program.snapshots},
                next_step="Run the backup again when the server is less busy. It needs performance_schema, with"
                " performance_schema_session_connect_attrs_size other than 0.",
            )
