# SPDX-License-Identifier: BSD-2-Clause
"""Read the backup repository after the binlog archiver has finalized the files that it closed.

While a file is being compressed it is neither in the index nor the current file. For those seconds it would look like a
gap, or be missed.
"""

from __future__ import annotations

import contextlib
import os
import re
import time

from ..backup import repository_reader
from ..backup.contents import Contents
from ..backup.index import Closed
from ..backup.names import binlog_sort_key
from ..backup.repository import Repository

_FILE = re.compile(r".+\.\d{6,}")
"""A binlog file name without the suffixes that the repository adds."""
_POLL_INTERVAL = 0.5
_MAX_STATUS_AGE = 30.0
"""Age in seconds of the archiver's status after which it counts as stopped and is not waited for."""
_MAX_WAIT = 600.0


def read(repository: Repository) -> Contents:
    deadline = time.monotonic() + _MAX_WAIT
    while _is_finalizing(repository, contents := repository_reader.read(repository)) and time.monotonic() < deadline:
        time.sleep(_POLL_INTERVAL)
    return contents


def _is_finalizing(repository: Repository, contents: Contents) -> bool:
    status = contents.status
    if status is None or not status.epoch or abs(time.time() - status.at) > _MAX_STATUS_AGE:
        return False
    closed = {each.file for each in contents.entries if isinstance(each, Closed) and each.epoch == status.epoch}
    with contextlib.suppress(OSError):
        names = os.listdir(os.path.join(repository.stream, status.epoch))
        on_disk = {found[0] for found in map(_FILE.match, names) if found}
        return any(binlog_sort_key(file) < binlog_sort_key(status.file) for file in on_disk - closed)
    return False
