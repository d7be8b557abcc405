#!/usr/bin/python
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible module that holds and releases the packages of the MySQL server."""

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_host_holds
short_description: Hold or release the packages of the MySQL server
version_added: 0.3.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Keeps unattended upgrades from restarting mysqld, and warns of an update that is held back.
  - Finds the packages from the installed mysqld. Never releases a hold that it has not set.
  - On Debian and Ubuntu, it also exempts mysqld and the collection's services from needrestart.
requirements:
  - python3-dnf-plugin-versionlock, on the RHEL family
options:
  state:
    description: V(released) lifts the holds for an upgrade. V(absent) also removes the exemption from needrestart.
    type: str
    choices: [held, released, absent]
    default: held
  same_series:
    description:
      - Refresh the package index, and hold the packages whatever O(state) is if it offers another release series.
      - Without this, no repository is contacted.
    type: bool
    default: false
attributes:
  diff_mode:
    support: none
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
notes:
  - "Grants: none, it does not connect to MySQL."
seealso:
  - module: lossless.mysql_ha.mysql_host_info
"""

EXAMPLES = r"""
- name: Hold the packages of the MySQL server
  lossless.mysql_ha.mysql_host_holds:
    state: held
  become: true
"""

RETURN = r"""
packages:
  description: The packages of the server; empty if mysqld does not come from a package.
  type: list
  elements: str
  returned: success
foreign:
  description: Those of RV(packages) with a hold that this module has not set.
  type: list
  elements: str
  returned: success
release_command:
  description: The command with which an operator releases a hold on this host.
  type: str
  returned: success
updates:
  description: Their updates in the package index of the host, each with C(name), C(installed) and C(available).
  type: list
  elements: dict
  returned: success
code:
  description: A stable error code, V(package_manager_failed) or V(file_error).
  type: str
  returned: failure
evidence:
  description: The facts that support the error message.
  type: dict
  returned: failure
next_step:
  description: What the operator should do next.
  type: str
  returned: failure
"""

from typing import Any, Callable, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.ansible_module import Outcome, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host import holds, package_managers

SPEC: dict[str, Any] = {
    "state": {"type": "str", "choices": list(holds.STATES), "default": holds.HELD},
    "same_series": {"type": "bool", "default": False},
}


def converge(params: Mapping[str, Any], check_mode: bool, warn: Callable[[str], None]) -> Outcome:
    manager = package_managers.detect()
    done = holds.converge(manager, params["state"], same_series=params["same_series"], dry=check_mode)
    if done.held and done.updates:
        warn(f"{holds.describe(done.updates)}.")
    result = {"packages": done.packages, "foreign": done.foreign, "updates": [each._asdict() for each in done.updates]}
    return Outcome(done.changed, {**result, "release_command": manager.release_command})


def main() -> None:
    run(SPEC, converge)


if __name__ == "__main__":
    main()
