#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_witness_rows
short_description: Decode the rows in a witness's files that an unproven promotion has lost
version_added: 0.3.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - After a forced promotion, a witness or a sidecar may have the only copy of acknowledged transactions.
  - >-
    The module finds them in the witness's current and archived files, and writes an archive with their rows, as
    M(lossless.mysql_ha.mysql_binlog_archive) does. It leaves the witness and its files as they are.
  - Run it as root on the witness's host. On a host without a witness of this cluster, it finds nothing.
  - The playbooks C(rejoin_city) and C(rejoin) run it.
options:
  cluster:
    description: The name of the cluster.
    type: str
    default: mysql
  servers:
    description: The database servers, as P(lossless.mysql_ha.members#lookup) returns them.
    type: list
    elements: dict
    required: true
  config:
    description: The witness's configuration file, which names its directory and its database account.
    type: path
    default: /etc/lossless-mysql-ha/witness/witness.json
  archive_directory:
    description: Where the archives are written.
    type: path
    default: /var/lib/lossless-mysql-ha/archive
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
notes:
  - "Grants: those of the account C(lossless_keeper), with which the witness reads the database servers."
seealso:
  - module: lossless.mysql_ha.mysql_rejoin
"""

EXAMPLES = r"""
- name: Decode the rows that were lost
  lossless.mysql_ha.mysql_witness_rows:
    cluster: ledger
    servers: "{{ query('lossless.mysql_ha.members') }}"
  become: true
  register: witness_rows
"""

RETURN = r"""
unanswered:
  description: The servers that did not answer. If one of them is the primary, RV(lost) may be incomplete.
  returned: success
  type: list
  elements: str
lost:
  description: What each unproven promotion has lost of the witness's transactions.
  returned: success
  type: list
  elements: dict
  contains:
    term:
      description: The term that the promotion began.
      type: int
    promoted_at:
      description: The time of the promotion.
      type: str
    gtids:
      description: The lost transactions, as a GTID set.
      type: str
    archive:
      description: The directory with their C(rows.jsonl).
      type: str
    contents:
      description: A sentence that counts their rows by table.
      type: str
"""

from typing import Any, Callable, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.coerce import utc
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import witness_rows
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import archive_contents
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import config

SPEC: dict[str, Any] = {
    "cluster": {"type": "str", "default": "mysql"},
    "servers": {"type": "list", "elements": "dict", "required": True},
    "config": {"type": "path", "default": config.PATH},
    "archive_directory": {"type": "path", "default": "/var/lib/lossless-mysql-ha/archive"},
}


def work(params: Mapping[str, Any], check_mode: bool, warn: Callable[[str], None]) -> glue.Outcome:
    cluster, archives = params["cluster"], params["archive_directory"]
    witness = witness_rows.find_witness(cluster, params["config"])
    if witness is None:
        return glue.Outcome(False, {"lost": [], "unanswered": []})
    history = witness_rows.read_history(params["servers"], witness.login)
    decoded = witness_rows.decode(witness.directory, history, cluster=cluster, archives=archives, apply=not check_mode)
    lost = [
        {
            "term": each.promotion.term,
            "promoted_at": utc(each.promotion.written_at),
            "gtids": str(each.gtids),
            "archive": archived.path,
            "contents": archive_contents.describe(archived.path),
        }
        for each, archived in decoded
    ]
    changed = any(archived.changed for _each, archived in decoded)
    return glue.Outcome(changed, {"lost": lost, "unanswered": list(history.unreachable)})


def main() -> None:
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
