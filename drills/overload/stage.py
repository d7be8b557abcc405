"""A cluster at full load, with a writer that records what was acknowledged."""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager

from ansible_collections.lossless.mysql_ha.plugins.module_utils.flow_control.backlog import DEFAULT_LIMIT
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.flow_control import DELAY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState

from drills.core.checks import Check, check
from drills.unattended.stage import RESTARTS
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.manager import PROMOTED, Manager
from harness.writer import Writer
from lab.process import wait_until

WITHIN, _OVERDUE = 240.0, 20.0
LONGEST_OUTAGE = DEFAULT_LIMIT + 4.0
"""The backlog, and the rest of a failover on a saturated machine. The benchmark ``full_load`` has the target."""


@contextmanager
def slow_appliers(hosts: Hosts, names: Sequence[str], microseconds: int) -> Iterator[None]:
    """Let these replicas take longer for each group commit, as a slow disk would."""
    try:
        for name in names:
            hosts.sql(name, f"SET GLOBAL {DELAY} = {microseconds}")
        yield
    finally:
        for name in names:
            hosts.sql(name, f"SET GLOBAL {DELAY} = 0")


@dataclasses.dataclass(frozen=True)
class Stage:
    """``old``: the primary at the start. ``known``: the manager's history until then."""

    cluster: Cluster
    manager: Manager
    writer: Writer
    old: ServerState
    known: Sequence[str]

    @property
    def replicas(self) -> list[str]:
        return [each.name for each in self.cluster.access.members if each.name != self.old.name]

    def sql(self, name: str, statement: str) -> str:
        return self.cluster.hosts.sql(name, statement)

    def wait(self, holds: Callable[[], object], what: str, within: float = 60.0) -> None:
        wait_until(lambda: bool(holds()), deadline=within, what=what, hint="see mysql-ha status", every=2)

    def commit_delay(self) -> int:
        return int(self.sql(self.old.name, f"SELECT @@GLOBAL.{DELAY}"))

    def keep_loaded(self, seconds: float) -> None:
        self.writer.wait(self.old.server_uuid, 1, seconds + 30, after=time.time() + seconds)

    def slow_appliers(self, names: Sequence[str], microseconds: int) -> AbstractContextManager[None]:
        return slow_appliers(self.cluster.hosts, names, microseconds)

    def crash(self) -> None:
        self.cluster.hosts.inject(self.old.name, RESTARTS)

    def replaced(self, longest: float = LONGEST_OUTAGE) -> list[Check]:
        """Wait for writes on another server, and judge the outage and the manager's promotion."""
        try:
            outage = self.writer.outage(self.old.server_uuid, longest + _OVERDUE)
        except HarnessError as error:
            return [check("outage", [str(error)], "")]
        promotions = [each for each in self.manager.since(self.known) if each["outcome"] == PROMOTED]
        proofs = [each["zero_loss"] for each in promotions]
        phases = [each for entry in promotions for each in entry["phases"] if each["duration_ms"] >= 100]
        said = ", ".join([f"{outage:.1f} s", *(f"{each['name']} {each['duration_ms']:.0f} ms" for each in phases)])
        return [
            check("outage", [said] if outage > longest else [], said),
            check("proven", [] if proofs == ["proven"] else [str(proofs)], "one promotion"),
        ]

    def rejoined(self, *, cloned: bool) -> Check:
        """Judge how the old primary's unacknowledged transactions were removed."""
        new, term = self.manager.status()["primary"], self.old.term.term if self.old.term else 0
        query = (
            f"SELECT detail FROM lossless_ha.rejoin WHERE server_uuid = '{self.old.server_uuid}' AND term > {term}"
            " AND state = 'verified'"
        )
        self.wait(lambda: self.sql(new, query), f"the rejoin of {self.old.name}", WITHIN)
        detail = self.sql(new, query)
        return check("rejoined", [] if detail.startswith("cloned") == cloned else [detail], detail)
