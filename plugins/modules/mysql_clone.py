#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_clone
short_description: Provision a server as a verified copy of another, with the clone plugin
version_added: 0.2.0
description:
  - >-
    With O(recipient), replaces that member's data with a copy of a donor's over the network, waits for its restart and
    verifies its GTID set. With O(directory), clones a server into a directory on its own host and writes a record of
    the position next to it.
  - >-
    Idempotent. A recipient that was cloned from that donor, replicates from the primary or has all of the donor's
    transactions is left unchanged, as is a directory that holds a complete clone of that donor.
  - >-
    Runs all checks first and reports every problem at once. It checks versions, plugins, character sets, page size,
    disk space, non-InnoDB tables, C(max_allowed_packet), running DDL, the clone account, TLS, and whether the
    recipient's data may be overwritten.
  - >-
    Refuses a recipient that is the primary, is writable, is a registered or active semi-sync replica, is a replication
    source, or has data and is not listed in O(expendable).
  - >-
    Shows progress lines in the output of C(ansible-playbook) and of an AWX job.
  - >-
    A failed clone is never reported as complete, and data that it did not copy counts as missing, whatever
    C(gtid_executed) shows. If the connection to the recipient is lost, the clone continues and the module
    reconnects. If a run is killed, the next run resumes monitoring.
  - >-
    The cluster lock is held while the clone starts and while replication is configured, but not during the copy, so a
    failover remains possible.
options:
  state:
    description:
      - V(cloned) is the only state.
    type: str
    choices: [cloned]
    default: cloned
  recipient:
    description:
      - The member whose data is replaced. The module runs on a control host and needs no SSH access to the servers.
      - Exactly one of O(recipient) and O(directory) is required.
    type: str
  directory:
    description:
      - The directory to create on the host of O(donor). The module must run on that host, as root.
      - It must not exist. Its parent directory must exist and be writable for the MySQL user.
    type: path
  donor:
    description:
      - The member to clone from. Required with O(directory).
      - By default it is selected automatically. An asynchronous replica comes first, then a semi-sync replica if more
        than C(k) are active, and the primary last.
    type: str
  restored:
    description:
      - >-
        A restored backup to clone from instead of a member, as created by M(lossless.mysql_ha.mysql_donor). It puts no
        load on any member, and is not itself a member.
    type: dict
    suboptions:
      name:
        description: Its name in messages.
        type: str
        required: true
      host:
        description: The address at which O(recipient) and this module connect to it.
        type: str
        required: true
      port:
        description: Its port.
        type: int
        default: 3306
      login_user:
        description: The account with which this module reads it, of the duty V(backup).
        type: str
        default: lossless_backup
        version_added: 0.3.0
      login_password:
        description:
          - Its password. Without it, the module logs in with O(login_user) and O(login_password), which the donor's
            host can then capture.
        type: str
        version_added: 0.3.0
      foretold:
        description:
          - The predicted donor, as returned by M(lossless.mysql_ha.mysql_donor). With it, check mode reports every
            reason for a refusal before anything is restored.
        type: dict
        suboptions:
          version:
            description: The MySQL version.
            type: str
            required: true
          gtid_executed:
            description: The GTID set that it will have.
            type: str
            required: true
          bytes:
            description: The size of its data.
            type: int
            required: true
          settings:
            description: Variables that the recipient must match.
            type: dict
            default: {}
  expendable:
    description:
      - Names of members whose data may be overwritten. The recipient must be listed unless it is empty.
      - Never implied. A listed server that needs no clone is left unchanged.
    type: list
    elements: str
    default: []
  replicate:
    description:
      - Start replication from the primary afterwards. The recipient is neither a semi-sync replica nor a failover
        candidate until M(lossless.mysql_ha.mysql_replication) registers it, or M(lossless.mysql_ha.mysql_member)
        returns it to service.
    type: bool
    default: false
  data_bandwidth:
    description:
      - Maximum copy rate in MiB/s; V(0) for no limit. The default is the server's setting.
      - The limits apply to this clone only.
    type: int
  network_bandwidth:
    description:
      - Maximum network rate in MiB/s; V(0) for no limit. The default is the server's setting.
    type: int
  threads:
    description:
      - Maximum number of clone threads. The default is the server's setting.
    type: int
  free_bytes:
    description:
      - Free bytes in the recipient's data directory, as measured on its host (see the C(add_replica) playbook). The
        module can measure them only when it runs on that host, and warns if they were not checked.
    type: int
  connect_retry:
    description:
      - Seconds between the replica's attempts to reconnect to its source.
    type: int
    default: 1
  receiver_timeout:
    description:
      - Timeout in seconds for the recipient to connect to its source.
    type: float
    default: 10.0
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
  - lossless.mysql_ha.replication
  - lossless.mysql_ha.patience
  - lossless.mysql_ha.clone
  - lossless.mysql_ha.progress
