# SPDX-License-Identifier: GPL-3.0-or-later
"""Snapshots at one GTID set: locks are always released and the applier is always restarted."""

from __future__ import annotations

import os
import signal
from contextlib import contextmanager, nullcontext
from typing import Any, Iterator
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import snapshot
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.queries import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import repoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import read_lock
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF, ON
from ansible_collections.lossless.mysql_ha.tests.unit.consistency.simulated_run import ADMIN, LOGIN, Sim, World, keyed

T = TableName("s", "t")


class Pair:
    """A primary, a replica, and the sessions used for a snapshot."""

    def __init__(self) -> None:
        self.world = World({"t": keyed(1, 2)}, replicas=1)
        self.replica = self.world.nodes["r1"]
        self.primary_session = Sim(self.world.primary, LOGIN.user)
        self.replica_session = Sim(self.replica, LOGIN.user)
        self.primary_admin = Sim(self.world.primary, ADMIN.user)
        self.opened: list[Sim] = []

    def replica_admin(self) -> Any:
        if not self.opened or not self.opened[-1].usable:
            self.opened.append(self.world.connect("r1", "", 0, ADMIN))
        return self.opened[-1]

    @contextmanager
    def at_one_gtid(self, **limits: float) -> Iterator[snapshot.Snapshots]:
        given = {"statement": 5.0, "catch_up": 2.0, **limits}
        with (
            mock.patch.object(repoint.time, "sleep", self.world.sleep),
            snapshot.at_one_gtid(
                self.primary_session,  # type: ignore[arg-type]
                self.replica_session,  # type: ignore[arg-type]
                self.primary_admin,  # type: ignore[arg-type]
                self.replica_admin,
                clock=self.world.clock,
                sleep=self.world.sleep,
                **given,
            ) as held,
        ):
            yield held

    def assert_restored(self) -> None:
        assert self.world.primary.locked_by is None
        for session in (self.primary_session, self.replica_session):
            assert session.snapshot is None and not session.holds
        assert (self.replica.applier, self.replica.until) == (ON, None)


def test_snapshots_are_identical_while_replication_continues() -> None:
    pair = Pair()
    pair.world.writer = lambda world: world.commit(T, 20_000, f"v{world.count}")
    with pair.at_one_gtid() as held:
        assert pair.replica.applier == ON
        there, here = pair.primary_session.snapshot, pair.replica_session.snapshot
        assert there is not None and here is not None
        seen = dict(there[T].rows)
        assert seen == here[T].rows
        pair.world.commit(T, 10_000, "later")
        assert pair.replica.executed == pair.world.primary.executed != held.gtids
        assert pair.replica.tables[T].rows[10_000] == "later"
        assert there[T].rows == here[T].rows == seen
        assert pair.world.primary.locked_by is None
    pair.assert_restored()
    assert pair.replica.executed == pair.world.primary.executed


def test_releasing_tables_allows_ddl_and_keeps_snapshots() -> None:
    pair = Pair()
    with pair.at_one_gtid() as held:
        sessions = (pair.primary_session, pair.replica_session)
        for session in sessions:
            session.query("edges", (T,), within=1.0)
            assert session.holds == {T}
        held.release_tables()
        assert all(session.snapshot is not None and not session.holds for session in sessions)
    pair.assert_restored()


@pytest.mark.parametrize("stays", [True, False], ids=["still running", "stopped again"])
def test_applier_started_by_another_client_invalidates_snapshot(stays: bool) -> None:
    pair = Pair()

    def before(sql: str) -> None:
        if sql.startswith("START TRANSACTION"):
            pair.replica.applier, pair.replica.until = ON, None
            if not stays:
                pair.world.commit(T, 10_000, "in flight")
                pair.replica.apply()
                pair.replica.applier = OFF

    pair.replica.before = before
    with pytest.raises(HaError) as raised, pair.at_one_gtid():
        pytest.fail("a snapshot was opened")
    assert raised.value.code == "replica_moved"
    pair.assert_restored()


@pytest.mark.parametrize("fault", ["error", "lost"])
def test_state_is_restored_after_any_fault(fault: str) -> None:
    whole = Pair()
    with whole.at_one_gtid():
        pass
    failed = 0
    for number in range(1, whole.world.count + 1):
        pair = Pair()
        pair.world.faults[number] = fault
        try:
            with pair.at_one_gtid():
                pass
        except HaError:
            failed += 1
        pair.assert_restored()
    assert failed > 5


