# SPDX-License-Identifier: BSD-2-Clause
"""Write ``status.json``, the archiver's report for other processes."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import time
from typing import Optional

from ...files import atomic_json
from .. import signature
from ..repository import Repository
from .archive import STATUS, Archive

STREAMING, CONNECTING, STOPPED, FAILED = "streaming", "connecting", "stopped", "failed"


@dataclasses.dataclass(frozen=True)
class Status:
    """The content of ``status.json``, written about once a second.

    :param durable_at: commit time of the last transaction on disk, in microseconds since the epoch.
    :param lag_s: the age of that commit; 0 if the source is idle; None while not streaming.
    :param previous: the Previous_gtids of the current file; None if not known yet.
    :param complete_at: the last Unix time at which the source had nothing more to send; 0 if unknown.
    :param encrypted_prefix: see ``PartialBinlog``. Through it, the signature covers the open file.
    :param key: signs the status, and is not written.
    """

    at: float
    state: str
    source: str = ""
    server_uuid: str = ""
    epoch: str = ""
    file: str = ""
    position: int = 0
    durable: str = ""
    durable_at: int = 0
    lag_s: Optional[float] = None
    message: str = ""
    previous: Optional[str] = None
    engine: str = ""
    complete_at: float = 0.0
    encrypted_prefix: tuple[int, str] = (0, "")
    key: Optional[bytes] = dataclasses.field(default=None, repr=False)


def of(archive: Archive, state: str, *, complete_at: float) -> Status:
    """Return the status of an archive, without the fields about the connection."""
    known = archive.known
    return Status(
        time.time(),
        state,
        server_uuid=known.server_uuid,
        epoch=archive.epoch,
        file=known.file,
        position=known.size,
        durable=str(archive.durable),
        durable_at=archive.durable_at,
        previous=None if archive.held_before is None else str(archive.held_before),
        complete_at=complete_at,
        encrypted_prefix=archive.encrypted_prefix,
        key=archive.key,
    )


def path_of(repository: Repository) -> str:
    return os.path.join(repository.stream, STATUS)


def last_complete_at(repository: Repository, epoch: str) -> float:
    """Return ``complete_at`` of the status that an earlier process wrote in this epoch; 0 without one."""
    with contextlib.suppress(OSError, ValueError, TypeError, KeyError):
        with open(path_of(repository), encoding="utf-8") as file:
            found = json.load(file)
        return float(found["complete_at"]) if found["epoch"] == epoch else 0.0
    return 0.0


def write(repository: Repository, status: Status) -> None:
    """Replace the status. It is worthless after a crash, so it is not synced.

    :raises OSError:
    """
    path, values = path_of(repository), {name: value for name, value in vars(status).items() if name != "key"}
    if status.key is not None:
        values = signature.sign_status(status.key, repository.cluster, values)
    atomic_json.write(path, values, temporary=f"{path}.new", mode=0o666)
