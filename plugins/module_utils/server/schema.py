# SPDX-License-Identifier: BSD-2-Clause
"""The collection's schema ``lossless_ha``: its tables, and functions to read and write their rows.

``term`` holds the membership records and is append-only: the row with the highest revision is current, and the others
are history. ``heartbeat`` has one row for each server that has ever been primary. ``rejoin`` has one row for each
rejoin of an old primary in a term: its unacknowledged transactions, where they are archived, and whether the server was
compared with the primary afterwards.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Any, Mapping, Optional, Sequence

from ..mysql_errors import ER
from .acknowledgers import FOREIGN
from .dump_threads import COUNT_REPEATED
from .session import Row, Session, Statement, StatementFailed, get_dialect
from .state import GIVEN_UP, VERIFIED, WITHDRAWN, Heartbeat, Member, Rejoin, TermRow

SCHEMA = "lossless_ha"
UNAPPLIABLE_TABLE = f"{SCHEMA}.unappliable_transaction"
"""Written by the group service (``group/unappliable.py``), and read by the binlog archiver."""

CREATE = (
    f"CREATE DATABASE IF NOT EXISTS {SCHEMA} CHARACTER SET utf8mb4",
    f"""CREATE TABLE IF NOT EXISTS {SCHEMA}.term (
        revision BIGINT UNSIGNED NOT NULL PRIMARY KEY,
        term BIGINT UNSIGNED NOT NULL,
        primary_uuid CHAR(36) CHARACTER SET ascii NOT NULL,
        members JSON NOT NULL,
        k INT UNSIGNED NOT NULL,
        wait_point VARCHAR(16) CHARACTER SET ascii NOT NULL,
        acknowledgement VARCHAR(16) CHARACTER SET ascii NOT NULL,
        no_tx_base BIGINT UNSIGNED NOT NULL,
        proof VARCHAR(16) CHARACTER SET ascii NOT NULL,
        run_id VARCHAR(64) CHARACTER SET ascii NOT NULL,
        reason VARCHAR(255) NOT NULL,
        written_at TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)
    ) ENGINE=InnoDB""",
    f"""CREATE TABLE IF NOT EXISTS {SCHEMA}.heartbeat (
        server_uuid CHAR(36) CHARACTER SET ascii NOT NULL PRIMARY KEY,
        term BIGINT UNSIGNED NOT NULL,
        sequence BIGINT UNSIGNED NOT NULL,
        written_at TIMESTAMP(6) NOT NULL,
        source_active BOOLEAN NOT NULL,
        no_tx BIGINT UNSIGNED NOT NULL,
        wait_count INT UNSIGNED NOT NULL,
        wait_point VARCHAR(16) CHARACTER SET ascii NOT NULL,
        timeout_ms BIGINT UNSIGNED NOT NULL,
        clients INT UNSIGNED NOT NULL,
        wait_no_replica BOOLEAN NOT NULL,
        purged LONGTEXT CHARACTER SET ascii
    ) ENGINE=InnoDB""",
    f"""CREATE TABLE IF NOT EXISTS {SCHEMA}.rejoin (
        server_uuid CHAR(36) CHARACTER SET ascii NOT NULL,
        term BIGINT UNSIGNED NOT NULL,
        state VARCHAR(16) CHARACTER SET ascii NOT NULL,
        gtids LONGTEXT NOT NULL,
        archive VARCHAR(1024) NOT NULL,
        detail VARCHAR(1024) NOT NULL,
        written_at TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6) ON UPDATE CURRENT_TIMESTAMP(6),
        PRIMARY KEY (server_uuid, term)
    ) ENGINE=InnoDB""",
    f"""CREATE TABLE IF NOT EXISTS {SCHEMA}.skipped_transaction (
        gtid VARCHAR(100) CHARACTER SET ascii NOT NULL,
        is_announcement BOOLEAN NOT NULL,
        operator VARCHAR(255) NOT NULL,
        committed_at DOUBLE NOT NULL,
        archive VARCHAR(1024) NOT NULL,
        members JSON,
        PRIMARY KEY (gtid, is_announcement)
    ) ENGINE=InnoDB""",
)

_ADD_PURGED = f"ALTER TABLE {SCHEMA}.heartbeat ADD COLUMN purged LONGTEXT CHARACTER SET ascii, ALGORITHM = COPY"
"""Some versions of XtraBackup refuse a table with an instantly added column."""
_LACKS_PURGED = f"""SELECT MAX(COLUMN_NAME = 'purged') = 0 AS lacks FROM information_schema.COLUMNS
    WHERE TABLE_SCHEMA = '{SCHEMA}' AND TABLE_NAME = 'heartbeat'"""
IS_OUTDATED = f"""SELECT ({_LACKS_PURGED}) OR (({_LACKS_PURGED}) IS NOT NULL AND COUNT(*) = 0)
    FROM information_schema.TABLES WHERE TABLE_SCHEMA = '{SCHEMA}' AND TABLE_NAME = 'skipped_transaction'"""
"""Select whether the schema is of an earlier release."""

TABLES = ("term", "heartbeat", "rejoin")

SELECT_TERM = f"""SELECT revision, term, primary_uuid, members, k, wait_point, acknowledgement, no_tx_base, proof,
    run_id, reason, UNIX_TIMESTAMP(written_at) AS written_at
    FROM {SCHEMA}.term ORDER BY revision DESC LIMIT 1"""

SELECT_OWN_TERM = f"""SELECT term FROM (SELECT term, primary_uuid FROM {SCHEMA}.term ORDER BY revision DESC LIMIT 1)
    AS in_force WHERE primary_uuid = @@GLOBAL.server_uuid"""
"""Select the current term; returns a row only on that term's primary."""

