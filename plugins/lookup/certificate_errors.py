# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup with which the role server checks the owner's certificates before it installs them."""

from __future__ import annotations

DOCUMENTATION = r"""
name: certificate_errors
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.3.0
short_description: List the faults of the certificate that is supplied for this host
description:
  - Checks C(mysql_ha_tls_ca_cert), C(mysql_ha_tls_cert) and C(mysql_ha_tls_key) on the controller. Returns what must
    prevent their installation, and shows the rest as warnings. See C(docs/certificates.md).
options:
  _terms:
    description:
      - What the host uses them for. One of V(database), V(witness), V(donor), V(manager), V(router) and V(client),
        which has only the CA certificate. V(authority) checks C(mysql_ha_ca) instead.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Refuse an unusable certificate
  ansible.builtin.fail:
    msg: "{{ item }}"
  loop: "{{ query('lossless.mysql_ha.certificate_errors', 'database') }}"
"""

RETURN = r"""
_raw:
  description: The error messages.
  type: list
  elements: str
"""

from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase

from ..plugin_utils import own_certificates
from ..plugin_utils.deployment_check import Host, report

_TERMS = (*own_certificates.USES, "authority")


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[str]:
        """Return the errors, and show the warnings."""
        if len(terms) != 1 or terms[0] not in _TERMS:
            raise AnsibleLookupError(f"Name one of these uses: {', '.join(_TERMS)}.")
        host = Host(self._templar.copy_with_new_env(available_variables=variables), self._loader)
        if terms[0] == "authority":
            source = host.read_source("mysql_ha_ca")
            return report(own_certificates.check_authority(source)) if source else []
        return report(own_certificates.check(host.read_set(terms[0])))
