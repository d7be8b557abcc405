# SPDX-License-Identifier: GPL-3.0-or-later
"""Read replicas, delayed replicas and never_promote in convergence and member operations, on the simulated cluster."""

from __future__ import annotations

import dataclasses
import functools
import sys
from pathlib import Path
from typing import Any

import pytest

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import member as operations
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import predict, reopen, steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.plan import Settled, next_step
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import Wish
from world import Host, World, account, lossless, member, uuid

READ = {"acknowledges": False}
DELAYED = {"acknowledges": False, "replication_delay": 3600}
NEVER = {"never_promote": True}


def inventory(count: int, k: int = 1, **roles: dict[str, Any]) -> Wish:
    return Wish(tuple(member(n, **roles.get(f"s{n}", {})) for n in range(1, count + 1)), k=k, ca="/ca.pem")


def run(world: World, wanted: Wish, decide: Any = next_step, kill_at: int = 0) -> tuple[Any, list[Any]]:
    """A client commits between any two effects. ``kill_at``: at that effect the step is left half done."""
    done: list[Any] = []
    effects = 0
    while len(done) < 60:
        decision = decide(world.look(wanted), wanted)
        if isinstance(decision, (Settled, Refusal)):
            return decision, done
        done.append(decision)
        for _effect in world.effects(decision, wanted):
            world.application()
            world.check()
            assert not world.blocked, "a commit waits for ever"
            effects += 1
            if effects == kill_at:
                break
    raise AssertionError(f"no end: {[step.sentence for step in done[-4:]]}")


def operation(name: str, target: str) -> Any:
    return functools.partial(operations.next_step, operations.Request(name, target))


def converged(count: int, k: int = 1, **roles: dict[str, Any]) -> tuple[World, Wish]:
    world, wanted = lossless(count, k), inventory(count, k, **roles)
    assert isinstance(run(world, wanted)[0], Settled)
    return world, wanted


def assert_as_wanted(world: World, wanted: Wish) -> None:
    row = world.row_of(world.p)
    assert row is not None
    replicas = wanted.members[1:]
    assert [m.name for m in row.acknowledgers] == [m.name for m in replicas if m.acknowledges]
    assert [m.name for m in row.read_replicas] == [m.name for m in replicas if not m.acknowledges]
    assert [h.name for h in world.active()] == [m.name for m in row.acknowledgers]
    assert [(h.name, h.applier, h.delay) for h in world.attached()] == [
        (m.name, "ON", m.replication_delay) for m in replicas
    ]
    assert run(world, wanted)[1] == []


def codes(end: Any) -> list[str]:
    assert isinstance(end, Refusal), end
    return [reason.code for reason in end.reasons]


CHANGES = {
    "becomes a read replica": (5, 2, {}, {"s5": READ}),
    "two at once": (5, 2, {}, {"s4": READ, "s5": DELAYED}),
    "acknowledges again": (5, 2, {"s5": READ}, {}),
    "the only acknowledger swaps with a read replica": (3, 1, {"s3": READ}, {"s2": READ}),
    "swap with k = n": (4, 2, {"s4": DELAYED}, {"s3": DELAYED}),
    "the delay changes": (3, 1, {"s3": DELAYED}, {"s3": {**DELAYED, "replication_delay": 60}}),
    "the delay is removed": (3, 1, {"s3": DELAYED}, {"s3": READ}),
    "a delayed replica acknowledges again": (3, 1, {"s3": DELAYED}, {}),
}


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_of_role_converges_wherever_it_is_interrupted(change: str) -> None:
    count, k, before, after = CHANGES[change]
    wanted = inventory(count, k, **after)
    for kill_at in range(25):
        world, _wanted = converged(count, k, **before)
        planned, end, _then = predict.plan(world.look(wanted), wanted)
        assert planned and isinstance(end, Settled)
        assert isinstance(run(world, wanted, kill_at=kill_at)[0], Settled)
        assert_as_wanted(world, wanted)


def test_a_change_that_was_interrupted_after_the_lock_can_be_taken_back() -> None:
    world = lossless(3)
    list(world.effects(next_step(world.look(inventory(3, s3=READ)), inventory(3, s3=READ)), inventory(3)))
    assert world.locked == {account(3)}
    run(world, inventory(3))
    assert_as_wanted(world, inventory(3))


