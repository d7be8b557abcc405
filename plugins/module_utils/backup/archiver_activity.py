# SPDX-License-Identifier: BSD-2-Clause
"""What the binlog archiver is doing, as a reader of the repository sees it."""

from __future__ import annotations

import contextlib
import os
import re
import time

from .contents import Contents
from .index import Closed
from .names import binlog_sort_key
from .repository import Repository
from .stream.status import STREAMING

_FILE = re.compile(r".+\.\d{6,}")
"""A binlog file name without the suffixes that the repository adds."""
_MAX_STATUS_AGE = 30.0
"""Age in seconds of the archiver's status after which it counts as stopped."""


def is_running(contents: Contents) -> bool:
    status = contents.status
    return status is not None and bool(status.epoch) and abs(time.time() - status.at) <= _MAX_STATUS_AGE


def is_streaming(contents: Contents) -> bool:
    return contents.status is not None and contents.status.state == STREAMING and is_running(contents)


def is_finalizing(repository: Repository, contents: Contents) -> bool:
    """Return whether a closed file is being compressed: it is then neither in the index nor the current file."""
    status = contents.status
    if status is None or not is_running(contents):
        return False
    closed = {each.file for each in contents.entries if isinstance(each, Closed) and each.epoch == status.epoch}
    with contextlib.suppress(OSError):
        names = os.listdir(os.path.join(repository.stream, status.epoch))
        on_disk = {found[0] for found in map(_FILE.match, names) if found}
        return any(binlog_sort_key(file) < binlog_sort_key(status.file) for file in on_disk - closed)
    return False
