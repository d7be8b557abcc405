# SPDX-License-Identifier: BSD-2-Clause
"""The witness's configuration file."""

from __future__ import annotations

import dataclasses
from typing import Optional

from ..server.session import Login
from ..server.witness import DEFAULT_PORT
from ..services.config_file import Document, read_private

PATH = "/etc/lossless-mysql-ha/witness/witness.json"
SMALLEST_LIMIT = 1 << 20
_NEXT_STEP = "Run the playbook lossless.mysql_ha.site, which writes this file."
_PATHS = ("directory", "accounts", "ca", "cert", "key")
_REQUIRED = {"server_id": int, "max_size": int, "user": str, "password": str, **dict.fromkeys(_PATHS, str)}
_OPTIONAL = {
    "cluster": (str, ""),  # only the role reads it
    "port": (int, DEFAULT_PORT),
    "bind_address": (str, ""),
    "server_host": (str, ""),
    "server_port": (int, 33062),
    "archive_keys": (str, ""),
}


@dataclasses.dataclass(frozen=True)
class Config:
    """The settings of one witness.

    :param server_id: a sidecar uses the ID of its database server, so that the primary counts the two as one replica.
    :param login: the account with which the witness reads the database servers.
    :param server: the host and port of a sidecar's own database server.
    :param archive_keys: the file of ``keys.py``. The unit of an earlier release provides none.
    """

    server_id: int
    max_size: int
    directory: str
    accounts: str
    login: Login
    cert: str
    key: str
    port: int = DEFAULT_PORT
    bind_address: str = ""
    server: Optional[tuple[str, int]] = None
    archive_keys: str = ""


def load(path: str) -> Config:
    """Read and validate the file.

    :raises HaError: ``config_unreadable``, ``config_not_private``, ``config_invalid``.
    """
    document = Document(read_private(path, _NEXT_STEP), path, _NEXT_STEP)
    values = document.fields(document.data, (), _REQUIRED, _OPTIONAL)
    document.require_absolute(values, *_PATHS)
    for key, low, high in (("server_id", 1, 2**32 - 1), ("port", 1, 65535), ("max_size", SMALLEST_LIMIT, 2**63)):
        if not low <= values[key] <= high:
            raise document.invalid((key,), f"{key} must be between {low} and {high}")
    return Config(
        server_id=values["server_id"],
        max_size=values["max_size"],
        directory=values["directory"],
        accounts=values["accounts"],
        login=Login(values["user"], values["password"], ca=values["ca"]),
        cert=values["cert"],
        key=values["key"],
        port=values["port"],
        bind_address=values["bind_address"],
        server=(values["server_host"], values["server_port"]) if values["server_host"] else None,
        archive_keys=values["archive_keys"],
    )
