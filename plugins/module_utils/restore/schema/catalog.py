# SPDX-License-Identifier: BSD-2-Clause
"""Read a schema's options, table names, views, routines and events from a server."""

from __future__ import annotations

from typing import Any, Mapping, Optional, Sequence

from ...backup import definitions
from ...binlog.statement_names import TableName
from ...server.session import Session
from .snapshot import DISABLED, ENABLED, EVENT, INVALID, ROUTINES, UNKNOWN, VIEW, Grant, SchemaOptions, StoredObject

_OPTIONS = (
    "SELECT DEFAULT_COLLATION_NAME AS collation, DEFAULT_ENCRYPTION AS encrypted FROM information_schema.SCHEMATA"
    " WHERE SCHEMA_NAME = %s"
)
_TABLES = (
    "SELECT TABLE_NAME AS name, ENGINE AS engine FROM information_schema.TABLES"
    " WHERE TABLE_SCHEMA = %s AND TABLE_TYPE = 'BASE TABLE'"
)
_ROUTINE = (
    "SELECT DEFINER AS definer, ROUTINE_TYPE = 'FUNCTION' AND IS_DETERMINISTIC = 'NO'"
    " AND SQL_DATA_ACCESS IN ('CONTAINS SQL', 'MODIFIES SQL DATA') AS needs_trust"
    " FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = %s AND ROUTINE_NAME = %s AND ROUTINE_TYPE = '{}'"
)
_DETAILS = {
    **{kind: _ROUTINE.format(kind) for kind in ROUTINES},
    VIEW: "SELECT DEFINER AS definer FROM information_schema.VIEWS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s",
    EVENT: "SELECT DEFINER AS definer FROM information_schema.EVENTS WHERE EVENT_SCHEMA = %s AND EVENT_NAME = %s",
}
_GRANTS = (
    "SELECT User AS user, Host AS host, Proc_priv AS privileges FROM mysql.procs_priv"
    " WHERE Db = %s AND Routine_name = %s AND Routine_type = %s ORDER BY 1, 2"
)
_STATES = {"ENABLE": ENABLED, "DISABLE": DISABLED}


def options(session: Session, schema: str, *, within: float) -> Optional[SchemaOptions]:
    """Return the schema's defaults; None if it does not exist."""
    row = session.one(_OPTIONS, (schema,), within=within)
    return SchemaOptions(schema, str(row["collation"]), row["encrypted"] == "YES") if row else None


def engines(session: Session, schema: str, *, within: float) -> dict[TableName, str]:
    """Return the engine of each table of the schema."""
    rows = session.query(_TABLES, (schema,), within=within)
    return dict(sorted((TableName(schema, str(row["name"])), str(row["engine"] or "")) for row in rows))


def objects(session: Session, schemas: Sequence[str], *, within: float) -> list[StoredObject]:
    """Return the routines, views and events of these schemas, in an order in which they can be created."""
    listed = (each for each in definitions.list_objects(session, schemas, within=within) if each["kind"] in _DETAILS)
    return list(filter(None, (_read(session, each, within) for each in listed)))


def find(session: Session, wanted: StoredObject, *, within: float) -> Optional[StoredObject]:
    """Return the server's object of the same kind and name; None if there is none."""
    return _read(session, {"kind": wanted.kind, "schema": wanted.schema, "name": wanted.name}, within)


def _read(session: Session, listed: Mapping[str, Any], within: float) -> Optional[StoredObject]:
    kind, schema, name = (str(listed[each]) for each in ("kind", "schema", "name"))
    details = session.one(_DETAILS[kind], (schema, name), within=within)
    if not details:
        return None
    found = definitions.read_listed(session, listed, within=within)
    settings = {
        "character_set_client": found.charset,
        "collation_connection": found.collation,
        "sql_mode": found.sql_mode,
        "time_zone": found.time_zone,
    }
    grants = session.query(_GRANTS, (schema, name, kind), within=within) if kind in ROUTINES else []
    return StoredObject(
        kind,
        schema,
        name,
        found.statement.hex(),
        found.digest,
        settings,
        str(details["definer"]),
        found.database_collation,
        _STATES.get(found.status, UNKNOWN) if kind == EVENT else INVALID if found.broken else "",
        bool(details.get("needs_trust")),
        tuple(Grant(**each) for each in grants),
    )