notes:
  - "Grants: those of the account C(lossless_admin); see M(lossless.mysql_ha.mysql_account)."
  - >-
    Check mode reports every reason for a refusal, or returns the plan with the donor that would be used.
  - >-
    The progress lines come from an action plugin of the same name, which calls the module repeatedly while the clone
    runs. With C(async), the module waits by itself and shows no progress.
  - >-
    The exact position of a clone in a directory is known only after a server has been started on it. The record gives
    a lower and an upper bound for its GTID set.
seealso:
  - module: lossless.mysql_ha.mysql_donor
  - module: lossless.mysql_ha.mysql_replication
  - module: lossless.mysql_ha.mysql_member
  - module: lossless.mysql_ha.mysql_binlog_archive
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Clone the new server db4 from the best donor and start replication
  lossless.mysql_ha.mysql_clone:
    recipient: db4
    replicate: true
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    clone_password: "{{ mysql_ha_clone_password }}"
    replication_password: "{{ mysql_ha_replication_password }}"
  run_once: true

- name: Overwrite a server whose data was archived, with a bandwidth limit
  lossless.mysql_ha.mysql_clone:
    recipient: db1
    expendable: [db1]
    donor: db3
    data_bandwidth: 100
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    clone_password: "{{ mysql_ha_clone_password }}"
  run_once: true

