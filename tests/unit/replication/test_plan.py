# SPDX-License-Identifier: GPL-3.0-or-later
"""The convergence planner, on a simulated cluster with an adversary that commits and kills the run at any point."""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import plan, predict, steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.plan import Settled, next_step
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import DIFFERENT, PENDING, TO_BE_CLONED
from simulated_cluster import Host, World, account, desired_state, lossless, uuid

MANY = 120
Adversary = Callable[[int], int]


def run(world: World, desired: Any, kills: list[int] = (), decide: Any = next_step) -> Any:
    """Converge, with a commit and a check of the zero-loss guarantee between any two effects.

    :param kills: the effects, counted over the whole run, at which the step is abandoned and the planner runs again.
    """
    count = 0
    done: list[Any] = []
    for _turn in range(MANY):
        decision = decide(world.observe(desired), desired)
        if isinstance(decision, (Settled, Refusal)):
            return decision, done
        done.append(decision)
        for _effect in world.effects(decision, desired):
            world._note_semi_sync_enabled()
            world.check()
            world.application()
            world.check()
            count += 1
            if count in kills:
                world.former.clear()
                break
        world.check()
    raise AssertionError(f"no end: {[s.sentence for s in done[-6:]]}")


def assert_converged(world: World, numbers: Any, k: int) -> None:
    assert not [h.name for h in world.hosts.values() if h.offline]
    row = world.row_of(world.p)
    assert row is not None
    assert row.k == k
    assert world.p.wait_count == k
    assert world.p.writable
    assert world.p.source_enabled
    desired = {uuid(n) for n in numbers if n != world.primary}
    assert {m.server_uuid for m in row.acknowledgers} == desired
    assert account(world.primary) not in world.locked, "the primary could not become a replica later"
    for host in world.replicas():
        registered = uuid(host.number) in desired
        assert (host in world.active()) == registered, host.name
        if registered:
            assert not host.source_enabled
            assert not host.errant
    world.application()
    world.check()


# --- starting situations ---------------------------------------------------------------------------------------------
def fresh(choose: Adversary) -> tuple[World, Any, Any, int]:
    return World([Host(n) for n in (1, 2, 3, 4)], 1, choose), desired_state((1, 2, 3, 4)), (1, 2, 3, 4), 1


def fresh_k2(choose: Adversary) -> tuple[World, Any, Any, int]:
    return World([Host(n) for n in (1, 2, 3)], 1, choose), desired_state((1, 2, 3), k=2), (1, 2, 3), 2


def asynchronous(choose: Adversary) -> tuple[World, Any, Any, int]:
    world = World([Host(n) for n in (1, 2, 3)], 1, choose)
    world.p.writable = True
    world.user_tables = 3
    world.hosts[2].source, world.hosts[2].login = 1, "repl"
    world.hosts[2].receiver = world.hosts[2].applier = "ON"
    for _number in range(5):
        world.commit()
    world.hosts[2].got = 3
    return world, desired_state((1, 2, 3)), (1, 2, 3), 1


def before_gtids(choose: Adversary) -> tuple[World, Any, Any, int]:
    """A server with existing data that was written with GTIDs off, the default in 8.0 and 8.4."""
    world = World([Host(n) for n in (1, 2, 3)], 1, choose)
    world.p.writable = True
    world.user_tables = 3
    return world, desired_state((1, 2, 3)), (1, 2, 3), 1


def stopped(choose: Adversary) -> tuple[World, Any, Any, int]:
    world = lossless(3, choose=choose)
    world.hosts[2].receiver, world.hosts[2].replica_active = "OFF", False
    world.hosts[3].applier = "OFF"
    return world, desired_state((1, 2, 3)), (1, 2, 3), 1


def rotated(choose: Adversary) -> tuple[World, Any, Any, int]:
    world = lossless(3, choose=choose)
    for number in (2, 3):
        world.hosts[number].old_password = True
    return world, desired_state((1, 2, 3)), (1, 2, 3), 1


def drifted(choose: Adversary) -> tuple[World, Any, Any, int]:
    world = lossless(4, members=(1, 2, 3), choose=choose)
    world.p.source_enabled, world.p.timeout, world.p.no_tx = False, 100, 3
    world.p.replica_enabled = True
    world.hosts[2].source_enabled = True
    world.hosts[3].retry = 60
    stray = world.hosts[4]
    stray.source, stray.login, stray.receiver, stray.applier, stray.replica_enabled = 1, account(4), "ON", "ON", True
    stray.got = 1
    world._note_semi_sync_enabled()
    return world, desired_state((1, 2, 3)), (1, 2, 3), 1


