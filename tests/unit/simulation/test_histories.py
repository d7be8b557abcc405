# SPDX-License-Identifier: GPL-3.0-or-later
"""Generated and written histories keep the guarantees, and end with a whole cluster."""

from __future__ import annotations

import dataclasses
import os

import pytest

from . import history, known
from .faults import Faults
from .scenario import FAULTS, ROLES, Fault, generate, written
from .search import search

FIVE_IN_THREE_CITIES = "Ax Ay Bx By Cx"


def test_generated_histories() -> None:
    summary = search(range(30))
    assert not summary.failures, str(summary)
    assert sum(each.promotions for each in summary.outcomes) >= 10
    assert all(each.acknowledged for each in summary.outcomes)


@pytest.mark.long
@pytest.mark.timeout(12 * 3600)
def test_hundred_thousand_generated_histories() -> None:
    summary = search(range(100_000), len(os.sched_getaffinity(0)))
    assert not summary.failures, str(summary)


@pytest.mark.parametrize("kind", ["isolate", "power_off"])
def test_city_of_the_primary_comes_back(kind: str) -> None:
    ended = history.run(written(FIVE_IN_THREE_CITIES, 2, Fault(kind, value="city", lasts=12)))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 1, ()), ended.describe()


def test_another_city_comes_back_without_a_failover() -> None:
    ended = history.run(written(FIVE_IN_THREE_CITIES, 2, Fault("isolate", "db3", "city", lasts=6)))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 0, ()), ended.describe()


def test_new_read_replica_follows_a_switchover() -> None:
    faults = (Fault("change_role", "db5", "read replica"), Fault("switch_over", "db2", after=5))
    ended = history.run(written(FIVE_IN_THREE_CITIES, 2, *faults))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 1, ()), ended.describe()


def test_seed_replays_the_same_history() -> None:
    first, second = (history.run(generate(6)) for _each in range(2))
    assert first.promotions
    assert first.describe(full=True) == second.describe(full=True)


def test_generator_covers_every_size_role_and_fault() -> None:
    scenarios = [generate(seed) for seed in range(200)]
    members = [member for each in scenarios for member in each.members]
    assert {len(each.members) for each in scenarios} == {3, 4, 5, 6, 7}
    assert {each.k for each in scenarios} == {1, 2, 3, 4}
    assert {len(each.control_hosts) for each in scenarios} == {1, 2, 3}
    assert all(any(dataclasses.replace(m, **role) == m for m in members) for role in ROLES.values())
    assert {fault.kind for each in scenarios for fault in each.faults} == set(FAULTS) <= set(vars(Faults))


def test_known_defects_are_still_reproducible() -> None:
    def reproduces(name: str, at_change: int) -> bool:
        scenario = known.DEFECTS[name].scenario
        faults = (*scenario.faults[:-1], dataclasses.replace(scenario.faults[-1], at_change=at_change))
        return known.name_of(history.run(dataclasses.replace(scenario, faults=faults)).failure) == name

    fixed = [name for name in known.DEFECTS if not any(reproduces(name, change) for change in range(1, 40))]
    assert not fixed, "remove them from known.py"
