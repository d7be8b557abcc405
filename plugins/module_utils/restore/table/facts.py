# SPDX-License-Identifier: BSD-2-Clause
"""Read the metadata of one table from a server."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional

from ...binlog.statement_names import TableName
from ...consistency.tables import layout
from ...server.session import Session
from .definition import (
    COLUMN,
    Facts,
    Part,
    TableSnapshot,
    Trigger,
    body_of,
    garbled_labels,
    identifier,
    parse,
    quote_table,
    with_labels,
)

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
_LABELS = "lossless_labels"


def read(session: Session, named: TableName, *, within: float) -> Optional[Facts]:
    """Return the table's metadata; None if it does not exist or is a view."""
    status = session.one(_TABLE_STATUS, named, within=within)
    found = layout(session, named, within=within) if status else None
    if found is None:
        return None
    children = [
        TableName(str(each["schema"]), str(each["table"])) for each in session.query(_CHILDREN, named, within=within)
    ]
    return Facts(
        parse(named.schema, named.table, _show_create(session, named, within)),
        found,
        tuple(_trigger(session, named.schema, each, within) for each in session.query(_TRIGGERS, named, within=within)),
        tuple(each for each in children if each != named),
        str(status["engine"] or ""),
        int(status["size"]),
        int(status["estimate"]),
    )


def _show_create(session: Session, named: TableName, within: float) -> str:
    return str(session.one(f"SHOW CREATE TABLE {quote_table(named)}", within=within)["Create Table"])


def _trigger(session: Session, schema: str, row: Mapping[str, Any], within: float) -> Trigger:
    """Read a trigger with SHOW CREATE TRIGGER. The body in information_schema loses escapes and some characters."""
    shown = session.one(f"SHOW CREATE TRIGGER {quote_table(TableName(schema, str(row['name'])))}", within=within)
    text = shown["SQL Original Statement"]
    known = {**row, "body": body_of(text.decode() if isinstance(text, bytes) else str(text))}
    return Trigger(**{field.name: str(known[field.name]) for field in dataclasses.fields(Trigger)})


def read_snapshot(session: Session, facts: Facts, mark: str, moment: str, *, within: float) -> TableSnapshot:
    """Return the definition that another host needs to recreate the table."""
    text = _show_create(session, facts.named, within)
    for part in facts.definition.parts:
        if part.kind == COLUMN and garbled_labels(part):
            text = text.replace(part.text, with_labels(part, _labels(session, facts, part, within)), 1)
    return TableSnapshot(*facts.named, text, facts.triggers, facts.engine, facts.size, mark, moment)


def _labels(session: Session, facts: Facts, column: Part, within: float) -> dict[int, str]:
    """Return the ENUM or SET values that SHOW CREATE TABLE garbles, by storing them in a column of the same type."""
    temporary, is_set = (
        quote_table(TableName(facts.named.schema, _LABELS)),
        facts.layout.column(column.name).data_type == "set",
    )
    like = f"SELECT {identifier(column.name)} AS label FROM {quote_table(facts.named)} LIMIT 0"
    session.execute(f"CREATE TEMPORARY TABLE {temporary} {like}", within=within)
    positions = {1 << each if is_set else each + 1: each for each in garbled_labels(column)}
    session.execute(f"INSERT INTO {temporary} VALUES {', '.join(f'({number})' for number in positions)}", within=within)
    rows = session.query(
        f"SELECT CAST(label AS UNSIGNED) AS number, CONVERT(label USING utf8mb4) AS label FROM {temporary}",
        within=within,
    )
    session.execute(f"DROP TEMPORARY TABLE {temporary}", within=within)
    return {positions[int(row["number"])]: str(row["label"]) for row in rows if row["label"] is not None}
