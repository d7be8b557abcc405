#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_cluster
short_description: Create, change, recover and dissolve an InnoDB Cluster
version_added: 0.1.0
description:
  - Forms one replication group from the members, with the metadata from which MySQL Router is bootstrapped. MySQL Shell
    is not required. The members may be empty servers, one server with data, a primary with replicas, or a group.
  - A member outside the group joins from the binlogs if they contain everything it lacks, and otherwise by a clone.
  - A group that has lost quorum or is stopped is restarted from the member that has every transaction of the others.
    Every member must be reachable for that.
  - All requirements for joining are checked first, and a refusal lists every reason. If a run is interrupted, run it
    again.
options:
  state:
    description:
      - V(present) converges the cluster to the given options.
      - V(recovered) only restores service. Registered members that can join do so; the others produce a warning.
      - V(switched_over) only moves the primary to O(primary), which catches up first.
      - V(failed_over) makes O(replace_primary) leave the group, even if it does not commit or answer. The others elect
        its successor, which then hands over to O(primary) if that names another member.
      - V(absent) dissolves the cluster. All servers end up read-only, with the same transactions.
    type: str
    choices: [present, recovered, switched_over, failed_over, absent]
    default: present
  mode:
    description:
      - Whether one member or every member accepts writes. If omitted, an existing group keeps its mode and a new one is
        single-primary.
    type: str
    choices: [single_primary, multi_primary]
  primary:
    description:
      - The member to make the primary. V(auto) keeps the current primary. With O(state=switched_over) it selects the
        secondary with the highest priority, and among equals the most advanced.
    type: str
    default: auto
  replace_primary:
    description:
      - The name of the primary to replace, required by O(state=failed_over). If it is no longer the primary, no member
        leaves.
    type: str
    default: ""
    version_added: 0.3.0
  remove:
    description:
      - Members to remove from the cluster, by name. Those that no longer exist can also be given as C(host:port). A
        member that is still running in the group must be in O(members) and reachable.
    type: list
    elements: str
    default: []
  rebuild:
    description:
      - Members whose data is replaced with a clone, whatever their GTIDs say. Every run clones them again.
    type: list
    elements: str
    default: []
  expendable:
    description:
      - Members whose data may be overwritten with a clone if they cannot join otherwise.
    type: list
    elements: str
    default: []
  donor:
    description:
      - The member from which others are cloned. By default a secondary is preferred.
    type: str
    default: ""
  clone_bandwidth:
    description:
      - Maximum copy rate of a clone in MiB/s; V(0) for no limit. The default is the server's setting.
    type: int
  migrate:
    description:
      - Whether servers that are in use may be converted to a group. Writes stop until two of them have joined.
    type: bool
    default: false
  accept_data_loss:
    description:
      - The name of the operator who allows a group to restart although some members could not be read, or have
        transactions that the group will lack. Make sure that those members do not run as a separate group (split
        brain). RV(zero_loss) is then V(unproven).
      - The recovery accounts of those members stay locked until this module has compared their transactions.
    type: str
    default: ""
  group_name:
    description:
      - The UUID of the group. If omitted, a new group gets a random one. If set, a group with another UUID is refused.
    type: str
    default: ""
  settings:
    description:
      - Variables for all members, with or without C(group_replication_). Supported are C(autorejoin_tries),
        C(compression_threshold), C(consistency), C(exit_state_action), C(flow_control_applier_threshold),
        C(flow_control_certifier_threshold), C(flow_control_mode), C(member_expel_timeout), C(message_cache_size),
        C(start_on_boot), C(transaction_size_limit) and C(unreachable_majority_timeout).
      - A member's C(member_weight) is half of its priority.
    type: dict
    default: {}
  writers:
    description:
      - In multi-primary mode, which account writes which schemas. Refused if another account has write privileges on
        one of them.
    type: list
    elements: dict
    default: []
    suboptions:
      user:
        description: The account, which must exist.
        type: str
        required: true
      schemas:
        description: The schemas that only this account writes.
        type: list
        elements: str
        required: true
      member:
        description: The member on which the account writes; it is locked on the others. If omitted, it is unlocked on
          all members.
        type: str
        default: ""
  login_user:
    description:
      - The account that the module uses, the same on every server.
    type: str
    default: lossless_group
  recovery_password:
    description:
      - The password of the members' recovery accounts C(mysql_innodb_cluster_SERVERID), at most 32 bytes.
    type: str
    required: true
  replication_ca:
    description:
      - The path of the CA file on the members, with which they verify each other. Empty disables verification.
    type: path
    default: /etc/lossless-mysql-ha/tls/ca.pem
  mysqlsh_user:
    description:
      - An administrator account with GRANT OPTION. If set, MySQL Shell writes the metadata, provided that it is
        installed where the module runs and matches the servers' release series. RV(plan) shows which tool wrote it.
    type: str
    default: ""
  mysqlsh_password:
    description:
      - The password of O(mysqlsh_user). It is not stored.
    type: str
    default: ""
  mysqlsh:
    description:
      - MySQL Shell's name or path.
    type: str
    default: mysqlsh
  block_budget:
    description:
      - Time limit in seconds for running transactions to finish when the primary changes.
    type: float
    default: 10.0
  journal_directory:
    description:
      - The directory in which each step is journaled before it is executed, on the host where the module runs.
    type: path
    default: /var/lib/lossless-mysql-ha/journal
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
  - lossless.mysql_ha.patience
attributes:
  check_mode:
    details:
      - RV(plan) ends where the servers would have to be polled again. Connectivity between them is not tested.
notes:
  - "Requires the privileges of the duties V(group) and V(recovery) of M(lossless.mysql_ha.mysql_account)."
  - MySQL 8.0.27 or later.
