# SPDX-License-Identifier: BSD-2-Clause
"""Store with a dump the XA transactions that were prepared at its snapshot; see ``backup/prepared_xa.py``."""

from __future__ import annotations

import json
import os
import time
from typing import Iterable, Optional

from ...errors import HaError
from ...files import durable_file
from ...gtid import GtidSet
from ...server.deadline import Deadline
from ...server.xa import Prepared
from .. import prepared_xa, repository_reader
from ..archiver_activity import is_finalizing, is_running
from ..contents import Contents
from ..repository import Repository

_ARCHIVER_TIMEOUT = 60.0
"""Seconds for a running archiver to reach the snapshot."""
_POLL_INTERVAL = 0.5


def store(
    repository: Repository, directory: str, key: Optional[bytes], snapshot: GtidSet, prepared: Prepared
) -> tuple[str, ...]:
    """Write the record and the script into the backup's directory, and return warnings.

    :raises HaError: ``xa_prepare_missing``: no restore of this dump could ever pass the commit.
    :raises OSError:
    """
    xids = set(prepared.xids)
    contents = _archive_with(repository, snapshot) if xids else None
    warnings: tuple[str, ...] = ()
    stored: set[str] = set()
    if contents is not None:
        search = prepared_xa.ArchiveSearch(repository, contents, key, time.time())
        found = search.prepared_at(snapshot, xids, enough=prepared.with_changes)
        stored = prepared_xa.xids_of(found)
        if len(stored) < prepared.with_changes:
            missing = xids - stored
            raise HaError(
                "xa_prepare_missing",
                "the dump was discarded: it lacks the rows of XA transactions that were prepared before the oldest"
                f" archived binlog, or in a gap: {prepared_xa.listed(missing)}",
                evidence={"xids": sorted(missing)},
                next_step="Take the backup with the method clone, which includes them. Or have the transaction manager"
                " finish them (XA RECOVER CONVERT XID on the primary lists them), then take the dump again.",
            )
        _write(directory, prepared_xa.SCRIPT, prepared_xa.script(found))
        # The others changed nothing and were not logged, and neither will their commit be.
        xids = stored
    elif prepared.with_changes:
        warnings = (
            f"the dump lacks the rows of prepared XA transactions ({prepared_xa.listed(xids)}), because the binlog"
            " archiver has not reached its snapshot. A restore needs the binlog with their XA PREPARE: start the"
            " archiver and take the backup again, or use the method clone",
        )
    record = {"prepared": sorted(xids), "stored": sorted(stored)}
    _write(directory, prepared_xa.RECORD, [json.dumps(record).encode() + b"\n"])
    return warnings


def _archive_with(repository: Repository, snapshot: GtidSet) -> Optional[Contents]:
    """Return the repository's contents once the snapshot's transactions are archived; None if they are not in time."""
    for _poll in Deadline(_ARCHIVER_TIMEOUT).polls(_POLL_INTERVAL):
        contents = repository_reader.read(repository)
        status = contents.status
        if status is not None and snapshot <= status.durable and not is_finalizing(repository, contents):
            return contents
        if not is_running(contents):
            break
    return None


def _write(directory: str, name: str, pieces: Iterable[bytes]) -> None:
    handle = durable_file.open_file(os.path.join(directory, name), os.O_WRONLY | os.O_CREAT)
    with open(handle, "wb") as file:
        file.writelines(pieces)
