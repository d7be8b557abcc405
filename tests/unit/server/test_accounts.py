# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of account grants, of how accounts are changed on each server, and that replicas stay unchanged."""

from __future__ import annotations

import re
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import account_change, accounts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import (
    ConnectFailed,
    Login,
    StatementFailed,
)
from ansible_collections.lossless.mysql_ha.plugins.modules import mysql_account

NEW = Dialect((9, 7, 4))
OLD = Dialect((8, 0, 26))
CANARY = "canary'\\%s"
KEPT = "$A$005$canary'\\%s"
ACCOUNT = accounts.Account("keeper", "%", accounts.KEEPER)


def shown(account: accounts.Account, names: Dialect = NEW) -> list[str]:
    """Return SHOW GRANTS as the server prints it: static and dynamic privileges on separate lines, schemas quoted."""
    lines = []
    for privileges, subject in accounts.grants_of(account.duty, names):
        schema, _dot, table = subject.partition(".")
        quoted = subject if schema == "*" else f"`{schema}`." + (table if table == "*" else f"`{table}`")
        parts = privileges.replace("ALL", "ALL PRIVILEGES").split(", ")
        for some in (parts[::2], parts[1::2]):
            if some:
                lines.append(f"GRANT {','.join(some)} ON {quoted} TO `{account.user}`@`%`")
    return lines


class Server:
    """A fake server that records statements and applies them to its account."""

    def __init__(
        self,
        *,
        super_read_only: int = 1,
        channels: int = 0,
        exists: bool = False,
        ssl: str = "ANY",
        used: int = 0,
        clients: int = 1,
        acknowledged: bool = True,
        **row: Any,
    ) -> None:
        self.clients = clients
        self.acknowledged = acknowledged
        self.row = {"ssl_type": ssl, "plugin": "caching_sha2_password", "kept": KEPT, "lifetime": 0, "attempts": 0}
        self.row |= {"expired": 0, "outlived": 0, "two_passwords": 0, **row}
        self.facts = {
            "used": used,
            "super_read_only": super_read_only,
            "channels": channels,
            "admin_address": "10.0.0.1",
            "admin_port": 33062,
            "port": 3306,
        }
        self.exists = exists
        self.grants = shown(ACCOUNT) if exists else []
        self.statements: list[str] = []
        self.version = "9.7.4"
        self.dialect = NEW
        self.usable = True
        self.fail_on: Optional[str] = None
        self.lose_connection = False
        self.errno = 1

    def query(self, sql: str, values: Any = (), *, within: float, secret: bool = False) -> list[dict[str, Any]]:
        if sql.startswith("SHOW GRANTS"):
            return [{"g": line} for line in self.grants]
        if "lossless_ha.term" in sql:
            return [{"term": 7}]
        if "rpl" in sql:
            values = {"enabled": "ON", "clients": self.clients, "wait_for_replica_count": 1}
            return [{"name": f"rpl_semi_sync_source_{name}", "value": value} for name, value in values.items()]
        raise AssertionError(sql)

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        if "super_read_only" in sql:
            return self.facts
        return self.row if self.exists else {}

    def execute(self, sql: str, values: Any = (), *, within: float, secret: bool = False) -> None:
        if "lossless_ha.heartbeat" in sql:
            if not self.acknowledged:
                raise StatementFailed("deadline_exceeded", "no answer")
            return
        if values:
            assert secret, "a statement with a password must be marked"
            assert sql % tuple("x" for _value in values), "percent signs must be doubled when a value is bound"
        self.statements.append(sql)
        if self.fail_on and self.fail_on in sql:
            self.usable = not self.lose_connection
            raise StatementFailed("sql_error", "broken", errno=self.errno)

    def close(self) -> None:
        pass


@pytest.fixture
def on(monkeypatch: pytest.MonkeyPatch) -> Any:
    def install(server: Server, password_right: bool = True, answer_text: str = "") -> Server:
        monkeypatch.setattr(accounts.Session, "connect", lambda *a, **k: server)
        answer = answer_text or (accounts.RIGHT if password_right else accounts.WRONG)
        monkeypatch.setattr(accounts, "try_password", lambda *a, **k: answer)
        return server

    return install


def converge(
    password: str = CANARY, dry: bool = False, account: accounts.Account = ACCOUNT
) -> account_change.Converged:
    return account_change.converge(Login("root"), account, password, account_change.LoginCheck(""), dry=dry, within=1)


