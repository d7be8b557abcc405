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
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState
from simulated_cluster import Host, World, account, lossless, member, uuid

READ = {"acknowledges": False}
DELAYED = {"acknowledges": False, "replication_delay": 3600}
NEVER = {"never_promote": True}


def inventory(count: int, k: int = 1, **roles: dict[str, Any]) -> DesiredState:
    return DesiredState(tuple(member(n, **roles.get(f"s{n}", {})) for n in range(1, count + 1)), k=k, ca="/ca.pem")


def run(world: World, desired: DesiredState, decide: Any = next_step, kill_at: int = 0) -> tuple[Any, list[Any]]:
    """Converge with a commit between any two effects. ``kill_at``: the effect at which the step is abandoned."""
    done: list[Any] = []
    effects = 0
    while len(done) < 60:
        decision = decide(world.observe(desired), desired)
        if isinstance(decision, (Settled, Refusal)):
            return decision, done
        done.append(decision)
        for _effect in world.effects(decision, desired):
            world.application()
            world.check()
            assert not world.blocked, "a commit waits for ever"
            effects += 1
            if effects == kill_at:
                break
    raise AssertionError(f"no end: {[step.sentence for step in done[-4:]]}")


def operation(name: str, target: str) -> Any:
    return functools.partial(operations.next_step, operations.Request(name, target))


def converged(count: int, k: int = 1, **roles: dict[str, Any]) -> tuple[World, DesiredState]:
    world, desired = lossless(count, k), inventory(count, k, **roles)
    assert isinstance(run(world, desired)[0], Settled)
    return world, desired


def assert_desired_state(world: World, desired: DesiredState) -> None:
    row = world.row_of(world.p)
    assert row is not None
    replicas = desired.members[1:]
    assert [m.name for m in row.acknowledgers] == [m.name for m in replicas if m.acknowledges]
    assert [m.name for m in row.read_replicas] == [m.name for m in replicas if not m.acknowledges]
    assert [h.name for h in world.active()] == [m.name for m in row.acknowledgers]
    assert [(h.name, h.applier, h.delay) for h in world.attached()] == [
        (m.name, "ON", m.replication_delay) for m in replicas
    ]
    assert run(world, desired)[1] == []


def codes(end: Any) -> list[str]:
    assert isinstance(end, Refusal), end
    return [reason.code for reason in end.reasons]


CHANGES = {
    "becomes a read replica": (5, 2, {}, {"s5": READ}),
    "two at once": (5, 2, {}, {"s4": READ, "s5": DELAYED}),
    "acknowledges again": (5, 2, {"s5": READ}, {}),
    "the only semi-sync replica swaps with a read replica": (3, 1, {"s3": READ}, {"s2": READ}),
    "swap with k = n": (4, 2, {"s4": DELAYED}, {"s3": DELAYED}),
    "the delay changes": (3, 1, {"s3": DELAYED}, {"s3": {**DELAYED, "replication_delay": 60}}),
    "the delay is removed": (3, 1, {"s3": DELAYED}, {"s3": READ}),
    "a delayed replica acknowledges again": (3, 1, {"s3": DELAYED}, {}),
}


@pytest.mark.extended
@pytest.mark.parametrize("change", CHANGES)
def test_a_change_of_role_converges_wherever_it_is_interrupted(change: str) -> None:
    count, k, before, after = CHANGES[change]
    desired = inventory(count, k, **after)
    for kill_at in range(25):
        world, _wanted = converged(count, k, **before)
        planned, end, _then = predict.plan(world.observe(desired), desired)
        assert planned and isinstance(end, Settled)
        assert isinstance(run(world, desired, kill_at=kill_at)[0], Settled)
        assert_desired_state(world, desired)


def test_role_change_interrupted_after_the_account_lock_can_be_reverted() -> None:
    world = lossless(3)
    list(world.effects(next_step(world.observe(inventory(3, s3=READ)), inventory(3, s3=READ)), inventory(3)))
    assert world.locked == {account(3)}
    run(world, inventory(3))
    assert_desired_state(world, inventory(3))


def test_manual_delay_is_kept_with_a_warning() -> None:
    world, desired = converged(4, s4=READ)
    delayed = world.attached()[-1]
    delayed.delay = 3600
    end, done = run(world, desired)
    assert (done, delayed.delay) == ([], 3600)
    assert any("s4 has a SOURCE_DELAY that is not in the inventory" in warning for warning in end.warnings)