def grown(choose: Adversary) -> tuple[World, Any, Any, int]:
    return lossless(5, 1, members=(1, 2, 3), choose=choose), desired_state((1, 2, 3, 4, 5), k=2), (1, 2, 3, 4, 5), 2


def shrunk(choose: Adversary) -> tuple[World, Any, Any, int]:
    return lossless(5, 2, choose=choose), desired_state((1, 2, 4), k=1), (1, 2, 4), 1


def shrunk_same_k(choose: Adversary) -> tuple[World, Any, Any, int]:
    return lossless(4, 2, choose=choose), desired_state((1, 2, 3), k=2), (1, 2, 3), 2


def shrunk_dead(choose: Adversary) -> tuple[World, Any, Any, int]:
    world = lossless(4, 1, choose=choose)
    dead = world.hosts[3]
    dead.silent, dead.receiver, dead.replica_active, dead.replica_enabled = True, "OFF", False, False
    return world, desired_state((1, 2, 4), k=1), (1, 2, 4), 1


def raised(choose: Adversary) -> tuple[World, Any, Any, int]:
    return lossless(4, 1, choose=choose), desired_state((1, 2, 3, 4), k=3), (1, 2, 3, 4), 3


def lowered(choose: Adversary) -> tuple[World, Any, Any, int]:
    return lossless(4, 3, choose=choose), desired_state((1, 2, 3, 4), k=1), (1, 2, 3, 4), 1


def restarted(choose: Adversary) -> tuple[World, Any, Any, int]:
    world = lossless(3, 1, choose=choose)
    own = world.p
    own.writable = own.source_enabled = False
    own.wait_count, own.restarted = 1, True
    # An unacknowledged commit: crash recovery kept it, and no client received an OK.
    world.log.append(None)
    own.got = len(world.log)
    world.hosts[2].receiver = world.hosts[3].receiver = "CONNECTING"
    world._note_semi_sync_enabled()
    return world, desired_state((1, 2, 3)), (1, 2, 3), 1


def expendable(choose: Adversary) -> tuple[World, Any, Any, int]:
    world = lossless(4, 1, choose=choose)
    world.hosts[3].errant = 2
    world.hosts[4].broken = True
    return world, desired_state((1, 2, 3, 4), expendable=frozenset({"s3", "s4"})), (1, 2, 3, 4), 1


def demoted(choose: Adversary) -> tuple[World, Any, Any, int]:
    """An old primary that its keeper fenced and made read-only: no errant GTIDs, unregistered, source side on."""
    world = lossless(4, 1, members=(1, 2, 3), choose=choose)
    former = world.hosts[4]
    former.got, former.offline, former.source_enabled = 1, True, True
    return world, desired_state((1, 2, 3, 4)), (1, 2, 3, 4), 1


def demoted_and_expendable(choose: Adversary) -> tuple[World, Any, Any, int]:
    world, _wanted, numbers, k = demoted(choose)
    world.hosts[4].errant = 3
    return world, desired_state((1, 2, 3, 4), expendable=frozenset({"s4"})), numbers, k


def rewound(choose: Adversary) -> tuple[World, Any, Any, int]:
    """An old primary that was rewound. Its own host verifies it against the primary once it replicates."""
    world, desired, numbers, k = demoted(choose)
    world.returns[uuid(4)] = PENDING
    return world, desired, numbers, k


def rewound_and_different(choose: Adversary) -> tuple[World, Any, Any, int]:
    world, _wanted, numbers, k = demoted(choose)
    world.returns[uuid(4)] = DIFFERENT
    return world, desired_state((1, 2, 3, 4), expendable=frozenset({"s4"})), numbers, k


def to_be_cloned(choose: Adversary) -> tuple[World, Any, Any, int]:
    """An old primary whose rewound changes cannot be verified."""
    world, desired, numbers, k = rewound_and_different(choose)
    world.returns[uuid(4)] = TO_BE_CLONED
    return world, desired, numbers, k


def offline(choose: Adversary) -> tuple[World, Any, Any, int]:
    """All servers are read-only and offline, including the primary."""
    world, desired, numbers, k = restarted(choose)
    for host in world.hosts.values():
        host.offline = True
    return world, desired, numbers, k


