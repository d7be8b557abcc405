#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_replication
short_description: Configure lossless semi-synchronous replication between a primary and its replicas
version_added: 0.1.0
description:
  - >-
    Identifies the primary from the servers' state, seeds empty servers with CLONE, configures the replicas with GTID
    auto-position, registers the semi-sync replicas in the membership record, and enables each side of
    semi-synchronous replication only where it belongs.
  - >-
    Converges from new servers, from a running asynchronous pair, from configuration drift and from stopped replicas.
    Adds and removes members, and changes the number of acknowledgements that a commit waits for. Writes continue
    meanwhile.
  - >-
    Reports which disasters are survived without data loss, and refuses if one that O(survive) requires is not.
  - >-
    Never discards an unapplied relay log, and overwrites data only on servers listed in O(expendable).
  - >-
    Does not fail over. It refuses if the primary of record is unreachable, or if several servers are writable (split
    brain). See M(lossless.mysql_ha.mysql_failover).
  - Runs once, on a control host, and connects to the members over the MySQL protocol. It needs no SSH access to them.
  - The next run continues a run that was killed. Concurrent runs lock each other out.
options:
  primary:
    description:
      - The first primary, used only if nothing identifies one, that is, if all servers are new. The default is the
        member with the highest priority, then the first.
      - This option never moves the primary. Use M(lossless.mysql_ha.mysql_failover) for that.
    type: str
    default: ''
  acknowledgements:
    description:
      - The number of replicas that must receive a commit before it is acknowledged to the client (k).
      - No acknowledged transaction is lost if the primary fails together with C(k - 1) semi-sync replicas.
    type: int
    default: 1
  acknowledgement:
    description:
      - The durability of an acknowledgement. V(disk) also survives a power loss on the replica (C(sync_relay_log=1),
        which the server role sets). V(memory) is faster.
      - With V(witness), a sidecar witness on each replica's host acknowledges in its place. That is as durable as
        V(disk), and much faster under concurrent load. The role C(witness) installs it.
    type: str
    choices: [disk, memory, witness]
    default: disk
  witness_port:
    description:
      - The port of the sidecar witnesses.
    type: int
    default: 3316
  witnesses:
    description:
      - All witnesses on their own hosts. Each counts as a semi-sync replica, and is never promoted.
      - If the option is omitted, the witnesses of the membership record stay.
    type: list
    elements: dict
    suboptions:
      name:
        description: The name of the witness in results and messages.
        type: str
        required: true
      host:
        description: Its address or host name, which its certificate must contain.
        type: str
        required: true
      port:
        description: Its port.
        type: int
        default: 3316
      zone:
        description: Its failure domain within its city.
        type: str
        default: ""
      standby:
        description: Whether it is in the standby city of the inventory. See C(docs/standby.md).
        type: bool
        default: false
        version_added: 0.3.0
      city:
        description: Its city (region).
        type: str
        default: ""
  survive:
    description:
      - The disaster levels that must be survived without data loss. The loss of the primary's host, zone or city
        (region) is survived if O(acknowledgements) exceeds the number of semi-sync replicas inside it. Otherwise the
        run is refused.
    type: list
    elements: str
    choices: [host, zone, city]
    default: [host]
  accept_data_loss:
    description:
      - The name of the operator who lets O(rebuild) continue from the last server with data, after the others came
        back empty. It is stored in the membership record.
    type: str
    default: ""
  rebuild:
    description:
      - Members whose data is replaced with a clone, whatever their GTIDs say. Every run clones them again.
    type: list
    elements: str
    default: []
  expendable:
    description:
      - Names of members whose data may be overwritten with a clone if they cannot replicate as they are.
      - Use it for an old primary with unacknowledged transactions, after they are archived. It is never implied. A
        listed server that can replicate as it is keeps its data.
    type: list
    elements: str
    default: []
  connect_retry:
    description:
      - Seconds between a replica's attempts to connect to its source.
    type: int
    default: 1
  receiver_timeout:
    description:
      - Timeout in seconds for a replica to connect to its source.
    type: float
    default: 10.0
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
  - lossless.mysql_ha.replication
  - lossless.mysql_ha.patience
  - lossless.mysql_ha.clone
notes:
  - "Requires the privileges of the account C(lossless_admin); see M(lossless.mysql_ha.mysql_account)."
  - In check mode the module reads the servers and returns the complete predicted plan.
  - With C(k = n) an unreachable semi-sync replica cannot be replaced, because no change could get k acknowledgements.
