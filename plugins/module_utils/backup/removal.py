# SPDX-License-Identifier: BSD-2-Clause
"""Apply the retention policy: ``python3 -m ...module_utils.backup.removal --config PATH``.

``--dry-run`` only prints what would be removed.

A removal is recorded before the files are deleted: a full backup in ``full/removed.jsonl``, a binlog file in the index.
The next run completes a run that was interrupted at any point.

In a repository shared by several users (``custody``), retention never relies on the binlog index alone, because the
archiver can write to it too. A file is removed only if it was finished before the oldest retained backup started.
"""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import json
import math
import os
import shutil
import sys
import time
from typing import Any, Callable, Iterable, Optional, Sequence

from ..errors import HaError, directory_error
from ..files import durable_file
from ..refusal import Refusal
from ..service_runner import argument_parser
from ..services import fault_points
from ..services.service_log import log_plain
from . import index_file, left_offsite, manifest, manifest_file, recalled, settings
from .contents import Contents
from .index import Closed, Removed
from .repository import FULL, Repository, shared
from .repository_reader import INDEX, REMOVED_LOG, REMOVED_SUFFIX, Reader, entries
from .retention import ExpiredBackup, Plan, Policy, plan, relied_on

Append = Callable[[Repository, Iterable[Removed]], None]


def remove(
    repository: Repository,
    policy: Policy,
    now: float,
    *,
    dry_run: bool = False,
    append: Append = index_file.append,
    lock_timeout: float = 0.0,
) -> Plan:
    """Remove the expired backups and binlog files, and return what was or would be removed.

    :param lock_timeout: seconds to wait for a running full backup.
    :raises HaError: ``retention_contradicts``, ``retention_blind``: nothing was removed. ``repository_busy``: a full
        backup or another removal is running. ``removal_failed``: only some was removed; run it again.
    """
    if dry_run:
        return _planned(repository, policy, now)[0]
    with repository.writing(FULL, lock_timeout):
        found, before = _planned(repository, policy, now)
        try:
            _complete_interrupted(repository, before)
            for expired in found.fulls:
                _remove_full(repository, expired, now)
            files = _remove_recalled(repository, found)
            if files:
                _remove_files(repository, files, now, append)
        except OSError as error:
            next_step = "Fix the error and run it again: it resumes where it stopped."
            raise directory_error("removal_failed", repository.directory, error, next_step) from error
    return found


def _planned(repository: Repository, policy: Policy, now: float) -> tuple[Plan, float]:
    """Return the plan, and the time before which a binlog file must have been finished to be removed."""
    contents = Reader(repository).read()
    unchecked = {full.name for full in contents.fulls if full.manifest.is_summary}
    while (full := relied_on(contents, unchecked, policy, now)) is not None:
        unchecked.remove(full.name)
        contents = contents.with_problems({full.name: manifest_file.inspect(repository, full).problem})
    found = plan(contents, policy, now)
    if isinstance(found, Refusal):
        raise found.as_error()
    # A backup that was left off-site still needs these.
    left = left_offsite.read(repository).files
    here = (f for f in found.files if (f.epoch, f.file) not in left or (f.epoch, f.stored) not in contents.absent)
    found = dataclasses.replace(found, files=tuple(here))
    if not shared(repository.stream):
        return found, math.inf
    before = _oldest_retained_start(contents, found)
    # A recalled file has the time of its download.
    files = itertools.takewhile(
        lambda file: (file.epoch, file.file) in contents.recalled.files or _is_older(repository, file, before),
        found.files,
    )
    return dataclasses.replace(found, files=tuple(files)), before


def _oldest_retained_start(contents: Contents, found: Plan) -> float:
    """Return the start time of the oldest backup that is retained with its binlog."""
    names = found.kept.keys() - found.standalone
    retained = (full.manifest.started_at for full in contents.fulls if full.name in names and not full.problem)
    return min(retained, default=-math.inf)


def _is_older(repository: Repository, file: Closed, before: float) -> bool:
    with contextlib.suppress(FileNotFoundError):
        return os.lstat(os.path.join(repository.stream, file.epoch, file.stored)).st_mtime < before
    return True


