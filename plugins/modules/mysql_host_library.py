#!/usr/bin/python
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible module that installs the Python library of the collection's services."""

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_host_library
short_description: Install the Python library of the collection's services
version_added: 0.1.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Installs the files that differ, each atomically. They belong to the user who runs the module.
  - Meant for the roles of this collection.
options:
  path:
    description: The directory of the library. It is created if necessary.
    type: path
    required: true
  archive:
    description: The result of P(lossless.mysql_ha.library_archive#lookup) with C(inline=true).
    type: str
    required: true
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
notes:
  - "Grants: none, it does not connect to MySQL."
seealso:
  - module: lossless.mysql_ha.mysql_host_info
"""

EXAMPLES = r"""
- name: Install the library
  lossless.mysql_ha.mysql_host_library:
    path: /usr/lib/lossless-mysql-ha
    archive: "{{ lookup('lossless.mysql_ha.library_archive', inline=true) }}"
"""

RETURN = r"""
changed_paths:
  description: The paths that were changed, or would be in check mode.
  type: list
  elements: str
  returned: success
code:
  description: A stable error code, for example V(invalid_archive) or V(file_error).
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
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host.library_install import install

SPEC: dict[str, Any] = {
    "path": {"type": "path", "required": True},
    # It is no secret, but too large for a log.
    "archive": {"type": "str", "required": True, "no_log": True},
}


def install_library(params: Mapping[str, Any], check_mode: bool, _warn: Callable[[str], None]) -> Outcome:
    paths = install(params["archive"], params["path"], dry=check_mode)
    return Outcome(bool(paths), {"changed_paths": paths}, after="".join(f"{path}\n" for path in paths))


def main() -> None:
    run(SPEC, install_library)


if __name__ == "__main__":
    main()
