# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs on a backup host: take a full backup or start a server on one, as requested on stdin, and print the result."""

from __future__ import annotations

import base64
import contextlib
import json
import os
import sys
import tempfile
from typing import Any

import pymysql
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import file_codec, manifest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import logical, run, table_checksums
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.plan import BackupOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.programs import find
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.scratch_mysqld import ScratchMysqld
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.copy import Throttle
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member


def defined(address: str, ca: str) -> str:
    """Create and drop a table from another client."""
    with pymysql.connect(host=address, port=33062, user="root", ssl_ca=ca) as connection, connection.cursor() as cursor:
        cursor.execute("SET lock_wait_timeout = 2, sql_log_bin = 0")
        try:
            cursor.execute("CREATE TABLE app.late (id INT PRIMARY KEY)")
        except pymysql.err.OperationalError as error:
            return f"kept out: {error.args[0]}"
        cursor.execute("DROP TABLE app.late")
    return "defined"


def take(request_json: dict[str, Any]) -> dict[str, Any]:
    if request_json.get("mutant") == "definitions may change":
        logical.backup_lock = lambda session, within: contextlib.nullcontext(logical.BackupLock(session, within))
    lines: list[str] = []
    if request_json.get("define_on"):
        logical.reach = lambda _snapshot: lines.append(defined(request_json["define_on"], request_json["ca"]))
    login = Login("lossless_backup", request_json["password"], ca=request_json["ca"])
    request = run.Request(
        request_json["directory"],
        "scratch",
        BackupOptions(
            request_json["method"],
            request_json.get("source", ""),
            request_json.get("compress", False),
            import_from=request_json.get("import_from", ""),
        ),
        key=base64.b64decode(request_json["key"]) if request_json.get("key") else None,
        throttle=Throttle(request_json.get("data_bandwidth", 0), 0, 2),
    )
    members = [Member(name, address) for name, address in request_json["members"].items()]
    decided, made = run.back_up(members, login, request, lines.append)
    return {"manifest": json.loads(manifest.text(made)), "lines": lines, "passed_over": dict(decided.passed_over)}


def restored(request_json: dict[str, Any]) -> dict[str, Any]:
    """Return the contents of a server started on a clone, using only the files that the manifest lists."""
    backup, key = request_json["backup"], base64.b64decode(request_json["key"]) if request_json.get("key") else None
    with open(os.path.join(backup, manifest.MANIFEST), encoding="utf-8") as file:
        known = manifest.parse(file.read())
    with tempfile.TemporaryDirectory(dir=os.path.dirname(backup)) as place:
        for each in known.files:
            target = os.path.join(place, each.path.removesuffix(file_codec.ENC).removesuffix(file_codec.ZST))
            os.makedirs(os.path.dirname(target), exist_ok=True)
            with open(target, "wb") as file:
                file.writelines(file_codec.read_chunks(os.path.join(backup, each.path), key))
        with ScratchMysqld(find("mysqld"), os.path.join(place, "data"), known.settings) as server:
            server.start("--skip-grant-tables")
            session = server.session(start_within=60)
            gtids = session.one("SELECT @@GLOBAL.gtid_executed AS gtids", within=10)["gtids"]
            tables = table_checksums.tables([session], checksums=True, within=10, table_within=60)
            follows = session.query("SHOW REPLICA STATUS", within=10)
            session.close()
    return {"gtids": gtids, "tables": [vars(each) for each in tables], "follows": follows}


if __name__ == "__main__":
    _said = json.load(sys.stdin)
    try:
        _result = {"take": take, "restored": restored}[_said["do"]](_said)
    except HaError as error:
        _result = error.as_result()
    json.dump(_result, sys.stdout)
