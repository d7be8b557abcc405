# SPDX-License-Identifier: GPL-3.0-or-later
"""Planned switchover: nothing is lost, k is kept, and a failure is rolled back."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import PLANNED, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Refused
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import Procedure
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.switchover import VIP_RELEASE_SECONDS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import Journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ON

from .runs import FILTER, RUNS, check, run
from .simulated import Cluster, LiveEffects


@pytest.mark.parametrize("asked", ["auto", "db2"])
def test_switchover_is_refused_if_a_replica_has_filters(tmp_path: Path, asked: str) -> None:
    cluster = Cluster()
    cluster.servers["db2"].settings.update(FILTER)
    with pytest.raises(Refused) as refused:
        run(cluster, Request(PLANNED, primary=asked), tmp_path)
    assert refused.value.code == "not_lossless_lossless_uncertain"
    assert "replicate_ignore_db is big" in str(refused.value)


def test_switchover_makes_the_old_primary_a_replica(tmp_path: Path) -> None:
    cluster = Cluster()
    report = run(cluster, Request(PLANNED, primary="db3"), tmp_path)
    assert (report.new_primary, report.zero_loss, report.n) == ("db3", "proven", 2)
    old = cluster.servers["db1"]
    assert (old.source, old.receiver, old.replica_enabled, old.source_enabled) == ("db3", ON, True, False)
    check(cluster, "db3")


def test_keeper_gets_time_to_see_read_only_before_semi_sync_is_disabled(tmp_path: Path) -> None:
    began: dict[str, float] = {}

    class Recording(LiveEffects):
        def _boundary(self, what: str) -> None:
            began.setdefault(what.split()[0], self.cluster.now)
            super()._boundary(what)

    cluster = Cluster()
    journal = Journal(str(tmp_path), "ledger", f"run-{next(RUNS):09d}")
    Procedure(Recording(cluster), cluster.members, Request(PLANNED), journal).run()
    assert began["disable_semi_sync"] - began["write_term"] >= VIP_RELEASE_SECONDS


@pytest.mark.parametrize(("size", "k"), [(3, 1), (3, 2), (4, 2), (5, 3), (2, 1)])
def test_planned_switchovers_keep_k(tmp_path: Path, size: int, k: int) -> None:
    cluster = Cluster(size, k)
    report = run(cluster, Request(PLANNED), tmp_path)
    assert report.k == k
    check(cluster, report.new_primary)


def test_repeated_switchover_changes_nothing(tmp_path: Path) -> None:
    cluster = Cluster()
    assert run(cluster, Request(PLANNED, primary="db2"), tmp_path).changed
    assert not run(cluster, Request(PLANNED, primary="db2"), tmp_path).changed


def test_a_switchover_that_can_not_block_writes_is_rolled_back(tmp_path: Path) -> None:
    class Busy(LiveEffects):
        def close_writes(self, name: str, budget: float) -> None:
            raise HaError("writes_not_blocked", "a commit waits")

    cluster = Cluster()
    journal = Journal(str(tmp_path), "ledger", "busy")
    with pytest.raises(HaError) as error:
        Procedure(Busy(cluster), cluster.members, Request(PLANNED, primary="db2"), journal).run()
    assert error.value.code == "writes_not_blocked"
    assert cluster.servers["db1"].writable
    assert cluster.servers["db3"].source == "db1"


def interrupted_switchover(cluster: Cluster, directory: Path, faulty: type[LiveEffects]) -> HaError:
    """Run a switchover that fails to block writes, and whose rollback partly fails."""
    journal = Journal(str(directory), "ledger", f"run-{next(RUNS):09d}")
    with pytest.raises(HaError) as error:
        Procedure(faulty(cluster), cluster.members, Request(PLANNED, primary="db2"), journal).run()
    return error.value


def test_failed_rollback_step_does_not_stop_the_others_and_the_next_run_retries_it(tmp_path: Path) -> None:
    class Stuck(LiveEffects):
        """Blocking writes takes effect but times out, and then the primary cannot be made writable."""

        def close_writes(self, name: str, budget: float) -> None:
            super().close_writes(name, budget)
            raise HaError("deadline_exceeded", f"{name}: no answer")

        def open_writes(self, name: str) -> None:
            raise HaError("connect_timed_out", f"{name}: no connection")

    cluster = Cluster()
    error = interrupted_switchover(cluster, tmp_path, Stuck)
    assert error.code == "deadline_exceeded", "the code is that of the failure, not of the rollback"
    assert error.evidence["not_undone"] == ["db1: no connection"]
    assert cluster.servers["db3"].source == "db1", "the other rollback step was not tried"
    assert not cluster.servers["db1"].writable
    report = run(cluster, Request(PLANNED, primary="db2"), tmp_path)
    assert report.resumed
    check(cluster, "db2")


def test_failed_repoint_in_rollback_does_not_keep_the_primary_read_only(tmp_path: Path) -> None:
    class RepointBackFails(LiveEffects):
        def close_writes(self, name: str, budget: float) -> None:
            raise HaError("writes_not_blocked", "a commit waits")

        def repoint_replicas(self, states, target, *, acknowledge, errant=None):  # type: ignore[no-untyped-def]
            if target.name == "db1":
                return {s.name: HaError("deadline_exceeded", f"{s.name}: the operation timed out") for s in states}
            return super().repoint_replicas(states, target, acknowledge=acknowledge)

    cluster = Cluster()
    error = interrupted_switchover(cluster, tmp_path, RepointBackFails)
    assert error.code == "writes_not_blocked" and error.evidence["not_undone"] == ["db3: the operation timed out"]
    assert cluster.servers["db1"].writable and cluster.servers["db3"].source == "db2"
    report = run(cluster, Request(PLANNED, primary="db2"), tmp_path)
    assert report.resumed
    check(cluster, "db2")


class Busy(LiveEffects):
    """The target lags by 20 s of work. For each second that it applies, the primary writes ``share`` seconds more."""

    def __init__(self, cluster: Cluster, share: float) -> None:
        super().__init__(cluster)
        self.share, self.behind = share, 20.0

    def applied(self, name, gtids, wait):
        if not self.cluster.servers["db1"].writable and self.behind > wait:
            return False, self.cluster.servers[name].executed, ""
        self.cluster.now += self.behind
        self.behind *= self.share
        return super().applied(name, gtids, wait)


def test_target_catches_up_in_rounds_before_writes_are_blocked(tmp_path: Path) -> None:
    cluster = Cluster()
    report = Procedure(Busy(cluster, 0.7), cluster.members, Request(PLANNED), Journal(str(tmp_path), "a", "b")).run()
    check(cluster, report.new_primary)


def test_catch_up_ends_if_the_lag_does_not_shrink(tmp_path: Path) -> None:
    cluster = Cluster()
    with pytest.raises(HaError, match="target_behind"):
        Procedure(Busy(cluster, 1.0), cluster.members, Request(PLANNED), Journal(str(tmp_path), "a", "b")).run()
    assert cluster.commit("db1")


def test_catch_up_has_a_total_time_limit(tmp_path):
    cluster, request = Cluster(), Request(PLANNED, switchover_timeout=30)
    with pytest.raises(HaError, match="after 30 s"):
        Procedure(Busy(cluster, 0.7), cluster.members, request, Journal(str(tmp_path), "a", "b")).run()
    assert cluster.commit("db1")


def test_transactions_that_only_queue_for_a_hot_row_do_not_refuse_it(tmp_path):
    cluster, threads = Cluster(), iter(range(100))
    effects = LiveEffects(cluster)
    effects.long_writers = lambda *_arguments: [{"thread": next(threads), "seconds": 3}]
    check(
        cluster,
        Procedure(effects, cluster.members, Request(PLANNED), Journal(str(tmp_path), "a", "b")).run().new_primary,
    )
