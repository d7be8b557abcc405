# SPDX-License-Identifier: BSD-2-Clause
"""Read what an off-site copy contains: its index, its manifests and the status of its open binlog file."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import zlib
from typing import Callable, Mapping, Sequence

from ...errors import HaError
from .. import index, manifest, signature
from ..contents import Contents, FullBackup, RemovedBackup
from ..field_types import has_valid_fields
from ..file_codec import ENC
from ..index import Closed, Epoch
from ..manifest import Manifest
from ..names import is_safe_path
from ..repository import FULL, IDENTITY, STREAM
from ..repository_reader import REMOVED_LOG
from . import increments, names, remote_backups, segments
from .copy import holds_cluster
from .download_plan import is_complete, path_of, remote_binlog
from .fetch_files import ARCHIVED, Fetcher
from .local_inventory import INDEX_PATH
from .open_download import OpenFileDownload
from .remote import Remote
from .remote_backups import manifest_path


@dataclasses.dataclass(frozen=True)
class Trust:
    """The keys with which a download authenticates the off-site copy, and the exceptions that the operator allows.

    :param public_keys: the public keys by key ID; see ``signature``.
    :param backup: a backup that the operator has named. It is offered even if it should be signed and is not.
    :param partial: use the binlog as far as it is valid, although the remote seems to have more.
    """

    public_keys: Mapping[str, str] = dataclasses.field(default_factory=dict)
    backup: str = ""
    partial: bool = False


class RemoteContents:
    """The metadata of an off-site copy, whatever retention has removed from the repository since.

    By remote path, ``missing`` says why a part of it is unusable, and ``conflicts`` why an object is ignored.
    ``authenticated``: the backups with a valid signature. ``gone``: those that retention has removed.
    """

    def __init__(self, remote: Remote, cluster: str, scratch: str, trust: Trust) -> None:
        """Download and check the metadata of the cluster's off-site copy.

        :param scratch: an empty directory for temporary files.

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
        self.identity = _first_json(IDENTITY, self._texts)
        self._verifier = signature.Verifier(cluster, trust.public_keys)
        assembled = segments.assemble_index(self._texts, self._verifier)
        self.index, self.is_index_authenticated = assembled.text, assembled.authenticated
        self.entries = tuple(index.entries(self.index.decode().split("\n")[:-1]))
        self.missing: dict[str, str] = {}
        self.conflicts = dict(assembled.ignored)
        archived = {name: ARCHIVED for name in self.listed.keys() - self._texts.keys() if _is_metadata(name)}
        self.missing.update(archived)
        beyond = [*assembled.beyond, *(name for name in archived if INDEX_PATH in name)]
        if beyond and not trust.partial and self._has_unindexed_binlog():
            raise _ends_early(beyond[0], {**archived, **self.conflicts}[beyond[0]])
        self.removed_log = self._log(
            REMOVED_LOG, lambda line: has_valid_fields(RemovedBackup(**json.loads(line.decode())))
        )
        self.gone = {json.loads(line)["name"] for line in self.removed_log.split(b"\n")[:-1]}
        self.authenticated: set[str] = set()
        self._manifests: dict[str, tuple[Manifest, bytes]] = {}
        for name, copies in remote_backups.listed_backups(self.listed).items():
            self._read_backup(name, fetcher.texts(copies))
        self._drop_suspects(trust.backup)
        self.open_file = self._read_open_file(trust)

    def _has_unindexed_binlog(self) -> bool:
        """Return whether the remote has binlog files or epochs that only the rest of the index could name."""
        files = {names.original(name) for name in self.listed if name.startswith(f"{STREAM}/")}
        if files - {path_of(entry) for entry in self.entries if isinstance(entry, Closed)}:
            return True
        epochs = {name.split("/")[1] for name in self._remote.listing(increments.OPEN)}
        return bool(epochs - {entry.name for entry in self.entries if isinstance(entry, Epoch)})

    def _read_open_file(self, trust: Trust) -> OpenFileDownload:
        last = next((entry.stored for entry in reversed(self.entries) if isinstance(entry, Closed)), "")
        found = OpenFileDownload(
            self._remote,
            increments.directory_after(self.entries),
            self.missing,
            self._verifier if self.is_index_authenticated else None,
            encrypted=last.endswith(ENC),
        )
        if self.is_index_authenticated and not trust.partial:
            found.status()
            if found.missing_key:
                raise _ends_early("the open binlog file", f"it needs the missing key {found.missing_key!r}")
        return found

    def _read_backup(self, name: str, texts: Mapping[str, bytes]) -> None:
        """Add a backup if it is complete. Its manifest may be long, and is kept as a summary and compressed."""
        found, ignored = remote_backups.choose_manifest(name, texts, self._verifier)
        if found is None:
            self.missing[manifest_path(name)] = next(iter(ignored.values()), ARCHIVED)
            return
        self.conflicts.update(ignored)
        if is_complete(found.manifest, self.files_of(name)):
            self._manifests[name] = found.manifest.summary(), zlib.compress(found.text, 1)
            if found.authenticated:
                self.authenticated.add(name)

    def _drop_suspects(self, named: str) -> None:
        backups = [(found, found.name in self.authenticated) for found, _text in self._manifests.values()]
        for name, why in remote_backups.suspects(backups, self.index, self._verifier).items():
            if name != named:
                self.conflicts[manifest_path(name)] = why
                del self._manifests[name]

    def files_of(self, name: str) -> dict[str, int]:
        """List a full backup. ``listed`` has none of its subdirectories."""
        return _safe(self._remote.listing(f"{FULL}/{name}"))

    def files_in_manifest(self, name: str) -> Sequence[manifest.File]:
        return manifest.parse(self.manifest_text(name).decode()).files

    def contents(self) -> Contents:
        """Return what a download of everything would contain."""
        fulls = tuple(self._full(found) for found, _text in self._manifests.values())
        binlog = remote_binlog(self._cluster, self.entries, self.listed)
        return dataclasses.replace(binlog, fulls=fulls, status=self.open_file.status())

    def _full(self, found: Manifest) -> FullBackup:
        if found.name not in self.authenticated:
            found = dataclasses.replace(found, signature="")
        return FullBackup(found, manifest.proofs(self.proofs(found.name).decode().split("\n")[:-1]))

    def size_of(self, path: str) -> int:
        """Return the size of a remote file; 0 if it does not exist."""
        return next(filter(None, (self.listed[name] for name in names.copies(path, self.listed))), 0)

    def manifest_text(self, name: str) -> bytes:
        return zlib.decompress(self._manifests[name][1])

    def proofs(self, name: str) -> bytes:
        """Return the valid results of a backup's verifications. Those of a signed backup must be signed."""

        def is_valid(line: bytes) -> bool:
            if name in self.authenticated:
                return self._verifier.accepts(signature.proof_of(name), line)
            return has_valid_fields(manifest.proofs([line.decode()])[0])

        return self._log(manifest.proofs_of(name), is_valid)

    def _log(self, name: str, is_valid: Callable[[bytes], bool]) -> bytes:
        text, ignored = segments.assemble_log(f"{FULL}/{name}", self._texts, is_valid)
        self.conflicts.update(dict.fromkeys(ignored, "it is damaged or not authenticated"))
        return text

    def empty_directories(self, name: str) -> list[str]:
        found = json.loads(_first_json(f"{FULL}/{name}/{names.DIRECTORIES}", self._texts) or b"[]")
        paths = [each for each in found if isinstance(each, str)] if isinstance(found, list) else []
        return [path for path in paths if is_safe_path(path) and not path.startswith(manifest.MANIFEST)]


