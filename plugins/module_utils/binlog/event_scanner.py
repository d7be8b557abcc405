# SPDX-License-Identifier: BSD-2-Clause
"""Read every event of a binlog file with its full body, in one pass over large chunks.

``BinlogFile`` reads event by event and keeps only the beginning of large events. This scanner is for callers that need
all rows of a long binlog. It still verifies checksums, and costs one or two microseconds per event. It holds one event
at a time, in two copies; for a large compressed transaction, one inner event at a time.
"""

from __future__ import annotations

import io
import zlib
from typing import Iterator, NamedTuple, Optional

from ..errors import HaError
from . import events
from .events import (
    CHECKSUM_LENGTH,
    CONTROL_KINDS,
    CRC32_RESIDUE,
    GTID_KINDS,
    HEADER,
    HEADER_LENGTH,
    KIND_AND_LENGTH,
    MAGIC,
    FormatDescription,
    Kind,
    malformed,
)
from .files import BinlogFile, Content, contents_of

_LARGE = 1 << 20
"""Size in bytes above which a compressed transaction is streamed instead of held in memory."""


class ScannedEvent(NamedTuple):
    """One event: its bytes without the checksum, and the offset of the body in them (``base``).

    ``data`` is empty for a large TRANSACTION_PAYLOAD event; use ``EventScanner.contents`` to read it.
    """

    kind: int
    data: bytes
    base: int
    offset: int
    end: int
    flags: int


class Stop(NamedTuple):
    """The offset at which reading stopped, and the reason."""

    offset: int
    why: str


class EventScanner:
    """Single-use iterator over the events of one file.

    ``form`` is the format of the latest event. After iteration, ``stop`` describes the problem, or is None if there was
    none. ``whole`` is the offset at which the last complete event ends.

    :raises HaError: ``binlog_unreadable``, ``binlog_version_unsupported``.
    """

    def __init__(self, file: BinlogFile) -> None:
        self._file = file
        self.form: Optional[FormatDescription] = None
        self.stop: Optional[Stop] = None
        self.whole = len(MAGIC)
        self._moved = False
        self._skip_to: Optional[int] = None

    def skip_to(self, offset: int) -> None:
        """Continue at ``offset``, provided that a transaction or a control event starts there."""
        self._skip_to = offset

    def contents(self, event: ScannedEvent) -> Iterator[Content]:
        """Return the events inside a TRANSACTION_PAYLOAD event.

        :raises HaError: as ``BinlogFile.contents``.
        """
        form = self.form
        if event.data and form is not None:
            payload = events.decode_payload(event.data[event.base :])
            if payload.offset + payload.size > len(event.data) - event.base:
                raise malformed("TRANSACTION_PAYLOAD event", "the contents are longer than the event")
            packed = io.BytesIO(event.data)
            packed.seek(event.base + payload.offset)
            return contents_of(payload, packed.read, form)
        self._moved = True
        return self._file.contents(event.offset, event.end)

    def __iter__(self) -> Iterator[ScannedEvent]:
        size = self._file.size
        offset = len(MAGIC)
        buffer, at = b"", 0
        chunks = self._file.raw(offset, size) if size > offset else iter(())
        while offset < size:
            if len(buffer) - at < HEADER_LENGTH:
                buffer, at = _refill(chunks, buffer, at, HEADER_LENGTH), 0
                if len(buffer) < HEADER_LENGTH:
                    self.stop = Stop(offset, f"incomplete event header ({len(buffer)} bytes)")
                    return
            _timestamp, kind, _server, length, _position, flags = HEADER.unpack_from(buffer, at)
            end = offset + length
            description = kind == Kind.FORMAT_DESCRIPTION
            form = self.form
            if length < HEADER_LENGTH or kind == 0:
                self.stop = Stop(offset, f"an event of type {kind} and {length} bytes")
                return
            if end > size:
                self.stop = Stop(offset, f"incomplete event ({size - offset} of {length} bytes)")
                return
            if form is None and not description:
                self.stop = Stop(offset, "no preceding FORMAT_DESCRIPTION event")
                return
            if kind == Kind.TRANSACTION_PAYLOAD and length > _LARGE:
                if form is not None and not self._checksum_valid(offset, end, form):
                    self.stop = Stop(offset, "checksum mismatch in a transaction_payload event")
                    return
                self.whole = end
                yield ScannedEvent(kind, b"", 0, offset, end, flags)
                offset, buffer, at = end, b"", 0
                self._moved = False
                chunks = self._file.raw(offset, size) if offset < size else iter(())
                continue
            if len(buffer) - at < length:
                buffer, at = _refill(chunks, buffer, at, length), 0
            data = buffer[at : at + length]
            at += length
            if description or form is None:
                try:
                    self.form = events.decode_format_description(data)
                except HaError as error:
                    if error.code != "binlog_event_malformed":
                        raise
                    self.stop = Stop(offset, error.message)
                    return
                if form is not None:
                    # A relay log also has the source's FORMAT_DESCRIPTION event, which the file needs for payloads.
                    for _nothing in self._file.contents(offset, end):
                        raise AssertionError("a FORMAT_DESCRIPTION event has no contents")
                    self._moved = True
            elif form.trailer:
                if length < HEADER_LENGTH + CHECKSUM_LENGTH:
                    self.stop = Stop(offset, f"an event of {length} bytes, too short for a checksum")
                    return
                if zlib.crc32(data) != CRC32_RESIDUE:
                    self.stop = Stop(offset, f"checksum mismatch in a {events.kind_name(kind)} event")
                    return
                data = data[:-CHECKSUM_LENGTH]
            self.whole = end
            yield ScannedEvent(kind, data, HEADER_LENGTH, offset, end, flags)
            offset = end
            if self._skip_to is not None:
                target, self._skip_to = self._skip_to, None
                ahead = at + target - end
                if end <= target and ahead + HEADER_LENGTH <= len(buffer):
                    if self._is_boundary(buffer[ahead : ahead + HEADER_LENGTH], target):
                        offset, at = target, ahead
                elif end < target <= size and self._is_boundary(self._header_at(target), target):
                    offset = target
                self.whole = offset
            if self._moved:
                self._moved = False
                buffer, at = b"", 0
                chunks = self._file.raw(offset, size) if offset < size else iter(())

    def _checksum_valid(self, offset: int, end: int, form: FormatDescription) -> bool:
        """Return whether the checksum of a large event is valid."""
        if not form.trailer:
            return True
        checksum = 0
        for chunk in self._file.raw(offset, end):
            checksum = zlib.crc32(chunk, checksum)
        return checksum == CRC32_RESIDUE

    def _header_at(self, offset: int) -> bytes:
        """Read the event header at another offset in the file."""
        self._moved = True
        end = min(offset + HEADER_LENGTH, self._file.size)
        return b"".join(self._file.raw(offset, end)) if offset < end else b""

    def _is_boundary(self, header: bytes, offset: int) -> bool:
        if not header:
            return offset == self._file.size
        if len(header) < HEADER_LENGTH:
            return False
        kind, length = KIND_AND_LENGTH.unpack(header)
        fits = kind in GTID_KINDS or kind in CONTROL_KINDS
        return fits and HEADER_LENGTH <= length <= self._file.size - offset


def _refill(chunks: Iterator[bytes], buffer: bytes, at: int, needed: int) -> bytes:
    """Return the rest of the buffer, extended with as many chunks as are needed."""
    found = [buffer[at:]]
    have = len(found[0])
    for chunk in chunks:
        found.append(chunk)
        have += len(chunk)
        if have >= needed:
            break
    return b"".join(found)
