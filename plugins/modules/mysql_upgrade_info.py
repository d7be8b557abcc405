#!/usr/bin/python
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible module that checks a server before an upgrade to another release series."""

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_upgrade_info
short_description: Check whether the local server can be upgraded to another MySQL release
version_added: 0.1.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Looks for removed options and plugins, and for accounts that could no longer log in.
  - On a writable server, it also looks for reserved words, removed statements and functions, and unsupported tables.
  - Fails with all reasons at once. Runs as root on the database host.
options:
  series:
    description: The release series to upgrade to. Omit it for an upgrade within the series.
    type: str
    choices: ["8.4", "9.7"]
  release:
    description: The release to upgrade to, such as V(8.4.6). By default the newest of the series is assumed.
    type: str
    default: ""
  options:
    description: The options of mysqld, as C(my_print_defaults mysqld server) prints them.
    type: list
    elements: str
    default: []
  accept:
    description: The codes of reasons that only cause a warning.
    type: list
    elements: str
    default: []
  socket:
    description: The server's Unix socket.
    type: path
    default: /run/mysqld/mysqld.sock
extends_documentation_fragment:
  - lossless.mysql_ha.attributes.info_module
  - lossless.mysql_ha.attributes
notes:
  - "Grants: those of the host's root user, which logs in through the socket."
seealso:
  - module: lossless.mysql_ha.mysql_topology_info
"""

EXAMPLES = r"""
- name: Check the accounts, plugins and definitions for MySQL 9.7
  lossless.mysql_ha.mysql_upgrade_info:
    series: "9.7"
  become: true
"""

RETURN = r"""
version:
  description: The version of the running server.
  type: str
  returned: success
due:
  description: Whether the server does not run O(series) yet.
  type: bool
  returned: success
code:
  description: A stable identifier of the first reason.
  type: str
  returned: failure
evidence:
  description: The facts that support the error message. C(reasons) lists all reasons.
  type: dict
  returned: failure
next_step:
  description: What the operator should do next.
  type: str
  returned: failure
"""

from typing import Any, Callable, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.ansible_module import Outcome, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.upgrade.run import check
from ansible_collections.lossless.mysql_ha.plugins.module_utils.upgrade.series import SERIES

SPEC: dict[str, Any] = {
    "series": {"type": "str", "choices": list(SERIES)},
    "release": {"type": "str", "default": ""},
    "options": {"type": "list", "elements": "str", "default": []},
    "accept": {"type": "list", "elements": "str", "default": []},
    "socket": {"type": "path", "default": "/run/mysqld/mysqld.sock"},
}


def check_server(params: Mapping[str, Any], _check_mode: bool, warn: Callable[[str], None]) -> Outcome:
    result = check(
        params["socket"], params["options"], SERIES.get(params["series"]), params["accept"], params["release"]
    )
    for warning in result.warnings:
        warn(warning)
    return Outcome(False, {"version": result.version, "due": result.due})


def main() -> None:
    run(SPEC, check_server)


if __name__ == "__main__":
    main()
