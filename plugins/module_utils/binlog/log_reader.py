# SPDX-License-Identifier: BSD-2-Clause
"""Base class that consumes binlog events and reports changed rows, statements and anything it cannot interpret.

A subclass decides what to do with them (``touched``).
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from typing import Callable, Container, Iterable, NamedTuple, Optional, Union

from ..errors import HaError
from ..gtid import GtidSet, Interval, Origin
from . import events
from .cascades import Cascades, Effect, Parent
from .event_scanner import EventScanner, ScannedEvent
from .events import CONTROL_KINDS, GTID_KINDS, Flag, FormatDescription, Gtid, Kind
from .files import membership
from .key_rows import KeyNotLogged, KeyPlan, rows_header
from .statement_names import TableName
from .statement_scope import DDL, scope_of
from .tables import decode_table

_MAX_PLANS = 1000
_MAX_INTERVALS = 4096

NO_KEY, NO_METADATA, KEY_NOT_LOGGED = "no_key", "no_key_metadata", "key_not_logged"
TOO_MANY_KEYS, NO_ROOM, KEY_CHANGED = "too_many_keys", "no_room", "key_changed"
UNSUPPORTED, UNDECODABLE = "unsupported", "undecodable"
XA_EARLIER, TOO_MANY_TABLES, COMPRESSED = "xa_prepared_earlier", "too_many_tables", "compressed"
CASCADE = "foreign_key"
"""Reasons why a table needs a full scan, in addition to ``statement`` and ``ddl``."""
INCIDENT, UNKNOWN_EVENT = "incident", "unknown_event"
GAP, TORN, DAMAGED, MISSING = "gap", "torn", "damaged", "missing_transactions"
"""Reasons why a result is incomplete."""

_APPEND_BLOCK, _DELETE_FILE = 9, 11
"""Parts of a LOAD DATA logged as a statement; its EXECUTE_LOAD_QUERY event identifies the table."""
_WITHOUT_ROWS = frozenset(
    {
        *CONTROL_KINDS,
        Kind.XID,
        Kind.INTVAR,
        Kind.RAND,
        Kind.USER_VAR,
        Kind.BEGIN_LOAD_QUERY,
        Kind.IGNORABLE,
        Kind.ROWS_QUERY,
        Kind.TRANSACTION_CONTEXT,
        Kind.VIEW_CHANGE,
        _APPEND_BLOCK,
        _DELETE_FILE,
    }
)
_QUERY_HEADER = 13
_BOUNDS = frozenset({b"BEGIN", b"COMMIT"})

EVERYTHING = TableName("", "")
"""All tables of all schemas."""


class MappedTable(NamedTuple):
    """The table behind a table ID in row events. ``plan`` is None if its rows are not needed.

    :param parent: set if foreign keys reference the table.
    """

    named: TableName
    plan: Optional[KeyPlan]
    parent: Optional[Parent] = None


class _Origin:
    """The transaction numbers seen from one GTID origin."""

    def __init__(self, origin: Origin) -> None:
        self.origin = origin
        self.intervals: list[Interval] = []

    def add(self, number: int) -> None:
        held = self.intervals
        if held and held[-1][1] + 1 == number:
            held[-1] = (held[-1][0], number)
            return
        held.append((number, number))
        if len(held) > _MAX_INTERVALS:
            self.intervals = [interval for _origin, interval in GtidSet({self.origin: held})]


_MAY_DROP_FOREIGN_KEY = re.compile(
    r"\s*(?:DROP|RENAME)\b|.*\b(?:FOREIGN|CONSTRAINT|RENAME)\b", re.IGNORECASE | re.DOTALL
)


def _may_drop_foreign_key(text: str) -> bool:
    """Return whether a DDL statement may have dropped a foreign key or moved it to a renamed table."""
    return _MAY_DROP_FOREIGN_KEY.match(text) is not None


def _touches_no_row(_kind: int, _data: bytes, _base: int, _form: FormatDescription) -> None:
    """Ignore a known event that changes no rows."""


class Reader(ABC):
    """Consumer of binlog events. A subclass handles the keys, the statements and what cannot be interpreted."""

    def __init__(self, wanted: Optional[GtidSet], cascades: Cascades) -> None:
        self.wanted = wanted
        self._cascades = cascades
        self._known: Container[Effect] = ()
        """Effects that need not be reported again."""
        self._is_wanted = membership(wanted) if wanted is not None else None
        self._origins: dict[Union[bytes, Origin], _Origin] = {}
        self._pending: Optional[tuple[_Origin, int]] = None
        self._gtid: Optional[tuple[_Origin, int]] = None
        self._text: Optional[str] = None
        self._active = True
        self._plans: dict[bytes, MappedTable] = {}
        self._maps: dict[int, MappedTable] = {}
        self._operations: dict[TableName, set[str]] = {}
        """The current statement's operations on referenced tables."""
        self._prepared: set[str] = set()
        self.unlinked: set[TableName] = set()
        """Tables and schemas whose foreign keys may have been different earlier."""
        self.anonymous = False
        self.begun = 0
        self.previous: Optional[GtidSet] = None
        self.rotated_to = ""
        self._feed: dict[int, Callable[[int, bytes, int, FormatDescription], None]] = {
            Kind.TABLE_MAP: self._map,
            Kind.QUERY: self._query,
            Kind.EXECUTE_LOAD_QUERY: self._query,
            Kind.XA_PREPARE: self._xa_prepare,
            Kind.INCIDENT: self._incident,
            **dict.fromkeys(events.ROWS_KINDS, self._rows),
            **dict.fromkeys(_WITHOUT_ROWS, _touches_no_row),
        }

    # Subclass interface

    @abstractmethod
    def is_relevant(self, named: TableName) -> bool:
        """Return whether the rows of a table must be read."""

    @abstractmethod
    def put(self, table: MappedTable, plan: KeyPlan, rows: int, keys: list[bytes]) -> None:
        """Record the keys changed by ``rows`` rows."""

    @abstractmethod
    def cascaded(self, effects: Iterable[Effect]) -> None:
        """Record effects on a table whose foreign key cascades are not in the binlog."""

    @abstractmethod
    def mark_for_full_scan(self, named: TableName, reason: str, detail: str) -> None:
        """Record that ``named`` needs a full scan. It may be a table, a schema, or everything."""

    @abstractmethod
    def problem(self, reason: str, detail: str, path: str = "") -> None:
        """Record why the result is incomplete."""

    @abstractmethod
    def mapped(self, table: MappedTable) -> None:
        """Handle a TABLE_MAP event whose plan is new to the reader."""

    # Files

    def begin_file(self) -> None:
        self._maps.clear()
        self._gtid = self._pending = self._text = None
        self._active = self.wanted is None
        self.begun = 0
        self.previous = None
        self.rotated_to = ""

    def end_file(self, *, whole: bool) -> None:
        """Finish a file. ``whole``: it ends with a complete transaction."""
        if whole:
            self._finish_transaction()
        self._pending = None

    @property
    def seen(self) -> GtidSet:
        found: dict[Origin, list[Interval]] = {}
        for each in self._origins.values():
            found.setdefault(each.origin, []).extend(each.intervals)
        return GtidSet(found)

    @property
    def gtid(self) -> str:
        """Return the GTID of the current transaction."""
        if self._text is None:
            self._text = "" if self._gtid is None else str(Gtid(*self._gtid[0].origin, self._gtid[1]))
        return self._text

    def event(self, event: ScannedEvent, scanner: EventScanner, form: FormatDescription) -> None:
        kind = event.kind
        if kind in GTID_KINDS:
            self._begin(event, scanner)
            return
        if kind == Kind.PREVIOUS_GTIDS or kind == Kind.ROTATE:
            self._file_event(event)
            return
        if not self._active and self.begun:
            return
        # The remainder of a transaction from an earlier file may precede a file's first GTID event.
        if kind == Kind.TRANSACTION_PAYLOAD:
            self._payload(event, scanner)
            return
        feed = self._feed.get(kind)
        if feed is not None:
            self._feed_guarded(feed, kind, event.data, event.base, form)
        elif not event.flags & Flag.IGNORABLE:
            self._unknown(kind)

    def _payload(self, event: ScannedEvent, scanner: EventScanner) -> None:
        try:
            for kind, body, form in scanner.contents(event):
                feed = self._feed.get(kind)
                if feed is not None:
                    self._feed_guarded(feed, kind, body, 0, form)
                else:
                    self._unknown(kind)
        except HaError as error:
            if error.code == "binlog_unreadable":
                raise
            reason = COMPRESSED if error.code == "binlog_compressed" else UNDECODABLE
            self.mark_for_full_scan(EVERYTHING, reason, error.message)

    def _feed_guarded(
        self,
        feed: Callable[[int, bytes, int, FormatDescription], None],
        kind: int,
        data: bytes,
        base: int,
        form: FormatDescription,
    ) -> None:
        """Process an event. If it cannot be decoded, all tables need a full scan."""
        try:
            feed(kind, data, base, form)
        except HaError as error:
            self.mark_for_full_scan(EVERYTHING, UNDECODABLE, error.message)

    def _unknown(self, kind: int) -> None:
        self.problem(UNKNOWN_EVENT, f"unexpected event: {events.kind_name(kind)}")

    # Transactions

    def _begin(self, event: ScannedEvent, scanner: EventScanner) -> None:
        self._finish_transaction()
        self.begun = event.offset
        self._text = None
        self._maps.clear()
        self._operations.clear()
        kind, data, base = event.kind, event.data, event.base
        if kind == Kind.GTID and len(data) >= base + 25:
            raw = data[base + 1 : base + 17]
            number = int.from_bytes(data[base + 17 : base + 25], "little", signed=True)
            if number < 1:
                raise events.malformed("GTID event", f"transaction number {number}")
            origin = self._origins.get(raw)
            if origin is None:
                begin = events.decode_gtid(data[base:], kind).gtid
                if begin is None:
                    raise AssertionError("a GTID event without a GTID")
                origin = self._origins[raw] = _Origin((begin.uuid, ""))
        elif kind == Kind.GTID_TAGGED:
            tagged = events.decode_gtid_tagged(data[base:]).gtid
            if tagged is None:
                raise AssertionError("a GTID_TAGGED event without a GTID")
            number = tagged.number
            origin_key = (tagged.uuid, tagged.tag)
            origin = self._origins.get(origin_key)
            if origin is None:
                origin = self._origins[origin_key] = _Origin(origin_key)
        else:
            events.decode_gtid(data[base:], kind)
            self.anonymous = True
            self._gtid = None
            self._active = True
            return
        self._gtid = (origin, number)
        if self._is_wanted is not None:
            self._active = self._is_wanted(Gtid(*origin.origin, number))
            if not self._active:
                self._skip_transaction(event, scanner)
                return
        self._pending = self._gtid

    def _skip_transaction(self, event: ScannedEvent, scanner: EventScanner) -> None:
        body = event.data[event.base :]
        if event.kind == Kind.GTID_TAGGED:
            length = events.decode_gtid_tagged(body).transaction_length
        else:
            length = events.decode_gtid(body, event.kind).transaction_length
        if length:
            scanner.skip_to(event.offset + length)

    def _finish_transaction(self) -> None:
        """Mark the previous transaction as seen."""
        if self._pending is not None:
            origin, number = self._pending
            origin.add(number)
            self._pending = None

    def _file_event(self, event: ScannedEvent) -> None:
        try:
            if event.kind == Kind.ROTATE:
                if not event.flags & Flag.ARTIFICIAL:
                    self.rotated_to = events.decode_rotate(event.data[event.base :]).file
            elif self.previous is None:
                self.previous = events.decode_gtid_set(event.data[event.base :])
        except HaError as error:
            self.problem(GAP, f"cannot determine the file's position in the sequence: {error.message}")

    # Events

    def _incident(self, kind: int, data: bytes, base: int, form: FormatDescription) -> None:
        self.problem(INCIDENT, "INCIDENT event: the server reports that changes are missing from its binlog")

    def _map(self, kind: int, data: bytes, base: int, form: FormatDescription) -> None:
        middle = base + (4 if form.post_header_length(Kind.TABLE_MAP) == 6 else 6)
        described = data[middle:]
        table = self._plans.get(described)
        if table is None:
            if len(self._plans) >= _MAX_PLANS:
                self._plans.clear()
            table = self._plans[described] = self._table(data[base:], form)
        self._maps[int.from_bytes(data[base:middle], "little")] = table

    def _table(self, body: bytes, form: FormatDescription) -> MappedTable:
        short = events.decode_table_map(body, form)
        named = TableName(short.schema, short.table)
        parent = self._parent(named, body, form)
        if not self.is_relevant(named):
            return MappedTable(named, None, parent)
        try:
            table = decode_table(body, form)
            if table.key:
                found = MappedTable(named, KeyPlan(table), parent)
                self.mapped(found)
                return found
            self.mark_for_full_scan(named, NO_METADATA if "names" in table.unknown else NO_KEY, "")
        except HaError as error:
            unsupported = error.code == "binlog_rows_unsupported"
            self.mark_for_full_scan(named, UNSUPPORTED if unsupported else UNDECODABLE, error.message)
        return MappedTable(named, None, parent)

    def _parent(self, named: TableName, body: bytes, form: FormatDescription) -> Optional[Parent]:
        if not self._cascades.of(named):
            return None
        try:
            return Parent(named, self._cascades, decode_table(body, form))
        except HaError:
            return Parent(named, self._cascades, None)

    def _rows(self, kind: int, data: bytes, base: int, form: FormatDescription) -> None:
        header = rows_header(kind, data, base, form)
        table = self._maps.get(header.table_id)
        if table is None:
            if header.position < len(data):
                raise events.malformed("row event", "rows for a table without a TABLE_MAP event")
            return  # the dummy event that ends a statement which changed nothing
        parent = table.parent
        if header.cascades:
            self.cascaded(parent.effects(kind, header, data, self._known) if parent is not None else ())
        elif parent is not None and header.checked:
            operations = self._operations.setdefault(table.named, set())
            operations.add(events.ROWS_KINDS[Kind(kind)])
            if {"delete", "write"} <= operations:
                self.cascaded(parent.replaced())
        plan = table.plan
        if not self.is_relevant(table.named):
            pass
        elif plan is None:
            self.mark_for_full_scan(table.named, NO_KEY, "")
        else:
            try:
                for rows, keys in plan.keys(kind, header, data):
                    self.put(table, plan, rows, keys)
            except KeyNotLogged:
                self.mark_for_full_scan(table.named, KEY_NOT_LOGGED, "")
            except HaError as error:
                unsupported = error.code == "binlog_rows_unsupported"
                self.mark_for_full_scan(table.named, UNSUPPORTED if unsupported else UNDECODABLE, error.message)
        if header.statement_ends:
            self._maps.clear()
            self._operations.clear()

    def _query(self, kind: int, data: bytes, base: int, form: FormatDescription) -> None:
        if kind == Kind.QUERY and form.post_header_length(kind) == _QUERY_HEADER and len(data) > base + _QUERY_HEADER:
            variables = data[base + 11] | data[base + 12] << 8
            if data[base + _QUERY_HEADER + variables + data[base + 8] + 1 :] in _BOUNDS:
                return
        query = events.decode_query(data[base:], form, kind)
        words = query.text.split(None, 2)
        if [word.upper() for word in words[:2]] == ["XA", "COMMIT"]:
            self._xa_commit(words[2].strip() if len(words) > 2 else "")
            return
        reach = scope_of(query)
        if reach.why == DDL and _may_drop_foreign_key(query.text):
            self.unlinked.update(reach.named)
        for named in reach.named:
            self.mark_for_full_scan(named, reach.why, reach.verb)
        if reach.everything:
            self.mark_for_full_scan(EVERYTHING, reach.why, reach.verb)

    def _xa_prepare(self, kind: int, data: bytes, base: int, form: FormatDescription) -> None:
        self._prepared.add(events.decode_xa_prepare(data[base:]).xid)

    def _xa_commit(self, xid: str) -> None:
        """Handle XA COMMIT. Its rows were logged at XA PREPARE, which may precede these files or have been skipped."""
        if xid not in self._prepared:
            self.mark_for_full_scan(EVERYTHING, XA_EARLIER, "XA COMMIT")
        self._prepared.discard(xid)
