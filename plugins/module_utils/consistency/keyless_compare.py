# SPDX-License-Identifier: BSD-2-Clause
"""Compare a table without a usable key as a multiset of rows.

Such a table cannot be read in chunks: every query is a full table scan. It is therefore skipped above a size limit, and
the number of queries stays small however many rows differ. If the table checksums differ, the rows are grouped into
buckets by digest prefix, and large differing buckets are split further. The digests in the remaining buckets are listed
with their row counts, as many per query as the limit allows. Digests whose counts differ are then recounted together
until each is confirmed or cleared.
"""

from __future__ import annotations

import dataclasses
import time
from contextlib import suppress
from typing import Any, Callable, Mapping, Sequence

from ..rows import confirmation
from ..rows.confirmation import ROW_CONFIRMED_BY, ROW_PAUSES, Mismatch, MismatchTracker
from ..rows.lookup import Statement
from ..server.executed import executed, wait_executed
from ..server.session import Row, Session, StatementFailed
from . import findings, recheck
from .failures import AHEAD, verdict_for_error
from .findings import COUNT, Difference, TableResult
from .queries import Table
from .recheck import Lagging

_MOST_DIGESTS = 20_000
"""Maximum distinct rows listed per query. Only half as many are planned for, since rows may have been added."""
_FIRST_DIGITS = 3
"""Hex digits in the first split (4096 buckets). Later splits add one digit each."""
_FANOUT = 16
"""Buckets that one more hex digit makes of a bucket; also the row count of a bucket considered small."""
_MANY_COPIES = 10
"""A row with more copies than this is found early in a scan."""


class _Stopped(Exception):
    """The check of this table stops early; the message gives the reason."""


class _TooMany(_Stopped):
    """A bucket has more distinct rows than can be listed."""


class _Ahead(Exception):
    """The replica has transactions that the primary has not executed, so the result is inconclusive."""


@dataclasses.dataclass(frozen=True)
class Limits:
    """Limits for a table without a key.

    :param rows: maximum estimated row count. ``differences``: stop after this many.
    :param until: the deadline of the run, by the clock.
    """

    rechecking: recheck.Limits = recheck.Limits()
    rows: int = 1_000_000
    differences: int = 10_000
    until: float = float("inf")


