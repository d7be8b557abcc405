# SPDX-License-Identifier: BSD-2-Clause
"""Queries for a replica's applier: the activity of its threads, and the sessions that block them.

``applier_progress.py`` interprets the results.
"""

from __future__ import annotations

from typing import Optional

from ..gtid import GtidSet
from . import processlist_query
from .applier_progress import ApplierActivity, ApplierThread, Holder, blocks
from .deadline import Deadline
from .session import Session

# Match both spellings: the thread names kept "slave" longer than the statements did.
_APPLIER = "('thread/sql/replica_sql', 'thread/sql/replica_worker', 'thread/sql/slave_sql', 'thread/sql/slave_worker')"
_APPLIER_THREAD_IDS = f"(SELECT THREAD_ID FROM performance_schema.threads WHERE NAME IN {_APPLIER})"

_THREADS = f"""SELECT t.PROCESSLIST_STATE AS state, w.APPLYING_TRANSACTION AS gtid, {{state}} AS trx,
    {{modified}} + IFNULL((SELECT SUM(e.COUNT_STAR)
        FROM performance_schema.events_waits_summary_by_thread_by_event_name e
        WHERE e.THREAD_ID = t.THREAD_ID AND e.EVENT_NAME = 'wait/io/table/sql/handler'), 0) AS steps
    FROM performance_schema.threads t
    LEFT JOIN performance_schema.replication_applier_status_by_worker w ON w.THREAD_ID = t.THREAD_ID
    {{join}} WHERE t.NAME IN {_APPLIER}"""
_BY_INNODB = _THREADS.format(
    state="x.trx_state",
    modified="IFNULL(x.trx_rows_modified, 0)",
    join="LEFT JOIN information_schema.innodb_trx x ON x.trx_mysql_thread_id = t.PROCESSLIST_ID",
)
_BY_LOCKS = _THREADS.format(
    state="IF(t.THREAD_ID IN (SELECT REQUESTING_THREAD_ID FROM performance_schema.data_lock_waits), 'LOCK WAIT', '')",
    modified=0,
    join="",
)

# Join from the threads, to avoid reading the summary rows of thousands of clients.
_IO = f"""SELECT SUM(e.COUNT_STAR) AS io FROM performance_schema.threads t
    STRAIGHT_JOIN performance_schema.events_waits_summary_by_thread_by_event_name e ON e.THREAD_ID = t.THREAD_ID
    WHERE (t.PROCESSLIST_ID IS NULL OR t.NAME IN {_APPLIER}) AND e.EVENT_NAME LIKE 'wait/io/file/%%'"""

_HOLDER_COLUMNS = (
    "h.PROCESSLIST_ID AS id, h.PROCESSLIST_USER AS user, h.PROCESSLIST_HOST AS host, h.PROCESSLIST_TIME AS seconds"
)

_METADATA = f"""SELECT {_HOLDER_COLUMNS}, p.LOCK_TYPE AS wanted, g.LOCK_TYPE AS held
    FROM performance_schema.metadata_locks p
    JOIN performance_schema.metadata_locks g ON g.OBJECT_TYPE = p.OBJECT_TYPE AND g.OBJECT_SCHEMA <=> p.OBJECT_SCHEMA
        AND g.OBJECT_NAME <=> p.OBJECT_NAME AND g.LOCK_STATUS = 'GRANTED'
    JOIN performance_schema.threads h ON h.THREAD_ID = g.OWNER_THREAD_ID
    WHERE p.LOCK_STATUS = 'PENDING' AND p.OWNER_THREAD_ID IN {_APPLIER_THREAD_IDS} AND h.NAME NOT IN {_APPLIER}"""

_ROWS = f"""SELECT {_HOLDER_COLUMNS}, h.NAME IN {_APPLIER} AS ours FROM performance_schema.data_lock_waits l
    JOIN performance_schema.threads h ON h.THREAD_ID = l.BLOCKING_THREAD_ID
    WHERE l.REQUESTING_THREAD_ID IN {_APPLIER_THREAD_IDS}"""


def read_activity(session: Session, *, within: float) -> ApplierActivity:
    """Return the current activity of the default channel's applier."""
    deadline = Deadline(within)

    def query(sql: str) -> list[dict[str, Optional[str]]]:
        return session.query(sql, within=deadline.left)

    rows = processlist_query.query(session, _BY_INNODB, _BY_LOCKS, within=deadline.left)
    holders: list[Holder] = []
    row_locks = any(row["trx"] == "LOCK WAIT" for row in rows)
    if row_locks:
        waits = query(_ROWS)
        holders = [_holder(row) for row in waits if not int(row["ours"] or 0)]
        # Lock waits between applier workers resolve on their own.
        row_locks = bool(holders) or not waits
    threads = tuple(
        ApplierThread(
            state=str(row["state"] or ""),
            gtid=str(row["gtid"] or ""),
            steps=int(row["steps"] or 0),
            row_lock=row_locks and row["trx"] == "LOCK WAIT",
        )
        for row in rows
    )
    if not row_locks and any(thread.waits for thread in threads):
        holders = [_holder(row) for row in query(_METADATA) if blocks(str(row["held"]), str(row["wanted"]))]
    io = int(query(_IO)[0]["io"] or 0)
    executed = GtidSet.parse(str(query("SELECT @@GLOBAL.gtid_executed AS gtids")[0]["gtids"]))
    return ApplierActivity(executed, threads, io, tuple(dict.fromkeys(holders)))


def _holder(row: dict[str, Optional[str]]) -> Holder:
    return Holder(int(row["id"] or 0), str(row["user"] or ""), str(row["host"] or ""), int(row["seconds"] or 0))
