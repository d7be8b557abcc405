# SPDX-License-Identifier: BSD-2-Clause
"""How a data file is stored: a large one in parts, and a sparse one with its length, so that its holes can be restored.

Each part is a file of its own (``t.ibd.part00000.zst``). So all cores can compress, encrypt, checksum and unpack one
table, and an interrupted upload repeats one part at most.
"""

from __future__ import annotations

import os
from typing import Iterable, Optional

from .file_codec import ENC, FRAME, ZST
from .manifest import File

SPLIT_ABOVE = 128 << 20
_PARTS = 64
_LARGEST_PART = 1 << 30
_BLOCK = 4096
_ZEROS = bytes(_BLOCK)


def parts(size: int) -> list[tuple[str, Optional[int], int]]:
    """Return the name suffix, ``File.offset`` and length of each part of a file."""
    if size <= SPLIT_ABOVE:
        return [("", None, size)]
    length = min(max(size // _PARTS, SPLIT_ABOVE // 4, FRAME), _LARGEST_PART) // FRAME * FRAME
    return [(f".part{number:05}", at, min(length, size - at)) for number, at in enumerate(range(0, size, length))]


def plain_name(path: str) -> str:
    """Return the path without its encryption and compression suffixes."""
    return path.removesuffix(ENC).removesuffix(ZST)


def original_name(file: File) -> str:
    """Return the path of the file that this is the content of, or a part of."""
    return plain_name(file.path) if file.offset is None else plain_name(file.path).rpartition(".part")[0]


def hole_size(path: str) -> int:
    """Return the bytes that holes save. Few blocks alone are no evidence: the file system may compress."""
    info = os.lstat(path)
    unallocated = info.st_size - info.st_blocks * 512
    if unallocated < _BLOCK:
        return 0
    with open(path, "rb", buffering=0) as file:
        return unallocated if os.lseek(file.fileno(), 0, os.SEEK_HOLE) < info.st_size else 0


def write(path: str, chunks: Iterable[bytes], offset: int = 0, sparse_size: int = 0) -> None:
    """Write a new file, or one of its parts while other threads write the others.

    :raises OSError:
    """
    handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o666)
    try:
        if sparse_size:
            # XFS would preallocate behind the end of a growing file, and so fill the holes.
            os.ftruncate(handle, sparse_size)
        for chunk in chunks:
            view, begin = memoryview(chunk), 0
            for at in range(0, len(chunk), _BLOCK) if sparse_size else ():
                if chunk.startswith(_ZEROS, at):
                    _write_at(handle, view[begin:at], offset + begin)
                    begin = at + _BLOCK
            _write_at(handle, view[begin:], offset + begin)
            offset += len(chunk)
    finally:
        os.close(handle)


def copy(source: str, target: str) -> None:
    """Copy a file with its holes."""
    with open(source, "rb") as file:
        sparse_size = os.path.getsize(source) if hole_size(os.path.realpath(source)) else 0
        write(target, iter(lambda: file.read(FRAME), b""), 0, sparse_size)


def _write_at(handle: int, data: memoryview, offset: int) -> None:
    while data:
        written = os.pwrite(handle, data, offset)
        data, offset = data[written:], offset + written
