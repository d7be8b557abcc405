#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_backup
short_description: Take a verified full backup of a cluster into a repository on the backup host
version_added: 0.2.0
description:
  - >-
    Backs up one server of the cluster into the repository in O(directory). The module runs on the backup host and
    pulls the data; the database hosts need no access to the backup host.
  - >-
    Prefers a replica to the primary, and never uses a replica with stopped replication or errant transactions.
    Runs all checks first and reports all reasons for a refusal at once.
  - >-
    Does not rely on the backup tool's own report. The manifest records the exact GTID set, the row count and checksum
    of each table, and the checksum of every file. It is written last. A directory without a manifest is not a backup,
    is not listed, and is removed by the next run.
  - >-
    Displays progress in the output of C(ansible-playbook) and of an AWX job. If a backup is already running, the
    module follows it instead of starting another one, even if the playbook that started it was killed.
options:
  directory:
    description:
      - The repository, which holds one cluster. It is created if it does not exist.
    type: path
    required: true
  method:
    description:
      - V(clone) is a physical backup with MySQL's clone plugin, taken by a temporary C(mysqld) on the backup host. It
        is fast to take and to restore.
      - V(mydumper) is a parallel logical backup with one file per table, or several for a large table, so that a single
        table can be restored.
      - V(mysqldump) is a single-threaded logical backup in one file.
      - V(xtrabackup) imports the copy in O(import_from), or else must run on the database host, with an account of the
        duty V(xtrabackup). It was implemented from its documentation; XtraBackup itself has never been run.
      - V(mysqlpump) is always refused, because its dump is not consistent.
    type: str
    choices: [clone, mydumper, mysqldump, xtrabackup, mysqlpump]
    default: clone
  import_from:
    description:
      - A directory on the backup host with a full backup after C(xtrabackup --prepare). It implies the method
        V(xtrabackup).
      - It is copied into the repository and checked like a clone, which needs C(mysqld) but not XtraBackup.
    type: path
  source:
    description:
      - The member to back up. By default it is chosen automatically.
    type: str
  program:
    description:
      - The path of C(mysqld), C(mydumper), C(mysqldump) or C(xtrabackup), whichever the method needs. By default it is
        searched for by name.
    type: path
  compress:
    description:
      - Compress every file (zstd).
    type: bool
    default: true
  key_file:
    description:
      - A private file on the backup host with 32 random bytes in base64; see M(lossless.mysql_ha.mysql_backup_key). If
        set, every file is encrypted (AES-256-GCM).
      - No backup can be read without this key. Keep a copy of it separate from the backups.
    type: path
  checksums:
    description:
      - Compute a checksum of each table's rows. Otherwise only row counts are recorded.
      - With V(clone) the backup host computes them, otherwise the source does.
    type: bool
    default: true
  threads:
    description:
      - The number of threads that read from the source.
    type: int
    default: 2
  workers:
    description:
      - The number of threads on the backup host that compute checksums, compress and encrypt.
      - V(0) uses one for each core, up to 24.
    type: int
    default: 0
  data_bandwidth:
    description:
      - Limit for copying data, in MiB/s; V(0) for no limit.
    type: int
    default: 0
  network_bandwidth:
    description:
      - With V(clone), limit for network traffic in MiB/s; V(0) for no limit.
    type: int
    default: 0
  statement_timeout:
    description:
      - Timeout in seconds for one statement, or for reading the state of one server.
    type: float
    default: 15.0
  catch_up_timeout:
    description:
      - Seconds for a replica to apply the primary's transactions. A replica that needs longer is ranked after the other
        replicas. If it is used, a warning says that the backup is slightly older than the primary.
    type: float
    default: 10.0
  start_timeout:
    description:
      - Seconds without progress while a table is read, or while the temporary C(mysqld) starts or shuts down.
    type: float
    default: 600.0
  copy_timeout:
    description:
      - Seconds for which the copy may make no progress.
    type: float
    default: 86400.0
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
  - lossless.mysql_ha.progress
notes:
  - "Grants: those of the duty V(backup) of M(lossless.mysql_ha.mysql_account)."
  - In check mode it runs the checks, reports all reasons for a refusal, and returns the plan with the source that it
    would use.
  - Run it as the user that owns the repository.
