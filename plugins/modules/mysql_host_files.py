#!/usr/bin/python
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible module that installs several directories and files in one call."""

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_host_files
short_description: Install directories, configuration files and units in one call
version_added: 0.1.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Converges the entries in their order, and stops at the first that fails. A file is replaced atomically, and only if
    its content differs.
  - After a change below C(/etc/systemd/system), systemd is reloaded before the next entry outside that directory.
  - As root, it refuses a path with an unprivileged user's link to a file of another user.
  - Meant for the roles of this collection.
options:
  files:
    description: The directories and files.
    type: list
    elements: dict
    required: true
    suboptions:
      path:
        description: The path.
        type: path
        required: true
      state:
        description:
          - V(directory) also creates missing parents, with mode 0755. V(any_directory) does the same, but leaves an
            existing directory as it is.
          - V(permissions) sets only the owner, group and mode, and only if the path exists. V(any_content) does the
            same for a file, and creates an empty one if it is missing.
        type: str
        choices: [file, directory, any_directory, permissions, any_content]
        default: file
      mode:
        description: The mode in octal, with a leading zero and in quotes.
        type: str
        required: true
      owner:
        description: The owner's name. By default it is not changed.
        type: str
      group:
        description: The group's name. By default it is not changed.
        type: str
      content:
        description: The content of a file.
        type: str
      secret:
        description: The content of a file that must not appear in a diff, a result or a log.
        type: str
      generate:
        description:
          - A program and its arguments. If the file does not exist, its output becomes the content, and is treated as a
            secret. It is not run in check mode.
        type: list
        elements: str
      regenerate:
        description: Whether to run O(files[].generate) even if the file exists.
        type: bool
        default: false
      validate:
        description:
          - A program and its arguments. It is run with the path of the new file as its last argument, and must
            succeed before the old file is replaced. It is not run in check mode.
        type: list
        elements: str
  read:
    description:
      - Options of M(lossless.mysql_ha.mysql_host_info), which are applied after the last entry. This saves a task.
      - Ansible masks every O(files[].secret) in the result. Do not use it with a secret as short as a password.
    type: dict
    suboptions:
      contents:
        description: Text files to read.
        type: list
        elements: str
        default: []
      checksums:
        description: Files whose SHA-256 checksum is returned.
        type: list
        elements: str
        default: []
      commands:
        description: Read-only commands by name.
        type: dict
        default: {}
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
notes:
  - "Grants: none, it does not connect to MySQL."
seealso:
  - module: lossless.mysql_ha.mysql_host_info
"""

EXAMPLES = r"""
- name: Install a configuration file and its directory
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: /etc/example, state: directory, owner: root, group: root, mode: "0755"}
      - path: /etc/example/client.cnf
        secret: "[client]\npassword={{ vault_mysql_monitor_password }}\n"
        mode: "0600"
"""

RETURN = r"""
changed_paths:
  description: The paths that were changed, or would be in check mode.
  type: list
  elements: str
  returned: success
found:
  description: The result of M(lossless.mysql_ha.mysql_host_info) for O(read).
  type: dict
  returned: success, if O(read) is set
code:
  description: A stable error code, for example V(validation_failed) or V(file_error).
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
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host.facts import Request, gather
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host.files import Entry, converge

SPEC: dict[str, Any] = {
    "files": {
        "type": "list",
        "elements": "dict",
        "required": True,
        "options": {
            "path": {"type": "path", "required": True},
            "state": {
                "type": "str",
                "choices": ["file", "directory", "any_directory", "permissions", "any_content"],
                "default": "file",
            },
            "mode": {"type": "str", "required": True},
            "owner": {"type": "str"},
            "group": {"type": "str"},
            "content": {"type": "str"},
            "secret": {"type": "str", "no_log": True},
            "generate": {"type": "list", "elements": "str"},
            "regenerate": {"type": "bool", "default": False},
            "validate": {"type": "list", "elements": "str"},
        },
    },
    "read": {
        "type": "dict",
        "options": {
            "contents": {"type": "list", "elements": "str", "default": []},
            "checksums": {"type": "list", "elements": "str", "default": []},
            "commands": {"type": "dict", "default": {}},
        },
    },
}


def install_files(params: Mapping[str, Any], check_mode: bool, _warn: Callable[[str], None]) -> Outcome:
    changes = converge([Entry(**entry) for entry in params["files"]], dry=check_mode)
    before, after = "".join(change.before for change in changes), "".join(change.after for change in changes)
    found = {"found": gather(Request(**params["read"]))} if params["read"] else {}
    return Outcome(bool(changes), {"changed_paths": [change.path for change in changes], **found}, before, after)


def main() -> None:
    run(SPEC, install_files)


if __name__ == "__main__":
    main()
