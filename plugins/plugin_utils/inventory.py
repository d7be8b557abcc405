# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Who takes part, and how each server is reached: read from the inventory, for the lookups of this collection."""

from __future__ import annotations

from typing import Any, Iterable, Mapping

from ansible.inventory.manager import InventoryManager

from .variables import value_there

Variables = Mapping[str, Any]
_MEMBER = {
    "host": "mysql_ha_address",
    "port": "mysql_ha_admin_port",
    "replication_port": "mysql_ha_port",
    "zone": "mysql_ha_zone",
    "city": "mysql_ha_city",
    "priority": "mysql_ha_priority",
    "acknowledges": "mysql_ha_acknowledges",
}
_WHEN_SET = {"replication_delay": "mysql_ha_replication_delay", "never_promote": "mysql_ha_never_promote"}
"""Left out at their defaults, so that the services' configuration files change only where these are used."""


def inventory(loader: Any, groups: Mapping[str, Iterable[str]]) -> InventoryManager:
    """The inventory's groups and hosts, without their variables, to match patterns against."""
    manager = InventoryManager(loader, parse=False)
    for group, hosts in groups.items():
        manager.add_group(group)
        for host in hosts:
            manager.add_host(host, group=group)
    return manager


def names(manager: InventoryManager, pattern: Any) -> list[str]:
    """The hosts that a pattern means. An unknown group is no host."""
    return [str(host.name) for host in manager.get_hosts(pattern=pattern)]


def member(name: str, its: Variables) -> dict[str, Any]:
    """A database host in the form that the modules take (``members:``)."""
    said = {option: value_there(variable, its, name) for option, variable in _MEMBER.items()}
    optional = {option: value for option, variable in _WHEN_SET.items() if (value := value_there(variable, its, name))}
    return {"name": name, **said, **optional, "host": said["host"] or name}


def completed(given: Mapping[str, Any]) -> dict[str, Any]:
    """An entry of ``mysql_ha_members`` with the defaults that a host would have."""
    return {**member("", {"mysql_ha_replication_delay": given.get("replication_delay")}), **given}