SITUATIONS = (
    demoted,
    demoted_and_expendable,
    rewound,
    rewound_and_different,
    to_be_cloned,
    offline,
    fresh,
    fresh_k2,
    asynchronous,
    before_gtids,
    stopped,
    rotated,
    drifted,
    grown,
    shrunk,
    shrunk_same_k,
    shrunk_dead,
    raised,
    lowered,
    restarted,
    expendable,
)


@pytest.mark.parametrize("start", SITUATIONS, ids=lambda s: s.__name__)
def test_convergence_keeps_the_guarantee_at_every_effect(start: Any) -> None:
    world, desired, numbers, k = start(lambda n: 0)
    decision, done = run(world, desired)
    assert isinstance(decision, Settled), decision
    assert done
    assert_converged(world, numbers, k)
    assert run(world, desired) == (decision, [])


@pytest.mark.extended
@pytest.mark.parametrize("start", SITUATIONS, ids=lambda s: s.__name__)
@settings(max_examples=25)
@given(data=st.data())
def test_convergence_killed_anywhere_has_the_same_result(start: Any, data: Any) -> None:
    world, desired, numbers, k = start(lambda n: data.draw(st.integers(0, n - 1)) if n > 1 else 0)
    kills = data.draw(st.lists(st.integers(1, 60), max_size=6))
    decision, _done = run(world, desired, kills)
    assert isinstance(decision, Settled), decision
    assert_converged(world, numbers, k)


@pytest.mark.extended
@pytest.mark.parametrize("start", SITUATIONS, ids=lambda s: s.__name__)
def test_convergence_killed_after_each_effect_converges(start: Any) -> None:
    kill = effects = 1
    while kill <= effects:
        world, desired, numbers, k = start(lambda n: n - 1)
        decision, done = run(world, desired, [kill])
        assert isinstance(decision, Settled), (kill, decision)
        assert_converged(world, numbers, k)
        # No step has more than five effects.
        effects = max(effects, 5 * len(done))
        kill += 1


@settings(max_examples=100)
@given(data=st.data())
def test_any_drift_converges_or_is_refused_without_getting_worse(data: Any) -> None:
    flag = st.booleans()
    count = data.draw(st.integers(3, 5))
    registered = data.draw(st.integers(2, count))
    k = data.draw(st.integers(1, registered - 1))
    world = lossless(count, k, members=range(1, registered + 1))
    own = world.p
    if data.draw(flag):
        own.writable = own.source_enabled = False
        own.restarted, own.wait_count = True, 1
    else:
        own.source_enabled = data.draw(flag)
        own.wait_count = data.draw(st.integers(1, count))
        own.no_tx = data.draw(st.integers(0, 2))
    own.replica_enabled = data.draw(flag)
    for host in world.replicas():
        host.source_enabled = data.draw(flag)
        host.replica_enabled = data.draw(flag)
        host.receiver = data.draw(st.sampled_from(["ON", "OFF", "CONNECTING"])) if host.source else "OFF"
        host.replica_active = host.receiver == "ON" and data.draw(flag)
        host.applier = data.draw(st.sampled_from(["ON", "OFF"]))
        host.retry = data.draw(st.sampled_from([1, 60]))
        host.broken, host.errant = data.draw(flag) and data.draw(flag), int(data.draw(flag) and data.draw(flag))
        if data.draw(flag) and data.draw(flag):
            world.locked.add(account(host.number))
            host.receiver = "CONNECTING" if host.receiver == "ON" else host.receiver
            host.replica_active = False
    world._note_semi_sync_enabled()
    world.choose = lambda n: data.draw(st.integers(0, n - 1)) if n > 1 else 0
    chosen = sorted({1, *data.draw(st.lists(st.integers(2, count), min_size=1, unique=True))})
    expendable = frozenset(f"s{n}" for n in chosen if data.draw(flag))
    desired = desired_state(chosen, k=data.draw(st.integers(1, len(chosen) - 1)), expendable=expendable)
    try:
        world.check()
    except AssertionError:
        world.check, sound = (lambda: None), world.check  # type: ignore[method-assign]
        decision, _done = run(world, desired)
        world.check = sound  # type: ignore[method-assign]
    else:
        decision, _done = run(world, desired, data.draw(st.lists(st.integers(1, 40), max_size=3)))
    if isinstance(decision, Settled):
        assert_converged(world, chosen, desired.k)
    else:
        assert set(decision.codes) <= {
            "too_few_acknowledgers",
            "errant_transactions",
            "applier_broken",
            "primary_must_restart",
        }


