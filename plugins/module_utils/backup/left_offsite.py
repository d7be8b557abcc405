# SPDX-License-Identifier: BSD-2-Clause
"""``left_offsite.json``: the backups and binlog files that a partial download left in the off-site copy.

They are not damage. Nor are they recorded as removed: retention has not judged the backups that need them.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os

from ..errors import HaError
from ..files import durable_file
from .repository import Repository

NAME = "left_offsite.json"
"""In ``stream/``."""


@dataclasses.dataclass(frozen=True)
class LeftOffsite:
    """``fulls``: names of full backups; ``files``: binlog files, as (epoch, name on the source)."""

    fulls: frozenset[str] = frozenset()
    files: frozenset[tuple[str, str]] = frozenset()

    def __bool__(self) -> bool:
        return bool(self.fulls or self.files)


def read(repository: Repository) -> LeftOffsite:
    """:raises HaError: ``repository_damaged``."""
    path = os.path.join(repository.stream, NAME)
    try:
        with open(path, encoding="utf-8") as file:
            found = json.load(file)
        return LeftOffsite(frozenset(found["fulls"]), frozenset((epoch, name) for epoch, name in found["files"]))
    except FileNotFoundError:
        return LeftOffsite()
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise HaError(
            "repository_damaged",
            f"{path} cannot be read: {error}",
            evidence={"file": path},
            next_step="Delete it. The files that it listed are then reported as missing until retention expires them.",
        ) from error


def write(repository: Repository, left: LeftOffsite) -> None:
    """:raises OSError:"""
    path = os.path.join(repository.stream, NAME)
    if left:
        text = json.dumps({"fulls": sorted(left.fulls), "files": sorted(left.files)})
        durable_file.replace(path, f"{text}\n", mode=0o644).close()
    else:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
