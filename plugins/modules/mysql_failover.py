#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_failover
short_description: Fail over or switch over to a new primary, with proof that no acknowledged transaction was lost
version_added: 0.1.0
description:
  - >-
    V(planned) is a switchover. In one run it blocks writes on the healthy primary within a time limit, waits until the
    target has executed everything, promotes the target, and makes the old primary its replica. If it exceeds the time
    limit, it rolls back and the old primary accepts writes again.
  - >-
    V(emergency) is a failover from a primary that is down or isolated by a network partition. It stops the receivers
    of enough registered semi-sync replicas that the old primary cannot acknowledge more commits and no acknowledged
    transaction can be missing. It then elects a replica, lets it fetch and apply everything that any of them
    received, proves zero loss (RPO 0), and promotes it.
  - >-
    V(continue_alone) resumes writes in one of two cities, and lowers k to the number of its replicas. If the primary is
    elsewhere, it is an emergency failover into that city. The operator must first make sure that no other city takes
    writes.
  - V(move_city) is a switchover to the standby city, after which the cities have exchanged roles.
  - >-
    V(promote_standby) and V(last_server) promote the standby city or the server O(primary) when too few semi-sync
    replicas are left for a failover. They may lose acknowledged transactions. See C(docs/standby.md).
  - If the proof is incomplete, nothing is promoted and all reasons are listed. An operator can override this with
    O(accept_data_loss).
  - Runs once, on a control host, and connects to the members over the MySQL protocol. It needs no SSH access to them.
  - >-
    Every step is written to the failover journal before it is executed. The next run resumes a run that was killed. Of
    two concurrent runs, only one acts.
options:
  primary:
    description:
      - The name of the new primary, one of O(members). V(auto) elects one.
    type: str
    default: auto
  mode:
    description:
      - V(planned) for a healthy primary, V(emergency) for one that is down or isolated. Each mode refuses to run in the
        other's situation, except for O(replace_primary).
    type: str
    required: true
    choices: [planned, emergency, continue_alone, move_city, promote_standby, last_server]
  replace_primary:
    description:
      - The name of the current primary. V(emergency) then replaces it although it is alive, for example because its
        disk hangs, with the same proof. Its clients are disconnected. V(planned) first ends its old idle transactions.
      - If another server is the primary by now, nothing is changed.
    type: str
    default: ''
    version_added: 0.3.0
  city:
    description:
      - For V(continue_alone), V(move_city) and V(promote_standby), the city that takes the writes.
    type: str
    default: ''
  decided_by:
    description:
      - For V(continue_alone), V(promote_standby) and V(last_server), the operator's name, which is recorded.
    type: str
    default: ''
  acknowledgements:
    description:
      - For V(promote_standby) and V(last_server), k of the new term. It is lower if fewer replicas have survived.
    type: int
    default: 1
    version_added: 0.3.0
  prepare_only:
    description:
      - For V(promote_standby) and V(last_server), stop once the new primary has what the reachable members have, so
        that M(lossless.mysql_ha.mysql_archived_transactions) can add more. The receivers stay stopped.
    type: bool
    default: false
    version_added: 0.3.0
  accept_data_loss:
    description:
      - The name of the operator who accepts a promotion without a zero-loss proof. The name is recorded, and the
        result, the failover journal and the membership record show V(unproven).
    type: str
    default: ''
  lower_k:
    description:
      - What to do if fewer semi-sync replicas remain than the new primary must wait for. V(never) refuses.
        V(to_remaining) lowers k to the number of remaining replicas, and reports it.
    type: str
    choices: [never, to_remaining]
    default: never
  block_budget:
    description:
      - Time limit in seconds for which a switchover may block writes before it rolls back.
    type: float
    default: 2.0
  switchover_timeout:
    description:
      - Time limit in seconds for the target of a switchover to catch up. Meanwhile writes continue, slowed by flow
        control if necessary.
    type: float
    default: 120.0
  long_writers:
    description:
      - What a switchover does about write transactions and DDL statements that are older than O(block_budget).
      - V(refuse) names them. V(wait) waits for at most O(switchover_timeout). V(end) kills their sessions, and waits as
        long for the rollback.
    type: str
    choices: [refuse, wait, end]
    default: refuse
    version_added: 0.3.0
  warm_up_timeout:
    description:
      - Time limit in seconds for the target of a switchover to load the indexes that the primary has cached. Writes
        continue meanwhile. V(0) skips that.
    type: float
    default: 30.0
    version_added: 0.3.0
  stall_timeout:
    description:
      - Seconds without progress after which the applier of the elected server counts as stalled. In mode
        V(emergency), there is no time limit while it makes progress.
      - Work on one long statement or one large transaction counts as progress. Waiting for a lock or for disk space
        does not.
      - In mode V(emergency), a client session that holds such a lock is killed after two seconds. The result names the
        session.
    type: float
    default: 10.0
  deadline:
    description:
      - Timeout in seconds for one step on one server.
    type: float
    default: 1.5
  lease_wait:
    description:
      - Seconds for which the old primary may keep its clients once its replicas have stopped receiving. An emergency
        failover allows no writes before then, unless it has fenced the old primary or that is known to be down.
    type: float
    default: 3.5
    version_added: 0.4.0
  lock_wait:
    description:
      - Seconds to wait for another run to end.
    type: float
    default: 0.0
  acknowledgement:
    description:
      - The durability of an acknowledgement that is assumed while there is no membership record.
    type: str
    choices: [disk, memory, witness]
    default: disk
  journal_directory:
    description:
      - The directory for this host's failover journals, with one subdirectory per cluster. It must survive a reboot.
      - On a host that runs the manager, the manager uses the same directory, so that each can resume the other's
        interrupted runs. The role C(manager) shares it with the group C(lossless-mysql-ha). Run the module as root or
        as a member of that group.
    type: path
    default: /var/lib/lossless-mysql-ha/journal
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
  - lossless.mysql_ha.replication
