# SPDX-License-Identifier: BSD-2-Clause
"""Describe what the files of one log hold beyond the archive. Changes nothing."""

from __future__ import annotations

import dataclasses
from typing import Optional, Sequence

from ...backup.stream.contents import GtidCollector
from ...binlog.events import Gtid
from ...binlog.files import membership
from ...gtid import EMPTY, GtidSet
from . import terms
from .model import CHUNK_SIZE, RELAY_LOG, ArchiveEnd, Extent, Flaw, Log, Range, Series
from .reader import Found, Reader, announced_gtids

UNKNOWN_TERM = "the term of a heartbeat or membership record cannot be decoded, so commit times decide between logs"


def scan(log: Log, paths: Sequence[str], end: ArchiveEnd) -> Log:
    """Return the log with its series and flaws. ``paths``: its files, oldest first."""
    is_relay_log = log.kind == RELAY_LOG
    scanner = _Scanner(end, is_relay_log)
    reader = Reader(scanner.wants)
    flaws: dict[tuple[str, GtidSet], Flaw] = {}
    for path, announced in zip(paths, [None] * len(paths) if is_relay_log else announced_gtids(paths)):
        if announced is not None and announced <= end.gtids:
            continue
        for item in reader.read(path, announced):
            if isinstance(item, Found):
                scanner.add(item)
            elif isinstance(item, Flaw):
                flaws.setdefault((item.path, item.gtids), item)
                scanner.interrupt()
            else:
                scanner.begin_file(item)
    scanner.end_series()
    without_term = [Flaw(path, UNKNOWN_TERM) for path in sorted(scanner.without_term)]
    return dataclasses.replace(log, series=scanner.series, flaws=[*flaws.values(), *without_term])


class _Scanner:
    """Groups transactions into series and extents.

    From the first transaction that is not archived it takes all, because later ones may reuse archived GTIDs.
    """

    def __init__(self, end: ArchiveEnd, is_relay_log: bool) -> None:
        self.series: list[Series] = []
        self.without_term: set[str] = set()
        """The files with a heartbeat or a membership record that cannot be decoded."""
        self._end, self._is_relay_log = end, is_relay_log
        self._is_archived, self._is_tip, self._is_target = map(membership, (end.gtids, end.tip, end.target_gtid))
        self._seen, self._collector = EMPTY, GtidCollector()
        self._started = self._interrupted = self._conflicts = False
        self._primary = ("", 0)
        """The origin and the term of the last heartbeat or membership record."""
        self._expected: set[Gtid] = set()
        self._current: Optional[Series] = None
        self._extents: list[Extent] = []
        self._ranges: list[Range] = []
        self._last: Optional[Found] = None

    def wants(self, gtid: Optional[Gtid]) -> bool:
        if self._started or gtid is None or self._is_tip(gtid) or not self._is_archived(gtid):
            return True
        self._pass(gtid)
        return False

    def _pass(self, gtid: Gtid) -> None:
        self._collector.add(gtid)
        self._interrupted = False

    def begin_file(self, previous: GtidSet) -> None:
        self._end_extent()
        if previous - self._seen:
            self.end_series()
            self._primary = ("", 0)
        self._seen |= previous
        self._interrupted &= not previous and not self._is_relay_log
        self._started |= bool(previous - self._end.gtids)

    def interrupt(self) -> None:
        self.end_series()
        self._interrupted, self._primary = True, ("", 0)

    def add(self, found: Found) -> None:
        gtid, each = found.gtid, found.transaction
        if not self._started and self._is_archived(gtid):
            # Each member of a group logs its own view change, which changes no data.
            if self._is_tip(gtid) and self._end.tip_at and (each.tables or each.statements):
                self._conflicts = each.original_commit_timestamp != self._end.tip_at
            self._pass(gtid)
            return
        self._started = True
        term, inherited = self._read_term(found)
        if inherited or not self._continues(gtid, term):
            self.end_series()
        if term:
            self._primary = (gtid.uuid, term)
        if self._current is None:
            self._conflicts &= not inherited
            start = (gtid.uuid, self._before(gtid), gtid.as_set(), each.original_commit_timestamp)
            self._current = Series(*start, inherited=inherited, conflicts=self._conflicts)
        if not self._current.term and self._primary[0] == gtid.uuid:
            self._current = dataclasses.replace(self._current, term=self._primary[1])
        self._extend(found)

    def _read_term(self, found: Found) -> tuple[int, GtidSet]:
        each, origin = found.transaction, found.gtid.uuid
        tables = {(table.schema, table.table) for table in each.tables}
        if terms.RECORD in tables or (terms.HEARTBEAT in tables and self._primary[0] != origin):
            if len(found.ranges) == 1 and (read := terms.read_term(found.file.contents(each.start, each.end), origin)):
                return read
            self.without_term.add(found.ranges[0][0])
        return 0, EMPTY

    def _continues(self, gtid: Gtid, term: int) -> bool:
        current = self._current
        if current is None or current.origin != gtid.uuid or (term and current.term not in (0, term)):
            return False
        return not self._is_relay_log or gtid in self._expected

    def _before(self, gtid: Gtid) -> GtidSet:
        """Return what must be restored before a series that begins with this transaction."""
        if gtid.number > 1 and (self._is_relay_log or not self._seen):
            # A relay log omits what its server already had, and a binlog what it got by a clone.
            self._seen |= dataclasses.replace(gtid, number=gtid.number - 1).as_set()
        # Only another log that has this very transaction shows that nothing was lost in the damage before it.
        return self._seen | gtid.as_set() if self._interrupted else self._seen - gtid.as_set()

    def _extend(self, found: Found) -> None:
        gtid, last, (path, start, end) = found.gtid, self._last, found.ranges[0]
        alone = self._is_target(gtid) or end - start != found.transaction.announced_length
        if last is not None:
            times = (last.transaction.original_commit_timestamp, found.transaction.original_commit_timestamp)
            if alone or self._ranges[0][2] != start or times[0] <= self._end.target_at < times[1]:
                self._end_extent()
        self._ranges = [(path, self._ranges[0][1], end)] if self._ranges else list(found.ranges)
        self._last = found
        self._pass(gtid)
        if self._is_relay_log:
            self._expected.discard(gtid)
            self._expected.add(Gtid(gtid.uuid, gtid.tag, gtid.number + 1))
        if alone or end - self._ranges[0][1] >= CHUNK_SIZE:
            self._end_extent()

    def _end_extent(self) -> None:
        gtids, last = self._collector.taken(), self._last
        if last is not None:
            last_at = last.transaction.original_commit_timestamp
            self._extents.append(Extent(gtids, self._ranges, last.description.hex(), last_at))
        self._seen, self._ranges, self._last = self._seen | gtids, [], None

    def end_series(self) -> None:
        self._end_extent()
        if self._current is not None:
            self.series.append(dataclasses.replace(self._current, extents=self._extents))
        self._current, self._extents = None, []
