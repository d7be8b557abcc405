# SPDX-License-Identifier: GPL-3.0-or-later
"""The SQL statements that the product's executors send, and what MySQL does for each.

A statement is recognized by a pattern. An unknown one fails the history: add it here.
"""

from __future__ import annotations

import dataclasses
import functools
import json
import re
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import semi_sync
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.acknowledgers import FOREIGN
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF, ON, Rejoin, TermRow

from .mysqld import Channel, Transaction, gtid_set
from .safety import Violation

if TYPE_CHECKING:
    from .connection import Connection

Values = Sequence[Any]
Rows = list[dict[str, Any]]
Handler = Callable[["Connection", str, Values], Any]

_HANDLERS: list[tuple[re.Pattern[str], Handler, bool]] = []
_TERM_COLUMNS = (*re.findall(r"\w+", schema.INSERT_TERM.split("(")[1].split(")")[0]), "written_at")


def _statement(pattern: str, *, changes: bool = False) -> Callable[[Handler], Handler]:
    def register(handler: Handler) -> Handler:
        _HANDLERS.append((re.compile(pattern, re.DOTALL), handler, changes))
        return handler

    return register


@functools.cache
def _find(sql: str) -> tuple[Handler, bool]:
    for pattern, handler, changes in _HANDLERS:
        if pattern.search(sql):
            return handler, changes
    raise NotImplementedError(f"{__file__} does not know the statement: {sql}")


def run(session: Connection, sql: str, values: Values) -> Rows:
    """Execute a statement. After a change, applications commit, and a fault may strike."""
    handler, changes = _find(sql)
    if session.server.is_witness and handler not in _OF_A_WITNESS:
        raise _error(session, 1235, "this is a witness, not a database server")
    if not changes:
        return handler(session, sql, values) or []
    world = session.world
    text = f"{' '.join(sql.split()[:5])} {values[0] if values else ''}"
    world.note(session.process.name, f"{session.server.name}: {text}", detail=True)
    rows = handler(session, sql, values)
    world.write()
    world.replicate()
    world.after_change()
    return rows or []


def _error(session: Connection, errno: int, message: str) -> StatementFailed:
    return StatementFailed("statement_failed", f"{session.name}: {message} ({errno})", errno=errno)


# --- advisory locks ---------------------------------------------------------------------------------------------------
@_statement(r"^SET @`lossless_ha\.catch_up|^FLUSH BINARY LOGS")
def _affects_only_speed(session: Connection, sql: str, values: Values) -> Rows:
    return []


@_statement(r"^SELECT GET_LOCK")
def _get_lock(session: Connection, sql: str, values: Values) -> Rows:
    world, server = session.world, session.server
    got = session.wait_for(lambda: world.lock_holder(server) in (None, session), values[1])
    if got:
        world.locks[server.name], session.heard_at = session, world.scheduler.now
    return [{"got": int(got)}]


@_statement(r"^SELECT IS_USED_LOCK")
def _owns_lock(session: Connection, sql: str, values: Values) -> Rows:
    return [{"mine": session.world.lock_holder(session.server) is session}]


@_statement(r"p\.ID = IS_USED_LOCK")
def _lock_holder(session: Connection, sql: str, values: Values) -> Rows:
    holder = session.world.lock_holder(session.server)
    return (
        [{"program": holder.process.name, "user": "admin", "host": holder.process.host, "thread": 1}] if holder else []
    )


@_statement(r"^WITH RECURSIVE administrator")
def _accounts(session: Connection, sql: str, values: Values) -> Rows:
    return [{"user": "admin", "administrator": 1}]


@_statement(r"^SELECT NOT IS_FREE_LOCK")
def _lock_is_held(session: Connection, sql: str, values: Values) -> Rows:
    return [{"held": session.world.lock_holder(session.server) is not None}]


@_statement(r"^SELECT 1$")
def _ping(session: Connection, sql: str, values: Values) -> Rows:
    return [{"1": 1}]


@_statement(r"^DO RELEASE_LOCK")
def _release_lock(session: Connection, sql: str, values: Values) -> None:
    if session.world.lock_holder(session.server) is session:
        del session.world.locks[session.server.name]


@_statement(r"^SET SESSION (lock_)?wait_timeout")
def _set_timeout(session: Connection, sql: str, values: Values) -> None:
    """Accept it: the simulated server's timeouts are fixed."""


