# SPDX-License-Identifier: GPL-3.0-or-later
"""Read replicas and never_promote in failovers and switchovers, on the simulated cluster."""

from __future__ import annotations

import dataclasses
from pathlib import Path
from typing import Any, Callable, Optional, Sequence

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, PLANNED, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Refused
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF, ON, Observation
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import diagnose

from .runs import boundaries, check, commit_on_all_writable, run
from .simulated import Cluster, Killed

READ = {"acknowledges": False}
DELAYED = {"acknowledges": False, "replication_delay": 3600}
FAILOVER, SWITCHOVER = Request(EMERGENCY), Request(PLANNED, primary="db2")


def healthy() -> Cluster:
    cluster = Cluster(5, 1, db4=READ, db5=DELAYED)
    cluster.commit("db1")
    cluster.beat("db1")
    return cluster


def crashed() -> Cluster:
    cluster = healthy()
    cluster.kill("db1")
    return cluster


def only_received_by(cluster: Cluster, *names: str) -> None:
    """Send the primary's last transaction to these replicas only, then kill the primary."""
    for server in cluster.followers("db1"):
        server.receiver = ON if server.name in names else CONNECTING
    cluster.commit("db1")
    cluster.kill("db1")


def ahead() -> Cluster:
    cluster = healthy()
    only_received_by(cluster, "db4", "db5")
    return cluster


def assert_repointed(cluster: Cluster, primary: str) -> None:
    check(cluster, primary)
    for name in ("db4", "db5"):
        server = cluster.servers[name]
        assert (server.source, server.receiver, server.replica_enabled) == (primary, ON, False)
        assert cluster.servers[primary].executed <= server.executed | server.relay
    row = cluster.term_of(cluster.servers[primary])
    assert row is not None
    assert [(m.name, m.replication_delay) for m in row.read_replicas] == [("db4", 0), ("db5", 3600)]


def assert_stopped_as_errant(cluster: Cluster, primary: str) -> None:
    check(cluster, primary)
    assert [(cluster.servers[name].source, cluster.servers[name].receiver) for name in ("db4", "db5")] == [
        ("db1", OFF)
    ] * 2


@pytest.mark.parametrize(("make", "request_"), [(crashed, FAILOVER), (healthy, SWITCHOVER)])
def test_read_replicas_are_repointed_after_the_new_primary_serves(
    make: Callable[[], Cluster], request_: Request, tmp_path: Path
) -> None:
    def untouched_until_it_serves(cluster: Cluster) -> None:
        if "db2" not in cluster.acknowledged_by:
            assert {cluster.servers[name].source for name in ("db4", "db5")} == {"db1"}

    cluster = make()
    report = run(cluster, request_, tmp_path, adversary=untouched_until_it_serves)
    assert report.read_replicas == {"db4": "follows", "db5": "follows"}
    assert report.topology_after["db4"] == "replica"
    assert_repointed(cluster, "db2")


@pytest.mark.parametrize(
    ("make", "request_", "ends"),
    [
        (crashed, FAILOVER, assert_repointed),
        (healthy, SWITCHOVER, assert_repointed),
        (ahead, FAILOVER, assert_stopped_as_errant),
    ],
)
def test_run_killed_anywhere_has_the_same_result(
    make: Callable[[], Cluster], request_: Request, ends: Any, tmp_path: Path
) -> None:
    for kill_at in range(boundaries(make, request_, tmp_path / "count")):
        cluster, journal = make(), tmp_path / str(kill_at)
        with pytest.raises(Killed):
            run(cluster, request_, journal, kill_at=kill_at, adversary=commit_on_all_writable)
        ends(cluster, run(cluster, request_, journal, adversary=commit_on_all_writable).new_primary)


def test_read_replicas_with_errant_gtids_are_stopped_and_reported(tmp_path: Path) -> None:
    cluster = ahead()
    surplus = str(cluster.servers["db1"].prepared[0])
    report = run(cluster, FAILOVER, tmp_path)
    assert report.zero_loss == "proven"
    assert (report.read_replicas, report.errant) == (
        {"db4": "ahead", "db5": "ahead"},
        {"db4": surplus, "db5": surplus},
    )
    assert_stopped_as_errant(cluster, "db2")
    status = diagnose(cluster.observe())
    for name in ("db4", "db5"):
        assert f"mysql_ha_returning={name}" in status.servers[name].reasons[0]


