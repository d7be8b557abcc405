# SPDX-License-Identifier: BSD-2-Clause
"""Compute the restorable time ranges: from each full backup up to the first gap in the archived binlog. Pure.

A second is covered if a full backup is not newer than it, and every transaction committed between that backup and that
second is in consecutive archived binlog files. Continuity is judged by GTIDs alone. Times are commit times, by the
source's clock. Each timeline has its own ranges: it inherits its parent's binlog up to the fork.
"""

from __future__ import annotations

import dataclasses
import math
from typing import Iterable, Iterator, Mapping, Optional, Sequence

from ..gtid import EMPTY, GtidSet
from ..gtid import union as union_of
from .contents import Contents, FullBackup, Status
from .index import RESET, Closed, Epoch, Timeline
from .lineage import Lineage

_RESET = "the source's binlog was reset: since then the same GTIDs identify other transactions"
_ERRANT = "the backup contains transactions that the next primary never received"
_NOT_ARCHIVED = "the binlog that follows the full backup is not archived"
_RESTORE_FILE_HINT = "Restore that file from the off-site copy to close the gap."


@dataclasses.dataclass(frozen=True, order=True)
class TimeRange:
    """A time range in Unix time, both ends included."""

    start: float
    end: float


@dataclasses.dataclass(frozen=True)
class RestorableRange:
    """The range that can be restored from a backup.

    ``why``: why it ends (empty if the archived binlog ends there); ``mend``: how to extend it, if that is possible.
    """

    span: TimeRange
    why: str = ""
    mend: str = ""


@dataclasses.dataclass(frozen=True)
class RollForwardFile:
    """A binlog file to roll forward through. ``entry``: None for the file that is being received.

    :param without: unacknowledged transactions of an old primary, and those after a fork. They are the file's last ones
        and must be left out.
    """

    entry: Optional[Closed]
    without: GtidSet = EMPTY


@dataclasses.dataclass(frozen=True)
class _BinlogFile:
    """An archived binlog file, including the open one.

    :param before: the GTIDs executed before it; ``after``: including it.
    :param gtids: the transactions in it. Earlier files may contain them too, because a new source sends whole files.
    :param commit: commit time of its last transaction; 0 if it has none.
    :param last: the time up to which nothing else was committed. Equal to ``commit``, except for the open file, where
        it is the time up to which the archive is complete.
    :param hole: why the previous file does not roll forward into this one, or empty.
    :param lost: why the file itself is unusable, or empty.
    :param entry: its index entry; None for the open file. ``removed``: removed by retention.
    :param unsaid: it is the very first file, and its Previous_gtids are not known yet.
    :param past_fork: its transactions that belong only to an ancestor of the timeline.
    :param boundary: it is no file, but the GTID set with which a timeline starts or ends.
    """

    before: GtidSet
    after: GtidSet
    gtids: GtidSet
    commit: float
    last: float
    gap: str = ""
    lost: str = ""
    entry: Optional[Closed] = None
    removed: bool = False
    previous_unknown: bool = False
    past_fork: GtidSet = EMPTY
    boundary: bool = False


