"""One manager process monitoring 300 clusters of real servers: its resource usage and detection latency.

``manager_watch`` uses fake servers. Here every cluster is the lab's own, under 300 names, so three servers answer 1800
polls per second over 900 TLS connections. The manager is a separate process in the control host's network, in dry-run
mode: it records what it would do. The deployed manager is paused. The servers need four cores for those polls, so a
smaller machine gets fewer clusters, and the targets shrink in proportion.

The primary is then killed (kill -9). The latency is the time from its exit, as seen by systemd, to each cluster's
history entry. It is measured alternately with one cluster and with 300. With 300, *all* clusters lose their primary at
once, which in practice happens only when a whole server room fails. ``first`` and ``median`` show how soon the failure
was detected; ``last`` shows how long the last of the 300 entries waited (each is on disk before the next).
"""

from __future__ import annotations

import argparse
import functools
import json
import os
import resource
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import Config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.watch import Manager as Watching

from benchmarks import manager_watch, session
from benchmarks.figures import Series, percentile
from benchmarks.interleave import interleaved
from benchmarks.result import Result
from benchmarks.sample_collector import SampleCollector
from harness import access
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.manager import CONTROL_HOST, manager_paused, monitor_only_config, refuse_failover, until_healthy
from lab import faults
from lab.config import CHECKOUT

NAME = "manager_clusters"
CLUSTERS, SECONDS, QUICK_SECONDS = 300, 10.0, 3.0
CLUSTERS_PER_CORE = 50
RUNS = 3
TARGET_CORE, TARGET_MIB = manager_watch.TARGET_CORE, manager_watch.TARGET_MIB
TICKS_A_SECOND = 2
_TIMEOUT = 60.0
_ALL_SEEN = 30.0
"""Seconds after the kill within which every cluster must have a history entry."""


@dataclass(frozen=True)
class Measured:
    """The result of one run. ``latencies``: one per cluster, sorted, in milliseconds.

    ``primary_ms``, ``replica_ms``: a server's CPU time per poll, including its replication. ``unwell``: the clusters
    that were unhealthy at the end of the measurement because their servers were too busy to respond.
    """

    core_percent: float
    mib: float
    cpu_ms_per_tick: float
    late_ms: float
    primary_ms: float
    replica_ms: float
    unwell: int
    latencies: tuple[float, ...]


# --- the manager's process -------------------------------------------------------------------------------------------
def watch(clusters: int, seconds: float) -> int:
    """Monitor and print the cost. After a line on standard input, wait for the failures and print their times."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (8192, 8192))
    lab_access = access.read_cached()
    configs = tuple(monitor_only_config(lab_access, f"c{number + 1:03}") for number in range(clusters))
    with tempfile.TemporaryDirectory() as state:
        history = History(state)
        config = Config(configs, state_directory=state)
        manager = Watching(config, history, lambda _level, _text: None, do=refuse_failover)
        thread = threading.Thread(target=manager.run)
        thread.start()
        try:
            until_healthy(manager, clusters, manager_watch.TIMEOUT)
            time.sleep(manager_watch.SETTLE)
            print(json.dumps("healthy"), flush=True)
            print(json.dumps(manager_watch.cost(manager, seconds)), flush=True)
            sys.stdin.readline()
            ends = time.monotonic() + _ALL_SEEN
            while time.monotonic() < ends and len(history.entries(limit=clusters)) < clusters:
                time.sleep(0.1)
            entries = history.entries(limit=clusters + 1)
            print(json.dumps([[entry["at"], entry["outcome"], entry["verdict"]] for entry in entries]), flush=True)
        finally:
            manager.stop()
            thread.join()
            manager.close()
            history.close()
    return 0


# --- measuring -------------------------------------------------------------------------------------------------------
def latencies(entries: Sequence[Sequence[Any]], died_at: float, clusters: int) -> tuple[float, ...]:
    """Return the time from the primary's death to each cluster's history entry, sorted, in milliseconds.

    :raises HarnessError: a cluster has no entry, or its entry is not a dry-run failover.
    """
    wrong = [f"{outcome} after {verdict}" for _at, outcome, verdict in entries if outcome != "would_act"]
    if wrong or len(entries) != clusters:
        raise HarnessError(f"{len(entries)} of {clusters} clusters have an entry; {'; '.join(wrong[:5])}")
    return tuple(sorted((at - died_at) * 1000 for at, _outcome, _verdict in entries))


def processor_time(stat: str) -> float:
    """Return the user plus system time of a process, in seconds, from the text of its /proc/PID/stat."""
    values = stat.rpartition(")")[2].split()
    return (int(values[11]) + int(values[12])) / os.sysconf("SC_CLK_TCK")


class Measurement:
    """Takes repeated samples with a given number of clusters."""

    def __init__(self, cluster: Cluster, seconds: float) -> None:
        self._cluster = cluster
        self._seconds = seconds
        self.measured: dict[int, list[Measured]] = {}

    def take(self, clusters: int) -> tuple[float, str]:
        """Take one sample. Return the percentage of one core, and a progress line."""
        hosts, primary = self._cluster.hosts, self._cluster.primary().name
        with self._process(clusters) as process:
            _line(process)
            before = self._cpu_times()
            cost = _line(process)
            servers = {name: spent - before[name] for name, spent in self._cpu_times().items()}
            hosts.kill(primary)
            died_at = self._died_at(primary)
            if process.stdin is None:
                raise HarnessError("the monitoring process has no standard input")
            process.stdin.write("killed\n")
            process.stdin.flush()
            seen = latencies(_line(process), died_at, clusters)
            process.wait(_TIMEOUT)
        ticks = cost["took"] * TICKS_A_SECOND * clusters
        found = Measured(
            core_percent=100 * cost["cpu"] / cost["took"],
            mib=cost["mib"],
            cpu_ms_per_tick=1000 * cost["cpu"] / ticks,
            late_ms=1000 * cost["late"],
            primary_ms=1000 * servers.pop(primary) / ticks,
            replica_ms=1000 * max(servers.values()) / ticks,
            unwell=len(cost["unwell"]),
            latencies=seen,
        )
        self.measured.setdefault(clusters, []).append(found)
        line = f"{found.mib:.0f} MiB, {found.cpu_ms_per_tick:.3f} ms per tick, late {found.late_ms:.0f} ms, "
        line += f"servers {found.primary_ms:.2f} and {found.replica_ms:.2f} ms per poll, {found.unwell} unhealthy, "
        line += f"failure detected after {seen[0]:.0f} / {percentile(seen, 0.5):.0f} / {seen[-1]:.0f} ms"
        return found.core_percent, line

    @contextmanager
    def _process(self, clusters: int) -> Iterator[subprocess.Popen[str]]:
        prefix = ["nice", "-n", "-5", *self._cluster.hosts.network_of(CONTROL_HOST)]
        command = [*prefix, sys.executable, "-m", f"benchmarks.{NAME}", "--watch", str(clusters)]
        command += ["--seconds", str(self._seconds)]
        pipe = subprocess.PIPE
        with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True, cwd=CHECKOUT) as process:
            try:
                yield process
            finally:
                if process.poll() is None:
                    process.kill()

    def _cpu_times(self) -> dict[str, float]:
        """Return each server's CPU time so far, in seconds."""
        script = f"cat /proc/$(systemctl show -P MainPID {faults.UNIT})/stat"
        hosts = self._cluster.hosts
        return {m.name: processor_time(hosts.run(m.name, "sh", "-c", script)) for m in self._cluster.access.members}

    def _died_at(self, name: str) -> float:
        """Return when systemd saw mysqld exit, in epoch seconds. The hosts share this machine's clock.

        The process is a zombie for some time before that, because its threads exit one after another.
        """
        ends = time.monotonic() + _TIMEOUT
        command = ("systemctl", "show", "-P", "ExecMainExitTimestampMonotonic", faults.UNIT)
        while not int(at := self._cluster.hosts.run(name, *command)):
            if time.monotonic() > ends:
                raise HarnessError(f"systemd on {name} reports no exit time for mysqld")
            time.sleep(0.1)
        return int(at) / 1e6 + time.time() - time.monotonic()


