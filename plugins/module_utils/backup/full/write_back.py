# SPDX-License-Identifier: BSD-2-Clause
"""Flush a clone to disk while it is being written, because CLONE waits for the disk at its end.

Durability does not depend on this: finalizing syncs every file again. But the kernel reports a failed write only once,
so an error seen here fails the backup.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import os
import threading
import time
from typing import Iterator

from ...files import durable_file
from ..file_codec import FileCodec, name_suffixes

_EVERY = 0.25
_MIN_SIZE = 8 << 20
"""Minimum size in bytes of a file that is flushed early."""
_PAUSE_FACTOR = 20
"""The pause, as a multiple of the time it took to list the files; there may be a million."""


@contextlib.contextmanager
def flush_in_background(directory: str, codec: FileCodec) -> Iterator[None]:
    """Flush large files in the background. Skipped if they are compressed or encrypted (and so rewritten) later.

    :raises OSError: when the block ends.
    """
    if name_suffixes(codec):
        yield
        return
    ended = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        work = thread.submit(_flush_loop, directory, ended)
        try:
            yield
        finally:
            ended.set()
    work.result()


def _flush_loop(directory: str, ended: threading.Event) -> None:
    synced: dict[str, int] = {}
    pause = _EVERY
    while not ended.wait(pause):
        began = time.monotonic()
        found = _large_files(directory)
        pause = max(_EVERY, _PAUSE_FACTOR * (time.monotonic() - began))
        for path, changed in found.items():
            if synced.get(path) != changed and not ended.is_set():
                _sync(path)
        synced = found


def _large_files(directory: str) -> dict[str, int]:
    """Return the large files with their modification times."""
    found: dict[str, int] = {}
    for parent, _directories, names in os.walk(directory):
        for path in (os.path.join(parent, name) for name in names):
            with contextlib.suppress(FileNotFoundError):
                info = os.lstat(path)
                if info.st_size >= _MIN_SIZE:
                    found[path] = info.st_mtime_ns
    return found


def _sync(path: str) -> None:
    """Sync a file, which CLONE may have renamed or removed meanwhile."""
    with contextlib.suppress(FileNotFoundError):
        handle = durable_file.open_file(path, os.O_RDONLY)
        try:
            os.fdatasync(handle)
        finally:
            os.close(handle)
