# SPDX-License-Identifier: BSD-2-Clause
"""The directory into which an off-site copy is downloaded."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import time
from typing import Any, Iterable

from ...errors import HaError
from ...files import durable_file
from ...services import fault_points
from .. import manifest, recalled
from ..contents import Recalled
from ..index import Closed
from ..repository import FULL, IDENTITY, OFFSITE, STREAM, Repository, unrelated_entries
from .download_plan import path_of
from .local_inventory import INDEX_PATH

BEGUN, DONE = "bringing.json", "brought.json"
"""In ``offsite/``: the marker of a download, until ``hand_over``; and the result of a finished one."""
SET_ASIDE = ".replaced-"
"""Prefix of the directory with a repository that a download has replaced."""


class Destination:
    """A directory that is empty, or has an unfinished download or a repository. Any method may raise ``OSError``."""

    def __init__(self, repository: Repository) -> None:
        self._repository = repository

    def _path(self, *parts: str) -> str:
        return os.path.join(self._repository.directory, *parts)

    def is_repository(self) -> bool:
        """Return whether the directory already holds a repository of this cluster.

        :raises HaError: ``repository_foreign``, ``repository_newer``.
        """
        if not os.path.lexists(self._path(IDENTITY)):
            return False
        Repository.open(self._repository.directory, self._repository.cluster)
        return True

    def earlier_result(self) -> dict[str, Any]:
        """Return the result of the download that created the repository; empty if none did."""
        with contextlib.suppress(FileNotFoundError), open(self._path(OFFSITE, DONE), encoding="utf-8") as file:
            return dict(json.load(file))
        return {}

    def index(self) -> bytes:
        with contextlib.suppress(FileNotFoundError), open(self._path(INDEX_PATH), "rb") as file:
            return file.read()
        return b""

    def require_empty(self) -> None:
        """Refuse a directory that holds unrelated files, unless a download into it has already begun.

        :raises HaError: ``offsite_target_used``.
        """
        top = self._repository.directory
        if os.path.isdir(top) and not os.path.lexists(self._path(OFFSITE, BEGUN)):
            # A killed start of a download or of a repository leaves directories without files.
            others = [name for name in unrelated_entries(top) if not self._is_unused_area(name)]
            if others:
                raise self.not_empty(", ".join(others[:3]))

    def _is_unused_area(self, name: str) -> bool:
        return name in (STREAM, FULL, OFFSITE) and set(os.listdir(self._path(name))) <= {f"{BEGUN}.new"}

    def not_empty(self, what: str) -> HaError:
        top = self._repository.directory
        return HaError(
            "offsite_target_used",
            f"{top} is not empty: it contains {what}",
            evidence={"directory": top},
            next_step="Nothing was changed. Use an empty directory, or move its contents away.",
        )

    def begin(self) -> None:
        if not os.path.lexists(self._path(OFFSITE, BEGUN)):
            durable_file.make_directory(self._path(OFFSITE), mode=0o750)
            durable_file.replace(self._path(OFFSITE, BEGUN), "{}\n", mode=0o640).close()
        for area in (STREAM, FULL):
            durable_file.make_directory(self._path(area), mode=0o750)

    def set_aside(self, now: float) -> str:
        """Move a repository without full backups out of the way.

        :returns: where it is now; "" if it had archived nothing and was deleted.
        :raises HaError: ``repository_busy``: the archiver or a full backup is running.
        """
        aside = self._path(SET_ASIDE + time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(now)))
        areas = [area for area in (OFFSITE, FULL, STREAM) if os.path.isdir(self._path(area))]
        with contextlib.ExitStack() as locks:
            for area in areas:
                locks.enter_context(self._repository.writing(area))
            durable_file.make_directory(aside, mode=0o750)
            recalled.write(self._repository, Recalled())
            # The identity is last: until then the next run finds a repository without backups again.
            for name in (*areas, IDENTITY):
                os.rename(self._path(name), os.path.join(aside, name))
                fault_points.reach("offsite:set_aside")
        durable_file.sync_directory(self._repository.directory)
        if Destination(Repository(aside, self._repository.cluster)).index():
            return aside
        shutil.rmtree(aside, ignore_errors=True)
        return ""

    def prune(self, gone: Iterable[str], files: Iterable[Closed]) -> None:
        """Delete from a mirror what the other cluster's retention has removed."""
        for name in set(gone) & set(os.listdir(self._path(FULL))):
            for path in (self._path(FULL, name, manifest.MANIFEST), self._path(FULL, manifest.proofs_of(name))):
                with contextlib.suppress(FileNotFoundError):
                    os.unlink(path)
            shutil.rmtree(self._path(FULL, name))
        for entry in files:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self._path(path_of(entry)))
        recalled.write(self._repository, Recalled())
