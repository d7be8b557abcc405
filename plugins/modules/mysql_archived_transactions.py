#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_archived_transactions
short_description: Bring archived transactions to a server before its forced promotion
version_added: 0.3.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Reads the next transactions that a server lacks from the binlog archive, or applies them on that server.
  - Only transactions that continue the server's history without a gap are read.
  - The playbooks C(promote_standby) and C(last_server) repeat both steps until none is left.
options:
  state:
    description: V(read) runs on a backup host. V(applied) runs as root on the database host, whose server is read-only.
    type: str
    choices: [read, applied]
    required: true
  held:
    description: The GTID set of the server.
    type: str
    required: true
  cluster:
    description: The name of the cluster.
    type: str
    default: mysql
  directory:
    description: For V(read), the backup repository.
    type: path
  key_file:
    description: For V(read), the key of an encrypted repository.
    type: path
  data:
    description: For V(applied), the RV(data) that was read.
    type: str
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
attributes:
  check_mode:
    support: full
    details: V(read) describes all missing transactions, and returns no data.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details: V(applied) refuses once the server has more than O(held).
notes:
  - "Grants: those of the host's root user, which logs in through the socket."
seealso:
  - module: lossless.mysql_ha.mysql_failover
"""

EXAMPLES = r"""
- name: Read what the future primary lacks
  lossless.mysql_ha.mysql_archived_transactions:
    state: read
    held: "{{ prepared.last_transaction.gtids }}"
    cluster: ledger
    directory: /var/lib/lossless-mysql-ha-backup
  no_log: true
  register: part
  become: true
"""

RETURN = r"""
transactions:
  description: The number of transactions that were read.
  returned: for O(state=read)
  type: int
gtid:
  description: The last of them.
  returned: for O(state=read)
  type: str
committed_at:
  description: When it was committed.
  returned: for O(state=read)
  type: str
data:
  description: The transactions as a binlog file, in Base64. It holds rows, so use C(no_log).
  returned: for O(state=read)
  type: str
more:
  description: Whether further transactions follow RV(data).
  returned: for O(state=read)
  type: bool
held:
  description: The GTID set of the server afterwards.
  returned: for O(state=applied)
  type: str
"""

from typing import Any, Callable, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.ansible_module import Outcome, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.keyring import read_key
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import archived_transactions

SPEC: dict[str, Any] = {
    "state": {"type": "str", "choices": ["read", "applied"], "required": True},
    "held": {"type": "str", "required": True},
    "cluster": {"type": "str", "default": "mysql"},
    "directory": {"type": "path"},
    "key_file": {"type": "path", "no_log": False},
    "data": {"type": "str", "no_log": True},
}


def work(params: Mapping[str, Any], check_mode: bool, warn: Callable[[str], None]) -> Outcome:
    held = GtidSet.parse(params["held"])
    if params["state"] == "applied":
        after = held if check_mode else archived_transactions.apply(params["data"], held)
        return Outcome(True, {"held": str(after)})
    key = read_key(params["key_file"]) if params["key_file"] else None
    repository = Repository.open(params["directory"], params["cluster"])
    return Outcome(False, archived_transactions.read(repository, key, held, preview=check_mode).as_result())


def main() -> None:
    run(SPEC, work, required_if=[("state", "read", ["directory"]), ("state", "applied", ["data"])])


if __name__ == "__main__":
    main()