def _complete_interrupted(repository: Repository, before: float) -> None:
    """Complete interrupted removals: delete renamed backups, and the files that the index lists as removed."""
    for name in os.listdir(repository.full):
        if name.endswith(REMOVED_SUFFIX):
            _delete_renamed(repository, name)
    existing: dict[tuple[str, str], Closed] = {}
    index, downloaded = os.path.join(repository.stream, INDEX), recalled.read(repository).files
    for entry in entries(index) if os.path.exists(index) else ():
        if isinstance(entry, Closed) and os.path.exists(os.path.join(repository.stream, entry.epoch, entry.stored)):
            existing[entry.epoch, entry.file] = entry
        elif isinstance(entry, Removed) and (entry.epoch, entry.file) not in downloaded:
            file = existing.get((entry.epoch, entry.file))
            if file is not None and _is_older(repository, file, before):
                _unlink(repository, file)


def _remove_full(repository: Repository, expired: ExpiredBackup, now: float) -> None:
    """Remove a full backup. The rename is the commit point: after it, the directory is no longer a backup."""
    line = json.dumps({"name": expired.name, "at": now, "start": expired.span.start, "end": expired.span.end})
    file = durable_file.DurableFile.open(os.path.join(repository.full, REMOVED_LOG), mode=0o640)
    try:
        file.append(f"{line}\n")
    finally:
        file.close()
    fault_points.reach("removal:full_said")
    existing = os.path.join(repository.full, expired.name)
    os.rename(existing, existing + REMOVED_SUFFIX)
    durable_file.sync_directory(repository.full)
    fault_points.reach("removal:full_renamed")
    _delete_renamed(repository, expired.name + REMOVED_SUFFIX)


def _delete_renamed(repository: Repository, name: str) -> None:
    """Delete a renamed backup and its verification log. ``name`` includes the suffix."""
    shutil.rmtree(os.path.join(repository.full, name))
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(repository.full, manifest.proofs_of(name[: -len(REMOVED_SUFFIX)])))


def _remove_recalled(repository: Repository, found: Plan) -> list[Closed]:
    """Delete the expired files that the index lists as removed already, and return the others."""
    before = recalled.read(repository)
    again = {(file.epoch, file.file): file for file in found.files if (file.epoch, file.file) in before.files}
    fulls = before.fulls - {each.name for each in found.fulls}
    after = dataclasses.replace(before, fulls=fulls, files=before.files.difference(again))
    if after != before:
        recalled.write(repository, after)
    for file in again.values():
        _unlink(repository, file)
    return [file for file in found.files if (file.epoch, file.file) not in again]


def _remove_files(repository: Repository, files: Sequence[Closed], now: float, append: Append) -> None:
    append(repository, [Removed(file.epoch, file.file, now) for file in files])
    fault_points.reach("removal:files_said")
    for file in files:
        _unlink(repository, file)
        fault_points.reach("removal:file_gone")


def _unlink(repository: Repository, file: Closed) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(repository.stream, file.epoch, file.stored))


def _result(found: Plan, *, dry_run: bool) -> dict[str, Any]:
    return {
        "changed": bool(found.fulls or found.files) and not dry_run,
        "dry_run": dry_run,
        "fulls": [expired.name for expired in found.fulls],
        "files": [f"{file.epoch}/{file.stored}" for file in found.files],
        "kept": dict(found.kept),
    }


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(
        "mysql-ha-retention", "Remove expired backups and binlog files.", config_path=settings.PATH
    )
    parser.add_argument("--dry-run", action="store_true", help="print what would be removed, and remove nothing")
    options = parser.parse_args(arguments)
    try:
        config = settings.load(options.config)
        repository = Repository.open(config.directory, config.cluster)
        found = remove(repository, config.policy, time.time(), dry_run=options.dry_run, lock_timeout=math.inf)
    except HaError as error:
        log_plain(str(error))
        return 1
    sys.stdout.write(json.dumps(_result(found, dry_run=options.dry_run), indent=2) + "\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
