# SPDX-License-Identifier: GPL-3.0-or-later
"""Comparing the rows changed in the binlog, and the inputs and stored state of the recent modes."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_names import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import chunk_compare, findings, recheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent import prepare as recent
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.by_binlog import RecentByBinlog
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.stored_state import RecentState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.window import WindowState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.samples import content
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.samples import whole as transactions
from ansible_collections.lossless.mysql_ha.tests.unit.consistency.simulated_pair import (
    NUMBERED,
    Replica,
    SymbolicTable,
    World,
)
from ansible_collections.lossless.mysql_ha.tests.unit.rows.columns import column

T = TableName("s", "t")
UUID = "00000001-0000-0000-0000-000000000000"


def touched(world: World, keys: list[tuple[Any, ...]], **more: Any) -> Any:
    limits = chunk_compare.Limits(recheck.Limits(listed=10), **more)
    return RecentByBinlog(
        SymbolicTable(T, NUMBERED), iter(keys), len(keys), world.primary, dict(world.replicas), limits,
        clock=world.clock, sleep=world.sleep,
    )  # fmt: skip


def rows(count: int) -> dict[tuple[Any, ...], str]:
    return {(number,): f"v{number}" for number in range(count)}


def test_only_rows_changed_in_binlog_are_compared() -> None:
    world = World(rows(500))
    Replica(world, "r1", rows(500), planted={(7,): "other", (8,): None, (400,): "not touched"})
    Replica(world, "r2", rows(500))
    found = touched(world, [(number,) for number in range(300)]).run()
    assert found["r2"].verdict == findings.PASS and found["r2"].rows == 300 and found["r2"].covered == 1.0
    said = found["r1"]
    assert (said.verdict, said.difference_count, said.mode) == (findings.DIFFERENT, 2, findings.RECENT_BINLOG)
    assert {(each.key["id"], each.kind) for each in said.differences} == {("7", "value"), ("8", "missing")}


def test_row_deleted_only_on_primary_is_detected() -> None:
    world = World(rows(5))
    Replica(world, "r1", rows(9))
    said = touched(world, [(6,), (2,)]).run()["r1"]
    assert [(each.key["id"], each.kind) for each in said.differences] == [("6", "extra")]


def test_no_changed_rows_passes_but_time_limit_does_not() -> None:
    world = World(rows(5))
    Replica(world, "r1", rows(5))
    assert touched(world, []).run()["r1"].verdict == findings.PASS
    late = touched(world, [(1,)], until=world.now).run()["r1"]
    assert (late.verdict, late.code) == (findings.SKIPPED, "not_finished")


def test_mutant_checks_only_the_first_batch() -> None:
    first = "ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.by_binlog._batches"
    with mock.patch(first, lambda keys: iter([list(keys)[:3]])), pytest.raises(AssertionError):
        test_only_rows_changed_in_binlog_are_compared()


# --- the files -------------------------------------------------------------------------------------------------------
def test_binlog_files_are_selected_by_age(tmp_path: Path) -> None:
    paths = []
    for number in range(3):
        path = tmp_path / f"binlog.{number}"
        path.write_bytes(b"")
        os.utime(path, (number * 100.0, number * 100.0))
        paths.append(str(path))
    assert recent.younger(paths, 100.0) == paths[1:]
    assert recent.younger(paths, 999.0) == paths[2:], "the last file is always scanned"
    with pytest.raises(HaError, match="cannot access"):
        recent.younger([str(tmp_path / "gone")], 1.0)


def test_binlog_files_are_selected_by_verified_gtids(tmp_path: Path) -> None:
    path = tmp_path / "binlog.000001"
    path.write_bytes(content("plain"))
    before = recent.before(str(path))
    held = [each.gtid.as_set() for each in transactions(content("plain")) if each.gtid]
    assert held and recent.since([str(path)], before) == [str(path)]
    # The newest file whose previous GTIDs are all verified, and the files after it.
    assert recent.since([str(tmp_path / "older"), str(path)], before | held[0]) == [str(path)]


def test_server_key_is_converted_to_binlog_form() -> None:
    columns = (column("a", "varchar", charset="utf8mb4"), column("b", "varbinary"), column("c", "int"))
    assert recent._as_logged(columns, ("ä".encode(), b"\xff", 3)) == ("ä", b"\xff", 3)
    latin1 = [column("a", "varchar", charset="latin1")]
    assert recent._as_logged(latin1, (b"\x80\x81\x9d",)) == ("€\x81\x9d",), "as the server reads these bytes"
    assert recent._as_logged([column("a", "varchar", charset="utf8mb4")], (b"\xff",)) == (b"\xff",), "it is no text"


# --- stored state ----------------------------------------------------------------------------------------------------
TABLES = {"include": ["s"], "exclude": []}
A, B, C = "a", "b", "c"


def read(*transactions: int) -> GtidSet:
    return GtidSet.parse(",".join(f"{UUID}:{number}" for number in transactions))


def test_windows_and_verified_gtids_persist(tmp_path: Path) -> None:
    first = RecentState(str(tmp_path), "ledger", TABLES)
    assert first.read([A, B]) is None and first.window(T, "r1") is None
    memory = WindowState(now=9, high=8, bound=7, floor=6)
    first.store_window(T, "r1", memory)
    first.mark_verified([A, B], read(1, 2, 3))
    assert RecentState(str(tmp_path), "ledger", TABLES).read([A]) is None, "only what was saved"
    first.save()
    again = RecentState(str(tmp_path), "ledger", TABLES)
    assert again.window(T, "r1") == memory and again.window(T, "r2") is None
    assert again.read([A, B]) == read(1, 2, 3)
    other = RecentState(str(tmp_path), "ledger", {**TABLES, "exclude": ["s.x"]})
    assert other.read([A, B]) is None, "of other tables nothing is known"
    assert other.window(T, "r1") == memory


def test_absent_or_differing_server_is_not_marked_verified(tmp_path: Path) -> None:
    kept = RecentState(str(tmp_path), "ledger", TABLES)
    kept.mark_verified([A, B, C], read(1))
    kept.mark_verified([A, B], read(1, 2, 3))
    assert kept.read([A, B, C]) == read(1) and kept.read([A, B]) == read(1, 2, 3)
    assert kept.read([C, B]) == read(1), "whichever server is the primary"
    assert kept.read([A, "new"]) == read(1, 2, 3) and kept.unknown([A, "new"]) == ["new"]
    kept.clear_verified()
    assert kept.read([A, B, C]) is None


def test_saving_windows_keeps_verified_gtids(tmp_path: Path) -> None:
    kept = RecentState(str(tmp_path), "ledger", TABLES)
    kept.mark_verified([A, B, C], read(1))
    kept.save()
    without = RecentState(str(tmp_path), "ledger", TABLES)
    without.store_window(T, "r1", WindowState(now=9, high=8, bound=7, floor=6))
    without.save()
    assert RecentState(str(tmp_path), "ledger", TABLES).read([A, B, C]) == read(1)


def test_names_with_dots_have_separate_windows(tmp_path: Path) -> None:
    kept = RecentState(str(tmp_path), "ledger", TABLES)
    kept.store_window(TableName("a.b", "c"), "r1", WindowState(now=9, high=8, bound=7, floor=6))
    assert kept.window(TableName("a", "b.c"), "r1") is None


@pytest.mark.parametrize("broken", ["", "[]", "{", '{"format": 9}', '{"format": 2, "windows": 3, "read": "x"}'])
def test_corrupt_state_leads_to_comparing_again(broken: str, tmp_path: Path) -> None:
    (tmp_path / "ledger.recent.json").write_text(broken)
    found = RecentState(str(tmp_path), "ledger", TABLES)
    assert found.read([A]) is None and found.window(T, "r1") is None


def test_nothing_is_stored_without_a_directory() -> None:
    found = RecentState("", "ledger", TABLES)
    found.mark_verified([A], read(1))
    found.save()
    assert RecentState("", "ledger", TABLES).read([A]) is None


def test_unwritable_state_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    found = RecentState(str(tmp_path / "file" / "below"), "ledger", TABLES)
    found.mark_verified([A], read(1))
    with pytest.raises(HaError) as refused:
        found.save()
    assert refused.value.code == "state_unwritable"
