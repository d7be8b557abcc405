# SPDX-License-Identifier: BSD-2-Clause
"""The evidence that is weighed before a live primary is replaced, in both topologies (docs/safety.md, "Write stalls").

No cause of a stall needs to be recognized. This file recognizes only the reasons to keep the primary: a deliberate
lock, and work that makes progress. It also compares the latency of disks.

``ACTIVITY`` reads only performance_schema, so it returns while the disk hangs. It reads no statement text, which may
contain application data. Everything but ``read_activity`` is pure.
"""

from __future__ import annotations

import dataclasses
import json
import statistics
from typing import Any, Mapping, Optional

from .applier_progress import Holder
from .schema import SCHEMA
from .session import Session

CRAWL_SECONDS, CRAWL_FACTOR = 60.0, 100
"""A disk crawls if it stays this many times slower than another for this long."""
CRAWL_FLOOR = 0.01
"""Seconds for a sync below which no disk crawls, however fast the others are."""
LATENCY_WINDOW = 4.0
"""The least number of seconds over which one latency is averaged."""
SLOWEST_SYNC = 20e6
"""Bytes per second that a working disk syncs at least. No counter moves during the sync of a large transaction."""
LARGE_TRANSACTION = 64e6
"""Bytes of binlog from which that sync gets extra time."""
LEAST_STEPS = 50
"""Row and file operations between two samples that count as progress. An ordinary commit on a slow disk has fewer."""