notes:
  - "Requires the privileges of the account C(lossless_admin); see M(lossless.mysql_ha.mysql_account)."
  - In check mode (dry run) the module reads the servers, plans as far as it can without stopping any receiver, and
    returns the plan.
seealso:
  - module: lossless.mysql_ha.mysql_topology_info
  - module: lossless.mysql_ha.mysql_replication
  - module: lossless.mysql_ha.mysql_vip
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Switch over to db2
  lossless.mysql_ha.mysql_failover:
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    replication_password: "{{ mysql_ha_replication_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    mode: planned
    primary: db2
  run_once: true

- name: Fail over from a primary that is down
  lossless.mysql_ha.mysql_failover:
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_admin_password }}"
    replication_password: "{{ mysql_ha_replication_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
    mode: emergency
  run_once: true
  register: failover
"""

RETURN = r"""
old_primary:
  description: The primary before the run.
  returned: when a change was made, or would be made in check mode
  type: str
  sample: db1
new_primary:
  description: The primary after the run.
  returned: success
  type: str
  sample: db2
zero_loss:
  description: V(proven), or V(unproven) if an operator accepted data loss.
  returned: success
  type: str
  sample: proven
proof:
  description: The zero-loss proof. It contains n, k, the servers whose receivers were stopped (C(frozen)) and how many
    were required, the old primary's last reported semi-sync state (C(testimony)), the facts with the server, value and
    time of each, and any missing claims.
  returned: success
  type: dict
term:
  description: The new term (the promotion counter).
  returned: success
  type: int
n:
  description: The number of semi-sync replicas in the new term.
  returned: success
  type: int
k:
  description: The number of acknowledgements that the new primary waits for.
  returned: success
  type: int
plan:
  description: The steps that were executed, or would be in check mode.
  returned: always
  type: list
  elements: str
phases:
  description: The start and duration of each phase, in milliseconds. Starts are relative to the start of the run.
  returned: always
  type: list
  elements: dict
  sample: [{name: freeze, start_ms: 31.0, duration_ms: 12.4}]
promoted_at:
  description: When the membership record was acknowledged, in seconds since the epoch.
  returned: success
  type: float
errant:
  description: Errant GTID sets, by server name.
  returned: success
  type: dict
last_transaction:
  description:
    - For a forced promotion, also in check mode, the last transaction that survives (C(gtid), C(committed_at)) and the
      set of all that do (C(gtids)). Empty otherwise, and if the server was the primary already.
  returned: success
  type: dict
  version_added: 0.3.0
