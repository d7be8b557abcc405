# SPDX-License-Identifier: BSD-2-Clause
"""Check that every row in a rejoin archive is identical on the rejoining server and on the primary.

The archive identifies rows by their before and after images. Both images are looked up on both servers: by key if the
table has one, otherwise by all columns. Rows changed through foreign key cascades are looked up too (``foreign_keys``),
because the binlog may not contain them. For DDL, the definitions are compared. Anything that cannot be compared makes
the verdict ``unknown``, never ``equal``.

Each round reads the rows on the primary, waits until the rejoining server has applied everything that the primary had
executed, and only then reads the rows there. ``consistency/recheck.py`` uses the same rounds and explains when a row
counts as equal or different. A row that changes continuously is ``unknown``: the comparison takes no locks. After a
rewind, such a row is accepted if each of its columns has matched or was overwritten by the applier.

The servers return digests (``compare_plan``). Values are read only for rows that differ, and only on request.
"""

from __future__ import annotations

import dataclasses
import hashlib
import os
import time
from contextlib import ExitStack
from typing import Any, Callable, Iterable, Mapping, Optional, Sequence

from ..binlog import archive, statement_objects
from ..binlog.cascades import ALTERED_SINCE, FOREIGN_KEYS, Cascades, foreign_keys
from ..binlog.rows_json import ROW
from ..binlog.statement_names import TableName
from ..binlog.statement_objects import objects_of
from ..binlog.unlogged_cascades import tables_with_unlogged_cascades
from ..errors import HaError
from ..mysql_errors import ER
from ..rows.confirmation import ROW_CONFIRMED_BY, ROW_PAUSES, Answer, Mismatch, MismatchTracker
from ..rows.layout import COLUMNS, UNIQUE_KEYS, Layout, layout_difference, layout_of
from ..rows.lookup import Lookup, RowLookupError, fits
from ..rows.session_settings import reading
from ..server.executed import executed, wait_executed
from ..server.session import Session, StatementFailed
from ..sql_text import identifier
from . import compare_plan as plan
from .foreign_keys import CascadeWalker

EQUAL, DIFFERENT, UNKNOWN = "equal", "different", "unknown"

KEYED_BATCH = 200
COUNTED_BATCH = 20
MAX_PENDING = 4000
MAX_SEEN = 200_000
MAX_LISTED = 100
_MAX_CLOCK_SKEW = 300
"""Maximum clock skew between two servers, in seconds."""


@dataclasses.dataclass(frozen=True)
class Limits:
    """Timeouts in seconds. ``within``: the whole comparison; ``statement``: one statement; ``catch_up``: each wait for
    the replica to reach the primary's GTID position.
    """

    within: float = 600.0
    statement: float = 30.0
    catch_up: float = 60.0


@dataclasses.dataclass(frozen=True)
class Difference:
    """One difference between the two servers.

    :param what: ``row`` (present on both), ``only_on_primary``, ``only_on_returning`` (a row, table or schema),
        ``count`` (rows of a table without a key, or too many rows to list individually), ``columns``, ``keys`` or
        ``definition`` (of a table).
    :param row: the digest of the row's key, which identifies the row on every server; empty for a table.
    :param columns: the columns that differ.
    :param values: ``{"primary", "returning"}`` by column, with a prefix of each value; only on request.
    """

    schema: str
    table: str
    what: str
    row: str = ""
    columns: tuple[str, ...] = ()
    values: Mapping[str, Mapping[str, Optional[str]]] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass(frozen=True)