@pytest.mark.parametrize("error", [HaError("x", "x"), KeyboardInterrupt(), RuntimeError()])
def test_state_is_restored_after_error_in_comparison(error: BaseException) -> None:
    pair = Pair()
    with pytest.raises(type(error)), pair.at_one_gtid():
        raise error
    pair.assert_restored()


def test_slow_stopping_applier_is_restarted_only_after_it_stopped() -> None:
    """An earlier START would have no effect, and the applier would then stop."""
    pair = Pair()
    pair.world.slow_stop = 6
    over = mock.patch.object(repoint, "Deadline", type("Expired", (repoint.Deadline,), {"over": True}))
    with over, pytest.raises(HaError) as raised, pair.at_one_gtid():
        pass
    assert raised.value.code == "applier_still_on"
    pair.assert_restored()


def test_denied_stop_leaves_applier_running() -> None:
    pair = Pair()

    def before(sql: str) -> None:
        if "REPLICA SQL_THREAD" in sql:
            raise StatementFailed("sql_error", "you need a privilege", errno=1227, evidence={"member": "r1"})

    pair.replica.before = before
    with pytest.raises(StatementFailed) as raised, pair.at_one_gtid():
        pass
    assert raised.value.errno == 1227
    assert pair.world.now < 1001.0
    pair.assert_restored()


def test_stopped_applier_stays_stopped() -> None:
    pair = Pair()
    pair.replica.applier = OFF
    with pair.at_one_gtid():
        pass
    assert pair.replica.applier == OFF
    assert not any("REPLICA SQL_THREAD" in sql for sql in pair.replica.log)
    # It applies nothing either: it was stopped for a reason.
    pair = Pair()
    pair.replica.applier = OFF
    pair.world.commit(T, 20_000, "new")
    with pytest.raises(HaError) as raised, pair.at_one_gtid():
        pass
    assert raised.value.code == "replica_stands_still"
    assert not any("REPLICA SQL_THREAD" in sql for sql in pair.replica.log)


def test_lagging_applier_is_not_stopped() -> None:
    pair = Pair()
    pair.world.commit(T, 20_000, "new")
    pair.replica.apply = lambda: None  # type: ignore[method-assign]
    with pytest.raises(HaError) as raised, pair.at_one_gtid():
        pass
    assert raised.value.code == "replica_late"
    assert not any("REPLICA SQL_THREAD" in sql for sql in pair.replica.log)
    pair.assert_restored()


def test_errant_transactions_are_refused() -> None:
    pair = Pair()
    pair.replica.errant = "ffffffff-0000-0000-0000-000000000000:1-3"
    with pytest.raises(HaError) as raised, pair.at_one_gtid():
        pass
    assert raised.value.code == "errant_transactions"
    assert "ffffffff-0000-0000-0000-000000000000:1-3" in raised.value.message
    pair.assert_restored()


def test_unavailable_lock_blocks_writers_only_briefly() -> None:
    for refused, fails in ((1, False), (4, False), (5, True)):
        pair = Pair()
        pair.world.primary.lock_refused = refused
        if fails:
            with pytest.raises(HaError) as raised, pair.at_one_gtid():
                pass
            assert raised.value.code == "snapshot_not_locked"
        else:
            with pair.at_one_gtid():
                pass
        pair.assert_restored()
        log = pair.world.primary.log
        patience = log.index(f"SET SESSION lock_wait_timeout = {snapshot.LOCK_TIMEOUT}")
        assert patience < log.index("FLUSH TABLES WITH READ LOCK")
        assert snapshot.LOCK_TIMEOUT <= 2


def test_partial_lock_is_released_before_retry() -> None:
    """MySQL keeps the locks acquired so far, which would block writes during the pause."""
    pair = Pair()
    pair.world.primary.lock_refused = 2
    held: list[bool] = []
    real = pair.world.sleep

    def sleep(seconds: float) -> None:
        held.append(pair.world.primary.locked_by is not None)
        real(seconds)

    pair.world.sleep = sleep  # type: ignore[method-assign]
    with pair.at_one_gtid():
        pass
    assert len(held) >= 3 and not any(held)


