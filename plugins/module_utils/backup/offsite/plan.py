# SPDX-License-Identifier: BSD-2-Clause
"""Plan the next off-site upload, and work out what is complete on the remote. Pure.

Files are uploaded in stages, and a stage may appear on the remote only after the earlier ones: a manifest after its
files, an index line after the file that it lists. A file counts as uploaded once it has been read back with the right
checksum.
"""

from __future__ import annotations

import dataclasses
import hashlib
import itertools
import json
from typing import Iterable, Iterator, Mapping, Optional, Sequence

from ...errors import HaError
from .. import index
from ..contents import Contents, without_removed
from ..coverage import ArchivedBinlog, restorable_ranges
from . import names

STEP_SIZE = 4 << 30
STEP_ITEMS = 1000
"""Limits of one batch. New files are checked for between batches, so a binlog file never waits for a full backup."""
UNLISTED = -1
"""The size of a remote file that is known only from the local record."""


@dataclasses.dataclass(frozen=True)
class Item:
    """A file that must be on the remote. ``text``: its content; None for the repository's file at ``path``."""

    path: str
    size: int
    sha256: str
    text: Optional[bytes] = dataclasses.field(default=None, repr=False)

    @classmethod
    def of(cls, path: str, text: bytes) -> Item:
        return cls(path, len(text), hashlib.sha256(text).hexdigest(), text)


class RemoteState:
    """The known state of the remote, by name: ``listed`` has sizes, ``read`` the checksums that were read back."""

    def __init__(self, listed: Mapping[str, int], read: Mapping[str, str]) -> None:
        self.listed: dict[str, int] = {}
        self.read = {name: digest for name, digest in read.items() if name in listed}
        self._pieces: dict[str, dict[int, int]] = {}
        for name, size in listed.items():
            self.add(name, size)

    def add(self, name: str, size: int) -> None:
        self.listed[name] = size
        piece = names.parse_segment(name)
        # A short segment is an interrupted upload, possibly of a lost host, and its lines may never be written here.
        if piece is not None and (size >= piece[2] - piece[1] or size == UNLISTED):
            path, begin, end = piece
            ends = self._pieces.setdefault(path, {})
            ends[begin] = max(end, ends.get(begin, 0))

    def end_of(self, path: str, begin: int) -> int:
        """Return the end of the segment of an append-only file that starts at ``begin``; 0 if there is none."""
        end = self._pieces.get(path, {}).get(begin, 0)
        return end if end > begin else 0

    def length_of(self, path: str) -> int:
        """Return the length of an append-only file."""
        end = 0
        while further := self.end_of(path, end):
            end = further
        return end

    def where(self, item: Item) -> str:
        """Return the remote name of a verified copy of the item, or ""."""
        found = names.copies(item.path, self.listed)
        return next((name for name in found if self.read.get(name) == item.sha256), "")

    def has(self, item: Item) -> bool:
        return bool(self.where(item))

    def unread(self, item: Item) -> str:
        """Return the remote name of a possible copy that has not been read back yet, or ""."""
        found = names.copies(item.path, self.listed)
        return next((name for name in found if name not in self.read and self.listed[name] == item.size), "")


@dataclasses.dataclass(frozen=True)
class Step:
    """One batch, by remote name: ``items`` are read back, and ``new`` are those that are uploaded first."""

    items: Mapping[str, Item]
    new: frozenset[str]


def step(groups: Iterable[Iterable[Iterable[Item]]], remote: RemoteState) -> Optional[Step]:
    """Return the next batch, or None if everything is on the remote.

    :param groups: in order of priority. Each has stages, and a stage starts when the earlier ones are on the remote.
    :raises HaError: ``offsite_never_right``.
    """
    found: dict[str, Item] = {}
    new: set[str] = set()
    size = 0
    for group in groups:
        for stage in group:
            lacking = [item for item in stage if not remote.has(item)]
            for item in lacking:
                if found and (size + item.size > STEP_SIZE or len(found) == STEP_ITEMS):
                    return Step(found, frozenset(new))
                name = remote.unread(item)
                if not name:
                    name = _new_name(item, remote)
                    new.add(name)
                found[name] = item
                size += item.size
            if lacking:
                break
    return Step(found, frozenset(new)) if found else None


