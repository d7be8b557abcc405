"""CLI client of the manager on the lab's control host. The JSON is defined in ``module_utils/manager/api.py``."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import Rules
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import HEALTHY, Timing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.watch import Manager as InProcessManager

from harness.access import Access
from harness.cluster import Cluster
from harness.errors import HarnessError

CONTROL_HOST, APPLICATION_HOST = "control1", "app1"
UNIT = "lossless-mysql-ha-manager"
BY = "benchmarks"
PROMOTED = "promoted"
READY_SECONDS = 60.0
_POLL_INTERVAL = 0.3


def refuse_failover(config: ClusterConfig, request: Request, journal: str, run_id: str, silent: str) -> Report:
    """Refuse to fail over; replaces the failover procedure in a monitor-only manager.

    :raises HaError: always.
    """
    raise HaError("only_watching", f"{config.name}: a benchmark's manager is monitor-only and never fails over")


def monitor_only_config(reach: Access, name: str, tick: float = Timing.tick) -> ClusterConfig:
    """Return a dry-run manager configuration for the lab cluster under another name."""
    rules = Rules(dry_run=True)
    return ClusterConfig(name, reach.members, reach.admin, reach.replication, Timing(tick=tick), rules)


def until_healthy(watching: InProcessManager, count: int, within: float) -> None:
    """Wait until an in-process manager reports ``count`` clusters as healthy.

    :raises HarnessError: on timeout.
    """
    deadline = time.monotonic() + within
    while True:
        verdicts = [cluster.view.verdict for cluster in watching._clusters.values()]
        if sum(one.verdict == HEALTHY for one in verdicts) == count:
            return
        if time.monotonic() > deadline:
            response = sorted(
                {f"{one.verdict}: {'; '.join(one.reasons)}" for one in verdicts if one.verdict != HEALTHY}
            )
            raise HarnessError(
                f"not all of {count} clusters are healthy after {within:g} s; {' | '.join(response[:3])}"
            )
        time.sleep(_POLL_INTERVAL)


@contextmanager
def manager_paused(cluster: Cluster) -> Iterator[None]:
    """Pause the deployed manager, if there is one, for the duration of the block."""
    if not deployed(cluster):
        yield
        return
    manager = Manager(cluster)
    manager.pause()
    try:
        yield
    finally:
        manager.resume()


def deployed(cluster: Cluster, host: str = CONTROL_HOST) -> bool:
    return cluster.hosts.run(host, "systemctl", "is-active", UNIT, check=False) == "active"


def expect_deployed(cluster: Cluster, host: str = CONTROL_HOST) -> None:
    """Raise HarnessError unless a manager is running to perform the failover."""
    if not deployed(cluster, host):
        raise HarnessError(f"{UNIT} is not running on {host}: deploy the playbook lossless.mysql_ha.manager")


class Manager:
    """The deployed manager. ``by`` is the operator name recorded in its history.

    Every method raises HarnessError if there is no valid response in time.
    """

    def __init__(self, cluster: Cluster, by: str = BY, host: str = CONTROL_HOST) -> None:
        self._cluster = cluster
        self._name = cluster.access.cluster
        self._by = by
        self._host = host
        expect_deployed(cluster, host)

    @classmethod
    def all_of(cls, cluster: Cluster) -> dict[str, Manager]:
        """Return the manager of every control host, by host."""
        return {host: cls(cluster, host=host) for host in cluster.hosts.names if host.startswith("control")}

    def ask(self, *command: str) -> Any:
        """Run ``mysql-ha`` and return its JSON. The exit status is ignored: it only signals an unhealthy cluster."""
        text = self._cluster.hosts.run(self._host, "mysql-ha", "--json", *command, check=False)
        try:
            return json.loads(text)
        except ValueError as error:
            raise HarnessError(f"mysql-ha {' '.join(command)}: {text[-300:]}") from error

    def history(self) -> list[dict[str, Any]]:
        """Return the recoveries, newest first."""
        return list(self._response_field("recoveries", "history", self._name, "--limit", "50"))

    def status(self) -> dict[str, Any]:
        return dict(self._response_field("clusters", "status")[self._name])

    def _response_field(self, key: str, *command: str) -> Any:
        response = self.ask(*command)
        if key not in response:
            raise HarnessError(f"mysql-ha {' '.join(command)}: {response.get('message') or response}")
        return response[key]

    def acknowledge(self, entry: Mapping[str, Any]) -> None:
        self.ask("ack", str(entry["id"]), "--by", self._by)

    def switchover(self, target: str = "") -> dict[str, Any]:
        """Request a switchover; return its recovery entry or the reason for the refusal."""
        return dict(self.ask("switchover", self._name, *(("--to", target) if target else ()), "--by", self._by))

    def pause(self) -> None:
        """Pause the manager with an expiry, because a killed run cannot resume it."""
        self.ask("pause", self._name, "--reason", "a benchmark controls failover", "--for", "2h", "--by", self._by)

    def resume(self) -> None:
        self.ask("resume", self._name, "--by", self._by)

    def ready(self, primary: str) -> None:
        """Wait until the manager reports that primary as healthy and nothing from earlier runs blocks a failover."""
        deadline = time.monotonic() + READY_SECONDS
        while True:
            try:
                problem = self._not_ready(primary)
            except HarnessError as error:
                problem = str(error)  # the manager may still be starting
            if not problem:
                return
            if time.monotonic() > deadline:
                raise HarnessError(problem)
            time.sleep(_POLL_INTERVAL)

    def _not_ready(self, primary: str) -> str:
        """Return why the manager is not ready, or "". Clears leftovers of earlier runs but not an operator's pause."""
        for entry in self.history():
            if entry["ended_at"] is not None and entry["acknowledged"] is None:
                self.acknowledge(entry)
        seen = self.status()
        paused = seen["paused"]
        if paused and paused["by"] == self._by:
            self.resume()
        if paused:
            return f"{paused['by']} has paused the manager ({paused['reason']}): resume it first"
        if seen["verdict"] == "healthy" and seen["primary"] == primary:
            return ""
        return f"the manager sees {seen['primary'] or 'no primary'} as {seen['verdict']}: {'; '.join(seen['reasons'])}"

    def since(self, known: Sequence[str]) -> list[dict[str, Any]]:
        """Return the recoveries whose ids are not in ``known``, oldest first, once all of them have ended."""
        deadline = time.monotonic() + READY_SECONDS
        while True:
            found = [entry for entry in self.history() if entry["id"] not in known]
            if all(entry["ended_at"] is not None for entry in found):
                return found[::-1]
            if time.monotonic() > deadline:
                raise HarnessError(f"a recovery has not ended after {READY_SECONDS:g} s")
            time.sleep(_POLL_INTERVAL)

    def report(self, entry: Mapping[str, Any]) -> Report:
        """Return the failover report of a recovery, read from its failover journal on the control host."""
        return Report(**self.report_as_written(entry))

    def report_as_written(self, entry: Mapping[str, Any]) -> dict[str, Any]:
        """Return the report as a plain dictionary, which works for any version of the collection."""
        return parse_journal_report(self._cluster.hosts.run(self._host, "cat", str(entry["journal"])))


def parse_journal_report(journal: str) -> dict[str, Any]:
    """Return the report at the end of a failover journal (JSON lines).

    :raises HarnessError: the journal has no report.
    """
    for line in reversed(journal.splitlines()):
        found = json.loads(line).get("report") if line else None
        if found:
            return dict(found)
    raise HarnessError("the failover journal has no final report")
