# SPDX-License-Identifier: BSD-2-Clause
"""Read what an off-site copy contains: its index, its manifests and the status of its open binlog file."""

from __future__ import annotations

import contextlib
import json
import zlib
from typing import Mapping, Sequence

from ...errors import HaError
from .. import index, manifest
from ..contents import Contents, FullBackup, without_removed
from ..index import Closed
from ..manifest import Manifest
from ..repository import FULL, IDENTITY
from ..repository_reader import REMOVED_LOG, check_names
from . import increments, names
from .copy import holds_cluster
from .download_plan import assemble_segments, is_complete, path_of
from .fetch_files import Fetcher
from .local_inventory import INDEX_PATH
from .open_download import OpenFileDownload
from .plan import is_index_chain
from .remote import Remote


class RemoteContents:
    """The metadata of an off-site copy. ``missing``: by remote path, why a part of it is unusable."""

    def __init__(self, remote: Remote, cluster: str, scratch: str) -> None:
        """:param scratch: an empty directory for temporary files.

        :raises HaError: ``offsite_empty``, ``offsite_foreign``, ``offsite_damaged``, ``offsite_failed``.
        """
        self._remote = remote
        self.listed = _safe(remote.listing(without=(increments.OPEN, names.BACKUP_DATA)))
        if not holds_cluster(remote, self.listed, cluster):
            raise HaError(
                "offsite_empty",
                f"the remote path has no backups of cluster {cluster}: it is empty or does not exist",
                next_step="Nothing was created. Compare the remote and its path with the configuration of the old"
                " backup host; rclone lsf with --config and the remote's name lists what it has.",
            )
        self._cluster = cluster
        fetcher = Fetcher(remote, self.listed, scratch, scratch, lambda _line: None)
        self._texts = fetcher.texts(filter(_is_metadata, self.listed))
        self.read = fetcher.read
        self.identity = _newest_json(IDENTITY, self._texts)
        self.index = assemble_segments(
            INDEX_PATH, self._texts, lambda before, piece: is_index_chain(piece, _last_digest(before))
        )
        self.entries = tuple(index.entries(self.index.decode().split("\n")[:-1]))
        for entry in self.entries:
            check_names(entry)
        self.removed_log = _lines(f"{FULL}/{REMOVED_LOG}", self._texts)
        self.gone = {json.loads(line)["name"] for line in self.removed_log.splitlines()}
        self.missing: dict[str, str] = {}
        self._manifests: dict[str, tuple[Manifest, bytes]] = {}
        for name in sorted({name.split("/")[1] for name in self.listed if name.startswith(f"{FULL}/")} - self.gone):
            self._read_backup(name, fetcher)
        self.open_file = OpenFileDownload(remote, increments.directory_after(self.entries), self.missing)

    def _read_backup(self, name: str, fetcher: Fetcher) -> None:
        """Add a backup if it is complete. Its manifest may be long, and is kept as a summary and compressed."""
        path = f"{FULL}/{name}/{manifest.MANIFEST}"
        copies = names.copies(path, self.listed)
        if not copies:
            return
        text = _newest_json(path, fetcher.texts(copies))
        try:
            found = manifest.parse(text.decode())
        except HaError as error:
            self.missing[path] = error.message
            return
        if found.name != name:
            self.missing[path] = f"it is the manifest of {found.name}"
        elif is_complete(found, self.files_of(name)):
            self._manifests[name] = found.summary(), zlib.compress(text, 1)

    def files_of(self, name: str) -> dict[str, int]:
        """List a full backup. ``listed`` has none of its subdirectories."""
        return _safe(self._remote.listing(f"{FULL}/{name}"))

    def files_in_manifest(self, name: str) -> Sequence[manifest.File]:
        return manifest.parse(self.manifest_text(name).decode()).files

    def contents(self) -> Contents:
        """Return what a download of everything would contain."""
        closed = (entry for entry in self.entries if isinstance(entry, Closed))
        return Contents(
            self._cluster,
            without_removed(self.entries),
            tuple(self._full(found) for found, _text in self._manifests.values()),
            status=self.open_file.status(),
            absent=frozenset((each.epoch, each.stored) for each in closed if not self.size_of(path_of(each))),
        )

    def _full(self, found: Manifest) -> FullBackup:
        return FullBackup(found, manifest.proofs(self.proofs(found.name).decode().splitlines()))

    def size_of(self, path: str) -> int:
        """Return the size of a remote file; 0 if it does not exist."""
        return max((self.listed[name] for name in names.copies(path, self.listed)), default=0)

    def manifest_text(self, name: str) -> bytes:
        return zlib.decompress(self._manifests[name][1])

    def proofs(self, name: str) -> bytes:
        """Return the verification log of a backup. If that is damaged, the backup counts as not verified."""
        path = f"{FULL}/{manifest.proofs_of(name)}"
        try:
            text = _lines(path, self._texts)
            manifest.proofs(text.decode().splitlines())
        except HaError as error:
            self.missing[path] = error.message
            return b""
        return text

    def empty_directories(self, name: str) -> list[str]:
        found = json.loads(_newest_json(f"{FULL}/{name}/{names.DIRECTORIES}", self._texts) or b"[]")
        return [directory for directory in found if names.is_safe_path(directory)]


def _is_metadata(name: str) -> bool:
    """Return whether a remote file is metadata that describes other files, except a manifest."""
    path = name.partition("~")[0]
    in_full = path.startswith(f"{FULL}/") and path.count("/") == 2
    describes_backup = in_full and path.endswith(f"/{names.DIRECTORIES}")
    return path == IDENTITY or describes_backup or names.parse_segment(name) is not None


def _newest_json(path: str, texts: Mapping[str, bytes]) -> bytes:
    """Return the newest valid copy of a JSON file (a truncated upload is repeated), or b"" if there is none."""
    for name in names.copies(path, texts):
        with contextlib.suppress(ValueError):
            json.loads(texts[name])
            return texts[name]
    return b""


def _safe(listed: Mapping[str, int]) -> dict[str, int]:
    return {name: size for name, size in listed.items() if names.is_safe_path(name)}


def _lines(path: str, texts: Mapping[str, bytes]) -> bytes:
    return assemble_segments(path, texts, lambda _before, piece: _are_json(piece))


def _are_json(piece: bytes) -> bool:
    try:
        return all(isinstance(json.loads(line), dict) for line in piece.splitlines()) and piece.endswith(b"\n")
    except ValueError:
        return False


def _last_digest(text: bytes) -> str:
    """Return the checksum that the next index line must record."""
    return index.digest(text[:-1].rpartition(b"\n")[2].decode()) if text else ""
