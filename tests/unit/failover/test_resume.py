# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs that are interrupted at every boundary and resumed by the next run, on this host or another."""

from __future__ import annotations

import contextlib
import copy
from pathlib import Path
from typing import Iterator

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, PLANNED, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Refused, Report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import Procedure
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import Journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF

from .runs import SITUATIONS, after_control_host_partition, after_crash, boundaries, check, commit_on_all_writable, run
from .simulated import Cluster, Killed, LiveEffects


@pytest.mark.parametrize("situation", SITUATIONS)
def test_a_run_killed_anywhere_and_run_again_converges(tmp_path: Path, situation: str) -> None:
    make, request, adversary = SITUATIONS[situation]
    count = boundaries(make, request, tmp_path / "count")
    assert count > 10
    for place in range(count):
        cluster = make()
        directory = tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, request, directory, kill_at=place, adversary=adversary)
        report = run(cluster, request, directory, adversary=adversary)
        check(cluster, report.new_primary)


def test_commits_after_an_interrupted_run_allowed_writes_stay_counted(tmp_path: Path) -> None:
    effects = LiveEffects(after_crash())
    Procedure(
        effects, effects.cluster.members, Request(EMERGENCY), Journal(str(tmp_path / "first"), "ledger", "x")
    ).run()
    cluster = after_crash()
    with pytest.raises(Killed):
        run(cluster, Request(EMERGENCY), tmp_path, kill_at=effects.trace.index("open_writes db2") + 1)
    assert cluster.servers["db2"].writable
    cluster.servers["db2"].no_tx = 3
    run(cluster, Request(EMERGENCY), tmp_path)
    term = cluster.term_of(cluster.servers["db2"])
    assert term is not None and (term.primary_uuid, term.no_tx_base) == (cluster.servers["db2"].uuid, 0)


@pytest.mark.extended
@pytest.mark.parametrize("situation", ["crash, n=2 k=1", "switchover, n=2 k=1"])
def test_a_run_killed_twice_converges(tmp_path: Path, situation: str) -> None:
    make, request, adversary = SITUATIONS[situation]
    count = boundaries(make, request, tmp_path / "count")
    for first in range(count):
        for second in range(0, count, 3):
            cluster = make()
            directory = tmp_path / f"{first}-{second}"
            with pytest.raises(Killed):
                run(cluster, request, directory, kill_at=first, adversary=adversary)
            try:
                report = run(cluster, request, directory, kill_at=second, adversary=adversary)
            except Killed:
                report = run(cluster, request, directory, adversary=adversary)
            check(cluster, report.new_primary)


def ended_by_another(directory: Path, place: int) -> Iterator[tuple[Cluster, Report]]:
    """Yield the cluster after a killed run and a promotion from another host; nothing if that one was refused."""
    cluster = after_crash()
    with pytest.raises(Killed):
        run(cluster, Request(EMERGENCY), directory / "first", kill_at=place, adversary=commit_on_all_writable)
    with contextlib.suppress(Refused):
        yield cluster, run(cluster, Request(EMERGENCY), directory / "other", adversary=commit_on_all_writable)


@pytest.mark.parametrize("woken", [False, True])
def test_failover_completed_by_another_host_leaves_nothing_to_do(tmp_path: Path, woken: bool) -> None:
    """This also holds if the old primary is back and accepts writes that are never acknowledged."""
    superseded = 0
    for place in range(boundaries(after_crash, Request(EMERGENCY), tmp_path / "count")):
        directory = tmp_path / str(place)
        for cluster, other in ended_by_another(directory, place):
            if woken:
                cluster.servers["db1"].mysqld = "running"
            begun = Journal(str(directory / "first"), "ledger", "z").unfinished()
            try:
                report = run(cluster, Request(EMERGENCY), directory / "first", adversary=commit_on_all_writable)
            except Refused as refused:
                assert begun is None, f"{place}: {refused}"
                continue
            if not report.changed:
                found = (report.ended_elsewhere, report.new_primary, report.term, report.zero_loss)
                assert found == (other.run_id, other.new_primary, other.term, "proven")
                assert "nothing left to do" in report.notes[-1]
                superseded += 1
            assert Journal(str(directory / "first"), "ledger", "z").unfinished() is None
            if not woken:
                check(cluster, other.new_primary)
    assert superseded > 5


