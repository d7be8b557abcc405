# SPDX-License-Identifier: BSD-2-Clause
"""Listing and killing the client sessions of one server."""

from __future__ import annotations

import dataclasses

from ..mysql_errors import ER
from . import processlist_query
from .session import LOCAL_USER, PROGRAM, Row, Session, StatementFailed

ENDED, GONE, REFUSED = "ended", "gone", "refused"
"""Results of killing a session: it was killed, it no longer existed, or this account lacks the privilege."""


INTERNAL_USERS = frozenset(
    {"system user", "event_scheduler", "unauthenticated user", "mysql.session", "mysql.sys", "mysql.infoschema"}
)

HOUSEKEEPING = f"{PROGRAM} housekeeping"
"""The program name of the keeper's root sessions, which are no clients."""

# Dump threads are excluded, because they may still deliver an acknowledgement. Only the old process list shows that a
# session was killed: performance_schema reports Query for as long as its commit waits (seen on 9.7.4).
_CLIENTS = f"""SELECT t.PROCESSLIST_ID AS id, t.PROCESSLIST_USER AS user, {{killed}} AS killed
    FROM performance_schema.threads t {{join}}
    WHERE t.TYPE = 'FOREGROUND' AND t.PROCESSLIST_ID IS NOT NULL AND t.PROCESSLIST_ID <> CONNECTION_ID()
    AND t.PROCESSLIST_USER IS NOT NULL AND t.NAME NOT LIKE 'thread/sql/event%'
    AND COALESCE(t.PROCESSLIST_COMMAND, '') NOT IN ('Binlog Dump', 'Binlog Dump GTID', 'Daemon')
    AND NOT (t.PROCESSLIST_USER IN ('root', '{LOCAL_USER}') AND t.PROCESSLIST_HOST <=> 'localhost' AND EXISTS (
        SELECT 1 FROM performance_schema.session_connect_attrs a
        WHERE a.PROCESSLIST_ID = t.PROCESSLIST_ID AND a.ATTR_VALUE = '{HOUSEKEEPING}'))"""
_WITH_KILLED = _CLIENTS.format(
    killed="COALESCE(p.COMMAND = 'Killed', 0)",
    join="LEFT JOIN information_schema.PROCESSLIST p ON p.ID = t.PROCESSLIST_ID",
)
_OLDEST = "AND p.USER NOT IN ('system user', 'event_scheduler') ORDER BY seconds DESC LIMIT 20"
_LONG = f"""SELECT p.ID AS thread, p.USER AS user, p.HOST AS host,
    p.COMMAND = 'Sleep' OR t.trx_state = 'LOCK WAIT' AS idle,
    TIMESTAMPDIFF(SECOND, t.trx_started, NOW()) AS seconds, t.trx_rows_modified AS rows_modified
    FROM information_schema.innodb_trx t JOIN performance_schema.processlist p ON p.ID = t.trx_mysql_thread_id
    WHERE t.trx_started < NOW() - INTERVAL %s SECOND {_OLDEST}"""
_LONG_BY_EVENTS = f"""SELECT p.ID AS thread, p.USER AS user, p.HOST AS host, e.TIMER_WAIT DIV 1e12 AS seconds,
    p.COMMAND = 'Sleep' AS idle, NULL AS rows_modified FROM performance_schema.events_transactions_current e
    JOIN performance_schema.threads t USING (THREAD_ID) JOIN performance_schema.processlist p ON p.ID = t.PROCESSLIST_ID
    WHERE e.STATE = 'ACTIVE' AND e.TIMER_WAIT DIV 1e12 > %s {_OLDEST}"""
_HOLDS = """t.THREAD_ID IN (SELECT OWNER_THREAD_ID FROM performance_schema.metadata_locks
    WHERE LOCK_STATUS = 'GRANTED' AND OBJECT_TYPE = '{}' AND LOCK_TYPE = '{}')"""
_WRITERS = f"""SELECT p.ID AS thread, p.USER AS user, p.HOST AS host, p.COMMAND = 'Sleep' AS idle,
    GREATEST(COALESCE({{age}}, 0), p.TIME) AS seconds, {{rows}} AS rows_modified
    FROM performance_schema.threads t STRAIGHT_JOIN performance_schema.processlist p ON p.ID = t.PROCESSLIST_ID
    LEFT JOIN {{transactions}} WHERE GREATEST(COALESCE({{age}}, 0), p.TIME) > %s
    AND ({{changed}} OR (p.COMMAND <> 'Sleep' AND {_HOLDS.format("GLOBAL", "INTENTION_EXCLUSIVE")})) {_OLDEST}"""
_LONG_WRITERS = _WRITERS.format(
    transactions="information_schema.innodb_trx x ON x.trx_mysql_thread_id = p.ID",
    age="TIMESTAMPDIFF(SECOND, x.trx_started, NOW())",
    rows="x.trx_rows_modified",
    changed="x.trx_rows_modified > 0",
)
_LONG_WRITERS_BY_LOCKS = _WRITERS.format(
    transactions="performance_schema.events_transactions_current e ON e.THREAD_ID = t.THREAD_ID AND e.STATE = 'ACTIVE'",
    age="e.TIMER_WAIT DIV 1e12",
    rows="NULL",
    changed=_HOLDS.format("TABLE", "SHARED_WRITE"),
)


@dataclasses.dataclass(frozen=True)
class Client:
    """A client session.

    ``killed``: its connection is closed but its statement has not ended. A commit that waits for its acknowledgement
    keeps waiting, and the client never learns the outcome. False if this cannot be determined.
    """

    id: int
    user: str
    killed: bool


def clients(session: Session, *, within: float, with_killed: bool = True) -> list[Client]:
    """Return all sessions except this one, the server's internal sessions, and binlog dump threads.

    :param with_killed: determine ``killed``. That reads the old process list, which hangs with the data disk.
    """
    plain = _CLIENTS.format(killed=0, join="")
    if with_killed:
        rows = processlist_query.query(session, _WITH_KILLED, plain, within=within)
    else:
        rows = session.query(plain, within=within)
    found = [Client(int(row["id"]), str(row["user"]), bool(row["killed"])) for row in rows]
    return [client for client in found if client.user not in INTERNAL_USERS]


def long_transactions(session: Session, seconds: int, *, within: float) -> list[Row]:
    """Return the client transactions that have been open for more than ``seconds``, oldest first.

    ``idle``: it waits for its client, or for a row lock.
    """
    return processlist_query.query(session, _LONG, _LONG_BY_EVENTS, (seconds,), within=within)


def long_writers(session: Session, seconds: int, *, within: float) -> list[Row]:
    """Return the long transactions that have changed rows, or are running a write or DDL statement.

    Compare ``long_transactions``, which also returns those that only read.
    """
    return processlist_query.query(session, _LONG_WRITERS, _LONG_WRITERS_BY_LOCKS, (seconds,), within=within)


def end(session: Session, client: int, *, within: float, only_statement: bool = False) -> str:
    """Kill a session's connection, and its statement if that can be interrupted.

    :param only_statement: leave the connection open.
    :returns: ``ENDED``, ``GONE`` or ``REFUSED``.
    """
    try:
        session.execute(f"KILL {'QUERY' if only_statement else 'CONNECTION'} {int(client)}", within=within)
    except StatementFailed as error:
        if error.errno == ER.KILL_DENIED:
            return REFUSED
        if error.errno == ER.NO_SUCH_THREAD:
            return GONE
        raise
    return ENDED
