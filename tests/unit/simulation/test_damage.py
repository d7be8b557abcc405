# SPDX-License-Identifier: GPL-3.0-or-later
"""A damaged server is not elected, overwrites no better copy, still counts for the quorum, and is rebuilt."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import safeguards
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Fitness

from . import history, seams
from .scenario import WITH_DAMAGE, Fault, written
from .search import search

THREE, FIVE = written("Ax Ay Az", 1), written("Ax Ay Bx By Cx", 2)
KEPT = "no automatic rebuild"


def run(layout, *faults):
    found = history.run(dataclasses.replace(layout, faults=faults))
    assert not found.failure, found.describe()
    return found


def clones(found):
    return [(each.who, each.text.split()[-1]) for each in found.events if each.text.startswith("is cloned from")]


def leases(found):
    return [each.who.split()[-1] for each in found.events if each.text == "has the lease"]


@pytest.mark.parametrize("layout", [THREE, FIVE, dataclasses.replace(THREE, acknowledgement="witness")])
def test_damaged_replica_is_rebuilt_once_without_an_operator(layout):
    found = run(layout, Fault("damage", "db2", lasts=0.1))
    assert [name for name, _donor in clones(found)] == ["db2"] and (found.promotions, found.actions) == (0, ())


def test_damaged_primary_loses_its_role_and_is_rebuilt():
    found = run(THREE, Fault("damage", lasts=0.1))
    assert [name for name, _donor in clones(found)] == ["db1"] and (found.promotions, found.actions) == (1, ())


def test_two_damaged_replicas_are_rebuilt_in_turn():
    found = run(THREE, Fault("damage", "db2", lasts=0.1), Fault("damage", "db3", lasts=0.1, after=0))
    assert (clones(found), leases(found), found.actions) == ([("db2", "db1"), ("db3", "db1")], ["db1"], ())


def test_damaged_replica_is_not_elected_but_passes_on_what_only_it_has():
    faults = (
        Fault("damage", "db2", KEPT, lasts=0.1),
        Fault("cut_link", "db1", "db3", lasts=6),
        Fault("power_off", value="host", lasts=12, after=1.5),
    )
    found = run(THREE, *faults)
    assert (leases(found), found.actions) == (["db1", "db3"], ("repair", "rebuild -e mysql_ha_rebuild=db2"))
    with seams.applied([(Fitness, "rank", 0)]):
        assert leases(history.run(dataclasses.replace(THREE, faults=faults)))[1] == "db2"


def test_writes_resume_on_a_damaged_server_if_there_is_no_other():
    damage = (Fault("damage", name, KEPT, lasts=0.1, after=0.1) for name in ("db2", "db3"))
    assert leases(run(THREE, *damage, Fault("crash", lasts=10)))[:2] == ["db1", "db2"]


def test_donor_with_unknown_damage_is_found_before_it_is_copied():
    faults = Fault("damage", "db1", lasts=60), Fault("damage", "db2", lasts=0.1)
    assert sorted(name for name, _donor in clones(run(THREE, *faults))) == ["db1", "db2"]
    with seams.applied([(safeguards, "verify_donor", lambda *arguments, within: None)]):
        assert history.run(dataclasses.replace(THREE, faults=faults)).code == "overwritten"


@pytest.mark.extended
@pytest.mark.parametrize("count", [20, pytest.param(2000, marks=pytest.mark.long)])
def test_guarantees_hold_with_other_faults(count):
    found = search(range(WITH_DAMAGE, WITH_DAMAGE + count))
    assert not found.failures, found
