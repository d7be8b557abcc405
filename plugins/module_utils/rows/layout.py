# SPDX-License-Identifier: BSD-2-Clause
"""A table's layout (columns and unique keys), and its comparison between two servers. Pure.

Rows are compared only between tables with the same layout: a different collation orders keys differently, and a
different type renders the same value differently. Checkpoints store a digest of ``repr(Layout)``, so renaming these
classes or their fields invalidates them.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..server.dialect import charset_name
from .definitions import normalize_definition, normalize_expression

WHOLE = frozenset({"tinyint", "smallint", "mediumint", "int", "bigint", "year", "bit"})
TIMES = frozenset({"date", "time", "datetime", "timestamp"})
TEXTS = frozenset({"char", "varchar", "tinytext", "text", "mediumtext", "longtext"})
BYTES = frozenset({"binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob"})
NAMED = frozenset({"enum", "set"})
REALS = frozenset({"float", "double"})
GEOMETRIES = frozenset(
    {
        "geometry",
        "point",
        "linestring",
        "polygon",
        "multipoint",
        "multilinestring",
        "multipolygon",
        "geomcollection",
        "geometrycollection",
    }
)
NEVER_NAMED = GEOMETRIES | {"json", "vector"}
"""Types whose values cannot be matched exactly in a WHERE clause."""


@dataclasses.dataclass(frozen=True)
class ColumnFacts:
    """A column's current definition on a server.

    :param data_type: the first word of ``type``, which is the full column type.
    :param charset: and ``collation``: normalized to names that all versions know; empty for non-character types.
    :param octets: the maximum size in bytes of a character or binary column; 0 for other types.
    :param generated: the expression of a generated column; ``stored``: whether its values are stored.
    :param on_update: the column has ON UPDATE CURRENT_TIMESTAMP. That does not affect how its values compare, so
        layouts that differ only in this are equal.
    """

    name: str
    data_type: str
    type: str
    charset: str = ""
    collation: str = ""
    nullable: bool = False
    generated: str = ""
    stored: bool = True
    octets: int = 0
    on_update: bool = dataclasses.field(default=False, compare=False, repr=False)


@dataclasses.dataclass(frozen=True)
class Layout:
    """A table's current definition on a server, including invisible columns.

    :param keys: the unique keys on whole (not prefixed) NOT NULL columns, primary key first.
    """

    columns: tuple[ColumnFacts, ...]
    keys: tuple[tuple[str, ...], ...]

    @property
    def key(self) -> tuple[str, ...]:
        """Return the first unique key whose values can be matched exactly; empty if there is none."""
        types = {column.name: column.data_type for column in self.columns}
        for key in self.keys:
            if not any(types[name] in NEVER_NAMED for name in key):
                return key
        return ()

    def column(self, name: str) -> ColumnFacts:
        return next(column for column in self.columns if column.name == name)

    @property
    def key_columns(self) -> tuple[ColumnFacts, ...]:
        return tuple(self.column(name) for name in self.key)


COLUMNS = (
    "SELECT COLUMN_NAME AS name, DATA_TYPE AS data_type, COLUMN_TYPE AS type, CHARACTER_SET_NAME AS charset,"
    " COLLATION_NAME AS collation, IS_NULLABLE AS nullable, GENERATION_EXPRESSION AS formula, EXTRA AS extra,"
    " CHARACTER_OCTET_LENGTH AS octets"
    " FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s ORDER BY ORDINAL_POSITION"
)
UNIQUE_KEYS = (
    "SELECT INDEX_NAME AS name, COLUMN_NAME AS part, SUB_PART AS prefix, NULLABLE AS nullable"
    " FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND NON_UNIQUE = 0"
    " ORDER BY INDEX_NAME <> 'PRIMARY', INDEX_NAME, SEQ_IN_INDEX"
)


def layout_of(columns: Sequence[Mapping[str, Any]], unique: Sequence[Mapping[str, Any]]) -> Optional[Layout]:
    """Build a layout from the results of ``COLUMNS`` and ``UNIQUE_KEYS``; None if the table does not exist."""
    if not columns:
        return None
    keys: dict[str, Optional[list[str]]] = {}
    for part in unique:
        name = str(part["name"])
        parts = keys.setdefault(name, [])
        # A part without a column is functional. Neither that, a prefix nor a nullable column identifies a row.
        if part["part"] is None or part["prefix"] is not None or str(part["nullable"]).upper() == "YES":
            keys[name] = None
        elif parts is not None:
            parts.append(str(part["part"]))
    return Layout(
        tuple(
            ColumnFacts(
                name=str(column["name"]),
                data_type=str(column["data_type"]).lower(),
                type=normalize_definition(str(column["type"])),
                charset=charset_name(str(column["charset"] or "")),
                collation=charset_name(str(column["collation"] or "")),
                nullable=str(column["nullable"]).upper() == "YES",
                generated=normalize_expression(str(column["formula"] or "")),
                stored="VIRTUAL" not in str(column.get("extra") or "").upper(),
                octets=int(column.get("octets") or 0),
                on_update="ON UPDATE" in str(column.get("extra") or "").upper(),
            )
            for column in columns
        ),
        tuple(tuple(parts) for parts in keys.values() if parts),
    )


def layout_difference(primary: Optional[Layout], other: Optional[Layout]) -> tuple[str, tuple[str, ...]]:
    """Compare the primary's layout with another server's; return a code and the affected columns.

    The code is empty, ``only_on_primary``, ``only_on_returning`` (the other server), ``columns`` or ``keys``.
    """
    if primary == other:
        return "", ()
    if primary is None or other is None:
        return ("only_on_returning" if primary is None else "only_on_primary"), ()
    primary_columns = {column.name: (place, column) for place, column in enumerate(primary.columns)}
    other_columns = {column.name: (place, column) for place, column in enumerate(other.columns)}
    names = sorted(
        name for name in {*primary_columns, *other_columns} if primary_columns.get(name) != other_columns.get(name)
    )
    return ("columns" if names else "keys"), tuple(names)
