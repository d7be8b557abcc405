# SPDX-License-Identifier: GPL-3.0-or-later
"""The transactions of real binlog files, as a witness stores them and as a semi-sync source sends them."""

from __future__ import annotations

import functools

from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import format_not_in_use
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import tail as tails
from ansible_collections.lossless.mysql_ha.tests.unit.backup import fake_source
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import samples

NAMES = ("plain", "tagged", "compressed", "xa")


@functools.cache
def transactions():
    """Return the GTID, the bytes, the file and the end position of each."""
    return [
        (each.gtid, samples.content(name)[each.start : each.end], name, each.end)
        for name in NAMES
        for each in samples.whole(samples.content(name))
        if each.gtid
    ]


def gtids(count=None):
    return union(gtid.as_set() for gtid, *_rest in transactions()[:count])


def description():
    return format_not_in_use(next(fake_source.events(samples.content("plain"))))


def append(tail, chosen):
    """Store these transactions as the receiver does, each synced."""
    tail.describe(description())
    for gtid, data, *_rest in chosen:
        tail.rotate()
        tail.write(bytearray(data))
        tail.completed(gtid, len(data))
        tail.sync()
        tail.rotate()
        tail.pad()


def filled(directory, count=None, file_size=tails.FILE_SIZE, keys=()):
    """Return a new tail with that many transactions. With keys, it is encrypted."""
    tails.write_index(str(directory), EMPTY, 0)
    tail = tails.Tail(str(directory), 7, file_size, keys=keys)
    tail.encrypt()
    append(tail, transactions()[:count])
    tail.discard_unsynced()
    return tail


def semi_sync_stream():
    """Return the packets of all files. The last event of each transaction requests an acknowledgement."""
    ends, packets = {(name, end) for _gtid, _data, name, end in transactions()}, []
    for name in NAMES:
        packets.append((fake_source.made(4, (4).to_bytes(8, "little") + name.encode()), False))
        at = 4
        for event in fake_source.events(samples.content(name)):
            at += len(event)
            packets.append((format_not_in_use(event) if event[4] == 15 else event, (name, at) in ends))
    return b"".join((len(e) + 3).to_bytes(4, "little") + bytes([0, 0xEF, asked]) + e for e, asked in packets)
