"""The write outage of a migration's cutover and of its rollback, beside that of a switchover.

It replaces the data of the lab's cluster. The load runs against the source, so it ends with each cutover.
"""

from __future__ import annotations

import collections
import contextlib
import shutil
import time
from collections.abc import Iterator

from benchmarks.figures import Series
from benchmarks.result import Result
from drills.disaster.stage import Stage
from drills.lifecycle.migration import Migration
from drills.lifecycle.source_server import CLUSTER, SOURCE
from harness import sysbench
from harness.access import Endpoint
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Watch
from harness.paths import RESULTS

NAME = "migration"
TARGET = 5.0
_WORKLOAD, _CLIENTS, _RATE = "hot_rows", 8, 100
"""Nothing throttles the source, and the cutover refuses at a rate that the members cannot follow."""


def run(cluster: Cluster, runs: int, _quick: bool) -> Iterator[Result]:
    shutil.rmtree(RESULTS / NAME, ignore_errors=True)
    stage = Stage(cluster, RESULTS / NAME, 0, "")
    migration, pauses, conditions = Migration(stage), collections.defaultdict(list), []
    application, source = migration.application, Endpoint(migration.address, 3306)

    @contextlib.contextmanager
    def measured(name: str, *sides: str) -> Iterator[None]:
        began = time.time()
        yield
        moved = application.moved(began, *sides)
        if not moved["holds"]:
            raise HarnessError(moved["said"])
        pauses[name].append(application.longest_pause(began))

    with application, sysbench.full_load(stage.hosts, migration.source, source, [_WORKLOAD]) as load:
        migration.seed()
        for name in ("cutover", "cutover_loaded") * runs:
            running = load.running(source, _WORKLOAD, _CLIENTS, _RATE)
            loaded = running if name == "cutover_loaded" else contextlib.nullcontext()
            with loaded, Watch() as watch, measured(name, SOURCE, CLUSTER):
                migration.cut_over(mysql_ha_replicate_back=True)
            conditions.append(watch.condition)
            with measured("switchover", CLUSTER):
                stage.playbooks.run("switchover")
            with measured("rollback", CLUSTER, SOURCE):
                stage.playbooks.run("migrate_back")
        migration.cut_over()
    migration.drop_accounts_and_events()
    for cleanup in stage.cleanups:
        cleanup()
    for name, samples in pauses.items():
        target = TARGET if name.startswith("cutover") else None
        yield Result(f"{NAME}_{name}", Series("s", tuple(samples)), conditions, cluster.primary().version, target)
