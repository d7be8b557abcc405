"""The lab servers as an InnoDB Cluster with MySQL Router on the application host, deployed by the playbooks."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import run, status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.cluster import Cluster, read_snapshot
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import (
    PRESENT,
    RECOVERED,
    DesiredState,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.config import GROUP_CONFIG_PATH

from harness import access
from harness.access import Access, Endpoint
from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.manager import APPLICATION_HOST
from harness.paths import WORK
from harness.progress import log_progress
from harness.writer import Writer
from lab.process import wait_until

ROUTER = ("127.0.0.1", 6446)
ROUTER_UNIT = "lossless-mysql-ha-router@lab"
IN_TURN = Path(__file__).with_name("group_writer.py")
WITHIN = 180.0


def is_deployed(hosts: Hosts) -> bool:
    return hosts.run("db1", "sh", "-c", f"ls {GROUP_CONFIG_PATH} 2>/dev/null", check=False).strip() == GROUP_CONFIG_PATH


def deploy() -> None:
    """Deploy InnoDB Cluster and Router on new hosts, or migrate from semi-sync."""
    for playbook in ("innodb_cluster", "router"):
        log_progress(f"running playbook {playbook}")
        access.play(f"lossless.mysql_ha.{playbook}", mysql_ha_innodb_cluster=True, mysql_ha_migrate=True)


def dissolve() -> None:
    log_progress("running playbook dissolve_cluster")
    access.play("lossless.mysql_ha.dissolve_cluster")


class InnoDBCluster:
    """The lab's InnoDB Cluster. ``InnoDBCluster.open()`` returns it healthy and in single-primary mode."""

    def __init__(self, reach: Access, hosts: Hosts) -> None:
        self.access, self.hosts = reach, hosts
        # A restarted host rejoins all members one at a time and holds the cluster lock meanwhile.
        self._cluster = Cluster(
            reach.cluster, reach.members, reach.group, journal_directory=str(WORK / "journal"), lock_wait=300
        )

    @classmethod
    def open(cls) -> InnoDBCluster:
        hosts = Hosts()
        hosts.heal()
        routes = hosts.run(APPLICATION_HOST, "systemctl", "is-enabled", ROUTER_UNIT, check=False) == "enabled"
        if not (routes and is_deployed(hosts)):
            deploy()
        cluster = cls(access.read(), hosts)
        cluster.repair()
        access.play("account.yml", bench_primary=cluster.primary()[0])
        return cluster

    def converge(self, state: str = PRESENT, **options: Any) -> run.Report:
        desired = DesiredState(state, ca=self.access.replication.ca, **options)
        return run.converge(self._cluster, desired, ExecutionOptions(self.access.replication.password))

    def observe(self) -> status.Status:
        return status.judge(read_snapshot(self._cluster, within=3.0))

    def primary(self) -> tuple[str, str]:
        """Return the primary's name and server UUID."""
        found = self.observe().primary
        if found is None or found.peer is None:
            raise HarnessError("the group has no primary")
        return found.name, found.peer.server_uuid

    def secondaries(self) -> list[str]:
        return [each.name for each in self.observe().rows if each.role != "PRIMARY"]

    def until(self, state: str) -> None:
        """Wait, without intervening, until the group reaches ``state``."""

        def state_reached() -> bool:
            found = self.observe()
            return found.state == state and not (state == status.OK and found.reasons)

        wait_until(
            state_reached, deadline=WITHIN, what=state, hint=lambda: "; ".join(self.observe().reasons), every=0.5
        )

    def repair(self) -> None:
        self.hosts.heal()
        self.converge(RECOVERED)
        self.converge(mode="single_primary")

    def writer(self, directory: Path | None = None, **load: Any) -> Writer:
        """Return a writer on the application host that uses its Router, or tries ``members`` in turn if given."""
        script = IN_TURN if "members" in load else None
        prefix = self.hosts.network_of(APPLICATION_HOST)
        return Writer(self.access, directory, prefix=prefix, load=load, script=script, endpoint=Endpoint(*ROUTER))
