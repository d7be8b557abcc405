# SPDX-License-Identifier: BSD-2-Clause
"""Resolve a path for root, so that a user who can write to one of its directories cannot redirect it."""

from __future__ import annotations

import contextlib
import errno
import os
import stat
from typing import Iterator

_MAX_LINKS = 40


class UnsafeLink(OSError):
    """A link that an unprivileged user may have made leads to a file of another user."""

    def __init__(self, name: str) -> None:
        super().__init__(errno.EPERM, f"{name} is an unprivileged user's link to a file of another user")


@contextlib.contextmanager
def pinned(path: str) -> Iterator[str]:
    """Yield a name that keeps referring to the file or directory that is at ``path`` now.

    Links are followed if only root can have made them, or if they lead to a file of their own owner.

    :raises OSError: ``UnsafeLink`` for any other link.
    """
    if os.geteuid() or not hasattr(os, "O_PATH"):
        os.stat(path)
        yield path
        return
    with contextlib.ExitStack() as handles:
        try:
            root = os.open("/", os.O_PATH)
            handles.callback(os.close, root)
            absolute = path if os.path.isabs(path) else os.path.join(os.getcwd(), path)
            name = f"/proc/self/fd/{_walk(root, absolute, handles, _MAX_LINKS)}"
        except OSError as error:
            error.filename = path
            raise
        try:
            yield name
        except OSError as error:
            if f"{error.filename}/".startswith(f"{name}/"):
                error.filename = path + error.filename[len(name) :]
            raise


def _walk(handle: int, path: str, handles: contextlib.ExitStack, links_left: int) -> int:
    """Open a path relative to ``handle``, one component at a time."""
    if not links_left:
        raise OSError(errno.ELOOP, os.strerror(errno.ELOOP))
    for name in filter(None, ["/" if path.startswith("/") else "", *path.split("/")]):
        parent, directory = handle, os.fstat(handle)
        is_shared = directory.st_uid != 0 or directory.st_mode & 0o022
        handle = os.open(name, os.O_PATH | os.O_NOFOLLOW, dir_fd=parent)
        handles.callback(os.close, handle)
        found = os.fstat(handle)
        if stat.S_ISLNK(found.st_mode):
            handle = _walk(parent, os.readlink("", dir_fd=handle), handles, links_left - 1)
            if is_shared and found.st_uid not in (0, os.fstat(handle).st_uid):
                raise UnsafeLink(name)
        elif stat.S_ISREG(found.st_mode) and found.st_nlink > 1 and directory.st_uid not in (0, found.st_uid):
            raise UnsafeLink(name)
    return handle