@pytest.mark.parametrize(
    ("super_read_only", "follows", "expected"),
    [
        (False, False, account_change.LOGGED),
        (True, False, account_change.UNLOGGED),
        (True, True, account_change.REPLICATED),
        (False, True, account_change.REPLICATED),
    ],
)
def test_route_depends_on_server_role(super_read_only: bool, follows: bool, expected: str) -> None:
    assert account_change.choose_route(super_read_only=super_read_only, follows=follows) == expected


@pytest.mark.parametrize("duty", accounts.DUTIES)
@pytest.mark.parametrize("names", [OLD, NEW])
def test_duty_grants_have_no_difference_from_themselves(duty: str, names: Dialect) -> None:
    account = accounts.Account("u", "%", duty)
    assert not accounts.difference(accounts.grants_of(duty, names), shown(account, names))


def test_definer_privilege_depends_on_version() -> None:
    def everything(names: Dialect) -> str:
        return ", ".join(privileges for privileges, _subject in accounts.grants_of(accounts.ADMIN, names))

    assert "SET_USER_ID" in everything(OLD) and "SET_ANY_DEFINER" not in everything(OLD)
    assert "SET_ANY_DEFINER" in everything(NEW) and "SET_USER_ID" not in everything(NEW)


def test_no_duty_may_grant_or_read_everything() -> None:
    for duty in accounts.DUTIES:
        for privileges, subject in accounts.grants_of(duty, NEW):
            held = {each.strip() for each in privileges.split(",")}
            assert not held & {"SUPER", "GRANT OPTION", "SYSTEM_USER", "ROLE_ADMIN", "FILE"}
            if subject == "*.*":
                may = {"SELECT"} if duty in (accounts.RECONCILE, accounts.BACKUP) else set()
                assert not held & ({"ALL", "SELECT", "INSERT", "UPDATE", "DELETE"} - may)


@pytest.mark.parametrize("names", [OLD, NEW])
def test_duty_that_reads_everything_writes_only_its_verdicts(names: Dialect) -> None:
    desired = "SELECT, SHOW VIEW, PROCESS, REPLICATION CLIENT, SERVICE_CONNECTION_ADMIN"
    assert accounts.grants_of(accounts.RECONCILE, names) == (
        (desired, "*.*"),
        ("CREATE, INSERT, DELETE", "lossless_ha.differing_table"),
    )


def test_column_privileges_are_compared_regardless_of_grouping() -> None:
    manager = accounts.Account("manager", "%", accounts.MANAGER)
    desired = accounts.grants_of(accounts.MANAGER, NEW)
    others = [line for line in shown(manager) if "`mysql`.`user`" not in line and "mysql.user" not in line]

    def differs(columns: str) -> accounts.Difference:
        return accounts.difference(desired, [*others, f"GRANT {columns} ON `mysql`.`user` TO `manager`@`%`"])

    assert not differs("SELECT (`Host`, `User`, `account_locked`, `Super_priv`)")
    assert differs("SELECT (`Host`, `User`)").lacking
    assert differs("SELECT (`Host`, `User`, `account_locked`, `authentication_string`)").excess == (
        ("SELECT (AUTHENTICATION_STRING)", "mysql.user"),
    )
    assert differs("SELECT, UPDATE (`account_locked`)").excess == (("SELECT, UPDATE (ACCOUNT_LOCKED)", "mysql.user"),)


def test_manager_privileges_are_a_strict_subset_of_admin() -> None:
    def held(duty: str) -> set[str]:
        return {
            p
            for privileges, subject in accounts.grants_of(duty, NEW)
            if subject == "*.*"
            for p in privileges.split(", ")
        }

    assert held(accounts.MANAGER) < held(accounts.ADMIN)
    assert held(accounts.ADMIN) - held(accounts.MANAGER) == {
        "BACKUP_ADMIN", "CLONE_ADMIN", "SESSION_VARIABLES_ADMIN", "SHOW VIEW",
    }  # fmt: skip
    own = {subject: privileges for privileges, subject in accounts.grants_of(accounts.MANAGER, NEW)}
    assert own["lossless_ha.term"] == "INSERT", "membership records are append-only"


def test_excess_grants_are_detected() -> None:
    more = ["GRANT SELECT ON `bank`.* TO `keeper`@`%` WITH GRANT OPTION", "GRANT `r`@`%` TO `keeper`@`%`"]
    lines = [*shown(ACCOUNT), *more]
    found = accounts.difference(accounts.grants_of(accounts.KEEPER, NEW), lines)
    assert found.lacking == ()
    assert found.excess == (("GRANT OPTION, SELECT", "bank.*"),)


