"""The binlog archiver: its lag, its CPU time versus ``mysqlbinlog``, and its memory.

Lag: 32 clients insert small rows into the cluster's primary as fast as they can. A sample is the 99th percentile of the
time from the primary writing a transaction to its binlog until the archiver has it on disk.

CPU: the archiver and mysqlbinlog take turns receiving the same binlog (small transactions and 2 KB rows) from a
dedicated server. The result is the archiver's CPU time divided by that of mysqlbinlog, which neither syncs nor
verifies.

Memory: the peak of the archiver process, with a 1 GB transaction at the end.
"""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from benchmarks import clients
from benchmarks.figures import Series, percentile
from benchmarks.interleave import alternating
from benchmarks.log_source import USER, LogSource, log_source
from benchmarks.result import Result
from benchmarks.sample_collector import SampleCollector
from benchmarks.stream_lag import LAGS
from harness import access
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.paths import WORK
from harness.progress import log_progress
from harness.streaming import ResourceUsage, Service

NAME = "backup_stream"
LAG_TARGET, CPU_TARGET, MEMORY_TARGET = 0.25, 3.0, 100.0
CLIENTS, SECONDS, QUICK_SECONDS = 32, 10.0, 3.0
_WITHIN = 600.0


@dataclass(frozen=True)
class Sizes:
    """``small``: single-row transactions. ``rows``: MB of rows. ``large``: MB of the one large transaction."""

    small: int
    rows: int
    large: int


SIZES, QUICK_SIZES = Sizes(200_000, 300, 1024), Sizes(20_000, 30, 64)


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    cluster.repair()
    directory = WORK / NAME
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    try:
        yield _lag(cluster, runs, QUICK_SECONDS if quick else SECONDS, directory)
        yield from _costs(cluster, runs, QUICK_SIZES if quick else SIZES, directory)
    finally:
        shutil.rmtree(directory, ignore_errors=True)


# --- lag -------------------------------------------------------------------------------------------------------------
def _lag(cluster: Cluster, runs: int, seconds: float, directory: Path) -> Result:
    primary = cluster.primary()
    member = next(each for each in cluster.access.members if each.name == primary.name)
    user = "lossless_drill_stream"
    password = access.account(primary.name, user, "stream", directory)
    at = [(member.name, member.host, member.replication_port)]
    medians: list[float] = []
    rates: list[float] = []
    collected = SampleCollector(f"{NAME}_lag", "s", runs, LAG_TARGET)
    cluster.hosts.sql(primary.name, "; ".join(clients.CREATE))

    def once() -> tuple[float, str]:
        service = Service(directory, at, user, password, ("benchmarks.stream_lag",), ca=cluster.access.ca)
        with clients.Clients(member.host, member.replication_port, cluster.access.writer, CLIENTS) as writers:
            # A new archiver starts at the current binlog file, so rotate it to leave no backlog.
            cluster.hosts.sql(primary.name, "FLUSH BINARY LOGS")
            service.start()
            try:
                _wait_until_archived(service, primary.executed)
                outcome = writers.insert(seconds)
                _wait_until_archived(service, cluster.primary().executed)
            finally:
                service.end()
        lags = [int(line) / 1e6 for line in (directory / "stream").with_suffix(LAGS).read_text().split()]
        if len(lags) < outcome.commits:
            raise HarnessError(f"{outcome.commits} commits, but only {len(lags)} were received")
        medians.append(percentile(lags, 0.5))
        rates.append(outcome.throughput)
        return percentile(lags, 0.99), f"{outcome.commits} commits, the slowest {max(lags) * 1000:.0f} ms"

    for _number in range(runs):
        collected.take(once, lambda: shutil.rmtree(directory / "repository", ignore_errors=True))
    about = {"median": Series("s", tuple(medians)), "commits": Series("1/s", tuple(rates))}
    return collected.result(primary.version, about)


