# SPDX-License-Identifier: GPL-3.0-or-later
"""A live primary that cannot commit: it is partitioned from its replicas only, or its disk is full."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Refused
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import Procedure
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import Journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF, ON

from .runs import (
    CUT,
    after_full_disk,
    after_replica_partition,
    boundaries,
    check_after_partition,
    commit_on_all_writable,
    run,
)
from .simulated import Cluster, Killed, LiveEffects


class Unfenced(LiveEffects):
    """A mutant that does not fence the old primary."""

    def fence(self, name: str) -> list[str]:
        return []


class Releasing(LiveEffects):
    """A mutant that makes the old primary read-only, which releases its waiting commits."""

    def fence(self, name: str) -> list[str]:
        server = self.cluster.servers[name]
        server.executed, server.prepared = union([server.executed, *server.prepared]), []
        server.source_enabled = server.writable = False
        return super().fence(name)


@pytest.mark.parametrize("effects", [Unfenced, Releasing])
def test_mutants_unfenced_old_primary_or_released_commits_are_detected(
    tmp_path: Path, effects: type[LiveEffects]
) -> None:
    cluster = after_replica_partition()
    report = Procedure(effects(cluster), cluster.members, CUT, Journal(str(tmp_path), "ledger", "run")).run()
    with pytest.raises(AssertionError):
        check_after_partition(cluster, report.new_primary)


@pytest.mark.parametrize(
    ("left", "expected"),
    [
        ([], ""),
        (["root"], "db1 is fenced, but the sessions of root could not be killed"),
        (HaError("connect_refused", "gone"), "cannot fence db1: gone"),
    ],
)
def test_failed_fencing_is_reported_and_does_not_stop_the_failover(
    tmp_path: Path, left: list[str] | HaError, expected: str
) -> None:
    class FenceFails(LiveEffects):
        def fence(self, name: str) -> list[str]:
            if isinstance(left, HaError):
                raise left
            return left

    cluster = after_replica_partition()
    report = Procedure(FenceFails(cluster), cluster.members, CUT, Journal(str(tmp_path), "ledger", "run")).run()
    assert report.zero_loss == "proven"
    assert [note for note in report.notes if note.startswith(("db1 is", "cannot fence"))] == (
        [expected] if expected else []
    )


@pytest.mark.parametrize("receivers", [CONNECTING, ON])
@pytest.mark.parametrize(("size", "k"), [(3, 1), (4, 2), (5, 2)])
def test_partitioned_primary_is_failed_over_without_releasing_commits(
    tmp_path: Path, size: int, k: int, receivers: str
) -> None:
    cluster = after_replica_partition(size, k, receivers)
    report = run(cluster, CUT, tmp_path)
    assert report.zero_loss == "proven"
    check_after_partition(cluster, report.new_primary)


def test_partition_failover_must_be_requested(tmp_path: Path) -> None:
    with pytest.raises(Refused) as refused:
        run(after_replica_partition(), Request(EMERGENCY), tmp_path)
    assert refused.value.code == "primary_alive"


@pytest.mark.parametrize(("hear", "code"), [(1, ""), (2, "replication_not_cut")])
def test_primary_with_k_connected_replicas_is_not_demoted(tmp_path: Path, hear: int, code: str) -> None:
    cluster = after_replica_partition(5, 2)
    names = ["db2", "db3"][:hear]

    def some_receive(cluster: Cluster) -> None:
        for name in names:
            server = cluster.servers[name]
            if server.receiver in (CONNECTING, ON) and server.source == "db1":
                server.receiver = ON
                server.heartbeats += 1

    some_receive(cluster)
    if code:
        with pytest.raises(Refused) as refused:
            run(cluster, CUT, tmp_path, adversary=some_receive)
        assert refused.value.code == code
        assert all(cluster.servers[n].receiver != OFF for n in ("db2", "db3", "db4", "db5"))
    else:
        report = run(cluster, CUT, tmp_path, adversary=some_receive)
        check_after_partition(cluster, report.new_primary)


@pytest.mark.parametrize(("size", "k"), [(3, 1), (5, 2)])
def test_partition_healing_or_run_killed_at_any_moment_loses_nothing(tmp_path: Path, size: int, k: int) -> None:
    """The run is killed at each boundary, the partition heals there or stays, and the run is repeated."""
    count = boundaries(lambda: after_replica_partition(size, k), CUT, tmp_path / "count")
    assert count > 10
    for heals in (False, True):
        moved = 0
        for place in range(count):
            cluster = after_replica_partition(size, k)
            directory = tmp_path / f"{heals}-{place}"
            with pytest.raises(Killed):
                run(cluster, CUT, directory, kill_at=place, adversary=commit_on_all_writable)
            if heals:
                cluster.unheard.clear()
                commit_on_all_writable(cluster)
            try:
                report = run(cluster, CUT, directory, adversary=commit_on_all_writable)
            except Refused as refused:
                assert heals, refused
                commit_on_all_writable(cluster)
                assert cluster.commit("db1"), "the refusal left the old primary without semi-sync replicas"
                continue
            moved += 1
            if not heals:
                check_after_partition(cluster, report.new_primary)
            assert cluster.lost(report.new_primary) == []
            first = cluster.acknowledged_by.index(report.new_primary)
            assert "db1" not in cluster.acknowledged_by[first:]
        assert moved >= (count if not heals else 5)


@pytest.mark.parametrize(("size", "k"), [(3, 1), (5, 2)])
@pytest.mark.parametrize("space_freed", [False, True])
def test_primary_with_a_full_disk_is_replaced_whenever_space_is_freed(
    tmp_path: Path, size: int, k: int, space_freed: bool
) -> None:
    """The run is killed at each boundary, disk space is freed there or not, and the run is repeated."""
    count = boundaries(lambda: after_full_disk(size, k), CUT, tmp_path / "count")
    moved = 0
    for place in range(count):
        cluster = after_full_disk(size, k)
        directory = tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, CUT, directory, kill_at=place, adversary=commit_on_all_writable)
        cluster.servers["db1"].disk_full = not space_freed
        commit_on_all_writable(cluster)
        try:
            report = run(cluster, CUT, directory, adversary=commit_on_all_writable)
        except Refused as refused:
            assert space_freed, refused
            commit_on_all_writable(cluster)
            assert cluster.commit("db1"), "the refusal left the old primary without semi-sync replicas"
            continue
        moved += 1
        assert space_freed or report.zero_loss == "proven"
        cluster.servers["db1"].disk_full = False
        commit_on_all_writable(cluster)
        assert cluster.beside == [] and cluster.lost(report.new_primary) == []
        assert "db1" not in cluster.acknowledged_by[cluster.acknowledged_by.index(report.new_primary) :]
    assert moved >= (5 if space_freed else count)


def test_mutant_partial_promotion_is_not_resumed_if_the_old_primary_has_k_replicas(tmp_path: Path) -> None:
    """The run is killed with the elected server writable, and its replicas are manually re-pointed back."""
    count = boundaries(after_replica_partition, CUT, tmp_path / "count")
    seen = 0
    for place in range(count):
        cluster = after_replica_partition()
        directory = tmp_path / str(place)
        with pytest.raises(Killed):
            run(cluster, CUT, directory, kill_at=place)
        elected = next((s for s in cluster.open_primaries() if s.name != "db1"), None)
        term = cluster.term_of(cluster.servers["db1"])
        if elected is None or (term_of := cluster.term_of(elected)) is None or term is None:
            continue
        if term_of.revision > term.revision:
            continue
        cluster.unheard.clear()
        other = next(s for s in cluster.servers.values() if s.name not in ("db1", elected.name))
        other.source, other.receiver = "db1", CONNECTING
        commit_on_all_writable(cluster)
        seen += 1
        with pytest.raises(Refused) as refused:
            run(cluster, CUT, directory)
        assert refused.value.code == "topology_several_writable"
    assert seen, "the run was never killed with the elected server writable"
