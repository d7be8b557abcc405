"""A managed cluster, with a writer that verifies certificates and records what was acknowledged."""

from __future__ import annotations

import dataclasses
import itertools
import json
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from drills.core.checks import Check, check
from drills.unattended.run import check_rows
from drills.unattended.stage import RESTARTS, wait_until_healthy
from harness.cluster import Cluster
from harness.manager import APPLICATION_HOST, Manager
from harness.playbooks import Playbooks
from harness.writer import Writer
from lab.errors import LabError
from lab.process import wait_until

SCHEMA = "drill_shop"
WITHIN = 120.0
_LOAD = {"connections": 1, "fresh_connections": 1, "pause_ms": 100}


@dataclasses.dataclass
class Stage:
    """``checks``: the results so far. ``mutant``: the name of the defect to inject, if any."""

    cluster: Cluster
    manager: Manager
    playbooks: Playbooks
    mutant: str
    checks: list[Check] = dataclasses.field(default_factory=list)

    @property
    def names(self) -> list[str]:
        return [each.name for each in self.cluster.access.members]

    def roles(self) -> tuple[str, list[str]]:
        """Return the primary and the replicas."""
        primary = str(self.manager.status()["primary"])
        return primary, [name for name in self.names if name != primary]

    def sql(self, name: str, statement: str) -> str:
        return self.cluster.hosts.sql(name, statement)

    def write(self, statements: str) -> None:
        """Execute statements in the drill's schema on the primary, and wait for the replicas."""
        primary, replicas = self.roles()
        self.sql(primary, f"CREATE DATABASE IF NOT EXISTS {SCHEMA}; USE {SCHEMA}; {statements}")
        gtids = self.sql(primary, "SELECT REPLACE(@@gtid_executed, CHAR(10 USING ascii), '')")
        for name in replicas:
            self.sql(name, f"DO WAIT_FOR_EXECUTED_GTID_SET('{gtids}', 20)")

    def expect(self, name: str, said: str, holds: Callable[[], object], within: float = 0.0) -> bool:
        """Record whether a condition holds within that time."""
        try:
            wait_until(lambda: bool(holds()), deadline=within, what=said, hint="see mysql-ha status", every=1)
        except LabError as error:
            self.checks.append(check(name, [str(error)], ""))
            return False
        self.checks.append(check(name, [], said))
        return True

    def expect_warning(self, text: str) -> None:
        self.expect("reported", text, lambda: text in " ".join(self.manager.status()["failover"]["risks"]), WITHIN)

    def whole(self) -> None:
        wait_until_healthy(self.cluster, WITHIN)
        self.manager.ready(self.cluster.primary().name)

    def fail_over(self, meanwhile: Callable[[], object] = lambda: None, fault: str = RESTARTS) -> str:
        """Crash the primary, and return its successor once the cluster is whole."""
        old, known = self.roles()[0], [each["id"] for each in self.manager.history()]
        self.cluster.hosts.inject(old, fault)
        meanwhile()
        self.expect(
            "failover",
            f"from {old}",
            lambda: any((e["outcome"], e["zero_loss"]) == ("promoted", "proven") for e in self.manager.since(known)),
            30,
        )
        self.cluster.hosts.revive()
        self.whole()
        return self.roles()[0]

    @contextmanager
    def writing(self, *, longest_pause: float = 0.0, flawless: bool = False) -> Iterator[None]:
        """Write throughout the block, and then look for every acknowledged row."""
        cluster = self.cluster
        with Writer(cluster.access, prefix=cluster.hosts.network_of(APPLICATION_HOST), load=_LOAD) as writer:
            writer.wait(cluster.primary().server_uuid, 5, WITHIN)
            yield
            self.whole()
            writer.wait(cluster.primary().server_uuid, 5, WITHIN, after=time.time())
        self.checks += check_rows(cluster, writer)["checks"]
        moments = [each["ended"] for each in writer.elsewhere("")]
        pause = max(later - earlier for earlier, later in itertools.pairwise(moments))
        if longest_pause:
            self.expect("pause", f"the longest pause was {pause:.1f} s", lambda: pause <= longest_pause)
        if flawless:
            lines = map(json.loads, writer.program.lines_file.read_text().splitlines())
            failed = [str(each) for each in lines if each.get("error")]
            self.checks.append(check("flawless", failed[:3], f"{len(moments)} commits"))
