# SPDX-License-Identifier: BSD-2-Clause
"""The bytes that follow the last intact transaction of a witness's file: classify them, and save them before a cut.

An interrupted write leaves the beginning of one transaction, and then zeros or the end of the file. Anything else is
damage. That includes a hole before intact transactions: a power loss can leave one, but so can a failing disk.
"""

from __future__ import annotations

import os
import re
import shutil
import tempfile
import time
import zlib
from typing import BinaryIO, Iterable, Iterator

from ..binlog.events import CHECKSUM_LENGTH, GTID_KINDS, HEADER_LENGTH
from ..files import durable_file
from ..gtid import GtidSet
from . import segment

TORN, DAMAGED, RECOVERED = "torn", "damaged", "recovered.binlog"
KEEP_TORN = 5
_GTID_HEADER = re.compile(b"(?s)(?=[" + re.escape(bytes(sorted(GTID_KINDS))) + b"].{5}[\0\1]\0\0)")
"""Matches at the type of an event header that has the type and length of a GTID event."""
_TYPE_OFFSET = 4
_LARGEST_TORN_GTID_EVENT = 128
"""Less than any whole transaction."""


def data_end(file: BinaryIO, start: int, end: int) -> int:
    """Return the offset after the last byte between the two that is not zero; ``start`` if there is none."""
    while end > start:
        begin = max(end - segment.CHUNK, start)
        file.seek(begin)
        length = len(file.read(end - begin).rstrip(b"\0"))
        if length:
            return begin + length
        end = begin
    return start


def is_torn(file: BinaryIO, start: int, end: int) -> bool:
    """Return whether the bytes up to ``data_end`` are at most the beginning of one transaction."""
    begun = segment.transaction_at(file, start)
    if begun is None:
        return end - start < min(max(segment.event_length(file, start), HEADER_LENGTH), _LARGEST_TORN_GTID_EVENT)
    if not 0 < begun.end - end < CHECKSUM_LENGTH:
        return end < begun.end
    # The last checksum is either incomplete, or it happens to end in zeros and something else is wrong.
    event, body_end, checksum = segment.first_damaged_event(file, start, begun.end), begun.end - CHECKSUM_LENGTH, 0
    for chunk in segment.chunks(file, event, body_end - event):
        checksum = zlib.crc32(chunk, checksum)
    return checksum.to_bytes(CHECKSUM_LENGTH, "little").startswith(file.read(end - body_end))


def intact_transactions(file: BinaryIO, start: int, end: int) -> Iterator[segment.Transaction]:
    """Yield every intact transaction between two offsets, and skip what lies between them."""
    while start < end:
        for found in segment.transactions(file, start, end, verify=True):
            yield found
            start = found.end
        damaged = segment.transaction_at(file, start)
        start = damaged.end if damaged else _find_transaction(file, start + 1, end)


def _find_transaction(file: BinaryIO, start: int, end: int) -> int:
    for offset in range(start, end, segment.CHUNK):
        file.seek(offset + _TYPE_OFFSET)
        for match in _GTID_HEADER.finditer(file.read(segment.CHUNK + HEADER_LENGTH)):
            if segment.transaction_at(file, offset + match.start()):
                return offset + match.start()
    return end


def save(file: BinaryIO, start: int, end: int, archive: str, kind: str) -> tuple[str, GtidSet]:
    """Durably copy these bytes into a new directory, and their intact transactions into a binlog file there.

    :returns: the directory, and those transactions.
    :raises OSError: nothing was saved.
    """
    durable_file.make_directory(archive)
    if kind == TORN:
        for name in sorted(name for name in os.listdir(archive) if name.startswith(TORN))[: 1 - KEEP_TORN]:
            shutil.rmtree(os.path.join(archive, name))
    place = tempfile.mkdtemp(prefix=time.strftime(f"{kind}-%Y%m%dT%H%M%SZ-", time.gmtime()), dir=archive)
    try:
        _copy(file, [(start, end)], os.path.join(place, f"{os.path.basename(file.name)}.from-{start}"))
        intact = list(intact_transactions(file, start, end))
        if intact:
            parts = [(0, segment.read_head(file).end), *((each.start, each.end) for each in intact)]
            _copy(file, parts, os.path.join(place, RECOVERED))
        durable_file.sync_directory(place)
        durable_file.sync_directory(archive)
    except OSError:
        shutil.rmtree(place, ignore_errors=True)
        raise
    return place, segment.as_set([each.gtid for each in intact])


def _copy(file: BinaryIO, parts: Iterable[tuple[int, int]], path: str) -> None:
    with open(durable_file.open_file(path, os.O_WRONLY | os.O_CREAT), "wb") as target:
        for start, end in parts:
            target.writelines(segment.chunks(file, start, end - start))
        target.flush()
        os.fsync(target.fileno())
