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

from ..binlog import log_file
from ..binlog.events import CHECKSUM_LENGTH, GTID_KINDS, HEADER_LENGTH
from ..binlog.log_file import StoredLog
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


def is_torn(file: BinaryIO, start: int, end: int) -> bool:
    """Return whether the bytes up to ``StoredLog.data_end`` are at most the beginning of one transaction."""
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


def save(stored: StoredLog, name: str, start: int, archive: str, kind: str) -> tuple[str, GtidSet]:
    """Durably copy the end of a file into a new directory, and its intact transactions into a binlog file there.

    What was encrypted stays encrypted.

    :returns: the directory, and those transactions.
    :raises OSError: nothing was saved.
    """
    durable_file.make_directory(archive)
    if kind == TORN:
        for old in sorted(each for each in os.listdir(archive) if each.startswith(TORN))[: 1 - KEEP_TORN]:
            shutil.rmtree(os.path.join(archive, old))
    place = tempfile.mkdtemp(prefix=time.strftime(f"{kind}-%Y%m%dT%H%M%SZ-", time.gmtime()), dir=archive)
    file = log_file.as_stream(stored)
    try:
        _copy(stored, [(start, stored.size)], os.path.join(place, f"{name}.from-{start}"))
        intact = list(intact_transactions(file, start, stored.size))
        if intact:
            parts = [(0, segment.read_head(file).end), *((each.start, each.end) for each in intact)]
            _copy(stored, parts, os.path.join(place, RECOVERED))
        durable_file.sync_directory(place)
        durable_file.sync_directory(archive)
    except OSError:
        shutil.rmtree(place, ignore_errors=True)
        raise
    return place, segment.as_set([each.gtid for each in intact])


def _copy(stored: StoredLog, parts: Iterable[tuple[int, int]], path: str) -> None:
    file, handle = log_file.as_stream(stored), durable_file.open_file(path, os.O_WRONLY | os.O_CREAT)
    with open(handle, "wb") as target, log_file.writing(target, stored.key) as stream:
        for start, end in parts:
            stream.writelines(segment.chunks(file, start, end - start))
