# SPDX-License-Identifier: BSD-2-Clause
"""Read a channel's relay logs as one stream, and divide it into intact transactions and unreadable parts.

Unlike in a binlog, a transaction may span files, or break off and be sent again after a reconnect. It is complete when
its events add up to the length in its GTID event. Reading continues behind damage.
"""

from __future__ import annotations

import dataclasses
import os
from typing import Optional, Sequence

from ..gtid import EMPTY, GtidSet
from . import events
from .events import CONTROL_KINDS, GTID_KINDS, MAGIC, Flag, Gtid, Kind, Rotate, malformed
from .relay_file import CHUNK, Event, RelayFile
from .relay_parts import Begin, Head, Hole, Piece, Run, Scan, between
from .relay_verifier import Verifier

REREAD = 1024
"""Executed transactions that are still verified: the applier resumes at a checkpoint, by default up to 512 back."""


@dataclasses.dataclass
class _Open:
    """A transaction of which ``left`` bytes have not been read yet."""

    begin: Begin
    pieces: list[Piece]
    left: int


def scan(paths: Sequence[str], skip: GtidSet = EMPTY) -> Scan:
    """Read the files, oldest first.

    :param skip: executed transactions. The beginning of a large file is not read if it has only these.
    :raises HaError: ``binlog_encrypted``; ``binlog_event_malformed``: a transaction has no GTID or no length.
    :raises OSError:
    """
    scanner = _Scanner(skip)
    for number, path in enumerate(paths):
        scanner.read(number, path, newest=number == len(paths) - 1)
    return scanner.found


