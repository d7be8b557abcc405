# SPDX-License-Identifier: BSD-2-Clause
"""Mode ``whole``: compare a table by chunk checksums, and narrow mismatches down to rows.

Each chunk (key range) is read on the primary, then on every replica after it has caught up. A chunk that differs is
split into small chunks whose rows are listed on both servers, and the differing keys go to ``recheck``. On a busy table
most chunks differ at first because of in-flight transactions.
"""

from __future__ import annotations

import dataclasses
import functools
import time
from typing import Callable, Mapping, Optional

from ..errors import HaError
from ..rows.chunks import ChunkSize, IntegerKeySplitter, has_integer_key
from ..rows.lookup import Bound, Range, RowLookupError, Statement
from ..server.executed import executed, wait_executed
from ..server.pool import in_parallel
from ..server.session import Row, Session, StatementFailed
from . import findings, recheck
from .failures import AHEAD, verdict_for_error
from .findings import TableResult
from .queries import Key, Rows, Table
from .recheck import Lagging, Recheck

PAUSED = "paused; continues in the next invocation of this run"
SMALL = 2_000
"""Size of a chunk whose rows are listed individually."""


@dataclasses.dataclass(frozen=True)
class Limits:
    """Limits for one table.

    :param rows: with ``seconds``, the maximum size and read time of a chunk.
    :param differences: stop after this many. ``until``: the deadline of the run, by the clock.
    """

    rechecking: recheck.Limits = recheck.Limits()
    rows: int = 100_000
    seconds: float = 0.4
    differences: int = 10_000
    until: float = float("inf")


@dataclasses.dataclass
class ReplicaProgress:
    """One replica and its results so far."""

    session: Session
    recheck: Recheck
    lagging: int = 0
    seconds: float = 0.0
    """How long the replica took to read the last chunk."""
    problem: Optional[TableResult] = None

    @property
    def done(self) -> bool:
        return self.problem is not None

    @property
    def unverified(self) -> bool:
        """Return whether any row read so far is not known to match."""
        rechecked_rows = self.recheck
        return bool(
            self.done
            or self.lagging
            or rechecked_rows.pending
            or rechecked_rows.difference_count
            or rechecked_rows.unstable
            or rechecked_rows.ahead
        )


@dataclasses.dataclass(frozen=True)
class ChunkProgress:
    """Progress in a table: compared up to key ``upto``. ``clean``: everything so far matched on all replicas."""

    upto: Bound
    rows: int
    covered: float
    clean: bool


