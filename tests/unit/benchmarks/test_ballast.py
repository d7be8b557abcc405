# SPDX-License-Identifier: GPL-3.0-or-later
"""The rows of the filler table."""

from __future__ import annotations

import re

import pytest

from benchmarks import ballast

_RANGE = re.compile(r"SELECT (\d+) UNION ALL .* i < (\d+)\)")


@pytest.mark.parametrize(
    ("existing", "target"), [(0, 1), (0, 5000), (0, 5001), (4999, 5000), (5000, 17_321), (9, 9), (9, 3)]
)
def test_every_missing_row_is_written_once(existing: int, target: int) -> None:
    written: list[int] = []
    for statement in ballast.inserts(existing, target):
        found = _RANGE.search(statement)
        assert found, statement
        written += range(int(found[1]), int(found[2]) + 1)
    assert written == list(range(existing + 1, target + 1))


def test_rows_are_derived_from_their_id() -> None:
    (statement,) = ballast.inserts(0, 1)
    assert "RAND" not in statement.upper() and "UUID" not in statement.upper() and "AUTO_INCREMENT" not in statement


@pytest.mark.parametrize(("megabytes", "rows"), [(0, 1), (1, 244), (5000, 1_220_703)])
def test_rows_of_converts_megabytes_to_rows(megabytes: int, rows: int) -> None:
    assert ballast.rows_of(megabytes) == rows
