# SPDX-License-Identifier: BSD-2-Clause
"""Which keys the files of a repository need, according to their headers. Nothing is decrypted."""

from __future__ import annotations

import dataclasses
import os
import re
from typing import Iterable, Iterator, Optional

from ..errors import HaError
from .file_codec import ENC, key_id_of
from .keyring import find_key, key_not_available
from .manifest import MANIFEST
from .repository import FULL, STREAM
from .stream.partial_binlog import ENDING

_PLAIN_BINLOG = re.compile(r"\.\d{6,}(\.zst)?$")


@dataclasses.dataclass
class Usage:
    """What is encrypted with one key. ``open_file``: a binlog file that the archiver has not finished; or empty."""

    full_backups: list[str] = dataclasses.field(default_factory=list)
    binlog_files: int = 0
    open_file: str = ""


def scan(directory: str) -> dict[str, Usage]:
    """Return the usage of each key by its ID. The key ``""`` has what is not encrypted.

    :raises HaError: ``stored_unreadable``.
    """
    found: dict[str, Usage] = {}
    for path in _files(os.path.join(directory, STREAM)):
        identifier = _identifier(path)
        if identifier or path.endswith(ENDING) or _PLAIN_BINLOG.search(path):
            usage = found.setdefault(identifier, Usage())
            usage.binlog_files += 1
            if path.endswith((ENDING, ENDING + ENC)):
                usage.open_file = path
    for entry in _entries(os.path.join(directory, FULL)):
        # All files of a full backup have the same key.
        identifier = next(filter(None, map(_identifier, _files(entry.path))), "")
        if identifier or os.path.exists(os.path.join(entry.path, MANIFEST)):
            found.setdefault(identifier, Usage()).full_backups.append(entry.name)
    return found


def require_keys(paths: Iterable[str], key: Optional[bytes]) -> None:
    """Check that the keys of all these files are available. Missing and damaged files are left to their reader.

    :raises HaError: ``stored_key_missing`` or ``stored_key_wrong`` with the ID of every missing key; as ``find_key``.
    """
    needed: dict[str, str] = {}
    for path in paths:
        try:
            needed.setdefault(_identifier(path), path)
        except HaError:
            continue
    missing = [each for each in needed if each and (key is None or find_key(key, each) is None)]
    if missing:
        raise key_not_available(needed[missing[0]], missing, key)


def _identifier(path: str) -> str:
    try:
        return key_id_of(path) if path.endswith(ENC) else ""
    except FileNotFoundError:
        return ""
    except OSError as error:
        raise _unreadable(path, error) from error


def _files(directory: str) -> Iterator[str]:
    for entry in _entries(directory):
        if entry.is_dir(follow_symlinks=False):
            yield from _files(entry.path)
        elif entry.is_file():
            yield entry.path


def _entries(directory: str) -> list[os.DirEntry[str]]:
    try:
        with os.scandir(directory) as entries:
            return sorted(entries, key=lambda entry: entry.name)
    except (FileNotFoundError, NotADirectoryError):
        return []
    except OSError as error:
        raise _unreadable(directory, error) from error


def _unreadable(path: str, error: OSError) -> HaError:
    return HaError(
        "stored_unreadable",
        f"cannot determine which keys the repository needs: {path}: {error.strerror}",
        evidence={"file": path},
        next_step="Run this as root, and check the disk with dmesg.",
    )
