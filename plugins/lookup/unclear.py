# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup that validates the collection's variables before anything is changed."""

from __future__ import annotations

DOCUMENTATION = r"""
name: unclear
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: List the collection's variables that have invalid values
description:
  - Returns an error message for each C(mysql_ha_*) variable and each role variable whose value is invalid. The message
    names the variable and the expected value.
  - The roles call it first, so that a run fails before it changes anything.
options:
  _terms:
    description: The calling role.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Validate the variables
  ansible.builtin.assert:
    that: query('lossless.mysql_ha.unclear', 'server') | length == 0
"""

RETURN = r"""
_raw:
  description: The error messages.
  type: list
  elements: str
"""

from typing import Any

from ansible.plugins.lookup import LookupBase

from ..plugin_utils.ansible_versions import require_supported
from ..plugin_utils.deployment_check import check_role
from ..plugin_utils.variables import validation_errors


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[str]:
        """Return the error messages; an empty list if all values are valid."""
        require_supported()
        errors = [message for role in terms for message in validation_errors(role, variables, self._templar)]
        return errors or [
            message for role in terms for message in check_role(role, variables, self._templar, self._loader)
        ]
