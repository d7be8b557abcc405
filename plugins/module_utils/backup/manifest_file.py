# SPDX-License-Identifier: BSD-2-Clause
"""Read a backup's manifest from disk, and check that its files exist.

Of a long manifest, ``read`` takes only the summary, so that its cost has a bound. Whoever relies on the files of a
backup calls ``inspect`` or ``choose``.
"""

from __future__ import annotations

import dataclasses
import os
from typing import Callable, Optional

from ..errors import HaError
from . import manifest
from .contents import Contents, FullBackup
from .manifest import MANIFEST, Manifest
from .repository import Repository

SHORT = 32 << 10
"""The size in bytes up to which a manifest is always read whole: about a hundred tables."""
_FIRST_READ = 4096


def read(path: str) -> Manifest:
    """Read a manifest file. Of a large file, parse only the summary at its start and end, if that is possible.

    :raises HaError: as ``manifest.parse``; also OSError and ValueError.
    """
    with open(path, "rb") as file:
        size, ends = os.fstat(file.fileno()).st_size, _FIRST_READ
        # A long GTID set, or many disabled events, take more than the first read.
        while size > SHORT and ends < max(size, 2 * _FIRST_READ):
            head, tail = (os.pread(file.fileno(), ends, at) for at in (0, max(size - ends, 0)))
            found = manifest.parse_summary(head, tail)
            if found is not None:
                return found
            ends *= 8
        return manifest.parse(file.read().decode())


def missing_files(directory: str, found: Manifest) -> str:
    """Return why a backup is incomplete, judged by file names. Only a restore verifies the contents."""
    missing = [file.path for file in found.files if not os.path.lexists(os.path.join(directory, file.path))]
    return f"{len(missing)} of its files are missing, for example {missing[0]}" if missing else ""


def inspect(repository: Repository, full: FullBackup) -> FullBackup:
    """Return the backup with its whole manifest, or with a ``problem``."""
    if not full.manifest.is_summary:
        return full
    directory = os.path.join(repository.full, full.name)
    try:
        with open(os.path.join(directory, MANIFEST), encoding="utf-8") as file:
            found = manifest.parse(file.read())
    except HaError as error:
        return dataclasses.replace(full, problem=error.message)
    except (OSError, ValueError) as error:
        return dataclasses.replace(full, problem=f"its manifest cannot be read: {error}")
    problem = missing_files(directory, found)
    return dataclasses.replace(full, manifest=full.manifest if problem else found, problem=problem)


def choose(repository: Repository, contents: Contents, choice: Callable[[Contents], Optional[str]]) -> Contents:
    """Return the contents once ``choice`` names an inspected backup, or none. It must skip those with a problem."""
    while True:
        name = choice(contents)
        if not any(full.name == name and full.manifest.is_summary for full in contents.fulls):
            return contents
        fulls = tuple(inspect(repository, full) if full.name == name else full for full in contents.fulls)
        contents = dataclasses.replace(contents, fulls=fulls)
