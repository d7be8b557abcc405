# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of adopting an existing server whose root has a password: the logins tried, and the accounts created."""

from __future__ import annotations

import json
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import local_account
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import (
    ConnectFailed,
    Login,
    StatementFailed,
)

CANARY = "canary-root"


class Server:
    """A fake server that accepts one password, and records the executed ``statements``."""

    def __init__(self, password: str, *, read_only: int = 0, plugin: int = 0, follows: int = 0) -> None:
        self.password = password
        self.facts = {"super_read_only": read_only, "plugin": plugin, "channels": follows}
        self.statements: list[str] = []
        self.users: tuple[str, ...] = ()
        self.usable = True

    def connect(self, _name: str, _host: str, _port: int, login: Login, *, within: float) -> Server:
        if self.password is None:
            raise ConnectFailed("refused", "connection refused", errno=2002)
        if login.password != self.password:
            raise ConnectFailed("login_failed", "Access denied", errno=1045)
        return self

    def query(self, _sql: str, *, within: float) -> list[dict[str, str]]:
        return [{"user": user} for user in ("root", *self.users)]

    def one(self, _sql: str, *, within: float) -> dict[str, int]:
        return self.facts

    def execute(self, sql: str, *, within: float) -> None:
        self.statements.append(sql)

    def close(self) -> None:
        pass


def adopt(monkeypatch: pytest.MonkeyPatch, server: Any, password: str = "", dry: bool = False, **files: Any) -> Any:
    monkeypatch.setattr(local_account.Session, "connect", server.connect)
    found = local_account.adopt(Login("root", unix_socket="/s"), password, files, dry=dry, within=1)
    assert CANARY not in json.dumps(found)
    return found


def test_server_with_working_socket_login_is_unchanged(monkeypatch: pytest.MonkeyPatch) -> None:
    server = Server("")
    assert adopt(monkeypatch, server) == {"answers": True, "runs": True, "made": []}
    assert not server.statements


@pytest.mark.parametrize("given", [{"password": CANARY}, {"cnf": {"user": "root", "password": CANARY}}])
def test_password_login_creates_the_local_account_without_binlog(monkeypatch: pytest.MonkeyPatch, given: Any) -> None:
    server = Server(CANARY, read_only=1)
    assert adopt(monkeypatch, server, **given)["made"]
    assert (
        server.statements[0] == "SET SESSION sql_log_bin = 0" and "SET GLOBAL super_read_only = ON" in server.statements
    )
    assert any(each.startswith("CREATE USER IF NOT EXISTS 'lossless_local'@'localhost'") for each in server.statements)


def test_dry_run_creates_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    server = Server(CANARY)
    assert adopt(monkeypatch, server, CANARY, dry=True)["made"] and not server.statements


def test_all_logins_failing_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    found = adopt(monkeypatch, Server(CANARY), "wrong")
    assert (found["answers"], found["runs"]) == (False, True) and "Access denied" in found["msg"]


def test_stopped_server_is_not_a_login_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    server = Server(CANARY)
    server.password = None  # type: ignore[assignment]
    found = adopt(monkeypatch, server)
    assert (found["answers"], found["runs"]) == (False, False)


def test_debian_maintenance_account_is_created(monkeypatch: pytest.MonkeyPatch) -> None:
    """Debian's upgrades alter this account through an init file, and finish only if that succeeds."""
    server = Server("")
    files = {local_account.DEBIAN_CNF: {"user": "debian-sys-maint"}}
    assert adopt(monkeypatch, server, **files)["made"] == ["debian-sys-maint"]
    assert any("'debian-sys-maint'@'localhost' IDENTIFIED WITH auth_socket" in each for each in server.statements)
    server.users, server.statements = ("debian-sys-maint",), []
    assert not adopt(monkeypatch, server, **files)["made"] and not server.statements


def test_replica_promoted_concurrently_stays_writable(monkeypatch: pytest.MonkeyPatch) -> None:
    server = Server("", read_only=1, follows=1)
    adopt(monkeypatch, server, **{local_account.DEBIAN_CNF: {"user": "debian-sys-maint"}})
    assert "SET GLOBAL super_read_only = @@GLOBAL.read_only" in server.statements
    assert not any(each.endswith("_only = ON") for each in server.statements)


def test_account_without_privileges_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    """Root's option file may hold the credentials of a backup account."""

    class Backup(Server):
        def query(self, _sql: str, *, within: float) -> list[dict[str, str]]:
            raise StatementFailed("sql_error", "SELECT command denied", errno=1142)

    found = adopt(monkeypatch, Backup(CANARY), cnf={"user": "backup", "password": CANARY})
    assert not found["answers"] and "cnf: SELECT command denied" in found["msg"]
