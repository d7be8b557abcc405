# SPDX-License-Identifier: BSD-2-Clause
"""Converges a list of directories and files, in order. A file is replaced atomically, and synced to disk."""

from __future__ import annotations

import contextlib
import dataclasses
import errno
import grp
import os
import pwd
import stat
import tempfile
from typing import Optional, Sequence, Union

from ..errors import HaError, os_error
from ..files.durable_file import sync_directory
from ..files.safe_path import UnsafeLink, pinned
from ..programs.commands import Ended
from . import programs

FILE, DIRECTORY, ANY_DIRECTORY, PERMISSIONS = "file", "directory", "any_directory", "permissions"
ANY_CONTENT = "any_content"
UNIT_DIRECTORY = "/etc/systemd/system/"
_SELINUX = "security.selinux"
_UNCHANGED = -1
"""The user or group ID that ``chown`` leaves as it is."""


@dataclasses.dataclass(frozen=True)
class Entry:
    """An element of the option ``files`` of the module ``mysql_host_files``."""

    path: str
    mode: str
    state: str = FILE
    owner: Optional[str] = None
    group: Optional[str] = None
    content: Optional[str] = None
    secret: Optional[str] = dataclasses.field(default=None, repr=False)
    validate: Optional[Sequence[str]] = None
    generate: Optional[Sequence[str]] = None
    regenerate: bool = False

    @property
    def data(self) -> bytes:
        return (self.secret or self.content or "").encode(errors="surrogateescape")


@dataclasses.dataclass(frozen=True)
class Change:
    """A path that differed, with its texts for a diff. They contain no secret."""

    path: str
    before: str
    after: str


@dataclasses.dataclass(frozen=True)
class _Permissions:
    uid: int
    gid: int
    mode: int

    def match(self, info: os.stat_result) -> bool:
        owned = self.uid in (_UNCHANGED, info.st_uid) and self.gid in (_UNCHANGED, info.st_gid)
        return owned and stat.S_IMODE(info.st_mode) == self.mode

    def apply(self, target: Union[str, int]) -> None:
        os.chown(target, self.uid, self.gid)
        os.chmod(target, self.mode)


def converge(entries: Sequence[Entry], *, dry: bool) -> list[Change]:
    """Converge the entries. systemd is reloaded after changed units, before the next file outside its directory.

    :raises HaError: ``invalid_entry`` and ``unknown_owner`` before any change; ``file_error``, ``generation_failed``,
        ``validation_failed``, ``reload_failed``.
    """
    permissions = [_permissions(entry, dry=dry) for entry in entries]
    changes = []
    reload_due = False
    try:
        for entry, wanted in zip(entries, permissions):
            is_unit = entry.path.startswith(UNIT_DIRECTORY)
            if reload_due and not is_unit:
                reload_due = False
                _reload_systemd()
            change = _converge(_generated(entry, dry=dry), wanted, dry=dry)
            if change is not None:
                changes.append(change)
                reload_due = is_unit and not dry
    except OSError as error:
        raise file_error(error) from None
    finally:
        if reload_due:
            _reload_systemd()
    return changes


def file_error(error: OSError) -> HaError:
    next_step = "Check the path, its permissions and the free space on this host, and run again."
    if isinstance(error, UnsafeLink):
        next_step = "Find out who made the link, and remove it. If it is yours, make it a symbolic link that root owns."
    return os_error("file_error", error.filename or "cannot write a file", error, next_step)


def _permissions(entry: Entry, *, dry: bool) -> _Permissions:
    is_octal = 3 <= len(entry.mode) <= 5 and set(entry.mode) <= set("01234567") and entry.mode.startswith("0")
    texts = [text for text in (entry.content, entry.secret, entry.generate) if text is not None]
    if not is_octal or len(texts) != (entry.state == FILE):
        raise HaError(
            "invalid_entry",
            f"{entry.path}: "
            + ("only a file has one of content, secret and generate" if is_octal else "the mode is not octal"),
            next_step='Give a file exactly one of them, and write the mode in quotes, such as "0644".',
        )
    try:
        uid = pwd.getpwnam(entry.owner).pw_uid if entry.owner else _UNCHANGED
        gid = grp.getgrnam(entry.group).gr_gid if entry.group else _UNCHANGED
    except KeyError:
        if not dry:
            raise HaError(
                "unknown_owner",
                f"{entry.path}: this host lacks the user {entry.owner} or the group {entry.group}",
                next_step="Create them, or install the package that does.",
            ) from None
        uid = gid = _UNCHANGED  # Check mode has not created them.
    return _Permissions(uid, gid, int(entry.mode, 8))


def _generated(entry: Entry, *, dry: bool) -> Entry:
    """Resolve ``generate``. The program's output counts as a secret, because it may be a private key."""
    if entry.generate is None:
        return entry
    if os.path.exists(entry.path) and not entry.regenerate:
        return dataclasses.replace(entry, state=PERMISSIONS)
    ended = Ended(0) if dry else programs.run(entry.generate)
    if ended.rc:
        raise HaError(
            "generation_failed",
            f"cannot generate {entry.path}: {ended.stderr or f'exit status {ended.rc}'}",
            next_step="Correct what the program reports, and run again.",
        )
    return dataclasses.replace(entry, secret=f"{ended.stdout}\n")