def test_mutant_ignoring_the_term_refuses_a_failover_completed_elsewhere(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(plan, "ended_elsewhere", lambda *_arguments: None)
    refusals = []
    for place in range(boundaries(after_crash, Request(EMERGENCY), tmp_path / "count")):
        for cluster, _other in ended_by_another(tmp_path / str(place), place):
            try:
                run(cluster, Request(EMERGENCY), tmp_path / str(place) / "first", adversary=commit_on_all_writable)
            except Refused as refused:
                refusals.append(refused.code)
    assert "primary_alive" in refusals


def test_resumed_run_fails_over_a_new_primary_that_has_died_since(tmp_path: Path) -> None:
    def make() -> Cluster:
        return after_crash(5, 2)

    cluster = make()
    place = boundaries(make, Request(EMERGENCY), tmp_path / "count") // 2
    with pytest.raises(Killed):
        run(cluster, Request(EMERGENCY), tmp_path / "first", kill_at=place)
    other = run(cluster, Request(EMERGENCY), tmp_path / "other")
    cluster.commit(other.new_primary)
    cluster.beat(other.new_primary)
    cluster.kill(other.new_primary)
    report = run(cluster, Request(EMERGENCY, lower_k="to_remaining"), tmp_path / "first")
    assert report.changed and not report.ended_elsewhere and report.new_primary != other.new_primary
    check(cluster, report.new_primary)


def test_an_elected_server_that_dies_at_any_moment_is_replaced(tmp_path: Path) -> None:
    """Scenario 21: the candidate is killed somewhere between its election and its first write, or right after."""
    request = Request(EMERGENCY)

    def make() -> Cluster:
        return after_crash(5, 2)

    replaced = 0
    for place in range(boundaries(make, request, tmp_path / "count")):
        cluster = make()
        directory = tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, request, directory, kill_at=place, adversary=commit_on_all_writable)
        cluster.revive_receivers()
        cluster.kill("db2")
        report = run(cluster, request, directory, adversary=commit_on_all_writable)
        assert report.new_primary != "db2" and report.zero_loss == "proven"
        check(cluster, report.new_primary)
        replaced += 1
    assert replaced > 20


def old_primary_continues(cluster: Cluster) -> None:
    """Do what site.yml or an operator may do between two runs: let the old primary and its replicas continue."""
    old = cluster.servers["db1"]
    old.mysqld, old.writable, old.source_enabled = "running", True, True
    for server in cluster.servers.values():
        if server.source == "db1" and server.receiver == OFF:
            server.receiver = CONNECTING
    cluster.revive_receivers()
    cluster.settle_waiting()
    for _turn in range(3):
        cluster.commit("db1")
    cluster.beat("db1")


@pytest.mark.parametrize("dies_again", [True, False])
@pytest.mark.parametrize(("size", "k"), [(3, 1), (5, 2)])
def test_proof_of_a_killed_run_is_not_reused_after_the_old_primary_continued(
    tmp_path: Path, size: int, k: int, dies_again: bool
) -> None:
    def make() -> Cluster:
        return after_crash(size, k)

    request = Request(EMERGENCY)
    refusals = 0
    for place in range(boundaries(make, request, tmp_path / "count")):
        cluster = make()
        directory = tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, request, directory, kill_at=place)
        old_primary_continues(cluster)
        if dies_again:
            cluster.kill("db1")
        try:
            report = run(cluster, request if dies_again else Request(PLANNED), directory)
        except HaError:
            refusals += 1
            continue
        assert cluster.lost(report.new_primary) == [], f"killed at {place}"
        assert sum(bool(cluster.commit(s.name)) for s in cluster.open_primaries()) <= 1
    assert refusals < 20


