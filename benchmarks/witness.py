"""Sidecar witnesses beside the other acknowledgement modes, on the same servers in one run.

* Throughput: single-row INSERTs sent directly to the primary. The modes ``memory``, ``disk`` and ``witness`` take
  turns, and each ratio is of samples from the same round. Group Replication follows on the same hosts. With one client,
  ``unsynced`` is a sidecar that omits its sync: the difference to ``witness`` is the disk's share of the cost.
* Failover: ``emergency_failover``, alternating between ``disk`` and ``witness``.
* Memory: the peak resident size of a witness that has received one transaction of 1 GB.
"""

from __future__ import annotations

import random
import statistics
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import DISK, MEMORY, WITNESS, Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import service

from benchmarks import emergency_failover
from benchmarks.clients import Clients
from benchmarks.commit_modes import MODES, Switch, switched
from benchmarks.figures import HIGHER, Series
from benchmarks.innodb_cluster import Samples, commit_rates
from benchmarks.interleave import alternating
from benchmarks.large_transaction import write_transaction
from benchmarks.phases import Phases
from benchmarks.price_of_safety import CLIENTS, QUICK_SECONDS, SECONDS, bench_table
from benchmarks.result import Result
from harness import innodb_cluster, witnesses
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.innodb_cluster import InnoDBCluster
from harness.machine import Watch
from harness.paths import WORK
from harness.progress import log_progress

NAME = "witness"
GROUP, UNSYNCED = "group", "unsynced"
TARGETS = {MEMORY: dict.fromkeys(CLIENTS, 0.8), DISK: {32: 1.8}, GROUP: dict.fromkeys(CLIENTS, 1.0)}
"""The lowest throughput with witnesses relative to another mode, by number of clients."""
FAILOVER_TARGET, MEMORY_TARGET = 0.3, 100.0
MEGABYTES, QUICK_MEGABYTES = 1024, 64
_WITHOUT_SYNC = f"""\
import os
from {service.__name__} import main
os.fdatasync = lambda handle: None
raise SystemExit(main())
"""


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    version = cluster.primary().version
    rates: dict[str, Samples] = defaultdict(dict)
    logs = Path(tempfile.mkdtemp(prefix=f"{NAME}-", dir=WORK))
    with witnesses.deployed(cluster, witnesses.SIDECAR, logs):
        _throughput(cluster, runs, QUICK_SECONDS if quick else SECONDS, rates)
        yield _failover(cluster, runs, version)
        yield _memory(switch_mode(cluster, WITNESS), QUICK_MEGABYTES if quick else MEGABYTES, version)
    group = InnoDBCluster.open()
    try:
        commit_rates(group.access, group.primary()[0], runs, rates[GROUP], CLIENTS)
    finally:
        innodb_cluster.dissolve()
    for count in CLIENTS:
        series = {
            mode: Series("1/s", tuple(rate for rate, _condition in found[count]), HIGHER)
            for mode, found in rates.items()
            if count in found
        }
        conditions = [condition for _rate, condition in rates[WITNESS][count]]
        yield Result(f"{NAME}_commits_{count}", series[WITNESS], conditions, version, phases=series)
        for mode, targets in TARGETS.items():
            ratios = _ratios(series[WITNESS], series[mode])
            yield Result(f"{NAME}_over_{mode}_{count}", ratios, conditions, version, targets.get(count))
        if UNSYNCED in series:
            ratios = _ratios(series[UNSYNCED], series[MEMORY])
            yield Result(f"{NAME}_{UNSYNCED}_over_{MEMORY}_{count}", ratios, conditions, version)


def _ratios(series: Series, base: Series) -> Series:
    return Series("1", tuple(a / b for a, b in zip(series.samples, base.samples, strict=True)), HIGHER)


