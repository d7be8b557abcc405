# SPDX-License-Identifier: BSD-2-Clause
"""Verify, decrypt and decompress the files of a full backup."""

from __future__ import annotations

import concurrent.futures
import os
from typing import Callable, Iterator, Optional, Sequence

from ..backup import file_codec
from ..backup.manifest import File
from ..binlog.archive_rows import digest
from ..errors import HaError
from ..units import format_size


def plain_name(path: str) -> str:
    """Return the path without its encryption and compression suffixes."""
    return path.removesuffix(file_codec.ENC).removesuffix(file_codec.ZST)


class BackupFiles:
    """The full backup in one directory.

    :raises HaError: from every method: ``stored_damaged`` and the other errors of ``stored.read_chunks``.
    """

    def __init__(self, directory: str, key: Optional[bytes], threads: int, on_progress: Callable[[str], None]) -> None:
        self._directory = directory
        self._key = key
        self.threads = threads
        self.on_progress = on_progress

    def check(self, files: Sequence[File]) -> None:
        """Verify the size and SHA-256 checksum of each file against the manifest."""
        self._for_each_file(files, self._check, "checking")

    def _check(self, file: File) -> None:
        path = os.path.join(self._directory, file.path)
        try:
            why = "" if digest(path) == (file.sha256, file.size) else "its checksum or size does not match the manifest"
        except OSError as error:
            why = str(error.strerror)
        if why:
            raise HaError(
                "stored_damaged",
                f"{path}: {why}",
                evidence={"file": path},
                next_step="Download its off-site copy (docs/backup-offsite.md), or use another full backup"
                " (mysql_ha_restore_backup).",
            )

    def pieces(self, file: File) -> Iterator[bytes]:
        return file_codec.read_chunks(os.path.join(self._directory, file.path), self._key)

    def unpack(self, files: Sequence[File], target: str) -> None:
        """Decrypt and decompress the files into ``target``.

        :raises OSError: a file cannot be written.
        """

        def unpack_file(file: File) -> None:
            path = os.path.join(target, plain_name(file.path))
            os.makedirs(os.path.dirname(path), mode=0o750, exist_ok=True)
            with open(path, "wb") as out:
                out.writelines(self.pieces(file))

        self._for_each_file(files, unpack_file, "reading")

    def _for_each_file(self, files: Sequence[File], action: Callable[[File], None], label: str) -> None:
        total, done = sum(file.size for file in files), 0
        with concurrent.futures.ThreadPoolExecutor(self.threads) as pool:
            work = {pool.submit(action, file): file.size for file in files}
            try:
                for each in concurrent.futures.as_completed(work):
                    each.result()
                    done += work[each]
                    self.on_progress(f"{label} the full backup: {format_size(done)} of {format_size(total)}")
            finally:
                pool.shutdown(cancel_futures=True)
