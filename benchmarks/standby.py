"""A standby city 80 ms away: its cost in commit latency, its RPO, a planned move, and a forced promotion.

A real standby has its own cores and disks. For the commit latency, it therefore gets a core of its own. It still shares
the disk, so it is measured twice: while it applies, and while it only receives, without syncing. The primary does the
same work in both cases, and ``commit_sending`` is that work: the CPU time of its dump threads for the standby.
``spare_core`` is ``receiving`` with those threads on the standby's core, as if the primary had a core to spare.
"""

from __future__ import annotations

import concurrent.futures
import itertools
import shutil
import statistics
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session

from benchmarks import ballast
from benchmarks.clients import CREATE, TABLE, Clients
from benchmarks.figures import Series
from benchmarks.interleave import alternating
from benchmarks.result import Result
from drills.standby.region import Region
from drills.standby.stage import Stage, commits_since, longest_pause
from harness import cores
from harness.cluster import Cluster
from harness.machine import Watch
from harness.paths import WORK

NAME = "standby"
_SECONDS, _FULL_LOAD, _ROUNDS_PER_RUN = 2.0, 16, 5
_MEGABYTES = 1000
"""The data size in the forced promotion. The drill ``standby_region`` has nearly none."""
_MODES = {
    "absent": "STOP REPLICA",
    **dict.fromkeys(("spare_core", "receiving"), "STOP REPLICA SQL_THREAD; SET GLOBAL sync_relay_log = 10000"),
    "applying": "SET GLOBAL sync_relay_log = 1; START REPLICA",
}
_RECEIVED = (
    "SELECT UNIX_TIMESTAMP(NOW(6)) - UNIX_TIMESTAMP(LAST_QUEUED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP) AS seconds"
    " FROM performance_schema.replication_connection_status"
)
_SENDERS = (
    "SELECT THREAD_OS_ID FROM performance_schema.threads"
    " WHERE PROCESSLIST_COMMAND LIKE 'Binlog Dump%' AND PROCESSLIST_HOST IN ({})"
)
Figure = tuple[str, Series, float | None]


def _clients(region: Region, count: int) -> Clients:
    """Connect directly to the primary: a proxy's share of the latency would hide that of the standby."""
    access, name = region.stage.cluster.access, region.stage.servers.primary()
    primary = next(each for each in access.members if each.name == name)
    network = region.hosts.pid(region.home.application_host)
    return Clients(primary.host, primary.replication_port, access.writer, count, network)


def _set_mode(region: Region, mode: str) -> None:
    for name in region.far.members:
        region.hosts.sql(name, _MODES[mode])


def _senders(region: Region, primary: str) -> list[str]:
    """Return the operating system's IDs of the primary's dump threads for the standby."""
    members = region.stage.cluster.access.members
    hosts = ", ".join(f"'{each.host}'" for each in members if each.name in region.far.members)
    return region.hosts.sql(primary, _SENDERS.format(hosts)).split()


def _pin_senders(region: Region, primary: str, to: list[int]) -> None:
    script = 'for thread; do taskset -pc "$0" "$thread"; done'
    region.hosts.run(primary, "sh", "-ec", script, ",".join(map(str, to)), *_senders(region, primary))


def _sending_seconds(region: Region, primary: str) -> float:
    files = [f"/proc/{thread}/schedstat" for thread in _senders(region, primary)]
    return sum(int(line.split()[0]) for line in region.hosts.run(primary, "cat", *files).splitlines()) / 1e9


