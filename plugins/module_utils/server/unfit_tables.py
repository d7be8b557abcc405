# SPDX-License-Identifier: BSD-2-Clause
"""Judge the tables that are unsuitable for lossless replication. Pure.

An application can create any table at any time, and a read-only primary cannot alter it. So a table never prevents the
repair of a deployed cluster, unless the repair would lose its rows.
"""

from __future__ import annotations

import dataclasses
from typing import Iterator, Mapping, Sequence

from ..refusal import Reason

MANY_ROWS = 10_000
"""From this size, a table scan for each transaction makes a replica lag."""
_LISTED = 50


@dataclasses.dataclass(frozen=True)
class UnfitTables:
    """The tables that are unsuitable for lossless replication, each named as ``schema.table``.

    :param without_primary_key: the estimated row count of each table that has no primary key.
    :param not_innodb: the tables of other storage engines.
    """

    without_primary_key: Mapping[str, int] = dataclasses.field(default_factory=dict)
    not_innodb: tuple[str, ...] = ()


def listed(tables: Sequence[str]) -> str:
    return ", ".join(tables[:_LISTED]) + (f" and {len(tables) - _LISTED} more" if len(tables) > _LISTED else "")


def check_engines(facts: UnfitTables) -> Iterator[Reason]:
    """Yield the reason against a first deployment or a clone."""
    if facts.not_innodb:
        yield Reason(
            "tables_not_innodb",
            f"tables that are not InnoDB: {listed(facts.not_innodb)}",
            {"tables": list(facts.not_innodb), "count": len(facts.not_innodb)},
            "Convert them (ALTER TABLE ... ENGINE=InnoDB). Other engines do not take part in two-phase commit, and are"
            " cloned empty.",
        )


def table_findings(facts: UnfitTables) -> Iterator[tuple[str, str]]:
    """Yield the code and the text of each warning."""
    yield from ((reason.code, f"{reason.message}. {reason.next_step.rstrip('.')}") for reason in check_engines(facts))
    large = [f"{name} (about {rows} rows)" for name, rows in facts.without_primary_key.items() if rows >= MANY_ROWS]
    if large:
        yield (
            "tables_without_primary_key",
            f"large tables without a primary key: {listed(large)}. Add one: without a unique key, replicas search"
            " such a table for each UPDATE and DELETE, and their lag delays a failover",
        )
