# SPDX-License-Identifier: BSD-2-Clause
"""Account convergence on the database host, for a server in any replication role.

``choose_route`` is the pure decision. ``converge`` reads the account and changes it without creating errant
transactions.

An account change that waits for its semi-sync acknowledgement blocks all logins, including those of the replicas that
could acknowledge it. Only killing mysqld ends the wait (seen on 9.7). A primary has no semi-sync replicas precisely
when the replication accounts have expired. On such a primary the account is therefore fixed with binary logging off,
and marked (``NOT_LOGGED_YET``). A later run finds the mark, on this server or on one promoted after it, and writes the
whole account to the binlog.
"""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any, Iterator, Optional, Sequence

from ..errors import HaError
from ..mysql_errors import ER
from . import accounts, dialect, schema
from .accounts import EXPIRED, RIGHT, WRONG, Account, AccountState
from .session import ConnectFailed, Login, Session, StatementFailed

LOGGED = "primary"
"""Writable server: the change is written to the binlog and replicates."""
UNLOGGED = "local"
"""Binary logging off. Used on a read-only server without a source, to avoid errant transactions, and where the change
could not be acknowledged or cannot be waited for.
"""
REPLICATED = "replication"
"""Replica: the change arrives from its source."""

_TRY_AGAIN = "unknown"
"""Failed logins have locked the account, so the password can be tested only after it is unlocked."""


def choose_route(*, super_read_only: bool, follows: bool) -> str:
    """Return how an account may be changed on a server. Pure.

    A replica takes changes only from its source, even if an operator made it writable.
    """
    if follows:
        return REPLICATED
    return UNLOGGED if super_read_only else LOGGED


@dataclasses.dataclass(frozen=True)
class Converged:
    """The changes that ``converge`` made, or would make in a dry run.

    :param pending: the account has not been replicated yet; a later run writes it to the binlog.
    """

    changed: bool
    via: str
    changes: tuple[str, ...]
    before: str
    after: str
    pending: bool = False


@dataclasses.dataclass(frozen=True)
class LoginCheck:
    """Connection parameters for testing a password. Without ``host``, the server's listen address is used."""

    ca: str
    host: str = ""
    port: int = 0


def converge(
    local: Login,
    account: Account,
    password: str,
    login_check: Optional[LoginCheck],
    *,
    keep_old: bool = False,
    dry: bool,
    within: float,
) -> Converged:
    """Converge one account to its desired state, from the database host.

    :param local: a login with all privileges through the Unix socket.
    :param login_check: how to test the password; ``None`` leaves the password of an existing account unchanged.
    :param keep_old: retain the previous password, so that no client is locked out; otherwise it is discarded.
    :raises HaError: ``password_missing``, ``password_refused``; ``left_writable`` if super_read_only could not be
        restored.
    """
    session = Session.connect("this server", "localhost", 0, local, within=within)
    try:
        return _Change(session, local, account, password, login_check, keep_old, dry, within).run()
    finally:
        session.close()


def list_numbered(local: Login, prefix: str, host: str, *, within: float) -> list[str]:
    """Return the existing users of this host whose name is the prefix and a number."""
    with contextlib.closing(Session.connect("this server", "localhost", 0, local, within=within)) as session:
        rows = session.query("SELECT User AS user FROM mysql.user WHERE Host = %s ORDER BY 1", (host,), within=within)
    users = (str(row["user"]) for row in rows)
    return [user for user in users if user.startswith(prefix) and user[len(prefix) :].isdigit()]


_SOURCES = """(SELECT COUNT(*) FROM performance_schema.replication_connection_configuration WHERE HOST <> ''
    AND CHANNEL_NAME <> 'group_replication_recovery' AND NOT (CHANNEL_NAME = 'group_replication_applier'
        AND NOT @@GLOBAL.super_read_only AND CAST(@@GLOBAL.server_uuid AS BINARY) <=> (SELECT MIN(MEMBER_ID)
            FROM performance_schema.replication_group_members WHERE MEMBER_ROLE = 'PRIMARY')))"""
"""The number of replication sources. In a replication group, every member except one primary counts as a replica: the
same DDL on several members would conflict.
"""

