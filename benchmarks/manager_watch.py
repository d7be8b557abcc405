"""The CPU and memory that one manager process needs to monitor many clusters. Needs no lab.

    python -m benchmarks.manager_watch [--clusters 300] [--seconds 10] [--samples 3] [--unverified] [--profile]

The manager's loop runs alone in one process. Another process runs three fake servers on loopback that speak the MySQL
protocol with TLS (``tests/unit/manager/fake_mysqld.py``), each representing one member of every cluster. All members
respond in every tick and the primary's heartbeat advances, so this is the steady-state cost of a healthy site. It
excludes the cost on real servers, and the full checks (``manager/full_check.py``).

One additional cluster has its own fake servers. After the other measurements its primary is killed. The time from then
to the failover's first step is the detection latency while all other clusters are being monitored.
"""

from __future__ import annotations

import argparse
import cProfile
import dataclasses
import json
import pstats
import resource
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig, Config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.watch import Manager
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.tests.unit.manager.fake_mysqld import FakeMysqld, columns

from benchmarks.figures import Series
from benchmarks.result import Result, table
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.manager import until_healthy
from harness.progress import log_progress

NAME = "manager_watch"
CLUSTERS, SECONDS, QUICK_SECONDS = 300, 10.0, 3.0
TARGET_CORE, TARGET_MIB = 70.0, 300.0
"""Percent of one core, and MiB of resident memory."""

TIMEOUT = 120.0
SETTLE = 2.0
"""Seconds between the last new connection and the measurement, which excludes the cost of connecting."""
_SPECIAL = "killed"


@dataclasses.dataclass(frozen=True)
class Measured:
    """The result of one run. ``latency_ms``: from a primary's death to the failover's first step."""

    core_percent: float
    mib: float
    cpu_ms_per_tick: float
    late_ms: float
    latency_ms: float


# --- the processes ---------------------------------------------------------------------------------------------------
class _Fast(FakeMysqld):
    """Caches the response for each state, because the fake server's cost is not what is measured."""

    _cached: tuple[int, bytes] = (0, b"")

    def _answer(self, sql: str) -> bytes:
        if not sql.startswith("SELECT @@GLOBAL.server_uuid"):
            return super()._answer(sql)
        values = self.columns
        if self._cached[0] != id(values):
            self._cached = (id(values), super()._answer(sql))
        return self._cached[1]


def peers(certificate: str) -> None:
    """Run six fake servers and print their ports as JSON. A line on stdin kills the extra cluster's primary."""
    tls = None
    if certificate:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{certificate}/ca.pem", f"{certificate}/key.pem")
    servers = [_Fast(columns(1 + n % 3), tls=tls) for n in range(6)]
    print(json.dumps([peer.port for peer in servers]), flush=True)
    beating = set(range(6))

    def heartbeat() -> None:
        beat = 17
        while True:
            time.sleep(0.5)
            beat += 1
            for number in list(beating):
                peer = servers[number]
                peer.columns = {**peer.columns, "beat_sequence": str(beat), "relay_bytes": str(beat)}

    threading.Thread(target=heartbeat, daemon=True).start()
    sys.stdin.readline()
    beating -= {3, 4, 5}
    at = time.monotonic()
    servers[3].close()
    for number in (4, 5):
        servers[number].columns = {**servers[number].columns, "receiver": "CONNECTING"}
    print(at, flush=True)
    sys.stdin.readline()


