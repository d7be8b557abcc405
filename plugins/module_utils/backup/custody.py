# SPDX-License-Identifier: BSD-2-Clause
"""The ownership transfer service: hands finished backups over to the retention user.

After the transfer, the user who wrote a backup can neither modify nor delete it. The unit lossless-mysql-ha-custody
runs ``python3 -m ...module_utils.backup.custody --config PATH --writer USER --readers GROUP``.

Three users share a repository. Its directories belong to the retention user. The writer's group may create files in
them, and the sticky bit lets only the retention user delete another user's files. Readers get access through the group
of the repository.

This process runs as the retention user with CAP_CHOWN. It needs no other privilege, because it can open what it owns.
It touches only the writer's files, uses file descriptors instead of paths, and follows no symlinks.
"""

from __future__ import annotations

import contextlib
import errno
import fcntl
import grp
import json
import os
import pwd
import signal
import stat
import threading
import time
from typing import Callable, Iterator, Optional, Sequence

from ..errors import HaError
from ..service_runner import argument_parser, exit_code, on_stop_signal
from ..services.service_log import log_plain
from . import settings
from .manifest import MANIFEST, PROOFS
from .repository import FULL, IDENTITY, STREAM, Repository
from .repository_reader import INDEX, REMOVED_LOG, REMOVED_SUFFIX

POLL_INTERVAL = 1.0
_RETRY_AFTER = 300.0
"""Seconds before a failed transfer is retried."""
_MAX_DEPTH = 8
"""Maximum directory depth; a backup has three levels."""

Log = Callable[[str], None]


class _StillOpen(Exception):
    """The file is still open for writing."""


class OwnershipTransfer:
    """Ownership transfer for one repository. Not thread-safe."""

    def __init__(self, directory: str, cluster: str, writer: int, writers: int, readers: int, log: Log) -> None:
        """Create the repository, or take over one that the writer owned alone.

        :param writer: the UID of the writer; ``writers``: its group; ``readers``: the group with read access.
        :raises OSError: also HaError, as ``Repository.open``.
        """
        self._writer = writer
        self._writers = writers
        self._readers = readers
        self._log = log
        self._retry_at: dict[str, float] = {}
        self._index_offset = 0
        self._pending: list[tuple[str, str]] = []
        identity = os.path.join(directory, IDENTITY)
        if os.path.exists(identity):
            self._set_owner_of_path(identity, readers, 0o640)
        self._repository = Repository.open(directory, cluster, create=True)
        self._set_owner_of_path(identity, readers, 0o640)
        self._share()

    def _share(self) -> None:
        """Make shared files group-writable: the locks, and the index, to which retention also appends."""
        top = self._repository.directory
        for area in (STREAM, FULL):
            self._set_owner_of_path(os.path.join(top, area), self._writers, 0o1775)
        for path in (os.path.join(STREAM, "lock"), os.path.join(FULL, "lock"), os.path.join(STREAM, INDEX)):
            self._set_owner_of_path(_ensure_file(os.path.join(top, path)), self._writers, 0o664)
        self._set_owner_of_path(_ensure_file(os.path.join(top, FULL, REMOVED_LOG)), self._readers, 0o640)

    def poll(self) -> None:
        """Take ownership of everything that was finished since the last call.

        :raises OSError: a directory of the repository cannot be read.
        """
        self._pending = [
            names for names in [*self._pending, *self._new_closed_files()] if not self._transfer(STREAM, *names)
        ]
        full = self._repository.full
        for name in os.listdir(full):
            path = os.path.join(full, name)
            if name.endswith(PROOFS):
                # Restore verification keeps appending to it, also after a download from off-site.
                with self._logging_errors(path):
                    self._set_owner_of_path(path, self._writers, 0o664)
                continue
            marker = path if name.endswith(REMOVED_SUFFIX) else os.path.join(path, MANIFEST)
            try:
                if os.lstat(marker).st_uid == self._writer and time.monotonic() >= self._retry_at.get(path, 0.0):
                    self._transfer(FULL, name)
            except PermissionError:
                self._unlock(path)
            except OSError:
                pass  # not a backup, or not complete yet

    def _unlock(self, path: str) -> None:
        """Make a backup directory readable that was created before the repository was shared, for the next poll."""
        with self._logging_errors(path), _open_path(path, None, os.O_DIRECTORY) as handle:
            info = os.fstat(handle)
            self._set_owner(handle, path, info.st_gid, 0o755)
            os.chown(_descriptor_path(handle), info.st_uid, info.st_gid)

    def _new_closed_files(self) -> Iterator[tuple[str, str]]:
        """Yield the binlog files added to the index since the last call. Share new epoch directories immediately."""
        path = os.path.join(self._repository.stream, INDEX)
        if os.path.getsize(path) < self._index_offset:
            self._index_offset = 0
        with open(path, "rb") as lines:
            lines.seek(self._index_offset)
            for line in lines:
                if not line.endswith(b"\n"):
                    return
                self._index_offset += len(line)
                epoch, file = _names(line)
                if file:
                    yield epoch, file
                elif epoch:
                    path = os.path.join(self._repository.stream, epoch)
                    with self._logging_errors(path):
                        self._set_owner_of_path(path, self._writers, 0o1775)

    def _transfer(self, *names: str) -> bool:
        """Take ownership of a file or a directory tree. A failure does not block other transfers.

        :returns: False if a file is still open for writing and the transfer must be retried.
        """
        top = self._repository.directory
        with self._logging_errors(os.path.join(top, *names)), contextlib.ExitStack() as held:
            directory = held.enter_context(_open_path(top, None))
            for name in names[:-1]:
                directory = held.enter_context(_open_path(name, directory))
            try:
                self._transfer_tree(names[-1], directory, 0)
            except _StillOpen:
                return False
        return True

    @contextlib.contextmanager
    def _logging_errors(self, path: str) -> Iterator[None]:
        try:
            yield
        except FileNotFoundError:
            pass  # removed by retention
        except OSError as error:
            if path not in self._retry_at:
                self._log(f"cannot take ownership of {path}: {error.filename or 'it'} {error.strerror}")
            self._retry_at[path] = time.monotonic() + _RETRY_AFTER

    def _transfer_tree(self, name: str, directory: int, depth: int) -> None:
        with _open_path(name, directory) as handle:
            info = os.fstat(handle)
            if not stat.S_ISDIR(info.st_mode):
                self._set_owner(handle, name, self._readers, info.st_mode & 0o600 | 0o040)
                if _is_open_for_writing(handle):
                    if info.st_uid == self._writer:
                        os.chmod(_descriptor_path(handle), stat.S_IMODE(info.st_mode))
                        os.chown(_descriptor_path(handle), info.st_uid, info.st_gid)
                    raise _StillOpen
                return
            if depth == _MAX_DEPTH:
                raise OSError(errno.ELOOP, "is nested too deeply", name)
            # Take the directory first, so that the writer cannot add files during the walk.
            self._set_owner(handle, name, self._readers, 0o750)
            inside = os.open(_descriptor_path(handle), os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
            try:
                # The manifest comes last: its owner shows that the transfer is complete.
                for each in sorted(os.listdir(inside), key=MANIFEST.__eq__):
                    self._transfer_tree(each, inside, depth + 1)
            finally:
                os.close(inside)

    def _set_owner_of_path(self, path: str, group: int, mode: int) -> None:
        with _open_path(path, None, os.O_DIRECTORY if mode & stat.S_ISVTX else 0) as handle:
            self._set_owner(handle, path, group, mode)

    def _set_owner(self, handle: int, name: str, group: int, mode: int) -> None:
        """Make this process's user the owner of an open file or directory, and set its group and mode.

        :raises OSError: it belongs to neither the writer nor this user, or is neither a directory nor a regular file
            with a single link.
        """
        info, ours = os.fstat(handle), os.geteuid()
        plain = stat.S_ISREG(info.st_mode) and info.st_nlink == 1
        if info.st_uid not in (self._writer, ours) or not (plain or stat.S_ISDIR(info.st_mode)):
            raise OSError(errno.EPERM, "is not a regular file of the writer with a single link", name)
        if (info.st_uid, info.st_gid) != (ours, group):
            os.chown(_descriptor_path(handle), ours, group)
        if stat.S_IMODE(info.st_mode) != mode:
            os.chmod(_descriptor_path(handle), mode)


@contextlib.contextmanager
def _open_path(name: str, directory: Optional[int], flags: int = 0) -> Iterator[int]:
    """Open a path with O_PATH, without following a symlink. It need not be readable."""
    handle = os.open(name, flags | os.O_PATH | os.O_NOFOLLOW | os.O_CLOEXEC, dir_fd=directory)
    try:
        yield handle
    finally:
        os.close(handle)


def _descriptor_path(handle: int) -> str:
    """Return a path that refers to the open descriptor, even if the file was renamed."""
    return f"/proc/self/fd/{handle}"


def _is_open_for_writing(handle: int) -> bool:
    """Return whether a process still has the file open for writing.

    This cannot be detected on file systems without leases (NFS).
    """
    reader = os.open(_descriptor_path(handle), os.O_RDONLY | os.O_CLOEXEC)
    try:
        fcntl.fcntl(reader, fcntl.F_SETLEASE, fcntl.F_RDLCK)
    except OSError as error:
        return error.errno == errno.EAGAIN
    finally:
        os.close(reader)
    return False


def _ensure_file(path: str) -> str:
    with contextlib.suppress(FileExistsError):
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600))
    return path


