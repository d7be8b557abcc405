"""The steps that the balancer cases share. The manager fails over; nothing here repairs the cluster."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState

from drills.balancer.instance import Instance
from drills.errors import DrillError
from drills.unattended.stage import GONE, Stage
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.hosts import KILLED
from harness.manager import Manager
from harness.writer import Writer

ISOLATED = "isolate_all"
HEALTHY_WITHIN = 150.0


class BalancerStage(Stage):
    """Shared steps. ``directory`` receives the clients' logs."""

    def __init__(self, cluster: Cluster, writer: Writer, directory: Path) -> None:
        super().__init__(cluster, writer)
        self.directory = directory
        self.haproxy = Instance(cluster)
        self.manager = Manager(cluster, by="drill")

    def whole(self) -> ServerState:
        """Return the primary once the cluster is healthy. One slow response on a busy machine does not end the case."""
        deadline = time.monotonic() + HEALTHY_WITHIN
        while True:
            self.wait_until_healthy(deadline - time.monotonic())
            try:
                return self.cluster.primary()
            except HarnessError:
                if time.monotonic() > deadline:
                    raise

    def ready(self) -> ServerState:
        """Return the primary once the cluster is healthy and both the manager and HAProxy agree."""
        primary = self.whole()
        self.manager.ready(primary.name)
        self.haproxy.wait_for(primary.name)
        return primary

    def switch_over(self, old: ServerState) -> ServerState:
        """Return the new primary, once the writer commits on it."""
        answer = self.manager.switchover()
        new = self.whole()
        if new.name == old.name:
            raise DrillError(f"the manager did not switch over: {answer}")
        self.wait_for_failover(old.server_uuid)
        return new

    @contextmanager
    def crashed(self, old: ServerState) -> Iterator[None]:
        """Kill mysqld and wait for the failover; start it again afterwards."""
        self.inject(KILLED, old.name)
        try:
            self.wait_for_failover(old.server_uuid)
            yield
        finally:
            self.heal(KILLED, old.name)

    @contextmanager
    def unplugged(self, old: ServerState) -> Iterator[float]:
        """Partition the host without a last packet, and reboot it afterwards. Yield the time of the partition."""
        try:
            self.inject(ISOLATED, old.name)
            yield time.time()
        finally:
            self.inject(GONE, old.name)
            self.heal(GONE, old.name)
            self.heal(ISOLATED, old.name)

    def writer_log(self, since: float) -> list[dict[str, Any]]:
        lines = [json.loads(line) for line in self.writer.program.lines_file.read_text().split("\n")[:-1]]
        return [line for line in lines if line.get("ended_wall", line.get("wall", 0)) >= since]

    def column(self, statement: str) -> dict[str, list[int]]:
        """Return a query's result on every server, after each has applied what the primary has."""
        executed = self.sql(self.whole().name, "SELECT REPLACE(@@gtid_executed, '\\n', '')")
        found = {}
        for member in self.cluster.access.members:
            self.sql(member.name, f"DO WAIT_FOR_EXECUTED_GTID_SET('{executed}', 60)")
            found[member.name] = [int(value) for value in self.sql(member.name, statement).split()]
        return found
