# SPDX-License-Identifier: BSD-2-Clause
"""The timelines of a repository: their ancestry, and which times, transactions and backups belong to each. Pure.

A timeline is in production from its index entry until the next one. Its history is that of its parent up to the fork,
followed by its own transactions.
"""

from __future__ import annotations

import functools
import math
from typing import Optional

from ..gtid import EMPTY, GtidSet, union
from .contents import Contents, FullBackup, Status
from .index import RESET, Closed, Entry, Epoch, Timeline, executed_after

FIRST = Timeline(1, parent=0, base=EMPTY, restored_to=0.0, at=-math.inf)
"""The timeline of everything before the first entry."""


class Lineage:
    """The timelines of one snapshot of a repository, by number."""

    def __init__(self, contents: Contents) -> None:
        self._contents = contents
        self.timelines: dict[int, Timeline] = {1: FIRST}
        self._entries: dict[int, list[Entry]] = {1: []}
        self._committed: dict[int, GtidSet] = {}
        self.current = 1
        for entry in contents.entries:
            if isinstance(entry, Timeline):
                self.current = entry.number
                self.timelines[entry.number], self._entries[entry.number] = entry, []
            elif isinstance(entry, (Epoch, Closed)):
                self._entries[self.current].append(entry)

    def entries(self, number: int) -> tuple[Entry, ...]:
        """Return the epochs and files that were archived while this timeline was in production."""
        return tuple(self._entries[number])

    def status(self, number: int) -> Optional[Status]:
        """Return the archiver's status, if it describes the open file of this timeline."""
        status, epochs = self._contents.status, self._epochs(number)
        is_open = number == self.current and status is not None and epochs and status.epoch == epochs[-1].name
        return status if is_open else None

    def _epochs(self, number: int) -> list[Epoch]:
        return [entry for entry in self._entries[number] if isinstance(entry, Epoch)]

    def successor(self, number: int) -> Optional[Timeline]:
        """Return the timeline that replaced this one in production. It need not be its child."""
        return next((each for each in self.timelines.values() if each.number > number), None)

    def period(self, number: int) -> tuple[float, float]:
        """Return when a timeline was in production. The first has no start, and the current one no end."""
        successor = self.successor(number)
        return self.timelines[number].at, successor.at if successor else math.inf

    def ancestry(self, number: int) -> tuple[Timeline, ...]:
        """Return the ancestors of a timeline and the timeline itself, oldest first."""
        found = [self.timelines[number]]
        while found[-1].parent in self.timelines and found[-1].parent < found[-1].number:
            found.append(self.timelines[found[-1].parent])
        return tuple(reversed(found))

    def forks(self, ancestor: int, number: int) -> Optional[tuple[Timeline, ...]]:
        """Return the timelines after ``ancestor`` that lead to ``number``; None if it does not descend from it."""
        ancestry = self.ancestry(number)
        if all(each.number != ancestor for each in ancestry):
            return None
        return tuple(each for each in ancestry if each.number > ancestor)

    def skipped(self, number: int) -> GtidSet:
        """Return the transactions that are empty on this timeline, although the archive has their changes."""
        found = EMPTY
        for each in self.ancestry(number):
            found = (found & each.base) | each.skipped
        return found

    # --- times and transactions --------------------------------------------------------------------------------------
    def at_time(self, moment: float) -> int:
        """Return the timeline that was in production at this Unix time."""
        return max(each.number for each in self.timelines.values() if each.at <= moment)

    def committed(self, number: int) -> GtidSet:
        """Return the archived transactions that were committed on this timeline, not inherited."""
        if number not in self._committed:
            status = self.status(number)
            closed = union(entry.gtids for entry in self._entries[number] if isinstance(entry, Closed))
            self._committed[number] = (closed | (status.durable if status else EMPTY)) - self.timelines[number].base
        return self._committed[number]

    def streamed(self, number: int) -> GtidSet:
        """Return the GTID set at the end of this timeline's archived binlog."""
        successor, status = self.successor(number), self.status(number)
        if successor is not None:
            return successor.replaced
        held = functools.reduce(executed_after, self._entries[number], self.timelines[number].base)
        return held | status.durable | (status.previous or EMPTY) if status else held

    def archived(self, number: int) -> GtidSet:
        """Return every known transaction of this timeline: inherited, archived, or only in one of its backups."""
        epochs = self._epochs(number)
        reset_at = max((epoch.at for epoch in epochs if epoch.reason == RESET), default=-math.inf)
        backed_up = union(
            full.manifest.gtids
            for full in self._contents.fulls
            if full.manifest.started_at >= reset_at and self.of_backup(full) == number
        )
        return self.streamed(number) | (backed_up - union(epoch.alone for epoch in epochs))

    # --- full backups ------------------------------------------------------------------------------------------------
    def of_backup(self, full: FullBackup) -> int:
        """Return the timeline on which a backup was taken.

        Its time alone does not show that: a backup of the replaced cluster can finish after the next timeline began.
        """
        return next((number for number in reversed(self.timelines) if number > 1 and self._is_on(full, number)), 1)

    def _is_on(self, full: FullBackup, number: int) -> bool:
        timeline, manifest = self.timelines[number], full.manifest
        earlier = [each for each in self.timelines.values() if each.number <= number]
        if not timeline.base <= manifest.gtids or manifest.server_uuid in timeline.retired:
            return False
        foreign = union(each.base | each.discarded for each in earlier) - timeline.base
        if manifest.gtids & (self.committed(number) - foreign):
            return True
        # The timeline's own sources may execute discarded GTIDs again.
        foreign -= foreign.of(epoch.server_uuid for epoch in self._epochs(number))
        return manifest.finished_at >= timeline.at and not manifest.gtids & foreign

    def serves(self, full: FullBackup, number: int) -> bool:
        """Return whether a backup is a state of this timeline: its own, or an ancestor's from before the fork."""
        forks, gtids = self.forks(self.of_backup(full), number), full.manifest.gtids
        return forks is not None and all(gtids <= each.base and not gtids & each.skipped for each in forks)
