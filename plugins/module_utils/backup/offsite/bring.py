# SPDX-License-Identifier: BSD-2-Clause
"""Download a repository from its off-site copy: ``python3 -m ...module_utils.backup.offsite.bring --config PATH``.

With ``--newest``, only the newest full backup and the binlog after it are downloaded. A later download without it adds
what was left off-site. What retention has removed is offered as long as the remote has it. Nothing is ever written to
the remote.

``repository.json`` is written last. Until then the directory is not a repository and nothing can write to it, so the
next run completes an interrupted download.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import math
import os
import shutil
import sys
import tempfile
import time
from typing import Any, Callable, Iterable, Mapping, Optional, Sequence

from ...errors import HaError, directory_error
from ...files import durable_file
from ...service_runner import argument_parser
from ...services import fault_points
from ...services.service_log import log_plain
from ...units import format_free_space, format_size
from .. import left_offsite, manifest, recalled, repository_reader
from ..contents import Contents, Recalled
from ..disk_space import DiskSpace
from ..index import Closed, Entry, Epoch, Removed
from ..jobs import RESTORE
from ..left_offsite import LeftOffsite
from ..manifest import Manifest
from ..repository import FULL, IDENTITY, OFFSITE, STREAM, Repository
from ..repository_reader import REMOVED_LOG
from . import config
from .destination import DONE, Destination
from .download_plan import (
    Choose,
    ChooseFiles,
    DownloadPlan,
    FileKey,
    every_backup,
    following_files,
    key_of,
    newest_backup,
    path_of,
    plan_download,
    remote_binlog,
)
from .fetch_files import Fetcher
from .local_inventory import INDEX_PATH
from .record import Record
from .remote import Remote
from .remote_contents import RemoteContents, Trust

COMING = ".coming"
"""The directory for incomplete files."""


@dataclasses.dataclass(frozen=True)
class Wanted:
    """What a download is for.

    :param suffices: whether a repository needs nothing from the off-site copy.
    :param accept_existing: a repository that was not downloaded is not an error.
    :param mirror: the copy is another cluster's. It is not continued here, and every download brings it up to date.
    :param only_add: never create or replace a repository.
    :param only_retained: leave out the backups that retention has removed.
    """

    choose: Choose
    suffices: Callable[[Contents], bool]
    accept_existing: bool = False
    mirror: bool = False
    choose_files: ChooseFiles = following_files
    only_add: bool = False
    only_retained: bool = False


ALL = Wanted(every_backup, lambda _contents: False)
RETAINED = dataclasses.replace(ALL, choose_files=lambda _contents, _fulls: (), only_retained=True)
NEWEST = Wanted(newest_backup, lambda _contents: True)


@dataclasses.dataclass(frozen=True)
class _Offer:
    """What a download can choose from. ``gone``, ``expired``: the backups and files that retention has removed."""

    contents: Contents
    wanted: Wanted
    gone: frozenset[str]
    expired: frozenset[FileKey]

    @classmethod
    def of(cls, contents: Contents, wanted: Wanted, gone: Iterable[str], entries: Iterable[Entry]) -> _Offer:
        names = frozenset(gone)
        fulls = tuple(full for full in contents.fulls if not (wanted.only_retained and full.name in names))
        expired = frozenset(key_of(entry) for entry in entries if isinstance(entry, Removed))
        return cls(dataclasses.replace(contents, fulls=fulls), wanted, names, expired)

    def plan(self, contents: Optional[Contents] = None) -> DownloadPlan:
        return plan_download(contents or self.contents, self.wanted.choose, self.expired, self.wanted.choose_files)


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
        trust: Optional[Trust] = None,
        space: Optional[DiskSpace] = None,
    ) -> None:
        """Prepare the download of a cluster's off-site copy into ``directory``.

        :param space: the disk space that the download may use; by default, as much as a restore may use.
        """
        self._trust = trust or Trust()
        self._space = space
        self._repository = Repository(directory, cluster)
        self._destination = Destination(self._repository)
        self._remote = remote
        self._report_progress = report_progress
        self._clock = clock

    def run(self, *, newest: bool = False) -> dict[str, Any]:
        """Download everything, or the newest backup and the binlog after it; see ``download``."""
        return self.download(NEWEST if newest else ALL)

    def download(self, wanted: Wanted, *, dry_run: bool = False) -> dict[str, Any]:
        """Download the repository, or add to an earlier download.

        :returns: what was or would be downloaded; ``missing`` gives the reason for each file that could not be,
            and ``conflicts`` for each remote object that was ignored.
        :raises HaError: ``repository_foreign``, ``offsite_target_used``, ``offsite_empty``, ``offsite_foreign``,
            ``offsite_damaged``: nothing was changed. ``offsite_no_room``, ``offsite_failed``: run it again.
        """
        try:
            return self._download(wanted, dry_run)
        except OSError as error:
            next_step = "Free up disk space or repair the file system, then run it again to resume."
            raise directory_error("repository_unusable", self._repository.directory, error, next_step) from error

    def _path(self, *parts: str) -> str:
        return os.path.join(self._repository.directory, *parts)

    def _download(self, wanted: Wanted, dry_run: bool) -> dict[str, Any]:
        if not self._destination.is_repository():
            if wanted.only_add:
                return {**self._result((), 0, {}), "size": 0, "changed": False}
            self._destination.require_empty()
            return self._download_anew(self._read_remote(), wanted, dry_run)
        earlier = self._destination.earlier_result()
        unchanged = {**self._result((), 0, {}), **earlier, "size": 0, "changed": False}
        if wanted.mirror and earlier.get("mirror"):
            there = self._read_remote()
            if not there.index.startswith(self._destination.index()):
                raise self._destination.not_empty("a download of another repository")
            return self._download_anew(there, wanted, dry_run)
        local, left = repository_reader.read(self._repository), left_offsite.read(self._repository)
        may_add = (earlier or wanted.accept_existing) and (local.gone or local.removed) and not wanted.mirror
        if (left or may_add) and not wanted.suffices(local):
            try:
                return self._add(wanted, dry_run)
            except HaError as error:
                if not (dry_run and wanted.accept_existing) or (left and not wanted.only_add):
                    raise
                # The restore may succeed without the remote, as from surviving logs. If not, it says why.
                return {**unchanged, "unavailable": str(error)}
        if not (earlier or left or local.fulls or local.damages or wanted.mirror or wanted.only_add):
            there = self._read_remote()
            is_its_copy = there.index and self._destination.index().startswith(there.index)
            if not is_its_copy and (there.index or there.contents().fulls):
                return self._download_anew(there, wanted, dry_run, replace=True)
        if earlier or left or wanted.accept_existing:
            return unchanged
        raise self._destination.not_empty("a repository")

    def _read_remote(self, *, partial: bool = False) -> RemoteContents:
        trust = dataclasses.replace(self._trust, partial=partial or self._trust.partial)
        with tempfile.TemporaryDirectory(prefix="mysql-ha-offsite-") as scratch:
            there = RemoteContents(self._remote, self._repository.cluster, scratch, trust)
            with open(os.path.join(scratch, IDENTITY), "wb") as file:
                file.write(there.identity)
            Repository.open(scratch, self._repository.cluster)
        return there

    def _result(self, fulls: Sequence[str], files: int, missing: dict[str, str]) -> dict[str, Any]:
        return {"cluster": self._repository.cluster, "fulls": list(fulls), "files": files, "missing": missing}

    def _predict(self, there: RemoteContents, plan: DownloadPlan) -> dict[str, Any]:
        size = self._size(there, plan)
        found = self._result([full.name for full in plan.fulls], len(plan.files), there.missing)
        return {**found, **self._doubts(there, found["fulls"]), "size": size, "changed": bool(size)}

    @staticmethod
    def _doubts(there: RemoteContents, fulls: Iterable[str]) -> dict[str, Any]:
        index = [] if there.is_index_authenticated else [INDEX_PATH]
        return {"conflicts": there.conflicts, "not_authenticated": [*sorted(set(fulls) - there.authenticated), *index]}

    # --- a new repository --------------------------------------------------------------------------------------------
    def _download_anew(
        self, there: RemoteContents, wanted: Wanted, dry_run: bool, *, replace: bool = False
    ) -> dict[str, Any]:
        offer = _Offer.of(there.contents(), wanted, there.gone, there.entries)
        predicted = self._predict(there, offer.plan())
        predicted.update(changed=True, replaces=replace, size=predicted["size"] + there.open_file.size)
        if dry_run:
            return predicted
        set_aside = self._destination.set_aside(self._clock()) if replace else ""
        self._destination.begin()
        with self._repository.writing(OFFSITE):
            fetcher = self._fetcher(there.listed)
            try:
                if wanted.mirror:
                    self._prune(there, offer)
                found, left = self._fetch(there, offer, fetcher)
            finally:
                self._record_checksums({**there.read, **fetcher.read})
            self._write_metadata(there, left, fetcher)
            found.update(missing={**there.missing, **found["missing"]}, set_aside=set_aside, mirror=wanted.mirror)
            durable_file.replace(self._path(OFFSITE, DONE), json.dumps(found) + "\n", mode=0o640).close()
            shutil.rmtree(self._path(COMING), ignore_errors=True)
            fetcher.write(f"{OFFSITE}/{IDENTITY}", there.identity)
            # The rename below makes the directory a repository.
            fault_points.reach("offsite:brought")
            os.rename(self._path(OFFSITE, IDENTITY), self._path(IDENTITY))
            durable_file.sync_directory(self._repository.directory)
        return {**predicted, **found}

    def _prune(self, there: RemoteContents, offer: _Offer) -> None:
        plan = offer.plan()
        unwanted = offer.expired - set(map(key_of, plan.files))
        files = (entry for entry in there.entries if isinstance(entry, Closed) and key_of(entry) in unwanted)
        self._destination.prune(offer.gone - {full.name for full in plan.fulls}, files)

    def _write_metadata(self, there: RemoteContents, left: LeftOffsite, fetcher: Fetcher) -> None:
        """Write the index and the logs exactly as the remote has them, so that the next upload continues them."""
        for entry in there.entries:
            if isinstance(entry, Epoch):
                os.makedirs(self._path(STREAM, entry.name), mode=0o750, exist_ok=True)
        there.open_file.write(self._repository, self._path(COMING))
        for path, text in ((INDEX_PATH, there.index), (f"{FULL}/{REMOVED_LOG}", there.removed_log)):
            if text:
                fetcher.write(path, text)
        left_offsite.write(self._repository, left)
        self._sync(STREAM)
        durable_file.sync_directory(self._path(FULL))

    def _record_checksums(self, read: dict[str, str], backup: str = "") -> None:
        """Record the checksums of the downloaded files, so that the next off-site copy need not read them back."""
        with contextlib.closing(Record(self._repository, backup)) as record:
            record.add(read, self._clock())

    # --- adding to a repository --------------------------------------------------------------------------------------
    def _add(self, wanted: Wanted, dry_run: bool) -> dict[str, Any]:
        """Download what was left off-site, or what retention has removed. The services may be running."""
        # The checksums of the binlog come from the local index.
        there = self._read_remote(partial=True)
        if not self._destination.index().startswith(there.index.partition(b"\n")[0]):
            raise self._destination.not_empty("another repository than the off-site copy")
        # The lock keeps retention from removing a backup whose binlog has yet to arrive.
        with contextlib.nullcontext() if dry_run else self._repository.writing(FULL, math.inf):
            local, left = repository_reader.read(self._repository), left_offsite.read(self._repository)
            offer = self._offer_beside(local, there, wanted)
            plan = offer.plan()
            predicted = self._predict(there, plan)
            predicted["changed"] |= bool(offer.expired.intersection(map(key_of, plan.files)) - local.recalled.files)
            if dry_run:
                return predicted
            found, still = self._fetch(there, offer, self._fetcher(there.listed))
            self._sync(STREAM)
            left_offsite.write(self._repository, LeftOffsite(left.fulls & still.fulls, left.files & still.files))
            shutil.rmtree(self._path(COMING), ignore_errors=True)
        return {**predicted, **found}

    def _offer_beside(self, local: Contents, there: RemoteContents, wanted: Wanted) -> _Offer:
        entries = tuple(repository_reader.entries(self._path(INDEX_PATH))) if local.entries else ()
        here = {key_of(each) for each in local.entries if isinstance(each, Closed) and self._has(path_of(each))}
        binlog = remote_binlog(local.cluster, entries, there.listed, here)
        fulls = {full.name: full for full in (*there.contents().fulls, *local.fulls)}
        contents = dataclasses.replace(binlog, fulls=tuple(fulls.values()), status=local.status)
        return _Offer.of(contents, wanted, (each.name for each in local.gone), entries)

    def _hold(self, offer: _Offer, plan: DownloadPlan) -> None:
        """Record what retention must not remove again at once. This precedes the download, which may be killed."""
        fulls = offer.gone.intersection(full.name for full in plan.fulls)
        files = offer.expired.intersection(map(key_of, plan.files))
        if fulls or files:
            before, until = recalled.read(self._repository), self._clock() + recalled.HOLD
            recalled.write(self._repository, Recalled(before.fulls | fulls, before.files | files, until))

    # --- backups and closed binlog files -----------------------------------------------------------------------------
    def _fetcher(self, listed: Mapping[str, int]) -> Fetcher:
        top = self._repository.directory
        return Fetcher(self._remote, listed, top, self._path(COMING), self._report_progress)

    def _fetch(self, there: RemoteContents, offer: _Offer, fetcher: Fetcher) -> tuple[dict[str, Any], LeftOffsite]:
        """Download the chosen backups and their binlog, and choose again after every damaged one."""
        missing: dict[str, str] = {}
        fulls: dict[str, None] = {}
        contents, plan = offer.contents, offer.plan()
        while True:
            self._require_disk_space(self._size(there, plan))
            self._hold(offer, plan)
            # The binlog is first, so that a backup is never here without it.
            wanted = {path_of(entry): entry.stored_sha256 for entry in plan.files if path_of(entry) not in missing}
            errors = fetcher.files(wanted)
            lost = {(entry.epoch, entry.stored) for entry in plan.files if path_of(entry) in errors}
            damaged = set()
            for full in plan.fulls:
                failed = self._download_full(full, there)
                errors.update(failed)
                if failed:
                    damaged.add(full.name)
                else:
                    fulls[full.name] = None
            missing.update(errors)
            if not errors:
                break
            usable = tuple(full for full in contents.fulls if full.name not in damaged)
            contents = dataclasses.replace(contents, fulls=usable, absent=contents.absent | lost)
            try:
                plan = offer.plan(contents)
            except HaError as error:
                if fulls:
                    break
                error.message += "".join(f"; {path}: {why}" for path, why in sorted(missing.items())[:3])
                raise
        left = LeftOffsite(
            frozenset(full.name for full in contents.fulls if not self._has(FULL, full.name, manifest.MANIFEST))
            - offer.gone,
            frozenset((entry.epoch, entry.file) for entry in plan.left if not self._has(path_of(entry))),
        )
        found = self._result(tuple(fulls), sum(path_of(entry) not in missing for entry in plan.files), missing)
        return {**found, **self._doubts(there, fulls)}, left

    def _has(self, *parts: str) -> bool:
        return os.path.lexists(self._path(*parts))

    def _download_full(self, full: Manifest, there: RemoteContents) -> dict[str, str]:
        """Download one full backup. Return the files that failed; if there are any, the whole backup is discarded."""
        top = f"{FULL}/{full.name}"
        if self._has(top, manifest.MANIFEST):
            return {}
        self._report_progress(f"{full.name}: {format_size(full.size)}")
        fetcher = self._fetcher(there.files_of(full.name))
        try:
            errors = fetcher.files({f"{top}/{file.path}": file.sha256 for file in there.files_in_manifest(full.name)})
        finally:
            # In an existing repository, the record belongs to the uploader.
            if not self._has(IDENTITY):
                self._record_checksums(fetcher.read, full.name)
        if errors:
            shutil.rmtree(self._path(top), ignore_errors=True)
            return errors
        for directory in there.empty_directories(full.name):
            with contextlib.suppress(FileExistsError, NotADirectoryError):
                os.makedirs(self._path(top, directory), mode=0o750, exist_ok=True)
        proofs = there.proofs(full.name)
        if proofs:
            fetcher.write(f"{FULL}/{manifest.proofs_of(full.name)}", proofs)
        self._sync(top)
        fetcher.write(f"{top}/{manifest.MANIFEST}", there.manifest_text(full.name))
        durable_file.sync_directory(self._path(top))
        return {}

    def _sync(self, part: str) -> None:
        for parent, _directories, _files in os.walk(self._path(part)):
            durable_file.sync_directory(parent)

    def _size(self, there: RemoteContents, plan: DownloadPlan) -> int:
        """Return the size of the planned files that are not here yet."""
        size = sum(there.size_of(path) for path in map(path_of, plan.files) if not self._has(path))
        for full in plan.fulls:
            if not self._has(FULL, full.name, manifest.MANIFEST):
                files = there.files_in_manifest(full.name)
                size += sum(file.size for file in files if not self._has(FULL, full.name, file.path))
        return size

    def _require_disk_space(self, needed: int) -> None:
        """Check that ``needed`` bytes are free in addition to the reserved space.

        :raises HaError: ``offsite_no_room``.
        """
        space = self._space or DiskSpace(self._repository, RESTORE, self._repository.directory)
        free, reserved = space.free(), space.reserved()
        if needed > max(free - reserved, 0):
            raise HaError(
                "offsite_no_room",
                f"the download needs {format_size(needed)},"
                f" but {self._repository.directory} has only {format_free_space(free, reserved)}",
                evidence={"bytes": needed, "free": free},
                next_step="Free up disk space. To rebuild a backup host, download less:"
                " -e backup_offsite_bring_back=retained or newest (--newest).",
            )


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(
        "mysql-ha-offsite-bring", "Download a backup repository from its off-site copy.", config_path=config.PATH
    )
    parser.add_argument("--newest", action="store_true", help="only the newest full backup and the binlog after it")
    options = parser.parse_args(arguments)
    os.umask(0o027)
    try:
        settings = config.load(options.config)
        download = RepositoryDownload(
            settings.directory,
            settings.cluster,
            settings.remote,
            report_progress=log_plain,
            trust=Trust(settings.public_keys, partial=settings.accept_partial),
        )
        found = download.run(newest=options.newest)
    except HaError as error:
        log_plain(str(error))
        return 1
    sys.stdout.write(json.dumps(found, indent=2) + "\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
