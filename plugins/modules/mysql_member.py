#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_member
short_description: Take a member out of service, bring it back, or re-point, start or stop its replication
version_added: 0.1.0
description:
  - >-
    Acts on one member of a cluster whose primary is reachable and matches the membership record. The other members,
    the primary and k (the number of acknowledgements per commit) are left unchanged.
  - >-
    Keeps n, the number of semi-sync replicas, accurate. A member is removed from the membership record only when it
    can no longer acknowledge and the remaining semi-sync replicas have received everything that the primary
    committed. It is added to the record before it acknowledges.
  - >-
    Reports which failures the cluster survives afterwards, and which it no longer tolerates.
  - >-
    No state skips a transaction or discards a received one.
  - Runs once, on a control host, and connects to the members over the MySQL protocol. It needs no SSH access to them.
  - The next run continues a run that was killed. A run locks out all other runs on the same cluster.
options:
  name:
    description:
      - The name of the member, as in O(members).
    type: str
    required: true
  state:
    description:
      - V(out_of_service) takes the member out for maintenance. It no longer acknowledges and is not a failover
        candidate, and n drops by one. It need not be reachable; if it is, it keeps replicating. Convergence, failover
        and the manager leave it out until it is brought back. Refused if fewer than k semi-sync replicas would remain.
      - V(in_service) brings it back. In this order, it replicates from the primary, catches up, is counted in the
        membership record, and acknowledges. Refused if it has errant transactions.
      - V(repointed) re-points it to the primary if it has no source or the wrong one. Its relay logs are kept. Refused
        if it has errant transactions.
      - V(started) starts the receiver and the applier of a replica whose source is the primary, and enables semi-sync
        on it if the membership record counts it.
      - V(stopped) stops both threads. Refused for a semi-sync replica if fewer than k others acknowledge, because
        writes would block.
      - V(given_up) accepts the loss of O(given_up), which a withdrawn proof names, if the old primary does not answer.
        Otherwise it does nothing, and M(lossless.mysql_ha.mysql_rejoin) records that. It returns only RV(gone).
    type: str
    choices: [in_service, out_of_service, repointed, started, stopped, given_up]
    required: true
  given_up:
    description:
      - For O(state=given_up), the GTID set whose loss is accepted.
    type: str
    default: ""
    version_added: 0.4.0
  reason:
    description:
      - Why the member is taken out of service. The status shows it, and the membership record keeps it until the member
        is brought back. Taking the member out again does not replace the first reason.
      - Used with O(state=out_of_service) only.
    type: str
    default: maintenance
  connect_retry:
    description:
      - Seconds between a replica's attempts to connect to its source.
    type: int
    default: 1
  receiver_timeout:
    description:
      - Timeout in seconds for a replica to connect to its source, and for a replication thread to stop.
    type: float
    default: 10.0
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
  - lossless.mysql_ha.replication
  - lossless.mysql_ha.patience
notes:
  - "Requires the privileges of the account C(lossless_admin); see M(lossless.mysql_ha.mysql_account)."
  - In check mode the module reads the servers and returns the complete predicted plan.
  - If a member cannot be brought back as it is, because it has errant transactions or needs binlogs that the primary
    has purged, use M(lossless.mysql_ha.mysql_replication), which can clone it.
seealso:
  - module: lossless.mysql_ha.mysql_replication
  - module: lossless.mysql_ha.mysql_failover
  - module: lossless.mysql_ha.mysql_topology_info
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Take db3 out of service to replace a disk
  lossless.mysql_ha.mysql_member:
    name: db3
    state: out_of_service
    reason: new disk
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    replication_password: "{{ mysql_ha_replication_password }}"
  run_once: true

- name: Bring db3 back into service once it has caught up
  lossless.mysql_ha.mysql_member:
    name: db3
    state: in_service
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    replication_password: "{{ mysql_ha_replication_password }}"
  run_once: true
"""

RETURN = r"""
gone:
  description: Whether the transactions are those of a withdrawn proof whose server no longer answers.
  returned: with O(state=given_up)
  type: bool
  version_added: 0.4.0
