"""What it costs to identify the acknowledgers, relative to release 0.2.0, which counted them.

As in ``proof_cost``, the two libraries run in turn on the same servers. Each turn measures the commit rate and the
write outage after kill -9, without and with idle connections on every server.
"""

from __future__ import annotations

import contextlib
import resource
import secrets
from collections.abc import Iterator

import pymysql

from benchmarks import baseline
from benchmarks.baseline import CURRENT
from benchmarks.figures import HIGHER, Series
from benchmarks.interleave import alternating
from benchmarks.manager_failover import KINDS, Outages
from benchmarks.proof_cost import WRITER, commit_rate
from benchmarks.result import Result
from harness.cluster import Cluster
from harness.machine import Watch
from harness.progress import log_progress
from lab.process import wait_until

NAME, BASELINE = "acknowledger_cost", "02e7e171"
RUNS, IDLE = 3, 2000
SECONDS, QUICK_SECONDS = 3.0, 1.5
_ACCOUNT = "bench_idle@localhost"
_PASSWORD = f"Aa1-{secrets.token_hex(16)}"


@contextlib.contextmanager
def idle_connections(cluster: Cluster, count: int) -> Iterator[None]:
    """Hold that many connections to each server, through its socket: TLS logins would take most of the run."""
    hosts, highest = cluster.hosts, resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (highest, highest))
    with contextlib.ExitStack() as stack:
        for name in [each.name for each in cluster.access.members] if count else ():
            limit, path = hosts.sql(name, "SELECT @@max_connections, @@socket").split()
            hosts.sql(name, f"SET GLOBAL max_connections = {int(limit) + count}")
            stack.callback(_restore_limit, cluster, name, int(limit))
            socket = f"/proc/{hosts.pid(name)}/root{hosts.run(name, 'realpath', path)}"
            for _each in range(count):
                stack.enter_context(
                    pymysql.connect(
                        unix_socket=socket, user=_ACCOUNT.partition("@")[0], password=_PASSWORD, ssl_disabled=True
                    )
                )
        yield


def _restore_limit(cluster: Cluster, name: str, limit: int) -> None:
    """The server needs seconds to end the closed sessions, and would refuse clients meanwhile."""

    def have_ended() -> bool:
        return int(cluster.hosts.sql(name, "SHOW GLOBAL STATUS LIKE 'Threads_connected'").split()[1]) < limit / 2

    wait_until(have_ended, deadline=120, what=f"the end of the idle sessions on {name}", hint="see SHOW PROCESSLIST")
    cluster.hosts.sql(name, f"SET GLOBAL max_connections = {limit}")


def _noise(series: Series) -> float:
    return (max(series.samples) - min(series.samples)) / series.median


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    version, kill, running, releases = cluster.primary().version, KINDS[0], "", (BASELINE, CURRENT)
    outages = {(release, idle): Outages(cluster, runs, [kill], **WRITER) for release in releases for idle in (0, IDLE)}
    rates: dict[tuple[str, int], list[float]] = {key: [] for key in outages}
    create = f"DROP USER IF EXISTS {_ACCOUNT}; CREATE USER {_ACCOUNT} IDENTIFIED BY '{_PASSWORD}'"
    cluster.hosts.sql(cluster.primary().name, create)
    with baseline.installed(cluster, BASELINE), Watch() as watch:
        for _number, (release, idle) in alternating(list(outages), runs):
            if release != running:
                baseline.use(cluster, running := release)
            with idle_connections(cluster, idle):
                rates[release, idle].append(commit_rate(cluster, QUICK_SECONDS if quick else SECONDS))
                log_progress(f"{NAME} {release}, {idle} idle: {rates[release, idle][-1]:.0f} commits/s")
                outages[release, idle].take(kill)
    cluster.hosts.sql(cluster.primary().name, f"DROP USER {_ACCOUNT}")
    notes = [f"median of {runs} samples, relative to {BASELINE}; the target allows the range of that release's samples"]
    for idle, suffix in ((0, ""), (IDLE, "_idle")):
        for kind, sign, parts in (
            ("failover", 1, {each: outages[each, idle].results()[0].series for each in releases}),
            ("commits", -1, {each: Series("1/s", tuple(rates[each, idle]), HIGHER) for each in releases}),
        ):
            ratio = Series("1", (parts[CURRENT].median / parts[BASELINE].median,), parts[CURRENT].better)
            target = round(1 + sign * _noise(parts[BASELINE]), 3)
            yield Result(f"{NAME}_{kind}{suffix}", ratio, [watch.condition], version, target, parts, notes)
