# SPDX-License-Identifier: GPL-3.0-or-later
"""The receiver acknowledges each requested position, in order, and only after it is synced."""

from __future__ import annotations

import dataclasses
import errno
import os
import random
import ssl

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import orders, receiver
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.tail import FILE_SIZE, Tail
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import samples

from .source import gtids, semi_sync_stream, transactions

SOURCE = orders.Source("db1", 3306, "replication7", "secret")
POSITIONS = [(name, end) for _gtid, _data, name, end in transactions()]


class Disk:
    """Records the transactions that a sync has made durable. The sync with the number ``fails_at`` fails."""

    def __init__(self, fails_at=0, error=errno.EIO):
        self.durable, self.syncs, self._fails_at, self._error = set(), 0, fails_at, error

    def fdatasync(self, handle):
        if os.readlink(f"/proc/self/fd/{handle}").rpartition("/")[2].startswith(("tail", ".tail")):
            return
        self.syncs += 1
        if self.syncs == self._fails_at:
            raise OSError(self._error, os.strerror(self._error))
        self.durable |= {each.gtid for each in samples.whole(os.pread(handle, 1 << 20, 0))}


class Connection:
    """Delivers the stream in bursts of the given sizes, and checks each acknowledgement against the disk."""

    def __init__(self, disk, sizes):
        self.acknowledged, self._disk, self._sizes, self._data, self._blocks = [], disk, sizes, semi_sync_stream(), True

    def settimeout(self, seconds):
        self._blocks = bool(seconds)

    def recv_into(self, space):
        if not self._blocks:
            raise ssl.SSLWantReadError
        size = min(self._sizes(), len(self._data))
        space[:size], self._data = self._data[:size], self._data[size:]
        return size

    def sendall(self, packet):
        if packet[4] == 0xEF:
            self.acknowledged.append((packet[13:].decode(), int.from_bytes(packet[5:13], "little")))
            assert transactions()[POSITIONS.index(self.acknowledged[-1])][0] in self._disk.durable

    def close(self):
        pass


def receive(config, monkeypatch, disk, sizes, file_size=FILE_SIZE):
    """Run one connection to its end. Return the acknowledged positions, the received set and the progress."""
    orders.load(config.directory)
    orders.set_running(config.directory, True)
    tail, progress, connection = Tail(config.directory, 7, file_size), receiver.Progress(), Connection(disk, sizes)
    progress.semi_sync = True
    monkeypatch.setattr(os, "fdatasync", disk.fdatasync)
    thread = receiver.Receiver(config, samples.UUID, SOURCE, tail, progress, lambda source, version: None)
    monkeypatch.setattr(thread, "_connect", lambda: (connection, SOURCE, "9.7.4"))
    with pytest.raises(receiver._Failure) as ended:
        thread._follow()
    thread._report(ended.value)
    tail.close()
    return connection.acknowledged, tail.view.received, progress


@pytest.mark.parametrize("seed", range(5))
def test_every_position_is_acknowledged_in_order_after_its_sync(config, monkeypatch, seed):
    chance = random.Random(seed)
    acknowledged, received, _progress = receive(config, monkeypatch, Disk(), lambda: chance.choice((1, 9, 200, 3000)))
    assert (acknowledged, received) == (POSITIONS, gtids())


def test_all_that_has_arrived_shares_one_sync(config, monkeypatch):
    disk = Disk()
    assert receive(config, monkeypatch, disk, lambda: 1 << 20)[0] == POSITIONS
    assert disk.syncs == 2  # the head of the file, and the transactions


@pytest.mark.parametrize(
    ("error", "number", "state"),
    [(errno.EIO, receiver.DISK_ERROR, OFF), (errno.ENOSPC, receiver.WITNESS_FULL, CONNECTING)],
)
def test_failed_sync_ends_the_acknowledgements(config, monkeypatch, error, number, state):
    acknowledged, received, progress = receive(config, monkeypatch, Disk(4, error), lambda: 50)
    assert (acknowledged, received) == (POSITIONS[:2], gtids(2))
    assert (progress.error_number, progress.state) == (number, state)
    assert orders.is_running(config.directory) == (state != OFF)
    assert Tail(config.directory, 7).view.received == received


@pytest.mark.parametrize("burst", [1, 1 << 20])
def test_size_limit_ends_the_acknowledgements(config, monkeypatch, burst):
    small = dataclasses.replace(config, max_size=3000)
    acknowledged, received, progress = receive(small, monkeypatch, Disk(), lambda: burst, file_size=1000)
    assert gtids(1) <= received < gtids(10)
    assert gtids(len(acknowledged)) <= received
    assert (progress.error_number, progress.state) == (receiver.WITNESS_FULL, CONNECTING)
