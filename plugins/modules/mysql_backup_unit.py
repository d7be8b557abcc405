#!/usr/bin/python
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible module that runs a unit of the role backup."""

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_backup_unit
short_description: Run a scheduled backup or verification now, and show its progress
version_added: 0.2.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Starts a systemd unit of the role C(backup), and waits until it ends. It continues if the playbook is interrupted.
  - Meant for the playbooks of this collection. Run it as root on the backup host.
options:
  job:
    description: What to run.
    type: str
    choices: [backup, verification]
    required: true
  name:
    description: The schedule of the backup, or the backup to verify.
    type: str
    required: true
  directory:
    description: The backup repository.
    type: path
    required: true
  only_if_needed:
    description: Run the job only if there is no restorable backup, or none after a gap in the archived binlog.
    type: bool
    default: false
    version_added: 0.4.0
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.progress
notes:
  - "Grants: none, it does not connect to MySQL."
  - In check mode it starts nothing.
seealso:
  - module: lossless.mysql_ha.mysql_backup
"""

EXAMPLES = r"""
- name: Take the backup of the schedule clone
  lossless.mysql_ha.mysql_backup_unit:
    job: backup
    name: clone
    directory: /var/lib/lossless-mysql-ha-backup
  register: taken
  failed_when: taken.status | default(1) != 0
"""

RETURN = r"""
status:
  description: The exit status of C(systemctl start), which is V(0) if the job succeeded.
  type: int
  returned: success
message:
  description: The error message of C(systemctl).
  type: str
  returned: success
newest_backup:
  description: The name of the newest full backup afterwards.
  type: str
  returned: success
finished:
  description: Whether the unit has ended.
  type: bool
  returned: success
progress:
  description: The last C(line) of progress.
  type: dict
  returned: success
under_way:
  description: The value with which to resume. Internal.
  type: dict
  returned: when paused
code:
  description: A stable error code, for example V(backup_interrupted).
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
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import unit_run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import long_step

SPEC: dict[str, Any] = {
    "job": {"type": "str", "required": True, "choices": ["backup", "verification"]},
    "name": {"type": "str", "required": True},
    "directory": {"type": "path", "required": True},
    "only_if_needed": {"type": "bool", "default": False},
    **glue.PROGRESS_SPEC,
}


def run_unit(params: Mapping[str, Any], check_mode: bool, _warn: Callable[[str], None]) -> glue.Outcome:
    is_due = not params["only_if_needed"] or params["under_way"] or unit_run.needs_backup(params["directory"])
    if check_mode or not is_due:
        return glue.Outcome(bool(is_due), {"status": 0, "message": "", "newest_backup": "", **long_step.FINISHED})
    job, name = params["job"], params["name"]
    values = long_step.follow(
        f"{unit_run.PROGRESS_DIRECTORY}/{unit_run.unit_of(job, name)}",
        lambda report_progress: unit_run.run(params["directory"], job, name, report_progress),
        pause_after=params["pause_after"],
        under_way=params["under_way"],
    )
    return glue.Outcome(True, values)


def main() -> None:
    glue.run(SPEC, run_unit)


if __name__ == "__main__":
    main()
