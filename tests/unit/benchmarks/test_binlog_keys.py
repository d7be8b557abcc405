# SPDX-License-Identifier: GPL-3.0-or-later
"""The binlog_keys benchmark runs, and reads every key that it wrote."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from benchmarks import binlog_keys
from harness.errors import HarnessError


def test_small_run_produces_results() -> None:
    found = list(binlog_keys.results(300, 1))
    assert [each.name for each in found] == [f"{binlog_keys.NAME}_{name}" for name in binlog_keys.SHAPES]
    assert all(each.series.median > 0 and each.phases["throughput"].median > 0 for each in found)
    assert all(each.target == 40_000 for each in found)


def test_missing_key_is_an_error(tmp_path: Path) -> None:
    path = tmp_path / "binlog.000001"
    binlog_keys.write(path, binlog_keys.SHAPES["narrow"], 50)
    assert binlog_keys.read(path, 50).keys == 50
    with pytest.raises(HarnessError, match="50 keys in 50 changes, expected 51 rows"):
        binlog_keys.read(path, 51)


@pytest.mark.parametrize(
    ("name", "least", "most"), [("narrow", 20, 50), ("20_columns", 100, 300), ("wide", 1000, 2500)]
)
def test_row_width_of_each_shape(tmp_path: Path, name: str, least: int, most: int) -> None:
    """The sizes are bytes per row image. An update has two images."""
    shape: Any = binlog_keys.SHAPES[name]
    path = tmp_path / "binlog.000001"
    binlog_keys.write(path, shape, 500)
    assert least < path.stat().st_size / 500 / 1.33 < most
