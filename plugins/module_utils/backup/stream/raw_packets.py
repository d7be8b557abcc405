# SPDX-License-Identifier: BSD-2-Clause
"""Convert the output of ``mysqlbinlog --raw`` back into the replication packets that ``Copier`` expects. Pure.

The client omits two things that the source sends, so they are generated here: the Rotate event that names each file,
and heartbeats. Asked for a position within a file, the client writes the file's Format_description event and continues
at that position, just as the source does.
"""

from __future__ import annotations

import struct

from ...binlog.events import CHECKSUM_LENGTH, HEADER, HEADER_LENGTH, MAGIC, Kind, append_checksum
from ...binlog.stream_protocol import LARGEST
from ...errors import HaError

_HEAD = struct.Struct("<IB")
"""The header of an event's only packet: its length, sequence number 0, and OK."""
_LENGTH = struct.Struct("<9xI")
"""The length field of an event header."""
_ARTIFICIAL = 0x20


def rotate_event(file: str, position: int) -> bytes:
    """Return an artificial Rotate event: the following events are from this file and position."""
    return _event_packet(Kind.ROTATE, struct.pack("<Q", position) + file.encode(), _ARTIFICIAL)


def heartbeat_event(file: str) -> bytes:
    return _event_packet(Kind.HEARTBEAT, file.encode(), 0)


def _event_packet(kind: int, body: bytes, flags: int) -> bytes:
    event = append_checksum(HEADER.pack(0, kind, 0, HEADER_LENGTH + len(body) + CHECKSUM_LENGTH, 0, flags) + body)
    return _HEAD.pack(len(event) + 1, 0) + event


class Packets:
    """Converts one file of the client into packets. Call ``feed``."""

    def __init__(self) -> None:
        self._rest = b""
        self._begun = False
        self._event = 0
        """The remaining bytes of the current event, and (below) of the current packet."""
        self._packet = 0
        self._number = 0
        self._more = False
        """Whether the current packet has the maximum size, so that another follows, even if empty."""

    @property
    def whole(self) -> bool:
        """Return whether the input so far ends at an event boundary."""
        return not self._rest and not self._event

    def feed(self, data: bytes) -> bytearray:
        """Convert the next bytes into packets.

        :raises HaError: ``stream_damaged``: the input is not a binlog.
        """
        if self._rest:
            data = self._rest + data
        at, end, out = 0, len(data), bytearray()
        if not self._begun and end >= len(MAGIC):
            if not data.startswith(MAGIC):
                raise _damaged(f"a file that begins with {data[:4]!r}")
            self._begun, at = True, len(MAGIC)
        length_of, head = _LENGTH.unpack_from, _HEAD.pack
        while self._begun:
            if self._event:
                at = self._continue_event(data, at, out)
            if end - at < _LENGTH.size:
                break
            (length,) = length_of(data, at)
            if length < HEADER_LENGTH:
                raise _damaged(f"an event of {length} bytes")
            stop = at + length
            if stop <= end and length + 1 < LARGEST:
                out += head(length + 1, 0)
                out += data[at:stop]
                at = stop
                continue
            size = min(length + 1, LARGEST)
            out += head(size, 0)
            self._event, self._packet, self._number, self._more = length, size - 1, 0, size == LARGEST
        self._rest = data[at:]
        return out

    def _continue_event(self, data: bytes, at: int, out: bytearray) -> int:
        """Convert the available part of an event that arrived partially or spans several packets."""
        end = len(data)
        while at < end and self._event:
            taken = min(self._packet, end - at)
            out += data[at : at + taken]
            at += taken
            self._packet -= taken
            self._event -= taken
            if not self._packet and self._more:
                self._number = (self._number + 1) & 0xFF
                self._packet = min(self._event, LARGEST)
                self._more = self._packet == LARGEST
                out += self._packet.to_bytes(3, "little") + bytes([self._number])
        return at


def _damaged(why: str) -> HaError:
    return HaError(
        "stream_damaged",
        f"mysqlbinlog wrote {why}",
        next_step="It is requested again. If the error persists, use the mysqlbinlog of the server's release.",
    )
