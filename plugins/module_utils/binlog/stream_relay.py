# SPDX-License-Identifier: BSD-2-Clause
"""Parse a replication stream that was requested by GTID set, and pass on only its transactions. Pure.

The source omits the transactions that the receiver has, and reports each such gap with a heartbeat.
"""

from __future__ import annotations

import zlib
from typing import Protocol, Union

from ..gtid import GtidSet
from . import events
from .events import CHECKSUM_LENGTH, CRC32_RESIDUE, HEADER_LENGTH, MAGIC, Kind
from .stream_copier import Copier


class RelaySink(Protocol):
    """The sink that stores the received transactions."""

    def describe(self, event: bytes) -> None:
        """Use this Format_description event for the following transactions."""

    def write(self, data: Union[bytearray, memoryview]) -> None:
        """Write the next bytes. The buffer must not be retained."""

    def file_is_full(self) -> bool:
        """Return whether ``rotate`` is to be called before the next transaction."""

    def rotate(self) -> None:
        """Begin a new file. All that was written belongs to complete transactions."""

    def started(self, gtid: events.GtidEvent) -> None:
        """Note that a transaction begins."""

    def completed(self, gtid: events.GtidEvent) -> None:
        """Note that the transaction is complete with the bytes written up to the next ``flush``."""

    def heartbeat(self) -> None:
        """Note a replication heartbeat."""


class _Transactions:
    """The copier's sink. The source's files are of no interest here."""

    def __init__(self, sink: RelaySink) -> None:
        self._sink = sink

    def begin(self, file: str) -> int:
        return len(MAGIC)

    def write(self, data: Union[bytearray, memoryview]) -> None:
        self._sink.write(data)

    def previous(self, gtids: GtidSet) -> None:
        pass

    def transaction(self, gtid: events.GtidEvent, begins: int) -> None:
        self._sink.completed(gtid)

    def end(self) -> None:
        pass


class RelayCopier(Copier):
    """The replication stream of one connection."""

    def __init__(self, sink: RelaySink, *, semi_sync: bool) -> None:
        super().__init__(_Transactions(sink), semi_sync=semi_sync)
        self._relay = sink

    def _begin(self, event: events.GtidEvent, position: int) -> None:
        if self._open is not None:
            raise self._damaged("a transaction begins inside another")
        if event.gtid is None or not event.transaction_length:
            raise self._damaged("a transaction without a GTID or a length")
        if self._relay.file_is_full():
            self.flush()
            self._relay.rotate()
        super()._begin(event, position)
        self._relay.started(event)

    def _handle_control_event(self, kind: int, event: bytes, log_position: int, flags: int) -> None:
        if kind in (Kind.HEARTBEAT, Kind.HEARTBEAT_V2):
            if self._open is None and log_position:
                self._position += (log_position - self._position) & 0xFFFFFFFF
            self._relay.heartbeat()
        elif self._open is not None:
            raise self._damaged(f"a {events.kind_name(kind)} event inside a transaction")
        elif kind == Kind.ROTATE and (flags & events.Flag.ARTIFICIAL or not log_position):
            checked = zlib.crc32(event) == CRC32_RESIDUE
            self._switch_file(event[HEADER_LENGTH + 8 : -CHECKSUM_LENGTH if checked else None].decode("utf-8"))
        else:
            if kind == Kind.FORMAT_DESCRIPTION:
                if not events.format_checksum_valid(event) or not events.format_has_checksums(event):
                    raise self._damaged("the binlog has no checksums, or its Format_description event is damaged")
                self._checksums = True
                self.flush()
                self._relay.describe(event)
            self._position = log_position or self._position
