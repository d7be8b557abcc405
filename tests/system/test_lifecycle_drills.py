# SPDX-License-Identifier: GPL-3.0-or-later
"""The drills of a major upgrade, encrypted tablespaces and a migration. Each also checks a refusal."""

from __future__ import annotations

import json
import subprocess

import pytest

from drills.lifecycle import run
from drills.paths import REPORTS
from lab import config

pytestmark = [pytest.mark.repeats_drill, pytest.mark.long, pytest.mark.timeout(5400)]


@pytest.mark.parametrize("scenario", run.DRILLS)
def test_drill_passes(scenario):
    if scenario == "major_upgrade" and not config.load().next_mysqld:
        pytest.skip("needs LAB_MYSQLD and LAB_NEXT_MYSQLD")
    assert run.run(scenario, (), 7) == 0, json.loads((REPORTS / "report.json").read_text())["reasons"]


def test_journey_passes():
    subprocess.run(["make", "drill", "SCENARIO=journey"], cwd=config.CHECKOUT, check=True)
    subprocess.run(["make", "lab-down", "LAB_COMPANION=production"], cwd=config.CHECKOUT, check=True)
