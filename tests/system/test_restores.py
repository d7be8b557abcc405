# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores across gaps, failovers and corruption, and the mutant that each case must detect."""

from __future__ import annotations

import json

import pytest

from drills.backup.broken_restore import MUTANTS
from drills.backup.point_in_time import CASES

from . import playbooks

pytestmark = pytest.mark.long


def run_drill(*arguments):
    report = playbooks.ROOT / "build" / "drill" / "report.json"
    report.unlink(missing_ok=True)
    playbooks.run("python", "-m", "drills", "point_in_time", "--seed", "7", *arguments)
    return json.loads(report.read_text())


@pytest.mark.parametrize("case", CASES)
@pytest.mark.repeats_drill
def test_case_passes(case):
    assert not run_drill(case)["reasons"]


@pytest.mark.parametrize("case", CASES)
def test_case_detects_its_mutant(case):
    (mutant,) = (name for name, each in MUTANTS.items() if each.case == case)
    reasons = run_drill("--mutant", mutant)["reasons"]
    assert reasons and "Traceback" not in str(reasons)
