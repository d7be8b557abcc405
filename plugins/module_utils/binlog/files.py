# SPDX-License-Identifier: BSD-2-Clause
"""Streaming reader for one binlog file.

The reader holds only the beginning of each event in memory, and computes checksums in chunks. Its classification of the
file's end later decides what may be truncated, so it is exact:

* ``closed``: the server closed the file (the last event is ROTATE or STOP).
* ``open``: it ends with a complete transaction but was not closed: it is in use, or the server was killed.
* ``torn``: an incomplete event or transaction follows offset ``whole``, with nothing readable after it. A crash leaves
  this. The server does not always truncate such a file at ``whole`` when it starts, so the pre-start check does.
* ``damaged``: an event is corrupt and *valid events follow it*. A crash cannot cause that. The file must not be
  truncated.

Relay logs have the same format and use the same reader. Encrypted files are decrypted as they are read.
"""

from __future__ import annotations

import bisect
import dataclasses
import io
import os
import re
import zlib
from contextlib import ExitStack, closing, contextmanager
from typing import Any, BinaryIO, Callable, Generator, Iterator, NamedTuple, Optional, Union

from ..errors import HaError
from ..gtid import GtidSet
from . import events, log_file, served_log
from .events import (
    CHECKSUM_LENGTH,
    CONTROL_KINDS,
    CRC32_RESIDUE,
    ENCRYPTED_MAGIC,
    GTID_KINDS,
    HEADER_LENGTH,
    MAGIC,
    FormatDescription,
    Gtid,
    GtidEvent,
    Header,
    Kind,
    Payload,
    malformed,
)
from .transactions import Transaction, TransactionBuilder
from .zstd import zstd as _zstd

_PAYLOAD = "TRANSACTION_PAYLOAD event"
_CHUNK = 1 << 18
_HEAD = 1 << 17
"""Bytes of a body kept for decoding: the status variables (at most 64 KiB) and the beginning of the statement."""
_LARGEST_GTID_EVENT = 4096
_LARGEST_PREVIOUS_GTIDS = 1 << 28

_KEPT_WHOLE = GTID_KINDS | {Kind.PREVIOUS_GTIDS}
_HEADER_AFTER = re.compile(
    rb"[\x21\x22\x2a](?=.{4}.[\x00-\x0f]\x00\x00)|\x04(?=.{4}.[\x00-\x02]\x00\x00)|\x03(?=.{4}[\x13\x17]\x00\x00\x00)",
    re.DOTALL,
)
"""Matches the type byte of a GTID, ROTATE or STOP event, followed by the server ID and a length of mostly zero bytes.
"""


@dataclasses.dataclass(frozen=True)
class Event:
    """One event of a file. For a large event, ``body`` is only the beginning."""

    offset: int
    end: int
    header: Header
    body: bytes
    body_length: int

    @property
    def kind(self) -> int:
        return self.header.kind


@dataclasses.dataclass(frozen=True)
class Ending:
    """How a file ends; see the module docstring.

    :param whole: the offset at which the complete transactions end. In a torn file everything before it is valid.
    :param stopped_at: the offset at which reading stopped.
    :param size: the file size when it was opened.
    :param why: the problem at ``stopped_at``; empty if there is none.
    :param unfinished: the incomplete transaction, if one had started.
    """

    how: str
    whole: int
    stopped_at: int
    size: int
    why: str = ""
    unfinished: Optional[Transaction] = None

    def as_result(self) -> dict[str, Any]:
        return {
            "how": self.how,
            "whole": self.whole,
            "size": self.size,
            "why": self.why,
            "unfinished": str(self.unfinished.gtid) if self.unfinished and self.unfinished.gtid else "",
        }


@dataclasses.dataclass(frozen=True)
class Prelude:
    """The header events of a file. ``format`` is None if the file is torn within its first event.

    :param format_event: the raw FORMAT_DESCRIPTION event.
    :param previous_gtids: the GTIDs of all earlier files; None if the file does not record them.
    :param end: the offset at which these events end.
    """

    format: Optional[FormatDescription]
    format_event: bytes
    previous_gtids: Optional[GtidSet]
    end: int


