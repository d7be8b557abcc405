# SPDX-License-Identifier: BSD-2-Clause
"""Record the backups and binlog files that were downloaded again after retention removed them, in ``recalled.json``.

The index still lists those files as removed, and readers overrule it with this file. It is in the top directory, which
only the retention user can write to, and is never uploaded.
"""

from __future__ import annotations

import json
import os

from ..errors import HaError
from ..files import durable_file
from .contents import Recalled
from .repository import Repository

NAME = "recalled.json"
HOLD = 7 * 86400.0
"""Seconds after the last such download for which retention leaves them alone."""


def read(repository: Repository) -> Recalled:
    """Read ``recalled.json``. A missing file means that nothing was downloaded again.

    :raises HaError: ``repository_damaged``.
    """
    path = os.path.join(repository.directory, NAME)
    try:
        with open(path, encoding="utf-8") as file:
            found = json.load(file)
        files = frozenset((epoch, name) for epoch, name in found["files"])
        return Recalled(frozenset(found["fulls"]), files, float(found["until"]))
    except FileNotFoundError:
        return Recalled()
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise HaError(
            "repository_damaged",
            f"{path} cannot be read: {error}",
            evidence={"file": path},
            next_step="Delete it. A restore that needs what it listed downloads that again.",
        ) from error


def write(repository: Repository, recalled: Recalled) -> None:
    """Replace ``recalled.json`` durably, or delete it if there is nothing to list.

    :raises OSError:
    """
    path = os.path.join(repository.directory, NAME)
    if recalled.fulls or recalled.files:
        text = json.dumps({"fulls": sorted(recalled.fulls), "files": sorted(recalled.files), "until": recalled.until})
        durable_file.replace(path, f"{text}\n", mode=0o644).close()
    elif os.path.lexists(path):
        os.unlink(path)
