# SPDX-License-Identifier: BSD-2-Clause
"""Verify, decrypt and decompress the files of a full backup."""

from __future__ import annotations

import hashlib
import os
from typing import Callable, Iterator, Optional, Sequence

from ..backup import file_codec, packing, resources
from ..backup.manifest import File
from ..backup.workers import Meter, Workers
from ..binlog.archive_rows import digest
from ..errors import HaError


class BackupFiles:
    """The full backup in one directory. ``threads``: the sessions that load a dump.

    :raises HaError: from every method: ``stored_damaged`` and the other errors of ``stored.read_chunks``.
    """

    def __init__(self, directory: str, key: Optional[bytes], threads: int, on_progress: Callable[[str], None]) -> None:
        self._directory = directory
        self._key = key
        self.threads = threads
        self.on_progress = on_progress

    def check(self, files: Sequence[File]) -> None:
        """Verify the size and SHA-256 checksum of each file against the manifest."""
        workers = self._workers("checking", files)

        def check_file(file: File) -> None:
            self._require(file, lambda path: digest(path) == (file.sha256, file.size))
            workers.advance(file.size)

        workers.run(check_file, files)

    def _require(self, file: File, matches: Callable[[str], bool]) -> None:
        path = os.path.join(self._directory, file.path)
        try:
            why = "" if matches(path) else "its checksum or size does not match the manifest"
        except OSError as error:
            why = str(error.strerror)
        if why:
            raise damaged(path, why)

    def _require_size(self, file: File) -> None:
        self._require(file, lambda path: os.path.getsize(path) == file.size)

    def pieces(self, file: File, tap: Optional[Callable[[memoryview], None]] = None) -> Iterator[bytes]:
        return file_codec.read_chunks(os.path.join(self._directory, file.path), self._key, tap=tap)

    def unpack(self, files: Sequence[File], target: str) -> None:
        """Verify, decrypt and decompress the files into ``target``, in one pass.

        :raises OSError: a file cannot be written.
        """
        for each in files:
            self._require_size(each)
        workers = self._workers("reading", files)

        def unpack_file(file: File) -> None:
            path, checksum = os.path.join(target, packing.original_name(file)), hashlib.sha256()

            def tap(stored: memoryview) -> None:
                checksum.update(stored)
                workers.advance(len(stored))

            os.makedirs(os.path.dirname(path), mode=0o750, exist_ok=True)
            try:
                packing.write(path, self.pieces(file, tap), file.offset or 0, file.sparse_size)
            except HaError:
                # Damage can look like another error, such as a wrong key.
                self._require(file, lambda stored: digest(stored)[0] == file.sha256)
                raise
            self._require(file, lambda _path: checksum.hexdigest() == file.sha256)

        workers.run(unpack_file, files)

    def _workers(self, action: str, files: Sequence[File]) -> Workers:
        total = sum(file.size for file in files)
        return Workers(resources.cores(), Meter(self.on_progress, f"{action} the full backup", total))


def damaged(path: str, why: str) -> HaError:
    return HaError(
        "stored_damaged",
        f"{path}: {why}",
        evidence={"file": path},
        next_step="Download its off-site copy (docs/backup-offsite.md), or use another full backup"
        " (mysql_ha_restore_backup).",
    )
