# SPDX-License-Identifier: GPL-3.0-or-later
"""A short run of the kill -9 two-phase commit drill, and the mutants that it must detect."""

from __future__ import annotations

import json
from typing import Any

import pytest

from drills.two_phase import kill_points, mutants
from harness.side_server import PLACE

from . import playbooks

pytestmark = pytest.mark.long


def run_drill(*arguments: str) -> tuple[int, dict[str, Any]]:
    """Return the drill's exit status and report, and assert that it left nothing on the host."""
    done = playbooks.run("python", "-m", "drills", "two_phase_commit", *arguments)
    left = playbooks.on_host(
        "db1", "sh", "-c", f"ls -d {PLACE}; systemctl list-units --all --no-legend 'lab-side-server*'"
    )
    assert left.strip() == "", playbooks.end(done.stdout)
    return done.returncode, json.loads((playbooks.ROOT / "build" / "drill" / "report.json").read_text())


def test_rows_match_the_binlog_after_a_kill_at_any_point() -> None:
    code, report = run_drill("--rounds", str(len(kill_points.DESCRIPTIONS)), "--seed", "20261127")
    assert code == 0 and report["verdict"] == "pass", report["reasons"]
    assert all(row["rounds"] == 1 for row in report["instants"])
    assert report["torn_tails"] >= 1 and report["waiting_commits"] >= 1 and report["transactions"] > 100


@pytest.mark.parametrize("mutant", mutants.NAMES)
def test_mutant(mutant: str) -> None:
    code, report = run_drill("--rounds", "1", "--seed", "7", "--mutant", mutant)
    assert code == 1 and report["verdict"] == "fail"
    broken = [check["name"] for check in report["checks"] if check["holds"] is False]
    # The archiver received the transaction before it was truncated, so the restored state depends on the kill point.
    assert broken == ["rows", "restored"] or (mutant, broken) == (mutants.TRANSACTION_CUT, ["rows"]), report["reasons"]
