# SPDX-License-Identifier: GPL-3.0-or-later
"""The drill ``forgetful_replica`` passes, and finds a proof that rests on settings."""

from __future__ import annotations

import pytest

from drills.forgetful import MUTANTS, NAME

from .test_witness_drills import drill

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]


@pytest.mark.repeats_drill
def test_drill_passes():
    status, report = drill(f"SCENARIO={NAME}")
    assert status == 0, report["reasons"]


@pytest.mark.parametrize("mutant", MUTANTS)
def test_mutant_loses_rows(mutant):
    status, report = drill(f"SCENARIO={NAME}", f"MUTANT={mutant}")
    assert status
    assert [each["holds"] for each in report["rounds"][0]["checks"] if each["name"] == "rows"] == [False]
