#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_topology_info
short_description: Report the topology, health and durability of a MySQL cluster
version_added: 0.1.0
description:
  - Queries all members in parallel under one deadline, and diagnoses the cluster.
  - >-
    Returns the primary, the current term, receiver and applier status, received and executed GTID sets,
    heartbeat-based replication lag, semi-sync source and replica status, errant transactions, drift from the required
    settings, and a verdict for the cluster and for each server. It also returns the durability statement: for each
    failure domain, what can fail together with the primary while a lossless failover can still be proven.
  - The module is read-only. An unreachable member is reported in the result and is not an error.
options:
  acknowledgement:
    description:
      - The intended acknowledgement mode, used while there is no membership record. V(disk) expects
        C(sync_relay_log=1).
    type: str
    choices: [disk, memory, witness]
    default: disk
  deadline:
    description:
      - Number of seconds after which a member that has not responded is considered unreachable.
    type: float
    default: 2.0
  advice:
    description:
      - Also return RV(advice), the next step, and add it to RV(summary). This needs the account C(lossless_admin).
      - The suboptions are the values that the advised playbooks would use.
    type: dict
    version_added: 0.4.0
    suboptions:
      acknowledgements:
        description: The k of the inventory. V(0) stands for that of the membership record.
        type: int
        default: 0
      survive:
        description: The losses that the cluster must survive.
        type: list
        elements: str
        choices: [host, zone, city]
        default: [host]
      lower_k:
        description: As in M(lossless.mysql_ha.mysql_failover).
        type: str
        choices: [never, to_remaining]
        default: never
      replication_user_prefix:
        description: The prefix of the replication accounts.
        type: str
        default: lossless_repl_
      journal_directory:
        description: The failover journals of this host. If they cannot be read, an interrupted run is not noticed.
        type: path
        default: /var/lib/lossless-mysql-ha/journal
      lost:
        description: The members that could not be started. No step then counts on them.
        type: list
        elements: str
        default: []
extends_documentation_fragment:
  - lossless.mysql_ha.attributes.info_module
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
notes:
  - "Requires C(PROCESS), C(REPLICATION CLIENT) and C(SERVICE_CONNECTION_ADMIN) on C(*.*), and C(SELECT) on
    C(performance_schema.*) and C(lossless_ha.*). The account C(lossless_monitor) has these privileges."
seealso:
  - module: lossless.mysql_ha.mysql_failover
  - module: lossless.mysql_ha.mysql_replication
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Read the cluster status
  lossless.mysql_ha.mysql_topology_info:
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_user: lossless_monitor
    login_password: "{{ mysql_ha_monitor_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
  register: topology
  run_once: true

- name: Print the summary
  ansible.builtin.debug:
    var: topology.summary

- name: Fail if losing a zone would lose data
  ansible.builtin.assert:
    that: (topology.durability.levels | selectattr('level', 'equalto', 'zone') | first).survived
"""

RETURN = r"""
verdict:
  description:
    - The cluster verdict, one of V(lossless), V(lossless_at_risk), V(lossless_uncertain), V(asynchronous), V(blocked),
      V(primary_dead), V(primary_dead_uncertain), V(primary_unreachable_from_here), V(no_writes),
      V(several_writable), V(no_primary), V(fresh) or V(no_answer).
    - For an InnoDB Cluster, V(group_) followed by its status in lower case, such as V(group_ok) or V(group_no_quorum).
  returned: always
  type: str
  sample: lossless
health:
  description:
    - Booleans for either topology. C(serving) - the verdict is V(lossless), V(lossless_at_risk), V(group_ok) or
      V(group_ok_no_tolerance). C(complete) - the same, and only differing settings put it at risk.
    - C(redundant) - the verdict is V(lossless) or V(group_ok). C(healthy) - the same, without any warning.
  returned: always
  type: dict
  version_added: 0.2.0
reasons:
  description: The reasons why the verdict is not V(lossless).
  returned: always
  type: list
  elements: str
