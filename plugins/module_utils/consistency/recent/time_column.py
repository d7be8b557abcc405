# SPDX-License-Identifier: BSD-2-Clause
"""Find a table's modification timestamp column and an index on it, and handle its time zone. Pure.

A TIMESTAMP is an instant and is compared in UTC. A DATETIME is a wall-clock time: the server sets it in the time zone
of the writing *session*. Only the operator knows that zone. It is given as ``time_zone`` and defaults to the primary's
``@@GLOBAL.time_zone``, which may be the host's (``SYSTEM``). If sessions write in different zones, no window is safe;
use a TIMESTAMP. When daylight saving time ends, one hour occurs twice in a DATETIME, and the window covers both; see
``span``.

A timestamp set by the server is the statement's start time, and no window misses it. One set by the application is
older than its statement and comes from the application's clock; if the gap exceeds ``Policy.skew``, the row is missed.
So is a row written with an old timestamp, as a literal value or through SET TIMESTAMP.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, NamedTuple, Sequence, Union

from ...binlog.statement_names import TableName
from ...rows.layout import ColumnFacts, Layout
from ...sql_text import identifier
from .window import SECOND

COMMON = (
    "last_modify_date",
    "last_modified_date",
    "last_modify_time",
    "last_modified",
    "last_modified_at",
    "last_update",
    "last_updated",
    "last_updated_at",
    "lastmodified",
    "lastupdated",
    "date_modified",
    "modified_at",
    "modified_on",
    "modified_date",
    "modify_time",
    "modify_date",
    "updated_at",
    "updated_on",
    "updated_date",
    "update_time",
    "update_date",
    "modified",
    "updated",
)
"""Usual names of a timestamp column that the application sets, in order of preference; case-insensitive."""
KINDS = frozenset({"timestamp", "datetime"})

ON_UPDATE = (
    "SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s"
    " AND EXTRA LIKE '%%on update CURRENT_TIMESTAMP%%' ORDER BY ORDINAL_POSITION"
)
"""Query for the columns with ON UPDATE CURRENT_TIMESTAMP."""
INDEXES = (
    "SELECT INDEX_NAME AS name, COLUMN_NAME AS part FROM information_schema.STATISTICS"
    " WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND SEQ_IN_INDEX = 1 AND INDEX_TYPE = 'BTREE' AND IS_VISIBLE = 'YES'"
    " ORDER BY INDEX_NAME"
)
"""Query for the indexes that support range scans, with their first column."""


class Skip(NamedTuple):
    """The reason why a table is skipped in this mode, with the fields of a ``TableResult``."""

    code: str
    why: str
    next_step: str


@dataclasses.dataclass(frozen=True)
class TimeColumn:
    """The timestamp column and an index that starts with it. ``by_server``: the server sets it on each update."""

    facts: ColumnFacts
    index: str
    by_server: bool

    @property
    def zoned(self) -> bool:
        """Return whether the column's values depend on a time zone."""
        return self.facts.data_type == "datetime"


def time_column(
    named: TableName,
    layout: Layout,
    on_update: Sequence[Mapping[str, Any]],
    indexes: Sequence[Sequence[Mapping[str, Any]]],
    *,
    given: str = "",
) -> Union[TimeColumn, Skip]:
    """Choose the column that selects a table's recently changed rows.

    :param on_update: the result of ``ON_UPDATE``.
    :param indexes: the result of ``INDEXES`` on each compared server.
    :param given: the configured column name. If empty, it is detected by ON UPDATE, then by name. Among several
        candidates, one with an index is chosen.
    :returns: the column, or a ``Skip`` with code ``no_key``, ``no_time_column`` or ``no_index_on_time_column``.
    """
    if not layout.key:
        return Skip(
            "no_key",
            f"{named.schema}.{named.table} has no usable unique key, so rows cannot be matched between the servers",
            "Add a primary key, or use mode whole.",
        )
    times = {column.name.lower(): column for column in layout.columns if column.data_type in KINDS}
    set_by_server = {str(row["name"]).lower() for row in on_update}
    if given:
        candidates = [given.lower()]
    else:
        candidates = [name for name in times if name in set_by_server] or [name for name in COMMON if name in times]
    found = [times[name] for name in candidates if name in times]
    if not found:
        what = f"no column {given} of type TIMESTAMP or DATETIME" if given else "no modification timestamp column"
        return Skip(
            "no_time_column",
            f"{named.schema}.{named.table} has {what}",
            "Set time_column (in a playbook: mysql_ha_consistency_time_column),"
            " or use mode recent_binlog or whole for this table.",
        )
    for column in found:
        index = _index(column, indexes)
        if index:
            return TimeColumn(column, index, column.name.lower() in set_by_server)
    table, name = f"{identifier(named.schema)}.{identifier(named.table)}", identifier(found[0].name)
    return Skip(
        "no_index_on_time_column",
        f"no visible index common to all servers begins with {found[0].name}: each run would scan the whole table",
        f"Run on the primary: ALTER TABLE {table} ADD INDEX ({name});",
    )


def _index(column: ColumnFacts, indexes: Sequence[Sequence[Mapping[str, Any]]]) -> str:
    """Return an index that starts with the column and has the same name on all servers, which run the same SQL."""
    column_name = column.name.lower()
    names = [{str(row["name"]) for row in rows if str(row["part"]).lower() == column_name} for rows in indexes]
    return min(set.intersection(*names), default="") if names else ""


def span(low: int, high: int, offsets: tuple[int, int]) -> tuple[int, int]:
    """Return the range of local times in ``[low, high)``, given the zone's UTC offsets (seconds) at both ends.

    A clock that is set back within the window shows times before its start, so the smallest and largest offsets are
    used. A clock that is set back and forward again within one window is not handled: such changes are months apart.
    """
    return low + min(offsets) * SECOND, high + max(offsets) * SECOND


def describe_limitations(column: TimeColumn) -> str:
    """Describe what this mode cannot detect, for the report."""
    description = (
        f"rows selected by {column.facts.name}: does not detect deletes,"
        f" or changes that leave {column.facts.name} unchanged"
    )
    if column.facts.nullable:
        description += " or set it to NULL"
    if not column.by_server:
        description += (
            "; the application sets it, so a change is missed if it is backdated by more than the allowed clock skew"
        )
    return description