@dataclasses.dataclass
class _History:
    """The history between two binlog resets. Only within it does a GTID identify one transaction.

    :param began: when the archiver noticed the reset.
    :param epoch: the newest epoch.
    :param errant: epochs whose source lacked transactions of the previous source, as (number of files before, time,
        those GTIDs). A backup that contains them cannot be rolled forward past that point.
    :param ends: for each file, the last file of the consecutive run that starts with it, and the time up to which
        nothing else was committed.
    """

    began: float
    epoch: str = ""
    files: list[_BinlogFile] = dataclasses.field(default_factory=list)
    errant: list[tuple[int, float, GtidSet]] = dataclasses.field(default_factory=list)
    held: GtidSet = EMPTY
    gap: str = ""
    ends: list[tuple[int, float]] = dataclasses.field(default_factory=list)

    def was_reset(self, epoch: str, previous: Optional[GtidSet]) -> bool:
        """Return whether a binlog with these Previous_gtids cannot continue this history: it was reset unnoticed."""
        last = self.files[-1] if self.files and self.epoch == epoch else None
        return last is not None and previous is not None and not last.after <= previous

    def is_outdated(self, status: Status) -> bool:
        """Return whether the status reports a file as open that has been closed since."""
        entry = self.files[-1].entry if self.files and status.previous is not None else None
        return entry is not None and (entry.epoch, entry.file, entry.previous) == (
            status.epoch,
            status.file,
            status.previous,
        )

    def begin(self, epoch: Epoch) -> None:
        if epoch.alone:
            self.errant.append((len(self.files), epoch.at, epoch.alone))
            _discard_unacknowledged(self.files, epoch.alone)
        # These GTIDs may be reused for other transactions when that server becomes primary again.
        self.held = (self.held - epoch.alone) | epoch.missing
        if epoch.missing:
            self.gap = f"{len(epoch.missing)} transactions were purged before they were archived"

    def add(self, entry: Closed, lost: str, *, removed: bool) -> None:
        self.epoch = entry.epoch
        unknown = entry.previous - self.held
        if unknown and not self.gap:
            self.gap = f"{len(unknown)} transactions before {entry.file} are not in any archived file"
        after, at = entry.previous | entry.gtids, entry.last / 1e6
        self.files.append(_BinlogFile(entry.previous, after, entry.gtids, at, at, self.gap, lost, entry, removed))
        self.held, self.gap = self.held | after, ""

    def add_open(self, status: Status) -> None:
        """Add the file that is being received. ``status.durable`` includes all earlier transactions."""
        gtids = status.durable - self.held
        at = status.durable_at / 1e6
        before = status.previous if status.previous is not None else self.held
        previous_unknown = status.previous is None and not self.files
        self.files.append(
            _BinlogFile(
                before, before | status.durable, gtids, at, status.through, self.gap, previous_unknown=previous_unknown
            )
        )

    def add_boundary(self, gtids: GtidSet, until: float, what: str) -> None:
        """Record that the cluster had exactly these transactions until this time."""
        unknown = gtids - self.held
        gap = self.gap or (f"{len(unknown)} transactions {what} are not in any archived file" if unknown else "")
        self.files.append(_BinlogFile(gtids, gtids, EMPTY, 0.0, until, gap, boundary=True))
        self.held, self.gap = gtids, ""

    def fork(self, timeline: Timeline) -> None:
        """Drop everything that a child timeline does not inherit, and continue with that timeline."""
        base, restored_to = timeline.base, timeline.restored_to
        inherited = [file.before <= base and (file.after <= base or bool(file.gtids & base)) for file in self.files]
        self.errant = [
            (sum(inherited[:before]), at, alone)
            for before, at, alone in self.errant
            # Unacknowledged transactions are part of a timeline that was restored from a backup with them.
            if not (alone & base and at > restored_to > 0)
        ]
        self.files = [_up_to_fork(file, timeline) for file, kept in zip(self.files, inherited) if kept]
        self.held, self.epoch, self.gap = self.files[-1].after if self.files else EMPTY, "", ""
        self.add_boundary(base, timeline.at, f"from before timeline {timeline.number}")

    @property
    def start(self) -> float:
        """Return the time of the first transaction, or when the history began if that is earlier."""
        firsts = (file.entry.first / 1e6 for file in self.files if file.entry and file.entry.first)
        return min(self.began, next(firsts, self.began))

    def link_files(self) -> None:
        """Precompute the consecutive runs of files, which are the same for every backup."""
        self.ends = [(number, file.last) for number, file in enumerate(self.files)]
        for number in range(len(self.files) - 2, -1, -1):
            file, following = self.files[number], self.files[number + 1]
            if not following.lost and following.before <= file.after <= following.after:
                end, last = self.ends[number + 1]
                self.ends[number] = end, last or file.last

    def forward(self, held: GtidSet, number: int) -> tuple[int, float]:
        """Roll forward from the GTIDs ``held``, starting at file ``number``.

        A file is applied if it exists and its Previous_gtids are already held. A gap does not count if a later source
        sends the missing transactions again.

        :returns: the last applied file, or -1; and the time up to which nothing else was committed.
        """
        reached, until = -1, 0.0
        while number < len(self.files):
            file = self.files[number]
            if not file.lost and file.before <= held:
                reached, last = self.ends[number]
                held, until = held | self.files[reached].after, max(last, until)
                number = reached
            number += 1
        return reached, until

    def path(self, held: GtidSet, number: int) -> Iterator[int]:
        """Yield the files that ``forward`` applies."""
        while number < len(self.files):
            file = self.files[number]
            if not file.lost and file.before <= held:
                reached, _last = self.ends[number]
                yield from range(number, reached + 1)
                held, number = held | self.files[reached].after, reached
            number += 1

    @property
    def commit(self) -> float:
        """Return the commit time of the last transaction."""
        return next((file.commit for file in reversed(self.files) if file.commit), 0.0)