def _names(line: bytes) -> tuple[str, str]:
    """Return the epoch and the closed file (or "") of an index line.

    The writer is not trusted: names that would lead outside the directory are ignored.
    """
    try:
        entry = json.loads(line)
        kind = entry["kind"]
        found = {"epoch": (entry.get("name"), ""), "closed": (entry.get("epoch"), entry.get("stored"))}.get(
            kind, ("", "")
        )
    except (ValueError, TypeError, KeyError, AttributeError):
        return "", ""
    if not all(isinstance(name, str) and name not in (".", "..") and not set(name) & {"/", "\0"} for name in found):
        return "", ""
    return str(found[0]), str(found[1]) if found[0] else ""


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(
        "mysql-ha-custody",
        "Take ownership of finished backups, so that the writer cannot change them.",
        config_path=settings.PATH,
    )
    parser.add_argument("--writer", required=True, help="the user that writes backups; its group has the same name")
    parser.add_argument("--readers", required=True, help="the group that may read backups")
    options = parser.parse_args(arguments)
    stop = threading.Event()
    on_stop_signal(stop.set)
    # The kernel sends SIGIO if a process opens a file for writing while we hold the probing lease on it.
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    try:
        config = settings.load(options.config)
        writer, groups = pwd.getpwnam(options.writer).pw_uid, (options.writer, options.readers)
        writers, readers = (grp.getgrnam(group).gr_gid for group in groups)
        custody = OwnershipTransfer(config.directory, config.cluster, writer, writers, readers, log_plain)
        while not stop.is_set():
            custody.poll()
            stop.wait(POLL_INTERVAL)
    except (HaError, OSError, KeyError) as error:
        log_plain(str(error))
        return exit_code(error) if isinstance(error, HaError) else 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
