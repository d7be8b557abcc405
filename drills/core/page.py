"""Render a drill's report as a self-contained HTML page in the drill role's style. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from drills.programs import frame

text = frame.text


def render(report: Mapping[str, Any]) -> str:
    """Return the page with the checks of each round."""
    titles = {each["name"]: each["title"] for each in report["checks"]}
    shown = "".join(
        f"<h2>{text(one['case'].replace('_', ' '))}, {frame.duration(one['seconds'] * 1000)}</h2>"
        + (f"<p>{text(one['said'])}</p>" if one.get("said") else "")
        + frame.checks((each["holds"], titles[each["name"]], each["said"]) for each in one["checks"])
        for one in report["rounds"]
    )
    title = report["scenario"].replace("_", " ").capitalize()
    return document(report, title, shown, f"Seed {report['seed']}." if "seed" in report else "")


def document(report: Mapping[str, Any], title: str, shown: str, footer: str) -> str:
    """Return the page for a report of this format. ``shown``: HTML of the rounds. ``footer``: plain text."""
    passed = report["verdict"] == "pass"
    checks = frame.checks((one["holds"], one["title"], one["said"]) for one in report["checks"])
    reasons = frame.reasons(text(reason) for reason in report["reasons"])
    body = f"{_header(report, title, passed)}{reasons}<h2>Checks</h2>{checks}{shown}"
    return frame.document(f"{'pass' if passed else 'fail'}: {text(title)}", f"{body}<footer>{text(footer)}</footer>")


def _header(report: Mapping[str, Any], title: str, passed: bool) -> str:
    held = sum(check["holds"] is True for check in report["checks"])
    summary = f"{held} of {len(report['checks'])} checks passed; rounds: {len(report['rounds'])}"
    mutant = f"<p><b>With a mutant: {text(report['mutant'])}.</b> The drill must fail.</p>" if report["mutant"] else ""
    missing = f'<p class="soft">Not requested: {text(", ".join(report["not_run"]))}.</p>' if report["not_run"] else ""
    return (
        f'<header><div><div class="kicker">Drill, MySQL {text(report["server_version"])}, '
        f"{frame.day(report['began_at'])}, load {text(report['conditions']['load'])}</div><h1>{text(title)}</h1>"
        f"<p>{text(report['description'])}.</p>{mutant}{missing}</div>"
        f"{frame.verdict(passed, summary)}</header>"
    )
