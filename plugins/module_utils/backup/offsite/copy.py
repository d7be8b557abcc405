# SPDX-License-Identifier: BSD-2-Clause
"""Copy a repository off-site, run by a timer: ``python3 -m ...module_utils.backup.offsite.copy --config PATH``.

Remote files are never modified. The next run completes an interrupted one, based on the remote's listing. With an
``rpo`` in the configuration, this copies the full backups and ``follow`` the binlog.
"""

from __future__ import annotations

import collections
import contextlib
import itertools
import json
import os
import shutil
import sys
import time
from typing import Any, Callable, Iterator, Mapping, NamedTuple, Optional, Sequence

from ...errors import HaError, directory_error
from ...files import durable_file
from ...service_runner import argument_parser
from ...services import fault_points
from ...services.service_log import log_plain
from ...units import format_size
from .. import jobs
from ..contents import FullBackup
from ..repository import FULL, IDENTITY, OFFSITE, Repository
from ..workers import Meter
from . import config, names
from .fetch_files import digest
from .increments import OPEN
from .local_inventory import INDEX_PATH, LocalInventory
from .plan import STEP_ITEMS, Item, RemoteState, Step, batches, is_index_chain, step
from .record import Record
from .remote import Remote
from .status import StatusWriter
from .survey import Survey

ReportProgress = Callable[[str], None]
BINLOG, FULLS = "binlog", "fulls"
"""The parts of a copy. Different processes can upload them at the same time."""
BINLOG_AREA = f"{OFFSITE}/{BINLOG}"
OUTGOING = "outgoing"
"""In ``offsite/`` and ``offsite/binlog/``: the current upload batch, as symlinks with their remote names."""


class OffsiteCopy:
    """One run of the off-site copy."""

    def __init__(
        self,
        repository: Repository,
        remote: Remote,
        *,
        again: float = 0.0,
        rpo: float = 0.0,
        public_keys: Optional[Mapping[str, str]] = None,
        report_progress: ReportProgress = lambda _line: None,
        clock: Callable[[], float] = time.time,
    ) -> None:
        """Prepare a run that uploads the repository to the remote.

        :param again: seconds after which an uploaded file is read back and verified again; 0 for never.
        :param rpo: seconds by which the off-site binlog may lag. Unless it is 0, this run uploads only the full
            backups, and ``follow`` uploads the binlog.
        """
        self._repository = repository
        self._remote = remote
        self._again = again
        self._rpo = rpo
        self._public_keys = public_keys or {}
        self._report_progress = report_progress
        self._clock = clock

    def run(self) -> dict[str, Any]:
        """Upload and verify everything that is not off-site yet; see ``Uploader.run``.

        :raises HaError: also ``repository_busy``, ``repository_unusable``.
        """
        repository = self._repository
        parts = (FULLS,) if self._rpo else (BINLOG, FULLS)
        try:
            with contextlib.ExitStack() as held:
                for area in (OFFSITE, BINLOG_AREA)[: len(parts)]:
                    durable_file.make_directory(os.path.join(repository.directory, area), mode=0o750)
                    held.enter_context(repository.writing(area))
                record = held.enter_context(contextlib.closing(Record(repository)))
                status = StatusWriter(record, LocalInventory(repository), self._rpo, self._clock)
                progress = held.enter_context(jobs.running(repository, jobs.UPLOAD, self._report_progress)).report
                uploader = Uploader(repository, self._remote, status, parts, self._again, report_progress=progress)
                try:
                    return uploader.run(Survey(repository, self._remote, self._public_keys))
                except HaError as error:
                    status.write(dict.fromkeys(parts, error.message))
                    raise
        except OSError as error:
            raise unusable(repository, error) from error


def unusable(repository: Repository, error: OSError) -> HaError:
    next_step = "Free up disk space, or run the playbook backup to correct the permissions. The copy then resumes."
    return directory_error("repository_unusable", repository.directory, error, next_step)


class _Scope(NamedTuple):
    """The files of one full backup, or all other files: what the remote has, and where that is recorded."""

    remote: RemoteState
    record: Record


