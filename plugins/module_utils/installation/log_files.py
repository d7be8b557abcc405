# SPDX-License-Identifier: BSD-2-Clause
"""Read the end of a file, or of a log and its rotated files."""

from __future__ import annotations

import contextlib
import glob
import gzip
import os
import stat
import zlib
from typing import BinaryIO, Iterator

TAIL_BYTES = 1 << 20
_UNREADABLE = (".bz2", ".lz4", ".xz", ".zst")


def read_tail(path: str) -> list[str]:
    """Return the whole lines at the end of a file."""
    return _whole_lines(_read_last(path, TAIL_BYTES + 1), TAIL_BYTES)


def read_with_rotated(path: str, size: int = TAIL_BYTES) -> Iterator[tuple[str, list[str]]]:
    """Yield the name and last lines of a log, then those of its rotated files, newest first, until ``size`` is read.

    A log may be a link to any file, so the caller must pass on only the lines that it recognizes.
    """
    rotated = filter(os.path.isfile, glob.glob(f"{glob.escape(path)}[.-]*"))
    for each in filter(os.path.isfile, (path, *sorted(rotated, key=os.path.getmtime, reverse=True))):
        if each.endswith(_UNREADABLE):
            yield f"{each} (not read: only gzip is supported)", []
            continue
        tail = _read_last(os.path.realpath(each), size + 1)
        yield each, _whole_lines(tail, size)
        size -= len(tail)
        if size <= 0:
            return


def _whole_lines(tail: bytes, size: int) -> list[str]:
    """Drop the partial first line. Of a longer file, ``tail`` has one byte more than ``size``, which may end it."""
    return (tail.partition(b"\n")[2] if len(tail) > size else tail).decode(errors="replace").splitlines()


def _read_last(path: str, size: int) -> bytes:
    """Other users own some of these directories, so follow no link and open no pipe."""
    with open(os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb") as file:
        found = os.fstat(file.fileno())
        if not stat.S_ISREG(found.st_mode):
            return b""
        if path.endswith(".gz"):
            return _decompress_last(file, size)
        file.seek(max(found.st_size - size, 0))
        return file.read(size)


def _decompress_last(file: BinaryIO, size: int) -> bytes:
    tail = bytearray()
    # logrotate may still be writing the file.
    with contextlib.suppress(EOFError, zlib.error), gzip.open(file) as content:
        while piece := content.read1(TAIL_BYTES):
            tail += piece
            del tail[:-size]
    return bytes(tail)
