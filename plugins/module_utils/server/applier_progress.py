# SPDX-License-Identifier: BSD-2-Clause
"""Stall detection for a replica's applier, which can take hours for one ALTER or large transaction without stalling.

``gtid_executed`` is not enough, because it does not change while one transaction is being applied. Two more signals
show progress: the rows that the applier threads read and change, and InnoDB's file I/O (InnoDB's own threads build an
index, while the applier's counters do not change). A thread that waits for an external resource, such as a lock or disk
space, makes no progress, regardless of other activity on the server.

Pure; ``applier.py`` runs the queries.
"""

from __future__ import annotations

import dataclasses
from typing import Optional

from ..gtid import GtidSet

_IDLE = ("Replica has read all relay log", "Slave has read all relay log", "Waiting for the next event in relay log")
_EACH_OTHER = (
    "Waiting for an event from Coordinator",
    "Waiting for dependent transaction to commit",
    "Waiting for preceding transaction to commit",
    "Waiting for replica workers",
    "Waiting for slave workers",
    "Waiting for Replica Worker",
    "Waiting for Slave Worker",
    "Waiting for Binlog Group Commit",
)
"""State prefixes of a thread that waits for another applier thread. The other thread's progress counts."""
_ROW_LOCK = "Waiting for a row lock"


@dataclasses.dataclass(frozen=True)
class Holder:
    """A client session that blocks the applier. Its statement is omitted, because it may contain application data."""

    id: int
    user: str
    host: str = ""
    seconds: int = 0

    def __str__(self) -> str:
        where = f" from {self.host}" if self.host else ""
        return f"session {self.id} of {self.user}{where}"


@dataclasses.dataclass(frozen=True)
class ApplierThread:
    """One applier thread.

    ``steps``: increases with each row read or changed. ``row_lock``: InnoDB reports that it waits for a row lock.
    """

    state: str
    gtid: str = ""
    steps: int = 0
    row_lock: bool = False

    @property
    def waits(self) -> str:
        """Return what the thread waits for outside the applier, or an empty string."""
        if self.row_lock:
            return _ROW_LOCK
        outside = self.state.startswith("Waiting ") and not self.state.startswith(_EACH_OTHER + _IDLE)
        return self.state if outside else ""

    @property
    def works(self) -> bool:
        return not self.state.startswith(_EACH_OTHER + _IDLE) and not self.waits


@dataclasses.dataclass(frozen=True)
class ApplierActivity:
    """One sample of the applier's activity.

    ``io``: the number of file reads and writes by all threads except clients and the receiver; 0 if the server does not
    count them. ``holders``: the sessions that block the applier, as far as they can be identified.
    """

    executed: GtidSet
    threads: tuple[ApplierThread, ...] = ()
    io: int = 0
    holders: tuple[Holder, ...] = ()

    @property
    def waits(self) -> str:
        return next((thread.waits for thread in self.threads if thread.waits), "")

    def progressed_since(self, before: ApplierActivity) -> bool:
        """Return whether the applier made progress since the sample ``before``."""
        if before.executed != self.executed:
            return True
        if self.waits:
            return False
        if sum(t.steps for t in self.threads) != sum(t.steps for t in before.threads):
            return True
        return (self.io != before.io or not self.io) and any(thread.works for thread in self.threads)

    def __str__(self) -> str:
        """Describe the applier's activity for an operator."""
        if self.waits:
            who = ", held by " + " and ".join(map(str, self.holders)) if self.holders else ""
            return f"it is {self.waits[:1].lower()}{self.waits[1:]}{who}"
        busy = [thread for thread in self.threads if thread.gtid]
        if not busy:
            return "it has no transaction to apply"
        return f"it is applying {busy[0].gtid} ({busy[0].state or 'no state'})"


def blocks(held: str, requested: str) -> bool:
    """Return whether a granted metadata lock blocks a requested lock on the same object.

    This covers the cases on a replica, where clients read and backups hold locks. See "Metadata Locking" in the manual.
    """
    if held == _INTENTION or requested == _INTENTION:
        return {held, requested} & {"SHARED", "EXCLUSIVE"} != set()
    if requested == "EXCLUSIVE":
        return True
    if requested == "SHARED_NO_READ_WRITE":
        return held not in ("SHARED", "SHARED_HIGH_PRIO")
    if held in ("SHARED", "SHARED_HIGH_PRIO", "SHARED_READ"):
        return False
    if held in ("SHARED_WRITE", "SHARED_WRITE_LOW_PRIO", "SHARED_UPGRADABLE"):
        return requested in ("SHARED_NO_WRITE", "SHARED_READ_ONLY")
    return requested not in ("SHARED", "SHARED_HIGH_PRIO", "SHARED_READ") or held in (
        "SHARED_NO_READ_WRITE",
        "EXCLUSIVE",
    )


_INTENTION = "INTENTION_EXCLUSIVE"


class StallTimer:
    """Timer for how long an applier has made no progress. The caller supplies the time; ``timeout`` is in seconds."""

    def __init__(self, timeout: float, now: float) -> None:
        self.timeout = timeout
        self.last: Optional[ApplierActivity] = None
        self._moved_at = now

    def note(self, work: ApplierActivity, now: float) -> None:
        if self.last is None or work.progressed_since(self.last):
            self._moved_at = now
        self.last = work

    def stalled_for(self, now: float) -> float:
        """Return the number of seconds without progress."""
        return now - self._moved_at

    def stuck(self, now: float) -> str:
        """Return why the applier is considered stalled, or an empty string if it is not."""
        if self.stalled_for(now) < self.timeout:
            return ""
        return f"no progress for {self.timeout:g} s: {self.last or 'its state is unknown'}"
