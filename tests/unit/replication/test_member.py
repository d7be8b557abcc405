# SPDX-License-Identifier: GPL-3.0-or-later
"""Operations on one member, on the simulated cluster with an adversary that commits and kills the run at any point."""

from __future__ import annotations

import dataclasses
import functools
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

sys.path.insert(0, str(Path(__file__).parent))

from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import member as operations
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import plan, predict, steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.member import (
    BRING_BACK,
    OPERATIONS,
    REPOINT,
    START,
    STOP,
    TAKE_OUT,
    Request,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.plan import Settled
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import TermRow
from simulated_cluster import World, account, desired_state, lossless, uuid

Adversary = Callable[[int], int]
Decide = Callable[[Request, Any, Any], Any]


def in_force(world: World) -> TermRow:
    row = world.row_of(world.p)
    assert row is not None
    return row


def check(world: World) -> None:
    """Check the zero-loss guarantee, and the other invariants of a member operation."""
    world.check()
    row = in_force(world)
    registered = {m.server_uuid for m in row.acknowledgers}
    able = {uuid(h.number) for h in world.active()}
    assert able <= registered, f"row {row.revision} counts {row.n}, and {able - registered} can acknowledge besides"
    held = sorted((h.got for h in world.replicas() if uuid(h.number) in registered), reverse=True)
    assert held[row.k - 1] >= world.acknowledged, (
        f"acknowledged {world.acknowledged}, the registered of row {row.revision} hold {held}, k={row.k}"
    )
    assert not world.blocked, "a client waits for an acknowledgement that no replica can send"


def run(
    world: World, request: Request, kills: Any = (), decide: Decide = operations.next_step, desired: Any = None
) -> Any:
    """Run the operation, with a commit and an invariant check between any two effects. ``kills``: see test_plan.run."""
    desired = desired or desired_state(world.hosts)
    count = 0
    done: list[Any] = []
    for _turn in range(60):
        decision = decide(request, world.observe(desired), desired)
        if isinstance(decision, (Settled, Refusal)):
            return decision, done
        done.append(decision)
        for _effect in world.effects(decision, desired):
            check(world)
            world.application()
            check(world)
            count += 1
            if count in kills:
                break
        check(world)
    raise AssertionError(f"no end: {[s.sentence for s in done[-6:]]}")


def codes(decision: Any) -> set[str]:
    assert isinstance(decision, Refusal), decision
    return set(decision.codes)


def taken_out(count: int, k: int, number: int, choose: Adversary = lambda n: 0) -> World:
    world = lossless(count, k, choose=choose)
    decision, _done = run(world, Request(TAKE_OUT, f"s{number}", "new disk"))
    assert isinstance(decision, Settled), decision
    return world


# --- scenarios: a cluster, the operation, and the check of the result ------------------------------------------------
def _out(world: World, number: int, n: int) -> None:
    row = in_force(world)
    entry = next(m for m in row.members if m.server_uuid == uuid(number))
    assert (row.n, entry.acknowledges, entry.out) == (n, False, "new disk")
    assert world.hosts[number] not in world.active()


def _in(world: World, number: int, n: int) -> None:
    row = in_force(world)
    assert row.n == n
    assert not row.out_of_service
    assert world.hosts[number] in world.active()


def out_attached(choose: Adversary) -> Any:
    world = lossless(4, 2, choose=choose)

    def holds() -> None:
        _out(world, 3, 2)
        assert world.hosts[3] in world.attached(), "it keeps replicating, without acknowledging"
        assert account(3) not in world.locked

    return world, Request(TAKE_OUT, "s3", "new disk"), holds


def out_unreachable(choose: Adversary) -> Any:
    """The member is unreachable from the control host only: it replicates and acknowledges."""
    world = lossless(4, 2, choose=choose)
    world.hosts[3].silent = True

    def holds() -> None:
        _out(world, 3, 2)
        assert account(3) in world.locked
        assert world.locked == {account(3)}

    return world, Request(TAKE_OUT, "s3", "new disk"), holds


def out_dead(choose: Adversary) -> Any:
    world, request, holds = out_unreachable(choose)
    dead = world.hosts[3]
    dead.receiver, dead.replica_active, dead.replica_enabled = "OFF", False, False
    return world, request, holds


def out_of_two(choose: Adversary) -> Any:
    world = lossless(3, 1, choose=choose)
    return world, Request(TAKE_OUT, "s2", "new disk"), lambda: _out(world, 2, 1)


def out_while_another_is_unreachable(choose: Adversary) -> Any:
    world = lossless(5, 2, choose=choose)
    world.hosts[4].silent = True

    def holds() -> None:
        _out(world, 3, 3)
        assert world.locked == set(), "the account of a remaining member is unchanged"

    return world, Request(TAKE_OUT, "s3", "new disk"), holds


def back_attached(choose: Adversary) -> Any:
    world = taken_out(4, 2, 3, choose)
    return world, Request(BRING_BACK, "s3"), lambda: _in(world, 3, 3)


def back_after_a_restart(choose: Adversary) -> Any:
    """The member was taken out while unreachable. It is back, locked out, and far behind."""
    world = lossless(4, 1, choose=choose)
    lost = world.hosts[3]
    lost.silent, lost.receiver = True, "OFF"
    run(world, Request(TAKE_OUT, "s3", "new disk"))
    for _number in range(200):
        assert world.commit()
    lost.silent, lost.applier, lost.replica_enabled, lost.replica_active = False, "OFF", False, False
    return world, Request(BRING_BACK, "s3"), lambda: _in(world, 3, 3)


def back_with_semi_sync_still_enabled(choose: Adversary) -> Any:
    """The member was partitioned from the control host only: it is locked out, with semi-sync still enabled."""
    world = lossless(4, 1, choose=choose)
    world.hosts[3].silent = True
    run(world, Request(TAKE_OUT, "s3", "new disk"))
    world.hosts[3].silent = False
    return world, Request(BRING_BACK, "s3"), lambda: _in(world, 3, 3)


def repointed(choose: Adversary) -> Any:
    world = lossless(4, 1, choose=choose)
    world.hosts[3].source = 2

    def holds() -> None:
        assert world.hosts[3] in world.active()

    return world, Request(REPOINT, "s3"), holds


def repointed_from_nowhere(choose: Adversary) -> Any:
    """The member has no source, and was never registered as a semi-sync replica."""
    world = taken_out(4, 1, 3, choose)
    lost = world.hosts[3]
    lost.source, lost.login, lost.receiver, lost.applier, lost.replica_enabled = 0, "", "OFF", "OFF", True
    lost.replica_active = False

    def holds() -> None:
        assert lost in world.attached()
        _out(world, 3, 2)

    return world, Request(REPOINT, "s3"), holds


def started(choose: Adversary) -> Any:
    """After a restart no thread runs, and its configuration file disables semi-sync."""
    world = lossless(4, 1, choose=choose)
    host = world.hosts[3]
    host.receiver, host.applier, host.replica_enabled, host.replica_active = "OFF", "OFF", False, False

    def holds() -> None:
        assert host in world.active()

    return world, Request(START, "s3"), holds


def started_out_of_service(choose: Adversary) -> Any:
    world = taken_out(4, 1, 3, choose)
    host = world.hosts[3]
    host.receiver = host.applier = "OFF"

    def holds() -> None:
        assert host in world.attached()
        _out(world, 3, 2)

    return world, Request(START, "s3"), holds


def stopped(choose: Adversary) -> Any:
    world = lossless(4, 2, choose=choose)

    def holds() -> None:
        assert (world.hosts[3].receiver, world.hosts[3].applier) == ("OFF", "OFF")
        assert in_force(world).n == 3

    return world, Request(STOP, "s3"), holds


def stopped_out_of_service(choose: Adversary) -> Any:
    world = taken_out(3, 1, 3, choose)
    return world, Request(STOP, "s3"), lambda: _out(world, 3, 1)


SITUATIONS = (
    out_attached,
    out_unreachable,
    out_dead,
    out_of_two,
    out_while_another_is_unreachable,
    back_attached,
    back_after_a_restart,
    back_with_semi_sync_still_enabled,
    repointed,
    repointed_from_nowhere,
    started,
    started_out_of_service,
    stopped,
    stopped_out_of_service,
)


@pytest.mark.parametrize("start", SITUATIONS, ids=lambda s: s.__name__)
def test_operation_keeps_the_guarantee_at_every_effect_and_is_idempotent(start: Any) -> None:
    world, request, holds = start(lambda n: 0)
    decision, done = run(world, request)
    assert isinstance(decision, Settled), decision
    assert done
    holds()
    assert run(world, request) == (decision, [])


@pytest.mark.parametrize("start", SITUATIONS, ids=lambda s: s.__name__)
def test_operation_killed_after_each_effect_converges_when_repeated(start: Any) -> None:
    kill = effects = 1
    while kill <= effects:
        world, request, holds = start(lambda n: n - 1)
        decision, done = run(world, request, [kill])
        assert isinstance(decision, Settled), (kill, decision)
        holds()
        effects = max(effects, 5 * len(done))
        kill += 1


@pytest.mark.parametrize("start", SITUATIONS, ids=lambda s: s.__name__)
@settings(max_examples=15)
@given(data=st.data())
def test_operation_killed_anywhere_has_the_same_result(start: Any, data: Any) -> None:
    world, request, holds = start(lambda n: data.draw(st.integers(0, n - 1)) if n > 1 else 0)
    decision, _done = run(world, request, data.draw(st.lists(st.integers(1, 25), max_size=4)))
    assert isinstance(decision, Settled), decision
    holds()


@settings(max_examples=60)
@given(data=st.data())
def test_any_sequence_of_killed_operations_keeps_the_guarantee(data: Any) -> None:
    count = data.draw(st.integers(3, 5))
    world = lossless(count, data.draw(st.integers(1, count - 2)))
    world.choose = lambda n: data.draw(st.integers(0, n - 1)) if n > 1 else 0
    for _turn in range(data.draw(st.integers(1, 6))):
        request = Request(data.draw(st.sampled_from(OPERATIONS)), f"s{data.draw(st.integers(1, count))}", "new disk")
        world.hosts[data.draw(st.integers(2, count))].silent = data.draw(st.booleans())
        decision, done = run(world, request, data.draw(st.lists(st.integers(1, 25), max_size=2)))
        if isinstance(decision, Settled):
            assert run(world, request) == (decision, []), [s.sentence for s in done]
        else:
            expected = {"too_few_acknowledgers", "member_is_primary", "member_does_not_answer"}
            assert set(decision.codes) <= expected, decision
    row = in_force(world)
    assert row.n >= row.k


@pytest.mark.parametrize("start", SITUATIONS, ids=lambda s: s.__name__)
def test_check_mode_predicts_the_steps_on_an_idle_cluster(start: Any) -> None:
    world, request, _holds = start(lambda n: 0)
    desired = desired_state(world.hosts)
    decide = functools.partial(operations.next_step, request)
    predicted, end, _after = predict.plan(world.observe(desired), desired, decide)
    assert isinstance(end, Settled)
    world.application = lambda: None  # type: ignore[method-assign]
    _decision, done = run(world, request)

    def sentences(taken: Any) -> list[str]:
        # The prediction does not model how soon a receiver connects.
        return [f"{type(s).__name__} {s.name}" for s in taken if not isinstance(s, steps.WaitConnected)]

    assert sentences(predicted) == sentences(done)


@pytest.mark.parametrize("start", SITUATIONS, ids=lambda s: s.__name__)
def test_only_the_member_and_the_primary_are_changed(start: Any) -> None:
    world, request, _holds = start(lambda n: 0)
    _decision, done = run(world, request)
    assert {s.name for s in done} <= {request.member, "s1"}
    before, after = lossless(len(world.hosts), in_force(world).k), in_force(world)
    others = {m for m in in_force(before).members if m.name != request.member}
    assert {m for m in after.members if m.name != request.member} == others


# --- mutants: each leaves out one check, and must be caught ----------------------------------------------------------
def mutated(**methods: Any) -> Decide:
    observe = type("Mutant", (operations._MemberPlanner,), methods)

    def decide(request: Request, situation: Any, desired: Any) -> Any:
        known = operations._as_registered(request, situation, desired)
        primary = plan.find_primary(situation, known)
        assert primary is not None
        found = observe(request, situation, known, primary)
        reasons = tuple(found.reasons())
        return Refusal(reasons) if reasons else found.decide()

    return decide


def _row_first(self: Any, stay: Any, what: str) -> Any:
    return self._write_record(stay, self._k, what) if len(stay) < len(self.registered) else None


def _readmit_first(self: Any) -> Any:
    state = self.target
    return (
        self._readmit(state, account(state.server_id)) if state and self._is_locked(account(state.server_id)) else None
    )


def _acknowledge_first(self: Any) -> Any:
    return None if self._acknowledging(self._state) else steps.Acknowledge(self._state.name, self._state.server_uuid)


def _stop_at_once(self: Any) -> Any:
    state = self._state
    if state.receiver.state == state.applier.state == "OFF":
        return None
    return steps.StopThreads(state.name, state.server_uuid, self.primary.name)


def out_at_k(choose: Adversary) -> Any:
    world = lossless(3, 2, choose=choose)
    return world, Request(TAKE_OUT, "s3", "new disk"), None


def stopped_at_k(choose: Adversary) -> Any:
    world = lossless(3, 2, choose=choose)
    return world, Request(STOP, "s3"), None


def _leave_without_counting(self: Any, stay: Any, what: str) -> Any:
    """Skip the check of how many replicas remain."""
    if len(stay) == len(self.registered):
        return None
    accounts = self._unclaimed_accounts(stay)
    if accounts:
        return steps.LockOut(self.primary.name, self.primary.server_uuid, accounts, (self.request.member,))
    return self._write_record(stay, self._k, what)


MUTANTS = {
    "is deregistered while it can still acknowledge": (out_unreachable, {"_record_without": _row_first}),
    "is unlocked while it may still acknowledge": (back_with_semi_sync_still_enabled, {"_replicate": _readmit_first}),
    "acknowledges before the record counts it": (back_attached, {"_catch_up_applied": _acknowledge_first}),
    "is taken out though fewer than k remain": (out_at_k, {"_record_without": _leave_without_counting}),
    "is stopped though fewer than k remain attached": (stopped_at_k, {"_stop": _stop_at_once}),
}


@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_without_a_check_is_caught(name: str) -> None:
    start, methods = MUTANTS[name]

    def caught(choose: Adversary) -> bool:
        world, request, _holds = start(choose)
        try:
            run(world, request, decide=mutated(**methods))
        except AssertionError as error:
            return "no end" not in str(error)
        return False

    assert any(caught(choose) for choose in (lambda n: 0, lambda n: n - 1, lambda n: n // 2)), "the mutant survived"


@pytest.mark.parametrize("start", [out_at_k, stopped_at_k], ids=lambda s: s.__name__)
def test_operation_that_would_block_writes_is_refused_without_changes(start: Any) -> None:
    world, request, _holds = start(lambda n: 0)
    decision, done = run(world, request)
    assert (codes(decision), done) == ({"too_few_acknowledgers"}, [])


def test_record_waits_for_all_remaining_replicas_and_a_locked_account() -> None:
    world, request, _holds = out_while_another_is_unreachable(lambda n: 0)
    _decision, done = run(world, request)
    assert [type(s).__name__ for s in done] == ["LockOut", "WriteTerm", "StopAcknowledging", "Readmit"]
    assert done[0].accounts == (account(3),)
    assert done[1].holders == ("s2", "s5")
    assert done[1].row.reason == "s3 out of service: new disk"


def test_bring_back_waits_until_the_member_has_applied_everything() -> None:
    world, request, _holds = back_after_a_restart(lambda n: 0)
    _decision, done = run(world, request)
    waits = [s for s in done if isinstance(s, steps.WaitReceived)]
    assert [s.applied for s in waits] == [True]
    assert "has applied" in waits[0].sentence


# --- refusals --------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize("operation", [TAKE_OUT, REPOINT, START, STOP])
def test_operation_on_the_primary_is_refused(operation: str) -> None:
    decision, done = run(lossless(3), Request(operation, "s1"))
    assert (codes(decision), done) == ({"member_is_primary"}, [])
    assert "Switch over first" in decision.as_error().next_step


def test_the_primary_is_in_service_already() -> None:
    decision, done = run(lossless(3), Request(BRING_BACK, "s1"))
    assert isinstance(decision, Settled)
    assert done == []


@pytest.mark.parametrize("operation", [BRING_BACK, REPOINT, START, STOP])
def test_operation_on_an_unreachable_member_is_refused(operation: str) -> None:
    world = lossless(4)
    world.hosts[3].silent = True
    decision, done = run(world, Request(operation, "s3"))
    assert (codes(decision), done) == ({"member_does_not_answer"}, [])


@pytest.mark.parametrize("operation", [BRING_BACK, REPOINT, START])
def test_member_with_errant_gtids_is_refused(operation: str) -> None:
    world = taken_out(4, 1, 3)
    world.hosts[3].errant = 2
    world.hosts[3].receiver = "OFF"
    decision, done = run(world, Request(operation, "s3"))
    assert (codes(decision), done) == ({"errant_transactions"}, [])


@pytest.mark.parametrize(("operation", "expected"), [(BRING_BACK, True), (REPOINT, True), (START, False)])
def test_broken_applier_allows_only_start(operation: str, expected: bool) -> None:
    world = taken_out(4, 1, 3)
    world.hosts[3].broken = True
    decision = operations.next_step(
        Request(operation, "s3"), world.observe(desired_state(world.hosts)), desired_state(world.hosts)
    )
    if expected:
        assert codes(decision) == {"applier_broken"}
    else:
        assert isinstance(decision, steps.StartThreads)


def test_member_that_needs_purged_binlogs_is_refused() -> None:
    world = taken_out(4, 1, 3)
    world.hosts[3].got, world.hosts[3].receiver, world.purged = 1, "OFF", 2
    assert codes(run(world, Request(BRING_BACK, "s3"))[0]) == {"purged_transactions_needed"}


def test_empty_member_is_refused() -> None:
    world = taken_out(4, 1, 3)
    lost = world.hosts[3]
    lost.got, lost.source, lost.receiver, lost.applier = 0, 0, "OFF", "OFF"
    assert codes(run(world, Request(BRING_BACK, "s3"))[0]) == {"member_is_empty"}


def test_start_is_refused_with_the_wrong_source() -> None:
    world = lossless(4)
    world.hosts[3].source, world.hosts[3].receiver = 2, "OFF"
    assert codes(run(world, Request(START, "s3"))[0]) == {"not_following_primary"}


def test_a_member_that_shares_a_login_can_not_be_locked_out_alone() -> None:
    world = lossless(4)
    world.hosts[3].login = "repl"
    assert codes(run(world, Request(TAKE_OUT, "s3"))[0]) == {"login_not_its_own"}


def test_unregistered_member_is_refused() -> None:
    world = lossless(4, members=(1, 2, 3))
    assert codes(run(world, Request(TAKE_OUT, "s4"))[0]) == {"member_not_registered"}


def test_unknown_member_is_refused() -> None:
    assert codes(run(lossless(3), Request(STOP, "s9"))[0]) == {"unknown_member"}


def test_take_out_is_refused_without_a_membership_record() -> None:
    world = lossless(3)
    world.log = [None] * len(world.log)
    assert "acknowledgers_unknown" in codes(run(world, Request(TAKE_OUT, "s3"))[0])


def _unreachable_primary(world: World) -> None:
    world.p.silent = True


def _read_only(world: World) -> None:
    world.p.writable = False


def _semi_sync_disabled(world: World) -> None:
    world.p.source_enabled = False


def _wait_count_lowered(world: World) -> None:
    world.p.wait_count = 1


def _unregistered_replica(world: World) -> None:
    world.hosts[5].source, world.hosts[5].login, world.hosts[5].receiver = 1, account(5), "ON"
    world.hosts[5].applier, world.hosts[5].replica_enabled, world.hosts[5].replica_active = "ON", True, True


@pytest.mark.parametrize("operation", OPERATIONS)
@pytest.mark.parametrize(
    ("spoil", "expected"),
    [
        (_unreachable_primary, "primary_does_not_answer"),
        (_read_only, "not_as_registered"),
        (_semi_sync_disabled, "not_as_registered"),
        (_wait_count_lowered, "not_as_registered"),
        (_unregistered_replica, "not_as_registered"),
    ],
    ids=lambda value: getattr(value, "__name__", None),
)
def test_operation_is_refused_if_the_primary_differs_from_the_record(operation: str, spoil: Any, expected: str) -> None:
    world = lossless(5, 2, members=(1, 2, 3, 4))
    spoil(world)
    desired = desired_state(world.hosts)
    decision = operations.next_step(Request(operation, "s3"), world.observe(desired), desired)
    if (operation, spoil) == (START, _read_only):
        assert isinstance(decision, Settled), "a read-only primary may be waiting for this receiver"
    else:
        assert codes(decision) == {expected}


def test_start_is_allowed_for_a_read_only_primary_that_waits_for_the_receiver() -> None:
    world = lossless(3, 1)
    _read_only(world)
    _semi_sync_disabled(world)
    for number in (2, 3):
        world.hosts[number].receiver = "OFF"
    desired = desired_state(world.hosts)
    decision = operations.next_step(Request(START, "s3"), world.observe(desired), desired)
    assert type(decision).__name__ == "StartThreads", decision


# --- warnings --------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("count", "k", "expected"),
    [
        (5, 2, ()),
        (4, 2, ("blocks writes: 2 of 2", "would have 1 semi-sync replicas and wait for 2, unless lower_k allows 1")),
        (3, 1, ("blocks writes: 1 of 1", "would have 0 semi-sync replicas and wait for 1")),
        (4, 1, ()),
    ],
)
def test_take_out_warns_of_reduced_fault_tolerance(count: int, k: int, expected: tuple[str, ...]) -> None:
    decision, _done = run(lossless(count, k), Request(TAKE_OUT, "s3"))
    assert len(decision.warnings) == len(expected)
    for warning, part in zip(decision.warnings, expected, strict=True):
        assert part in warning


def test_take_out_warns_that_another_account_may_be_locked() -> None:
    world = lossless(5, 1)
    world.hosts[3].silent = world.hosts[4].silent = True
    decision, _done = run(world, Request(TAKE_OUT, "s3"))
    assert "s4 was also unreachable" in decision.warnings[-1]


def test_first_reason_is_kept_and_the_default_is_maintenance() -> None:
    world = taken_out(4, 1, 3)
    decision, done = run(world, Request(TAKE_OUT, "s3", "another reason"))
    assert (isinstance(decision, Settled), done) == (True, [])
    assert in_force(world).out_of_service == {uuid(3): "new disk"}
    world = lossless(4)
    run(world, Request(TAKE_OUT, "s3"))
    assert in_force(world).out_of_service == {uuid(3): "maintenance"}


def test_member_configured_as_read_replica_is_brought_back_as_one() -> None:
    world = lossless(4)
    desired = desired_state(world.hosts)
    kept = tuple(dataclasses.replace(m, acknowledges=m.name != "s3") for m in desired.members)
    desired = dataclasses.replace(desired, members=kept)
    run(world, Request(TAKE_OUT, "s3"), desired=desired)
    decision, done = run(world, Request(BRING_BACK, "s3"), desired=desired)
    assert isinstance(decision, Settled)
    assert [type(s).__name__ for s in done] == ["WriteTerm"]
    assert (in_force(world).n, in_force(world).out_of_service) == (2, {})


# --- convergence respects it -----------------------------------------------------------------------------------------
def converge(world: World, desired: Any) -> tuple[Any, list[Any]]:
    def decide(_request: Request, situation: Any, desired: Any) -> Any:
        return plan.next_step(situation, desired)

    return run(world, Request(STOP, ""), decide=decide, desired=desired)


@pytest.mark.parametrize("errant", [0, 2])
def test_convergence_skips_an_out_of_service_member_with_a_warning(errant: int) -> None:
    world = taken_out(4, 1, 3)
    run(world, Request(STOP, "s3"))
    world.hosts[3].errant = errant
    world.hosts[2].receiver = "OFF"
    decision, done = converge(world, desired_state(world.hosts))
    assert isinstance(decision, Settled), decision
    assert {s.name for s in done} == {"s2"}
    assert any("s3 is out of service (new disk)" in warning for warning in decision.warnings)
    _out(world, 3, 2)


def test_changing_k_or_locations_keeps_the_out_of_service_mark() -> None:
    world = taken_out(4, 1, 3)
    decision, _done = converge(world, desired_state(world.hosts, k=2))
    assert isinstance(decision, Settled), decision
    _out(world, 3, 2)
    assert in_force(world).k == 2


def test_another_server_under_the_name_is_not_out_of_service() -> None:
    world = taken_out(4, 1, 3)
    new = dataclasses.replace(world.observe(desired_state(world.hosts)).observation.states["s3"], server_uuid=uuid(9))
    situation = world.observe(desired_state(world.hosts))
    answers = dict(situation.observation.answers, s3=new)
    situation = dataclasses.replace(situation, observation=dataclasses.replace(situation.observation, answers=answers))
    assert not [m for m in plan.apply_out_of_service(desired_state(world.hosts), situation).members if m.out]
