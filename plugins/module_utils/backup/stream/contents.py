# SPDX-License-Identifier: BSD-2-Clause
"""Scan a binlog file in one pass over its bytes, from any source. Pure.

Verifies every event's checksum, and collects the GTIDs, offsets and commit times of the transactions.
"""

from __future__ import annotations

import dataclasses
import zlib
from typing import Iterable, Iterator, NamedTuple, Optional

from ...binlog import events
from ...binlog.events import (
    CHECKSUM_LENGTH,
    CONTROL_KINDS,
    CRC32_RESIDUE,
    GTID_KINDS,
    HEADER,
    HEADER_LENGTH,
    MAGIC,
    GtidEvent,
    Kind,
)
from ...errors import HaError
from ...gtid import EMPTY, GtidSet

_NOTABLE = GTID_KINDS | CONTROL_KINDS
_LARGEST = 1 << 28
"""Maximum size in bytes of an event that is held in memory."""


class GtidCollector:
    """Collects GTIDs one at a time, cheaply: most are consecutive."""

    def __init__(self) -> None:
        self._runs: dict[tuple[str, str], list[tuple[int, int]]] = {}

    def add(self, gtid: events.Gtid) -> None:
        runs = self._runs.setdefault((gtid.uuid, gtid.tag), [])
        if runs and runs[-1][1] + 1 == gtid.number:
            runs[-1] = runs[-1][0], gtid.number
        else:
            runs.append((gtid.number, gtid.number))

    def taken(self) -> GtidSet:
        """Return and clear the GTIDs added since the last call."""
        found, self._runs = self._runs, {}
        return GtidSet(found)


class Event(NamedTuple):
    """A binlog event. ``body`` is empty unless it is a GTID or control event."""

    kind: int
    body: bytes
    offset: int
    end: int


class Broken(Exception):
    """There is no complete, valid event at ``offset``."""

    def __init__(self, offset: int, why: str) -> None:
        super().__init__(why)
        self.offset = offset


def walk(chunks: Iterable[bytes]) -> Iterator[Event]:
    """Yield the events of a binlog file.

    :raises Broken: the bytes are not a valid binlog, or end inside an event.
    """
    source = iter(chunks)
    buffer, at, offset = b"", 0, 0
    checksums = True
    unpack = HEADER.unpack_from

    def more(wanted: int) -> bool:
        nonlocal buffer, at
        found = [buffer[at:]]
        have = len(found[0])
        while have < wanted:
            chunk = next(source, b"")
            if not chunk:
                break
            found.append(chunk)
            have += len(chunk)
        buffer, at = b"".join(found), 0
        return have >= wanted

    if not more(len(MAGIC)) or buffer[: len(MAGIC)] != MAGIC:
        raise Broken(0, "the binlog magic number is missing")
    at = offset = len(MAGIC)
    while len(buffer) > at or more(1):
        if len(buffer) - at < HEADER_LENGTH and not more(HEADER_LENGTH):
            raise Broken(offset, "the file ends inside an event header")
        _when, kind, _server, length, position, _flags = unpack(buffer, at)
        if length < HEADER_LENGTH or position != (offset + length) & 0xFFFFFFFF:
            raise Broken(offset, f"an event of {length} bytes that ends at {position}")
        notable = kind in _NOTABLE
        if notable and length > _LARGEST:
            raise Broken(offset, f"a {events.kind_name(kind)} event of {length} bytes")
        body, crc, left = b"", 0, length
        while left:
            if len(buffer) == at and not more(1):
                raise Broken(offset, f"the file ends inside a {events.kind_name(kind)} event")
            if notable and len(buffer) - at < left and not more(left):
                raise Broken(offset, f"the file ends inside a {events.kind_name(kind)} event")
            chunk = buffer[at : at + left]
            crc = zlib.crc32(chunk, crc)
            at += len(chunk)
            left -= len(chunk)
            if notable:
                body = chunk
        if kind == Kind.FORMAT_DESCRIPTION:
            checksums = events.format_has_checksums(body)
            valid = events.format_checksum_valid(body)
        else:
            valid = not checksums or crc == CRC32_RESIDUE
        if not valid:
            raise Broken(offset, f"the checksum of a {events.kind_name(kind)} event is wrong")
        yield Event(kind, body[HEADER_LENGTH : -CHECKSUM_LENGTH if checksums else None], offset, offset + length)
        offset += length


@dataclasses.dataclass
class Contents:
    """A summary of a binlog file, as far as it has been read.

    :param size: the end of the last complete transaction, or of the control events after it.
    :param begins: the start of that transaction; 0 if there is none.
    :param previous: the file's Previous_gtids; None if not read yet.
    :param broken: what stopped the scan; None if it reached the end.
    """

    size: int = len(MAGIC)
    begins: int = 0
    transactions: int = 0
    first: int = 0
    last: int = 0
    previous: Optional[GtidSet] = None
    gtids: GtidSet = EMPTY
    broken: Optional[Broken] = None

    def note(self, event: GtidEvent, begins: int) -> None:
        """Count one more transaction."""
        moment = event.immediate_commit_timestamp
        self.begins, self.transactions = begins, self.transactions + 1
        self.first, self.last = self.first or moment, moment or self.last


def read(chunks: Iterable[bytes]) -> Contents:
    """Summarize a file up to its first invalid event. Errors of ``chunks`` propagate."""
    found, gathered = Contents(), GtidCollector()
    opened: Optional[tuple[int, GtidEvent]] = None
    at = 0

    def close(at: int) -> None:
        nonlocal opened
        if opened is not None:
            found.note(opened[1], opened[0])
            if opened[1].gtid is not None:
                gathered.add(opened[1].gtid)
        opened, found.size = None, at

    try:
        for event in walk(chunks):
            at = event.offset
            if event.kind in GTID_KINDS:
                close(event.offset)
                opened = event.offset, events.decode_any_gtid(event.kind, event.body)
            elif event.kind in CONTROL_KINDS:
                close(event.offset)
                found.size = event.end
                if event.kind == Kind.PREVIOUS_GTIDS:
                    found.previous = events.decode_gtid_set(event.body)
            if opened is not None and opened[1].transaction_length == event.end - opened[0]:
                close(event.end)
    except Broken as error:
        found.broken = error
    except HaError as error:
        if error.code != "binlog_event_malformed":
            raise
        found.broken = Broken(at, error.message)
    found.gtids = gathered.taken()
    return found