class _Scanner:
    def __init__(self, skip: GtidSet) -> None:
        self.found = Scan()
        self._skip = skip
        self._verifier = Verifier()
        self._open: Optional[_Open] = None
        self._description = b""
        self._number = 0
        self._path = ""
        self._begun = False
        """Whether a transaction has begun. The oldest file may start with the rest of one from a purged file."""

    def read(self, number: int, path: str, *, newest: bool) -> None:
        self._number, self._path = number, path
        self.found.sealed = False
        try:
            handle = os.open(path, os.O_RDONLY | os.O_CLOEXEC | os.O_NOFOLLOW | os.O_NONBLOCK)
        except FileNotFoundError:
            self.found.sizes.append(-1)
            self._add_hole(0, "is missing")
            return
        try:
            file = RelayFile(handle, path)
            self.found.sizes.append(file.size)
            # A repair leaves only the magic number of a file that it empties.
            if newest or file.read(0, len(MAGIC) + 1) != MAGIC:
                self._read_events(file, self._read_head(file))
        finally:
            os.close(handle)
        self.found.unfinished = self._open is not None

    def _read_head(self, file: RelayFile) -> int:
        """Read this server's own first two events. mysqld syncs them before it uses a file, so they cannot tear."""
        magic = file.read(0, len(MAGIC))
        first = file.event(len(MAGIC))
        if magic == MAGIC and first is not None and first.header.kind == Kind.FORMAT_DESCRIPTION:
            file.trailer = events.decode_format_description(first.data).trailer
            self.found.description = first.data
            offset = len(MAGIC) + first.header.length
            second = file.event(offset)
            if second is not None and second.header.kind == Kind.PREVIOUS_GTIDS:
                self.found.parts.append(Head(self._number, events.decode_gtid_set(second.body)))
                offset += second.header.length
                self.found.closed &= offset < file.size
                return offset
        end = self._resume(file, 0)
        harmless = end < file.size and file.has_only_control_events(len(MAGIC), end)
        self._add_hole(0, "has an unreadable header", EMPTY if harmless else None)
        return end

    def _read_events(self, file: RelayFile, offset: int) -> None:
        may_skip = bool(self._skip)
        while offset < file.size:
            event = file.event(offset)
            if event is None:
                offset = self._pass_damage(file, offset)
            elif event.header.kind in CONTROL_KINDS:
                self._read_control(file, event)
                offset += event.header.length
            elif event.header.kind not in GTID_KINDS:
                offset = self._continue_transaction(file, offset, event)
            elif may_skip:
                offset, may_skip = self._skip_executed(file, offset, self._decode(event).gtid), False
            else:
                offset = self._begin_transaction(file, offset, event)

    def _read_control(self, file: RelayFile, event: Event) -> None:
        found, header = self.found, event.header
        found.sealed = False
        if header.kind == Kind.FORMAT_DESCRIPTION:
            file.trailer = events.decode_format_description(event.data).trailer
            self._description = event.data
        elif header.kind == Kind.ROTATE and not header.flags & Flag.RELAY_LOG:
            found.source = events.decode_rotate(event.body)
            found.sealed = bool(header.flags & Flag.IGNORABLE)
        if not found.sealed:
            found.closed = header.kind == Kind.STOP

    def _decode(self, event: Event) -> Begin:
        header = event.header
        decoded = events.decode_any_gtid(header.kind, event.body)
        if decoded.gtid is None or decoded.transaction_length <= header.length:
            raise malformed(self._path, "a transaction has no GTID or no length")
        end = header.end_log_pos - header.length + decoded.transaction_length
        return Begin(decoded.gtid, decoded, header.server_id, Rotate(end, self.found.source.file))

    def _decode_at(self, file: RelayFile, offset: int) -> Begin:
        event = file.event(offset)
        if event is None:
            raise malformed(self._path, "it changed while it was read")
        return self._decode(event)

    def _skip_executed(self, file: RelayFile, offset: int, first: Gtid) -> int:
        """Return the offset of a late transaction up to which all are executed, or else ``offset``."""
        window = CHUNK
        while window < file.size - offset:
            start, gtid = file.find_transaction(file.size - window, file.size - window + 1) or (0, None)
            passed = None if gtid is None else between(first, gtid)
            if gtid is not None and passed is not None:
                passed |= first.as_set()
                if passed | dataclasses.replace(gtid, number=gtid.number + REREAD).as_set() <= self._skip:
                    self.found.skipped |= passed
                    return start
            window *= 2
        return offset

    def _begin_transaction(self, file: RelayFile, offset: int, event: Event) -> int:
        """Read as many whole transactions as the verifier accepts, or else open one. Return the next offset."""
        first = self._decode(event)
        self._open, self._begun = None, True
        self.found.closed = self.found.sealed = False
        buffer, at = file.window(offset)
        verified, base = self._verifier.verify(buffer, at), offset - at
        if verified.origins:
            end = base + verified.end
            run = self._add_run(first, self._decode_at(file, base + verified.last), [Piece(self._number, offset, end)])
            for start, intervals in verified.origins:
                _add_gtids(run, self._decode_at(file, base + start).gtid, intervals)
            return end
        end = offset + event.header.length
        self._open = _Open(first, [Piece(self._number, offset, end)], first.event.transaction_length - (end - offset))
        return end

    def _continue_transaction(self, file: RelayFile, offset: int, event: Event) -> int:
        end, current = offset + event.header.length, self._open
        if current is None and (not self._begun or _stands_alone(event)):
            return end
        if current is None or event.header.length > current.left:
            self._add_hole(offset, f"has an event outside any transaction at offset {offset}")
            return self._resume(file, end)
        _extend(current.pieces, Piece(self._number, offset, end))
        current.left -= event.header.length
        if not current.left:
            gtid = current.begin.gtid
            _add_gtids(self._add_run(current.begin, current.begin, current.pieces), gtid, [(gtid.number, gtid.number)])
            self._open = None
        return end

    def _add_run(self, first: Begin, last: Begin, pieces: list[Piece]) -> Run:
        run = self.found.parts[-1]
        if isinstance(run, Run) and _adjacent(run.pieces[-1], pieces[0]) and _length(run.pieces[-1]) < CHUNK:
            run.last = last
        else:
            run = Run(first, last, [], self._description)
            self.found.parts.append(run)
        for piece in pieces:
            _extend(run.pieces, piece)
        self.found.source = last.source
        return run

    def _pass_damage(self, file: RelayFile, offset: int) -> int:
        """Record the unreadable event at ``offset``, and return where reading continues."""
        current = self._open
        if current is not None and _adjacent(current.pieces[-1], Piece(self._number, offset, offset)):
            # Do not search within the transaction: its rows may contain bytes that look like events.
            after, held = offset + current.left, current.begin.gtid.as_set()
            torn = file.never_reached(after)
        else:
            after, held = offset, EMPTY
            torn = file.is_torn_event(offset)
        if torn:
            self._add_hole(offset, f"is torn at offset {offset}", EMPTY)
            return file.size
        end = self._resume(file, after)
        known = file.has_only_control_events(after, end)
        self._add_hole(offset, f"is damaged at offset {offset}", held if known else None)
        return end

    @staticmethod
    def _resume(file: RelayFile, offset: int) -> int:
        file.trailer = events.CHECKSUM_LENGTH
        while True:
            found = file.find_transaction(offset, file.size)
            if found is None:
                return file.size
            if file.event(found[0]) is not None:
                return found[0]
            offset = found[0] + 1

    def _add_hole(self, offset: int, why: str, held: Optional[GtidSet] = None) -> None:
        first = self._open.pieces[0] if self._open else Piece(self._number, offset, offset)
        self.found.parts.append(Hole(self._number, first.start if first.file == self._number else None, why, held))
        self._open, self._begun = None, True
        self.found.closed = self.found.sealed = False


def _add_gtids(run: Run, origin: Gtid, added: Sequence[Sequence[int]]) -> None:
    intervals = run.intervals.setdefault((origin.uuid, origin.tag), [])
    for first, last in added:
        continues = intervals and intervals[-1][1] + 1 == first
        intervals.append((intervals.pop()[0] if continues else first, last))


def _stands_alone(event: Event) -> bool:
    return event.header.kind == Kind.INCIDENT or (
        bool(event.header.flags & Flag.IGNORABLE) and event.header.kind != Kind.ROWS_QUERY
    )


def _length(piece: Piece) -> int:
    return piece.end - piece.start


def _adjacent(first: Piece, second: Piece) -> bool:
    return first.file == second.file and first.end == second.start


def _extend(pieces: list[Piece], piece: Piece) -> None:
    if pieces and _adjacent(pieces[-1], piece):
        piece = Piece(piece.file, pieces.pop().start, piece.end)
    pieces.append(piece)