class WholeTable:
    """The comparison of one table with a key, on the primary and its replicas.

    :param before_range: called before each chunk, to throttle while the servers are busy.
    :param reached: called after each chunk; returns True to pause (``PAUSED``).
    :param after: the key at which to resume; ``rows``: the rows compared before that.
    """

    mode = findings.WHOLE

    def __init__(
        self,
        table: Table,
        primary: Session,
        replicas: Mapping[str, Session],
        limits: Limits,
        *,
        reveal: bool = False,
        after: Bound = None,
        rows: int = 0,
        before_range: Callable[[], None] = lambda: None,
        reached: Callable[[ChunkProgress], bool] = lambda reached: False,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._table = table
        self._primary = primary
        self._limits = limits
        self._after = after
        self._before_range = before_range
        self._reached = reached
        self._clock = clock
        self.keys: dict[str, list[Key]] = {}
        self._rows = rows
        self._covered = 0.0
        self._replicas = {
            name: ReplicaProgress(
                session,
                Recheck(table, primary, session, limits.rechecking, reveal=reveal, clock=clock, sleep=sleep),
            )
            for name, session in replicas.items()
        }

    def run(self) -> dict[str, TableResult]:
        """Compare the table and return results by replica. A server error becomes a verdict.

        Afterwards ``keys`` has the keys of the listed differences, by replica.
        """
        started = self._clock()
        stopped = ""
        try:
            stopped = self._compare_chunks()
            self._recheck_pending()
        except (HaError, RowLookupError) as error:
            self._fail_all(error)
        seconds = round(self._clock() - started, 3)
        return {name: self._result(name, replica, stopped, seconds) for name, replica in self._replicas.items()}

    # --- ranges ------------------------------------------------------------------------------------------------------
    def _compare_chunks(self) -> str:
        """Compare all chunks; return the reason for stopping early, or an empty string."""
        size = ChunkSize(self._limits.seconds, self._limits.rows)
        counter = self._counter()
        after = self._after
        while True:
            if self._clock() >= self._limits.until:
                return "the time limit of the run was reached"
            if all(self._is_finished(replica) for replica in self._replicas.values()):
                return "stopped early: too many differences (max_differences)"
            self._before_range()
            upto = self._next_boundary(counter, after, size.rows)
            rows, seconds = self._compare_chunk(Range(after, upto))
            size.took(rows, seconds)
            if counter:
                counter.found(rows)
                self._covered = counter.covered()
            self._rows += rows
            if upto is None:
                self._covered = 1.0
                return ""
            after = upto
            # On a busy table some row is always pending, and there would never be a position to resume from.
            self._recheck_pending()
            clean = not any(replica.unverified for replica in self._replicas.values())
            if self._reached(ChunkProgress(after, self._rows, self._covered, clean)):
                return PAUSED

    def _recheck_pending(self) -> None:
        for replica in self._replicas.values():
            if not replica.done:
                self._guarded(replica, replica.recheck.flush)

    def _is_finished(self, replica: ReplicaProgress) -> bool:
        return replica.done or replica.recheck.difference_count >= self._limits.differences

    def _counter(self) -> Optional[IntegerKeySplitter]:
        if not has_integer_key(self._table.layout):
            return None
        row = self._query_one(self._primary, self._table.edges())
        if row["least"] is None:
            return None
        counter = IntegerKeySplitter(int(row["least"]), int(row["most"]))
        counter.start(self._after)
        return counter

    def _next_boundary(self, counter: Optional[IntegerKeySplitter], after: Bound, rows: int) -> Bound:
        """Return the upper bound of the next chunk; None for the last, unbounded chunk."""
        upto = counter.next(rows) if counter else None
        if upto is None:
            behind, number = counter.beyond(after, rows) if counter else (after, rows)
            upto = self._boundary(Range(behind, None), number)
            if counter and upto is not None:
                counter.start(upto)
        return upto

    def _boundary(self, range_: Range, number: int) -> Bound:
        """Return the key of row ``number`` in the range on the primary; None if it has fewer rows."""
        row = self._query_one(self._primary, self._table.boundary(range_, number))
        return self._table.key_of(row) if row else None

    def _compare_chunk(self, range_: Range) -> tuple[int, float]:
        """Compare one chunk on every replica.

        :returns: its row count on the primary, and the slowest server's read time. Time spent waiting for a replica is
            excluded, since it is no reason for smaller chunks.
        """
        query = self._table.aggregate(range_)
        began = self._clock()
        primary_row = self._query_one(self._primary, query)
        seconds = self._clock() - began
        gtids = self._executed()
        tasks: dict[str, Callable[[], Optional[bool]]] = {
            name: functools.partial(self._checksum_matches, replica, gtids, query, primary_row)
            for name, replica in self._replicas.items()
            if not self._is_finished(replica)
        }
        timeout = self._limits.rechecking.catch_up + 2 * self._statement
        for name, same in in_parallel(tasks, within=timeout).items():
            replica = self._replicas[name]
            if isinstance(same, HaError):
                replica.problem = self._failed(name, same)
            elif same is None:
                replica.lagging += 1
            elif not same:
                self._guarded(replica, functools.partial(self._narrow, replica, range_))
        return int(primary_row["number"]), max([seconds, *(self._replicas[name].seconds for name in tasks)])

    def _checksum_matches(
        self, replica: ReplicaProgress, gtids: str, query: Statement, primary_row: Row
    ) -> Optional[bool]:
        """Return whether the replica's checksum matches; None if it did not catch up."""
        limits = self._limits.rechecking
        if not limits.exact and not wait_executed(
            replica.session, gtids, timeout=limits.catch_up, statement=limits.statement
        ):
            return None
        began = self._clock()
        same = self._query_one(replica.session, query) == primary_row
        replica.seconds = self._clock() - began
        return same

    # --- narrowing down a mismatch -----------------------------------------------------------------------------------
    def _narrow(self, replica: ReplicaProgress, range_: Range) -> None:
        """Split a chunk into small chunks, and list the rows of those that differ."""
        after = range_.after
        while not self._is_finished(replica):
            if self._limits.rechecking.exact:
                self._before_range()
            boundary = self._boundary(Range(after, range_.upto), SMALL)
            self._compare_small_chunk(replica, Range(after, boundary or range_.upto))
            if boundary is None:
                return
            after = boundary

    def _compare_small_chunk(self, replica: ReplicaProgress, range_: Range) -> None:
        query = self._table.aggregate(range_)
        primary_row = self._query_one(self._primary, query)
        gtids = self._executed()
        same = self._checksum_matches(replica, gtids, query, primary_row)
        if same:
            return
        if same is None:
            raise Lagging("the replica did not catch up")
        # List the current rows without a barrier; the recheck filters out in-flight changes.
        primary_rows, replica_rows = self._list_rows(self._primary, range_), self._list_rows(replica.session, range_)
        replica.recheck.add(
            [key for key in {**primary_rows, **replica_rows} if primary_rows.get(key) != replica_rows.get(key)]
        )
        if max(len(primary_rows), len(replica_rows)) > self._listed:
            replica.recheck.unstable += 1  # rows were inserted faster than they could be listed; some were not checked

    @property
    def _listed(self) -> int:
        """Return the maximum number of rows listed for a small chunk."""
        return self._limits.differences + SMALL

    def _list_rows(self, session: Session, range_: Range) -> Rows:
        sql, values = self._table.rows_of(range_, self._listed)
        return self._table.read(session.query(sql, values, within=self._statement))

    # --- queries and results -----------------------------------------------------------------------------------------
    @property
    def _statement(self) -> float:
        return self._limits.rechecking.statement

    def _executed(self) -> str:
        """Return the GTID set that the replicas must apply before they are read."""
        return "" if self._limits.rechecking.exact else executed(self._primary, within=self._statement)

    def _query_one(self, session: Session, query: Statement) -> Row:
        return session.one(*query, within=self._statement)

    def _guarded(self, replica: ReplicaProgress, work: Callable[[], None]) -> None:
        """Run ``work`` so that a replica's failure ends only that replica's comparison."""
        try:
            work()
        except Lagging:
            replica.lagging += 1
        except StatementFailed as error:
            if error.evidence.get("member") == self._primary.name:
                raise
            replica.problem = self._failed(replica.session.name, error)
        except RowLookupError as error:
            replica.problem = self._failed(replica.session.name, error)

    def _fail_all(self, error: Exception) -> None:
        for name, replica in self._replicas.items():
            if not replica.done:
                replica.problem = self._failed(name, error)

    def _failed(self, name: str, error: Exception) -> TableResult:
        return self._make_result(name, *verdict_for_error(error, exact=self._limits.rechecking.exact))

    def _make_result(self, name: str, verdict: str, code: str = "", why: str = "", next_step: str = "") -> TableResult:
        named = self._table.named
        return TableResult(named.schema, named.table, name, self.mode, verdict, code, why, next_step)

    def _result(self, name: str, replica: ReplicaProgress, stopped: str, seconds: float) -> TableResult:
        rechecked_rows = replica.recheck
        self.keys[name] = list(rechecked_rows.keys)
        if rechecked_rows.difference_count:
            result = self._make_result(
                name,
                findings.DIFFERENT,
                "rows_differ",
                f"{rechecked_rows.difference_count} rows differ" + (f"; {stopped}" if stopped else ""),
                "Review the differences and the repair plan. If in doubt, rebuild the replica (playbook rebuild).",
            )
        elif replica.problem is not None:
            result = replica.problem
        elif rechecked_rows.ahead:
            result = self._make_result(name, *AHEAD)
        elif rechecked_rows.unstable:
            result = self._make_result(
                name,
                findings.UNSTABLE,
                "rows_restless",
                f"{rechecked_rows.unstable} rows kept changing faster than they could be compared",
                "Run the check again under a lower write load,"
                " or raise lock_timeout (in a playbook: mysql_ha_consistency_limits).",
            )
        elif replica.lagging:
            result = self._make_result(
                name,
                findings.LAGGING,
                "replica_late",
                f"the replica did not catch up within {self._limits.rechecking.catch_up:g} s, {replica.lagging} times",
                "Check replication lag with SHOW REPLICA STATUS, then run the check again.",
            )
        elif stopped:
            result = self._make_result(
                name, findings.SKIPPED, "not_finished", stopped, "Run the check again to resume."
            )
        else:
            result = self._make_result(name, findings.PASS)
        return dataclasses.replace(
            result,
            rows=self._rows,
            rechecked=rechecked_rows.rows,
            difference_count=rechecked_rows.difference_count,
            differences=tuple(rechecked_rows.differences),
            covered=round(self._covered, 4),
            seconds=seconds,
        )
