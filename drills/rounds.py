"""Helpers for drills that consist of a few cases with checks: run one case, and report all of them."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from drills.comeback import report as reports
from drills.comeback.judge import Check, trouble
from drills.comeback.page import document
from drills.comeback.stage import RUN_ERRORS
from drills.programs import frame
from drills.two_phase.run import RESULTS
from harness.machine import Watch
from harness.progress import log_progress


def run_case(
    name: str, case: Callable[[], tuple[Sequence[Check], Mapping[str, Any]]], titles: Mapping[str, str]
) -> dict[str, Any]:
    began = time.monotonic()
    with Watch() as watch:
        try:
            checks, facts = case()
        except RUN_ERRORS as error:
            checks, facts = [trouble(f"{type(error).__name__}: {error}")], {}
    seconds = round(time.monotonic() - began, 1)
    log_progress(f"{name}: {seconds} s")
    for found in checks:
        log_progress(f"  {'ok  ' if found['holds'] else 'FAIL'} {titles[found['name']]}: {found['said']}")
    return {"case": name, "seconds": seconds, "condition": watch.condition.as_dict(), "checks": checks, "facts": facts}


def write_report(rounds: Sequence[Mapping[str, Any]], titles: Mapping[str, str], **about: Any) -> int:
    """Write the report and return the exit status: 0 if all checks pass.

    :param about: the remaining arguments of ``report.document``.
    """
    about = {"asked": [each["case"] for each in rounds], "settings": {}, "mutant": "", **about}
    found = reports.document(rounds, titles=titles, ended_at=time.time(), **about)
    reports.write(found, RESULTS, render)
    log_progress(f"{found['verdict']}; written: {RESULTS / 'report.json'} and report.html")
    return 0 if found["verdict"] == "pass" else 1


def render(report: Mapping[str, Any]) -> str:
    """Render a report in the format of ``comeback/report.py``."""
    titles = {each["name"]: each["title"] for each in report["checks"]}
    shown = "".join(
        f"<h2>{frame.text(one['case'].replace('_', ' '))}, {frame.duration(one['seconds'] * 1000)}</h2>"
        + frame.checks((each["holds"], titles[each["name"]], each["said"]) for each in one["checks"])
        for one in report["rounds"]
    )
    title = report["scenario"].replace("_", " ").capitalize()
    return document(report, title, shown, f"Seed {report['seed']}." if "seed" in report else "")