_FACTS = (
    "SELECT @@GLOBAL.super_read_only AS super_read_only, @@GLOBAL.admin_address AS admin_address,"
    " @@GLOBAL.admin_port AS admin_port, @@GLOBAL.port AS port, @@GLOBAL.gtid_executed <> '' AS used,"
    f" {_SOURCES} AS channels"
)
_OUTSIDE_GROUP = """SELECT 1 FROM performance_schema.replication_applier_configuration
    WHERE CHANNEL_NAME = 'group_replication_applier' AND NOT EXISTS (SELECT 1
        FROM performance_schema.replication_group_members WHERE MEMBER_STATE IN ('ONLINE', 'RECOVERING'))"""
"""Returns a row on a member of a replication group that receives nothing from it."""
_SEMI_SYNC = (
    "SELECT LOWER(VARIABLE_NAME) AS name, VARIABLE_VALUE AS value FROM performance_schema.global_variables"
    " WHERE VARIABLE_NAME LIKE 'rpl\\_semi\\_sync\\_%' UNION ALL SELECT LOWER(VARIABLE_NAME), VARIABLE_VALUE"
    " FROM performance_schema.global_status WHERE VARIABLE_NAME LIKE 'rpl\\_semi\\_sync\\_%'"
)


_DEFAULT_SEMI_SYNC_TIMEOUT_MS = 10_000
_ACKNOWLEDGED_WITHIN = 5.0
"""Timeout in seconds for the heartbeat commit; a replica may have to receive a large transaction first."""
_ROW_IS_LOCKED = ER.LOCK_WAIT_TIMEOUT
"""Lock wait timeout: the row is locked by a heartbeat that is waiting for its acknowledgement."""

_DIFF_LINES = {
    accounts.SET_PASSWORD: "password: changed",
    accounts.SET_AGAIN: "password: set again",
    accounts.NEVER_EXPIRE: "password: never expires",
    accounts.NEVER_LOCK: "failed-login locking: disabled",
}
"""The line that the diff shows for each of these changes."""


def would_hang(session: Session, local: Login, *, dry: bool, within: float) -> bool:
    """Return whether a commit would block because semi-sync replicas are missing."""
    rows = session.query(_SEMI_SYNC, within=within)
    values = {str(row["name"]): str(row["value"]) for row in rows}
    names = dialect.probe(session.version, values)

    def value(name: str) -> str:
        return values.get(names.semi_sync_variable(f"rpl_semi_sync_source_{name}"), "0")

    if value("enabled") != "ON":
        return False
    # A primary that is being adopted may fall back to asynchronous replication, and its replicas need the accounts.
    falls_back = 0 < int(value("timeout")) <= _DEFAULT_SEMI_SYNC_TIMEOUT_MS
    if falls_back and not schema.query_if_exists(session, schema.SELECT_TERM, within=within):
        return False
    missing = int(value("clients")) < int(value("wait_for_replica_count"))
    return missing or not (dry or _acknowledged(session, local, within))


def _acknowledged(session: Session, local: Login, within: float) -> bool:
    """Return whether a heartbeat commit, which blocks no logins, is acknowledged.

    The server counts a disconnected replica until it has something to send to it (8.0: until the send fails).
    """
    rows = schema.query_if_exists(session, schema.SELECT_OWN_TERM, within=within)
    if not rows:
        return True
    # Use a separate session, because a commit that times out loses its connection.
    session = Session.connect("this server", "localhost", 0, local, within=within)
    try:
        schema.write_heartbeat(session, int(rows[0]["term"]), within=min(within, _ACKNOWLEDGED_WITHIN))
    except StatementFailed as error:
        if error.code != "deadline_exceeded" and error.errno != _ROW_IS_LOCKED:
            raise
        return False
    finally:
        session.close()
    return True


def readiness(session: Session, local: Login, *, dry: bool, within: float) -> dict[str, Any]:
    """Return whether this is the one server on which to change accounts, and whether that would block all logins."""
    facts = session.one(f"{_FACTS}, SUBSTRING_INDEX(CURRENT_USER(), '@', 1) AS user", within=within)
    primary = choose_route(super_read_only=bool(int(facts["super_read_only"])), follows=facts["channels"] > 0) == LOGGED
    blocked = primary and would_hang(session, local, dry=dry, within=within)
    plugins = session.query(
        "SELECT PLUGIN_NAME AS name FROM information_schema.PLUGINS"
        " WHERE PLUGIN_TYPE = 'AUTHENTICATION' AND PLUGIN_STATUS = 'ACTIVE'",
        within=within,
    )
    return {
        "primary": primary,
        "blocked": blocked,
        "user": facts["user"],
        "tls": _tls_requirements(session, within),
        "plugins": [row["name"] for row in plugins],
    }


