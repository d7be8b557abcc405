# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup that renders a template to text on every supported ansible-core."""

from __future__ import annotations

DOCUMENTATION = r"""
name: template_text
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.3.0
short_description: Render a template to text, even if the result is JSON
description:
  - Internal to the roles of this collection.
  - Before ansible-core 2.19, P(ansible.builtin.template#lookup) turns JSON into a dictionary. The option that prevents
    this is deprecated since then.
options:
  _terms: {description: The name of the template., type: list, elements: str, required: true}
"""

EXAMPLES = r"""
content: "{{ lookup('lossless.mysql_ha.template_text', 'keeper.json.j2') }}"
"""

RETURN = r"""
_raw: {description: The text., type: list, elements: str}
"""

from typing import Any

from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase

from ..plugin_utils.ansible_versions import PARSES_RESULTS


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[str]:
        template = lookup_loader.get("ansible.builtin.template", loader=self._loader, templar=self._templar)
        return list(template.run(terms, variables, **({"convert_data": False} if PARSES_RESULTS else {})))
