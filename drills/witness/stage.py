"""A cluster with witnesses under load, and the faults that the witness drills need."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from contextlib import contextmanager

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Observation, ServerState

from drills.errors import DrillError
from drills.unattended.stage import Stage as UnattendedStage
from harness.cluster import Cluster
from harness.manager import Manager
from harness.playbooks import Playbooks
from harness.witnesses import HOST, UNIT, WITNESS_HOST
from harness.writer import Writer

_TABLE = "inet drill_witness"


@dataclasses.dataclass(frozen=True)
class Options:
    rounds: int
    seed: int
    mutant: str


class Stage(UnattendedStage):
    """``first``: the primary at the start. ``witness_hosts``: where the witnesses that acknowledge for it run."""

    def __init__(self, cluster: Cluster, writer: Writer, playbooks: Playbooks, layout: str, options: Options) -> None:
        super().__init__(cluster, writer)
        self.playbooks = playbooks
        self.options = options
        self.manager = Manager(cluster)
        self.first = cluster.primary()
        self.databases = self.replicas
        self.witness_hosts = [WITNESS_HOST] if layout == HOST else self.databases

    def write(self, count: int) -> None:
        """Wait until the first primary has acknowledged that many more transactions."""
        uuid = self.first.server_uuid
        self.writer.wait(uuid, len(self.writer.acknowledged(uuid)) + count, 60)

    def witness(self, observation: Observation, name: str) -> ServerState:
        """Return the state of the witness on that host.

        :raises DrillError: it did not respond.
        """
        state = observation.states.get(name)
        found = state and (state if state.witness else state.sidecar)
        if not isinstance(found, ServerState):
            raise DrillError(f"the witness on {name} does not respond")
        return found

    @contextmanager
    def replicas_cut_off(self) -> Iterator[None]:
        """Drop what each replica's mysqld sends to the first primary. Other processes are unaffected."""
        primary = {m.name: m for m in self.cluster.access.members}[self.first.name]
        ports = f"{{ {primary.replication_port}, {primary.port} }}"
        rule = f'meta skuid "mysql" ip daddr {primary.host} tcp dport {ports} drop'
        script = f"add table {_TABLE}; add chain {_TABLE} out {{ type filter hook output priority 0; }}; "
        try:
            for name in self.databases:
                self.run(name, "nft", f"{script}add rule {_TABLE} out {rule}")
            yield
        finally:
            for name in self.databases:
                self.cluster.hosts.run(name, "nft", f"delete table {_TABLE}", check=False)

    @contextmanager
    def witness_down(self, name: str) -> Iterator[None]:
        """Kill the witness on that host, and start it again after the block."""
        self.run(name, "sh", "-c", f"systemctl kill --signal=KILL {UNIT}; systemctl stop {UNIT}")
        try:
            yield
        finally:
            self.run(name, "systemctl", "start", UNIT)
