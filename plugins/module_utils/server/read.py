# SPDX-License-Identifier: BSD-2-Clause
"""Reading one server's state, with one batch of seven read-only statements.

The binlog name and filters need another statement: see ``read_log``.
"""

from __future__ import annotations

import time
from typing import Any, Mapping

from ..gtid import GtidSet
from ..mysql_errors import ER
from . import dialect, host_report, out_of_band_heartbeat, receiver_checkpoint, schema, settings, witness
from .deadline import Deadline
from .session import Row, Session, Statement, StatementFailed
from .state import Applier, Receiver, SemiSync, ServerState

ACTIVE_PLUGINS = "SELECT PLUGIN_NAME AS name FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE'"

_IDENTITY = (
    "server_uuid",
    "server_id",
    "version",
    "version_comment",
    "read_only",
    "super_read_only",
    "offline_mode",
)

_GTIDS = ("gtid_executed", "gtid_purged")

IN_QUORUM = (
    "SELECT COUNT(*) > 0 AND SUM(MEMBER_ID = @@GLOBAL.server_uuid AND MEMBER_STATE = 'ONLINE') > 0"
    " AND 2 * SUM(MEMBER_STATE IN ('ONLINE', 'RECOVERING')) > COUNT(*)"
    " FROM performance_schema.replication_group_members"
)
"""SQL that returns 1 if the server is ONLINE in a replication group and has quorum."""

_VARIABLES = (
    "SELECT LOWER(VARIABLE_NAME) AS name, VARIABLE_VALUE AS value FROM performance_schema.global_variables"
    " WHERE VARIABLE_NAME IN ({names}) OR VARIABLE_NAME LIKE 'rpl\\_semi\\_sync\\_%%'"
    " OR VARIABLE_NAME IN ('group_replication_group_name', 'group_replication_view_change_uuid')"
    " UNION ALL SELECT LOWER(VARIABLE_NAME), VARIABLE_VALUE FROM performance_schema.global_status"
    " WHERE VARIABLE_NAME LIKE 'Rpl\\_semi\\_sync\\_%%' OR VARIABLE_NAME IN ('Uptime', 'Innodb_redo_log_enabled')"
    " UNION ALL SELECT '@clock', UNIX_TIMESTAMP(NOW(6))"
    # global_variables truncates values at 1024 characters, which about 25 server UUIDs, or gaps, exceed.
    " UNION ALL SELECT 'gtid_executed', @@GLOBAL.gtid_executed"
    " UNION ALL SELECT 'gtid_purged', @@GLOBAL.gtid_purged"
    " UNION ALL SELECT CONCAT('@persisted.', LOWER(VARIABLE_NAME)), VARIABLE_VALUE"
    " FROM performance_schema.persisted_variables"
    f" UNION ALL SELECT CONCAT('{settings.FILTER}channel:', CHANNEL_NAME, '.', LOWER(FILTER_NAME)), FILTER_RULE"
    " FROM performance_schema.replication_applier_filters"
    f" UNION ALL SELECT CONCAT('{settings.FILTER}global.', LOWER(FILTER_NAME)), FILTER_RULE"
    " FROM performance_schema.replication_applier_global_filters"
    # SHOW REPLICA STATUS omits this channel.
    f" UNION ALL SELECT '@group', ({IN_QUORUM}) FROM performance_schema.replication_applier_configuration"
    " WHERE CHANNEL_NAME = 'group_replication_applier'"
)
_CONNECTION = """SELECT SERVICE_STATE AS state, RECEIVED_TRANSACTION_SET AS retrieved,
    COUNT_RECEIVED_HEARTBEATS AS heartbeats, UNIX_TIMESTAMP(LAST_HEARTBEAT_TIMESTAMP) AS last_heartbeat_at,
    UNIX_TIMESTAMP(LAST_QUEUED_TRANSACTION_END_QUEUE_TIMESTAMP) AS last_queued_at,
    UNIX_TIMESTAMP(LAST_QUEUED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP) AS last_queued_committed_at,
    c.HEARTBEAT_INTERVAL AS heartbeat_period
    FROM performance_schema.replication_connection_status s
    JOIN performance_schema.replication_connection_configuration c USING (CHANNEL_NAME)
    WHERE CHANNEL_NAME = ''"""