def _ends_early(name: str, why: str) -> HaError:
    return HaError(
        "offsite_damaged",
        f"the off-site binlog is not usable to its end: {name}: {why}",
        evidence={"file": name},
        next_step="Add a missing key to mysql_ha_backup_old_keys, or restore the earlier version of a damaged segment."
        " If the backup host did not write that object, or to do without the rest, add"
        " -e backup_offsite_accept_partial=true.",
    )


def _is_metadata(name: str) -> bool:
    """Return whether a remote file is metadata that describes other files, except a manifest."""
    segment, path = names.parse_segment(name), names.original(name)
    if segment is not None:
        return segment[0] == INDEX_PATH or segment[0].split("/")[:-1] == [FULL]
    in_full = path.startswith(f"{FULL}/") and path.count("/") == 2
    return path == IDENTITY or (in_full and path.endswith(f"/{names.DIRECTORIES}"))


def _first_json(path: str, texts: Mapping[str, bytes]) -> bytes:
    """Return the first valid copy of a JSON file (a truncated upload is repeated), or b"" if there is none."""
    for name in names.copies(path, texts):
        with contextlib.suppress(ValueError, RecursionError):
            json.loads(texts[name])
            return texts[name]
    return b""


def _safe(listed: Mapping[str, int]) -> dict[str, int]:
    return {name: size for name, size in listed.items() if is_safe_path(name)}