class ArchivedBinlog:
    """The archived binlog of one timeline, and how far it can roll a backup forward."""

    def __init__(self, contents: Contents, timeline: int = 0) -> None:
        """Compute the history of a timeline, including the part that it inherits from its ancestors.

        :param timeline: the timeline's number; 0 for the current timeline.
        """
        self._contents = contents
        self.lineage = Lineage(contents)
        self.timeline = timeline or self.lineage.current
        self._histories: list[_History] = []
        self._abandoned: list[TimeRange] = []
        """When ancestors were in a history that began with a reset after the fork."""
        self._end = ""
        for each in self.lineage.ancestry(self.timeline):
            if each.parent:
                self._fork(each)
            _extend(self._histories, contents, self.lineage, each.number)
        successor = self.lineage.successor(self.timeline)
        if successor is not None and self._histories:
            until = successor.at if successor.complete else successor.replaced_through
            self._histories[-1].add_boundary(successor.replaced, until, f"at the end of timeline {self.timeline}")
            if not successor.complete:
                self._end = f"timeline {self.timeline} ended, and its last transactions may not have been archived"
        for history in self._histories:
            history.link_files()

    def _fork(self, timeline: Timeline) -> None:
        histories = self._histories
        while len(histories) > 1 and histories[-1].start > timeline.restored_to > 0:
            self._abandoned.append(TimeRange(histories.pop().began, timeline.at))
        if not histories:
            histories.append(_History(-math.inf))
        histories[-1].fork(timeline)

    def serves(self, full: FullBackup) -> bool:
        """Return whether this timeline can be restored from a backup. ``reach`` and ``path`` require that."""
        taken = full.manifest.finished_at
        return self.lineage.serves(full, self.timeline) and not any(
            span.start <= taken < span.end for span in self._abandoned
        )

    def files(self) -> tuple[RollForwardFile, ...]:
        """Return the existing files of this timeline and its ancestors, in order."""
        return tuple(
            RollForwardFile(file.entry, file.past_fork)
            for history in self._histories
            for file in history.files
            if not file.boundary and not file.removed and not file.lost
        )

    def _why_it_ends(self, history: _History) -> str:
        return self._end if history is self._histories[-1] else _RESET

    def _history_of(self, full: FullBackup) -> tuple[int, bool]:
        """Return the history in which a backup was taken, and whether that is certain.

        Around a reset, the backup's GTIDs do not show which side it is on.
        """
        manifest = full.manifest
        number = max(
            (n for n, history in enumerate(self._histories) if history.began <= manifest.finished_at), default=0
        )
        if number and self._histories[number].began > manifest.started_at:
            return number - 1, False
        return number, number + 1 >= len(self._histories) or manifest.finished_at <= self._histories[number].commit

    def unneeded(self, fulls: Sequence[FullBackup], timelines: Iterable[int] = ()) -> tuple[Closed, ...]:
        """Return the existing files that these backups do not need on any of these timelines, by default on any.

        The newest file is always kept: the archiver resumes from it.
        """
        needed = {
            (entry.epoch, entry.file)
            for number in tuple(timelines) or self.lineage.timelines
            for entry in (self if number == self.timeline else ArchivedBinlog(self._contents, number)).needed(fulls)
        }
        needed |= self._contents.removed
        closed = [entry for entry in self._contents.entries if isinstance(entry, Closed)]
        return tuple(entry for entry in closed[:-1] if (entry.epoch, entry.file) not in needed)

    def needed(self, fulls: Sequence[FullBackup]) -> tuple[Closed, ...]:
        """Return the existing files of this timeline, from the first one that any of these backups needs."""
        bases = [(full.manifest.gtids, *self._history_of(full)) for full in fulls if self.serves(full)]
        existing = [
            (n, f) for n, history in enumerate(self._histories) for f in history.files if f.entry and not f.removed
        ]
        for position, (number, file) in enumerate(existing):
            if any(
                history < number or (history == number and not (certain and file.gtids <= has))
                for has, history, certain in bases
            ):
                return tuple(file.entry for _number, file in existing[position:] if file.entry)
        return ()

    def reach(self, full: FullBackup) -> RestorableRange:
        """Return how far this backup can be rolled forward."""
        held, taken = full.manifest.gtids, full.manifest.finished_at
        number, certain = self._history_of(full)
        if not self._histories or not certain:
            return RestorableRange(TimeRange(taken, taken), _RESET if self._histories else "")
        history = self._histories[number]
        files = history.files
        # The first file with a transaction that the backup lacks: its snapshot is in that file or just before it.
        first = next((n for n, file in enumerate(files) if not file.gtids <= held), len(files))
        newest = next((file for file in reversed(files[:first]) if file.gtids), None)
        if newest is not None and newest.entry and held <= newest.after:
            # The backup equals the source's state from that commit on, regardless of the backup host's clock. For the
            # open file the last commit is unknown, because a new source starts by sending old transactions.
            taken = newest.commit
        else:
            taken = max(taken, newest.commit if newest is not None else 0.0)
            if (
                first < len(files)
                and files[first].gtids & held
                and held <= files[first].after
                and not files[first].lost
            ):
                taken = min(taken, files[first].last)
            # A timeline began with exactly this state, and retention has removed the file of its last commit.
            taken = min(
                [taken, *(file.last for file in files[:first] if file.boundary and file.last and file.after == held)]
            )
        # Up to this time, nothing was committed that the backup lacks.
        same = next((file for file in reversed(files[:first]) if file.before <= held <= file.after), None)
        span = TimeRange(taken, max(taken, same.last if same is not None else 0.0))
        if any(first >= n and at > full.manifest.finished_at and alone & held for n, at, alone in history.errant):
            return RestorableRange(span, _ERRANT)
        if first == len(files):
            gap = next((file.gap for file in files if file.gap and not file.before <= held), "")
            return RestorableRange(span, gap or self._why_it_ends(history))
        # Every backup that started after the archiver contains all transactions from before the archiver started.
        too_old = files[first].previous_unknown and full.manifest.started_at < history.began
        last, until = (-1, 0.0) if too_old else history.forward(held, first)
        if last < 0:
            fork = next((file.gap for file in files[:first] if file.boundary and not file.before <= held), "")
            why = files[first].lost or files[first].gap or fork or _NOT_ARCHIVED
            return RestorableRange(span, why, _RESTORE_FILE_HINT if files[first].lost else "")
        span = TimeRange(taken, max(span.end, until))
        if last + 1 == len(files):
            return RestorableRange(span, self._why_it_ends(history))
        # The next file may only reveal a gap that an earlier file caused.
        unusable = (file for file in (files[last + 1], *files[first : last + 1]) if file.gap or file.lost)
        blamed = next(unusable, files[last + 1])
        return RestorableRange(
            span, blamed.gap or blamed.lost, _RESTORE_FILE_HINT if blamed.lost and not blamed.gap else ""
        )

    def path(self, full: FullBackup) -> tuple[RollForwardFile, ...]:
        """Return the files that roll this backup forward, in order."""
        number, certain = self._history_of(full)
        if not self._histories or not certain:
            return ()
        return self._path(self._histories[number], full.manifest.gtids)

    def beyond(self, held: GtidSet) -> tuple[GtidSet, tuple[RollForwardFile, ...]]:
        """Return the archived transactions that continue a server's GTID set, and the files that it can apply.

        There are none if it has any that the archive lacks: it is then ahead of the archive, or has diverged from it.
        """
        history = self._histories[-1] if self._histories else None
        if history is None or not history.files or not held < history.files[-1].after:
            return EMPTY, ()
        return history.files[-1].after - held, self._path(history, held)

    @staticmethod
    def _path(history: _History, held: GtidSet) -> tuple[RollForwardFile, ...]:
        first = next((n for n, file in enumerate(history.files) if not file.gtids <= held), len(history.files))
        return tuple(
            RollForwardFile(
                history.files[n].entry,
                history.files[n].past_fork | union_of(alone for before, _at, alone in history.errant if before > n),
            )
            for n in history.path(held, first)
            if not history.files[n].boundary
        )


