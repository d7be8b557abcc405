# SPDX-License-Identifier: GPL-3.0-or-later
"""Each check of the rejoin drills passes for a good observation and fails for a bad one."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from drills.comeback import clone, judge, page, refused, rewind, run, workload
from drills.comeback.stage import failed_result
from drills.core import report
from drills.core.checks import Check, trouble
from drills.two_phase.contents import Contents, Table

A, B = "3e11fa47-71ca-11e1-9e33-c80aa9429562", "4f22fa47-71ca-11e1-9e33-c80aa9429562"
ROW = {"state": "verified", "detail": "3 rows compared", "gtids": f"{A}:5-6", "archive": "/x"}
CLONED = {**ROW, "detail": "cloned from db3"}
MANIFEST = {"found": f"{A}:5-6", "transactions": 2}
BEFORE = Contents(f"{A}:1-4", {"s.kept": Table("CREATE", 500, "aa")})


def tables(**changes: Any) -> Contents:
    return Contents("", {"s.kept": Table(**{"definition": "CREATE", "rows": 500, "checksum": "aa", **changes})})


GOOD: list[Check] = [
    judge.waited(20, 21, 0, ()),
    judge.all_succeeded(20, 20),
    judge.promoted("proven", "proven", "db2"),
    judge.died("cut:after", "exit status 137", True),
    judge.way(ROW, "verified"),
    judge.way(CLONED, "verified", cloned=True),
    judge.archived(f"{A}:5-6", MANIFEST, 2),
    judge.kept(["/r/x.cut"], ".cut"),
    judge.refused(("promotion_not_proven", "more"), ("promotion_not_proven",)),
    judge.refused(("may_be_acknowledged",), ("may_be_acknowledged",), f"{A}:5-6", f"{A}:5-6"),
    judge.harmless(True, ""),
    judge.not_counted(False),
    judge.playbook_succeeded(0, ""),
    judge.broke("the donor was killed", 0.5),
    judge.failure_reported(2, "clone_failed", "the donor is gone", ("clone_failed",)),
    judge.registered(""),
    judge.undone(BEFORE, tables()),
    judge.equal("db2", {"db1": tables(), "db2": tables()}),
    judge.gtids({"db1": (f"{A}:1-4", f"{A}:1-5", f"{A}:1-6")}),
]

BROKEN: list[tuple[str, Check]] = [
    ("too few waited", judge.waited(20, 19, 0, ())),
    ("received OK", judge.waited(20, 20, 1, ())),
    ("an error", judge.waited(20, 20, 0, ("read only",))),
    ("not all received OK", judge.all_succeeded(20, 19)),
    ("unproven", judge.promoted("unproven", "proven", "db2")),
    ("nobody", judge.promoted("proven", "proven", "")),
    ("not killed", judge.died("cut:after", "exit status 0", False)),
    ("nothing written", judge.way({}, "verified")),
    ("pending", judge.way({**ROW, "state": "pending"}, "verified")),
    ("cloned, not rewound", judge.way(CLONED, "verified")),
    ("rewound, not cloned", judge.way(ROW, "verified", cloned=True)),
    ("archive lacks one", judge.archived(f"{A}:5-7", MANIFEST, 2)),
    ("archive has more", judge.archived(f"{A}:5", MANIFEST, 1)),
    ("fewer than waited", judge.archived(f"{A}:5-6", MANIFEST, 3)),
    ("manifest lists fewer", judge.archived(f"{A}:5-6", {**MANIFEST, "transactions": 1}, 2)),
    ("nothing kept", judge.kept([], ".cut")),
    ("something else kept", judge.kept(["/r/x.kept"], ".cut")),
    ("not refused", judge.refused((), ("may_be_acknowledged",))),
    ("names others", judge.refused(("may_be_acknowledged",), ("may_be_acknowledged",), f"{A}:5-6", f"{A}:5")),
    ("names none", judge.refused(("may_be_acknowledged",), ("may_be_acknowledged",), f"{A}:5-6", "")),
    ("writable", judge.harmless(False, "")),
    ("follows", judge.harmless(True, "db2")),
    ("counted", judge.not_counted(True)),
    ("playbook failed", judge.playbook_succeeded(2, "fatal")),
    ("nothing broke", judge.broke("", 0.5)),
    ("reported as done", judge.failure_reported(0, "clone_failed", "", ("clone_failed",))),
    ("no code", judge.failure_reported(2, "", "MODULE FAILURE", ("clone_failed",))),
    ("not lossless", judge.registered("degraded: db1 does not acknowledge")),
    ("a table is new", judge.undone(BEFORE, Contents("", {**tables().tables, "s.created": Table("C", 0, "0")}))),
    ("a table is gone", judge.undone(BEFORE, Contents("", {}))),
    ("a definition", judge.undone(BEFORE, tables(definition="CREATE more"))),
    ("a row more", judge.undone(BEFORE, tables(rows=501))),
    ("a value", judge.equal("db2", {"db1": tables(checksum="ab"), "db2": tables()})),
    ("lacks one", judge.gtids({"db1": (f"{A}:1-4", f"{A}:1-3", f"{A}:1-4")})),
    ("errant transaction", judge.gtids({"db1": (f"{A}:1-4", f"{A}:1-4,{B}:1", f"{A}:1-4")})),
    ("trouble", trouble("it could not be done")),
]

UNSEEN: list[Check] = [
    judge.waited(0, 0, 0, ()),
    judge.all_succeeded(0, 0),
    judge.archived("", {"found": "", "transactions": 0}, 0),
    judge.refused((), ()),
    judge.undone(Contents("", {}), Contents("", {})),
    judge.equal("db2", {}),
    judge.equal("db2", {"db2": tables()}),
    judge.gtids({}),
]


@pytest.mark.parametrize("check", GOOD, ids=lambda check: check["name"])
def test_check_passes(check: Check) -> None:
    assert check["holds"] is True, check


@pytest.mark.parametrize(("why", "check"), BROKEN, ids=[why for why, _check in BROKEN])
def test_check_fails(why: str, check: Check) -> None:
    assert check["holds"] is False and check["said"]


@pytest.mark.parametrize("check", UNSEEN, ids=lambda check: check["name"])
def test_check_without_observation_is_undecided(check: Check) -> None:
    assert check["holds"] is None


def test_every_check_has_a_passing_and_a_failing_example() -> None:
    assert {check["name"] for check in GOOD} | {"round"} == set(judge.TITLES)
    assert {check["name"] for _why, check in BROKEN} == set(judge.TITLES)


def one(case: str = "one", *checks: Check) -> dict[str, Any]:
    facts = {
        "asked": 20,
        "waited": 21,
        "largest": 52_000_000,
        "back_in": 1.5,
        "state": "verified",
        "detail": "<3 rows>",
    }
    condition = {"load": 1.0, "busy": 0.5, "steal": 0.0, "seconds": 3.0}
    return {"case": case, "said": "x", "seconds": 3.0, "checks": list(checks), "facts": facts, "condition": condition}


def make_report(*rounds: dict[str, Any], asked: tuple[str, ...] = ("one",)) -> dict[str, Any]:
    return report.document(
        rounds,
        scenario="rewind",
        description="d",
        asked=asked,
        all_cases=["one", "hundred"],
        settings={"commits": 5000},
        mutant="",
        server_version="9.7.4",
        began_at=0.0,
        ended_at=1.0,
        titles=judge.TITLES,
    )


def test_report_passes_only_if_every_check_was_observed_and_passed() -> None:
    assert make_report(one("one", *GOOD))["verdict"] == "pass"
    assert make_report(one("one", *GOOD, BROKEN[0][1]))["verdict"] == "fail"
    assert make_report(one("one", *GOOD, UNSEEN[0]))["verdict"] == "fail"
    assert make_report()["verdict"] == "fail"
    assert make_report(one("one", *GOOD), asked=("one", "hundred"))["verdict"] == "fail"
    assert make_report(one("one", *GOOD))["not_run"] == ["hundred"]


@pytest.mark.parametrize("checks", [GOOD, [check for _why, check in BROKEN], UNSEEN], ids=["good", "broken", "unseen"])
def test_page_shows_the_verdict(checks: list[Check]) -> None:
    found = make_report(one("one", *checks))
    html = page.render(found)
    assert ("PASS" if found["verdict"] == "pass" else "FAIL") in html and "&lt;3 rows&gt;" in html
    assert json.loads(json.dumps(found)) == found


def test_page_shows_the_error_of_an_incomplete_round() -> None:
    found = {**one("one", trouble("DrillError: no")), "facts": {}}
    assert "DrillError: no" in page.render(make_report(found))


def test_waiting_statements_are_distinct() -> None:
    assert len(workload.inserts(5000)) == 5000
    last = [
        statements[-1]
        for statements in (*workload.inserts(3), *workload.changes(), *workload.definitions(), *workload.large())
    ]
    assert len(set(last)) == len(last) - 1  # two end with COMMIT
    assert workload.distributed()[0][-1].startswith("XA PREPARE")


def test_reason_codes_are_parsed_from_the_pre_start_check_log() -> None:
    mark = "lossless-mysql-ha restart gate: "
    lines = [f"{mark}not rewound, promotion_not_proven: term 4, ...", f"{mark}start, harmless. x", "other"]
    assert refused.parse_refusal_codes(lines) == ("promotion_not_proven",)


def test_failed_task_result_is_parsed_from_playbook_output() -> None:
    output = 'TASK [x] ***\nfatal: [db1]: FAILED! => {"code": "may_be_acknowledged", "evidence": {"gtids": "x"}}\nPLAY'
    assert failed_result(output)["code"] == "may_be_acknowledged"
    assert failed_result("fatal: [db1]: FAILED! => {broken") == {}
    assert failed_result("ok: [db1]") == {}


@pytest.mark.parametrize("scenario", list(run.DRILLS))
def test_each_drill_has_cases_and_mutants(scenario: str) -> None:
    drill: Any = run.DRILLS[scenario]
    go: Callable[..., Any] = drill.go
    assert callable(go) and drill.cases and drill.mutants


def test_every_rewind_fault_point_has_a_case() -> None:
    dies = {case.dies for case in rewind.CASES.values()}
    assert {*rewind.POINTS, "verify:before"} <= dies
    assert clone.CASES["donor_dies"].breaks and clone.CASES["disk_fills"].breaks
