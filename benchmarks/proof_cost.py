"""What the observations of the zero-loss proof cost, relative to a release that made none.

The keepers and the manager run from each release's library in turn, on the same servers. Each turn measures the commit
rate of single-row INSERTs, and then the write outage after kill -9 of the primary, as in ``manager_failover``.
"""

from __future__ import annotations

from collections.abc import Iterator

from benchmarks import baseline
from benchmarks.baseline import CURRENT
from benchmarks.clients import Clients
from benchmarks.figures import HIGHER, Series
from benchmarks.interleave import alternating
from benchmarks.manager_failover import KINDS, Outages
from benchmarks.price_of_safety import QUICK_SECONDS, SECONDS, bench_table
from benchmarks.result import Result
from harness.cluster import Cluster
from harness.machine import Watch
from harness.progress import log_progress

NAME = "proof_cost"
BASELINE = "2834d3e7"
FAILOVER_TARGET, RATE_TARGET = 1.05, 0.97
CLIENTS = 8
WRITER = {"connections": 1, "fresh_connections": 1, "pause_ms": 30}
"""Few clients during the failover: on shared cores, their reconnects would hide a difference of 5 %."""
_NEWER_KEYS = ("max_failover_lag", "switchover_timeout")


def commit_rate(cluster: Cluster, seconds: float) -> float:
    name = cluster.primary().name
    primary = next(member for member in cluster.access.members if member.name == name)
    with (
        bench_table(cluster, primary),
        Clients(primary.host, primary.replication_port, cluster.access.writer, CLIENTS) as clients,
    ):
        clients.insert(seconds / 3)
        return clients.insert(seconds).throughput


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    version, kill, running = cluster.primary().version, KINDS[0], ""
    outages = {release: Outages(cluster, runs, [kill], **WRITER) for release in (BASELINE, CURRENT)}
    rates: dict[str, list[float]] = {release: [] for release in outages}
    with baseline.installed(cluster, BASELINE, _NEWER_KEYS), Watch() as watch:
        for _number, release in alternating(list(outages), runs):
            if release != running:
                baseline.use(cluster, running := release)
            rates[release].append(commit_rate(cluster, QUICK_SECONDS if quick else SECONDS))
            log_progress(f"{NAME} {release}: {rates[release][-1]:.0f} commits/s")
            outages[release].take(kill)
    for kind, target, parts in (
        ("failover", FAILOVER_TARGET, {release: each.results()[0].series for release, each in outages.items()}),
        ("commits", RATE_TARGET, {release: Series("1/s", tuple(each), HIGHER) for release, each in rates.items()}),
    ):
        ratio = Series("1", (parts[CURRENT].median / parts[BASELINE].median,), parts[CURRENT].better)
        notes = [f"median of {runs} samples, relative to that of {BASELINE}"]
        yield Result(f"{NAME}_{kind}", ratio, [watch.condition], version, target, parts, notes)
