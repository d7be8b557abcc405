#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_restore_member
short_description: Run a database host's steps of a cluster restore
version_added: 0.2.0
description:
  - >-
    The playbook C(lossless.mysql_ha.restore_cluster) rebuilds a cluster from its backups with this module and
    M(lossless.mysql_ha.mysql_restore_cluster). Use the playbook, because the steps are safe only in its order.
options:
  state:
    description:
      - V(inspected) reports what the host holds, whether or not mysqld runs, and changes nothing.
      - V(scanned) describes what the log files hold beyond O(archive_end), and changes nothing.
      - V(read) returns O(ranges) of those files. B(They hold row data), so set C(no_log) on the task.
      - V(kept) copies the log files O(paths) to O(archive_directory).
      - V(fenced) stops all writes. V(applied) also applies a replica's relay log.
      - >-
        V(wiped) B(deletes the data) of the stopped server. Log files with transactions that are not in the repository
        are first copied to O(archive_directory).
      - V(cloned) clones O(donor), and checks that the server then has exactly the restored transactions.
      - V(registered) commits the first transactions of the new timeline, on its primary.
      - V(events_enabled) enables the restored events, if this server is writable.
    type: str
    choices: [inspected, scanned, read, kept, fenced, applied, wiped, cloned, registered, events_enabled]
    default: inspected
  name:
    description: The member's name.
    type: str
    required: true
  host:
    description: The address at which the other members reach it.
    type: str
    required: true
  port:
    description: Its MySQL port.
    type: int
    default: 3306
  datadir:
    description: The data directory.
    type: path
    default: /var/lib/mysql
  socket:
    description: The socket of mysqld.
    type: path
    default: /run/mysqld/mysqld.sock
  option_file:
    description: The first option file that mysqld reads.
    type: path
    default: /etc/mysql/my.cnf
  checkpoint:
    description: The C(checkpoint) result of M(lossless.mysql_ha.mysql_restore_cluster).
    type: dict
  archived:
    description: For V(wiped), the transactions in the repository.
    type: str
    default: ""
  archive_directory:
    description: For V(kept) and V(wiped), where log files are kept.
    type: path
    default: /var/lib/lossless-mysql-ha/archive
  archive_end:
    description: For V(scanned), that result of M(lossless.mysql_ha.mysql_restore_cluster).
    type: dict
  server_logs:
    description: For V(scanned), whether to read the binlog and the relay logs.
    type: bool
    default: true
  witness_of:
    description: For V(scanned), the cluster whose witness or sidecar is read, if the host has one.
    type: str
  witness_directory:
    description: For V(scanned), the directory of a witness that has lost its configuration.
    type: path
    default: /var/lib/lossless-mysql-ha-witness
  ranges:
    description: For V(read), the parts of files, each as path, start and end.
    type: list
    elements: list
    default: []
  paths:
    description: For V(kept), the files.
    type: list
    elements: path
    default: []
  donor:
    description: For V(cloned), the donor's C(name), C(host) and C(port).
    type: dict
  clone_user:
    description: The clone account.
    type: str
    default: lossless_clone
  clone_password:
    description: Its password.
    type: str
  replication_ca:
    description: The CA certificate with which the donor is verified.
    type: path
    default: /etc/lossless-mysql-ha/tls/ca.pem
  data_bandwidth:
    description: The limit of the clone in MiB/s.
    type: int
  new_members:
    description: For V(registered), the members, as the lookup C(lossless.mysql_ha.members) returns them.
    type: list
    elements: dict
    default: []
  acknowledgements:
    description: For V(registered), the number of semi-sync replicas that acknowledge each commit (k).
    type: int
    default: 1
  acknowledgement:
    description: For V(registered), where they hold a transaction when they acknowledge it.
    type: str
    choices: [disk, memory, witness]
    default: disk
  innodb_cluster:
    description: For V(registered), whether the members will form an InnoDB Cluster.
    type: bool
    default: false
attributes:
  check_mode:
    support: partial
    details: In check mode, every state except V(scanned) only inspects the host.
  diff_mode:
    support: none
  platform:
    platforms: posix
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.progress
notes:
  - Run it on the database host, as root. V(scanned), V(read) and V(kept) also run on a witness host.
seealso:
  - module: lossless.mysql_ha.mysql_restore_cluster
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Read what this host holds
  lossless.mysql_ha.mysql_restore_member:
    name: "{{ inventory_hostname }}"
    host: "{{ ansible_host }}"
  become: true
  register: inspected
"""

RETURN = r"""
host:
  description: What the host holds, with C(has_files), C(running), C(server_uuid) and C(gtids).
  returned: with O(state=inspected), O(state=fenced), O(state=applied) and O(state=cloned)
  type: dict
logs:
  description: For each log, the GTIDs, terms and positions of its transactions, and its unreadable parts.
  returned: with O(state=scanned)
  type: list
  elements: dict
data:
  description: The bytes, in Base64.
  returned: with O(state=read)
  type: str
kept:
  description: The copies of log files that may hold transactions that are not in the repository.
  returned: with O(state=kept) and O(state=wiped)
  type: list
  elements: str
events:
  description: The events that were enabled.
  returned: with O(state=events_enabled)
  type: list
  elements: str
code:
  description: On failure, a stable identifier of the first reason.
  returned: failure
  type: str
evidence:
  description: On failure, the supporting data. On a refusal, C(reasons) lists all reasons.
  returned: failure
  type: dict
next_step:
  description: On failure, the recommended action.
  returned: failure
  type: str