KEEPER_VARIABLES = out_of_band_heartbeat.select_variables(
    out_of_band_heartbeat.VARIABLE, receiver_checkpoint.VARIABLE, host_report.VARIABLE
)
ADMIN_PORT_USERS = "SELECT USER AS user FROM mysql.global_grants WHERE PRIV = 'SERVICE_CONNECTION_ADMIN'"


def read_state(session: Session, *, within: float) -> ServerState:
    """Read everything that the planners need to know about one server.

    :param within: timeout in seconds for all statements together.
    :raises StatementFailed: see ``Session.query``.
    """
    if witness.is_witness(session):
        return witness.read_state(session, within=within)
    started = time.monotonic()
    rows, channels, connections, terms, beats, published, admitted = _read_all(session, Deadline(within))
    values = {str(row["name"]): str(row["value"]) for row in rows}
    session.dialect = dialect.probe(session.version, values)
    status = next((row for row in channels if row.get("Channel_Name", "") == ""), None)
    term = schema.term_from_row(terms[0]) if terms else None
    own = term.entry(values["server_uuid"].lower()) if term else None
    if own and own.sidecar_port:
        values[settings.HAS_SIDECAR] = "1"
    texts = [str(row["word"]) for row in published]
    state = ServerState(
        name=session.name,
        server_uuid=values["server_uuid"].lower(),
        server_id=int(values["server_id"]),
        version=values["version"],
        version_comment=values["version_comment"],
        executed=GtidSet.parse(values["gtid_executed"]),
        purged=GtidSet.parse(values["gtid_purged"]),
        read_only=_on(values["read_only"]),
        super_read_only=_on(values["super_read_only"]) and _on(values["read_only"]),
        offline_mode=_on(values["offline_mode"]),
        uptime=int(values.get("uptime", 0)),
        clock=float(values["@clock"]),
        receiver=_receiver(status, connections[0] if connections else {}) if status else None,
        applier=_applier(status) if status else None,
        channels=tuple(str(row.get("Channel_Name", "")) for row in channels),
        semi_sync=_semi_sync(values, session.dialect),
        term=term,
        heartbeats=tuple(schema.heartbeat_from_row(row) for row in beats),
        # Only replicas receive out-of-band heartbeats.
        out_of_band_heartbeats=out_of_band_heartbeat.parse_all(texts if status else ()),
        settings={name: value for name, value in values.items() if name not in (*_IDENTITY, *_GTIDS)},
        asked_at=started,
        answered_at=time.monotonic(),
        host_report=host_report.find(texts),
        admin_port_users=frozenset(str(row["user"]) for row in admitted),
    )
    return receiver_checkpoint.with_published(state, texts)


def read_log(session: Session, *, within: float) -> tuple[str, Mapping[str, str]]:
    """Return the name of the current binlog and the binlog filters, keyed as described at ``settings.FILTER``.

    Filters change only with a restart, which ends the connection, so one call per connection is enough.

    :raises StatementFailed: also on a timeout while a binlog rotation waits for a commit, which blocks this statement.
    """
    names = session.dialect or dialect.probe(session.version, {})
    row = session.one(names.binary_log_status, within=within)
    rules = ("Binlog_Do_DB", "Binlog_Ignore_DB")
    filters = {f"{settings.FILTER}binlog.{rule.lower()}": str(row[rule]) for rule in rules if row.get(rule)}
    return str(row.get("File") or ""), filters


def _read_all(session: Session, deadline: Deadline) -> list[list[Row]]:
    """Return the rows of the statements. A missing schema, or no right to read the grants, is not an error."""
    names = _IDENTITY + settings.NAMES
    statements: list[Statement] = [
        (_VARIABLES.format(names=", ".join(["%s"] * len(names))), names),
        ("SHOW REPLICA STATUS", ()),
        (_CONNECTION, ()),
        (schema.SELECT_TERM, ()),
        (schema.SELECT_HEARTBEATS, ()),
        (KEEPER_VARIABLES, ()),
        (ADMIN_PORT_USERS, ()),
    ]
    try:
        return session.batch(statements, within=deadline.left)
    except StatementFailed as error:
        if len(error.completed) in (3, 4) and error.errno in ER.TABLE_MISSING:
            return [*error.completed[:3], [], [], [], _read_admin_port_users(session, deadline)]
        if len(error.completed) >= 5 and error.errno in out_of_band_heartbeat.REFUSED:
            return [*error.completed, [], []][: len(statements)]
        raise