def _line(process: subprocess.Popen[str]) -> Any:
    line = process.stdout.readline() if process.stdout is not None else ""
    if not line:
        raise HarnessError("the monitoring process exited early; see its output above")
    return json.loads(line)


def measure(cluster: Cluster, clusters: int, seconds: float, runs: int) -> list[Result]:
    measurement = Measurement(cluster, seconds)
    sizes = (1, clusters)
    collected = {
        size: SampleCollector(f"{NAME}_{size}_core", "%", runs, _core_target(size, clusters)) for size in sizes
    }
    with manager_paused(cluster):
        for _number, size in interleaved(sizes, runs):
            collected[size].take(functools.partial(measurement.take, size), cluster.repair)
    version = cluster.primary().version
    found: list[Result] = []
    for size, one in collected.items():
        samples = measurement.measured[size]
        phases = {
            "cpu_ms_per_tick": Series("ms", tuple(m.cpu_ms_per_tick for m in samples)),
            "late_ms": Series("ms", tuple(m.late_ms for m in samples)),
            "primary_ms_per_question": Series("ms", tuple(m.primary_ms for m in samples)),
            "replica_ms_per_question": Series("ms", tuple(m.replica_ms for m in samples)),
            "unwell": Series("1", tuple(float(m.unwell) for m in samples)),
        }
        one.notes.append(f"{size} clusters of 3, the same three servers, two ticks per second, {seconds:g} s, TLS")
        core = one.result(version, phases)
        mib = Series("MiB", tuple(m.mib for m in samples))
        memory_target = None if core.target is None else TARGET_MIB * clusters / CLUSTERS
        memory = Result(
            f"{NAME}_{size}_memory", mib, one.conditions, version, memory_target, {}, one.notes, one.started_at
        )
        shares = {"first": 0.0, "p90": 0.9, "last": 1.0}
        spread = {
            n: Series("ms", tuple(percentile(m.latencies, share) for m in samples)) for n, share in shares.items()
        }
        medians = Series("ms", tuple(percentile(m.latencies, 0.5) for m in samples))
        latency = Result(
            f"{NAME}_{size}_latency", medians, one.conditions, version, None, spread, one.notes, one.started_at
        )
        found += [core, memory, latency]
    return found


def _core_target(size: int, clusters: int) -> float | None:
    return TARGET_CORE * clusters / CLUSTERS if size == clusters else None


def clusters_for_this_machine() -> int:
    return min(CLUSTERS, CLUSTERS_PER_CORE * len(os.sched_getaffinity(0)))


def run(cluster: Cluster, runs: int, quick: bool) -> Sequence[Result]:
    return measure(cluster, clusters_for_this_machine(), QUICK_SECONDS if quick else SECONDS, min(runs, RUNS))


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument("--clusters", type=int, default=clusters_for_this_machine())
    parser.add_argument("--seconds", type=float, default=SECONDS)
    parser.add_argument("--runs", type=int, default=RUNS)
    parser.add_argument("--watch", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.watch is not None:
        return watch(options.watch, options.seconds)
    return session.run_benchmarks([lambda cluster: measure(cluster, options.clusters, options.seconds, options.runs)])


if __name__ == "__main__":
    sys.exit(main())