class Content(NamedTuple):
    """An event with its full body and its format."""

    kind: int
    body: bytes
    format: FormatDescription


class _Stop(Exception):
    """Reading cannot continue at this offset."""

    def __init__(self, offset: int, why: str) -> None:
        super().__init__(why)
        self.offset = offset
        self.why = why


def unreadable(path: str, error: OSError) -> HaError:
    return HaError(
        "binlog_unreadable",
        f"cannot read {path}: {error.strerror or error}",
        evidence={"path": path, "errno": error.errno},
        next_step="Run on the database host as root, and check the path.",
    )


@contextmanager
def open_content(path: str) -> Iterator[BinaryIO]:
    """Open a file's plain content. An encrypted binlog whose key is unavailable is read through its running server.

    :raises HaError: ``binlog_unreadable``, ``binlog_encrypted``.
    """
    with ExitStack() as stack:
        try:
            try:
                stream = stack.enter_context(log_file.reading(path))
            except HaError:
                served = served_log.find(path)
                if served is None:
                    raise
                stream = log_file.as_stream(stack.enter_context(closing(served)))
        except OSError as error:
            raise unreadable(path, error) from error
        yield stream


class BinlogFile:
    """A binlog file that is open for reading.

    :param path: the path of the binlog or relay log file, used only in messages.
    :param stream: the open file, buffered and seekable.
    :raises HaError: ``binlog_unreadable``, ``binlog_encrypted``, ``binlog_not_a_binlog``,
        ``binlog_version_unsupported``.
    """

    def __init__(self, path: str, stream: BinaryIO) -> None:
        self.path = path
        self._stream = stream
        self._size = stream.seek(0, os.SEEK_END)
        stream.seek(0)
        self._format: Optional[FormatDescription] = None
        self._ending: Optional[Ending] = None
        self._check_magic()

    @classmethod
    @contextmanager
    def open(cls, path: str) -> Iterator[BinlogFile]:
        """Open the file as a context manager. I/O errors are raised as ``binlog_unreadable``."""
        with open_content(path) as stream:
            yield cls(path, stream)

    def _read(self, length: int) -> bytes:
        try:
            return self._stream.read(length)
        except OSError as error:
            raise unreadable(self.path, error) from error

    @property
    def size(self) -> int:
        """Return the size at the time of opening. Data that a running server appends later is not read."""
        return self._size

    @property
    def ending(self) -> Ending:
        """Return how the file ends. Available once ``transactions`` has been exhausted."""
        if self._ending is None:
            raise HaError("binlog_not_read", f"{self.path} has not been read to its end")
        return self._ending

    def _check_magic(self) -> None:
        magic = self._read(len(MAGIC))
        if magic == ENCRYPTED_MAGIC:
            raise HaError(
                "binlog_encrypted",
                f"cannot read {self.path}: it is encrypted (binlog_encryption=ON)",
                evidence={"path": self.path},
                next_step="Decrypt it on the host that wrote it, with mysql-ha-decrypt.",
            )
        if magic != MAGIC[: len(magic)] or (len(magic) < len(MAGIC) and len(magic) < self._size):
            raise HaError(
                "binlog_not_a_binlog",
                f"{self.path} is not a binlog file: wrong magic number",
                evidence={"path": self.path, "first_bytes": magic.hex()},
                next_step="Check the path. Note that the index file is not itself a binlog file.",
            )

    # Events

    def _event_at(self, offset: int) -> Event:
        """Read and verify the event at ``offset``, which must be the current stream position.

        :raises _Stop: there is no complete, valid event.
        """
        size = self._size
        raw = self._read(HEADER_LENGTH)
        if len(raw) < HEADER_LENGTH:
            raise _Stop(offset, f"incomplete event header ({len(raw)} bytes)")
        try:
            header = events.decode_header(raw)
        except HaError as error:
            raise _Stop(offset, error.evidence["why"]) from error
        end = offset + header.length
        if end > size:
            kind = events.kind_name(header.kind)
            raise _Stop(offset, f"incomplete {kind} event ({size - offset} of {header.length} bytes)")
        description = header.kind == Kind.FORMAT_DESCRIPTION
        if header.kind == events.START_V3 and offset == len(MAGIC):
            raise events.unreadable_format(3)
        if not description and self._format is None:
            raise _Stop(offset, "no preceding FORMAT_DESCRIPTION event")
        trailer = CHECKSUM_LENGTH if description or self._format is None else self._format.trailer
        body_length = header.length - HEADER_LENGTH - trailer
        if body_length < 0:
            raise _Stop(offset, f"an event of {header.length} bytes, too short for a checksum")
        keep = min(body_length, _LARGEST_PREVIOUS_GTIDS if header.kind in _KEPT_WHOLE else _HEAD)
        body = self._read(keep)
        got = len(body)
        if trailer and not description:
            checksum = zlib.crc32(body, zlib.crc32(raw))
            while got < body_length:
                chunk = self._read(min(_CHUNK, body_length - got))
                if not chunk:
                    break
                got += len(chunk)
                checksum = zlib.crc32(chunk, checksum)
            if zlib.crc32(self._read(trailer), checksum) != CRC32_RESIDUE:
                raise _Stop(offset, f"checksum mismatch in a {events.kind_name(header.kind)} event")
        elif description:
            event = raw + body + self._read(trailer)
            try:
                self._format = events.decode_format_description(event)
            except HaError as error:
                if error.code != "binlog_event_malformed":
                    raise
                raise _Stop(offset, error.message) from error
            body = event
            body_length = len(event)
        return Event(offset, end, header, body, body_length)

    def _walk(self, begin: int = 0) -> Generator[Event, Optional[int], None]:
        """Yield every event until the file ends. Send an offset to the generator to continue there.

        :param begin: the offset of the first event; 0 for the start of the file. Otherwise the format must be known.
        :raises _Stop: the file does not end at an event boundary.
        """
        offset = begin or len(MAGIC)
        if not begin:
            self._format = None
        if self._size < offset:
            raise _Stop(0, f"incomplete magic number ({self._size} of 4 bytes)")
        while offset < self._size or self._format is None:
            # The caller may have moved the stream position. A seek within the buffer is free.
            self._stream.seek(offset)
            event = self._event_at(offset)
            skip = yield event
            offset = skip or event.end

    def events(self) -> Iterator[Event]:
        """Yield every complete event, then stop without an error; ``transactions`` reports how the file ends.

        The body of a FORMAT_DESCRIPTION event is the whole event. Bodies longer than 128 KiB are truncated, except
        those of GTID and PREVIOUS_GTIDS events.
        """
        try:
            yield from self._walk()
        except _Stop:
            return

    def prelude(self) -> Prelude:
        """Read only the file's FORMAT_DESCRIPTION and PREVIOUS_GTIDS events.

        In a relay log these are the replica's own events.
        """
        description: Optional[Event] = None
        form: Optional[FormatDescription] = None
        for event in self.events():
            if event.kind == Kind.FORMAT_DESCRIPTION and description is None:
                description, form = event, self._format
            elif event.kind == Kind.PREVIOUS_GTIDS and description is not None:
                try:
                    previous = events.decode_gtid_set(event.body)
                except HaError:
                    break
                return Prelude(form, description.body, previous, event.end)
            else:
                break
        if description is None:
            return Prelude(None, b"", None, 0)
        return Prelude(form, description.body, None, description.end)

    # Transactions

    def transaction_after(self, offset: int) -> Optional[tuple[int, Optional[Gtid]]]:
        """Return the offset and GTID of the first transaction at or after ``offset``, which may be any byte.

        Its GTID event must be complete, have a valid checksum, and record its own position, which row data that looks
        like an event does not. Works only in a binlog, after ``prelude``: relay log events record other positions.
        """
        for event in self._good_events_from(offset):
            if event.kind in GTID_KINDS and event.header.end_log_pos == event.end & 0xFFFFFFFF:
                return event.offset, events.decode_any_gtid(event.kind, event.body).gtid
        return None

    def gtid_events_from(self, offset: int) -> Iterator[Event]:
        """Yield what looks like an intact GTID event at or after ``offset``, which may be any byte."""
        return (event for event in self._good_events_from(offset) if event.kind in GTID_KINDS)

    def next_transaction(self, offset: int) -> Optional[int]:
        """Return the offset of the first valid GTID event at or after ``offset``, whatever position it records."""
        return next((event.offset for event in self.gtid_events_from(offset)), None)

    def transactions(
        self, wanted: Union[GtidSet, Callable[[Optional[Gtid]], bool], None] = None, *, begin: int = 0
    ) -> Iterator[Transaction]:
        """Yield the file's transactions in order, including incomplete ones (``complete`` is False).

        :param wanted: skip all other transactions by the length in their GTID events, without reading them or verifying
            their checksums. Much faster on a large file.
        :param begin: the offset of a transaction's first event to start at; call ``prelude`` first.
        """
        self._ending = None
        builder: Optional[TransactionBuilder] = None
        whole = begin or len(MAGIC)
        if self._size < whole:
            whole = 0
        closed = False
        walk = self._walk(begin)
        is_wanted = membership(wanted) if isinstance(wanted, GtidSet) else wanted
        skip: Optional[int] = None
        offset = whole
        stop: Optional[_Stop] = None
        while True:
            try:
                event = walk.send(skip)
            except StopIteration:
                break
            except _Stop as error:
                stop = error
                break
            skip = None
            closed = _closes(event.header)
            offset = event.end
            if event.kind in CONTROL_KINDS:
                if builder is None:
                    whole = event.end
                continue
            if event.kind in GTID_KINDS:
                if builder is not None:
                    yield builder.done(complete=False)
                    builder = None
                try:
                    announced = events.decode_any_gtid(event.kind, event.body)
                except HaError as error:
                    stop = _Stop(event.offset, error.message)
                    break
                if is_wanted is not None and not is_wanted(announced.gtid):
                    skip = self._skip_to(event, announced)
                    if skip is not None:
                        whole = offset = skip
                        continue
                builder = TransactionBuilder(event.offset, event.header, announced)
                builder.reach(event.end)
                continue
            if builder is None:
                if event.kind not in _TRANSACTION_KINDS:
                    whole = event.end
                    continue
                builder = TransactionBuilder(event.offset, event.header, None)
            builder.reach(event.end)
            try:
                self._feed(builder, event)
            except HaError as error:
                stop = _Stop(event.offset, error.message)
                break
            if builder.ended:
                done = builder.done(complete=True)
                builder = None
                whole = event.end
                if is_wanted is None or is_wanted(done.gtid):
                    yield done
        unfinished = builder.done(complete=False) if builder else None
        self._ending = self._classify_ending(stop, offset, whole, closed, unfinished)
        if unfinished is not None:
            yield unfinished

    def _classify_ending(
        self, stop: Optional[_Stop], offset: int, whole: int, closed: bool, unfinished: Optional[Transaction]
    ) -> Ending:
        if stop is None and unfinished is None:
            return Ending("closed" if closed else "open", whole, offset, self._size)
        if stop is None:
            # The events are complete but the transaction is not: the file ends between two events.
            return Ending("torn", whole, offset, self._size, "the last transaction is not complete", unfinished)
        follows = self._first_good_after(stop.offset)
        if follows is None:
            return Ending("torn", whole, stop.offset, self._size, stop.why, unfinished)
        why = f"{stop.why}; valid events follow at offset {follows}"
        return Ending("damaged", whole, stop.offset, self._size, why, unfinished)

    def _skip_to(self, event: Event, begin: GtidEvent) -> Optional[int]:
        """Return the offset of the next transaction, if the declared length leads to a plausible event."""
        target = event.offset + begin.transaction_length
        if target <= event.end or target > self._size:
            return None
        if target == self._size:
            return target
        self._stream.seek(target)
        raw = self._read(HEADER_LENGTH)
        try:
            header = events.decode_header(raw)
        except HaError:
            return None
        fits = header.kind in GTID_KINDS or header.kind in CONTROL_KINDS
        return target if fits and target + header.length <= self._size else None

    def _first_good_after(self, offset: int) -> Optional[int]:
        """Return the offset of a valid GTID, ROTATE or STOP event after a corrupt one, which rules out a torn tail."""
        return next((event.offset for event in self._good_events_from(offset + 1)), None)

    def _good_events_from(self, offset: int) -> Iterator[Event]:
        """Scan for valid GTID, ROTATE and STOP events at or after ``offset``. Some may be yielded twice."""
        base = offset
        self._stream.seek(base)
        buffer = b""
        while True:
            chunk = self._read(_CHUNK)
            buffer += chunk
            for match in _HEADER_AFTER.finditer(buffer):
                start = match.start() - 4
                event = self._good_event_in(buffer, start, base + start) if start >= 0 else None
                if event is not None:
                    yield event
            if not chunk:
                return
            kept = min(len(buffer), _LARGEST_GTID_EVENT + HEADER_LENGTH)
            base += len(buffer) - kept
            buffer = buffer[-kept:]

    def _good_event_in(self, buffer: bytes, start: int, offset: int) -> Optional[Event]:
        raw = buffer[start : start + HEADER_LENGTH]
        if len(raw) < HEADER_LENGTH:
            return None
        header = Header(*events.HEADER.unpack(raw))
        whole = buffer[start : start + header.length]
        if not HEADER_LENGTH < header.length <= _LARGEST_GTID_EVENT or len(whole) < header.length:
            return None
        # If the FORMAT_DESCRIPTION event itself is corrupt, checksums may be on or off.
        for trailer in (self._format.trailer,) if self._format else (CHECKSUM_LENGTH, 0):
            if trailer:
                good = zlib.crc32(whole) == CRC32_RESIDUE
            else:
                good = header.end_log_pos == (offset + header.length) & 0xFFFFFFFF
            body = whole[HEADER_LENGTH : len(whole) - trailer]
            event = Event(offset, offset + header.length, header, body, len(body))
            if good and _is_decodable(event):
                return event
        return None

    def _feed(self, builder: TransactionBuilder, event: Event) -> None:
        form = self._format
        if form is None:
            raise malformed("file", "no FORMAT_DESCRIPTION event")
        if event.kind != Kind.TRANSACTION_PAYLOAD:
            builder.feed(event.kind, event.body, form)
            return
        payload = _payload_of(event)
        known = _can_unpack(payload)
        if known:
            read = _unpacked(payload, self._reader(event.offset + HEADER_LENGTH + payload.offset))
            _feed_contents(builder, read, form)
        builder.payload(payload.compression, known)

    def contents(self, start: int, end: int) -> Iterator[Content]:
        """Yield every event from ``start`` up to ``end`` with its full body. A payload yields the events inside it.

        One event at a time is held in memory, and checksums are verified. The format is that of the last
        FORMAT_DESCRIPTION event read, here or by ``transactions``; if nothing has been read yet, the file's first.

        :raises HaError: ``binlog_unreadable``: an event is incomplete or corrupt; ``binlog_compressed``: a payload
            cannot be decompressed on this host; ``binlog_event_malformed``.
        """
        if self._format is None:
            self._format = self.prelude().format
        offset = start
        while offset < end:
            self._stream.seek(offset)
            try:
                event = self._event_at(offset)
            except _Stop as stop:
                raise self._no_event(offset, stop.why) from stop
            offset = event.end
            if offset > end:
                raise self._no_event(event.offset, f"it ends at {offset}")
            if self._format is None:
                raise malformed("file", "no FORMAT_DESCRIPTION event")
            if event.kind == Kind.TRANSACTION_PAYLOAD:
                yield from self._payload_contents(event, self._format)
            elif event.kind != Kind.FORMAT_DESCRIPTION:
                body = event.body
                if len(body) < event.body_length:
                    body = b"".join(
                        self.raw(event.offset + HEADER_LENGTH, event.offset + HEADER_LENGTH + event.body_length)
                    )
                yield Content(event.kind, body, self._format)

    def _no_event(self, offset: int, why: str) -> HaError:
        return HaError(
            "binlog_unreadable",
            f"cannot read {self.path}: no complete, valid event at offset {offset}: {why}",
            evidence={"path": self.path, "offset": offset, "why": why},
            next_step="Find out what modified the file, then run again.",
        )

    def _payload_contents(self, event: Event, form: FormatDescription) -> Iterator[Content]:
        payload = _payload_of(event)
        return contents_of(payload, self._reader(event.offset + HEADER_LENGTH + payload.offset), form)

    def _reader(self, position: int) -> Callable[[int], bytes]:
        """Return a read function that starts at ``position`` and is unaffected by other reads of the stream."""

        def read(length: int) -> bytes:
            nonlocal position
            self._stream.seek(position)
            data = self._read(length)
            position += len(data)
            return data

        return read

    def raw(self, start: int, end: int) -> Iterator[bytes]:
        """Yield the bytes from ``start`` up to ``end`` in chunks.

        :raises HaError: ``binlog_unreadable``: the file has shrunk.
        """
        self._stream.seek(start)
        left = end - start
        while left:
            chunk = self._read(min(_CHUNK, left))
            if not chunk:
                raise HaError(
                    "binlog_unreadable",
                    f"cannot read {self.path}: unexpected end of file at offset {end - left}",
                    evidence={"path": self.path, "start": start, "end": end},
                    next_step="Find out what truncated the file, then run again.",
                )
            left -= len(chunk)
            yield chunk


