#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_restore_cluster
short_description: Run the backup host's steps of a cluster restore
version_added: 0.2.0
description:
  - >-
    The playbook C(lossless.mysql_ha.restore_cluster) rebuilds a cluster from its backups with this module and
    M(lossless.mysql_ha.mysql_restore_member). Use the playbook, because the steps are safe only in its order.
  - The progress is kept in a checkpoint next to O(into), so each step can be interrupted and repeated.
options:
  state:
    description:
      - V(surveyed) reports where the archive ends, and whose logs may continue it. It changes nothing.
      - V(planned) chooses the backup, decides which hosts are wiped, and starts or resumes the restore.
      - V(archived) archives the remaining binlog of the fenced servers. The binlog archiver must be stopped.
      - >-
        V(selected) chooses what to take from the surviving O(logs), V(received) stores one chunk of that, and
        V(recovered) appends it all to the archived binlog.
      - V(restored) restores the backup, gives it the inventory's accounts, and starts it as clone donor.
      - V(seeded) records that the members have the data. From then on, the same restore wipes nothing.
      - V(branched) starts the new timeline in the repository. The binlog archiver must be stopped.
      - V(registered) records that the first primary has begun that timeline.
      - V(finished) removes the clone donor, and reports the RPO and RTO.
    type: str
    choices:
      [surveyed, planned, archived, selected, received, recovered, restored, seeded, branched, registered, finished]
    default: planned
  into:
    description: The directory of the clone donor.
    type: path
    required: true
  directory:
    description: The backup repository.
    type: path
    required: true
  cluster:
    description: The name of the cluster to build.
    type: str
    required: true
  source_cluster:
    description: The cluster that the backups belong to, if the result is to be a copy under another name.
    type: str
  until:
    description: Restore to this time, as in M(lossless.mysql_ha.mysql_restore).
    type: str
  through:
    description: Restore up to and including this GTID.
    type: str
  before:
    description: Restore up to, but not including, this GTID.
    type: str
  without:
    description: GTIDs to skip.
    type: list
    elements: str
    default: []
  backup:
    description: The full backup to restore. By default one is chosen.
    type: str
  timeline:
    description: The timeline to restore; V(0) for the one that has the target.
    type: int
    default: 0
  replay:
    description: How the archived binlog is replayed.
    type: str
    choices: [relay_logs, mysqlbinlog]
    default: relay_logs
  key_file:
    description: The encryption key file, if the repository is encrypted.
    type: path
  confirm:
    description: The name of the cluster, to allow overwriting its data.
    type: str
    default: ""
  again:
    description: The ID of an earlier restore to the same target that is to be done again instead of resumed.
    type: str
    default: ""
  lost:
    description: The names of old members that are permanently lost.
    type: list
    elements: str
    default: []
  elapsed:
    description: For V(planned), the seconds since the restore was started. They count towards the RTO.
    type: float
    default: 0.0
  left_out:
    description: The lost members that are still in the inventory, as in O(new_members).
    type: list
    elements: dict
    default: []
  hosts:
    description: The C(host) result of M(lossless.mysql_ha.mysql_restore_member) for each database host.
    type: list
    elements: dict
    default: []
  checkpoint:
    description: The C(checkpoint) result of the previous step.
    type: dict
  archive_end:
    description: The RV(archive_end) with which the O(logs) were scanned.
    type: dict
  logs:
    description: The C(logs) results of M(lossless.mysql_ha.mysql_restore_member), of all hosts.
    type: list
    elements: dict
    default: []
  data:
    description: For V(received), the C(data) result of M(lossless.mysql_ha.mysql_restore_member).
    type: str
  offset:
    description: For V(received), the C(offset) of that chunk.
    type: int
    default: 0
  new_members:
    description: For V(seeded), the members of the new cluster, as the lookup C(lossless.mysql_ha.members) returns them.
    type: list
    elements: dict
    default: []
  primary:
    description: For V(seeded), the preferred first primary.
    type: str
    default: ""
  accounts:
    description: For V(restored), the collection's accounts, each with C(user), C(host) and C(duty).
    type: list
    elements: dict
    default: []
  password_hashes:
    description: Internal. The action plugin computes it from O(passwords).
    type: dict
    default: {}
    version_added: 0.3.0
  passwords:
    description: Their passwords, by duty. The host receives only hashes, and for V(archived) the archiver's password.
    type: dict
    default: {}
  replication_user_prefix:
    description: The prefix of the replication accounts.
    type: str
    default: lossless_repl_
  port:
    description: The port of the clone donor.
    type: int
    default: 3306
  tls_directory:
    description: The directory with the backup host's C(cert.pem), C(key.pem) and C(ca.pem).
    type: path
    default: /etc/lossless-mysql-ha/tls
  compress:
    description: Whether archived binlog files are compressed.
    type: bool
    default: true
  wait:
    description: For V(restored), whether to wait. Otherwise the restore continues in the background.
    type: bool
    default: true
