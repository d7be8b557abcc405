# SPDX-License-Identifier: GPL-3.0-or-later
"""Write availability and failover readiness of a simulated cluster, tick by tick."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import readiness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.readiness import WriteState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import Verdict
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF

from .fake_mysqld import uuid_of
from .simulated_cluster import SimulatedCluster


class TrackedCluster(SimulatedCluster):
    """A simulation that also tracks the write state, like the loop. ``changes``: overrides for single members."""

    def __init__(self, size: int = 3, k: int = 1) -> None:
        super().__init__(size, k)
        self.outlook = WriteState()
        self.changes: dict[str, dict[str, Any]] = {}

    def poll(self) -> dict[str, Any]:
        found = super().poll()
        for name, answer in found.items():
            if isinstance(answer, Sample):
                common = {"wait_count": self.term.k if self.term else 0, "clients": len(self.replicas)}
                found[name] = dataclasses.replace(answer, **{**common, **self.changes.get(name, {})})
        return found

    def tick(self, *, late: bool = False) -> Verdict:
        found = super().tick(late=late)
        self.outlook = readiness.update_write_state(
            self.outlook, self.watched, found, self.timing, self.wall + self.now
        )
        return found

    @property
    def lasted(self) -> float:
        return self.wall + self.now - self.outlook.since

    @property
    def obstacles(self) -> tuple[str, ...]:
        return readiness.obstacles(self.watched, self.verdict, "never")


@pytest.fixture
def cluster() -> TrackedCluster:
    story = TrackedCluster()
    story.watch(5)
    assert story.outlook.writes == "open" and not story.obstacles
    return story


def test_outage_continues_when_primary_returns_read_only(cluster: TrackedCluster) -> None:
    cluster.kill()
    cluster.watch(3)
    assert cluster.outlook.writes == "closed"
    cluster.revive()
    cluster.writable = False
    cluster.watch(3)
    assert cluster.verdict.verdict == "degraded"
    assert cluster.outlook.writes == "closed" and 5.5 <= cluster.lasted <= 7.5
    cluster.writable = True
    cluster.watch(3)
    assert cluster.outlook.writes == "open" and cluster.lasted < 3.5


@pytest.mark.parametrize("change", [{"writable": False}, {"offline": True}])
def test_read_only_or_offline_primary_is_closed(cluster: TrackedCluster, change: dict[str, Any]) -> None:
    cluster.changes["db1"] = change
    cluster.tick()
    assert cluster.outlook.writes == "closed"


def test_blocked_commits_mean_writes_unavailable(cluster: TrackedCluster) -> None:
    cluster.disk = False
    cluster.watch(4)
    assert cluster.outlook.writes == "waiting" and 3 <= cluster.lasted <= 5
    # A late tick is no evidence that a commit completed.
    cluster.tick(late=True)
    assert cluster.outlook.writes == "waiting"
    cluster.advance(0.5)
    cluster.tick()
    assert cluster.outlook.writes == "waiting" and cluster.lasted > 3


def test_missing_response_is_no_evidence_of_commit(cluster: TrackedCluster) -> None:
    """A primary that is busy with a large transaction responds only intermittently."""
    cluster.disk = False
    cluster.watch(4)
    for reachable in (False, True, False, True):
        cluster.reachable = reachable
        cluster.tick()
        assert cluster.outlook.writes == "waiting" and cluster.lasted > 3
        cluster.advance(0.5)


def test_commits_waiting_for_acknowledgements_mean_writes_unavailable() -> None:
    story = TrackedCluster(size=3, k=2)
    story.watch(5)
    story.replicas["db3"].reachable = story.replicas["db3"].path = False
    story.watch(4)
    assert story.outlook.writes == "waiting" and not story.outlook.large


@pytest.mark.parametrize("change", [{"source_enabled": False}, {"source_active": False}, {"wait_count": 0}])
def test_unacknowledged_commits_are_unsafe(cluster: TrackedCluster, change: dict[str, Any]) -> None:
    cluster.changes["db1"] = change
    cluster.watch(1)
    assert cluster.outlook.writes == "unsafe" and cluster.lasted <= 1.5
    cluster.changes.clear()
    cluster.watch(1)
    assert cluster.outlook.writes == "open"


def test_large_transaction_is_distinguished_from_full_disk(cluster: TrackedCluster) -> None:
    cluster.disk = False
    for _number in range(12):
        received = {"queueing": f"{uuid_of(1)}:77", "relay_bytes": int(cluster.now * 1e6)}
        cluster.changes["db2"] = cluster.changes["db3"] = received
        cluster.tick()
        cluster.advance(0.5)
    assert cluster.outlook.writes == "waiting" and cluster.outlook.large == f"{uuid_of(1)}:77"
    assert cluster.outlook.wake_after > 1
    cluster.disk = True
    cluster.changes.clear()
    cluster.watch(2)
    assert (cluster.outlook.writes, cluster.outlook.large, cluster.outlook.wake_after) == ("open", "", 1)


def test_many_small_transactions_are_not_reported_as_large(cluster: TrackedCluster) -> None:
    cluster.disk = False
    for number in range(12):
        cluster.changes["db2"] = {"queueing": f"{uuid_of(1)}:{number}", "relay_bytes": number}
        cluster.tick()
        cluster.advance(0.5)
    assert cluster.outlook.writes == "waiting" and not cluster.outlook.large


def test_application_commits_prove_availability_without_keeper(cluster: TrackedCluster) -> None:
    cluster.disk = False
    for number in range(24):
        cluster.changes["db2"] = cluster.changes["db3"] = {
            "last_queued": f"{uuid_of(1)}:{number}",
            "relay_bytes": number,
        }
        cluster.changes["db1"] = {"executed": f"{uuid_of(1)}:1-{number + 1}"}
        cluster.tick()
        cluster.advance(0.5)
    assert cluster.verdict.verdict == "degraded" and cluster.outlook.writes == "open"
    # Once no commits arrive either, there is no evidence that one would complete.
    cluster.watch(12)
    assert cluster.outlook.writes == "waiting"


def test_old_transactions_that_a_lagging_replica_receives_are_not_commits(cluster: TrackedCluster) -> None:
    cluster.disk = False
    cluster.changes["db1"] = {"executed": f"{uuid_of(1)}:1-99"}
    for number in range(24):
        cluster.changes["db2"] = {"queueing": f"{uuid_of(1)}:100", "relay_bytes": number}
        cluster.changes["db3"] = {"last_queued": f"{uuid_of(1)}:{number}", "relay_bytes": number}
        cluster.tick()
        cluster.advance(0.5)
    assert (cluster.outlook.writes, cluster.outlook.large) == ("waiting", f"{uuid_of(1)}:100")


def test_transactions_queued_without_enough_semi_sync_replicas_are_not_commits() -> None:
    story = TrackedCluster(size=3, k=2)
    story.watch(5)
    story.replicas["db3"].reachable = story.replicas["db3"].path = False
    for number in range(12):
        story.changes["db2"] = {"last_queued": f"{uuid_of(1)}:{number}", "relay_bytes": number}
        story.tick()
        story.advance(0.5)
    assert story.outlook.writes == "waiting"


def test_partitioned_manager_infers_availability_from_replicas(cluster: TrackedCluster) -> None:
    cluster.reachable = False
    cluster.watch(6)
    assert cluster.verdict.verdict == "controller_cut"
    assert cluster.outlook.writes == "open"
    for replica in cluster.replicas.values():
        replica.reachable = False
    cluster.watch(3)
    assert cluster.outlook.writes == "unknown"


def test_new_primary_is_open_at_first_commit(cluster: TrackedCluster) -> None:
    cluster.kill()
    cluster.watch(2)
    assert cluster.outlook.writes == "closed"
    assert cluster.term is not None
    cluster.term = dataclasses.replace(cluster.term, term=3, revision=4, primary_uuid=uuid_of(2))
    cluster.changes["db2"] = {
        "writable": True, "receiver": "", "source_uuid": "", "beat_term": 3, "beat_sequence": 1,
        "source_enabled": True, "source_active": True,
    }  # fmt: skip
    cluster.tick()
    assert cluster.outlook.writes == "open" and cluster.verdict.primary == "db2"


# --- the next failover -----------------------------------------------------------------------------------------------
def test_replica_with_full_disk_is_connected_but_blocks_failover(cluster: TrackedCluster) -> None:
    cluster.changes["db3"] = {"no_space": True}
    cluster.tick()
    assert cluster.outlook.writes == "open"
    assert readiness.stuck_members(cluster.watched, "db1") == {"db3": readiness.NO_SPACE}
    assert cluster.obstacles == (
        "the receiver of db3 cannot be stopped while it waits for disk space, and a failover must stop 2 receivers",
    )
    # With four members one is left, and k may be lowered to it.
    story = TrackedCluster(size=4, k=2)
    story.changes["db3"] = {"no_space": True}
    story.watch(3)
    assert story.obstacles and not readiness.obstacles(story.watched, story.verdict, "to_remaining")


def test_receiver_idle_while_others_receive_is_stuck(cluster: TrackedCluster) -> None:
    cluster.replicas["db3"].path = False
    cluster.watch(3)
    assert not readiness.stuck_members(cluster.watched, "db1")
    cluster.watch(4)
    assert readiness.stuck_members(cluster.watched, "db1") == {"db3": "its receiver gets no events or heartbeats"}


def test_dead_primary_does_not_mark_replicas_stuck(cluster: TrackedCluster) -> None:
    cluster.hang()
    cluster.watch(8)
    assert not readiness.stuck_members(cluster.watched, "db1") and not cluster.obstacles


def test_unreachable_semi_sync_replica_blocks_failover(cluster: TrackedCluster) -> None:
    cluster.replicas["db3"].reachable = False
    cluster.tick()
    assert "1 of 2 semi-sync replicas are reachable, 2 required (missing: db3)" in cluster.obstacles


@pytest.mark.parametrize("acknowledges", [True, False])
def test_sidecar_that_is_down_is_an_obstacle_at_once(cluster: TrackedCluster, acknowledges: bool) -> None:
    watched = cluster.watched
    members = tuple(dataclasses.replace(m, sidecar_port=3316) for m in watched.term.members)
    marks = {}
    for name, mark in watched.marks.items():
        answer = dataclasses.replace(mark.answer, replica_enabled=acknowledges or name != "db3")
        marks[name] = dataclasses.replace(mark, answer=answer, sample=answer)
    watched = dataclasses.replace(watched, marks=marks, term=dataclasses.replace(watched.term, members=members))
    found = readiness.obstacles(watched, cluster.verdict, "never")
    assert [each.partition(" is ")[0] for each in found] == ["the sidecar witness of db3"] * (not acknowledges)


def test_four_semi_sync_replicas_tolerate_one_missing() -> None:
    story = TrackedCluster(size=5, k=2)
    story.watch(3)
    story.replicas["db5"].reachable = False
    story.tick()
    assert not story.obstacles


def test_disconnected_replica_is_tracked_with_time(cluster: TrackedCluster) -> None:
    cluster.replicas["db3"].receiver = OFF
    cluster.watch(3)
    assert (
        set(cluster.outlook.loose) == {"db3"} and 2.5 <= cluster.wall + cluster.now - cluster.outlook.loose["db3"] <= 4
    )
    cluster.replicas["db3"].receiver = CONNECTING
    cluster.watch(2)
    assert not cluster.outlook.loose