def _extend(found: list[_History], contents: Contents, lineage: Lineage, timeline: int) -> None:
    """Add the files that were archived while this timeline was in production."""
    removed, absent = contents.removed, contents.absent
    for entry in lineage.entries(timeline):
        if isinstance(entry, Epoch):
            if not found or entry.reason == RESET:
                found.append(_History(entry.at))
            if entry.reason != RESET:
                found[-1].begin(entry)
        elif isinstance(entry, Closed) and found:
            gone, lost = (entry.epoch, entry.file) in removed, ""
            if entry.gtids and gone:
                lost = f"{entry.file} was removed by retention"
            elif entry.gtids and (entry.epoch, entry.stored) in absent:
                lost = f"{entry.file} of {entry.epoch} is missing"
            if found[-1].was_reset(entry.epoch, entry.previous):
                found.append(_History(entry.first / 1e6 or found[-1].commit))
            found[-1].add(entry, lost, removed=gone)
    status = lineage.status(timeline)
    if status is not None and not found[-1].is_outdated(status):
        if found[-1].was_reset(status.epoch, status.previous):
            found.append(_History(max(status.durable_at / 1e6, found[-1].commit)))
        found[-1].add_open(status)


def _up_to_fork(file: _BinlogFile, timeline: Timeline) -> _BinlogFile:
    """Return the part of a parent's file that a timeline inherits."""
    base, entry = timeline.base, file.entry
    if entry is None or entry.gtids <= base:
        return file
    at = min(file.commit, timeline.restored_to or entry.first / 1e6)
    past_fork = file.past_fork | (entry.gtids - base)
    return dataclasses.replace(
        file, after=file.after & base, gtids=file.gtids & base, commit=at, last=at, past_fork=past_fork
    )