- name: Clone from a restored backup, without load on any member
  lossless.mysql_ha.mysql_clone:
    recipient: db4
    restored: {name: last night's backup, host: 192.0.2.30, login_password: "{{ mysql_ha_backup_password }}"}
    replicate: true
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    clone_password: "{{ mysql_ha_clone_password }}"
    replication_password: "{{ mysql_ha_replication_password }}"
  run_once: true

- name: Clone db3 into a directory on its own host
  lossless.mysql_ha.mysql_clone:
    donor: db3
    directory: /srv/copies/2026-11-27
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
  delegate_to: db3
  become: true
"""

RETURN = r"""
donor:
  description: The donor; empty when the recipient needed no clone.
  returned: success
  type: str
  sample: db3
why:
  description: With O(recipient), why no clone was needed; empty when one was.
  returned: success
  type: str
  sample: db4 replicates from db1, and db1 has every binlog that it needs
finished:
  description: Always true when called through the action plugin, which waits for completion.
  returned: success
  type: bool
plan:
  description: The steps that were taken, or in check mode would be taken.
  returned: success
  type: list
  elements: str
  sample: ["clone db4 from db3, 4.8 GiB"]
passed_over:
  description: With O(recipient), preferred donors that were rejected, and why.
  returned: success
  type: dict
  sample: {db2: "db2 has the errant transactions 3e11fa47-71ca-11e1-9e33-c80aa9429562:101, which a clone would inherit"}
position:
  description: With O(recipient), the copy's position in the donor's binlog, and the bytes copied.
  returned: success
  type: dict
  sample:
    gtid_executed: 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-4711
    binlog_file: binlog.000007
    binlog_position: 1183
    bytes: 5153960755
    network_bytes: 5161201664
following:
  description: With O(recipient), whether it now has a replication source.
  returned: success
  type: bool
record:
  description: With O(directory), the contents of the clone record (C(<directory>.clone.json)).
  returned: success
  type: dict
  sample:
    format: 1
    state: complete
    donor: db3
    donor_uuid: 3e11fa47-71ca-11e1-9e33-c80aa9429562
    gtid_at_least: 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-4700
    gtid_at_most: 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-4711
    files: 214
    bytes: 5153960755
progress:
  description: The clone status that the server reports, and the last progress line.
  returned: success
  type: dict
  sample: {state: Completed, stage: RECOVERY, source: "192.0.2.13:3306", bytes: 5153960755, line: ""}
code:
  description: On failure, a stable identifier of the first reason.
  returned: failure
  type: str
  sample: recipient_has_data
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
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import directory as clone_directory
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.copy import PreparedClone, Throttle
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.predicted_donor import PredictedDonor
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import seed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session

SPEC = dict(
    glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    **glue.REPLICATION_SPEC,
    **glue.TIMEOUT_SPEC,
    **glue.CLONE_SPEC,
    state={"type": "str", "choices": ["cloned"], "default": "cloned"},
    recipient={"type": "str"},
    directory={"type": "path"},
    donor={"type": "str"},
    restored={
        "type": "dict",
        "options": {
            "name": {"type": "str", "required": True},
            "host": {"type": "str", "required": True},
            "port": {"type": "int", "default": 3306},
            "login_user": {"type": "str", "default": "lossless_backup"},
            "login_password": {"type": "str", "no_log": True},
            "foretold": {
                "type": "dict",
                "options": {
                    "version": {"type": "str", "required": True},
                    "gtid_executed": {"type": "str", "required": True},
                    "bytes": {"type": "int", "required": True},
                    "settings": {"type": "dict", "default": {}},
                },
            },
        },
    },
    expendable={"type": "list", "elements": "str", "default": []},
    replicate={"type": "bool", "default": False},
    data_bandwidth={"type": "int"},
    network_bandwidth={"type": "int"},
    threads={"type": "int"},
    free_bytes={"type": "int"},
    connect_retry={"type": "int", "default": 1},
    receiver_timeout={"type": "float", "default": 10.0},
    **glue.PROGRESS_SPEC,
)


def work(params, check_mode, warn):
    """Run one clone; see ``replication/seed.py`` and ``clone/directory.py``."""
    begun = PreparedClone.of(params["under_way"]) if params["under_way"] else None
    throttle = Throttle(params["data_bandwidth"], params["network_bandwidth"], params["threads"])
    if params["directory"]:
        return _into_directory(params, throttle, begun, check_mode)
    members = glue.members(params)
    means = ExecutionOptions.of(params, glue.clone_login(params))
    restored = params["restored"]
    report = seed.seed(
        members,
        glue.login(params),
        seed.Request(
            params["recipient"],
            params["donor"] or "",
            expendable=params["recipient"] in params["expendable"],
            replicate=params["replicate"],
            throttle=throttle,
            free=params["free_bytes"],
            pause_after=params["pause_after"],
            under_way=begun,
            restored=_restored(params, restored) if restored else None,
            restored_login=glue.login({**params, **restored}) if restored and restored["login_password"] else None,
            predicted_donor=PredictedDonor.of(restored["foretold"]) if restored and restored["foretold"] else None,
        ),
        DesiredState(
            members,
            user_prefix=params["replication_user_prefix"],
            ca=params["replication_ca"] or "",
            connect_retry=params["connect_retry"],
            heartbeat_period=params["heartbeat_period"],
        ),
        means,
        cluster=params["cluster"],
        connect_timeout=params["connect_timeout"],
        check_only=check_mode,
    )
    for warning in report.warnings:
        warn(warning)
    return glue.Outcome(report.changed, report.as_result(), before=report.before, after=report.after)


def _restored(params, restored):
    """Return the restored backup as a ``Member``. Its name must differ from every member's."""
    address = {"name": restored["name"], "host": restored["host"]}
    entry = {**address, "port": restored["port"], "replication_port": restored["port"], "acknowledges": False}
    return glue.members({"members": [*params["members"], entry]})[-1]


def _into_directory(params, throttle, begun, check_mode):
    member = glue.member(params, params["donor"])
    login = glue.login(params)

    def connect():
        return Session.connect(member.name, member.host, member.port, login, within=params["connect_timeout"])

    report = clone_directory.clone_into(
        connect,
        clone_directory.Request(
            params["directory"],
            params["clone_user"],
            throttle,
            within=params["statement_timeout"],
            clone_within=params["clone_timeout"],
            pause_after=params["pause_after"],
            under_way=begun,
        ),
        check_only=check_mode,
    )
    return glue.Outcome(report.changed, report.as_result(), before=report.before, after=report.after)


def main():
    glue.run(
        SPEC,
        work,
        mutually_exclusive=[["recipient", "directory"], ["restored", "directory"], ["restored", "donor"]],
        required_one_of=[["recipient", "directory"]],
        required_by={"directory": ["donor"]},
    )


if __name__ == "__main__":
    main()
