# SPDX-License-Identifier: GPL-3.0-or-later
"""A primary that continues with the replicas of its own city."""

from __future__ import annotations

import dataclasses
import functools
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import continue_alone, member, plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState
from simulated_cluster import account, lossless
from simulated_cluster import member as entry

ALONE = functools.partial(continue_alone.next_step, " BERLIN", "Ada")
DESIRED = DesiredState(
    tuple(dataclasses.replace(entry(n), city="Berlin" if n < 3 else "Bonn") for n in (1, 2, 3, 4)), k=2, ca="/ca.pem"
)


def run(world, decide):
    for _step in range(30):
        decision = decide(world.observe(DESIRED), DESIRED)
        if isinstance(decision, (plan.Settled, Refusal)):
            return decision
        list(world.effects(decision, DESIRED))
    raise AssertionError("no end")


def two_cities(*lost):
    world = lossless(4, 2)
    run(world, plan.next_step)
    for number in lost:
        world.hosts[number].silent, world.hosts[number].receiver = True, "CONNECTING"
    return world


@pytest.mark.parametrize("restarted", [False, True])
def test_primary_continues_with_one_replica_and_the_other_city_returns(restarted):
    world = two_cities(3, 4)
    if restarted:
        world.p.writable = world.p.source_enabled = False
    assert isinstance(run(world, ALONE), plan.Settled)
    row = world.row_of(world.p)
    assert ([m.name for m in row.acknowledgers], row.k, world.p.wait_count, world.p.writable) == (["s2"], 1, 1, True)
    assert row.reason.endswith("decided by Ada") and world.locked == {account(3), account(4)}

    for number in (3, 4):
        world.hosts[number].silent = False
        for operation in (member.FOLLOW, member.BRING_BACK):
            request = member.Request(operation, f"s{number}")
            assert isinstance(run(world, functools.partial(member.next_step, request)), plan.Settled)
    assert (world.row_of(world.p).n, world.locked) == (3, set())
    assert isinstance(run(world, plan.next_step), plan.Settled)
    assert world.row_of(world.p).k == world.p.wait_count == 2


@pytest.mark.parametrize(
    ("lost", "code"), [((), "city_not_lost"), ((4,), "city_not_lost"), ((2, 3, 4), "too_few_acknowledgers")]
)
def test_nothing_changes_if_it_is_needless_or_impossible(lost, code):
    world = two_cities(*lost)
    assert ALONE(world.observe(DESIRED), DESIRED).codes == (code,)
