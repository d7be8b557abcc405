# SPDX-License-Identifier: BSD-2-Clause
"""Append recovered transactions to the archived binlog, as an epoch of ordinary binlog files.

The archiver's service must be stopped. An interruption leaves a prefix of them, which the next run continues.
"""

from __future__ import annotations

import contextlib
import zlib
from typing import BinaryIO, Iterator

from ...backup import repository_reader
from ...backup.file_codec import FileCodec
from ...backup.index import FAILOVER, START
from ...backup.lineage import Lineage
from ...backup.repository import STREAM, Repository
from ...backup.stream import status
from ...backup.stream.archive import Archive
from ...backup.stream.contents import GtidCollector
from ...backup.stream.plan import NewEpoch
from ...binlog import events
from ...binlog.events import CHECKSUM_LENGTH, CRC32_RESIDUE, HEADER, HEADER_LENGTH, Kind
from ...binlog.files import membership
from ...errors import HaError
from ...gtid import GtidSet
from ...server.dialect import version_tuple
from ...services.fault_points import reach
from . import gtid_length
from .plan import Piece, Salvage

NO_SERVER = "00000000-0000-0000-0000-000000000000"
"""The source of such an epoch. If the old cluster resumes, the archiver continues as after a failover."""
_SERVER_ID = 0xFFFFFFFF
_LOCK_TIMEOUT = 10.0
_BUFFER = 1 << 20
_CREATED = slice(52, 56)
"""The field of a Format_description event that announces a restart of the source."""


@contextlib.contextmanager
def _opened(repository: Repository, codec: FileCodec) -> Iterator[Archive]:
    with repository.writing(STREAM, _LOCK_TIMEOUT), contextlib.closing(Archive(repository, codec)) as archive:
        yield archive
        archive.sync()
        archive.wait_for_finalized()
        lineage = Lineage(repository_reader.read(repository))
        if archive.held_before is not None and archive.durable - lineage.streamed(lineage.current):
            complete_at = status.last_complete_at(repository, archive.epoch)
            status.write(repository, status.of(archive, status.STOPPED, complete_at=complete_at))


def update_status(repository: Repository, codec: FileCodec) -> None:
    """Open and close the archive, so that its status shows what a killed writer has left in the open file."""
    with _opened(repository, codec):
        pass


def append(repository: Repository, codec: FileCodec, archived: GtidSet, salvage: Salvage, spool: BinaryIO) -> None:
    """Append the pieces, and verify each event on the way. ``spool``: the bytes of their extents, in order.

    :raises HaError: ``surviving_log_changed``, and the errors of the archive.
    """
    formats = [events.decode_format_description(bytes.fromhex(each.extent.description)) for each in salvage.pieces]
    version = max((each.server_version for each in formats), key=version_tuple)
    with _opened(repository, codec) as archive:
        archive.prepare(NewEpoch(FAILOVER if archive.epoch else START, "", alone=salvage.dropped), NO_SERVER, version)
        reach("salvage:epoch")
        writer = _Writer(archive, archived - salvage.dropped, spool)
        for piece in salvage.pieces:
            try:
                writer.copy(piece)
            except HaError as error:
                if error.code != "binlog_event_malformed":
                    raise
                raise HaError(
                    "surviving_log_changed",
                    f"cannot archive {piece.gtids} from {piece.log.name}: it changed after it was verified",
                    evidence={"member": piece.log.host, "why": error.message},
                    next_step="Run the playbook again, which reads the logs anew. No data was overwritten.",
                ) from error
            reach("salvage:copied")