@dataclasses.dataclass(frozen=True)
class Buckets:
    """Buckets that differ between the two servers, and the choice of which to examine next. Pure.

    :param rows: row count by digest prefix; all prefixes have the same length.
    :param shrinking: the last split made the buckets smaller. Buckets of identical rows never shrink.
    """

    rows: Mapping[str, int]
    shrinking: bool = True

    @property
    def number(self) -> int:
        """Return the total row count of these buckets."""
        return sum(self.rows.values())

    @property
    def to_divide(self) -> bool:
        """Return whether another split saves more queries than it costs."""
        return self.shrinking and self.number > max(_MOST_DIGESTS // 2, _FANOUT * len(self.rows))

    def cut(self, parts: int, rows: float = float("inf")) -> tuple[Buckets, Buckets]:
        """Take the first buckets, at least one and within both limits; return them and the rest."""
        taken: dict[str, int] = {}
        number = 0
        for prefix, each in self.rows.items():
            number += each
            if taken and (len(taken) >= parts or number > rows):
                break
            taken[prefix] = each
        left = {prefix: each for prefix, each in self.rows.items() if prefix not in taken}
        return dataclasses.replace(self, rows=taken), dataclasses.replace(self, rows=left)

    def divided(self, rows: Mapping[str, int]) -> Buckets:
        """Return the result of a split, given the row counts of the differing sub-buckets."""
        left = sum(rows.values())
        # Compare mean bucket sizes, because many differing rows leave many buckets.
        return Buckets(rows, shrinking=2 * left * len(self.rows) <= self.number * len(rows))


class Multiset:
    """The comparison of one table without a key between the primary and one replica.

    :param before_scan: called before each full table scan.
    """

    def __init__(
        self,
        table: Table,
        primary: Session,
        replica: Session,
        limits: Limits,
        *,
        reveal: bool = False,
        before_scan: Callable[[], None] = lambda: None,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._table = table
        self._primary = primary
        self._replica = replica
        self._limits = limits
        self._reveal = reveal
        self._before_scan = before_scan
        self._clock = clock
        self._sleep = sleep
        self._rows = 0
        self._most = 0
        """The table's row count on whichever server has more."""

    def run(self, estimate: int) -> TableResult:
        """Compare the table. Server errors become its verdict. ``estimate`` is the server's row estimate."""
        began = self._clock()
        try:
            result = self._run(estimate)
        except Lagging as error:
            result = self._make_result(
                findings.LAGGING,
                "replica_late",
                str(error),
                "Check replication lag with SHOW REPLICA STATUS, then run the check again.",
            )
        except _Ahead:
            result = self._make_result(*AHEAD)
        except StatementFailed as error:
            result = self._make_result(*verdict_for_error(error, exact=self._limits.rechecking.exact))
        return dataclasses.replace(result, rows=self._rows, seconds=round(self._clock() - began, 3))

    def _run(self, estimate: int) -> TableResult:
        if estimate > self._limits.rows:
            return self._make_result(
                findings.SKIPPED,
                "no_key",
                f"the table has no usable key and about {estimate} rows; the limit is {self._limits.rows}",
                f"Add a primary key to {self._table},"
                " or raise max_rows_without_key (in a playbook: mysql_ha_consistency_limits).",
            )
        settling: MismatchTracker[str] = MismatchTracker()
        # These rounds ignore the deadline. Otherwise a short run would never produce a result for this table.
        with suppress(_Stopped):
            self._rounds(settling, self._totals, self._table.multiset, always=confirmation.CONFIRMED_BY)
        if not settling.open:
            return self._make_result(findings.PASS)
        if not settling.settled:
            return self._unstable_result()
        self._confirm_after_primary_catches_up(settling, self._totals, self._table.multiset)
        return self._find_differences() if settling.open else self._make_result(findings.PASS)

    def _find_differences(self) -> TableResult:
        found: dict[str, Mismatch] = {}
        number = unstable = 0
        stopped = ""
        capped = False
        parts = max(self._limits.differences, 1)
        try:
            waiting = _not_empty(self._divided(Buckets({"": self._most}), _FIRST_DIGITS))
            while waiting:
                if number >= self._limits.differences:
                    raise _Stopped("stopped early: too many differences (max_differences)")
                rows = self._recount(self._suspect_digests(waiting, parts))
                number += len(rows.different)
                unstable += len(rows.unstable)
                free_slots = self._limits.rechecking.listed - len(found)
                found.update(sorted(rows.different.items())[: max(free_slots, 0)])
                # With in-flight transactions, a differing bucket may contain no real difference.
                parts *= 2
        except _Stopped as error:
            stopped, capped = str(error), isinstance(error, _TooMany)
        if not number and not stopped:
            return self._unstable_result()
        # Even if it stopped before a row was identified, the table checksums differed while the table was idle.
        counted = f"{number} distinct rows have different counts" if number else "the table checksums differ"
        return dataclasses.replace(
            self._make_result(
                findings.DIFFERENT,
                "too_many_rows" if capped else "rows_differ",
                counted + (f"; {unstable} kept changing" if unstable else "") + (f"; {stopped}" if stopped else ""),
                "Review the differences, rebuild the replica (playbook rebuild), and add a primary key.",
            ),
            difference_count=max(number, 1),
            differences=self._differences(found),
            covered=0.0 if stopped else 1.0,
        )

    def _suspect_digests(self, waiting: list[Buckets], parts: int) -> list[str]:
        """Return digests of rows whose counts differ in a single read.

        :param waiting: a stack of buckets; examined buckets are popped and their sub-buckets pushed.
        :param parts: how many buckets to list, up to the row limit. Each contains at least one differing row.
        """
        found: list[str] = []
        while waiting and parts > 0 and len(found) <= _MOST_DIGESTS // 2:
            selected = waiting.pop()
            if selected.to_divide:
                now, later = selected.cut(_MOST_DIGESTS // _FANOUT)
                waiting += _not_empty(later, self._divided(now, 1))
            else:
                now, later = selected.cut(parts, _MOST_DIGESTS // 2)
                waiting += _not_empty(later)
                parts -= len(now.rows)
                found += self._unequal(now)
        return found

    def _divided(self, parts: Buckets, digits: int) -> Buckets:
        """Split the buckets by ``digits`` more hex digits and return those that differ."""
        prefixes = [prefix for prefix in parts.rows if prefix]
        on_primary, on_replica = self._query_both(self._table.buckets(prefixes, digits))
        counts: MismatchTracker[str] = MismatchTracker()
        counts.see(_contents(on_primary, "bucket"), _contents(on_replica, "bucket"))
        rows: dict[str, int] = dict.fromkeys(sorted(counts.open or ()), 0)
        for row in (*on_primary, *on_replica):
            if row["bucket"] in rows:
                rows[row["bucket"]] = max(rows[row["bucket"]], int(row["number"]))
        return parts.divided(rows)

    def _unequal(self, parts: Buckets) -> list[str]:
        """Return the digests in these buckets whose row counts differ in a single read.

        :raises _TooMany: there are more distinct rows than were counted before, and too many to list.
        """
        on_primary, on_replica = self._query_both(self._table.digests(list(parts.rows), _MOST_DIGESTS))
        if max(len(on_primary), len(on_replica)) > _MOST_DIGESTS:
            raise _TooMany(f"more than {_MOST_DIGESTS} distinct rows in one checksum bucket")
        counts: MismatchTracker[str] = MismatchTracker()
        counts.see(_contents(on_primary, "identity"), _contents(on_replica, "identity"))
        return sorted(counts.open or ())

    def _recount(self, identities: Sequence[str]) -> MismatchTracker[str]:
        """Recount the rows with these digests until each matches, is confirmed different, or proves unstable."""
        rows: MismatchTracker[str] = MismatchTracker(ROW_CONFIRMED_BY)

        def query() -> Statement:
            left = identities if rows.open is None else list(rows.open)
            return self._table.digests(left, len(left))

        if identities:
            self._rounds(rows, _identities, query)
            if rows.different:
                self._confirm_after_primary_catches_up(rows, _identities, query)
        return rows

    def _confirm_after_primary_catches_up(
        self,
        settling: MismatchTracker[str],
        contents: Callable[[Sequence[Row]], Mapping[str, str]],
        query: Callable[[], Statement],
    ) -> None:
        """Read once more after the primary has executed all that the replica had. Raises as ``_query_both``.

        :raises _Ahead: the primary did not execute it in time.
        """
        limits = self._limits.rechecking
        if limits.exact:
            return
        if recheck.is_ahead(self._primary, self._replica, limits, limits.catch_up):
            raise _Ahead
        on_primary, on_replica = self._query_both(query(), always=True)
        settling.see(contents(on_primary), contents(on_replica))

    def _differences(self, found: Mapping[str, Mismatch]) -> tuple[Difference, ...]:
        shown = self._fetch_values(found) if self._reveal else {}
        differences = []
        for identity, each in found.items():
            values = shown.get(identity, {})
            on_primary, on_replica = (
                {**values, "rows": each.on_primary or "0"},
                {**values, "rows": each.on_replica or "0"},
            )
            differences.append(Difference({"digest": identity[:32]}, COUNT, (), on_primary, on_replica))
        return tuple(differences)

    def _fetch_values(self, found: Mapping[str, Mismatch]) -> dict[str, dict[str, Any]]:
        """Return row values by digest, omitting rows that have been deleted since.

        Each server is queried once, plus once with LIMIT 1 for each row that has many copies.
        """
        values: dict[str, dict[str, Any]] = {}
        primary_counts = {identity: int(each.on_primary) for identity, each in found.items() if each.on_primary}
        replica_counts = {
            identity: int(each.on_replica)
            for identity, each in found.items()
            if each.on_replica and not each.on_primary
        }
        for side, selected in ((self._primary, primary_counts), (self._replica, replica_counts)):
            few = {identity: times for identity, times in selected.items() if times <= _MANY_COPIES}
            # Allow for one more copy of each row having been inserted.
            statements = [self._table.values_of_digests(list(few), sum(few.values()) + len(few))] if few else []
            statements += [self._table.values_of_digests([identity], 1) for identity in selected if identity not in few]
            for query in statements:
                self._before_scan()
                for row in side.query(*query, within=self._limits.rechecking.statement):
                    values[str(row["identity"])] = self._table.values(row, self._table.columns)
        return values

    def _unstable_result(self) -> TableResult:
        return self._make_result(
            findings.UNSTABLE,
            "rows_restless",
            "the table kept changing during the check",
            "Run the check again under a lower write load, or add a primary key.",
        )

    def _rounds(
        self,
        settling: MismatchTracker[str],
        contents: Callable[[Sequence[Row]], Mapping[str, str]],
        query: Callable[[], Statement],
        *,
        always: int = 0,
    ) -> None:
        """Query both servers in rounds until the outcome is decided. Raises as ``_query_both``.

        :param contents: maps a result to contents by identity. ``query``: builds the statement for each round.
        :param always: the number of rounds that run even after the deadline, unless decided earlier.
        """
        exact = self._limits.rechecking.exact
        for number, pause in enumerate(ROW_PAUSES[:1] if exact else ROW_PAUSES):
            if pause:
                self._sleep(pause)
            on_primary, on_replica = self._query_both(query(), always=number < always)
            for _time in range(ROW_CONFIRMED_BY if exact else 1):
                settling.see(contents(on_primary), contents(on_replica))
            if settling.settled:
                return

    def _query_both(self, query: Statement, *, always: bool = False) -> tuple[Sequence[Row], Sequence[Row]]:
        """Query the primary, wait for the replica to catch up, then query the replica.

        :param always: ignore the deadline.
        :raises _Stopped: the deadline has passed. ``Lagging``: the replica did not catch up.
        :raises StatementFailed: a query failed.
        """
        limits = self._limits.rechecking
        self._before_scan()
        if self._clock() >= self._limits.until and not always:
            raise _Stopped("the time limit of the run was reached")
        on_primary = self._primary.query(*query, within=limits.statement)
        if not limits.exact:
            gtids = executed(self._primary, within=limits.statement)
            if not wait_executed(self._replica, gtids, timeout=limits.catch_up, statement=limits.statement):
                raise Lagging(f"the replica did not catch up within {limits.catch_up:g} s")
        return on_primary, self._replica.query(*query, within=limits.statement)

    def _totals(self, rows: Sequence[Row]) -> Mapping[str, str]:
        self._rows = int(rows[0]["number"])
        self._most = max(self._most, self._rows)
        return {"": _content(rows[0])}

    def _make_result(self, verdict: str, code: str = "", why: str = "", next_step: str = "") -> TableResult:
        named = self._table.named
        return TableResult(named.schema, named.table, self._replica.name, findings.WHOLE, verdict, code, why, next_step)


def _not_empty(*parts: Buckets) -> list[Buckets]:
    return [each for each in parts if each.rows]


def _identities(rows: Sequence[Row]) -> Mapping[str, str]:
    return _contents(rows, "identity")


def _contents(rows: Sequence[Row], name: str) -> dict[str, str]:
    """Map the value of column ``name`` to the content that must match on both servers."""
    return {str(row[name]): _content(row) for row in rows}


def _content(row: Row) -> str:
    if "content" in row:
        return str(row["content"])
    return f"{row['number']} rows, {row.get('digest', '')} {row['total']}"
