# SPDX-License-Identifier: BSD-2-Clause
"""Find the tables and keys changed in a binlog by reading its files, without querying any server.

For each table it collects the distinct primary keys of the rows written, updated (old and new key) or deleted. If the
binlog does not provide them, the table is marked for a *full scan*: the caller must check all of its rows. Nothing is
silently omitted: an event changes known keys, or marks the tables that it may have changed (by name, by schema, or
all), or is known to change no rows. Anything missing from the files or unreadable is a *problem*, which marks every
table. So the caller checks ``reasons`` for each existing table; if there are none, the keys are complete.

Rows changed by a foreign key's ON DELETE or ON UPDATE action may not be in the binlog (``cascades``), so the tables
that may contain them are marked. Rows of transactions that were rolled back or only prepared are included: extra keys
do no harm.

Keys are stored as raw binlog bytes (``binlog.key_rows``) in a ``KeyStore`` with bounded memory. One event is held at a
time.
"""

from __future__ import annotations

import os
from contextlib import ExitStack
from typing import Callable, Collection, Iterable, Iterator, Mapping, NamedTuple, Optional, Sequence, Union

from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from .cascades import Cascades, Effect, folded
from .event_scanner import EventScanner
from .files import BinlogFile, Ending
from .key_rows import KeyPlan, KeyValue
from .key_set import KeySet, KeyStore
from .log_reader import (
    CASCADE,
    DAMAGED,
    EVERYTHING,
    GAP,
    KEY_CHANGED,
    MISSING,
    NO_ROOM,
    TOO_MANY_KEYS,
    TOO_MANY_TABLES,
    TORN,
    MappedTable,
    Reader,
)
from .statement_names import TableName
from .statement_scope import DDL, STATEMENT
from .tables import Column

MAX_KEYS = 1_000_000
"""Maximum number of keys per table; above that a full scan is cheaper."""
MAX_BYTES = 32 << 20
_MAX_FULL_SCANS = 10_000
"""Maximum number of tables marked individually; beyond that all tables are marked."""
_MAX_CACHED_VALUES = 100_000

_NO_CASCADES = Cascades(())

Source = Union[str, BinlogFile]
"""A binlog file: its path, or the open file."""


class FullScan(NamedTuple):
    """Tables that the caller must scan in full.

    :param table: empty for all tables of the schema; with an empty schema too, for all tables.
    :param reason: a stable code; see the constants in ``log_reader``.
    :param detail: a description that contains no values.
    :param gtid: the first transaction that caused it; empty if there is none, or it is anonymous.
    """

    schema: str
    table: str
    reason: str
    detail: str = ""
    gtid: str = ""


class Problem(NamedTuple):
    """A reason why the result is incomplete. ``path``: the file concerned, if any."""

    reason: str
    detail: str
    path: str = ""


class TouchedTable:
    """A table with its changed keys.

    ``key``: the primary key columns, in order; TIMESTAMP values are in UTC. ``changes``: the number of rows written,
    updated or deleted. ``keys``: the number of distinct keys. Iteration yields each key once, with values in the order
    of ``key``, until the scan result is closed.
    """

    def __init__(self, named: TableName, plan: KeyPlan, found: KeySet) -> None:
        self.schema, self.table = named
        self.key: tuple[Column, ...] = plan.columns
        self.changes = 0
        self.first_gtid = ""
        self.last_gtid = ""
        self.keys = 0
        self._plan = plan
        self._found = found

    @property
    def columns(self) -> tuple[str, ...]:
        return tuple(column.name for column in self.key)

    def __iter__(self) -> Iterator[KeyValue]:
        """Yield each key.

        :raises HaError: ``keys_unreadable``; ``binlog_event_malformed``: the bytes are not valid for the column type.
        """
        values = self._plan.values
        return (values(key) for key in self._found)


