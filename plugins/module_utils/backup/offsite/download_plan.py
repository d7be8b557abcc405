# SPDX-License-Identifier: BSD-2-Clause
"""Choose what to download from an off-site copy. Pure."""

from __future__ import annotations

import dataclasses
from typing import Callable, Iterable, Mapping

from ...errors import HaError
from ..contents import Contents, FullBackup, without_removed
from ..coverage import ArchivedBinlog
from ..index import Closed, Entry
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
        if piece is not None and piece[0] == path:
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


@dataclasses.dataclass(frozen=True)
class DownloadPlan:
    """What to download: full backups, newest first, and binlog files, oldest first.

    ``dropped``: binlog files that none of these backups needs and that are not downloaded.
    """

    fulls: tuple[Manifest, ...]
    files: tuple[Closed, ...]
    dropped: tuple[Closed, ...]


def plan_download(
    cluster: str,
    entries: Iterable[Entry],
    manifests: Iterable[Manifest],
    listed: Mapping[str, int],
    *,
    newest: bool,
) -> DownloadPlan:
    """Choose the backups and binlog files to download.

    :param entries: the index; ``manifests``: those of the full backups not removed; ``listed``: the remote's files.
    :param newest: only the newest full backup and the binlog after it.
    :raises HaError: ``offsite_empty``.
    """
    found = sorted(manifests, key=lambda each: (each.finished_at, each.name), reverse=True)
    fulls = [each for each in found if all(_listed(each, file, listed) for file in each.files)]
    if newest and not fulls:
        raise HaError(
            "offsite_empty",
            "the off-site copy has no complete full backup",
            evidence={"incomplete": [each.name for each in found]},
            next_step="Download everything, because the archived binlog is worth keeping. Then take a full backup.",
        )
    fulls = fulls[:1] if newest else fulls
    contents = Contents(cluster, without_removed(entries), tuple(FullBackup(each) for each in fulls))
    removed = contents.removed
    closed = [entry for entry in contents.entries if isinstance(entry, Closed)]
    kept = {path_of(entry): entry for entry in closed if (entry.epoch, entry.file) not in removed}
    unneeded = [path_of(entry) for entry in ArchivedBinlog(contents).unneeded(contents.fulls)] if fulls else []
    # Drop unneeded files that have expired on the remote, or they would be reported as missing forever.
    dropped = [kept.pop(path) for path in unneeded if newest or not names.copies(path, listed)]
    return DownloadPlan(tuple(fulls), tuple(kept.values()), tuple(dropped))


def _listed(full: Manifest, file: File, listed: Mapping[str, int]) -> bool:
    found = names.copies(f"{FULL}/{full.name}/{file.path}", listed)
    return names.is_safe_path(file.path) and any(listed[name] == file.size for name in found)


def path_of(entry: Closed) -> str:
    """Return the path of a binlog file, which is the same in the repository and on the remote."""
    return f"{STREAM}/{entry.epoch}/{entry.stored}"
