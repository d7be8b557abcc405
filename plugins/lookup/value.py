# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup that returns the parsed value of one of the collection's variables."""

from __future__ import annotations

DOCUMENTATION = r"""
name: value
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: Return the parsed value of a variable of this collection
description:
  - Returns the value of a C(mysql_ha_*) variable or a role variable, converted to its type. In an INI inventory and
    with C(-e name=value), every value is a string, including C(no) and C(a,b).
  - An unset or empty variable has the default from C(docs/variables.md). An invalid value fails with an error that
    names the variable.
options:
  _terms:
    description: The name of the variable.
    type: list
    elements: str
    required: true
  host:
    description: The host whose variable is read. The default is the task's host.
    type: str
  optional:
    description: Whether an unset password is returned as an empty string instead of failing.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Show a server's port as an integer, even if the inventory has a string
  ansible.builtin.debug:
    msg: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_port', host='db1') }}"
"""

RETURN = r"""
_raw:
  description: The value.
  type: list
  elements: raw
"""

from typing import Any

from ansible.plugins.lookup import LookupBase

from ..plugin_utils.ansible_versions import keep_text
from ..plugin_utils.variables import host_value, task_value


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[Any]:
        """Return one value for each name."""
        self.set_options(var_options=variables, direct=kwargs)
        host = self.get_option("host")
        if host is None:
            optional = self.get_option("optional")
            return [keep_text(task_value(name, variables, self._templar, optional)) for name in terms]
        return [keep_text(host_value(name, variables["hostvars"][host], host)) for name in terms]
