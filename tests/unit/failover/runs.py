# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers for runs on the simulated cluster: starting states, interference, and the invariants to check afterwards.

The invariants are those of the design: the final primary has every acknowledged transaction; a demoted primary never
acknowledges; a run that is killed anywhere and repeated converges; nothing is promoted without a proof.
"""

from __future__ import annotations

from pathlib import Path
from typing import Callable, Optional

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, PLANNED, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import Procedure
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import Journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, ON

from .simulated import Cluster, LiveEffects

Adversary = Optional[Callable[[Cluster], None]]
RUNS = iter(range(10**9))
CUT = Request(EMERGENCY, cut=True)
FILTER = {"@filter.channel:.replicate_ignore_db": "big"}


def run(cluster: Cluster, request: Request, directory: Path, **effects: object) -> Report:
    journal = Journal(str(directory), "ledger", f"run-{next(RUNS):09d}")
    return Procedure(LiveEffects(cluster, **effects), cluster.members, request, journal).run()  # type: ignore[arg-type]


def boundaries(make: Callable[[], Cluster], request: Request, directory: Path) -> int:
    """Count the points at which a run can be interrupted."""
    journal = Journal(str(directory), "ledger", f"run-{next(RUNS):09d}")
    effects = LiveEffects(make())
    Procedure(effects, effects.cluster.members, request, journal).run()
    return effects.boundaries


def commit_on_all_writable(cluster: Cluster) -> None:
    """Try a commit on every writable server, and complete waiting commits that can now be acknowledged."""
    cluster.revive_receivers()
    cluster.settle_waiting()
    for server in cluster.open_primaries():
        cluster.commit(server.name)


def after_crash(size: int = 3, k: int = 1) -> Cluster:
    cluster = Cluster(size, k)
    cluster.commit("db1")
    cluster.beat("db1")
    cluster.kill("db1")
    return cluster


def after_crash_with_one_ahead(size: int = 3, k: int = 1, **roles: dict[str, object]) -> Cluster:
    """Return a crashed cluster in which only the last k replicas have the last commit. By default db2 is preferred."""
    cluster = Cluster(size, k, **(roles or {"db2": {"priority": 200}}))
    for server in cluster.followers("db1")[:-k]:
        server.receiver = CONNECTING
    assert cluster.commit("db1")
    cluster.kill("db1")
    return cluster


def after_control_host_partition(size: int = 3, k: int = 1) -> Cluster:
    """Return a cluster whose primary is alive, but for now unreachable from the control host and its replicas."""
    cluster = Cluster(size, k)
    cluster.beat("db1")
    cluster.servers["db1"].reachable = False
    for server in cluster.servers.values():
        if server.receiver == ON:
            server.receiver = CONNECTING
    return cluster


def after_replica_partition(size: int = 3, k: int = 1, receivers: str = CONNECTING) -> Cluster:
    """Return a cluster whose primary is reachable from the control host but partitioned from its replicas."""
    cluster = Cluster(size, k)
    cluster.commit("db1")
    cluster.beat("db1")
    cluster.unheard.add("db1")
    for server in cluster.servers.values():
        if server.receiver == ON:
            server.receiver = receivers
    assert not cluster.commit("db1"), "the partitioned primary still acknowledges"
    return cluster


def after_full_disk(size: int = 3, k: int = 1) -> Cluster:
    """Return a cluster whose primary sends heartbeats but has no disk space for its binlog."""
    cluster = Cluster(size, k)
    cluster.commit("db1")
    cluster.beat("db1")
    cluster.servers["db1"].disk_full = True
    assert not cluster.commit("db1")
    return cluster


def check(cluster: Cluster, new_primary: str) -> None:
    assert cluster.lost(new_primary) == []
    writable = [s.name for s in cluster.open_primaries() if s.reachable]
    assert writable == [new_primary]
    term = cluster.term_of(cluster.servers[new_primary])
    assert term is not None and term.primary_uuid == cluster.servers[new_primary].uuid
    assert term.no_tx_base == cluster.servers[new_primary].no_tx, "the next failover could not be proven"
    assert cluster.commit(new_primary), "the new primary acknowledges nothing"
    deposed_after = False
    for name in cluster.acknowledged_by:
        deposed_after = deposed_after or name == new_primary
        assert not (deposed_after and name != new_primary), f"{name} acknowledged after {new_primary} did"


def check_after_partition(cluster: Cluster, new_primary: str) -> None:
    """Check as ``check`` does, and that no two reachable servers were writable at once.

    Then heal the network partition, and check that the old primary still acknowledges nothing.
    """
    assert cluster.beside == []
    assert cluster.lost(new_primary) == []
    term = cluster.term_of(cluster.servers[new_primary])
    assert term is not None and term.primary_uuid == cluster.servers[new_primary].uuid
    assert cluster.commit(new_primary), "the new primary acknowledges nothing"
    cluster.unheard.clear()
    for _turn in range(3):
        commit_on_all_writable(cluster)
    first = cluster.acknowledged_by.index(new_primary)
    assert "db1" not in cluster.acknowledged_by[first:], "the old primary acknowledged after the new one did"
    assert cluster.lost(new_primary) == []
    old = cluster.servers["db1"]
    assert old.offline and old.prepared and old.source_enabled, "a commit that waited was released"


SITUATIONS: dict[str, tuple[Callable[[], Cluster], Request, Adversary]] = {
    "crash, n=2 k=1": (after_crash, Request(EMERGENCY), commit_on_all_writable),
    "crash, n=4 k=2": (lambda: after_crash(5, 2), Request(EMERGENCY), commit_on_all_writable),
    "crash with catch-up, n=2 k=1": (after_crash_with_one_ahead, Request(EMERGENCY), commit_on_all_writable),
    "switchover, n=2 k=1": (Cluster, Request(PLANNED, primary="db2"), commit_on_all_writable),
    "switchover, n=2 k=2": (lambda: Cluster(3, 2), Request(PLANNED, primary="db2"), commit_on_all_writable),
    "switchover, n=4 k=2": (lambda: Cluster(5, 2), Request(PLANNED, primary="db4"), commit_on_all_writable),
}
