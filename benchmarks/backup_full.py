"""Full backups versus the plain tool, in alternating pairs: the cost of verifying that a backup is exact.

Every run copies the same data from the same replica. Both variants run on the lab's backup host, without compression or
table checksums. A sample is the plain tool's time divided by ours. A tenth of the data is backed up first, to show what
grows with the size.
"""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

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


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    cluster.repair()
    directory = WORK / NAME
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    primary = cluster.primary()
    source = [each for each in cluster.access.members if each.name != primary.name][-1]
    deploy(cluster.hosts)
    password = access.account(primary.name, _USER, "backup", directory)
    megabytes = QUICK_MEGABYTES if quick else MEGABYTES
    with ballast.dropped_afterwards(cluster):
        ballast.fill(cluster, megabytes // 10)
        tenth = {method: _once(cluster, method, "ours", source, password) for method in METHODS}
        ballast.fill(cluster, megabytes)
        for method, small in tenth.items():
            yield _measure(cluster, method, source, password, runs, small)


def _measure(
    cluster: Cluster, method: str, source: Member, password: str, runs: int, tenth: dict[str, float]
) -> Result:
    found: dict[str, list[dict[str, float]]] = {"bare": [], "ours": []}
    conditions: list[Condition] = []
    started_at = time.time()
    for number, which in alternating(list(found), runs):
        with Watch() as watch:
            found[which].append(_once(cluster, method, which, source, password))
        conditions.append(watch.condition)
        log_progress(f"{NAME} {method} {number + 1}/{runs} {which}: {found[which][-1]['seconds']:.1f} s")
    ratios = tuple(bare["seconds"] / ours["seconds"] for bare, ours in zip(*found.values(), strict=True))
    parts = {which: Series("s", tuple(each["seconds"] for each in samples)) for which, samples in found.items()}
    for what in ("seconds", "memory"):
        parts[f"{what}_over_a_tenth"] = Series("1", tuple(each[what] / tenth[what] for each in found["ours"]))
    notes = [f"{found['ours'][-1]['bytes'] / (1 << 20):.0f} MiB per run, from {source.name}"]
    version = cluster.primary().version
    return Result(
        f"{NAME}_{method}", Series("1", ratios, HIGHER), conditions, version, TARGET, parts, notes, started_at
    )


def _once(cluster: Cluster, method: str, which: str, source: Member, password: str) -> dict[str, float]:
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
