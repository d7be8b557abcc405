# SPDX-License-Identifier: GPL-3.0-or-later
"""A member that mysql_clone seeds: how convergence treats it meanwhile, and how it is attached afterwards."""

from __future__ import annotations

import dataclasses
import sys
from pathlib import Path
from typing import Any

import pytest

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import (
    attach,
    effects,
    member,
    plan,
    predict,
    steps,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.plan import Settled, next_step
from simulated_cluster import World, account, desired_state, lossless

DESIRED = desired_state((1, 2, 3, 4))


def seeded(**changes: Any) -> World:
    """Return a cluster of db1 to db3 under writes, and s4, which has everything and no source."""
    world = lossless(4, 1, members=(1, 2, 3))
    host = world.hosts[4]
    host.got = len(world.log)
    for name, value in changes.items():
        setattr(host, name, value)
    return world


def seen(world: World, **facts: Any) -> Any:
    """Return the situation, with other facts for s4."""
    situation = world.observe(DESIRED)
    read = dict(situation.facts)
    read["s4"] = dataclasses.replace(read["s4"], **facts)
    return dataclasses.replace(situation, facts=read)


# --- convergence -----------------------------------------------------------------------------------------------------
def test_convergence_is_refused_while_a_server_is_being_cloned() -> None:
    decision = next_step(seen(seeded(), cloning="10.0.0.2:3306"), DESIRED)
    assert isinstance(decision, Refusal) and decision.codes == ("clone_in_progress",)
    assert not isinstance(next_step(seen(seeded()), DESIRED), Refusal), "the clone must be the only reason"


def test_convergence_is_refused_while_an_expendable_server_is_being_cloned() -> None:
    desired = dataclasses.replace(DESIRED, expendable=frozenset({"s4"}))
    decision = next_step(seen(seeded(), cloning="10.0.0.2:3306"), desired)
    assert isinstance(decision, Refusal) and decision.codes == ("clone_in_progress",)


def test_server_with_a_failed_clone_is_cloned_whatever_its_gtids() -> None:
    steps_, end, _after = predict.plan(seen(seeded(), wiped_by_clone=True), DESIRED)
    clones = [step for step in steps_ if isinstance(step, steps.Clone)]
    assert isinstance(end, Settled) and [(c.name, c.wipes) for c in clones] == [("s4", "")]
    steps_, _end, _after = predict.plan(seen(seeded()), DESIRED)
    assert not [step for step in steps_ if isinstance(step, steps.Clone)], "otherwise it needs no clone"


def test_bring_back_is_refused_after_a_failed_clone() -> None:
    world = lossless(4, 1)
    situation = seen(world, wiped_by_clone=True)
    request = member.Request(member.BRING_BACK, "s4")
    decision = member.next_step(request, situation, DESIRED)
    assert isinstance(decision, Refusal) and "member_is_empty" in decision.codes
    assert not isinstance(member.next_step(request, seen(world), DESIRED), Refusal)


def test_server_with_a_failed_clone_may_be_cloned_though_not_empty(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its gtid_executed is not empty, but the check for an empty recipient must not block the only fix."""

    class Pool:
        def session(self, _name: str) -> None:
            """Return no session: none is used."""

    cloned: list[str] = []
    monkeypatch.setattr(effects, "protect_failed_recipient", lambda *_given, **_options: cloned.append("closed"))
    monkeypatch.setattr(effects, "clone", lambda *_given, **_options: cloned.append("cloned"))
    monkeypatch.setattr(effects.schema, "read_rejoin_states", lambda *_given, **_options: {})
    executor: Any = effects.StepExecutor(Pool(), DESIRED, effects.ExecutionOptions())  # type: ignore[arg-type]
    monkeypatch.setattr(executor, "_require_same_server", lambda *_given: None)
    monkeypatch.setattr(executor, "_executed", lambda session: {"something"})
    monkeypatch.setattr(executor, "_guard", lambda holds, *_given, **_evidence: cloned.append("") if holds else 1 / 0)
    step = steps.Clone("s4", "u", "s2", "u", "h", 3306, wipes="")
    executor._do_Clone(step, None, None, seen(seeded(), wiped_by_clone=True))
    assert cloned == ["closed", "cloned"]
    with pytest.raises(ZeroDivisionError):
        executor._do_Clone(step, None, None, seen(seeded()))


# --- attaching -------------------------------------------------------------------------------------------------------
def attached(world: World) -> tuple[Any, list[Any]]:
    done: list[Any] = []
    for _turn in range(20):
        decision = attach.next_step("s4", world.observe(DESIRED), DESIRED)
        if isinstance(decision, (Settled, Refusal)):
            return decision, done
        done.append(decision)
        for _effect in world.effects(decision, DESIRED):
            world.application()
            world.check()
    raise AssertionError("no end")


def test_attached_server_replicates_without_semi_sync_or_registration() -> None:
    world = seeded()
    rows = [row for row in world.log if row]
    decision, done = attached(world)
    host = world.hosts[4]
    assert isinstance(decision, Settled) and [type(step) for step in done] == [steps.Repoint]
    assert (host.receiver, host.login, host.replica_enabled) == ("ON", account(4), False)
    assert [row for row in world.log if row] == rows, "attaching writes no membership record"
    assert attached(world) == (decision, []), "a second run changes nothing"


def test_attach_unlocks_a_locked_account() -> None:
    world = seeded()
    world.locked.add(account(4))
    decision, done = attached(world)
    assert isinstance(decision, Settled) and [type(step) for step in done] == [steps.Readmit, steps.Repoint]


def test_attach_disables_replica_side_semi_sync_first() -> None:
    decision, done = attached(seeded(replica_enabled=True))
    assert isinstance(decision, Settled) and isinstance(done[0], steps.StopAcknowledging)


def test_attach_refuses_errant_gtids_and_changes_no_other_server() -> None:
    world = seeded(errant=1)
    decision, done = attached(world)
    assert isinstance(decision, Refusal) and decision.codes == ("errant_transactions",) and not done
    world = seeded()
    world.hosts[3].receiver = "OFF"
    _decision, done = attached(world)
    assert {step.name for step in done} == {"s4"}


def test_attach_never_clones(monkeypatch: pytest.MonkeyPatch) -> None:
    world = seeded(got=0)
    world.user_tables = 3
    decision, done = attached(world)
    assert isinstance(decision, Settled) and not [s for s in done if isinstance(s, steps.Clone)]
    # The mutant: the unchanged stages of a convergence would clone it.
    monkeypatch.setattr(attach._AttachPlanner, "_data_to_overwrite", plan.Planner._data_to_overwrite)
    decision = attach.next_step("s4", seeded_empty(), DESIRED)
    assert isinstance(decision, steps.Clone)


def seeded_empty() -> Any:
    world = seeded(got=0)
    world.user_tables = 3
    return world.observe(DESIRED)
