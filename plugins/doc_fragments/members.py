# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation of the cluster member options (MEMBERS_SPEC in module_utils/ansible.py)."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of C(MEMBERS_SPEC)."""

    DOCUMENTATION = r"""
options:
  cluster:
    description:
      - The name of the cluster. Runs with the same cluster name are mutually exclusive.
    type: str
    default: mysql
  members:
    description:
      - All servers of the cluster.
      - P(lossless.mysql_ha.members#lookup) builds this list from the inventory.
    type: list
    elements: dict
    required: true
    suboptions:
      name:
        description:
          - The name of the server in results and messages, usually its inventory host name.
        type: str
        required: true
      host:
        description:
          - The address or host name that the module connects to. The server certificate must contain it.
        type: str
        required: true
      port:
        description:
          - The port that the module connects to, usually the server's admin port.
        type: int
        default: 33062
      replication_port:
        description:
          - The port that clients connect to. Replicas and clones use it too, unless their account may use the admin
            port (C(SERVICE_CONNECTION_ADMIN)).
        type: int
        default: 3306
      zone:
        description:
          - The server's failure domain within its city, for example an availability zone, a room or a power feed.
        type: str
        default: ""
      city:
        description:
          - The city (region) in which the server is located.
        type: str
        default: ""
      priority:
        description:
          - Among servers with the same data, the one with the highest priority is preferred as primary.
        type: int
        default: 100
      acknowledges:
        description:
          - Whether the server is a semi-sync replica, whose acknowledgements count, while it is not the primary.
          - V(false) makes it an asynchronous read replica, which is never promoted.
        type: bool
        default: true
      replication_delay:
        description:
          - Number of seconds by which the server delays applying transactions (C(SOURCE_DELAY)).
          - A delayed replica requires O(members[].acknowledges=false).
        type: int
        default: 0
      never_promote:
        description:
          - Whether the server is excluded from elections and switchovers. It can still be a semi-sync replica.
          - Only an emergency failover that names the server explicitly promotes it.
        type: bool
        default: false
      standby:
        description: Whether it is in the standby city of the inventory. See C(docs/standby.md).
        type: bool
        default: false
attributes:
  action_group:
    description: Use C(group/lossless.mysql_ha.all) in C(module_defaults) to set the connection options once.
    membership:
      - lossless.mysql_ha.all
    support: full
"""