seealso:
  - module: lossless.mysql_ha.mysql_clone
  - module: lossless.mysql_ha.mysql_account
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Take a full backup
  lossless.mysql_ha.mysql_backup:
    directory: /var/lib/lossless-mysql-ha-backup
    key_file: /etc/lossless-mysql-ha/backup.key
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_user: lossless_backup
    login_password: "{{ mysql_ha_backup_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
  delegate_to: backup1
  become: true
  become_user: lossless-mysql-backup
  run_once: true

- name: Take a logical backup of a specific replica, so that single tables can be restored
  lossless.mysql_ha.mysql_backup:
    directory: /var/lib/lossless-mysql-ha-backup
    method: mydumper
    source: db3
    threads: 4
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_user: lossless_backup
    login_password: "{{ mysql_ha_backup_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
  delegate_to: backup1
  become: true
  become_user: lossless-mysql-backup
  run_once: true
"""

RETURN = r"""
backup:
  description: A summary of the backup's manifest; empty in check mode.
  returned: success
  type: dict
  sample:
    name: 20261223T011500Z-clone
    directory: /var/lib/lossless-mysql-ha-backup/full/20261223T011500Z-clone
    method: clone
    tool: mysqld 8.4.2
    source: db3
    server_version: 8.4.2
    gtid_executed: 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-4711
    started_at: 1798074900.25
    finished_at: 1798075012.5
    bytes: 1288490188
    data_bytes: 5153960755
    files: 214
    tables: 61
    rows: 48211904
    compressed: true
    encrypted: true
plan:
  description: What was done, or would be done in check mode.
  returned: success
  type: list
  elements: str
  sample: ["back up db3 by clone, 4.8 GiB"]
passed_over:
  description: The candidate sources that were rejected, with the reasons.
  returned: success
  type: dict
  sample: {db2: "db2: its applier is stopped"}
finished:
  description: Always true with the action plugin, which waits for the end of the backup.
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
  sample: disk_space_short
evidence:
  description: On failure, the supporting facts. On a refusal, C(reasons) lists all reasons.
  returned: failure
  type: dict
next_step:
  description: On failure, what to do next.
  returned: failure
  type: str
"""

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import file_codec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.backup_job import Timeouts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.plan import BackupOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.copy import Throttle

SPEC = dict(
    glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    directory={"type": "path", "required": True},
    method={
        "type": "str",
        "choices": ["clone", "mydumper", "mysqldump", "xtrabackup", "mysqlpump"],
        "default": "clone",
    },
    import_from={"type": "path"},
    source={"type": "str"},
    program={"type": "path"},
    compress={"type": "bool", "default": True},
    key_file={"type": "path", "no_log": False},
    checksums={"type": "bool", "default": True},
    threads={"type": "int", "default": 2},
    workers={"type": "int", "default": 0},
    data_bandwidth={"type": "int", "default": 0},
    network_bandwidth={"type": "int", "default": 0},
    statement_timeout={"type": "float", "default": 15.0},
    catch_up_timeout={"type": "float", "default": 10.0},
    start_timeout={"type": "float", "default": 600.0},
    copy_timeout={"type": "float", "default": 86400.0},
    **glue.PROGRESS_SPEC,
)


def work(params, check_mode, warn):
    """Take one full backup; see ``backup/full/run.py``."""
    import_from = params["import_from"] or ""
    method = "xtrabackup" if import_from else params["method"]
    report = run.report(
        glue.members(params),
        glue.login(params),
        run.Request(
            params["directory"],
            params["cluster"],
            BackupOptions(method, params["source"] or "", params["compress"], import_from=import_from),
            key=file_codec.read_key(params["key_file"]) if params["key_file"] else None,
            checksums=params["checksums"],
            threads=params["threads"],
            workers=params["workers"],
            program=params["program"] or "",
            throttle=Throttle(params["data_bandwidth"], params["network_bandwidth"], params["threads"]),
            timeouts=Timeouts(params["statement_timeout"], params["start_timeout"], params["copy_timeout"]),
            catch_up_timeout=params["catch_up_timeout"],
        ),
        check_only=check_mode,
        pause_after=params["pause_after"],
        under_way=params["under_way"],
    )
    for warning in report.warnings:
        warn(warning)
    return glue.Outcome(True, report.values)


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