class Uploader:
    """Uploads the closed files of some parts of the copy. The caller holds the locks of those parts."""

    def __init__(
        self,
        repository: Repository,
        remote: Remote,
        status: StatusWriter,
        parts: Sequence[str],
        again: float = 0.0,
        *,
        report_progress: ReportProgress,
    ) -> None:
        self._repository = repository
        self._remote = remote
        self._status = status
        self._parts = parts
        self._again = again
        self._report_progress = report_progress
        self._clock = status.clock
        self._local = status.local
        self._top = _Scope(RemoteState({}, {}), status.record)
        self._copied = self._size = 0
        self._damaged: dict[str, str] = {}

    def run(self, survey: Optional[Survey] = None) -> dict[str, Any]:
        """Upload and verify everything that is not off-site yet, then survey the remote.

        :returns: what was copied and the state of the remote; ``troubles``: problems that need an operator.
        :raises HaError: ``offsite_failed``, ``offsite_foreign``, ``offsite_ahead``, ``offsite_never_right``,
            ``rclone_missing``: the next run copies the rest.
        :raises OSError:
        """
        self._list()
        holds_cluster(self._remote, self._top.remote.listed, self._repository.cluster)
        self._local.refresh()
        if FULLS in self._parts:
            on_remote = {name.split("/")[1] for name in self._top.remote.listed if name.startswith(f"{FULL}/")}
            self._top.record.keep_backups({*on_remote, *self._local.manifests()})
        while self._next_batch() or (FULLS in self._parts and self._next_backup()) or self._read_oldest_again():
            self._write_status()
        if survey is not None:
            self._survey(survey)
        found = self._write_status(finished=True)
        return {**found, "copied": self._copied, "size": self._size, "troubles": self._troubles()}

    def _survey(self, survey: Survey) -> None:
        """Upload the files of retained backups that the remote has expired, and publish what the remote can restore."""
        incomplete = survey.check(self._top.remote.listed, self._clock())
        for full in self._local.fulls:
            if full.name in incomplete and self._upload_files(full):
                survey.forget(full.name)
        if self._copied and BINLOG not in self._parts:
            self._list()  # the other process has continued meanwhile
        survey.check(self._top.remote.listed, self._clock())
        survey.publish(self._top.remote.listed, self._local, self._write_status()["open_file"], self._clock())

    def has_index(self) -> bool:
        """Return whether the whole index is on the remote."""
        return self._local.has_index(self._top.remote)

    def _list(self) -> None:
        """List these parts of the remote, and forget the checksums of the files that it no longer has."""
        skipped, record = (OPEN, names.BACKUP_DATA if FULLS in self._parts else FULL), self._top.record
        # The record is read first: the other process may add to both.
        read = record.read
        listed = self._remote.listing(without=skipped)
        record.forget([n for n in read if n not in listed and (not listed or n.partition("/")[0] not in skipped)])
        self._top = _Scope(RemoteState(listed, record.read), record)

    @contextlib.contextmanager
    def _scope_of(self, backup: str) -> Iterator[_Scope]:
        with contextlib.closing(Record(self._repository, backup)) as record:
            listed = self._remote.listing(f"{FULL}/{backup}")
            record.forget([name for name in record.read if name not in listed])
            yield _Scope(RemoteState(listed, record.read), record)

    def _next_batch(self) -> bool:
        """Upload or verify the next batch, apart from full backups, and return whether there was one."""
        groups = self._local.upload_groups(self._top.remote, binlog=BINLOG in self._parts, fulls=FULLS in self._parts)
        found = step(groups, self._top.remote)
        if found is not None and not self._transfer(found, self._top):
            self._list()
        return found is not None

    def _catch_up(self) -> None:
        """Between two batches of a full backup, upload what must not wait for it."""
        self._write_status()
        while self._next_batch():
            self._write_status()

    def _next_backup(self) -> bool:
        """Upload the next full backup, its manifest last, and return whether there was one."""
        full = self._local.next_backup(self._top.remote)
        if full is None:
            return False
        manifest = self._local.manifests()[full.name]
        if self._upload_files(full) and (found := step([[[manifest]]], self._top.remote)):
            self._transfer(found, self._top)
        return True

    def _upload_files(self, full: FullBackup) -> bool:
        """Return False if the backup turns out to be damaged, or retention removes it."""
        with self._scope_of(full.name) as scope:
            left = collections.deque(item for item in self._local.files_of(full) if not scope.remote.has(item))
            meter = Meter(self._report_progress, f"uploading {full.name}", sum(item.size for item in left))
            while found := step([[itertools.islice(left, STEP_ITEMS)]], scope.remote):
                meter.report()
                if not self._transfer(found, scope):
                    return False
                while left and scope.remote.has(left[0]):
                    meter.add(left.popleft().size)
                self._catch_up()
        return f"{FULL}/{full.name}" not in self._local.lost

    def _transfer(self, found: Step, scope: _Scope) -> bool:
        """Upload a batch and read it back. Return False if one of its files is damaged or gone here."""
        if not self._verify_local(found, scope.remote) or (found.new and not self._upload(found, scope.remote)):
            return False
        self._read_back(found, scope)
        return True

    def _read_oldest_again(self) -> bool:
        """Verify one batch of the uploaded files that are due to be read again. Return whether any were due.

        A full backup's files are checked when its manifest is due.
        """
        before = self._clock() - self._again
        old = next(self._due(self._top, before), ()) if self._again else ()
        for backup in sorted({name.split("/")[1] for name in old if name.startswith(f"{FULL}/")}):
            with self._scope_of(backup) as scope:
                for batch in self._due(scope, before):
                    self._read_again(batch, scope)
                    self._catch_up()
                    if self._local.next_backup(self._top.remote):
                        return True
        if old:
            self._read_again(old, self._top)
        return bool(old)

    @staticmethod
    def _due(scope: _Scope, before: float) -> Iterator[Sequence[str]]:
        return batches((name for name in scope.record.before(before) if name in scope.remote.read), scope.remote.listed)

    def _verify_local(self, found: Step, remote: RemoteState) -> bool:
        """Verify the local files whose remote copy had a wrong checksum: the local file may be the damaged one."""
        valid = True
        for name in found.new:
            item = found.items[name]
            if not any(copy in remote.read for copy in names.copies(item.path, remote.listed)):
                continue  # new, or its upload was interrupted
            try:
                known = item.text is not None or digest(self._path(item.path)) == item.sha256
            except FileNotFoundError:
                return False  # removed by retention meanwhile
            if known:
                self._damaged[item.path] = "the remote copy had a wrong checksum and was uploaded again"
            else:
                self._local.lost[item.path] = "its checksum does not match"
                valid = False
        return valid

    def _path(self, *parts: str) -> str:
        return os.path.join(self._repository.directory, *parts)

    def _upload(self, found: Step, remote: RemoteState) -> bool:
        """Upload a batch. Return False if retention removed one of its files meanwhile."""
        outgoing = self._path(OFFSITE if FULLS in self._parts else BINLOG_AREA, OUTGOING)
        shutil.rmtree(outgoing, ignore_errors=True)
        for name in found.new:
            item, path = found.items[name], os.path.join(outgoing, name)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            if item.text is None:
                os.symlink(self._path(item.path), path)
            else:
                with open(path, "wb") as file:
                    file.write(item.text)
        fault_points.reach("offsite:put")
        try:
            self._remote.put(outgoing)
        except HaError:
            if all(os.path.exists(os.path.join(outgoing, name)) for name in found.new):
                raise
            return False
        finally:
            shutil.rmtree(outgoing, ignore_errors=True)
        fault_points.reach("offsite:there")
        for name in found.new:
            remote.add(name, found.items[name].size)
        return True

    def _read_back(self, found: Step, scope: _Scope) -> None:
        """Read a batch back. An upload counts only after that."""
        digests = self._digests(found.items)
        for name, item in found.items.items():
            if digests[name] != item.sha256 and item.path.startswith(f"{names.LINES}/{INDEX_PATH}/"):
                self._refuse_foreign_index(name)
        scope.record.add(digests, self._clock())
        scope.remote.read.update(digests)
        total = sum(found.items[name].size for name in found.new)
        self._copied, self._size = self._copied + len(found.new), self._size + total
        paths = [item.path for item in found.items.values()]
        top = os.path.commonpath(paths)
        what = top if len(paths) == 1 else f"{len(paths)} files" + (f" of {top}" if top else "")
        self._report_progress(f"{what}: {f'copied, {format_size(total)}, and ' if found.new else ''}read back")

    def _digests(self, wanted: Sequence[str] | Mapping[str, Item]) -> dict[str, str]:
        digests = self._remote.digests(tuple(wanted))
        missing = [name for name in wanted if name not in digests]
        if missing:
            raise HaError(
                "offsite_failed",
                f"{missing[0]} was uploaded but cannot be read back",
                evidence={"files": missing[:10]},
                next_step="Give the remote's account read permission as well.",
            )
        return digests

    def _refuse_foreign_index(self, name: str) -> None:
        """Check whether a mismatching index segment is merely damaged or belongs to another repository.

        :raises HaError: ``offsite_foreign``.
        """
        if is_index_chain(b"".join(self._remote.read(name))):
            raise HaError(
                "offsite_foreign",
                f"{name} belongs to another repository of {self._repository.cluster}",
                evidence={"file": name},
                next_step="Download that repository into an empty directory, or use another remote path for this one.",
            )

    def _read_again(self, old: Sequence[str], scope: _Scope) -> None:
        digests = self._digests(old)
        for name, found in digests.items():
            if found != scope.remote.read[name]:
                self._damaged[name] = "it has changed on the remote"
        scope.record.add(digests, self._clock())
        scope.remote.read.update(digests)
        self._report_progress(f"{len(digests)} files: read back again")

    def _troubles(self) -> list[str]:
        local = [f"{path} is damaged locally: {why}" for path, why in sorted(self._local.lost.items())]
        return local + [f"{name}: {why}" for name, why in sorted(self._damaged.items())]

    def _write_status(self, *, finished: bool = False) -> dict[str, Any]:
        """Write the off-site status for the catalogue, and return it. This also refreshes the local inventory."""
        return self._status.write(dict.fromkeys(self._parts, "; ".join(self._troubles()[:3])), finished=finished)