def test_lock_is_not_requested_during_long_statement() -> None:
    pair = Pair()
    pair.world.primary.long_statements = 5
    with pytest.raises(HaError) as raised, pair.at_one_gtid():
        pass
    assert raised.value.code == "snapshot_not_locked"
    assert not any("FLUSH" in sql for sql in pair.world.primary.log)
    pair.assert_restored()
    pair.world.primary.long_statements = 4
    with pair.at_one_gtid():
        pass
    pair.assert_restored()


def test_replaced_tables_are_reported() -> None:
    pair = Pair()
    with pair.at_one_gtid() as held:
        assert held.changed() == set()
        pair.replica.exchanged = {"s/t"}
        assert held.changed() == {"s/t"}
        pair.world.primary.tables[TableName("s", "new")] = keyed(1)
        assert held.changed() == {"s/t", "s/new"}


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_signal_while_applier_is_stopped_runs_cleanup(number: int) -> None:
    pair, usual = Pair(), signal.getsignal(number)

    def before(sql: str) -> None:
        if sql.startswith("START TRANSACTION"):
            os.kill(os.getpid(), number)

    pair.replica.before = before
    with pytest.raises(SystemExit) as raised, pair.at_one_gtid():
        pytest.fail("the snapshot was not aborted")
    assert raised.value.code == 128 + number
    pair.assert_restored()
    assert signal.getsignal(number) == usual


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
@pytest.mark.parametrize("word", ["STOP REPLICA", "START REPLICA"])
def test_signal_is_deferred_during_applier_restart(word: str, number: int) -> None:
    pair = Pair()
    sent: list[str] = []

    def before(sql: str) -> None:
        opened = any(each.startswith("START TRANSACTION") for each in pair.replica.log)
        if opened and sql.startswith(word) and not sent:
            sent.append(sql)
            os.kill(os.getpid(), number)

    pair.replica.before = before
    with pytest.raises(SystemExit), pair.at_one_gtid():
        pytest.fail("the snapshot was not aborted")
    assert sent
    pair.assert_restored()


