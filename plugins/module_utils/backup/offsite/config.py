# SPDX-License-Identifier: BSD-2-Clause
"""The configuration file of the off-site copy: one private JSON object. ``docs/backup-offsite.md`` lists its keys."""

from __future__ import annotations

import dataclasses
import re
from typing import Any, Mapping

from ...services.config_file import NUMBER, Document, Kind, read_private
from ..signature import PUBLIC_KEY
from .remote import Rclone

PATH = "/etc/lossless-mysql-ha/backup/offsite.json"
MIN_RPO = 10

_MISSING_HINT = (
    "Run the backup role with backup_offsite_remote, or create the file for the service's user with mode 0600."
)
_NEXT_STEP = "Correct the file or the variables of the backup role; docs/backup-offsite.md lists every key."
_RCLONE_CONFIG_HINT = "Create that file with rclone config. It must belong to the service's user and have mode 0600."
_REMOTE_PATH = re.compile(r"[\w.+@-][\w.+@ -]*:[^\0\r\n]*")


@dataclasses.dataclass(frozen=True)
class Config:
    """The settings of the off-site copy.

    :param again: seconds after which an uploaded file is read back and verified again; 0 for never.
    :param rpo: seconds by which the off-site binlog may lag. With 0, the open binlog file is not copied.
    :param public_keys: see ``remote_contents.Trust``, also for ``accept_partial``.
    """

    cluster: str
    directory: str
    place: str
    remote: Rclone
    again: float
    rclone_config: str
    rpo: float
    public_keys: Mapping[str, str]
    accept_partial: bool


_REQUIRED: Mapping[str, Kind] = {"cluster": str, "directory": str, "remote": str, "rclone_config": str}
_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "rclone": (str, "rclone"),
    "transfers": (int, 8),
    "bandwidth": (int, 0),
    "read_again_days": (NUMBER, 0),
    "rpo": (NUMBER, 0),
    "public_keys": (dict, {}),
    "accept_partial": (bool, False),
}


def load(path: str) -> Config:
    """Read and validate the file.

    :raises HaError: ``config_unreadable``, ``config_not_private``, ``config_invalid`` with the line.
    """
    document = Document(read_private(path, _MISSING_HINT), path, _NEXT_STEP)
    found = parse(document, document.data)
    read_private(found.rclone_config, _RCLONE_CONFIG_HINT)
    return found


def parse(document: Document, given: Mapping[str, Any]) -> Config:
    """Validate the keys ``given`` of a document.

    :raises HaError: ``config_invalid``.
    """
    values = document.fields(given, (), _REQUIRED, _OPTIONAL)
    document.require_absolute(values, "directory", "rclone_config")
    if not _REMOTE_PATH.fullmatch(values["remote"]):
        # Never echo the value. A connection string contains secrets, and is refused because it would appear in the
        # process list.
        raise document.invalid(("remote",), "remote must be name:path, with a remote defined in rclone_config")
    for key, minimum in (("transfers", 1), ("bandwidth", 0), ("read_again_days", 0)):
        if values[key] < minimum:
            raise document.invalid((key,), f"{key} must be at least {minimum}")
    if values["rpo"] and not MIN_RPO <= values["rpo"] <= 86400:
        raise document.invalid(("rpo",), f"rpo (backup_offsite_rpo) must be 0, or {MIN_RPO} to 86400 seconds")
    if not all(PUBLIC_KEY.fullmatch(str(each)) for each in values["public_keys"].values()):
        raise document.invalid(("public_keys",), "public_keys must be as the module mysql_backup_key returns them")
    return Config(
        cluster=values["cluster"],
        directory=values["directory"],
        place=values["remote"],
        remote=Rclone(
            values["rclone"],
            values["rclone_config"],
            values["remote"],
            transfers=values["transfers"],
            bandwidth=values["bandwidth"],
        ),
        again=float(values["read_again_days"]) * 86400.0,
        rclone_config=values["rclone_config"],
        rpo=float(values["rpo"]),
        public_keys=values["public_keys"],
        accept_partial=values["accept_partial"],
    )