def test_new_server_gets_no_transaction_and_is_read_only_again(on: Any) -> None:
    server = on(Server())
    done = converge()
    assert (done.changed, done.via) == (True, account_change.UNLOGGED)
    assert server.statements[:3] == [
        "SET SESSION sql_log_bin = 0",
        "SET GLOBAL read_only = ON",
        "SET GLOBAL super_read_only = OFF",
    ]
    assert "SET GLOBAL super_read_only = ON" in server.statements[-2:]
    assert not any("SET GLOBAL read_only = OFF" in each for each in server.statements)


@pytest.mark.parametrize("lost", [False, True])
@pytest.mark.parametrize("where", ["CREATE USER", "GRANT", "super_read_only = OFF"])
def test_the_server_is_read_only_again_even_after_a_failure(on: Any, where: str, lost: bool) -> None:
    server = on(Server())
    server.fail_on, server.lose_connection = where, lost
    with pytest.raises(HaError):
        converge()
    assert any(
        "super_read_only = ON" in each
        for each in server.statements[server.statements.index("SET GLOBAL read_only = ON") :]
    )


def test_failure_to_restore_super_read_only_is_reported(on: Any) -> None:
    server = on(Server())
    server.fail_on = "super_read_only = ON"
    with pytest.raises(HaError) as caught:
        converge()
    assert caught.value.code == "left_writable"
    assert "SET GLOBAL super_read_only=ON" in caught.value.next_step


def test_a_primary_logs_the_change(on: Any) -> None:
    server = on(Server(super_read_only=0))
    assert converge().via == account_change.LOGGED
    assert not any("sql_log_bin" in each or "read_only" in each for each in server.statements)


def test_replica_is_never_changed_for_a_difference(on: Any) -> None:
    server = on(Server(channels=1), password_right=False)
    done = converge()
    assert (done.changed, done.via, server.statements) == (False, account_change.REPLICATED, [])


@pytest.mark.parametrize("read_only", [0, 1])
def test_correct_account_is_unchanged(on: Any, read_only: int) -> None:
    server = on(Server(super_read_only=read_only, exists=True))
    done = converge()
    assert (done.changed, done.changes, server.statements, done.before) == (False, (), [], done.after)


def test_wrong_password_changes_only_the_password(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True), password_right=False)
    assert converge().changes == ("set the password",)
    assert server.statements == ["ALTER USER IF EXISTS `keeper`@`%%` IDENTIFIED BY %s"]


def changed(**given: Any) -> account_change.Converged:
    trial = account_change.LoginCheck("")
    return account_change.converge(Login("root"), ACCOUNT, CANARY, trial, dry=False, within=1, **given)


def test_keep_old_retains_the_previous_password(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True), password_right=False)
    assert changed(keep_old=True).changes == ("set the password",)
    assert server.statements == ["ALTER USER IF EXISTS `keeper`@`%%` IDENTIFIED BY %s RETAIN CURRENT PASSWORD"]


def test_password_that_cannot_be_retained_is_replaced(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True), password_right=False)
    server.fail_on, server.errno = "RETAIN", 3894
    assert changed(keep_old=True).changes == ("set the password",)
    assert server.statements[-1] == "ALTER USER IF EXISTS `keeper`@`%%` IDENTIFIED BY %s"


@pytest.mark.parametrize(("keep_old", "two", "discarded"), [(False, 1, True), (False, 0, False), (True, 1, False)])
def test_old_password_is_discarded_without_keep_old(on: Any, keep_old: bool, two: int, discarded: bool) -> None:
    server = on(Server(super_read_only=0, exists=True, two_passwords=two))
    done = changed(keep_old=keep_old)
    assert ("ALTER USER IF EXISTS `keeper`@`%` DISCARD OLD PASSWORD" in server.statements) is discarded
    assert ("discard the old password" in done.changes) is discarded


def test_a_missing_tls_requirement_does_not_touch_the_password(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True, ssl=""))
    assert converge(password="").changes == ("change the TLS requirement",)
    assert server.statements == ["ALTER USER IF EXISTS `keeper`@`%` REQUIRE SSL"]


# --- lockouts --------------------------------------------------------------------------------------------------------
NEVER = "ALTER USER IF EXISTS `keeper`@`%` PASSWORD EXPIRE NEVER"
AGAIN = "ALTER USER IF EXISTS `keeper`@`%%` IDENTIFIED WITH `caching_sha2_password` AS %s"


def test_a_new_account_never_expires(on: Any) -> None:
    server = on(Server(super_read_only=0))
    converge()
    assert server.statements[0].endswith("REQUIRE SSL PASSWORD EXPIRE NEVER")


