# SPDX-License-Identifier: GPL-3.0-or-later
"""The layout planner's answers agree with the manager's verdicts and the real failover procedure, on simulated servers.

Servers of one role are interchangeable, so a case is the number of each role that is lost and that remains. All cases
of up to ``SIZE`` servers are run, with every k, with and without the primary.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Refused
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config, policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.recover import Cause, request_for
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import MAX_COPIES
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import layout as planner
from ansible_collections.lossless.mysql_ha.tests.unit.failover.runs import RUNS, check, run
from ansible_collections.lossless.mysql_ha.tests.unit.failover.simulated import Cluster
from ansible_collections.lossless.mysql_ha.tests.unit.manager.config_samples import cluster_file, manager_file
from ansible_collections.lossless.mysql_ha.tests.unit.manager.simulated_cluster import SimulatedCluster

from .layouts import layout, loss, members

SIZE = int(os.environ.get("LOSSLESS_LAYOUT_SIZE", "4"))
"""The largest number of servers with mixed roles. Clusters of ordinary servers have up to two more."""
KINDS = tuple(f"one/{zone}{role}" for zone in ("lost", "kept") for role in ("", ":never", ":read"))


def cases(primary: str) -> Iterator[tuple[str, int]]:
    """Yield the servers and k. db1 is the primary, and the zone ``lost`` fails."""
    for size in range(2, SIZE + 3):
        for others in itertools.combinations_with_replacement(KINDS if size <= SIZE else KINDS[::3], size - 1):
            servers = " ".join((f"one/{primary}", *others))
            n = sum("read" not in other for other in others)
            yield from ((servers, k) for k in range(1, n + 1) if "lost" in servers)


def after_loss(servers: str, k: int) -> Cluster:
    """Lose the zone just after a commit that only k replicas received: those that are lost, or cannot be promoted."""
    fields = ("city", "zone", "acknowledges", "never_promote")
    given = members(servers)
    cluster = Cluster(len(given), k, **{m.name: {field: getattr(m, field) for field in fields} for m in given})
    replicas = sorted((m for m in given[1:] if m.acknowledges), key=lambda m: (m.zone != "lost", m.promotable))
    for member in replicas[k:]:
        cluster.servers[member.name].receiver = CONNECTING
    assert cluster.commit("db1") and cluster.beat("db1")
    for member in given:
        if member.zone == "lost":
            cluster.kill(member.name)
            cluster.servers[member.name].reachable = False
    cluster.revive_receivers()
    return cluster


def manager_acts(planned: planner.Layout) -> bool:
    """Return whether a manager outside the lost zone starts a failover. Its verdicts ignore read replicas."""
    cluster = SimulatedCluster(len(planned.voters), planned.k)
    cluster.watch(1)
    for name, member in zip(cluster.uuids, planned.voters, strict=True):
        if member.zone == "lost" and name == "db1":
            cluster.hang()
        elif member.zone == "lost":
            cluster.replicas[name].hung = True
    cluster.watch(5)
    return isinstance(policy.decide(cluster.verdict, policy.Rules(), policy.Situation(), 0.0), policy.Act)


def promotes(servers: str, k: int, request: Request, directory: Path) -> tuple[int, int] | None:
    """Run the failover. Return the new k and reserve, having checked that commits complete; None if it refuses."""
    cluster = after_loss(servers, k)
    try:
        run(cluster, request, directory)
    except Refused:
        assert not cluster.open_primaries()
        return None
    (primary,) = cluster.open_primaries()
    check(cluster, primary.name)
    term = cluster.term_of(primary)
    assert term is not None and term.proof == "proven"
    return term.k, term.n - term.k


@pytest.fixture(autouse=True)
def _no_fsync(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "fsync", lambda _descriptor: None)


@functools.cache
def manager_request(**settings: str) -> Request:
    parsed = config.parse(json.dumps(manager_file(clusters=[cluster_file(**settings)]))).clusters[0]
    return request_for(dataclasses.replace(parsed, never=()), Cause())


def compare(servers: str, k: int, directory: Path, **settings: str) -> planner.Loss:
    """Check the planner's answer against the manager's failover, and against an operator's if that is refused."""
    planned, directory = layout(servers, k, **settings), directory / str(next(RUNS))
    expected = loss(planned, "zone one/lost")
    result = promotes(servers, k, manager_request(**settings), directory / "manager")
    assert (result is not None and manager_acts(planned)) == (expected.writes == "failover"), (servers, k, settings)
    if result is None:
        named = next((m.name for m in planned.voters if m.zone == "kept"), "auto")
        result = promotes(servers, k, Request(EMERGENCY, named, lower_k="to_remaining"), directory / "operator")
    assert result == (None if expected.writes == "blocked" else (expected.k, expected.reserve)), (servers, k, settings)
    return expected


def test_loss_with_the_primary(tmp_path: Path) -> None:
    seen = set()
    for servers, k in cases("lost"):
        expected = compare(servers, k, tmp_path)
        seen.add((expected.writes, *expected.causes[:1]))
        # An operator's failover above has already lowered k, so the setting can change no blocked case.
        if expected.writes != "blocked":
            compare(servers, k, tmp_path, lower_k="to_remaining")
        if k <= MAX_COPIES:  # the simulation stores k copies, even where MySQL does not
            cluster = after_loss(servers, k)
            left = [cluster.servers[m.name] for m in members(servers) if m.zone == "kept" and m.acknowledges]
            assert any(not cluster.lost(server.name) for server in left) == expected.data_safe, (servers, k)
    assert seen == {
        ("failover",),
        *(("operator", cause) for cause in ("no_candidate", "k_too_high")),
        *(("blocked", cause) for cause in ("no_quorum", "too_few_replicas")),
    }


def test_approval_for_another_city(tmp_path: Path) -> None:
    kinds = [f"{city}/kept{role}" for city in ("one", "two") for role in ("", ":never")]
    found = [
        compare(" ".join(("one/lost", *others)), 1, tmp_path, other_city="approve")
        for others in itertools.combinations_with_replacement(kinds, 2)
    ]
    assert {each.causes for each in found} == {(), ("other_city",), ("no_candidate",)}


def test_loss_without_the_primary() -> None:
    seen = set()
    for servers, k in cases("kept"):
        planned = layout(servers, k, lower_k="to_remaining")
        expected = loss(planned, "zone one/lost")
        seen.add(expected.writes)
        assert after_loss(servers, k).commit("db1") == (expected.writes == "continue"), (servers, k)
        assert not manager_acts(planned), (servers, k)
    assert seen == {"continue", "blocked"}
