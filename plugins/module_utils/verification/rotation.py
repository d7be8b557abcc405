# SPDX-License-Identifier: BSD-2-Clause
"""Choose the next full backup to verify, rotating through the backup methods. Pure."""

from __future__ import annotations

from typing import Optional, Sequence

from ..backup.catalogue import DAY
from ..backup.contents import Contents, FullBackup
from ..backup.coverage import ArchivedBinlog, current_backups
from ..backup.index import Closed


def without_outlived(contents: Contents) -> list[FullBackup]:
    """Return the current timeline's backups, except those that cannot catch up: retention has removed their binlog."""
    stream, removed, fulls = ArchivedBinlog(contents), contents.removed, current_backups(contents)
    files = (each for each in contents.entries if isinstance(each, Closed) and (each.epoch, each.file) in removed)
    removed_until = max((file.last / 1e6 for file in files), default=0.0)
    return [full for full in fulls if stream.reach(full).span.end >= removed_until] or list(fulls)


def next_backup(fulls: Sequence[FullBackup], able: frozenset[str], name: str = "") -> Optional[FullBackup]:
    """Return the newest backup of the method that was least recently verified; None if there is no usable backup.

    :param able: the methods that this host can load. If it can load none, the restore reports what is missing.
    :param name: consider only this backup.
    """
    usable = [full for full in fulls if not full.problem and name in ("", full.name)]
    candidates = [full for full in usable if full.manifest.method in able] or usable
    tried: dict[str, float] = {}
    for full in fulls:
        method = full.manifest.method
        tried[method] = max(tried.get(method, 0.0), *(proof.at for proof in full.proofs), 0.0)
    return max(
        candidates,
        key=lambda full: (-tried[full.manifest.method], full.manifest.finished_at, full.name),
        default=None,
    )


def untried(fulls: Sequence[FullBackup], able: frozenset[str]) -> list[FullBackup]:
    """Return the newest backup of each method that this host can load, unless its verification was attempted."""
    usable = sorted((full for full in fulls if not full.problem), key=lambda full: full.manifest.finished_at)
    newest = {full.manifest.method: full for full in usable if full.manifest.method in able}
    return [full for full in newest.values() if not full.proofs]


def has_followed_a_backup(fulls: Sequence[FullBackup], paused_at: float, now: float) -> bool:
    """Return whether a backup finished within the last day, and a verification has run since."""
    taken_at = max((full.manifest.finished_at for full in fulls), default=0.0)
    return now - DAY < taken_at <= max((paused_at, *(proof.at for full in fulls for proof in full.proofs)))
