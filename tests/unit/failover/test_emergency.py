# SPDX-License-Identifier: GPL-3.0-or-later
"""Emergency failover from a dead or partitioned primary: election, proof and refusals."""

from __future__ import annotations

from pathlib import Path
from typing import Callable

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, PLANNED, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Refused
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import Procedure
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import Journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, ON

from .runs import FILTER, RUNS, after_control_host_partition, after_crash, check, commit_on_all_writable, run
from .simulated import Cluster, LiveEffects, one


def test_failover_after_a_crash_is_proven(tmp_path: Path) -> None:
    cluster = after_crash()
    report = run(cluster, Request(EMERGENCY), tmp_path)
    assert (report.zero_loss, report.new_primary, report.term, report.n, report.k) == ("proven", "db2", 2, 1, 1)
    assert report.proof["required"] == 2 and report.proof["frozen"] == ["db2", "db3"]
    check(cluster, "db2")


def test_most_advanced_replica_is_elected(tmp_path: Path) -> None:
    cluster = Cluster()
    cluster.servers["db2"].receiver = CONNECTING
    cluster.commit("db1")
    cluster.beat("db1")
    cluster.kill("db1")
    report = run(cluster, Request(EMERGENCY), tmp_path)
    assert report.new_primary == "db3"
    check(cluster, "db3")


def test_failover_waits_for_a_slow_applier(tmp_path: Path) -> None:
    cluster = Cluster()
    for name in ("db2", "db3"):
        cluster.servers[name].applier_slow = True
    for _attempt in range(20):
        cluster.commit("db1")
    cluster.beat("db1")
    cluster.kill("db1")
    check(cluster, run(cluster, Request(EMERGENCY), tmp_path).new_primary)


def test_broken_applier_makes_an_equal_replica_be_elected(tmp_path: Path) -> None:
    cluster = Cluster()
    cluster.servers["db2"].applier_error = "duplicate key"
    cluster.beat("db1")
    cluster.kill("db1")
    assert cluster.servers["db2"].relay - cluster.servers["db2"].executed
    report = run(cluster, Request(EMERGENCY), tmp_path)
    assert report.new_primary == "db3"


@pytest.mark.parametrize("mode", ["emergency", "planned"])
def test_replica_with_source_side_semi_sync_is_unblocked_and_promoted(tmp_path: Path, mode: str) -> None:
    """Both sides of semi-sync were enabled with SET PERSIST, so its applier waits for replicas that it lacks."""
    cluster = Cluster()
    for name in ("db2", "db3"):
        cluster.servers[name].source_enabled = True
        cluster.servers[name].settings["@persisted.rpl_semi_sync_source_enabled"] = "ON"
    commit_on_all_writable(cluster)
    assert not cluster.servers["db2"].relay <= cluster.servers["db2"].executed
    if mode == "emergency":
        cluster.kill("db1")
    report = run(cluster, Request(mode, "db2" if mode == "planned" else "auto"), tmp_path)
    assert report.zero_loss == "proven"
    check(cluster, report.new_primary)


def test_promotion_needs_k_replicas_and_a_second_run_converges(tmp_path: Path) -> None:
    cluster = after_crash()
    cluster.servers["db3"].locked_out = True
    with pytest.raises(HaError) as stopped:
        run(cluster, Request(EMERGENCY), tmp_path)
    assert stopped.value.code == "too_few_followers"
    assert cluster.open_primaries() == []
    cluster.servers["db3"].locked_out = False
    check(cluster, run(cluster, Request(EMERGENCY), tmp_path).new_primary)


def test_elected_writable_server_also_leaves_its_source(tmp_path: Path) -> None:
    cluster = after_crash()
    cluster.servers["db3"].writable = True
    report = run(cluster, Request(EMERGENCY), tmp_path)
    assert not cluster.servers[report.new_primary].configured


def test_failover_is_refused_while_the_primary_is_alive(tmp_path: Path) -> None:
    with pytest.raises(Refused) as refused:
        run(Cluster(), Request(EMERGENCY), tmp_path)
    assert refused.value.code == "primary_alive"


