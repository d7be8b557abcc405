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
  - Runs one step of the playbooks C(migrate_in) and C(migrate_back). Use those instead.
  - V(copied), V(recorded) and V(handed_over) run on the backup host, and need no password of the members. The other
    steps run on a database host.
options:
  state:
    description:
      - V(copied) checks the source and copies it into O(directory).
      - V(recorded) updates this host's checkpoint from O(checkpoint_copy), and returns it.
      - V(handed_over) also deletes this host's copies of the data, once the members are seeded.
      - V(attached) lets the seeded members replicate from the source.
      - V(prepared) tests the connections of the future cluster, and records that its services are deployed.
      - V(replicating) attaches the members, and compares all accounts and rows.
      - V(cut_over) makes the source read-only, waits for its last transactions, and detaches the members. With
        O(semi_sync) it also opens the cluster.
      - V(settled) rolls an interrupted cutover back, unless the cluster takes writes.
      - V(finished) records the result, and starts the replication of O(replicate_back).
      - V(reversible) checks that a rollback would lose nothing.
      - V(rolled_back) gives the writes back to the source.
    type: str
    choices: [copied, recorded, handed_over,
              attached, prepared, replicating, cut_over, settled, finished, reversible, rolled_back]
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
  checkpoint_copy:
    description: RV(checkpoint_copy) from the other host. It replaces this host's checkpoint, unless that is later.
    type: str
    default: ""
    version_added: 0.3.0
  server_uuids:
    description: For V(copied), the UUIDs that the database hosts have now.
    type: list
    elements: str
    default: []
  targets:
    description:
      - For V(copied), the database hosts. Each has C(name), C(version), C(server_id), C(options) as printed by
        C(my_print_defaults), C(settings) as in C(server_settings), C(utc_offset) such as V(+0100), and C(has_dst).
      - Without them, the release and the settings are checked only once the members run.
    type: list
    elements: dict
    default: []
  timeline:
    description: For V(attached), the members' timeline in the backup repository.
    type: int
    default: 1
  accept:
    description: The obstacles that do not stop the cutover, by the names in the report.
    type: list
    elements: str
    default: []
  replicate_back:
    description: Whether the source replicates from the cluster after the cutover.
    type: bool
    default: false
  semi_sync:
    description:
      - The cluster that the cutover opens, as the options C(acknowledgements), C(acknowledgement), C(witnesses),
        C(witness_port), C(survive) and C(connect_retry) of M(lossless.mysql_ha.mysql_replication).
    type: dict
  reader_user:
    description: The account that reads the members' rows, of the duty V(reconcile).
    type: str
    default: lossless_reconcile
  reader_password:
    description: Its password.
    type: str
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
  - lossless.mysql_ha.replication
  - lossless.mysql_ha.progress
notes:
  - "Grants: those of the duty V(admin) of M(lossless.mysql_ha.mysql_account) on the members. A refusal names those that
    the account on the source lacks."
  - In check mode, V(copied) fails for any obstacle, V(reversible) and V(recorded) read, and the others do nothing.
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
  returned: for V(replicating) and V(reversible)
obstacles:
  description: The lines of the report on the obstacles. After a failure they are in RV(evidence).
  type: list
  elements: str
  returned: for V(copied) and V(replicating)
writes:
  description: A sentence that says which side takes the writes. After a failure it is in RV(evidence).
  type: str
  returned: success
seconds:
  description: The time from making the source read-only to the end of the step.
  type: float
  returned: for V(cut_over), unless it was already done
is_cut_over:
  description: Whether the members were detached from the source.
  type: bool
  returned: for V(reversible)
restore:
  description: The report, as from M(lossless.mysql_ha.mysql_restore_cluster).
  type: dict
  returned: for V(finished)
checkpoint:
  description: The checkpoint, with the source's final GTID set.
  type: dict
  returned: except for V(copied), V(prepared) and V(reversible)
