"""Helpers for drills that consist of a few cases with checks: run one case, and report all of them."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from drills import paths
from drills.core import page, report
from drills.core.checks import Check, trouble
from drills.errors import RUN_ERRORS
from drills.paths import REPORTS
from harness.machine import Watch
from harness.progress import log_progress

Outcome = tuple[Sequence[Check], Mapping[str, Any]]
"""The checks and the facts of a case."""


def run_case(
    name: str, case: Callable[[], Outcome], titles: Mapping[str, str], description: str = ""
) -> dict[str, Any]:
    """Run a case, log its checks, and return its round for the report. An error fails the check ``round``."""
    began = time.monotonic()
    with Watch() as watch:
        try:
            checks, facts = case()
        except RUN_ERRORS as error:
            evidence = str(getattr(error, "evidence", None) or "")[:2000]
            checks, facts = [trouble(f"{type(error).__name__}: {error} {evidence}".rstrip())], {}
    seconds = round(time.monotonic() - began, 1)
    log_progress(f"{name}: {seconds} s")
    for found in checks:
        title = titles.get(found["name"], found["name"])
        log_progress(f"  {'ok  ' if found['holds'] else 'FAIL'} {title}: {found['said']}")
    about = {"case": name, "said": description, "seconds": seconds, "condition": watch.condition.as_dict()}
    return {**about, "checks": checks, "facts": facts}


def write_report(
    rounds: Sequence[Mapping[str, Any]],
    titles: Mapping[str, str],
    render: Callable[[Mapping[str, Any]], str] = page.render,
    /,
    **about: Any,
) -> int:
    """Write the report and return the exit status: 0 if all checks pass.

    :param about: the remaining arguments of ``report.document``.
    """
    about = {"asked": [each["case"] for each in rounds], "settings": {}, "mutant": "", **about}
    found = report.document(rounds, titles=titles, ended_at=time.time(), **about)
    paths.write(REPORTS, found, render(found))
    log_progress(f"written: {REPORTS / 'report.json'} and report.html")
    return 0 if found["verdict"] == "pass" else 1
