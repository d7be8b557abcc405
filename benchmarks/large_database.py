"""How the time and memory of each job grow from 2,000 to 20,000 tables, and from 1 to 10 GB in one table.

    python -m benchmarks.large_database [PART ...] [--quick]

Backups, restores and verification use a standalone server on the backup host, with this checkout and with an earlier
release. The other jobs run on the lab's cluster. Each long job runs once.
"""

from __future__ import annotations

import argparse
import contextlib
import functools
import shutil
import sys
import time
from collections.abc import Callable, Iterator, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification.page import recovery_seconds

from benchmarks import large_files, manager_failover, session
from benchmarks.figures import HIGHER, LOWER, Series
from benchmarks.result import Result
from harness import backup_host, many_tables, released, side_server
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Watch
from harness.paths import WORK
from harness.peak_memory import PeakMemory
from harness.playbooks import Playbooks
from harness.progress import log_progress
from lab.config import CHECKOUT

NAME, RELEASE = "large_database", released.PREVIOUS
_RELEASES = {"": CHECKOUT / "build" / "collections", f"_{RELEASE}": WORK / NAME / RELEASE}
_TARGETS = {
    **dict.fromkeys(("backup", "restore", "verification", "site", "clone", "consistency"), 12.0),
    **dict.fromkeys(("catalogue", "retention", "offsite_round"), 2.0),
    "failover": 1.2,
}
_MOST_MEMORY, _SHARE_OF_ZSTD, _FAILOVERS, _PACKINGS = 200.0, 0.8, 5, 5
_SERVER = backup_host.source(1, innodb_buffer_pool_size="1G", innodb_doublewrite="OFF", innodb_flush_method="nosync")
_ROWS = 10_000
_INSERT = f"""INSERT INTO shop.orders WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {_ROWS})
    SELECT %s + i, i, CONCAT(HEX(RANDOM_BYTES(250)), REPEAT(CONCAT('order ', LPAD(i, 5, 0), ' shipped.'), 22)) FROM n"""

Seconds = dict[str, float]


class _Part:
    """One part of the benchmark, at a small size and at a large one."""

    def __init__(self, cluster: Cluster, name: str, quick: bool) -> None:
        self.cluster, self._name = cluster, name
        self.scale = 20 if quick else 1
        self._version = cluster.primary().version
        self._memory: dict[str, float] = {}

    @contextlib.contextmanager
    def memory_of(self, job: str) -> Iterator[None]:
        with PeakMemory() as peak:
            yield
        self._memory[f"{job}: {peak.process}"] = peak.mebibytes

    def result(self, name: str, series: Series, target: float | None, watch: Watch, **phases: Series) -> Result:
        return Result(f"large_{self._name}_{name}", series, [watch.condition], self._version, target, phases)

    def growth(self, sizes: tuple[int, int], measure: Callable[[int, int], Seconds]) -> Iterator[Result]:
        """Yield each job's time at the large size over that at the small one. ``measure`` also gets the last size."""
        found: list[Seconds] = []
        with Watch() as watch:
            for size, previous in zip(sizes, (0, sizes[0]), strict=True):
                found.append(measure(size, previous))
                log_progress(f"{self._name} {size}: {', '.join(f'{job} {s:.4g} s' for job, s in found[-1].items())}")
        for job, small in found[0].items():
            phases = {
                str(size): Series("s", (each[job],)) for size, each in zip(sizes, found, strict=True) if job in each
            }
            series = Series("times", (found[1][job] / small,)) if job in found[1] else Series("s", (small,))
            yield self.result(job, series, _TARGETS.get(job), watch, **phases)
        if self._memory:
            phases = {job: Series("MiB", (each,)) for job, each in self._memory.items()}
            yield self.result(
                "memory", Series("MiB", (max(self._memory.values()),), LOWER), _MOST_MEMORY, watch, **phases
            )


def _backup_jobs(part: _Part, server: side_server.Server, backups: backup_host.Backups, is_small: bool) -> Seconds:
    """The earlier release verifies only the small size: its time grows with the square of the number of tables."""
    found, began = {}, time.monotonic()
    server.sql(f"CLONE LOCAL DATA DIRECTORY = '{server.place}/clone'")
    found["bare_local_clone"] = time.monotonic() - began
    shutil.rmtree(server.root / "clone")
    for suffix in _RELEASES:
        backups.program = f"./{suffix}/backup_job.py"
        with contextlib.nullcontext() if suffix else part.memory_of("backup and verification"):
            taken = backups.take()
            found[f"backup{suffix}"] = taken["seconds"]
            log_progress(f"backup{suffix}: {taken['data_bytes']} bytes, stored in {taken['bytes']}")
            if is_small or not suffix:
                report = backups.do("verify", backup=taken["name"])
                if report["verdict"] != "pass":
                    raise HarnessError(f"verification{suffix}: {report['verdict']}")
                found[f"verification{suffix}"] = report["seconds"]
            else:
                report = backups.do("restore", backup=taken["name"])
                backups.do("remove")
        log_progress(f"phases{suffix}: {report['phases']}")
        found[f"restore{suffix}"] = recovery_seconds(report)
        shutil.rmtree(backups.root / "repository" / "full" / taken["name"])
    return found


