# SPDX-License-Identifier: GPL-3.0-or-later
"""Rejoin of an old primary: the shortest rounds of each drill, and the mutants that the drill must detect."""

from __future__ import annotations

import json
from typing import Any

import pytest

from . import playbooks

pytestmark = pytest.mark.long

BROKEN = {
    ("rewind", "one", "gate_absent"): {"way", "kept", "archived", "registered", "gtids", "equal"},
    ("rewind", "one", "row_changed"): {"equal"},
    ("rewind_refused", "degraded", "given_up_at_once"): {"refused"},
    ("rewind_refused", "earlier_file", "row_changed"): {"equal"},
    ("clone_rejoin", "started", "row_changed"): {"equal"},
}


def run_drill(*arguments: str) -> tuple[int, dict[str, Any]]:
    report = playbooks.ROOT / "build" / "drill" / "report.json"
    report.unlink(missing_ok=True)
    done = playbooks.run("python", "-m", "drills", *arguments)
    return done.returncode, json.loads(report.read_text())


@pytest.mark.parametrize(
    "arguments",
    [
        ("rewind", "hundred", "definitions", "died_cut_after", "died_verify_before"),
        ("rewind_refused", "degraded", "distributed"),
        ("clone_rejoin", "started"),
    ],
    ids=lambda arguments: arguments[0],
)
@pytest.mark.repeats_drill
def test_all_servers_have_identical_data_after_rejoin(arguments: tuple[str, ...]) -> None:
    code, report = run_drill(*arguments)
    assert code == 0 and report["verdict"] == "pass", report["reasons"]
    assert len(report["rounds"]) == len(arguments) - 1


@pytest.mark.parametrize(("scenario", "case", "mutant"), list(BROKEN))
def test_mutant(scenario: str, case: str, mutant: str) -> None:
    code, report = run_drill(scenario, case, "--mutant", mutant)
    assert code == 1 and report["verdict"] == "fail"
    broken = {check["name"] for check in report["checks"] if check["holds"] is False}
    assert broken and broken <= BROKEN[scenario, case, mutant], report["reasons"]
    assert "equal" in broken or mutant == "given_up_at_once"