read_replicas:
  description:
    - The outcome for each read replica that is in service, by name. No outcome fails the run.
    - V(follows) (it replicates from the new primary), V(ahead) (it has errant transactions and was stopped), V(stopped)
      (its applier was not running, so it was left unchanged), V(unreachable) or V(failed).
  returned: success
  type: dict
  sample: {db4: follows, db5: ahead}
notes:
  description: Further messages for the operator.
  returned: success
  type: list
  elements: str
ended_elsewhere:
  description:
    - The ID of the run that promoted a server after an interrupted run on this host began, so that an emergency
      failover with O(primary=auto) had nothing left to do. Otherwise empty.
  returned: success
  type: str
run_id:
  description: The ID of this run, as in the failover journal and the membership record.
  returned: success
  type: str
journal:
  description: The path of this run's failover journal, on the host that ran it.
  returned: success
  type: str
code:
  description: On failure, a stable identifier of the first reason.
  returned: failure
  type: str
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
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import alone, force, move_city
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import fail_over
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.target import Target

REQUEST_OPTIONS = (
    "mode",
    "primary",
    "accept_data_loss",
    "lower_k",
    "block_budget",
    "switchover_timeout",
    "long_writers",
    "warm_up_timeout",
    "stall_timeout",
    "deadline",
    "lock_wait",
    "lease_wait",
    "decided_by",
    "replace_primary",
)

SPEC = dict(
    glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    **glue.REPLICATION_SPEC,
    primary={"type": "str", "default": "auto"},
    mode={
        "type": "str",
        "required": True,
        "choices": ["planned", "emergency", "continue_alone", "move_city", "promote_standby", "last_server"],
    },
    replace_primary={"type": "str", "default": ""},
    city={"type": "str", "default": ""},
    decided_by={"type": "str", "default": ""},
    acknowledgements={"type": "int", "default": 1},
    prepare_only={"type": "bool", "default": False},
    accept_data_loss={"type": "str", "default": ""},
    lower_k={"type": "str", "choices": ["never", "to_remaining"], "default": "never"},
    switchover_timeout={"type": "float", "default": 120.0},
    long_writers={"type": "str", "choices": ["refuse", "wait", "end"], "default": "refuse"},
    warm_up_timeout={"type": "float", "default": 30.0},
    block_budget={"type": "float", "default": 2.0},
    stall_timeout={"type": "float", "default": 10.0},
    deadline={"type": "float", "default": 1.5},
    lease_wait={"type": "float", "default": 3.5},
    lock_wait={"type": "float", "default": 0.0},
    acknowledgement={"type": "str", "choices": ["disk", "memory", "witness"], "default": "disk"},
    journal_directory={"type": "path", "default": "/var/lib/lossless-mysql-ha/journal"},
)


def work(params, check_mode, warn):
    """Run one failover or switchover; see ``failover/run.py``."""
    members, login = glue.members(params), glue.login(params)
    replication = ReplicationLogin(
        params["replication_user_prefix"],
        params["replication_password"] or "",
        params["replication_ca"],
        heartbeat_period=params["heartbeat_period"],
    )
    request = Request(**{option: params[option] for option in REQUEST_OPTIONS})
    target = Target(params["cluster"], members, login, replication, params["journal_directory"])
    if request.mode == move_city.MODE:
        report = move_city.move_to(params["city"], request, target, check_only=check_mode)
    elif request.mode in (force.STANDBY, force.LAST_SERVER):
        k, prepare_only = params["acknowledgements"], params["prepare_only"]
        report = force.promote(params["city"], request, target, k=k, prepare_only=prepare_only, check_only=check_mode)
    elif request.mode == alone.MODE:
        report = alone.continue_in(params["city"], request, target, check_only=check_mode)
    else:
        with advising(lambda: ask(members, login, Context.of(params["cluster"], params))):
            report = fail_over(
                members,
                login,
                replication,
                request,
                cluster=params["cluster"],
                journal_directory=params["journal_directory"],
                acknowledgement=params["acknowledgement"],
                check_only=check_mode,
            )
    return glue.Outcome(
        report.changed,
        report.as_result(),
        before=glue.topology_text(report.topology_before),
        after=glue.topology_text(report.topology_after or report.topology_before),
    )


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
