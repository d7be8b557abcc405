# SPDX-License-Identifier: GPL-3.0-or-later
"""What a forced promotion takes from an archive."""

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import FileCodec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.transaction_scanner import TransactionScanner
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import archived_transactions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.salvage import store

from .logs import Site, gtids, write

A, B = (f"{digit * 8}-0000-0000-0000-000000000000" for digit in "ab")
HISTORY = write([], A, 700)


def archive(directory, codec):
    repository = Site(directory, HISTORY, codec).repository
    store.update_status(repository, codec)
    return repository


@pytest.mark.parametrize("codec", [FileCodec(), FileCodec(bytes(32), True)], ids=["plain", "encrypted"])
@pytest.mark.parametrize("held", [1, 256, 699])
def test_the_parts_are_exactly_the_missing_transactions(tmp_path, monkeypatch, codec, held):
    monkeypatch.setattr(archived_transactions, "PART_SIZE", 20_000)
    repository, numbers, more = archive(tmp_path, codec), [], True
    preview = archived_transactions.read(repository, codec.key, gtids(HISTORY[:held]), preview=True)
    assert (preview.transactions, preview.gtid, preview.binlog) == (700 - held, f"{A}:700", b"")
    while more:
        part = archived_transactions.read(repository, codec.key, gtids(HISTORY[: held + len(numbers)]), preview=False)
        scanner, more = TransactionScanner(), part.more
        numbers += [scanner.event(each.data).gtid.number for each in scanner.read([part.binlog])]
        assert len(part.binlog) < 21_000
    assert numbers == list(range(held + 1, 701))


@pytest.mark.parametrize("held", [HISTORY, write(HISTORY, A, 1), write(HISTORY[:600], B, 1)])
def test_nothing_is_taken_unless_the_archive_continues_the_server(tmp_path, held):
    assert not archived_transactions.read(archive(tmp_path, FileCodec()), None, gtids(held), preview=False).binlog
