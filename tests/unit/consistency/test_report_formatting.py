# SPDX-License-Identifier: GPL-3.0-or-later
"""The report as text: ordering, what counts as a pass, and lines without row values or line breaks."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import findings
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import BY_SEVERITY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.report import formatting
from hypothesis import given
from hypothesis import strategies as st

from . import reports


@pytest.mark.parametrize(
    ("changes", "is_pass"),
    [
        ({}, True),
        ({"finished": False}, False),
        ({"finished": None}, False),
        ({"finished": 1}, False),
        *(({"verdict": verdict}, False) for verdict in (*BY_SEVERITY[1:], "", None, "PASS")),
    ],
)
def test_only_a_finished_pass_is_a_pass(changes: dict[str, Any], is_pass: bool) -> None:
    assert formatting.passed(reports.passing(**changes)) is is_pass
    headline_text = formatting.headline(reports.passing(**changes))
    assert headline_text.startswith("All compared data is identical") is is_pass
    assert ("not passed" in headline_text) is not is_pass


def with_table(verdict: str, **more: Any) -> dict[str, Any]:
    return reports.counted(reports.passing(tables=[reports.table("a.b", "db2", verdict, **more)], assertions=[]))


@pytest.mark.parametrize(
    ("report", "headline", "advice"),
    [
        (reports.passing(), "All compared data is identical on db1, db2 and db3.", ""),
        (
            with_table(findings.DIFFERENT, difference_count=1),
            "db2 differs from the primary db1: 1 row in 1 table.",
            "Do not promote db2,",
        ),
        (
            with_table(findings.SCHEMA_DIFFERS),
            "db2 differs from the primary db1: 1 table with a different definition.",
            "Do not promote db2,",
        ),
        (
            with_table(findings.LAGGING, next_step="See why."),
            "Check not passed: no difference was found, but 1 item could not be compared.",
            "See why.",
        ),
        (
            with_table(findings.ERROR),
            "Check not passed: no difference was found, but 1 item",
            "Fix the problems listed below",
        ),
        (
            reports.counted(reports.passing(tables=[], assertions=[])),
            "Check not passed: nothing was compared.",
            "again",
        ),
        (
            reports.counted(reports.passing(assertions=[reports.assertion("x", "db1", findings.DIFFERENT)])),
            "1 assertion failed on db1.",
            "Review the rows with the owner of the assertion",
        ),
    ],
)
def test_headline_and_advice(report: dict[str, Any], headline: str, advice: str) -> None:
    assert formatting.headline(report).startswith(headline)
    said = formatting.advice(report)
    assert advice in said and bool(said) == bool(advice)


def test_a_row_that_two_modes_found_is_counted_once() -> None:
    tables = [
        reports.table("a.b", "db2", findings.DIFFERENT, mode=mode, difference_count=count)
        for mode, count in ((findings.WHOLE, 5), (findings.RECENT_TIME, 2))
    ]
    assert "5 rows in 1 table" in formatting.headline(reports.counted(reports.passing(tables=tables)))


def test_findings_are_sorted_by_severity_and_complete() -> None:
    every = formatting.found(reports.rich())
    order = [(not each.counts, -formatting.severity_rank(each.verdict)) for each in every]
    assert order == sorted(order)
    assert len(every) == sum(
        entry["verdict"] != findings.PASS
        for key in ("servers", "tables", "assertions")
        for entry in reports.rich()[key]
    )
    assert len(formatting.lines(reports.rich())) == len(every) + 1


def test_lines_are_bounded_and_count_the_rest() -> None:
    tables = [reports.table(f"a.t{n}", verdict=findings.ERROR) for n in range(formatting.MAX_LINES + 5)]
    lines = formatting.lines(reports.counted(reports.passing(tables=tables)))
    assert len(lines) == formatting.MAX_LINES + 2
    assert lines[-1] == "and 5 more findings in the report"


def test_no_line_has_a_value_of_a_row() -> None:
    said = "\n".join(formatting.lines(reports.rich()))
    for entry in reports.rich()["tables"]:
        for difference in entry["differences"]:
            values = [*difference["key"].values()]
            for image in (difference["primary"], difference["replica"]):
                values += [value for value in (image or {}).values() if value and len(value) > 3]
            assert not [value for value in values if value and len(value) > 3 and value in said]


def test_finding_is_one_line_for_any_table_name() -> None:
    lines = formatting.lines(reports.hostile())
    assert len(lines) == len(formatting.found(reports.hostile())) + 1
    for line in lines:
        assert line.isprintable() and len(line.splitlines()) == 1
        line.encode("utf-8")


@given(st.text())
def test_any_text_is_one_printable_line(given_text: str) -> None:
    said = formatting.one_line(given_text)
    assert len(said.splitlines()) <= 1 and "\x1b" not in said
    said.encode("utf-8")


@pytest.mark.parametrize(
    ("part", "shown"),
    [(1.0, "100 %"), (0.99999, "99.9 %"), (0.0, "0.0 %"), (0.5, "50.0 %"), (-1, "0.0 %"), (None, "-")],
)
def test_percent_never_rounds_up_to_100(part: Any, shown: str) -> None:
    assert formatting.percent(part) == shown


def test_non_critical_assertion_is_reported_but_does_not_fail() -> None:
    lesser = reports.assertion("orders by state", "db2", findings.DIFFERENT, severity="warning")
    report = reports.passing(assertions=[lesser])
    assert formatting.passed(report) and formatting.advice(report) == ""
    headline, line = formatting.lines(report)
    assert headline.startswith("All compared data is identical on db1, db2 and db3. 1 non-critical assertion")
    assert line == "different: assertion orders by state on db2 (non-critical)"
    grave = reports.counted(reports.passing(assertions=[lesser], tables=[reports.table(verdict=findings.ERROR)]))
    assert [each.about for each in formatting.found(grave)] == [formatting.TABLE, formatting.ASSERTION]
    assert "1 item could not be compared" in formatting.headline(grave)


def test_server_finding_is_not_repeated_per_table() -> None:
    server = {
        "replica": "db2",
        "verdict": findings.LAGGING,
        "code": "replica_stands_still",
        "why": "x",
        "next_step": "y",
    }
    tables = [
        reports.table(f"a.t{n}", "db2", findings.LAGGING, code="replica_stands_still", covered=0.0) for n in range(300)
    ]
    other = reports.table("a.t1", "db3", findings.LAGGING, code="replica_late")
    report = reports.counted(reports.passing(tables=[*tables, other], servers=[server], assertions=[]))
    assert [(each.about, each.on) for each in formatting.found(report)] == [("server", "db2"), ("table", "db3")]
    assert "x (300 results unavailable for this reason)" in formatting.lines(report)[1]
    # A server finding does not hide a different finding.
    differs = reports.table("a.t1", "db2", findings.DIFFERENT, code="rows_differ")
    assert len(formatting.found({**report, "tables": [*tables, differs]})) == 2
