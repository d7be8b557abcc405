# SPDX-License-Identifier: BSD-2-Clause
"""Read the server facts that the clone planner needs. Changes nothing."""

from __future__ import annotations

import configparser
import os
from typing import Callable, Optional

from ..errors import HaError
from ..mysql_errors import ER
from ..server import accounts, keyring
from ..server.deadline import Deadline, StallTimeout
from ..server.read import ACTIVE_PLUGINS
from ..server.schema import SCHEMA
from ..server.session import Login, Session, StatementFailed
from ..server.state import Member
from .plan import MATCHING_VARIABLES, CloneFacts
from .progress import LOCAL, RUNNING, Progress, from_rows

_SYSTEM = "('mysql', 'sys', 'information_schema', 'performance_schema')"

_VARIABLES = (
    "SELECT LOWER(VARIABLE_NAME) AS name, VARIABLE_VALUE AS value FROM performance_schema.global_variables"
    " WHERE VARIABLE_NAME IN ({names})"
)
_INSTALLED = "SELECT LOWER(name) AS name FROM mysql.plugin"
_SIZE = """SELECT COALESCE(SUM(ALLOCATED_SIZE), 0) AS data,
        COALESCE(SUM(ENCRYPTION = 'Y'), 0) + @@GLOBAL.innodb_redo_log_encrypt AS encrypted
    FROM information_schema.INNODB_TABLESPACES"""
_TABLES = f"""SELECT
    (SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA NOT IN {_SYSTEM} AND TABLE_SCHEMA <> '{SCHEMA}')
        AS user_tables,
    (SELECT COUNT(*) FROM ({keyring.ACTIVE}) active) AS keyrings,
    (SELECT COUNT(*) FROM mysql.global_grants WHERE PRIV = 'CLONE_ADMIN' AND CONCAT(USER, '@', HOST) = CURRENT_USER())
        AS may_clone,
    (SELECT COUNT(*) FROM performance_schema.tls_channel_status
        WHERE CHANNEL = 'mysql_main' AND PROPERTY = 'Enabled' AND VALUE = 'Yes') AS tls"""
_NOT_INNODB = f"""SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, ' (', COALESCE(ENGINE, '?'), ')') AS name
    FROM information_schema.TABLES WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN {_SYSTEM}
    AND (ENGINE IS NULL OR ENGINE <> 'InnoDB') ORDER BY name"""
# Sessions that hold or wait for the backup lock: a DDL statement, LOCK INSTANCE FOR BACKUP, or another clone.
_BACKUP_LOCKS = """SELECT t.PROCESSLIST_ID AS id, t.PROCESSLIST_USER AS user, t.PROCESSLIST_TIME AS seconds,
        l.LOCK_STATUS AS status, LEFT(COALESCE(t.PROCESSLIST_INFO, ''), 60) AS statement
    FROM performance_schema.metadata_locks l JOIN performance_schema.threads t ON t.THREAD_ID = l.OWNER_THREAD_ID
    WHERE l.OBJECT_TYPE = 'BACKUP LOCK' AND t.PROCESSLIST_ID <> CONNECTION_ID()"""
_THREADS = """SELECT COALESCE(PROCESSLIST_USER, '') AS user, PROCESSLIST_COMMAND AS command
    FROM performance_schema.threads
    WHERE PROCESSLIST_COMMAND LIKE 'Binlog Dump%%' OR PROCESSLIST_COMMAND LIKE 'clone%%'"""
_ACCOUNT = """SELECT u.account_locked AS locked,
        (SELECT COUNT(*) FROM mysql.global_grants g
            WHERE g.USER = u.User AND g.HOST = u.Host AND g.PRIV = 'BACKUP_ADMIN') AS may
    FROM mysql.user u WHERE u.User = %s"""
_STATUS = """SELECT STATE AS state, BEGIN_TIME AS began, SOURCE AS source, PID AS thread, ERROR_NO AS error_number,
        ERROR_MESSAGE AS error, GTID_EXECUTED AS executed, BINLOG_FILE AS binlog_file,
        BINLOG_POSITION AS binlog_position FROM performance_schema.clone_status"""
_STAGES = """SELECT STAGE AS stage, STATE AS state, ESTIMATE AS estimate, DATA AS data, NETWORK AS network
    FROM performance_schema.clone_progress ORDER BY BEGIN_TIME IS NULL, BEGIN_TIME"""
# The CLONE statement is not shown while it copies, and after a restart another connection may reuse its ID.
_ALIVE = """SELECT (SELECT COUNT(*) FROM performance_schema.threads
        WHERE PROCESSLIST_ID = %s AND PROCESSLIST_COMMAND = 'Query' AND PROCESSLIST_ID <> CONNECTION_ID()) AS there,
    (SELECT TIMESTAMPADD(SECOND, -VARIABLE_VALUE, NOW(6)) FROM performance_schema.global_status
        WHERE VARIABLE_NAME = 'Uptime') < TIMESTAMPADD(SECOND, 2, %s) AS since"""


def read_progress(session: Session, *, within: float) -> Progress:
    """Return the status of the server's last clone, whether or not it is still running."""
    try:
        status = session.one(_STATUS, within=within)
        return from_rows(status, session.query(_STAGES, within=within) if status else ())
    except StatementFailed as error:
        if error.errno == ER.NO_SUCH_TABLE:  # the tables come with the plugin
            return Progress()
        raise