def test_mutant_signal_is_not_deferred(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(snapshot.signals, "deferred", nullcontext)
    with pytest.raises(AssertionError):
        test_signal_is_deferred_during_applier_restart("START REPLICA", signal.SIGTERM)


def test_the_lock_is_held_for_two_statements() -> None:
    pair = Pair()
    with pair.at_one_gtid():
        log = list(pair.world.primary.log)
    assert log[log.index("FLUSH TABLES WITH READ LOCK") :] == [
        "FLUSH TABLES WITH READ LOCK",
        "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY",
        "SELECT @@GLOBAL.gtid_executed AS gtids",
        "UNLOCK TABLES",
        "SET SESSION wait_timeout = @saved_wait_timeout",
        "SAVEPOINT nothing_read",
    ]


def test_failed_unlock_closes_the_connection() -> None:
    pair = Pair()

    def before(sql: str) -> None:
        if sql == "UNLOCK TABLES":
            raise StatementFailed("sql_error", "no", errno=1, evidence={"member": "p"})

    pair.world.primary.before = before
    with pair.at_one_gtid():
        assert not pair.primary_admin.usable
        assert pair.world.primary.locked_by is None
    pair.assert_restored()


def gone(pair: Pair) -> None:
    """Make the replica unreachable just before its snapshot is opened."""

    def before(sql: str) -> None:
        pair.replica.down = sql.startswith("START TRANSACTION")

    pair.replica.before = before


def test_unreachable_replica_is_reported_after_restart_timeout() -> None:
    pair = Pair()
    gone(pair)
    with pytest.raises(HaError) as raised, pair.at_one_gtid():
        pass
    assert raised.value.code == "applier_left_stopped"
    assert "START REPLICA" in raised.value.next_step
    assert pair.world.now < 1000 + 2 * snapshot._RESTART_TIMEOUT


def test_applier_is_restarted_when_replica_returns() -> None:
    pair = Pair()
    gone(pair)
    real = pair.world.sleep

    def sleep(seconds: float) -> None:
        real(seconds)
        if pair.world.now > 1030.0:
            pair.replica.down = False

    pair.world.sleep = sleep  # type: ignore[method-assign]
    with pytest.raises(HaError) as raised, pair.at_one_gtid():
        pass
    assert raised.value.code == "connection_lost"
    pair.assert_restored()


SAID = (
    "Worker 1 failed executing transaction 'ANONYMOUS' at source log b.1, end_log_pos 9; Could not execute Write_rows"
    " event on table s.t; Duplicate entry 'alice-canary' for key 't.PRIMARY', Error_code: 1062"
)


def broken(pair: Pair, until: str) -> None:
    """Make the applier fail on its first transaction, until the given statement."""

    def before(sql: str) -> None:
        if sql.startswith("FLUSH"):
            pair.world.commit(T, 20_000, "new")

    def on_replica(sql: str) -> None:
        if sql == until:
            pair.replica.breaks = ""

    pair.replica.breaks = SAID
    pair.world.primary.before, pair.replica.before = before, on_replica


def snapshot_error(pair: Pair) -> HaError:
    with pytest.raises(HaError) as raised, pair.at_one_gtid():
        pytest.fail("the snapshot was not aborted")
    assert "canary" not in str(raised.value.as_result())
    return raised.value


def test_applier_error_is_redacted() -> None:
    pair = Pair()
    broken(pair, "START REPLICA SQL_THREAD FOR CHANNEL ''")
    late = snapshot_error(pair)
    assert late.code == "replica_late"
    assert "error 1062" in late.message and "on table s.t" in late.message
    pair.assert_restored()
    pair = Pair()
    broken(pair, "")
    stopped = snapshot_error(pair)
    assert stopped.code == "applier_broken" and stopped.next_step
    assert stopped.message.endswith("(1062)") and "on table s.t" in stopped.message
    assert stopped.evidence["errno"] == 1062 and "on table s.t" in stopped.evidence["error"]


def test_applier_start_error_is_redacted() -> None:
    pair = Pair()

    def before(sql: str) -> None:
        if sql.startswith("START REPLICA"):
            evidence = {"member": "r1", "errno": 1290, "applier_error": SAID}
            raise StatementFailed("sql_error", "r1: no 'canary' (1290)", errno=1290, evidence=evidence)

    pair.replica.before = before
    left = snapshot_error(pair)
    assert left.code == "applier_left_stopped" and "no '...' (1290)" in left.message
    assert "on table s.t" in left.evidence["applier_error"]


def test_mutant_no_reconnect() -> None:
    pair = Pair()
    first = pair.replica_admin()
    pair.replica_admin = lambda: first  # type: ignore[method-assign]

    def before(sql: str) -> None:
        if sql.startswith("START TRANSACTION"):
            first.close()

    pair.replica.before = before
    with pytest.raises(HaError) as raised, pair.at_one_gtid():
        pass
    assert raised.value.code == "applier_left_stopped"
    with pytest.raises(AssertionError):
        pair.assert_restored()


def test_mutant_no_check_that_applier_stayed_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(snapshot, "_verify_applier_stayed_stopped", lambda *given: None)
    for stays in (True, False):
        with pytest.raises((AssertionError, pytest.fail.Exception)):
            test_applier_started_by_another_client_invalidates_snapshot(stays)


def test_mutant_no_unlock(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(read_lock, "release_lock", lambda *given: None)
    with pytest.raises(AssertionError):
        test_state_is_restored_after_any_fault("error")


@pytest.mark.parametrize("stops_at", [0, 6], ids=["progressing", "stalled"])
def test_single_threaded_applier_times_out_only_without_progress(stops_at: int) -> None:
    """With UNTIL SQL_AFTER_GTIDS, MySQL 8.0 applies with one thread regardless of its settings."""
    uuid = "00000000-0000-0000-0000-000000000001"
    now, asked = 0.0, 0

    def read_threads(*_given: Any, **_more: Any) -> Any:
        nonlocal asked
        asked += 1
        done = min(asked, stops_at or 10, 10)
        state = OFF if done == 10 else ON
        return mock.Mock(executed=GtidSet.parse(f"{uuid}:1-{done}"), applier=state, applier_error=0, applier_message="")

    def sleep(_seconds: float) -> None:
        nonlocal now
        now += 1.5

    with mock.patch.object(repoint, "read_threads", read_threads):
        try:
            snapshot._apply_until(mock.Mock(), f"{uuid}:1-10", 5.0, 2.0, lambda: now, sleep, ran=True)
            late = ""
        except HaError as error:
            late = error.code
    assert late == ("replica_late" if stops_at else "")
