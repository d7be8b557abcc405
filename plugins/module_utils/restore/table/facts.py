# SPDX-License-Identifier: BSD-2-Clause
"""Read the metadata of one table from a server."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional

from ...backup import definitions
from ...binlog.statement_names import TableName
from ...rows.layout_reader import read_layout
from ...server.session import Session
from .definition import Facts, TableSnapshot, Trigger, body_of, parse, quote_table

_TABLE_STATUS = (
    "SELECT ENGINE AS engine, IFNULL(DATA_LENGTH + INDEX_LENGTH, 0) AS size, IFNULL(TABLE_ROWS, 0) AS estimate"
    " FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND TABLE_TYPE = 'BASE TABLE'"
)
_TRIGGERS = (
    "SELECT TRIGGER_NAME AS name, ACTION_TIMING AS timing, EVENT_MANIPULATION AS event,"
    " DEFINER AS definer, SQL_MODE AS sql_mode, CHARACTER_SET_CLIENT AS charset, COLLATION_CONNECTION AS collation"
    " FROM information_schema.TRIGGERS"
    " WHERE EVENT_OBJECT_SCHEMA = %s AND EVENT_OBJECT_TABLE = %s"
    " ORDER BY EVENT_MANIPULATION, ACTION_TIMING, ACTION_ORDER"
)
_CHILDREN = (
    "SELECT DISTINCT CONSTRAINT_SCHEMA AS `schema`, TABLE_NAME AS `table`"
    " FROM information_schema.REFERENTIAL_CONSTRAINTS"
    " WHERE UNIQUE_CONSTRAINT_SCHEMA = %s AND REFERENCED_TABLE_NAME = %s"
)
_STORED_NAME = (
    "SELECT IF(@@GLOBAL.lower_case_table_names, LOWER(CONVERT(%s USING utf8mb3) COLLATE utf8mb3_tolower_ci), NULL)"
    " AS name"
)


def stored_name(session: Session, named: TableName, *, within: float) -> TableName:
    """Return the name as the server stores it: in lower case with ``lower_case_table_names``."""
    return TableName(*(session.one(_STORED_NAME, (part,), within=within)["name"] or part for part in named))


def read(session: Session, named: TableName, *, within: float) -> Optional[Facts]:
    """Return the table's metadata; None if it does not exist or is a view."""
    status = session.one(_TABLE_STATUS, named, within=within)
    found = read_layout(session, named, within=within) if status else None
    if found is None:
        return None
    return Facts(
        parse(*named, _exact_text(session, named, within)),
        found,
        tuple(_trigger(session, named.schema, each, within) for each in session.query(_TRIGGERS, named, within=within)),
        children(session, named, within=within),
        str(status["engine"] or ""),
        int(status["size"]),
        int(status["estimate"]),
    )


def children(session: Session, named: TableName, *, within: float) -> tuple[TableName, ...]:
    """Return the other tables whose foreign keys reference this name, even if it was dropped."""
    rows = session.query(_CHILDREN, named, within=within)
    return tuple(each for each in (TableName(str(row["schema"]), str(row["table"])) for row in rows) if each != named)


def _exact_text(session: Session, named: TableName, within: float) -> str:
    return definitions.read_table(session, *named, within=within).statement.decode()


def _trigger(session: Session, schema: str, row: Mapping[str, Any], within: float) -> Trigger:
    """Read a trigger with SHOW CREATE TRIGGER. The body in information_schema loses escapes and some characters."""
    shown = session.one(f"SHOW CREATE TRIGGER {quote_table(TableName(schema, str(row['name'])))}", within=within)
    text = shown["SQL Original Statement"]
    known = {**row, "body": body_of(text.decode() if isinstance(text, bytes) else str(text))}
    return Trigger(**{field.name: str(known[field.name]) for field in dataclasses.fields(Trigger)})


def read_snapshot(session: Session, facts: Facts, mark: str, moment: str, *, within: float) -> TableSnapshot:
    """Return the definition that another host needs to recreate the table."""
    text = _exact_text(session, facts.named, within)
    return TableSnapshot(*facts.named, text, facts.triggers, facts.engine, facts.size, mark, moment)