checkpoint_copy:
  description: This host's checkpoint, encoded for O(checkpoint_copy); empty if it has none.
  type: str
  returned: success
  version_added: 0.3.0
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
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration import checkpoint_copy, fencing, rollback, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration.model import Migration, OnProgress
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import long_step
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.run import progress_directory
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

STEPS = {
    "prepared": run.prepare,
    "replicating": run.replicate,
    "cut_over": run.cut_over,
    "settled": run.settle,
    "finished": run.finish,
    "reversible": rollback.verify,
    "rolled_back": run.roll_back,
}
SPEC: dict[str, Any] = {
    **glue.REPLICATION_SPEC,
    **glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    "state": {"type": "str", "choices": ["copied", "recorded", "handed_over", "attached", *STEPS], "required": True},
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
    "checkpoint_copy": {"type": "str", "default": ""},
    "server_uuids": {"type": "list", "elements": "str", "default": []},
    "targets": {"type": "list", "elements": "dict", "default": []},
    "timeline": {"type": "int", "default": 1},
    "accept": {"type": "list", "elements": "str", "default": []},
    "replicate_back": {"type": "bool", "default": False},
    "semi_sync": {"type": "dict"},
    "reader_user": {"type": "str", "default": "lossless_reconcile"},
    "reader_password": {"type": "str", "no_log": True},
    **glue.PROGRESS_SPEC,
}


def migration_of(params: Mapping[str, Any]) -> Migration:
    admin, key = glue.login(params), read_key(params["key_file"]) if params["key_file"] else None
    cluster = {**params, **(params["semi_sync"] or {})}
    return Migration(
        Member("source", params["source_host"], params["source_port"], params["source_port"]),
        Login(params["source_user"], params["source_password"], ca=params["source_ca"] or ""),
        glue.members(params),
        admin,
        Login(params["reader_user"], params["reader_password"] or "", ca=admin.ca),
        Request(params["directory"], params["cluster"], BackupOptions(params["method"], compress=True), key=key),
        params["into"],
        DesiredState.of(glue.members_with_witnesses(cluster), cluster) if params["semi_sync"] else None,
        ExecutionOptions(params["replication_password"] or ""),
        params["accept"],
        params["replicate_back"],
    )


def run_step(params: Mapping[str, Any], check_mode: bool, warn: Callable[[str], None]) -> glue.Outcome:
    migration, state = migration_of(params), params["state"]
    given = checkpoint_copy.unpack(params["checkpoint_copy"])

    def work(on_progress: OnProgress) -> dict[str, Any]:
        if state == "copied":
            hosts, uuids = params["targets"], params["server_uuids"]
            return run.copy_source(migration, hosts, uuids, params["run_id"], on_progress, check_only=check_mode)
        if not check_mode:
            checkpoint_copy.store(migration.file, given)
        checkpoint = run.read_checkpoint(migration, params["run_id"], given)
        if state == "attached":
            return run.attach(migration, checkpoint, on_progress, params["timeline"])
        return STEPS[state](migration, checkpoint, on_progress)

    try:
        if state in ("recorded", "handed_over"):
            deletes = state == "handed_over" and not check_mode
            values = run.record(migration, None if check_mode else given, deletes_copies=deletes)
        elif check_mode:
            values = work(lambda _line: None) if state in ("copied", "reversible") else {}
        else:
            directory = progress_directory(f"{params['into']}-{state}")
            values = long_step.follow(directory, work, pause_after=params["pause_after"], under_way=params["under_way"])
    except HaError as error:
        error.evidence["writes"] = fencing.describe_writes(migration)
        raise
    if "under_way" not in values:
        values["writes"] = fencing.describe_writes(migration)
        values["checkpoint_copy"] = checkpoint_copy.pack(migration.file.read())
    for warning in values.pop("warnings", ()):
        warn(warning)
    return glue.Outcome(values.pop("changed", True), values)


def main() -> None:
    glue.run(SPEC, run_step)


if __name__ == "__main__":
    main()