SELECT_HEARTBEATS = f"SELECT UNIX_TIMESTAMP(written_at) AS written_at, h.* FROM {SCHEMA}.heartbeat AS h"
"""Works with and without the column ``purged``. Of two columns with one name, the first keeps it in the result."""

SEMI_SYNC_NOW = """SELECT @@GLOBAL.server_uuid, %s, 1, NOW(6),
        MAX(IF(VARIABLE_NAME = 'Rpl_semi_sync_source_status', VARIABLE_VALUE = 'ON', 0)),
        MAX(IF(VARIABLE_NAME = 'Rpl_semi_sync_source_no_tx', CAST(VARIABLE_VALUE AS UNSIGNED), 0)),
        @@GLOBAL.rpl_semi_sync_source_wait_for_replica_count, @@GLOBAL.rpl_semi_sync_source_wait_point,
        @@GLOBAL.rpl_semi_sync_source_timeout,
        MAX(IF(VARIABLE_NAME = 'Rpl_semi_sync_source_clients', CAST(VARIABLE_VALUE AS UNSIGNED), 0)),
        @@GLOBAL.rpl_semi_sync_source_wait_no_replica
    FROM performance_schema.global_status
    WHERE VARIABLE_NAME IN
        ('Rpl_semi_sync_source_status', 'Rpl_semi_sync_source_no_tx', 'Rpl_semi_sync_source_clients')"""
"""Select the columns of ``heartbeat``, in order, as this server would write them now. Its parameter is the term."""


def adapt_to_dialect(session: Session, statement: str, *, within: float) -> str:
    """Adapt a statement that contains ``SEMI_SYNC_NOW`` to the variable names of this server's semi-sync plugins."""
    own = get_dialect(session, within=within).semi_sync_variable(SEMI_SYNC_NOW)
    return statement.replace(SEMI_SYNC_NOW, own)


# One statement reads the semi-sync state and commits it, so the row cannot report a state older than its commit.
_WRITE_HEARTBEAT = f"""INSERT INTO {SCHEMA}.heartbeat
    (server_uuid, term, sequence, written_at, source_active, no_tx, wait_count, wait_point, timeout_ms, clients,
        wait_no_replica)
    {SEMI_SYNC_NOW}
    ON DUPLICATE KEY UPDATE clients = {{clients}},
        term = VALUES(term), sequence = sequence + 1, written_at = VALUES(written_at),
        source_active = VALUES(source_active), no_tx = VALUES(no_tx), wait_count = VALUES(wait_count),
        wait_point = VALUES(wait_point), timeout_ms = VALUES(timeout_ms), wait_no_replica = VALUES(wait_no_replica)"""

_COUNTED = "CAST(VALUES(clients) AS SIGNED)"
WRITE_HEARTBEAT = _WRITE_HEARTBEAT.format(
    clients=f"IF(term = VALUES(term) AND clients >= {FOREIGN}, clients, GREATEST({_COUNTED} - ({COUNT_REPEATED}), 0))"
).replace("INSERT", "INSERT IGNORE", 1)
"""For every writer but the keeper, whose mark of a foreign acknowledger it leaves in place.

Without IGNORE, it would fail while a thread's command, such as Group Replication's, is too long for its column.
"""

WRITE_KEEPER_HEARTBEAT = _WRITE_HEARTBEAT.format(clients=f"%s + GREATEST({_COUNTED} - %s, 0)")
"""The row exists since the first membership record of the term."""

INSERT_TERM = f"""INSERT INTO {SCHEMA}.term
    (revision, term, primary_uuid, members, k, wait_point, acknowledgement, no_tx_base, proof, run_id, reason)
    VALUES (%s, %s, %s, %s, %s, %s, %s, %s, %s, %s, %s)"""

