# SPDX-License-Identifier: BSD-2-Clause
"""Make the file of ``component_keyring_file`` survive a power loss, and detect one that has lost its keys.

To add a key, MySQL writes all keys to ``FILE.backup``, rewrites ``FILE``, and removes the copy. It syncs none of this,
but InnoDB uses the key at once. With the attribute ``S`` (``chattr +S``), each step is on disk before the next begins.

``python3 -m ...keyring_file`` sets the attribute. With ``--datadir`` it is the check before mysqld starts.
"""

from __future__ import annotations

import argparse
import array
import contextlib
import fcntl
import glob
import json
import os
import platform
import struct
import sys
from typing import Optional, Sequence

from ..files.safe_path import pinned

_READ, _WRITE = (1, 2) if platform.machine().startswith(("ppc", "mips", "sparc")) else (2, 1)
_GET_FLAGS = _READ << 30 | struct.calcsize("l") << 16 | 0x6601
_SET_FLAGS = _WRITE << 30 | struct.calcsize("l") << 16 | 0x6602
_SYNCHRONOUS = 0x8
_COPY = ".backup"
_SPACE_FLAGS = slice(54, 58)
"""The place of a tablespace's flags in its first page."""
_ENCRYPTED = 1 << 13
_ENCRYPTED_LOG = b"\xfdbin"


def make_synchronous(path: str) -> bool:
    """Set the attribute on the file, and on its directory for the copy. Return whether that changed anything.

    :raises OSError: the file system has no such attribute, and is not mounted with ``sync``.
    """
    changed = False
    for each in (path, os.path.dirname(path)):
        with pinned(each) as target:
            handle = os.open(target, os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
        try:
            if not os.fstatvfs(handle).f_flag & os.ST_SYNCHRONOUS and not _flags(handle) & _SYNCHRONOUS:
                fcntl.ioctl(handle, _SET_FLAGS, array.array("I", [_flags(handle) | _SYNCHRONOUS, 0]))
                os.fsync(handle)
                changed = True
        finally:
            os.close(handle)
    return changed


def _flags(handle: int) -> int:
    flags = array.array("I", [0, 0])
    fcntl.ioctl(handle, _GET_FLAGS, flags)
    return flags[0]


def _count_keys(path: str) -> Optional[int]:
    """Return the number of keys in a file, or None if it is damaged. A missing or empty one has none."""
    try:
        with open(path, "rb") as file:
            content = file.read()
        return len(json.loads(content)["elements"]) if content else 0
    except FileNotFoundError:
        return 0
    except (KeyError, TypeError, ValueError):
        return None


def set_harmful_copy_aside(path: str) -> str:
    """Rename a copy that is torn or lacks keys, and return its new name: mysqld would put it over the keyring."""
    keys = _count_keys(path + _COPY)
    if not os.path.exists(path + _COPY) or (keys is not None and keys >= (_count_keys(path) or 0)):
        return ""
    os.rename(path + _COPY, f"{path}.incomplete")
    return f"{path}.incomplete"


def problem(path: str, datadir: str) -> str:
    """Return why mysqld must not start with this keyring file, and the fix; empty if it may."""
    keys = _count_keys(path + _COPY) or _count_keys(path)
    encrypted = (_encrypted_tablespace(datadir) or _encrypted_log(datadir)) if keys == 0 else ""
    if keys is not None and not encrypted:
        return ""
    return (
        f"The keyring file {path} {f'has no keys, but {encrypted} is encrypted' if encrypted else 'is damaged'}. Put an"
        f" intact copy back. If there is none, stop mysqld, remove the file, empty {datadir} and run the playbook"
        " lossless.mysql_ha.site: the server is then cloned from another member."
    )


def _encrypted_tablespace(datadir: str) -> str:
    for directory, _directories, names in os.walk(datadir):
        for name in (each for each in names if each.endswith((".ibd", ".ibu")) or each in ("undo_001", "undo_002")):
            try:
                with open(os.path.join(directory, name), "rb", buffering=0) as file:
                    if int.from_bytes(file.read(_SPACE_FLAGS.stop)[_SPACE_FLAGS], "big") & _ENCRYPTED:
                        return os.path.join(directory, name)
            except FileNotFoundError:
                continue
    return ""


def _encrypted_log(datadir: str) -> str:
    for path in sorted(glob.glob(os.path.join(glob.escape(datadir), f"*.{'[0-9]' * 6}*"))):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError), open(path, "rb", buffering=0) as file:
            if file.read(len(_ENCRYPTED_LOG)) == _ENCRYPTED_LOG:
                return path
    return ""


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Make MySQL's keyring file survive a power loss.")
    parser.add_argument("--path", required=True)
    parser.add_argument("--datadir", help="also check the file against the data of the stopped server")
    args = parser.parse_args(arguments)
    try:
        if make_synchronous(args.path):
            sys.stdout.write(f"{args.path} is now written synchronously\n")
    except OSError as error:
        sys.stderr.write(
            f"Cannot make {args.path} synchronous ({error.strerror}), so a power loss can destroy its keys. Move it"
            " to ext4 or XFS (server_keyring_file), or mount its file system with the option sync.\n"
        )
    if not args.datadir:
        return 0
    try:
        if moved := set_harmful_copy_aside(args.path):
            sys.stdout.write(f"moved an incomplete copy of the keyring to {moved}\n")
        found = problem(args.path, args.datadir)
    except OSError as error:
        # mysqld may be able to read what root cannot, for example on NFS.
        sys.stderr.write(f"Cannot check {args.path}: {error}; starting mysqld\n")
        return 0
    sys.stderr.write(found and f"{found}\n")
    return 1 if found else 0


if __name__ == "__main__":
    raise SystemExit(main())
