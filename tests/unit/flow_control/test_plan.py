# SPDX-License-Identifier: GPL-3.0-or-later
"""The controller in a closed loop with a model of group commit and of the appliers."""

from __future__ import annotations

import random

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.flow_control import plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.flow_control.backlog import Backlog, Position, position
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

STEP, STEPS_PER_POLL = 0.025, 10


class Model:
    """All clients commit in one group, and begin again. ``capacities``: what each replica applies in a second."""

    def __init__(self, clients, free_rate, **capacities):
        self.clients, self.free_rate, self.capacities = clients, free_rate, capacities
        self.limit, self.ceiling, self.rejoining = 2.0, 1.0, ()
        self.now = self.group_ends = self.committed = 0
        self.applied = dict.fromkeys(capacities, 0.0)
        self.backlogs, self.throttle, self.random = {}, plan.Throttle(), random.Random(1)

    def run(self, seconds):
        """Return the commit rate, the longest time that the best replica needed, and the longest delay."""
        before, worst, longest = self.committed, 0.0, 0.0
        for _poll in range(round(seconds / STEP / STEPS_PER_POLL)):
            self._advance(self.random.uniform(0.8, 1.2))
            self.backlogs = {
                name: self.backlogs.get(name, Backlog()).at(Position(self.now, self.committed, int(self.applied[name])))
                for name in self.capacities
            }
            self.throttle = plan.next_throttle(self.throttle, self.backlogs, self.limit, self.ceiling, self.rejoining)
            worst, longest = max(worst, min(map(self.needs, self.capacities))), max(longest, self.throttle.delay)
        return (self.committed - before) / seconds, worst, longest

    def needs(self, name):
        return (self.committed - self.applied[name]) / max(self.capacities[name], 1)

    def _advance(self, speed):
        for _step in range(STEPS_PER_POLL):
            self.now += STEP
            while self.group_ends <= self.now:
                self.committed += self.clients
                self.group_ends += self.clients / self.free_rate + self.throttle.delay
            for name, capacity in self.capacities.items():
                self.applied[name] = min(self.applied[name] + capacity * speed * STEP, self.committed)


@pytest.mark.parametrize("overload", [1.1, 2, 5])
@pytest.mark.parametrize(("clients", "capacity"), [(1, 20), (1, 1000), (8, 300), (64, 300), (64, 20000), (500, 700)])
def test_backlog_stays_within_the_limit_at_the_sustainable_rate(clients, capacity, overload):
    model = Model(clients, overload * capacity, a=capacity, b=capacity)
    model.run(40)  # with 500 clients, the first seconds leave a backlog that even the longest delay removes slowly
    rate, worst, _delay = model.run(60)
    assert worst <= model.limit
    assert rate >= 0.95 * capacity


def test_sudden_double_load_never_exceeds_the_limit():
    assert Model(64, 600, a=300).run(20)[1] <= 2.0


@pytest.mark.parametrize("limit", [1, 10, 60])
def test_other_limits_hold(limit):
    model = Model(64, 2000, a=1000)
    model.limit = limit
    model.run(10)
    rate, worst, _delay = model.run(200)
    assert worst <= limit and rate >= 950


@pytest.mark.parametrize("other", [1300, 100, 0])
def test_no_delay_while_one_candidate_keeps_up(other):
    assert Model(64, 1000, a=1300, b=other).run(60)[2] == 0


def test_long_statement_delays_nothing_while_it_runs_or_afterwards():
    model = Model(64, 600, a=1000, b=1000)
    model.run(5)
    model.capacities = {"a": 0, "b": 0}
    assert model.run(60)[2] == 0
    model.capacities = {"a": 1000, "b": 1000}
    assert model.run(60)[0] >= 0.98 * 600


@pytest.mark.parametrize("capacities", [{"a": 0}, {"a": 5000}])
def test_delay_ends_when_the_applier_is_stuck_or_keeps_up(capacities):
    model = Model(64, 1000, a=300)
    assert model.run(20)[2] > 0.1
    model.capacities = capacities
    model.run(5)
    assert model.throttle.delay == 0


def test_delay_ends_without_a_reachable_candidate():
    assert plan.next_throttle(plan.Throttle(0.2, "a", False), {}, 2.0, 1.0).delay == 0


def test_delay_never_exceeds_its_ceiling():
    assert Model(500, 1000, a=20).run(60)[2] == 1.0


def test_switchover_removes_the_backlog_and_keeps_it_away():
    model = Model(64, 2000, a=500)
    model.run(20)
    model.limit = 0
    model.run(4)
    rate, worst, _delay = model.run(5)
    assert worst < 0.25 and rate > 200


def test_server_that_a_failover_needs_catches_up_at_full_load():
    model = Model(64, 2000, a=500, old=0)
    model.rejoining = ["old"]
    assert model.run(20)[0] > 480
    model.capacities["old"] = 500
    assert model.run(50)[0] > 250
    assert model.needs("old") < model.limit


def test_transactions_of_a_loaded_dump_are_no_backlog():
    own, dump = (f"{digit * 32}:1-100" for digit in "12")
    assert position(0, *map(GtidSet.parse, (f"{own},{dump}", dump, own))) == (0, 200, 200)


def backlog(behind, rate):
    return Backlog().at(Position(0, behind, 0)).at(Position(1, behind + rate, rate))


@pytest.mark.parametrize(
    ("members", "threshold"),
    [
        ([(900, 500), (900, 500)], 500),
        ([(900, 500), (5900, 50)], 5500),
        ([(10, 500), (5900, 50)], None),
        ([(900, 0), (900, 0)], None),
        ([(90000, 50000)], None),
        ([], None),
    ],
)
def test_group_throttles_for_its_best_secondary(members, threshold):
    assert plan.group_threshold({str(n): backlog(*each) for n, each in enumerate(members)}, 2.0) == threshold


@pytest.mark.parametrize(("pause", "threshold"), [(1, 250), (2, None)])
def test_group_stays_throttled_through_a_short_pause_of_the_applier(pause, threshold):
    assert plan.group_threshold({"db2": backlog(900, 500).at(Position(1 + pause, 1500, 500))}, 2.0) == threshold
