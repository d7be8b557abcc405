"""Play one fault, and wait for the cluster to recover by itself. Only ``_intervene`` acts as an operator."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.deadline import Deadline

from drills.errors import RUN_ERRORS, DrillError
from drills.gray.judge import longest_gap
from drills.unattended.stage import wait_until_healthy
from drills.week.record import Incident
from drills.week.schedule import KINDS, SWITCHOVER, Step
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.manager import PROMOTED, Manager
from harness.progress import log_progress
from harness.writer import Writer

WRITES_WITHIN, WHOLE_WITHIN, MANAGER_WITHIN = 45.0, 150.0, 60.0
_COMMITS = 5


class OperatorNeeded(DrillError):
    """The cluster did not recover by itself."""


def objections(status: Mapping[str, Any]) -> list[str]:
    """Return why the manager is not idle and ready for the next fault."""
    found = [*status["held_by"], *status["failover"]["held_by"], *status["failover"]["obstacles"]]
    found += [each["message"] for each in status["withdrawn_proofs"]]
    if (status["verdict"], status["action"]) != ("healthy", "none"):
        found += [f"{status['verdict']}, action {status['action']}", *status["reasons"]]
    return found


def wait_until_whole(cluster: Cluster, manager: Manager) -> str:
    """Return the primary. Unlike ``Manager.ready``, this acknowledges no recovery.

    :raises OperatorNeeded: the cluster is not whole in time, or the manager would not fail over.
    """
    whole = Deadline(WHOLE_WITHIN)
    try:
        wait_until_healthy(cluster, WHOLE_WITHIN, every=1.0)
        # After a full disk, a receiver counts as connected, but MySQL lets it wait for a minute.
        if not whole.wait_until(lambda: not _waits_for_space(cluster), 1.0):
            raise DrillError(f"a receiver still waits for disk space after {WHOLE_WITHIN:g} s")
    except DrillError as error:
        raise OperatorNeeded(f"{error}; {_describe(manager)}") from error
    deadline = Deadline(MANAGER_WITHIN)
    while True:
        with contextlib.suppress(HarnessError):  # it may be starting
            status = manager.status()
            if not objections(status):
                return str(status["primary"])
        if deadline.over:
            raise OperatorNeeded(f"the cluster is whole, but {_describe(manager)}")
        time.sleep(1.0)


def _waits_for_space(cluster: Cluster) -> bool:
    return any(state.receiver and state.receiver.no_space for state in cluster.observe()[0].states.values())


def _describe(manager: Manager) -> str:
    try:
        return f"the manager says: {'; '.join(objections(manager.status())) or 'healthy'}"
    except HarnessError as error:
        return f"the manager does not answer: {error}"


class Stage:
    """``directory`` gets the hosts' logs of each intervention."""

    def __init__(self, cluster: Cluster, manager: Manager, writer: Writer, directory: Path) -> None:
        self._cluster, self._manager, self._writer, self._directory = cluster, manager, writer, directory
        self._commits: list[tuple[float, float]] = []
        """Start and end of the recent ones, on the monotonic clock. ``Writer`` would keep those of two hours."""

    def play(self, step: Step, incident: Incident, number: int) -> None:
        """Fill in the incident, and leave the cluster whole.

        :raises HarnessError: also ``OperatorNeeded``, if even the repair fails.
        """
        known, since = [each["id"] for each in self._manager.history()], time.time()
        try:
            self._run(step, incident)
        except OperatorNeeded as error:
            incident.operator = str(error)
        except RUN_ERRORS as error:
            incident.error = f"{type(error).__name__}: {error}"
        with contextlib.suppress(HarnessError):
            incident.recoveries = self._manager.since(known)
        if incident.operator or incident.error:
            log_progress(f"  {'OPERATOR' if incident.operator else 'ERROR'}: {incident.operator or incident.error}")
            self._save_logs(number, since)
            self._intervene(known)

    def wait_for_writes(self, when: str) -> None:
        """Wait for commits that begin from now on.

        :raises OperatorNeeded: there are none in time.
        """
        since = time.monotonic()

        def have_resumed() -> bool:
            self._read_commits()
            return sum(started > since for started, _ended in self._commits) >= _COMMITS

        if Deadline(WRITES_WITHIN).wait_until(have_resumed, 0.2):
            return
        if self._writer.program.ended:
            raise DrillError(f"the writer has exited; see {self._writer.program.directory}")
        raise OperatorNeeded(f"no writes for {WRITES_WITHIN:g} s {when}; {_describe(self._manager)}")

    def _read_commits(self) -> None:
        lines = (each for each in self._writer.program.new_lines() if each.get("outcome") == "acknowledged")
        self._commits += [(each["started"], each["ended"]) for each in lines]

    def _run(self, step: Step, incident: Incident) -> None:
        primary = wait_until_whole(self._cluster, self._manager)
        self.wait_for_writes("before the fault")
        del self._commits[:-_COMMITS]
        incident.host = step.target(primary, [each.name for each in self._cluster.access.members])
        began = time.monotonic()
        if KINDS[step.kind].fault == SWITCHOVER:
            self._switch_over()
        else:
            self._inject(step, incident.host)
        wait_until_whole(self._cluster, self._manager)
        incident.whole_after = round(time.monotonic() - began, 1)
        self.wait_for_writes("although the cluster is whole")
        ends = sorted(ended for _started, ended in self._commits)
        incident.outage = round(longest_gap(ends, began, ends[-1]), 2)

    def _switch_over(self) -> None:
        answer = self._manager.switchover()
        if answer.get("outcome") != PROMOTED:
            raise OperatorNeeded(f"the switchover must be repeated: {answer.get('message') or answer}")

    def _inject(self, step: Step, host: str) -> None:
        kind, hosts, ends = KINDS[step.kind], self._cluster.hosts, time.monotonic() + step.lasts
        with contextlib.ExitStack() as healing:
            if kind.needs_healing:
                healing.callback(hosts.heal, host, kind.fault)
            hosts.inject(host, kind.fault, {"peer": kind.peer} if kind.peer else {})
            if not kind.blocks:
                self.wait_for_writes("during the fault")
            if kind.needs_healing:
                time.sleep(max(ends - time.monotonic(), 0.0))

    def _save_logs(self, number: int, since: float) -> None:
        hosts = self._cluster.hosts
        for name in hosts.names:
            command = ("journalctl", "--no-pager", "-o", "short-precise", f"--since=@{since:.0f}")
            (self._directory / f"fault-{number}-{name}.log").write_text(hosts.run(name, *command, check=False) + "\n")

    def _intervene(self, known: list[str]) -> None:
        self._cluster.repair()
        for entry in self._manager.since(known):
            if entry["trigger"] == "automatic" and not entry["acknowledged"]:
                self._manager.acknowledge(entry)
        wait_until_whole(self._cluster, self._manager)
