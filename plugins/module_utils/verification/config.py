# SPDX-License-Identifier: BSD-2-Clause
"""The configuration file of restore verification: one private JSON object."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping

from ..backup.file_codec import read_key
from ..consistency.business import assertions
from ..consistency.config import parse_limits
from ..consistency.report.files import ReportDestination
from ..server.session import Login
from ..server.state import Member
from ..services.config_file import MEMBER_OPTIONAL, Document, Kind, read_private
from .reference import PRIMARY, REPLICA
from .run import Request

PATH = "/etc/lossless-mysql-ha/backup/verification.json"
RUN = "restored"
"""Run name that distinguishes its consistency checks from others on the same cluster."""
_NEXT_STEP = "Correct the variables of the backup role and run it again."
_WRITES = "Run the backup role, which writes this file."


@dataclasses.dataclass(frozen=True)
class Config:
    """The parsed configuration. ``place``: where reports are written."""

    request: Request
    place: ReportDestination


_REQUIRED: Mapping[str, Kind] = {
    "cluster": str,
    "directory": str,
    "into": str,
    "members": list,
    "user": str,
    "replication_user": str,
    "server_id": int,
    "report_directory": str,
}
_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "password": (str, ""),
    "replication_password": (str, ""),
    "ca": (str, ""),
    "key_file": (str, ""),
    "program": (str, ""),
    "workers": (int, 0),
    "limits": (dict, {}),
    "compare_with": (str, PRIMARY),
    "include": (list, []),
    "exclude": (list, []),
    "assertions": (list, []),
    "metrics_directory": (str, ""),
}


def load(path: str) -> Config:
    """Read and validate the configuration file and the key file that it names.

    :raises HaError: ``config_unreadable``, ``config_not_private``, ``config_invalid`` (with the line number),
        ``stored_key_invalid``; see also ``assertions.parse``.
    """
    document = Document(read_private(path, _WRITES), path, _NEXT_STEP)
    values = document.fields(document.data, (), _REQUIRED, _OPTIONAL)
    document.require_absolute(
        values, "directory", "into", "report_directory", "metrics_directory", "key_file", "program"
    )
    for key, least, most in (("server_id", 1, 4294967295), ("workers", 0, 1024)):
        if not least <= values[key] <= most:
            raise document.invalid((key,), f"{key} must be between {least} and {most}")
    members = tuple(Member(**each) for each in document.members(values["members"], MEMBER_OPTIONAL))
    choices = (PRIMARY, REPLICA, *(each.name for each in members if not each.replication_delay))
    if values["compare_with"] not in choices:
        raise document.invalid(("compare_with",), f"compare_with must be one of {', '.join(choices)}")
    for key in ("include", "exclude"):
        for number, pattern in enumerate(values[key]):
            document.require_kind(pattern, (key, number), str)
    for number, entry in enumerate(values["assertions"]):
        document.require_kind(entry, ("assertions", number), dict)
    if values["assertions"]:
        assertions.parse(values["assertions"])
    request = Request(
        values["directory"],
        values["cluster"],
        values["into"],
        members,
        Login(values["user"], values["password"], ca=values["ca"]),
        Login(values["replication_user"], values["replication_password"], ca=values["ca"]),
        values["server_id"],
        include=tuple(values["include"]),
        exclude=tuple(values["exclude"]),
        assertions=tuple(values["assertions"]),
        key=read_key(values["key_file"]) if values["key_file"] else None,
        workers=values["workers"],
        program=values["program"],
        limits=parse_limits(document, values["limits"]),
        compare_with=values["compare_with"],
    )
    place = ReportDestination(values["report_directory"], values["cluster"], RUN, values["metrics_directory"])
    return Config(request, place)
