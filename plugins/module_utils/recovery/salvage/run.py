# SPDX-License-Identifier: BSD-2-Clause
"""The steps on the backup host that bring the surviving transactions into the repository.

The playbook carries the bytes from host to host, into a spool file next to the clone donor.
"""

from __future__ import annotations

import base64
import contextlib
import os
from typing import Any, Iterator, Sequence

from ...backup import repository_reader, timeline
from ...backup.file_codec import FileCodec
from ...backup.repository import Repository
from ...errors import HaError
from ...files import durable_file
from ...gtid import GtidSet
from ...restore.request import Request
from .. import summary
from ..checkpoint_file import CheckpointFile, progress
from . import plan, store
from .model import ArchiveEnd, Log


def _decide(into: str, run_id: str, end: ArchiveEnd, logs: Sequence[Log]) -> plan.Salvage:
    archived = CheckpointFile(into).of_run(run_id).archived_servers
    # The encrypted files of a server that was archived while it ran hold nothing new.
    return plan.decide(end, [each for each in logs if each.series or each.server_uuid not in archived])


def select(into: str, run_id: str, end: ArchiveEnd, logs: Sequence[Log]) -> dict[str, Any]:
    """Return the ``chunks`` to transfer, and by host the ``unusable_files`` to keep."""
    salvage = _decide(into, run_id, end, logs)
    files: dict[str, list[str]] = {}
    for each in salvage.unusable:
        files[each.log.host] = sorted({*files.get(each.log.host, ()), *each.paths})
    chunks, offset = [], 0
    for host, ranges in plan.chunks(salvage.pieces):
        chunks.append({"host": host, "ranges": ranges, "offset": offset})
        offset += sum(stop - start for _path, start, stop in ranges)
    return {"chunks": chunks, "unusable_files": files, "changed": False}


def receive(into: str, offset: int, data: str) -> None:
    """Write a chunk, given in Base64, to the spool file.

    :raises HaError: ``restore_place_unusable``.
    """
    with _spool_errors(into):
        handle = durable_file.open_file(CheckpointFile(into).spool, os.O_WRONLY | os.O_CREAT)
        with open(handle, "wb") as spool:
            spool.truncate(spool.seek(offset))
            spool.write(base64.b64decode(data))


def archive(request: Request, run_id: str, end: ArchiveEnd, logs: Sequence[Log], codec: FileCodec) -> dict[str, Any]:
    """Archive the received chunks. Return the checkpoint, and ``archived``: every transaction in the repository.

    :raises HaError: they could not be archived. No data was overwritten.
    """
    file, salvage = CheckpointFile(request.into), _decide(request.into, run_id, end, logs)
    repository, checkpoint = Repository.open(request.directory, request.cluster), file.of_run(run_id)
    unusable = list(summary.unusable(salvage))
    # Hosts that an earlier run has wiped no longer report theirs.
    earlier = checkpoint.unusable if checkpoint.restored and not salvage.pieces else ()
    if salvage.pieces:
        file.remove_donor()
        recovered = str(GtidSet.parse(checkpoint.recovered) | salvage.gtids)
        checkpoint = file.write(checkpoint, restored={}, recovered=recovered, complete=False)
        with _spool_errors(request.into), open(file.spool, "rb") as spool:
            store.append(repository, codec, end.gtids, salvage, spool)
    file.remove_spool()
    checkpoint = file.write(file.of_run(run_id), unusable=list(dict.fromkeys([*earlier, *unusable])))
    archived = timeline.stored(repository_reader.read(repository))
    return {**progress(checkpoint), "archived": str(archived), "warnings": unusable, "changed": bool(salvage.pieces)}


@contextlib.contextmanager
def _spool_errors(into: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise HaError(
            "restore_place_unusable",
            f"cannot store the surviving transactions in {error.filename or os.path.dirname(into)}: {error.strerror}",
            evidence={"directory": into, "errno": error.errno},
            next_step="Free disk space on the backup host, and run the playbook again. No data was overwritten.",
        ) from error
