# SPDX-License-Identifier: BSD-2-Clause
"""Random access to a relay log that may be damaged anywhere, even in its magic number."""

from __future__ import annotations

import io
import zlib
from typing import NamedTuple, Optional

from . import events
from .events import CHECKSUM_LENGTH, CONTROL_KINDS, CRC32_RESIDUE, GTID_KINDS, HEADER_LENGTH, MAGIC, Gtid, Header, Kind
from .files import BinlogFile
from .log_file import StoredLog

CHUNK = 1 << 20
_SMALL_EVENT = 1024
"""Upper bound on the size in bytes of a GTID, ROTATE or FORMAT_DESCRIPTION event."""
_LENGTH = slice(9, 13)


class Event(NamedTuple):
    """An intact event. ``data`` has all its bytes, and ``body`` its body, if it is a GTID or control event."""

    header: Header
    data: bytes = b""
    body: bytes = b""


class RelayFile:
    """An open file. ``trailer`` is the length of its checksums. All methods raise ``OSError``."""

    def __init__(self, handle: int, path: str) -> None:
        """Prepare to read the relay log that is open as ``handle``.

        :raises HaError: ``binlog_encrypted``.
        """
        self.stored = StoredLog(handle, path)
        self._buffer, self._base = b"", 0
        self.size = self.stored.size
        self.trailer = CHECKSUM_LENGTH

    def window(self, offset: int, length: int = _SMALL_EVENT) -> tuple[bytes, int]:
        """Return a buffer that has these bytes, as far as they exist, and their position in it."""
        if offset < self._base or min(offset + length, self.size) > self._base + len(self._buffer):
            self._buffer, self._base = self.stored.read(offset, max(length, CHUNK)), offset
        return self._buffer, offset - self._base

    def read(self, offset: int, length: int) -> bytes:
        buffer, at = self.window(offset, length)
        return buffer[at : at + length]

    def _header(self, offset: int) -> Optional[Header]:
        raw = self.read(offset, HEADER_LENGTH)
        return Header(*events.HEADER.unpack(raw)) if len(raw) == HEADER_LENGTH else None

    def event(self, offset: int) -> Optional[Event]:
        """Return the event at ``offset``; None unless it is complete and intact."""
        header = self._header(offset)
        if header is None or not header.kind or not HEADER_LENGTH + self.trailer <= header.length <= self.size - offset:
            return None
        if header.kind == Kind.FORMAT_DESCRIPTION:
            data = self.read(offset, min(header.length, _SMALL_EVENT))
            return Event(header, data) if events.format_checksum_valid(data) else None
        if self.trailer:
            checksum, end = 0, offset + header.length
            for start in range(offset, end, CHUNK):
                checksum = zlib.crc32(self.read(start, min(CHUNK, end - start)), checksum)
            if checksum != CRC32_RESIDUE:
                return None
        if header.kind not in GTID_KINDS and header.kind not in CONTROL_KINDS:
            return Event(header)
        data = self.read(offset, header.length)
        return Event(header, data, data[HEADER_LENGTH : header.length - self.trailer])

    def find_transaction(self, start: int, end: int) -> Optional[tuple[int, Optional[Gtid]]]:
        """Return the offset and GTID of the first intact GTID event, searching the chunks from ``start`` to ``end``."""
        for base in range(start, end, CHUNK):
            chunk = BinlogFile("", io.BytesIO(MAGIC + self.read(base, CHUNK + _SMALL_EVENT)))
            for event in chunk.gtid_events_from(len(MAGIC)):
                return base + event.offset - len(MAGIC), events.decode_any_gtid(event.kind, event.body).gtid
        return None

    def never_reached(self, end: int) -> bool:
        """Return whether the file ends before ``end``, or has only zeros from the checksum that ends there."""
        return end > self.size or not any(
            self.stored.read_stored(base, CHUNK).strip(b"\0") for base in range(end - CHECKSUM_LENGTH, self.size, CHUNK)
        )

    def is_torn_event(self, offset: int) -> bool:
        """Return whether the file's data end within or with a GTID or control event that starts at ``offset``."""
        header = self._header(offset)
        if header is None or self.never_reached(offset + HEADER_LENGTH + CHECKSUM_LENGTH):
            return True
        if header.length > _SMALL_EVENT or not self.never_reached(offset + header.length + CHECKSUM_LENGTH):
            return False
        # A complete event with a corrupt length looks the same, but is intact with another length.
        data = bytearray(self.read(offset, header.length))
        for length in range(HEADER_LENGTH, len(data) + 1):
            data[_LENGTH] = length.to_bytes(4, "little")
            if zlib.crc32(data[:length]) == CRC32_RESIDUE:
                return False
        return True

    def has_only_control_events(self, start: int, end: int) -> bool:
        """Return whether control events fill the range, of which at most one is corrupt, and not in its length."""
        corrupt = 0
        while start < end:
            header = self._header(start)
            if header is None or header.kind not in CONTROL_KINDS or header.length < HEADER_LENGTH:
                return False
            if self.event(start) is None:
                corrupt += 1
                inside = self.find_transaction(start, start + header.length)
                if corrupt > 1 or (inside is not None and inside[0] < start + header.length):
                    return False
            start += header.length
        return start == end
