#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_binlog_archive
short_description: Archive selected binlog transactions by GTID
version_added: 0.1.0
description:
  - >-
    After a failover the old primary may have transactions that no other server has. Before that server is changed,
    this module extracts their raw events from its binlog. The archive contains a binlog file that C(mysqlbinlog) can
    read; a manifest with the requested GTIDs, where each was found, which tables it changed, and which were not found
    and why; and C(rows.jsonl), with one decoded JSON object for each row change or statement.
  - Runs on the database host and works on files, so mysqld may be running or stopped. The binlog is not changed.
  - An archive is created atomically, is verified by reading it back, and is never overwritten.
  - >-
    Only files that may contain the transactions, according to their PREVIOUS_GTIDS events, are searched. A file torn by
    a crash is read up to its last complete transaction. Tagged GTIDs (MySQL 8.3 and later) are supported. Compressed
    transactions are archived unchanged and inspected with C(libzstd.so.1), which every supported system has.
  - >-
    The archive is still created if rows cannot be decoded (a compressed transaction without a decompressor, a partial
    JSON update, column types from before MySQL 5.6) or if there is no disk space for the decoded rows. RV(rows) and the
    manifest then list the transaction and the reason, and the module issues a warning. The page on archives in the
    collection's documentation describes the format of C(rows.jsonl).
  - An encrypted binlog is read with the host's keyring file, or else through the running server. The archived events
    and rows are then encrypted too, and C(mysql-ha-decrypt FILE) prints them.
options:
  gtids:
    description:
      - The transactions to archive, as a GTID set. An empty set does nothing.
    type: str
    required: true
  log_bin_index:
    description:
      - >-
        The binlog index file, as shown by C(SELECT @@log_bin_index). The server is not queried, because it may be down.
        The default matches a server with default paths.
    type: path
    default: /var/lib/mysql/binlog.index
  datadir:
    description:
      - >-
        The data directory. It is the base for relative names in the index, and its C(auto.cnf) identifies the server.
        Defaults to the directory of O(log_bin_index).
    type: path
  directory:
    description:
      - Each archive is a subdirectory of this directory, which is created with mode 0700 if it does not exist.
      - Must be writable only by its owner.
    type: path
    default: /var/lib/lossless-mysql-ha/archive
  cluster:
    description:
      - The cluster name, used in the manifest and in the default O(name).
    type: str
    default: mysql
  name:
    description:
      - >-
        The archive name. By default it is derived from O(cluster), the server UUID and O(gtids), so the same request
        always gets the same name.
    type: str
  allow_missing:
    description:
      - Archive the available transactions even if some of O(gtids) are missing or incomplete in the binlog.
    type: bool
    default: false
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
notes:
  - "Needs no database privileges or connection: it reads and writes files as root."
  - >-
    The archive contains business data (directory 0700, files 0600). The module's result and diff contain only GTIDs,
    table names and counts. C(rows.jsonl) omits the text of statements that may contain a password or its hash, and the
    values of rows in tables such as C(mysql.user); the raw events still contain them.
  - >-
    Fails with the code C(gtids_not_in_binlog) and writes nothing when transactions are missing and O(allow_missing) is
    off. Other codes: C(archive_exists), C(archive_damaged), C(archive_busy), C(archive_directory_unsafe),
    C(archive_name_invalid), C(archive_unwritable), C(no_space), C(binlog_encrypted), C(binlog_unreadable),
    C(binlog_not_a_binlog), C(binlog_version_unsupported), C(binlog_index_unreadable), C(binlog_index_empty),
    C(gtid_set_invalid).
seealso:
  - module: lossless.mysql_ha.mysql_topology_info
  - module: lossless.mysql_ha.mysql_replication
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Archive the transactions that only the old primary has
  lossless.mysql_ha.mysql_binlog_archive:
    cluster: ledger
    gtids: "{{ topology.errant.db1 }}"
  register: archive
  become: true

- name: Show the tables to review
  ansible.builtin.debug:
    msg: "{{ archive.tables }}"

- name: Archive the available transactions under a custom name
  lossless.mysql_ha.mysql_binlog_archive:
    cluster: ledger
    gtids: 3e11fa47-71ca-11e1-9e33-c80aa9429562:101-103
    log_bin_index: /var/log/mysql/binlog.index
    datadir: /var/lib/mysql
    name: incident-2041
    allow_missing: true
  become: true
"""

RETURN = r"""
path:
  description: The archive's directory; empty when O(gtids) was empty.
  returned: always
  type: str
  sample: /var/lib/lossless-mysql-ha/archive/ledger-3e11fa47-0c6f7e1f5b0b7a11