@pytest.mark.parametrize(("size", "k"), [(3, 1), (5, 2)])
def test_manually_undone_switchover_leaves_no_replica_with_source_side_semi_sync(
    tmp_path: Path, size: int, k: int
) -> None:
    """Semi-sync had been enabled on the target, and the old primary was manually made writable again."""
    request, armed = Request(PLANNED, primary="db2"), 0
    for place in range(boundaries(lambda: Cluster(size, k), request, tmp_path / "count")):
        cluster = Cluster(size, k)
        directory = tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, request, directory, kill_at=place)
        if cluster.servers["db2"].writable:
            break
        armed += cluster.servers["db2"].source_enabled
        old_primary_continues(cluster)
        assert not run(cluster, Request(PLANNED, primary="db1"), directory).changed
        replicas = [s for s in cluster.servers.values() if s.name != "db1"]
        assert [s.name for s in replicas if s.source_enabled or s.source != "db1"] == [], f"killed at {place}"
        check(cluster, "db1")
    assert armed


def restart_and_forget(cluster: Cluster, name: str) -> None:
    """Simulate a restart, after which the server does not know when it last received anything."""
    server = cluster.servers[name]
    server.mysqld, server.writable = "running", False
    server.last_queued_at = server.last_queued_committed_at = server.last_heartbeat_at = 0.0


def after_elected_died(directory: Path) -> Cluster:
    """Kill the run just before db2 becomes writable. Then db2 dies too, two runs are refused, and it returns."""
    cluster = after_crash()
    effects = LiveEffects(after_crash())
    Procedure(effects, cluster.members, Request(EMERGENCY), Journal(str(directory / "x"), "ledger", "run")).run()
    with pytest.raises(Killed):
        run(cluster, Request(EMERGENCY), directory, kill_at=effects.trace.index("open_writes db2"))
    cluster.kill("db2")
    for _attempt in range(2):
        with pytest.raises(Refused) as refused:
            run(cluster, Request(EMERGENCY), directory)
        assert "too_few_acknowledgers" in [reason.code for reason in refused.value.refusal.reasons]
    restart_and_forget(cluster, "db2")
    return cluster


def test_last_reported_semi_sync_state_survives_refused_runs(tmp_path: Path) -> None:
    cluster = after_elected_died(tmp_path)
    report = run(cluster, Request(EMERGENCY), tmp_path)
    assert report.zero_loss == "proven"
    check(cluster, report.new_primary)


