"""Give the lab cluster witnesses as an operator does, through the playbook ``site``, and remove them afterwards."""

from __future__ import annotations

import dataclasses
import shlex
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import WITNESS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import config

from harness import manager
from harness.cluster import Cluster
from harness.hosts import Hosts
from harness.playbooks import Playbooks

UNIT = "lossless-mysql-ha-witness"
DIRECTORY = "/var/lib/lossless-mysql-ha-witness"
WITNESS_HOST = manager.APPLICATION_HOST
HOST, SIDECAR = "host", "sidecar"
"""The layouts: a witness on ``WITNESS_HOST``, or one beside each database server."""
_DROP_IN = f"/etc/systemd/system/{UNIT}.service.d"


def acknowledging(cluster: Cluster, acknowledgement: str) -> Cluster:
    """Return the same cluster with another ``mysql_ha_acknowledgement``."""
    return Cluster(dataclasses.replace(cluster.access, acknowledgement=acknowledgement), cluster.hosts)


def layout_of(hosts: Hosts) -> str:
    """Return the deployed layout; empty if no witness runs."""
    for layout, host in ((HOST, WITNESS_HOST), (SIDECAR, hosts.names[0])):
        if hosts.run(host, "systemctl", "is-active", UNIT, check=False) == "active":
            return layout
    return ""


@contextmanager
def deployed(
    cluster: Cluster, layout: str, directory: Path, **variables: object
) -> Iterator[tuple[Cluster, Playbooks]]:
    """Deploy a layout. Yield the cluster, and the playbooks with that layout's variables.

    :param directory: for the logs of the playbooks.
    """
    managers = {"mysql_ha_manager_hosts": "mysql_control"} if manager.deployed(cluster) else {}
    wanted = {"mysql_ha_witness_hosts": WITNESS_HOST} if layout == HOST else {"mysql_ha_acknowledgement": WITNESS}
    changed = cluster if layout == HOST else acknowledging(cluster, WITNESS)
    playbooks = Playbooks(directory, None, **managers, **wanted, **variables)
    try:
        playbooks.run("site")
        yield changed, playbooks
    finally:
        cluster.hosts.heal()
        changed.repair()
        Playbooks(directory, None, **managers).run("site")
        if layout == HOST:
            cluster.hosts.run(WITNESS_HOST, "systemctl", "disable", "--now", UNIT)


@contextmanager
def wrapped(hosts: Hosts, names: Sequence[str], script: str, *arguments: str) -> Iterator[None]:
    """Restart the witnesses on these hosts through a Python script, and restart them as deployed after the block.

    :param script: its source. It receives ``arguments``, followed by those of the service.
    """
    reload = f"systemctl daemon-reload; systemctl restart {UNIT}"
    command = shlex.join(["/usr/bin/python3", f"{_DROP_IN}/wrapper.py", *arguments, "--config", config.PATH])
    try:
        for name in names:
            hosts.run(name, "mkdir", "-p", _DROP_IN)
            hosts.put(name, _DROP_IN, "wrapper.py", script)
            hosts.put(name, _DROP_IN, "wrapper.conf", f"[Service]\nExecStart=\nExecStart={command}\n")
            hosts.run(name, "sh", "-ec", f"chmod 644 {_DROP_IN}/*; {reload}")
        yield
    finally:
        for name in names:
            hosts.run(name, "sh", "-ec", f"rm -rf {_DROP_IN}; {reload}")
