# SPDX-License-Identifier: BSD-2-Clause
"""The encryption keys of a repository: the current key in the key file, and old keys in a directory next to it.

backup.key              32 random bytes in base64; encrypts new files
backup.key.d/ID.key     an old key in the same format, named by its key ID; only decrypts

No message here suggests creating a key: only ``key_install`` knows whether backups depend on an existing one.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import os
import shlex
import stat
from typing import Optional, Sequence

from ..errors import HaError

KEY_SIZE = 32
ENDING = ".key"
RUN_PLAYBOOK = "run ansible-playbook lossless.mysql_ha.backup"
_LARGEST_FILE = 4096


class Keyring(bytes):
    """The current key, with the path of its file, through which ``find_key`` reaches the old keys."""

    path = ""

    def __repr__(self) -> str:
        return f"<key {key_id(self)}>"

    __str__ = __repr__


def key_id(key: bytes) -> str:
    """Return the key's ID, which reveals nothing about the key. It is in the header of every encrypted file."""
    return hmac.new(key, b"lossless.mysql_ha key id", hashlib.sha256).digest()[:8].hex()


def parse_key(text: str) -> Optional[bytes]:
    """Decode a key from base64, ignoring whitespace and a byte order mark. Return None if the text is not a key."""
    try:
        key = base64.b64decode("".join(text.lstrip("\ufeff").split()), validate=True)
    except ValueError:
        return None
    return key if len(key) == KEY_SIZE else None


def old_keys_directory(key_file: str) -> str:
    return f"{key_file}.d"


def old_key_path(key_file: str, identifier: str) -> str:
    return os.path.join(old_keys_directory(key_file), identifier + ENDING)


def read_key(path: str, *, private: bool = True) -> Keyring:
    """Read a key file.

    :param private: refuse a file that other users may access.
    :raises HaError: ``config_unreadable`` with the ``reason`` missing or unreadable, ``config_not_private``,
        ``stored_key_invalid``.
    """
    try:
        with open(path, "rb") as file:
            mode = stat.S_IMODE(os.fstat(file.fileno()).st_mode)
            content = file.read(_LARGEST_FILE)
    except FileNotFoundError as error:
        raise HaError(
            "config_unreadable",
            f"the key file {path} does not exist",
            evidence={"path": path, "reason": "missing"},
            next_step="Check the path. To install the key that the backups are encrypted with, set mysql_ha_backup_key"
            f" in the vault and {RUN_PLAYBOOK}.",
        ) from error
    except OSError as error:
        raise HaError(
            "config_unreadable",
            f"the key file {path} cannot be read: {error.strerror}",
            evidence={"path": path, "reason": "unreadable"},
            next_step=f"Keep the file as it is. Check the path with: namei -l {shlex.quote(path)}. To set its owner and"
            f" mode, {RUN_PLAYBOOK}.",
        ) from error
    if private and mode & 0o077:
        raise HaError(
            "config_not_private",
            f"the key file {path} is accessible to other users (mode {mode:04o})",
            evidence={"path": path, "mode": f"{mode:04o}"},
            next_step=f"chmod 0600 {shlex.quote(path)}",
        )
    key = parse_key(content.decode(errors="replace"))
    if key is None:
        raise HaError(
            "stored_key_invalid",
            f"the key file {path} does not contain {KEY_SIZE} bytes in base64",
            evidence={"path": path},
            next_step="Check the path. If it is right, keep the file, which may be a damaged key, under another name:"
            f" mv --backup=numbered {shlex.quote(path)} {shlex.quote(path + '.invalid')}. Then set"
            f" mysql_ha_backup_key to the key that the backups are encrypted with, and {RUN_PLAYBOOK}.",
        )
    found = Keyring(key)
    found.path = path
    return found


def find_key(key: bytes, identifier: str) -> Optional[bytes]:
    """Return the key with this ID: ``key`` itself, or another one of its keyring. None if there is none.

    Other keys are read only when needed. So a damaged old key affects only its own files, and a reader that started
    before a rotation finds the new key.

    :raises HaError: as ``read_key``, except for a missing file.
    """
    if key_id(key) == identifier:
        return key
    if isinstance(key, Keyring):
        for path in (old_key_path(key.path, identifier), key.path):
            found = read_key_if_exists(path)
            if found is not None and key_id(found) == identifier:
                return found
    return None


def read_key_if_exists(path: str, *, private: bool = True) -> Optional[Keyring]:
    """Read the keys like ``read_key``, but return None if the key file is missing.

    :raises HaError: as ``read_key``, except for a missing file.
    """
    try:
        return read_key(path, private=private)
    except HaError as error:
        if error.evidence.get("reason") == "missing":
            return None
        raise


def key_not_available(file: str, identifiers: Sequence[str], key: Optional[bytes]) -> HaError:
    """Build the error for ``file``, which needs the first of the missing keys ``identifiers``."""
    evidence = {"file": file, "key": identifiers[0], "missing_keys": list(identifiers)}
    needs = f"{file} is encrypted with key {identifiers[0]}"
    if len(identifiers) > 1:
        needs += f" (other files with {', '.join(identifiers[1:])})"
    if key is None:
        return HaError(
            "stored_key_missing",
            f"{needs}, and no key file was given",
            evidence=evidence,
            next_step=f"Set mysql_ha_backup_key in the vault and {RUN_PLAYBOOK}. If this host already has the key, set"
            " backup_key_file (in a module: key_file) to its path instead.",
        )
    return HaError(
        "stored_key_wrong",
        f"{needs}, which is neither the given key {key_id(key)} nor one of its old keys",
        evidence={**evidence, "given": key_id(key)},
        next_step=f"Add the missing key to mysql_ha_backup_old_keys in the vault, and {RUN_PLAYBOOK}. Keep the current"
        " key file as it is.",
    )