@pytest.mark.parametrize("start", SITUATIONS, ids=lambda s: s.__name__)
def test_check_mode_predicts_the_steps_on_an_idle_cluster(start: Any) -> None:
    world, desired, _numbers, _k = start(lambda n: 0)
    predicted, end, _after = predict.plan(world.observe(desired), desired)
    assert isinstance(end, Settled)
    world.application = lambda: None  # type: ignore[method-assign]
    _decision, done = run(world, desired)
    assert [type(s).__name__ + " " + s.name for s in predicted] == [type(s).__name__ + " " + s.name for s in done]


# --- mutants: each breaks one ordering rule, and must be caught ------------------------------------------------------
class _Mutant(plan.Planner):
    """The planner with one rule broken."""


def mutated(**stages: Any) -> Any:
    observe = type("Mutant", (_Mutant,), stages)

    def decide(situation: Any, desired: Any) -> Any:
        primary = plan.find_primary(situation, desired)
        assert primary is not None
        return observe(situation, desired, primary).decide()

    return decide


def _grow_flag_first(self: Any) -> Any:
    for state in self.acknowledgers:
        if (
            state.server_uuid not in self.registered
            and self._replicates_from_primary(state)
            and not self._acknowledging(state)
        ):
            return steps.Acknowledge(state.name, state.server_uuid)
    return plan.Planner._grow(self)


def _semi_sync_never_disabled(self: Any) -> Any:
    return None


def _shrink_without_lock(self: Any) -> Any:
    decision = plan.Planner._shrink(self)
    if isinstance(decision, steps.LockOut):
        stay = {u for u, m in self.registered.items() if m.name not in decision.members}
        return self._write_record(stay, self._k, "without")
    return decision


def _lower_flag_first(self: Any) -> Any:
    if self.desired.k < self._k and self.primary.semi_sync.wait_count > self.desired.k:
        return steps.Arm(self.primary.name, self.primary.server_uuid, self.desired.k)
    return plan.Planner._lower_k(self)


def _never_raise_wait_count(self: Any, k: int) -> Any:
    return None if self.primary.semi_sync.source_enabled else plan.Planner._enable_semi_sync(self, k)


def _raise_row_first(self: Any) -> Any:
    if self.desired.k > self._k:
        return self._write_record(set(self.registered), self.desired.k, "raise")
    return None


def _raise_wait_count_later(self: Any, k: int) -> Any:
    # The record is raised first, so the commits in between have fewer acknowledgements than it states.
    return None


def _open_first(self: Any) -> Any:
    if not self.primary.writable:
        return steps.AllowWrites(self.primary.name, self.primary.server_uuid)
    return plan.Planner._disable_misplaced_semi_sync(self)


def _never_needs_clone(self: Any, state: Any) -> bool:
    return False


def _clone_registered(self: Any, state: Any, wipes: str) -> Any:
    registered, self.registered = self.registered, {}
    try:
        return plan.Planner._clone(self, state, wipes)
    finally:
        self.registered = registered


def _lift_at_once(self: Any) -> Any:
    for state in self.replicas:
        if state.fenced:
            return steps.GoOnline(state.name, state.server_uuid, self.primary.name)
    return None


def _fence_stays(self: Any, *_states: Any) -> Any:
    return None


def _unfence_first(self: Any) -> Any:
    return _lift_at_once(self) or plan.Planner._disable_misplaced_semi_sync(self)


MUTANTS = {
    "unfenced before the server replicates": (demoted, {"_disable_misplaced_semi_sync": _unfence_first}),
    "the primary's fence is never lifted": (offline, {"_lift_own_fence": _fence_stays}),
    "acknowledges before it is registered": (
        grown,
        {"_grow": _grow_flag_first, "_disable_misplaced_semi_sync": _semi_sync_never_disabled},
    ),
    "is deregistered while it can still acknowledge": (shrunk_same_k, {"_shrink": _shrink_without_lock}),
    "k lowered on the primary first": (
        lowered,
        {"_lower_k": _lower_flag_first, "_enable_semi_sync": _never_raise_wait_count},
    ),
    "k raised in the record first": (
        raised,
        {"_raise_k": _raise_row_first, "_enable_semi_sync": _raise_wait_count_later},
    ),
    "writable before semi-sync is enabled": (restarted, {"_disable_misplaced_semi_sync": _open_first}),
    "a registered replica is overwritten": (
        expendable,
        {"_needs_clone": _never_needs_clone, "_clone": _clone_registered},
    ),
}


