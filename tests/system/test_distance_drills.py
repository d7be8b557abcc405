# SPDX-License-Identifier: GPL-3.0-or-later
"""The distance drills and their mutants, run through ``make``. They share a lab of their own."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from drills.distance import mutants
from drills.distance.run import DRILLS

from . import playbooks

pytestmark = pytest.mark.long
REPORT = playbooks.ROOT / "build" / "drill" / "report.json"


@pytest.fixture(scope="module", autouse=True)
def lab_is_removed() -> Iterator[None]:
    """Remove the eleven hosts afterwards: even idle, they would slow the later tests."""
    yield
    playbooks.make("lab-down", "LAB_COMPANION=distance")


# A mutant follows its drill, so that each layout is deployed once.
@pytest.mark.parametrize(
    ("drill", "mutant"),
    [
        pytest.param(name, mutant, marks=() if mutant else pytest.mark.repeats_drill)
        for name in DRILLS
        for mutant in ("", *mutants.of(name))
    ],
)
def test_drill_passes_and_its_mutant_fails_the_expected_check(drill: str, mutant: str) -> None:
    REPORT.unlink(missing_ok=True)
    done = playbooks.make("drill", f"SCENARIO={drill}", f"MUTANT={mutant}")
    assert "the cluster is healthy" in done.stdout, playbooks.end(done.stdout)
    report = json.loads(REPORT.read_text())
    holds = {check["name"]: check["holds"] for check in report["checks"]}
    if mutant:
        assert done.returncode and holds.get(mutants.MUTANTS[mutant].check) is False, report["reasons"]
    else:
        assert (done.returncode, report["verdict"]) == (0, "pass"), report["reasons"]
        assert holds["no_acknowledged_transaction_lost"] and holds["whole"]