primary:
  description: The name of the primary of record, even if it is down.
  returned: always
  type: str
  sample: db1
primary_uuid:
  description: The server UUID of the primary of record.
  returned: always
  type: str
term:
  description: The current membership record, with its members, C(k) and C(n).
  returned: always
  type: dict
standby:
  description:
    - The standby city, or null. It has C(city), C(members), C(rpo_s) (null if unknown), and C(moving) during a move.
  returned: for semi-sync
  type: dict
  version_added: 0.3.0
durability:
  description: The effect of losing the primary's host, zone or city, for the current n and k.
  returned: when there is a membership record
  type: dict
  sample:
    n: 2
    k: 1
    freeze_required: 2
    levels:
      - level: host
        lost_acknowledgers: []
        survived: true
servers:
  description:
    - Each member by name, with its verdict, reasons, GTID sets, receiver, applier, semi-sync, lag and drift.
    - C(lag_s) is null if the lag is unknown, for example when no keeper writes heartbeats.
    - An unreachable member has C(kind), C(error), C(errno) and C(next_step) instead.
  returned: always
  type: dict
innodb_cluster:
  description:
    - The equivalent of C(cluster.status) in MySQL Shell. RV(term) and RV(durability) are null in this case.
    - Tables that the group cannot write, and members that are missing from the metadata, are visible to
      C(lossless_admin) but not to C(lossless_monitor).
  returned: when the members are a replication group
  type: dict
errant:
  description: The errant GTID set of each server that has one, by server name.
  returned: always
  type: dict
routing_problems:
  description:
    - What the keepers report about VIPs, write ports, health checks and hooks, and members whose keeper is not running.
    - RV(verdict) covers data safety and does not include these problems. The account C(lossless_monitor) cannot read
      them.
  returned: always
  type: list
  elements: str
  sample: ["db1: vip_hook fails: exit code 1"]
withdrawn_proofs:
  description:
    - The failovers that were reported as proven, but lost acknowledged transactions which no operator has given up yet.
    - Each has C(member) (the old primary), C(server_uuid), C(old_term), C(run_id), C(gtids), C(archive), C(evidence),
      C(given_up), C(message) and C(next_step).
    - RV(verdict) describes the present replication and does not include them.
  returned: always
  type: list
  elements: dict
advice:
  description:
    - C(steps) has the next step and those that are known to follow, and is empty if there is nothing to do.
    - C(otherwise) is the step to take if the first is impossible. C(outage) is whether clients cannot commit, and
      C(text) the advice as text.
    - Each step has C(action), C(why), C(instruction), C(members), C(command), C(variables), C(cost) (what it may lose)
      and C(automatic) (the playbook C(repair) takes it).
  returned: with O(advice)
  type: dict
  version_added: 0.4.0
summary:
  description: A short text summary of the result.
  returned: always
  type: list
  elements: str
restart_loops:
  description: The error of each member whose mysqld was seen to fail at every start.
  type: list
  elements: str
  returned: success
host_warnings:
  description:
    - The keepers' warnings about certificates, disk space, tables, accounts, scheduled events and binlog readers. Those
      of an InnoDB Cluster are in RV(reasons). Also the hosts whose services are of another version.
  returned: always
  type: list
  elements: str
msg:
  description: The verdict and its reasons in one line. Ansible shows it when a wait for another verdict times out.
  returned: always
  type: str
observed_at:
  description: The time at which the members were queried, in seconds since the epoch.
  returned: always
  type: float
elapsed_ms:
  description: The time taken to query all members, in milliseconds.
  returned: always
  type: float
slowest_ms:
  description: The response time of the slowest member, in milliseconds.
  returned: always
  type: float
