#!/usr/bin/python
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible module for the steps of a migration from a server outside the inventory."""

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_migration
short_description: Copy a server outside the inventory, replicate from it, and take over
version_added: 0.1.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Runs one step of the playbook C(migrate_in) on the backup host. Use the playbook, which calls them in order.
options:
  state:
    description:
      - V(copied) checks the source and copies it into O(directory).
      - V(replicating) lets the seeded members replicate from the source, and compares all rows.
      - V(cut_over) makes the source read-only, waits for its last transactions, and detaches the members.
    type: str
    choices: [copied, replicating, cut_over]
    required: true
  source_host:
    description: The address of the source.
    type: str
    required: true
  source_port:
    description: Its port.
    type: int
    default: 3306
  source_user:
    description: The account on the source.
    type: str
    required: true
  source_password:
    description: Its password.
    type: str
    required: true
  source_ca:
    description: The CA file that verifies the source, on this host and on the members. Without it, TLS is not verified.
    type: path
  method:
    description: How the source is copied; see M(lossless.mysql_ha.mysql_backup).
    type: str
    choices: [clone, mydumper, mysqldump]
    default: clone
  directory:
    description: The temporary repository. It is deleted once the members replicate.
    type: path
    required: true
  key_file:
    description: The key that encrypts the temporary repository.
    type: path
  into:
    description: As in M(lossless.mysql_ha.mysql_restore_cluster), whose checkpoint this module shares.
    type: path
    required: true
  run_id:
    description: The ID in that checkpoint, or for V(copied) the ID of a run that is not to be resumed.
    type: str
    default: ""
  server_uuids:
    description: For V(copied), the UUIDs that the database hosts have now.
    type: list
    elements: str
    default: []
  reader_user:
    description: The account that reads the members' rows, of the duty V(reconcile).
    type: str
    default: lossless_reconcile
  reader_password:
    description: Its password.
    type: str
  progress_every:
    description: Seconds between two progress lines; V(0) for none.
    type: float
    default: 5.0
  pause_after:
    description: Internal. The action plugin sets it.
    type: float
    default: 0.0
  under_way:
    description: Internal. The action plugin sets it.
    type: dict
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
notes:
  - "Grants: those of the duty V(admin) of M(lossless.mysql_ha.mysql_account) on the members. A refusal names those that
    the account on the source lacks."
  - In check mode it only checks the source.
seealso:
  - module: lossless.mysql_ha.mysql_restore_cluster
"""

EXAMPLES = r"""
- name: Check whether a server can be migrated
  lossless.mysql_ha.mysql_migration:
    state: copied
    source_host: legacy.example.com
    source_user: migration
    source_password: "{{ mysql_ha_source_password }}"
    directory: /var/lib/lossless-mysql-ha-restored/migration.repository
    into: /var/lib/lossless-mysql-ha-restored/migration
    members: "{{ query('lossless.mysql_ha.members') }}"
  check_mode: true
  delegate_to: backup1
"""

RETURN = r"""
comparison:
  description: The result of the comparison, in one line.
  type: str
  returned: for V(replicating)
checkpoint:
  description: The checkpoint, with the source's final GTID set.
  type: dict
  returned: for V(cut_over)
code:
  description: A stable identifier of the first reason.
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

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import read_key
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.plan import BackupOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.run import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration import run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import long_step
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.run import progress_directory
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

SPEC: dict[str, Any] = {
    **glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    "state": {"type": "str", "choices": ["copied", "replicating", "cut_over"], "required": True},
    "source_host": {"type": "str", "required": True},
    "source_port": {"type": "int", "default": 3306},
    "source_user": {"type": "str", "required": True},
    "source_password": {"type": "str", "required": True, "no_log": True},
    "source_ca": {"type": "path"},
    "method": {"type": "str", "choices": ["clone", "mydumper", "mysqldump"], "default": "clone"},
    "directory": {"type": "path", "required": True},
    "key_file": {"type": "path", "no_log": False},
    "into": {"type": "path", "required": True},
    "run_id": {"type": "str", "default": ""},
    "server_uuids": {"type": "list", "elements": "str", "default": []},
    "reader_user": {"type": "str", "default": "lossless_reconcile"},
    "reader_password": {"type": "str", "no_log": True},
    "progress_every": {"type": "float", "default": 5.0},
    "pause_after": {"type": "float", "default": 0.0},
    "under_way": {"type": "dict"},
}


def migration_of(params: Mapping[str, Any]) -> run.Migration:
    admin, key = glue.login(params), read_key(params["key_file"]) if params["key_file"] else None
    return run.Migration(
        Member("source", params["source_host"], params["source_port"], params["source_port"]),
        Login(params["source_user"], params["source_password"], ca=params["source_ca"] or ""),
        glue.members(params),
        admin,
        Login(params["reader_user"], params["reader_password"] or "", ca=admin.ca),
        Request(params["directory"], params["cluster"], BackupOptions(params["method"], compress=True), key=key),
        params["into"],
    )


def run_step(params: Mapping[str, Any], check_mode: bool, warn: Callable[[str], None]) -> glue.Outcome:
    migration, state = migration_of(params), params["state"]

    def work(on_progress: run.OnProgress) -> dict[str, Any]:
        if state == "replicating":
            return run.replicate(migration, on_progress)
        return run.copy_source(migration, params["server_uuids"], params["run_id"], on_progress, check_only=check_mode)

    if check_mode:
        values = work(lambda _line: None) if state == "copied" else {}
    elif state == "cut_over":
        values = run.cut_over(migration, params["run_id"])
    else:
        directory = progress_directory(f"{params['into']}-{state}")
        values = long_step.follow(directory, work, pause_after=params["pause_after"], under_way=params["under_way"])
    for warning in values.pop("warnings", ()):
        warn(warning)
    return glue.Outcome(values.pop("changed", True), values)


def main() -> None:
    glue.run(SPEC, run_step)


if __name__ == "__main__":
    main()
