"""A planned switchover: the write outage as seen by the application and by the servers.

``planned_switchover``: from the old primary's last acknowledgement to the new primary's first, through the VIP.

``planned_switchover_blocked``: from blocking writes on the old primary to the membership record that opens the new one.
This excludes the keeper and the clients.
"""

from __future__ import annotations

import time
from collections.abc import Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import PLANNED
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Report

from benchmarks.figures import Series
from benchmarks.phases import Phases
from benchmarks.repeat import repeat
from benchmarks.result import Result
from harness.cluster import Cluster
from harness.writer import Writer

NAME = "planned_switchover"
TARGET = 150.0
MIN_COMMITS_BEFORE, MIN_COMMITS_AFTER = 100, 20


def run(cluster: Cluster, runs: int, quick: bool) -> Sequence[Result]:
    seen: list[float] = []
    blocked: list[float] = []
    phases = Phases()
    started_at = time.time()

    def once() -> str:
        gap, block = _sample(cluster, phases)
        seen.append(gap)
        blocked.append(block)
        return f"{gap:.0f} ms, blocked {block:.0f} ms ({phases.last()})"

    conditions, notes = repeat(cluster, NAME, runs, once)
    version = cluster.primary().version
    return [
        Result(NAME, Series("ms", tuple(seen)), conditions, version, TARGET, phases.series(), notes, started_at),
        Result(
            f"{NAME}_blocked",
            Series("ms", tuple(blocked)),
            conditions,
            version,
            TARGET,
            {name: series for name, series in phases.series().items() if name in BLOCKED},
            notes,
            started_at,
        ),
    ]


BLOCKED = ("block", "drain", "arm", "open", "term")


def _sample(cluster: Cluster, phases: Phases) -> tuple[float, float]:
    old = cluster.primary()
    with Writer(cluster.access) as writer:
        writer.wait(old.server_uuid, MIN_COMMITS_BEFORE, 60)
        began = time.time()
        report = cluster.fail_over(PLANNED)
        ended = time.time()
        first = writer.wait(report.new_primary_uuid, MIN_COMMITS_AFTER, 30)[0]
    last = writer.acknowledged(old.server_uuid)[-1]
    phases.add(
        report,
        began=began,
        ended=ended,
        taking=cluster.vip_acquisition(report.new_primary, began),
        first_at=first["ended_wall"],
    )
    return (first["ended"] - last["ended"]) * 1000, blocked_ms(report)


def blocked_ms(report: Report) -> float:
    """Return the time from the start of the ``block`` phase to the end of the ``term`` phase."""
    phases = {phase["name"]: phase for phase in report.phases}
    term = phases["term"]
    return float(term["start_ms"] + term["duration_ms"] - phases["block"]["start_ms"])
