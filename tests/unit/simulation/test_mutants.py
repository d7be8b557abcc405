# SPDX-License-Identifier: GPL-3.0-or-later
"""The simulation finds each mutant."""

from __future__ import annotations

import re

import pytest

from . import history, seams
from .mutants import MUTANTS, counts_on_k_copies
from .scenario import Fault, generate, written

SEARCHED = 2000
"""If a change to the product or the generator moves a mutant, this many further seeds are tried."""


@pytest.mark.extended
@pytest.mark.parametrize("name", MUTANTS)
def test_generated_history_finds_the_mutant(name: str) -> None:
    mutant = MUTANTS[name]
    with seams.applied(mutant.changes()):
        histories = (history.run(generate(seed)) for seed in range(mutant.seed, mutant.seed + SEARCHED))
        found = next((each for each in histories if re.match(mutant.failure, each.finding)), None)
    assert found is not None
    unchanged = history.run(found.scenario)
    assert not unchanged.failure and not re.match(mutant.failure, unchanged.finding), unchanged.describe()


def test_commit_with_two_copies_is_lost_if_the_proof_counts_on_three() -> None:
    slow = [Fault("slow_receiver", f"db{number}", lasts=5, after=0.1) for number in range(4, 8)]
    scenario = written("Ax Ay Az Bx By Cx Cy", 3, *slow, Fault("power_off", value="city", lasts=6, after=2))
    with seams.applied(counts_on_k_copies()):
        assert history.run(scenario).code == "lost"
    unchanged = history.run(scenario)
    assert not unchanged.failure, unchanged.describe()


def test_failure_is_shortened_and_says_how_to_replay_it() -> None:
    mutant = MUTANTS["lease_outlives_its_evidence"]
    with seams.applied(mutant.changes()):
        failed = history.run(generate(mutant.seed))
        short = history.shrink(failed)
    assert len(short.scenario.faults) < len(failed.scenario.faults)
    lines = short.describe().splitlines()
    assert lines[0].startswith(f"Seed {mutant.seed}: lease: ")
    assert any("FAULT" in line for line in lines)
    assert lines[-1].endswith(f"python -m tests.unit.simulation {mutant.seed}")
