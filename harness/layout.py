"""Deployment of the lab's named layout (LAB_LAYOUT), or its conversion from the layout that was deployed before."""

from __future__ import annotations

from harness import access
from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.manager import CONTROL_HOST
from harness.paths import WORK
from harness.playbooks import Playbooks
from lab.layouts import Layout

_MARKER = "/etc/lab-layout"
_KEEPER = "/etc/lossless-mysql-ha/keeper.json"


def deploy(layout: Layout) -> None:
    """Run ``site``, unless this layout is deployed.

    :raises HarnessError: the lab was started with another layout, or ``site`` failed.
    """
    hosts = Hosts()
    if hosts.lab.config.named_layout != layout:
        raise HarnessError(f"this needs LAB_LAYOUT={layout.name}, for `python -m lab up` too; make sets it")
    if hosts.run(CONTROL_HOST, "cat", _MARKER, check=False) == layout.name:
        return
    hosts.run(CONTROL_HOST, "rm", "-f", _MARKER)
    members = [name for name in hosts.lab.config.db_names if name not in layout.unused]
    installed = all(hosts.run(name, "find", _KEEPER, check=False) == _KEEPER for name in members)
    if installed and any(_is_primary(hosts, name) for name in layout.unused):
        hosts.run(CONTROL_HOST, "mysql-ha", "switchover", access.read().cluster, "--to", members[0])
    Playbooks(WORK / "layout").run("site", *(("--skip-tags", "mysql_ha_server") if installed else ()))
    if layout.standby_city:
        Playbooks(WORK / "layout").run("backup")
    hosts.run(CONTROL_HOST, "sh", "-c", f"echo {layout.name} >{_MARKER}")


def _is_primary(hosts: Hosts, name: str) -> bool:
    return hosts.mysqld_runs(name) and hosts.sql(name, "SELECT @@read_only") == "0"
