"""Spare hosts and an inventory for a second cluster, with its own name, passwords, CA, VIP and manager."""

from __future__ import annotations

import copy
import secrets
from pathlib import Path
from typing import Any

import yaml

from harness.hosts import Hosts
from harness.servers import Servers
from lab import inventory, spare_hosts
from lab.config import CHECKOUT
from lab.network import VIP_OFFSET


class SecondCluster:
    """Creates the hosts: a control host, a backup host, and ``size`` database hosts. Nothing is deployed on them.

    :ivar inventory: the inventory's top-level group ``all``.
    """

    def __init__(self, hosts: Hosts, name: str, size: int) -> None:
        lab = self._lab = hosts.lab
        self.name, self.vip = name, str(lab.where.v4[VIP_OFFSET + 1])
        self.control, self.backup, *databases = spare_hosts.create(lab.client, lab.config, lab.where, size + 2)
        self.servers = Servers(hosts, databases)
        shared = yaml.safe_load((CHECKOUT / "lab" / "group_vars" / "all.yml").read_text())
        self.passwords = {key: f"{secrets.token_hex(12)}+aA1" for key in shared if key.endswith("_password")}
        own = {"mysql_ha_cluster": name, "mysql_ha_vip_addresses": [self.vip], **self.passwords}
        own["mysql_ha_ignore_variables"] = ["mysql_ha_lab_secrets"]  # No password reads it here.
        control = {f"{name}-control": self.host(self.control)}
        self.inventory: dict[str, Any] = {
            "vars": {**inventory.build(lab.config, lab.where, [])["all"]["vars"], **shared, **own},
            "children": {
                "mysql": {"hosts": {f"{name}-{each}".title(): self.host(each) | {"zone": each} for each in databases}},
                "mysql_control": {"hosts": control},
                "mysql_manager": {"hosts": copy.deepcopy(control)},
                "mysql_backup": {"hosts": {f"{name}-backup": self.host(self.backup)}},
            },
        }

    def host(self, name: str) -> dict[str, str]:
        """Return the inventory entry of a lab host."""
        return {"ansible_host": str(self._lab.where.host(name))}

    def write_inventory(self, path: Path, changed: dict[str, Any] | None = None) -> Path:
        """Write the inventory, or a changed copy of it, and return the path."""
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(mode=0o600)
        path.write_text(yaml.safe_dump({"all": changed or self.inventory}, sort_keys=False))
        return path

    def remove(self) -> None:
        spare_hosts.remove(self._lab.client, self._lab.config, self._lab.where)