class ScanResult:
    """Result of a binlog scan. A context manager: closing it removes the key files.

    :param tables: the changed tables with their keys, even if their schema or all tables need a full scan.
    :param seen: the transactions that were read.
    :param missing: the requested transactions that are in none of the files.
    :param unfinished: the transaction within which the last file ends.
    """

    def __init__(
        self,
        tables: Mapping[TableName, TouchedTable],
        full_scans: tuple[FullScan, ...],
        problems: tuple[Problem, ...],
        seen: GtidSet,
        missing: GtidSet,
        unfinished: str,
        store: KeyStore,
    ) -> None:
        self.tables = tables
        self.full_scans = full_scans
        self.problems = problems
        self.seen = seen
        self.missing = missing
        self.unfinished = unfinished
        self._store = store
        self._by_name: dict[TableName, list[str]] = {}
        for each in full_scans:
            self._by_name.setdefault(folded(TableName(each.schema, each.table)), []).append(each.reason)

    @property
    def complete(self) -> bool:
        """Return whether the files contain everything requested, and all of it could be interpreted."""
        return not self.problems

    @property
    def everything(self) -> tuple[str, ...]:
        """Return the reasons why all tables need a full scan; empty if they do not."""
        found = [*self._by_name.get(EVERYTHING, ()), *(problem.reason for problem in self.problems)]
        return tuple(dict.fromkeys(found))

    def reasons(self, schema: str, table: str) -> tuple[str, ...]:
        """Return the reasons why this table needs a full scan; empty if its changed keys are complete.

        Names are compared case-insensitively: a statement may spell a table differently than the server does.
        """
        named = self._by_name.get(folded(TableName(schema, table)), [])
        return tuple(dict.fromkeys([*named, *self._by_name.get(folded(TableName(schema, "")), []), *self.everything]))

    def close(self) -> None:
        self._store.close()

    def __enter__(self) -> ScanResult:
        return self

    def __exit__(self, *_exception: object) -> None:
        self.close()


def scan(
    files: Sequence[Source],
    wanted: Optional[GtidSet] = None,
    *,
    directory: str,
    max_keys: int = MAX_KEYS,
    max_bytes: int = MAX_BYTES,
    tables: Optional[Callable[[str, str], bool]] = None,
    cascades: Cascades = _NO_CASCADES,
    altered: Collection[TableName] = (),
    lately: GtidSet = EMPTY,
) -> ScanResult:
    """Read binlog files, oldest first, and return the changed tables and keys.

    :param wanted: read only these transactions and anonymous ones. Missing ones are then a problem, but gaps between
        files are not. None: read all, and require the files to be consecutive.
    :param directory: the parent of the directory for keys that do not fit in memory.
    :param most_keys: the limit per table; a table with more keys is marked for a full scan.
    :param most_bytes: the approximate memory limit for the keys of all tables together.
    :param tables: returns whether a table (schema, name) is of interest; keys of other tables are not extracted. Tables
        named by statements are marked regardless, because a statement may spell the name differently.
    :param cascades: the current foreign keys that modify child rows. If they were different when the binlog was
        written, it contains the statement that changed them, except for the tables in ``altered``.
    :param altered: tables for which that statement may come after ``wanted``.
    :param lately: recent transactions that may lie beyond the end of the last file; their absence is not a problem.
    :raises HaError: ``binlog_unreadable``, ``binlog_encrypted``, ``binlog_not_a_binlog``,
        ``binlog_version_unsupported``.
    """
    with ExitStack() as undo:
        store = undo.enter_context(KeyStore(directory, max_bytes))
        found = _Scan(store, wanted, max_keys, tables or _any_table, cascades, lately)
        _read(files, found)
        result = found.result(altered)
        undo.pop_all()
        return result


def _any_table(_schema: str, _table: str) -> bool:
    return True


def last_writer(
    files: Sequence[Source],
    schema: str,
    table: str,
    keys: Iterable[KeyValue],
    *,
    cascades: Cascades = _NO_CASCADES,
    wanted: Optional[GtidSet] = None,
) -> dict[KeyValue, str]:
    """Return the GTID of the last transaction that changed each key. Unchanged keys are omitted.

    The GTID is empty for an anonymous transaction. Files are read newest first, only as far back as needed, and not
    past anything that may have changed the table without logging its keys. Intended for the few keys that differ.

    :param files: oldest first. ``cascades``: as for ``scan``.
    :raises HaError: as ``scan``.
    """
    found: dict[KeyValue, str] = {}
    requested = set(keys)
    for file in reversed(files):
        if not requested:
            break
        search = _LastWriterSearch(TableName(schema, table), requested, cascades, wanted)
        _read([file], search)
        found.update(search.found)
        requested -= search.found.keys()
        if search.uncertain:
            break
    return found


