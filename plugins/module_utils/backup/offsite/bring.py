# SPDX-License-Identifier: BSD-2-Clause
"""Download a repository from its off-site copy: ``python3 -m ...module_utils.backup.offsite.bring --config PATH``.

With ``--newest``, only the newest full backup and the binlog after it are downloaded.

``repository.json`` is written last. Until then the directory is not a repository and nothing can write to it, so the
next run completes an interrupted download.
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import sys
import time
from typing import Any, Callable, Iterator, Mapping, Optional, Sequence

from ... import durable_file, fault_points
from ...errors import HaError
from ...service_log import log_plain
from ...service_runner import argument_parser
from ...units import format_size
from .. import index, index_file, manifest
from ..index import Entry, Epoch, Removed
from ..manifest import Manifest
from ..repository import FULL, IDENTITY, OFFSITE, STREAM, Repository, unrelated_entries
from ..repository_reader import REMOVED_LOG, check_names
from . import config, names
from .copy import holds_cluster
from .download_plan import DownloadPlan, assemble_segments, path_of, plan_download
from .fetch_files import Fetcher
from .local_inventory import INDEX_PATH
from .plan import is_index_chain
from .record import Record
from .remote import Remote

COMING, BEGUN, DONE = "coming", "bringing.json", "brought.json"
"""In ``offsite/``: incomplete downloads, the marker of a started download, and the result of a finished one."""


class RepositoryDownload:
    """One download of a repository."""

    def __init__(
        self,
        directory: str,
        cluster: str,
        remote: Remote,
        *,
        report_progress: Callable[[str], None] = lambda _line: None,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._repository = Repository(directory, cluster)
        self._remote = remote
        self._report_progress = report_progress
        self._clock = clock

    def run(self, *, newest: bool = False) -> dict[str, Any]:
        """Download the repository.

        :returns: what was downloaded; ``missing`` gives the reason for each file that could not be.
        :raises HaError: ``repository_foreign``, ``offsite_target_used``: nothing was changed. ``offsite_empty``,
            ``offsite_foreign``, ``offsite_damaged``, ``offsite_no_room``, ``offsite_failed``: run it again.
        """
        try:
            if os.path.lexists(self._path(IDENTITY)):
                return {**self._previous_result(), "changed": False}
            self._require_empty_target()
            listed = self._list_remote()
            self._begin()
            with self._repository.writing(OFFSITE):
                found = self._download(listed, newest)
                durable_file.replace(self._path(OFFSITE, DONE), json.dumps(found) + "\n", mode=0o640).close()
                # The rename below makes the directory a repository.
                fault_points.reach("offsite:brought")
                os.rename(self._path(OFFSITE, IDENTITY), self._path(IDENTITY))
                durable_file.sync_directory(self._repository.directory)
                shutil.rmtree(self._path(OFFSITE, COMING), ignore_errors=True)
            return {**found, "changed": True}
        except OSError as error:
            raise HaError(
                "repository_unusable",
                f"{error.filename or self._repository.directory}: {error.strerror}",
                evidence={"directory": self._repository.directory},
                next_step="Free up disk space or repair the file system, then run it again to resume.",
            ) from error

    def _path(self, *parts: str) -> str:
        return os.path.join(self._repository.directory, *parts)

    # --- the target directory ----------------------------------------------------------------------------------------
    def _previous_result(self) -> dict[str, Any]:
        Repository.open(self._repository.directory, self._repository.cluster)
        with contextlib.suppress(FileNotFoundError), open(self._path(OFFSITE, DONE), encoding="utf-8") as file:
            found: dict[str, Any] = json.load(file)
            return found
        raise self._target_not_empty("a repository")

    def _require_empty_target(self) -> None:
        """:raises HaError: ``offsite_target_used``."""
        top = self._repository.directory
        if os.path.isdir(top) and not os.path.lexists(self._path(OFFSITE, BEGUN)):
            others = unrelated_entries(top)
            if others:
                raise self._target_not_empty(", ".join(sorted(others)[:3]))

    def _begin(self) -> None:
        if not os.path.lexists(self._path(OFFSITE, BEGUN)):
            durable_file.make_directory(self._path(OFFSITE), mode=0o750)
            durable_file.replace(self._path(OFFSITE, BEGUN), "{}\n", mode=0o640).close()
        for area in (STREAM, FULL):
            durable_file.make_directory(self._path(area), mode=0o750)

    def _target_not_empty(self, what: str) -> HaError:
        return HaError(
            "offsite_target_used",
            f"{self._repository.directory} is not empty: it contains {what}",
            evidence={"directory": self._repository.directory},
            next_step="Nothing was changed. Use an empty directory, or move its contents away.",
        )

    # --- the download ------------------------------------------------------------------------------------------------
    def _list_remote(self) -> Mapping[str, int]:
        """List the remote.

        :raises HaError: ``offsite_empty``, ``offsite_foreign``; nothing has been written locally yet.
        """
        listed = {name: remote_size for name, remote_size in self._remote.listing().items() if names.is_safe_path(name)}
        if not holds_cluster(self._remote, listed, self._repository.cluster):
            raise HaError(
                "offsite_empty",
                "the remote path is empty",
                next_step="Compare the remote and its path with the configuration of the old backup host.",
            )
        return listed

    def _download(self, listed: Mapping[str, int], newest: bool) -> dict[str, Any]:
        coming = self._path(OFFSITE, COMING)
        fetcher = Fetcher(self._remote, listed, self._repository.directory, coming, self._report_progress)
        try:
            return self._download_chosen(fetcher, listed, newest)
        finally:
            self._record_checksums(fetcher.read)

    def _download_chosen(self, fetcher: Fetcher, listed: Mapping[str, int], newest: bool) -> dict[str, Any]:
        texts = fetcher.texts(filter(_is_metadata, listed))
        fetcher.write(f"{OFFSITE}/{IDENTITY}", _newest_json(IDENTITY, texts))
        Repository.open(self._path(OFFSITE), self._repository.cluster)
        text = assemble_segments(INDEX_PATH, texts, lambda before, piece: is_index_chain(piece, _last_digest(before)))
        entries = tuple(index.entries(text.decode().split("\n")[:-1]))
        for entry in entries:
            check_names(entry)
        removed = _lines(f"{FULL}/{REMOVED_LOG}", texts)
        if removed:
            fetcher.write(f"{FULL}/{REMOVED_LOG}", removed)
        gone = {json.loads(line)["name"] for line in removed.splitlines()}
        missing: dict[str, str] = {}
        manifests = {
            found.name: (found, manifest_text)
            for found, manifest_text in _manifests(texts, missing)
            if found.name not in gone
        }
        while True:
            known = [found for found, _text in manifests.values()]
            choice = plan_download(self._repository.cluster, entries, known, listed, newest=newest)
            self._require_disk_space(choice, listed)
            fulls = []
            for full in choice.fulls:
                errors = self._download_full(full, manifests[full.name][1], texts, fetcher)
                missing.update(errors)
                fulls += [] if errors else [full.name]
            if fulls or not newest:
                break
            del manifests[choice.fulls[0].name]
        missing.update(fetcher.files({path_of(entry): entry.stored_sha256 for entry in choice.files}))
        self._write_index(text, entries, choice)
        files = sum(path_of(entry) not in missing for entry in choice.files)
        return {"cluster": self._repository.cluster, "fulls": fulls, "files": files, "missing": missing}

    def _download_full(
        self, full: Manifest, manifest_text: bytes, texts: Mapping[str, bytes], fetcher: Fetcher
    ) -> dict[str, str]:
        """Download one full backup. Return the files that failed; if there are any, the whole backup is discarded."""
        top = f"{FULL}/{full.name}"
        if os.path.lexists(self._path(top, manifest.MANIFEST)):
            return {}
        self._report_progress(f"{full.name}: {format_size(full.size)}")
        errors = fetcher.files({f"{top}/{file.path}": file.sha256 for file in full.files})
        if errors:
            shutil.rmtree(self._path(top), ignore_errors=True)
            return errors
        for directory in json.loads(_newest_json(f"{top}/{names.DIRECTORIES}", texts) or b"[]"):
            if names.is_safe_path(directory):
                os.makedirs(self._path(top, directory), mode=0o750, exist_ok=True)
        proofs = _lines(f"{FULL}/{manifest.proofs_of(full.name)}", texts)
        if proofs:
            fetcher.write(f"{FULL}/{manifest.proofs_of(full.name)}", proofs)
        self._sync(top)
        fetcher.write(f"{top}/{manifest.MANIFEST}", manifest_text)
        durable_file.sync_directory(self._path(top))
        return {}

    def _write_index(self, text: bytes, entries: Sequence[Entry], choice: DownloadPlan) -> None:
        """Write the original index, and mark the files that are not downloaded as removed."""
        for entry in entries:
            if isinstance(entry, Epoch):
                os.makedirs(self._path(STREAM, entry.name), mode=0o750, exist_ok=True)
        if text:
            durable_file.replace(self._path(INDEX_PATH), text.decode(), mode=0o640).close()
        if choice.dropped:
            now = self._clock()
            index_file.append(self._repository, [Removed(entry.epoch, entry.file, now) for entry in choice.dropped])
        self._sync(STREAM)

    def _sync(self, part: str) -> None:
        for parent, _directories, _files in os.walk(self._path(part)):
            durable_file.sync_directory(parent)

    def _require_disk_space(self, choice: DownloadPlan, listed: Mapping[str, int]) -> None:
        """:raises HaError: ``offsite_no_room``."""
        paths = [f"{FULL}/{full.name}/{file.path}" for full in choice.fulls for file in full.files]
        paths += [path_of(entry) for entry in choice.files]
        needed = 0
        for path in paths:
            copies = names.copies(path, listed)
            if copies and not os.path.lexists(self._path(path)):
                needed += listed[copies[0]]
        free = shutil.disk_usage(self._repository.directory).free
        if needed > free:
            raise HaError(
                "offsite_no_room",
                f"the download needs {format_size(needed)},"
                f" but {self._repository.directory} has only {format_size(free)} free",
                evidence={"bytes": needed, "free": free},
                next_step="Free up disk space, or download only the newest full backup (--newest).",
            )

    def _record_checksums(self, read: Mapping[str, str]) -> None:
        """Record the checksums of the downloaded files, so that the next off-site copy need not read them back."""
        record = Record(self._repository)
        try:
            record.add(read, self._clock())
        finally:
            record.close()


def _is_metadata(name: str) -> bool:
    """Return whether a remote file is metadata that describes other files."""
    path = name.partition("~")[0]
    in_full = path.startswith(f"{FULL}/") and path.count("/") == 2
    describes_backup = in_full and path.endswith((f"/{manifest.MANIFEST}", f"/{names.DIRECTORIES}"))
    return path == IDENTITY or describes_backup or names.parse_segment(name) is not None


def _newest_json(path: str, texts: Mapping[str, bytes]) -> bytes:
    """Return the newest valid copy of a JSON file (a truncated upload is repeated), or b"" if there is none."""
    for name in names.copies(path, texts):
        with contextlib.suppress(ValueError):
            json.loads(texts[name])
            return texts[name]
    return b""


def _manifests(texts: Mapping[str, bytes], errors: dict[str, str]) -> Iterator[tuple[Manifest, bytes]]:
    """Yield each manifest with its text. Unreadable ones are added to ``errors``."""
    paths = {name.partition("~")[0] for name in texts if name.partition("~")[0].endswith(f"/{manifest.MANIFEST}")}
    for path in sorted(paths):
        manifest_text = _newest_json(path, texts)
        try:
            found = manifest.parse(manifest_text.decode())
        except HaError as error:
            errors[path] = error.message
            continue
        if path == f"{FULL}/{found.name}/{manifest.MANIFEST}":
            yield found, manifest_text
        else:
            errors[path] = f"it is the manifest of {found.name}"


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


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(
        "mysql-ha-offsite-bring", "Download a backup repository from its off-site copy.", config_path=config.PATH
    )
    parser.add_argument("--newest", action="store_true", help="only the newest full backup and the binlog after it")
    options = parser.parse_args(arguments)
    os.umask(0o027)
    try:
        settings = config.load(options.config)
        download = RepositoryDownload(settings.directory, settings.cluster, settings.remote, report_progress=log_plain)
        found = download.run(newest=options.newest)
    except HaError as error:
        log_plain(str(error))
        return 1
    sys.stdout.write(json.dumps(found, indent=2) + "\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