@pytest.mark.parametrize("role", [{}, READ])
def test_delay_that_is_removed_while_the_replica_is_unreachable_is_removed_by_the_next_run(
    role: dict[str, Any],
) -> None:
    world, _desired = converged(4, s4=DELAYED)
    desired = inventory(4, s4=role)
    world.hosts[4].silent = True
    run(world, desired)
    assert [(m.name, m.replication_delay) for m in world.row_of(world.p).read_replicas] == [("s4", 3600)]
    world.hosts[4].silent = False
    run(world, desired)
    assert world.hosts[4].delay == 0
    assert_desired_state(world, desired)


def test_delay_is_removed_although_another_change_writes_the_record_first() -> None:
    world, _desired = converged(5, 2, s5=DELAYED)
    run(world, inventory(5, 1, s5=READ))
    assert world.hosts[5].delay == 0


def test_a_first_deployment_has_its_read_replicas() -> None:
    world, desired = World([Host(n) for n in (1, 2, 3, 4)], 1), inventory(4, s3=READ, s4=DELAYED)
    run(world, desired)
    assert_desired_state(world, desired)


def test_a_new_read_replica_is_not_cloned_from_a_delayed_one_and_never_acknowledges() -> None:
    world = lossless(5, members=(1, 2, 3, 4))
    run(world, inventory(4, s4=DELAYED))
    desired = inventory(5, s4=DELAYED, s5=READ)
    _end, done = run(world, desired)
    assert [step.donor for step in done if isinstance(step, steps.Clone)] == ["s2"]
    assert not [step for step in done if isinstance(step, (steps.Acknowledge, steps.WaitReceived))]
    assert_desired_state(world, desired)


def test_unreachable_read_replica_is_skipped() -> None:
    world, desired = converged(4, s4=READ)
    world.hosts[4].silent = True
    end, done = run(world, desired)
    assert done == [] and "s4 is unreachable" in end.warnings[0]


def test_unreachable_semi_sync_replica_becomes_a_read_replica_and_replicates_on_return() -> None:
    world, desired = lossless(4), inventory(4, s4=READ)
    world.hosts[4].silent = True
    assert isinstance(run(world, desired)[0], Settled)
    assert account(4) in world.locked
    world.hosts[4].silent = False
    assert isinstance(run(world, desired, operation(operations.FOLLOW, "s4"))[0], Settled)
    assert_desired_state(world, desired)


def test_last_reachable_semi_sync_replica_keeps_its_role() -> None:
    world = lossless(3)
    world.hosts[2].silent, world.hosts[2].receiver = True, "OFF"
    end, done = run(world, inventory(3, s3=READ))
    assert (codes(end), done) == (["too_few_acknowledgers"], [])


@pytest.mark.parametrize(
    ("desired", "code"),
    [
        (inventory(3, 2, s3=READ), "acknowledgements_impossible"),
        (inventory(3, s3={"replication_delay": 5}), "delayed_replica_acknowledges"),
        (inventory(3, s3={**READ, "replication_delay": -1}), "replication_delay_invalid"),
        (inventory(3, s2=NEVER, s3=NEVER), "nothing_promotable"),
        (inventory(3, s2=NEVER, s3=READ), "nothing_promotable"),
    ],
)
def test_an_impossible_inventory_is_refused_before_anything_changes(desired: DesiredState, code: str) -> None:
    end, done = run(lossless(3, desired.k), desired)
    assert (codes(end)[0], done) == (code, [])


def test_check_mode_warns_if_only_one_semi_sync_replica_remains() -> None:
    desired = inventory(4, s3=READ, s4=READ)
    _steps, end, then = predict.plan(lossless(4).observe(desired), desired)
    assert (then.term.n, then.term.k) == (1, 1)
    assert "one more semi-sync replica blocks writes" in end.warnings[0] and "no failover" in end.warnings[1]


def test_death_of_the_only_semi_sync_replica_changes_neither_k_nor_roles() -> None:
    world, desired = converged(3, s3=READ)
    world.hosts[2].silent, world.hosts[2].receiver = True, "OFF"
    assert run(world, desired)[1] == []
    assert world.p.wait_count == 1 and not world.commit()


def test_the_first_primary_is_one_that_may_be_promoted() -> None:
    world, desired = World([Host(n) for n in (1, 2, 3)], 1), inventory(3, s1=NEVER)
    assert predict.plan(world.observe(desired), desired)[1].primary == "s2"
    assert codes(run(world, dataclasses.replace(desired, primary="s1"))[0]) == ["never_promoted"]


def test_never_promote_semi_sync_replica_causes_no_warning() -> None:
    end, _done = run(lossless(3), inventory(3, s3=NEVER))
    assert end == Settled("s1")


