# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The hosts that a play of this collection is for, whatever the inventory calls their groups."""

from __future__ import annotations

DOCUMENTATION = r"""
name: hosts
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: The hosts with a part in the cluster, by the inventory's own names
description:
  - Returns the names of the hosts that play a part in the cluster, for the line C(hosts) of a play.
  - The groups are C(mysql), C(mysql_control), C(mysql_app), C(mysql_manager), C(mysql_backup) and C(mysql_haproxy),
    or what C(mysql_ha_hosts), C(mysql_ha_control_hosts), C(mysql_ha_app_hosts), C(mysql_ha_manager_hosts),
    C(mysql_ha_backup_hosts) and C(mysql_ha_haproxy_hosts) say, given with C(-e) or in the inventory.
  - Ansible knows the variables of an inventory from its first play on. So a playbook whose groups are named in the
    inventory begins with a play for all hosts, which may be empty.
  - The names of groups are for all hosts. Among more than 500 one host of each combination of groups is asked for them.
  - Fails when there is no such host, so that a playbook that did nothing does not look like one that did.
options:
  _terms:
    description: The parts, V(database), V(control), V(application), V(manager), V(backup) or V(haproxy).
    type: list
    elements: str
    required: true
  optional:
    description: Whether a cluster may be without such hosts.
    type: bool
    default: false
  stand_in:
    description:
      - Whether the control hosts stand in where nobody names a host for V(manager). With V(false) such a cluster has
        none, which O(optional) allows; hosts that somebody does name have to be there all the same.
    type: bool
    default: true
  skippable:
    description: Whether C(--limit) may leave the play without hosts.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: The variables of the inventory
  hosts: all
  gather_facts: false

- name: On the control hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  tasks:
    - name: What the cluster is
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

from ..plugin_utils.inventory import inventory, names
from ..plugin_utils.values import not_set
from ..plugin_utils.variables import VARIABLES, value_here, value_there

PARTS = {
    "database": "mysql_ha_hosts",
    "control": "mysql_ha_control_hosts",
    "application": "mysql_ha_app_hosts",
    "manager": "mysql_ha_manager_hosts",
    "backup": "mysql_ha_backup_hosts",
    "haproxy": "mysql_ha_haproxy_hosts",
}
MANY = 500
_ONLY_LISTED = ("syntax", "listhosts", "listtasks", "listtags")


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[str]:
        """The hosts of all parts that are named, each once."""
        self.set_options(var_options=variables, direct=kwargs)
        unknown = [term for term in terms if term not in PARTS]
        if unknown or not terms:
            raise AnsibleLookupError(
                f"{', '.join(unknown) or 'nothing'}: no part of a cluster; there are {', '.join(PARTS)}"
            )
        manager = inventory(self._loader, variables["groups"])
        limit = variables.get("ansible_limit")
        manager.subset(limit)
        reached = _one_of_each(variables["groups"], names(manager, "all"))
        manager.subset(None)
        found: list[str] = []
        for part in terms:
            variable = PARTS[part]
            pattern = self._said(variable, variables, reached)
            optional = self.get_option("optional") and not (pattern and part in ("manager", "haproxy"))
            unnamed = not pattern and not variables["groups"].get(VARIABLES[variable].default)
            if part == "manager" and unnamed and self.get_option("stand_in"):
                variable = PARTS["control"]
                pattern = self._said(variable, variables, reached)
            said, pattern = pattern, pattern or VARIABLES[variable].default
            # Of a group that is not there Ansible would warn, though nobody has named it.
            hosts = names(manager, pattern) if said or variables["groups"].get(pattern) else []
            if not hosts and not optional and not _only_listed():
                raise _nobody(variable, pattern, variables["groups"])
            found += [host for host in hosts if host not in found]
        manager.subset(limit)
        if found and not names(manager, found) and not self.get_option("skippable") and not _only_listed():
            raise AnsibleLookupError(
                f"--limit {limit} leaves out {', '.join(found)}, where this has to run. Nothing was done."
            )
        return found

    def _said(self, variable: str, variables: Mapping[str, Any], reached: list[str]) -> str:
        """What the run says of it, or else the inventory; empty when nobody does."""
        if variable in variables and not not_set(self._templar.template(variables[variable])):
            return str(value_here(variable, variables, self._templar))
        hostvars = variables.get("hostvars") or {}
        said: dict[str, str] = {}
        for host in reached if hostvars else ():
            if variable in hostvars[host] and not not_set(hostvars[host][variable]):
                said.setdefault(value_there(variable, hostvars[host], host), host)
        if len(said) > 1:
            told = "; ".join(f"{value} on {host}" for value, host in said.items())
            raise AnsibleLookupError(
                f"{variable} is not the same for all hosts: {told}. Say which cluster is meant, by --limit or by -e"
                f" {variable}=..."
            )
        return next(iter(said), "")


def _one_of_each(groups: Mapping[str, list[str]], hosts: list[str]) -> list[str]:
    """Of many hosts one of each combination of groups: reading what thousands are told takes seconds a play."""
    if len(hosts) <= MANY:
        return hosts
    together: dict[str, list[str]] = {host: [] for host in hosts}
    for group, its_hosts in groups.items():
        for host in its_hosts:
            if host in together:
                together[host].append(group)
    return list({tuple(its_groups): host for host, its_groups in reversed(together.items())}.values())


def _only_listed() -> bool:
    """Nothing is run: there may be no inventory at all."""
    return any(context.CLIARGS.get(option) for option in _ONLY_LISTED)


def _nobody(variable: str, pattern: str, groups: Mapping[str, Any]) -> AnsibleLookupError:
    there = ", ".join(sorted(group for group, hosts in groups.items() if hosts and group not in ("all", "ungrouped")))
    return AnsibleLookupError(
        f"No host matches {pattern!r} ({variable}), so nothing was done. Groups with hosts in this inventory:"
        f" {there or 'none'}."
        f" Name the right one: {variable}, in the inventory or with -e."
    )
