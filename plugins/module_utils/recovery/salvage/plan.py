# SPDX-License-Identifier: BSD-2-Clause
"""Choose the surviving transactions that continue the archive, and give a reason for each of the others. Pure.

The result is one history that a primary really had. A GTID alone does not show that, because a failover drops
transactions and a rewound server reuses their GTIDs. So the highest term wins, or without terms the latest commit.
"""

from __future__ import annotations

import dataclasses
from typing import Iterator, NamedTuple, Optional, Sequence

from ...gtid import EMPTY, GtidSet, union
from ...topology.lineage import first_term_of_timeline
from .model import BINLOG, CHUNK_SIZE, RELAY_LOG, ArchiveEnd, Extent, Log, Range, Series

OTHER_TIMELINE = "from another timeline"
ERRANT = "errant"
DROPPED = "dropped by a failover"
DIVERGED = "from a history that differs from the restored one"


class Piece(NamedTuple):
    """The transactions to take from an extent."""

    log: Log
    extent: Extent
    gtids: GtidSet


class Unusable(NamedTuple):
    """What survives but is not restored. ``gtids`` is empty for bytes that cannot be read."""

    log: Log
    gtids: GtidSet
    why: str
    paths: Sequence[str]


@dataclasses.dataclass(frozen=True)
class Salvage:
    """The surviving transactions to add to the archive, and those that cannot be used.

    :param pieces: the transactions to add, in commit order.
    :param dropped: the archived transactions that the next primary never received.
    """

    pieces: Sequence[Piece] = ()
    unusable: Sequence[Unusable] = ()
    dropped: GtidSet = EMPTY

    @property
    def gtids(self) -> GtidSet:
        return union(each.gtids for each in self.pieces)


class _Candidate(NamedTuple):
    """A series of transactions in a surviving log that may continue the archive.

    :param adopted: the log's server wrote the series as a replica, and was promoted afterwards.
    """

    log: Log
    series: Series
    adopted: bool

    @property
    def is_own(self) -> bool:
        return self.log.kind == BINLOG and self.series.origin == self.log.server_uuid

    @property
    def term(self) -> int:
        """Return 0 for the record of a promotion that may never have left its server."""
        return 0 if self.is_own and self.series.inherited and len(self.series.gtids) == 1 else self.series.term

    @property
    def preference(self) -> tuple[bool, bool, int]:
        """Sort a replica's binlog last: it lacks what was filtered or skipped there."""
        reapplied = self.log.kind == BINLOG and not self.is_own and self.series.term > 0
        return not self.adopted, reapplied, -self.log.series[-1].last_at


def decide(end: ArchiveEnd, logs: Sequence[Log]) -> Salvage:
    """Return what to append to the archive, and what cannot be used."""
    waiting = sorted((each for log in logs for each in _candidates(log)), key=lambda each: each.preference)
    history, candidates = _History(end, waiting), list(waiting)
    while (chosen := next((each for each in waiting if history.can_append(each)), None)) is not None:
        history.append(chosen)
        waiting = [each for each in waiting if each is not chosen and each.series.gtids - history.recovered]
    unusable = [part for each in candidates for part in history.left_out(each)]
    for log in logs:
        flaws = [each for each in log.flaws if not each.gtids or each.gtids - history.held]
        unusable += [Unusable(log, EMPTY, each.why, [each.path]) for each in flaws]
    return Salvage(history.pieces, _merged(unusable), history.dropped)


def _candidates(log: Log) -> Iterator[_Candidate]:
    own = [each for each in log.series if log.kind == BINLOG and each.origin == log.server_uuid]
    adopted = union(each.before for each in own if each.inherited and len(each.gtids) > 1).of([log.server_uuid])
    return (_Candidate(log, each, not each.term and each.gtids <= adopted) for each in log.series)


