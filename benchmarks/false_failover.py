"""Ten minutes of full load on both cores: checks for a false failover and measures the margin to the thresholds.

    python -m benchmarks.false_failover [--minutes 10]

Load: twenty clients write through the VIP from the application host, and one busy-loop process runs per core. The
manager service on the control host monitors with its deployed configuration, and acts if it concludes that the primary
is dead.

A second monitor process runs at the same network location, with the same priority and the same code (connections,
queries, ``verdict.record_tick``, ``verdict.judge``), but never acts. It monitors the cluster twice. At the manager's
tick rate, it shows the values that a verdict compares with its thresholds. At ten ticks per second, it shows the gaps
themselves, including those between two normal ticks (``standstill.py``).

The ``false_failover_*`` results are ratios of the threshold to the 99.9th percentile, with a target of 2. The command
fails on any failover, on any dead-primary verdict from either monitor, and on any mark-down by HAProxy's health checks
for the writer endpoint. Mark-downs for the reader endpoint are only reported, because a replica may really lag under
full load.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import json
import os
import resource
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import verdict
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import Config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.connections import Round
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import PartitionThreshold, Timing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.watch import Manager as Watching

from benchmarks import session
from benchmarks.figures import HIGHER, Series, percentile
from benchmarks.result import Result
from benchmarks.standstill import Observations
from drills.balancer.instance import Instance
from harness import access
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.manager import (
    APPLICATION_HOST,
    CONTROL_HOST,
    UNIT,
    Manager,
    monitor_only_config,
    refuse_failover,
    until_healthy,
)
from harness.progress import log_progress
from harness.writer import Writer
from lab.config import CHECKOUT

NAME = "false_failover"
MINUTES, SHORT_MINUTES, QUICK_MINUTES = 10.0, 1.0, 0.3
RATIO, SHARE = 2.0, 0.999
LOAD = {"connections": 16, "fresh_connections": 4, "pause_ms": 1}
FINE_TICK = 0.1
COARSE, FINE = "as_the_manager", "ten_a_second"
DEATHS = (verdict.DEAD, verdict.DEAD_OR_ISOLATED, *verdict.ALIVE_BUT_BLOCKED)
_TIMEOUT = 60.0
_NICE = "-5"
"""The same priority as the manager's systemd unit."""


# --- the second monitor ----------------------------------------------------------------------------------------------
class _Recorder(Watching):
    """Monitors like the manager and records its observations, but never acts."""

    def __init__(self, config: Config, history: History) -> None:
        self.seen = {cluster.name: Observations() for cluster in config.clusters}
        self.recording = False
        super().__init__(config, history, lambda _priority, _text: None, do=refuse_failover)

    def _on_round(self, cluster: Any, ended: Round) -> None:
        super()._on_round(cluster, ended)
        if self.recording:
            view = cluster.view
            self.seen[cluster.config.name].note(view.watched, view.verdict.verdict, self._tick_late)


def watcher() -> int:
    """Monitor until a line arrives on standard input, then print the observations as one line of JSON."""
    lab_access = access.read_cached()
    configs = (monitor_only_config(lab_access, COARSE), monitor_only_config(lab_access, FINE, FINE_TICK))
    resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
    with tempfile.TemporaryDirectory() as state:
        history = History(state)
        recorder = _Recorder(Config(configs, state_directory=state), history)
        with contextlib.ExitStack() as stack:
            stack.callback(history.close)
            stack.callback(recorder.close)
            thread = threading.Thread(target=recorder.run)
            thread.start()
            stack.callback(thread.join)
            stack.callback(recorder.stop)
            until_healthy(recorder, len(configs), _TIMEOUT)
            recorder.recording = True
            print("ready", flush=True)
            sys.stdin.readline()
            recorder.recording = False
            deaths = [entry["verdict"] for entry in history.entries()]
            print(
                json.dumps({"seen": {n: as_document(s) for n, s in recorder.seen.items()}, "deaths": deaths}),
                flush=True,
            )
    return 0


def as_document(seen: Observations) -> dict[str, Any]:
    """Return the observations in the form that ``quantities`` reads."""
    return {
        "silence_counted": [value for one in seen.silence.values() for value in one.counted],
        "silence_gaps": [value for one in seen.silence.values() for value in one.gaps],
        "heartbeat_counted": seen.heartbeat.counted,
        "heartbeat_gaps": seen.heartbeat.gaps,
        "lateness": seen.lateness,
        "answers": seen.answers,
        "unanswered": seen.unanswered,
        "verdicts": seen.verdicts,
    }


