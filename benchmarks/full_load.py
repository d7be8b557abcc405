"""``disk``, sidecars and InnoDB Cluster on the same servers in one run, idle and with 64 sysbench clients.

* Sustained rate: commits, divided by the time until every replica has applied them. The semi-sync modes take turns,
  and sidecars are also measured with flow control off.
* Outage: kill -9 of the primary's mysqld, idle and after one minute of each workload; with sidecars, after ten too.
* Switchover at full load: its duration, and the pause in writes.
"""

from __future__ import annotations

import contextlib
import statistics
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import DISK, WITNESS

from benchmarks.figures import HIGHER, LOWER, Series
from benchmarks.interleave import alternating
from benchmarks.result import Result
from benchmarks.witness import GROUP, switch_mode
from harness import configuration, innodb_cluster, keeper, sysbench, witnesses
from harness.access import Endpoint
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.hosts import KILLED
from harness.innodb_cluster import ROUTER, WITHIN, InnoDBCluster
from harness.machine import Condition, Watch
from harness.manager import APPLICATION_HOST, Manager
from harness.paths import WORK
from harness.progress import log_progress
from harness.sysbench import WORKLOADS
from harness.writer import PROBE, Writer

NAME = "full_load"
UNTHROTTLED = "unthrottled"
MOST_RUNS = 3
RATE_SECONDS, LOAD_SECONDS, LONG_SECONDS = 12.0, 60.0, 600.0


class SemiSync:
    def __init__(self, cluster: Cluster, mode: str) -> None:
        self.name, self.cluster = mode, switch_mode(cluster, mode)
        self.endpoint = cluster.access.write_endpoint

    def ready(self) -> tuple[str, str]:
        """Repair the cluster, and return its primary's name and UUID."""
        self.cluster.repair()
        primary = self.cluster.primary()
        Manager(self.cluster).ready(primary.name)
        return primary.name, primary.server_uuid


class Group:
    def __init__(self) -> None:
        self.name, self.cluster, self.endpoint = GROUP, InnoDBCluster.open(), Endpoint(*ROUTER)

    def ready(self) -> tuple[str, str]:
        self.cluster.until(status.OK)
        return self.cluster.primary()