def is_alive(session: Session, progress: Progress, *, within: float) -> bool:
    """Return whether the clone is really running. After a crash, ``clone_status`` may still show it in progress."""
    if progress.state != RUNNING:
        return False
    row = session.one(_ALIVE, (progress.thread, progress.began), within=within)
    return bool(row["there"]) and bool(row["since"])


def is_recipient(session: Session, progress: Progress, *, within: float) -> bool:
    """Return whether a remote clone is replacing this server's data now."""
    return progress.source != LOCAL and is_alive(session, progress, within=within)


def read_clone_facts(
    session: Session,
    clone_user: str,
    *,
    within: float,
    password_works: Optional[Callable[[], bool]] = None,
    free: Optional[int] = None,
) -> CloneFacts:
    """Read the clone facts of one server.

    :param password_works: tests the clone account's password on this server; see ``password_check``.
    :param free: free bytes in its data directory, if known. Otherwise they are measured, if this is the server's host.
    :raises StatementFailed: see ``Session.query``.
    """
    size = session.one(_SIZE, within=StallTimeout(within))
    tables = session.one(_TABLES, within=StallTimeout(within))
    not_innodb = session.query(_NOT_INNODB, within=StallTimeout(within))
    deadline = Deadline(within)
    names = (*MATCHING_VARIABLES, "max_allowed_packet", "mysqlx_port", "datadir", "server_uuid")
    placeholders = ", ".join(["%s"] * len(names))
    rows = session.query(_VARIABLES.format(names=placeholders), names, within=deadline.left)
    variables = {str(row["name"]): str(row["value"]) for row in rows}
    plugins = frozenset(str(row["name"]) for row in session.query(ACTIVE_PLUGINS, within=deadline.left))
    threads = session.query(_THREADS, within=deadline.left)
    progress = read_progress(session, within=deadline.left)
    alive = is_alive(session, progress, within=deadline.left)
    return CloneFacts(
        variables=variables,
        plugins=plugins,
        installed=_installed(session, deadline.left),
        data=int(size["data"]),
        user_tables=int(tables["user_tables"]),
        not_innodb=tuple(str(row["name"]) for row in not_innodb),
        encrypted=int(size["encrypted"]),
        keyring=bool(tables["keyrings"]),
        is_donor=any(str(row["command"]).lower().startswith("clone") for row in threads),
        backup_locks=tuple(
            f"connection {row['id']} of {row['user']}, {row['status'].lower()}, {row['seconds']} s: {row['statement']}"
            for row in session.query(_BACKUP_LOCKS, within=deadline.left)
        ),
        sources_of=tuple(str(row["user"]) for row in threads if str(row["command"]).startswith("Binlog Dump")),
        clone=progress,
        running=alive and progress.source != LOCAL,
        local_running=alive and progress.source == LOCAL,
        may_clone=bool(tables["may_clone"]),
        tls=bool(tables["tls"]),
        account=_account_problem(session, clone_user, deadline.left, password_works),
        free=free if free is not None else local_free_bytes(variables),
    )


def _installed(session: Session, within: float) -> frozenset[str]:
    """Return the plugins in ``mysql.plugin``; empty if access is denied, so the recipient must have them all."""
    try:
        return frozenset(str(row["name"]) for row in session.query(_INSTALLED, within=within))
    except StatementFailed as error:
        if error.errno == ER.TABLEACCESS_DENIED:
            return frozenset()
        raise


def _account_problem(session: Session, user: str, within: float, password_works: Optional[Callable[[], bool]]) -> str:
    """Return the problem with the clone account; empty if there is none."""
    rows = session.query(_ACCOUNT, (user,), within=within)
    if not rows:
        return f"{user} does not exist"
    if all(str(row["locked"]) == "Y" for row in rows):
        return f"{user} is locked"
    if not any(int(row["may"]) for row in rows):
        return f"{user} has no BACKUP_ADMIN"
    if password_works is not None and not password_works():
        return f"{user} cannot log in with the given password"
    return ""


def password_check(member: Member, login: Login, *, within: float) -> Callable[[], bool]:
    """Return a login test for the clone account on the donor. An unreachable server passes it."""

    def check() -> bool:
        account = accounts.Account(login.user, "%", accounts.CLONE)
        try:
            return accounts.password_works(member.host, member.port, account, login, within=within)
        except HaError:
            return True

    return check


def local_free_bytes(variables: dict[str, str]) -> Optional[int]:
    """Return the free bytes in the server's data directory, if ``auto.cnf`` shows that it is on this host."""
    datadir = variables.get("datadir", "")
    if not datadir or server_uuid_of(datadir) != variables.get("server_uuid", "").lower():
        return None
    try:
        stats = os.statvfs(datadir)
    except OSError:
        return None
    return stats.f_bavail * stats.f_frsize


def server_uuid_of(datadir: str) -> str:
    """Return the server_uuid of a local data directory; empty if it does not exist or cannot be read."""
    parser = configparser.ConfigParser()
    try:
        with open(os.path.join(datadir, "auto.cnf"), encoding="utf-8") as file:
            parser.read_string(file.read())
    except (OSError, UnicodeDecodeError, configparser.Error):
        return ""
    return parser.get("auto", "server-uuid", fallback="").strip().lower()