_MEMBER_FIELDS = (
    *("name", "server_uuid", "host", "port", "replication_port", "zone", "city", "priority", "acknowledges", "out"),
)
_OPTIONAL_MEMBER_FIELDS = (
    "replication_delay",
    "never_promote",
    "read_replica",
    "witness",
    "sidecar_port",
    "sidecar_uuid",
    "standby",
)
"""Stored only when set. Earlier releases ignore keys that they do not know."""
_SEMI_SYNC = "semi_sync"
"""Holds ``acknowledges`` in a record with witnesses, where that key is always false. A release that knows no witnesses
then finds no semi-sync replica, and refuses to fail over instead of overlooking a witness in its proof.
"""
_INHERITED = "inherited"
"""Key of ``TermRow.inherited`` in the primary's entry of ``members``, which leaves the table's columns as released."""


def member_as_dict(member: Member) -> dict[str, Any]:
    fields = (*_MEMBER_FIELDS, *(field for field in _OPTIONAL_MEMBER_FIELDS if getattr(member, field)))
    return {field: getattr(member, field) for field in fields}


def members_as_json(row: TermRow) -> str:
    """Serialize the ``members`` column."""
    entries = [member_as_dict(m) for m in row.members]
    for entry in entries:
        if row.has_witnesses:
            entry[_SEMI_SYNC], entry["acknowledges"] = entry["acknowledges"], False
        if row.inherited and entry["server_uuid"] == row.primary_uuid:
            entry[_INHERITED] = row.inherited
    return json.dumps(entries, sort_keys=True)


def term_from_row(row: Mapping[str, Any]) -> TermRow:
    """Parse a row of ``SELECT_TERM``."""
    entries = [
        dict(entry, acknowledges=entry[_SEMI_SYNC]) if _SEMI_SYNC in entry else entry
        for entry in json.loads(row["members"])
    ]
    known = (*_MEMBER_FIELDS, *_OPTIONAL_MEMBER_FIELDS)
    members = tuple(Member(**{field: entry[field] for field in known if field in entry}) for entry in entries)
    return TermRow(
        revision=int(row["revision"]),
        term=int(row["term"]),
        primary_uuid=row["primary_uuid"],
        members=members,
        k=int(row["k"]),
        wait_point=row["wait_point"],
        acknowledgement=row["acknowledgement"],
        no_tx_base=int(row["no_tx_base"]),
        proof=row["proof"],
        run_id=row["run_id"],
        reason=row["reason"],
        written_at=float(row["written_at"]),
        inherited=next((entry[_INHERITED] for entry in entries if _INHERITED in entry), ""),
    )


def valid_term(rows: Sequence[Mapping[str, Any]]) -> Optional[TermRow]:
    """Parse the result of ``SELECT_TERM``. Return None without a row, or if a manual edit has made it invalid."""
    try:
        return term_from_row(rows[0]) if rows else None
    except (KeyError, TypeError, ValueError):
        return None


def heartbeat_from_row(row: Mapping[str, Any]) -> Heartbeat:
    """Parse a row of ``SELECT_HEARTBEATS``."""
    return Heartbeat(
        server_uuid=row["server_uuid"],
        term=int(row["term"]),
        sequence=int(row["sequence"]),
        written_at=float(row["written_at"]),
        source_active=bool(row["source_active"]),
        no_tx=int(row["no_tx"]),
        wait_count=int(row["wait_count"]),
        wait_point=row["wait_point"],
        timeout_ms=int(row["timeout_ms"]),
        clients=int(row["clients"]),
        wait_no_replica=bool(row["wait_no_replica"]),
        purged=str(row.get("purged") or ""),
    )


def create(session: Session, *, within: float) -> None:
    """Create the schema and any missing table. Call this on the primary only; the DDL replicates."""
    for statement in CREATE:
        session.execute(statement, within=within)


def upgrade(session: Session, *, within: float) -> None:
    """Add what the schema of an earlier release lacks. Call this on the primary only."""
    if session.one(_LACKS_PURGED, within=within)["lacks"]:
        session.execute(_ADD_PURGED, within=within)
    session.execute(CREATE[-1], within=within)


def insert_term(row: TermRow) -> Statement:
    values: tuple[Any, ...] = (row.revision, row.term, row.primary_uuid, members_as_json(row), row.k, row.wait_point)
    return INSERT_TERM, (*values, row.acknowledgement, row.no_tx_base, row.proof, row.run_id, row.reason)


