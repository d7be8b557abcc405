# SPDX-License-Identifier: GPL-3.0-or-later
"""The drills of restore_cluster, one after another on one lab, and the mutant that each must detect."""

from __future__ import annotations

import json

import pytest

from drills.disaster import run
from drills.disaster.mutants import MUTANTS
from drills.paths import REPORTS
from harness import innodb_cluster

pytestmark = [pytest.mark.long, pytest.mark.timeout(5400)]

RUNS = [
    *(
        pytest.param(name, case, "", marks=pytest.mark.repeats_drill)
        for name, drill in run.DRILLS.items()
        for case in drill.cases
    ),
    *((mutant.drill, "", name) for name, mutant in MUTANTS.items()),
]


@pytest.mark.parametrize(("scenario", "case", "mutant"), RUNS)
def test_drill_passes_and_its_mutant_fails_its_check(scenario, case, mutant):
    status = run.run(scenario, [case] if case else [], 7, mutant)
    report = json.loads((REPORTS / "report.json").read_text())
    failed = [each["name"] for each in report["checks"] if not each["holds"]]
    assert (status, failed) == ((1, [MUTANTS[mutant].check]) if mutant else (0, [])), report["reasons"]
    if case == run.GROUP_CASE:
        innodb_cluster.dissolve()
