# SPDX-License-Identifier: GPL-3.0-or-later
"""A stopped semi-sync replica returns to its primary only if no other server can have been promoted."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import plan, steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import reattachment
from ansible_collections.lossless.mysql_ha.tests.unit.replication.simulated_cluster import desired_state, lossless, uuid


def cluster(size, k, stopped, unreachable=()):
    world, desired = lossless(size, k), desired_state(tuple(range(1, size + 1)), k=k)
    for number in stopped:
        world.hosts[number].receiver, world.hosts[number].replica_active = "OFF", False
    for number in unreachable:
        world.hosts[number].silent = True
    return world.observe(desired), desired


def doubt(situation, *, locked=True, **changed):
    states = {**situation.observation.states, **changed}
    return reattachment.doubt(uuid(2), situation.term, states["s1"], states.values(), locked=locked)


@pytest.mark.parametrize(
    ("size", "k", "stopped", "unreachable"),
    [
        pytest.param(3, 1, (2,), (3,), id="no new primary could commit without it"),
        pytest.param(5, 1, (2,), (4, 5), id="k others acknowledge"),
        pytest.param(5, 2, (2, 3), (4, 5), id="too few are unreachable"),
        pytest.param(4, 1, (2, 3, 4), (), id="all are reachable"),
    ],
)
def test_replica_returns(size, k, stopped, unreachable):
    assert doubt(cluster(size, k, stopped, unreachable)[0]) == ""


def test_replica_stays_stopped_if_the_unreachable_ones_could_commit():
    situation, _desired = cluster(4, 1, (2,), (3, 4))
    assert doubt(situation) == "s3, s4 are unreachable, and one of them may have been promoted"


def test_replica_stays_stopped_if_another_has_transactions_of_a_new_primary():
    situation, _desired = cluster(4, 1, (2, 3), (4,))
    state = situation.observation.states["s3"]
    ahead = dataclasses.replace(state, executed=state.executed | GtidSet.parse(f"{uuid(4)}:1"))
    assert doubt(situation, s3=ahead) == f"s3 has {uuid(4)}:1, which s1 lacks"


def test_promotion_in_progress_counts_unless_the_caller_holds_the_locks():
    situation, _desired = cluster(4, 1, (2, 4))
    state = situation.observation.states["s3"]
    moved = dataclasses.replace(state, receiver=dataclasses.replace(state.receiver, source_uuid=uuid(4)))
    assert doubt(situation, s3=moved) == ""
    assert doubt(situation, s3=moved, locked=False) == "s3 takes part in the promotion of another server"


def test_convergence_does_not_start_a_replica_in_doubt():
    assert isinstance(plan.next_step(*cluster(3, 1, (2,), (3,))), steps.StartThreads)
    refusal = plan.next_step(*cluster(4, 1, (2,), (3, 4)))
    assert isinstance(refusal, Refusal)
    assert [reason.code for reason in refusal.reasons] == ["primary_in_doubt"]


@pytest.mark.parametrize(
    "hindrance", ["", "the old primary is online", "it was not re-pointed", "a member is unreachable", "incomplete"]
)
def test_replica_returns_to_a_successor_only_if_the_promotion_stands(hindrance):
    situation, _desired = cluster(4, 1, (3, 4), (4,) if hindrance == "a member is unreachable" else ())
    states = dict(situation.observation.states)
    old, new, own = states["s1"], states["s2"], states["s3"]
    executed = old.executed | GtidSet.parse(f"{uuid(1)}:9999" if hindrance == "incomplete" else "")
    states["s1"] = dataclasses.replace(old, offline_mode=hindrance != "the old primary is online", executed=executed)
    states["s2"] = dataclasses.replace(new, read_only=False, super_read_only=False, semi_sync=old.semi_sync)
    if hindrance != "it was not re-pointed":
        host = next(m.host for m in situation.term.members if m.name == "s2")
        own = dataclasses.replace(own, receiver=dataclasses.replace(own.receiver, source_host=host))
    found = reattachment.waiting_successor(own, situation.term, states.values())
    assert found == (None if hindrance else states["s2"])
