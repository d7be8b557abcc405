# SPDX-License-Identifier: BSD-2-Clause
"""The XA transactions of one server.

A prepared transaction belongs to no session. It keeps its locks across restarts, and is copied by a clone but not by a
dump. MySQL accepts XA COMMIT and XA ROLLBACK even under ``super_read_only``.

An XID is written as in the binlog, ``X'gtrid',X'bqual',formatID``, which is also valid in a statement.
"""

from __future__ import annotations

from typing import NamedTuple, Optional

from ..mysql_errors import ER
from . import client_sessions, processlist_query
from .deadline import Deadline
from .session import Row, Session, StatementFailed

_ROLLED_BACK = ER.XA_RBROLLBACK
"""The response to ending a transaction that had changed nothing."""
_ACCESS_DENIED = (ER.SPECIFIC_ACCESS_DENIED, ER.XAER_RMERR)
"""MySQL reports the missing privilege XA_RECOVER_ADMIN as XAER_RMERR."""
_POLL_INTERVAL = 0.01
_CLIENTS = """SELECT DISTINCT t.PROCESSLIST_ID AS id FROM performance_schema.threads t
    LEFT JOIN performance_schema.events_statements_summary_by_thread_by_event_name s ON s.THREAD_ID = t.THREAD_ID
        AND s.EVENT_NAME LIKE 'statement/sql/xa%' AND s.COUNT_STAR > 0
    WHERE t.NAME = 'thread/sql/one_connection' AND t.PROCESSLIST_ID <> CONNECTION_ID()
        AND (s.THREAD_ID IS NOT NULL OR t.PROCESSLIST_STATE = 'Waiting for commit lock')"""
_WITH_CHANGES = """SELECT COUNT(*) AS number FROM information_schema.INNODB_TRX WHERE trx_rows_modified > 0
    AND (trx_mysql_thread_id = 0 OR trx_mysql_thread_id IN (SELECT t.PROCESSLIST_ID FROM performance_schema.threads t
        JOIN performance_schema.events_transactions_current x USING (THREAD_ID) WHERE x.XA_STATE = 'PREPARED'))"""


class Prepared(NamedTuple):
    """The prepared transactions. At most ``with_changes`` of them changed rows; the others may be in no binlog."""

    xids: tuple[str, ...]
    with_changes: int


def count_changes(session: Session, xids: tuple[str, ...], *, within: float) -> Prepared:
    """Count how many of the prepared transactions changed rows. MySQL does not show which."""
    if not xids:
        return Prepared((), 0)
    (row,) = processlist_query.query(session, _WITH_CHANGES, f"SELECT {len(xids)} AS number", within=within)
    return Prepared(xids, min(int(row["number"]), len(xids)))


def prepared(session: Session, *, within: float) -> Optional[tuple[str, ...]]:
    """Return the XIDs of the prepared transactions; None if the account lacks XA_RECOVER_ADMIN."""
    try:
        rows = session.query("XA RECOVER CONVERT XID", within=within)
    except StatementFailed as error:
        if error.errno not in _ACCESS_DENIED:
            raise
        return None
    return tuple(sorted(map(_xid, rows)))


def _xid(row: Row) -> str:
    data, split = bytes.fromhex(str(row["data"])[len("0x") :]), int(row["gtrid_length"])
    return f"X'{data[:split].hex()}',X'{data[split:].hex()}',{int(row['formatID'])}"


def in_use(session: Session, *, within: float) -> bool:
    """Return whether an XA transaction has begun since the server started, or is prepared."""
    started = session.one("SHOW GLOBAL STATUS LIKE 'Com_xa_start'", within=within)
    return bool(int(started.get("Value", 0)) or prepared(session, within=within))


def end_sessions(session: Session, *, within: float) -> list[int]:
    """Kill the sessions that have used XA or wait for the global read lock. Prepared transactions are unaffected.

    Waits until they are gone: a killed statement still commits if it gets its lock before it notices.

    :returns: the IDs of those that remain, such as sessions with SYSTEM_USER.
    """
    found: list[int] = []
    for _poll in Deadline(within).polls(_POLL_INTERVAL):
        found = [int(row["id"]) for row in session.query(_CLIENTS, within=within)]
        if {client_sessions.end(session, client, within=within) for client in found} <= {client_sessions.REFUSED}:
            break
    return found


def roll_back(session: Session, xid: str, *, within: float) -> None:
    """Roll back a transaction that ``prepared`` returned, unless it has ended since."""
    try:
        session.execute(f"XA ROLLBACK {xid}", within=within)
    except StatementFailed as error:
        if error.errno not in (ER.XAER_NOTA, _ROLLED_BACK):
            raise