# --- replication ------------------------------------------------------------------------------------------------------
@_statement(r"^(START|STOP) REPLICA", changes=True)
def _start_or_stop(session: Connection, sql: str, values: Values) -> None:
    server, channel, start = session.server, session.server.channel, sql.startswith("START")
    if channel is None:
        if start:
            raise _error(session, 1200, "The server is not configured as replica")
        return
    if "SQL_THREAD" not in sql:
        if not start:
            session.wait_for(lambda: not (server.disk_full and channel.receiver == ON))
            channel.receiver, channel.dump = OFF, None
            _note_earlier_repointing(session)
        elif channel.receiver == OFF:
            channel.receiver, channel.receiver_error, channel.retry_at = CONNECTING, (0, ""), 0.0
            channel.semi_sync = server.replica_enabled
    if "IO_THREAD" not in sql:
        channel.applier = ON if start else OFF
        channel.applier_error = (0, "") if start else channel.applier_error


def _note_earlier_repointing(session: Connection) -> None:
    """A run that stops a receiver sees its source and its semi-sync clients, and so where others have pointed them."""
    server, host = session.server, session.process.host
    for each in (server, *(dump.replica for dump in server.dumps.values() if dump.semi_sync)):
        if each.channel and each.channel.pointed[0] not in ("", host, each.name):
            session.world.repointing_seen[host, each.channel.source] = session.world.scheduler.now


@_statement(r"^CHANGE REPLICATION SOURCE", changes=True)
def _change_source(session: Connection, sql: str, values: Values) -> None:
    given = iter(values)
    options = {name: next(given) if text == "%s" else int(text) for name, text in re.findall(r"(\w+) = (%s|\d+)", sql)}
    channel = session.server.channel = session.server.channel or Channel()
    receiver_options = set(options) - {"SOURCE_DELAY"}
    if "SOURCE_AUTO_POSITION" in options and not channel.receiver == channel.applier == OFF:
        raise _error(session, 3081, "This operation cannot be performed with running replication threads")
    if receiver_options and channel.receiver != OFF:
        raise _error(session, 3021, "This operation cannot be performed with a running replica io thread")
    if "SOURCE_DELAY" in options and channel.applier != OFF:
        raise _error(session, 3085, "This operation cannot be performed with a running replica sql thread")
    if channel.receiver == channel.applier == OFF:
        _delete_relay_logs(session, channel)
    if any(options[key] != channel.options.get(key) for key in ("SOURCE_HOST", "SOURCE_PORT") if key in options):
        channel.source_uuid = ""
    if "SOURCE_HOST" in options:
        channel.pointed = session.process.host, session.world.scheduler.now
    channel.options.update(options)


@_statement(r"^RESET REPLICA ALL", changes=True)
def _reset_replica(session: Connection, sql: str, values: Values) -> None:
    channel = session.server.channel
    if channel is not None:
        if channel.receiver != OFF or channel.applier != OFF:
            raise _error(session, 3081, "This operation cannot be performed with running replication threads")
        _delete_relay_logs(session, channel)
    session.server.channel = None


def _delete_relay_logs(session: Connection, channel: Channel) -> None:
    session.world.safety.discard(session.server, channel.relay, "deleting the relay logs")
    channel.delete_relay_logs()


@_statement(r"AS retrieved")
def _threads(session: Connection, sql: str, values: Values) -> Rows:
    channel = session.server.channel
    if channel is None:
        return []
    row = {
        "host": channel.source,
        "auto_position": channel.options.get("SOURCE_AUTO_POSITION"),
        "receiver": channel.receiver,
        "applier": channel.applier,
        "source_uuid": channel.source_uuid,
        "retrieved": str(channel.retrieved_gtids),
    }
    row["receiver_error"], row["receiver_message"] = channel.receiver_error
    row["applier_error"], row["applier_message"] = channel.applier_error
    return [row]


def _text(highest: dict[str, int]) -> str:
    return ",".join(f"{origin}:1-{number}" for origin, number in highest.items())


@_statement(r"WAIT_FOR_EXECUTED_GTID_SET")
def _wait_executed(session: Connection, sql: str, values: Values) -> Rows:
    wanted = GtidSet.parse(values[0])
    return [{"late": int(not session.wait_for(lambda: wanted <= gtid_set(session.server.data.executed), values[1]))}]


@_statement(r"PROCESSLIST_COMMAND LIKE 'Binlog Dump")
def _dump_threads(session: Connection, sql: str, values: Values) -> Rows:
    return [{"id": dump.number, "user": dump.user} for dump in session.server.dumps.values()]


@_statement(r"^KILL (QUERY |CONNECTION )?\d+$", changes=True)
def _kill(session: Connection, sql: str, values: Values) -> None:
    server = session.server
    server.dumps = {name: dump for name, dump in server.dumps.items() if dump.number != int(sql.split()[-1])}


