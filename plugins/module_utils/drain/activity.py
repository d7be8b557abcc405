# SPDX-License-Identifier: BSD-2-Clause
"""Read what the client sessions of a server are doing, from the Performance Schema.

``INNODB_TRX`` is no alternative: it is a cache that is not refreshed while it is polled.
"""

from __future__ import annotations

import functools
import ipaddress
from typing import Collection

from ..mysql_errors import ER
from ..server.session import Row, Session, StatementFailed
from .plan import Activity

Peer = tuple[str, int]

WITHIN = 2.0
AT_GATE = "Waiting for global read lock"
"""The state of a thread whose lock request is queued. The request itself shows as pending before that."""
_LOCKS = """SELECT DISTINCT OWNER_THREAD_ID AS thread, LOCK_STATUS = 'GRANTED' AS granted
    FROM performance_schema.metadata_locks WHERE (OBJECT_TYPE = 'GLOBAL' AND LOCK_TYPE = 'INTENTION_EXCLUSIVE')
    OR (LOCK_STATUS = 'GRANTED' AND (OBJECT_TYPE = 'COMMIT' OR LOCK_TYPE LIKE 'SHARED_WRITE%'))"""
_PEERS = """SELECT THREAD_ID AS thread, IP AS ip, PORT AS port FROM performance_schema.socket_instances
    WHERE EVENT_NAME = 'wait/io/socket/sql/client_connection' AND PORT > 0 AND THREAD_ID IS NOT NULL"""
_SESSIONS = f"""SELECT PROCESSLIST_ID AS id, THREAD_ID AS thread, PROCESSLIST_USER AS user, PROCESSLIST_HOST AS host,
    PROCESSLIST_COMMAND <=> 'Sleep' AS sleeps, PROCESSLIST_TIME AS seconds,
    PROCESSLIST_STATE <=> '{AT_GATE}' AS waits FROM performance_schema.threads
    WHERE COALESCE(PROCESSLIST_COMMAND, '') NOT LIKE 'Binlog Dump%'"""
_TRANSACTIONS = """SELECT THREAD_ID AS thread, TIMER_WAIT AS age FROM performance_schema.events_transactions_current
    WHERE STATE = 'ACTIVE' AND AUTOCOMMIT = 'NO'"""
_STATEMENTS = """SELECT THREAD_ID AS thread, TIMER_START AS began, TIMER_END AS ended, EVENT_ID AS event,
    EVENT_NAME IN ('statement/sql/commit', 'statement/sql/rollback') AS concluded,
    THREAD_ID = PS_CURRENT_THREAD_ID() AS own FROM performance_schema.events_statements_current
    WHERE NESTING_EVENT_LEVEL = 0 AND TIMER_END IS NOT NULL"""
_UNLESS_IN_USE = """SET @unused = IF(EXISTS (SELECT 1 FROM performance_schema.events_statements_current
    WHERE THREAD_ID = %s AND NESTING_EVENT_LEVEL = 0 AND EVENT_ID + 0 <> %s), 0, %s)"""
_PICOSECOND = 1e-12
_TIMER_RANGE = 2**64


@functools.lru_cache(maxsize=4096)
def plain_address(text: str) -> str:
    """Return one spelling of an IP address, without brackets, zone or IPv6 mapping."""
    address = ipaddress.ip_address(text.partition("%")[0].strip("[]"))
    return str(getattr(address, "ipv4_mapped", None) or address)


def read_peers(session: Session) -> list[tuple[int, Peer]]:
    """Return the thread and the client of each TCP session."""
    return [(row["thread"], (plain_address(row["ip"]), row["port"])) for row in session.query(_PEERS, within=WITHIN)]


def read(session: Session, threads: Collection[int]) -> list[Activity]:
    """Return the sessions of these threads, longest idle first. Binlog readers are left out.

    The locks are read first. So a session that is idle and had no write lock has sent the reply to its last COMMIT.
    They are read twice, because one scan can miss both the lock that a statement releases and the one that it takes.
    """
    if not threads:
        return []
    # "+ 0" avoids the index, in which each lookup scans all threads.
    chosen = f"THREAD_ID + 0 IN ({', '.join(map(str, threads))})"
    queries = [_LOCKS, _LOCKS, f"{_TRANSACTIONS} AND {chosen}", f"{_SESSIONS} AND {chosen}"]
    queries.append(f"{_STATEMENTS} AND ({chosen} OR THREAD_ID = PS_CURRENT_THREAD_ID())")
    locks, locks_again, transactions, sessions, statements = session.batch(
        [(query, ()) for query in queries], within=WITHIN
    )
    held = {(row["thread"], bool(row["granted"])) for row in (*locks, *locks_again)}
    # With completion_type=CHAIN, an empty transaction follows each COMMIT.
    concluded = {row["thread"] for row in statements if row["concluded"]}
    ages = {row["thread"]: (row["age"] or 0) * _PICOSECOND for row in transactions if row["thread"] not in concluded}
    last = {row["thread"]: row for row in statements}
    now = next((row["began"] for row in statements if row["own"]), None)

    def seconds_in_state(row: Row) -> float:
        if now is None or row["thread"] not in last:
            return float(row["seconds"] or 0)
        # The timer wraps around after 213 days. A statement that began since the sessions were read ends after now.
        difference = (now - last[row["thread"]]["ended" if row["sleeps"] else "began"]) % _TIMER_RANGE
        return float(difference * _PICOSECOND if difference < _TIMER_RANGE // 2 else 0.0)

    found = [
        Activity(
            id=int(row["id"] or 0),
            thread=int(row["thread"]),
            user=str(row["user"] or ""),
            host=str(row["host"] or ""),
            idle_for=seconds_in_state(row) if row["sleeps"] else None,
            busy_for=ages.get(row["thread"], 0.0 if row["sleeps"] else seconds_in_state(row)),
            in_transaction=row["thread"] in ages,
            writes=(row["thread"], True) in held or ((row["thread"], False) in held and not row["waits"]),
            at_gate=(row["thread"], False) in held and bool(row["waits"]),
            concluded=row["thread"] in concluded,
            statement=last.get(row["thread"], {}).get("event", 0),
        )
        for row in sessions
    ]
    return sorted(found, key=lambda each: -(each.idle_for or 0.0))


def end_if_unchanged(session: Session, client: Activity) -> bool:
    """Kill a session unless it has begun another statement since it was read. Return False if it must be read again."""
    try:
        check = (_UNLESS_IN_USE, (client.thread, client.statement, client.id))
        session.batch([check, ("KILL CONNECTION @unused", ())], within=WITHIN)
    except StatementFailed as error:
        if error.errno not in (ER.NO_SUCH_THREAD, ER.KILL_DENIED):
            raise
        return error.errno == ER.KILL_DENIED
    return True


def autocommits(session: Session, client: Activity) -> bool:
    """Return whether the client's current statement is a transaction of its own."""
    query = (
        "SELECT VARIABLE_VALUE AS value FROM performance_schema.variables_by_thread"
        " WHERE THREAD_ID = %s AND VARIABLE_NAME = 'autocommit'"
    )
    return not client.in_transaction and session.one(query, (client.thread,), within=WITHIN).get("value") == "ON"