class Measurements:
    """The samples of one run. ``scale`` shortens every load."""

    def __init__(self, cluster: Cluster, load: sysbench.FullLoad, scale: float) -> None:
        self._access, self._hosts, self._load, self._scale = cluster.access, cluster.hosts, load, scale
        self._version = cluster.primary().version
        self._samples: dict[str, list[float]] = defaultdict(list)
        self._conditions: dict[str, list[Condition]] = defaultdict(list)
        self.failures: list[str] = []

    def _add(self, name: str, value: float, watch: Watch, note: str = "") -> None:
        log_progress(f"{NAME} {name}: {value:.2f} {note}")
        self._samples[name].append(value)
        self._conditions[name].append(watch.condition)

    def rates(self, subject: SemiSync | Group, name: str) -> None:
        """Measure each workload, directly on the primary."""
        primary = subject.ready()[0]
        direct = next(Endpoint(m.host, m.replication_port) for m in self._access.members if m.name == primary)
        for workload in WORKLOADS:
            before, began = sysbench.wait_applied(self._access, primary), time.monotonic()
            with Watch() as watch, self._load.running(direct, workload):
                time.sleep(RATE_SECONDS * self._scale)
            commits = sysbench.wait_applied(self._access, primary) - before
            self._add(f"rate_{workload}_{name}", commits / (time.monotonic() - began), watch)

    @contextlib.contextmanager
    def _loaded(self, subject: SemiSync | Group, workload: str, seconds: float) -> Iterator[tuple[Writer, str, str]]:
        primary, uuid = subject.ready()
        sysbench.wait_applied(self._access, primary)
        prefix = self._hosts.network_of(APPLICATION_HOST)
        with (
            self._load.running(subject.endpoint, workload) if workload else contextlib.nullcontext(),
            Writer(self._access, prefix=prefix, load=PROBE, endpoint=subject.endpoint) as writer,
        ):
            writer.wait(uuid, 5, WITHIN + seconds, after=time.time() + seconds * self._scale)
            yield writer, primary, uuid

    def crash(self, subject: SemiSync | Group, name: str, workload: str = "", seconds: float = 2.0) -> None:
        with Watch() as watch, self._loaded(subject, workload, seconds) as (writer, primary, uuid):
            self._hosts.kill(primary)
            outage = writer.outage(uuid, WITHIN)
        phases = Manager(subject.cluster).history()[0]["phases"] if isinstance(subject, SemiSync) else []
        self._hosts.heal(primary, KILLED)
        note = ", ".join([workload or "idle", *(f"{each['name']} {each['duration_ms']:.0f} ms" for each in phases)])
        self._add(f"{name}_{subject.name}", outage, watch, note)
        subject.ready()

    def crashes(self, subject: SemiSync | Group, runs: int) -> None:
        for _run in range(runs):
            self.crash(subject, "outage_idle")
        for workload in WORKLOADS:
            self.crash(subject, "outage", workload, LOAD_SECONDS)

    def switchover(self, subject: SemiSync, workload: str) -> None:
        with Watch() as watch, self._loaded(subject, workload, RATE_SECONDS) as (writer, _primary, uuid):
            entry = Manager(subject.cluster).switchover()
            if not entry.get("new_primary"):
                self.failures.append(f"a switchover failed with {subject.name}, {workload}: {entry.get('refusal')}")
                return
            blocked = writer.outage(uuid, WITHIN)
        self._add(f"switchover_{subject.name}", entry["ended_at"] - entry["at"], watch, workload)
        self._add(f"blocked_{subject.name}", blocked, watch, workload)
        subject.ready()

    def results(self) -> Iterator[Result]:
        targets = {"outage": 3.0, "outage_long": 3.0, "switchover": 10.0, "blocked": 1.0}
        for name, samples in sorted(self._samples.items()):
            kind, _sep, subject = name.rpartition("_")
            series = Series("1/s", tuple(samples), HIGHER) if kind.startswith("rate") else Series("s", tuple(samples))
            target = None if subject == GROUP else targets.get(kind)
            yield Result(f"{NAME}_{name}", series, self._conditions[name], self._version, target)
        yield from self._ratio("outage", GROUP, LOWER, 0.5)
        for workload in WORKLOADS:
            # Replicas keep up with hot rows, which the primary cannot commit in parallel either.
            for other, least in ((DISK, 1.5), (GROUP, 1.0), (UNTHROTTLED, 0.98 if workload == "hot_rows" else 0.9)):
                yield from self._ratio(f"rate_{workload}", other, HIGHER, least)

    def _ratio(self, kind: str, other: str, better: str, target: float) -> Iterator[Result]:
        name, base = f"{kind}_{WITNESS}", self._samples.get(f"{kind}_{other}")
        if base and name in self._samples:
            ratio = Series("1", (statistics.median(self._samples[name]) / statistics.median(base),), better)
            yield Result(f"{NAME}_{name}_over_{other}", ratio, self._conditions[name], self._version, target)


def _semi_sync(cluster: Cluster, measure: Measurements, runs: int) -> None:
    for _number, mode in alternating((DISK, WITNESS, UNTHROTTLED), runs):
        subject = SemiSync(cluster, DISK if mode == DISK else WITNESS)
        unthrottled = [subject.cluster.primary().name] if mode == UNTHROTTLED else []
        with configuration.changed(cluster.hosts, unthrottled, config.PATH, {"max_failover_lag": 0}, keeper.UNIT):
            measure.rates(subject, mode)
    for mode in (DISK, WITNESS):
        subject = SemiSync(cluster, mode)
        measure.crashes(subject, runs)
        for workload in WORKLOADS:
            measure.switchover(subject, workload)
    measure.crash(SemiSync(cluster, WITNESS), "outage_long", "insert", LONG_SECONDS)


def _group(measure: Measurements, load: sysbench.FullLoad, runs: int) -> None:
    group = Group()
    try:
        load.create_tables(group.endpoint)
        for _run in range(runs):
            measure.rates(group, GROUP)
        measure.crashes(group, runs)
    finally:
        group.cluster.repair()
        innodb_cluster.dissolve()


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    runs, logs = 1 if quick else min(runs, MOST_RUNS), Path(tempfile.mkdtemp(prefix=f"{NAME}-", dir=WORK))
    with sysbench.full_load(cluster.hosts, cluster.primary().name, cluster.access.write_endpoint) as load:
        measure = Measurements(cluster, load, 0.1 if quick else 1.0)
        try:
            with witnesses.deployed(cluster, witnesses.SIDECAR, logs):
                _semi_sync(cluster, measure, runs)
            _group(measure, load, runs)
        finally:
            yield from measure.results()
    if measure.failures:
        raise HarnessError("; ".join(measure.failures))
