# SPDX-License-Identifier: GPL-3.0-or-later
"""``mysql-ha layout``, from the manager's configuration to the terminal, and the warning of no reserve."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import Snapshot
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config, groups
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.layout import plan_cluster
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import NoAction
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.status import cluster_status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.view import View
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import TIMED_OUT, NoAnswer
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import http_service
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import render
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import diagnose
from ansible_collections.lossless.mysql_ha.tests.unit.failover.simulated import Cluster

from .config_samples import cluster_file, manager_file
from .simulated_cluster import SimulatedCluster
from .test_cli import Session
from .ui_samples import NOW, FakeApi, cluster

MEMBERS = [{"name": f"db{n}", "host": f"h{n}", "city": city} for n, city in enumerate("xxyyz", 1)]
LAYOUT = {"managers": [{"name": "ha1", "city": "x"}], "round_trips": [{"between": ["y", "X"], "rtt": "25ms"}]}


class SemiSyncCluster(SimulatedCluster):
    def _sample(self, name: str, **values: Any) -> Sample:
        return super()._sample(name, replica_enabled=name != "db1", **values)


def configured(**settings: Any) -> config.ClusterConfig:
    entry = cluster_file(**{"members": MEMBERS, **settings})
    return config.parse(json.dumps(manager_file(clusters=[entry]))).clusters[0]


def status_of(simulated: SimulatedCluster, **settings: Any) -> dict[str, Any]:
    simulated.watch(3)
    view = View(configured(**settings), simulated.watched, simulated.verdict, NoAction(), NOW, NOW)
    return cluster_status(view, None, None, (), NOW, simulated.now)


def all_down() -> SimulatedCluster:
    simulated = SimulatedCluster(5, 2)
    simulated.hang()
    for replica in simulated.replicas.values():
        replica.hung = True
    return simulated


@pytest.fixture
def serve(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[dict[str, Any]], Session]]:
    monkeypatch.setattr(http_service, "POLL_S", 0.02)
    session = Session(tmp_path, FakeApi())

    def with_status(status: dict[str, Any]) -> Session:
        session.api.state["clusters"]["ledger"] = status
        return session

    yield with_status
    session.server.close()


def test_report_while_members_are_down(serve: Callable[[dict[str, Any]], Session]) -> None:
    simulated = SemiSyncCluster(5, 2)
    simulated.watch(1)
    simulated.hang()
    simulated.replicas["db2"].hung = True
    session = serve(status_of(simulated, layout=LAYOUT))
    assert session.run("layout", "ledger") == 0
    assert session.out.startswith("ledger: 5 servers, n=4, k=2; managers: ha1\n")
    assert "  Add a manager outside city x.\n" in session.out
    assert "Unreachable or not in the quorum now: db1, db2." in session.out
    assert session.run("layout", "ledger", "--k", "1", "--json") == 0
    assert json.loads(session.out)["levels"]["city"]["data_safe"] is False
    assert session.run("layout", "ledger", "--k", "5") == 1 and "[layout_invalid]" in session.err
    assert session.run("layout", "orders") == 1 and "[unknown_cluster]" in session.err


def test_without_a_membership_record_k_must_be_configured_or_given(serve: Callable[[dict[str, Any]], Session]) -> None:
    session = serve(status_of(all_down()))
    assert session.run("layout", "ledger") == 1 and "Give it with --k." in session.err
    assert session.run("layout", "ledger", "--k", "2") == 0 and "managers' locations are unknown" in session.out
    serve(status_of(all_down(), layout={"acknowledgements": 2}))
    assert session.run("layout", "ledger") == 0 and "k=2 is that of the configuration" in session.out
    serve(cluster())
    assert session.run("layout", "ledger") == 1 and "[layout_unknown]" in session.err


def test_names_cannot_control_the_terminal(serve: Callable[[dict[str, Any]], Session]) -> None:
    with pytest.raises(HaError, match="control character"):
        configured(layout={"managers": [{"name": "ha\x1b[2J"}]})
    # The manager of an earlier release may still send one.
    status = status_of(SimulatedCluster(5, 2), layout={"managers": [{"name": "haESC[2J"}]})
    session = serve(json.loads(json.dumps(status).replace("haESC", r"ha\u001b")))
    assert session.run("layout", "ledger") == 0 and "managers: ha [2J" in session.out


def test_settings_of_the_manager_and_roles_in_the_record_apply() -> None:
    simulated = SimulatedCluster(5, 2)
    assert simulated.term is not None
    *others, last = simulated.term.members
    read_replica = dataclasses.replace(last, acknowledges=False, read_replica=True)
    simulated.term = dataclasses.replace(simulated.term, members=(*others, read_replica))
    for settings, causes in (
        ({}, ["k_too_high"]),
        ({"lower_k": "to_remaining"}, []),
        ({"lower_k": "to_remaining", "other_city": "approve"}, ["other_city"]),
    ):
        losses = plan_cluster("ledger", status_of(simulated, **settings))["losses"]
        assert [x["causes"] for x in losses if (x["place"], x["primary"]) == ("x", "db1")] == [causes]


def test_unreachable_innodb_cluster_is_planned_by_majority() -> None:
    settings = configured(innodb_cluster=True)
    silent = {m.name: NoAnswer(m.name, TIMED_OUT, "no answer") for m in settings.members}
    plan = plan_cluster("ledger", groups.entry(settings, Snapshot("ledger", settings.members, {}, silent), {}, NOW))
    assert plan["summary"][0] == "ledger: InnoDB Cluster of 5, majority 3" and plan["levels"]["city"]["automatic"]


@pytest.mark.parametrize(
    ("layout", "message"),
    [
        ({"k": 2}, "unknown key 'k'"),
        ({"managers": [{"city": "x"}]}, "'name' is missing"),
        ({"round_trips": [{"between": ["x", "y"]}]}, "'rtt' is missing"),
    ],
)
def test_invalid_layout_key_is_rejected(layout: dict[str, Any], message: str) -> None:
    with pytest.raises(HaError, match=message):
        configured(layout=layout)


@pytest.mark.parametrize(("size", "down", "warned"), [(5, 1, False), (5, 2, True), (3, 0, True), (5, 3, False)])
def test_status_says_when_exactly_k_replicas_acknowledge(size: int, down: int, warned: bool) -> None:
    shown = severity.assess("ledger", cluster(n=size - 1, k=2, semi_sync_clients=size - 1 - down), NOW)
    assert ("no reserve" in " ".join(shown.why)) == warned
    servers = Cluster(size, 2)
    for number in range(down):
        servers.kill(f"db{number + 2}")
    observation = servers.observe()
    assert ("no reserve" in " ".join(render.summary(observation, diagnose(observation)))) == warned