def test_a_delay_that_was_set_by_hand_stays_with_a_warning() -> None:
    world, wanted = converged(4, s4=READ)
    delayed = world.attached()[-1]
    delayed.delay = 3600
    end, done = run(world, wanted)
    assert (done, delayed.delay) == ([], 3600)
    assert any("s4 has a SOURCE_DELAY that is not in the inventory" in warning for warning in end.warnings)


def test_a_first_deployment_has_its_read_replicas() -> None:
    world, wanted = World([Host(n) for n in (1, 2, 3, 4)], 1), inventory(4, s3=READ, s4=DELAYED)
    run(world, wanted)
    assert_as_wanted(world, wanted)


def test_a_new_read_replica_is_not_cloned_from_a_delayed_one_and_never_acknowledges() -> None:
    world = lossless(5, members=(1, 2, 3, 4))
    run(world, inventory(4, s4=DELAYED))
    wanted = inventory(5, s4=DELAYED, s5=READ)
    _end, done = run(world, wanted)
    assert [step.donor for step in done if isinstance(step, steps.Clone)] == ["s2"]
    assert not [step for step in done if isinstance(step, (steps.Acknowledge, steps.WaitReceived))]
    assert_as_wanted(world, wanted)


def test_a_read_replica_that_is_down_is_left_alone() -> None:
    world, wanted = converged(4, s4=READ)
    world.hosts[4].silent = True
    end, done = run(world, wanted)
    assert done == [] and "s4 does not answer" in end.warnings[0]


def test_an_unreachable_acknowledger_becomes_a_read_replica_and_follows_when_it_returns() -> None:
    world, wanted = lossless(4), inventory(4, s4=READ)
    world.hosts[4].silent = True
    assert isinstance(run(world, wanted)[0], Settled)
    assert account(4) in world.locked
    world.hosts[4].silent = False
    assert isinstance(run(world, wanted, operation(operations.FOLLOW, "s4"))[0], Settled)
    assert_as_wanted(world, wanted)


def test_the_last_acknowledger_that_answers_stays_one() -> None:
    world = lossless(3)
    world.hosts[2].silent, world.hosts[2].receiver = True, "OFF"
    end, done = run(world, inventory(3, s3=READ))
    assert (codes(end), done) == (["too_few_acknowledgers"], [])


@pytest.mark.parametrize(
    ("wanted", "code"),
    [
        (inventory(3, 2, s3=READ), "acknowledgements_impossible"),
        (inventory(3, s3={"replication_delay": 5}), "delayed_replica_acknowledges"),
        (inventory(3, s3={**READ, "replication_delay": -1}), "replication_delay_invalid"),
        (inventory(3, s2=NEVER, s3=NEVER), "nothing_promotable"),
        (inventory(3, s2=NEVER, s3=READ), "nothing_promotable"),
    ],
)
def test_an_impossible_inventory_is_refused_before_anything_changes(wanted: Wish, code: str) -> None:
    end, done = run(lossless(3, wanted.k), wanted)
    assert (codes(end)[0], done) == (code, [])


def test_check_mode_warns_when_read_replicas_leave_a_single_acknowledger() -> None:
    wanted = inventory(4, s3=READ, s4=READ)
    _steps, end, then = predict.plan(lossless(4).look(wanted), wanted)
    assert (then.term.n, then.term.k) == (1, 1)
    assert "one more acknowledger stops writes" in end.warnings[0] and "no failover" in end.warnings[1]


def test_k_is_not_lowered_and_no_read_replica_steps_in_when_the_only_acknowledger_dies() -> None:
    world, wanted = converged(3, s3=READ)
    world.hosts[2].silent, world.hosts[2].receiver = True, "OFF"
    assert run(world, wanted)[1] == []
    assert world.p.wait_count == 1 and not world.commit()


def test_the_first_primary_is_one_that_may_be_promoted() -> None:
    world, wanted = World([Host(n) for n in (1, 2, 3)], 1), inventory(3, s1=NEVER)
    assert predict.plan(world.look(wanted), wanted)[1].primary == "s2"
    assert codes(run(world, dataclasses.replace(wanted, primary="s1"))[0]) == ["never_promoted"]


