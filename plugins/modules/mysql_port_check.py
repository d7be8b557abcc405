#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_port_check
short_description: Check that a database host can run the write port and the health checks
version_added: 0.1.0
description:
  - Fails if another program listens on one of the ports, or if nftables or the kernel rejects the rules of the write
    port. Warns if firewalld or ufw is active and has no rule for a port. Changes nothing.
  - The role P(lossless.mysql_ha.vip#role) runs it before it changes the host.
options:
  write_port:
    description:
      - The write port; V(0) for none.
    type: int
    default: 3307
  health_port:
    description:
      - The port of the HTTP health checks; V(0) for none.
    type: int
    default: 8008
  mysql_port:
    description:
      - The client port of mysqld.
    type: int
    default: 3306
  admin_port:
    description:
      - The admin port of mysqld.
    type: int
    default: 33062
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
attributes:
  check_mode:
    details: It changes nothing in any mode.
  platform:
    platforms: linux
requirements:
  - root, and iproute2; for a write port also nftables and conntrack
notes:
  - "Grants: none, it does not connect to MySQL."
seealso:
  - module: lossless.mysql_ha.mysql_vip
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Check the default ports on a database host
  lossless.mysql_ha.mysql_port_check:

- name: Check another write port, without health checks
  lossless.mysql_ha.mysql_port_check:
    write_port: 3310
    health_port: 0
"""

RETURN = r"""
code:
  description: On failure, a stable identifier, V(port_in_use) or V(write_port_unavailable).
  returned: failure
  type: str
evidence:
  description: On failure, the port or the command concerned.
  returned: failure
  type: dict
next_step:
  description: On failure, what to do.
  returned: failure
  type: str
"""

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible_module as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.preflight import Request, check

SPEC = {
    "write_port": {"type": "int", "default": 3307},
    "health_port": {"type": "int", "default": 8008},
    "mysql_port": {"type": "int", "default": 3306},
    "admin_port": {"type": "int", "default": 33062},
}


def work(params, check_mode, warn):
    """See ``keeper/preflight.py``."""
    for warning in check(Request(**params)):
        warn(warning)
    return glue.Outcome(False, {})


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