# --- evaluation ------------------------------------------------------------------------------------------------------
@dataclasses.dataclass(frozen=True)
class Quantity:
    """``samples`` and ``threshold`` in seconds. ``of``: the threshold's name. ``judged``: the ratio has a target."""

    name: str
    samples: Sequence[float]
    threshold: float
    of: str
    judged: bool = True

    @property
    def p999(self) -> float:
        return percentile(self.samples, SHARE)

    @property
    def ratio(self) -> float:
        return self.threshold / self.p999 if self.p999 > 0 else float("inf")


def quantities(seen: Mapping[str, Mapping[str, Any]]) -> list[Quantity]:
    """Pair each measured quantity with its default threshold. Quantities without samples are omitted."""
    timing, partition = Timing(), PartitionThreshold()
    coarse, fine = seen[COARSE], seen[FINE]
    found = (
        Quantity("silence_counted", coarse["silence_counted"], timing.silence, "silence"),
        Quantity("silence_gaps", fine["silence_gaps"], timing.silence, "silence"),
        Quantity("heartbeat_counted", coarse["heartbeat_counted"], timing.stall, "stall"),
        Quantity("heartbeat_gaps", fine["heartbeat_gaps"], timing.stall, "stall"),
        Quantity("heartbeat_gaps_cut", fine["heartbeat_gaps"], partition.after, "replication_cut.after"),
        Quantity("lateness", coarse["lateness"], timing.late, "late"),
        Quantity("answers", coarse["answers"], timing.deadline, "deadline", judged=False),
    )
    return [one for one in found if one.samples]


def ratio_result(one: Quantity, condition: Condition, version: str, started_at: float, notes: Sequence[str]) -> Result:
    ratio = min(one.ratio, 1e6)
    ms = {"p999": one.p999, "p99": percentile(one.samples, 0.99), "median": percentile(one.samples, 0.5)}
    phases = {name: Series("ms", (value * 1000,)) for name, value in ms.items()}
    phases["worst"] = Series("ms", (max(one.samples) * 1000,))
    phases["threshold"] = Series("ms", (one.threshold * 1000,))
    phases["number"] = Series("1", (float(len(one.samples)),))
    return Result(
        f"{NAME}_{one.name}",
        Series("ratio", (ratio,), HIGHER),
        [condition],
        version,
        RATIO if one.judged else None,
        phases,
        [f"threshold {one.of}", *notes],
        started_at,
    )


def mark_downs(before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, int]:
    """Return the mark-downs between two statuses of HAProxy, by backend.

    :raises HarnessError: HAProxy was reloaded or restarted, which resets its counters.
    """
    if before["pid"] != after["pid"]:
        raise HarnessError("HAProxy was reloaded or restarted during the measurement")

    def total(status: Mapping[str, Any], backend: str) -> int:
        # A standby server only repeats the state of its entry in the backend hosts.
        return sum(one["mark_downs"] for name, one in status["backends"][backend].items() if ":" not in name)

    return {backend: total(after, backend) - total(before, backend) for backend in before["backends"]}


def lines(found: Sequence[Quantity]) -> str:
    """Return the table of gaps and thresholds."""
    rows = [("quantity", "number", "p99.9", "worst", "threshold", "", "ratio")]
    for one in found:
        rows.append(
            (
                one.name,
                str(len(one.samples)),
                f"{one.p999 * 1000:.0f} ms",
                f"{max(one.samples) * 1000:.0f} ms",
                f"{one.threshold * 1000:.0f} ms",
                one.of,
                f"{one.ratio:.1f}",
            )
        )
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    return "\n".join(
        "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows
    )


# --- measuring -------------------------------------------------------------------------------------------------------
@contextmanager
def _busy() -> Iterator[None]:
    """Keep every core busy for the duration of the block."""
    program = str(Path(__file__).with_name("burner.py"))
    burners = [subprocess.Popen([sys.executable, program]) for _core in range(os.cpu_count() or 1)]
    try:
        yield
    finally:
        for burner in burners:
            burner.kill()
            burner.wait()


@contextmanager
def _second_monitor(cluster: Cluster) -> Iterator[subprocess.Popen[str]]:
    """Start the second monitor, and yield it once it sees all members as healthy."""
    prefix = ["nice", "-n", _NICE, *cluster.hosts.network_of(CONTROL_HOST)]
    command = [*prefix, sys.executable, "-m", f"benchmarks.{NAME}", "--watch"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=CHECKOUT) as process:
        try:
            if process.stdout is None or process.stdout.readline() != "ready\n":
                raise HarnessError("the second monitor did not start; see its output above")
            yield process
        finally:
            if process.poll() is None:
                process.kill()