def _tls_requirements(session: Session, within: float) -> dict[str, dict[str, Optional[str]]]:
    """Return each account's REQUIRE clause as ``tls_requires`` of community.mysql, which drops it when omitted."""
    rows = session.query(
        "SELECT CONCAT(User, '@', Host) AS name, ssl_type AS kind, CAST(ssl_cipher AS CHAR) AS `CIPHER`,"
        " CAST(x509_issuer AS CHAR) AS `ISSUER`, CAST(x509_subject AS CHAR) AS `SUBJECT`"
        " FROM mysql.user WHERE ssl_type <> ''",
        within=within,
    )
    return {
        row["name"]: {key: row[key] for key in ("CIPHER", "ISSUER", "SUBJECT") if row[key]}
        or {"SSL" if row["kind"] == "ANY" else "X509": None}
        for row in rows
    }


class _Change:
    """The convergence of one account on one server."""

    def __init__(
        self,
        session: Session,
        local: Login,
        account: Account,
        password: str,
        login_check: Optional[LoginCheck],
        keep_old: bool,
        dry: bool,
        within: float,
    ) -> None:
        self._session = session
        self._local = local
        self._account = account
        self._password = password
        self._login_check = login_check
        self._keep_old = keep_old
        self._dry = dry
        self._within = within
        self._facts = session.one(_FACTS, within=within)

    def run(self) -> Converged:
        read_only = bool(int(self._facts["super_read_only"]))
        via = choose_route(super_read_only=read_only, follows=int(self._facts["channels"]) > 0)
        finding = accounts.read_account(self._session, self._account, within=self._within)
        if via == REPLICATED and self._is_needed_to_join(finding):
            return self._create_locally(finding, read_only)
        if via == REPLICATED:
            return self._restore_login(finding, read_only)
        password_status = self._test_password(finding)
        changes = finding.changes(password_status == WRONG)
        discards = finding.two_passwords and bool(self._password) and not self._keep_old
        if (
            via == LOGGED
            and (changes or finding.not_logged or discards)
            and would_hang(self._session, self._local, dry=self._dry, within=self._within)
        ):
            via = UNLOGGED
        # A new server has no transactions, and will get the account again from its source.
        log_later = via == UNLOGGED and bool(int(self._facts["used"]))
        if log_later:
            # Postpone revocations: clients may use the excess privileges until the change can replicate.
            changes = tuple(each for each in changes if not each.startswith("revoke "))
        elif finding.not_logged:
            changes += ("write the account to the binlog",)
        if changes and not self._dry:
            with self._logging_context(via, read_only):
                self._ensure(password_status == WRONG, log_later)
                if password_status == _TRY_AGAIN and self._test_password(finding) == WRONG:
                    self._ensure(True, log_later)
                    changes += (accounts.SET_PASSWORD,)
        elif changes:
            self._ensure(password_status == WRONG, log_later)
        if discards and via == LOGGED:
            changes += (accounts.DISCARD,)
            if not self._dry:
                accounts.discard_old(self._session, self._account, within=self._within)
        pending = log_later and bool(changes or finding.not_logged)
        return Converged(bool(changes), via, changes, self._before(finding), self._after(finding, changes), pending)

    def _ensure(self, set_password: bool, log_later: bool) -> None:
        accounts.ensure(
            self._session,
            self._account,
            self._password,
            set_password=set_password,
            dry=self._dry,
            within=self._within,
            log_later=log_later,
            keep_old=self._keep_old,
        )

    def _is_needed_to_join(self, finding: AccountState) -> bool:
        """Return whether this is a recovery account that a member outside its group lacks, wholly or in part.

        A joining member logs in to itself, and the others log in to it, before it receives any transaction. An account
        is new to it after a server_id has changed, or a member was added, while it was away.
        """
        if self._account.duty != accounts.RECOVERY or (finding.exists and not finding.grants.lacking):
            return False
        return bool(self._session.query(_OUTSIDE_GROUP, within=self._within))

    def _create_locally(self, finding: AccountState, read_only: bool) -> Converged:
        """Create the account with binary logging off. The group's own statements for it can be replayed afterwards."""
        with contextlib.nullcontext() if self._dry else self._logging_context(REPLICATED, read_only):
            self._ensure(False, False)
        changes = finding.changes(False)
        return Converged(True, UNLOGGED, changes, self._before(finding), self._after(finding, changes))

    def _restore_login(self, finding: AccountState, read_only: bool) -> Converged:
        """Restore the login of a locked-out account on a replica; change nothing else.

        The source may be unable to send the same fix until a client has logged in here and repaired replication.
        """
        before = self._before(finding)
        locked_out = finding.exists and (finding.shut_out or finding.locks)
        if not locked_out or self._test_password(finding) not in (EXPIRED, _TRY_AGAIN):
            return Converged(False, REPLICATED, (), before, before)
        changes = finding.lockout_fixes()
        if not self._dry:
            with self._logging_context(REPLICATED, read_only):
                accounts.restore_login(self._session, self._account, finding, within=self._within)
        return Converged(True, UNLOGGED, changes, before, self._after(finding, changes))

    def _test_password(self, finding: AccountState) -> str:
        """Test the password by logging in. Return ``RIGHT`` if there is nothing to test."""
        if not finding.exists or not self._password or self._login_check is None:
            return RIGHT
        facts = self._facts
        host = self._login_check.host or str(facts["admin_address"] or "127.0.0.1")
        port = self._login_check.port or int(facts["admin_port"] if facts["admin_address"] else facts["port"])
        login = Login(self._account.user, self._password, ca=self._login_check.ca)
        try:
            return accounts.try_password(host, port, self._account, login, within=self._within)
        except ConnectFailed as error:
            if error.errno != accounts.BLOCKED:
                raise
            return _TRY_AGAIN

    # --- diff output -------------------------------------------------------------------------------------------------
    def _before(self, finding: AccountState) -> str:
        return self._describe(finding.shown) if finding.exists else ""

    def _after(self, finding: AccountState, changes: Sequence[str]) -> str:
        names = self._session.dialect or dialect.probe(self._session.version, {})
        grants = accounts.grants_of(self._account.duty, names)
        desired = [f"GRANT {what} ON {subject} TO {self._account.sql_name}" for what, subject in grants]
        after = self._describe(desired) if finding.grants or not finding.exists else self._before(finding)
        return after + "".join(f"{line}\n" for change, line in _DIFF_LINES.items() if change in changes)

    def _describe(self, grants: Sequence[str]) -> str:
        """Format an account as a short text for a diff."""
        lines = [f"account: {self._account.user}@{self._account.host}", f"duty: {self._account.duty}"]
        return "\n".join(lines + sorted(grants)) + "\n"

    def _logging_context(self, via: str, read_only: bool) -> contextlib.AbstractContextManager[None]:
        """Return the context in which statements run, with or without binary logging (``without_binlog``)."""
        if via == LOGGED:
            return contextlib.nullcontext()
        return without_binlog(
            self._session, self._local, follows=via == REPLICATED, read_only=read_only, within=self._within
        )