def membership(wanted: GtidSet) -> Callable[[Optional[events.Gtid]], bool]:
    """Return a logarithmic-time membership test for a GTID set; it is called for every transaction of a file."""
    firsts: dict[tuple[str, str], list[int]] = {}
    lasts: dict[tuple[str, str], list[int]] = {}
    for origin, (first, last) in wanted:
        firsts.setdefault(origin, []).append(first)
        lasts.setdefault(origin, []).append(last)

    def contains(gtid: Optional[Gtid]) -> bool:
        if gtid is None:
            return False
        origin = (gtid.uuid, gtid.tag)
        position = bisect.bisect_right(firsts.get(origin, []), gtid.number) - 1
        return position >= 0 and gtid.number <= lasts[origin][position]

    return contains


_TRANSACTION_KINDS = frozenset(
    {
        Kind.QUERY,
        Kind.INTVAR,
        Kind.RAND,
        Kind.USER_VAR,
        Kind.XID,
        Kind.BEGIN_LOAD_QUERY,
        Kind.EXECUTE_LOAD_QUERY,
        Kind.TABLE_MAP,
        Kind.ROWS_QUERY,
        Kind.VIEW_CHANGE,
        Kind.XA_PREPARE,
        Kind.TRANSACTION_PAYLOAD,
        *events.ROWS_KINDS,
    }
)
"""Event types that belong to a transaction even if its GTID event was not seen."""


