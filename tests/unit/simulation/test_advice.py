# SPDX-License-Identifier: GPL-3.0-or-later
"""The advice leads to a whole cluster or to a request for consent. It is never refused, and never repeats for ever."""

from __future__ import annotations

import dataclasses
import math

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice import dry_runs, steps

from . import history, seams
from .scenario import PRIMARY, WITH_INCIDENTS, Fault, written
from .search import search

THREE, FIVE = written("Ax Ay Az", 1), written("Ax Ay Bx By Cx", 2)
NO_MANAGER = Fault("kill_runs", "", lasts=math.inf, after=0.1)


def lasting(kind, target=PRIMARY, value="", after=0.1):
    return Fault(kind, target, value, math.inf, after)


def lost(name):
    return lasting("power_off", name, "host")


def repaired(layout, *faults):
    """Return the playbooks that were run, and the other instructions."""
    found = history.run(dataclasses.replace(layout, faults=(NO_MANAGER, *faults)))
    assert not found.failure, found.describe()
    return found.actions


@pytest.mark.parametrize("layout", [THREE, FIVE, dataclasses.replace(THREE, acknowledgement="witness")])
def test_lost_primary_is_replaced_first(layout):
    assert repaired(layout, lasting("power_off", value="host", after=3), lasting("stop_keeper", "db2"))[0] == "failover"


def test_two_lost_hosts_lead_to_the_last_server():
    taken = repaired(THREE, lost("db1"), lost("db2"))
    assert taken[0].startswith("Start mysqld on db1, db2")
    assert taken[-1] == "last_server -e mysql_ha_survivor=db3 -e mysql_ha_decided_by=YOUR_NAME"


def test_emptied_primary_is_replaced_before_it_is_deployed():
    taken = repaired(THREE, lasting("empty_disk", after=3))
    assert taken[0].startswith("failover") and any(each.startswith("site") for each in taken[1:])


def test_lost_primary_beside_a_member_out_of_service_has_a_way_out():
    taken = repaired(THREE, lasting("take_out", "db2"), lasting("power_off", value="host", after=3))
    assert taken[-1].startswith("last_server -e mysql_ha_survivor=db3")


def test_keepers_are_started_although_none_is_left_to_report():
    stopped = (lasting("stop_keeper", name, after=3) for name in ("db1", "db2", "db3"))
    assert "on db1, db2, db3 (systemctl start lossless-mysql-ha-keeper)" in repaired(THREE, *stopped)[0]


def test_reinstalled_replica_does_not_acknowledge_after_a_rollback():
    assert not search([7_001_210]).failures


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(7_001_735, id="a switchover is interrupted before its record"),
        pytest.param(7_002_862, id="and the old primary loses its disk"),
        pytest.param(7_001_980, id="the only semi-sync replica is damaged"),
        pytest.param(7_001_532, id="a disk is lost after its acknowledgement"),
        pytest.param(7_003_215, id="both copies of a commit are off"),
        pytest.param(7_004_292, id="a new record would only describe a member anew"),
        pytest.param(7_004_985, id="all candidates are excluded from promotion"),
        pytest.param(7_005_104, id="the new primary needs a replica whose sidecar is down"),
        pytest.param(7_006_662, id="a member crashes during its automatic rebuild"),
        pytest.param(7_006_844, id="a failover registers a reinstalled server without its sidecar"),
        pytest.param(7_009_276, id="the old primary of an interrupted switchover must fetch from a witness"),
        pytest.param(7_009_952, id="the only successor of a damaged primary is out of service"),
        pytest.param(7_110_349, id="a replica is damaged while too few are left for any commit"),
    ],
)
def test_rare_history_ends_well(seed):
    found = search([seed])
    assert not found.failures, found


def test_advice_that_does_not_ask_the_planner_is_refused():
    def fail_over(_incident, why, **_options):
        return steps.Step(steps.FAILOVER, why, "Fail over.")

    with seams.applied([(dry_runs, "fail_over", fail_over)]):
        found = history.run(dataclasses.replace(THREE, faults=(NO_MANAGER, lost("db1"), lost("db2"))))
    assert found.code == "refused_advice"


@pytest.mark.extended
@pytest.mark.parametrize("count", [20, pytest.param(2000, marks=pytest.mark.long)])
def test_advice_works_with_up_to_three_faults(count):
    found = search(range(WITH_INCIDENTS, WITH_INCIDENTS + count))
    assert not found.failures, found
