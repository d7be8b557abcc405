# SPDX-License-Identifier: BSD-2-Clause
"""Write relay log files durably, and keep copies of what is removed from them. All functions raise ``OSError``."""

from __future__ import annotations

import contextlib
import errno
import os
import shutil
import stat
import tempfile
import time
from typing import Iterable, Mapping, Optional

from ..binlog import log_file
from ..binlog.archive import RESERVE
from ..binlog.log_keys import Key
from ..files import durable_file

DIRECTORY = "relay-logs"
"""Below the directory of the rejoin records."""
REPAIRED, DAMAGED, DISCARDED = "repaired", "damaged", "discarded"
KEPT = 5
"""Copies kept of each kind, so that routine repairs do not displace one with unapplied transactions."""


def write(path: str, chunks: Iterable[bytes], like: Optional[os.stat_result] = None, key: Optional[Key] = None) -> None:
    """Create or replace a file atomically.

    :param like: the file or directory whose owner it gets; by default it is private.
    :param key: encrypts it.
    """
    directory = os.path.dirname(path)
    temporary = os.path.join(directory, "lossless-relay-log.new")
    with contextlib.suppress(FileNotFoundError):
        os.unlink(temporary)
    try:
        with open(durable_file.open_file(temporary, os.O_WRONLY | os.O_CREAT), "wb") as stream:
            if like is not None:
                os.fchown(stream.fileno(), like.st_uid, like.st_gid)
                os.fchmod(stream.fileno(), stat.S_IMODE(like.st_mode) & 0o640)
            with log_file.writing(stream, key) as content:
                content.writelines(chunks)
        os.rename(temporary, path)
    except OSError:
        with contextlib.suppress(OSError):
            os.unlink(temporary)
        raise
    durable_file.sync_directory(directory)


def save(
    records: str, kind: str, files: Mapping[str, Iterable[bytes]], size: int, *, now: float, key: Optional[Key]
) -> str:
    """Write the files, of about ``size`` bytes together, to a new directory, and return its path."""
    parent = os.path.join(records, DIRECTORY)
    durable_file.make_directory(parent)
    if shutil.disk_usage(parent).free < size + min(size, RESERVE):
        raise OSError(errno.ENOSPC, f"no space for a copy of {size} bytes", parent)
    directory = tempfile.mkdtemp(prefix=time.strftime(f"{kind}-%Y%m%dT%H%M%SZ-", time.gmtime(now)), dir=parent)
    try:
        add(directory, files, key)
        durable_file.sync_directory(parent)
    except OSError:
        shutil.rmtree(directory, ignore_errors=True)
        raise
    return directory


def add(directory: str, files: Mapping[str, Iterable[bytes]], key: Optional[Key]) -> None:
    """Write files to a directory that ``save`` has created."""
    for name, chunks in files.items():
        write(os.path.join(directory, name), chunks, key=key)


def name_part(path: str, start: int) -> str:
    """Return the name for a copy of a file's bytes from ``start`` on."""
    return f"{os.path.basename(path)}.from-{start}"


def prune(newest: str) -> None:
    """Remove the oldest copies of the same kind as ``newest``, which stays even if the clock has gone back."""
    parent, own = os.path.split(newest)
    others = [name for name in os.listdir(parent) if name != own and name.split("-")[0] == own.split("-")[0]]
    for name in sorted(others, reverse=True)[KEPT - 1 :]:
        shutil.rmtree(os.path.join(parent, name), ignore_errors=True)