class _Writer:
    """Writes events with their new positions and checksums."""

    def __init__(self, archive: Archive, held: GtidSet, spool: BinaryIO) -> None:
        self._archive, self._held, self._spool = archive, held, spool
        self._added = GtidCollector()
        self._files = self._position = self._trailer = 0
        self._buffer = bytearray()

    def copy(self, piece: Piece) -> None:
        description, is_wanted = bytes.fromhex(piece.extent.description), membership(piece.gtids)
        self._trailer = events.decode_format_description(description).trailer
        end, sequence_number = self._spool.tell() + piece.extent.size, -1
        while (start := self._spool.tell()) < end:
            header, pieces = self._next_event(end)
            if header.kind not in events.GTID_KINDS:
                raise events.malformed("transaction", "it does not begin with a GTID")
            body = b"".join(pieces)
            event = events.decode_any_gtid(header.kind, body)
            stop = end if len(piece.extent.gtids) == 1 else start + event.transaction_length
            if event.gtid is None or not is_wanted(event.gtid):
                self._spool.seek(max(stop, self._spool.tell()))
                continue
            # The logical clock restarts in each of the source's files, and a parallel applier must see that.
            if sequence_number < 0 or 0 < event.sequence_number <= sequence_number:
                self._begin_file(description)
            sequence_number, begins = event.sequence_number or max(sequence_number, 0), self._position
            if stop - start != event.transaction_length:
                body = gtid_length.corrected(header.kind, body, stop - start - len(body))
            self._write_event(header, len(body), iter([body]))
            while self._spool.tell() < stop:
                header, pieces = self._next_event(stop)
                self._write_event(header, header.length - HEADER_LENGTH - self._trailer, pieces)
            self._archive.transaction(event, begins)
            self._added.add(event.gtid)
        self._flush()
        if piece.gtids - self._held:
            raise events.malformed("log", "transactions are missing")

    def _next_event(self, end: int) -> tuple[events.Header, Iterator[bytes]]:
        """Return the header of the next event in the spool, and its body in pieces."""
        start, raw = self._spool.tell(), self._spool.read(HEADER_LENGTH)
        header = events.decode_header(raw)
        if start + header.length > end:
            raise events.malformed("event", "it is longer than its transaction")
        return header, self._body(header.length - HEADER_LENGTH - self._trailer, zlib.crc32(raw))

    def _body(self, size: int, checksum: int) -> Iterator[bytes]:
        while size > 0 and (piece := self._spool.read(min(size, _BUFFER))):
            size, checksum = size - len(piece), zlib.crc32(piece, checksum)
            yield piece
        if size or (self._trailer and zlib.crc32(self._spool.read(self._trailer), checksum) != CRC32_RESIDUE):
            raise events.malformed("event", "it is incomplete, or its checksum does not match")

    def _begin_file(self, description: bytes) -> None:
        self._flush()
        self._files += 1
        self._position = self._archive.begin(f"recovered.{self._files:06}")
        reach("salvage:opened")
        body = bytearray(description[HEADER_LENGTH:-CHECKSUM_LENGTH])
        body[_CREATED] = bytes(4)
        for kind, flags, data in (
            (Kind.FORMAT_DESCRIPTION, 0, bytes(body)),
            (Kind.PREVIOUS_GTIDS, events.Flag.IGNORABLE, events.encode_gtid_set(self._held)),
        ):
            self._write_event(events.Header(0, kind, _SERVER_ID, 0, 0, flags), len(data), iter([data]))
        self._archive.previous(self._held)

    def _write_event(self, header: events.Header, size: int, pieces: Iterator[bytes]) -> None:
        trailer = CHECKSUM_LENGTH if header.kind == Kind.FORMAT_DESCRIPTION else self._trailer
        length = HEADER_LENGTH + size + trailer
        self._position += length
        position = self._position & 0xFFFFFFFF
        raw = HEADER.pack(header.timestamp, header.kind, header.server_id, length, position, header.flags)
        checksum = zlib.crc32(raw)
        self._buffer += raw
        for piece in pieces:
            if len(self._buffer) >= _BUFFER:
                self._flush()
            checksum = zlib.crc32(piece, checksum)
            self._buffer += piece
        self._buffer += checksum.to_bytes(CHECKSUM_LENGTH, "little")[:trailer]

    def _flush(self) -> None:
        if self._buffer:
            self._archive.write(self._buffer)
        self._buffer, self._held = bytearray(), self._held | self._added.taken()