class Comparison:
    """Result of the comparison.

    :param verdict: ``equal``: everything in the archive was compared and is identical; ``different``; ``unknown``: no
        difference was found, but something could not be compared.
    :param changes: number of row changes in the archive; ``statements``: number of statements.
    :param rows: number of distinct rows looked up on both servers.
    :param found: how many of them exist on the primary. 0 is expected if the archive contains only inserts.
    :param tables: number of tables in which rows were looked up.
    :param difference_count: total number of differences; ``differences`` lists at most ``MAX_LISTED``.
    :param not_compared: what could not be compared, with counts.
    :param for_good: permanent: something can never be compared, so retrying will not help.
    """

    verdict: str
    changes: int
    statements: int
    rows: int
    found: int
    tables: int
    difference_count: int
    differences: tuple[Difference, ...]
    not_compared: Mapping[str, int]
    for_good: bool
    seconds: float

    @property
    def why(self) -> str:
        """Summarize the result in one sentence that contains no row values."""
        summary = f"{self.rows} rows of {self.tables} tables and {self.statements} statements compared"
        if self.verdict == EQUAL:
            return f"{summary}, all identical"
        if self.verdict == DIFFERENT:
            first = self.differences[0]
            where = f"{first.schema}.{first.table}".rstrip(".")
            return f"{summary}, {self.difference_count} differences, the first in {where}: {first.what}"
        return f"{summary}, comparison incomplete: {'; '.join(self.not_compared)}"

    def as_result(self) -> dict[str, Any]:
        return {
            **dataclasses.asdict(self),
            "differences": [dataclasses.asdict(each) for each in self.differences],
            "why": self.why,
        }


class _Aborted(Exception):
    """The comparison cannot continue; the message gives the reason."""


def compare(
    directory: str,
    returning: Session,
    primary: Session,
    *,
    limits: Limits = Limits(),
    reveal: bool = False,
    accept_overwritten: bool = False,
    clock: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], None] = time.sleep,
) -> Comparison:
    """Compare every row referenced by the archive in ``directory``.

    The rejoining server must replicate from the primary. The account needs SELECT on the tables (duty ``reconcile``).

    :param reveal: also read the values of rows that differ.
    :param accept_overwritten: accept a changing value that the applier is seen to replace. No rewind affects that.
    :raises HaError: ``archive_damaged``, ``rows_unreadable``. A failed query does not raise; the verdict is
        ``unknown``.
    """
    manifest = archive.load(directory)
    entries = archive.objects(directory, manifest)
    undecoded = len((manifest.get("rows") or {}).get("undecoded", ()))
    comparer = _Comparer(returning, primary, limits, reveal, clock, sleep)
    comparer.cascading_tables = tables_with_unlogged_cascades(os.path.join(directory, archive.LOG_NAME))
    comparer.accept_overwritten = accept_overwritten
    comparer.since = min((float(each.get("timestamp") or 0) for each in manifest["transactions"]), default=0.0)
    return comparer.run(entries, undecoded)


class _Table:
    """A table under comparison: its layout on both servers, and the pending row lookups."""

    def __init__(self, named: TableName, layout: Layout) -> None:
        self.named = named
        self.layout = layout
        self.pending: dict[Lookup, None] = {}
        self.seen: set[bytes] = set()

    @property
    def batch(self) -> int:
        return KEYED_BATCH if self.layout.key else COUNTED_BATCH

    def add_lookup(self, lookup: Lookup) -> bool:
        """Queue a lookup and return whether it is new. Hot rows recur often, so recent lookups are deduplicated."""
        digest = hashlib.blake2b(repr(tuple(lookup)).encode("utf-8", "backslashreplace"), digest_size=16).digest()
        if digest in self.seen:
            return False
        if len(self.seen) >= MAX_SEEN:
            self.seen.clear()
        self.seen.add(digest)
        self.pending[lookup] = None
        return True