@_statement(r"^WITNESS STATUS")
def _witness_status(session: Connection, sql: str, values: Values) -> Rows:
    return [{"status": json.dumps(session.server.report(session.world))}]


@_statement(r"^WITNESS", changes=True)
def _witness_command(session: Connection, sql: str, values: Values) -> Rows:
    session.server.execute(session.world, sql.split()[1], json.loads(values[0]))
    return _witness_status(session, sql, values)


_OF_A_WITNESS = (_get_lock, _owns_lock, _lock_holder, _release_lock, _set_timeout, _witness_status, _witness_command)


# --- variables --------------------------------------------------------------------------------------------------------
@_statement(r"^SET GLOBAL sync_relay_log = IF", changes=True)
def _defer_or_restore_sync(session: Connection, sql: str, values: Values) -> None:
    server = session.server
    old, unless_acknowledging, new, rest = re.search(r"= (\d+)( AND NOT \S+)?, (\d+), .*?\)\)(.*)", sql).groups()
    if server.sync_relay_log == int(old) and not (unless_acknowledging and server.replica_enabled):
        server.sync_relay_log = int(new)
    _set_global(session, rest, values)


@_statement(r"^SET GLOBAL", changes=True)
def _set_global(session: Connection, sql: str, values: Values) -> None:
    given = iter(values)
    for name, text in re.findall(r"GLOBAL (\w+) = (%s|\w+)", sql):
        _assign(session, name, next(given) if text == "%s" else {"ON": True, "OFF": False}[text])


def _assign(session: Connection, name: str, value: Any) -> None:
    server = session.server
    if name in ("read_only", "super_read_only"):
        if value and not getattr(server, name) and not session.wait_for(lambda: not server.data.waiting, 1.0):
            raise _error(session, 1205, "Lock wait timeout exceeded")
        setattr(server, name, value)
        if value == (name == "super_read_only"):
            server.read_only = server.super_read_only = value
    elif name == "offline_mode":
        server.offline = value
        if value:
            server.end_sessions()
            server.dumps.clear()
    elif name == "rpl_semi_sync_source_enabled":
        server.no_tx += 0 if value else len(server.data.waiting)
        server.source_enabled = bool(value)
    elif name == "rpl_semi_sync_source_wait_for_replica_count":
        server.wait_count = value
    elif name == "rpl_semi_sync_replica_enabled":
        if value and server.sync_relay_log == semi_sync.DEFERRED_SYNC:
            raise Violation("unsynced", f"{server.name} acknowledges without syncing its relay log")
        server.replica_enabled = value
    elif name == "sync_relay_log":
        server.sync_relay_log = value
    elif not re.fullmatch(r"rpl_semi_sync_source_(timeout|wait_no_replica|wait_point)", name):
        raise NotImplementedError(f"{__file__} does not know the variable {name}")


@_statement(r"AS waiting")
def _waiting(session: Connection, sql: str, values: Values) -> Rows:
    server = session.server
    return [{"read_only": server.super_read_only, "waiting": server.wait_sessions, "follows": bool(server.channel)}]


@_statement(r"^SELECT VARIABLE_VALUE AS value")
def _status(session: Connection, sql: str, values: Values) -> Rows:
    server = session.server
    status = {
        "rpl_semi_sync_source_status": ON if server.source_enabled else OFF,
        "rpl_semi_sync_replica_status": ON if server.replica_active else OFF,
        "rpl_semi_sync_source_clients": server.clients,
        "rpl_semi_sync_source_no_tx": server.no_tx,
    }
    return [{"value": status[values[0]]}]


@_statement(r"^SELECT @@GLOBAL\.")
def _variables(session: Connection, sql: str, values: Values) -> Rows:
    server = session.server
    executed = _text(server.data.executed)
    row = {"server_uuid": server.uuid, "executed": executed, "gtids": executed, "path": "mysqld.pid"}
    flags = {"read_only": server.read_only, "super_read_only": server.super_read_only}
    return [{**row, **flags, "armed": server.source_enabled, "k": server.wait_count}]


@_statement(r"FROM performance_schema\.clone_status")
def _clone_status(session: Connection, sql: str, values: Values) -> Rows:
    return [{"ended": session.server.cloned_at}]


# --- tables -----------------------------------------------------------------------------------------------------------
@_statement(r"AS tables FROM information_schema")
def _has_schema(session: Connection, sql: str, values: Values) -> Rows:
    return [{"tables": int(bool(session.server.data.log))}]


