# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs on a backup host: restore a copy as requested on stdin, replacing any earlier one, and print the result."""

from __future__ import annotations

import json
import sys

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import run, target
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import RELAY_LOGS, RestoreSpec

if __name__ == "__main__":
    given = json.load(sys.stdin)
    end = target.Before(target.parse_single_gtid(given["before"])) if "before" in given else target.Newest()
    spec = RestoreSpec(end, given["backup"], given.get("replay", RELAY_LOGS))
    without = target.expand_gtids(given.get("without", ()))
    run.remove_copy(given["into"], check_only=False, within=60)
    try:
        report = run.report(run.Request(given["directory"], given["into"], spec, without=without), check_only=False)
        json.dump({**report.values, "warnings": report.warnings}, sys.stdout)
    except HaError as error:
        json.dump(error.as_result(), sys.stdout)