"""

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.group import advise as advise_group
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.incident import Context
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.plan import advise
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.read import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import cluster as group
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import (
    differing_settings,
    host_report,
    keeper_report,
    restart_loop,
    service_versions,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import (
    diagnose,
    group_replication_refusals,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.render import as_result, health
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.schema_damage import NEXT_STEP
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.schema_damage_queries import read_findings
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.withdrawal_queries import read_from_members

SPEC = dict(
    glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    acknowledgement={"type": "str", "choices": ["disk", "memory", "witness"], "default": "disk"},
    deadline={"type": "float", "default": 2.0},
    advice={
        "type": "dict",
        "options": {
            "acknowledgements": {"type": "int", "default": 0},
            "survive": {"type": "list", "elements": "str", "choices": ["host", "zone", "city"], "default": ["host"]},
            "lower_k": {"type": "str", "choices": ["never", "to_remaining"], "default": "never"},
            "replication_user_prefix": {"type": "str", "default": "lossless_repl_"},
            "journal_directory": {"type": "path", "default": "/var/lib/lossless-mysql-ha/journal"},
            "lost": {"type": "list", "elements": "str", "default": []},
        },
    },
)


def read_topology(params, check_mode, warn):
    """Observe and diagnose the cluster. Check mode makes no difference."""
    pool = Members(glue.members(params), glue.login(params), connect_within=params["connect_timeout"], witnesses=True)
    try:
        observation = pool.observe(within=params["deadline"])
        reports = pool.keeper_reports(observation, within=params["deadline"])
        withdrawals = read_from_members(pool, observation, within=params["deadline"])
        versions = service_versions.warnings(pool, observation.database_servers, within=params["deadline"])
        settings = differing_settings.warnings(pool, observation.database_servers, within=params["deadline"])
        damage = read_findings(pool, observation, within=params["deadline"])
        context = Context.of(params["cluster"], params["advice"]) if params["advice"] else None
        is_group = bool(group_replication_refusals(observation))
        advice = advise(read(pool, observation, context)) if context and not is_group else None
    finally:
        pool.close()
    diagnosis = diagnose(observation, acknowledgement=params["acknowledgement"])
    found = as_result(observation, diagnosis)
    outages, risks = keeper_report.findings(reports, diagnosis.primary)
    found["routing_problems"] = [*outages, *risks]
    found["summary"] += [f"Client routing: {problem}." for problem in found["routing_problems"]]
    found["restart_loops"] = [each.message for each in observation.silent.values() if restart_loop.MARK in each.message]
    found["host_warnings"] = host_report.warnings(observation)
    found["summary"] += [f"WARNING: {warning}" for warning in found["host_warnings"]]
    if is_group:
        cluster = group.Cluster(params["cluster"], pool.members, pool.login, params["connect_timeout"])
        snapshot = group.read_snapshot(cluster, within=params["deadline"])
        found.update(status.as_result(status.judge(snapshot)))
        advice = advise_group(snapshot, context.lost) if context else None
    found["host_warnings"] += [*versions, *settings]
    found["summary"] += [f"WARNING: {warning}" for warning in (*versions, *settings)]
    if damage:
        # The other reasons would only be its symptoms.
        found["summary"] = [line for line in found["summary"] if not line.startswith("  ! ")]
        found["summary"][1:1] = [*(f"SCHEMA DAMAGED: {each}." for each in damage), NEXT_STEP]
        found["reasons"][:0] = damage
        found["host_warnings"] += damage
    lost = [each for each in withdrawals if not each.given_up]
    found["withdrawn_proofs"] = [each.as_result() for each in lost]
    found["summary"][1:1] = [line for each in lost for line in (f"DATA LOSS: {each.message}.", each.next_step)]
    if advice:
        found["advice"] = advice.as_result()
        found["summary"] += [f"Next: {advice.text}"] if advice.steps else []
    return glue.Outcome(
        False, {**found, "health": health(found), "msg": "; ".join([found["verdict"], *found["reasons"]])}
    )


def main():
    glue.run(SPEC, read_topology)


if __name__ == "__main__":
    main()