@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_that_breaks_an_ordering_rule_is_caught(name: str) -> None:
    start, stages = MUTANTS[name]

    def caught(choose: Adversary) -> bool:
        world, desired, _numbers, _k = start(choose)
        try:
            run(world, desired, decide=mutated(**stages))
        except AssertionError as error:
            return "no end" not in str(error)
        return False

    assert any(caught(choose) for choose in (lambda n: 0, lambda n: n - 1, lambda n: n // 2)), "the mutant survived"


def test_mutant_that_leaves_a_server_fenced_is_caught() -> None:
    world, desired, numbers, k = demoted(lambda n: 0)
    decision, _done = run(world, desired, decide=mutated(_lift_fences=_fence_stays))
    assert isinstance(decision, Settled)
    with pytest.raises(AssertionError, match="s4"):
        assert_converged(world, numbers, k)


# --- details ---------------------------------------------------------------------------------------------------------
def codes(decision: Any) -> set[str]:
    assert isinstance(decision, Refusal), decision
    return set(decision.codes)


def test_last_semi_sync_replica_is_neither_donor_nor_overwritten() -> None:
    world = lossless(3, 2)
    world.hosts[3].errant = 1
    decision, done = run(world, desired_state((1, 2, 3), k=2, expendable=frozenset({"s3"})))
    assert codes(decision) == {"too_few_acknowledgers"}
    assert not done


def test_donor_that_would_delay_commits_is_not_chosen() -> None:
    world = lossless(4, 2, members=(1, 2, 3))
    decision, done = run(world, desired_state((1, 2, 3, 4), k=2))
    assert isinstance(decision, Settled)
    assert [s.donor for s in done if isinstance(s, steps.Clone)] == ["s1"], "k of k replicas: none can be spared"
    world = lossless(4, 1, members=(1, 2, 3))
    _decision, done = run(world, desired_state((1, 2, 3, 4), k=1))
    assert [s.donor for s in done if isinstance(s, steps.Clone)] == ["s2"]


@pytest.mark.parametrize(
    ("version", "attempts", "mended"),
    [
        ("8.0.30", 0, True),
        ("8.4.8", 0, True),
        ("9.7.4", 0, False),
        ("9.7.4", 86400, True),
        ("8.4.8", 4294967295, False),
    ],
)
def test_only_a_receiver_with_limited_retries_is_reconfigured_once(version: str, attempts: int, mended: bool) -> None:
    world = lossless(3, 1)
    for host in world.hosts.values():
        host.version = version
    world.hosts[2].attempts = attempts
    desired = desired_state((1, 2, 3), k=1)
    predicted, _end, _after = predict.plan(world.observe(desired), desired)
    decision, done = run(world, desired)
    assert isinstance(decision, Settled)
    assert list(predicted) == done
    assert [(type(step), step.name) for step in done] == ([(steps.Repoint, "s2")] if mended else [])


def test_record_is_unchanged_with_fewer_than_k_connected_replicas() -> None:
    world = lossless(3, 2)
    world.hosts[3].silent, world.hosts[3].receiver = True, "OFF"
    decision, done = run(world, desired_state((1, 2), k=1))
    assert codes(decision) == {"too_few_acknowledgers"}
    assert not done


def test_restarted_primary_stays_read_only_without_quorum() -> None:
    world, desired, _numbers, _k = restarted(lambda n: 0)
    world.hosts[2].silent = world.hosts[3].silent = True
    decision, done = run(world, desired)
    assert codes(decision) == {"quorum_not_reached"}
    assert not done
    assert not world.p.writable


def test_restarted_primary_needs_one_of_two_replicas_for_quorum() -> None:
    """With k = 1 of 2, a promoted server would have the other as its replica, which would know."""
    world, desired, _numbers, _k = restarted(lambda n: 0)
    world.hosts[3].silent = True
    decision, _done = run(world, desired)
    assert isinstance(decision, Settled)
    assert world.p.writable


def test_replica_of_another_source_does_not_count_for_quorum() -> None:
    world, desired, _numbers, _k = restarted(lambda n: 0)
    world.hosts[3].silent = True
    world.hosts[2].source = 3
    decision, done = run(world, desired)
    assert codes(decision) == {"quorum_not_reached"}
    assert not done


def test_primary_that_lost_sent_transactions_is_not_made_writable() -> None:
    world, desired, _numbers, _k = restarted(lambda n: 0)
    world.log += [None, None]
    world.hosts[2].got = len(world.log)
    assert "primary_lacks_transactions" in codes(next_step(world.observe(desired), desired))


def test_first_registration_needs_every_member_reachable() -> None:
    world = World([Host(n) for n in (1, 2, 3)], 1)
    world.hosts[3].silent = True
    assert codes(next_step(world.observe(desired_state((1, 2, 3))), desired_state((1, 2, 3)))) == {
        "member_does_not_answer"
    }


def test_next_step_depends_on_the_kind_of_connection_failure() -> None:
    world = World([Host(n, silent=True, silence="login_failed") for n in (1, 2)], 1)
    decision = next_step(world.observe(desired_state((1, 2))), desired_state((1, 2)))
    assert codes(decision) == {"member_does_not_answer"}
    assert isinstance(decision, Refusal)
    error = decision.as_error()
    assert "no member is reachable" in error.message
    assert "password" in error.next_step
    assert "remove it" not in error.next_step


@pytest.mark.parametrize(
    ("kind", "newcomer", "refused"),
    [
        ("not_supported", True, True),
        ("tls_failed", True, True),
        ("login_failed", True, True),
        ("timed_out", True, False),
        ("refused", True, False),
        ("not_supported", False, True),
        ("tls_failed", False, False),
        ("login_failed", False, False),
    ],
)
def test_responding_server_that_cannot_become_a_member_is_refused(kind: str, newcomer: bool, refused: bool) -> None:
    """A registered member that refuses the login is skipped, like an unreachable one."""
    world = lossless(3)
    number = 4 if newcomer else 3
    world.hosts[number] = world.hosts.get(number) or Host(number)
    world.hosts[number].silent, world.hosts[number].silence = True, kind
    desired = desired_state(tuple(world.hosts))
    decision = next_step(world.observe(desired), desired)
    if refused:
        assert codes(decision) == {f"connect_{kind}"}
    else:
        assert not isinstance(decision, Refusal)


def test_primary_that_refuses_the_login_does_not_suggest_failover() -> None:
    world = lossless(3)
    world.p.silent, world.p.silence = True, "tls_failed"
    decision = next_step(world.observe(desired_state((1, 2, 3))), desired_state((1, 2, 3)))
    assert codes(decision) == {"primary_does_not_answer"}
    assert isinstance(decision, Refusal)
    assert "certificate" in decision.as_error().next_step
    assert "mysql_failover" not in decision.as_error().next_step


def test_dead_primary_suggests_repair() -> None:
    world = lossless(3)
    world.p.silent = True
    decision = next_step(world.observe(desired_state((1, 2, 3))), desired_state((1, 2, 3)))
    assert codes(decision) == {"primary_does_not_answer"}
    assert isinstance(decision, Refusal)
    assert "lossless.mysql_ha.repair" in decision.as_error().next_step


def test_several_writable_servers_are_refused() -> None:
    world = lossless(3)
    world.hosts[2].writable = True
    assert codes(next_step(world.observe(desired_state((1, 2, 3))), desired_state((1, 2, 3)))) == {"several_writable"}


def test_fenced_server_with_waiting_commits_must_be_restarted() -> None:
    world, desired, numbers, k = demoted(lambda n: 0)
    former = world.hosts[4]
    former.writable = former.half_open = True
    decision, done = run(world, desired)
    assert codes(decision) == {"fenced_not_read_only"}
    assert not done
    assert "Restart mysqld" in decision.as_error().next_step
    former.writable = former.half_open = former.offline = former.source_enabled = False
    decision, _done = run(world, desired)
    assert isinstance(decision, Settled)
    assert_converged(world, numbers, k)


def test_fenced_server_with_errant_gtids_is_refused() -> None:
    world, desired, _numbers, _k = demoted(lambda n: 0)
    world.hosts[4].errant = 2
    assert codes(next_step(world.observe(desired), desired)) == {"errant_transactions"}


def test_tables_without_gtids_are_overwritten_only_if_expendable() -> None:
    world, desired, numbers, k = before_gtids(lambda n: 0)
    world.hosts[3].tables = 12
    assert codes(next_step(world.observe(desired), desired)) == {"data_without_transactions"}
    desired = dataclasses.replace(desired, expendable=frozenset({"s3"}))
    decision, done = run(world, desired)
    assert isinstance(decision, Settled)
    assert [step.wipes for step in done if isinstance(step, steps.Clone) and step.name == "s3"] == [
        "12 tables of its own"
    ]
    assert_converged(world, numbers, k)


def test_rewound_server_is_not_registered_before_it_is_verified() -> None:
    world, desired, _numbers, _k = rewound(lambda n: 0)
    decision, done = run(world, desired)
    assert isinstance(decision, Settled)
    kinds = [type(step) for step in done if step.name == "s4" or isinstance(step, steps.WriteTerm)]
    assert kinds.index(steps.WaitVerified) < kinds.index(steps.WriteTerm) < kinds.index(steps.Acknowledge)
    assert not world.counted_unverified


@pytest.mark.parametrize(
    ("situation", "code"), [(rewound_and_different, "rewound_and_different"), (to_be_cloned, "has_to_be_cloned")]
)
def test_unverified_rewound_server_is_refused_unless_expendable(situation: Any, code: str) -> None:
    world, desired, _numbers, _k = situation(lambda n: 0)
    named = dataclasses.replace(desired, expendable=frozenset())
    assert codes(next_step(world.observe(named), named)) == {code}
    decision, done = run(world, desired)
    assert isinstance(decision, Settled)
    assert [step.name for step in done if isinstance(step, steps.Clone)] == ["s4"]
    assert not world.counted_unverified


def test_writable_offline_primary_is_not_changed() -> None:
    world = lossless(3)
    world.p.offline = True
    desired = desired_state((1, 2, 3))
    assert codes(next_step(world.observe(desired), desired)) == {"primary_offline"}


def test_offline_primary_is_brought_online_only_with_quorum() -> None:
    world, desired, _numbers, _k = offline(lambda n: 0)
    world.hosts[2].silent = world.hosts[3].silent = True
    assert codes(next_step(world.observe(desired), desired)) == {"quorum_not_reached"}


@pytest.mark.parametrize(
    ("numbers", "k", "survive", "expected"),
    [
        ((1, 2, 3), 1, ("host", "zone"), set()),
        ((1, 2, 3), 1, ("city",), {"disaster_level_not_survived"}),
        ((1, 2, 3), 3, ("host",), {"acknowledgements_impossible", "disaster_level_not_survived"}),
        ((1, 2, 3), 0, ("host",), {"acknowledgements_impossible", "disaster_level_not_survived"}),
    ],
)
def test_k_is_checked_against_the_required_disaster_levels(numbers: Any, k: int, survive: Any, expected: Any) -> None:
    desired = desired_state(numbers, k=k, survive=survive)
    decision = next_step(lossless(3).observe(desired), desired)
    assert (set(decision.codes) if isinstance(decision, Refusal) else set()) == expected


def test_city_with_every_database_server_is_not_survived_by_a_witness() -> None:
    desired = desired_state((1, 2, 3), k=2, survive=("city",))
    situation = lossless(3, 2).observe(desired)
    witness = dataclasses.replace(desired.members[2], witness=True, city="another")
    decision = next_step(situation, dataclasses.replace(desired, members=(*desired.members[:2], witness)))
    (reason,) = (each for each in decision.reasons if each.code == "disaster_level_not_survived")
    assert "losing the city of s1 would leave no database server to promote" in str(reason)
    assert reason.next_step.startswith("Put a database server into another city")


def test_expendable_server_is_not_overwritten_needlessly() -> None:
    world = lossless(3)
    decision, done = run(world, desired_state((1, 2, 3), expendable=frozenset({"s2", "s3"})))
    assert isinstance(decision, Settled)
    assert done == []


def test_first_primary_is_the_requested_one_else_the_highest_priority() -> None:
    world = World([Host(n) for n in (1, 2, 3)], 1)
    situation = world.observe(desired_state((1, 2, 3)))
    assert plan.find_primary(situation, desired_state((1, 2, 3), primary="s3")).name == "s3"  # type: ignore[union-attr]
    desired = desired_state((1, 2, 3))
    preferred = dataclasses.replace(desired.members[1], priority=200)
    desired = dataclasses.replace(desired, members=(desired.members[0], preferred, desired.members[2]))
    assert plan.find_primary(situation, desired).name == "s2"  # type: ignore[union-attr]
