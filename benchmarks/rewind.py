"""Rewinding the old primary: the time from starting its mysqld until the primary's table shows ``verified``.

While commits wait for their acknowledgement, the primary is killed (kill -9) and another server is promoted. The old
primary's unit is then started. The result includes the pre-start check (polling the peers, archiving, truncating the
binlog), crash recovery, replicating from the new primary and comparing the rows.

It is measured at three data sizes, smallest first, with the same waiting commits. ``rewind_growth`` is the time at the
largest size divided by that at the smallest. The steps are those of the ``rewind`` drill.

    python -m benchmarks.rewind --sizes 500 2000 5000 --runs 10      # 5 GB
"""

from __future__ import annotations

import argparse
import statistics
import sys
import time
from collections.abc import Sequence

from benchmarks import ballast
from benchmarks import session as benchmark_session
from benchmarks.figures import Series
from benchmarks.result import Result
from drills.comeback import rewind as drill
from drills.comeback import workload
from drills.comeback.stage import Stage
from drills.errors import DrillError
from harness import manager
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.progress import log_progress

NAME = "rewind"
SIZES: tuple[int, ...] = (50, 200, 800)
QUICK_SIZES = (20, 40, 80)
"""Megabytes."""
TARGET = 6.0
GROWTH = 1.25
"""Above the machine's normal variation between two medians, and far below what copying the data would take."""
WAITING = 20


def run(cluster: Cluster, runs: int, quick: bool) -> Sequence[Result]:
    return measure(cluster, runs, QUICK_SIZES if quick else SIZES)


def measure(cluster: Cluster, runs: int, sizes: Sequence[int]) -> Sequence[Result]:
    """:param sizes: megabytes, the smallest first."""
    cluster.repair()
    version = cluster.primary().version
    found: dict[int, list[float]] = {}
    started: dict[int, list[float]] = {}
    conditions: dict[int, list[Condition]] = {}
    started_at = time.time()
    with manager.manager_paused(cluster), ballast.dropped_afterwards(cluster):
        for size in sorted(sizes):
            ballast.fill(cluster, size)
            for number in range(runs):
                with Watch() as watch:
                    seconds, up = _sample(cluster)
                found.setdefault(size, []).append(seconds)
                started.setdefault(size, []).append(up)
                conditions.setdefault(size, []).append(watch.condition)
                log_progress(
                    f"{NAME} {size} MB, {number + 1}/{runs}: verified after {seconds:.2f} s (mysqld ready {up:.2f} s)"
                )
    results = [
        Result(
            f"{NAME}_{size}",
            Series("s", tuple(found[size])),
            conditions[size],
            version,
            target=TARGET,
            phases={"mysqld_ready": Series("s", tuple(started[size]))},
            notes=[f"{size} MB of data in one table; {WAITING} commits waited"],
            started_at=started_at,
        )
        for size in found
    ]
    return [*results, _growth(found, [one for each in conditions.values() for one in each], version, started_at)]


def _growth(found: dict[int, list[float]], conditions: list[Condition], version: str, started_at: float) -> Result:
    return Result(
        f"{NAME}_growth",
        Series("1", growth(found)),
        conditions,
        version,
        target=GROWTH,
        notes=[f"median at {max(found)} MB divided by median at {min(found)} MB"],
        started_at=started_at,
    )


def growth(found: dict[int, list[float]]) -> tuple[float, ...]:
    """Return the median at the largest size divided by that at the smallest, as a single sample. Pure."""
    return (statistics.median(found[max(found)]) / statistics.median(found[min(found)]),)


def _sample(cluster: Cluster) -> tuple[float, float]:
    """Return the seconds from the start command until verified, and until systemd reported mysqld as ready."""
    stage = Stage(cluster)
    try:
        stage.rows()
        drill.waiting(stage, workload.inserts(WAITING))
        stage.fail_over()
        stage.heal()
        stage.start()
        up = time.time() - stage.started
        row = stage.until_decided()
        if row.get("state") != drill.VERIFIED:
            raise HarnessError(f"{stage.old.name} was not rewound: {row or 'nothing was written'}")
        why = stage.until_lossless()
        if why:
            raise HarnessError(f"not lossless after the rewind: {why}")
        return float(row["at"]) - stage.started, up
    except DrillError as error:
        raise HarnessError(str(error)) from error
    finally:
        stage.clean()


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument(
        "--sizes", type=int, nargs="+", default=list(SIZES), help=f"megabytes of data (default {SIZES})"
    )
    parser.add_argument("--runs", type=int, default=5, help="samples per size (default 5)")
    options = parser.parse_args()
    return benchmark_session.run_benchmarks([lambda cluster: measure(cluster, options.runs, options.sizes)])


if __name__ == "__main__":
    sys.exit(main())
