"""The CPU time of an idle cluster, relative to release 0.2.0. The two libraries run in turn on the same servers.

It counts mysqld, keepers, health services, manager and HAProxy, with their child processes.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

from benchmarks import baseline
from benchmarks.baseline import CURRENT
from benchmarks.figures import Series
from benchmarks.interleave import alternating
from benchmarks.result import Result
from harness import keeper, manager
from harness.cluster import Cluster
from harness.haproxy import HAProxy
from harness.machine import Watch
from harness.progress import log_progress

NAME = "gray_idle_cpu"
BASELINE, TARGET = "02e7e171", 0.5
SECONDS, QUICK_SECONDS = 30.0, 6.0


def _measure(cluster: Cluster, seconds: float) -> dict[str, float]:
    """Return the percentage of one core that each service uses on all its hosts, and their total."""
    servers, hosts = [member.name for member in cluster.access.members], cluster.hosts

    def counter(host: str, unit: str) -> Path:
        group = hosts.run(host, "systemctl", "show", "-P", "ControlGroup", unit)
        return Path(f"/proc/{hosts.pid(host)}/root/sys/fs/cgroup{group}/cpu.stat")

    files = {
        "mysqld": [counter(host, "mysql") for host in servers],
        "keepers": [counter(host, keeper.UNIT) for host in servers],
        "health": [counter(host, baseline.HEALTH_UNIT) for host in servers],
        "manager": [counter(manager.CONTROL_HOST, manager.UNIT)],
        "haproxy": [counter(manager.APPLICATION_HOST, f"lossless-mysql-ha-haproxy@{cluster.access.cluster}")],
    }

    def read_seconds() -> dict[str, float]:
        return {name: sum(int(each.read_text().split()[1]) for each in paths) / 1e6 for name, paths in files.items()}

    time.sleep(seconds / 3)  # start-up work ends
    before = read_seconds()
    time.sleep(seconds)
    used = {name: (after - before[name]) / seconds * 100 for name, after in read_seconds().items()}
    return {"total": sum(used.values()), **used}


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    version, haproxy, running = cluster.primary().version, HAProxy(cluster), ""
    # The baseline's HAProxy did not check the write ports.
    checks = [server.path for server in haproxy.servers("write_ports")]
    off, on = ([f"{verb} health {path}" for path in checks] for verb in ("disable", "enable"))
    samples: dict[str, list[float]] = {}
    with baseline.installed(cluster, BASELINE), Watch() as watch:
        for _number, release in alternating([BASELINE, CURRENT], runs):
            if release != running:
                baseline.use(cluster, running := release)
            manager.Manager(cluster).ready(cluster.primary().name)
            with haproxy.changed(off, on) if release == BASELINE else contextlib.nullcontext():
                used = _measure(cluster, QUICK_SECONDS if quick else SECONDS)
            log_progress(f"{NAME} {release}: {', '.join(f'{name} {share:.1f} %' for name, share in used.items())}")
            for name, share in used.items():
                samples.setdefault(f"{release}_{name}", []).append(share)
    parts = {name: Series("%", tuple(each)) for name, each in samples.items()}
    ratio = Series("1", (parts[f"{CURRENT}_total"].median / parts[f"{BASELINE}_total"].median,))
    yield Result(NAME, ratio, [watch.condition], version, TARGET, parts, [f"medians of {runs} samples"])
