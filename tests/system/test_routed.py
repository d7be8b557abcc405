# SPDX-License-Identifier: GPL-3.0-or-later
"""The routed-zone drills and their mutants, run through ``make``. They start their own lab."""

from __future__ import annotations

import json
from typing import Any

import pytest

from . import playbooks

pytestmark = pytest.mark.long
REPORT = playbooks.ROOT / "build" / "drill" / "report.json"


def drill(scenario: str, mutant: str = "") -> tuple[int, dict[str, Any]]:
    REPORT.unlink(missing_ok=True)
    done = playbooks.make("drill", f"SCENARIO={scenario}", f"MUTANT={mutant}")
    assert "the cluster is repaired" in done.stdout, playbooks.end(done.stdout)
    return done.returncode, json.loads(REPORT.read_text())


@pytest.mark.parametrize("scenario", ["routed_crash", "routed_partition", "routed_shutdown"])
def test_the_manager_fails_over_and_nothing_is_lost(scenario: str) -> None:
    status, report = drill(scenario)
    assert (status, report["verdict"]) == (0, "pass"), report["reasons"]
    assert (report["lost"], report["zero_loss"], report["endpoint"]["kind"]) == (0, "proven", "haproxy")


@pytest.mark.parametrize(
    ("scenario", "mutant", "finding"),
    [
        ("routed_crash", "static_backend", "acknowledges_again_new_primary"),
        ("routed_partition", "port_without_lease", "write_port_closed"),
        ("routed_shutdown", "direct_port", "no_acknowledged_transaction_lost"),
    ],
)
def test_mutant_fails_the_expected_check(scenario: str, mutant: str, finding: str) -> None:
    status, report = drill(scenario, mutant)
    violated = [one["name"] for one in (*report["invariants"], *report["conditions"]) if one["holds"] is False]
    assert status != 0 and finding in violated, report["reasons"]
