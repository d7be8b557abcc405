"""One call of the library on a host of the lab; ``backup_host.py`` starts it there.

    python3 backup_job.py FILE

The file says what to do (``do``), as JSON. The result is printed likewise, with ``seconds``; of an error, its ``code``.
"""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Mapping
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import run as full
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.plan import BackupOptions as Method
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import run as restoring
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import search, target
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import RELAY_LOGS, RestoreSpec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.request import parse_target
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification import run as verification

CLUSTER, BACKUP_USER, STREAM_USER = "side", "lossless_backup", "lossless_stream"

Said = Mapping[str, Any]


def _members(said: Said) -> list[Member]:
    return [Member(each["name"], each["host"], each["port"], each["port"]) for each in said["members"]]


def take(said: Said) -> Said:
    request = full.Request(said["directory"], CLUSTER, Method(said["method"], said["source"], said["compress"]))
    found = full.report(_members(said), Login(BACKUP_USER, said["password"]), request, check_only=False)
    return {**found.values["backup"], "warnings": found.warnings}


def restore(said: Said) -> Said:
    wanted = parse_target(said.get("until"), said.get("through"), said.get("before"))
    request = restoring.Request(
        said["directory"],
        said["into"],
        RestoreSpec(wanted, said.get("backup", ""), said.get("replay", RELAY_LOGS)),
        without=target.expand_gtids(said.get("without", ())),
        tables=[search.parse_table_name(each) for each in said.get("tables", ())],
        program=said.get("program", ""),
    )
    found = restoring.report(request, check_only=said.get("check", False))
    return {**found.values, **found.values["restored"]}


def remove(said: Said) -> Said:
    return {"changed": restoring.remove_copy(said["into"], check_only=False, within=120.0)}


def find(said: Said) -> Said:
    return search.run_search(said["directory"], "", said["table"], None, None, thorough=said.get("thorough", False))


def verify(said: Said) -> Said:
    logins = Login(BACKUP_USER, said["password"]), Login(STREAM_USER, said["password"])
    request = verification.Request(
        said["directory"], CLUSTER, said["into"], _members(said), *logins, 4243, said["backup"]
    )
    return verification.verify(request, lambda _line: None).report


def main(path: str) -> None:
    with open(path, encoding="utf-8") as file:
        said = json.load(file)
    jobs = {job.__name__: job for job in (take, restore, remove, find, verify)}
    began = time.monotonic()
    try:
        found = jobs[said["do"]](said)
    except HaError as error:
        found = error.as_result()
    print(json.dumps({**found, "seconds": time.monotonic() - began}))


if __name__ == "__main__":
    main(sys.argv[1])
