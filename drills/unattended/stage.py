"""Faults that an event can inject, and waits that show recovery without an operator. Nothing is converged here."""

from __future__ import annotations

import contextlib
import itertools
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import LOSSLESS

from drills.errors import DrillError
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.hosts import KILLED
from harness.manager import CONTROL_HOST
from harness.writer import Writer
from lab.errors import LabError

RESTARTS = "mysqld_kill"
GONE = "host_gone"
_POLL_INTERVAL = 0.2


class Stage:
    """:ivar since: when the event ended. From then on the cluster could serve."""

    def __init__(self, cluster: Cluster, writer: Writer) -> None:
        self.cluster = cluster
        self.writer = writer
        self.since = 0.0

    @property
    def primary(self) -> str:
        return self.cluster.primary().name

    @property
    def replicas(self) -> list[str]:
        primary = self.primary
        return [member.name for member in self.cluster.access.members if member.name != primary]

    # --- faults ------------------------------------------------------------------------------------------------------
    def inject(self, fault: str, *names: str) -> None:
        """Inject the fault on all named hosts at once."""
        self.each(lambda name: self.cluster.hosts.inject(name, fault), names)

    def heal(self, fault: str, *names: str) -> None:
        self.each(lambda name: self.cluster.hosts.heal(name, fault), names)

    def each(self, work: Callable[[str], None], names: Sequence[str]) -> None:
        """Run the function for all names in parallel."""
        with ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(work, names))

    def over(self) -> None:
        self.since = time.time()

    def run(self, name: str, *command: str) -> str:
        return self.cluster.hosts.run(name, *command)

    def sql(self, name: str, statement: str) -> str:
        return self.run(name, "mysql", "-N", "-B", "-e", statement)

    # --- waiting -----------------------------------------------------------------------------------------------------
    def wait_for_failover(self, server_uuid: str, within: float = 60.0) -> None:
        """Wait for writes on another server. Raise HarnessError if none was promoted."""
        self.writer.wait_elsewhere(server_uuid, len(self.writer.elsewhere(server_uuid)) + 20, within)

    def wait_for_writes(self, within: float) -> float:
        """Return the seconds from the end of the event to the first acknowledged commit.

        :raises DrillError: writes did not resume.
        """
        ends = time.monotonic() + within
        while True:
            found = [line for line in self.writer.elsewhere("") if float(line["ended_wall"]) > self.since]
            if len(found) >= 20:
                return max(float(found[0]["ended_wall"]) - self.since, 0.0)
            if time.monotonic() > ends:
                raise DrillError(f"{len(found)} writes were acknowledged within {within:g} s")
            time.sleep(_POLL_INTERVAL)

    def longest_pause(self, since: float) -> float:
        """Return the longest interval in seconds between two acknowledged commits since that time."""
        ended = [since, *(float(line["ended_wall"]) for line in self.writer.elsewhere("")), time.time()]
        seen = sorted(moment for moment in ended if moment >= since)
        return max(later - earlier for earlier, later in itertools.pairwise(seen))

    def wait_until_healthy(self, within: float) -> float:
        return wait_until_healthy(self.cluster, within)

    def close(self) -> None:
        """Heal all faults, whatever happened."""
        for name in [*self.cluster.hosts.lab.config.db_names, CONTROL_HOST]:
            for fault in (GONE, KILLED, "disk_full", "mysqld_stop"):
                with contextlib.suppress(HarnessError, LabError):
                    self.cluster.hosts.heal(name, fault)


def wait_until_healthy(cluster: Cluster, within: float, every: float = _POLL_INTERVAL) -> float:
    """Return the seconds until every server is back, registered and acknowledging, without intervention.

    :raises DrillError: an operator would be needed.
    """
    began = time.monotonic()
    while True:
        try:
            observation, diagnosis = cluster.observe()
            missing = cluster.not_acknowledging(observation)
            if diagnosis.verdict == LOSSLESS and not missing:
                return time.monotonic() - began
            why = f"{diagnosis.verdict}: {'; '.join((*diagnosis.reasons, *(f'{m} not counted' for m in missing)))}"
        except HaError as error:
            why = str(error)
        if time.monotonic() - began > within:
            raise DrillError(f"the cluster is not healthy within {within:g} s: {why}")
        time.sleep(every)
