#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_layout_info
short_description: Report which losses of a host, zone or city a layout survives
version_added: 0.1.0
description:
  - For every possible primary and the loss of every host, zone and city, reports whether acknowledged transactions are
    safe, whether writes resume without an operator, and what a commit costs. Proposes changes where they do not.
  - It computes the answers from its options, for a healthy cluster. It needs neither a running server nor PyMySQL.
  - P(lossless.mysql_ha.layout#lookup) builds all options from the inventory. See C(docs/layouts.md).
options:
  cluster:
    description:
      - The name of the cluster, for the report.
    type: str
    default: mysql
  servers:
    description:
      - All servers of the cluster, existing or planned, in the format of P(lossless.mysql_ha.members#lookup).
    type: list
    elements: dict
    required: true
    suboptions:
      name:
        description: The name of the server in the report.
        type: str
        required: true
      host:
        description: Its address. Servers with the same address fail together.
        type: str
        required: true
      zone:
        description: Its failure domain within its city. Servers without one share a zone.
        type: str
        default: ""
      city:
        description: Its city (region). Servers without one share a city.
        type: str
        default: ""
      acknowledges:
        description: V(false) for a read replica, which does not count in the quorum and is never promoted.
        type: bool
        default: true
      replication_delay:
        description: The delay of a delayed read replica, in seconds.
        type: int
        default: 0
      never_promote:
        description: Whether it is excluded from elections.
        type: bool
        default: false
      standby:
        description: Whether it is in the standby city of the inventory. See C(docs/standby.md).
        type: bool
        default: false
        version_added: 0.3.0
      witness:
        description: Whether it is a witness, which counts in the quorum and has no database.
        type: bool
        default: false
      port:
        description: Accepted and ignored.
        type: int
        default: 33062
      replication_port:
        description: Accepted and ignored.
        type: int
        default: 3306
      priority:
        description: Its preference in an election, which decides the cost of a commit after a failover.
        type: int
        default: 100
  acknowledgements:
    description:
      - The number of semi-sync replicas that must acknowledge each commit (k).
    type: int
    default: 1
  survive:
    description:
      - The levels for which a warning is issued if a loss risks data or stops writes. All levels are reported.
    type: list
    elements: str
    choices: [host, zone, city]
    default: [host]
  managers:
    description:
      - The hosts whose manager may fail the cluster over. An empty list means that there is none.
      - If omitted, one manager is assumed to survive every loss.
    type: list
    elements: dict
    suboptions:
      name:
        description:
          - The name of the host.
        type: str
        required: true
      host:
        description:
          - Its address. A manager with the name or address of a member fails with that member.
        type: str
        default: ""
      zone:
        description:
          - Its zone. Without one, it may fail with any zone of its city.
        type: str
        default: ""
      city:
        description:
          - Its city. Without one, it may fail with any city.
        type: str
        default: ""
  lower_k:
    description:
      - The manager's setting of this name. V(to_remaining) lets a failover lower k.
    type: str
    choices: [never, to_remaining]
    default: never
  other_city:
    description:
      - The manager's setting of this name. With V(approve), it promotes no server outside the old primary's city.
    type: str
    choices: [automatic, approve]
    default: automatic
  preferred_zone:
    description:
      - The manager's setting of this name. The servers of this zone are elected first.
    type: str
    default: ""
  never:
    description:
      - The members that the manager's own configuration excludes from its elections.
    type: list
    elements: str
    default: []
  innodb_cluster:
    description:
      - Whether the members form an InnoDB Cluster, which needs a majority. The options for k and the manager are then
        ignored.
    type: bool
    default: false
  round_trips:
    description:
      - The round-trip times between places. Without them, the cost of a commit is given only as a distance.
    type: list
    elements: dict
    default: []
    suboptions:
      between:
        description:
          - Two places in either order, or one for the time within it. A place is a city, C(city/zone), or a zone whose
            name only one city has. The most specific entry applies.
        type: list
        elements: str
        required: true
      rtt:
        description:
          - The time, such as V(25 ms), V(0.025s) or V(300us). A number is in milliseconds.
        type: raw
        required: true
extends_documentation_fragment:
  - lossless.mysql_ha.attributes.info_module
  - lossless.mysql_ha.attributes
notes:
  - "Grants: none, it does not connect to MySQL."
seealso:
  - module: lossless.mysql_ha.mysql_topology_info
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Plan the inventory's layout
  lossless.mysql_ha.mysql_layout_info:
    servers: "{{ query('lossless.mysql_ha.members') }}"
    acknowledgements: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_wait_for_replica_count') }}"

- name: Require that three planned servers survive the loss of a city
  lossless.mysql_ha.mysql_layout_info:
    servers:
      - {name: first, host: first.example, city: Oslo}
      - {name: second, host: second.example, city: Bergen}
      - {name: third, host: third.example, city: Trondheim}
    managers:
      - {name: ha1, city: Oslo}
      - {name: ha2, city: Bergen}
    round_trips:
      - {between: [Oslo, Bergen], rtt: 7 ms}
      - {between: [Oslo, Trondheim], rtt: 8 ms}
      - {between: [Bergen, Trondheim], rtt: 12 ms}
  register: planned
  failed_when: not planned.levels.city.automatic
"""

RETURN = r"""
cluster:
  description: The name of the cluster.
  returned: success
  type: str
k:
  description: The k that was planned for; null for an InnoDB Cluster.
  returned: success
  type: int
levels:
  description:
    - For C(host), C(zone) and C(city), whether every loss leaves the data safe (C(data_safe)), whether writes also
      resume without an operator (C(automatic)), and otherwise the steps to get there (C(advice)).
  returned: success
  type: dict
  sample: {"zone": {"data_safe": true, "automatic": false, "advice": ["Add a manager outside zone a."]}}
commits:
  description:
    - For each possible primary, the one round trip that a commit waits for. C(rtt_ms) is null if O(round_trips) does
      not determine it.
  returned: success
  type: dict
  sample: {"db1": {"replica": "db2", "distance": "between zones", "rtt_ms": 2.0}}
losses:
  description: One entry for each place and each possible primary.
  returned: success
  type: list
  elements: dict
  contains:
    level:
      description: V(host), V(zone) or V(city).
      type: str
    place:
      description: The name of the lost place.
      type: str
    members:
      description: The members that are lost with it.
      type: list
      elements: str
    primary:
      description: The primary before the loss.
      type: str
    data_safe:
      description: Whether the remaining servers certainly have every acknowledged transaction.
      type: bool
    writes:
      description: V(continue), V(failover) (automatic), V(operator) (a lossless failover by hand) or V(blocked).
      type: str
    causes:
      description:
        - Why writes are blocked (V(too_few_replicas), V(no_quorum), V(no_majority)), or need an operator
          (V(no_candidate), V(k_too_high), V(no_manager), V(other_city)).
      type: list
      elements: str
    k:
      description: The k afterwards; null if writes are blocked, and for an InnoDB Cluster.
      type: int
    reserve:
      description: How many more replicas may then fail before commits block; null if writes are blocked.
      type: int
    commit:
      description: As in RV(commits), for the slowest server that may then be primary; null if writes are blocked.
      type: dict
shortfalls:
  description: The warnings, one for each level of O(survive) that is not survived automatically.
  returned: success
  type: list
  elements: str
notes:
  description: Assumptions and remarks.
  returned: success
  type: list
  elements: str
summary:
  description: The whole report as lines of text.
  returned: success
  type: list
  elements: str
code:
  description: On failure, a stable identifier, such as V(layout_invalid) or V(round_trip_invalid).
  returned: failure
  type: str
next_step:
  description: On failure, what to do.
  returned: failure
  type: str
"""

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.layout import build_layout
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.layout_report import plan_layout

SPEC = {
    "cluster": glue.MEMBERS_SPEC["cluster"],
    "servers": {
        **glue.MEMBERS_SPEC["members"],
        "options": {**glue.MEMBERS_SPEC["members"]["options"], "witness": {"type": "bool", "default": False}},
    },
    "acknowledgements": {"type": "int", "default": 1},
    "survive": {"type": "list", "elements": "str", "choices": ["host", "zone", "city"], "default": ["host"]},
    "managers": {
        "type": "list",
        "elements": "dict",
        "options": {
            "name": {"type": "str", "required": True},
            "host": {"type": "str", "default": ""},
            "zone": {"type": "str", "default": ""},
            "city": {"type": "str", "default": ""},
        },
    },
    "lower_k": {"type": "str", "choices": ["never", "to_remaining"], "default": "never"},
    "other_city": {"type": "str", "choices": ["automatic", "approve"], "default": "automatic"},
    "preferred_zone": {"type": "str", "default": ""},
    "never": {"type": "list", "elements": "str", "default": []},
    "innodb_cluster": {"type": "bool", "default": False},
    "round_trips": {
        "type": "list",
        "elements": "dict",
        "default": [],
        "options": {
            "between": {"type": "list", "elements": "str", "required": True},
            "rtt": {"type": "raw", "required": True},
        },
    },
}


def work(params, check_mode, warn):
    """See ``topology/layout.py``."""
    result = plan_layout(params["cluster"], build_layout(params), params["survive"])
    for shortfall in result["shortfalls"]:
        warn(shortfall)
    return glue.Outcome(False, result)


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
