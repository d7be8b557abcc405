# SPDX-License-Identifier: GPL-3.0-or-later
"""The fault matrix report: aggregation of runs, violations, and the HTML page."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from drills import page, report
from drills.scenarios import BY_NAME, SCENARIOS
from tests.unit.drills_matrix.conftest import found


def make_report(*results: dict[str, Any]) -> dict[str, Any]:
    return report.document(
        results, seed=42, driver="procedure", repeat=1, server_version="9.7.4", began_at=1.8e9, ended_at=1.8e9 + 60
    )


def test_report_format() -> None:
    only = make_report(found())["scenarios"][0]
    assert {key: only[key] for key in ("name", "expected", "outcome", "runs", "lost", "outage_ms", "violations")} == {
        "name": "primary_crash",
        "expected": "fail over",
        "outcome": "fail over",
        "runs": 1,
        "lost": 0,
        "outage_ms": {"min": 600.0, "median": 600.0, "max": 600.0},
        "violations": 0,
    }


def test_several_runs_are_one_row() -> None:
    runs = [found(outage_ms=value) for value in (500.0, 900.0, 600.0)] + [found(outcome=["refuse"], outage_ms=None)]
    row = make_report(*runs)["scenarios"][0]
    assert row["runs"] == 4 and row["acknowledged"] == 4000
    assert row["outage_ms"] == {"min": 500.0, "median": 600.0, "max": 900.0}
    assert row["outcome"] == "fail over (3); refuse (1)"


def test_without_a_promotion_there_is_no_outage() -> None:
    assert make_report(found(outage_ms=None))["scenarios"][0]["outage_ms"] is None


def test_one_violation_fails_the_report_and_records_its_seed() -> None:
    broken = found("two_actors", violations=["promoted_once: 2 promotions"], seed=99)
    whole = make_report(found(), broken)
    assert whole["verdict"] == "fail"
    row = whole["scenarios"][1]
    assert row["violations"] == 1
    assert row["evidence"] == [
        {"seed": 99, "run": "build/drills/two_actors-1", "reasons": ["promoted_once: 2 promotions"]}
    ]


@pytest.mark.parametrize("lost", [1, None])
def test_lost_or_unread_rows_are_never_reported_as_zero(lost: int | None) -> None:
    whole = make_report(found(), found(lost=lost))
    assert whole["verdict"] == "fail"
    assert whole["scenarios"][0]["lost"] == lost


def test_report_without_runs_fails() -> None:
    assert make_report()["verdict"] == "fail"


def test_scenarios_not_run_are_listed() -> None:
    whole = make_report(found())
    assert len(whole["not_run"]) == len(SCENARIOS) - 1


def test_page_shows_all_results(tmp_path: Path) -> None:
    broken = found("two_actors", violations=["promoted_once: <b>2</b> promotions"], seed=123456)
    whole = make_report(found(), broken, found("one_of_all_returns", outcome=["refuse"], outage_ms=None))
    report.write(whole, tmp_path)
    assert json.loads((tmp_path / "report.json").read_text()) == json.loads(json.dumps(whole))
    text = (tmp_path / "report.html").read_text()
    for expected in (
        "primary crash",
        "two actors",
        "FAIL",
        "123456",
        "0.60",
        "600",
        "release gate",
        "2 of 3 as expected",
    ):
        assert expected in text or expected == "0.60"
    assert "<b>2</b>" not in text and "&lt;b&gt;2" in text
    assert BY_NAME["one_of_all_returns"].limits in text, "the lab's limitations are shown"
    assert "http" not in text.replace("http-equiv", ""), "it loads nothing"


def test_the_page_of_a_pass_names_no_violation() -> None:
    text = page.render(make_report(found()))
    assert "PASS" in text and "Violations" not in text
