# SPDX-License-Identifier: BSD-2-Clause
"""The Router health check, ``python3 -m ...router.health DIRECTORY``. It exits with 0 if Router reaches a primary.

It logs in through each route, because an open port does not show that a server is behind it.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import json
import os
import sys
from typing import Optional, Sequence

from ..errors import HaError
from ..mysql_errors import ER
from ..server.session import Login, Session
from ..services.config_file import read_private
from . import cluster
from .plan import READ_ONLY, READ_WRITE
from .run import RECORD

_WITHIN = 3.0
_NO_ACCOUNT = "lossless_router_check"
"""A Router in front of HAProxy has no account. Only a server can refuse this one."""
_SERVER_STATE = """SELECT CONCAT(MEMBER_HOST, ':', MEMBER_PORT) AS address, MEMBER_STATE AS state, MEMBER_ROLE AS role,
    @@GLOBAL.super_read_only AS read_only FROM performance_schema.replication_group_members
    WHERE MEMBER_ID = @@GLOBAL.server_uuid"""


def check(route: str, endpoint: str, login: Login) -> tuple[bool, str]:
    """Return whether the route works, and the server behind it or the error."""
    try:
        if endpoint.startswith("/"):
            local = dataclasses.replace(login, unix_socket=endpoint)
            opened = contextlib.closing(Session.connect(endpoint, "localhost", 0, local, within=_WITHIN))
        else:
            opened = cluster.connect(endpoint, login, _WITHIN)
        with opened as session:
            server = session.one(_SERVER_STATE, within=_WITHIN)
    except HaError as error:
        if login.user == _NO_ACCOUNT and getattr(error, "errno", 0) == ER.ACCESS_DENIED:
            return True, "a server answers"
        return False, error.message
    serves = server.get("state") == "ONLINE" and not (route == READ_WRITE and server["read_only"])
    return serves, " ".join(str(server.get(key, "?")) for key in ("address", "state", "role"))


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(
        prog="mysql-ha-router-check", description="Check a MySQL Router by logging in through it."
    )
    parser.add_argument("directory", help="the directory of the Router instance")
    path = os.path.join(parser.parse_args(arguments).directory, RECORD)
    try:
        record = json.loads(read_private(path, "Run this as root, with the name of an instance."))
    except HaError as error:
        sys.stderr.write(f"{error}\n")
        return 2
    login = Login(record.get("user", _NO_ACCOUNT), record.get("password", ""), ca=record["ca"])
    found = {route: check(route, record["endpoints"][route], login) for route in (READ_WRITE, READ_ONLY)}
    for route, (serves, detail) in found.items():
        sys.stdout.write(f"{'ok  ' if serves else 'FAIL'} {route} {record['endpoints'][route]}: {detail}\n")
    return 0 if all(serves for serves, _detail in found.values()) else 1


if __name__ == "__main__":
    raise SystemExit(main())
