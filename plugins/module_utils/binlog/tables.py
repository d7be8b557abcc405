# SPDX-License-Identifier: BSD-2-Clause
"""Decode the table metadata in a TABLE_MAP event: column types, names, character sets, members and key. Pure.

Types and signedness are always present. Names, the primary key, ENUM and SET members, and visibility require
``binlog_row_metadata=FULL``; ``Table.unknown`` lists what an event lacks.
"""

from __future__ import annotations

import dataclasses
import enum
from typing import Any, Optional, Sequence

from ..errors import HaError
from . import charsets
from .events import Cursor, FormatDescription, Kind, malformed

_WHAT = "TABLE_MAP event"


class ColumnType(enum.IntEnum):
    """Column types as numbered in the binlog, with CHAR, ENUM and SET distinguished."""

    TINY = 1
    SHORT = 2
    LONG = 3
    FLOAT = 4
    DOUBLE = 5
    TIMESTAMP = 7
    LONGLONG = 8
    INT24 = 9
    DATE = 10
    TIME = 11
    DATETIME = 12
    YEAR = 13
    VARCHAR = 15
    BIT = 16
    TIMESTAMP2 = 17
    DATETIME2 = 18
    TIME2 = 19
    VECTOR = 242
    JSON = 245
    NEWDECIMAL = 246
    ENUM = 247
    SET = 248
    BLOB = 252
    STRING = 254
    GEOMETRY = 255


_NUMERIC = frozenset(
    {
        ColumnType.TINY,
        ColumnType.SHORT,
        ColumnType.INT24,
        ColumnType.LONG,
        ColumnType.LONGLONG,
        ColumnType.NEWDECIMAL,
        ColumnType.FLOAT,
        ColumnType.DOUBLE,
        ColumnType.YEAR,
    }
)
"""Types that have a signedness bit, which includes YEAR."""
_CHARACTER = frozenset({ColumnType.VARCHAR, ColumnType.BLOB, ColumnType.STRING, ColumnType.VECTOR})
"""Types that have a collation. This includes VECTOR, but not GEOMETRY or JSON."""
_ENUM_AND_SET = frozenset({ColumnType.ENUM, ColumnType.SET})
_OLD_TEMPORAL = frozenset({ColumnType.TIMESTAMP, ColumnType.TIME, ColumnType.DATETIME})
_ONE_BYTE_OF_METADATA = frozenset(
    {
        ColumnType.FLOAT,
        ColumnType.DOUBLE,
        ColumnType.BLOB,
        ColumnType.JSON,
        ColumnType.GEOMETRY,
        ColumnType.VECTOR,
        ColumnType.TIMESTAMP2,
        ColumnType.DATETIME2,
        ColumnType.TIME2,
    }
)
_ALIASES = {253: ColumnType.VARCHAR, 249: ColumnType.BLOB, 250: ColumnType.BLOB, 251: ColumnType.BLOB}
"""VAR_STRING and the sized BLOB types, which the binlog does not use but MySQL's readers accept."""


class _Field(enum.IntEnum):
    """Fields of optional metadata."""

    SIGNEDNESS = 1
    DEFAULT_CHARSET = 2
    COLUMN_CHARSET = 3
    COLUMN_NAME = 4
    SET_STR_VALUE = 5
    ENUM_STR_VALUE = 6
    GEOMETRY_TYPE = 7
    SIMPLE_PRIMARY_KEY = 8
    PRIMARY_KEY_WITH_PREFIX = 9
    ENUM_AND_SET_DEFAULT_CHARSET = 10
    ENUM_AND_SET_COLUMN_CHARSET = 11
    COLUMN_VISIBILITY = 12


@dataclasses.dataclass(frozen=True)
class Column:
    """One column.

    :param name: ``@1`` for the first, and so on, if the event has no column names.
    :param size: depends on the type: maximum bytes (CHAR, VARCHAR), bytes of the length prefix (BLOB, JSON, GEOMETRY,
        VECTOR) or of the value (ENUM, SET), bits (BIT), digits (DECIMAL), fractional digits (TIME, DATETIME,
        TIMESTAMP).
    :param scale: digits after the decimal point of a DECIMAL.
    :param collation: the collation ID; None if absent or not a string column.
    :param members: the ENUM or SET members; None if absent, or in a character set that is not decoded.
    :param geometry: MySQL's geometry type number (0: any).
    """

    name: str
    type: ColumnType
    size: int = 0
    scale: int = 0
    nullable: bool = True
    unsigned: bool = False
    collation: Optional[int] = None
    members: Optional[tuple[str, ...]] = None
    geometry: int = 0
    visible: bool = True


@dataclasses.dataclass(frozen=True)
class KeyPart:
    """A primary key column, by zero-based index. ``prefix``: the prefix length in characters; 0 for the full column."""

    column: int
    prefix: int = 0


