# SPDX-License-Identifier: BSD-2-Clause
"""File names in the off-site copy. Pure.

repository.json                         identifies the cluster
stream/, full/                          files, under the same names as in the repository
full/NAME/directories.json              the empty directories of a full backup
lines/FILE/000000000000-000000004711    a segment of an append-only file, named by its byte range
open/                                   the open binlog file: see ``increments``

No name is written twice. If a remote file is wrong, it is uploaded again with the suffix ``~2``, and so on.
"""

from __future__ import annotations

import re
from typing import Collection, Iterator, Optional

from ..manifest import MANIFEST

LINES = "lines"
DIRECTORIES = "directories.json"
BACKUP_DATA = "full/*/*"
"""The directories that hold the files of full backups. They are listed for one backup at a time."""
MAX_UPLOADS = 9
"""Maximum number of uploads of one file."""
_SEGMENT = re.compile(r"(\d{12})-(\d{12})(?:~[2-9])?")


def _possible(path: str) -> Iterator[str]:
    yield path
    yield from (f"{path}~{number}" for number in range(2, MAX_UPLOADS + 1))


def copies(path: str, listed: Collection[str]) -> tuple[str, ...]:
    """Return the remote names of the copies of a file, in the order of their upload."""
    return tuple(name for name in _possible(path) if name in listed)


def original(name: str) -> str:
    """Return the path of which a remote file is a copy."""
    return re.sub(r"~[2-9]\Z", "", name)


def unused_name(path: str, listed: Collection[str]) -> str:
    """Return the next unused name, or "" if the file was uploaded too often."""
    return next((name for name in _possible(path) if name not in listed), "")


def backup_of(name: str) -> str:
    """Return the full backup that a remote file is a part of; empty for its manifest, and for any other file."""
    parts = name.split("/", 2)
    return parts[1] if len(parts) == 3 and parts[0] == "full" and parts[2].partition("~")[0] != MANIFEST else ""


def segment_name(path: str, begin: int, end: int) -> str:
    """Return the name of a segment of an append-only file."""
    return f"{LINES}/{path}/{begin:012}-{end:012}"


def parse_segment(name: str) -> Optional[tuple[str, int, int]]:
    """Return the file and byte range of a segment, or None if the name is not a segment's."""
    path, _slash, span = name.partition(f"{LINES}/")[2].rpartition("/")
    match = _SEGMENT.fullmatch(span) if name.startswith(f"{LINES}/") else None
    return (path, int(match[1]), int(match[2])) if match else None
