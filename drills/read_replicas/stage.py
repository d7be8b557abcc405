"""Set up and observe a cluster with one read replica and one delayed replica."""

from __future__ import annotations

import dataclasses
import json
import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, TypeVar
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState

from drills.errors import DrillError
from drills.unattended.stage import Stage as UnattendedStage
from harness import access
from harness.cluster import Cluster
from harness.manager import Manager
from harness.writer import Writer

SERVERS = 5
DELAY = 3600
"""Seconds: the delayed replica applies nothing while the drill runs."""
TIMEOUT = 90.0
CONNECTIONS = 12
"""Connections to the reader endpoint per sample: several rounds over all servers."""
_POLL_INTERVAL = 0.5

Seen = TypeVar("Seen")


def eventually(observe: Callable[[], Seen], holds: Callable[[Seen], object], within: float = TIMEOUT) -> Seen:
    """Return the first observation that satisfies ``holds``, or the last one. The caller evaluates it."""
    ends = time.monotonic() + within
    while True:
        seen = observe()
        if holds(seen) or time.monotonic() > ends:
            return seen
        time.sleep(_POLL_INTERVAL)


def site(**variables: Any) -> None:
    """Run the replication part of the playbook ``site``. The manager's configuration stays as it was."""
    with mock.patch.dict(os.environ, ANSIBLE_RUN_TAGS="mysql_ha_replication"):
        access.play("lossless.mysql_ha.site", **variables)


class Stage(UnattendedStage):
    """The last two replicas get the roles; three servers remain for semi-sync, with k=1.

    :raises DrillError: the lab does not suit this drill.
    """

    def __init__(self, cluster: Cluster, writer: Writer, directory: Path) -> None:
        reach = cluster.access
        if len(reach.members) != SERVERS or reach.haproxy_reader is None:
            raise DrillError(f"this needs {SERVERS} servers and HAProxy: make drill SCENARIO=read_replicas")
        primary = cluster.primary().name
        self.reader, self.delayed = [m.name for m in reach.members if m.name != primary][-2:]
        roles: dict[str, dict[str, Any]] = {
            self.reader: {"acknowledges": False},
            self.delayed: {"acknowledges": False, "replication_delay": DELAY},
        }
        members = tuple(dataclasses.replace(m, **roles.get(m.name, {})) for m in reach.members)
        super().__init__(Cluster(dataclasses.replace(reach, members=members, k=1), cluster.hosts), writer)
        self.manager = Manager(cluster)
        self._names = {state.server_uuid: name for name, state in cluster.observe()[0].states.items()}
        self._inventory = directory / "roles.json"
        hosts = {self.reader: {"mysql_ha_acknowledges": False}, self.delayed: {"mysql_ha_replication_delay": DELAY}}
        self._inventory.write_text(json.dumps({"all": {"hosts": hosts}}))

    @contextmanager
    def roles_in_the_inventory(self) -> Iterator[None]:
        """Give playbooks a second inventory with the two host variables."""
        sources = f"{access.environment()['ANSIBLE_INVENTORY']},{self._inventory}"
        with mock.patch.dict(os.environ, ANSIBLE_INVENTORY=sources):
            yield

    @property
    def acknowledgers(self) -> list[str]:
        return [name for name in self.replicas if name not in (self.reader, self.delayed)]

    def state(self, name: str) -> ServerState:
        """Return the server's state, or raise DrillError if it is unreachable."""
        state = self.cluster.observe()[0].states.get(name)
        if state is None:
            raise DrillError(f"{name} is unreachable")
        return state

    def readers(self) -> set[str]:
        """Return the servers that new connections to the reader endpoint reach."""
        reach = self.cluster.access
        # The servers' certificates need not name the balancer.
        login = dataclasses.replace(reach.writer, ca="")
        found = set()
        for _number in range(CONNECTIONS):
            try:
                session = Session.connect("the reader endpoint", *reach.read_endpoint, login, within=5.0)
            except HaError:
                found.add("(refused)")
                continue
            try:
                found.add(self._names[str(session.one("SELECT @@server_uuid AS id", within=5.0)["id"])])
            except HaError:
                found.add("(lost)")
            finally:
                session.close()
        return found

    def failed_over(self, old: ServerState) -> str:
        """Wait until writes resume and the failover has ended. Return the name of the new primary."""
        self.over()
        self.wait_for_writes(TIMEOUT)
        self.manager.since([])
        new = self.cluster.observe()[1].primary
        if new is None or new == old.name:
            raise DrillError(f"{old.name} was not replaced")
        return new
