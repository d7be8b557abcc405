# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation of the replication connection options (REPLICATION_SPEC in module_utils/ansible.py)."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of C(REPLICATION_SPEC)."""

    DOCUMENTATION = r"""
options:
  replication_user_prefix:
    description:
      - Prefix of the replication account names. The account of each replica is this prefix followed by its server_id.
    type: str
    default: lossless_repl_
  replication_password:
    description:
      - The password of the replication accounts.
    type: str
  replication_ca:
    description:
      - Path to the CA file on the replicas, used to verify the replication source and the clone donor. If empty,
        connections are encrypted but the certificate is not verified.
    type: path
    default: /etc/lossless-mysql-ha/tls/ca.pem
  heartbeat_period:
    description:
      - Interval in seconds of the replication heartbeats that a replica requests from its source, from 0.1 to 1.
    type: float
    default: 0.5
"""
