# SPDX-License-Identifier: BSD-2-Clause
"""Crash-safe files and directories: appended lines are on disk before the call returns.

These functions raise only ``OSError``; the caller knows what a write failure means for its file. One rule applies
everywhere: data that could not be synced to disk is removed from the file, and the caller must not act on it.
"""

from __future__ import annotations

import contextlib
import errno
import fcntl
import json
import os
import stat
from typing import Any, Iterator, Optional

# A user with write access to the directory could replace a file with a symlink or a hard link, and so make the process
# that opens it, possibly root, write to any file.
_SAFE = os.O_CLOEXEC | os.O_NOFOLLOW


class DurableFile:
    """An append-only file of lines. The caller must ensure a single writer. Not thread-safe."""

    def __init__(self, handle: int) -> None:
        """Take ownership of an open file. A partial last line left by a crash is overwritten by the next append.

        :raises OSError:
        """
        self._handle = handle
        self._complete_length = _complete_length(handle, os.fstat(handle).st_size)

    @classmethod
    def open(
        cls,
        path: str,
        *,
        create: bool = True,
        mode: int = 0o600,
        group: Optional[int] = None,
        directory: Optional[int] = None,
    ) -> DurableFile:
        """Open a file for appending. If the file is created, its directory entry is synced before this returns.

        :param mode: the mode of a new file, regardless of the umask.
        :param group: the group of a new file; by default the group of the process.
        :param directory: descriptor of the directory that ``path`` is relative to, if any.
        :raises OSError:
        """
        flags = os.O_RDWR | os.O_APPEND
        try:
            handle = open_file(path, flags, directory=directory)
            created = False
        except FileNotFoundError:
            if not create:
                raise
            handle = open_file(path, flags | os.O_CREAT, mode=mode, group=group, directory=directory)
            created = True
        try:
            if created:
                _sync_parent(path, directory)
            return cls(handle)
        except OSError:
            os.close(handle)
            raise

    def append(self, text: str) -> None:
        """Append complete lines and sync them to disk. On failure, leave the file unchanged.

        :raises OSError: nothing was appended.
        """
        data = text.encode()
        try:
            # Remove partial data left by a crash, or by an earlier failure that could not be rolled back.
            if os.fstat(self._handle).st_size > self._complete_length:
                os.ftruncate(self._handle, self._complete_length)
            _write(self._handle, data)
            os.fdatasync(self._handle)
        except OSError:
            # Roll back even if only the sync failed: data that is not durable must not be read at the next start.
            with contextlib.suppress(OSError):
                os.ftruncate(self._handle, self._complete_length)
            raise
        self._complete_length += len(data)

    def fileno(self) -> int:
        return self._handle

    def close(self) -> None:
        os.close(self._handle)


def open_file(
    path: str, flags: int, *, mode: int = 0o600, group: Optional[int] = None, directory: Optional[int] = None
) -> int:
    """Open a regular file, rejecting symlinks and files with more than one hard link.

    :param mode: the mode of a new file, regardless of the umask.
    :param group: the group of a new file; by default the group of the process.
    :raises OSError:
    """
    created = -1
    if flags & os.O_CREAT:
        with contextlib.suppress(FileExistsError):
            created = os.open(path, flags | os.O_EXCL | _SAFE, 0o600, dir_fd=directory)
    # Open without blocking: the path may be a FIFO that has no writer.
    handle = created if created >= 0 else os.open(path, flags | _SAFE | os.O_NONBLOCK, dir_fd=directory)
    try:
        if created >= 0:
            set_permissions(created, mode, group)
        info = os.fstat(handle)
        if not stat.S_ISREG(info.st_mode) or info.st_nlink > 1:
            raise OSError(errno.EMLINK, "not a regular file with a single hard link", path)
    except OSError:
        os.close(handle)
        raise
    return handle


def lock_file(path: str, *, mode: int = 0o600) -> int:
    """Lock a file exclusively until the returned handle is closed. Create the file if it is missing.

    A file of another user that is only readable is locked too, if the file system supports that.

    :raises BlockingIOError: another process holds the lock.
    :raises OSError:
    """
    try:
        handle = open_file(path, os.O_RDWR | os.O_CREAT, mode=mode)
    except PermissionError:
        handle = open_file(path, os.O_RDONLY)
    try:
        fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        os.close(handle)
        raise
    return handle


def is_locked(handle: int) -> bool:
    """Return whether the file is locked exclusively. If not, this handle holds a shared lock until it is closed."""
    try:
        fcntl.flock(handle, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    return False


def set_permissions(handle: int, mode: int, group: Optional[int]) -> None:
    """Set the mode and group of a file or directory that this process owns.

    The mode has no setgid bit, which a hardened service may not set: the group is set explicitly instead of inherited.

    :raises OSError:
    """
    info = os.fstat(handle)
    if group is not None and info.st_gid != group:
        os.fchown(handle, -1, group)
    if stat.S_IMODE(info.st_mode) & 0o777 != mode:
        os.fchmod(handle, mode)


def replace(path: str, text: str, *, mode: int = 0o600) -> DurableFile:
    """Atomically replace a file with ``text``, and return the new file open for appending.

    :raises OSError: the old file is still in place. If only the directory sync failed, either file may be.
    """
    temporary = f"{path}.new"
    with contextlib.suppress(FileNotFoundError):
        os.unlink(temporary)
    created = DurableFile.open(temporary, mode=mode)
    try:
        created.append(text)
        os.rename(temporary, path)
        sync_directory(os.path.dirname(path))
    except OSError:
        created.close()
        raise
    return created


def read_json_or_empty(path: str) -> dict[str, Any]:
    """Return the JSON object in a file that may be missing, unreadable or invalid. It is empty in those cases."""
    try:
        with open(path, encoding="utf-8") as stream:
            document = json.load(stream)
    except (OSError, ValueError):
        return {}
    return document if isinstance(document, dict) else {}


def read_complete_lines(handle: int) -> Iterator[str]:
    """Yield the lines of an open file without line endings, ignoring a last line that a crash left incomplete.

    This function takes ownership of the handle, and closes it after the last line.

    :raises OSError:
    """
    with open(handle, encoding="utf-8", errors="replace", newline="\n") as lines:
        for line in lines:
            if not line.endswith("\n"):
                return
            yield line[:-1]


def make_directory(path: str, *, mode: int = 0o700) -> None:
    """Create a directory and its missing parents, and sync each new directory entry.

    :raises OSError:
    """
    missing = []
    parent = os.path.abspath(path)
    while not os.path.lexists(parent):
        missing.append(parent)
        parent = os.path.dirname(parent)
    os.makedirs(path, mode=mode, exist_ok=True)
    for created in reversed(missing):
        sync_directory(os.path.dirname(created))


def sync_directory(path: str) -> None:
    """Sync a directory's entries to disk.

    :raises OSError:
    """
    handle = os.open(path or ".", os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)


def _sync_parent(path: str, directory: Optional[int]) -> None:
    if directory is None:
        sync_directory(os.path.dirname(path))
    else:
        os.fsync(directory)


def _complete_length(handle: int, size: int) -> int:
    """Return the length of the file in bytes, up to the end of its last complete line."""
    end = size
    while end > 0:
        begin = max(end - 4096, 0)
        found = os.pread(handle, end - begin, begin).rfind(b"\n")
        if found >= 0:
            return begin + found + 1
        end = begin
    return 0


def _write(handle: int, data: bytes) -> None:
    """Write all of ``data``. A file system that fills up reports a short write only through the byte count."""
    while data:
        data = data[os.write(handle, data) :]
