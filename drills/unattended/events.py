"""Routine operational events, as data. The cluster must recover from each without an operator."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from drills.unattended.stage import GONE, RESTARTS, Stage
from harness.hosts import KILLED
from harness.manager import CONTROL_HOST, UNIT
from lab.faults import UNIT as MYSQLD

ALTERED = "lossless_drill.altered"


@dataclass(frozen=True)
class Event:
    """An event. ``do`` returns when the cluster could serve again; ``writes_within``: the seconds allowed from then.

    ``longest_pause``: seconds allowed without an acknowledged commit during the event; None if it stops all writes.
    """

    description: str
    do: Callable[[Stage], None]
    writes_within: float = 20.0
    longest_pause: float | None = None


def power_cut(stage: Stage) -> None:
    hosts = [stage.primary, *stage.replicas, CONTROL_HOST]
    stage.inject(GONE, *hosts)
    stage.heal(GONE, *hosts)
    stage.over()


def second_crash(stage: Stage) -> None:
    first = stage.cluster.primary()
    stage.inject(KILLED, first.name)
    stage.wait_for_failover(first.server_uuid)
    time.sleep(30)
    _observation, diagnosis = stage.cluster.observe()
    stage.inject(RESTARTS, str(diagnosis.primary))
    stage.over()
    stage.wait_for_writes(60)
    stage.heal(KILLED, first.name)


def shut_down_by_hand(stage: Stage) -> None:
    """Shut mysqld down, bypassing the unit's stop command, and start it again once it has exited."""
    primary = stage.primary
    stage.run(primary, "mysqladmin", "shutdown")
    while stage.cluster.hosts.mysqld_runs(primary):
        time.sleep(0.2)
    stage.run(primary, "systemctl", "start", MYSQLD)
    stage.over()


def replica_down(stage: Stage) -> None:
    replica, primary = stage.replicas[0], stage.primary
    stage.inject(KILLED, replica)
    stage.inject(RESTARTS, primary)
    stage.over()
    stage.wait_for_writes(60)
    stage.heal(KILLED, replica)


def manager_down(stage: Stage) -> None:
    primary = stage.primary
    stage.run(CONTROL_HOST, "systemctl", "stop", UNIT)
    try:
        stage.inject(RESTARTS, primary)
        stage.over()
        stage.wait_for_writes(60)
    finally:
        stage.run(CONTROL_HOST, "systemctl", "start", UNIT)


def long_alter(stage: Stage) -> None:
    """Crash the primary after the replicas have started to apply a long ALTER TABLE."""
    primary = stage.primary
    stage.sql(
        primary,
        f"DROP TABLE IF EXISTS {ALTERED}; CREATE TABLE {ALTERED} (id INT PRIMARY KEY AUTO_INCREMENT, v CHAR(200))",
    )
    stage.sql(primary, f"INSERT INTO {ALTERED} (v) VALUES (REPEAT('x', 200))")
    for _doubling in range(20):
        stage.sql(primary, f"INSERT INTO {ALTERED} (v) SELECT v FROM {ALTERED}")
    stage.sql(primary, f"ALTER TABLE {ALTERED} ADD COLUMN w CHAR(10) NOT NULL DEFAULT 'w', ALGORITHM=COPY")
    stage.inject(RESTARTS, primary)
    stage.over()


def disk_full(stage: Stage) -> None:
    primary = stage.primary
    stage.inject("disk_full", primary)
    time.sleep(24)
    stage.heal("disk_full", primary)
    stage.over()


EVENTS: Mapping[str, Event] = {
    "power_cut": Event("all hosts, including the manager's, lose power and restart", power_cut),
    "second_crash": Event("half a minute after a failover the new primary crashes", second_crash),
    "shut_down_by_hand": Event("mysqladmin shutdown on the primary, and a start", shut_down_by_hand, 30.0),
    "replica_down": Event("the primary crashes while a replica is down, which comes back later", replica_down),
    "manager_down": Event("the primary crashes while no manager runs", manager_down),
    "long_alter": Event("the primary crashes while its replicas apply a long ALTER TABLE", long_alter, 120.0),
    "disk_full": Event("the primary's disk is full for 24 s", disk_full, 30.0),
}