manifest:
  description: The path of the manifest, a JSON file with the full details.
  returned: always
  type: str
  sample: /var/lib/lossless-mysql-ha/archive/ledger-3e11fa47-0c6f7e1f5b0b7a11/manifest.json
found:
  description: The GTID set that the archive contains.
  returned: always
  type: str
  sample: 3e11fa47-71ca-11e1-9e33-c80aa9429562:101
missing:
  description:
    - >-
      The requested GTIDs that are not in the archive, each with a reason, V(incomplete) (the file ends within the
      transaction, as after a crash), V(damaged), V(older_than_the_oldest_file), V(not_in_the_log) (executed, but not in
      this server's binlog) or V(unknown_here).
  returned: always
  type: list
  elements: dict
  sample:
    - gtids: 3e11fa47-71ca-11e1-9e33-c80aa9429562:102-103
      why: unknown_here
missing_gtids:
  description: The GTIDs of RV(missing) as one set.
  returned: always
  type: str
transactions:
  description:
    - >-
      Up to 500 transactions (the manifest lists all). Each has its GTID, timestamps, tables with row event counts, the
      first words of its statements, how it ended, the source file and offsets, the SHA-256 of its raw events, and its
      number of lines in C(rows.jsonl) (-1 if it could not be decoded).
  returned: always
  type: list
  elements: dict
  sample:
    - gtid: 3e11fa47-71ca-11e1-9e33-c80aa9429562:101
      timestamp: 1795230509
      original_commit_timestamp: 1795230509818276
      immediate_commit_timestamp: 1795230509818276
      server_id: 7
      events: 5
      tables:
        - {schema: bank, table: entry, write: 1, update: 0, delete: 0}
      statements: []
      ends: xid
      xid: "51"
      compression: ""
      contents_known: true
      source: /var/lib/mysql/binlog.000002
      start: 199
      end: 514
      archive_start: 127
      sha256: 9c1185a5c5e9fc54612808977ee8f548b2258d31b2e9b0ad2c8a0ffb8a1a0d3a
      lines: 1
transaction_count:
  description: The number of transactions in the archive.
  returned: always
  type: int
  sample: 1
tables:
  description: All changed tables, with the number of row events of each kind.
  returned: always
  type: list
  elements: dict
  sample:
    - {schema: bank, table: entry, write: 1, update: 0, delete: 0}
size:
  description: The size of the archived binlog file in bytes; 0 in check mode if it does not exist yet.
  returned: always
  type: int
  sample: 442
sha256:
  description: The SHA-256 of the archived binlog file; empty in check mode if it does not exist yet.
  returned: always
  type: str
rows:
  description:
    - >-
      A summary of C(rows.jsonl). It has the file name (empty in check mode, and for a format 1 archive, which has no
      decoded rows), size, SHA-256, and the numbers of row changes and statements. C(undecoded) lists up to 500
      transactions that have no lines in the file, each with C(gtid), C(code) and C(why).
  returned: always
  type: dict
  sample:
    file: rows.jsonl
    size: 231
    sha256: 5b41362bc82b7f3d56edc5a306db22105707d01ff4819e26faef9724a2d406c9
    rows: 1
    statements: 0
    undecoded: []
server_uuid:
  description: The UUID of the server that owns the binlog, from C(auto.cnf); empty if that file is missing.
  returned: always
  type: str
  sample: 3e11fa47-71ca-11e1-9e33-c80aa9429562
"""

import socket
import time

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.archive import Request, archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

SPEC = {
    "gtids": {"type": "str", "required": True},
    "log_bin_index": {"type": "path", "default": "/var/lib/mysql/binlog.index"},
    "datadir": {"type": "path"},
    "directory": {"type": "path", "default": "/var/lib/lossless-mysql-ha/archive"},
    "cluster": {"type": "str", "default": "mysql"},
    "name": {"type": "str"},
    "allow_missing": {"type": "bool", "default": False},
}


def archive_transactions(params, check_mode, warn):
    """Archive the transactions. In check mode, do everything except write."""
    request = Request(
        wanted=GtidSet.parse(params["gtids"]),
        index=params["log_bin_index"],
        directory=params["directory"],
        cluster=params["cluster"],
        name=params["name"] or "",
        data_directory=params["datadir"] or "",
        allow_missing=params["allow_missing"],
    )
    result = archive(request, apply=not check_mode, now=time.time(), host=socket.gethostname())
    undecoded = result.values["rows"]["undecoded"]
    if undecoded:
        warn(f"{len(undecoded)} transactions are missing from rows.jsonl; first reason: {undecoded[0]['why']}")
    return glue.Outcome(result.changed, result.values, result.before, result.after)


def main():
    glue.run(SPEC, archive_transactions)


if __name__ == "__main__":
    main()