def test_missing_replica_refuses_failover_and_restarts_the_other_receiver(tmp_path: Path) -> None:
    cluster = after_crash()
    cluster.servers["db3"].mysqld = "dead"
    with pytest.raises(Refused) as refused:
        run(cluster, Request(EMERGENCY), tmp_path)
    assert refused.value.code == "too_few_acknowledgers"
    assert cluster.servers["db2"].receiver == CONNECTING
    assert cluster.open_primaries() == []


def test_k_2_survives_the_loss_of_one_replica_too(tmp_path: Path) -> None:
    cluster = after_crash(size=5, k=2)
    cluster.servers["db4"].mysqld = "dead"
    report = run(cluster, Request(EMERGENCY), tmp_path)
    assert report.zero_loss == "proven" and report.k == 2
    check(cluster, report.new_primary)


def test_accepted_data_loss_is_recorded(tmp_path: Path) -> None:
    cluster = after_crash(size=4, k=1)
    cluster.servers["db4"].mysqld = "dead"
    report = run(cluster, Request(EMERGENCY, accept_data_loss="a.person"), tmp_path)
    assert (report.zero_loss, report.accepted_by) == ("unproven", "a.person")
    term = cluster.term_of(cluster.servers[report.new_primary])
    assert term is not None and term.proof == "unproven"


@pytest.mark.parametrize(
    ("damage", "code"),
    [
        (lambda c: setattr(c.servers["db1"], "source_enabled", False), "semi_sync_was_off"),
        (lambda c: setattr(c.servers["db1"], "no_tx", 7), "semi_sync_had_degraded"),
        (lambda c: c.servers["db2"].settings.update(relay_log_recovery="ON"), "unsafe_settings"),
        (lambda c: setattr(c, "now", c.now + 60), "semi_sync_unobserved"),
    ],
    ids=["semi-sync off", "degraded", "relay log discarded at restart", "no keeper heartbeat"],
)
def test_no_promotion_without_a_zero_loss_proof(tmp_path: Path, damage: Callable[[Cluster], None], code: str) -> None:
    cluster = Cluster()
    damage(cluster)
    if code != "semi_sync_unobserved":
        cluster.beat("db1")
    cluster.commit("db1")
    cluster.kill("db1")
    with pytest.raises(Refused) as refused:
        run(cluster, Request(EMERGENCY), tmp_path)
    assert code in refused.value.refusal.codes
    assert cluster.open_primaries() == []
    assert all(cluster.servers[n].receiver == CONNECTING for n in ("db2", "db3")), "receivers were not restarted"


def test_unfiltered_replica_is_preferred_and_proven(tmp_path: Path) -> None:
    cluster = after_crash()
    cluster.servers["db2"].settings.update(FILTER)
    report = run(cluster, Request(EMERGENCY), tmp_path)
    assert (report.new_primary, report.zero_loss) == ("db3", "proven")
    check(cluster, "db3")


def test_filtered_replica_is_not_promoted_even_by_name(tmp_path: Path) -> None:
    cluster = after_crash()
    cluster.servers["db2"].settings.update(FILTER)
    with pytest.raises(Refused) as refused:
        run(cluster, Request(EMERGENCY, primary="db2"), tmp_path / "refused")
    assert refused.value.refusal.codes == ("incomplete_data",)
    assert cluster.open_primaries() == []
    report = run(cluster, Request(EMERGENCY, primary="db2", accept_data_loss="a.person"), tmp_path / "accepted")
    assert (report.new_primary, report.zero_loss) == ("db2", "unproven")


def test_no_promotion_if_only_a_filtered_replica_received_everything(tmp_path: Path) -> None:
    cluster = Cluster()
    cluster.servers["db2"].settings.update(FILTER)
    cluster.servers["db3"].receiver = CONNECTING
    cluster.commit("db1")
    cluster.beat("db1")
    cluster.kill("db1")
    with pytest.raises(Refused) as refused:
        run(cluster, Request(EMERGENCY), tmp_path)
    assert refused.value.refusal.codes == ("incomplete_data",)


