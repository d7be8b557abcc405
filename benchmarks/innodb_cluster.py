"""Semi-sync versus InnoDB Cluster on the same servers in one run, and the overhead of MySQL Router.

Commits per second (single small rows, sent directly to the primary) are measured with semi-sync, as an InnoDB Cluster,
and with semi-sync again. The InnoDB Cluster phase also measures the write outage through Router, alternating between
MySQL's expel timeout and the role's, and ``SELECT 1`` from the application host, alternating between Router and a
direct connection, with TLS on each leg.
"""

from __future__ import annotations

import contextlib
import functools
import random
import statistics
import time
from collections.abc import Iterator, Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.settings import DEFAULTS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session

from benchmarks.clients import CREATE, Clients
from benchmarks.figures import HIGHER, Series
from benchmarks.interleave import alternating
from benchmarks.manager_failover import MAX_FAULT_DELAY, READ_TIMEOUT
from benchmarks.result import Result
from benchmarks.sample_collector import SampleCollector
from harness import innodb_cluster
from harness.access import Access
from harness.cluster import Cluster
from harness.hosts import KILLED
from harness.innodb_cluster import ROUTER, WITHIN, InnoDBCluster
from harness.machine import Condition, Watch
from harness.manager import APPLICATION_HOST

NAME = "innodb_cluster"
CLIENTS = (1, 32)
SECONDS = 2.0
TARGET = 6.5
FAULTS = {"kill": KILLED, "hang": "hang", "isolated": "isolate"}
EXPEL = {"default": "5", "role": DEFAULTS["member_expel_timeout"]}

Samples = dict[int, list[tuple[float, Condition]]]


def run(cluster: Cluster, runs: int, _quick: bool) -> Iterator[Result]:
    version = cluster.primary().version
    commits: dict[str, Samples] = {"semi_sync": {}, "group": {}}
    commit_rates(cluster.access, cluster.primary().name, runs, commits["semi_sync"])
    group = InnoDBCluster.open()
    try:
        commit_rates(group.access, group.primary()[0], 2 * runs, commits["group"])
        yield from _router(group, runs, version)
        yield from _outages(group, runs, version)
    finally:
        group.repair()
        innodb_cluster.dissolve()
    commit_rates(cluster.access, cluster.primary().name, runs, commits["semi_sync"])
    for kind, by_clients in commits.items():
        for count, samples in by_clients.items():
            values, conditions = zip(*samples, strict=True)
            yield Result(f"commits_{kind}_{count}", Series("1/s", values, HIGHER), list(conditions), version)


def _address(access: Access, name: str) -> tuple[str, int]:
    return next((each.host, each.replication_port) for each in access.members if each.name == name)


def commit_rates(access: Access, primary: str, runs: int, into: Samples, counts: Sequence[int] = CLIENTS) -> None:
    address = _address(access, primary)
    with contextlib.closing(Session.connect(primary, *address, access.writer, within=30)) as session:
        for statement in CREATE:
            session.execute(statement, within=30)
    for count in counts:
        with Clients(*address, access.writer, count) as clients:
            clients.insert(SECONDS)
            for _run in range(runs):
                with Watch() as watch:
                    outcome = clients.insert(SECONDS)
                into.setdefault(count, []).append((outcome.throughput, watch.condition))


def _router(group: InnoDBCluster, runs: int, version: str) -> Iterator[Result]:
    access, network_pid = group.access, group.hosts.pid(APPLICATION_HOST)
    routes = {"direct": _address(access, group.primary()[0]), "routed": ROUTER}
    for count in CLIENTS:
        found: dict[str, list[list[float]]] = {route: [] for route in routes}
        with Watch() as watch:
            for _number, route in alternating(list(routes), runs):
                with Clients(*routes[route], access.writer, count, network_pid) as clients:
                    found[route].append(statistics.quantiles(clients.insert(SECONDS, "SELECT 1").latencies, n=100))
        for percent in (50, 99):
            parts = {route: Series("ms", tuple(1000 * each[percent - 1] for each in found[route])) for route in routes}
            added = tuple(b - a for a, b in zip(parts["direct"].samples, parts["routed"].samples, strict=True))
            conditions = [watch.condition] * runs
            yield Result(f"router_cost_{count}_p{percent}", Series("ms", added), conditions, version, phases=parts)


def _outages(group: InnoDBCluster, runs: int, version: str) -> Iterator[Result]:
    collected = {
        (kind, setting): SampleCollector(f"router_{setting}_{kind}", "s", runs, TARGET if setting == "role" else None)
        for kind in FAULTS
        for setting in EXPEL
    }

    def restore_group() -> None:
        group.hosts.heal()
        group.until(status.OK)

    for _run in range(runs):
        for (kind, setting), each in collected.items():
            group.converge(settings={"member_expel_timeout": EXPEL[setting]})
            each.take(functools.partial(_outage, group, FAULTS[kind]), restore_group)
    return (each.result(version) for each in collected.values())


def _outage(group: InnoDBCluster, fault: str) -> tuple[float, str]:
    name, uuid = group.primary()
    with group.writer(read_timeout=READ_TIMEOUT) as writer:
        writer.wait(uuid, 100, WITHIN)
        time.sleep(random.uniform(0, MAX_FAULT_DELAY))
        group.hosts.inject(name, fault)
        first = writer.wait_elsewhere(uuid, 10, WITHIN)[0]
        return float(first["ended"] - writer.acknowledged(uuid)[-1]["ended"]), name
