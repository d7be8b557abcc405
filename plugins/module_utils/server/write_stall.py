# SPDX-License-Identifier: BSD-2-Clause
"""The evidence that is weighed before a live primary is replaced, in both topologies (docs/safety.md, "Write stalls").

No cause of a stall needs to be recognized. This file recognizes only the reasons to keep the primary: a deliberate
lock, and work that makes progress. It also compares the latency of disks.

Pure; ``write_stall_queries.py`` reads the evidence.
"""

from __future__ import annotations

import dataclasses
import statistics
from typing import Mapping, Optional

from .applier_progress import Holder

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
    * ``errors``: the counters of ``client_errors.py``, on a writable server. ``started``: in epoch seconds by its own
      clock, on a read-only one.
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
    errors: Mapping[int, int] = dataclasses.field(default_factory=dict)
    started: float = 0.0


def deliberate_lock(activity: Optional[Activity], heartbeat_state: str) -> str:
    """Describe the lock that blocks the heartbeat, or return "".

    A heartbeat that is stuck elsewhere is not blocked by the lock: on a hung disk, the lock waits for the heartbeat.

    :param heartbeat_state: the state of the session that writes the heartbeat; empty between two attempts.
    """
    waits_for_lock = heartbeat_state in ("Waiting for global read lock", "Waiting for commit lock")
    waits_for_table = heartbeat_state in ("Waiting for table metadata lock", "Waiting for table flush")
    if activity and activity.lock and (waits_for_lock or waits_for_table or not heartbeat_state):
        return (
            f"{activity.lock} has taken {'the global read lock' if activity.global_lock else 'a lock on lossless_ha'}"
        )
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
