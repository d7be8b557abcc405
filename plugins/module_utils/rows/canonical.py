# SPDX-License-Identifier: BSD-2-Clause
"""SQL for a server-side row digest that is equal for two rows exactly if all their columns are equal. Pure.

Checksums that only join columns with a separator confuse ``('a#b', 'c')`` with ``('a', 'b#c')``. Here the digest input
can be parsed in exactly one way::

    column # column # ... # last column # lengths # null flag

``lengths`` are those of the columns that can contain arbitrary bytes, except the last one; -1 means NULL. They are
numbers, so they can be removed from the right. The null flag is present if the last column is nullable; a NULL last
column is omitted. The columns are then removed from the left: any other column never contains ``#`` (numbers, dates,
digests; ``-`` means NULL), has a fixed length, or is self-delimiting like JSON. What remains is the last column. A
parser in tests/unit/rows/test_canonical.py proves this by recovering the columns.

Lengths and NULL checks are most of the extra server cost over a plain checksum, so they are minimized: the last column
is one whose length is expensive to compute, and NULL is encoded in fields that are present anyway.

Each type is encoded without loss or conversion. (A separator with an explicit binary collation makes the whole string
binary; a plain ``_binary'#'`` next to a text column would be converted to that column's character set.)

* Strings, binary values and geometries (with their SRID) as stored, strings in their own character set. Large values
  are replaced by their own digest, because ``max_allowed_packet`` limits the result.
* FLOAT and DOUBLE as the eight bytes of a point coordinate, because a FLOAT is rounded to six digits as text.
* ENUM and SET by their number, BIT as a number, vectors in hexadecimal.
* JSON as text, the only form that the server exposes: a date in it is indistinguishable from the same date as a string.

If a server cannot compute a digest (``max_allowed_packet`` limits what it can build), the statement fails on purpose.
Otherwise a NULL digest would be omitted from the chunk checksum on both servers, and JSON would be read as an empty
string. Virtual generated columns are omitted: they are not stored and follow from the other columns.
"""

from __future__ import annotations

import struct
from typing import Any, Mapping, NamedTuple, Optional, Sequence

from .layout import BYTES, GEOMETRIES, NAMED, REALS, TEXTS, WHOLE, ColumnFacts, Layout
from .lookup import quoted

LARGEST_WHOLE = 1 << 16
"""Maximum column size in bytes for which values are always included directly."""
LARGEST_SHORT = 1 << 13
"""Maximum size in bytes of a directly included value of a larger column, or of a geometry."""
LARGEST_JSON = 1 << 18
"""Maximum size in bytes of a directly included JSON text."""
LARGEST_TEXT = 1 << 21
"""Maximum size in bytes of a row's digest input. If rows could be larger, more columns are replaced by digests."""
POINT_BYTES = 25
_JSON_GROWTH = 8
"""Upper bound for bytes of JSON text per stored byte: six for a string character (``\\u0001``), fewer for numbers."""

_SEPARATOR = "_binary'#' COLLATE `binary`"
_FAIL = "BIN_TO_UUID('larger than max_allowed_packet')"
"""An SQL expression that fails with a message quoting this text."""


def compared(layout: Layout) -> tuple[ColumnFacts, ...]:
    """Return the stored columns, which excludes virtual generated columns."""
    return tuple(column for column in layout.columns if column.stored)


PLAIN, FIXED, WHOLE_VALUE, SHORT, JSON_TEXT, DIGEST = "plain", "fixed", "whole", "short", "json", "digest"
"""Column encodings. PLAIN: never contains ``#``. FIXED: fixed length. WHOLE_VALUE: arbitrary bytes. SHORT: arbitrary
bytes, or the digest if the recorded length is too large. JSON_TEXT: JSON, or ``s`` and the digest if too long. DIGEST:
always the digest. ``-`` means NULL: a FLOAT's bytes never start with it, and no JSON text consists of it alone."""


class Plan(NamedTuple):
    """The fields of a row's digest input, in order.

    :param shown: all columns except the last, each with its encoding.
    :param last: a column of arbitrary bytes, omitted if NULL.
    :param lengths: the columns whose lengths follow; -1 for NULL.
    """

    shown: tuple[tuple[ColumnFacts, str], ...]
    last: Optional[ColumnFacts]
    lengths: tuple[ColumnFacts, ...]