def _standalone(
    part: _Part, sizes: tuple[int, int], fill: Callable[[side_server.Server, int, int], None]
) -> Iterator[Result]:
    hosts = part.cluster.hosts
    with (
        side_server.running(hosts, backup_host.HOST, "large", _SERVER) as server,
        backup_host.backed_up(hosts, server) as backups,
    ):
        backups.install(released.export(RELEASE, _RELEASES[f"_{RELEASE}"]), f"_{RELEASE}")

        def measure(size: int, previous: int) -> Seconds:
            server.sql("ALTER INSTANCE DISABLE INNODB REDO_LOG")
            fill(server, size, previous)
            server.sql("ALTER INSTANCE ENABLE INNODB REDO_LOG")
            server.shell("sync")
            return _backup_jobs(part, server, backups, not previous)

        yield from part.growth(sizes, measure)


def _add_rows(server: side_server.Server, megabytes: int, previous: int) -> None:
    """Rows take about 1,000 bytes, and compress to a third."""
    if not previous:
        server.sql(
            "CREATE DATABASE shop", "CREATE TABLE shop.orders (id BIGINT PRIMARY KEY, n INT, body VARCHAR(1000))"
        )
    with server.session() as cursor:
        cursor.execute(f"SET sql_log_bin = 0, cte_max_recursion_depth = {_ROWS}")
        for first in range(previous * 1000, megabytes * 1000, _ROWS):
            cursor.execute(_INSERT, (first,))


def _add_tables(server: side_server.Server, number: int, previous: int) -> None:
    many_tables.create(lambda script: server.sql(*script.split("; ")), number, existing=previous)


def files(part: _Part) -> Iterator[Result]:
    return part.growth((10, 100_000 // part.scale), lambda size, _previous: large_files.read_seconds(_RELEASES, size))


def packing(part: _Part) -> Iterator[Result]:
    with side_server.running(part.cluster.hosts, backup_host.HOST, "large", _SERVER) as server:
        _add_rows(server, 1000 // part.scale, 0)
        server.stop()
        with Watch() as watch:
            runs = [
                large_files.packing_seconds(_RELEASES, server.data / "shop" / "orders.ibd") for _run in range(_PACKINGS)
            ]
    for job in ("pack", "unpack"):
        phases = {name: Series("s", tuple(each[name] for each in runs)) for name in runs[0] if name.startswith(job)}
        log_progress(", ".join(f"{name} {each.median:.2f} s" for name, each in phases.items()))
        share = Series("of zstd", tuple(each[f"{job}_zstd"] / each[job] for each in runs), HIGHER)
        yield part.result(job, share, _SHARE_OF_ZSTD, watch, **phases)


def megabytes(part: _Part) -> Iterator[Result]:
    return _standalone(part, (1000 // part.scale, 10_000 // part.scale), _add_rows)


def tables(part: _Part) -> Iterator[Result]:
    return _standalone(part, (2000 // part.scale, 20_000 // part.scale), _add_tables)


def cluster_tables(part: _Part) -> Iterator[Result]:
    """The earlier release runs only the job that leaves the cluster's services as they are, at the small size."""
    cluster, playbooks, kill = part.cluster, Playbooks(WORK / NAME), manager_failover.KINDS[:1]
    earlier = Playbooks(WORK / NAME)
    earlier.collections = _RELEASES[f"_{RELEASE}"]

    def measure(number: int, previous: int) -> Seconds:
        primary, found = cluster.primary().name, {}
        many_tables.create(functools.partial(cluster.hosts.sql, primary), number, existing=previous)
        replicas = [each.name for each in cluster.access.members if each.name != primary]
        for job, playbook in (("clone", "rebuild"), ("site", "site"), ("consistency", "consistency")):
            with part.memory_of(job):
                found[job] = playbooks.run(playbook, mysql_ha_rebuild=replicas if job == "clone" else []).seconds
        if not previous:
            found[f"consistency_{RELEASE}"] = earlier.run("consistency").seconds
        (outages,) = manager_failover.measure(cluster, kill, _FAILOVERS)
        return {**found, "failover": outages.series.median}

    with many_tables.dropped_afterwards(cluster, 20_000 // part.scale):
        yield from part.growth((2000 // part.scale, 20_000 // part.scale), measure)


PARTS: Mapping[str, Callable[[_Part], Iterator[Result]]] = {
    each.__name__: each for each in (files, packing, megabytes, tables, cluster_tables)
}


def run(cluster: Cluster, _runs: int, quick: bool, parts: tuple[str, ...] = ()) -> Iterator[Result]:
    released.export(RELEASE, _RELEASES[f"_{RELEASE}"])
    for name in parts or PARTS:
        yield from PARTS[name](_Part(cluster, name, quick))


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(PARTS)} (default: all)")
    parser.add_argument("--quick", action="store_true", help="a twentieth of the sizes")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"unknown part {', '.join(unknown)}")
    return session.run_benchmarks([lambda cluster: run(cluster, 1, options.quick, tuple(options.parts))])


if __name__ == "__main__":
    sys.exit(main())
