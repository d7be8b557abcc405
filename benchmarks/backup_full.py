"""Full backups versus the plain tool, in alternating pairs: the cost of verifying that a backup is exact.

Every run copies the same data from the same replica. Both variants run on the lab's backup host, without compression or
table checksums. A sample is the plain tool's time divided by ours. A tenth of the data is backed up first, to show what
grows with the size.
"""

from __future__ import annotations

import functools
import json
import shutil
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from benchmarks import ballast, full_copy
from benchmarks.figures import HIGHER, Series
from benchmarks.interleave import alternating
from benchmarks.result import Result
from harness import access
from harness.backup_host import HOST, deploy
from harness.cluster import Cluster
from harness.machine import Condition, Watch
from harness.paths import WORK
from harness.progress import log_progress

NAME = "backup_full"
METHODS = ("clone", "mydumper")
TARGET = 0.85
MEGABYTES, QUICK_MEGABYTES = 2000, 50
LIBRARY, CA = "/usr/lib/lossless-mysql-ha", "/etc/lossless-mysql-ha/tls/ca.pem"
_USER = "lossless_drill_backup"
_REMOTE = "/var/tmp"


Backup = Callable[[str, str], dict[str, float]]
"""Takes one backup by a method, in a variant of ``full_copy.py``, and returns its figures."""


class Pairs(NamedTuple):
    """``ratios``: the other variant's time divided by ours."""

    ours: list[dict[str, float]]
    ratios: tuple[float, ...]
    seconds: dict[str, Series]
    conditions: list[Condition]
    size: str


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    back_up, megabytes = prepare(cluster), QUICK_MEGABYTES if quick else MEGABYTES
    with ballast.dropped_afterwards(cluster):
        ballast.fill(cluster, megabytes // 10)
        tenth = {method: back_up(method, "ours") for method in METHODS}
        ballast.fill(cluster, megabytes)
        for method, small in tenth.items():
            started_at, found = time.time(), compare(back_up, method, "bare", runs)
            parts = found.seconds | {
                f"{what}_over_a_tenth": Series("1", tuple(each[what] / small[what] for each in found.ours))
                for what in ("seconds", "memory")
            }
            speed, version = Series("1", found.ratios, HIGHER), cluster.primary().version
            yield Result(f"{NAME}_{method}", speed, found.conditions, version, TARGET, parts, [found.size], started_at)


def prepare(cluster: Cluster) -> Backup:
    """Deploy the backup host, and give it an account on a replica."""
    cluster.repair()
    directory = WORK / NAME
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    primary = cluster.primary()
    source = [each for each in cluster.access.members if each.name != primary.name][-1]
    deploy(cluster.hosts)
    return functools.partial(_once, cluster, source, access.account(primary.name, _USER, "backup", directory))


def compare(back_up: Backup, method: str, other: str, runs: int) -> Pairs:
    """Take our backup and another variant in turns."""
    found: dict[str, list[dict[str, float]]] = {other: [], "ours": []}
    conditions: list[Condition] = []
    for number, which in alternating(list(found), runs):
        with Watch() as watch:
            found[which].append(back_up(method, which))
        conditions.append(watch.condition)
        log_progress(f"{NAME} {method} {number + 1}/{runs} {which}: {found[which][-1]['seconds']:.1f} s")
    ratios = tuple(theirs["seconds"] / ours["seconds"] for theirs, ours in zip(*found.values(), strict=True))
    seconds = {which: Series("s", tuple(each["seconds"] for each in samples)) for which, samples in found.items()}
    size = f"{found['ours'][-1]['bytes'] / (1 << 20):.0f} MiB per run"
    return Pairs(found["ours"], ratios, seconds, conditions, size)


def _once(cluster: Cluster, source: Member, password: str, method: str, which: str) -> dict[str, float]:
    member = {"name": source.name, "host": source.host, "port": source.port}
    member["replication_port"] = source.replication_port
    config = {"method": method, "which": which, "member": member, "user": _USER, "password": password}
    config |= {"ca": CA, "place": f"{_REMOTE}/lab-full-copy"}
    cluster.hosts.put(HOST, _REMOTE, "lab_full_copy.py", Path(full_copy.__file__).read_text())
    cluster.hosts.put(HOST, _REMOTE, "lab_full_copy.json", json.dumps(config))
    command = ["env", f"PYTHONPATH={LIBRARY}", "PYTHONDONTWRITEBYTECODE=1", "python3"]
    try:
        answer = cluster.hosts.run(HOST, *command, f"{_REMOTE}/lab_full_copy.py", f"{_REMOTE}/lab_full_copy.json")
    finally:
        cluster.hosts.run(HOST, "sh", "-c", f"rm -f {_REMOTE}/lab_full_copy.*")
    return dict(json.loads(next(line for line in answer.splitlines() if line.startswith("{"))))