def test_hung_primary_is_distinguished_from_a_partitioned_control_host(tmp_path: Path) -> None:
    hung = Cluster()
    hung.beat("db1")
    hung.servers["db1"].mysqld = "hung"
    check(hung, run(hung, Request(EMERGENCY), tmp_path / "hung").new_primary)

    cut = Cluster()
    cut.servers["db1"].reachable = False

    def primary_keeps_running(cluster: Cluster) -> None:
        cluster.beat("db1")

    with pytest.raises(Refused) as refused:
        run(cut, Request(EMERGENCY), tmp_path / "cut", adversary=primary_keeps_running)
    assert refused.value.code == "primary_alive_elsewhere"
    assert all(cut.servers[n].receiver == ON for n in ("db2", "db3"))


@pytest.mark.parametrize("ends", [CONNECTING, ON])
def test_buffered_events_of_a_dead_primary_do_not_block_failover(tmp_path: Path, ends: str) -> None:
    """A replica reads its buffered events. Then it sees the connection close, or does not if the primary hangs."""
    cluster = Cluster()
    cluster.commit("db1")
    cluster.beat("db1")
    cluster.servers["db1"].mysqld = "hung"

    def keeps_reading(cluster: Cluster) -> None:
        server = cluster.servers["db3"]
        if server.heartbeats < 5:
            server.heartbeats += 1
        elif ends == CONNECTING:
            cluster.kill("db1")

    check(cluster, run(cluster, Request(EMERGENCY), tmp_path, adversary=keeps_reading).new_primary)


@pytest.mark.parametrize("ago", [0.0, 0.7, 1.3, 2.0])
def test_primary_in_shutdown_is_replaced_while_replicas_are_connected(tmp_path: Path, ago: float) -> None:
    cluster = Cluster()
    cluster.beat("db1")
    cluster.servers["db1"].mysqld = "closing"
    cluster.now += ago
    report = run(cluster, Request(EMERGENCY), tmp_path, adversary=lambda cluster: cluster.heartbeat("db1"))
    assert report.zero_loss == "proven"
    check(cluster, report.new_primary)


def test_firewall_reject_is_treated_as_a_partition(tmp_path: Path) -> None:
    cluster = Cluster()
    cluster.servers["db1"].reachable, cluster.servers["db1"].refuses = False, True

    def primary_keeps_running(cluster: Cluster) -> None:
        cluster.beat("db1")

    with pytest.raises(Refused) as refused:
        run(cluster, Request(EMERGENCY), tmp_path, adversary=primary_keeps_running)
    assert refused.value.code == "primary_alive_elsewhere"
    assert all(cluster.servers[n].receiver == ON for n in ("db2", "db3"))


def test_check_mode_changes_nothing(tmp_path: Path) -> None:
    cluster = after_crash()
    before = {n: vars(s).copy() for n, s in cluster.servers.items()}
    journal = Journal(str(tmp_path / "none"), "ledger", "check")
    report = Procedure(LiveEffects(cluster), cluster.members, Request(EMERGENCY), journal, check_only=True).run()
    assert report.plan and report.changed
    assert before == {n: vars(s) for n, s in cluster.servers.items()}
    assert not (tmp_path / "none").exists()


def test_primary_returning_at_any_moment_loses_nothing(tmp_path: Path) -> None:
    """The primary is partitioned, its replicas keep reconnecting, and it returns at each boundary in turn."""
    for place in range(40):
        cluster = after_control_host_partition()
        seen = {"boundaries": 0}

        def wakes(  # pylint: disable=dangerous-default-value
            cluster: Cluster, place: int = place, seen: dict[str, int] = seen
        ) -> None:
            seen["boundaries"] += 1
            if seen["boundaries"] > place:
                commit_on_all_writable(cluster)

        try:
            report = run(cluster, Request(EMERGENCY), tmp_path / str(place), adversary=wakes)
        except Refused:
            continue
        assert cluster.lost(report.new_primary) == []
        assert "db1" not in cluster.acknowledged_by[cluster.acknowledged_by.index(report.new_primary) :]


def test_run_without_changes_leaves_no_journal(tmp_path: Path) -> None:
    with pytest.raises(Refused):
        run(Cluster(), Request(EMERGENCY), tmp_path)
    assert not list(tmp_path.rglob("*.jsonl"))


