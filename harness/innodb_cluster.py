"""The lab's servers as an InnoDB Cluster, with a Router on the application host, by the playbooks."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import run, status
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
from harness.progress import say
from harness.writer import Writer
from lab.process import wait_until

ROUTER = ("127.0.0.1", 6446)
ROUTER_UNIT = "lossless-mysql-ha-router@lab"
IN_TURN = Path(__file__).with_name("group_writer.py")
WITHIN = 180.0


def is_deployed(hosts: Hosts) -> bool:
    return hosts.run("db1", "sh", "-c", f"ls {GROUP_CONFIG_PATH} 2>/dev/null", check=False).strip() == GROUP_CONFIG_PATH


def deploy() -> None:
    """From nothing, or from semi-sync."""
    for playbook in ("innodb_cluster", "router"):
        say(f"the playbook {playbook}")
        access.play(f"lossless.mysql_ha.{playbook}", mysql_ha_innodb_cluster=True, mysql_ha_migrate=True)


def dissolve() -> None:
    say("the playbook dissolve_cluster")
    access.play("lossless.mysql_ha.dissolve_cluster")


class InnoDBCluster:
    """``InnoDBCluster.open()``: whole, with one primary."""

    def __init__(self, reach: Access, hosts: Hosts) -> None:
        self.access, self.hosts = reach, hosts
        # A host that comes back lets everybody join, one after the other, and has the lock meanwhile.
        self._cluster = run.Cluster(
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
        cluster.mend()
        access.play("account.yml", bench_primary=cluster.primary()[0])
        return cluster

    def converge(self, state: str = PRESENT, **wish: Any) -> run.Report:
        wanted = DesiredState(state, ca=self.access.replication.ca, **wish)
        return run.converge(self._cluster, wanted, ExecutionOptions(self.access.replication.password))

    def look(self) -> status.Status:
        return run.read_status(self._cluster, within=3.0)

    def primary(self) -> tuple[str, str]:
        """Name and server UUID."""
        found = self.look().primary
        if found is None or found.peer is None:
            raise HarnessError("the group has no primary")
        return found.name, found.peer.server_uuid

    def secondaries(self) -> list[str]:
        return [each.name for each in self.look().rows if each.role != "PRIMARY"]

    def until(self, state: str) -> None:
        """Nobody helps."""

        def there() -> bool:
            found = self.look()
            return found.state == state and not (state == status.OK and found.reasons)

        wait_until(there, deadline=WITHIN, what=state, hint=lambda: "; ".join(self.look().reasons), every=0.5)

    def mend(self) -> None:
        self.hosts.heal()
        self.converge(RECOVERED)
        self.converge(mode="single_primary")

    def writer(self, directory: Path | None = None, **load: Any) -> Writer:
        """On the application host, through its Router; with ``members`` through these addresses in turn."""
        script = IN_TURN if "members" in load else None
        prefix = self.hosts.network_of(APPLICATION_HOST)
        return Writer(self.access, directory, prefix=prefix, load=load, script=script, endpoint=Endpoint(*ROUTER))
