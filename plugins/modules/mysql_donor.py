#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_donor
short_description: Restore the newest backup as a clone donor for new members
version_added: 0.2.0
description:
  - >-
    Restores the newest full backup taken by clone, replays all archived binlogs after it, and lets other servers clone
    it over the network (M(lossless.mysql_ha.mysql_clone), option O(lossless.mysql_ha.mysql_clone#module:restored)).
    Provisioning a new member then puts no load on the existing members.
  - >-
    The donor is not a cluster member. It has no replication source, is read-only, requires TLS and has the cluster's
    accounts. Remove it after it has been cloned.
  - Shows progress during the restore. The backup repository is only read.
options:
  state:
    description:
      - V(present) creates and starts the donor. A donor that is already running is left unchanged.
      - V(absent) stops and removes it.
    type: str
    choices: [present, absent]
    default: present
  into:
    description:
      - >-
        Directory for the donor; it must be empty or not exist. It needs disk space for the data and for the archived
        binlogs after the full backup.
    type: path
    required: true
  backup:
    description:
      - Name of the full backup. The default is the newest one taken by clone.
    type: str
  port:
    description:
      - The port that the donor listens on.
    type: int
    default: 3306
  certificate:
    description:
      - This host's TLS certificate, valid for the address that recipients connect to. Required for O(state=present).
    type: path
  certificate_key:
    description:
      - The certificate's private key. Required for O(state=present).
    type: path
  ca:
    description:
      - The CA certificate. Required for O(state=present).
    type: path
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.restore
  - lossless.mysql_ha.progress
notes:
  - Run it on the backup host, as the owner of the repository.
  - >-
    Check mode reports every reason for a refusal. It tests whether AppArmor or SELinux lets C(mysqld) write to the
    location by initializing an empty server, which it removes immediately.
seealso:
  - module: lossless.mysql_ha.mysql_clone
  - module: lossless.mysql_ha.mysql_restore
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Create a clone donor from the newest backup
  lossless.mysql_ha.mysql_donor:
    directory: /var/lib/lossless-mysql-ha-backup
    into: /var/lib/lossless-mysql-ha-restored/donor
    certificate: /var/lib/lossless-mysql-ha-restored/tls/cert.pem
    certificate_key: /var/lib/lossless-mysql-ha-restored/tls/key.pem
    ca: /var/lib/lossless-mysql-ha-restored/tls/ca.pem
  delegate_to: backup1
  become: true
  become_user: lossless-mysql-backup

- name: Remove the donor after cloning
  lossless.mysql_ha.mysql_donor:
    into: /var/lib/lossless-mysql-ha-restored/donor
    state: absent
  delegate_to: backup1
  become: true
  become_user: lossless-mysql-backup
"""

RETURN = r"""
donor:
  description:
    - The donor's state, predicted in check mode. Pass it to M(lossless.mysql_ha.mysql_clone) as C(foretold).
  returned: with O(state=present)
  type: dict
  sample:
    version: 8.4.6
    gtid_executed: 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-4711
    bytes: 5153960755
    settings: {lower_case_table_names: "0"}
backup:
  description: The full backup that was restored.
  returned: with O(state=present)
  type: str
  sample: 20261223T011500Z-clone
moment:
  description: Commit time of the donor's last transaction.
  returned: with O(state=present), and not in check mode
  type: str
  sample: 2026-12-23 11:59:58 UTC
plan:
  description: What would be done.
  returned: in check mode
  type: list
  elements: str
  sample: ["restore 20261223T011500Z-clone (4.8 GiB), then 3 archived binlog files"]
finished:
  description: Always true when called through the action plugin, which waits for completion.
  returned: success
  type: bool
progress:
  description: The last progress line, as C(line).
  returned: success
  type: dict
  sample: {line: ""}
code:
  description: On failure, a stable identifier of the first reason.
  returned: failure
  type: str
  sample: no_backup
evidence:
  description: On failure, the supporting data. On a refusal, C(reasons) lists all reasons.
  returned: failure
  type: dict
next_step:
  description: On failure, the recommended action.
  returned: failure
  type: str
"""

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import file_codec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import donor, run

SPEC = {
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
    "into": {"type": "path", "required": True},
    "directory": {"type": "path"},
    "cluster": {"type": "str"},
    "backup": {"type": "str"},
    "port": {"type": "int", "default": 3306},
    "certificate": {"type": "path"},
    "certificate_key": {"type": "path", "no_log": False},
    "ca": {"type": "path"},
    "key_file": {"type": "path", "no_log": False},
    "workers": {"type": "int", "default": 4},
    "program": {"type": "path"},
    "statement_timeout": {"type": "float", "default": 60.0},
    "start_timeout": {"type": "float", "default": 600.0},
    "still_timeout": {"type": "float", "default": 3600.0},
    **glue.PROGRESS_SPEC,
}


def work(params, check_mode, warn):
    """Create or remove the clone donor; see ``restore/donor.py``."""
    if params["state"] == "absent":
        gone = run.remove_copy(params["into"], check_only=check_mode, within=params["start_timeout"])
        return glue.Outcome(gone, {"finished": True, "progress": {"line": ""}})
    report = donor.report(
        donor.Request(
            params["directory"],
            params["into"],
            params["port"],
            params["certificate"],
            params["certificate_key"],
            params["ca"],
            cluster=params["cluster"] or "",
            backup=params["backup"] or "",
            key=file_codec.read_key(params["key_file"]) if params["key_file"] else None,
            workers=params["workers"],
            program=params["program"] or "",
            timeouts=run.Timeouts(params["statement_timeout"], params["start_timeout"], params["still_timeout"]),
        ),
        check_only=check_mode,
        pause_after=params["pause_after"],
        under_way=params["under_way"],
    )
    values = dict(report.values)
    for warning in values.pop("warnings", ()):
        warn(warning)
    return glue.Outcome(report.changed, values)


def main():
    glue.run(
        SPEC,
        work,
        required_if=[["state", "present", ["directory", "certificate", "certificate_key", "ca"]]],
    )


if __name__ == "__main__":
    main()
