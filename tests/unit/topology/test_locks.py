# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the cluster lock on fake servers: acquiring, error messages, keep-alive, and loss."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import locks
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.locks import LOCK_SECONDS, Locks
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import FAILED, Member, NoAnswer
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import observe
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from ansible_collections.lossless.mysql_ha.tests.unit.fake_batch import Batches

NAMES = ("db1", "db2", "db3")
NAME = "lossless_ha:ledger"


class Server:
    """One server's lock. The ``answers`` event is cleared while the server hangs."""

    def __init__(self) -> None:
        self.holder: Optional[Connection] = None
        self.connections = 0
        self.refuses = False
        self.answers = threading.Event()
        self.answers.set()
        self.freed = threading.Condition()

    def get(self, connection: Connection, wait: float) -> int:
        with self.freed:
            if not self.freed.wait_for(lambda: self.holder in (None, connection), timeout=wait):
                return 0
            self.holder = connection
            return 1

    def free(self, connection: Optional[Connection] = None) -> None:
        with self.freed:
            if connection is None or self.holder is connection:
                self.holder = None
                self.freed.notify_all()


class Connection(Batches):
    """The part of a session that ``Locks`` uses."""

    def __init__(self, name: str, server: Server) -> None:
        self.name = name
        self.server = server
        self.usable = True
        self.patient = False
        self.wait_timeout = 28800
        self.statements: list[str] = []
        self._turn = threading.Lock()
        server.connections += 1

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        self.query(sql, values, within=within)

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        return (self.query(sql, values, within=within) or [{}])[0]

    def query(self, sql: str, values: Any = (), *, within: float) -> list[dict[str, Any]]:
        if not self._turn.acquire(timeout=within):
            raise StatementFailed("deadline_exceeded", f"{self.name}: busy")
        try:
            return self._answer(sql, values, within)
        finally:
            self._turn.release()

    def when_idle(self, sql: str, values: Any = (), *, within: float) -> Optional[list[dict[str, Any]]]:
        if not self._turn.acquire(blocking=False):
            return None
        try:
            return self._answer(sql, values, within)
        finally:
            self._turn.release()

    def _answer(self, sql: str, values: Any, within: float) -> list[dict[str, Any]]:
        self.statements.append(sql)
        if not self.usable:
            raise StatementFailed("connection_lost", f"{self.name}: the connection is gone")
        if not self.server.answers.wait(5 if self.patient else within):
            self.close()
            raise StatementFailed("deadline_exceeded", f"{self.name}: no answer")
        if "GET_LOCK" in sql:
            return [{"got": self.server.get(self, values[1])}]
        if "wait_timeout" in sql:
            self.wait_timeout = values[0] if values else 28800
        elif "RELEASE_LOCK" in sql:
            self.server.free(self)
        elif "CONNECTION_ID" in sql:
            return [{"mine": int(self.server.holder is self)}]
        elif "processlist" in sql and self.server.holder is not None:
            return [{"thread": 7, "user": "lossless_admin", "host": "10.0.0.9:1", "program": "lossless.mysql_ha run-1"}]
        return []

    def close(self) -> None:
        self.usable = False
        self.server.free(self)

    def busy(self) -> Any:
        """Simulate a statement of the run that is executing on this connection."""
        return self._turn


@pytest.fixture
def servers(monkeypatch: pytest.MonkeyPatch) -> Iterator[dict[str, Server]]:
    played = {name: Server() for name in NAMES}

    def connect(name: str, *_where: Any, **_how: Any) -> Connection:
        if played[name].refuses:
            raise observe.ConnectFailed("refused", f"{name}: refused")
        return Connection(name, played[name])

    monkeypatch.setattr(observe.Session, "connect", connect)
    yield played
    for server in played.values():
        server.answers.set()


def pool() -> Members:
    return Members([Member(name, name) for name in NAMES], Login("lossless_admin", "x"))


def taken(members: Optional[Members] = None, within: float = 0.5) -> Locks:
    mine = Locks(members or pool(), "ledger", within=within)
    mine.take(NAMES, 3)
    return mine


def test_exactly_one_of_two_concurrent_runs_gets_the_lock(servers: dict[str, Server]) -> None:
    """Without the tie-breaker on the first member, each run could lock some members and both would be refused."""

    def run(names: tuple[str, ...], begin: threading.Barrier, outcomes: list[str]) -> None:
        mine = Locks(pool(), "ledger", within=2.0)
        begin.wait()
        try:
            mine.take(names, 3)
            outcomes.append("taken")
        except HaError as error:
            outcomes.append(error.code)
        begin.wait()
        mine.release()

    for _attempt in range(20):
        begin = threading.Barrier(2)
        outcomes: list[str] = []
        threads = [threading.Thread(target=run, args=(names, begin, outcomes)) for names in (NAMES, NAMES[::-1])]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(10)
        assert sorted(outcomes) == ["locked", "taken"]
        assert all(server.holder is None for server in servers.values())


