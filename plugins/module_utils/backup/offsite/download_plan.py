# SPDX-License-Identifier: BSD-2-Clause
"""Choose what to download from an off-site copy. Pure."""

from __future__ import annotations

import dataclasses
from typing import AbstractSet, Callable, Container, Iterable, Mapping, Sequence, Union

from ...errors import HaError
from ..contents import Contents, FullBackup, without_removed
from ..coverage import ArchivedBinlog
from ..index import Closed, Entry, Removed
from ..manifest import File, Manifest
from ..names import is_safe_path
from ..repository import FULL, STREAM
from . import names

FileKey = tuple[str, str]
"""A binlog file, as (epoch, name on the source)."""


def remote_binlog(
    cluster: str, entries: Sequence[Entry], listed: Mapping[str, int], local: Container[FileKey] = ()
) -> Contents:
    """Return the binlog that the remote can supply, with the files that retention has removed from the repository.

    :param entries: a whole index. ``local``: files that need no download.
    """
    closed = {key_of(entry): entry for entry in entries if isinstance(entry, Closed)}
    available = {key for key, entry in closed.items() if key in local or names.copies(path_of(entry), listed)}
    absent = frozenset((entry.epoch, entry.stored) for key, entry in closed.items() if key not in available)
    return Contents(cluster, without_removed(entries, available), absent=absent)


def key_of(entry: Union[Closed, Removed]) -> FileKey:
    return entry.epoch, entry.file


ChooseFiles = Callable[[Contents, Sequence[FullBackup]], Iterable[Closed]]
"""Returns the binlog files to download with these backups even if retention has removed them."""


def following_files(contents: Contents, fulls: Sequence[FullBackup]) -> Iterable[Closed]:
    unneeded = set(map(key_of, ArchivedBinlog(contents).unneeded(fulls)))
    return (entry for entry in contents.entries if isinstance(entry, Closed) and key_of(entry) not in unneeded)


Choose = Callable[[Contents], Sequence[str]]
"""Returns the names of the full backups to download. Raises ``HaError`` if none of them will do."""


def every_backup(contents: Contents) -> Sequence[str]:
    return [full.name for full in contents.fulls]


def newest_backup(contents: Contents) -> Sequence[str]:
    """Choose the newest backup of the current timeline, if it has any: a newer one may have discarded transactions.

    :raises HaError: ``offsite_empty``.
    """
    require_backup(contents)
    stream = ArchivedBinlog(contents)
    return [max(contents.fulls, key=lambda full: (stream.serves(full), full.manifest.finished_at, full.name)).name]


def require_backup(contents: Contents) -> None:
    """Refuse an off-site copy that has no complete full backup.

    :raises HaError: ``offsite_empty``.
    """
    if not contents.fulls:
        raise HaError(
            "offsite_empty",
            "the off-site copy has no complete full backup",
            next_step="Check the remote and its path. If they are right and the cluster is running, download the"
            " archived binlog with -e backup_offsite_bring_back=all, then take a full backup.",
        )


def _age(full: FullBackup) -> tuple[float, str]:
    return full.manifest.finished_at, full.name


@dataclasses.dataclass(frozen=True)
class DownloadPlan:
    """What to download: full backups, newest first, and binlog files, oldest first.

    ``left``: binlog files that none of these backups needs and that are not downloaded.
    """

    fulls: tuple[Manifest, ...]
    files: tuple[Closed, ...]
    left: tuple[Closed, ...]


def plan_download(
    contents: Contents, choose: Choose, expired: AbstractSet[FileKey], choose_files: ChooseFiles
) -> DownloadPlan:
    """Choose the backups and binlog files to download.

    :param contents: what the off-site copy has; ``absent`` are the binlog files that it cannot supply.
    :param expired: the binlog files that retention has removed from the repository.
    :raises HaError: as ``choose``.
    """
    wanted = choose(contents)
    fulls = sorted((full for full in contents.fulls if full.name in wanted), key=_age, reverse=True)
    removed = contents.removed | (expired - set(map(key_of, choose_files(contents, fulls))))
    closed = [entry for entry in contents.entries if isinstance(entry, Closed)]
    kept = {path_of(entry): entry for entry in closed if (entry.epoch, entry.file) not in removed}
    unneeded = ArchivedBinlog(contents).unneeded(fulls) if fulls else ()
    # Unneeded files that have expired on the remote are left too, or they would be reported as missing forever.
    left = [
        kept.pop(path_of(entry))
        for entry in unneeded
        if key_of(entry) not in expired
        and (choose is not every_backup or (entry.epoch, entry.stored) in contents.absent)
    ]
    return DownloadPlan(tuple(full.manifest for full in fulls), tuple(kept.values()), tuple(left))


def is_complete(full: Manifest, listed: Mapping[str, int]) -> bool:
    """Return whether the remote lists every file of a backup with the right size."""
    return all(_listed(full, file, listed) for file in full.files)


def _listed(full: Manifest, file: File, listed: Mapping[str, int]) -> bool:
    found = names.copies(f"{FULL}/{full.name}/{file.path}", listed)
    return is_safe_path(file.path) and any(listed[name] == file.size for name in found)


def path_of(entry: Closed) -> str:
    """Return the path of a binlog file, which is the same in the repository and on the remote."""
    return f"{STREAM}/{entry.epoch}/{entry.stored}"
