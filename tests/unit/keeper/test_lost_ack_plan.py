# SPDX-License-Identifier: GPL-3.0-or-later
"""When the keeper commits a wake-up transaction."""

from dataclasses import replace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.lost_ack import SPARE_ROWS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.lost_ack_plan import Wait, WakeUp, next_wake_up

RECONNECTED = Wait(7.0, is_first=False, sessions=1, clients=1, wait_count=1, dump_ages={41: 0}, confirmed=False)


def test_each_reconnect_gets_one_wake_up():
    first = next_wake_up(RECONNECTED, WakeUp())
    assert first and not next_wake_up(replace(RECONNECTED, seconds=100), first)
    assert next_wake_up(replace(RECONNECTED, dump_ages={41: 1, 42: 0}), first)


@pytest.mark.parametrize("change", [{"sessions": 0}, {"wait_count": 2}, {"dump_ages": {41: 600}}])
def test_no_wake_up_for_a_lock_too_few_replicas_or_a_partition(change):
    assert not next_wake_up(replace(RECONNECTED, **change), WakeUp())


def test_keeper_that_starts_during_the_wait_counts_old_connections():
    assert next_wake_up(replace(RECONNECTED, is_first=True, dump_ages={41: 600}), WakeUp())


def test_unexplained_wait_of_an_hour_leaves_most_spare_rows_free():
    last, times = WakeUp(), []
    for second in range(3600):
        if due := next_wake_up(replace(RECONNECTED, seconds=second, dump_ages={41: 9999}, confirmed=True), last):
            last = due
            times.append(second)
    assert times[:3] == [2, 4, 8] and len(times) < len(SPARE_ROWS) / 2
