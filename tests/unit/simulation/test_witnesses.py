# SPDX-License-Identifier: GPL-3.0-or-later
"""Histories with witnesses keep the guarantees, and end with a whole cluster."""

from __future__ import annotations

import dataclasses
import os

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import DISK, WITNESS

from . import history
from .scenario import WITH_WITNESSES, Fault, as_witness, written
from .search import search


def with_a_witness(places, k, *faults):
    """The last member is the witness."""
    scenario = written(places, k, *faults)
    return dataclasses.replace(scenario, members=(*scenario.members[:-1], as_witness(scenario.members[-1])))


def two_servers_and_a_witness(*faults):
    return with_a_witness("Ax Bx Cx", 1, *faults)


def two_cities_and_a_witness(*faults):
    return with_a_witness("Ax Ay Bx By Cx", 2, *faults)


def with_sidecars(acknowledgement, *faults):
    return dataclasses.replace(written("Ax Ay Az", 1, *faults), acknowledgement=acknowledgement)


def test_generated_histories():
    summary = search(range(WITH_WITNESSES, WITH_WITNESSES + 15))
    assert not summary.failures, str(summary)
    assert sum(each.promotions for each in summary.outcomes) >= 5


@pytest.mark.long
@pytest.mark.timeout(3 * 3600)
def test_ten_thousand_generated_histories():
    summary = search(range(WITH_WITNESSES, WITH_WITNESSES + 10_000), len(os.sched_getaffinity(0)))
    assert not summary.failures, str(summary)


@pytest.mark.parametrize(
    ("scenario", "promotions"),
    [
        pytest.param(
            two_servers_and_a_witness(Fault("slow_receiver", "db2", lasts=4), Fault("crash", lasts=12, after=2)),
            1,
            id="only the witness has the last commits",
        ),
        pytest.param(
            two_servers_and_a_witness(Fault("isolate", value="city", lasts=12)), 1, id="primary's city is cut off"
        ),
        pytest.param(two_servers_and_a_witness(Fault("power_off", "db2", "city", lasts=12)), 0, id="replica is lost"),
        pytest.param(two_servers_and_a_witness(Fault("power_off", "db3", "city", lasts=12)), 0, id="witness is lost"),
        pytest.param(
            two_servers_and_a_witness(Fault("cut_link", "db1", "db2", lasts=15)),
            0,
            id="only the link between the servers is cut",  # hapostgres/pg_auto_failover#997
        ),
        pytest.param(
            two_cities_and_a_witness(Fault("isolate", value="city", lasts=12)),
            1,
            id="the primary is in the minority",  # EnterpriseDB/repmgr#497
        ),
        pytest.param(
            with_sidecars(WITNESS, Fault("crash_sidecar", "db2", lasts=6), Fault("crash", lasts=20, after=1)),
            1,
            id="a sidecar is down when the primary dies",
        ),
        pytest.param(
            with_sidecars(
                DISK,
                Fault("change_acknowledgement"),
                Fault("crash", lasts=8, after=8),
                Fault("change_acknowledgement", after=25),
            ),
            1,
            id="to sidecars and back",
        ),
    ],
)
def test_situation_needs_no_operator(scenario, promotions):
    ended = history.run(scenario)
    assert (ended.failure, ended.promotions, ended.actions) == ("", promotions, ()), ended.describe()


@pytest.mark.parametrize(
    ("places", "level"), [("Ax Bx By Bz", "city"), ("Ax Ay Az Aw", "host")], ids=["without its journal", "with it"]
)
def test_old_primary_that_a_switchover_may_have_demoted_stays_registered(places, level):
    faults = (Fault("switch_over", "db2"), Fault("isolate", "db1", value=level, lasts=14, after=5, at_change=14))
    ended = history.run(with_a_witness(places, 2, *faults))
    assert (ended.failure, ended.promotions, ended.actions) == ("", 1, ()), ended.describe()
    assert any(event.text == "writes record 2.2: k=2 of db1, db3, db4" for event in ended.events), ended.describe()
