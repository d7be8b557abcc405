# SPDX-License-Identifier: GPL-3.0-or-later
"""The witness drills pass, and find a witness that acknowledges before its sync."""

from __future__ import annotations

import json
import subprocess

import pytest

from drills.paths import REPORTS
from drills.witness import run, torn
from lab.config import CHECKOUT

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]


def drill(*variables):
    (REPORTS / "report.json").unlink(missing_ok=True)
    status = subprocess.run(["make", "drill", *variables], cwd=CHECKOUT, check=False).returncode
    return status, json.loads((REPORTS / "report.json").read_text())


@pytest.mark.parametrize("scenario", run.DRILLS)
@pytest.mark.repeats_drill
def test_drill_passes(scenario):
    status, report = drill(f"SCENARIO={scenario}")
    assert status == 0, report["reasons"]


@pytest.mark.parametrize("mutant", torn.MUTANTS)
def test_mutant_loses_a_transaction(mutant):
    status, report = drill("SCENARIO=witness_torn", f"MUTANT={mutant}")
    assert status
    assert [each["holds"] for each in report["rounds"][0]["checks"] if each["name"] == "durable"] == [False]