class _Scan(Reader):
    """Reader that collects all changed keys."""

    def __init__(
        self,
        store: KeyStore,
        wanted: Optional[GtidSet],
        max_keys: int,
        tables: Callable[[str, str], bool],
        cascades: Cascades,
        lately: GtidSet,
    ) -> None:
        super().__init__(wanted, cascades)
        self._lately = lately
        self._store = store
        self._max_keys = max_keys
        self._table_filter = tables
        self._found: dict[TableName, tuple[TouchedTable, KeySet]] = {}
        self._marked: set[TableName] = set()
        self._full_scans: dict[tuple[str, str, str], FullScan] = {}
        self._problems: dict[Problem, None] = {}
        self._known = self._effects = dict[Effect, str]()
        self._may_cascade = False
        self.unfinished = ""

    def is_relevant(self, named: TableName) -> bool:
        return named not in self._marked and self._table_filter(*named)

    def mapped(self, table: MappedTable) -> None:
        existing = self._found.get(table.named)
        if existing is not None and table.plan is not None and existing[0]._plan.signature != table.plan.signature:
            self.mark_for_full_scan(table.named, KEY_CHANGED, "its primary key definition changed")

    def put(self, table: MappedTable, plan: KeyPlan, rows: int, keys: list[bytes]) -> None:
        existing = self._found.get(table.named)
        if existing is None:
            if table.named in self._marked:
                return
            fresh = self._store.new()
            existing = self._found[table.named] = (TouchedTable(table.named, plan, fresh), fresh)
            existing[0].first_gtid = self.gtid
        entry, found = existing
        entry.changes += rows
        entry.last_gtid = self.gtid
        found.add(keys)
        if found.failed:
            self.mark_for_full_scan(table.named, NO_ROOM, found.failed)
        elif found.at_most > self._max_keys and found.settle() > self._max_keys:
            self.mark_for_full_scan(table.named, TOO_MANY_KEYS, f"more than {self._max_keys}")

    def mark_for_full_scan(self, named: TableName, reason: str, detail: str, *, gtid: Optional[str] = None) -> None:
        if len(self._full_scans) >= _MAX_FULL_SCANS:
            named, reason, detail = EVERYTHING, TOO_MANY_TABLES, f"more than {_MAX_FULL_SCANS}"
        self._full_scans.setdefault(
            (*named, reason), FullScan(*named, reason, detail, self.gtid if gtid is None else gtid)
        )
        if named.table:
            self._marked.add(named)
            existing = self._found.pop(named, None)
            if existing is not None:
                self._store.forget(existing[1])

    def cascaded(self, effects: Iterable[Effect]) -> None:
        self._may_cascade = True
        for effect in effects:
            self._effects.setdefault(effect, self.gtid)

    def _mark_cascade_children(self, altered: Collection[TableName]) -> None:
        """Mark the tables in which unlogged foreign key cascades may have changed rows.

        For a table affected by a statement, neither the changes nor its previous foreign keys are known.
        """
        effects = dict(self._effects)
        for each in self._full_scans.values():
            if each.reason == STATEMENT:
                effects.update(
                    (effect, each.gtid) for effect in self._cascades.any_of(TableName(each.schema, each.table))
                )
        for named in altered if self._may_cascade else ():
            self.mark_for_full_scan(named, DDL, "", gtid="")
        for named in (*altered, *self.unlinked) if self._may_cascade else ():
            effects.update((effect, "") for effect in self._cascades.any_of(named) if effect not in effects)
        for child, first in self._cascades.reached(effects).items():
            self.mark_for_full_scan(child, CASCADE, f"of {first.table.schema}.{first.table.table}", gtid=effects[first])

    def problem(self, reason: str, detail: str, path: str = "") -> None:
        self._problems.setdefault(Problem(reason, detail, path))

    def result(self, altered: Collection[TableName]) -> ScanResult:
        self._mark_cascade_children(altered)
        for named, (entry, found) in list(self._found.items()):
            entry.keys = found.settle()
            if found.failed:
                self.mark_for_full_scan(named, NO_ROOM, found.failed)
        seen = self.seen
        missing = EMPTY if self.wanted is None else self.wanted - seen
        if missing - self._lately:
            self.problem(MISSING, str(missing - self._lately))
        return ScanResult(
            {named: entry for named, (entry, _found) in self._found.items()},
            tuple(self._full_scans.values()),
            tuple(self._problems),
            seen,
            missing,
            self.unfinished,
            self._store,
        )


