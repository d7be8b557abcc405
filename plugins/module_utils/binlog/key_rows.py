# SPDX-License-Identifier: BSD-2-Clause
"""Extract primary keys from row events without decoding the rows. Pure: bytes in, bytes out.

Only the bytes of the key columns are taken; other columns are skipped by their lengths (``values.extent``). The way to
do that depends on the table, the columns in the event and the row's NULL bitmap, and is computed once for each
combination. A key is returned as its raw binlog bytes, with the columns in table order. Each column has a fixed length
or a length prefix, so two keys are equal exactly if their bytes are. ``KeyPlan.values`` decodes them, once for each
distinct key rather than for each row.
"""

from __future__ import annotations

import dataclasses
import decimal
import struct
from typing import Any, Callable, Iterator, NamedTuple, Sequence

from . import events
from .events import Cursor, FormatDescription, Kind, malformed
from .tables import Column, ColumnType, Table, unsupported
from .values import extent, reader

_WHAT = "row event"
_MAX_LAYOUTS = 1000
"""Maximum number of NULL bitmaps cached for each row image layout."""
_BATCH_ROWS = 4096
"""Number of rows whose keys are yielded in one batch."""
_PARTIAL_JSON = 1
"""The only row option in a PARTIAL_UPDATE_ROWS event: JSON columns may be logged as diffs."""

KeyValue = tuple[Any, ...]
"""The column values of a key, in key order: int, float, str or bytes. DECIMAL is text with all its digits; dates and
times are text, TIMESTAMP in UTC (``values``). ENUM and SET are numbers: a member's name may be in a character set that
is not decoded, whereas the number always finds the row.
"""

_Extractor = Callable[[bytes, int], "tuple[bytes, int]"]
_Hops = tuple[tuple[int, int], ...]
"""Pairs of (fixed bytes to skip, width of the length prefix of the value to skip next)."""


class RowsHeader(NamedTuple):
    """The part of a row event before the rows.

    :param cascades: foreign keys may have changed rows in other tables that are not in the binlog.
    :param checked: a server that applies the event enforces foreign keys.
    :param images: the column bitmap of each row image.
    """

    table_id: int
    statement_ends: bool
    cascades: bool
    checked: bool
    width: int
    images: tuple[bytes, ...]
    position: int


def rows_header(kind: int, data: bytes, base: int, format_: FormatDescription) -> RowsHeader:
    """Decode the fields that precede the rows in a row event whose body starts at ``base``.

    :raises HaError: ``binlog_event_malformed``.
    """
    header = format_.post_header_length(kind)
    middle = base + (4 if header == 6 else 6)
    table_id = int.from_bytes(data[base:middle], "little")
    position = middle + 2
    flags = int.from_bytes(data[middle:position], "little")
    if header == 10:
        extra = int.from_bytes(data[position : position + 2], "little")
        if extra < 2:
            raise malformed(_WHAT, f"invalid extra data length {extra}")
        position += extra
    field = Cursor(data, _WHAT, position)
    width = field.packed()
    size = (width + 7) // 8
    images = [field.take(size)]
    operation = events.ROWS_KINDS[Kind(kind)]
    if operation == "update":
        images.append(field.take(size))
    cascades = operation != "write" and not flags & events.NO_HIDDEN_CASCADES
    checked = not flags & events.NO_FOREIGN_KEY_CHECKS
    return RowsHeader(table_id, bool(flags & 1), cascades, checked, width, tuple(images), field.position)


class KeyNotLogged(Exception):
    """The event does not contain all key columns."""


class _Run(NamedTuple):
    """Adjacent columns that are either all key columns or all non-key columns."""

    is_key: bool
    hops: _Hops
    tail: int


class _Image:
    """Reader for row images with a given set of columns."""

    def __init__(self, columns: Sequence[Column], bitmap: bytes, key: frozenset[int], nullable: bool) -> None:
        present = int.from_bytes(bitmap, "little")
        self._columns = [(index, column) for index, column in enumerate(columns) if present >> index & 1]
        self._key = key
        self._nullable = nullable
        self.key_indexes = [index for index, _column in self._columns if index in key]
        self.null_bytes = (len(self._columns) + 7) // 8
        self.layouts: dict[bytes, _Extractor] = {}

    @property
    def holds_key(self) -> bool:
        return len(self.key_indexes) == len(self._key)

    def layout(self, nulls: bytes) -> _Extractor:
        """Return the extractor for rows with this NULL bitmap: from (data, position) to (key bytes, row end).

        :raises HaError: ``binlog_event_malformed``: a key column is NULL.
        """
        if len(self.layouts) >= _MAX_LAYOUTS:
            self.layouts.clear()
        take = self.layouts[nulls] = _make_extractor(self.runs(nulls, apart=False))
        return take

    def runs(self, nulls: bytes, *, apart: bool) -> list[_Run]:
        """Group the non-NULL columns into runs. With ``apart``, each key column gets its own run."""
        null = int.from_bytes(nulls, "little")
        runs: list[_Run] = []
        for number, (index, column) in enumerate(self._columns):
            is_key = index in self._key
            if null >> number & 1:
                if is_key and not self._nullable:
                    raise malformed(_WHAT, "NULL in a primary key")
                continue
            last = runs.pop() if runs and runs[-1].is_key == is_key and not (apart and is_key) else None
            hops, tail = (last.hops, last.tail) if last else ((), 0)
            fixed, counted = extent(column)
            runs.append(_Run(is_key, (*hops, (tail, counted)), 0) if counted else _Run(is_key, hops, tail + fixed))
        return runs


