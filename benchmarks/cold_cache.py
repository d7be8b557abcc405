"""How long reads are slow on a new primary whose buffer pool is cold, without and with the warm-up of a switchover.

The lab's disks are cached by the machine, so the target's reads are throttled. The ratio of pages to IOPS is that of a
working set of 0.8 GB on a disk with 3,000 IOPS. Without the warm-up, the result is also that of a failover.
"""

from __future__ import annotations

import contextlib
import random
import statistics
import time
from collections.abc import Iterator
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session

from benchmarks.figures import Series
from benchmarks.result import Result
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Watch
from harness.paths import WORK
from harness.playbooks import Playbooks

NAME = "cold_cache"
_TABLE, _ROWS, _ROW_BYTES, _IOPS = "lossless_drill.cached", 25_000, 3000, 300
_BATCH, _LONGEST, _RECOVERED = 20, 60, 2.0
"""Reads have recovered in the first second in which they take at most twice as long as on the old primary."""


def _fill(cluster: Cluster) -> None:
    inserts = (
        f"INSERT INTO {_TABLE} WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 499)"
        f" SELECT {first} + i, REPEAT('x', {_ROW_BYTES}) FROM n"
        for first in range(0, _ROWS, 500)
    )
    create = f"DROP TABLE IF EXISTS {_TABLE}; CREATE TABLE {_TABLE} (id INT PRIMARY KEY, pad TEXT)"
    statements = ("CREATE DATABASE IF NOT EXISTS lossless_drill", create, *inserts, f"ANALYZE TABLE {_TABLE}")
    cluster.hosts.sql(cluster.primary().name, "; ".join(statements))


@contextlib.contextmanager
def _cold_and_throttled(cluster: Cluster, primary: str, name: str) -> Iterator[None]:
    hosts = cluster.hosts
    limit = Path("/sys/fs/cgroup/blkio/docker", str(hosts.container(name).id), "blkio.throttle.read_iops_device")
    if not limit.exists():
        raise HarnessError(f"cannot throttle {name}: this benchmark needs the blkio controller of cgroup v1")
    gtids = hosts.sql(primary, "SELECT REPLACE(@@gtid_executed, CHAR(10 USING ascii), '')")
    hosts.sql(name, f"DO WAIT_FOR_EXECUTED_GTID_SET('{gtids}', 60)")
    directory = hosts.sql(name, "SET GLOBAL innodb_buffer_pool_dump_pct = 1; SELECT @@datadir")
    hosts.run(name, "systemctl", "restart", "mysql")
    cluster.repair()
    device = hosts.run(name, "stat", "--format=%Hd:%Ld", directory)
    limit.write_text(f"{device} {_IOPS}")
    try:
        yield
    finally:
        limit.write_text(f"{device} 0")


def _latencies(cluster: Cluster) -> Iterator[float]:
    """Read random rows from the primary, and yield the mean latency of each second, in milliseconds."""
    access, chance = cluster.access, random.Random(1)
    with contextlib.closing(Session.connect(NAME, *access.write_endpoint, access.writer, within=10)) as session:
        for _second in range(_LONGEST):
            began, count = time.monotonic(), 0
            while time.monotonic() < began + 1:
                rows = chance.sample(range(_ROWS), _BATCH)
                session.execute(f"SELECT SUM(LENGTH(pad)) FROM {_TABLE} WHERE id IN %s", (rows,), within=30)
                count += 1
            yield (time.monotonic() - began) * 1000 / count


def _sample(cluster: Cluster, warm_up: float) -> tuple[float, float, float]:
    """Return the seconds until reads have recovered, and the latencies of the first second and of the old primary."""
    primary = cluster.primary().name
    target = next(each.name for each in cluster.access.members if each.name != primary)
    with _cold_and_throttled(cluster, primary, target):
        cluster.hosts.sql(primary, f"SELECT SUM(LENGTH(pad)) FROM {_TABLE}")
        usual = statistics.median(each for _second, each in zip(range(3), _latencies(cluster), strict=False))
        Playbooks(WORK / NAME).run("switchover", mysql_ha_primary=target, mysql_ha_warm_up_timeout=warm_up)
        seen = []
        for latency in _latencies(cluster):
            seen.append(latency)
            if latency <= _RECOVERED * usual:
                break
    return len(seen) - 1, seen[0], usual


def run(cluster: Cluster, runs: int, _quick: bool) -> Iterator[Result]:
    _fill(cluster)
    for name, warm_up, target in ((NAME, 0, None), (f"{NAME}_warmed", 30, 10)):
        with Watch() as watch:
            seconds, first, usual = zip(*(_sample(cluster, warm_up) for _run in range(runs)), strict=True)
        parts = {"first_second": Series("ms", first), "old_primary": Series("ms", usual)}
        yield Result(name, Series("s", seconds), [watch.condition], cluster.primary().version, target, parts)
    cluster.hosts.sql(cluster.primary().name, f"DROP TABLE {_TABLE}")
