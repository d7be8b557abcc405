# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of the distance benchmark, and its commit latency in round trips."""

from __future__ import annotations

import pytest

from benchmarks import distance, distance_commit
from benchmarks.distance_commit import Sample
from harness.machine import Condition


def test_everything_is_measured_unless_parts_are_named() -> None:
    every, some = distance.parse([]), distance.parse(["crash", "--round-trip", "25"])
    assert (every.parts, every.round_trip, every.minutes) == (list(distance.PARTS), [0, 5, 25], 10)
    assert (some.parts, some.round_trip) == (["crash"], [25])


@pytest.mark.parametrize("arguments", ["flood", "--runs 0", "--minutes 0", "--round-trip 1001"])
def test_bad_options_are_refused(arguments: str) -> None:
    with pytest.raises(SystemExit, match="2"):
        distance.parse(arguments.split())


def test_added_latency_is_compared_within_a_round_and_with_the_measured_round_trip() -> None:
    calm = Condition(1, 0.5, 0, 3)
    samples = {0: [Sample(4, 0.1, calm), Sample(10, 0.1, calm)], 25: [Sample(30, 26, calm), Sample(49, 26, calm)]}
    near, far, added = distance_commit.results("commit", samples, "9.7", 1.2)
    assert (near.name, far.name, added.name) == ("commit_0ms", "commit_25ms", "commit_25ms_round_trips")
    assert (added.series.samples, added.met) == ((1.0, 1.5), False)
