# SPDX-License-Identifier: GPL-3.0-or-later
"""How long other writers stall during a large transaction."""

from __future__ import annotations

import pytest

from benchmarks.large_transaction import longest_gap

MOMENTS = (0.0, 5.0, 5.1, 5.2, 7.2, 7.3, 11.3, 11.4)


@pytest.mark.parametrize(
    ("since", "until", "gap"),
    [(5.15, 7.25, 2.0), (6.0, 6.5, 2.0), (5.05, 5.15, 0.1), (7.25, 8.0, 4.0), (1.0, 11.4, 5.0)],
)
def test_gap_counts_if_it_overlaps_the_interval(since: float, until: float, gap: float) -> None:
    lines = [{"ended_wall": moment} for moment in MOMENTS]
    assert longest_gap(lines, since, until) == pytest.approx(gap)