def _closes(header: Header) -> bool:
    """Return whether this event closes the file. (A relay log also contains the source's artificial ROTATE.)"""
    if header.kind == Kind.ROTATE:
        return not header.flags & events.Flag.ARTIFICIAL and header.end_log_pos != 0
    return header.kind == Kind.STOP


def _is_decodable(event: Event) -> bool:
    try:
        if event.kind in GTID_KINDS:
            events.decode_any_gtid(event.kind, event.body)
        elif event.kind == Kind.ROTATE:
            events.decode_rotate(event.body)
    except HaError:
        return False
    return event.kind != Kind.STOP or not event.body


class _Section:
    """Reader limited to the next ``length`` bytes of a stream."""

    def __init__(self, read: Callable[[int], bytes], length: int) -> None:
        self._read = read
        self._left = length

    def read(self, length: int) -> bytes:
        data = self._read(min(length, self._left))
        self._left -= len(data)
        return data


class _Unpacked(io.RawIOBase):
    """Streaming zstd decompression, limited to the declared size.

    mysqld writes one frame but accepts several.
    """

    def __init__(self, packed: _Section, size: int) -> None:
        super().__init__()
        self._packed = packed
        self._left = size
        self._zstd: Any = _zstd
        self._decompressor = self._zstd.ZstdDecompressor()

    def readable(self) -> bool:
        return True

    def readinto(self, target: Any) -> int:
        data = self.read_some(len(target))
        target[: len(data)] = data
        return len(data)

    def read_some(self, max_length: int) -> bytes:
        """Return the next bytes; empty at the end."""
        limit = min(max_length, self._left)
        while limit:
            more = b""
            if self._decompressor.eof:
                more = self._decompressor.unused_data or self._packed.read(_CHUNK)
                if not more:
                    break
                self._decompressor = self._zstd.ZstdDecompressor()
            elif self._decompressor.needs_input:
                more = self._packed.read(_CHUNK)
                if not more:
                    break
            try:
                data: bytes = self._decompressor.decompress(more, limit)
            except self._zstd.ZstdError as error:
                raise malformed(_PAYLOAD, f"zstd: {error}") from error
            if data:
                self._left -= len(data)
                return data
        if self._left and max_length:
            raise malformed(_PAYLOAD, f"the contents are {self._left} bytes too short")
        return b""


