# SPDX-License-Identifier: BSD-2-Clause
"""The keys of encrypted logs on this host, available without a running mysqld.

A *master key* is MySQL's, and comes from the file of ``component_keyring_file`` or from the operator's key program.
An *archive key* protects what the collection copies out of such logs: MySQL deletes a master key at its rotation.
"""

from __future__ import annotations

import contextlib
import functools
import glob
import hashlib
import os
import stat
import tempfile
from typing import Iterator, NamedTuple

from ..files import durable_file
from ..programs import commands
from ..server import keyring
from ..server.keyring import KEY_LENGTH
from ..server.log_encryption import KEY_PROGRAM, server_options

DEFAULT_KEYRING = f"/var/lib/mysql-keyring/{keyring.COMPONENT}"
MYSQLD_PATHS = ("/usr/sbin/mysqld", "/usr/libexec/mysqld")
_ARCHIVE_PREFIX = "lossless-archive-key-"
_PROGRAM_WITHIN = 10.0


class Key(NamedTuple):
    name: str
    secret: bytes

    def __repr__(self) -> str:
        return f"Key({self.name!r})"

    @property
    def is_archive_key(self) -> bool:
        return self.name.startswith(_ARCHIVE_PREFIX)


class KeyUnavailable(Exception):
    """The key of an encrypted log cannot be obtained. The message says why, as a clause."""


def candidates(name: str) -> Iterator[Key]:
    """Yield each key with this ID. A file that is no longer in use may have another key under the same ID.

    :raises KeyUnavailable: the key program failed.
    """
    if name.startswith(_ARCHIVE_PREFIX):
        yield from (key for path in _keyring_files() for key in _archive_keys_beside(path) if key.name == name)
        return
    for path in _keyring_files():
        # While mysqld rewrites the file, and after a crash at that moment, only its copy is complete.
        for each in (path, f"{path}.backup", path):
            yield from _in_keyring(each, name)
    if os.path.exists(KEY_PROGRAM):
        yield _from_program(name)


def archive_key() -> Key:
    """Return the key for what this host writes.

    :raises OSError:
    """
    return archive_keys()[0]


def archive_keys() -> list[Key]:
    """Return this host's archive key, and the others in its directory. The first call creates it next to the keyring.

    :raises OSError:
    """
    return next(filter(None, map(_archive_keys_beside, _keyring_files())), None) or [_create_archive_key()]


def _create_archive_key() -> Key:
    key = as_archive_key(os.urandom(KEY_LENGTH))
    usable = (os.path.dirname(path) for path in _keyring_files() if os.access(path, os.W_OK))
    directory = next(usable, os.path.dirname(DEFAULT_KEYRING))
    durable_file.make_directory(directory)
    with tempfile.NamedTemporaryFile(dir=directory, prefix=".") as file:
        file.write(key.secret)
        file.flush()
        os.fsync(file.fileno())
        os.link(file.name, os.path.join(directory, key.name))
    durable_file.sync_directory(directory)
    return key


def as_archive_key(secret: bytes) -> Key:
    return Key(_ARCHIVE_PREFIX + hashlib.sha256(secret).hexdigest()[:16], secret)


def _archive_keys_beside(keyring_file: str) -> list[Key]:
    found = []
    for path in sorted(glob.glob(os.path.join(glob.escape(os.path.dirname(keyring_file)), f"{_ARCHIVE_PREFIX}*"))):
        with contextlib.suppress(OSError), open(path, "rb") as file:
            key = as_archive_key(file.read(KEY_LENGTH))
            if key.name == os.path.basename(path):
                found.append(key)
    return found


def _keyring_files() -> Iterator[str]:
    """Yield the usual path, and then the configured one, which may cost a run of mysqld to find."""
    yield DEFAULT_KEYRING
    options, name = server_options(), f"{keyring.COMPONENT}.cnf"
    compiled = (keyring.installation(path).get("plugin-dir") for path in MYSQLD_PATHS if os.path.exists(path))
    plugins = options.get("plugin_dir") or next(compiled, "")
    datadir = options.get("datadir", "/var/lib/mysql")
    configuration = durable_file.read_json_or_empty(os.path.join(plugins, name)) if plugins else {}
    if configuration.get("read_local_config"):
        configuration = durable_file.read_json_or_empty(os.path.join(datadir, name))
    if configuration.get("path"):
        yield os.path.join(datadir, str(configuration["path"]))


def _in_keyring(path: str, name: str) -> list[Key]:
    return [Key(name, secret) for secret in keyring.keys_with_id(durable_file.read_json_or_empty(path), name)]


@functools.cache
def _from_program(name: str) -> Key:
    found = os.stat(KEY_PROGRAM)
    if found.st_uid not in (0, os.geteuid()) or found.st_mode & (stat.S_IWGRP | stat.S_IWOTH):
        raise KeyUnavailable(f"{KEY_PROGRAM} is not run, because users other than root can change it")
    done = commands.run([KEY_PROGRAM, name], timeout=_PROGRAM_WITHIN)
    # Its output is never quoted: it may contain a key or a token.
    if done.rc:
        raise KeyUnavailable(done.stderr if done.error else f"{KEY_PROGRAM} {name} exited with status {done.rc}")
    with contextlib.suppress(ValueError):
        if len(secret := bytes.fromhex(done.stdout)) == KEY_LENGTH:
            return Key(name, secret)
    raise KeyUnavailable(f"{KEY_PROGRAM} {name} did not print {2 * KEY_LENGTH} hexadecimal digits")
