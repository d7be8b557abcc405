# SPDX-License-Identifier: BSD-2-Clause
"""The local record of a rewind: written before the binlog is truncated, and kept until the server is verified.

It is one file, replaced atomically, outside the data directory. A rewind interrupted at any point is therefore known to
have started, and the server is not registered before it has been compared with the new primary.
"""

from __future__ import annotations

import dataclasses
import json
import os
from typing import Optional

from ..errors import HaError
from ..files import durable_file

NAME = "rejoin.json"
DIRECTORY = "/var/lib/lossless-mysql-ha/rejoin"

CUTTING = "cutting"


@dataclasses.dataclass(frozen=True)
class Record:
    """The contents of ``rejoin.json``.

    :param state: ``cutting`` (started; the binlog shows whether it was truncated), or the final state
        (``server/state.Rejoin``).
    :param gtids: the unacknowledged transactions.
    :param archive: the rejoin archive with their events.
    :param kept: the file with an exact copy of the truncated bytes.
    :param sha256: the checksum of ``kept``.
    """

    state: str
    server_uuid: str
    successor_uuid: str
    term: int
    gtids: str
    file: str
    offset: int
    size: int
    archive: str
    kept: str
    sha256: str
    at: float
    why: str = ""

    @property
    def pending(self) -> bool:
        return self.state == CUTTING


def read(directory: str = DIRECTORY) -> Optional[Record]:
    """Return the record, or None if this server was never rewound.

    :raises HaError: ``record_unreadable``.
    """
    path = os.path.join(directory, NAME)
    try:
        with open(path, encoding="utf-8") as stream:
            return Record(**json.load(stream))
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError) as error:
        raise HaError(
            "record_unreadable",
            f"cannot read {path}: {error}",
            evidence={"path": path},
            next_step="This file records what was truncated from the binlog; without it this server cannot be verified."
            " Save a copy, then rebuild the server with the playbook lossless.mysql_ha.replace_server.",
        ) from error


def write(record: Record, directory: str = DIRECTORY) -> None:
    """Write the record and sync it to disk.

    :raises HaError: ``record_unwritable``.
    """
    write_json(directory, NAME, dataclasses.asdict(record), "The binlog was not truncated.")


def write_json(directory: str, name: str, values: object, consequence: str) -> None:
    path = os.path.join(directory, name)
    try:
        durable_file.make_directory(directory)
        durable_file.replace(path, json.dumps(values) + "\n").close()
    except OSError as error:
        raise HaError(
            "record_unwritable",
            f"cannot write {path}: {error.strerror or error}",
            evidence={"path": path, "errno": error.errno},
            next_step=f"Free disk space on that file system. {consequence}",
        ) from error
