# SPDX-License-Identifier: BSD-2-Clause
"""A table in the staging schema for what an interrupted run must know. It replicates, so it survives a failover."""

from __future__ import annotations

import hashlib
import json
from typing import Any, Sequence

from ...binlog.statement_names import TableName
from ..table.definition import quote_table
from ..table.pages import table_sql
from ..table.primary import PrimaryConnection

NAME = "lossless_recovery_notes"
ORPHANS, TABLE, GRANTS, COLLATION = "orphans", "table", "grants", "collation"
"""The kinds of notes: rows that had no parent at the restore point; a table on its way into the live schema; grants for
a routine that is being created; the collation to which a schema must be set back."""


class Notes:
    """The notes in one staging schema. Each has a kind, a key and a value, which are JSON."""

    def __init__(self, primary: PrimaryConnection, schema: str) -> None:
        self._primary = primary
        self.table = TableName(schema, NAME)

    def create(self) -> None:
        self._primary.execute(
            f"CREATE TABLE {quote_table(self.table)} (id CHAR(64) PRIMARY KEY, kind VARCHAR(16) NOT NULL,"
            " note LONGTEXT NOT NULL) ENGINE=InnoDB CHARSET=ascii"
        )

    def add(self, kind: str, key: Sequence[Any], value: Any) -> None:
        """Add a note, unless an interrupted run has left one with this key."""
        self._primary.session.execute(
            f"INSERT INTO {table_sql(self.table)} VALUES (%s, %s, %s) ON DUPLICATE KEY UPDATE id = id",
            (_id(kind, key), kind, json.dumps([key, value])),
            within=self._primary.within,
        )

    def read(self, kind: str) -> list[tuple[list[Any], Any]]:
        """Return the key and the value of each note of this kind."""
        sql = f"SELECT note FROM {table_sql(self.table)} WHERE kind = %s ORDER BY id"
        found = (
            json.loads(row["note"]) for row in self._primary.session.query(sql, (kind,), within=self._primary.within)
        )
        return [(note[0], note[1]) for note in found]

    def remove(self, kind: str, key: Sequence[Any]) -> None:
        self._primary.session.execute(
            f"DELETE FROM {table_sql(self.table)} WHERE id = %s", (_id(kind, key),), within=self._primary.within
        )


def _id(kind: str, key: Sequence[Any]) -> str:
    return hashlib.sha256(json.dumps([kind, key]).encode()).hexdigest()