def plan(columns: Sequence[ColumnFacts]) -> Plan:
    forms = _forms(columns)
    whole = [column for column in columns if forms[column.name] == WHOLE_VALUE]
    # The length of a CHAR is expensive because the value must be scanned, so prefer a CHAR as the last column.
    last = max(whole, key=lambda column: (column.data_type == "char", column.octets), default=None)
    shown = tuple((column, forms[column.name]) for column in columns if column is not last)
    lengths = tuple(column for column, form in shown if form in (WHOLE_VALUE, SHORT))
    return Plan(shown, last, lengths)


def text(columns: Sequence[ColumnFacts]) -> str:
    """Return SQL for the digest input of a row."""
    planned = plan(columns)
    fields = [_encode(column, form) for column, form in planned.shown]
    if planned.last is not None:
        fields.append(quoted(planned.last.name))
    for column in planned.lengths:
        length = f"LENGTH({quoted(column.name)})"
        fields.append(f"IFNULL({length}, -1)" if column.nullable else length)
    if planned.last is not None and planned.last.nullable:
        fields.append(f"ISNULL({quoted(planned.last.name)})")
    # A table may have only virtual columns.
    return f"CONCAT_WS({_SEPARATOR}, {', '.join(fields)})" if fields else "''"


def digest(columns: Sequence[ColumnFacts]) -> str:
    """Return SQL for the digest of these columns: 64 hex digits, never NULL."""
    return f"IFNULL(SHA2({text(columns)}, 256), {_FAIL})"


def column_digest(column: ColumnFacts) -> str:
    """Return SQL for the digest of one column; ``-`` for NULL."""
    own = digest([column])
    return f"IF({quoted(column.name)} IS NULL, '-', {own})" if column.nullable else own


def _forms(columns: Sequence[ColumnFacts]) -> dict[str, str]:
    """Choose each column's encoding, smallest first. Columns beyond the row size limit are replaced by digests."""
    forms = {}
    left = LARGEST_TEXT
    for column in sorted(columns, key=_max_bytes):
        left -= _max_bytes(column)
        forms[column.name] = _form(column) if left >= 0 or not _max_bytes(column) else DIGEST
    return forms


def _form(column: ColumnFacts) -> str:
    kind = column.data_type
    if kind in REALS or (kind in ("binary", "point") and not column.nullable):
        return FIXED
    if kind in TEXTS or kind in BYTES:
        return WHOLE_VALUE if column.octets <= LARGEST_WHOLE else SHORT
    if kind in GEOMETRIES:
        return SHORT
    return JSON_TEXT if kind == "json" else PLAIN


def _max_bytes(column: ColumnFacts) -> int:
    """Return the maximum size in bytes of a directly included value; 0 if negligible."""
    kind = column.data_type
    if kind in TEXTS or kind in BYTES:
        return column.octets if column.octets <= LARGEST_WHOLE else LARGEST_SHORT
    if kind in GEOMETRIES:
        return LARGEST_SHORT
    if kind == "vector":
        return 2 * (column.octets or LARGEST_WHOLE)
    return LARGEST_JSON if kind == "json" else 0


def _encode(column: ColumnFacts, form: str) -> str:
    """Return SQL for a column in the given encoding."""
    name = quoted(column.name)
    if form == WHOLE_VALUE:
        return name
    if form == SHORT:
        return f"IF(LENGTH({name}) > {LARGEST_SHORT}, IFNULL(SHA2({name}, 256), {_FAIL}), {name})"
    shown = _plain(column)
    if form == JSON_TEXT:
        shown = (
            # The text length decides, because it is equal on both servers while the storage size may not be. It
            # requires building the text, so it is skipped for small values. An oversized text is returned empty.
            f"IF(JSON_STORAGE_SIZE({name}) > {LARGEST_JSON // _JSON_GROWTH}"
            f" AND LENGTH({name}) NOT BETWEEN 1 AND {LARGEST_JSON}, CONCAT('s', {_digest_of(column)}), {name})"
        )
    elif form == DIGEST:
        shown = f"IF({name} IS NULL, NULL, {_digest_of(column)})" if column.nullable else _digest_of(column)
    return f"IFNULL({shown}, _binary'-')" if column.nullable else shown


