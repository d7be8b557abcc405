# SPDX-License-Identifier: BSD-2-Clause
"""Look for the files of large backups in the background, so that no request for the catalogue waits for that."""

from __future__ import annotations

import functools
import threading
from typing import Mapping, Optional

from . import manifest_file
from .contents import Contents, FullBackup
from .repository import Repository

EVERY, EVERY_WITH_PROBLEM = 3600.0, 60.0
"""Seconds between two checks of one backup."""
_DELAY = 1.0
"""Seconds before a check starts, in which the request that prompted it is answered."""


class FileAudit:
    """Checks one backup at a time. Not thread-safe."""

    def __init__(self, repository: Repository) -> None:
        self._repository = repository
        self._results: dict[str, tuple[float, str]] = {}
        self._thread: Optional[threading.Thread] = None

    def problems(self, contents: Contents, now: float) -> Mapping[str, str]:
        """Return the last results by backup, and start the next check if one is due."""
        large = [full for full in reversed(contents.fulls) if full.manifest.is_summary]
        if large and not (self._thread and self._thread.is_alive()):
            self._results = {full.name: self._results.get(full.name, (0.0, "")) for full in large}
            full = min(large, key=lambda each: self._results[each.name][0])
            if not now < self._results[full.name][0] <= now + EVERY:
                self._thread = threading.Timer(_DELAY, functools.partial(self._check, full, now))
                self._thread.daemon = True
                self._thread.start()
        return {name: problem for name, (_due, problem) in self._results.items()}

    def _check(self, full: FullBackup, now: float) -> None:
        problem = manifest_file.inspect(self._repository, full).problem
        self._results[full.name] = now + (EVERY_WITH_PROBLEM if problem else EVERY), problem
