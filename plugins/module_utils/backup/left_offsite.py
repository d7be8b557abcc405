# SPDX-License-Identifier: BSD-2-Clause
"""Record the backups and binlog files that a partial download left in the off-site copy, in ``left_offsite.json``.

Their absence from the local repository is not damage. They are not recorded as removed either, because retention has
not judged the backups that need them.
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
    """The backups and binlog files that a partial download did not fetch.

    :param fulls: the names of the full backups.
    :param files: the binlog files, as (epoch, name on the source).
    """

    fulls: frozenset[str] = frozenset()
    files: frozenset[tuple[str, str]] = frozenset()

    def __bool__(self) -> bool:
        return bool(self.fulls or self.files)


def read(repository: Repository) -> LeftOffsite:
    """Read ``left_offsite.json``. A missing file means that nothing was left off-site.

    :raises HaError: ``repository_damaged``.
    """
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
    """Replace ``left_offsite.json`` durably, or delete it if there is nothing to list.

    :raises OSError:
    """
    path = os.path.join(repository.stream, NAME)
    if left:
        text = json.dumps({"fulls": sorted(left.fulls), "files": sorted(left.files)})
        durable_file.replace(path, f"{text}\n", mode=0o644).close()
    else:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
