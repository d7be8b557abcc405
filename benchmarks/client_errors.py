"""What applications without retries see in a switchover, a short stall and a failover, beside release 0.2.0."""

from __future__ import annotations

import collections
import contextlib
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from benchmarks import baseline
from benchmarks.baseline import CURRENT
from benchmarks.figures import Series
from benchmarks.result import Result
from drills.unattended.stage import wait_until_healthy
from harness import router
from harness.applications import run as applications
from harness.applications.programs import REAL
from harness.applications.run import Application, Request, Running, sidecar
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Watch
from harness.manager import APPLICATION_HOST, Manager
from harness.progress import log_progress

NAME, BASELINE = "client_errors", "02e7e171"
_STALLS, _CRASHES, _STALL_SECONDS = 3, 2, 1.6
_IDLE_MS = 1000

Sample = Mapping[str, Sequence[Request]]
"""The requests of each application during one event."""


def _applications(cluster: Cluster) -> dict[str, Application]:
    haproxy = sidecar(cluster.access.haproxy_writer)
    found = {f"real_{name}": Application(name, haproxy) for name in REAL}
    for path, endpoint in {"haproxy": haproxy, "vip": cluster.access.write_endpoint, "router": router.WRITER}.items():
        found[f"per_request_{path}"] = Application("per_request", endpoint, 100)
        found[f"busy_{path}"] = Application("persistent", endpoint, 8)
        found[f"idle_{path}"] = Application("persistent" if path == "router" else "sqlalchemy", endpoint, _IDLE_MS)
    found["busy_autocommit"] = Application("autocommit", haproxy, 8)
    return found


@contextlib.contextmanager
def _haproxy_without_waiting(cluster: Cluster) -> Iterator[None]:
    """Give HAProxy the retries of the baseline."""
    name, retries = cluster.access.cluster, 5 * len(cluster.access.members)
    path, reload = f"/etc/lossless-mysql-ha/haproxy/{name}.cfg", f"systemctl reload lossless-mysql-ha-haproxy@{name}"
    edit = f"sed -i.saved -e '/server :pause/d' -e 's/retries [0-9]\\{{3,\\}}/retries {retries}/' {path}"
    cluster.hosts.run(APPLICATION_HOST, "sh", "-ec", f"{edit}; {reload}")
    try:
        yield
    finally:
        cluster.hosts.run(APPLICATION_HOST, "sh", "-ec", f"mv {path}.saved {path}; {reload}")


def _samples(cluster: Cluster, running: Running, event: Callable[[str], object], count: int) -> list[Sample]:
    samples: list[Sample] = []
    for _number in range(count):
        primary = cluster.primary().name
        Manager(cluster).ready(primary)
        began = time.time()
        event(primary)
        running.await_success()
        samples.append({name: running.requests(name, began) for name in running.processes})
        log_progress(f"{NAME}: pause {_longest_pause(samples[-1]):.2f} s; {'; '.join(_describe(samples[-1:]))}")
    return samples


def _measure(cluster: Cluster, runs: int, crashes: int) -> dict[str, list[Sample]]:
    def switch_over(_primary: str) -> None:
        if (entry := Manager(cluster).switchover()).get("outcome") != "promoted":
            raise HarnessError(f"the switchover failed: {entry}")

    def stall(primary: str) -> None:
        applications.pause_mysqld(cluster, primary, _STALL_SECONDS)

    def crash(primary: str) -> None:
        cluster.hosts.kill(primary)
        running.await_success()
        cluster.hosts.revive()
        wait_until_healthy(cluster, 120)

    def hang(primary: str) -> None:
        cluster.hosts.run(primary, "sh", "-c", "kill -STOP $(systemctl show -p MainPID --value mysql)")
        time.sleep(_STALL_SECONDS)
        running.await_success()
        crash(primary)

    events = {"switchover": (switch_over, runs), "stall": (stall, min(runs, _STALLS))}
    events |= {"crash": (crash, crashes), "hang": (hang, crashes)}
    with applications.running(cluster, _applications(cluster)) as running:
        return {name: _samples(cluster, running, *event) for name, event in events.items()}


def _errors(sample: Sample, *kinds: str) -> list[Request]:
    return [each for name, requests in sample.items() if name.startswith(kinds) for each in requests if each.error]


def _longest_pause(sample: Sample) -> float:
    """Return the longest time that the requests of one active application took between two commits."""
    longest = 0.0
    for requests in (each for name, each in sample.items() if not name.startswith("idle")):
        waiting_since = None
        for each in requests:
            waiting_since = waiting_since or each.began
            if not each.error:
                longest, waiting_since = max(longest, each.ended - waiting_since), None
    return longest


def _describe(samples: Iterable[Sample]) -> list[str]:
    seen = (f"{name} {each.error} ({each.stage})" for one in samples for name in one for each in _errors(one, name))
    return [f"{count} x {text}" for text, count in sorted(collections.Counter(seen).items())]


_TOTALS: Mapping[str, tuple[str, Callable[[Sample], int]]] = {
    "unknown": ("switchover", lambda one: sum(each.is_unknown for each in _errors(one, ""))),
    "after_changes": ("switchover", lambda one: sum(not each.is_harmless for each in _errors(one, ""))),
    "per_request": ("switchover", lambda one: len(_errors(one, "per_request", "real_pdo"))),
    "idle": ("switchover", lambda one: len(_errors(one, "idle"))),
    "repeated": ("switchover", lambda one: sum(len(_errors(one, name)[1:]) for name in one)),
    "stall": ("stall", lambda one: len(_errors(one, ""))),
}
"""The errors of all events of one kind, whose target is 0."""


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    version, seen = cluster.primary().version, {}
    with router.sharing(), Watch() as watch:
        seen[CURRENT] = _measure(cluster, runs, 0 if quick else _CRASHES)
        cluster.repair()
        with baseline.installed(cluster, BASELINE), _haproxy_without_waiting(cluster):
            baseline.use(cluster, BASELINE)
            seen[BASELINE] = _measure(cluster, runs, 0 if quick else _CRASHES)
    for name, (event, count) in _TOTALS.items():
        parts = {release: Series("errors", (sum(map(count, each[event])),)) for release, each in seen.items()}
        yield Result(f"{NAME}_{name}", parts[CURRENT], [watch.condition], version, 0, parts)
    for event in (name for name, samples in seen[CURRENT].items() if samples):
        parts = {release: Series("s", tuple(map(_longest_pause, each[event]))) for release, each in seen.items()}
        target, notes = 1.0 if event == "switchover" else None, _describe(seen[CURRENT][event])
        yield Result(f"{NAME}_{event}_pause", parts[CURRENT], [watch.condition], version, target, parts, notes)