@dataclasses.dataclass(frozen=True)
class Table:
    """A table as described by one TABLE_MAP event.

    :param key: the primary key; empty if there is none or the event does not include it.
    :param unknown: the metadata that the event lacks: ``names`` (and with them key and visibility), ``signedness``
        (signed is assumed), ``charsets`` (strings stay bytes), ``members``.
    """

    table_id: int
    schema: str
    table: str
    columns: tuple[Column, ...]
    key: tuple[KeyPart, ...] = ()
    unknown: tuple[str, ...] = ()


def unsupported(what: str, why: str) -> HaError:
    """Build the error for valid data in a format that is not supported."""
    return HaError(
        "binlog_rows_unsupported",
        f"cannot decode rows: {what}: {why}",
        evidence={"what": what, "why": why},
        next_step="Read these rows with mysqlbinlog --verbose, using the same version as the server.",
    )


def decode_table(body: bytes, format_: FormatDescription) -> Table:
    """Decode the full body of a TABLE_MAP event.

    :raises HaError: ``binlog_event_malformed``; ``binlog_rows_unsupported`` for an unknown column type, and for TIME,
        DATETIME and TIMESTAMP in the format used before MySQL 5.6.
    """
    field = Cursor(body, _WHAT)
    table_id = field.unsigned(4 if format_.post_header_length(Kind.TABLE_MAP) == 6 else 6)
    field.take(2)
    names = []
    for _number in range(2):
        names.append(field.take(field.packed()).decode("utf-8", "backslashreplace"))
        field.take(1)
    types = field.take(field.packed())
    metadata = Cursor(field.take(field.packed()), _WHAT)
    columns = [_column(number, code, metadata) for number, code in enumerate(types)]
    if metadata.left:
        raise malformed(_WHAT, f"{metadata.left} trailing bytes of metadata")
    nullable = field.take((len(types) + 7) // 8)
    columns = [
        dataclasses.replace(column, nullable=bool(nullable[number >> 3] >> (number & 7) & 1))
        for number, column in enumerate(columns)
    ]
    described, key, unknown = _apply_metadata(columns, _fields(field))
    return Table(table_id, names[0], names[1], described, key, unknown)


def _column(number: int, code: int, metadata: Cursor) -> Column:
    name = f"@{number + 1}"
    code = _ALIASES.get(code, code)
    if code not in ColumnType._value2member_map_:
        raise unsupported(f"column {number + 1}", f"type {code}")
    kind = ColumnType(code)
    if kind in _OLD_TEMPORAL:
        raise unsupported(f"column {number + 1}", f"{kind.name} in the format used before MySQL 5.6")
    if kind in _ONE_BYTE_OF_METADATA:
        return Column(name, kind, metadata.unsigned(1))
    if kind is ColumnType.VARCHAR:
        return Column(name, kind, metadata.unsigned(2))
    if kind is ColumnType.NEWDECIMAL:
        digits, scale = metadata.unsigned(1), metadata.unsigned(1)
        if not 1 <= digits <= 65 or scale > digits:
            raise malformed(_WHAT, f"DECIMAL({digits},{scale})")
        return Column(name, kind, digits, scale)
    if kind is ColumnType.BIT:
        bits, whole = metadata.unsigned(1), metadata.unsigned(1)
        if not 1 <= whole * 8 + bits <= 64:
            raise malformed(_WHAT, f"BIT({whole * 8 + bits})")
        return Column(name, kind, whole * 8 + bits)
    if kind in _ENUM_AND_SET or kind is ColumnType.STRING:
        return _string(name, metadata.unsigned(1), metadata.unsigned(1))
    return Column(name, kind)


def _string(name: str, real: int, size: int) -> Column:
    """Decode CHAR, BINARY, ENUM or SET, which share one type code.

    Two bits of the real type hold the high bits of a long CHAR's size.
    """
    if real in (ColumnType.ENUM, ColumnType.SET):
        if not 1 <= size <= (2 if real == ColumnType.ENUM else 8):
            raise malformed(_WHAT, f"{ColumnType(real).name} of {size} bytes")
        return Column(name, ColumnType(real), size)
    if real | 0x30 != ColumnType.STRING:
        raise malformed(_WHAT, f"a CHAR with real type {real}")
    return Column(name, ColumnType.STRING, size | ((real & 0x30) ^ 0x30) << 4)


def _fields(field: Cursor) -> dict[int, bytes]:
    found: dict[int, bytes] = {}
    while field.left:
        kind = field.unsigned(1)
        found[kind] = field.take(field.packed())
    return found


def _apply_metadata(
    columns: Sequence[Column], fields: dict[int, bytes]
) -> tuple[tuple[Column, ...], tuple[KeyPart, ...], tuple[str, ...]]:
    """Apply the optional metadata. Return the columns, the key, and the list of missing metadata."""
    changes: list[dict[str, Any]] = [{} for _column_ in columns]
    unknown = []

    def of(kinds: frozenset[ColumnType]) -> list[int]:
        return [number for number, column in enumerate(columns) if column.type in kinds]

    numeric = of(_NUMERIC)
    if _Field.SIGNEDNESS in fields:
        for number, bit in zip(numeric, _bits(fields[_Field.SIGNEDNESS], len(numeric))):
            changes[number]["unsigned"] = bit
    elif numeric:
        unknown.append("signedness")
    texts, listed = of(_CHARACTER), of(_ENUM_AND_SET)
    collation_ids = _collations(fields, _Field.DEFAULT_CHARSET, _Field.COLUMN_CHARSET, len(texts))
    if texts and collation_ids is None:
        unknown.append("charsets")
    for number, collation in zip(texts, collation_ids or ()):
        changes[number]["collation"] = collation
    collation_ids = _collations(
        fields, _Field.ENUM_AND_SET_DEFAULT_CHARSET, _Field.ENUM_AND_SET_COLUMN_CHARSET, len(listed)
    )
    collations = dict(zip(listed, collation_ids or ()))
    for kind, which in ((_Field.ENUM_STR_VALUE, ColumnType.ENUM), (_Field.SET_STR_VALUE, ColumnType.SET)):
        indexes = of(frozenset({which}))
        if indexes and kind not in fields:
            unknown.append("members")
            continue
        values = Cursor(fields.get(kind, b""), _WHAT)
        for number in indexes:
            count = values.packed()
            label_collation = collations.get(number)
            codec = charsets.UTF8 if label_collation is None else charsets.codec_of(label_collation)
            changes[number]["collation"] = label_collation
            labels = [values.take(values.packed()) for _member in range(_checked_count(count, values.left))]
            members = tuple(charsets.text(label, codec) for label in labels)
            # A substitute for undecodable bytes would not be a label of the table, but the number is valid.
            changes[number]["members"] = None if None in members else members
    if _Field.GEOMETRY_TYPE in fields:
        values = Cursor(fields[_Field.GEOMETRY_TYPE], _WHAT)
        for number in of(frozenset({ColumnType.GEOMETRY})):
            changes[number]["geometry"] = values.packed()
    if _Field.COLUMN_NAME in fields:
        values = Cursor(fields[_Field.COLUMN_NAME], _WHAT)
        for change in changes:
            change["name"] = values.take(values.packed()).decode("utf-8", "backslashreplace")
    elif columns:
        unknown.append("names")
    if _Field.COLUMN_VISIBILITY in fields:
        for change, bit in zip(changes, _bits(fields[_Field.COLUMN_VISIBILITY], len(changes))):
            change["visible"] = bit
    whole = tuple(dataclasses.replace(column, **change) for column, change in zip(columns, changes))
    return whole, _key(fields, len(columns)), tuple(dict.fromkeys(unknown))


def _checked_count(count: int, left: int) -> int:
    if count > left:
        raise malformed(_WHAT, f"{count} members in {left} bytes")
    return count


def _bits(data: bytes, count: int) -> list[bool]:
    """Decode a bitmap whose first bit is the most significant bit of the first byte."""
    if len(data) < (count + 7) // 8:
        raise malformed(_WHAT, f"{len(data)} bytes for {count} bits")
    return [bool(data[number >> 3] << (number & 7) & 0x80) for number in range(count)]


def _collations(fields: dict[int, bytes], default: int, each: int, count: int) -> Optional[list[int]]:
    """Return a collation for each of ``count`` columns, from a default with exceptions or from a full list."""
    if default in fields:
        values = Cursor(fields[default], _WHAT)
        found = [values.packed()] * count
        while values.left:
            index, collation = values.packed(), values.packed()
            if index >= count:
                raise malformed(_WHAT, f"a character set for string column {index + 1} of {count}")
            found[index] = collation
        return found
    if each in fields:
        values = Cursor(fields[each], _WHAT)
        return [values.packed() for _number in range(count)]
    return None


def _key(fields: dict[int, bytes], count: int) -> tuple[KeyPart, ...]:
    parts = []
    simple, prefixed = fields.get(_Field.SIMPLE_PRIMARY_KEY), fields.get(_Field.PRIMARY_KEY_WITH_PREFIX)
    values = Cursor(simple or prefixed or b"", _WHAT)
    while values.left:
        part = KeyPart(values.packed(), values.packed() if simple is None else 0)
        if part.column >= count:
            raise malformed(_WHAT, f"column {part.column + 1} of {count} in the key")
        parts.append(part)
    return tuple(parts)
