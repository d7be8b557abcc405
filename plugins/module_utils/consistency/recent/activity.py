# SPDX-License-Identifier: BSD-2-Clause
"""Read the primary's running statements and its open transactions that have written rows, for ``window``.

The sources, as measured on MySQL 9.7:

* ``performance_schema.threads`` shows all statements to any account with SELECT. ``PROCESSLIST_TIME`` counts from the
  statement's CURRENT_TIMESTAMP, even while it waits for a metadata lock and InnoDB has no transaction for it yet.
* ``information_schema.INNODB_TRX`` needs PROCESS. ``performance_schema.events_transactions_current`` does not, but it
  has only transactions of sessions, and is empty if its consumer is disabled. A prepared XA transaction has no session
  after its session ends or the server restarts. In INNODB_TRX its session is 0 from XA PREPARE on.
* INNODB_TRX is served from a cache that is not refreshed while any client reads it more often than every 0.1 s: with a
  tool polling every 20 ms, a new transaction never appeared. The check therefore starts a transaction of its own first,
  and trusts the result only once it includes that transaction.
* ``trx_started`` is in the host's time zone, regardless of the session's.

Read-only work is ignored: a SELECT or a dump that runs for hours does not keep a window open. A statement in an open
read-only transaction writes nothing.
"""

from __future__ import annotations

import time
from typing import Callable

from ...errors import HaError
from ...mysql_errors import ER
from ...server.session import Row, Session, StatementFailed
from .window import SECOND, Activity, Transaction

_NOW = "SELECT @@server_uuid AS server, CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS UNSIGNED) AS now"
# PROCESSLIST_TIME and the server time are both whole seconds, so subtract one more.
_STATEMENTS = (
    "SELECT PROCESSLIST_ID AS session, PROCESSLIST_ID = CONNECTION_ID() AS own,"
    " CAST(UNIX_TIMESTAMP() AS SIGNED) - PROCESSLIST_TIME - 1 AS began"
    " FROM performance_schema.threads WHERE PROCESSLIST_ID IS NOT NULL AND PROCESSLIST_TIME IS NOT NULL"
    # Exclude long-running threads that write no rows originating on this server.
    " AND PROCESSLIST_COMMAND NOT IN ('Sleep', 'Daemon', 'Binlog Dump', 'Binlog Dump GTID', 'Clone')"
    " AND NAME NOT LIKE 'thread/sql/replica%' AND NAME NOT LIKE 'thread/sql/slave%'"
    " AND NAME NOT LIKE 'thread/group_rpl/%'"
)
# If the local time is ambiguous (end of daylight saving time), use the earlier one.
_TRANSACTIONS = (
    "SELECT trx_id AS id, trx_mysql_thread_id AS session, trx_mysql_thread_id = CONNECTION_ID() AS own,"
    " trx_rows_modified AS written, trx_is_read_only AS reader, CAST(trx_started AS CHAR) AS shown,"
    " CAST(UNIX_TIMESTAMP(CONVERT_TZ(trx_started, 'SYSTEM', '+00:00')) AS SIGNED)"
    " - IF(CONVERT_TZ(CONVERT_TZ(trx_started, 'SYSTEM', '+00:00') - INTERVAL 1 HOUR, '+00:00', 'SYSTEM') = trx_started,"
    " 3600, 0) AS began FROM information_schema.INNODB_TRX"
)
_TRIES = 20
_UNREADABLE = 60
_PAUSE = 0.11
"""The cache is refreshed after 0.1 s without a read."""


def activity(primary: Session, *, within: float, sleep: Callable[[float], None] = time.sleep) -> Activity:
    """Read the primary's activity. Call it once per run, before the first table.

    The session must be under ``barrier.reading`` and outside a transaction. Its account needs PROCESS, and SELECT on
    performance_schema.

    :raises StatementFailed: a query failed, or a privilege is missing.
    :raises HaError: ``activity_unknown``.
    """
    now = primary.one(_NOW, within=within)
    statements = primary.query(_STATEMENTS, within=within)
    if not any(row["own"] for row in statements):
        raise _unknown(primary, "performance_schema does not show running statements", "Set performance_schema=ON.")
    rows = _transactions(primary, within, sleep)
    readers = {row["session"] for row in rows if row["reader"] and not row["written"]}
    began = [int(row["began"]) for row in statements if not row["own"] and row["session"] not in readers]
    return Activity(
        int(now["now"]),
        min(began) * SECOND if began else None,
        tuple(_transaction(str(now["server"]), row) for row in rows if row["written"]),
    )


def _transactions(primary: Session, within: float, sleep: Callable[[float], None]) -> list[Row]:
    primary.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ", within=within)
    primary.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY", within=within)
    try:
        for number in range(_TRIES):
            if number:
                sleep(_PAUSE)
            rows = _query_innodb_trx(primary, within, sleep)
            if any(row["own"] for row in rows):
                return rows
    finally:
        if primary.usable:
            primary.execute("ROLLBACK", within=within)
    raise _unknown(
        primary,
        "information_schema.INNODB_TRX keeps returning cached data",
        "Find the client that polls INNODB_TRX ten or more times per second, and make it poll less often.",
    )


def _query_innodb_trx(primary: Session, within: float, sleep: Callable[[float], None]) -> list[Row]:
    """Read INNODB_TRX, the only source for prepared transactions, retrying while it is unreadable.

    See ``running.py`` for the statements that make it unreadable.
    """
    for _attempt in range(int(_UNREADABLE / _PAUSE)):
        try:
            return primary.query(_TRANSACTIONS, within=within)
        except StatementFailed as error:
            if error.errno != ER.CANNOT_CONVERT_STRING:
                raise
        sleep(_PAUSE)
    raise _unknown(
        primary,
        f"for {_UNREADABLE} s statements with emoji or binary values made information_schema.INNODB_TRX unreadable",
        "Run the check again after those statements have finished, or use mode recent_binlog.",
    )


def _transaction(server: str, row: Row) -> Transaction:
    detached = not int(row["session"] or 0)
    # A detached transaction keeps its ID, even across a restart. A session's gets one only when it writes.
    name = f"x{row['id']}" if detached else f"{row['session']}@{row['shown']}"
    return Transaction(f"{server[:8]}:{name}", int(row["began"] or 0) * SECOND, detached)


def _unknown(primary: Session, why: str, next_step: str) -> HaError:
    return HaError(
        "activity_unknown",
        f"{primary.name}: cannot determine a safe time window for recent rows: {why}",
        evidence={"member": primary.name},
        next_step=next_step,
    )