primary:
  description: The name of the primary.
  returned: success
  type: str
  sample: db1
primary_uuid:
  description: The primary's server_uuid, from the membership record.
  returned: success
  type: str
term:
  description: The current term (the promotion counter).
  returned: success
  type: int
  sample: 1
revision:
  description: The revision of the current membership record.
  returned: success
  type: int
  sample: 4
n:
  description: The number of registered semi-sync replicas.
  returned: success
  type: int
  sample: 1
k:
  description: The number of acknowledgements that the primary waits for.
  returned: success
  type: int
  sample: 1
out_of_service:
  description: The members that are out of service, and why.
  returned: success
  type: dict
  sample: {db3: new disk}
durability:
  description: How many servers may fail together with the primary, and whether the loss of its host, zone or city
    (region) is survived without data loss.
  returned: success
  type: dict
  sample:
    n: 1
    k: 1
    freeze_required: 1
    acknowledgement: disk
    levels: [{level: host, survived: true, lost_acknowledgers: [], k_required: 1, possible: true, may_be_lost: 0}]
survives:
  description: The same as text, and the failures that the cluster no longer tolerates.
  returned: success
  type: list
  elements: str
  sample: ["k=1 of n=1 acknowledgements, on disk", "loss of the primary's host: survived without loss"]
plan:
  description: The steps that were executed, or would be in check mode, as text.
  returned: success
  type: list
  elements: str
  sample: ["lock lossless_repl_3 on db1, so that db3 cannot acknowledge"]
steps:
  description: The same steps as data, with their durations. On failure, the completed steps are in C(evidence.steps).
  returned: success
  type: list
  elements: dict
  sample: [{step: StopAcknowledging, member: db3, sentence: "disable replica-side semi-sync on db3", seconds: 0.1}]
code:
  description: On failure, a stable identifier of the first reason.
  returned: failure
  type: str
  sample: too_few_acknowledgers
evidence:
  description: The facts behind the failure. For a refusal, C(reasons) lists all reasons.
  returned: failure
  type: dict
next_step:
  description: The recommended action after a failure.
  returned: failure
  type: str
"""

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import lost_server
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.maintain import as_result, maintain
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.run import describe_topology
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState

OPERATIONS = {
    "in_service": member.BRING_BACK,
    "out_of_service": member.TAKE_OUT,
    "repointed": member.REPOINT,
    "started": member.START,
    "stopped": member.STOP,
}

SPEC = dict(
    glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    **glue.REPLICATION_SPEC,
    **glue.TIMEOUT_SPEC,
    name={"type": "str", "required": True},
    state={
        "type": "str",
        "choices": ["in_service", "out_of_service", "repointed", "started", "stopped", "given_up"],
        "required": True,
    },
    given_up={"type": "str", "default": ""},
    reason={"type": "str", "default": "maintenance"},
    connect_retry={"type": "int", "default": 1},
    receiver_timeout={"type": "float", "default": 10.0},
)


def work(params, check_mode, warn):
    """Run one operation on one member; see ``replication/member.py``."""
    members = glue.members(params)
    if params["state"] == "given_up":
        gtids = GtidSet.parse(params["given_up"])
        found = lost_server.give_up(members, glue.login(params), params["name"], gtids, check_only=check_mode)
        return glue.Outcome(any(not each.given_up for each in found), {"gone": bool(found)})
    desired = DesiredState(
        members,
        user_prefix=params["replication_user_prefix"],
        ca=params["replication_ca"] or "",
        connect_retry=params["connect_retry"],
        heartbeat_period=params["heartbeat_period"],
    )
    report = maintain(
        members,
        glue.login(params),
        member.Request(OPERATIONS[params["state"]], params["name"], params["reason"]),
        desired,
        ExecutionOptions.of(params),
        cluster=params["cluster"],
        connect_timeout=params["connect_timeout"],
        check_only=check_mode,
    )
    for warning in report.warnings:
        warn(warning)
    return glue.Outcome(
        report.changed,
        as_result(report),
        before=describe_topology(report.before, desired),
        after=describe_topology(report.after, desired),
    )


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
