# SPDX-License-Identifier: GPL-3.0-or-later
"""Parsing and formatting of sizes and durations."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.units import (
    format_duration,
    format_milliseconds,
    format_size,
    parse_duration,
    parse_size,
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


def test_duration_is_converted_to_the_unit_of_the_setting() -> None:
    seconds = {"2s": 2, " 2\u00a0S ": 2, "900": 900, 0.5: 0.5, "100ms": 0.1, "10m": 600, "1h 30min": 5400, "1.1h": 3960}
    assert {text: parse_duration(text) for text in seconds} == seconds
    assert [parse_duration(text, "d") for text in (7, "7d", "1 week", "168h")] == [7] * 4


def test_size_is_converted_to_the_unit_of_the_setting() -> None:
    assert {parse_size(text, "MiB") for text in (10240, "10240", "10G", "10gb", "10 GiB", "10Gi")} == {10240}
    assert parse_size("1.5k") == 1536


def test_ambiguous_or_invalid_quantity_is_not_guessed() -> None:
    invalid = [None, True, [], "", "nan", float("inf"), 10**400, -1, "4:00"]
    for value in (*invalid, "-1s", "1,5h", "1h30", "1 000s", "1m1h", "6M", "1y", "10G", "1.2.3s", "s"):
        assert parse_duration(value) is None, value
    assert parse_duration("6m", "d") is None
    for value in (*invalid, "-1G", "1,5G", "100Mb", "100Mbit", "2s", "60%"):
        assert parse_size(value) is None, value