@_statement(r"^SELECT revision.* FROM lossless_ha\.term")
def _select_terms(session: Connection, sql: str, values: Values) -> Rows:
    rows = session.server.data.terms
    if "WHERE primary_uuid" in sql:
        rows = [row for row in rows if row.primary_uuid == values[0]]
    elif "WHERE term >" in sql:
        rows = [row for row in rows if row.term > values[0] and row.proof != values[1]]
    elif "JSON_CONTAINS_PATH" in sql:
        rows = [row for row in rows if row.inherited]
    rows = rows[::-1] if "DESC" in sql else rows
    return [_term_columns(row) for row in (rows[:1] if "LIMIT 1" in sql else rows)]


def _term_columns(row: TermRow) -> dict[str, Any]:
    return {**{name: getattr(row, name) for name in _TERM_COLUMNS}, "members": schema.members_as_json(row)}


@_statement(r"^SELECT server_uuid, state FROM lossless_ha\.rejoin")
def _select_rejoins(session: Connection, sql: str, values: Values) -> Rows:
    return [{"server_uuid": uuid, "state": state} for uuid, state in session.server.data.rejoin_states.items()]


@_statement(r"^SELECT Host AS host FROM mysql\.user")
def _select_account(session: Connection, sql: str, values: Values) -> Rows:
    return [{"host": "%"}] if values[0] in session.world.accounts else []


@_statement(r"^(START TRANSACTION|ROLLBACK)$")
def _begin_or_roll_back(session: Connection, sql: str, values: Values) -> None:
    session.transaction = None if sql == "ROLLBACK" else Transaction()


@_statement(r"^INSERT INTO lossless_ha\.term")
def _insert_term(session: Connection, sql: str, values: Values) -> None:
    data = session.server.data
    _require_writable(session)
    row = schema.term_from_row(dict(zip(_TERM_COLUMNS, (*values, session.world.scheduler.wall()), strict=True)))
    session.wait_for(lambda: not any(each.term for each in data.waiting))
    if any(other.revision == row.revision for other in data.terms):
        raise _error(session, 1062, "Duplicate entry for key 'term.PRIMARY'")
    session.transaction.term = row


@_statement(r"^INSERT (?:IGNORE )?INTO lossless_ha\.heartbeat", changes=True)
def _insert_heartbeat(session: Connection, sql: str, values: Values) -> None:
    _require_writable(session)
    # A commit that waits for its acknowledgement still has its row locks.
    session.wait_for(lambda: not any(each.heartbeat for each in session.server.data.waiting))
    row = session.world.heartbeat_row(session.server, values[0])
    last = session.server.data.heartbeats.get(row.server_uuid)
    if last and last.term == row.term and last.clients >= FOREIGN:
        row = dataclasses.replace(row, clients=last.clients)
    if session.transaction is None:
        _commit(session, Transaction(heartbeat=row))
    else:
        session.transaction.heartbeat = row


@_statement(r"^COMMIT$", changes=True)
def _commit_open_transaction(session: Connection, sql: str, values: Values) -> None:
    transaction, session.transaction = session.transaction, None
    row = transaction.term
    replicas = ", ".join(member.name for member in row.acknowledgers)
    written = session.process.host, session.world.scheduler.now
    session.world.first_records.setdefault((row.term, row.primary_uuid), written)
    session.world.note(session.server.name, f"writes record {row.term}.{row.revision}: k={row.k} of {replicas}")
    _commit(session, transaction)


@_statement(r"^INSERT INTO lossless_ha\.rejoin", changes=True)
def _insert_rejoin(session: Connection, sql: str, values: Values) -> None:
    _commit(session, Transaction(rejoins=(Rejoin(*values),)))


@_statement(r"^UPDATE lossless_ha\.rejoin", changes=True)
def _update_rejoins(session: Connection, sql: str, values: Values) -> None:
    rows = [row for row in session.server.data.rejoins.values() if row.server_uuid == values[2]]
    _commit(session, Transaction(rejoins=tuple(dataclasses.replace(row, state=values[0]) for row in rows)))


@_statement(r"^ALTER USER .* ACCOUNT (UN)?LOCK$", changes=True)
def _alter_user(session: Connection, sql: str, values: Values) -> None:
    _commit(session, Transaction(account=(values[0], not sql.endswith("UNLOCK"))))


def _require_writable(session: Connection) -> None:
    if session.server.super_read_only:
        raise _error(session, 1290, "The MySQL server is running with the --super-read-only option")


def _commit(session: Connection, transaction: Transaction) -> None:
    _require_writable(session)
    session.wait_for(lambda: not session.server.disk_full)
    _require_writable(session)
    session.world.log(session.server, transaction)
    session.world.after_change()
    session.world.replicate()
    session.wait_for(lambda: transaction not in session.server.data.waiting)