def _can_unpack(payload: Payload) -> bool:
    return payload.compression == "none" or (payload.compression == "zstd" and _zstd is not None)


def _unpacked(payload: Payload, read: Callable[[int], bytes]) -> Callable[[int], bytes]:
    """Return a function that reads a payload's decompressed bytes; ``read`` supplies the compressed ones."""
    raw = _Section(read, payload.size)
    if payload.compression == "none":
        return raw.read
    unpacked = _Unpacked(raw, payload.uncompressed_size)
    if payload.uncompressed_size > _CHUNK:
        return io.BufferedReader(unpacked, _CHUNK).read
    # Most transactions are small, and creating a buffered reader would dominate their cost.
    return io.BytesIO(b"".join(iter(lambda: unpacked.read_some(_CHUNK), b""))).read


def _payload_of(event: Event) -> Payload:
    payload = events.decode_payload(event.body)
    if payload.offset + payload.size > event.body_length:
        raise malformed(_PAYLOAD, "the contents are longer than the event")
    return payload


def contents_of(payload: Payload, read: Callable[[int], bytes], form: FormatDescription) -> Iterator[Content]:
    """Yield the events inside a payload, decompressing it in chunks. These events have no checksums.

    :param read: supplies the compressed bytes.
    :raises HaError: ``binlog_compressed``: it cannot be decompressed on this host; ``binlog_event_malformed``.
    """
    if not _can_unpack(payload):
        raise HaError(
            "binlog_compressed",
            f"cannot decompress a transaction ({payload.compression}) on this host",
            evidence={"compression": payload.compression},
            next_step="Install the distribution's libzstd (libzstd.so.1), or read it with mysqlbinlog.",
        )
    plain = _unpacked(payload, read)
    while True:
        raw = plain(HEADER_LENGTH)
        if not raw:
            return
        header = events.decode_header(raw)
        body = plain(header.length - HEADER_LENGTH)
        if len(body) < header.length - HEADER_LENGTH:
            raise malformed(_PAYLOAD, "the contents end within an event")
        yield Content(header.kind, body, form)


def _feed_contents(builder: TransactionBuilder, read: Callable[[int], bytes], form: FormatDescription) -> None:
    """Feed the events inside a payload to the builder. These events have no checksums."""
    while True:
        raw = read(HEADER_LENGTH)
        if not raw:
            return
        header = events.decode_header(raw)
        left = header.length - HEADER_LENGTH
        body = read(min(left, _HEAD))
        left -= len(body)
        while left:
            chunk = read(min(left, _CHUNK))
            if not chunk:
                raise malformed(_PAYLOAD, "the contents end within an event")
            left -= len(chunk)
        builder.feed(header.kind, body, form)
