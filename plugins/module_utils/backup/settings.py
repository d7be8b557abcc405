# SPDX-License-Identifier: BSD-2-Clause
"""The configuration of the catalogue server and retention: one private JSON file per cluster.

``docs/backup-catalogue.md`` lists every key.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional

from ..errors import HaError
from ..services.config_file import NUMBER, Document, Kind, read_private
from .retention import Policy, policy_errors

PATH = "/etc/lossless-mysql-ha/backup-catalogue.json"
PORT = 8307
PROMISE = 15.0

_MISSING_HINT = "Create that file for the service's user with mode 0600; docs/backup-catalogue.md lists its keys."
_REQUIRED: Mapping[str, Kind] = {"directory": str, "cluster": str}
_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "promise_days": (NUMBER, PROMISE),
    "keep_days": (NUMBER, None),
    "keep_fulls": (int, 0),
    "keep_weekly": (int, 0),
    "keep_monthly": (int, 0),
    "keep_yearly": (int, 0),
    "listen_address": (str, "127.0.0.1"),
    "listen_port": (int, PORT),
    "token": (str, ""),
    "token_file": (str, ""),
    "https": (dict, {}),
    "allow_unencrypted_offsite": (bool, False),
}
_HTTPS_REQUIRED: Mapping[str, Kind] = {"port": int, "certificate": str, "key": str, "token_file": str}


@dataclasses.dataclass(frozen=True)
class Https:
    """The catalogue's HTTPS endpoint. ``address``: empty for all; ``certificate`` and ``key``: paths of PEM files."""

    address: str
    port: int
    certificate: str
    key: str
    token: str = dataclasses.field(repr=False)


@dataclasses.dataclass(frozen=True)
class Settings:
    """The settings of one cluster's catalogue server and retention.

    :param token: the bearer token that grants read access to the catalogue.
    :param allow_unencrypted_offsite: the status does not warn of an off-site copy without a key.
    """

    directory: str
    cluster: str
    policy: Policy
    listen_address: str = "127.0.0.1"
    listen_port: int = PORT
    token: str = dataclasses.field(default="", repr=False)
    https: Optional[Https] = None
    allow_unencrypted_offsite: bool = False


def load(path: str) -> Settings:
    """Read and validate the file.

    :raises HaError: ``config_unreadable``, ``config_not_private``, ``config_invalid`` with the line,
        ``retention_contradicts``.
    """
    document = Document(read_private(path, _MISSING_HINT), path, "Correct the file; nothing was removed.")
    found = document.fields(document.data, (), _REQUIRED, _OPTIONAL)
    if not 1 <= found["listen_port"] <= 65535:
        raise document.invalid(("listen_port",), "listen_port must be between 1 and 65535")
    if found["token"] and found["token_file"]:
        raise document.invalid(("token_file",), "set only one of token and token_file")
    token = read_private(found["token_file"], _MISSING_HINT).rstrip("\n") if found["token_file"] else found["token"]
    days = found["promise_days"] if found["keep_days"] is None else found["keep_days"]
    policy = Policy(
        found["keep_fulls"],
        float(days),
        float(found["promise_days"]),
        found["keep_weekly"],
        found["keep_monthly"],
        found["keep_yearly"],
    )
    reasons = policy_errors(policy)
    if reasons:
        raise HaError(reasons[0].code, f"{path}: {reasons[0].message}", next_step=reasons[0].next_step)
    return Settings(
        directory=found["directory"],
        cluster=found["cluster"],
        policy=policy,
        listen_address=found["listen_address"],
        listen_port=found["listen_port"],
        token=token,
        https=_https(document, found["https"]) if found["https"] else None,
        allow_unencrypted_offsite=found["allow_unencrypted_offsite"],
    )


def _https(document: Document, entry: Mapping[str, Any]) -> Https:
    found = document.fields(entry, ("https",), _HTTPS_REQUIRED, {"address": (str, "")})
    if not 1 <= found["port"] <= 65535:
        raise document.invalid(("https", "port"), "port must be between 1 and 65535")
    token = read_private(found["token_file"], _MISSING_HINT).rstrip("\n")
    return Https(found["address"], found["port"], found["certificate"], found["key"], token)