def _discard_unacknowledged(files: list[_BinlogFile], alone: GtidSet) -> None:
    """Remove transactions that the next source never received: no current backup contains them."""
    for number, file in enumerate(files):
        before, after, gtids = file.before - alone, file.after - alone, file.gtids - alone
        files[number] = dataclasses.replace(file, before=before, after=after, gtids=gtids)


def restorable_ranges(contents: Contents, stream: ArchivedBinlog) -> Mapping[str, RestorableRange]:
    """Return the restorable range of each restorable full backup that serves the stream's timeline, by name."""
    return {full.name: stream.reach(full) for full in contents.fulls if not full.problem and stream.serves(full)}


def ranges_by_timeline(contents: Contents) -> Mapping[int, Mapping[str, RestorableRange]]:
    """Return ``restorable_ranges`` for each timeline."""
    return {n: restorable_ranges(contents, ArchivedBinlog(contents, n)) for n in Lineage(contents).timelines}


def in_production(found: Iterable[RestorableRange], start: float, end: float) -> tuple[RestorableRange, ...]:
    """Limit the ranges of a timeline to the period in which it was in production."""
    clipped = ((reach, clip(reach.span, start, end)) for reach in found)
    return tuple(
        dataclasses.replace(reach, span=span) if span.end < end else RestorableRange(span)
        for reach, span in clipped
        if span is not None
    )


def production_ranges(contents: Contents) -> tuple[RestorableRange, ...]:
    """Return the restorable ranges of all timelines, each limited to its time in production."""
    lineage = Lineage(contents)
    by_timeline = ranges_by_timeline(contents).items()
    return tuple(reach for n, each in by_timeline for reach in in_production(each.values(), *lineage.period(n)))


def current_backups(contents: Contents) -> tuple[FullBackup, ...]:
    """Return the full backups that are a past state of the cluster in production."""
    return tuple(filter(ArchivedBinlog(contents).serves, contents.fulls))


def union(found: Iterable[TimeRange]) -> tuple[TimeRange, ...]:
    """Merge time ranges into sorted, non-overlapping ones."""
    merged: list[TimeRange] = []
    for span in sorted(found):
        if merged and span.start <= merged[-1].end:
            merged[-1] = TimeRange(merged[-1].start, max(merged[-1].end, span.end))
        else:
            merged.append(span)
    return tuple(merged)


def uncovered_ranges(covered: Sequence[TimeRange], start: float, end: float) -> tuple[TimeRange, ...]:
    """Return the parts of ``start`` to ``end`` that are not covered. ``covered`` is a result of ``union``."""
    found, at = [], start
    for span in covered:
        if span.end < at:
            continue
        if span.start >= end:
            break
        if span.start > at:
            found.append(TimeRange(at, span.start))
        at = max(at, span.end)
    if at < end:
        found.append(TimeRange(at, end))
    return tuple(found)


def clip(span: TimeRange, start: float, end: float) -> Optional[TimeRange]:
    """Return the part of ``span`` between ``start`` and ``end``, or None."""
    low, high = max(span.start, start), min(span.end, end)
    return TimeRange(low, high) if low <= high else None
