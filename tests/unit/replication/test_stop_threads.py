# SPDX-License-Identifier: GPL-3.0-or-later
"""Stopping and waiting for a replica: the precondition that keeps writes from blocking, and the timeouts."""

from __future__ import annotations

import sys
import threading
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.tests.unit.fake_time import replace_time

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import repoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import (
    ExecutionOptions,
    StepExecutor,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.steps import StopThreads, WaitReceived
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import session as sessions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.deadline import Deadline
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session, StatementFailed
from ansible_collections.lossless.mysql_ha.tests.unit.fake_batch import Batches
from simulated_cluster import desired_state, lossless, uuid

OPTIONS = ExecutionOptions(statement=1.0, connect=0.2, stall=0.2, receive_within=5.0)


class Server(Batches):
    """A fake primary or replica that reports the values of its fields and stops threads on request."""

    version = "9.7.4"
    dialect = Dialect((9, 7, 4))

    def __init__(self, number: int) -> None:
        self.name = f"s{number}"
        self.uuid = uuid(number)
        self.closed = number != 1
        self.threads = {"IO_THREAD": "ON", "SQL_THREAD": "ON"}
        self.slow = 0
        """The error number of a thread that is slow to stop."""
        self.clients, self.revision = 3, 1
        self.retrieved = self.executed = self.queueing = ""
        self.said: list[str] = []

    def query(self, sql: str, values: Any = (), *, within: float) -> list[dict[str, Any]]:
        """Answer the applier queries: it has no active threads."""
        return [] if "PROCESSLIST_STATE" in sql else [{"io": 1, "gtids": self.executed}]

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        return {
            "server_uuid": self.uuid,
            "read_only": self.closed,
            "super_read_only": self.closed,
            "value": self.clients,
            "host": "h1",
            "receiver": self.threads["IO_THREAD"],
            "applier": self.threads["SQL_THREAD"],
            "source_uuid": uuid(1),
            "retrieved": self.retrieved,
            "queueing": self.queueing,
            "executed": self.executed,
            "tables": 1,
            "revision": self.revision,
        }

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        self.said.append(sql)
        self.threads[sql.split()[2]] = "OFF"
        if self.slow:
            raise StatementFailed("sql_error", "it takes its time", errno=self.slow)


class FakePool:
    def __init__(self) -> None:
        self.servers = {f"s{n}": Server(n) for n in (1, 2, 3, 4)}

    def session(self, name: str) -> Server:
        return self.servers[name]

    def sidecar(self, name: str) -> None:
        return None


def stop(pool: FakePool, clients: int) -> list[str]:
    desired = desired_state((1, 2, 3, 4))
    procedure = StepExecutor(pool, desired, OPTIONS)  # type: ignore[arg-type]
    procedure.do(StopThreads("s3", uuid(3), "s1", clients), lossless(4, 2).observe(desired))
    return pool.servers["s3"].said


STOPPED = ["STOP REPLICA SQL_THREAD FOR CHANNEL ''", "STOP REPLICA IO_THREAD FOR CHANNEL ''"]


@pytest.mark.parametrize("clients", [0, 3])
def test_both_threads_are_stopped_the_applier_first(clients: int) -> None:
    assert stop(FakePool(), clients) == STOPPED


@pytest.mark.parametrize("errno", [1875, 1876])
def test_thread_that_is_slow_to_stop_is_waited_for(errno: int) -> None:
    pool = FakePool()
    pool.servers["s3"].slow = errno
    assert stop(pool, 0) == STOPPED


def test_other_stop_errors_are_raised() -> None:
    pool = FakePool()
    pool.servers["s3"].slow = 1227
    with pytest.raises(StatementFailed):
        stop(pool, 0)


@pytest.mark.parametrize(
    ("which", "fields", "code"),
    [
        ("s1", {"clients": 2}, "situation_changed"),
        ("s1", {"revision": 2}, "situation_changed"),
        ("s1", {"uuid": uuid(2)}, "another_server"),
        ("s3", {"closed": False}, "server_is_writable"),
        ("s3", {"uuid": uuid(2)}, "another_server"),
    ],
)
def test_changed_state_prevents_the_stop(which: str, fields: dict[str, Any], code: str) -> None:
    pool = FakePool()
    for name, value in fields.items():
        setattr(pool.servers[which], name, value)
    with pytest.raises(HaError) as caught:
        stop(pool, 3)
    assert (caught.value.code, pool.servers["s3"].said) == (code, [])


@pytest.mark.parametrize(("thread", "code"), [("IO_THREAD", "receiver_still_on"), ("SQL_THREAD", "applier_still_on")])
def test_a_thread_that_does_not_stop_is_an_error(thread: str, code: str, monkeypatch: pytest.MonkeyPatch) -> None:
    pool = FakePool()
    server = pool.servers["s3"]
    monkeypatch.setattr(server, "execute", lambda *_given, **_more: None)
    server.threads = {"IO_THREAD": "OFF", "SQL_THREAD": "OFF", thread: "ON"}
    with pytest.raises(HaError) as caught:
        stop(pool, 0)
    assert caught.value.code == code


def test_a_server_without_a_channel_has_nothing_to_stop() -> None:
    server: Any = Server(3)
    unconfigured = {**server.one("", within=1), "host": ""}
    server.one = lambda *_given, **_more: unconfigured
    assert not repoint.stop_applier(server, within=1).configured
    assert server.said == []


# --- waiting ---------------------------------------------------------------------------------------------------------
GTIDS = GtidSet.parse(f"{uuid(1)}:1-9")


def wait(server: Server, applied: bool, options: ExecutionOptions = OPTIONS) -> None:
    pool = FakePool()
    pool.servers["s3"] = server
    desired = desired_state((1, 2, 3, 4))
    procedure = StepExecutor(pool, desired, options)  # type: ignore[arg-type]
    procedure.do(WaitReceived("s3", uuid(3), "s1", GTIDS, applied), lossless(4, 2).observe(desired))


@pytest.mark.parametrize(("applied", "code"), [(False, ""), (True, "not_applied")])
def test_received_does_not_count_as_applied(applied: bool, code: str) -> None:
    server = Server(3)
    server.retrieved = str(GTIDS)
    if not code:
        wait(server, applied)
        return
    with pytest.raises(HaError) as caught:
        wait(server, applied)
    assert caught.value.code == code
    server.executed = str(GTIDS)
    wait(server, applied)


def test_nothing_received_is_a_stall() -> None:
    with pytest.raises(HaError) as caught:
        wait(Server(3), False)
    assert caught.value.code == "not_received"
    assert "no progress" in caught.value.message


def test_receiving_a_large_transaction_is_not_a_stall() -> None:
    server = Server(3)
    server.queueing = f"{uuid(1)}:9"
    threading.Timer(0.5, lambda: setattr(server, "retrieved", str(GTIDS))).start()
    wait(server, False)


def test_total_timeout_is_an_error_despite_progress() -> None:
    slow = ExecutionOptions(statement=1.0, stall=60.0, receive_within=0.2)
    with pytest.raises(HaError) as caught:
        wait(Server(3), False, slow)
    assert (caught.value.code, caught.value.next_step) == ("not_received", "Run again a little later.")


def test_poll_of_a_healthy_server_is_never_cut_short(monkeypatch: pytest.MonkeyPatch) -> None:
    """That would lose the connection, and report the poll's error instead of what was waited for."""
    server = Server(2)
    now, looks = [0.0], []
    replace_time(monkeypatch, sleep=lambda seconds: now.__setitem__(0, now[0] + seconds))
    monkeypatch.setattr(repoint, "read_threads", lambda session, within: looks.append(within))
    for within in (0.3, 0.32, 0.349):
        repoint._wait(server, lambda threads: False, repoint.Deadline(within, lambda: now[0]))
    assert len(looks) > 9
    assert min(looks) > 0.099


def test_slow_replica_is_distinguished_from_an_unresponsive_one(monkeypatch: pytest.MonkeyPatch) -> None:
    """The first of two queries uses nearly all the time. The second still gets a reasonable timeout."""
    now, given = [0.0], []

    def query(_session: Session, sql: str, values: Any, within: float, _secret: bool) -> list[dict[str, Any]]:
        given.append(float(within))
        now[0] += 1.47
        return [Server(2).one(sql, values, within=within)]

    monkeypatch.setattr(sessions, "Deadline", lambda within: Deadline(within, lambda: now[0]))
    monkeypatch.setattr(Session, "_query", query)
    repoint.read_threads(Session(None, "s2", "9.7.4"), within=1.5)
    assert given == [1.5, 0.5]
