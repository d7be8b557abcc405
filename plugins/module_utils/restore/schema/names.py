# SPDX-License-Identifier: BSD-2-Clause
"""Names used by one recovery of whole schemas or of several tables. Pure.

The tables are staged under their own names in a schema of their own, so that the live schema is not touched and need
not exist. As for a single table (``table/names.py``), the name shows the state of the work on any server:

* ``hr__arriving_20261223_115958_3fa9c17b02e4``: the rows are still being transferred;
* ``hr__restored_...``: the transfer is complete, unless an ``__arriving_`` schema still exists.

The last characters are hashes of the selection, and of the schema and the restored transactions.
"""

from __future__ import annotations

import dataclasses
import hashlib
import re
from typing import Iterable

from ...binlog.statement_names import TableName
from ..object_names import argument, shown
from ..table.names import ARRIVING, BEFORE, MAX_IDENTIFIER_LENGTH, PREFIX_LENGTH, RESTORED

_SCHEMA_PREFIX_LENGTH = 24
_MAX_LISTED = 5


@dataclasses.dataclass(frozen=True)
class Selection:
    """What to recover: tables, or schemas (names without a table), as the server stores them and sorted."""

    names: tuple[TableName, ...]

    @classmethod
    def of(cls, names: Iterable[TableName]) -> Selection:
        return cls(tuple(sorted(set(names))))

    @property
    def whole(self) -> bool:
        """Return whether the selection consists of whole schemas."""
        return not self.names[0].table

    @property
    def schemas(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(each.schema for each in self.names))

    @property
    def key(self) -> str:
        return _digest(6, *(part for each in self.names for part in each))

    @property
    def argument(self) -> str:
        """Return the ansible-playbook argument that selects it."""
        return argument("mysql_ha_restore_schema" if self.whole else "mysql_ha_restore_table", self.names)

    def staging_schemas(self, existing: Iterable[str], kind: str) -> list[str]:
        """Return this selection's staging schemas of one kind, from any point in time."""
        pattern = re.compile(rf"\w*{kind}\d{{8}}_\d{{6}}_{self.key}[0-9a-f]{{6}}")
        return sorted(name for name in existing if pattern.fullmatch(name))

    def __str__(self) -> str:
        return listed([shown(each) for each in self.names])


@dataclasses.dataclass(frozen=True)
class RecoveryNames:
    """The names for one restore of a selection.

    :param moment: such as ``2026-12-23 11:59:58 UTC``.
    :param contents: any text that identifies the restored transactions.
    """

    selection: Selection
    moment: str
    contents: str

    def arriving(self, schema: str) -> str:
        return self._staging(schema, ARRIVING)

    def restored(self, schema: str) -> str:
        return self._staging(schema, RESTORED)

    def staged(self, table: TableName) -> TableName:
        """Return the name of a table in the complete staging schema."""
        return TableName(self.restored(table.schema), table.table)

    def entering(self, table: TableName) -> TableName:
        """Return the name under which a table gets its triggers and foreign keys, in the live schema."""
        return TableName(table.schema, f"lossless_entering_{_digest(16, *table, self.selection.key, self.contents)}")

    def before(self, table: TableName) -> TableName:
        """Return the name under which a swap keeps the live table."""
        mark = f"{self._time}_{_digest(8, table.table, self.contents)}"
        return TableName(table.schema, f"{table.table[:PREFIX_LENGTH]}{BEFORE}{mark}")

    def replaced_definitions(self, schema: str) -> TableName:
        """Return the table in which a swap keeps the views, routines and events that it replaces."""
        return TableName(schema, f"definitions{BEFORE}{self._time}_{_digest(8, self.contents)}")

    def unique_name(self, name: str) -> str:
        """Return a name for a trigger or constraint whose own name is in use."""
        return f"{name[: MAX_IDENTIFIER_LENGTH - 9]}_{_digest(8, name, self.contents)}"

    @property
    def _time(self) -> str:
        digits = re.sub(r"\D", "", self.moment).ljust(14, "0")
        return f"{digits[:8]}_{digits[8:14]}"

    def _staging(self, schema: str, kind: str) -> str:
        # Only characters that need no quoting, are the same in any letter case setting, and are literal in GRANT.
        prefix = re.sub(r"[^a-z0-9]", "_", schema.lower())[:_SCHEMA_PREFIX_LENGTH]
        return f"{prefix}{kind}{self._time}_{self.selection.key}{_digest(6, schema, self.contents)}"


def listed(names: list[str], most: int = _MAX_LISTED) -> str:
    """Return the first names, and the number of the others."""
    more = f" and {len(names) - most} more" if len(names) > most else ""
    return ", ".join(names[:most]) + more


def _digest(length: int, *parts: str) -> str:
    return hashlib.sha256("\0".join(parts).encode("utf-8", "surrogatepass")).hexdigest()[:length]
