# SPDX-License-Identifier: BSD-2-Clause
"""A witness as a replication source: it sends a database server the transactions that the server lacks."""

from __future__ import annotations

import itertools
import struct
from typing import BinaryIO

from ..binlog import events
from ..binlog.events import CHECKSUM_LENGTH, HEADER, HEADER_LENGTH, MAGIC, Kind
from ..errors import HaError
from ..gtid import GtidSet
from . import segment
from .tail import Tail
from .wire import Wire


def send(wire: Wire, tail: Tail, has: GtidSet, server_id: int) -> None:
    """Send what is in the tail now and is not in ``has``.

    :raises HaError: the replica cannot get all that it lacks.
    :raises OSError:
    """
    view = tail.view
    if not view.purged <= has:
        raise HaError("witness_refused", f"the witness no longer has {view.purged - has}, which the replica needs")
    # The last file is always announced: that makes the applier roll back a transaction whose source died.
    needed = [file for index, file in enumerate(view.files) if not view.through(index) <= has]
    for file in needed or view.files[-1:]:
        with tail.reading(file) as stream:
            head = segment.read_head(stream)
            _announce(wire, file.name, head, server_id)
            sequence_number, restarted, sent = 0, False, []
            for transaction in segment.transactions(stream, head.end, file.size, verify=False):
                # The logical clock restarts in each of the source's files. A parallel applier must be told.
                restarted |= transaction.sequence_number <= sequence_number
                sequence_number = transaction.sequence_number
                if transaction.gtid.as_set() <= has:
                    continue
                if segment.first_damaged_event(stream, transaction.start, transaction.end) < transaction.end:
                    break
                if restarted:
                    _announce(wire, file.name, head, server_id)
                    restarted = False
                _send_events(wire, stream, transaction)
                sent.append(transaction.gtid)
        missing = view.through(view.files.index(file)) - file.previous - has - segment.as_set(sent)
        if missing:
            tail.report_damage(file, f"cannot send {missing}")
            raise HaError("witness_damaged", f"{file.name} is damaged, so the witness cannot send {missing}")
    wire.flush()


def _announce(wire: Wire, name: str, head: segment.Head, server_id: int) -> None:
    wire.send(b"\0" + _rotate(name, server_id))
    wire.send(b"\0" + head.description)


def _send_events(wire: Wire, stream: BinaryIO, transaction: segment.Transaction) -> None:
    """Send one transaction."""
    offset = transaction.start
    while offset < transaction.end:
        length = segment.event_length(stream, offset)
        if not HEADER_LENGTH < length <= transaction.end - offset:
            raise HaError("witness_damaged", f"{transaction.gtid} is damaged")
        wire.send_pieces(1 + length, itertools.chain((b"\0",), segment.chunks(stream, offset, length)))
        offset += length


def _rotate(name: str, server_id: int) -> bytes:
    body = struct.pack("<Q", len(MAGIC)) + name.encode()
    length = HEADER_LENGTH + len(body) + CHECKSUM_LENGTH
    return events.append_checksum(HEADER.pack(0, Kind.ROTATE, server_id, length, 0, events.Flag.ARTIFICIAL) + body)
