# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inventory access for the lookups: the cluster's hosts and their connection settings."""

from __future__ import annotations

from typing import Any, Iterable, Mapping

from ansible.errors import AnsibleLookupError
from ansible.inventory.manager import InventoryManager

from ..module_utils.topology.places import fold
from .variables import host_value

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
    """Return an inventory of the groups and hosts, without variables, for matching host patterns."""
    manager = InventoryManager(loader, parse=False)
    for group, hosts in groups.items():
        manager.add_group(group)
        for host in hosts:
            manager.add_host(host, group=group)
    return manager


def names(manager: InventoryManager, pattern: Any) -> list[str]:
    """Return the names of the hosts that match a pattern. An unknown group matches no host."""
    return [str(host.name) for host in manager.get_hosts(pattern=pattern)]


def require_one_cluster(hosts: Iterable[str], hostvars: Variables) -> None:
    """Check that all these database hosts belong to the same cluster.

    :raises AnsibleLookupError: these database hosts belong to several clusters.
    """
    clusters: dict[str, list[str]] = {}
    for host in hosts:
        clusters.setdefault(host_value("mysql_ha_cluster", hostvars[host], host), []).append(host)
    if len(clusters) > 1:
        found = "; ".join(f"{name}: {', '.join(members)}" for name, members in clusters.items())
        raise AnsibleLookupError(
            f"The database hosts belong to several clusters ({found}), so nothing was done. Select one with both"
            " -e mysql_ha_hosts=GROUP and -e mysql_ha_cluster=NAME, or give each its own inventory."
        )


def member(name: str, host_vars: Variables) -> dict[str, Any]:
    """Return a database host in the format of the modules' ``members`` option."""
    options = {option: host_value(variable, host_vars, name) for option, variable in _MEMBER.items()}
    optional = {
        option: value for option, variable in _WHEN_SET.items() if (value := host_value(variable, host_vars, name))
    }
    return {"name": name, **options, **optional, **_standby(name, host_vars), "host": options["host"] or name}


def witness(name: str, host_vars: Variables) -> dict[str, Any]:
    """Return a witness host in the format of the option ``witnesses``."""
    options = {option: host_value(_MEMBER[option], host_vars, name) for option in ("host", "zone", "city")}
    port = host_value("mysql_ha_witness_port", host_vars, name)
    return {"name": name, **options, "host": options["host"] or name, "port": port, **_standby(name, host_vars)}


def _standby(name: str, host_vars: Variables) -> dict[str, bool]:
    city, standby = (fold(host_value(each, host_vars, name)) for each in ("mysql_ha_city", "mysql_ha_standby_city"))
    return {"standby": True} if city and city == standby else {}


def with_defaults(given: Mapping[str, Any]) -> dict[str, Any]:
    """Return an entry of ``mysql_ha_members`` completed with a host's defaults."""
    return {**member("", {"mysql_ha_replication_delay": given.get("replication_delay")}), **given}