class _Comparer:
    def __init__(
        self,
        returning: Session,
        primary: Session,
        limits: Limits,
        reveal: bool,
        clock: Callable[[], float],
        sleep: Callable[[float], None],
    ) -> None:
        self._returning = returning
        self._primary = primary
        self._limits = limits
        self._reveal = reveal
        self._clock = clock
        self._sleep = sleep
        self._started = clock()
        self._tables: dict[TableName, Optional[_Table]] = {}
        self._definitions: set[TableName] = set()
        self._differences: list[Difference] = []
        self._difference_count = 0
        self._not_compared: dict[str, int] = {}
        self._for_good = False
        self._changes = self._statements = self._rows = self._found = 0
        self._children: Optional[CascadeWalker] = None
        self.cascading_tables: Optional[frozenset[TableName]] = frozenset()
        """Tables whose foreign key cascades may have changed rows that are not in the archive; None: any table."""
        self.accept_overwritten = False
        self.since = 0.0
        """Timestamp of the first archived transaction."""

    def run(self, entries: Iterable[Mapping[str, Any]], undecoded: int) -> Comparison:
        if undecoded:
            self._skip_permanently("transactions whose rows could not be decoded", undecoded)
        try:
            with ExitStack() as stack:
                for session in (self._primary, self._returning):
                    stack.enter_context(reading(session, statement=self._limits.statement))
                self._compare_all(entries)
        except _Aborted as error:
            self._skip(str(error))
        except StatementFailed as error:
            self._skip(f"a query failed: {error.code} {error.errno or ''}".rstrip())
        except HaError as error:
            if error.code == "rows_unreadable":
                raise
            if error.code == "packet_too_small":
                self._skip(error.message)
                return self._result()
            # A format 1 archive has no decoded rows. It was decoded just now, and decoding failed partway.
            self._skip_permanently(f"rows after one that could not be decoded: {error.code}")
        return self._result()

    def _result(self) -> Comparison:
        verdict = DIFFERENT if self._difference_count else UNKNOWN if self._not_compared else EQUAL
        return Comparison(
            verdict=verdict,
            changes=self._changes,
            statements=self._statements,
            rows=self._rows,
            found=self._found,
            tables=sum(table is not None for table in self._tables.values()),
            difference_count=self._difference_count,
            differences=tuple(self._differences),
            not_compared=dict(self._not_compared),
            for_good=self._for_good,
            seconds=round(self._clock() - self._started, 3),
        )

    def _compare_all(self, entries: Iterable[Mapping[str, Any]]) -> None:
        if self.cascading_tables is None or self.cascading_tables:
            self._follow_foreign_keys()
        for each in entries:
            if each.get("kind") == ROW:
                self._changes += 1
                self._row(each)
            else:
                self._statements += 1
                self._statement(each)
        for table in self._tables.values():
            if table is not None:
                self._flush(table)

    # Queries

    def _time_left(self) -> float:
        return self._started + self._limits.within - self._clock()

    def _statement_timeout(self) -> float:
        left = self._time_left()
        if left <= 0:
            raise _Aborted(f"timed out after {self._limits.within:g} s")
        return min(left, self._limits.statement)

    def _query(self, session: Session, sql: str, values: Sequence[Any] = ()) -> list[dict[str, Any]]:
        return session.query(sql, values, within=self._statement_timeout())

    def _catch_up(self) -> None:
        """Wait until the rejoining server has applied the primary's current ``gtid_executed``."""
        gtids = executed(self._primary, within=self._statement_timeout())
        timeout = min(self._limits.catch_up, self._time_left())
        if not wait_executed(self._returning, gtids, timeout=timeout, statement=self._limits.statement):
            raise _Aborted(f"{self._returning.name} did not catch up within {timeout:g} s")

    def _rounds(self, read: Callable[[Session], Answer], settling: MismatchTracker[str]) -> None:
        """Repeat until each difference is confirmed or gone. The module docstring explains the read order."""
        for pause in ROW_PAUSES:
            if pause:
                self._pause(pause)
            on_primary = read(self._primary)
            self._catch_up()
            settling.see(on_primary, read(self._returning))
            if settling.settled:
                return

    def _pause(self, seconds: float) -> None:
        if self._time_left() < seconds:
            raise _Aborted(f"timed out after {self._limits.within:g} s")
        self._sleep(seconds)

    # Rows

    def _row(self, change: Mapping[str, Any]) -> None:
        named = TableName(str(change["schema"]), str(change["table"]))
        if change.get("masked"):
            self._skip_permanently(f"rows of {named.schema}.{named.table}, whose values are not archived")
            return
        if named not in self._tables:
            self._tables[named] = self._table(named)
        table = self._tables[named]
        if table is None:
            return
        try:
            for lookup in plan.lookups(change, table.layout):
                self._add_lookup(named, lookup)
            if self._children is not None and (self.cascading_tables is None or named in self.cascading_tables):
                self._children.of(change, table.layout)
        except RowLookupError as error:
            self._skip_permanently(f"{named.schema}.{named.table}: {error}")
        if len(table.pending) >= table.batch:
            self._flush(table)
        elif sum(len(each.pending) for each in self._tables.values() if each) >= MAX_PENDING:
            for each in self._tables.values():
                if each is not None:
                    self._flush(each)

    def _add_lookup(self, named: TableName, lookup: Lookup) -> None:
        table = self._tables[named]
        if table is not None:
            fits(table.layout, lookup)
            self._rows += table.add_lookup(lookup)

    def _layout(self, named: TableName) -> Optional[Layout]:
        if named not in self._tables:
            self._tables[named] = self._table(named)
        table = self._tables[named]
        return None if table is None else table.layout

    def _follow_foreign_keys(self) -> None:
        """Load the current foreign keys. A table altered since may have had other ones, so compare it in full."""
        keys = foreign_keys(self._query(self._primary, FOREIGN_KEYS))
        self._children = CascadeWalker(
            Cascades(keys), lambda sql, values: self._query(self._primary, sql, values), self._layout, self._add_lookup
        )
        for row in self._query(self._primary, ALTERED_SINCE, (int(self.since) - _MAX_CLOCK_SKEW,)):
            named = TableName(str(row["schema"]), str(row["table"]))
            if self._layout(named) is not None:
                self._compare_by_digest(named, None)

    def _compare_by_digest(self, named: TableName, lookup: Optional[Lookup]) -> None:
        """Compare all rows matched by a lookup, or the whole table, by digests.

        Under constant writes, one digest of all rows never matches. They are then split into buckets, each of which
        needs to match in only one round. Buckets that keep changing are compared row by row.
        """
        if self._layout(named) is None or (table := self._tables[named]) is None:
            return

        def read(session: Session, split: bool = True) -> Answer:
            query = plan.digest_query(*named, table.layout, lookup, split=split)
            return plan.parse_digests(self._query(session, *query))

        settling: MismatchTracker[str] = MismatchTracker(ROW_CONFIRMED_BY)
        try:
            on_primary = read(self._primary, split=False)
            self._catch_up()
            if read(self._returning, split=False) == on_primary:
                return
            self._rounds(read, settling)
        except StatementFailed as error:
            if error.code != "sql_error":
                raise
            self._skip_permanently(
                f"{named.schema}.{named.table}: too many rows to read that foreign keys may have changed"
            )
            return
        if settling.different:
            self._record_difference(Difference(named.schema, named.table, "count"))
        elif settling.unstable:
            self._compare_buckets(table, plan.Buckets(lookup, tuple(sorted(map(int, settling.unstable)))))

    def _compare_buckets(self, table: _Table, buckets: plan.Buckets) -> None:
        try:
            self._compare_rows(table, buckets)
        except plan.TooMany:
            middle = len(buckets.numbers) // 2
            if not middle:
                self._skip(f"{table.named.schema}.{table.named.table}: rows that kept changing")
                return
            for half in (buckets.numbers[:middle], buckets.numbers[middle:]):
                self._compare_buckets(table, buckets._replace(numbers=half))

    def _table(self, named: TableName) -> Optional[_Table]:
        """Return the table if its layout is identical on both servers; otherwise record the difference."""
        seen: dict[str, Optional[Layout]] = {}

        def read(session: Session) -> Answer:
            columns = self._query(session, COLUMNS, named)
            found = layout_of(columns, self._query(session, UNIQUE_KEYS, named))
            seen["primary" if session is self._primary else "returning"] = found
            return {"layout": repr(found)}

        settling: MismatchTracker[str] = MismatchTracker(ROW_CONFIRMED_BY)
        self._rounds(read, settling)
        on_primary, on_returning = seen["primary"], seen["returning"]
        what, columns = layout_difference(on_primary, on_returning)
        if what and settling.different:
            self._record_difference(Difference(named.schema, named.table, what, columns=columns))
        elif what:
            self._skip(f"{named.schema}.{named.table}: its definition keeps changing")
        elif on_primary is not None:
            return _Table(named, on_primary)
        # Neither server has the table: an archived transaction created it and was rolled back.
        return None

    def _flush(self, table: _Table) -> None:
        lookups = list(table.pending)
        table.pending.clear()
        for start in range(0, len(lookups), table.batch):
            self._batch(table, lookups[start : start + table.batch])

    def _not_overwritten(self, table: _Table, rows: plan.Selection, identities: set[str]) -> set[str]:
        """Return the rows with a column that neither matches in some round nor changes on the rejoining server."""
        if self._query(self._primary, "SELECT @@GLOBAL.binlog_row_value_options AS partial")[0]["partial"]:
            self._skip_permanently("rows that kept changing, possibly by partial updates")
            return set()
        sql, values = plan.details_query(*table.named, table.layout, rows, reveal=False)

        def read(session: Session) -> dict[tuple[str, str], Any]:
            return {(str(row["identity"]), key): row[key] for row in self._query(session, sql, values) for key in row}

        cells = {(identity, f"d{index}") for identity in identities for index in range(len(table.layout.columns))}
        first = read(self._returning)
        for pause in ROW_PAUSES:
            self._pause(pause)
            on_primary = read(self._primary)
            self._catch_up()
            here = read(self._returning)
            cells = {cell for cell in cells if on_primary.get(cell) != here.get(cell) == first.get(cell)}
            if not cells:
                break
        return {identity for identity, _column in cells}

    def _batch(self, table: _Table, lookups: Sequence[Lookup]) -> None:
        try:
            self._compare_rows(table, lookups)
        except plan.TooMany:
            # Many child rows may reference one parent row.
            if len(lookups) == 1:
                self._compare_by_digest(table.named, lookups[0])
            for half in (lookups[: len(lookups) // 2], lookups[len(lookups) // 2 :]) if len(lookups) > 1 else ():
                self._batch(table, half)

    def _compare_rows(self, table: _Table, rows: plan.Selection) -> None:
        """Compare the selected rows one by one.

        :raises TooMany: they do not fit into one result.
        """
        named = table.named
        settling: MismatchTracker[str] = MismatchTracker(ROW_CONFIRMED_BY)
        try:
            sql, values = plan.rows_query(named.schema, named.table, table.layout, rows)
            first = not isinstance(rows, plan.Buckets)  # only the archive's rows are counted

            def read(session: Session) -> Answer:
                nonlocal first
                found = plan.parse_rows(self._query(session, sql, values))
                if first:
                    self._found += len(found)
                    first = False
                return found

            self._rounds(read, settling)
        except plan.TooMany:
            raise
        except RowLookupError as error:
            self._skip(f"{named.schema}.{named.table}: {error}")
            return
        except StatementFailed as error:
            if error.code != "sql_error":
                raise
            why = (
                "the read timed out" if error.errno == ER.QUERY_TIMEOUT else f"the read failed with error {error.errno}"
            )
            self._skip(f"{named.schema}.{named.table}: {why}")
            return
        unstable = set(settling.unstable)
        if unstable and self.accept_overwritten and table.layout.key:
            unstable = self._not_overwritten(table, rows, unstable)
        if unstable:
            self._skip(f"{named.schema}.{named.table}: rows that kept changing", len(unstable))
        if settling.different:
            self._report_rows(table, rows, settling.different)

    def _report_rows(self, table: _Table, rows: plan.Selection, different: Mapping[str, Mismatch]) -> None:
        on_primary, on_returning = self._details(table, rows)
        for identity, each in different.items():
            if not table.layout.key:
                what = "count"
            elif each.on_primary is None or each.on_replica is None:
                what = "only_on_returning" if each.on_primary is None else "only_on_primary"
            else:
                what = "row"
            theirs, ours = on_primary.get(identity, {}), on_returning.get(identity, {})
            indexes = [
                index for index in range(len(table.layout.columns)) if theirs.get(f"d{index}") != ours.get(f"d{index}")
            ]
            names = [table.layout.columns[index].name for index in indexes]
            shown = {
                name: {"primary": theirs.get(f"v{index}"), "returning": ours.get(f"v{index}")}
                for name, index in zip(names, indexes)
                if self._reveal
            }
            columns = tuple(names) if what == "row" else ()
            self._record_difference(
                Difference(table.named.schema, table.named.table, what, identity[:32], columns, shown)
            )

    def _details(
        self, table: _Table, rows: plan.Selection
    ) -> tuple[dict[str, dict[str, Any]], dict[str, dict[str, Any]]]:
        """Read per-column digests from the primary and the rejoining server. A difference counts even without them."""
        if not table.layout.key or len(self._differences) >= MAX_LISTED:
            return {}, {}
        sql, values = plan.details_query(table.named.schema, table.named.table, table.layout, rows, reveal=self._reveal)
        try:
            on_primary, on_returning = (
                {str(row["identity"]): row for row in self._query(session, sql, values)}
                for session in (self._primary, self._returning)
            )
        except (StatementFailed, _Aborted):
            return {}, {}
        return on_primary, on_returning

    # Statements

    def _statement(self, statement: Mapping[str, Any]) -> None:
        try:
            for named in objects_of(statement):
                if named not in self._definitions:
                    self._definitions.add(named)
                    self._definition(named)
        except statement_objects.Unfit as error:
            self._skip_permanently(str(error))

    def _definition(self, named: TableName) -> None:
        what = f"TABLE {identifier(named.schema)}.{identifier(named.table)}"
        if not named.table:
            what = f"DATABASE {identifier(named.schema)}"

        def read(session: Session) -> Answer:
            shown = plan.definition(self._show_create(session, f"SHOW CREATE {what}"))
            return {} if shown is None else {"definition": shown}

        settling: MismatchTracker[str] = MismatchTracker(ROW_CONFIRMED_BY)
        self._rounds(read, settling)
        for each in settling.different.values():
            kind = "definition"
            if each.on_primary is None or each.on_replica is None:
                kind = "only_on_returning" if each.on_primary is None else "only_on_primary"
            self._record_difference(Difference(named.schema, named.table, kind))
        if settling.unstable:
            self._skip(f"{named.schema}.{named.table}: its definition keeps changing")

    def _show_create(self, session: Session, sql: str) -> Optional[str]:
        try:
            row = self._query(session, sql)[0]
        except StatementFailed as error:
            if error.errno in ER.TABLE_MISSING:
                return None
            raise
        return next(str(value) for name, value in row.items() if name.startswith("Create "))

    # Recording results

    def _skip_permanently(self, why: str, count: int = 1) -> None:
        self._for_good = True
        self._skip(why, count)

    def _skip(self, why: str, count: int = 1) -> None:
        if why in self._not_compared or len(self._not_compared) < MAX_LISTED:
            self._not_compared[why] = self._not_compared.get(why, 0) + count

    def _record_difference(self, difference: Difference) -> None:
        self._difference_count += 1
        if len(self._differences) < MAX_LISTED:
            self._differences.append(difference)