def manager(clusters: int, seconds: float, ports: Sequence[int], ca: str, profile: bool) -> None:
    """Monitor, measure and print the cost as JSON, then wait for the death of the extra cluster's primary."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (8192, 8192))
    died: list[float] = []
    noticed = threading.Event()

    def fail_over(*_arguments: Any, **_more: Any) -> Any:
        died.append(time.monotonic())
        noticed.set()
        raise HaError("measured", "the benchmark stops the failover here")

    login, replication = Login("manager", "x", ca=ca), ReplicationLogin("repl_", "x")

    def cluster(name: str, first: int) -> ClusterConfig:
        members = tuple(Member(f"db{n + 1}", "127.0.0.1", ports[first + n]) for n in range(3))
        # The fake servers support only the tick's poll query.
        return ClusterConfig(name, members, login, replication, survey_every=0.0)

    configs = (*(cluster(f"c{number}", 0) for number in range(clusters)), cluster(_SPECIAL, 3))
    with tempfile.TemporaryDirectory() as state:
        history = History(state)
        watching = Manager(Config(configs, state_directory=state), history, lambda _priority, _text: None, do=fail_over)
        profiler = cProfile.Profile() if profile else None

        def loop() -> None:
            if profiler is not None:
                profiler.runcall(watching.run)
            else:
                watching.run()

        thread = threading.Thread(target=loop)
        thread.start()
        until_healthy(watching, len(configs), TIMEOUT)
        time.sleep(SETTLE)
        print(json.dumps(cost(watching, seconds)), flush=True)
        noticed.wait(TIMEOUT)
        print(json.dumps(died), flush=True)
        watching.stop()
        thread.join()
        watching.close()
        history.close()
        if profiler is not None:
            pstats.Stats(profiler, stream=sys.stderr).sort_stats("tottime").print_stats(25)


def cost(watching: Manager, seconds: float) -> dict[str, Any]:
    """Measure this process, which runs the manager.

    Return ``cpu`` and ``took`` in seconds, resident ``mib``, ``late`` (the largest tick delay seen, in seconds), and
    ``unwell`` (the clusters that are unhealthy at the end).
    """
    late: list[float] = []
    before, began = _cpu(), time.monotonic()
    while time.monotonic() - began < seconds:
        time.sleep(0.25)
        late.append(watching._tick_late)
    spent, took = _cpu() - before, time.monotonic() - began
    unwell = [
        f"{name}: {cluster.view.verdict.verdict}: {'; '.join(cluster.view.verdict.reasons)}"
        for name, cluster in watching._clusters.items()
        if cluster.view.verdict.verdict != "healthy"
    ]
    return {"cpu": spent, "took": took, "mib": _resident(), "late": max(late), "unwell": unwell}


def _cpu() -> float:
    used = resource.getrusage(resource.RUSAGE_SELF)
    return used.ru_utime + used.ru_stime


def _resident() -> float:
    for line in Path("/proc/self/status").read_text().splitlines():
        if line.startswith("VmRSS:"):
            return float(line.split()[1]) / 1024
    raise HarnessError("/proc/self/status has no VmRSS line")


# --- measuring -------------------------------------------------------------------------------------------------------
def measure(clusters: int, seconds: float, tls_directory: str, profile: bool = False) -> Measured:
    """Take one sample. ``tls_directory`` contains ca.pem and key.pem, or is empty for unverified TLS."""
    me = [sys.executable, "-m", f"benchmarks.{NAME}"]
    peers = [*me, "--be-peers", tls_directory]
    with subprocess.Popen(peers, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as others:
        try:
            ports = _line(others)
            given = [*me, "--be-manager", json.dumps(ports), "--clusters", str(clusters), "--seconds", str(seconds)]
            given += ["--ca", f"{tls_directory}/ca.pem" if tls_directory else "", *(["--profile"] if profile else [])]
            with subprocess.Popen(given, stdout=subprocess.PIPE, text=True) as process:
                try:
                    usage = _line(process)
                    if usage["unwell"]:
                        raise HarnessError(f"{len(usage['unwell'])} clusters were not healthy: {usage['unwell'][:5]}")
                    _kill(others)
                    killed_at = _line(others)
                    noticed = _line(process)
                finally:
                    process.wait(TIMEOUT)
        finally:
            others.kill()
    ticks = usage["took"] * 2 * (clusters + 1)
    return Measured(
        core_percent=100 * usage["cpu"] / usage["took"],
        mib=usage["mib"],
        cpu_ms_per_tick=1000 * usage["cpu"] / ticks,
        late_ms=1000 * usage["late"],
        latency_ms=1000 * (noticed[0] - killed_at) if noticed else float("inf"),
    )


def _kill(others: subprocess.Popen[str]) -> None:
    if others.stdin is None:
        raise HarnessError("the fake servers' process has no standard input")
    others.stdin.write("kill\n")
    others.stdin.flush()


def _line(process: subprocess.Popen[str]) -> Any:
    line = process.stdout.readline() if process.stdout is not None else ""
    if not line:
        raise HarnessError("a benchmark process exited early; see its output above")
    return json.loads(line)


def certificate(tls_directory: Path) -> str:
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=peer"]
        + [
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-keyout",
            str(tls_directory / "key.pem"),
            "-out",
            str(tls_directory / "ca.pem"),
        ],
        check=True,
        capture_output=True,
    )
    return str(tls_directory)


def results(
    clusters: int, seconds: float, samples: int, *, unverified: bool = False, profile: bool = False
) -> list[Result]:
    measured: list[Measured] = []
    conditions: list[Condition] = []
    started_at = time.time()
    with tempfile.TemporaryDirectory() as tls_directory:
        tls = "" if unverified else certificate(Path(tls_directory))
        for _number in range(samples):
            with Watch() as watch:
                measured.append(measure(clusters, seconds, tls, profile))
            conditions.append(watch.condition)
            log_progress(f"{NAME}: {measured[-1]}")
    notes = (
        f"{clusters} clusters of 3, two ticks per second, {seconds:g} s, {'unverified TLS' if unverified else 'TLS'};"
        " fake servers on the same machine",
    )
    version = f"fake servers on {socket.gethostname()}"

    def result(name: str, unit: str, field: str, target: float | None, *others: tuple[str, str]) -> Result:
        series = Series(unit, tuple(getattr(m, field) for m in measured))
        phases = {other: Series(of, tuple(getattr(m, other) for m in measured)) for other, of in others}
        return Result(name, series, conditions, version, target, phases, notes, started_at)

    return [
        result(f"{NAME}_core", "%", "core_percent", TARGET_CORE, ("cpu_ms_per_tick", "ms"), ("late_ms", "ms")),
        result(f"{NAME}_memory", "MiB", "mib", TARGET_MIB),
        result(f"{NAME}_latency", "ms", "latency_ms", None),
    ]


def run(_cluster: Any, runs: int, quick: bool) -> Sequence[Result]:
    """Run the benchmark for ``benchmarks.__main__``. The lab is not used."""
    return results(CLUSTERS, QUICK_SECONDS if quick else SECONDS, min(runs, 5))


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument("--clusters", type=int, default=CLUSTERS)
    parser.add_argument("--seconds", type=float, default=SECONDS)
    parser.add_argument("--samples", type=int, default=3)
    parser.add_argument("--unverified", action="store_true", help="unverified TLS")
    parser.add_argument("--profile", action="store_true", help="print a CPU profile")
    parser.add_argument("--ca", default="", help=argparse.SUPPRESS)
    parser.add_argument("--be-peers", help=argparse.SUPPRESS)
    parser.add_argument("--be-manager", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.be_peers is not None:
        peers(options.be_peers)
    elif options.be_manager is not None:
        manager(options.clusters, options.seconds, json.loads(options.be_manager), options.ca, options.profile)
    else:
        found = results(
            options.clusters, options.seconds, options.samples, unverified=options.unverified, profile=options.profile
        )
        print(table([result.as_dict() for result in found]))
    return 0


if __name__ == "__main__":
    sys.exit(main())
