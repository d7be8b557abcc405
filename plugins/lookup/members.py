# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The members of the cluster, from the inventory."""

from __future__ import annotations

DOCUMENTATION = r"""
name: members
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: The servers of the cluster, as the modules take them
description:
  - Returns every database host of the inventory, C(mysql_ha_hosts), in the form of the option C(members) that the
    modules of this collection have. C(docs/variables.md) says which variables of a host count.
  - Where C(mysql_ha_members) is set, that is returned. The roles take it by default.
options:
  hosts:
    description: The names of the hosts. Without it, those that C(mysql_ha_hosts) matches.
    type: list
    elements: str
"""

EXAMPLES = r"""
- name: Who takes part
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
from ansible.plugins.lookup import LookupBase

from ..plugin_utils.inventory import completed, inventory, member, names
from ..plugin_utils.variables import value_here


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[dict[str, Any]]:
        """One for each database host."""
        self.set_options(var_options=variables, direct=kwargs)
        hosts = self.get_option("hosts")
        if hosts is None:
            given = value_here("mysql_ha_members", variables, self._templar)
            if given is not None:
                return [completed(each) for each in given]
            pattern = value_here("mysql_ha_hosts", variables, self._templar)
            hosts = names(inventory(self._loader, variables["groups"]), pattern)
            if not hosts:
                raise AnsibleLookupError(
                    f"No host matches {pattern!r}: put the database hosts into the group mysql, or name theirs in"
                    " mysql_ha_hosts."
                )
        return [member(host, variables["hostvars"][host]) for host in hosts]
