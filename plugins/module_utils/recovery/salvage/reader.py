# SPDX-License-Identifier: BSD-2-Clause
"""Read the intact transactions of a binlog, a relay log or a witness, past any damage and in bounded memory."""

from __future__ import annotations

import dataclasses
from typing import Callable, Iterator, NamedTuple, Optional, Sequence, Union

from ...binlog import log_file
from ...binlog.events import CONTROL_KINDS, Gtid, Kind, format_has_checksums
from ...binlog.files import BinlogFile, unreadable
from ...binlog.transactions import Transaction
from ...errors import HaError
from ...gtid import EMPTY, GtidSet
from .model import Flaw, Range

Wanted = Callable[[Optional[Gtid]], bool]


class Found(NamedTuple):
    """An intact transaction. It has several ranges if a relay log was rotated within it; ``file`` has the last."""

    gtid: Gtid
    transaction: Transaction
    ranges: Sequence[Range]
    description: bytes
    file: BinlogFile

    @property
    def size(self) -> int:
        return sum(end - start for _path, start, end in self.ranges)


Item = Union[Found, Flaw, GtidSet]
"""A GTID set is the Previous_gtids of the next file."""


def previous_gtids(path: str) -> Optional[GtidSet]:
    try:
        with BinlogFile.open(path) as file:
            return file.prelude().previous_gtids
    except HaError:
        return None


def announced_gtids(paths: Sequence[str]) -> list[Optional[GtidSet]]:
    """Return what each file can hold according to the header of the next; None if unknown. Not for relay logs."""
    previous = [previous_gtids(path) for path in paths]
    return [
        None if after is None else after - (before or EMPTY) for before, after in zip(previous, [*previous[1:], None])
    ]


class Reader:
    """Reads the files of one log, in order.

    :param wanted: returns whether a transaction must be read. The others may be skipped without verification.
    """

    def __init__(self, wanted: Wanted) -> None:
        self._wanted = wanted
        self._unfinished: Optional[Found] = None

    def read(self, path: str, announced: Optional[GtidSet] = None) -> Iterator[Item]:
        """Yield the contents of the next file. ``announced``: see ``announced_gtids``."""
        for item in self._read(path):
            yield dataclasses.replace(item, gtids=announced) if isinstance(item, Flaw) and announced else item

    def _read(self, path: str) -> Iterator[Item]:
        try:
            with BinlogFile.open(path) as file:
                yield file.prelude().previous_gtids or EMPTY
                yield from self._transactions(file, _description(file))
        except OSError as error:
            self._unfinished = None
            yield Flaw(path, unreadable(path, error).message)
        except HaError as error:
            self._unfinished = None
            encrypted = error.code == "binlog_encrypted"
            yield Flaw(path, "encrypted, and its key is not available" if encrypted else error.message)

    def _transactions(self, file: BinlogFile, description: bytes) -> Iterator[Item]:
        # Group Replication's relay log has no checksums, and not all of its declared lengths are right.
        skips = bool(description) and format_has_checksums(description)
        begin: Optional[int] = 0
        while begin is not None:
            for each in file.transactions(self._is_wanted if skips else None, begin=begin):
                yield from self._assemble(file, each, description)
            ending, begin = file.ending, None
            if ending.how == "damaged":
                self._unfinished = None
                yield Flaw(file.path, f"damaged at offset {ending.stopped_at}")
                begin = file.next_transaction(ending.stopped_at + 1) if description else None
            elif ending.how == "torn" and log_file.has_data_from(file.path, ending.whole):
                last = self._unfinished
                alone = last is not None and ending.size - ending.whole <= last.transaction.announced_length
                gtids = last.gtid.as_set() if last and (alone or ending.stopped_at == ending.size) else EMPTY
                yield Flaw(file.path, f"torn at offset {ending.whole}", gtids)

    def _is_wanted(self, gtid: Optional[Gtid]) -> bool:
        return gtid is None or self._unfinished is not None or self._wanted(gtid)

    def _assemble(self, file: BinlogFile, each: Transaction, description: bytes) -> Iterator[Item]:
        begun, self._unfinished = self._unfinished, None
        part = (file.path, each.start, each.end)
        if each.gtid is not None:
            found, complete = Found(each.gtid, each, [part], description, file), each.complete
        elif begun is not None:
            found = begun._replace(ranges=[*begun.ranges, part], file=file)
            complete = found.size == found.transaction.announced_length
        else:
            yield Flaw(file.path, "a transaction has no GTID")
            return
        if not complete:
            self._unfinished = found
        elif each.ends == "incident":
            yield Flaw(file.path, f"an incident at offset {each.start} reports changes that were not logged")
        elif found.size != found.transaction.announced_length and format_has_checksums(found.description):
            yield Flaw(file.path, f"damaged at offset {each.start}", found.gtid.as_set())
        else:
            yield found


def _description(file: BinlogFile) -> bytes:
    """Return the Format_description event of a file's transactions. In a relay log, that is the source's."""
    found = b""
    for event in file.events():
        if event.kind not in CONTROL_KINDS:
            break
        if event.kind == Kind.FORMAT_DESCRIPTION:
            found = event.body
    return found