@pytest.mark.parametrize("role", [READ, DELAYED])
def test_read_replica_keeps_its_role_when_taken_out_and_brought_back(role: dict[str, Any]) -> None:
    world, desired = converged(3, s3=role)
    run(world, desired, operation(operations.TAKE_OUT, "s3"))
    assert run(world, desired)[1] == []
    # The request comes from a manager whose configuration is older than the membership record.
    run(world, inventory(3), operation(operations.BRING_BACK, "s3"))
    assert not world.row_of(world.p).out_of_service
    assert_desired_state(world, desired)


def test_bringing_back_a_delayed_replica_does_not_wait_for_its_applier() -> None:
    world, desired = converged(3, s3=DELAYED)
    run(world, desired, operation(operations.TAKE_OUT, "s3"))
    for _number in range(200):
        world.commit()
    _end, done = run(world, desired, operation(operations.BRING_BACK, "s3"))
    assert [type(step) for step in done] == [steps.WriteTerm]


# --- automatic re-pointing by the manager ----------------------------------------------------------------------------
def with_wrong_source(role: dict[str, Any], **host: Any) -> tuple[World, DesiredState]:
    world, desired = converged(4, s4=role)
    world.hosts[4] = dataclasses.replace(world.hosts[4], source=2, receiver="CONNECTING", **host)
    return world, desired


def test_read_replica_with_the_wrong_source_is_repointed_without_waiting() -> None:
    world, desired = with_wrong_source(DELAYED)
    _end, done = run(world, desired, operation(operations.FOLLOW, "s4"))
    assert [(type(step), step.wait) for step in done] == [(steps.Repoint, False)]
    assert_desired_state(world, desired)


@pytest.mark.parametrize(("k", "repointed"), [(1, True), (2, False)])
def test_registered_replica_is_repointed_only_while_k_others_acknowledge(k: int, repointed: bool) -> None:
    world, desired = converged(3, k)
    world.hosts[3] = dataclasses.replace(world.hosts[3], source=2, receiver="CONNECTING")
    end, done = run(world, desired, operation(operations.FOLLOW, "s3"))
    assert [type(step) for step in done] == [steps.Repoint] * repointed
    assert isinstance(end, Settled) if repointed else codes(end) == ["too_few_acknowledgers"]


def test_a_stopped_applier_is_not_started() -> None:
    world, desired = with_wrong_source(DELAYED, applier="OFF")
    end, done = run(world, desired, operation(operations.FOLLOW, "s4"))
    assert (codes(end), done) == (["replica_stopped"], [])


@pytest.mark.parametrize(("role", "applier"), [(READ, "ON"), (DELAYED, "OFF")])
def test_read_replica_with_errant_gtids_is_stopped_with_a_rejoin_hint(role: dict[str, Any], applier: str) -> None:
    world, desired = with_wrong_source(role, errant=1)
    end, _done = run(world, desired, operation(operations.FOLLOW, "s4"))
    assert (world.hosts[4].receiver, world.hosts[4].applier, world.hosts[4].source) == ("OFF", applier, 2)
    assert end.reasons[-1].code == "errant_transactions"
    assert "lossless.mysql_ha.rejoin -e mysql_ha_returning=s4" in end.reasons[-1].next_step


def test_two_errant_read_replicas_can_be_cloned_in_turn() -> None:
    world, desired = converged(5, s4=READ, s5=READ)
    world.hosts[4].errant = world.hosts[5].errant = 1
    first = dataclasses.replace(desired, expendable=frozenset({"s4"}))
    assert codes(run(world, first)[0]) == ["errant_transactions"]
    run(world, dataclasses.replace(first, untouched=frozenset({"s5"})))
    assert (world.hosts[4].errant, world.hosts[5].errant) == (0, 1)


def test_member_that_another_run_has_registered_is_not_deregistered() -> None:
    world, desired = converged(4)
    stale = dataclasses.replace(desired, untouched=frozenset({"s4"}))
    assert isinstance(next_step(world.observe(desired), stale), Settled)


def test_errant_read_replica_does_not_keep_a_restarted_primary_read_only() -> None:
    world, desired = converged(4, s4=READ)
    world.p.writable, world.p.restarted = False, True
    seen = world.observe(desired)
    state = seen.state("s4")
    ahead = dataclasses.replace(state, executed=state.executed | GtidSet.parse(f"{uuid(2)}:7"))
    observation = dataclasses.replace(seen.observation, answers={**seen.observation.answers, "s4": ahead})
    _steps, end, then = predict.plan(dataclasses.replace(seen, observation=observation), desired, reopen.next_step)
    assert isinstance(end, Settled) and then.state("s1").writable