seealso:
  - module: lossless.mysql_ha.mysql_failover
  - module: lossless.mysql_ha.mysql_topology_info
  - module: lossless.mysql_ha.mysql_account
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Configure semi-sync replication that survives the loss of a zone
  lossless.mysql_ha.mysql_replication:
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    replication_password: "{{ mysql_ha_replication_password }}"
    clone_password: "{{ mysql_ha_clone_password }}"
    acknowledgements: 1
    survive: [host, zone]
  run_once: true

- name: Clone the old primary db1 again, after archiving its unacknowledged transactions
  lossless.mysql_ha.mysql_replication:
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    replication_password: "{{ mysql_ha_replication_password }}"
    clone_password: "{{ mysql_ha_clone_password }}"
    expendable: [db1]
  run_once: true
"""

RETURN = r"""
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
  sample: 3
n:
  description: The number of registered semi-sync replicas.
  returned: success
  type: int
  sample: 2
k:
  description: The number of acknowledgements that the primary waits for.
  returned: success
  type: int
  sample: 1
durability:
  description: How many servers may fail together with the primary, and whether the loss of its host, zone or city
    (region) is survived without data loss.
  returned: success
  type: dict
  sample:
    n: 2
    k: 1
    freeze_required: 2
    acknowledgement: disk
    levels: [{level: host, survived: true, lost_acknowledgers: [], k_required: 1, possible: true, may_be_lost: 0}]
plan:
  description: The steps that were executed, or would be in check mode, as text.
  returned: success
  type: list
  elements: str
  sample: [enable replica-side semi-sync on db2]
steps:
  description: The same steps as data, with their durations. On failure, the completed steps are in C(evidence.steps).
  returned: success
  type: list
  elements: dict
  sample: [{step: Acknowledge, member: db2, sentence: enable replica-side semi-sync on db2, seconds: 0.1}]
code:
  description: On failure, a stable identifier of the first reason.
  returned: failure
  type: str
  sample: tables_not_innodb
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
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.incident import Context
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.read import advising, ask
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.run import converge, describe_topology
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState

SPEC = dict(
    glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    **glue.REPLICATION_SPEC,
    **glue.TIMEOUT_SPEC,
    **glue.CLONE_SPEC,
    primary={"type": "str", "default": ""},
    acknowledgements={"type": "int", "default": 1},
    acknowledgement={"type": "str", "choices": ["disk", "memory", "witness"], "default": "disk"},
    witness_port={"type": "int", "default": 3316},
    witnesses={
        "type": "list",
        "elements": "dict",
        "options": {
            "name": {"type": "str", "required": True},
            "host": {"type": "str", "required": True},
            "port": {"type": "int", "default": 3316},
            "zone": {"type": "str", "default": ""},
            "city": {"type": "str", "default": ""},
            "standby": {"type": "bool", "default": False},
        },
    },
    survive={"type": "list", "elements": "str", "choices": ["host", "zone", "city"], "default": ["host"]},
    accept_data_loss={"type": "str", "default": ""},
    rebuild={"type": "list", "elements": "str", "default": []},
    expendable={"type": "list", "elements": "str", "default": []},
    connect_retry={"type": "int", "default": 1},
    receiver_timeout={"type": "float", "default": 10.0},
)


def work(params, check_mode, warn):
    """Run one convergence; see ``replication/run.py``."""
    members = glue.members_with_witnesses(params)
    desired = DesiredState.of(
        members,
        params,
        primary=params["primary"],
        expendable=frozenset(params["expendable"] + params["rebuild"]),
        accepted_by=params["accept_data_loss"],
        rebuild=frozenset(params["rebuild"]),
    )
    options = ExecutionOptions.of(params, glue.clone_login(params))
    with advising(lambda: ask(members, glue.login(params), Context.of(params["cluster"], params))):
        report = converge(
            members,
            glue.login(params),
            desired,
            options,
            cluster=params["cluster"],
            connect_timeout=params["connect_timeout"],
            check_only=check_mode,
        )
    for warning in report.warnings:
        warn(warning)
    return glue.Outcome(
        report.changed,
        report.as_result(),
        before=describe_topology(report.before, desired),
        after=describe_topology(report.after, desired),
    )


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
