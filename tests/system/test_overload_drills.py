# SPDX-License-Identifier: GPL-3.0-or-later
"""The drills at full load pass, and find their mutants."""

from __future__ import annotations

import pytest

from drills.overload.run import DRILLS, MUTANTS

from .test_witness_drills import drill

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]


@pytest.mark.parametrize("name", DRILLS)
@pytest.mark.repeats_drill
def test_drill_passes(name):
    status, report = drill(f"SCENARIO={name}")
    assert status == 0, report["reasons"]


@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_prolongs_the_outage(name):
    status, report = drill(f"SCENARIO={MUTANTS[name].drill}", f"MUTANT={name}")
    assert status
    assert MUTANTS[name].check in [each["name"] for each in report["rounds"][0]["checks"] if not each["holds"]]