def _read_admin_port_users(session: Session, deadline: Deadline) -> list[Row]:
    try:
        return session.query(ADMIN_PORT_USERS, within=deadline.left)
    except StatementFailed as error:
        if error.errno in out_of_band_heartbeat.REFUSED:
            return []
        raise


def _on(value: str) -> bool:
    return value.upper() in ("ON", "1", "YES")


def _receiver(status: Row, connection: Mapping[str, Any]) -> Receiver:
    running = str(status["Replica_IO_Running"])
    state = {"Yes": "ON", "Connecting": "CONNECTING"}.get(running, "OFF")
    return Receiver(
        state=state,
        source_host=str(status["Source_Host"]),
        source_port=int(status["Source_Port"]),
        source_uuid=str(status["Source_UUID"]).lower(),
        user=str(status["Source_User"]),
        retrieved=GtidSet.parse(str(connection.get("retrieved") or status["Retrieved_Gtid_Set"] or "")),
        auto_position=bool(int(status["Auto_Position"])),
        ssl=str(status["Source_SSL_Allowed"]) == "Yes",
        ssl_verify=str(status["Source_SSL_Verify_Server_Cert"]) == "Yes",
        connect_retry=int(status["Connect_Retry"]),
        retry_count=int(status["Source_Retry_Count"]),
        heartbeat_period=float(connection.get("heartbeat_period") or 0.0),
        heartbeats=int(connection.get("heartbeats") or 0),
        last_heartbeat_at=float(connection.get("last_heartbeat_at") or 0.0),
        last_queued_at=float(connection.get("last_queued_at") or 0.0),
        last_queued_committed_at=float(connection.get("last_queued_committed_at") or 0.0),
        error_number=int(status["Last_IO_Errno"]),
        error=str(status["Last_IO_Error"]),
        no_space=status.get("Replica_IO_State") == "Waiting for disk space",
        source_log=str(status["Source_Log_File"]),
    )


def _applier(status: Row) -> Applier:
    filters = (
        "Replicate_Do_DB",
        "Replicate_Ignore_DB",
        "Replicate_Do_Table",
        "Replicate_Ignore_Table",
        "Replicate_Wild_Do_Table",
        "Replicate_Wild_Ignore_Table",
        "Replicate_Rewrite_DB",
    )
    return Applier(
        state="ON" if str(status["Replica_SQL_Running"]) == "Yes" else "OFF",
        delay=int(status["SQL_Delay"]),
        error_number=int(status["Last_SQL_Errno"]),
        error=str(status["Last_SQL_Error"]),
        filtered=any(str(status.get(name) or "") for name in filters),
    )


def _semi_sync(values: Mapping[str, str], names: dialect.Dialect) -> SemiSync:
    def value(name: str, default: str = "0") -> str:
        return values.get(names.semi_sync_variable(f"rpl_semi_sync_{name}"), default)

    return SemiSync(
        source_installed=names.semi_sync_variable("rpl_semi_sync_source_enabled") in values,
        source_enabled=_on(value("source_enabled", "OFF")),
        source_active=_on(value("source_status", "OFF")),
        clients=int(value("source_clients")),
        wait_count=int(value("source_wait_for_replica_count")),
        timeout_ms=int(value("source_timeout")),
        wait_point=value("source_wait_point", ""),
        wait_no_replica=_on(value("source_wait_no_replica", "OFF")),
        no_tx=int(value("source_no_tx")),
        yes_tx=int(value("source_yes_tx")),
        wait_sessions=int(value("source_wait_sessions")),
        replica_installed=names.semi_sync_variable("rpl_semi_sync_replica_enabled") in values,
        replica_enabled=_on(value("replica_enabled", "OFF")),
        replica_active=_on(value("replica_status", "OFF")),
    )