def test_an_acknowledger_that_is_never_promoted_is_warned_of() -> None:
    end, _done = run(lossless(3), inventory(3, s3=NEVER))
    assert "s3 acknowledges and is never promoted" in end.warnings[0]


@pytest.mark.parametrize("role", [READ, DELAYED])
def test_taken_out_and_brought_back_it_is_still_a_read_replica(role: dict[str, Any]) -> None:
    world, wanted = converged(3, s3=role)
    run(world, wanted, operation(operations.TAKE_OUT, "s3"))
    assert run(world, wanted)[1] == []
    # A manager whose configuration is older than the term row asks for it.
    run(world, inventory(3), operation(operations.BRING_BACK, "s3"))
    assert not world.row_of(world.p).out_of_service
    assert_as_wanted(world, wanted)


def test_bringing_back_a_delayed_replica_does_not_wait_for_its_applier() -> None:
    world, wanted = converged(3, s3=DELAYED)
    run(world, wanted, operation(operations.TAKE_OUT, "s3"))
    for _number in range(200):
        world.commit()
    _end, done = run(world, wanted, operation(operations.BRING_BACK, "s3"))
    assert [type(step) for step in done] == [steps.WriteTerm]


# --- what a manager does by itself -----------------------------------------------------------------------------------
def strayed(role: dict[str, Any], **host: Any) -> tuple[World, Wish]:
    world, wanted = converged(4, s4=role)
    world.hosts[4] = dataclasses.replace(world.hosts[4], source=2, receiver="CONNECTING", **host)
    return world, wanted


def test_a_strayed_read_replica_is_repointed_without_waiting() -> None:
    world, wanted = strayed(DELAYED)
    _end, done = run(world, wanted, operation(operations.FOLLOW, "s4"))
    assert [(type(step), step.wait) for step in done] == [(steps.Repoint, False)]
    assert_as_wanted(world, wanted)


def test_a_stopped_applier_is_not_started() -> None:
    world, wanted = strayed(DELAYED, applier="OFF")
    end, done = run(world, wanted, operation(operations.FOLLOW, "s4"))
    assert (codes(end), done) == (["replica_stopped"], [])


@pytest.mark.parametrize(("role", "applier"), [(READ, "ON"), (DELAYED, "OFF")])
def test_one_that_is_ahead_is_stopped_and_the_command_is_named(role: dict[str, Any], applier: str) -> None:
    world, wanted = strayed(role, errant=1)
    end, _done = run(world, wanted, operation(operations.FOLLOW, "s4"))
    assert (world.hosts[4].receiver, world.hosts[4].applier, world.hosts[4].source) == ("OFF", applier, 2)
    assert end.reasons[-1].code == "errant_transactions"
    assert "lossless.mysql_ha.rejoin -e mysql_ha_returning=s4" in end.reasons[-1].next_step


def test_two_that_are_ahead_can_be_cloned_one_after_the_other() -> None:
    world, wanted = converged(5, s4=READ, s5=READ)
    world.hosts[4].errant = world.hosts[5].errant = 1
    first = dataclasses.replace(wanted, expendable=frozenset({"s4"}))
    assert codes(run(world, first)[0]) == ["errant_transactions"]
    run(world, dataclasses.replace(first, untouched=frozenset({"s5"})))
    assert (world.hosts[4].errant, world.hosts[5].errant) == (0, 1)


def test_one_that_is_ahead_does_not_keep_a_restarted_primary_closed() -> None:
    world, wanted = converged(4, s4=READ)
    world.p.writable, world.p.restarted = False, True
    seen = world.look(wanted)
    state = seen.state("s4")
    ahead = dataclasses.replace(state, executed=state.executed | GtidSet.parse(f"{uuid(2)}:7"))
    observation = dataclasses.replace(seen.observation, answers={**seen.observation.answers, "s4": ahead})
    _steps, end, then = predict.plan(dataclasses.replace(seen, observation=observation), wanted, reopen.next_step)
    assert isinstance(end, Settled) and then.state("s1").writable
