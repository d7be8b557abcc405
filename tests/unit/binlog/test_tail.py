# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading a binlog from its end finds the same transactions as a full read, for any position of the other server."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import tail
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import BinlogFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import union

from .samples import UUID, content, opened, whole

NAMES = ("plain", "killed", "xa", "special", "tagged")


@pytest.fixture(params=NAMES)
def name(request: pytest.FixtureRequest) -> str:
    return str(request.param)


def written(tmp_path: Path, name: str) -> str:
    path = tmp_path / f"{name}.binlog"
    path.write_bytes(content(name))
    return str(path)


@pytest.mark.parametrize("window", [64, 300, 1 << 16])
def test_tail_has_everything_the_other_server_lacks(
    name: str, window: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tail, "_FIRST_WINDOW", window)
    path, everything = written(tmp_path, name), whole(content(name))
    for kept in range(len(everything) + 1):
        has = {str(each.gtid) for each in everything[:kept]}
        found = tail.read_tail(path, lambda gtid, has=has: str(gtid) in has)  # type: ignore[misc]
        assert [each for each in found.transactions if str(each.gtid) not in has] == everything[kept:]
        assert found.transactions == tuple(everything[-len(found.transactions) :])


def test_only_the_tail_of_a_large_binlog_is_read(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tail, "_FIRST_WINDOW", 512)
    everything = whole(content("plain"))
    has = union(each.gtid.as_set() for each in everything[:-1] if each.gtid)
    found = tail.read_tail(written(tmp_path, "plain"), lambda gtid: gtid.as_set() <= has)
    assert found.begin > everything[0].start
    assert len(found.transactions) < len(everything)


def test_ending_matches_a_full_read(name: str, tmp_path: Path) -> None:
    file = opened(content(name))
    everything = list(file.transactions())
    found = tail.read_tail(written(tmp_path, name), lambda gtid: gtid == everything[-1].gtid)
    assert found.ending == file.ending
    assert found.previous == opened(content(name)).prelude().previous_gtids


def test_row_data_resembling_an_event_is_ignored(tmp_path: Path) -> None:
    """A GTID event copied to another offset has a valid checksum but records the wrong position."""
    data = content("plain")
    first = whole(data)[0]
    event = data[first.start : first.start + 200]
    file = opened(data + event)
    file.prelude()
    assert file.transaction_after(len(data)) is None
    assert file.transaction_after(first.start) == (first.start, first.gtid)


def test_torn_file_is_read_to_its_last_complete_transaction(tmp_path: Path) -> None:
    everything = whole(content("killed"))
    path = tmp_path / "torn.binlog"
    path.write_bytes(content("killed")[:-7])
    found = tail.read_tail(str(path), lambda gtid: False)
    assert found.transactions == tuple(everything[:-1])
    assert found.ending.how == "torn"


def test_in_use_flag_shows_an_unclean_shutdown(tmp_path: Path) -> None:
    assert tail.in_use(written(tmp_path, "killed")) is True
    assert tail.in_use(written(tmp_path, "plain")) is False
    empty = tmp_path / "empty.binlog"
    empty.write_bytes(content("plain")[:10])
    assert tail.in_use(str(empty)) is None


def test_prepared_statements_have_an_xid() -> None:
    """CREATE TABLE (atomic DDL), CREATE DATABASE and row transactions have one; MyISAM transactions do not."""
    plain = [each for each in whole(content("plain")) if each.ends == "query"]
    assert plain
    assert all(each.xid for each in plain), [(each.xid, each.statements) for each in plain]
    assert all(each.xid for each in whole(content("killed")))
    assert [each for each in whole(content("special")) if each.ends == "commit" and not each.xid]


def test_reader_can_start_at_every_transaction(name: str, tmp_path: Path) -> None:
    everything = whole(content(name))
    with BinlogFile.open(written(tmp_path, name)) as file:
        file.prelude()
        for number, each in enumerate(everything):
            assert [t for t in file.transactions(begin=each.start) if t.complete] == everything[number:]


@pytest.mark.parametrize("window", [64, 1 << 16])
def test_ends_with_own_checks_the_origin_of_the_last_transactions(
    tmp_path: Path, name: str, window: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tail, "_FIRST_WINDOW", window)
    path = written(tmp_path, name)
    last = whole(content(name))[-1].gtid
    assert last is not None
    assert tail.ends_with_own(path, last.uuid)
    assert not tail.ends_with_own(path, "00000000-0000-0000-0000-000000000000")


def test_ends_with_own_is_false_for_an_empty_binlog(tmp_path: Path) -> None:
    path = tmp_path / "begun.binlog"
    path.write_bytes(content("plain")[: opened(content("plain")).prelude().end])
    assert not tail.ends_with_own(str(path), UUID)