def holds_cluster(remote: Remote, listed: Mapping[str, int], cluster: str) -> bool:
    """Return True if the remote holds a copy of this cluster, False if it is empty.

    :raises HaError: ``offsite_foreign``.
    """
    for name in names.copies(IDENTITY, listed):
        try:
            owner = json.loads(b"".join(remote.read(name)))["cluster"]
        except (ValueError, TypeError, KeyError):
            continue  # truncated by an interrupted upload
        if owner == cluster:
            return True
        raise _foreign(f"it holds the backups of cluster {owner}, not of {cluster}")
    others = [name for name in listed if not name.startswith(IDENTITY)]
    if others:
        raise _foreign(f"it contains other files: {', '.join(sorted(others)[:3])}")
    return False


def _foreign(why: str) -> HaError:
    return HaError(
        "offsite_foreign", f"cannot use the remote: {why}", next_step="Give each cluster its own remote path."
    )


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser("mysql-ha-offsite-copy", "Copy a backup repository off-site.", config_path=config.PATH)
    parser.add_argument("--check", action="store_true", help="only check that the remote is usable")
    options = parser.parse_args(arguments)
    os.umask(0o027)
    try:
        settings = config.load(options.config)
        if options.check:
            holds_cluster(settings.remote, settings.remote.listing(without=(OPEN, names.BACKUP_DATA)), settings.cluster)
            return 0
        repository = Repository.open(settings.directory, settings.cluster)
        found = OffsiteCopy(
            repository,
            settings.remote,
            again=settings.again,
            rpo=settings.rpo,
            public_keys=settings.public_keys,
            report_progress=log_plain,
        ).run()
    except HaError as error:
        log_plain(str(error))
        return 1
    for trouble in found["troubles"]:
        log_plain(trouble)
    sys.stdout.write(json.dumps(found, indent=2) + "\n")
    return 1 if found["troubles"] else 0


if __name__ == "__main__":
    raise SystemExit(main())
