#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_support_info
short_description: Collect a host's status, settings and logs, without secrets or rows
version_added: 0.3.0
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
description:
  - Runs as root on any host of a cluster, also while its services are down.
  - C(docs/support-bundle.md) lists the contents.
options:
  since:
    description: For how many seconds back the logs of the services are read.
    type: int
    default: 86400
  journal_directory:
    description: The directory of the failover journals.
    type: path
    default: /var/lib/lossless-mysql-ha/journal
extends_documentation_fragment:
  - lossless.mysql_ha.attributes.info_module
  - lossless.mysql_ha.attributes
notes:
  - "Grants: those of the host's root user, which logs in through the socket."
seealso:
  - module: lossless.mysql_ha.mysql_topology_info
"""

EXAMPLES = r"""
- name: Collect the last hour
  lossless.mysql_ha.mysql_support_info:
    since: 3600
  register: support
"""

RETURN = r"""
report:
  description: The text, with a section for each source.
  returned: success
  type: str
"""

from typing import Any, Callable, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.ansible_module import Outcome, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.installation import support

SPEC: dict[str, Any] = {
    "since": {"type": "int", "default": 86400},
    "journal_directory": {"type": "path", "default": "/var/lib/lossless-mysql-ha/journal"},
}


def work(params: Mapping[str, Any], check_mode: bool, warn: Callable[[str], None]) -> Outcome:
    return Outcome(False, {"report": support.collect(params["journal_directory"], params["since"])})


def main() -> None:
    run(SPEC, work)


if __name__ == "__main__":
    main()