def switch_mode(cluster: Cluster, acknowledgement: str) -> Cluster:
    """Change the mode online, as the role ``replication`` does. The sidecars stay installed."""
    changed = witnesses.acknowledging(cluster, acknowledgement)
    changed.converge(frozenset())
    changed.repair()
    observation, diagnosis = changed.observe()
    used = {state.semi_sync.by_sidecar for name, state in observation.states.items() if name != diagnosis.primary}
    if used != {acknowledgement == WITNESS}:
        raise HarnessError(f"not every replica acknowledges as the mode {acknowledgement} requires")
    return changed


def _primary(cluster: Cluster) -> tuple[Member, list[str]]:
    """Return the primary, and the names of the others."""
    name, members = cluster.primary().name, cluster.access.members
    return next(m for m in members if m.name == name), [m.name for m in members if m.name != name]


def _throughput(cluster: Cluster, runs: int, seconds: float, into: dict[str, Samples]) -> None:
    disk = switch_mode(cluster, DISK)
    primary, others = _primary(disk)

    def measure(mode: str, count: int) -> None:
        switch_mode(cluster, WITNESS if mode in (WITNESS, UNSYNCED) else DISK)
        with ExitStack() as stack:
            if mode == MEMORY:
                switch = stack.enter_context(switched(disk, primary.name, others))
                switch.to(next(each for each in MODES if each.name == MEMORY))
            elif mode == UNSYNCED:
                stack.enter_context(witnesses.wrapped(cluster.hosts, others, _WITHOUT_SYNC))
            with closing(Members(cluster.access.members, cluster.access.admin)) as pool:
                Switch(pool, primary.name, others).wait_for_replicas()
            with Clients(primary.host, primary.replication_port, cluster.access.writer, count) as clients:
                clients.insert(seconds / 3)
                with Watch() as watch:
                    rate = clients.insert(seconds).throughput
        into[mode].setdefault(count, []).append((rate, watch.condition))
        log_progress(f"{NAME} {mode} {count}: {rate:.0f}/s")

    with bench_table(disk, primary):
        # One number of clients at a time: the two samples of a ratio are adjacent, and none follows a heavier load.
        for count in CLIENTS:
            modes = (DISK, MEMORY, WITNESS, UNSYNCED) if count == 1 else (DISK, MEMORY, WITNESS)
            for _number, mode in alternating(modes, runs):
                measure(mode, count)


def _failover(cluster: Cluster, runs: int, version: str) -> Result:
    seconds: dict[str, list[float]] = {DISK: [], WITNESS: []}
    rng, unproven = random.Random(1), list[str]()
    with Watch() as watch:
        for _number, mode in alternating(list(seconds), runs):
            changed, phases = switch_mode(cluster, mode), Phases()
            delay = rng.uniform(0, emergency_failover.MAX_DETECTION_DELAY)
            seconds[mode].append(emergency_failover.sample(changed, delay, phases, unproven))
            log_progress(f"{NAME} failover {mode}: {seconds[mode][-1]:.3f} s ({phases.last()})")
            changed.repair()
    added = Series("s", tuple(each - statistics.median(seconds[DISK]) for each in seconds[WITNESS]))
    parts = {mode: Series("s", tuple(found)) for mode, found in seconds.items()}
    return Result(f"{NAME}_failover_added", added, [watch.condition] * runs, version, FAILOVER_TARGET, parts, unproven)


def _memory(cluster: Cluster, megabytes: int, version: str) -> Result:
    primary, others = _primary(cluster)
    with Watch() as watch:
        write_transaction(cluster, primary.name, primary.host, megabytes)
    peak = f"awk '/^VmHWM/ {{print $2}}' /proc/$(systemctl show -P MainPID {witnesses.UNIT})/status"
    peaks = Series("MiB", tuple(int(cluster.hosts.run(name, "sh", "-c", peak)) / 1024 for name in others))
    return Result(f"{NAME}_memory_{megabytes}", peaks, [watch.condition] * len(others), version, MEMORY_TARGET)
