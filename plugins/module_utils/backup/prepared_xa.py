# SPDX-License-Identifier: BSD-2-Clause
"""The XA transactions that were prepared at a dump's snapshot.

The dump's GTID set includes their XA PREPARE, but the dump has none of their rows. These are taken from the archived
binlog and stored in the backup, which therefore needs no older binlog, whatever retention or a download leaves.

prepared-xa.json    ``prepared``: the XIDs at the snapshot; ``stored``: those in the script
prepared-xa.sql     a script that prepares them again
"""

from __future__ import annotations

import functools
import os
from typing import Collection, Iterator, NamedTuple, Optional, Sequence

from ..binlog import xa
from ..binlog.files import membership
from ..gtid import EMPTY, GtidSet
from . import file_codec
from .contents import Contents
from .index import RESET, Closed, Epoch
from .repository import Repository
from .stream.partial_binlog import received

RECORD, SCRIPT = "prepared-xa.json", "prepared-xa.sql"
_MAX_LISTED = 5


class Prepares(NamedTuple):
    """The first halves of XA transactions in one archived binlog file."""

    pieces: xa.Pieces
    halves: Sequence[xa.Half]


class _File(NamedTuple):
    directory: str
    name: str
    is_open: bool
    gtids: GtidSet
    after: GtidSet
    size: int

    def pieces(self, key: Optional[bytes]) -> Iterator[bytes]:
        path = received(self.directory, self.name) if self.is_open else os.path.join(self.directory, self.name)
        return file_codec.read_chunks(path, key, unfinished=self.is_open)


class ArchiveSearch:
    """Searches the archived binlog backwards from a snapshot.

    :param taken_at: when the backup was finished, in Unix time.
    """

    def __init__(self, repository: Repository, contents: Contents, key: Optional[bytes], taken_at: float) -> None:
        self._files = _files(repository, contents, taken_at)
        self._key = key

    def prepared_at(
        self, snapshot: GtidSet, xids: Collection[str], *, at_least: int = 0, enough: Optional[int] = None
    ) -> list[Prepares]:
        """Return the transactions that were prepared and not ended at the snapshot, oldest first.

        The search ends when all of ``xids`` are found, or at a gap: an XID may have been ended and used again in it.

        :param at_least: bytes of binlog to search in any case, for transactions whose XIDs are not known.
        :param enough: also end after the file in which this many are found.
        :raises HaError: see ``file_codec.read_chunks`` and ``xa.halves``.
        """
        found: list[Prepares] = []
        decided: set[str] = set()
        unread, only_named = snapshot, at_least <= 0
        for file in reversed(self._files):
            if at_least <= 0 and decided.issuperset(xids):
                break
            wanted = file.gtids & unread
            if not wanted or not unread <= file.after:
                continue
            pieces = functools.partial(file.pieces, self._key)
            pending: dict[str, xa.Half] = {}
            ended: set[str] = set()
            for half in xa.halves(pieces, membership(wanted)):
                if half.what == xa.PREPARE:
                    pending[half.xid] = half
                elif pending.pop(half.xid, None) is None:
                    ended.add(half.xid)
            halves = [half for xid, half in pending.items() if xid not in decided and (xid in xids or not only_named)]
            if halves:
                found.insert(0, Prepares(pieces, halves))
            decided.update(pending, ended)
            unread -= wanted
            at_least -= file.size * len(wanted) // len(file.gtids)
            if enough is not None and len(xids_of(found)) >= enough:
                break
        return found


def _files(repository: Repository, contents: Contents, taken_at: float) -> list[_File]:
    """Return the existing files in which GTIDs mean the same as in a backup of that time."""
    found: list[_File] = []
    removed = contents.removed
    for entry in contents.entries:
        if isinstance(entry, Epoch) and entry.reason == RESET:
            if entry.at > taken_at:
                return found
            found = []
        elif isinstance(entry, Closed):
            directory = os.path.join(repository.stream, entry.epoch)
            after = entry.previous | entry.gtids
            if (entry.epoch, entry.file) not in removed and (entry.epoch, entry.stored) not in contents.absent:
                found.append(_File(directory, entry.stored, False, entry.gtids, after, entry.size))
    status = contents.status
    if status is not None and status.file:
        directory = os.path.join(repository.stream, status.epoch)
        if os.path.exists(received(directory, status.file)):
            before = status.previous or EMPTY
            gtids = status.durable - before
            found.append(_File(directory, status.file, True, gtids, before | gtids, status.position))
    return found


def xids_of(found: Sequence[Prepares]) -> set[str]:
    return {half.xid for each in found for half in each.halves}


def script(found: Sequence[Prepares]) -> Iterator[bytes]:
    """Yield the script that prepares these transactions again.

    :raises HaError: see ``xa.as_sql``.
    """
    for each in found:
        yield from xa.as_sql(each.pieces, each.halves)


def listed(xids: Collection[str]) -> str:
    """Return the first XIDs, for a message."""
    more = f" and {len(xids) - _MAX_LISTED} more" if len(xids) > _MAX_LISTED else ""
    return "; ".join(sorted(xids)[:_MAX_LISTED]) + more
