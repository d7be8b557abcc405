# SPDX-License-Identifier: GPL-3.0-or-later
"""Formatting of sizes and durations."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.units import (
    format_duration,
    format_milliseconds,
    format_size,
)


@pytest.mark.parametrize(
    ("size", "text"),
    [
        (0, "0 B"),
        (999, "999 B"),
        (1536, "1.5 KiB"),
        (120 << 20, "120 MiB"),
        (5 * 10**9, "4.7 GiB"),
        (5 << 30, "5.0 GiB"),
        (2000 << 30, "2.0 TiB"),
    ],
)
def test_size_is_in_binary_units(size: int, text: str) -> None:
    assert format_size(size) == text


@pytest.mark.parametrize(
    ("seconds", "exact", "coarse"),
    [
        (0.04, "0.0 s", "0.0 s"),
        (9.9, "9.9 s", "9.9 s"),
        (9.96, "10 s", "9 s"),
        (59.4, "59 s", "59 s"),
        (59.96, "1 min 0 s", "59 s"),
        (119.9, "2 min 0 s", "119 s"),
        (120, "2 min 0 s", "2 min"),
        (425, "7 min 5 s", "7 min"),
        (3599.6, "1 h 0 min", "59 min"),
        (3661, "1 h 1 min", "61 min"),
        (7200, "2 h 0 min", "2 h"),
        (172800, "48 h 0 min", "2 d"),
        (-1, "-", "-"),
    ],
)
def test_duration_has_two_units_or_one_if_coarse(seconds: float, exact: str, coarse: str) -> None:
    assert (format_duration(seconds), format_duration(seconds, coarse=True)) == (exact, coarse)


def test_milliseconds_keep_their_precision() -> None:
    assert [format_milliseconds(value) for value in (74.4, 1240)] == ["74 ms", "1.24 s"]


@pytest.mark.parametrize("value", [None, "7", True, float("nan"), float("inf")])
def test_unknown_value_is_a_dash(value: Any) -> None:
    assert format_size(value) == format_duration(value) == format_milliseconds(value) == "-"
