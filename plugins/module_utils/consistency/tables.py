# SPDX-License-Identifier: BSD-2-Clause
"""List and filter a server's tables."""

from __future__ import annotations

import dataclasses
import fnmatch
from typing import Iterable, Sequence

from ..binlog.statement_names import TableName
from ..rows.session_settings import NO_EXECUTION_LIMIT
from ..server.deadline import StallTimeout
from ..server.session import Session

SYSTEM = ("mysql", "information_schema", "performance_schema", "sys", "ndbinfo")
"""System schemas, which are specific to each server."""

_TABLES = (
    f"SELECT {NO_EXECUTION_LIMIT}"
    " TABLE_SCHEMA AS `schema`, TABLE_NAME AS `table`, ENGINE AS engine, TABLE_ROWS AS estimate"
    " FROM information_schema.TABLES WHERE TABLE_TYPE = 'BASE TABLE'"
    f" AND TABLE_SCHEMA NOT IN ({', '.join(['%s'] * len(SYSTEM))})"
)


INNODB = "InnoDB"


@dataclasses.dataclass(frozen=True)
class TableInfo:
    """A table in information_schema.TABLES. ``estimate``: the server's row estimate."""

    named: TableName
    engine: str
    estimate: int

    def merged_with(self, other: TableInfo) -> TableInfo:
        """Merge with another server's entry: prefer a non-InnoDB engine, and take the larger estimate."""
        engine = other.engine if self.engine == INNODB else self.engine
        return TableInfo(self.named, engine, max(self.estimate, other.estimate))


def tables(session: Session, *, within: float) -> dict[TableName, TableInfo]:
    """Return all base tables outside the system schemas."""
    return {
        TableName(row["schema"], row["table"]): TableInfo(
            TableName(row["schema"], row["table"]), str(row["engine"] or ""), int(row["estimate"] or 0)
        )
        for row in session.query(_TABLES, SYSTEM, within=StallTimeout(within))
    }


def select_tables(named: Iterable[TableName], include: Sequence[str], exclude: Sequence[str]) -> list[TableName]:
    """Return the sorted tables that match ``include`` (all if empty) and do not match ``exclude``. Pure.

    A pattern is ``schema.table`` with ``*`` and ``?``; ``schema`` alone matches all its tables.
    """
    return sorted(each for each in named if (not include or _fits(each, include)) and not _fits(each, exclude))


def unmatched_patterns(named: Iterable[TableName], include: Sequence[str]) -> list[str]:
    """Return the patterns that match no table; a misspelt one would silently omit its tables. Pure."""
    every = list(named)
    return [pattern for pattern in include if not any(_fits(each, [pattern]) for each in every)]


def _fits(each: TableName, patterns: Sequence[str]) -> bool:
    full_name = f"{each.schema}.{each.table}"
    for pattern in patterns:
        # A bracket is a literal character.
        glob = (pattern if "." in pattern else f"{pattern}.*").replace("[", "[[]")
        if fnmatch.fnmatchcase(full_name, glob):
            return True
    return False
