# SPDX-License-Identifier: BSD-2-Clause
"""The configuration file of the binlog archiver: one private JSON object."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping

from ...server.session import Login
from ...server.state import Member
from ...services.config_file import Document, Kind, read_private
from ..file_codec import FileCodec, read_key
from . import mysqlbinlog_engine, native_engine

DIRECTORY = "/etc/lossless-mysql-ha/backup"
"""The directory of these files, one per cluster."""

ENGINES = (native_engine.NAME, mysqlbinlog_engine.NAME)

_NEXT_STEP = "Correct the variables of the backup role and run it again."
_MISSING_HINT = "Run the backup role, which writes this file."


@dataclasses.dataclass(frozen=True)
class Config:
    """The cluster to archive, the login and the repository.

    :param server_id: must differ from that of every server in the cluster.
    :param engine: how the binlog is received, ``native`` or ``mysqlbinlog``; ``program``: the path of mysqlbinlog, if
        it is not found by name.
    """

    cluster: str
    directory: str
    members: tuple[Member, ...]
    login: Login
    server_id: int
    codec: FileCodec
    engine: str = native_engine.NAME
    program: str = ""


_REQUIRED: Mapping[str, Kind] = {"cluster": str, "directory": str, "members": list, "user": str, "server_id": int}
_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "password": (str, ""),
    "ca": (str, ""),
    "compress": (bool, False),
    "key_file": (str, ""),
    "engine": (str, native_engine.NAME),
    "program": (str, ""),
}
_MEMBER_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {"port": (int, 3306)}


def load(path: str) -> Config:
    """Read and validate the file and the key that it refers to.

    :raises HaError: ``config_unreadable``, ``config_not_private``, ``config_invalid`` with the line,
        ``stored_key_invalid``.
    """
    document = Document(read_private(path, _MISSING_HINT), path, _NEXT_STEP)
    values = document.fields(document.data, (), _REQUIRED, _OPTIONAL)
    document.require_absolute(values, "directory", "key_file", "program")
    if values["engine"] not in ENGINES:
        raise document.invalid(("engine",), f"engine must be one of {', '.join(ENGINES)}")
    if not 0 < values["server_id"] < 1 << 32:
        raise document.invalid(("server_id",), "server_id must be between 1 and 4294967295")
    members = tuple(Member(**each) for each in document.members(values["members"], _MEMBER_OPTIONAL))
    return Config(
        values["cluster"],
        values["directory"],
        members,
        Login(values["user"], values["password"], ca=values["ca"]),
        values["server_id"],
        FileCodec(read_key(values["key_file"]) if values["key_file"] else None, values["compress"]),
        values["engine"],
        values["program"],
    )
