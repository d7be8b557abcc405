# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup that builds the layout planner's options from the inventory."""

from __future__ import annotations

DOCUMENTATION = r"""
name: layout
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: Return the inventory's layout as the options of mysql_layout_info
description:
  - Returns the members, k, the round-trip times, and the managers with their locations and settings, as the options of
    M(lossless.mysql_ha.mysql_layout_info).
  - A manager host is left out if its inventory variables turn automatic failover off for this cluster. Where the others
    differ in a setting, the most restrictive value is returned.
options:
  for_manager:
    description:
      - Return only what the key C(layout) of the manager's configuration holds. If the inventory names no manager
        hosts, the task's host is the manager.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Plan the inventory's layout
  lossless.mysql_ha.mysql_layout_info:
  module_defaults:
    lossless.mysql_ha.mysql_layout_info: "{{ lookup('lossless.mysql_ha.layout') }}"
"""

RETURN = r"""
_raw:
  description: The options, as one dictionary.
  type: list
  elements: dict
"""

from typing import Any, Mapping, Optional

from ansible.errors import AnsibleError
from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase
from ansible.utils.display import Display

from ..plugin_utils.variables import host_value, task_value

_LOCATION = {"host": "mysql_ha_address", "zone": "mysql_ha_zone", "city": "mysql_ha_city"}


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[dict[str, Any]]:
        """Return the options as one dictionary."""
        self.set_options(var_options=variables, direct=kwargs)

        def value(name: str) -> Any:
            return task_value(name, variables, self._templar)

        cluster = value("mysql_ha_cluster")
        common = {
            "acknowledgements": value("mysql_ha_wait_for_replica_count"),
            "round_trips": value("mysql_ha_round_trips"),
        }
        if self.get_option("for_manager"):
            try:
                acting = self._acting_managers(cluster, variables, [variables["inventory_hostname"]])
                return [{**common, "managers": _locations(acting, variables)}]
            except AnsibleError as error:
                # Only mysql-ha layout reads this, so it must not keep a manager from being deployed.
                Display().warning(f"mysql-ha layout will not know where the managers are: {error}")
                return [common]
        acting = self._acting_managers(cluster, variables, [])
        lowers_k = bool(acting) and all(each.get("lower_k") == "to_remaining" for each in acting.values())
        stays_in_city = any(each.get("other_city") == "approve" for each in acting.values())
        group = self._lookup("hosts").run(
            ["database"], variables, optional=True, skippable=True, topology="innodb_cluster"
        )
        never = {m["name"] for each in acting.values() for m in each.get("members", ()) if m.get("never")}
        return [
            {
                **common,
                "cluster": cluster,
                "servers": [
                    *self._lookup("members").run([], variables),
                    *(dict(each, witness=True) for each in self._lookup("members").run([], variables, witnesses=True)),
                ],
                "survive": value("mysql_ha_survive"),
                "innodb_cluster": value("mysql_ha_innodb_cluster") or bool(group),
                "managers": _locations(acting, variables),
                "lower_k": "to_remaining" if lowers_k else "never",
                "other_city": "approve" if stays_in_city else "automatic",
                "preferred_zone": str(next(iter(acting.values()), {}).get("preferred_zone", "")),
                "never": sorted(never),
            }
        ]

    def _lookup(self, name: str) -> Any:
        return lookup_loader.get(f"lossless.mysql_ha.{name}", loader=self._loader, templar=self._templar)

    def _acting_managers(self, cluster: str, variables: Any, otherwise: list[str]) -> dict[str, Mapping[str, Any]]:
        """Return the cluster's settings on each manager host that may fail it over."""
        hosts = self._lookup("hosts").run(["manager"], variables, optional=True, stand_in=False, skippable=True)
        found = {host: _settings(cluster, host, variables["hostvars"][host]) for host in hosts or otherwise}
        return {host: settings for host, settings in found.items() if settings is not None}


def _settings(cluster: str, host: str, host_vars: Mapping[str, Any]) -> Optional[Mapping[str, Any]]:
    """Return a manager's settings for the cluster, merged as the role does; None if it never fails it over."""

    def given(name: str, default: Any) -> Any:
        return host_value(name, host_vars, host) if name in host_vars else default

    lowers_k = host_value("mysql_ha_lower_k", host_vars, host) == "to_remaining"
    own = {"name": cluster, "lower_k": "to_remaining"} if lowers_k else {"name": cluster}
    entry = next((each for each in given("manager_clusters", [own]) if each.get("name") == cluster), None)
    if entry is None or given("manager_dry_run", False):
        return None
    settings = {**given("manager_cluster_defaults", {}), **entry}
    return settings if settings.get("automatic", True) and not settings.get("dry_run") else None


def _locations(hosts: Mapping[str, Any], variables: Any) -> list[dict[str, str]]:
    return [
        {"name": host, **{key: host_value(name, variables["hostvars"][host], host) for key, name in _LOCATION.items()}}
        for host in hosts
    ]