class _LastWriterSearch(Reader):
    """Reader that finds the last transaction to change given keys of one table."""

    def __init__(
        self, named: TableName, keys: Collection[KeyValue], cascades: Cascades, wanted: Optional[GtidSet]
    ) -> None:
        super().__init__(wanted, cascades)
        self._named = named
        self._keys = keys
        self._values: dict[tuple[KeyPlan, bytes], Optional[KeyValue]] = {}
        self.found: dict[KeyValue, str] = {}
        self.uncertain = False

    def cascaded(self, effects: Iterable[Effect]) -> None:
        if folded(self._named) in {folded(each) for each in self._cascades.reached(effects)}:
            self._invalidate()

    def mark_for_full_scan(self, named: TableName, reason: str, detail: str) -> None:
        schema, table = folded(named)
        if schema in ("", self._named.schema.casefold()) and table in ("", self._named.table.casefold()):
            self._invalidate()

    def problem(self, reason: str, detail: str, path: str = "") -> None:
        self._invalidate()

    def _invalidate(self) -> None:
        """Discard the results so far: they may no longer be the last writers."""
        self.found.clear()
        self.uncertain = True

    def mapped(self, table: MappedTable) -> None:
        """Do nothing: cached values are already keyed by the plan that decoded them."""

    def is_relevant(self, named: TableName) -> bool:
        return named == self._named

    def put(self, table: MappedTable, plan: KeyPlan, rows: int, keys: list[bytes]) -> None:
        values = self._values
        for key in keys:
            known = (plan, key)
            if known not in values:
                if len(values) >= _MAX_CACHED_VALUES:
                    values.clear()
                value = plan.values(key)
                values[known] = value if value in self._keys else None
            requested = values[known]
            if requested is not None:
                self.found[requested] = self.gtid


def _read(files: Sequence[Source], reader: Reader) -> None:
    reached: Optional[GtidSet] = None
    rotated_to = ""
    for number, source in enumerate(files):
        with ExitStack() as stack:
            file = source if isinstance(source, BinlogFile) else stack.enter_context(BinlogFile.open(source))
            if number:
                rotated_to = reader.rotated_to
            ending = _read_file(file, reader)
            if reader.wanted is None:
                _check_sequence(file.path, reader, reached, rotated_to, first=not number)
                reached = (reached or EMPTY) | (reader.previous or EMPTY) | reader.seen
            last = number == len(files) - 1
            if ending.how == "damaged" or (ending.how == "torn" and not last):
                reader.problem(TORN if ending.how == "torn" else DAMAGED, ending.why, file.path)
            if last and isinstance(reader, _Scan) and ending.unfinished is not None:
                reader.unfinished = str(ending.unfinished.gtid or "")


def _check_sequence(path: str, reader: Reader, reached: Optional[GtidSet], rotated_to: str, *, first: bool) -> None:
    """Report a gap unless the file just read directly follows the previous files."""
    if first:
        return
    previous = reader.previous
    if previous is None:
        reader.problem(GAP, "the file has no PREVIOUS_GTIDS event", path)
        return
    before = reached or EMPTY
    if not previous <= before:
        reader.problem(GAP, f"missing from the preceding files: {previous - before}", path)
    elif not before <= previous:
        reader.problem(GAP, f"the file is out of sequence: its PREVIOUS_GTIDS lacks {before - previous}", path)
    elif reader.anonymous and rotated_to and os.path.basename(rotated_to) != os.path.basename(path):
        reader.problem(GAP, f"the preceding file rotates to {os.path.basename(rotated_to)}", path)


def _read_file(file: BinlogFile, reader: Reader) -> Ending:
    """Feed all events of a file to the reader, and return how the file ends.

    ``BinlogFile``, which recognizes torn writes, classifies the end, starting from the last transaction.
    """
    prelude = file.prelude()
    reader.begin_file()
    scanner = EventScanner(file)
    broken = ""
    for event in scanner:
        if scanner.form is None:
            raise AssertionError("an event before the FORMAT_DESCRIPTION event")
        try:
            reader.event(event, scanner, scanner.form)
        except HaError as error:
            if error.code == "binlog_unreadable":
                raise
            broken = error.message
            break
    if broken:
        reader.problem(DAMAGED, broken, file.path)
    for _transaction in file.transactions(begin=reader.begun or prelude.end):
        continue
    ending = file.ending
    reader.end_file(whole=not broken and ending.unfinished is None)
    return ending
