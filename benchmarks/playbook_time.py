"""Time of ``site`` on empty hosts and with nothing to change, relative to an earlier release in the same run.

Each sample deploys three database hosts and a control host with a manager, on new spare hosts that have their packages.
"""

from __future__ import annotations

import shutil
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from benchmarks.figures import Series
from benchmarks.result import Result
from harness import released
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Watch
from harness.paths import RESULTS
from harness.playbooks import Playbooks
from harness.second_cluster import SecondCluster

NAME = "playbook_time"
BASELINE = "1e4ae68"
TARGETS = {"first": 1 / 2, "unchanged": 1 / 3}


class Sample(NamedTuple):
    """Seconds of the first and the second run."""

    first: float
    unchanged: float


def _deploy_twice(cluster: Cluster, directory: Path, collections: Path | None) -> Sample:
    second = SecondCluster(cluster.hosts, "bench", 3)
    try:
        del second.inventory["children"]["mysql_backup"]
        playbooks = Playbooks(directory, second.write_inventory(directory / "inventory" / "hosts.yml"))
        playbooks.collections = collections
        first, unchanged = playbooks.run("site"), playbooks.run("site")
    finally:
        second.remove()
    if "\nchanged: " in unchanged.output:
        raise HarnessError(f"the second run of site changed something; see {unchanged.log}")
    return Sample(first.seconds, unchanged.seconds)


def run(cluster: Cluster, runs: int, _quick: bool) -> Iterator[Result]:
    directory, began = RESULTS / NAME, time.time()
    shutil.rmtree(directory, ignore_errors=True)
    released.export(BASELINE, directory / "collections")
    releases = {"baseline": directory / "collections", "current": None}
    samples: dict[str, list[Sample]] = {release: [] for release in releases}
    conditions = []
    for number in range(runs):
        with Watch() as watch:
            for release in sorted(releases, reverse=number % 2 == 1):
                samples[release].append(_deploy_twice(cluster, directory / f"{release}-{number}", releases[release]))
        conditions.append(watch.condition)
    for kind, target in TARGETS.items():
        times = {release: Series("s", tuple(getattr(s, kind) for s in each)) for release, each in samples.items()}
        pairs = zip(times["current"].samples, times["baseline"].samples, strict=True)
        ratios = Series("1", tuple(current / baseline for current, baseline in pairs))
        notes = [f"relative to {BASELINE}"]
        yield Result(f"{NAME}_{kind}", ratios, conditions, cluster.primary().version, target, times, notes, began)
