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
        with open(tail.path(file), "rb") as stream:
            head = segment.read_head(stream)
            wire.send(b"\0" + _rotate(file.name, server_id))
            wire.send(b"\0" + head.description)
            end = head.end
            for transaction in segment.transactions(stream, head.end, file.size, verify=False):
                end = transaction.end
                if not transaction.gtid.as_set() <= has:
                    _send_events(wire, stream, transaction)
        if end != file.size:
            raise HaError("witness_damaged", f"{file.name} is damaged at offset {end}")
    wire.flush()


def _send_events(wire: Wire, stream: BinaryIO, transaction: segment.Transaction) -> None:
    """Send one transaction. The replica verifies the checksums."""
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
