# SPDX-License-Identifier: BSD-2-Clause
"""Download files from the off-site copy. A file gets its final name only after its checksum is verified."""

from __future__ import annotations

import concurrent.futures
import contextlib
import hashlib
import os
import re
from typing import Callable, Iterable, Iterator, Mapping, Sequence

from ...errors import HaError
from ...files import durable_file
from ...services import fault_points
from ..workers import Meter
from . import names
from .plan import batches
from .remote import Remote

LARGE = 256 << 20
"""The download of a file of this size or more is resumed. Smaller files are downloaded in batches and restarted."""
THREADS = 4
ARCHIVED = "it is in an archive storage class, and must first be restored on the remote"
_ARCHIVE_ERROR = re.compile(r"restore first|GLACIER|InvalidObjectState|BlobArchived")
_CHUNK = 1 << 20


@contextlib.contextmanager
def unless_archived() -> Iterator[None]:
    """Suppress the error for an object that is ``ARCHIVED``. rclone has transferred the others of its batch."""
    try:
        yield
    except HaError as error:
        if not _ARCHIVE_ERROR.search(error.message):
            raise


class Fetcher:
    """Downloads and verifies files.

    :param top: the repository; ``coming``: a directory on the same file system for incomplete files.
    :param listed: the sizes of the remote files, by name.
    """

    def __init__(
        self, remote: Remote, listed: Mapping[str, int], top: str, coming: str, report_progress: Callable[[str], None]
    ) -> None:
        self._remote = remote
        self._listed = listed
        self._top = top
        self._coming = coming
        self._report_progress = report_progress
        self.read: dict[str, str] = {}
        """Checksums of the downloaded files, by remote name."""

    def texts(self, wanted: Iterable[str]) -> dict[str, bytes]:
        """Download small files and return their contents by name, except those that are ``ARCHIVED``."""
        found = {}
        for batch in batches(wanted, self._listed):
            for name in self._get(batch):
                with open(os.path.join(self._coming, name), "rb") as file:
                    found[name] = file.read()
                os.unlink(os.path.join(self._coming, name))
                self.read[name] = hashlib.sha256(found[name]).hexdigest()
        return found

    def _get(self, batch: Sequence[str]) -> Sequence[str]:
        """Download a batch, and return its files that are not ``ARCHIVED``."""
        with unless_archived():
            self._remote.get(batch, self._coming)
            return batch
        return [name for name in batch if os.path.exists(os.path.join(self._coming, name))]

    def files(self, wanted: Mapping[str, str]) -> dict[str, str]:
        """Download files to their places in the repository.

        :param wanted: checksums by path. A file that is already in place was verified by an earlier run.
        :returns: by path, why a file could not be downloaded.
        :raises HaError: as ``remote`` does; the next run resumes.
        """
        left = {path: digest for path, digest in wanted.items() if not os.path.lexists(os.path.join(self._top, path))}
        errors = dict.fromkeys(left, "it is missing on the remote")
        failed_once: set[str] = set()
        tried: set[str] = set()
        while left:
            copies = {path: [name for name in names.copies(path, self._listed) if name not in tried] for path in left}
            found = {name: path for path, (name, *_others) in ((path, each) for path, each in copies.items() if each)}
            left = {}
            errors.update(dict.fromkeys(found.values(), ARCHIVED))
            for name, digest in self._digests(found):
                path = found[name]
                if digest == wanted[path]:
                    self._move_into_place(name, path)
                    self.read[name] = digest
                    del errors[path]
                    continue
                # A crash may have damaged the partial local file, so download it once more from the start.
                (tried if name in failed_once else failed_once).add(name)
                left[path], errors[path] = wanted[path], "it is damaged on the remote"
                os.unlink(os.path.join(self._coming, name))
        return errors

    def _digests(self, wanted: Iterable[str]) -> Iterator[tuple[str, str]]:
        """Download the files and yield each one with its checksum, except those that are ``ARCHIVED``."""
        every = tuple(wanted)
        meter = Meter(self._report_progress, "downloading", sum(self._listed[name] for name in every))
        for batch in batches((name for name in every if self._listed[name] < LARGE), self._listed):
            for name in self._get(batch):
                yield name, digest(os.path.join(self._coming, name))
                fault_points.reach("offsite:came")
            meter.add(sum(self._listed[name] for name in batch))
            meter.report()
        large = [name for name in every if self._listed[name] >= LARGE]
        with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
            work = {pool.submit(self._resume, name): name for name in large}
            try:
                for each in concurrent.futures.as_completed(work):
                    with unless_archived():
                        yield work[each], each.result()
                    meter.add(self._listed[work[each]])
                    meter.report()
            finally:
                for each in work:
                    each.cancel()

    def _resume(self, name: str) -> str:
        """Resume the download of a large file and return its checksum."""
        path = os.path.join(self._coming, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        found, have = hashlib.sha256(), 0
        with open(path, "a+b", buffering=0) as file:
            file.seek(0)
            while chunk := file.read(_CHUNK):
                found.update(chunk)
                have += len(chunk)
            if have < self._listed[name]:
                for chunk in self._remote.read(name, have):
                    file.write(chunk)
                    found.update(chunk)
            os.fsync(file.fileno())
        return found.hexdigest()

    def _move_into_place(self, name: str, path: str) -> None:
        final = os.path.join(self._top, path)
        os.makedirs(os.path.dirname(final), mode=0o750, exist_ok=True)
        os.chmod(os.path.join(self._coming, name), 0o440 if path.startswith("stream/") else 0o640)
        os.rename(os.path.join(self._coming, name), final)

    def write(self, path: str, text: bytes) -> None:
        """Write a file that was assembled locally."""
        final = os.path.join(self._top, path)
        os.makedirs(os.path.dirname(final), mode=0o750, exist_ok=True)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(f"{final}.new")
        handle = durable_file.open_file(f"{final}.new", os.O_WRONLY | os.O_CREAT, mode=0o640)
        with open(handle, "wb") as file:
            file.write(text)
            file.flush()
            os.fsync(handle)
        os.rename(f"{final}.new", final)


def digest(path: str) -> str:
    """Sync a file to disk and return its SHA-256."""
    found = hashlib.sha256()
    with open(path, "rb", buffering=0) as file:
        while chunk := file.read(_CHUNK):
            found.update(chunk)
        os.fsync(file.fileno())
    return found.hexdigest()
