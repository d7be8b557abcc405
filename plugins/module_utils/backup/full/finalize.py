# SPDX-License-Identifier: BSD-2-Clause
"""Finalize a backup: compress and encrypt its files if requested, sync them and compute their checksums.

Also removes the remains of interrupted backups.
"""

from __future__ import annotations

import concurrent.futures
import ctypes
import hashlib
import os
import re
import shutil
from typing import Callable, Optional, Sequence

from ... import durable_file
from ..file_codec import FRAME, FileCodec, Writer, name_suffixes
from ..manifest import MANIFEST, METHODS, File

_LIBC = ctypes.CDLL(None)
_PUNCH_HOLE_EVERY = 64 << 20
_NAME = re.compile(rf"\d{{8}}T\d{{6}}Z-(?:{'|'.join(METHODS)})")

Read = Callable[[str, bytes], None]


def interrupted(full: str) -> list[str]:
    """Return the backup directories without a manifest. They are not listed as backups."""
    return sorted(
        name
        for name in os.listdir(full)
        if _NAME.fullmatch(name) and not os.path.lexists(os.path.join(full, name, MANIFEST))
    )


def remove_interrupted(full: str) -> list[str]:
    """Remove the remains of interrupted backups. The caller must hold the lock.

    :returns: their names.
    :raises OSError:
    """
    found = interrupted(full)
    for name in found:
        shutil.rmtree(os.path.join(full, name))
    return found


def finalize_files(
    directory: str,
    codec: FileCodec,
    ready: Sequence[File] = (),
    *,
    threads: int,
    on_progress: Optional[Callable[[int, int], None]] = None,
    read: Read = lambda _path, _piece: None,
) -> tuple[tuple[File, ...], int]:
    """Finalize every file of a backup.

    :param ready: the files that are already finalized.
    :param on_progress: called with the number of finished bytes and the total.
    :param read: called with every chunk, in order within a file, so that the backup is read only once.
    :returns: all files as stored, and the original size of those finalized here.
    :raises OSError:
    """
    known = {file.path for file in ready}
    pending = [
        (os.lstat(path).st_size, path)
        for parent, _directories, names in os.walk(directory)
        for path in (os.path.join(parent, name) for name in names)
        if os.path.relpath(path, directory) not in known
    ]
    total, done = sum(size for size, _path in pending), 0
    files = list(ready)
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        work = {
            pool.submit(_finalize_file, directory, path, codec, read): size
            for size, path in sorted(pending, reverse=True)
        }
        try:
            for each in concurrent.futures.as_completed(work):
                files.append(each.result())
                done += work[each]
                if on_progress is not None:
                    on_progress(done, total)
        except OSError:
            for each in work:
                each.cancel()
            raise
    for parent, _directories, _names in os.walk(directory):
        durable_file.sync_directory(parent)
    return tuple(sorted(files, key=lambda file: file.path)), total


def store(directory: str, name: str, content: bytes, codec: FileCodec) -> File:
    """Write a finalized file directly, so that its content is never on disk unencrypted.

    :raises OSError:
    """
    path = name + name_suffixes(codec)
    target = durable_file.open_file(os.path.join(directory, path), os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode=0o640)
    try:
        writer = Writer(target, codec)
        writer.write(content)
        writer.close()
        os.fsync(target)
    finally:
        os.close(target)
    return File(path, writer.stored_size, writer.stored_sha256)


def _finalize_file(directory: str, path: str, codec: FileCodec, read: Read) -> File:
    ending = name_suffixes(codec)
    name = os.path.relpath(path, directory) + ending
    if not ending:
        return _finalize_plain(path, name, read)
    source = durable_file.open_file(path, os.O_RDWR)
    try:
        target = durable_file.open_file(path + ending, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode=0o640)
        try:
            writer = Writer(target, codec)
            while chunk := os.read(source, FRAME):
                read(path, chunk)
                writer.write(chunk)
                _punch_hole(source, writer.size)
            writer.close()
            os.fsync(target)
        finally:
            os.close(target)
    finally:
        os.close(source)
    os.unlink(path)
    return File(name, writer.stored_size, writer.stored_sha256)


def _punch_hole(handle: int, size: int) -> None:
    """Free the part of a file that has been read, so that it never takes twice its size on disk.

    This has no effect on file systems that cannot punch holes.
    """
    if size % _PUNCH_HOLE_EVERY < FRAME:
        keep_size_and_punch_hole = 0x01 | 0x02
        _LIBC.fallocate(handle, keep_size_and_punch_hole, ctypes.c_int64(0), ctypes.c_int64(size))


def _finalize_plain(path: str, name: str, read: Read) -> File:
    digest, size = hashlib.sha256(), 0
    handle = durable_file.open_file(path, os.O_RDONLY)
    try:
        with concurrent.futures.ThreadPoolExecutor(1) as syncer:
            synced = syncer.submit(os.fsync, handle)
            while chunk := os.read(handle, FRAME):
                read(path, chunk)
                digest.update(chunk)
                size += len(chunk)
            synced.result()
    finally:
        os.close(handle)
    return File(name, size, digest.hexdigest())
