# SPDX-License-Identifier: GPL-3.0-or-later
"""The fault matrix is complete and runnable: it names only faults that the lab has."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.faults import POINTS

from drills.plan import draw
from drills.scenarios import BY_NAME, EMERGENCY_POINTS, GATE, SCENARIOS
from drills.steps import (
    EITHER,
    FAIL_OVER,
    KILLED,
    MANAGER,
    NEW,
    NOTHING,
    PROCEDURE,
    REFUSE,
    Acknowledged,
    Act,
    Expect,
    Heal,
    Inject,
    Pause,
    Scenario,
)
from lab import faults

OUTCOMES = {FAIL_OVER, REFUSE, NOTHING, EITHER, KILLED}


def problems(scenario: Scenario) -> list[str]:
    """Return the reasons why the scenario cannot run as written."""
    wrong: list[str] = []
    injected: set[str] = set()
    acted = promoted = False
    for step in scenario.steps:
        if isinstance(step, Inject):
            injected.add(step.fault)
            fault = faults.FAULTS.get(step.fault)
            if fault is None:
                wrong.append(f"the lab has no fault {step.fault}")
            elif set(step.options) - set(fault.takes):
                wrong.append(f"{step.fault} does not take {set(step.options)}")
        elif isinstance(step, Heal) and step.fault not in injected:
            wrong.append(f"{step.fault} is healed but never injected")
        elif isinstance(step, Pause) and not 0 <= step.low <= step.high:
            wrong.append(f"a pause from {step.low} to {step.high}")
        elif isinstance(step, Act):
            acted = True
            wrong += [f"there is no fault point {point}" for point in step.points if point not in POINTS]
        elif isinstance(step, Expect):
            if not acted:
                wrong.append("something is expected before any Act step")
            if {step.outcome, step.by_procedure or step.outcome} - OUTCOMES:
                wrong.append(f"no such outcome: {step}")
            promoted = promoted or step.outcome in (FAIL_OVER, EITHER)
        elif isinstance(step, Acknowledged) and step.by == NEW and not promoted:
            wrong.append("the new primary acknowledges before there is one")
    if not any(isinstance(step, Expect) for step in scenario.steps):
        wrong.append("nothing is expected")
    return wrong


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda one: one.name)
def test_scenario_is_runnable(scenario: Scenario) -> None:
    assert problems(scenario) == []


@pytest.mark.parametrize(
    ("steps", "message"),
    [
        ((Inject("no_such"), Act(), Expect(REFUSE)), "no fault no_such"),
        ((Inject("hang", options={"peer": "x"}), Act(), Expect(REFUSE)), "does not take"),
        ((Heal("hang"), Act(), Expect(REFUSE)), "never injected"),
        ((Pause(2, 1), Act(), Expect(REFUSE)), "a pause"),
        ((Act(points=("freeze:during",)), Expect(REFUSE)), "no fault point"),
        ((Expect(REFUSE),), "before any Act step"),
        ((Act(), Expect("perhaps")), "no such outcome"),
        ((Act(), Expect(REFUSE), Acknowledged(NEW)), "before there is one"),
        ((Act(),), "nothing is expected"),
    ],
)
def test_each_of_these_rules_can_fail(steps: tuple[object, ...], message: str) -> None:
    broken = dataclasses.replace(SCENARIOS[0], steps=steps)  # type: ignore[arg-type]
    assert any(message in problem for problem in problems(broken))


def test_scenario_numbers_and_names_are_complete_and_unique() -> None:
    assert len(SCENARIOS) > 28
    assert sorted(one.number for one in SCENARIOS) == list(range(1, len(SCENARIOS) + 1))
    assert len(BY_NAME) == len(SCENARIOS)


def test_release_gate_has_the_required_scenarios() -> None:
    assert {one.number for one in GATE} == {1, 2, 3, 4, 5, 8, 9, 10, 11, 14, 15, 19, 20, 22, 32, 33, 34, 35}


def test_expectations_differ_where_only_the_manager_can_fail_over() -> None:
    cut = BY_NAME["replication_cut"]
    assert cut.expected(MANAGER) == (FAIL_OVER,)
    assert cut.expected(PROCEDURE) == (REFUSE,)


def test_only_the_procedure_is_asked_for_a_server_by_name() -> None:
    filtered = BY_NAME["filtered_replica"]
    assert filtered.expected(MANAGER) == (FAIL_OVER,)
    assert filtered.expected(PROCEDURE) == (REFUSE, FAIL_OVER)
    assert [step.to for step in draw(filtered, 1, driver=MANAGER).steps if isinstance(step, Act)] == [""]


def test_every_boundary_of_a_failover_after_a_crash_is_a_point() -> None:
    assert {point.partition(":")[0] for point in EMERGENCY_POINTS} == {point.partition(":")[0] for point in POINTS} - {
        "silence",
        "catch_up",
        "fence",
        "lease",
        "prepare",
        "block",
        "drain",
        "demote",
        "read_replicas",
    }
    assert list(EMERGENCY_POINTS) == [point for point in POINTS if point in EMERGENCY_POINTS], "in their order"


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda each: each.name)
def test_the_writer_runs_until_a_promoted_server_has_acknowledged(scenario: Scenario) -> None:
    """The writer stops after the last step, and the verdict needs a commit on the new primary."""
    for number, step in enumerate(scenario.steps):
        if isinstance(step, Expect) and step.outcome == FAIL_OVER:
            assert any(isinstance(later, Acknowledged) for later in scenario.steps[number:])