seealso:
  - module: lossless.mysql_ha.mysql_router
  - module: lossless.mysql_ha.mysql_topology_info
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Create an InnoDB Cluster with db2 as its primary
  lossless.mysql_ha.mysql_cluster:
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_group_password }}"
    recovery_password: "{{ mysql_ha_replication_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    primary: db2

- name: Recover the cluster after an outage, if zero data loss can be proven
  lossless.mysql_ha.mysql_cluster:
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_group_password }}"
    recovery_password: "{{ mysql_ha_replication_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    state: recovered
"""

RETURN = r"""
plan:
  description: The steps that were executed, or would be in check mode, as text.
  returned: success
  type: list
  elements: str
phases:
  description: The same steps with C(start_ms) and C(duration_ms).
  returned: success
  type: list
  elements: dict
primary:
  description: The name of the primary, or of one of them in multi-primary mode. Null if no group is running.
  returned: success
  type: str
status:
  description: The status in the format of MySQL Shell's C(cluster.status). Null if there is no cluster.
  returned: success
  type: dict
summary:
  description: The status as a few lines of text.
  returned: success
  type: list
  elements: str
zero_loss:
  description: V(proven) or V(unproven) if a stopped group was restarted, otherwise null.
  returned: success
  type: str
proof:
  description:
    - The evidence for RV(zero_loss). C(seed) is the member that the group restarted from, C(held) each member's GTIDs,
      C(unread) the members that could not be read, C(beyond) the GTIDs that the seed lacks, C(unsynced) the members
      that did not sync commits to disk, C(forgotten) those whose data or GTIDs were restored or reset,
      and C(departed) the unreachable members that provably left before the outage.
  returned: success
  type: dict
auto_increment_keys:
  description:
    - In multi-primary mode, the tables whose primary key is C(AUTO_INCREMENT). Its values have gaps and are not in
      commit order. Ordered UUIDs are a better choice.
  returned: success
  type: list
  elements: str
journal:
  description: The path of this run's journal. Empty if there was nothing to do.
  returned: success
  type: str
"""

import dataclasses

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.copy import Throttle
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import settings
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.cluster import Cluster
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import DesiredState, Writer
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.run import converge, summary_lines

SPEC = {
    **glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    **glue.TIMEOUT_SPEC,
    "login_user": {"type": "str", "default": "lossless_group"},
    "state": {
        "type": "str",
        "choices": ["present", "recovered", "switched_over", "failed_over", "absent"],
        "default": "present",
    },
    "mode": {"type": "str", "choices": ["single_primary", "multi_primary"]},
    "primary": {"type": "str", "default": "auto"},
    "replace_primary": {"type": "str", "default": ""},
    "remove": {"type": "list", "elements": "str", "default": []},
    "rebuild": {"type": "list", "elements": "str", "default": []},
    "expendable": {"type": "list", "elements": "str", "default": []},
    "donor": {"type": "str", "default": ""},
    "clone_bandwidth": {"type": "int"},
    "migrate": {"type": "bool", "default": False},
    "accept_data_loss": {"type": "str", "default": ""},
    "group_name": {"type": "str", "default": ""},
    "settings": {"type": "dict", "default": {}},
    "writers": {
        "type": "list",
        "elements": "dict",
        "default": [],
        "options": {
            "user": {"type": "str", "required": True},
            "schemas": {"type": "list", "elements": "str", "required": True},
            "member": {"type": "str", "default": ""},
        },
    },
    "recovery_password": {"type": "str", "required": True, "no_log": True},
    "replication_ca": glue.REPLICATION_SPEC["replication_ca"],
    "mysqlsh_user": {"type": "str", "default": ""},
    "mysqlsh_password": {"type": "str", "default": "", "no_log": True},
    "mysqlsh": {"type": "str", "default": "mysqlsh"},
    "block_budget": {"type": "float", "default": 10.0},
    "journal_directory": {"type": "path", "default": Cluster.journal_directory},
}


def work(params, check_mode, warn):
    """Converge the cluster, or return the plan in check mode."""
    desired = DesiredState(
        state=params["state"],
        mode=params["mode"] or "",
        primary="" if params["primary"] == "auto" else params["primary"],
        group_name=params["group_name"].lower(),
        remove=frozenset(params["remove"]),
        expendable=frozenset(params["expendable"] + params["rebuild"]),
        rebuild=frozenset(params["rebuild"]),
        migrate=params["migrate"],
        accept_data_loss=params["accept_data_loss"],
        settings=settings.normalize(params["settings"]),
        writers=tuple(Writer(**each) for each in params["writers"]),
        ca=params["replication_ca"] or "",
        replace_primary=params["replace_primary"],
        donor=params["donor"],
    )
    cluster = Cluster(
        params["cluster"],
        glue.members(params),
        glue.login(params),
        params["connect_timeout"],
        params["journal_directory"],
    )
    administrator = dataclasses.replace(cluster.login, user=params["mysqlsh_user"], password=params["mysqlsh_password"])
    options = ExecutionOptions(
        params["recovery_password"],
        params["statement_timeout"],
        params["stall_timeout"],
        params["block_budget"],
        mysqlsh=params["mysqlsh"],
        mysqlsh_login=administrator if administrator.user else None,
        throttle=Throttle(params["clone_bandwidth"]),
    )
    report = converge(cluster, desired, options, check_only=check_mode)
    for warning in report.warnings:
        warn(warning)
    after = summary_lines(report.after) + (report.plan if check_mode else [])
    return glue.Outcome(
        bool(report.plan), report.as_result(), "\n".join([*summary_lines(report.before), ""]), "\n".join([*after, ""])
    )


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
