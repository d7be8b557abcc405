# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup that resolves a host function, such as "database", to the inventory's hosts."""

from __future__ import annotations

DOCUMENTATION = r"""
name: hosts
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: Return the inventory hosts that have a given function in the cluster
description:
  - Returns the names of the hosts that have a given function in the cluster, for the C(hosts) keyword of a play.
  - The default groups are C(mysql), C(mysql_control), C(mysql_app), C(mysql_manager), C(mysql_backup),
    C(mysql_haproxy) and C(mysql_witness). Override them with C(mysql_ha_hosts), C(mysql_ha_control_hosts),
    C(mysql_ha_app_hosts), C(mysql_ha_manager_hosts), C(mysql_ha_backup_hosts), C(mysql_ha_haproxy_hosts) and
    C(mysql_ha_witness_hosts), with C(-e) or in the inventory.
  - Ansible loads the inventory variables with the first play. A playbook whose groups are named in the inventory must
    therefore begin with a play for all hosts, which may have no tasks.
  - These variables must be the same on all hosts. With more than 500 hosts, they are read from only one host for each
    combination of groups.
  - Fails if no host matches, so that a playbook that did nothing does not appear to have succeeded.
options:
  _terms:
    description: The functions, V(database), V(control), V(application), V(manager), V(backup), V(haproxy) or
      V(witness).
    type: list
    elements: str
    required: true
  optional:
    description: Whether the cluster may have no such hosts.
    type: bool
    default: false
  stand_in:
    description:
      - Whether to fall back to the control hosts if no host is named for V(manager). With V(false) such a cluster has
        no manager hosts, which O(optional) allows. Hosts that are named explicitly must exist in either case.
    type: bool
    default: true
  skippable:
    description: Whether C(--limit) may leave the play without hosts.
    type: bool
    default: false
  reachable:
    description: Whether to leave out the hosts that this run has found unreachable (group C(lossless_unreachable)).
    type: bool
    default: false
  topology:
    description:
      - Return no hosts unless the cluster has this topology, so that the play is skipped. C(mysql_ha_innodb_cluster)
        determines it, and must be the same on all database hosts.
    type: str
    choices: [semi_sync, innodb_cluster]
"""

EXAMPLES = r"""
- name: Load the inventory variables
  hosts: all
  gather_facts: false

- name: Run on the control hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  tasks:
    - name: Read the topology
      lossless.mysql_ha.mysql_topology_info:
      module_defaults:
        group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
"""

RETURN = r"""
_raw:
  description: The names of the hosts.
  type: list
  elements: str
"""

from typing import Any, Mapping

from ansible import context
from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase

from ..plugin_utils.ansible_versions import require_supported
from ..plugin_utils.inventory import inventory, names, require_one_cluster
from ..plugin_utils.values import not_set
from ..plugin_utils.variables import VARIABLES, host_value, task_value

