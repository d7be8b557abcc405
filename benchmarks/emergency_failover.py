"""A primary crash: the time from the start of the failover to the first write acknowledged through the VIP.

mysqld is killed with kill -9 and not restarted. The load is light, so the elected server's applier has almost no
backlog. The result excludes crash detection and Ansible startup: the failover runs in this process, as it does in the
manager. The failover, the writer and the containers' keepers all use this machine's clock.
"""

from __future__ import annotations

import random
import time
from collections.abc import Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY

from benchmarks.figures import Series
from benchmarks.phases import Phases
from benchmarks.repeat import repeat
from benchmarks.result import Result
from harness.cluster import Cluster
from harness.writer import Writer

NAME = "emergency_failover"
TARGET = 0.6
MIN_COMMITS_BEFORE, MIN_COMMITS_AFTER = 100, 20
"""Acknowledged transactions before the crash and after the failover."""

MAX_DETECTION_DELAY = 1.0
"""The failover starts at a random time within this many seconds after the crash, so that it does not always hit the
same phase of the receivers' one-second reconnect cycle or of the keepers' ticks.
"""


def run(cluster: Cluster, runs: int, quick: bool) -> Sequence[Result]:
    samples: list[float] = []
    phases = Phases()
    unproven: list[str] = []
    started_at = time.time()
    rng = random.Random(1)

    def once() -> str:
        samples.append(sample(cluster, rng.uniform(0, MAX_DETECTION_DELAY), phases, unproven))
        return f"{samples[-1]:.3f} s ({phases.last()})"

    conditions, notes = repeat(cluster, NAME, runs, once)
    version = cluster.primary().version
    series = Series("s", tuple(samples))
    return [Result(NAME, series, conditions, version, TARGET, phases.series(), notes + unproven, started_at)]


def sample(cluster: Cluster, detection_delay: float, phases: Phases, unproven: list[str]) -> float:
    old = cluster.primary()
    with Writer(cluster.access) as writer:
        writer.wait(old.server_uuid, MIN_COMMITS_BEFORE, 60)
        cluster.hosts.kill(old.name)
        time.sleep(detection_delay)
        began = time.time()
        report = cluster.fail_over(EMERGENCY)
        ended = time.time()
        acknowledged = writer.wait(report.new_primary_uuid, MIN_COMMITS_AFTER, 30)
    first = acknowledged[0]["ended_wall"]
    phases.add(
        report,
        began=began,
        ended=ended,
        taking=cluster.vip_acquisition(report.new_primary, began),
        first_at=first,
    )
    if report.zero_loss != "proven":
        unproven.append(f"{report.run_id}: {report.zero_loss}")
    return float(first - began)