def _plain(column: ColumnFacts) -> str:
    name = quoted(column.name)
    kind = column.data_type
    if kind in REALS:
        return f"POINT({name}, 0)"
    if kind in NAMED:
        return f"CAST({name} AS UNSIGNED)"
    if kind == "bit":
        return f"{name} + 0"
    return f"HEX({name})" if kind == "vector" else name


def _digest_of(column: ColumnFacts) -> str:
    """Return SQL for the digest of a non-NULL value."""
    name = quoted(column.name)
    # An oversized text is returned empty, and valid JSON is never empty.
    shown = f"NULLIF(CAST({name} AS CHAR), '')" if column.data_type == "json" else name
    return f"IFNULL(SHA2({shown}, 256), {_FAIL})"


def aggregate(columns: Sequence[ColumnFacts], *, multiset: bool = False) -> str:
    """Return SQL for the row count (``number``) and checksum (``digest``) of a SELECT.

    With ``multiset``, add ``total``: a sum in which duplicate rows do not cancel out as they do in BIT_XOR.
    """
    row = digest(columns)
    shown = f"COUNT(*) AS number, HEX(BIT_XOR(UNHEX({row}))) AS digest"
    if multiset:
        shown += f", CAST(SUM(CAST(CONV(LEFT({row}, 16), 16, 10) AS DECIMAL(20))) AS CHAR) AS total"
    return shown


# Keys as values


def key_values(columns: Sequence[ColumnFacts]) -> str:
    """Return SQL for the key columns as ``k0``, ``k1``, in a form that ``key_of`` decodes exactly."""
    return ", ".join(f"{_exact(column)} AS k{place}" for place, column in enumerate(columns))


def _exact(column: ColumnFacts) -> str:
    name = quoted(column.name)
    kind = column.data_type
    if kind in TEXTS or kind in BYTES:
        return f"HEX({name})"
    if kind in REALS:
        return f"HEX(ST_AsBinary(POINT({name}, 0)))"
    if kind in NAMED:
        return f"CAST({name} AS UNSIGNED)"
    if kind == "bit":
        return f"{name} + 0"
    if kind in ("tinyint", "smallint", "mediumint", "int", "bigint", "year"):
        return name
    return f"CAST({name} AS CHAR)"


def key_of(columns: Sequence[ColumnFacts], row: Mapping[str, Any]) -> tuple[Any, ...]:
    """Decode ``key_values`` for ``lookup.term``: numbers, bytes for string columns, and text for other types."""
    return tuple(_read(column, row[f"k{place}"]) for place, column in enumerate(columns))


def _read(column: ColumnFacts, value: Any) -> Any:
    kind = column.data_type
    if kind in TEXTS or kind in BYTES:
        return bytes.fromhex(value)
    if kind in REALS:
        return struct.unpack_from("<d", bytes.fromhex(value), 5)[0]
    if kind in WHOLE or kind in NAMED:
        return int(value)
    return str(value)


SHOWN = 200
"""Maximum number of characters displayed of a value."""


def shown_value(column: ColumnFacts) -> str:
    """Return SQL for a truncated, readable value; NULL for NULL."""
    name = quoted(column.name)
    if column.data_type in BYTES or column.data_type in GEOMETRIES or column.data_type == "vector":
        return f"LEFT(HEX({name}), {SHOWN})"
    if column.data_type == "bit":
        name = f"{name} + 0"
    elif column.data_type == "float":
        name = f"CAST({name} AS DOUBLE)"  # show all digits
    return f"LEFT(CAST({name} AS CHAR), {SHOWN})"


def shown_columns(columns: Optional[Sequence[ColumnFacts]], prefix: str) -> list[str]:
    """Return SQL for the truncated values of these columns as ``<prefix>0``, ``<prefix>1``."""
    return [f"{shown_value(column)} AS {prefix}{place}" for place, column in enumerate(columns or ())]
