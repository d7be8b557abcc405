# SPDX-License-Identifier: BSD-2-Clause
"""Split the replication stream into events, verify their checksums, and detect complete transactions.

Pure: bytes in, calls to the sink out.

Every binlog byte passes through this loop, so it does the minimum per event: one ``unpack`` and one ``crc32``. Data
followed by its own checksum always has the same CRC, so the checksum is not extracted.
"""

from __future__ import annotations

import struct
import zlib
from typing import Optional, Protocol, Union

from ..errors import HaError
from ..gtid import GtidSet
from . import events
from . import stream_protocol as protocol
from .events import (
    CHECKSUM_LENGTH,
    CONTROL_KINDS,
    CRC32_RESIDUE,
    GTID_KINDS,
    HEADER,
    HEADER_LENGTH,
    Kind,
    decode_any_gtid,
)

_HEADS = {
    semi_sync: struct.Struct(("<IBxB" if semi_sync else "<IB0s") + HEADER.format.lstrip("<"))
    for semi_sync in (False, True)
}
"""A packet's length and sequence number, its status byte, the semi-sync flag if negotiated, and its event's header."""
_ARTIFICIAL = int(events.Flag.ARTIFICIAL)
_LARGE = 1 << 20
"""Events of this size or more are passed on in chunks, because one can be a gigabyte."""
_HEARTBEATS = (Kind.HEARTBEAT, Kind.HEARTBEAT_V2)
_NOTABLE = GTID_KINDS | CONTROL_KINDS


class Sink(Protocol):
    """The sink that stores the received binlog."""

    def begin(self, file: str) -> int:
        """Continue with this file of the source, and return the position of the next bytes."""

    def write(self, data: Union[bytearray, memoryview]) -> None:
        """Write the next bytes of the file. The buffer must not be retained."""

    def previous(self, gtids: GtidSet) -> None:
        """Record the file's Previous_gtids."""

    def transaction(self, gtid: events.GtidEvent, begins: int) -> None:
        """Record a transaction, which is complete with the bytes written up to the next ``flush``."""

    def end(self) -> None:
        """Finish the file, which the source has closed."""


