# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup that builds the cluster's member list from the inventory."""

from __future__ import annotations

DOCUMENTATION = r"""
name: members
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: Return the servers of the cluster in the format of the modules
description:
  - Returns every database host of the inventory (C(mysql_ha_hosts)) in the format of the modules' C(members) option.
    C(docs/variables.md) lists the host variables that are used.
  - If C(mysql_ha_members) is set, it is returned instead. The roles use this lookup by default.
options:
  hosts:
    description: The names of the hosts. The default is the hosts that C(mysql_ha_hosts) matches.
    type: list
    elements: str
  city:
    description: Return only the members in this city.
    type: str
    version_added: 0.3.0
  witnesses:
    description:
      - Return the witnesses on their own hosts (C(mysql_ha_witness_hosts)) instead of the database servers, in the
        format of the option C(witnesses) of M(lossless.mysql_ha.mysql_replication).
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Show the members
  ansible.builtin.debug:
    msg: "{{ query('lossless.mysql_ha.members') }}"
"""

RETURN = r"""
_raw:
  description: The members.
  type: list
  elements: dict
"""

from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase

from ..module_utils.topology.places import fold
from ..plugin_utils.inventory import inventory, member, names, require_one_cluster, with_defaults, witness
from ..plugin_utils.variables import task_value


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[dict[str, Any]]:
        """Return one member for each database host."""
        self.set_options(var_options=variables, direct=kwargs)
        if self.get_option("witnesses"):
            lookup = lookup_loader.get("lossless.mysql_ha.hosts", loader=self._loader, templar=self._templar)
            found = lookup.run(["witness"], variables, optional=True, skippable=True)
            members = [witness(host, variables["hostvars"][host]) for host in found]
        else:
            members = self._servers(variables)
        city = self.get_option("city")
        return [each for each in members if city is None or fold(each["city"]) == fold(city) != ""]

    def _servers(self, variables: Any) -> list[dict[str, Any]]:
        hosts = self.get_option("hosts")
        if hosts is None:
            given = task_value("mysql_ha_members", variables, self._templar)
            if given is not None:
                return [with_defaults(each) for each in given]
            pattern = task_value("mysql_ha_hosts", variables, self._templar)
            hosts = names(inventory(self._loader, variables["groups"]), pattern)
            if not hosts:
                raise AnsibleLookupError(
                    f"No host matches {pattern!r}: put the database hosts into the group mysql, or set mysql_ha_hosts"
                    " to their group."
                )
            require_one_cluster(hosts, variables["hostvars"])
        return [member(host, variables["hostvars"][host]) for host in hosts]
