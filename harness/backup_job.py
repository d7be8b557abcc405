"""Run one backup or restore library call on a lab host. Started by ``backup_host.py``.

    python3 backup_job.py FILE

FILE is JSON; its key ``do`` names the job. The result is printed as JSON with ``seconds``, and with ``code`` on error.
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
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import object_names, search, target
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import run as restoring
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import RELAY_LOGS, RestoreSpec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.request import parse_target
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification import run as verification

CLUSTER, BACKUP_USER, STREAM_USER = "side", "lossless_backup", "lossless_stream"

JsonObject = Mapping[str, Any]


def _members(params: JsonObject) -> list[Member]:
    return [Member(each["name"], each["host"], each["port"], each["port"]) for each in params["members"]]


def take(params: JsonObject) -> JsonObject:
    request = full.Request(params["directory"], CLUSTER, Method(params["method"], params["source"], params["compress"]))
    result = full.report(_members(params), Login(BACKUP_USER, params["password"]), request, check_only=False)
    return {**result.values["backup"], "warnings": result.warnings}


def restore(params: JsonObject) -> JsonObject:
    restore_target = parse_target(params.get("until"), params.get("through"), params.get("before"))
    request = restoring.Request(
        params["directory"],
        params["into"],
        RestoreSpec(restore_target, params.get("backup", ""), params.get("replay", RELAY_LOGS)),
        without=target.expand_gtids(params.get("without", ())),
        tables=[object_names.parse_table_name(each) for each in params.get("tables", ())],
        program=params.get("program", ""),
    )
    result = restoring.report(request, check_only=params.get("check", False))
    return {**result.values, **result.values["restored"]}


def remove(params: JsonObject) -> JsonObject:
    return {"changed": restoring.remove_copy(params["into"], check_only=False, within=120.0)}


def find(params: JsonObject) -> JsonObject:
    return search.run_search(
        params["directory"], "", params["table"], None, None, thorough=params.get("thorough", False)
    )


def verify(params: JsonObject) -> JsonObject:
    logins = Login(BACKUP_USER, params["password"]), Login(STREAM_USER, params["password"])
    request = verification.Request(
        params["directory"], CLUSTER, params["into"], _members(params), *logins, 4243, params["backup"]
    )
    return verification.verify(request, lambda _line: None).report


def main(path: str) -> None:
    with open(path, encoding="utf-8") as file:
        params = json.load(file)
    jobs = {job.__name__: job for job in (take, restore, remove, find, verify)}
    began = time.monotonic()
    try:
        result = jobs[params["do"]](params)
    except HaError as error:
        result = error.as_result()
    print(json.dumps({**result, "seconds": time.monotonic() - began}))


if __name__ == "__main__":
    main(sys.argv[1])