class Copier:
    """The replication stream of one connection. Call ``feed``; ``flush`` writes the buffered events."""

    def __init__(self, sink: Sink, *, semi_sync: bool = False) -> None:
        """Prepare to copy a replication stream to ``sink``.

        :param semi_sync: the connection is that of a semi-sync replica, so its packets have two more bytes.
        """
        self._sink = sink
        self._head = _HEADS[semi_sync]
        self.requests: list[tuple[str, int]] = []
        """The file and end position of each complete event for which the source has requested an acknowledgement."""
        self._requested = False
        self._checksums = False
        """Whether this file's events have checksums, according to its Format_description event."""
        self._out = bytearray()
        self._position = 0
        self._open: Optional[events.GtidEvent] = None
        self._begins = 0
        self._ends = -1
        self._event = 0
        self._packet = 0
        self._more = False
        self._crc = 0
        self.file = ""
        self._ended = ""
        """The last closed file. A repeated Rotate event for it only shows that the connection is alive."""
        self.idle = False
        """Whether the source's last event was a heartbeat."""

    def feed(self, buffer: bytearray, end: int) -> int:
        """Consume the complete packets in ``buffer[:end]`` and return the number of bytes consumed.

        :raises HaError: ``stream_refused`` with the server's error number, ``stream_damaged``,
            ``stream_discontinuous``.
        """
        at = 0
        out, position = self._out, self._position
        checksums, crc32, unpack = self._checksums, zlib.crc32, self._head.unpack_from
        head = self._head.size
        before = head - HEADER_LENGTH
        with memoryview(buffer) as view:
            while True:
                if self._event or self._more:
                    self._position = position
                    at = self._continue_large_event(view, at, end)
                    position = self._position
                    if self._event or self._more:
                        break
                if end - at < head:
                    if end - at > 4 and view[at + 4] != protocol.OK:
                        at = self._handle_end_packet(view, at, end)
                    break
                packet, status, requested, _when, kind, _server, length, log_position, flags = unpack(buffer, at)
                packet &= 0xFFFFFF
                if status != protocol.OK:
                    at = self._handle_end_packet(view, at, end)
                    break
                begin = at + before
                stop = begin + length
                if length >= _LARGE and kind not in _NOTABLE:
                    self._event, self._packet, self._crc = length, packet + 4 - before, 0
                    self._requested = bool(requested)
                    self._more = packet == protocol.LARGEST
                    self._expect(position, length, log_position, kind)
                    at = begin
                    continue
                if stop > end:
                    break
                if packet + 4 != length + before or length < HEADER_LENGTH:
                    raise self._damaged(f"a packet of {packet} bytes with an event of {length}")
                if checksums and crc32(view[begin:stop]) != CRC32_RESIDUE and log_position:
                    raise self._damaged(f"the checksum of a {events.kind_name(kind)} event is wrong")
                at = stop
                if kind in GTID_KINDS:
                    self._expect(position, length, log_position, kind)
                    self._begin(
                        decode_any_gtid(kind, bytes(view[begin + HEADER_LENGTH : stop - checksums * CHECKSUM_LENGTH])),
                        position,
                    )
                elif kind in _NOTABLE:
                    self._position = position
                    self._handle_control_event(kind, bytes(view[begin:stop]), log_position, flags)
                    position, checksums = self._position, self._checksums
                    continue
                if log_position != (position + length) & 0xFFFFFFFF:
                    raise self._discontinuous(position + length, log_position)
                out += view[begin:stop]
                position += length
                if position == self._ends:
                    self._position = position
                    self._complete_transaction()
                if requested:
                    self.requests.append((self.file, position))
        self._position = position
        return at

    @property
    def between_events(self) -> bool:
        """Return whether everything written has been verified, which is not so in the middle of a large event."""
        return not self._event and not self._more

    @property
    def waiting(self) -> int:
        """Return the number of buffered bytes."""
        return len(self._out)

    def flush(self) -> None:
        """Write the buffered complete events to the sink."""
        if self._out:
            self._sink.write(self._out)
            self._out.clear()

    # --- large events ------------------------------------------------------------------------------------------------
    def _continue_large_event(self, view: memoryview, at: int, end: int) -> int:
        """Write the part of a large event that has arrived."""
        while at < end and (self._event or self._more):
            if not self._packet:
                if end - at < 4:
                    return at
                # An event that fills its last packet exactly is followed by an empty packet.
                self._packet = int.from_bytes(view[at : at + 3], "little")
                self._more = self._packet == protocol.LARGEST
                at += 4
                if not self._packet and self._event:
                    raise self._damaged("a truncated event")
                continue
            taken = min(self._packet, self._event, end - at)
            chunk = view[at : at + taken]
            if self._checksums:
                self._crc = zlib.crc32(chunk, self._crc)
            self.flush()
            self._sink.write(chunk)
            at += taken
            self._packet -= taken
            self._event -= taken
            self._position += taken
        if not self._event and not self._more:
            if self._checksums and self._crc != CRC32_RESIDUE:
                raise self._damaged("the checksum of a large event is wrong")
            if self._position == self._ends:
                self._complete_transaction()
            if self._requested:
                self.requests.append((self.file, self._position))
        return at

    # --- control events ----------------------------------------------------------------------------------------------
    def _handle_control_event(self, kind: int, event: bytes, log_position: int, flags: int) -> None:
        if kind == Kind.FORMAT_DESCRIPTION:
            if zlib.crc32(event) != CRC32_RESIDUE:
                raise self._damaged("the checksum of the Format_description event is wrong")
            self._checksums = events.format_has_checksums(event)
        # An artificial event, which is in no file, may or may not have a checksum.
        checked = self._checksums if log_position and not flags & _ARTIFICIAL else zlib.crc32(event) == CRC32_RESIDUE
        body = event[HEADER_LENGTH : -CHECKSUM_LENGTH if checked else None]
        self.idle = kind in _HEARTBEATS
        if self.idle:
            if self._open is None and log_position and log_position != self._position & 0xFFFFFFFF:
                raise self._discontinuous(self._position, log_position)
            return
        if flags & _ARTIFICIAL or not log_position:
            if kind == Kind.ROTATE:
                self._switch_file(body[8:].decode("utf-8", "replace"))
            return
        self._expect(self._position, len(event), log_position, kind)
        if kind == Kind.PREVIOUS_GTIDS:
            try:
                self._sink.previous(events.decode_gtid_set(body))
            except HaError:
                # The file does not continue the archive, so discard its beginning too.
                self._out.clear()
                raise
        self._out += event
        self._position += len(event)
        if kind in (Kind.ROTATE, Kind.STOP):
            self._complete_transaction()
            self.flush()
            if kind == Kind.ROTATE:
                self._sink.end()
                self._ended, self.file = self.file, ""

    def _switch_file(self, file: str) -> None:
        """Switch to the file that the source announces, at the start of a connection and after each file."""
        if file in (self.file, self._ended):
            return
        self.flush()
        if self.file:
            # The source stopped without a Rotate event, so this file is complete.
            self._sink.end()
        self._open, self._ends = None, -1
        self.file = file
        self._position = self._sink.begin(file)

    def _begin(self, event: events.GtidEvent, position: int) -> None:
        if self._open is not None:
            self._complete_transaction()
        self.idle = False
        self._open, self._begins = event, position
        self._ends = position + event.transaction_length if event.transaction_length else -1

    def _complete_transaction(self) -> None:
        """Complete the open transaction."""
        found, self._open, self._ends = self._open, None, -1
        if found is not None:
            self._sink.transaction(found, self._begins)

    # --- errors ------------------------------------------------------------------------------------------------------
    def _expect(self, position: int, length: int, log_position: int, kind: int) -> None:
        if log_position != (position + length) & 0xFFFFFFFF:
            raise self._discontinuous(position + length, log_position)
        if not self.file:
            raise self._damaged(f"a {events.kind_name(kind)} event outside any file")

    def _handle_end_packet(self, view: memoryview, at: int, end: int) -> int:
        size = int.from_bytes(view[at : at + 3], "little")
        if at + 4 + size > end:
            return at
        packet = bytes(view[at + 4 : at + 4 + size])
        number, text = protocol.failure(packet) if packet[0] == protocol.ERROR else (0, "the source ended the stream")
        self.flush()
        raise HaError(
            "stream_refused",
            f"{text} ({number})" if number else text,
            evidence={"errno": number, "file": self.file, "position": self._position},
        )

    def _damaged(self, why: str) -> HaError:
        return HaError(
            "stream_damaged",
            f"{self.file or 'the stream'} at {self._position}: {why}",
            evidence={"file": self.file, "position": self._position},
            next_step="It is requested again. If the error persists, check the source's disk and the network.",
        )

    def _discontinuous(self, expected: int, found: int) -> HaError:
        return HaError(
            "stream_discontinuous",
            f"{self.file}: the source is at {found} where {expected & 0xFFFFFFFF} was expected",
            evidence={"file": self.file, "expected": expected, "found": found},
            next_step="It is requested again from the last transaction.",
        )
