# SPDX-License-Identifier: GPL-3.0-or-later
"""The drill ``proof_withdrawn`` passes, and detects its mutant."""

from __future__ import annotations

import pytest

from .test_fault_matrix import manager
from .test_rejoin import run_drill

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("manager")]
assert manager, "the fixture of that name"


@pytest.mark.repeats_drill
def test_false_proof_is_withdrawn_and_a_true_one_stands() -> None:
    code, report = run_drill("proof_withdrawn")
    assert code == 0 and report["verdict"] == "pass" and not report["not_run"], report["reasons"]


def test_mutant_that_ignores_the_evidence_is_detected() -> None:
    code, report = run_drill("proof_withdrawn", "host_dies", "--mutant", "evidence_ignored")
    broken = {check["name"] for check in report["checks"] if check["holds"] is False}
    assert (code, broken) == (1, {"withdrawn", "binlog"}), report["reasons"]
