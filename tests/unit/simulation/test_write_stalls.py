# SPDX-License-Identifier: GPL-3.0-or-later
"""A live primary that cannot commit is replaced, by the manager or by an operator who follows the refusals."""

from __future__ import annotations

import dataclasses
import math
import re

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import plan, stalled_replicas
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import write_stall
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import TIMED_OUT, NoAnswer, Observation
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import diagnose

from . import history, readings, seams
from .scenario import WITH_STALLS, Fault, as_witness, generate, written
from .search import search
from .world import World

THREE, FIVE = written("Ax Ay Az", 1), written("Ax Ay Bx By Cx", 2)
LAYOUTS = {
    "three": THREE,
    "five, with three managers": FIVE,
    "sidecars": dataclasses.replace(THREE, acknowledgement="witness"),
    "witness host": dataclasses.replace(THREE, members=(*THREE.members[:2], as_witness(THREE.members[2]))),
}
MOVES_OFF = [(write_stall, "limit_of", lambda config: math.inf)]


def run(layout, *faults):
    found = history.run(dataclasses.replace(layout, faults=faults))
    assert not found.failure, found.describe()
    return found


def outage(found, fault):
    began = next(e.at for e in found.events if e.who == "FAULT" and e.text.startswith(fault))
    leases = (e.at for e in found.events if e.text == "has the lease" and e.who != "keeper db1")
    return next(leases, math.inf) - began


@pytest.mark.parametrize("layout", LAYOUTS)
@pytest.mark.parametrize("fault", ["hang_disk", "stop_keeper"])
def test_writes_resume_without_an_operator(layout, fault):
    found = run(LAYOUTS[layout], Fault(fault, lasts=20))
    assert 9 < outage(found, fault) <= 13 and (found.promotions, found.actions) == (1, ()), found.describe()
    assert ("restarting mysql" in found.describe(full=True)) == (fault == "hang_disk"), "a switchover needs no restart"


def test_primary_that_a_switchover_left_as_a_replica_is_replaced():
    found = run(THREE, Fault("abandon_switchover", "db2"))
    assert outage(found, "abandon") <= 13 and (found.promotions, found.actions) == (1, ()), found.describe()


@pytest.mark.parametrize("fault", ["hang_disk", "stop_keeper"])
def test_operator_replaces_a_live_primary_once(fault):
    with seams.applied(MOVES_OFF):
        assert not run(THREE, Fault(fault, lasts=20)).promotions
        again = Fault("replace_primary", "db1", after=6)
        assert run(THREE, Fault(fault, lasts=20), again, again).promotions == 1


def test_all_managers_together_move_once_per_cooldown():
    assert run(FIVE, Fault("stop_keeper", lasts=15), Fault("stop_keeper", lasts=20, after=25)).promotions == 1
    assert run(FIVE, Fault("crash", lasts=5), Fault("stop_keeper", lasts=20, after=25)).promotions == 2


def test_stalled_replica_that_the_quorum_does_not_need_delays_nothing():
    faults = Fault("hang_disk", "db2", lasts=30), Fault("crash", lasts=20, after=4)
    assert outage(run(FIVE, *faults), "crash") < 3.5
    with seams.applied([(stalled_replicas, "dispensable", lambda *arguments: set())]):
        assert outage(history.run(dataclasses.replace(FIVE, faults=faults)), "crash") > 8


def test_manager_fences_an_old_primary_without_a_keeper_so_that_the_next_failover_works():
    found = run(FIVE, Fault("stop_keeper", lasts=30), Fault("hang", lasts=4), Fault("crash", lasts=5, after=12))
    assert found.promotions == 2 and "the manager has fenced it" in found.describe(full=True)


def advised(request, observation):
    """Return the runs that a refusal of this request advises; None if it is not refused."""
    found = plan.check_preconditions(request, observation, diagnose(observation))
    if not isinstance(found, Refusal):
        return None
    text = " ".join(reason.next_step for reason in found.reasons)
    named = re.search(r"mysql_ha_replace_primary=(\w+)", text)
    runs = [plan.Request(plan.PLANNED)] if "mysql_ha.switchover" in text else []
    return runs + [plan.Request(plan.EMERGENCY, replace_primary=named[1] if named else "")] * ("ha.failover" in text)


def test_no_two_refusals_point_at_each_other():
    tick, observations = World.tick, []

    def observe(world):
        tick(world)
        if int(world.scheduler.now * 4) % 6 == 0:
            host, servers = next(iter(scenario.control_hosts)), [world.servers[m.name] for m in scenario.members]
            answers = {
                s.name: readings.state(world, s, s.name) if world.answers(host, s) else NoAnswer(s.name, TIMED_OUT, "")
                for s in servers
            }
            observations.append(Observation(scenario.members, answers))

    with seams.applied([(World, "tick", observe)]):
        for seed in range(WITH_STALLS, WITH_STALLS + 12):
            scenario = generate(seed)
            history.run(scenario)

    def longest(request, observation, before=()):
        assert request not in before, (before, diagnose(observation).reasons)
        runs = advised(request, observation) or ()
        return 1 + max((longest(each, observation, (*before, request)) for each in runs), default=0)

    lengths = {longest(plan.Request(mode), each) for each in observations for mode in (plan.PLANNED, plan.EMERGENCY)}
    assert lengths == {1, 2, 3}


@pytest.mark.extended
@pytest.mark.parametrize("count", [20, pytest.param(2000, marks=pytest.mark.long)])
def test_guarantees_hold_with_other_faults(count):
    found = search(range(WITH_STALLS, WITH_STALLS + count))
    assert not found.failures, found