def test_unreachable_member_is_not_the_tie_breaker(servers: dict[str, Server]) -> None:
    servers["db1"].refuses = True
    mine = Locks(pool(), "ledger", within=0.5)
    assert mine.take(NAMES, 2) == ["db2", "db3"]
    mine.release()


def eventually(holds: Callable[[], Any]) -> None:
    ends = time.monotonic() + 5
    while not holds():
        assert time.monotonic() < ends, "the condition did not become true"
        time.sleep(0.005)


def error(call: Callable[[], Any]) -> HaError:
    with pytest.raises(HaError) as caught:
        call()
    return caught.value


def other_holder(server: Server) -> Connection:
    other = Connection("other", server)
    assert other.one("SELECT GET_LOCK(%s, %s) AS got", (NAME, 0), within=1)["got"] == 1
    return other


# --- acquiring -------------------------------------------------------------------------------------------------------
def test_wait_timeout_is_shortened_while_the_lock_is_held(servers: dict[str, Server]) -> None:
    members = pool()
    mine = taken(members)
    sessions = [members.session(name) for name in NAMES]
    assert mine.held == NAMES
    assert [s.wait_timeout for s in sessions] == [LOCK_SECONDS] * 3  # type: ignore[attr-defined]
    mine.check()
    mine.release()
    assert all(server.holder is None for server in servers.values())
    assert [s.wait_timeout for s in sessions] == [28800] * 3  # type: ignore[attr-defined]
    assert [members.session(name) for name in NAMES] == sessions, "the connections stay open"
    assert mine.held == ()


def test_required_number_of_locks_is_sufficient(servers: dict[str, Server]) -> None:
    other_holder(servers["db3"])
    mine = Locks(pool(), "ledger", within=0.5)
    assert mine.take(NAMES, 2) == ["db1", "db2"]
    mine.check()
    mine.release()


def test_holder_is_reported_and_partial_locks_are_released(servers: dict[str, Server]) -> None:
    other = other_holder(servers["db3"])
    refused = error(lambda: Locks(pool(), "ledger", within=0.5).take(NAMES, 3))
    assert refused.code == "locked"
    assert "db3: lossless.mysql_ha run-1 as lossless_admin from 10.0.0.9:1 (thread 7)" in refused.message
    assert refused.evidence["members"] == ["db3"] and set(refused.evidence["holders"]) == {"db3"}
    assert [servers[name].holder for name in NAMES] == [None, None, other]


def test_unreachable_member_is_not_reported_as_another_run(servers: dict[str, Server]) -> None:
    servers["db2"].refuses = True
    refused = error(lambda: Locks(pool(), "ledger", within=0.5).take(NAMES, 3))
    assert refused.code == "locked" and "another run" not in refused.message and "db2: refused" in refused.message
    assert refused.evidence["members"] == ["db2"] and refused.evidence["holders"] == {}
    assert servers["db1"].holder is None


def test_take_waits_for_the_lock(servers: dict[str, Server]) -> None:
    other = other_holder(servers["db2"])
    threading.Timer(0.1, other.close).start()
    mine = Locks(pool(), "ledger", within=0.5)
    assert mine.take(NAMES, 3, wait=3) == list(NAMES)
    mine.release()


