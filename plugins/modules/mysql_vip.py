#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_vip
short_description: Add, remove or probe a virtual IP address (VIP) without causing an address conflict
version_added: 0.1.0
description:
  - >-
    V(present) first probes the network for the address (ARP probe, or neighbour solicitation as in duplicate address
    detection). If another host answers, it fails and reports that host's MAC address. Otherwise it adds the address and
    announces it for one second (both forms of gratuitous ARP, or unsolicited neighbour advertisement).
  - V(absent) removes the address from the interface.
  - >-
    V(probed) changes nothing, and returns in RV(answered_by) the MACs of all hosts that answer for the address,
    as seen from this host. Delegate it to an application host and compare the result with the holder's RV(mac) to
    verify that clients reach the right host, and only that host.
  - >-
    Normally the keeper (role P(lossless.mysql_ha.vip#role)) moves the VIP with the primary, and this module is used for
    diagnosis. It does not change a VIP that the host's keeper manages, unless O(force) is set.
options:
  address:
    description:
      - The IPv4 or IPv6 address, with or without a prefix length (V(10.0.0.100), V(10.0.0.100/24), V(fd00::64)).
      - Without a prefix length it is added as /32 or /128, and an existing assignment with any length is accepted.
    type: str
    required: true
  state:
    description:
      - The action to take; see the module description.
    type: str
    choices: [present, absent, probed]
    default: present
  interface:
    description:
      - The interface. The default is the one that has the address, or else the one whose subnet contains it.
    type: str
    default: ''
  lifetime:
    description:
      - For V(present), seconds after which the kernel removes the address. By default it is permanent.
      - An address with at least half of its lifetime left is not renewed, and no change is reported.
    type: int
  probe_wait:
    description:
      - Seconds to wait for an answer to the probe, which is sent three times.
    type: float
    default: 0.5
  force:
    description:
      - Allow changing a VIP that the keeper on this host manages, or removing the last address of its family.
      - >-
        It never overrides an answer to the probe. A running keeper undoes the change within a second; to remove the VIP
        from a host, stop the service C(lossless-mysql-ha-keeper) instead.
    type: bool
    default: false
  keeper_config:
    description:
      - The configuration file of the keeper on this host; it need not exist.
    type: path
    default: /etc/lossless-mysql-ha/keeper.json
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
attributes:
  check_mode:
    details: The probe is also sent in check mode, so that a refusal is predicted. It changes nothing on any host.
  platform:
    platforms: linux
requirements:
  - iproute2 4.13 or later (C(ip -j)), and root or C(CAP_NET_ADMIN) with C(CAP_NET_RAW)
notes:
  - "Grants: none, it does not connect to MySQL."
  - IPv6 addresses are added as deprecated, so that the host's outgoing connections do not use them as their source.
seealso:
  - module: lossless.mysql_ha.mysql_failover
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Probe the VIP from an application host
  lossless.mysql_ha.mysql_vip:
    address: 10.0.0.100
    state: probed
  delegate_to: app1
  register: seen

- name: Probe the VIP from the primary's host
  lossless.mysql_ha.mysql_vip:
    address: 10.0.0.100
    state: probed
  register: holder

- name: Assert that the application reaches the primary and that no other host claims the VIP
  ansible.builtin.assert:
    that:
      - holder.held
      - seen.answered_by == [holder.mac]

- name: Add an address for ten minutes on a host without a keeper
  lossless.mysql_ha.mysql_vip:
    address: 10.0.0.101/24
    interface: eth0
    lifetime: 600
"""

RETURN = r"""
address:
  description: The address, without prefix length.
  returned: success
  type: str
  sample: 10.0.0.100
interface:
  description: The interface, as given or as detected.
  returned: success
  type: str
  sample: eth0
mac:
  description: The MAC address of that interface.
  returned: success
  type: str
  sample: 02:42:0a:00:00:0b
held:
  description: Whether this host has the address now, or in check mode would have it.
  returned: success
  type: bool
lifetime:
  description: Seconds until the kernel removes the address; none if it is permanent or not assigned.
  returned: success
  type: int
answered_by:
  description:
    - The distinct MAC addresses of other hosts that answered the probe. A host does not answer itself, so the holder's
      list is empty unless another host also claims the address.
    - Empty for V(absent), and for V(present) if the address was already assigned, because no probe is sent then.
  returned: success
  type: list
  elements: str
  sample: ["02:42:0a:00:00:0b"]
code:
  description: On failure, a stable identifier, for example V(address_in_use) or V(address_managed_by_keeper).
  returned: failure
  type: str
evidence:
  description: On failure, the supporting data. For V(address_in_use), C(answered_by) lists the other hosts' MACs.
  returned: failure
  type: dict
next_step:
  description: On failure, the recommended action.
  returned: failure
  type: str
"""

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible_module as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.vip import Request, converge

SPEC = {
    "address": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["present", "absent", "probed"], "default": "present"},
    "interface": {"type": "str", "default": ""},
    "lifetime": {"type": "int"},
    "probe_wait": {"type": "float", "default": 0.5},
    "force": {"type": "bool", "default": False},
    "keeper_config": {"type": "path", "default": "/etc/lossless-mysql-ha/keeper.json"},
}


def work(params, check_mode, warn):
    """See ``keeper/vip.py``."""
    result = converge(Request(dry=check_mode, **params))
    return glue.Outcome(result.changed, result.values, before=result.before, after=result.after)


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
