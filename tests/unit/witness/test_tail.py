# SPDX-License-Identifier: GPL-3.0-or-later
"""A witness's files: what it reports as received is on the disk, after any crash."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.tail import Tail
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import samples
from hypothesis import given, settings
from hypothesis import strategies as st

from .source import filled, gtids, transactions

SMALL = 1500


def reopened(tail):
    tail.close()
    again = Tail(tail.directory, 7)
    again.close()
    return again


def in_files(paths):
    return union(each.gtid.as_set() for path in paths for each in samples.whole(path.read_bytes()))


def test_files_are_binlogs_with_every_transaction(tmp_path):
    tail = filled(tmp_path, file_size=SMALL)
    assert len(tail.view.files) > 3
    assert in_files(tmp_path.glob("witness.*")) == tail.view.received == gtids()
    assert reopened(tail).view == tail.view


@settings(max_examples=40)
@given(st.data(), st.sampled_from((b"", b"\0", b"\xff")))
def test_torn_file_keeps_exactly_its_complete_transactions(tmp_path_factory, data, filler):
    tail = filled(tmp_path_factory.mktemp("tail"))
    path, sizes = Path(tail.path(tail.view.files[0])), [len(each[1]) for each in transactions()]
    content = path.read_bytes()
    count = data.draw(st.integers(0, len(sizes) - 1))
    complete = len(content) - sum(sizes[count:])
    # The last four bytes are a checksum, which the filler could match by chance.
    cut = complete + data.draw(st.integers(0, sizes[count] - 4))
    path.write_bytes(content[:cut] + filler * (len(content) - cut))
    assert reopened(tail).view.received == gtids(count)
    assert path.read_bytes() == content[:complete]


def test_padding_is_overwritten_and_removed_at_the_next_start(tmp_path):
    tail = filled(tmp_path, 2)
    tail.pad()
    path = Path(tail.path(tail.view.files[0]))
    padded = path.stat().st_size
    gtid, data, *_rest = transactions()[2]
    tail.write(bytearray(data))
    tail.completed(gtid, len(data))
    tail.sync()
    assert path.stat().st_size == padded > tail.view.size
    assert reopened(tail).view == tail.view
    assert path.stat().st_size == tail.view.size


def test_unsynced_transaction_is_not_received(tmp_path):
    tail = filled(tmp_path, 2)
    gtid, data, *_rest = transactions()[2]
    tail.write(bytearray(data))
    tail.completed(gtid, len(data))
    assert tail.view.received == gtids(2)
    tail.discard_unsynced()
    assert reopened(tail).view.received == gtids(2)


def test_only_files_that_are_wholly_elsewhere_are_deleted(tmp_path):
    tail = filled(tmp_path, file_size=SMALL)
    first, second = tail.view.through(0), tail.view.through(1)
    elsewhere = second - next(gtid.as_set() for gtid, *_rest in transactions() if gtid.as_set() <= second - first)
    assert [tail.delete_oldest(elsewhere) for _twice in range(2)] == [True, False]
    assert (tail.view.purged, tail.view.received) == (first, gtids())
    while tail.delete_oldest(gtids()):
        pass
    assert len(tail.view.files) == 1
    assert reopened(tail).view.received == gtids()


@pytest.mark.parametrize("lost", ["witness.000002", "tail.json", "last"])
def test_missing_file_is_refused(tmp_path, lost):
    tail = filled(tmp_path, file_size=SMALL)
    (tmp_path / (tail.view.files[-1].name if lost == "last" else lost)).unlink()
    with pytest.raises(HaError) as raised:
        reopened(tail)
    assert raised.value.code == "witness_damaged"


def test_errant_transactions_are_archived_when_the_files_are_removed(tmp_path):
    tail = filled(tmp_path, file_size=SMALL)
    errant = gtids() - gtids(-2)
    archive = tail.restart_from(EMPTY, errant)
    assert errant <= in_files(Path(archive).iterdir()) < gtids()
    assert reopened(tail).view.received == EMPTY
