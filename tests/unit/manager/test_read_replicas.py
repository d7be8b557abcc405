# SPDX-License-Identifier: GPL-3.0-or-later
"""How the manager repairs read replicas and reports their status."""

from __future__ import annotations

import dataclasses
import threading
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import auto_repair
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.failover_dry_run import simulate_failover
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.full_check import FullCheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import NoAction
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.repointer import Repointer
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.status import cluster_status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import member_status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import (
    HEALTHY,
    ClusterState,
    MemberState,
    Verdict,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.view import View
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import TermRow
from ansible_collections.lossless.mysql_ha.tests.unit.failover.simulated import Cluster
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import member, registered, uuid

DELAYED = registered(3, acknowledges=False, read_replica=True, replication_delay=3600)
TERM = TermRow(2, 2, uuid(1), (registered(1), registered(2), DELAYED), 1)
MEMBERS = tuple(member(n) for n in (1, 2, 3))
"""A configuration that is older than the membership record."""
FOLLOWS = Sample("db3", 100.0, 100.0, uuid(3), False, receiver="ON", source_uuid=uuid(1), beat_sequence=1)


def config(members: Any = MEMBERS) -> ClusterConfig:
    return ClusterConfig("ledger", members, Login("manager"), ReplicationLogin("repl_", "canary"))


def test_outdated_config_does_not_register_read_replica_as_semi_sync() -> None:
    assert auto_repair.members_to_register(TERM, {"db3": FOLLOWS}, MEMBERS) == ()


@pytest.mark.parametrize(
    ("changes", "found"),
    [
        ({}, False),
        ({"receiver": "OFF"}, False),
        ({"source_uuid": uuid(2)}, True),
        ({"source_uuid": uuid(2), "receiver": "CONNECTING"}, True),
        ({"source_uuid": "", "receiver": "OFF"}, True),
        ({"receiver": "OFF", "error_number": 13114}, True),
        ({"source_uuid": "", "receiver": ""}, False),
        ({"source_uuid": uuid(2), "writable": True}, False),
        ({"source_uuid": uuid(9), "server_uuid": uuid(9)}, False),
        ({"source_uuid": uuid(9), "server_uuid": uuid(1)}, False),
        # A registered semi-sync replica that a failover could not re-point, and one that is just connecting.
        ({"source_uuid": uuid(9), "server_uuid": uuid(2)}, True),
        ({"source_uuid": "", "server_uuid": uuid(2), "receiver": "CONNECTING", "error_number": 2003}, True),
        ({"source_uuid": "", "server_uuid": uuid(2), "receiver": "CONNECTING"}, False),
        ({"server_uuid": uuid(2), "receiver": "OFF", "error_number": 13114}, False),
    ],
)
def test_read_replicas_that_need_repointing_are_selected(changes: dict[str, Any], found: bool) -> None:
    assert bool(auto_repair.replicas_to_repoint(TERM, {"db3": dataclasses.replace(FOLLOWS, **changes)})) == found


@pytest.mark.parametrize(("out", "found"), [("", ("db3",)), ("maintenance", ())])
def test_semi_sync_replica_that_missed_a_failover_is_repointed(out: str, found: tuple[str, ...]) -> None:
    term = dataclasses.replace(TERM, members=(registered(1), registered(2), registered(3, acknowledges=False, out=out)))
    assert auto_repair.replicas_to_repoint(term, {"db3": dataclasses.replace(FOLLOWS, source_uuid=uuid(2))}) == found


def test_repointing_is_delayed_and_does_not_block_loop() -> None:
    now, lines, tried, release = [0.0], [], threading.Semaphore(0), threading.Event()

    def follow(name: str) -> str:
        tried.release()
        assert release.wait(10)
        return "it is ahead"

    replicas = Repointer(lines.append, clock=lambda: now[0])
    replicas.tick("ledger", ["db3"], follow)
    assert not tried.acquire(timeout=0.1)
    now[0] = auto_repair.RETRY_FIRST
    for _tick in range(3):
        replicas.tick("ledger", ["db3"], follow)
    assert tried.acquire(timeout=10)
    release.set()
    replicas.close()
    assert not tried.acquire(blocking=False)
    assert lines == ["ledger: db3 is not replicating from the primary: it is ahead"]


def status(replica: Sample, behind: float, survey: FullCheck | None = None) -> dict[str, Any]:
    """Return the status when the replica has applied nothing for 100 s."""
    primary = Sample("db1", 100.0, 100.0, uuid(1), True, beat_sequence=9, beat_written_at=behind)
    marks = {
        "db1": MemberState(primary, primary, quiet_from=100.0, beat_from=100.0),
        "db3": MemberState(replica, replica, quiet_from=100.0),
    }
    view = View(
        config(), ClusterState(marks, TERM, frozenset({"db3"})), Verdict(HEALTHY, (), "db1"), NoAction(), 0.0, 0.0
    )
    return cluster_status(view, None, None, (), 100.0, 100.0, survey=survey)


def test_a_delayed_replica_within_its_delay_raises_no_alarm() -> None:
    cluster = status(FOLLOWS, 3600.0)
    shown = cluster["members"]["db3"]
    assert (shown["read_replica"], shown["replication_delay_s"], shown["lag_s"]) == (True, 3600, 0.0)
    assert list(member_status.describe_replication_problems(cluster, 100.0)) == []


def test_delayed_replica_stalled_beyond_its_delay_raises_alarm() -> None:
    shown = status(FOLLOWS, 3700.0)["members"]["db3"]
    assert (shown["lag_s"], shown["applies_nothing_s"]) == (100.0, 100.0)


def test_status_names_errant_read_replica() -> None:
    cluster = status(dataclasses.replace(FOLLOWS, receiver="OFF"), 0.0, FullCheck(0.0, 2, errant={"db3": "a:1"}))
    (problem,) = member_status.describe_replication_problems(cluster, 100.0)
    assert problem == "Read replica db3 has errant transactions (a:1)."


def test_failover_dry_run_does_not_count_read_replica_as_semi_sync() -> None:
    cluster = Cluster(3, 1, db3={"acknowledges": False})
    found = simulate_failover(config(cluster.members), cluster.observe())
    assert [reason.code for reason in found.reasons] == ["too_few_acknowledgers_left"]


def test_a_witness_of_the_standby_city_is_shown_as_a_witness():
    assert member_status.traits({"witness": True, "read_replica": True}) == ["witness"]