def test_mutant_without_the_carried_semi_sync_state_has_no_proof(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = after_elected_died(tmp_path)
    monkeypatch.setattr(Journal, "of_previous_run", lambda _self, _what: None)
    with pytest.raises(Refused) as refused:
        run(cluster, Request(EMERGENCY), tmp_path)
    codes = [reason["code"] for reason in refused.value.evidence["reasons"]]
    assert codes == ["transactions_discarded", "semi_sync_unobserved"]


def test_old_primary_with_unacknowledged_transactions_does_not_block_a_partial_promotion(
    tmp_path: Path,
) -> None:
    def crashed() -> Cluster:
        cluster = Cluster()
        cluster.beat("db1")
        cluster.unheard.add("db1")
        assert not cluster.commit("db1")
        cluster.unheard.clear()
        cluster.kill("db1")
        return cluster

    seen = 0
    for place in range(boundaries(crashed, Request(EMERGENCY), tmp_path / "count")):
        for turned_back in (False, True):
            cluster = crashed()
            directory = tmp_path / f"{place}-{turned_back}"
            with pytest.raises(Killed):
                run(cluster, Request(EMERGENCY), directory, kill_at=place)
            elected = next(iter(cluster.open_primaries()), None)
            term = cluster.term_of(elected) if elected else None
            if elected is None or term is None or term.term > 1:
                continue
            seen += 1
            old = cluster.servers["db1"]
            # Crash recovery commits unacknowledged transactions. The server starts read-only, with semi-sync off.
            old.mysqld, old.writable, old.source_enabled = "running", False, False
            old.executed, old.prepared = old.executed | old.prepared[0], []
            if turned_back:
                other = next(s for s in cluster.servers.values() if s.name not in ("db1", elected.name))
                other.source, other.receiver = "db1", CONNECTING
                cluster.revive_receivers()
                with pytest.raises(Refused) as refused:
                    run(cluster, Request(EMERGENCY), directory)
                assert refused.value.code == "topology_several_writable"
            else:
                check(cluster, run(cluster, Request(EMERGENCY), directory).new_primary)
    assert seen, "the run was never killed with the elected server writable"


def test_promotion_is_finished_if_the_old_primary_returns_writable_but_fenced(tmp_path: Path) -> None:
    effects = LiveEffects(after_control_host_partition())
    Procedure(effects, effects.cluster.members, Request(EMERGENCY), Journal(str(tmp_path / "first"), "c", "x")).run()
    cluster = after_control_host_partition()
    with pytest.raises(Killed):
        run(cluster, Request(EMERGENCY), tmp_path, kill_at=effects.trace.index("write_term db2"))
    cluster.servers["db1"].reachable = True
    assert not cluster.commit("db1")
    assert run(cluster, Request(EMERGENCY), tmp_path).new_primary == "db2"
    assert cluster.servers["db1"].offline and cluster.commit("db2") and cluster.lost("db2") == []


def test_later_run_cannot_prove_what_the_manager_saw_to_be_false(tmp_path: Path) -> None:
    cluster = after_crash()
    seen = f"{cluster.servers['db1'].uuid}:1-999"
    for request in (Request(EMERGENCY, committed=seen), Request(EMERGENCY), Request(EMERGENCY)):
        with pytest.raises(Refused) as refused:
            run(cluster, request, tmp_path)
        assert refused.value.code == "committed_transactions_missing"
    assert run(cluster, Request(EMERGENCY, accept_data_loss="the DBA"), tmp_path).zero_loss == "unproven"


@pytest.mark.parametrize("second_host", ["first", "other"])
def test_repointed_replica_stays_registered_if_the_next_run_cannot_reach_it(tmp_path: Path, second_host: str) -> None:
    # These servers have no keepers, so after some steps only the journal can supply the proof.
    request, repointed, refusals = Request(EMERGENCY, accept_data_loss="dba"), 0, set()
    for place in range(boundaries(lambda: after_crash(6, 2), Request(EMERGENCY), tmp_path / "count")):
        cluster, directory = after_crash(6, 2), tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, Request(EMERGENCY), directory / "first", kill_at=place)
        cluster.servers["db6"].reachable = False
        try:
            primary = cluster.servers[run(cluster, request, directory / second_host).new_primary]
        except Refused as refused:
            refusals.add(refused.code)
            continue
        if cluster.servers["db6"].source == primary.name:
            assert "db6" in [member.name for member in cluster.term_of(primary).acknowledgers], place
            repointed += 1
    assert repointed > 5
    assert refusals <= {"primary_alive"}  # the killed run had already promoted a server


def test_resumed_run_leaves_out_a_replica_that_no_run_has_reached(tmp_path: Path) -> None:
    def make() -> Cluster:
        cluster = after_crash(5, 2)
        cluster.kill("db5")
        return cluster

    for place in range(boundaries(make, Request(EMERGENCY), tmp_path / "count")):
        cluster, directory = make(), tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, Request(EMERGENCY), directory, kill_at=place)
        primary = cluster.servers[run(cluster, Request(EMERGENCY), directory).new_primary]
        assert [member.name for member in cluster.term_of(primary).acknowledgers] == ["db3", "db4"], place


def test_replica_that_stayed_registered_is_not_repointed_if_it_is_ahead(tmp_path: Path) -> None:
    cluster = Cluster(6, 2)
    cluster.beat("db1")
    for server in cluster.followers("db1")[:-1]:
        server.receiver = CONNECTING
    assert not cluster.commit("db1")
    cluster.kill("db1")
    cluster.servers["db6"].reachable = False

    def kill_after(step: str, directory: Path) -> None:
        rehearsal, journal = LiveEffects(copy.deepcopy(cluster)), Journal(str(directory / "rehearsal"), "ledger", "x")
        Procedure(rehearsal, cluster.members, Request(EMERGENCY), journal).run()
        place = max(number for number, each in enumerate(rehearsal.trace) if each.startswith(step)) + 1
        with pytest.raises(Killed):
            run(cluster, Request(EMERGENCY), directory, kill_at=place)

    kill_after("repoint", tmp_path / "first")
    kill_after("write_term", tmp_path / "other")
    cluster.servers["db6"].reachable = True
    primary = cluster.servers[run(cluster, Request(EMERGENCY), tmp_path / "other").new_primary]
    assert "db6" in [member.name for member in cluster.term_of(primary).acknowledgers]
    assert cluster.servers["db6"].source == "db1"
