# SPDX-License-Identifier: BSD-2-Clause
"""Append to the binlog index, which has two writers: the binlog archiver and retention.

Each line contains the checksum of the previous one. So a writer locks the file, reads the last line and appends. It
keeps neither an open file nor a checksum between appends.
"""

from __future__ import annotations

import fcntl
import os
from typing import Iterable, Optional

from ..errors import os_error
from ..files import durable_file
from . import index, signature
from .repository import Repository
from .repository_reader import INDEX


def append(repository: Repository, entries: Iterable[index.Entry], key: Optional[bytes] = None) -> None:
    """Append entries and sync them to disk. Waits for a concurrent append, which takes milliseconds.

    :param key: signs each line, and through the checksums all lines before it.
    :raises HaError: ``index_unwritable``; none of the entries was appended.
    """
    path = os.path.join(repository.stream, INDEX)
    try:
        handle = durable_file.open_file(path, os.O_RDWR | os.O_APPEND | os.O_CREAT, mode=0o640)
        try:
            fcntl.flock(handle, fcntl.LOCK_EX)
            file = durable_file.DurableFile(handle)
            before = _last_digest(handle)
            lines = []
            for entry in entries:
                lines.append(signature.sign_json(key, repository.cluster, signature.INDEX, index.line(entry, before)))
                before = index.digest(lines[-1])
            file.append("".join(f"{line}\n" for line in lines))
            durable_file.sync_directory(repository.stream)
        finally:
            os.close(handle)
    except OSError as error:
        next_step = "Free up disk space on the backup host, or correct the owner of that file, then run it again."
        raise os_error("index_unwritable", path, error, next_step, path=path) from error


def _last_digest(handle: int) -> str:
    """Return the checksum of the last complete line, or "" if there is none."""
    end = os.fstat(handle).st_size
    size = 4096
    while True:
        begin = max(end - size, 0)
        complete, newline, _torn = os.pread(handle, end - begin, begin).rpartition(b"\n")
        if not newline:
            if begin == 0:
                return ""
        elif b"\n" in complete or begin == 0:
            return index.digest(complete.rpartition(b"\n")[2].decode())
        size *= 4
