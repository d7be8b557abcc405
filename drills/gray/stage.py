"""One case of ``gray_failures``: an application that writes through HAProxy, and a record of the manager's status."""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig, Config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui.client import Client
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui.severity import WELL

from drills.core.checks import Check, trouble
from drills.errors import RUN_ERRORS
from drills.gray import judge
from drills.ledger import check_ledger
from drills.programs import checker
from drills.unattended.judge import rows, whole
from drills.unattended.stage import wait_until_healthy
from harness.access import Endpoint
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.manager import APPLICATION_HOST, CONTROL_HOST, UNIT, Manager
from harness.writer import Writer

LONGEST_STALL = ClusterConfig.max_write_stall + 3.0
OVERDUE = 15.0
"""Seconds to wait beyond a bound, so that the report tells late from never."""
_WHOLE_WITHIN = 120.0
_PROBE = {"connections": 1, "fresh_connections": 1, "pause_ms": 100, "read_timeout": 3.0}


class Stage:
    """``faults`` are undone when the case returns. ``began``: when the last one was injected."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.hosts, self.manager = cluster, cluster.hosts, Manager(cluster)
        self.old = cluster.primary()
        self.replicas = [each.name for each in cluster.access.members if each.name != self.old.name]
        self.manager.ready(self.old.name)
        self.checks: list[Check] = []
        self.facts: dict[str, Any] = {}
        self.statuses: list[judge.Status] = []
        self.writers: list[Writer] = []
        self.faults, self._running = ExitStack(), ExitStack()
        self.began = time.monotonic()
        self._known = [each["id"] for each in self.manager.history()]

    def play(self, case: Callable[[Stage], None]) -> None:
        """Run a case, heal its faults, and judge the status, the rejoin and the ledger."""
        with self._running:
            with self.faults, self._recording_status():
                case(self)
            self.checks.append(whole(self.wait_until_whole()))
            primary = self.cluster.primary()
            self.writers[0].wait(primary.server_uuid, 3, 30, after=time.time())
        self.checks.append(judge.honest(self.statuses, self.commits()))
        self.checks += [rows(check_ledger(self.cluster.access, primary.name, each)) for each in self.writers]

    def write(self, endpoint: Endpoint | None = None, **load: float) -> Writer:
        """Start an application, and wait for its commits. The first one measures the outage."""
        reach, prefix = self.cluster.access, self.hosts.network_of(APPLICATION_HOST)
        writer = Writer(reach, prefix=prefix, load={**_PROBE, **load}, endpoint=endpoint or reach.haproxy_writer)
        self.writers.append(self._running.enter_context(writer))
        writer.wait_elsewhere("", 10, 40)
        return writer

    def inject(self, host: str, fault: str, **options: str) -> None:
        self.faults.callback(self.hosts.heal, host, fault)
        self.began = time.monotonic()
        self.hosts.inject(host, fault, options)

    def commits(self) -> list[float]:
        return [each["ended"] for each in self.writers[0].elsewhere("")]

    def recoveries(self) -> list[dict[str, Any]]:
        return self.manager.since(self._known)

    def wait_until_whole(self) -> float:
        return wait_until_healthy(self.cluster, _WHOLE_WITHIN, every=1.0)

    def expect(self, name: str, holds: bool, said: str) -> None:
        self.checks.append(judge.expect(name, holds, said))

    def expect_outage(self, bound: float) -> None:
        seconds = self.facts["outage_s"] = round(judge.longest_gap(self.commits(), self.began, time.monotonic()), 2)
        self.expect("outage", seconds <= bound, f"{seconds:.1f} s without a commit; the bound is {bound:g} s")

    def expect_move(self, outage: float = LONGEST_STALL, after: float = 0.0) -> None:
        """Wait for writes on another server. ``after``: seconds for which the old one may still take them."""
        with contextlib.suppress(HarnessError):
            self.writers[0].wait_elsewhere(self.old.server_uuid, 3, after + outage + OVERDUE)
        self.expect_outage(outage)
        recoveries = self.recoveries()
        self.facts["phases_ms"] = {each["name"]: each["duration_ms"] for one in recoveries for each in one["phases"]}
        self.checks.append(judge.moved(recoveries))

    def expect_no_move(self, seconds: float = LONGEST_STALL + 2.0) -> None:
        time.sleep(seconds)
        self.checks.append(judge.stays(self.recoveries()))

    def expect_cause(self, cause: str, *, writes_go_on: bool = False) -> None:
        self.checks.append(judge.reported(self.statuses, cause, writes_go_on=writes_go_on))

    @contextmanager
    def _recording_status(self) -> Iterator[None]:
        client = Client(f"/proc/{self.hosts.pid(CONTROL_HOST)}/root{Config.listen_socket}")
        stop = threading.Event()

        def record() -> None:
            while not stop.wait(0.5):
                with contextlib.suppress(HaError):  # some cases restart the manager
                    at, found = time.monotonic(), client.get("api", "clusters", self.cluster.access.cluster)
                    text = [found["headline"], *found["reasons"], *found["writes"]["unreachable"], *found["held_by"]]
                    text += [*found["failover"]["risks"], *found["failover"]["obstacles"]]
                    healthy = found["level"] == WELL or found["headline"].startswith("healthy")
                    self.statuses.append(
                        judge.Status(at, healthy, "; ".join(dict.fromkeys(text)), found["level"] != WELL)
                    )

        thread = threading.Thread(target=record)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()


def play(cluster: Cluster, case: Callable[[Stage], None]) -> tuple[list[Check], Mapping[str, Any]]:
    """Repair what an earlier case left, run this one, and return its checks and facts."""
    cluster.repair()
    stage, since = Stage(cluster), f"--since=@{time.time():.0f}"
    try:
        stage.play(case)
    except (*RUN_ERRORS, checker.CheckError) as error:
        last = "".join(f"; last status: {each.text}" for each in stage.statuses[-1:])
        stage.checks.append(trouble(f"{type(error).__name__}: {error}{last}"))
    crashes = cluster.hosts.run(CONTROL_HOST, "journalctl", "-u", UNIT, since).count("Main process exited")
    stage.expect("manager", not crashes, f"{crashes} crashes in its systemd journal")
    return stage.checks, stage.facts