def batches(wanted: Iterable[str], sizes: Mapping[str, int]) -> Iterator[Sequence[str]]:
    batch: list[str] = []
    total = 0
    for name in wanted:
        if batch and (len(batch) == STEP_ITEMS or total + sizes[name] > STEP_SIZE):
            yield batch
            batch, total = [], 0
        batch.append(name)
        total += sizes[name]
    if batch:
        yield batch


def _new_name(item: Item, remote: RemoteState) -> str:
    name = names.unused_name(item.path, remote.listed)
    if not name:
        raise HaError(
            "offsite_never_right",
            f"{item.path} was uploaded {names.MAX_UPLOADS} times, and no remote copy has the right checksum",
            evidence={"file": item.path},
            next_step="Check the remote and the network path to it: uploads are being corrupted.",
        )
    return name


def segments(path: str, text: bytes, remote: RemoteState, end_of_new: Optional[int] = None) -> tuple[Item, ...]:
    """Return the segments of an append-only file: those on the remote, and a new one for the rest.

    :param text: its complete lines from the start. ``end_of_new``: the offset up to which it may be uploaded.
    """
    found, at = [], 0
    while at < (end := remote.end_of(path, at)) <= len(text):
        found.append(Item.of(names.segment_name(path, at, end), text[at:end]))
        at = end
    upto = len(text) if end_of_new is None else end_of_new
    if at < upto:
        found.append(Item.of(names.segment_name(path, at, upto), text[at:upto]))
    return tuple(found)


def require_not_ahead(path: str, size: int, remote: RemoteState) -> None:
    """Check that the remote copy of an append-only file is not longer than the local file.

    :param size: the local size.
    :raises HaError: ``offsite_ahead``.
    """
    end = remote.length_of(path)
    if end > size:
        raise HaError(
            "offsite_ahead",
            f"the off-site copy of {path} is longer than the local file: {end} bytes against {size}",
            evidence={"file": path, "there": end, "here": size},
            next_step="Another host copies to the same remote path, or this repository is older than the copy. "
            "Download the copy into an empty directory, or use another remote path for this repository.",
        )


def is_index_chain(text: bytes, before: Optional[str] = None) -> bool:
    """Return whether the text is a valid chain of index lines that follows the line with checksum ``before``."""
    lines = text.decode("utf-8", "replace").split("\n")
    try:
        recorded = [json.loads(line)["before"] for line in lines[:-1]]
    except (ValueError, TypeError, KeyError):
        return False
    digests = [recorded[0] if before is None and recorded else before, *map(index.digest, lines)]
    return bool(recorded) and not lines[-1] and recorded == digests[: len(recorded)]


def verified_length(pieces: Iterable[Item], remote: RemoteState) -> int:
    """Return how many leading bytes of an append-only file are verified on the remote."""
    return sum(piece.size for piece in itertools.takewhile(remote.has, pieces))


@dataclasses.dataclass(frozen=True)
class OffsiteState:
    """The state of the off-site copy.

    ``through``: the latest Unix time that can be restored from it alone; 0 if none. ``behind``: the number of binlog
    files and full backups that are not off-site yet.
    """

    through: float
    behind: int


def standing(there: Contents, behind: int) -> OffsiteState:
    """Compute the state of the off-site copy. ``there``: what the remote has, with its whole index."""
    contents = dataclasses.replace(there, entries=without_removed(there.entries))
    ends = [reach.span.end for reach in restorable_ranges(contents, ArchivedBinlog(contents)).values()]
    return OffsiteState(max(ends, default=0.0), behind)