@pytest.mark.parametrize("lifetime", [None, 365])
def test_password_expiry_is_disabled(on: Any, lifetime: Optional[int]) -> None:
    server = on(Server(super_read_only=0, exists=True, lifetime=lifetime))
    assert converge().changes == ("disable password expiry",)
    assert server.statements == [NEVER]


def test_expired_password_is_reset_regardless_of_password_policy(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True, lifetime=None, expired=1), answer_text=accounts.EXPIRED)
    assert converge().changes == ("reset the expired password", "disable password expiry")
    assert server.statements == [AGAIN, NEVER]


def test_expired_password_without_a_given_password_is_an_error(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True, expired=1))
    with pytest.raises(HaError) as caught:
        converge(password="")
    assert (caught.value.code, server.statements) == ("password_missing", [])


def test_failed_login_locking_is_disabled(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True, attempts=3))
    assert converge().changes == ("disable failed-login locking",)
    assert server.statements == ["ALTER USER IF EXISTS `keeper`@`%` FAILED_LOGIN_ATTEMPTS 0 PASSWORD_LOCK_TIME 0"]


def test_password_of_locked_account_is_tested_after_unlocking(on: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    server = on(Server(super_read_only=0, exists=True, attempts=3))

    def try_password(*_a: Any, **_k: Any) -> str:
        if not server.statements:
            raise ConnectFailed("login_failed", "blocked", errno=accounts.BLOCKED)
        return accounts.WRONG

    monkeypatch.setattr(accounts, "try_password", try_password)
    assert converge().changes == ("disable failed-login locking", "set the password")
    assert "ALTER USER IF EXISTS `keeper`@`%%` IDENTIFIED BY %s" in server.statements


@pytest.mark.parametrize("gone", [{"clients": 0}, {"acknowledged": False}])
@pytest.mark.parametrize("exists", [False, True])
def test_change_is_not_logged_without_semi_sync_replicas(on: Any, exists: bool, gone: dict[str, Any]) -> None:
    """A logged account change that waits blocks the replicas' logins, and so waits forever.

    The server may still count replicas that have disconnected.
    """
    server = on(Server(super_read_only=0, exists=exists, lifetime=None, used=1, **gone), answer_text=accounts.EXPIRED)
    done = converge()
    assert (done.changed, done.via, done.pending) == (True, account_change.UNLOGGED, True)
    assert (server.statements[0], server.statements[-1]) == (
        "SET SESSION sql_log_bin = 0",
        "SET SESSION sql_log_bin = 1",
    )
    assert server.statements[1].endswith("PASSWORD EXPIRE INTERVAL 65535 DAY"), "the mark must be set first"
    assert not any("read_only" in each for each in server.statements), "the primary stays as it is"


def test_old_password_is_not_discarded_without_semi_sync_replicas(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True, used=1, two_passwords=1, acknowledged=False))
    assert (converge().changed, server.statements) == (False, [])
    server.acknowledged = True
    assert converge().changes == (accounts.DISCARD,)


def test_change_on_read_only_primary_is_pending(on: Any) -> None:
    server = on(Server(exists=True, lifetime=None, used=1))
    assert converge().pending
    assert "ALTER USER IF EXISTS `keeper`@`%` PASSWORD EXPIRE INTERVAL 65535 DAY" in server.statements


def test_pending_change_is_logged_in_an_order_safe_for_appliers(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True, lifetime=accounts.NOT_LOGGED_YET))
    done = converge()
    assert (done.changed, done.via, done.pending) == (True, account_change.LOGGED, False)
    assert server.statements[0].startswith("CREATE USER IF NOT EXISTS"), "a replica may lack the account"
    assert server.statements[1] == AGAIN
    assert server.statements[-1] == NEVER, "the mark must be removed last"
    assert sum(each.startswith("GRANT") for each in server.statements) == len(accounts.grants_of(accounts.KEEPER, NEW))


def test_pending_mark_stays_without_semi_sync_replicas(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True, lifetime=accounts.NOT_LOGGED_YET, used=1, clients=0))
    done = converge()
    assert (done.changed, done.pending, server.statements) == (False, True, [])


def test_expired_account_is_restored_on_replica_and_promotion_is_not_undone(on: Any) -> None:
    server = on(Server(channels=1, exists=True, lifetime=None, outlived=1), answer_text=accounts.EXPIRED)
    done = converge()
    assert (done.changed, done.via, done.pending) == (True, account_change.UNLOGGED, False)
    assert server.statements == [
        "SET SESSION sql_log_bin = 0",
        "SET GLOBAL super_read_only = OFF",
        NEVER,
        "SET GLOBAL super_read_only = @@GLOBAL.read_only",
        "SET SESSION sql_log_bin = 1",
    ]