def _skip(data: bytes, position: int, hops: _Hops, tail: int) -> int:
    for fixed, width in hops:
        position += fixed
        if width == 1:
            position += data[position] + 1
        elif width == 2:
            position += (data[position] | data[position + 1] << 8) + 2
        else:
            position += int.from_bytes(data[position : position + width], "little") + width
    return position + tail


def _make_extractor(runs: Sequence[_Run]) -> _Extractor:
    """Return the simplest extractor for these runs."""
    indexes = [number for number, run in enumerate(runs) if run.is_key]
    if len(indexes) != 1:
        return _scattered_extractor(tuple(runs))
    number = indexes[0]
    before = runs[0] if number else _Run(False, (), 0)
    key = runs[number]
    after = runs[number + 1] if number + 1 < len(runs) else _Run(False, (), 0)
    if before.hops or key.hops:
        return _variable_offset_extractor(before, key, after)
    return _fixed_offset_extractor(before.tail, before.tail + key.tail, after.hops, after.tail)


def _fixed_offset_extractor(begin: int, end: int, hops: _Hops, tail: int) -> _Extractor:
    if not hops:
        size = end + tail

        def take_fixed(data: bytes, position: int) -> tuple[bytes, int]:
            return data[position + begin : position + end], position + size

        return take_fixed

    def take(data: bytes, position: int) -> tuple[bytes, int]:
        key = data[position + begin : position + end]
        position += end
        for fixed, width in hops:
            position += fixed
            if width == 1:
                position += data[position] + 1
            elif width == 2:
                position += (data[position] | data[position + 1] << 8) + 2
            else:
                position += int.from_bytes(data[position : position + width], "little") + width
        return key, position + tail

    return take


def _variable_offset_extractor(before: _Run, key: _Run, after: _Run) -> _Extractor:
    def take(data: bytes, position: int) -> tuple[bytes, int]:
        begin = _skip(data, position, before.hops, before.tail)
        end = _skip(data, begin, key.hops, key.tail)
        return data[begin:end], _skip(data, end, after.hops, after.tail)

    return take


def _scattered_extractor(runs: tuple[_Run, ...]) -> _Extractor:
    def take(data: bytes, position: int) -> tuple[bytes, int]:
        parts, position = _parts(runs, data, position)
        return b"".join(parts), position

    return take


def _parts(runs: Sequence[_Run], data: bytes, position: int) -> tuple[list[bytes], int]:
    parts = []
    for is_key, hops, tail in runs:
        end = _skip(data, position, hops, tail)
        if is_key:
            parts.append(data[position:end])
        position = end
    return parts, position


class Keys(NamedTuple):
    """A batch of rows from one event: their number and keys. An update that changes the key contributes both keys."""

    rows: int
    keys: list[bytes]