def test_manager_heartbeat_counts_skip_the_second_poll(tmp_path: Path) -> None:
    def listens(quiet: dict[str, int]) -> float:
        hung = Cluster()
        hung.beat("db1")
        hung.servers["db1"].mysqld = "hung"
        hung.now += 2
        began = hung.now
        report = run(hung, Request(EMERGENCY, quiet=quiet), tmp_path / str(next(RUNS)))
        check(hung, report.new_primary)
        return hung.now - began

    uuids = [s.uuid for s in Cluster().servers.values()]
    assert listens(dict.fromkeys(uuids, 0)) < 0.5
    # A replica that has received more since, or that the manager did not watch, is polled again.
    assert listens({uuids[1]: 0, uuids[2]: 7}) > 1.0
    assert listens({uuids[1]: 0}) > 1.0


def test_never_promote_replica_is_not_elected(tmp_path: Path) -> None:
    cluster = after_crash()
    assert run(cluster, Request(EMERGENCY, never=("db2",)), tmp_path / "1").new_primary == "db3"
    with pytest.raises(Refused) as refused:
        run(after_crash(), Request(EMERGENCY, never=("db2", "db3")), tmp_path / "2")
    assert refused.value.code == "no_able_candidate"
    assert run(after_crash(), Request(EMERGENCY, primary="db2", never=("db2",)), tmp_path / "3").new_primary == "db2"
    assert run(Cluster(), Request(PLANNED, never=("db2",)), tmp_path / "4").new_primary == "db3"
    with pytest.raises(Refused) as refused:
        run(Cluster(), Request(PLANNED, never=("db2", "db3")), tmp_path / "5")
    assert refused.value.code == "no_candidate"


def test_mutant_election_without_stopped_receivers_loses_an_acknowledged_transaction(tmp_path: Path) -> None:
    class LeavesReceiverRunning(LiveEffects):
        """A mutant that neither re-points one semi-sync replica nor keeps its receiver stopped."""

        def repoint_replicas(self, states, target, *, acknowledge, errant=None):  # type: ignore[no-untyped-def]
            self.forgotten = states[0].name
            return super().repoint_replicas(states[1:], target, acknowledge=acknowledge)

        def leave_source(self, state, others=()):  # type: ignore[no-untyped-def]
            self.cluster.servers[self.forgotten].receiver = CONNECTING
            self.cluster.revive_receivers()
            self.cluster.commit("db1")
            super().leave_source(state, others)

    cluster = after_control_host_partition(4)
    journal = Journal(str(tmp_path), "ledger", "mutant")
    report = Procedure(LeavesReceiverRunning(cluster), cluster.members, Request(EMERGENCY), journal).run()
    assert cluster.lost(report.new_primary), "the mutant was not detected"


def test_receiver_restarted_during_apply_voids_the_proof(tmp_path: Path) -> None:
    class RestartsReceiver(LiveEffects):
        def applied(self, name, gtids, wait):  # type: ignore[no-untyped-def]
            answer = super().applied(name, gtids, wait)
            other = next(n for n in ("db2", "db3") if n != name)
            self.cluster.servers[other].receiver = CONNECTING
            self.cluster.revive_receivers()
            self.cluster.commit("db1")
            return answer

    cluster = after_control_host_partition()
    journal = Journal(str(tmp_path), "ledger", "thawed")
    with pytest.raises(Refused) as refused:
        Procedure(RestartsReceiver(cluster), cluster.members, Request(EMERGENCY), journal).run()
    assert refused.value.code == "too_few_frozen"


def test_mutant_writes_before_semi_sync_are_acknowledged_without_a_replica(tmp_path: Path) -> None:
    class SkipsSemiSync(LiveEffects):
        def enable_semi_sync(self, name, k):  # type: ignore[no-untyped-def]
            self.cluster.servers[name].writable = True
            self.cluster.commit(name)
            return super().enable_semi_sync(name, k)

    cluster = after_crash()
    for server in cluster.servers.values():
        server.replica_enabled = False
    journal = Journal(str(tmp_path), "ledger", "mutant")
    Procedure(SkipsSemiSync(cluster), cluster.members, Request(EMERGENCY), journal).run()
    unsafe = cluster.acknowledged[cluster.acknowledged_by.index("db2")]
    assert not one(*unsafe) <= cluster.servers["db1"].executed