# --- CPU and memory --------------------------------------------------------------------------------------------------
def _costs(cluster: Cluster, runs: int, sizes: Sizes, directory: Path) -> Iterator[Result]:
    version, started_at = cluster.primary().version, time.time()
    conditions: list[Condition] = []
    found: dict[str, list[float]] = {"ours": [], "bare": []}
    memory: list[float] = []
    with log_source(cluster) as source:
        initial_archive, file = directory / "begun", source.file
        initial_archive.mkdir()
        with _caught_up_archiver(source, cluster.access.ca, initial_archive) as _service:
            """Only start the archive at this binlog position."""
        source.small(sizes.small)
        source.rows(sizes.rows)
        gtids = GtidSet.parse(source.executed)
        for number, which in alternating(("bare", "ours"), runs):
            with Watch() as watch:
                if which == "ours":
                    used = _ours(source, cluster.access.ca, initial_archive, gtids)
                else:
                    used = _bare(source, cluster, file)
            conditions.append(watch.condition)
            found[which].append(used.seconds)
            log_progress(f"{NAME} {number + 1}/{runs} {which}: {used.seconds:.2f} s of CPU time")
        with Watch() as watch:
            memory.append(_memory_with_large_transaction(source, cluster.access.ca, initial_archive, sizes.large))
    ratios = tuple(ours / bare for ours, bare in zip(found["ours"], found["bare"], strict=True))
    seconds = {which: Series("s", tuple(samples)) for which, samples in found.items()}
    notes = [f"{sizes.small} transactions of one small row, then {sizes.rows} MB of rows of 2 KB"]
    yield Result(f"{NAME}_cpu", Series("1", ratios), conditions, version, CPU_TARGET, seconds, notes, started_at)
    notes = [f"ends with a transaction of {sizes.large} MB, in rows of 64 MB"]
    series = Series("MiB", tuple(memory))
    yield Result(f"{NAME}_memory", series, [watch.condition], version, MEMORY_TARGET, {}, notes, started_at)


@contextmanager
def _caught_up_archiver(source: LogSource, ca: str, directory: Path) -> Iterator[Service]:
    """Run the archiver against the source, and yield it once it has received the current binlog."""
    member = source.member
    service = Service(directory, [(member.name, member.host, member.port)], USER, source.password, ca=ca)
    service.start()
    try:
        _wait_until_archived(service, GtidSet.parse(source.executed))
        yield service
    finally:
        service.end(signal.SIGTERM)


def _wait_until_archived(service: Service, gtids: GtidSet) -> None:
    ends = time.monotonic() + _WITHIN
    while not (service.status().get("state") == "streaming" and gtids <= service.had):
        if time.monotonic() > ends:
            raise HarnessError(f"the binlog archiver did not catch up: {service.status()}")
        time.sleep(0.05)


def _ours(source: LogSource, ca: str, initial_archive: Path, gtids: GtidSet) -> ResourceUsage:
    directory = initial_archive.with_name("again")
    shutil.copytree(initial_archive, directory)
    try:
        with _caught_up_archiver(source, ca, directory) as service:
            if not gtids <= service.had:
                raise HarnessError("the archived binlog is missing transactions")
            return service.used()
    finally:
        shutil.rmtree(directory)


def _memory_with_large_transaction(source: LogSource, ca: str, initial_archive: Path, megabytes: int) -> float:
    with _caught_up_archiver(source, ca, initial_archive) as service:
        source.large(megabytes)
        _wait_until_archived(service, GtidSet.parse(source.executed))
        return service.used().memory / (1 << 20)


def _bare(source: LogSource, cluster: Cluster, file: str) -> ResourceUsage:
    """Run the server host's mysqlbinlog, in that host's file system and this machine's network."""
    name, directory = source.member.name, "/var/tmp/lab-bare-log"
    hosts = cluster.hosts
    hosts.run(name, "sh", "-c", f"rm -rf {directory} && mkdir -m 0700 {directory}")
    hosts.put(name, directory, "login.cnf", f"[client]\nuser={USER}\npassword={source.password}\n")
    root = Path("/proc") / str(hosts.pid(name)) / "root"
    ca = "/etc/lossless-mysql-ha/tls/ca.pem"
    command = [
        "chroot",
        str(root),
        "mysqlbinlog",
        f"--defaults-file={directory}/login.cnf",
        "--read-from-remote-server",
    ]
    command += [f"--host={source.member.host}", f"--port={source.member.port}", f"--ssl-ca={ca}"]
    command += ["--ssl-mode=VERIFY_IDENTITY", "--raw", f"--result-file={directory}/", "--to-last-log", file]
    try:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL)
        _pid, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode:
            raise HarnessError(f"mysqlbinlog exited with status {process.returncode}")
        return ResourceUsage(usage.ru_utime + usage.ru_stime, 0)
    finally:
        hosts.run(name, "rm", "-rf", directory)