def write_term(session: Session, row: TermRow, *, within: float, after: Sequence[Statement] = ()) -> None:
    """Append a membership record and, in the same transaction, the primary's first heartbeat for it.

    The commit waits for k acknowledgements like any other, so its return proves that writes progress. If two writers
    use the same revision, the primary key makes the server reject the second.

    :param after: statements that precede it in that transaction.
    """
    heartbeat = adapt_to_dialect(session, WRITE_HEARTBEAT, within=within)
    statements = [("START TRANSACTION", ()), *after, insert_term(row), (heartbeat, (row.term,)), ("COMMIT", ())]
    try:
        session.batch(statements, within=within)
    except StatementFailed:
        if session.usable:
            session.execute("ROLLBACK", within=within)
        raise


def write_heartbeat(session: Session, term: int, *, within: float) -> None:
    """Commit this server's heartbeat row. The call returns when k semi-sync replicas have acknowledged it."""
    session.execute(adapt_to_dialect(session, WRITE_HEARTBEAT, within=within), (term,), within=within)


def write_keeper_heartbeat(
    session: Session, term: int, clients: int = 0, threads: int = 0, *, within: float, then: Sequence[Statement] = ()
) -> list[list[Row]]:
    """Commit the heartbeat row with ``gtid_purged``, or without it until the table is upgraded.

    :param clients: replaces the ``threads`` that the keeper has identified in MySQL's count of semi-sync replicas.
    :param then: queries to run after the commit, in the same round trip. Their results are returned.
    """
    statement, values = adapt_to_dialect(session, WRITE_KEEPER_HEARTBEAT, within=within), (term, clients, threads)
    try:
        return session.batch([(f"{statement}, purged = @@GLOBAL.gtid_purged", values), *then], within=within)[1:]
    except StatementFailed as error:
        if error.errno != ER.BAD_FIELD:
            raise
        return session.batch([(statement, values), *then], within=within)[1:]


_WRITE_REJOIN = f"""INSERT INTO {SCHEMA}.rejoin (server_uuid, term, state, gtids, archive, detail)
    VALUES (%s, %s, %s, %s, %s, %s) ON DUPLICATE KEY UPDATE state = VALUES(state), gtids = VALUES(gtids),
        archive = VALUES(archive), detail = VALUES(detail)"""

_SELECT_REJOIN_STATES = f"SELECT server_uuid, state FROM {SCHEMA}.rejoin ORDER BY term"


def query_if_exists(session: Session, sql: str, *, within: float) -> Optional[list[Row]]:
    """Return the rows of a query, or None if its table does not exist yet."""
    try:
        return session.query(sql, within=within)
    except StatementFailed as error:
        if error.errno in ER.TABLE_MISSING:
            return None
        raise


def ensure_table(session: Session, table: str, statement: str, *, within: float) -> None:
    """Create a table at its first use. CREATE TABLE IF NOT EXISTS alone would be logged every time."""
    if query_if_exists(session, f"SELECT 1 FROM {table} LIMIT 0", within=within) is None:
        session.execute(statement, within=within)


def read_rejoin_states(session: Session, *, within: float) -> dict[str, str]:
    """Return the state of each server's last rejoin by server_uuid; empty if the table does not exist yet."""
    rows = query_if_exists(session, _SELECT_REJOIN_STATES, within=within) or []
    return {str(row["server_uuid"]): str(row["state"]) for row in rows}


_SELECT_PROMOTIONS = SELECT_TERM.replace(
    "ORDER BY revision DESC LIMIT 1", f"WHERE JSON_CONTAINS_PATH(members, 'one', '$[*].{_INHERITED}') ORDER BY revision"
)


def read_promotions(session: Session, *, within: float) -> tuple[TermRow, ...]:
    """Return the membership records with an inherited GTID set, oldest first; empty if the table does not exist."""
    rows = query_if_exists(session, _SELECT_PROMOTIONS, within=within) or []
    return tuple(term_from_row(row) for row in rows)


def mark_cloned(session: Session, server_uuid: str, donor: str, *, within: float) -> None:
    """Mark all rejoins of a server as verified, because its data now comes from a clone. Call this on the primary."""
    session.execute(
        f"UPDATE {SCHEMA}.rejoin SET state = %s, detail = %s WHERE server_uuid = %s AND state NOT IN (%s, %s, %s)",
        (VERIFIED, f"cloned from {donor}", server_uuid, VERIFIED, WITHDRAWN, GIVEN_UP),
        within=within,
    )


def write_rejoin(session: Session, row: Rejoin, *, within: float) -> None:
    """Insert or update a rejoin row. Call this on the primary only; the row replicates."""
    values = (row.server_uuid, row.term, row.state, row.gtids, row.archive[:1024], row.detail[:1024])
    session.execute(_WRITE_REJOIN, values, within=within)


def revised(row: TermRow, **changes: Any) -> TermRow:
    """Return the next revision of a membership record."""
    return dataclasses.replace(row, revision=row.revision + 1, written_at=0.0, **changes)