def test_hung_read_replica_is_not_polled_before_the_new_primary_serves(tmp_path: Path) -> None:
    cluster = crashed()
    cluster.servers["db4"].mysqld = "hung"
    observe = cluster.observe

    def watched(names: Optional[Sequence[str]] = None) -> Observation:
        seen = observe(names)
        assert "db4" not in seen.answers or cluster.servers["db2"].writable
        return seen

    cluster.observe = watched  # type: ignore[method-assign]
    assert run(cluster, FAILOVER, tmp_path).read_replicas == {"db4": "unreachable", "db5": "follows"}
    check(cluster, "db2")


def test_read_replica_dying_during_repoint_does_not_fail_the_run(tmp_path: Path) -> None:
    def dies_when_stopped(cluster: Cluster) -> None:
        if cluster.servers["db4"].receiver == OFF:
            cluster.servers["db4"].mysqld = "dead"

    report = run(crashed(), FAILOVER, tmp_path, adversary=dies_when_stopped)
    assert report.read_replicas == {"db4": "failed", "db5": "follows"}


@pytest.mark.parametrize("configured", [True, False], ids=["configured", "only in the membership record"])
def test_read_replica_connected_to_the_old_primary_does_not_block_failover(configured: bool, tmp_path: Path) -> None:
    cluster = healthy()
    cluster.servers["db1"].reachable = False
    cluster.servers["db2"].receiver = cluster.servers["db3"].receiver = CONNECTING
    if not configured:
        cluster.members = tuple(dataclasses.replace(m, acknowledges=True) for m in cluster.members)
    report = run(cluster, FAILOVER, tmp_path, adversary=lambda cluster: cluster.heartbeat("db1"))
    assert report.zero_loss == "proven" and "silence" not in [phase["name"] for phase in report.phases]
    assert_repointed(cluster, "db2")


def test_registered_replica_is_stopped_whatever_the_inventory_says(tmp_path: Path) -> None:
    cluster = Cluster(3, 1)
    cluster.members = (*cluster.members[:2], dataclasses.replace(cluster.members[2], acknowledges=False))
    only_received_by(cluster, "db3")
    assert run(cluster, FAILOVER, tmp_path).proof["frozen"] == ["db2", "db3"]
    check(cluster, "db3")


def test_stopped_applier_of_a_read_replica_is_not_started(tmp_path: Path) -> None:
    cluster = crashed()
    cluster.servers["db5"].applier_error = "stopped"
    assert run(cluster, FAILOVER, tmp_path).read_replicas["db5"] == "stopped"
    assert cluster.servers["db5"].source == "db1"


@pytest.mark.parametrize(("make", "mode"), [(crashed, EMERGENCY), (healthy, PLANNED)])
@pytest.mark.parametrize("name", ["db4", "db5"])
def test_a_read_replica_is_not_promoted_by_name(make: Any, mode: str, name: str, tmp_path: Path) -> None:
    with pytest.raises(Refused) as refused:
        run(make(), Request(mode, primary=name), tmp_path)
    assert refused.value.code == "not_an_acknowledger"


@pytest.mark.parametrize("mode", [EMERGENCY, PLANNED])
def test_never_promote_in_the_record_applies_to_every_caller(mode: str, tmp_path: Path) -> None:
    cluster = Cluster(3, 1, db2={"never_promote": True, "priority": 200})
    cluster.members = tuple(dataclasses.replace(m, never_promote=False) for m in cluster.members)
    if mode == EMERGENCY:
        cluster.kill("db1")
    assert run(cluster, Request(mode), tmp_path).new_primary == "db3"
    row = cluster.term_of(cluster.servers["db3"])
    assert row is not None and [m.name for m in row.members if m.never_promote] == ["db2"]


@pytest.mark.parametrize(("named", "promoted"), [("auto", "db3"), ("db2", "db2")])
def test_most_advanced_never_promote_replica_is_promoted_only_by_name(tmp_path: Path, named, promoted) -> None:
    cluster = Cluster(3, 1, db2={"never_promote": True})
    only_received_by(cluster, "db2")
    assert run(cluster, Request(EMERGENCY, primary=named), tmp_path).zero_loss == "proven"
    check(cluster, promoted)
