# SPDX-License-Identifier: GPL-3.0-or-later
"""Detection latencies from history entries, and the CPU time of a process."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from benchmarks.manager_clusters import CLUSTERS, clusters_for_this_machine, latencies, processor_time
from harness.errors import HarnessError


def test_latencies_are_sorted_milliseconds() -> None:
    entries = [[100.25, "would_act", "dead"], [100.05, "would_act", "dead"]]
    assert latencies(entries, 100.0, 2) == pytest.approx((50, 250))


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        ([[100.0, "would_act", "dead"]], "1 of 2"),
        ([[100.0, "would_act", "dead"], [100.0, "running", "dead"]], "running after dead"),
    ],
)
def test_missing_or_unexpected_history_entry_is_an_error(entries: list[list[object]], message: str) -> None:
    with pytest.raises(HarnessError, match=message):
        latencies(entries, 100.0, 2)


def test_processor_time_is_user_and_system_even_with_a_strange_name() -> None:
    tick = os.sysconf("SC_CLK_TCK")
    text = f"17 (my) sql d) S 1 17 17 0 -1 4194560 100 0 0 0 {3 * tick} {tick} 0 0 20 0 40 0 100 1 1"
    assert processor_time(text) == 4.0
    assert processor_time(Path("/proc/self/stat").read_text()) > 0


def test_benchmark_uses_the_specified_number_of_clusters() -> None:
    assert CLUSTERS == 300


@pytest.mark.parametrize(("cores", "clusters"), [(2, 100), (6, 300), (64, 300)])
def test_a_small_machine_gets_fewer_clusters(monkeypatch: pytest.MonkeyPatch, cores: int, clusters: int) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda _pid: set(range(cores)))
    assert clusters_for_this_machine() == clusters
