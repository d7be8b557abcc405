# SPDX-License-Identifier: GPL-3.0-or-later
"""The failover operations when they partly fail."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import effects as effects_module
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import LiveEffects, ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member, ServerState
from ansible_collections.lossless.mysql_ha.tests.unit.fake_batch import Batches

SUPER, READ_ONLY = "SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF"
ARMED = "is it armed?"
BLOCK = "SET GLOBAL super_read_only = ON"


class Session(Batches):
    """A session that fails the configured statements and ignores the others."""

    name = "db1"

    def __init__(self, **_where: Any) -> None:
        self.log: list[str] = []
        self.errors: dict[str, HaError] = {}
        self.usable = True
        self.thread_id = 42
        self.version, self.dialect = "9.7.4", Dialect((9, 7, 4))
        self.armed = 1

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        self.log.append(sql)
        error = self.errors.get(sql)
        if error:
            self.usable = error.code == "sql_error"
            raise error

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        assert "rpl_semi_sync_source_enabled" in sql
        self.execute(ARMED, within=within)
        return {"armed": self.armed, "k": 1}

    def close(self) -> None:
        self.usable = False


class Pool:
    """A pool that opens a new session when the last one broke."""

    login = Login("u")

    def __init__(self) -> None:
        self.opened = [Session()]

    def member(self, name: str) -> Member:
        return Member(name, name)

    def as_source(self, member: Member, _user: str) -> Member:
        return member

    def session(self, _name: str) -> Session:
        if not self.opened[-1].usable:
            self.opened.append(Session())
        return self.opened[-1]

    @property
    def log(self) -> list[str]:
        return [sql for session in self.opened for sql in session.log]


@pytest.fixture
def pool(monkeypatch: pytest.MonkeyPatch) -> Pool:
    monkeypatch.setattr(effects_module.Session, "connect", lambda *_where, **_how: Session())
    return Pool()


def effects(pool: Pool) -> LiveEffects:
    return LiveEffects(pool, "ledger", ReplicationLogin("lossless_repl_", ""), deadline=0.5)  # type: ignore[arg-type]


def failed(errno: int = 1045) -> StatementFailed:
    return StatementFailed("sql_error", f"error {errno}", errno=errno)


@pytest.mark.parametrize("flag", [SUPER, READ_ONLY])
def test_open_writes_tries_both_flags_if_one_fails(pool: Pool, flag: str) -> None:
    pool.opened[0].errors = {flag: failed()}
    with pytest.raises(StatementFailed) as caught:
        effects(pool).open_writes("db1")
    assert caught.value.errno == 1045
    assert pool.log == [SUPER, ARMED, READ_ONLY]


def test_open_writes_reconnects_for_the_second_flag(pool: Pool) -> None:
    pool.opened[0].errors = {SUPER: StatementFailed("connection_lost", "gone")}
    with pytest.raises(HaError):
        effects(pool).open_writes("db1")
    assert [session.log for session in pool.opened] == [[SUPER], [ARMED, READ_ONLY]]


def test_open_writes_reports_both_failures(pool: Pool) -> None:
    pool.opened[0].errors = {SUPER: failed(1), READ_ONLY: failed(2)}
    with pytest.raises(HaError) as caught:
        effects(pool).open_writes("db1")
    assert caught.value.code == "sql_error" and "error 1" in caught.value.message and "error 2" in caught.value.message
    assert len(caught.value.evidence["failures"]) == 2


class SessionWithClients(Session):
    """A partitioned old primary, with one client that this account may not kill and one that has disconnected."""

    def query(self, sql: str, values: Any = (), *, within: float) -> list[dict[str, Any]]:
        assert "performance_schema.threads" in sql and "offline_mode" in self.log[0]
        there = {11: "app", 12: "root", 13: "lossless_keeper", 14: "u", 15: "dba", 16: "late"}
        return [{"id": number, "user": user, "killed": int(user == "late")} for number, user in there.items()]


def test_fence_sets_offline_mode_kills_sessions_and_releases_no_commit(
    pool: Pool, monkeypatch: pytest.MonkeyPatch
) -> None:
    session = SessionWithClients()
    session.errors = {"KILL CONNECTION 12": failed(1095), "KILL CONNECTION 15": failed(1094)}
    monkeypatch.setattr(effects_module.Session, "connect", lambda *_where, **_how: session)
    assert effects(pool).fence("db1") == ["root"]
    assert session.log == ["SET GLOBAL offline_mode = ON", *(f"KILL CONNECTION {n}" for n in (11, 12, 13, 15))]
    assert not session.usable and pool.log == [], "the fence must use a separate connection"


def test_open_writes_is_refused_without_semi_sync(pool: Pool) -> None:
    pool.opened[0].armed = 0
    with pytest.raises(HaError) as caught:
        effects(pool).open_writes("db1")
    assert caught.value.code == "situation_changed"
    assert pool.log == [SUPER, ARMED, BLOCK]


def test_open_writes_is_refused_if_semi_sync_cannot_be_read(pool: Pool) -> None:
    pool.opened[0].errors = {ARMED: failed()}
    with pytest.raises(HaError):
        effects(pool).open_writes("db1")
    assert pool.log == [SUPER, ARMED]


@pytest.mark.parametrize("errno", [1205, 1317])
def test_close_writes_timeout_clears_both_flags(pool: Pool, errno: int) -> None:
    pool.opened[0].errors = {BLOCK: failed(errno)}
    with pytest.raises(HaError) as caught:
        effects(pool).close_writes("db1", 5)
    assert caught.value.code == "writes_not_blocked" and "nothing was changed" in caught.value.message
    assert pool.log[-3:] == [SUPER, ARMED, READ_ONLY]


def test_close_writes_with_failed_rollback_does_not_claim_nothing_changed(pool: Pool) -> None:
    pool.opened[0].errors = {BLOCK: failed(1317), SUPER: failed()}
    with pytest.raises(HaError) as caught:
        effects(pool).close_writes("db1", 5)
    assert caught.value.code == "writes_not_blocked" and "nothing was changed" not in caught.value.message
    assert pool.log[-3:] == [SUPER, ARMED, READ_ONLY]


def test_close_writes_needs_no_login_after_connect_ahead(pool: Pool, monkeypatch: pytest.MonkeyPatch) -> None:
    used, unused, live = Session(), Session(), effects(pool)
    logins = iter((used, unused))
    monkeypatch.setattr(effects_module.Session, "connect", lambda *_where, **_how: next(logins))
    live.connect_ahead("db1")
    live.close_writes("db1", 5)
    assert BLOCK in pool.log and not used.usable
    live.connect_ahead("db1")
    live.release_locks()
    assert not unused.usable


def test_close_writes_propagates_other_errors(pool: Pool) -> None:
    pool.opened[0].errors = {BLOCK: failed(1227)}
    with pytest.raises(StatementFailed) as caught:
        effects(pool).close_writes("db1", 5)
    assert caught.value.errno == 1227


class PartialTransactionReplica(Session):
    """A replica with a partial transaction from a dead source, which can reach only one other member."""

    def __init__(self, ends: str) -> None:
        super().__init__()
        self.ends, self.begun = ends, "a:7"

    def execute(self, sql: str, values: Any = (), *, within: float, secret: bool = False) -> None:
        super().execute(sql, values, within=within)
        if sql.startswith("CHANGE") and values[0] == self.ends:
            self.begun = ""

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        there = {"server_uuid": "u", "super_read_only": 1, "host": "gone", "auto_position": "1", "executed": ""}
        return {**there, "receiver": "OFF", "applier": "ON", "begun": self.begun}


def leave(pool: Pool, monkeypatch: pytest.MonkeyPatch, follower: PartialTransactionReplica) -> None:
    pool.opened = [follower]
    monkeypatch.setattr(effects_module, "CONNECT_SECONDS", 0.1)
    state = ServerState("db1", "u", 1, "9.7.4", GtidSet())
    effects(pool).leave_source(state, [Member(name, name) for name in ("db2", "db3", "db4")])


def test_partial_transaction_is_rolled_back_by_connecting_to_another_source(
    pool: Pool, monkeypatch: pytest.MonkeyPatch
) -> None:
    follower = PartialTransactionReplica("db3")
    leave(pool, monkeypatch, follower)
    assert len([sql for sql in follower.log if sql.startswith("CHANGE")]) == 2
    assert [sql.split(" FOR ")[0] for sql in follower.log[-3:-1]] == ["STOP REPLICA", "RESET REPLICA ALL"]


def test_applier_in_a_partial_transaction_is_not_stopped(pool: Pool, monkeypatch: pytest.MonkeyPatch) -> None:
    """STOP REPLICA would block for a minute."""
    follower = PartialTransactionReplica("nobody")
    with pytest.raises(HaError) as caught:
        leave(pool, monkeypatch, follower)
    assert caught.value.code == "applier_still_on"
    assert not [sql for sql in follower.log if sql.startswith(("STOP REPLICA FOR", "STOP REPLICA SQL", "RESET"))]


def test_transaction_that_just_finished_needs_no_rollback(pool: Pool, monkeypatch: pytest.MonkeyPatch) -> None:
    follower = PartialTransactionReplica("nobody")
    read = effects_module.repoint.stop_receiver

    def once(session: Any, *, within: float) -> Any:
        found = read(session, within=within)
        follower.begun = ""
        return found

    monkeypatch.setattr(effects_module.repoint, "stop_receiver", once)
    leave(pool, monkeypatch, follower)
    assert not [sql for sql in follower.log if sql.startswith("CHANGE")]


@pytest.mark.parametrize(("k", "left"), [(1, ["0", "1", "2", "3"]), (2, ["3"])])
def test_first_commit_waits_until_k_replicas_are_attached(pool: Pool, monkeypatch, k: int, left: list[str]) -> None:
    clients = ["0", "1", "2", "3"]
    monkeypatch.setattr(effects_module.semi_sync, "status", lambda *_what, within: clients.pop(0))
    effects(pool).wait_for_clients("db1", k)
    assert clients == left
