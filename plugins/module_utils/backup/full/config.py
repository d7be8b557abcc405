# SPDX-License-Identifier: BSD-2-Clause
"""The configuration file of scheduled full backups: one private JSON object per schedule."""

from __future__ import annotations

import dataclasses
import math
import re
from typing import Any, Mapping

from ...clone.copy import Throttle
from ...server.session import Login
from ...server.state import Member
from ...services.config_file import MEMBER_OPTIONAL, Document, Kind, read_private
from ..file_codec import read_key
from ..manifest import CLONE, METHODS
from .backup_job import Timeouts
from .plan import BackupOptions
from .run import Request

_NEXT_STEP = "Correct the variables of the backup role and run it again."
_MISSING_HINT = "Run the backup role, which writes this file."


@dataclasses.dataclass(frozen=True)
class Config:
    """The settings of one backup schedule.

    :param schedule: the name under which results are recorded.
    :param tries: the number of attempts per scheduled run.
    """

    schedule: str
    members: tuple[Member, ...]
    login: Login
    request: Request
    tries: int


_REQUIRED: Mapping[str, Kind] = {"schedule": str, "cluster": str, "directory": str, "members": list, "user": str}
_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "password": (str, ""),
    "ca": (str, ""),
    "method": (str, CLONE),
    "source": (str, ""),
    "program": (str, ""),
    "compress": (bool, True),
    "key_file": (str, ""),
    "checksums": (bool, True),
    "threads": (int, 2),
    "workers": (int, 0),
    "data_bandwidth": (int, 0),
    "network_bandwidth": (int, 0),
    "tries": (int, 3),
}


def load(path: str) -> Config:
    """Read and validate the file and the key that it refers to.

    :raises HaError: ``config_unreadable``, ``config_not_private``, ``config_invalid`` with the line,
        ``stored_key_invalid``.
    """
    document = Document(read_private(path, _MISSING_HINT), path, _NEXT_STEP)
    values = document.fields(document.data, (), _REQUIRED, _OPTIONAL)
    document.require_absolute(values, "directory", "key_file", "program")
    if not re.fullmatch(r"[a-z][a-z0-9_]*", values["schedule"]):
        raise document.invalid(("schedule",), "schedule must consist of lowercase letters, digits and underscores")
    if values["method"] not in METHODS:
        raise document.invalid(("method",), f"method must be one of {', '.join(METHODS)}")
    for key, minimum in {"threads": 1, "workers": 0, "tries": 1, "data_bandwidth": 0, "network_bandwidth": 0}.items():
        if values[key] < minimum:
            raise document.invalid((key,), f"{key} must be at least {minimum}")
    members = tuple(Member(**each) for each in document.members(values["members"], MEMBER_OPTIONAL))
    request = Request(
        values["directory"],
        values["cluster"],
        BackupOptions(values["method"], values["source"], values["compress"]),
        key=read_key(values["key_file"]) if values["key_file"] else None,
        checksums=values["checksums"],
        threads=values["threads"],
        workers=values["workers"],
        program=values["program"],
        throttle=Throttle(values["data_bandwidth"], values["network_bandwidth"], values["threads"]),
        timeouts=Timeouts(lock=math.inf),
    )
    login = Login(values["user"], values["password"], ca=values["ca"])
    return Config(values["schedule"], members, login, request, values["tries"])