def _latency(region: Region, runs: int) -> Iterator[Figure]:
    found: dict[str, list[float]] = {mode: [] for mode in _MODES}
    far, primary = region.far, region.stage.servers.primary()
    far_hosts = (*far.members, far.manager_host, far.application_host)
    with (
        _clients(region, 1) as clients,
        cores.set_apart(region.hosts, far_hosts) as (far_cores, home_cores),
    ):
        clients.run_on(home_cores)
        before, commits = _sending_seconds(region, primary), clients.insert(_SECONDS).commits
        yield "commit_sending", Series("ms", ((_sending_seconds(region, primary) - before) * 1000 / commits,)), None
        for _number, mode in alternating(list(_MODES), _ROUNDS_PER_RUN * runs):
            region.stage.servers.catch_up()
            _pin_senders(region, primary, far_cores if mode == "spare_core" else home_cores)
            try:
                _set_mode(region, mode)
                found[mode].append(statistics.median(clients.insert(_SECONDS).latencies) * 1000)
            finally:
                _set_mode(region, "applying")
    region.stage.servers.catch_up()
    yield "commit_without", Series("ms", tuple(found["absent"])), None
    for mode in ("spare_core", "receiving", "applying"):
        ratios = (one / other for one, other in zip(found[mode], found["absent"], strict=True))
        yield f"commit_{mode}", Series("ratio", tuple(ratios)), 1.05


def _rpo(region: Region, runs: int) -> Iterator[Figure]:
    """Half load is the fewest clients that reach half the throughput of sixteen. All hosts have one clock."""

    def rate(count: int) -> float:
        with _clients(region, count) as clients:
            done = clients.insert(_SECONDS)
        region.stage.servers.catch_up()
        return done.commits / done.seconds

    full, samples = rate(_FULL_LOAD), []
    count = next((each for each in range(1, _FULL_LOAD) if rate(each) >= full / 2), _FULL_LOAD)
    with ExitStack() as stack, _clients(region, count) as clients, concurrent.futures.ThreadPoolExecutor() as pool:
        sessions = [stack.enter_context(region.stage.cluster.session(name)) for name in region.far.members]
        load = pool.submit(clients.insert, 10.0 * runs)
        while concurrent.futures.wait([load], 0.5).not_done:
            samples.append(min(float(each.one(_RECEIVED, within=10)["seconds"]) for each in sessions))
    yield "rpo", Series("s", tuple(samples)), 1.0
    yield "rpo_load", Series("ratio", (load.result().commits / load.result().seconds / full,)), None


def _moves(region: Region, runs: int) -> Iterator[Figure]:
    writers = {site: region.writer(site) for site in (region.far, region.home)}
    sites = itertools.islice(itertools.cycle(writers), 2 * runs)
    yield "move", Series("s", tuple(longest_pause(writers[site], region.move(site).began) for site in sites)), 3.0


def _promotion(region: Region, _runs: int) -> Iterator[Figure]:
    ballast.fill(region.stage.cluster, _MEGABYTES)
    region.sites.ready()
    writer = region.writer(region.far)
    region.hosts.inject(region.home.members[0], "city_lost")
    began = time.time()
    try:
        region.stage.playbooks.run(*region.promotion())
        seconds = commits_since(writer, began)[0]["ended_wall"] - began
        region.hosts.sql(region.stage.primary_among(region.far.members), f"DROP TABLE {ballast.TABLE}")
    finally:
        region.hosts.heal()
    yield "promotion", Series("s", (seconds,)), 30.0


def run(cluster: Cluster, runs: int, _quick: bool) -> Iterator[Result]:
    shutil.rmtree(WORK / NAME, ignore_errors=True)
    cluster.repair()
    access, version = cluster.access, cluster.primary().version
    with closing(Session.connect("the primary", *access.write_endpoint, access.writer, within=5.0)) as session:
        for statement in (*CREATE, f"TRUNCATE TABLE {TABLE}"):
            session.execute(statement, within=30.0)
    for measure in (_latency, _rpo, _moves, _promotion):
        with ExitStack() as stack, Watch() as watch:
            figures = list(measure(Region(Stage(cluster, WORK / NAME / measure.__name__.lstrip("_"), stack)), runs))
        yield from (
            Result(f"{NAME}_{name}", series, [watch.condition], version, target) for name, series, target in figures
        )
