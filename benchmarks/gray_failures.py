"""Write outages after total stalls and with the lowest failure timeout, and heavy work that must cause no failover."""

from __future__ import annotations

import functools
import time
from collections.abc import Callable, Iterator
from dataclasses import replace

from ansible_collections.lossless.mysql_ha.plugins.module_utils import detection

from benchmarks import false_failover, idle_cpu
from benchmarks.figures import Series
from benchmarks.manager_failover import ISOLATED, Kind, Outages
from benchmarks.result import Result
from drills import large
from drills.core.checks import passed
from drills.core.rounds import run_case
from drills.gray import cases, judge, stage
from drills.steps import Large
from harness import backup_host, sysbench
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Condition
from harness.manager import APPLICATION_HOST, Manager
from harness.paths import WORK
from harness.playbooks import Playbooks
from harness.progress import log_progress
from harness.writer import Writer

NAME, STALLS, LOST_HOST, HEAVY_WORK = "gray_failures", "gray_stalls", "gray_lost_host", "gray_heavy_work"
RUNS = 3
LOWEST_FAILURE_TIMEOUT, LOST_HOST_TARGET = 0.8, 1.5
MINUTES, QUICK_MINUTES, QUICK_MEGABYTES = 30.0, 0.3, 16
_CLIENTS = {"connections": 1, "fresh_connections": 4, "pause_ms": 100}
"""Some are between two requests at the fault. The others wait for a TCP retransmission, whatever the cluster does."""
_SCHEDULE = {"name": "clone", "method": "clone", "on_calendar": "2099-01-01 00:00:00"}
_BACKUP_UNIT = "lossless-mysql-ha-full@clone"


def stalls(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    """Yield the outage of each total stall of the drill, and the number of rounds in which any check failed."""
    version, failed, every = cluster.primary().version, [], []
    for case in cases.TOTAL_STALLS[: 1 if quick else None]:
        play = functools.partial(stage.play, cluster, case)
        rounds = [run_case(case.__name__, play, judge.TITLES) for _run in range(runs)]
        conditions = [Condition(**each["condition"]) for each in rounds]
        outages = tuple(each["facts"]["outage_s"] for each in rounds if "outage_s" in each["facts"])
        failed += [each["case"] for each in rounds if not passed(each)]
        every += conditions
        yield Result(f"gray_{case.__name__}", Series("s", outages), conditions, version, stage.LONGEST_STALL)
    yield Result(f"{STALLS}_failed", Series("1", (float(len(failed)),)), every, version, 0.0, notes=failed, must=True)


def lost_host(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    """Set the lowest failure timeout with ``site``, lose the primary's host, and restore the default."""
    kind = Kind(LOST_HOST, (ISOLATED, "host_gone"), "s", None, LOST_HOST_TARGET)
    playbooks = Playbooks(WORK / NAME, None, mysql_ha_manager_hosts="mysql_control")
    # The repair between two samples must keep the shorter replication heartbeat.
    login = replace(cluster.access.replication, heartbeat_period=detection.derive(LOWEST_FAILURE_TIMEOUT).heartbeat)
    tuned = Cluster(replace(cluster.access, replication=login), cluster.hosts)
    try:
        playbooks.run("site", mysql_ha_failure_timeout=LOWEST_FAILURE_TIMEOUT)
        outages = Outages(tuned, runs, [kind], **_CLIENTS)
        for _run in range(runs):
            outages.take(kind)
        yield from outages.results()
    finally:
        cluster.hosts.heal()
        cluster.repair()
        playbooks.run("site")


def heavy_work(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    """Count attempted failovers under the load of ``false_failover`` with backups, a large transaction and an ALTER."""
    hosts, manager, primary = cluster.hosts, Manager(cluster), cluster.primary().name
    if hosts.run(backup_host.HOST, "systemctl", "is-active", f"{_BACKUP_UNIT}.timer", check=False) != "active":
        Playbooks(WORK / NAME).run("backup", backup_fulls=[_SCHEDULE])
    drop = f"DROP TABLE IF EXISTS {large.TABLE}"
    hosts.sql(primary, drop)
    known, durations = [each["id"] for each in manager.history()], {}

    def work(writer: Writer) -> None:
        backup = functools.partial(hosts.run, backup_host.HOST, "systemctl", "start", _BACKUP_UNIT)
        megabytes = QUICK_MEGABYTES if quick else large.MEGABYTES
        jobs: dict[str, Callable[[], object]] = {
            "first_backup": backup,
            "large_transaction": functools.partial(_commit_large, cluster, writer, megabytes),
            "alter": functools.partial(hosts.sql, primary, f"ALTER TABLE {large.TABLE} FORCE, ALGORITHM=COPY"),
            "second_backup": backup,
        }
        for name, job in jobs.items():
            began = time.monotonic()
            job()
            durations[name] = Series("s", (time.monotonic() - began,))
            log_progress(f"{HEAVY_WORK}: {name} took {durations[name].median:.0f} s")

    deaths, mark_downs, *_margins = false_failover.measure(cluster, QUICK_MINUTES if quick else MINUTES, work)
    attempts = sum(each["trigger"] != "maintenance" for each in manager.since(known))
    phases = {**durations, "verdicts": deaths.series, "mark_downs": mark_downs.series}
    yield replace(deaths, name=HEAVY_WORK, series=Series("1", (float(attempts),)), phases=phases)
    primary = manager.status()["primary"]
    hosts.sql(primary, drop)
    sysbench.wait_applied(cluster.access, primary)


def _commit_large(cluster: Cluster, writer: Writer, megabytes: int) -> None:
    prefix = cluster.hosts.network_of(APPLICATION_HOST)
    client = large.LargeTransactions(cluster.access, writer.program.directory, prefix, megabytes)
    try:
        findings = client.go(Large("acknowledged", within=MINUTES * 60), writer.program.lines_file)
        if list(client.outcomes().values()) != [("acknowledged", megabytes)]:
            raise HarnessError(f"the large transaction was not acknowledged: {findings}")
    finally:
        client.stop()


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    for part in (idle_cpu.run, stalls, lost_host, heavy_work):
        cluster.repair()
        yield from part(cluster, runs, quick)