"""

import dataclasses

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.copy import Throttle
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import long_step, new_server, old_server
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.local_host import LocalHost, inspect
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.model import Checkpoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.salvage import host_logs
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.salvage.model import ArchiveEnd, decode, encode
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.config import PATH as WITNESS_CONFIG

SPEC = {
    "state": {
        "type": "str",
        "choices": [
            "inspected",
            "scanned",
            "read",
            "kept",
            "fenced",
            "applied",
            "wiped",
            "cloned",
            "registered",
            "events_enabled",
        ],
        "default": "inspected",
    },
    "name": {"type": "str", "required": True},
    "host": {"type": "str", "required": True},
    "port": {"type": "int", "default": 3306},
    "datadir": {"type": "path", "default": "/var/lib/mysql"},
    "socket": {"type": "path", "default": "/run/mysqld/mysqld.sock"},
    "option_file": {"type": "path", "default": "/etc/mysql/my.cnf"},
    "checkpoint": {"type": "dict"},
    "archived": {"type": "str", "default": ""},
    "archive_directory": {"type": "path", "default": "/var/lib/lossless-mysql-ha/archive"},
    "archive_end": {"type": "dict"},
    "server_logs": {"type": "bool", "default": True},
    "witness_of": {"type": "str"},
    "witness_directory": {"type": "path", "default": "/var/lib/lossless-mysql-ha-witness"},
    "ranges": {"type": "list", "elements": "list", "default": []},
    "paths": {"type": "list", "elements": "path", "default": []},
    "donor": {"type": "dict"},
    "clone_user": glue.CLONE_SPEC["clone_user"],
    "clone_password": glue.CLONE_SPEC["clone_password"],
    "replication_ca": glue.REPLICATION_SPEC["replication_ca"],
    "data_bandwidth": {"type": "int"},
    "new_members": {"type": "list", "elements": "dict", "default": []},
    "acknowledgements": {"type": "int", "default": 1},
    "acknowledgement": {"type": "str", "choices": ["disk", "memory", "witness"], "default": "disk"},
    "innodb_cluster": {"type": "bool", "default": False},
    **glue.PROGRESS_SPEC,
}
READERS = {"inspected": inspect, "fenced": old_server.fence, "applied": old_server.apply_relay_log}


def scan(local, params):
    end = decode(ArchiveEnd, params["archive_end"])
    logs = host_logs.of_server(local, end) if params["server_logs"] else []
    if params["witness_of"]:
        logs += host_logs.of_witness(local.name, params["witness_of"], WITNESS_CONFIG, params["witness_directory"], end)
    return glue.Outcome(False, {"logs": encode(logs)})


def read_ranges(_local, params, _warn):
    return glue.Outcome(False, {"data": host_logs.read(params["ranges"])})


def keep(local, params, warn):
    kept = old_server.keep(
        local.name, params["paths"], Checkpoint.of(params["checkpoint"]), params["archive_directory"]
    )
    if kept:
        warn(f"{local.name} has logs that cannot be restored; see {', '.join(kept)}")
    return glue.Outcome(bool(kept), {"kept": kept})


def wipe(local, params, warn):
    checkpoint = Checkpoint.of(params["checkpoint"])
    kept = old_server.wipe(local, checkpoint, GtidSet.parse(params["archived"]), params["archive_directory"])
    if kept:
        warn(f"{local.name} may have had transactions that are not archived; see {', '.join(kept)}")
    return glue.Outcome(True, {"kept": kept})


def clone(local, params, _warn):
    checkpoint = Checkpoint.of(params["checkpoint"])
    # Before ansible-core 2.19, a templated number in a mapping arrives as text.
    given = {**params["donor"], "port": int(params["donor"]["port"])}
    donor = new_server.Donor(login=glue.clone_login(params), **given)
    values = long_step.follow(
        local.state_directory,
        lambda on_progress: new_server.clone(local, checkpoint, donor, Throttle(params["data_bandwidth"]), on_progress),
        pause_after=params["pause_after"],
        under_way=params["under_way"],
    )
    return glue.Outcome(values.pop("cloned", True), values)


def register(local, params, _warn):
    members = [Member(**each) for each in params["new_members"]]
    layout = new_server.Layout(members, params["acknowledgements"], params["acknowledgement"], params["innodb_cluster"])
    return glue.Outcome(new_server.register(local, Checkpoint.of(params["checkpoint"]), layout), {})


def enable_events(local, params, warn):
    disabled = Checkpoint.of(params["checkpoint"]).disabled_events if params["checkpoint"] else ()
    enabled, failures = new_server.enable_events(local, disabled)
    for failure in failures:
        warn(failure)
    return glue.Outcome(bool(enabled), {"events": enabled})


STEPS = {
    "read": read_ranges,
    "kept": keep,
    "wiped": wipe,
    "cloned": clone,
    "registered": register,
    "events_enabled": enable_events,
}


def work(params, check_mode, warn):
    """Run one step; see ``recovery/old_server.py`` and ``recovery/new_server.py``."""
    local = LocalHost(*(params[name] for name in ("name", "host", "port", "datadir", "socket", "option_file")))
    state = params["state"]
    if state == "scanned":
        return scan(local, params)
    if state in STEPS and not check_mode:
        return STEPS[state](local, params, warn)
    read = inspect if check_mode else READERS[state]
    return glue.Outcome(state != "inspected", {"host": dataclasses.asdict(read(local))})


def main():
    needs = {
        "scanned": ["archive_end"],
        "kept": ["checkpoint"],
        "wiped": ["checkpoint"],
        "cloned": ["checkpoint", "donor"],
        "registered": ["checkpoint"],
    }
    glue.run(SPEC, work, required_if=[["state", state, options] for state, options in needs.items()])


if __name__ == "__main__":
    main()
