# SPDX-License-Identifier: BSD-2-Clause
"""Read-only queries for the facts that convergence needs in addition to the server state.

The table list is read on servers that hold data and could become the primary. Each fact takes one statement.
"""

from __future__ import annotations

from ..clone.facts import is_recipient, read_progress
from ..clone.plan import emptied_by_failed_clone
from ..mysql_errors import ER
from ..server import schema, witness
from ..server.applier_errors import FIRST_FAILED_WORKER
from ..server.deadline import Deadline, StallTimeout
from ..server.read import read_log
from ..server.schema import IS_OUTDATED, SCHEMA, TABLES
from ..server.session import KNOWS_WITNESSES, PROGRAM, Session, StatementFailed
from ..server.table_list import SYSTEM, read_tables
from ..server.unfit_tables import UnfitTables
from ..topology.schema_damage import Traces
from ..topology.schema_damage_queries import read_traces
from ..topology.withdrawal_queries import read_withdrawals
from .situation import ServerFacts

_COUNTS = f"""SELECT
    (SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA NOT IN {SYSTEM} AND TABLE_SCHEMA <> '{SCHEMA}')
        AS user_tables,
    (SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = '{SCHEMA}'
        AND TABLE_NAME IN {TABLES}) AS own_tables,
    ({IS_OUTDATED}) AS schema_outdated,
    (SELECT COUNT(*) FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'clone' AND PLUGIN_STATUS = 'ACTIVE')
        AS clone_active"""

_ACCOUNTS = """SELECT User AS user, MIN(account_locked) AS locked FROM mysql.user
    WHERE LEFT(User, CHAR_LENGTH(%s)) = %s GROUP BY User"""

# The accounts of the connected replicas, from their binlog dump threads.
DUMP_THREADS = """SELECT PROCESSLIST_ID AS id, PROCESSLIST_USER AS user FROM performance_schema.threads
    WHERE PROCESSLIST_COMMAND LIKE 'Binlog Dump%%' AND LEFT(PROCESSLIST_USER, CHAR_LENGTH(%s)) = %s"""


# Keepers and managers are the services whose accounts may write the heartbeat, unless a manager uses another account.
_OUTDATED = f"""SELECT DISTINCT t.PROCESSLIST_USER AS user, t.PROCESSLIST_HOST AS host
    FROM performance_schema.threads t JOIN performance_schema.session_connect_attrs a USING (PROCESSLIST_ID)
    WHERE a.ATTR_NAME = 'program_name' AND a.ATTR_VALUE LIKE '{PROGRAM}%'
        AND (a.ATTR_VALUE = '{PROGRAM} manager' OR CAST(t.PROCESSLIST_USER AS BINARY) IN (
            SELECT CAST(User AS BINARY) FROM mysql.tables_priv WHERE Db = '{SCHEMA}' AND Table_name = 'heartbeat'))
        AND NOT EXISTS (SELECT 1 FROM performance_schema.session_connect_attrs k
            WHERE k.PROCESSLIST_ID = t.PROCESSLIST_ID AND k.ATTR_NAME = '{KNOWS_WITNESSES}')"""

# MySQL stores the replication password in clear text in this table.
_ANOTHER_PASSWORD = """SELECT COUNT(*) AS n FROM mysql.slave_master_info
    WHERE Channel_name = '' AND CAST(User_password AS BINARY) <> CAST(%s AS BINARY)"""


def read_account_locks(session: Session, prefix: str, *, within: float) -> dict[str, bool]:
    return {str(r["user"]): str(r["locked"]) == "Y" for r in session.query(_ACCOUNTS, (prefix, prefix), within=within)}


def read_facts(session: Session, prefix: str, password: str = "", *, within: float, tables: bool = True) -> ServerFacts:
    """Read the facts of one server.

    :param prefix: the name prefix of the replication accounts.
    :param password: their password. If empty it is not compared, which would need an account that may read it.
    :param tables: also list the tables that are unsuitable for lossless replication. This is slow with many tables.
    :raises StatementFailed: see ``Session.query``.
    """
    if witness.is_witness(session):
        options = {"password": password} if password else {}
        return ServerFacts(
            another_password=witness.execute(session, witness.STATUS, within=within, **options)["another_password"]
        )
    unfit = read_tables(session, within=within) if tables else UnfitTables()
    counts = session.one(_COUNTS, within=StallTimeout(within))
    deadline = Deadline(within)
    accounts = read_account_locks(session, prefix, within=deadline.left)
    dumps = session.query(DUMP_THREADS, (prefix, prefix), within=deadline.left)
    clone = read_progress(session, within=deadline.left)
    cloning = clone.source if is_recipient(session, clone, within=deadline.left) else ""
    return ServerFacts(
        without_primary_key=unfit.without_primary_key,
        not_innodb=unfit.not_innodb,
        user_tables=int(counts["user_tables"]),
        own_schema=int(counts["own_tables"]) == len(TABLES),
        schema_outdated=bool(counts["schema_outdated"]),
        replication_accounts=accounts,
        dump_users=tuple(sorted({str(row["user"]) for row in dumps})),
        filters=_binlog_filters(session, deadline.left),
        clone_active=bool(counts["clone_active"]),
        returns=schema.read_rejoin_states(session, within=deadline.left),
        promotions=schema.read_promotions(session, within=deadline.left),
        withdrawals=read_withdrawals(session, within=deadline.left),
        traces=read_traces(session, within=deadline.left) if tables else Traces(),
        cloning=cloning,
        wiped_by_clone=emptied_by_failed_clone(clone, int(counts["user_tables"])),
        another_password=bool(
            password and session.query(_ANOTHER_PASSWORD, (password,), within=deadline.left, secret=True)[0]["n"]
        ),
        applier_error=str(session.one(FIRST_FAILED_WORKER, within=deadline.left).get("message") or ""),
    )


def read_outdated_services(session: Session, *, within: float) -> tuple[str, ...]:
    """Describe the keepers and managers of earlier releases that are connected to this server."""
    rows = session.query(_OUTDATED, within=within)
    return tuple(f"the service that logs in to {session.name} as {row['user']} from {row['host']}" for row in rows)


def _binlog_filters(session: Session, within: float) -> tuple[str, ...]:
    """Return the server's binlog filters, which keep databases out of its binlog."""
    try:
        _name, rules = read_log(session, within=within)
    except StatementFailed as error:
        if error.errno == ER.NO_BINARY_LOGGING:  # the binlog is disabled, which is refused as configuration drift
            return ()
        raise
    return tuple(f"{rule.rpartition('.')[2]}={databases}" for rule, databases in rules.items())