class KeyPlan:
    """Plan for extracting the keys of one table's rows.

    :param nullable: whether key columns may be NULL; NULL columns are omitted from the key.
    :raises HaError: ``binlog_rows_unsupported``, ``binlog_event_malformed``: a column has an unknown type.
    """

    def __init__(self, table: Table, *, nullable: bool = False) -> None:
        if not table.key:
            raise ValueError(f"{table.table} has no key")
        self.table = table
        self.columns = tuple(table.columns[part.column] for part in table.key)
        self._key = frozenset(part.column for part in table.key)
        for column in table.columns:
            extent(column)
        indexes = sorted(self._key)
        self._readers = tuple(reader(dataclasses.replace(table.columns[index], members=None)) for index in indexes)
        self._order = tuple(indexes.index(part.column) for part in table.key)
        self._json_bytes = (sum(column.type is ColumnType.JSON for column in table.columns) + 7) // 8
        self._nullable = nullable
        self._images: dict[bytes, _Image] = {}

    @property
    def signature(self) -> tuple[Any, ...]:
        """Return a value that is equal for two plans whose key bytes have the same meaning."""
        return self._order, tuple(
            (c.name, c.type, c.size, c.scale, c.unsigned, c.collation, c.members) for c in self.columns
        )

    def written(self, image: bytes) -> bool:
        """Return whether an image with this bitmap contains any key column."""
        return bool(self._image(image).key_indexes)

    def keys(self, kind: int, header: RowsHeader, data: bytes) -> Iterator[Keys]:
        """Yield the keys of an event's rows, a few thousand at a time.

        :param data: must end where the event's body ends.
        :raises KeyNotLogged: before any keys are yielded.
        :raises HaError: ``binlog_event_malformed``, possibly only after the last keys; ``binlog_rows_unsupported``.
        """
        if header.width != len(self.table.columns):
            raise malformed(_WHAT, f"{header.width} columns, but {len(self.table.columns)} in the TABLE_MAP event")
        images = [self._image(bitmap) for bitmap in header.images]
        if not images[0].holds_key:
            raise KeyNotLogged
        try:
            if len(images) == 2:
                yield from self._updated(images[0], images[1], header.position, data, kind == Kind.PARTIAL_UPDATE_ROWS)
            else:
                yield from _single_image_keys(images[0], header.position, data)
        except IndexError as error:
            raise malformed(_WHAT, "a row extends past the end of the event") from error

    def _image(self, bitmap: bytes) -> _Image:
        image = self._images.get(bitmap)
        if image is None:
            if len(self._images) >= _MAX_LAYOUTS:
                self._images.clear()
            image = self._images[bitmap] = _Image(self.table.columns, bitmap, self._key, self._nullable)
        return image

    def _updated(self, before: _Image, after: _Image, position: int, data: bytes, partial: bool) -> Iterator[Keys]:
        """Yield the keys of an update. Columns absent from the after image (``binlog_row_image``) are unchanged."""
        end = len(data)
        found: list[bytes] = []
        rows = 0
        whole = after.holds_key
        old_bytes, old_layouts = before.null_bytes, before.layouts
        new_bytes, new_layouts = after.null_bytes, after.layouts
        while position < end:
            start = position + old_bytes
            old_nulls = data[position:start]
            old, position = (old_layouts.get(old_nulls) or before.layout(old_nulls))(data, start)
            old_start = start
            if partial:
                position = self._skip_options(data, position)
            start = position + new_bytes
            nulls = data[position:start]
            new, position = (new_layouts.get(nulls) or after.layout(nulls))(data, start)
            found.append(old)
            if not whole:
                new = self._merge_key(before, old_nulls, old_start, after, nulls, start, data) if new else old
            if new != old:
                found.append(new)
            rows += 1
            if rows == _BATCH_ROWS:
                _check_end(position, end)
                yield Keys(rows, found)
                found, rows = [], 0
        _check_end(position, end)
        yield Keys(rows, found)

    def _skip_options(self, data: bytes, position: int) -> int:
        """Skip what precedes a partial after image: the options, and a bitmap of diffs over *all* JSON columns.

        Diffs have a length prefix, like full documents.
        """
        field = Cursor(data, _WHAT, position)
        options = field.packed()
        if options & ~_PARTIAL_JSON:
            raise unsupported("PARTIAL_UPDATE_ROWS event", f"option {options} of a row")
        return field.position + (self._json_bytes if options else 0)

    def _merge_key(
        self, before: _Image, old_nulls: bytes, old: int, after: _Image, nulls: bytes, new: int, data: bytes
    ) -> bytes:
        """Build the new key when only the changed key columns were logged."""
        parts, _end = _parts(before.runs(old_nulls, apart=True), data, old)
        changed, _end = _parts(after.runs(nulls, apart=True), data, new)
        by_index = dict(zip(before.key_indexes, parts))
        by_index.update(zip(after.key_indexes, changed))
        return b"".join(by_index[index] for index in before.key_indexes)

    def values(self, key: bytes) -> KeyValue:
        """Decode a key.

        :raises HaError: ``binlog_event_malformed``: the bytes are not valid for the column type.
        """
        position = 0
        found: list[Any] = []
        try:
            for read in self._readers:
                value, position = read(key, position)
                found.append(format(value, "f") if isinstance(value, decimal.Decimal) else value)
        except (IndexError, struct.error, ValueError, OverflowError) as error:
            raise malformed(_WHAT, f"invalid key: {error}") from error
        if position != len(key):
            raise malformed(_WHAT, f"a key of {len(key)} bytes that ends at {position}")
        return tuple(found[index] for index in self._order)


def _single_image_keys(image: _Image, position: int, data: bytes) -> Iterator[Keys]:
    end = len(data)
    found: list[bytes] = []
    null_bytes, layouts = image.null_bytes, image.layouts
    while position < end:
        start = position + null_bytes
        nulls = data[position:start]
        key, position = (layouts.get(nulls) or image.layout(nulls))(data, start)
        found.append(key)
        if len(found) == _BATCH_ROWS:
            _check_end(position, end)
            yield Keys(len(found), found)
            found = []
    _check_end(position, end)
    yield Keys(len(found), found)


def _check_end(position: int, end: int) -> None:
    if position > end:
        raise malformed(_WHAT, f"a row ends at offset {position}, past the end at {end}")
