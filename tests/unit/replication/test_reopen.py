# SPDX-License-Identifier: GPL-3.0-or-later
"""Making a restarted primary writable again automatically, on the simulated cluster of the convergence tests."""

from __future__ import annotations

import dataclasses
import sys
from pathlib import Path
from typing import Any

import pytest

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import reopen, steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.plan import Settled
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import Situation
from simulated_cluster import World, desired_state, lossless, uuid
from test_plan import run


def restarted(n: int = 2, k: int = 1) -> tuple[World, Any]:
    """Return a restarted primary (read-only, semi-sync off, one unacknowledged commit) with its replicas back."""
    world = lossless(n + 1, k)
    world.p.writable = world.p.source_enabled = False
    world.p.restarted = True
    world.log.append(None)
    world.p.got = len(world.log)
    world._note_semi_sync_enabled()
    return world, desired_state(range(1, n + 2), k=1)


def codes(decision: Any) -> set[str]:
    assert isinstance(decision, Refusal), decision
    return set(decision.codes)


@pytest.mark.parametrize(("n", "k"), [(1, 1), (2, 1), (2, 2), (3, 2), (4, 2), (4, 3)])
def test_reopen_enables_semi_sync_writes_the_record_then_allows_writes(n: int, k: int) -> None:
    world, desired = restarted(n, k)
    decision, done = run(world, desired, decide=reopen.next_step)
    assert isinstance(decision, Settled)
    kinds = [type(step) for step in done]
    assert kinds[0] is steps.Arm
    assert kinds[-2:] == [steps.WriteTerm, steps.AllowWrites]
    assert done[0].k == k, "k comes from the membership record, not from the request"
    assert world.p.writable
    assert {step.name for step in done} == {"s1"}, "no other server is changed"


@pytest.mark.parametrize("kill", range(1, 9))
def test_reopen_killed_anywhere_has_the_same_result(kill: int) -> None:
    world, desired = restarted()
    decision, _done = run(world, desired, [kill], decide=reopen.next_step)
    assert isinstance(decision, Settled)
    assert world.p.writable


def test_one_of_two_replicas_is_enough_with_k_1() -> None:
    world, desired = restarted()
    world.hosts[3].silent = True
    world.hosts[3].receiver = "OFF"
    decision, _done = run(world, desired, decide=reopen.next_step)
    assert isinstance(decision, Settled)


def test_primary_stays_read_only_with_fewer_than_k_replicas() -> None:
    world, desired = restarted(3, 2)
    for number in (3, 4):
        world.hosts[number].receiver = "OFF"
    decision, done = run(world, desired, decide=reopen.next_step)
    assert codes(decision) == {"too_few_acknowledgers"}
    assert not done
    assert not world.p.writable


def test_site_asks_for_a_removed_replica_without_which_the_primary_cannot_reopen() -> None:
    world, _desired = restarted(2, 2)
    world.hosts[3].receiver = "OFF"
    decision, _done = run(world, desired_state((1, 2), k=1))
    assert codes(decision) == {"too_few_acknowledgers"}
    assert "Put s3 back in the inventory" in decision.reasons[0].next_step


def test_reopen_does_not_wait_for_a_lagging_replica() -> None:
    world, desired = restarted()
    world.hosts[2].got = 0
    _decision, done = run(world, desired, decide=reopen.next_step)
    (row,) = (step for step in done if isinstance(step, steps.WriteTerm))
    assert row.holders == ("s3",)


def test_reopen_keeps_the_registered_locations() -> None:
    world, desired = restarted()
    places = {m.name: m.zone for m in world.row_of(world.p).members}  # type: ignore[union-attr]
    bare = dataclasses.replace(
        desired, members=tuple(dataclasses.replace(m, zone="", city="") for m in desired.members)
    )
    _decision, done = run(world, bare, decide=reopen.next_step)
    (row,) = (step.row for step in done if isinstance(step, steps.WriteTerm))
    assert {m.name: m.zone for m in row.members} == places


def test_manually_closed_primary_stays_read_only() -> None:
    world, desired = restarted()
    world.p.restarted = False
    world.p.source_enabled = True
    decision, done = run(world, desired, decide=reopen.next_step)
    assert codes(decision) == {"closed_by_hand"}
    assert not done


