# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup that builds the modules' connection options from the inventory."""

from __future__ import annotations

DOCUMENTATION = r"""
name: connection
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: Return the options that the modules need to connect to the cluster
description:
  - Returns the options that every module of the group C(lossless.mysql_ha.all) takes, C(cluster), C(members),
    C(login_user), C(login_password) and C(ca_cert), from the variables C(mysql_ha_*) of the inventory. Use it in
    C(module_defaults).
options:
  account:
    description:
      - The account to log in with. V(reconcile) reads every table and changes nothing; use it for consistency checks.
        V(group) is for M(lossless.mysql_ha.mysql_cluster).
    type: str
    choices: [admin, reconcile, group]
    default: admin
"""

EXAMPLES = r"""
- name: Find the primary
  hosts: mysql_control
  gather_facts: false
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Read the topology
      lossless.mysql_ha.mysql_topology_info:
      register: cluster

    - name: Show the primary
      ansible.builtin.debug:
        msg: "{{ cluster.primary }}"
"""

RETURN = r"""
_raw:
  description: The options, as one dictionary. It holds the account's password.
  type: list
  elements: dict
"""

from typing import Any

from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase

from ..plugin_utils.variables import task_value


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[dict[str, Any]]:
        """Return the connection options as one dictionary."""
        self.set_options(var_options=variables, direct=kwargs)
        account = self.get_option("account")
        members = lookup_loader.get("lossless.mysql_ha.members", loader=self._loader, templar=self._templar)
        variable_names = {
            "cluster": "mysql_ha_cluster",
            "login_user": f"mysql_ha_{account}_user",
            "login_password": f"mysql_ha_{account}_password",
            "ca_cert": "mysql_ha_ca_cert",
        }
        found = {option: task_value(name, variables, self._templar) for option, name in variable_names.items()}
        return [{**found, "members": members.run([], variables)}]
