# SPDX-License-Identifier: BSD-2-Clause
"""Fast scan of a binlog that reads only each transaction's GTID event, unless it may contain statements. Pure.

The GTID event gives the transaction's length, so the scan jumps straight to the next one. Checksums are not verified.
"""

from __future__ import annotations

from typing import Iterable, Iterator, NamedTuple, Optional

from . import events
from .events import GTID_KINDS, HEADER_LENGTH, KIND_AND_LENGTH, MAGIC, FormatDescription, GtidEvent, Kind

_TIMESTAMP_OFFSET = HEADER_LENGTH + 42
"""Offset of the commit timestamp in a GTID event: after the flags, UUID, number and two logical clock fields."""
_HAS_ORIGINAL_TIMESTAMP = 1 << 55
"""Flag in that timestamp: the original commit timestamp follows."""
_MAY_HAVE_STATEMENTS = 1
_LARGEST_GTID_EVENT = 512
"""Upper bound on the size of a GTID event in bytes, with any tag."""
MAX_KEPT_BYTES = 1 << 20
"""Maximum number of bytes kept of a transaction that may contain statements."""


class ScannedTransaction(NamedTuple):
    """A scanned transaction.

    :param moment: its commit time on this server, in microseconds.
    :param statements: whether it may contain statements.
    :param data: its bytes, up to ``MAX_KEPT_BYTES``, if it may; otherwise only its GTID event.
    """

    offset: int
    length: int
    moment: int
    statements: bool
    data: bytes


class TransactionScanner:
    """Scanner for the transactions of one file. ``form`` is set once the first transaction has been yielded."""

    def __init__(self) -> None:
        self.form: Optional[FormatDescription] = None
        self.form_event = b""

    def read(self, pieces: Iterable[bytes]) -> Iterator[ScannedTransaction]:
        """Yield the transactions from the start of the file, up to the last one whose GTID event is complete.

        :raises HaError: ``binlog_event_malformed``, ``binlog_version_unsupported``.
        """
        remainder, base, following = b"", 0, len(MAGIC)
        unpack = KIND_AND_LENGTH.unpack_from
        for piece in pieces:
            buffer = remainder + piece if remainder else piece
            size = len(buffer)
            at = following - base
            while at + _LARGEST_GTID_EVENT <= size:
                kind, length = unpack(buffer, at)
                if kind == Kind.GTID or kind == Kind.ANONYMOUS_GTID:
                    moment = int.from_bytes(buffer[at + _TIMESTAMP_OFFSET : at + _TIMESTAMP_OFFSET + 7], "little")
                    length_offset = at + _TIMESTAMP_OFFSET + (14 if moment & _HAS_ORIGINAL_TIMESTAMP else 7)
                    total_length = buffer[length_offset]
                    if total_length >= 252:
                        width = (2, 3, 8, 0)[total_length - 252]
                        total_length = int.from_bytes(buffer[length_offset + 1 : length_offset + 1 + width], "little")
                    statements = bool(buffer[at + HEADER_LENGTH] & _MAY_HAVE_STATEMENTS)
                elif kind == Kind.GTID_TAGGED:
                    event = self.event(buffer[at : at + length])
                    moment, total_length, statements = event.immediate_commit_timestamp, event.transaction_length, True
                else:
                    if kind == Kind.FORMAT_DESCRIPTION:
                        self._set_format(buffer[at : at + length])
                    at += max(length, HEADER_LENGTH)
                    continue
                if self.form is None or not HEADER_LENGTH <= length <= total_length:
                    raise events.malformed(f"GTID event at offset {base + at}", "it has no valid length or format")
                kept_length = min(total_length, MAX_KEPT_BYTES) if statements else length
                if at + kept_length > size:
                    break
                yield ScannedTransaction(
                    base + at,
                    total_length,
                    moment & ~_HAS_ORIGINAL_TIMESTAMP,
                    statements,
                    buffer[at : at + kept_length],
                )
                at += max(total_length, length)
            following = base + at
            remainder = buffer[at:] if at < size else b""
            base = following if remainder else base + size
        # The remainder is shorter than the largest possible GTID event.
        while remainder:
            if len(remainder) < HEADER_LENGTH:
                return
            kind, length = unpack(remainder)
            if len(remainder) < length or length < HEADER_LENGTH:
                return
            if kind == Kind.FORMAT_DESCRIPTION:
                self._set_format(remainder[:length])
            elif kind in GTID_KINDS:
                event = self.event(remainder[:length])
                total_length = event.transaction_length
                if total_length > len(remainder):
                    return
                yield ScannedTransaction(
                    base, total_length, event.immediate_commit_timestamp, True, remainder[:total_length]
                )
                length = max(total_length, length)
            base, remainder = base + length, remainder[length:]

    def _set_format(self, event: bytes) -> None:
        self.form_event, self.form = event, events.decode_format_description(event)

    def event(self, data: bytes) -> GtidEvent:
        """Decode the GTID event at the start of ``data``."""
        kind, length = KIND_AND_LENGTH.unpack_from(data)
        trailer = events.CHECKSUM_LENGTH if self.form is None or self.form.trailer else 0
        return events.decode_any_gtid(kind, data[HEADER_LENGTH : length - trailer])
