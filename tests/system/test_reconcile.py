# SPDX-License-Identifier: GPL-3.0-or-later
"""The consistency check under load finds exactly the injected differences, and the drill detects its mutants."""

from __future__ import annotations

import json
from typing import Any

import pytest

from drills.reconcile.cases import CASES
from drills.reconcile.mutants import MUTANTS

from . import playbooks

pytestmark = pytest.mark.long

SHORT = ("--delay", "3", "--minutes", "1", "--rounds", "5")
MANY = (*SHORT[:-1], "20")
"""More rounds, so that rows are in flight when a mutant reads them."""


def run_drill(*arguments: str) -> tuple[int, dict[str, Any]]:
    report = playbooks.ROOT / "build" / "drill" / "report.json"
    report.unlink(missing_ok=True)
    done = playbooks.run("python", "-m", "drills", "reconcile", *arguments)
    return done.returncode, json.loads(report.read_text())


def test_finds_exactly_the_injected_differences() -> None:
    code, report = run_drill("planted")
    assert code == 0 and report["verdict"] == "pass", report["reasons"]
    planted = report["rounds"][0]["facts"]
    assert planted["found"] == planted["planted"] >= 40 and planted["writes"] > 100


@pytest.mark.parametrize("case", [case for case in CASES if case != "planted"])
@pytest.mark.repeats_drill
def test_case(case: str) -> None:
    code, report = run_drill(case, *SHORT)
    assert code == 0 and report["verdict"] == "pass", report["reasons"]


@pytest.mark.parametrize("mutant", list(MUTANTS))
def test_mutant(mutant: str) -> None:
    """The mutant's case fails only the related checks, and the drill still cleans up."""
    code, report = run_drill("--mutant", mutant, *MANY)
    assert code == 1 and report["verdict"] == "fail"
    broken = {check["name"] for check in report["checks"] if check["holds"] is False}
    assert broken and broken <= MUTANTS[mutant].breaks, report["reasons"]
