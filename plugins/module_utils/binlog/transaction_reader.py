# SPDX-License-Identifier: BSD-2-Clause
"""Read selected transactions of a binlog file that is available only as a stream."""

from __future__ import annotations

import zlib
from typing import Iterable, Iterator

from . import events
from .events import CRC32_RESIDUE, HEADER_LENGTH, FormatDescription, Kind
from .files import Content, contents_of

_CHUNK = 1 << 20
_PAYLOAD_FIELDS = 64
"""Maximum size of the fields that precede the compressed data in a transaction payload event."""


class TransactionReader:
    """Forward-only reader of transactions in one binlog file."""

    def __init__(self, pieces: Iterable[bytes]) -> None:
        self._pieces = iter(pieces)
        self._buffer = b""
        self._base = 0
        """File offset of the first buffered byte."""
        self._at = 0

    def _read(self, length: int) -> bytes:
        """Return the next ``length`` bytes.

        :raises EOFError: the file ends first.
        """
        while self._base + len(self._buffer) < self._at + length:
            piece = next(self._pieces, b"")
            if not piece:
                raise EOFError
            passed = min(self._at - self._base, len(self._buffer))
            parts, end = [self._buffer[passed:], piece], self._base + len(self._buffer) + len(piece)
            while self._at < end < self._at + length and (piece := next(self._pieces, b"")):
                parts.append(piece)
                end += len(piece)
            self._base, self._buffer = self._base + passed, b"".join(parts)
        begin, self._at = self._at - self._base, self._at + length
        return self._buffer[begin : begin + length]

    def transaction(self, offset: int, length: int, form: FormatDescription) -> Iterator[Content]:
        """Yield the events of one transaction, expanding a compressed payload into the events inside it.

        :raises EOFError: the transaction is incomplete.
        :raises HaError: see ``contents_of``.
        """
        end = offset + length
        while offset < end:
            self._at = offset
            header = events.decode_header(self._read(HEADER_LENGTH))
            size = header.length - HEADER_LENGTH - form.trailer
            if header.kind == Kind.TRANSACTION_PAYLOAD:
                payload = events.decode_payload(self._read(min(size, _PAYLOAD_FIELDS)))
                self._at = offset + HEADER_LENGTH + payload.offset
                yield from contents_of(payload, self._read, form)
            else:
                yield Content(header.kind, self._read(size), form)
            offset += max(header.length, HEADER_LENGTH)

    def verify(self, offset: int, length: int, form: FormatDescription) -> None:
        """Verify the checksums of one transaction's events.

        :raises EOFError: the transaction is incomplete.
        :raises HaError: ``binlog_event_malformed``.
        """
        self._at = offset
        while form.trailer and self._at < offset + length:
            begins, header = self._at, self._read(HEADER_LENGTH)
            checksum, end = zlib.crc32(header), min(begins + events.decode_header(header).length, offset + length)
            while self._at < end:
                checksum = zlib.crc32(self._read(min(end - self._at, _CHUNK)), checksum)
            if checksum != CRC32_RESIDUE:
                raise events.malformed(f"event at offset {begins}", "its checksum does not match")