attributes:
  check_mode:
    support: partial
    details: Only V(surveyed) and V(planned) run in check mode. No confirmation is needed then.
  diff_mode:
    support: none
  platform:
    platforms: posix
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.progress
notes:
  - Run it on the backup host, as the owner of the repository.
seealso:
  - module: lossless.mysql_ha.mysql_restore_member
  - module: lossless.mysql_ha.mysql_restore
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Show what a restore of the newest state onto these hosts would do
  lossless.mysql_ha.mysql_restore_cluster:
    cluster: ledger
    directory: /var/lib/lossless-mysql-ha-backup
    into: /var/lib/lossless-mysql-ha-restored/cluster-ledger
    hosts: "{{ groups.mysql | map('extract', hostvars, ['inspected', 'host']) }}"
  check_mode: true
  delegate_to: backup1
  become: true
  become_user: lossless-mysql-backup
"""

RETURN = r"""
checkpoint:
  description: The progress of the restore, with its C(run_id) and C(phase).
  returned: unless O(state) is V(surveyed), V(selected), V(received) or V(branched), or O(wait=false)
  type: dict
plan:
  description: The backup, the target, what is recovered, discarded and overwritten, and the estimated time.
  returned: with O(state=planned)
  type: list
  elements: str
overwritten:
  description: The hosts whose data is replaced.
  returned: with O(state=planned)
  type: list
  elements: str
wiped:
  description: The hosts that are wiped, with or without data.
  returned: with O(state=planned)
  type: list
  elements: str
binlog_source:
  description: The server from which the remaining binlog is archived; empty if none runs.
  returned: with O(state=planned), until the members are seeded
  type: str
clone_rounds:
  description: For each round of cloning, the donor of each recipient; empty for the backup host.
  returned: with O(state=planned), until the members are seeded
  type: list
  elements: dict
archived:
  description: Every transaction in the repository.
  returned: with O(state=archived) and O(state=recovered)
  type: str
archive_end:
  description: The transactions of the current timeline, its last one, and its term.
  returned: with O(state=archived); with O(state=surveyed) until the members are seeded, unless it makes a copy
  type: dict
stopped_servers:
  description: The hosts whose binlog and relay logs the plan needs.
  returned: with O(state=surveyed)
  type: list
  elements: str
needs_witnesses:
  description: Whether the plan needs the logs of the witnesses.
  returned: with O(state=surveyed)
  type: bool
chunks:
  description: The bytes to transfer, in order, each with C(host), C(ranges) and C(offset).
  returned: with O(state=selected)
  type: list
  elements: dict
unusable_files:
  description: For each host, the log files with something that cannot be restored.
  returned: with O(state=selected)
  type: dict
timeline:
  description: The number of the new timeline.
  returned: with O(state=branched)
  type: int
restore:
  description: >-
    The result: C(backup), C(timeline), C(parent), C(gtid_executed), C(restored_to), C(discarded), C(rpo_seconds) and
    C(rto_seconds). C(complete) says that the old primary was fenced and fully archived; otherwise the RPO is an upper
    bound. C(parent) is 0 for a copy, whose timelines are unrelated to the original's. C(recovered) are the restored
    transactions that came from surviving logs, and C(unusable) describes what survived but could not be used.
  returned: with O(state=finished)
  type: dict
summary:
  description: The result in sentences.
  returned: with O(state=finished)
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

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import file_codec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import donor, long_step, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.model import Checkpoint, HostState, Order
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.salvage import run as salvage
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.salvage.model import ArchiveEnd, Log, decode
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.salvage.plan import Salvage, decide
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import run as restore
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.donor import Listener
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import RestoreSpec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.request import parse_target
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import expand_gtids
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.accounts import STREAM, Account
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

PLANNING_STATES = ["surveyed", "planned"]
LATER_STATES = [
    "archived",
    "selected",
    "received",
    "recovered",
    "restored",
    "seeded",
    "branched",
    "registered",
    "finished",
]
SPEC = {
    "state": {"type": "str", "choices": [*PLANNING_STATES, *LATER_STATES], "default": "planned"},
    "into": {"type": "path", "required": True},
    "directory": {"type": "path", "required": True},
    "cluster": {"type": "str", "required": True},
    "source_cluster": {"type": "str"},
    "until": {"type": "str"},
    "through": {"type": "str"},
    "before": {"type": "str"},
    "without": {"type": "list", "elements": "str", "default": []},
    "backup": {"type": "str"},
    "timeline": {"type": "int", "default": 0},
    "replay": {"type": "str", "choices": ["relay_logs", "mysqlbinlog"], "default": "relay_logs"},
    "key_file": {"type": "path", "no_log": False},
    "confirm": {"type": "str", "default": ""},
    "again": {"type": "str", "default": ""},
    "lost": {"type": "list", "elements": "str", "default": []},
    "elapsed": {"type": "float", "default": 0.0},
    "left_out": {"type": "list", "elements": "dict", "default": []},
    "hosts": {"type": "list", "elements": "dict", "default": []},
    "checkpoint": {"type": "dict"},
    "archive_end": {"type": "dict"},
    "logs": {"type": "list", "elements": "dict", "default": []},
    "data": {"type": "str", "no_log": True},
    "offset": {"type": "int", "default": 0},
    "new_members": {"type": "list", "elements": "dict", "default": []},
    "primary": {"type": "str", "default": ""},
    "accounts": {"type": "list", "elements": "dict", "default": []},
    "password_hashes": {"type": "dict", "default": {}, "no_log": True},
    "passwords": {"type": "dict", "default": {}, "no_log": True},
    "replication_user_prefix": {"type": "str", "default": "lossless_repl_"},
    "port": {"type": "int", "default": 3306},
    "tls_directory": {"type": "path", "default": "/etc/lossless-mysql-ha/tls"},
    "compress": {"type": "bool", "default": True},
    "wait": {"type": "bool", "default": True},
    **glue.PROGRESS_SPEC,
}