IN_COMMIT = ("waiting for handler commit", "Waiting for Binlog Group Commit ticket")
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
    'full', (SELECT VARIABLE_VALUE + 0 >= @@GLOBAL.max_connections FROM performance_schema.global_status
        WHERE VARIABLE_NAME = 'Threads_connected')"""

COUNTERS = f"JSON_OBJECT({_COUNTERS})"
"""SQL expression for ``parse_activity`` that omits the sessions. It is cheap enough to run every few seconds."""

ACTIVITY = f"""JSON_OBJECT({_COUNTERS}, 'lock', ({_LOCK}), 'writers', ({_WRITERS}),
    'data_writes', (SELECT SUM(COUNT_WRITE) FROM {_FILES}
        WHERE EVENT_NAME IN ('wait/io/file/innodb/innodb_data_file', 'wait/io/file/innodb/innodb_temp_file')))"""
"""SQL expression for ``parse_activity``, for a primary."""


@dataclasses.dataclass(frozen=True)
class Writer:
    """A statement that has been writing or committing for over a second. ``steps``: its row and file operations."""

    session: Holder
    ddl: bool = False
    steps: int = 0


@dataclasses.dataclass(frozen=True)
class Activity:
    """What a server was doing at the monotonic time ``at``.

    * ``syncs``, ``sync_seconds``: the syncs of binlog and redo log so far, and the time spent writing and syncing them.
    * ``binlog_bytes``, ``data_writes``: written so far to the binlog, and to InnoDB's data and sort files.
    * ``full``: it has no free client connection.
    * ``lock``: a session that holds or awaits the global read lock or, unless ``global_lock``, a lock on our tables.
    * ``writers``: by an identifier of the statement.
    """

    at: float
    syncs: int = 0
    sync_seconds: float = 0.0
    binlog_bytes: int = 0
    data_writes: int = 0
    full: bool = False
    lock: Optional[Holder] = None
    global_lock: bool = True
    writers: Mapping[str, Writer] = dataclasses.field(default_factory=dict)


def read_activity(session: Session, now: float, *, stalled: bool, within: float) -> Activity:
    """Read the counters and, if the server is ``stalled``, its sessions.

    :raises StatementFailed: see ``Session.query``.
    """
    row = session.one(f"SELECT {ACTIVITY if stalled else COUNTERS} AS activity", within=within)
    return parse_activity(str(row["activity"]), now)


def parse_activity(text: str, at: float) -> Activity:
    """Parse the value of ``ACTIVITY`` or ``COUNTERS``."""
    found = json.loads(text)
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
    )


def _holder(session: Any, user: Any, host: Any) -> Holder:
    return Holder(int(session or 0), str(user or "the server"), str(host or ""))


def deliberate_lock(activity: Optional[Activity], heartbeat_state: str) -> str:
    """Describe the lock that blocks the heartbeat, or return "".

    A heartbeat that is stuck elsewhere is not blocked by the lock: on a hung disk, the lock waits for the heartbeat.

    :param heartbeat_state: the state of the session that writes the heartbeat; empty between two attempts.
    """
    waits_for_lock = heartbeat_state in ("Waiting for global read lock", "Waiting for commit lock")
    waits_for_table = heartbeat_state in ("Waiting for table metadata lock", "Waiting for table flush")
    if activity and activity.lock and (waits_for_lock or waits_for_table or not heartbeat_state):
        return f"{activity.lock} has taken {'the global read lock' if activity.global_lock else f'a lock on {SCHEMA}'}"
    return "a session has taken the global read lock" if waits_for_lock else ""


def progress(before: Activity, after: Activity) -> str:
    """Describe a large transaction or DDL that has made progress between two samples, or return "".

    Sessions that join the queue are no progress, nor are readers or InnoDB's background writes.
    """
    for key, writer in after.writers.items():
        earlier = before.writers.get(key)
        by_innodb = after.data_writes - before.data_writes if writer.ddl else 0  # its own threads build an index
        if earlier and writer.steps - earlier.steps + by_innodb >= LEAST_STEPS:
            return f"{'DDL' if writer.ddl else 'a large transaction'} in {writer.session} is making progress"
    return ""


def sync_allowance(before: Activity, after: Activity) -> float:
    """Return the seconds that the sync of a large transaction may take, if one was logged between the two samples."""
    written = after.binlog_bytes - before.binlog_bytes
    return written / SLOWEST_SYNC if written >= LARGE_TRANSACTION else 0.0


def describe_wait(heartbeat_state: str) -> str:
    """Describe where a commit is stuck, from the state of the session that writes the heartbeat."""
    if heartbeat_state in IN_COMMIT:
        return "a commit does not get through the binlog and redo log"
    if heartbeat_state.startswith("Waiting for semi-sync ACK"):
        return "a commit gets no semi-sync acknowledgement"
    return f"its heartbeat session is in the state {heartbeat_state!r}"


@dataclasses.dataclass(frozen=True)
class DiskLatency:
    """One server's seconds per sync over the last minute. ``windows``: the start and the mean of each interval."""

    last: Optional[Activity] = None
    windows: tuple[tuple[float, float], ...] = ()

    def with_sample(self, activity: Activity) -> DiskLatency:
        last = self.last
        if last is None or activity.syncs < last.syncs or activity.at - last.at > CRAWL_SECONDS:
            return DiskLatency(activity)
        if activity.at - last.at < LATENCY_WINDOW or activity.syncs == last.syncs:
            return self
        mean = (activity.sync_seconds - last.sync_seconds) / (activity.syncs - last.syncs)
        windows = (*self.windows, (last.at, mean))
        while len(windows) > 1 and activity.at - windows[1][0] >= CRAWL_SECONDS:
            windows = windows[1:]
        return DiskLatency(activity, windows)

    @property
    def typical(self) -> float:
        """Return the median; 0 if it is unknown."""
        return statistics.median(mean for _start, mean in self.windows) if self.windows else 0.0

    def crawls_beside(self, other: DiskLatency) -> bool:
        """Return whether every interval of the last minute was ``CRAWL_FACTOR`` times slower than the other disk."""
        if self.last is None or not self.windows or self.last.at - self.windows[0][0] < CRAWL_SECONDS:
            return False
        fastest = min(mean for _start, mean in self.windows)
        return fastest >= CRAWL_FLOOR and 0 < other.typical <= fastest / CRAWL_FACTOR
