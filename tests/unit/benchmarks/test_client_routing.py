# SPDX-License-Identifier: GPL-3.0-or-later
"""The arithmetic of the benchmarks for HAProxy and the write port."""

from __future__ import annotations

from typing import Any

import pytest

from benchmarks.false_failover import mark_downs
from benchmarks.haproxy_outage import KINDS
from benchmarks.write_port_cost import loss
from harness.errors import HarnessError


def test_faults_are_compared_with_the_vip_and_a_switchover_is_not() -> None:
    assert [kind.figure({"vip": 0.5, "haproxy": 0.75}) for kind in KINDS] == [0.25, 0.25, 0.75]


def test_throughput_loss_of_the_write_port_is_independent_of_drift() -> None:
    assert loss([900, 1100], [870, 1070]) == (3.0, 0.0)
    assert loss([1000, 1000], [1000, 1040]) == pytest.approx((-2.0, 2.0))


def status(pid: int, writer: int, hosts: int) -> dict[str, Any]:
    writers = {"db1": {"mark_downs": writer}, "db1:standby": {"mark_downs": hosts}}
    return {"pid": pid, "backends": {"writer": writers, "hosts": {"db1": {"mark_downs": hosts}}}}


def test_only_new_mark_downs_count_and_each_once() -> None:
    assert mark_downs(status(7, 1, 1), status(7, 2, 4)) == {"writer": 1, "hosts": 3}


def test_reset_counters_are_not_taken_for_zero_mark_downs() -> None:
    with pytest.raises(HarnessError, match="reloaded"):
        mark_downs(status(7, 0, 0), status(8, 0, 0))
