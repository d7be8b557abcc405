# SPDX-License-Identifier: BSD-2-Clause
"""The local files that must be copied off-site: everything that is closed. Read-only; takes no lock."""

from __future__ import annotations

import hashlib
import json
import os
from typing import Iterable, Iterator, Mapping, Optional, Sequence

from ...errors import HaError
from .. import manifest, manifest_file
from ..contents import Contents, FullBackup, Status
from ..file_codec import read_chunks
from ..index import Closed, Entry, Removed
from ..names import is_safe_path
from ..repository import FULL, IDENTITY, STREAM, Repository
from ..repository_reader import INDEX, REMOVED_LOG, Reader, entries
from . import names
from .download_plan import path_of
from .increments import directory_after
from .plan import Item, OffsiteState, RemoteState, require_not_ahead, segments, standing, verified_length

INDEX_PATH = f"{STREAM}/{INDEX}"


class LocalInventory:
    """A snapshot of the local repository; ``refresh`` updates it.

    :param lost: locally damaged files by their path in the repository, with the reason. They are not copied, and files
        that depend on them do not wait for them.
    :param index: the text of the index; ``entries``: its lines.
    """

    def __init__(self, repository: Repository) -> None:
        self._repository = repository
        self._reader = Reader(repository)
        self._contents = Contents(repository.cluster)
        self._fulls: list[tuple[FullBackup, Item]] = []
        self._manifests: dict[str, tuple[tuple[int, ...], Item]] = {}
        self.index = b""
        self.entries: tuple[Entry, ...] = ()
        self._closed: dict[tuple[str, str], Closed] = {}
        self.lost: dict[str, str] = {}

    def refresh(self) -> None:
        """Read the repository's full backups and its binlog index again.

        :raises HaError: ``archive_unreadable``.
        """
        self._contents = self._reader.read()
        self._manifests = {full.name: self._manifest(full.name) for full in self._contents.fulls}
        manifests = [(full, self._manifests[full.name][1]) for full in self._contents.fulls if not full.problem]
        self._fulls = [(full, item) for full, item in manifests if item.size]
        self._fulls.sort(key=lambda each: (each[0].manifest.finished_at, each[0].name), reverse=True)
        text = self._whole_lines(INDEX_PATH)
        if text == self.index:
            return
        try:
            # The index may have grown since it was read.
            found = zip(range(text.count(b"\n")), entries(self._path(INDEX_PATH)))
            self.entries = tuple(entry for _line, entry in found)
        except HaError as error:
            self.lost[INDEX_PATH] = error.message
            return
        self.index = text
        self._closed = {(each.epoch, each.file): each for each in self.entries if isinstance(each, Closed)}
        for entry in self.entries:
            if isinstance(entry, Removed):
                self._closed.pop((entry.epoch, entry.file), None)

    def upload_groups(self, remote: RemoteState, *, binlog: bool, fulls: bool) -> Iterator[Sequence[Iterable[Item]]]:
        """Yield the upload groups for ``plan.step``. The binlog is first: it is small, and every full backup needs it.

        The files of the full backups are not among them: see ``files_of``.

        :raises HaError: ``offsite_ahead``, ``archive_unreadable``.
        """
        identity = Item.of(IDENTITY, self._whole_lines(IDENTITY))
        if not remote.has(identity):
            # The identity comes first, so that a non-empty remote always shows its cluster.
            yield [[identity]]
            return
        if INDEX_PATH not in self.lost:
            require_not_ahead(INDEX_PATH, len(self.index), remote)
            pieces = self._pieces(remote)
            unread = [piece for piece in pieces if not remote.has(piece) and remote.unread(piece)]
            if unread:
                # Verify these first: never append to an index that may belong to another repository.
                yield [unread]
                return
            if binlog:
                yield [pieces]
                yield [self._files(remote)]
        if not fulls:
            return
        yield [self._growing(f"{FULL}/{REMOVED_LOG}", remote)]
        for full, item in self._fulls:
            if remote.has(item):
                yield [self._growing(f"{FULL}/{manifest.proofs_of(full.name)}", remote)]

    def next_backup(self, remote: RemoteState) -> Optional[FullBackup]:
        """Return the newest full backup that is not on the remote, and not known to be damaged here."""
        damaged = {path.split("/")[1] for path in self.lost if path.startswith(f"{FULL}/")}
        return next((full for full, item in self._fulls if not remote.has(item) and full.name not in damaged), None)

    @property
    def fulls(self) -> list[FullBackup]:
        return [full for full, _item in self._fulls]

    def has_index(self, remote: RemoteState) -> bool:
        return INDEX_PATH not in self.lost and verified_length(self._pieces(remote), remote) == len(self.index)

    def standing(self, remote: RemoteState, open_files: Mapping[str, Status]) -> OffsiteState:
        """Return the state of the off-site copy for the catalogue.

        :param open_files: the archiver's status in the newest increment, by its directory on the remote.
        """
        seen = self.uploaded_entries(verified_length(self._pieces(remote), remote))
        fulls = [full for full, item in self._fulls if remote.has(item)]
        missing = [entry for entry in self._closed.values() if not self._is_uploaded(entry, remote)]
        behind = sum(self._must_upload_first(entry, remote) for entry in missing) + len(self._fulls) - len(fulls)
        absent = frozenset((entry.epoch, entry.stored) for entry in missing)
        status = open_files.get(directory_after(seen))
        return standing(Contents(self._repository.cluster, seen, tuple(fulls), (), status, absent), behind)

    def uploaded_entries(self, length: int) -> tuple[Entry, ...]:
        """Return the entries in the first ``length`` bytes of the index."""
        return self.entries[: self.index.count(b"\n", 0, length)]

    def manifests(self) -> Mapping[str, Item]:
        """Return the manifest of each full backup that is complete locally."""
        return {full.name: item for full, item in self._fulls}

    # --- the archived binlog -----------------------------------------------------------------------------------------
    @staticmethod
    def _is_uploaded(entry: Closed, remote: RemoteState) -> bool:
        # The size is not needed: a file counts only after its checksum was read back.
        return remote.has(Item(path_of(entry), 0, entry.stored_sha256))

    def _must_upload_first(self, entry: Entry, remote: RemoteState) -> bool:
        """Return whether this entry's file must be uploaded before its index line may be."""
        if not isinstance(entry, Closed) or (entry.epoch, entry.file) not in self._closed:
            return False
        gone = (entry.epoch, entry.stored) in self._contents.absent or path_of(entry) in self.lost
        return not gone and not self._is_uploaded(entry, remote)

    def _pieces(self, remote: RemoteState) -> Sequence[Item]:
        end = 0
        for line, entry in zip(self.index.split(b"\n"), self.entries):
            if self._must_upload_first(entry, remote):
                break
            end += len(line) + 1
        return segments(INDEX_PATH, self.index, remote, end)

    def _files(self, remote: RemoteState) -> Iterator[Item]:
        for entry in self._closed.values():
            if self._must_upload_first(entry, remote):
                size = self._size(path_of(entry))
                if size is not None:
                    yield Item(path_of(entry), size, entry.stored_sha256)

    # --- full backups ------------------------------------------------------------------------------------------------
    def _manifest(self, name: str) -> tuple[tuple[int, ...], Item]:
        """Return the inode, size and modification time of a backup's manifest, and the manifest as an item to upload.

        The file is read again only if one of those three has changed.
        """
        path, checksum = f"{FULL}/{name}/{manifest.MANIFEST}", hashlib.sha256()
        try:
            info = os.stat(self._path(path))
            seen = info.st_ino, info.st_size, info.st_mtime_ns
            if name in self._manifests and self._manifests[name][0] == seen:
                return self._manifests[name]
            for chunk in read_chunks(self._path(path)):
                checksum.update(chunk)
        except FileNotFoundError:
            return (), Item.of(path, b"")
        return seen, Item(path, info.st_size, checksum.hexdigest())

    def files_of(self, listed: FullBackup) -> Iterator[Item]:
        """Yield the files of a backup except its manifest; none if it is incomplete, which is added to ``lost``.

        :raises HaError: ``manifest_broken``.
        """
        top, full = f"{FULL}/{listed.name}", manifest_file.inspect(self._repository, listed)
        if full.problem:
            self.lost[top] = full.problem
            return
        for file in full.manifest.files:
            if not is_safe_path(file.path):
                raise HaError("manifest_broken", f"{top}: its manifest lists an invalid path {file.path[:100]!r}")
            yield Item(f"{top}/{file.path}", file.size, file.sha256)
        empty = sorted(self._empty_directories(self._path(top)))
        if empty:
            yield Item.of(f"{top}/{names.DIRECTORIES}", json.dumps(empty).encode())

    @staticmethod
    def _empty_directories(top: str) -> Iterator[str]:
        """Yield the empty directories. A remote stores only files, and mysqld cannot drop a schema without one."""
        for parent, directories, files in os.walk(top):
            if not directories and not files:
                yield os.path.relpath(parent, top)

    # --- files -------------------------------------------------------------------------------------------------------
    def _path(self, path: str) -> str:
        return os.path.join(self._repository.directory, path)

    def _size(self, path: str) -> Optional[int]:
        """Return a file's size; None if retention removed it, or it is unreadable until the ownership transfer."""
        try:
            return os.stat(self._path(path)).st_size if os.access(self._path(path), os.R_OK) else None
        except FileNotFoundError:
            return None

    def _growing(self, path: str, remote: RemoteState) -> Iterator[Item]:
        text = self._whole_lines(path)
        # The remote's is longer if it has a damaged or foreign segment. The backups must still be copied.
        if remote.length_of(path) <= len(text):
            yield from segments(path, text, remote)

    def _whole_lines(self, path: str) -> bytes:
        """Return a file's content without an incomplete last line; b"" if it does not exist."""
        try:
            with open(self._path(path), "rb") as file:
                text = file.read()
        except FileNotFoundError:
            return b""
        except OSError as error:
            raise HaError("archive_unreadable", f"{path}: {error.strerror}") from error
        return text[: text.rfind(b"\n") + 1]
