# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup that tells whether a module of another collection is installed."""

from __future__ import annotations

DOCUMENTATION = r"""
name: module_exists
short_description: Tell whether a module of another collection is installed
version_added: 0.2.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Lets a role explain a missing optional collection. Meant for the roles of this collection.
options:
  _terms:
    description: Fully qualified module names.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Show whether community.mysql is installed
  ansible.builtin.debug:
    msg: "{{ lookup('lossless.mysql_ha.module_exists', 'community.mysql.mysql_user') }}"
"""

RETURN = r"""
_list:
  description: For each name, whether the controller finds that module.
  type: list
  elements: bool
"""

from typing import Any

from ansible.plugins.loader import module_loader
from ansible.plugins.lookup import LookupBase


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[bool]:
        return [module_loader.has_plugin(name) for name in terms]
