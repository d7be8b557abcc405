# SPDX-License-Identifier: GPL-3.0-or-later
"""The drills of routine operations pass, and find their mutants."""

from __future__ import annotations

import pytest

from drills.operations.run import DRILLS

from .test_witness_drills import drill

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]
BREAKS = {
    "serves_wrong_rows": "no_reads",
    "starts_unchecked": "start_refused",
    "only_counts": "ended",
    "trusts_any_commit": "released",
    "never_loaded": "renewed",
    "no_switchover": "switchover",
    "no_suspension": "unnoticed",
    "keepers_not_restarted": "updated",
}


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[pytest.mark.timeout(3600)] if name == "many_tables" else []) for name in DRILLS]
)
@pytest.mark.repeats_drill
def test_drill_passes(name):
    status, report = drill(f"SCENARIO={name}")
    assert status == 0, report["reasons"]


@pytest.mark.parametrize(
    ("name", "mutant", "check"), [(name, each, BREAKS[each]) for name in DRILLS for each in DRILLS[name].mutants]
)
def test_mutant_is_found(name, mutant, check):
    status, report = drill(f"SCENARIO={name}", f"MUTANT={mutant}")
    assert status
    assert check in [each["name"] for each in report["rounds"][0]["checks"] if not each["holds"]]
