# SPDX-License-Identifier: GPL-3.0-or-later
"""When the manager acts, waits, and holds."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import policy, verdict
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import (
    ACTING,
    AUTOMATIC,
    FAILED,
    HELD,
    NONE,
    PROMOTED,
    REFUSED,
    SWITCHOVER,
    WAITING,
    WOULD_ACT,
    YIELDED,
    Act,
    Attempt,
    Pause,
    Rules,
    Situation,
    Window,
    decide,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import Verdict
from hypothesis import given
from hypothesis import strategies as st

NOW = 1_763_700_000.0
RULES = Rules()


def seen(what: str, **changes: Any) -> Verdict:
    return Verdict(what, ("because",), "db1", "uuid-1", **changes)


def attempt(outcome: str, ago: float = 30.0, **changes: Any) -> Attempt:
    values: dict[str, Any] = {"trigger": AUTOMATIC, "old_primary_uuid": "uuid-1", "term": 2, "zero_loss": ""}
    if outcome == PROMOTED:
        values.update(old_primary_uuid="uuid-0", term=1, zero_loss="proven")
    return Attempt(outcome=outcome, ended_at=NOW - ago, **{**values, **changes})


def decide_for(what: str = verdict.DEAD, rules: Rules = RULES, **situation: Any) -> policy.Decision:
    return decide(seen(what), rules, Situation(**{"term": 2, **situation}), NOW)


@pytest.mark.parametrize(
    ("what", "action"),
    [
        (verdict.HEALTHY, NONE),
        (verdict.DEAD, ACTING),
        (verdict.DEAD_OR_ISOLATED, ACTING),
        (verdict.REPLICATION_CUT, ACTING),
        (verdict.DISK_FULL, ACTING),
        (verdict.WRITES_STALLED, ACTING),
        (verdict.CONTROLLER_CUT, NONE),
        (verdict.DEGRADED, NONE),
        (verdict.UNKNOWN, NONE),
    ],
)
def test_action_for_each_verdict(what: str, action: str) -> None:
    assert decide_for(what).action == action


def test_action_table_covers_every_verdict() -> None:
    assert len(verdict.VERDICTS) == 9


@pytest.mark.parametrize(
    ("closed", "turned", "attempts", "action"),
    [
        (True, True, [], ACTING),
        (True, False, [], NONE),
        (False, True, [], NONE),
        (True, False, [attempt(FAILED, codes=("lock_lost",))], ACTING),
        (True, False, [attempt(FAILED, codes=("lock_lost",), ago=0.5)], WAITING),
        (True, False, [attempt(REFUSED, codes=("too_few_frozen",))], NONE),
        (True, False, [attempt(FAILED, codes=("lock_lost",), term=1)], NONE),
        (False, False, [attempt(FAILED, codes=("lock_lost",))], NONE),
    ],
)
def test_unfinished_failover_is_completed(closed: bool, turned: bool, attempts: list[Attempt], action: str) -> None:
    """The old primary is reachable (again), and neither dead nor partitioned."""
    found = seen(verdict.DEGRADED, closed=closed, turned=turned)
    assert decide(found, RULES, Situation(attempts=attempts, term=2), NOW).action == action
    held = Situation(attempts=attempts, term=2, pause=Pause("ann", "upgrade", NOW - 5))
    assert decide(found, RULES, held, NOW).action == (NONE if action == NONE else HELD)


@pytest.mark.parametrize(("healthy_at", "action"), [(NOW - 3000, policy.ACTING), (NOW - 1500, NONE)])
def test_failed_failover_is_completed_after_a_refusal_unless_the_primary_has_committed(healthy_at, action) -> None:
    situation = Situation([attempt(FAILED, 2000), attempt(policy.REFUSED, 1000)], term=2, healthy_at=healthy_at)
    assert decide(seen(verdict.DEGRADED, closed=True), RULES, situation, NOW).action == action


WEEKLY = Window("night", 22 * 3600.0, 2 * 3600.0, (4,))
HOLDS: dict[str, tuple[Rules, dict[str, Any], str]] = {
    "paused": (RULES, {"pause": Pause("ann", "upgrade", NOW - 5)}, "paused by ann"),
    "not automatic": (Rules(automatic=False), {}, "automatic failover is off"),
    "maintenance": (Rules(maintenance=(Window("disks", NOW - 1, NOW + 1),)), {}, "maintenance: disks"),
    "an unproven one before": (RULES, {"attempts": [attempt(PROMOTED, zero_loss="unproven")]}, "not proven"),
}


@pytest.mark.parametrize("why", HOLDS)
def test_each_hold_gives_its_reason(why: str) -> None:
    rules, situation, says = HOLDS[why]
    found = decide_for(rules=rules, **situation)
    assert found.action == HELD and any(says in reason for reason in found.reasons), found
    assert decide_for(verdict.CONTROLLER_CUT, rules, **situation).action == NONE


def test_all_hold_reasons_are_reported_together() -> None:
    found = decide_for(
        verdict.REPLICATION_CUT,
        Rules(automatic=False, act_on_cut=False, maintenance=(Window("m", 0, 2 * NOW),)),
        pause=Pause("a", "b", 0),
    )
    assert len(found.reasons) == 4


def test_expired_pause_or_window_does_not_hold() -> None:
    assert decide_for(pause=Pause("ann", "x", NOW - 5, NOW - 1)).action == ACTING
    assert decide_for(rules=Rules(maintenance=(Window("disks", NOW - 9, NOW - 1),))).action == ACTING


@pytest.mark.parametrize("what", [verdict.DEAD, verdict.DEAD_OR_ISOLATED])
@pytest.mark.parametrize("ago", [0.0, 1.0, 599.0, 601.0])
def test_second_death_after_proven_failover_is_acted_on_immediately(what: str, ago: float) -> None:
    assert decide_for(what, attempts=[attempt(PROMOTED, ago)]).action == ACTING


def test_partition_after_proven_failover_waits_for_cooldown() -> None:
    assert decide_for(verdict.REPLICATION_CUT, attempts=[attempt(PROMOTED, 599.0)]).action == HELD
    assert decide_for(verdict.REPLICATION_CUT, attempts=[attempt(PROMOTED, 601.0)]).action == ACTING
    assert decide_for(verdict.REPLICATION_CUT, attempts=[attempt(PROMOTED, 5.0, acknowledged=True)]).action == ACTING
    assert decide_for(verdict.DISK_FULL, attempts=[attempt(PROMOTED, 5.0)]).action == ACTING, (
        "a full disk does not flap"
    )
    assert policy.cooldown(RULES, [attempt(PROMOTED, 5.0)]) == NOW + 595.0
    assert policy.cooldown(RULES, [attempt(PROMOTED, 5.0, trigger=SWITCHOVER)]) is None


def test_failure_of_an_earlier_incident_holds_nothing_back() -> None:
    assert decide_for(attempts=[attempt(FAILED, 1.0, term=1, codes=("lock_lost",))]).action == ACTING


def test_unproven_failover_requires_acknowledgement() -> None:
    bad = attempt(PROMOTED, 9e6, zero_loss="unproven")
    assert decide_for(attempts=[bad]).action == HELD
    assert decide_for(attempts=[dataclasses.replace(bad, acknowledged=True)]).action == ACTING
    assert decide_for(attempts=[bad, attempt(PROMOTED)]).action == ACTING, "a proven failover followed it"


def test_refusal_is_retried_with_backoff() -> None:
    refused = [attempt(REFUSED, ago, codes=("too_few_acknowledgers",)) for ago in (100.0, 50.0, 3.0)]
    assert decide_for(attempts=refused[:1]).action == ACTING
    found = decide_for(attempts=refused)
    assert isinstance(found, policy.Wait) and found.until == NOW - 3.0 + 8.0
    assert decide_for(attempts=refused * 10).action == WAITING
    assert decide_for(attempts=[*refused * 10, attempt(REFUSED, 31.0)]).action == ACTING, "never longer than 30 s"


def test_interrupted_attempt_is_ignored() -> None:
    assert decide_for(attempts=[attempt(FAILED, 0.1, codes=("interrupted",))] * 9).action == ACTING
    assert decide_for(attempts=[attempt(FAILED, 0.1, codes=("interrupted",), term=1)]).action == ACTING


@pytest.mark.parametrize("count", [5, 2000])
def test_failure_is_retried_without_end(count: int) -> None:
    assert decide_for(attempts=[attempt(FAILED, 29.0, codes=("elected_lost",))] * count).action == WAITING
    assert decide_for(attempts=[attempt(FAILED, 31.0, codes=("elected_lost",))] * count).action == ACTING


def test_attempts_to_move_a_live_primary_do_not_delay_its_failover() -> None:
    refused = [dataclasses.replace(attempt(REFUSED, 1.0), verdict=verdict.WRITES_STALLED)] * 5
    assert decide_for(verdict.WRITES_STALLED, attempts=refused).action == WAITING
    assert decide_for(verdict.DEAD, attempts=refused).action == ACTING


def test_manager_yields_to_lock_holder() -> None:
    locked = attempt(YIELDED, 1.0, codes=("locked",))
    assert decide_for(attempts=[locked]).action == WAITING
    assert decide_for(attempts=[dataclasses.replace(locked, ended_at=NOW - 3.1)]).action == ACTING
    assert decide_for(attempts=[dataclasses.replace(locked, ended_at=NOW - 3.1)] * 20).action == ACTING
    assert decide_for(attempts=[dataclasses.replace(locked, term=1)]).action == ACTING, (
        "another run's success is no failure"
    )


def test_clock_set_back_does_not_extend_wait() -> None:
    assert decide_for(attempts=[attempt(REFUSED, -86400.0)]).action == ACTING
    assert decide_for(attempts=[attempt(YIELDED, -86400.0, codes=("locked",))]).action == ACTING


def test_running_recovery_is_awaited() -> None:
    for found in (decide_for(running=True), decide(seen(verdict.HEALTHY), RULES, Situation(running=True), NOW)):
        assert found.action == ACTING and not isinstance(found, Act)
    assert decide_for(busy=True).action == WAITING
    assert decide(seen(verdict.UNKNOWN, suspected=verdict.DEAD_OR_ISOLATED), RULES, Situation(), NOW).action == WAITING


def test_dry_run_is_recorded_once_per_incident() -> None:
    rules = Rules(dry_run=True)
    found = decide_for(rules=rules)
    assert isinstance(found, Act) and found.dry_run
    assert decide_for(rules=rules, attempts=[attempt(WOULD_ACT)]).action == NONE
    assert decide_for(rules=rules, attempts=[attempt(WOULD_ACT, term=1)]).action == ACTING, "another incident"
    assert decide_for(attempts=[attempt(WOULD_ACT)]).action == ACTING, "dry run is now off"


@pytest.mark.parametrize(
    ("name", "broken", "situation"),
    [
        ("DEATHS", (), {"attempts": [attempt(PROMOTED, 1.0)]}),
        ("_same_incident", lambda *_a: True, {"attempts": [attempt(FAILED, 1.0, term=1, codes=("elected_lost",))]}),
        ("INTERRUPTED", "", {"attempts": [attempt(FAILED, 1.0, codes=("interrupted",))]}),
    ],
)
def test_mutant_with_broken_rule_is_detected(
    name: str, broken: Any, situation: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    assert decide_for(**situation).action == ACTING
    monkeypatch.setattr(policy, name, broken)
    assert decide_for(**situation).action != ACTING


@pytest.mark.parametrize(
    ("at", "inside"),
    [
        # 2025-11-21 is a Friday; the window begins at 22:00 and ends at 02:00 on Saturday.
        (1763762399.0, False),
        (1763762400.0, True),
        (1763776799.0, True),
        (1763776800.0, False),
        (1763762400.0 - 86400, False),
        (1763762400.0 + 7 * 86400, True),
    ],
)
def test_weekly_window_covers_only_its_hours(at: float, inside: bool) -> None:
    assert (WEEKLY.until(at) is not None) == inside
    if inside:
        until = WEEKLY.until(at)
        assert until is not None and WEEKLY.began(until) <= at < until and until - WEEKLY.began(until) == 4 * 3600


OUTCOMES = st.builds(
    Attempt,
    trigger=st.sampled_from([AUTOMATIC, SWITCHOVER]),
    outcome=st.sampled_from([PROMOTED, REFUSED, FAILED, WOULD_ACT]),
    old_primary_uuid=st.sampled_from(["uuid-0", "uuid-1"]),
    term=st.integers(1, 2),
    ended_at=st.floats(NOW - 2000, NOW),
    zero_loss=st.sampled_from(["proven", "unproven"]),
    codes=st.sampled_from([(), ("locked",), ("elected_lost",)]),
    acknowledged=st.booleans(),
)


@given(st.lists(OUTCOMES, max_size=6), st.sampled_from(verdict.VERDICTS), st.booleans())
def test_no_action_without_verdict_or_while_paused(attempts: list[Attempt], what: str, paused: bool) -> None:
    found = decide_for(
        what,
        attempts=attempts,
        pause=Pause("ann", "x", NOW) if paused else None,
    )
    if isinstance(found, Act):
        assert what in (verdict.DEAD, verdict.DEAD_OR_ISOLATED, *verdict.ALIVE_BUT_BLOCKED)
        assert not paused
        last = [a for a in attempts if a.trigger == AUTOMATIC and a.outcome in (PROMOTED, FAILED)][-1:]
        assert all(a.zero_loss == "proven" or a.acknowledged for a in last if a.outcome == PROMOTED)


def test_refused_failover_is_retried_when_a_member_returns() -> None:
    refusals = [attempt(REFUSED, ago) for ago in (60, 50, 40, 30, 5)]
    assert decide_for(attempts=refusals).action == WAITING
    assert decide_for(attempts=refusals, returned_at=NOW - 1).action == ACTING


@pytest.mark.parametrize(("ago", "action"), [(0, WAITING), (29, WAITING), (31, ACTING)])
def test_primary_gets_time_to_start_after_all_servers_went_down(ago: float, action: str) -> None:
    assert decide_for(booting_since=NOW - ago).action == action