def _converge(entry: Entry, wanted: _Permissions, *, dry: bool) -> Optional[Change]:
    with contextlib.ExitStack() as stack:
        try:
            target = stack.enter_context(pinned(entry.path))
        except FileNotFoundError:
            if entry.state == PERMISSIONS:
                return None
            if not dry:
                (_write if entry.state in (FILE, ANY_CONTENT) else _create_directory)(entry, wanted)
            return Change(entry.path, "", _heading(entry.path, wanted) + (entry.content or ""))
        return _update(entry, target, wanted, dry=dry)


def _update(entry: Entry, target: str, wanted: _Permissions, *, dry: bool) -> Optional[Change]:
    info = os.stat(target)
    kind, is_kind = (FILE, stat.S_ISREG) if entry.state in (FILE, ANY_CONTENT) else (DIRECTORY, stat.S_ISDIR)
    # A masked unit is a link to /dev/null.
    if entry.state != PERMISSIONS and not is_kind(info.st_mode) and not (entry.data and stat.S_ISCHR(info.st_mode)):
        raise HaError("file_error", f"{entry.path} is not a {kind}", next_step="Move it away, and run again.")
    if entry.state == ANY_DIRECTORY:
        return None
    old = b""
    if entry.state == FILE:
        with open(target, "rb") as file:
            old = file.read()
    if old == entry.data and wanted.match(info):
        return None
    current = _Permissions(info.st_uid, info.st_gid, stat.S_IMODE(info.st_mode))
    wanted = _Permissions(
        current.uid if wanted.uid == _UNCHANGED else wanted.uid,
        current.gid if wanted.gid == _UNCHANGED else wanted.gid,
        wanted.mode,
    )
    before, after = _heading(entry.path, current), _heading(entry.path, wanted)
    if old == entry.data:
        if not dry:
            wanted.apply(target)
        return Change(entry.path, before, after)
    if not dry:
        _write(entry, wanted)
    if entry.content is None:
        return Change(entry.path, before, f"{after}(new secret content)\n")
    return Change(entry.path, before + old.decode(errors="replace"), after + entry.content)


def _heading(path: str, permissions: _Permissions) -> str:
    owner = "" if permissions.uid == _UNCHANGED else f"owner {permissions.uid}:{permissions.gid}, "
    return f"==> {path} ({owner}mode {permissions.mode:04o}) <==\n"


def _create_directory(entry: Entry, wanted: _Permissions) -> None:
    path = os.path.normpath(entry.path)
    # Parents must be open to the owner, whatever the umask is.
    umask = os.umask(0o022)
    try:
        _make_directories(path, 0o700)
    finally:
        os.umask(umask)
    with pinned(path) as target:
        wanted.apply(target)


def _make_directories(path: str, mode: int) -> None:
    parent, name = os.path.split(path)
    if parent and not os.path.lexists(parent):
        _make_directories(parent, 0o755)
    with pinned(parent or ".") as place, contextlib.suppress(FileExistsError):
        os.mkdir(os.path.join(place, name), mode)


def _write(entry: Entry, wanted: _Permissions) -> None:
    directory, name = os.path.split(entry.path)
    if not os.path.isdir(directory or "."):
        raise HaError("file_error", f"the directory of {entry.path} does not exist", next_step="Create it first.")
    with pinned(directory or ".") as place:
        handle, temporary = tempfile.mkstemp(prefix=f".{name}.", suffix=".new", dir=place)
        try:
            with open(handle, "wb") as file:
                file.write(entry.data)
                file.flush()
                _validate(entry, os.path.abspath(os.path.join(directory, os.path.basename(temporary))))
                _copy_selinux_context(entry.path, handle)
                wanted.apply(handle)
                os.fsync(handle)
            os.replace(temporary, os.path.join(place, name))
        except OSError as error:
            error.filename = entry.path
            raise
        finally:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(temporary)
        sync_directory(place)


def _copy_selinux_context(old: str, new: int) -> None:
    """Keep the context of the file that is replaced. A new file has that of its directory."""
    context = _selinux_context(old)
    if context is not None and context != _selinux_context(new):
        os.setxattr(new, _SELINUX, context)


def _selinux_context(path: Union[str, int]) -> Optional[bytes]:
    """Return a file's SELinux context; None if there is no such file, or no SELinux.

    ``os.getxattr`` may be missing, because reports are also written on controllers with macOS.
    """
    try:
        return os.getxattr(path, _SELINUX) if hasattr(os, "getxattr") else None
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENODATA, errno.ENOTSUP):
            raise
        return None


def _validate(entry: Entry, temporary: str) -> None:
    ended = programs.run([*entry.validate, temporary]) if entry.validate else Ended(0)
    if ended.rc:
        raise HaError(
            "validation_failed",
            f"the new {entry.path} is invalid, and was not installed: {ended.stderr or ended.stdout}",
            next_step="Correct the variable that the message refers to, and run again.",
        )


def _reload_systemd() -> None:
    ended = programs.run(["systemctl", "daemon-reload"])
    if ended.rc:
        raise HaError(
            "reload_failed",
            f"systemd did not reload its units: {ended.stderr}",
            next_step="Run systemctl daemon-reload on this host, then run again.",
        )
