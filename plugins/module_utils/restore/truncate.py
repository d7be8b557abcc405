# SPDX-License-Identifier: BSD-2-Clause
"""Find where to truncate a binlog file so that it holds only complete transactions up to a target. Pure.

The file is read once. Only the GTID event of each transaction is decoded, since it gives the transaction's length.
"""

from __future__ import annotations

import zlib
from typing import Callable

from ..binlog.events import (
    CHECKSUM_LENGTH,
    CRC32_RESIDUE,
    GTID_KINDS,
    HEADER,
    HEADER_LENGTH,
    KIND_AND_LENGTH,
    MAGIC,
    GtidEvent,
    Kind,
    append_checksum,
    decode_any_gtid,
    format_has_checksums,
)

_FOREIGN_SERVER_ID = 0xFFFFFFFF
"""A server_id that differs from the restored copy's."""


class TruncationFinder:
    """Incremental truncation point finder. ``feed`` it the file in chunks of any size, then read ``keep_bytes``.

    :param includes: returns whether to include a transaction. The file ends before the first one that is excluded.
    """

    def __init__(self, includes: Callable[[GtidEvent], bool]) -> None:
        self._includes = includes
        self._buffer = b""
        self._offset = 0
        """File offset of the first buffered byte."""
        self._next = len(MAGIC)
        """File offset of the next event to examine."""
        self._begins = self._next
        self._trailer = CHECKSUM_LENGTH
        self._ended = False
        self._kind = 0
        """Type of the last event examined."""

    @property
    def begins(self) -> int:
        """Return the file offset of the last event examined."""
        return self._begins

    @property
    def keep_bytes(self) -> int:
        """Return the length in bytes of the part of the file to keep."""
        return self._next if self.complete else self._begins

    @property
    def complete(self) -> bool:
        """Return whether the last included transaction is complete."""
        return self._ended or self._next <= self._offset + len(self._buffer)

    def rotate(self, following: str) -> bytes:
        """Return a ROTATE event to end the file, unless it has one. A crashed or replaced server leaves none.

        Transaction sequence numbers restart in each file, and MySQL 8.0 appliers detect that only from this event.
        """
        if self._kind in (0, Kind.ROTATE):
            return b""
        body = len(MAGIC).to_bytes(8, "little") + following.encode()
        length = HEADER_LENGTH + len(body) + self._trailer
        end = (self.keep_bytes + length) & 0xFFFFFFFF
        event = HEADER.pack(0, Kind.ROTATE, _FOREIGN_SERVER_ID, length, end, 0) + body
        return append_checksum(event) if self._trailer else event

    def feed(self, piece: bytes) -> bool:
        """Process the next chunk. Return whether more of the file is needed."""
        if self._ended:
            return False
        buffer = self._buffer + piece if self._buffer else piece
        while True:
            at = self._next - self._offset
            if at >= len(buffer):
                self._offset, self._buffer = self._offset + len(buffer), b""
                return True
            if len(buffer) - at < HEADER_LENGTH:
                break
            kind, length = KIND_AND_LENGTH.unpack_from(buffer, at)
            length = max(length, HEADER_LENGTH)
            needs_decoding = kind in GTID_KINDS or kind == Kind.FORMAT_DESCRIPTION
            if needs_decoding and len(buffer) - at < length:
                break
            self._begins, self._kind = self._next, kind
            if kind == Kind.FORMAT_DESCRIPTION:
                self._trailer = CHECKSUM_LENGTH if format_has_checksums(buffer[at : at + length]) else 0
            elif needs_decoding:
                if self._trailer and zlib.crc32(buffer[at : at + length]) != CRC32_RESIDUE:
                    # Checksum mismatch: neither the event's timestamp nor its length can be trusted.
                    self._ended = True
                    return False
                event = decode_any_gtid(kind, buffer[at + HEADER_LENGTH : at + length - self._trailer])
                if not self._includes(event):
                    self._ended = True
                    return False
                length = max(event.transaction_length, length)
            self._next += length
        self._offset, self._buffer = self._next, buffer[at:]
        return True