@pytest.mark.parametrize("answer_text", [accounts.RIGHT, accounts.WRONG])
def test_account_on_replica_is_unchanged_unless_expired(on: Any, answer_text: str) -> None:
    server = on(Server(channels=1, exists=True, lifetime=None, outlived=1), answer_text=answer_text)
    assert (converge().changed, server.statements) == (False, [])


@pytest.mark.parametrize(("errno", "answer_text"), [(1819, "too weak"), (3638, "used before")])
def test_rejected_password_is_reported_with_its_cause(on: Any, errno: int, answer_text: str) -> None:
    server = on(Server(super_read_only=0, exists=True), password_right=False)
    server.fail_on, server.errno = "IDENTIFIED BY", errno
    with pytest.raises(HaError) as caught:
        converge()
    assert caught.value.code == "password_refused" and answer_text in caught.value.message
    assert CANARY not in repr(caught.value.evidence)


def test_grant_on_a_table_that_does_not_exist_yet(on: Any) -> None:
    server = on(Server(super_read_only=0))
    converge()
    table = [each for each in server.statements if "`heartbeat`" in each]
    assert table == [
        "GRANT INSERT, UPDATE, CREATE ON `lossless_ha`.`heartbeat` TO `keeper`@`%`",
        "REVOKE CREATE ON `lossless_ha`.`heartbeat` FROM `keeper`@`%`",
    ]


@pytest.mark.parametrize("exists", [False, True])
def test_check_mode_reports_the_same_and_changes_nothing(on: Any, exists: bool) -> None:
    real = on(Server(super_read_only=0, exists=exists), password_right=False)
    statements = converge()
    dry = on(Server(super_read_only=0, exists=exists), password_right=False)
    assert converge(dry=True) == statements
    assert real.statements and not dry.statements


def test_no_secret_in_result_or_statement(on: Any) -> None:
    server = on(Server(super_read_only=0, exists=True), password_right=False)
    done = converge()
    assert CANARY not in repr(done) + repr(server.statements)


def test_a_new_account_needs_a_password_in_check_mode_too(on: Any) -> None:
    on(Server())
    with pytest.raises(HaError) as caught:
        converge(password="", dry=True)
    assert caught.value.code == "password_missing"


@pytest.mark.parametrize(
    ("errno", "kind", "works"),
    [
        (1045, "login_failed", False),
        (1820, "login_failed", False),
        (1862, "login_failed", False),
        (3118, "login_failed", True),
        (1227, "failed", True),
        (3032, "failed", True),
    ],
)
def test_login_error_determines_password_status(
    monkeypatch: pytest.MonkeyPatch, errno: int, kind: str, works: bool
) -> None:
    def connect(*_a: Any, **_k: Any) -> Any:
        raise ConnectFailed(kind, "no", errno=errno)

    monkeypatch.setattr(accounts.Session, "connect", connect)
    assert accounts.password_works("h", 1, ACCOUNT, Login("u"), within=1) is works


@pytest.mark.parametrize(
    ("errno", "kind"), [(1040, "failed"), (3955, "login_failed"), (1524, "login_failed"), (0, "timed_out")]
)
def test_error_before_password_check_is_raised(monkeypatch: pytest.MonkeyPatch, errno: int, kind: str) -> None:
    def connect(*_a: Any, **_k: Any) -> Any:
        raise ConnectFailed(kind, "no", errno=errno)

    monkeypatch.setattr(accounts.Session, "connect", connect)
    with pytest.raises(ConnectFailed):
        accounts.password_works("h", 1, ACCOUNT, Login("u"), within=1)


def test_every_privilege_is_explained_in_the_modules_documentation() -> None:
    for duty in accounts.DUTIES:
        note = next(line for line in mysql_account.DOCUMENTATION.split("\n  - ") if f"V({duty})" in line)
        for names in (OLD, NEW):
            for privileges, _subject in accounts.grants_of(duty, names):
                for privilege in privileges.split(", "):
                    assert privilege in note, f"{duty}: {privilege}"


def test_duty_option_offers_every_account_duty() -> None:
    assert tuple(mysql_account.SPEC["duty"]["choices"]) == accounts.DUTIES


def test_random_password_satisfies_validate_password() -> None:
    made = {accounts.random_password() for _each in range(200)}
    assert len(made) == 200 and max(map(len, made)) <= 32, "a replica stores at most 32 characters"
    assert all(re.search(kind, each) for kind in ("[a-z]", "[A-Z]", "[0-9]", r"\W") for each in made)