@contextlib.contextmanager
def without_binlog(session: Session, local: Login, *, follows: bool, read_only: bool, within: float) -> Iterator[None]:
    """Disable binary logging for the session and allow it to write on a read-only server; restore both afterwards.

    Only super_read_only is turned off, and it is restored even after an error. read_only stays ON, so clients without
    CONNECTION_ADMIN cannot write in the meantime.

    :param local: the login used to restore super_read_only if the session is lost.
    :param follows: the server is a replica. If it is promoted in the meantime, it stays writable.
    :raises HaError: ``left_writable``.
    """
    session.execute("SET SESSION sql_log_bin = 0", within=within)
    if not read_only:
        yield
        session.execute("SET SESSION sql_log_bin = 1", within=within)
        return
    try:
        if not follows:
            session.execute("SET GLOBAL read_only = ON", within=within)
        session.execute("SET GLOBAL super_read_only = OFF", within=within)
        yield
    finally:
        _restore_read_only(session, local, "@@GLOBAL.read_only" if follows else "ON", within)


def _restore_read_only(session: Session, local: Login, super_read_only: str, within: float) -> None:
    closer = session
    try:
        if not closer.usable:
            closer = Session.connect("this server", "localhost", 0, local, within=within)
        closer.execute(f"SET GLOBAL super_read_only = {super_read_only}", within=within)
        if closer.usable and closer is session:
            session.execute("SET SESSION sql_log_bin = 1", within=within)
    except HaError as error:
        raise HaError(
            "left_writable",
            f"cannot restore super_read_only: {error.message}",
            evidence=error.evidence,
            next_step="Run SET GLOBAL super_read_only=ON on that server now, or restart it (it starts read-only).",
        ) from error
    finally:
        if closer is not session:
            closer.close()