def _ended(process: subprocess.Popen[str]) -> dict[str, Any]:
    output, _none = process.communicate("end\n", timeout=_TIMEOUT)
    if not output:
        raise HarnessError("the second monitor reported nothing; see its output above")
    found: dict[str, Any] = json.loads(output)
    return found


def measure(cluster: Cluster, minutes: float, work: Callable[[Writer], None] = lambda _writer: None) -> list[Result]:
    """Run ``work`` under the load, which lasts for at least ``minutes``."""
    managers = Manager.all_of(cluster).values()
    primary = cluster.primary()
    for manager in managers:
        manager.ready(primary.name)
    known = {manager: [entry["id"] for entry in manager.history()] for manager in managers}
    haproxy = Instance(cluster)
    haproxy.wait_for(primary.name)
    started_at, routing = time.time(), haproxy.status()
    with contextlib.ExitStack() as stack:
        prefix = cluster.hosts.network_of(APPLICATION_HOST)
        writer = stack.enter_context(Writer(cluster.access, prefix=prefix, load=LOAD))
        writer.wait(primary.server_uuid, 200, 60)
        stack.enter_context(_busy())
        process = stack.enter_context(_second_monitor(cluster))
        began, before = time.time(), len(writer.acknowledged(primary.server_uuid))
        with Watch() as watch:
            work(writer)
            _wait_with_progress(writer, minutes - (time.time() - began) / 60)
        found = _ended(process)
        marked = mark_downs(routing, haproxy.status())
        commits = len(writer.acknowledged(primary.server_uuid)) - before
    seen, entries = found["seen"], [entry for manager, ids in known.items() for entry in manager.since(ids)]
    journal = cluster.hosts.run(
        CONTROL_HOST, "journalctl", "--no-pager", "-o", "cat", "-u", UNIT, "--since", f"@{began:.0f}"
    )
    deaths = len(found["deaths"]) + len(entries)
    deaths += sum(number for one in seen.values() for name, number in one["verdicts"].items() if name in DEATHS)
    notes = [
        f"{minutes:g} minutes, {commits / watch.condition.seconds:.0f} commits/s, {watch.condition.busy:.0%} busy",
        f"verdicts of the second monitor: {seen[COARSE]['verdicts']}; at 10 ticks per second: {seen[FINE]['verdicts']}",
        f"polls without a response in time: {seen[COARSE]['unanswered']} of {_poll_count(seen[COARSE])}",
        *(f"the manager's systemd journal: {line}" for line in journal.splitlines()[:20]),
    ]
    for note in notes:
        log_progress(f"{NAME}: {note}")
    every = quantities(seen)
    print(lines(every), flush=True)
    version = primary.version
    count = Result(
        f"{NAME}_deaths",
        Series("1", (float(deaths),)),
        [watch.condition],
        version,
        0.0,
        {},
        [*notes, *(f"{entry['outcome']} after {entry['verdict']}: {entry['reasons']}" for entry in entries)],
        started_at,
        must=True,
    )
    false_mark_downs = Result(
        f"{NAME}_mark_downs",
        Series("1", (float(marked["writer"] + marked["hosts"]),)),
        [watch.condition],
        version,
        0.0,
        {backend: Series("1", (float(number),)) for backend, number in marked.items()},
        notes[:1],
        started_at,
        must=True,
    )
    return [
        count,
        false_mark_downs,
        *(ratio_result(one, watch.condition, version, started_at, notes[:1]) for one in every),
    ]


def _poll_count(seen: Mapping[str, Any]) -> int:
    return int(seen["unanswered"]) + len(seen["answers"])


def _wait_with_progress(writer: Writer, minutes: float) -> None:
    ends = time.monotonic() + minutes * 60
    reported_at = time.monotonic()
    while time.monotonic() < ends:
        time.sleep(min(1.0, max(ends - time.monotonic(), 0.0)))
        if writer.program.ended:
            raise HarnessError(f"the writer has exited; its log is in {writer.program.directory}")
        if time.monotonic() - reported_at > 60 and ends - time.monotonic() > 30:
            reported_at = time.monotonic()
            log_progress(f"{NAME}: {(ends - reported_at) / 60:.0f} more minutes; load {os.getloadavg()[0]:.1f}")


def run(cluster: Cluster, runs: int, quick: bool) -> Sequence[Result]:
    """Run a short version. For the full one, run ``python -m benchmarks.false_failover``."""
    return measure(cluster, QUICK_MINUTES if quick else SHORT_MINUTES)


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument("--minutes", type=float, default=MINUTES, help=f"default {MINUTES:g}")
    parser.add_argument("--watch", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.watch:
        return watcher()
    return session.run_benchmarks([lambda cluster: measure(cluster, options.minutes)])


if __name__ == "__main__":
    sys.exit(main())
