# SPDX-License-Identifier: GPL-3.0-or-later
"""The figures of the benchmark restore_cluster."""

from __future__ import annotations

from benchmarks.restore_cluster import Restore, Sample, figures


def met(whole: Restore) -> dict[str, bool]:
    sample = Sample(site=100.0, point_in_time=40.0, small=Restore(20.0, 30.0, 50.0), whole=whole)
    return {name: series.meets(target) for name, (series, target, _parts) in figures([sample], 100, 1000).items()}


def test_each_target_is_met_up_to_its_limit() -> None:
    assert met(Restore(160.0, 300.0, 50.0)) == {"first_write": True, "time_growth": True, "memory_growth": True}
    assert met(Restore(161.0, 300.0, 60.0)) == {"first_write": False, "time_growth": True, "memory_growth": False}
    assert not met(Restore(201.0, 300.0, 50.0))["time_growth"]