def abandoned() -> tuple[World, Any]:
    """Return a cluster with k=2 whose switchover to s2 was abandoned after it had demoted s1 and re-pointed s3."""
    world, desired = restarted(2, 2)
    world.p.restarted = False
    world.p.source = world.hosts[3].source = 2
    world.p.receiver = world.hosts[2].receiver = "OFF"
    world.hosts[2].source = 0
    return world, desired


@pytest.mark.parametrize("kill", range(1, 20))
def test_demoted_primary_takes_its_replicas_back_and_loses_its_source_after_a_new_record(kill: int) -> None:
    world, desired = abandoned()
    before = world.row_of(world.p).revision
    decision, _done = run(world, desired, [kill], decide=reopen.next_step)
    assert isinstance(decision, Settled)
    assert world.p.writable and world.row_of(world.p).revision > before
    assert [host.source for host in world.hosts.values()] == [0, 1, 1]


@pytest.mark.parametrize("standby", [False, True], ids=["semi-sync replica", "standby"])
def test_no_replica_is_taken_back_while_a_server_that_may_have_been_promoted_is_unreachable(standby: bool) -> None:
    world, desired = abandoned()
    world.hosts[2].silent = not standby
    situation = world.observe(desired)
    distant = dataclasses.replace(desired.members[2], name="s9", server_uuid=uuid(9), acknowledges=False, standby=True)
    row = dataclasses.replace(situation.term, members=(*situation.term.members, *([distant] if standby else [])))
    states = {name: dataclasses.replace(state, term=row) for name, state in situation.observation.states.items()}
    seen = dataclasses.replace(situation.observation, answers={**situation.observation.answers, **states})
    assert codes(reopen.next_step(Situation(seen, situation.facts), desired)) == {"too_few_acknowledgers"}


def test_writable_primary_is_not_changed() -> None:
    world = lossless(3)
    assert isinstance(reopen.next_step(world.observe(desired_state((1, 2, 3))), desired_state((1, 2, 3))), Settled)


def test_replicated_transactions_of_another_member_count_as_a_promotion() -> None:
    """That member accepted writes before its membership record existed, and clients may have received an OK."""
    world, desired = restarted()
    situation = world.observe(desired)
    states = situation.observation.states
    there = dataclasses.replace(states["s2"], executed=states["s2"].executed | GtidSet.parse(f"{uuid(3)}:1"))
    seen = dataclasses.replace(situation.observation, answers={**states, "s2": there})
    assert codes(reopen.next_step(Situation(seen, situation.facts), desired)) == {"promotion_begun"}


@pytest.mark.parametrize(("missed_the_promotion", "registered"), [(True, False), (False, False), (True, True)])
def test_transactions_of_an_old_primary_block_reopen_unless_their_holder_missed_the_failover(
    missed_the_promotion: bool, registered: bool
) -> None:
    """s1 inherited s3:1-5 from the old primary s3, and s4 has s3:6 too. If s4 is registered, s3 has continued since."""
    world, desired = restarted(3)
    situation = world.observe(desired)
    inherited = GtidSet.parse(f"{uuid(3)}:1-5")
    members = tuple(dataclasses.replace(m, acknowledges=registered or m.name != "s4") for m in situation.term.members)
    row = dataclasses.replace(situation.term, members=members, inherited=str(inherited))
    states = {
        name: dataclasses.replace(state, executed=state.executed | inherited, term=row)
        for name, state in situation.observation.states.items()
    }
    of_this_term = GtidSet() if missed_the_promotion else states["s4"].executed
    states["s4"] = dataclasses.replace(states["s4"], executed=of_this_term | GtidSet.parse(f"{uuid(3)}:1-6"))
    facts = {**situation.facts, "s1": dataclasses.replace(situation.facts["s1"], promotions=(row,))}
    decision = reopen.next_step(Situation(dataclasses.replace(situation.observation, answers=states), facts), desired)
    if missed_the_promotion and not registered:
        assert isinstance(decision, steps.Arm)
    else:
        assert codes(decision) == {"promotion_begun"}


def test_errant_transaction_on_a_replica_does_not_block_reopen() -> None:
    world, desired = restarted()
    world.hosts[3].errant = 2
    decision, _done = run(world, desired, decide=reopen.next_step)
    assert isinstance(decision, Settled)
