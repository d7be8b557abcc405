#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_uninstall
short_description: Remove the collection from a host, and keep MySQL and its data
version_added: 0.3.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Runs as root. Use the playbook C(uninstall), which takes all hosts through the states in a safe order.
options:
  cluster:
    description: The name of the cluster. A host that serves another one is refused.
    type: str
    required: true
  state:
    description: V(unmanaged) removes the manager, V(asynchronous) disables semi-sync, and V(absent) removes everything.
    type: str
    choices: [unmanaged, asynchronous, absent]
    required: true
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
attributes:
  diff_mode:
    support: none
notes:
  - "Grants: those of the host's root user, which logs in through the socket."
seealso:
  - module: lossless.mysql_ha.mysql_topology_info
"""

EXAMPLES = r"""
- name: Show what would be removed
  lossless.mysql_ha.mysql_uninstall:
    cluster: ledger
    state: absent
  check_mode: true
"""

RETURN = r"""
role:
  description: V(primary) or V(replica), or empty if the host has no server that the collection manages.
  returned: success
  type: str
steps:
  description: What was done, or would be done in check mode.
  returned: success
  type: list
  elements: str
"""

from typing import Any, Callable, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.ansible_module import Outcome, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.installation import uninstall

SPEC: dict[str, Any] = {
    "cluster": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["unmanaged", "asynchronous", "absent"], "required": True},
}


def work(params: Mapping[str, Any], check_mode: bool, warn: Callable[[str], None]) -> Outcome:
    role, steps, warnings = uninstall.plan(params["cluster"], params["state"])
    for warning in warnings:
        warn(warning)
    for step in () if check_mode else steps:
        step.execute()
    return Outcome(bool(steps), {"role": role, "steps": [step.sentence for step in steps]})


def main() -> None:
    run(SPEC, work)


if __name__ == "__main__":
    main()