def test_held_locks_are_kept_alive_while_waiting_for_another(
    servers: dict[str, Server], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(locks, "KEEP_EVERY", 0.02)
    other = other_holder(servers["db2"])
    members = pool()
    mine = Locks(members, "ledger", within=0.5)
    run = threading.Thread(target=lambda: mine.take(NAMES, 3, wait=5))
    run.start()
    eventually(lambda: "db1" in mine.held)
    session: Any = members.session("db1")
    eventually(lambda: len([s for s in session.statements if "CONNECTION_ID" in s]) > 2)
    other.close()
    run.join(5)
    assert mine.held == NAMES
    mine.release()


def test_lock_acquired_too_late_is_released(servers: dict[str, Server]) -> None:
    members = pool()
    late: Any = members.session("db3")
    servers["db3"].answers.clear()
    mine = Locks(members, "ledger", within=0.1)
    late.patient = True
    assert error(lambda: mine.take(NAMES, 3)).evidence["members"] == ["db3"]
    servers["db3"].answers.set()
    eventually(lambda: any("RELEASE_LOCK" in s for s in late.statements))
    assert servers["db3"].holder is None and mine.held == ()


def test_requiring_more_locks_than_members_is_reported(servers: dict[str, Server]) -> None:
    refused = error(lambda: Locks(pool(), "ledger", within=0.5).take(NAMES, 4))
    assert refused.code == "locked"
    assert (
        refused.message
        == "cannot take the cluster lock: 3 members locked, 4 required, and no other member is reachable"
    )


# --- keep-alive ------------------------------------------------------------------------------------------------------
def test_a_lock_is_kept_alive_while_the_run_waits_for_something_else(
    servers: dict[str, Server], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(locks, "KEEP_EVERY", 0.02)
    members = pool()
    mine = taken(members)
    busy: Any = members.session("db2")
    with busy.busy():
        at_work = len(busy.statements)
        others: list[Any] = [members.session(name) for name in ("db1", "db3")]
        before = [len(s.statements) for s in others]
        eventually(lambda: all(len(s.statements) > n + 3 for s, n in zip(others, before, strict=True)))
        assert len(busy.statements) == at_work, "a second statement was sent on a busy connection"
    eventually(lambda: len(busy.statements) > at_work)
    mine.check()
    mine.release()
    after = len(busy.statements)
    time.sleep(0.1)
    assert len(busy.statements) == after, "a keep-alive was sent after the release"


def test_hung_member_does_not_lose_the_other_locks(servers: dict[str, Server], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(locks, "KEEP_EVERY", 0.02)
    members = pool()
    mine = taken(members)
    servers["db3"].answers.clear()
    well: Any = members.session("db1")
    before = len(well.statements)
    eventually(lambda: len(well.statements) > before + 4)
    servers["db3"].answers.set()
    mine.check()
    mine.release()


# --- losing ----------------------------------------------------------------------------------------------------------
def test_a_connection_that_lost_its_lock_is_never_replaced(servers: dict[str, Server]) -> None:
    members = pool()
    mine = taken(members)
    opened = servers["db2"].connections
    members.session("db2").close()
    assert error(lambda: members.session("db2")).code == "lock_lost"
    seen = members.observe(["db2"], within=0.5).answers["db2"]
    assert isinstance(seen, NoAnswer) and seen.kind == FAILED, "a broken connection does not prove that it is down"
    lost = error(mine.check)
    assert lost.code == "lock_lost" and lost.evidence["members"] == ["db2"] and "db2" in lost.message
    assert error(mine.check).code == "lock_lost", "it stays lost"
    assert servers["db2"].connections == opened
    mine.release()
    members.session("db2")
    assert servers["db2"].connections == opened + 1


def test_a_lock_that_another_holds_by_now_is_lost(servers: dict[str, Server]) -> None:
    mine = taken()
    servers["db1"].free()
    other_holder(servers["db1"])
    assert error(mine.check).evidence["members"] == ["db1"]
    mine.release()
    assert servers["db1"].holder is not None, "another run's lock was released"


def test_loss_detected_by_keep_alive_is_permanent(servers: dict[str, Server]) -> None:
    mine = taken()
    servers["db1"].free()
    mine.keep()
    servers["db1"].get(mine._held["db1"], 0)  # type: ignore[arg-type]
    assert error(mine.check).code == "lock_lost", "another run may have held it in between"
    mine.release()


def test_check_timeout_counts_as_lost(servers: dict[str, Server]) -> None:
    mine = taken(within=0.1)
    servers["db3"].answers.clear()
    assert error(mine.check).evidence["members"] == ["db3"]
    servers["db3"].answers.set()
    mine.release()


def test_failed_release_closes_the_connection(servers: dict[str, Server]) -> None:
    members = pool()
    mine = taken(members, within=0.1)
    session = members.session("db2")
    servers["db2"].answers.clear()
    mine.release()
    assert not session.usable
    assert [servers[name].holder for name in NAMES] == [None] * 3


def test_lock_is_dropped_for_a_restart_and_taken_again(servers: dict[str, Server]) -> None:
    members = pool()
    mine = taken(members)
    mine.drop_for_restart("db2")
    assert servers["db2"].holder is None and mine.held == ("db1", "db3")
    mine.check()
    assert mine.take(["db2"], 1) == ["db2"]
    assert mine.held == NAMES
    mine.check()
    mine.drop_for_restart("db2")
    other_holder(servers["db2"])
    assert error(lambda: mine.take(["db2"], 1)).code == "locked"
    assert mine.held == ("db1", "db3"), "earlier locks stay held until the run ends"
    mine.release()
