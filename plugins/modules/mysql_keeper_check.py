#!/usr/bin/python
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible module that checks a database host before the keeper is installed or reconfigured."""

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_keeper_check
short_description: Check that a database host can run the write port, the health checks, the VIPs and the hook
version_added: 0.1.0
description:
  - Fails if another program listens on one of the ports, if nftables or the kernel rejects the rules of the write
    port, if a VIP lies in no subnet of its interface, or if the keeper could not run the hook.
  - Warns if firewalld or ufw is active and has no rule for a port. Changes nothing.
  - The role P(lossless.mysql_ha.vip#role) runs it before it changes the host.
options:
  write_port:
    description: The write port; V(0) for none.
    type: int
    default: 3307
  health_port:
    description: The port of the HTTP health checks; V(0) for none.
    type: int
    default: 8008
  health_port_optional:
    description: Whether a O(health_port) that is in use only causes a warning. It applies without a write port.
    type: bool
    default: false
  mysql_port:
    description: The client port of mysqld.
    type: int
    default: 3306
  admin_port:
    description: The admin port of mysqld.
    type: int
    default: 33062
  addresses:
    description: The layer-2 VIPs, each with an optional prefix length.
    type: list
    elements: str
    default: []
  interface:
    description: The interface of the VIPs. By default, the one whose subnet contains the VIP.
    type: str
    default: ""
  hook:
    description: The path of the program that the keeper runs on a new primary.
    type: str
  packages:
    description: The packages that the checks need. If one is missing, nothing is checked, except in check mode.
    type: list
    elements: str
    default: []
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
attributes:
  check_mode:
    details: It changes nothing in any mode.
  platform:
    platforms: linux
requirements:
  - root, and iproute2; for a write port also nftables
notes:
  - "Grants: none, it does not connect to MySQL."
seealso:
  - module: lossless.mysql_ha.mysql_vip
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Check the default ports on a database host
  lossless.mysql_ha.mysql_keeper_check:

- name: Check another write port, without health checks
  lossless.mysql_ha.mysql_keeper_check:
    write_port: 3310
    health_port: 0
"""

RETURN = r"""
missing_packages:
  description: Those of O(packages) that are not installed.
  returned: success
  type: list
  elements: str
installed:
  description: Whether this host already has a keeper.
  returned: success
  type: bool
health_port:
  description: O(health_port), or V(0) if it is optional and in use.
  returned: success
  type: int
vips:
  description:
    - For each of O(addresses), C(address), C(interface), this host's C(mac), and the MAC addresses in C(answered_by).
    - A host that already has a keeper does not wait for answers.
  returned: success
  type: list
  elements: dict
code:
  description: On failure, a stable identifier such as V(port_in_use), V(write_port_unavailable) or V(hook_unusable).
  returned: failure
  type: str
evidence:
  description: On failure, the port, the address or the command concerned.
  returned: failure
  type: dict
next_step:
  description: On failure, what to do.
  returned: failure
  type: str
"""

import dataclasses
from typing import Any, Callable, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.ansible_module import Outcome, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host import packages
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.host_check import Request, check

SPEC: dict[str, Any] = {
    "write_port": {"type": "int", "default": 3307},
    "health_port": {"type": "int", "default": 8008},
    "health_port_optional": {"type": "bool", "default": False},
    "mysql_port": {"type": "int", "default": 3306},
    "admin_port": {"type": "int", "default": 33062},
    "addresses": {"type": "list", "elements": "str", "default": []},
    "interface": {"type": "str", "default": ""},
    "hook": {"type": "str"},
    "packages": {"type": "list", "elements": "str", "default": []},
}


def check_host(params: Mapping[str, Any], check_mode: bool, warn: Callable[[str], None]) -> Outcome:
    options = dict(params)
    request = Request(missing_packages=packages.missing(options.pop("packages")), dry=check_mode, **options)
    return Outcome(False, dataclasses.asdict(check(request, warn)))


def main() -> None:
    run(SPEC, check_host)


if __name__ == "__main__":
    main()
