"""Run one failover in a separate process that can be started early, placed anywhere in the network, and killed.

``python -m drills.actor`` prints ``ready``, reads one JSON object from one line, acts, and prints a one-line result.

    mode        emergency or planned
    primary     name of the server to promote, or auto
    journal     failover journal directory; each control host has its own
    point       fault point at which this process kills itself, or ""

Result: {"report": ...} (``failover.report.Report``) or {"error": {"code", "message", "next_step", "evidence"}}. A
process that killed itself prints nothing. The connection settings are those that the session's runner read from Ansible
(``access.read_cached``).
"""

from __future__ import annotations

import json
import os
import sys
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import faults
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import fail_over

from harness import access


def act(order: dict[str, Any]) -> dict[str, Any]:
    reach = access.read_cached()
    if order["point"]:
        os.environ[faults.VARIABLE] = order["point"]
    try:
        report = fail_over(
            reach.members,
            reach.admin,
            reach.replication,
            Request(order["mode"], order["primary"]),
            cluster=reach.cluster,
            journal_directory=order["journal"],
            acknowledgement=reach.acknowledgement,
        )
    except HaError as error:
        return {
            "error": {
                "code": error.code,
                "message": error.message,
                "next_step": error.next_step,
                "evidence": error.evidence,
            }
        }
    return {"report": report.as_result()}


def main() -> int:
    print("ready", flush=True)
    line = sys.stdin.readline()
    if line:
        print(json.dumps(act(json.loads(line)), default=str), flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