def _merged(found: Sequence[Unusable]) -> list[Unusable]:
    merged: dict[tuple[str, str], Unusable] = {}
    for each in found:
        same = merged.get((each.log.name, each.why), each)
        paths = sorted({*same.paths, *each.paths})
        merged[each.log.name, each.why] = each._replace(gtids=same.gtids | each.gtids, paths=paths)
    return list(merged.values())


class _History:
    """The archive, and the series that have been appended to it."""

    def __init__(self, end: ArchiveEnd, candidates: Sequence[_Candidate]) -> None:
        self.held, self.recovered, self.dropped = end.gtids, EMPTY, EMPTY
        self.pieces: list[Piece] = []
        self._end = end
        self._tip, self._tip_at, self._term, self._primaries = end.tip, end.tip_at, end.term, end.tip.uuids
        self._appended: list[Series] = []
        self._log: Optional[Log] = None
        self._later: list[_Candidate] = []
        """The series that show what a primary inherited."""
        for each in sorted(candidates, key=lambda each: (each.term, each.series.last_at), reverse=True):
            shows = each.series.inherited or each.log.kind != RELAY_LOG
            if each.term and shows and not self._is_foreign(each.series) and self._kept(each):
                self._later.append(each)

    def _is_foreign(self, series: Series) -> bool:
        timelines = {first_term_of_timeline(term) for term in (series.term, self._end.term) if term}
        return series.origin in self._end.retired or len(timelines) > 1

    def _kept(self, candidate: _Candidate) -> GtidSet:
        """Return the transactions of a series that no later primary is known to lack."""
        series, kept = candidate.series, candidate.series.gtids
        for later in (each.series for each in self._later if self._outranks(each.series, series)):
            had = later.inherited | later.before
            if had & self._end.gtids if later.inherited else had.of([series.origin]):
                # The binlog of a cloned server does not list what the clone gave it.
                kept &= union(GtidSet({origin: [(1, last)]}) for origin, (_first, last) in had)
        return kept

    def _outranks(self, later: Series, series: Series) -> bool:
        if series.term and series.term != later.term:
            return later.term > series.term
        if later.origin == series.origin:
            return bool(later.inherited) and not series.term and series.last_at < later.first_at
        if later.first <= series.before:
            return False
        if not series.term and self._end.term and series.origin in self._end.tip.uuids:
            return later.term > self._end.term
        return later.term > self._end.term and later.last_at > series.last_at

    def _is_errant(self, candidate: _Candidate) -> bool:
        is_primary = candidate.term or candidate.series.origin in self._primaries
        return candidate.is_own and not is_primary and not candidate.adopted

    def _is_reused(self, series: Series) -> bool:
        """Return whether the series' first GTID was already recovered as a transaction with another commit time."""
        return not series.term and any(
            series.first <= each.gtids & self.recovered and len(each.gtids) > 1 and series.first_at > each.last_at
            for each in self._appended
        )

    def _missing(self, candidate: _Candidate) -> GtidSet:
        series, missing = candidate.series, candidate.series.before - self.held
        if not candidate.is_own:
            # The primary's transactions do not depend on a replica's errant ones.
            own = missing.of({candidate.log.server_uuid} - {series.origin})
            missing -= own if series.inherited else self._errant_among(own, candidate)
        return missing | (series.inherited - self.held)

    def _errant_among(self, own: GtidSet, candidate: _Candidate) -> GtidSet:
        """Return the transactions in ``own`` that the replica cannot have written as a primary between two terms."""
        series, log = candidate.series, candidate.log
        if series.origin not in self._primaries or 0 < self._term < series.term:
            return EMPTY
        if log.group or 0 < series.term == self._term:
            return own
        # Without both terms, they must precede the history so far, or be seen without a promotion.
        earlier = [*self._appended, *(each for each in log.series if not self._appended and each.gtids & self._tip)]
        seen = union(each.gtids for each in log.series if not each.term)
        return own & (seen | union(each.before for each in earlier if not each.conflicts))

    def _objection(self, candidate: _Candidate) -> str:
        series = candidate.series
        if self._is_foreign(series):
            return OTHER_TIMELINE
        if self._is_errant(candidate):
            return ERRANT
        if 0 < series.term < self._term:
            return DROPPED
        if series.conflicts or self._is_reused(series):
            return DIVERGED
        if missing := self._missing(candidate):
            return f"after a gap ({missing} missing)"
        return "" if self._follows(candidate) else DIVERGED

    def _follows(self, candidate: _Candidate) -> bool:
        """Return whether a series without a gap was written after the last transaction so far, not beside it."""
        series = candidate.series
        if candidate.adopted or candidate.log is self._log:
            return True
        if series.origin in self._primaries and 0 < series.term == self._term:
            return True
        is_later = series.term > self._term > 0 or series.last_at >= self._tip_at
        # The members of a group may commit in different orders.
        in_group = candidate.log.group and not series.term and series.origin in self.held.uuids
        return is_later and bool(series.inherited or in_group or self._tip <= series.before | series.gtids)

    def can_append(self, candidate: _Candidate) -> bool:
        new = candidate.series.gtids - self.held
        return bool(new) and not self._objection(candidate) and bool(new & self._kept(candidate))

    def append(self, candidate: _Candidate) -> None:
        series = candidate.series
        if series.inherited and series.first - self.held:
            lacking = (self.held - self.recovered - series.inherited - series.before).of(self._primaries)
            self.held, self.dropped = self.held - lacking, self.dropped | lacking
        new = self._kept(candidate) - self.held
        for extent in series.extents:
            if gtids := (extent.gtids & new) - self.held:
                self.pieces.append(Piece(candidate.log, extent, gtids))
                self.held, self.recovered = self.held | gtids, self.recovered | gtids
        self._appended.append(series)
        if not candidate.adopted:
            whole = series.gtids <= self.held
            self._tip, self._tip_at = last_of_each_origin(new), series.last_at if whole else series.first_at
            self._log = candidate.log
        if series.term:
            self._term, self._primaries = series.term, frozenset([series.origin])

    def left_out(self, candidate: _Candidate) -> Iterator[Unusable]:
        """Yield the parts of a series that are not in the history, even if their GTIDs are."""
        series, why = candidate.series, self._objection(candidate)
        dropped = series.gtids - self._kept(candidate)
        differs = series.conflicts or self._is_reused(series)
        rest = series.gtids - dropped - (EMPTY if differs else self.held)
        why_dropped = why if why in (OTHER_TIMELINE, ERRANT) else DROPPED
        if why == ERRANT and series.origin in self.held.uuids:
            # Without a heartbeat among them, a former primary's last commits look like later writes on it.
            why = why_dropped = f"{DROPPED}, or {ERRANT}"
        for gtids, reason in ((dropped, why_dropped), (rest, why or DIVERGED)):
            if gtids:
                paths = [path for each in series.extents if each.gtids & gtids for path, _start, _end in each.ranges]
                yield Unusable(candidate.log, gtids, reason, paths)


def last_of_each_origin(gtids: GtidSet) -> GtidSet:
    return GtidSet({origin: [(last, last)] for origin, (_first, last) in gtids})


def chunks(pieces: Sequence[Piece]) -> list[tuple[str, list[Range]]]:
    """Divide the bytes of the pieces, in order, into transfers of at most ``CHUNK_SIZE`` from one host each."""
    found: list[tuple[str, list[Range]]] = []
    free = 0
    for host, (path, start, end) in ((each.log.host, part) for each in pieces for part in each.extent.ranges):
        position = start
        while position < end:
            if not free or found[-1][0] != host:
                found.append((host, []))
                free = CHUNK_SIZE
            size = min(end - position, free)
            found[-1][1].append((path, position, position + size))
            position, free = position + size, free - size
    return found