GROUP_VARIABLES = {
    "database": "mysql_ha_hosts",
    "control": "mysql_ha_control_hosts",
    "application": "mysql_ha_app_hosts",
    "manager": "mysql_ha_manager_hosts",
    "backup": "mysql_ha_backup_hosts",
    "haproxy": "mysql_ha_haproxy_hosts",
    "witness": "mysql_ha_witness_hosts",
}
SAMPLE_ABOVE = 500
_IS_GROUP = "mysql_ha_innodb_cluster"
_LIMIT = "__limit_to_group"
_TOPOLOGIES = {False: "semi_sync", True: "innodb_cluster"}
_ONLY_LISTED = ("syntax", "listhosts", "listtasks", "listtags")


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[str]:
        """Return the hosts of all requested functions, without duplicates."""
        require_supported()
        self.set_options(var_options=variables, direct=kwargs)
        unknown = [term for term in terms if term not in GROUP_VARIABLES]
        if unknown or not terms:
            raise AnsibleLookupError(
                f"Unknown host function: {', '.join(unknown) or 'none given'}. Use one of {', '.join(GROUP_VARIABLES)}."
            )
        manager = inventory(self._loader, variables["groups"])
        limit = variables.get("ansible_limit")
        manager.subset(limit)
        sampled_hosts = _one_of_each(variables["groups"], names(manager, "all"))
        manager.subset(None)
        topology = self.get_option("topology")
        if topology and not _only_listed() and topology != self._topology(manager, variables, sampled_hosts):
            return []
        found: list[str] = []
        for part in terms:
            variable = GROUP_VARIABLES[part]
            pattern = self._configured_pattern(variable, variables, sampled_hosts)
            optional = self.get_option("optional") and not (pattern and part in ("manager", "haproxy", "witness"))
            unnamed = not pattern and not variables["groups"].get(VARIABLES[variable].default)
            if part == "manager" and unnamed and self.get_option("stand_in"):
                variable = GROUP_VARIABLES["control"]
                pattern = self._configured_pattern(variable, variables, sampled_hosts)
            configured, pattern = pattern, pattern or VARIABLES[variable].default
            # Skip a default group that does not exist: Ansible would warn about a name that the user never gave.
            hosts = names(manager, pattern) if configured or variables["groups"].get(pattern) else []
            if not hosts and not optional and not _only_listed():
                raise _no_hosts_error(variable, pattern, variables["groups"])
            # Only for a play on those hosts: a manager's tasks may list the hosts of several clusters.
            if part == "database" and "inventory_hostname" not in variables and variables.get("hostvars"):
                require_one_cluster(hosts, variables["hostvars"])
            found += [host for host in hosts if host not in found]
        manager.subset(limit)
        if found and not names(manager, found) and not self.get_option("skippable") and not _only_listed():
            raise AnsibleLookupError(
                f"--limit {limit} excludes {', '.join(found)}, where this play must run. Nothing was done."
            )
        unreachable = variables["groups"].get("lossless_unreachable", ()) if self.get_option("reachable") else ()
        # A playbook that imports another can limit its plays to a group, as --limit would.
        if _LIMIT in variables and "inventory_hostname" not in variables:
            found = [host for host in found if host in variables["groups"].get(variables[_LIMIT], ())]
        return [host for host in found if host not in unreachable]

    def _topology(self, manager: Any, variables: Mapping[str, Any], sampled_hosts: list[str]) -> str:
        """Return the topology set for this run or play, or else for the database hosts.

        The current host's own value does not count: a control host may serve several clusters. Only an inventory
        without database hosts (``mysql_ha_members``) leaves the choice to the control hosts.
        """
        hostvars, current = variables.get("hostvars") or {}, variables.get("inventory_hostname")
        if _IS_GROUP in variables:
            is_group = task_value(_IS_GROUP, variables, self._templar)
            is_own = current in hostvars and _IS_GROUP in hostvars[current]
            if not is_own or host_value(_IS_GROUP, hostvars[current], current) != is_group:
                return _TOPOLOGIES[is_group]
        hosts: list[str] = []
        for variable in (GROUP_VARIABLES["database"], GROUP_VARIABLES["control"]) if hostvars else ():
            pattern, default = self._configured_pattern(variable, variables, sampled_hosts), VARIABLES[variable].default
            hosts = names(manager, pattern or default) if pattern or variables["groups"].get(default) else []
            if hosts:
                break
        found = {host_value(_IS_GROUP, hostvars[host], host): host for host in hosts}
        if len(found) > 1:
            raise AnsibleLookupError(
                f"{_IS_GROUP} is true on {found[True]} and false on {found[False]}, so nothing was done. Set it once,"
                " for the whole cluster."
            )
        return _TOPOLOGIES[any(found)]

    def _configured_pattern(self, variable: str, variables: Mapping[str, Any], sampled_hosts: list[str]) -> str:
        """Return the host pattern set for this run, or else in the inventory; empty if it is not set."""
        if variable in variables and not not_set(self._templar.template(variables[variable])):
            return str(task_value(variable, variables, self._templar))
        hostvars = variables.get("hostvars") or {}
        configured: dict[str, str] = {}
        for host in sampled_hosts if hostvars else ():
            if variable in hostvars[host] and not not_set(hostvars[host][variable]):
                configured.setdefault(host_value(variable, hostvars[host], host), host)
        if len(configured) > 1:
            conflicts = "; ".join(f"{value} on {host}" for value, host in configured.items())
            raise AnsibleLookupError(
                f"{variable} is not the same for all hosts: {conflicts}. Select one cluster with --limit or with -e"
                f" {variable}=..."
            )
        return next(iter(configured), "")


def _one_of_each(groups: Mapping[str, list[str]], hosts: list[str]) -> list[str]:
    """Return one host for each combination of groups, or all hosts if there are few.

    Reading the variables of thousands of hosts would take seconds in every play.
    """
    if len(hosts) <= SAMPLE_ABOVE:
        return hosts
    groups_by_host: dict[str, list[str]] = {host: [] for host in hosts}
    for group, group_hosts in groups.items():
        for host in group_hosts:
            if host in groups_by_host:
                groups_by_host[host].append(group)
    return list({tuple(host_groups): host for host, host_groups in reversed(groups_by_host.items())}.values())


def _only_listed() -> bool:
    """Return whether Ansible only lists or checks the playbook, in which case there may be no inventory."""
    return any(context.CLIARGS.get(option) for option in _ONLY_LISTED)


def _no_hosts_error(variable: str, pattern: str, groups: Mapping[str, Any]) -> AnsibleLookupError:
    available = ", ".join(
        sorted(group for group, hosts in groups.items() if hosts and group not in ("all", "ungrouped"))
    )
    return AnsibleLookupError(
        f"No host matches {pattern!r} ({variable}), so nothing was done. Groups with hosts in this inventory:"
        f" {available or 'none'}."
        f" Set {variable} to the right group, in the inventory or with -e."
    )
