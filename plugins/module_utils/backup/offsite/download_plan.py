# SPDX-License-Identifier: BSD-2-Clause
"""Choose what to download from an off-site copy. Pure."""

from __future__ import annotations

import dataclasses
from typing import Callable, Mapping, Sequence

from ...errors import HaError
from ..contents import Contents, FullBackup
from ..coverage import ArchivedBinlog
from ..index import Closed
from ..manifest import File, Manifest
from ..repository import FULL, STREAM
from . import names


def assemble_segments(path: str, pieces: Mapping[str, bytes], fits: Callable[[bytes, bytes], bool]) -> bytes:
    """Reassemble an append-only file from its uploaded segments, given by name.

    :param fits: checks a segment against the text before it.
    :raises HaError: ``offsite_damaged``.
    """
    by_begin: dict[int, list[tuple[int, str]]] = {}
    for name in pieces:
        piece = names.parse_segment(name)
        # A short segment is an interrupted upload. Its host may have been lost before it could repeat it.
        if piece is not None and piece[0] == path and len(pieces[name]) >= piece[2] - piece[1]:
            by_begin.setdefault(piece[1], []).append((piece[2], name))
    text = b""
    while len(text) in by_begin:
        found = sorted(by_begin[len(text)], reverse=True)
        right = (pieces[name] for end, name in found if len(pieces[name]) == end - len(text))
        piece_text = next((each for each in right if each and fits(text, each)), b"")
        if not piece_text:
            raise _damaged(found[0][1], "its content differs from what was uploaded")
        text += piece_text
    if any(begin > len(text) for begin in by_begin):
        raise _damaged(
            names.segment_name(path, len(text), len(text)), "the segment at that offset is missing, later ones exist"
        )
    return text


def _damaged(name: str, why: str) -> HaError:
    return HaError(
        "offsite_damaged",
        f"{name}: {why}",
        evidence={"file": name},
        next_step="If the remote keeps versions, restore the earlier version of that file; see docs/backup-offsite.md.",
    )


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
    """:raises HaError: ``offsite_empty``."""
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


def plan_download(contents: Contents, choose: Choose) -> DownloadPlan:
    """Choose the backups and binlog files to download.

    :param contents: what the off-site copy has; ``absent`` are the binlog files that it cannot supply.
    :raises HaError: as ``choose``.
    """
    wanted = choose(contents)
    fulls = sorted((full for full in contents.fulls if full.name in wanted), key=_age, reverse=True)
    removed = contents.removed
    closed = [entry for entry in contents.entries if isinstance(entry, Closed)]
    kept = {path_of(entry): entry for entry in closed if (entry.epoch, entry.file) not in removed}
    unneeded = ArchivedBinlog(contents).unneeded(fulls) if fulls else ()
    # Unneeded files that have expired on the remote are left too, or they would be reported as missing forever.
    left = [
        kept.pop(path_of(entry))
        for entry in unneeded
        if choose is not every_backup or (entry.epoch, entry.stored) in contents.absent
    ]
    return DownloadPlan(tuple(full.manifest for full in fulls), tuple(kept.values()), tuple(left))


def is_complete(full: Manifest, listed: Mapping[str, int]) -> bool:
    """Return whether the remote lists every file of a backup with the right size."""
    return all(_listed(full, file, listed) for file in full.files)


def _listed(full: Manifest, file: File, listed: Mapping[str, int]) -> bool:
    found = names.copies(f"{FULL}/{full.name}/{file.path}", listed)
    return names.is_safe_path(file.path) and any(listed[name] == file.size for name in found)


def path_of(entry: Closed) -> str:
    """Return the path of a binlog file, which is the same in the repository and on the remote."""
    return f"{STREAM}/{entry.epoch}/{entry.stored}"