class Steps:
    """Converts the options for each function of ``recovery/run.py``. The methods are named after the states."""

    def __init__(self, params, check_mode):
        self.params, self.check_mode = params, check_mode
        key = file_codec.read_key(params["key_file"]) if params["key_file"] else None
        self.codec = file_codec.FileCodec(key, params["compress"])
        target = parse_target(params["until"], params["through"], params["before"])
        source = params["source_cluster"] or params["cluster"]
        self.request = restore.Request(
            params["directory"],
            params["into"],
            RestoreSpec(target, params["backup"] or "", params["replay"], params["timeline"]),
            cluster=source,
            without=expand_gtids(params["without"]),
            key=key,
            keeps_events_disabled=True,
            server_options=donor.SERVER_OPTIONS,
        )
        self.order = Order(
            params["cluster"],
            source,
            self.request.asked,
            params["confirm"],
            params["again"],
            params["lost"],
            params["elapsed"],
        )
        self.hosts = [HostState.of(each) for each in params["hosts"]]
        self.end = params["archive_end"] and decode(ArchiveEnd, params["archive_end"])
        self.logs = [decode(Log, each) for each in params["logs"]]
        self.run_id = (params["checkpoint"] or {}).get("run_id")
        self.accounts = donor.Accounts(
            [Account(**each) for each in params["accounts"]],
            params["password_hashes"],
            params["replication_user_prefix"],
        )
        files = (f"{params['tls_directory']}/{name}" for name in ("cert.pem", "key.pem", "ca.pem"))
        self.listener = Listener(params["port"], *files)

    def surveyed(self):
        return run.survey(self.order, self.request, self.hosts)

    def planned(self):
        left_out = [Member(**each) for each in self.params["left_out"]]
        surviving = decide(self.end, self.logs) if self.end else Salvage()
        return run.start(self.order, self.request, self.hosts, left_out, surviving, check_only=self.check_mode)

    def archived(self):
        user = next((each.user for each in self.accounts.wanted if each.duty == STREAM), "")
        login = Login(user, self.params["passwords"].get(STREAM, ""), ca=self.listener.ca)
        return run.archive(self.request, self.run_id, self.hosts, login, self.codec)

    def selected(self):
        return salvage.select(self.params["into"], self.run_id, self.end, self.logs)

    def received(self):
        salvage.receive(self.params["into"], self.params["offset"], self.params["data"])
        return {}

    def recovered(self):
        return salvage.archive(self.request, self.run_id, self.end, self.logs, self.codec)

    def restored(self):
        def work(on_progress):
            return run.serve(
                self.order, self.request, self.run_id, self.hosts, self.accounts, self.listener, on_progress
            )

        directory = restore.progress_directory(self.params["into"])
        if not self.params["wait"]:
            return long_step.start(directory, work)
        return long_step.follow(
            directory, work, pause_after=self.params["pause_after"], under_way=self.params["under_way"]
        )

    def seeded(self):
        members = [Member(**each) for each in self.params["new_members"]]
        return run.seeded(self.params["into"], self.run_id, self.hosts, members, self.params["primary"])

    def branched(self):
        checkpoint = Checkpoint.of(self.params["checkpoint"])
        return {"timeline": run.begin_timeline(self.params["directory"], checkpoint, self.codec)}

    def registered(self):
        return run.registered(self.params["into"], self.run_id, self.params["checkpoint"]["timeline"])

    def finished(self):
        return run.finish(self.params["into"], self.run_id)


def work(params, check_mode, warn):
    """Run one step; see ``recovery/run.py``."""
    state = params["state"]
    values = {} if check_mode and state not in PLANNING_STATES else getattr(Steps(params, check_mode), state)()
    for warning in values.pop("warnings", ()):
        warn(warning)
    return glue.Outcome(values.pop("changed", True), values)


def main():
    needs = {"selected": ["archive_end"], "received": ["data"], "recovered": ["archive_end"]}
    glue.run(
        SPEC,
        work,
        mutually_exclusive=[["until", "through", "before"]],
        required_if=[["state", state, ["checkpoint", *needs.get(state, ())]] for state in LATER_STATES],
    )


if __name__ == "__main__":
    main()
