# SPDX-License-Identifier: BSD-2-Clause
"""Getting a clone onto the disk while it is still being made: CLONE waits for the disk at its end.

Nothing counts for that: ``keep`` syncs every file once more. But the kernel tells of a failed write only once, so what
it tells here ends the backup.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import os
import threading
import time
from typing import Iterator

from ... import durable_file
from ..stored import Sealing, endings

_EVERY = 0.25
_WORTH_IT = 8 << 20
"""Bytes of a file."""
_REST = 20
"""Times as long as it took to list the files, which may be a million."""


@contextlib.contextmanager
def meanwhile(directory: str, sealing: Sealing) -> Iterator[None]:
    """Of a copy that stays as it is written; one that is compressed or encrypted afterwards need never reach the disk.

    :raises OSError: at its end.
    """
    if endings(sealing):
        yield
        return
    ended = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        work = thread.submit(_follow, directory, ended)
        try:
            yield
        finally:
            ended.set()
    work.result()


def _follow(directory: str, ended: threading.Event) -> None:
    synced: dict[str, int] = {}
    pause = _EVERY
    while not ended.wait(pause):
        began = time.monotonic()
        found = _large(directory)
        pause = max(_EVERY, _REST * (time.monotonic() - began))
        for path, changed in found.items():
            if synced.get(path) != changed and not ended.is_set():
                _sync(path)
        synced = found


def _large(directory: str) -> dict[str, int]:
    """With the time of their last change."""
    found: dict[str, int] = {}
    for place, _directories, names in os.walk(directory):
        for path in (os.path.join(place, name) for name in names):
            with contextlib.suppress(FileNotFoundError):
                about = os.lstat(path)
                if about.st_size >= _WORTH_IT:
                    found[path] = about.st_mtime_ns
    return found


def _sync(path: str) -> None:
    """Who writes the copy renames and removes files, too."""
    with contextlib.suppress(FileNotFoundError):
        handle = durable_file.open_file(path, os.O_RDONLY)
        try:
            os.fdatasync(handle)
        finally:
            os.close(handle)
