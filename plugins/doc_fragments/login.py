# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation of the login options (LOGIN_SPEC in module_utils/ansible.py)."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of C(LOGIN_SPEC)."""

    DOCUMENTATION = r"""
options:
  login_user:
    description:
      - The MySQL account that the module uses on every server.
    type: str
    default: lossless_admin
  login_password:
    description:
      - The password of O(login_user).
    type: str
  ca_cert:
    description:
      - Path to the certificate of the CA that signed the server certificates, on the host that runs the module.
      - TLS is always used. If this is set, the server certificate is verified, including its host name or address.
    type: path
  client_cert:
    description:
      - Path to a client certificate, on the host that runs the module.
    type: path
  client_key:
    description:
      - Path to the private key of O(client_cert), on the host that runs the module.
    type: path
  connect_timeout:
    description:
      - Timeout in seconds for connecting and logging in.
    type: float
    default: 2.0
"""
