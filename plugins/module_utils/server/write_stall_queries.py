# SPDX-License-Identifier: BSD-2-Clause
"""The queries for the evidence of ``write_stall.py``.

They read only performance_schema, so they return while the disk hangs. They read no statement text, which may contain
application data.
"""

from __future__ import annotations

import json
from typing import Any, Optional

from . import client_errors
from .applier_progress import Holder
from .schema import SCHEMA
from .session import Session, StatementFailed
from .write_stall import IN_COMMIT, Activity, Writer

_WRITE_STATEMENTS = "^statement/sql/(insert|update|delete|replace|load|commit|xa_|call)"
_DDL_STATEMENTS = "^statement/sql/(alter|create|drop|truncate|rename|optimize)"
_FILES = "performance_schema.file_summary_by_event_name"
_BINLOG = "EVENT_NAME = 'wait/io/file/sql/binlog'"

_LOCK = f"""SELECT JSON_ARRAY(t.PROCESSLIST_ID, t.PROCESSLIST_USER, t.PROCESSLIST_HOST, l.OBJECT_TYPE)
    FROM performance_schema.metadata_locks l JOIN performance_schema.threads t ON t.THREAD_ID = l.OWNER_THREAD_ID
    WHERE t.PROCESSLIST_USER IS NOT NULL AND ((l.OBJECT_TYPE IN ('GLOBAL', 'COMMIT') AND l.LOCK_TYPE = 'SHARED')
        OR (l.OBJECT_SCHEMA = '{SCHEMA}' AND l.OBJECT_TYPE = 'TABLE'
            AND l.LOCK_TYPE IN ('SHARED_READ_ONLY', 'SHARED_NO_WRITE', 'SHARED_NO_READ_WRITE', 'EXCLUSIVE')))
    ORDER BY l.LOCK_STATUS = 'GRANTED' DESC, l.OBJECT_TYPE LIMIT 1"""

# Whatever blocks the other sessions is among the oldest statements.
_WRITERS = f"""SELECT JSON_ARRAYAGG(JSON_ARRAY(CONCAT(w.thread, ':', w.event), w.id, w.user, w.host, w.ddl,
        (SELECT SUM(e.COUNT_STAR) FROM performance_schema.events_waits_summary_by_thread_by_event_name e
            WHERE e.THREAD_ID = w.thread AND LEFT(e.EVENT_NAME, 8) = 'wait/io/')))
    FROM (SELECT t.THREAD_ID AS thread, s.EVENT_ID AS event, t.PROCESSLIST_ID AS id, t.PROCESSLIST_USER AS user,
            t.PROCESSLIST_HOST AS host, s.EVENT_NAME REGEXP '{_DDL_STATEMENTS}' AS ddl
        FROM performance_schema.threads t
        STRAIGHT_JOIN performance_schema.events_statements_current s ON s.THREAD_ID = t.THREAD_ID
        WHERE t.PROCESSLIST_COMMAND <> 'Sleep' AND t.PROCESSLIST_TIME > 0 AND s.END_EVENT_ID IS NULL
            AND IFNULL(t.PROCESSLIST_STATE, '') NOT REGEXP '^Waiting for (semi-sync|.* lock)'
            AND (t.PROCESSLIST_STATE IN {IN_COMMIT} OR s.EVENT_NAME REGEXP '{_WRITE_STATEMENTS}|{_DDL_STATEMENTS}')
        ORDER BY s.TIMER_START LIMIT 16) AS w"""

_COUNTERS = f"""'logs', (SELECT JSON_ARRAY(SUM(COUNT_MISC), SUM(SUM_TIMER_WRITE / 1e12 + SUM_TIMER_MISC / 1e12),
            SUM(IF({_BINLOG}, SUM_NUMBER_OF_BYTES_WRITE, 0)))
        FROM {_FILES} WHERE {_BINLOG} OR EVENT_NAME = 'wait/io/file/innodb/innodb_log_file'),
    'errors', IF(@@read_only, NULL, ({client_errors.COUNTERS})),
    'started', IF(@@read_only, (SELECT UNIX_TIMESTAMP() - VARIABLE_VALUE FROM performance_schema.global_status
        WHERE VARIABLE_NAME = 'Uptime'), NULL),
    'full', (SELECT VARIABLE_VALUE + 0 >= @@GLOBAL.max_connections FROM performance_schema.global_status
        WHERE VARIABLE_NAME = 'Threads_connected')"""

COUNTERS = f"JSON_OBJECT({_COUNTERS})"
"""SQL expression for ``parse_activity`` that omits the sessions. It is cheap enough to run every few seconds."""

ACTIVITY = f"""JSON_OBJECT({_COUNTERS}, 'lock', ({_LOCK}), 'writers', ({_WRITERS}),
    'data_writes', (SELECT SUM(COUNT_WRITE) FROM {_FILES}
        WHERE EVENT_NAME IN ('wait/io/file/innodb/innodb_data_file', 'wait/io/file/innodb/innodb_temp_file')))"""
"""SQL expression for ``parse_activity``, for a primary."""


def read_activity(session: Session, now: float, *, stalled: bool, within: float) -> Activity:
    """Read the counters and, if the server is ``stalled``, its sessions.

    :raises StatementFailed: see ``Session.query``.
    """
    row = session.one(f"SELECT {ACTIVITY if stalled else COUNTERS} AS activity", within=within)
    activity = parse_activity(str(row["activity"]), now)
    if activity is None:
        raise StatementFailed("deadline_exceeded", f"{session.name}: the query of its activity was interrupted")
    return activity


def parse_activity(text: str, at: float) -> Optional[Activity]:
    """Parse the value of ``ACTIVITY`` or ``COUNTERS``. Return None if it is incomplete, as on an overloaded server."""
    try:
        return _activity(json.loads(text), at)
    except (LookupError, TypeError, ValueError):
        return None


def _activity(found: Any, at: float) -> Activity:
    syncs, seconds, written = (value or 0 for value in found["logs"])
    lock = found.get("lock")
    writers = {w[0]: Writer(_holder(*w[1:4]), bool(w[4]), int(w[5] or 0)) for w in found.get("writers") or ()}
    return Activity(
        at,
        int(syncs),
        float(seconds),
        int(written),
        int(found.get("data_writes") or 0),
        bool(found["full"]),
        _holder(*lock[:3]) if lock else None,
        not lock or lock[3] != "TABLE",
        writers,
        {int(number): int(count) for number, count in dict(found.get("errors") or {}).items()},
        float(found.get("started") or 0.0),
    )


def _holder(session: Any, user: Any, host: Any) -> Holder:
    return Holder(int(session or 0), str(user or "the server"), str(host or ""))
