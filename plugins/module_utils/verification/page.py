# SPDX-License-Identifier: BSD-2-Clause
"""Render the result of a restore verification as HTML, styled like the consistency report, and as a headline. Pure."""

from __future__ import annotations

from typing import Any, Mapping

from ..backup.contents import PASS
from ..coerce import utc
from ..consistency import findings
from ..consistency.report.formatting import format_count, one_line
from ..consistency.report.page import text
from ..consistency.report.style import BAD, FRAME, NOTICE, WELL
from ..pages.html_frame import icon
from ..units import format_duration, format_size

UNFINISHED = "unfinished"
"""The verdict when the time budget is used up."""
PHASES: Mapping[str, str] = {
    "deciding": "Planning the restore",
    "stream": "Reading the archived binlogs",
    "full_backup": "Loading the full backup",
    "executing": "Replaying the binlogs",
    "settling": "Flushing to disk",
    "starting": "Starting the server",
    "catching_up": "Catching up with the cluster",
    "comparing": "Comparing every row",
    "tearing_down": "Removing the copy",
}
RECOVERY = frozenset({"deciding", "full_backup", "stream", "executing", "settling", "starting"})
"""The phases that a real restore also needs."""


def recovery_seconds(report: Mapping[str, Any]) -> float:
    """Return the recovery time: seconds from the start of the restore until the server accepts connections."""
    return float(sum(seconds for phase, seconds in report["phases"].items() if phase in RECOVERY))


def headline(report: Mapping[str, Any]) -> str:
    """Return the result as one sentence, also used in the systemd journal."""
    if report["verdict"] == PASS:
        return (
            f"{report['backup']} was restored in {format_duration(recovery_seconds(report))} and matches"
            f" {report.get('compared_with', 'the primary')}:"
            f" {format_count(report['tables_compared'], 'table')}, {format_count(report['rows_compared'], 'row')}"
        )
    if report["verdict"] == UNFINISHED:
        return (
            f"{report['backup']} is not verified yet: the time budget ended after"
            f" {format_count(report['tables_compared'], 'table')} and {format_count(report['rows_compared'], 'row')},"
            " with no difference so far"
        )
    if report["tried"]:
        return f"{report['backup']} failed verification: {report['verdict']}"
    return f"{report['backup']} could not be verified: {report['verdict']}"


def render(report: Mapping[str, Any], compared: str = "") -> str:
    """Return the HTML report. ``compared``: link to the consistency check's report."""
    passed, tried = report["verdict"] == PASS, report["tried"]
    tone, sign = (WELL, findings.PASS) if passed else (BAD, findings.DIFFERENT) if tried else (NOTICE, findings.SKIPPED)
    rows = f'<p><a href="{text(compared)}">Results by table</a></p>' if compared else ""
    advice = f"<p><b>Next step:</b> {text(report['next_step'])}</p>" if report["next_step"] else ""
    numbers = "".join(
        f"<div><dt>{title}</dt><dd>{text(value)}</dd></div>"
        for title, value in (
            ("Recovery time", format_duration(recovery_seconds(report))),
            ("Backup", report["method"]),
            ("Taken", utc(report["backup_taken_at"])),
            ("Data", format_size(report["backup_size"])),
            ("Replayed from binlogs", format_count(report["restored_from_stream"], "transaction")),
            ("Rows compared", f"{report['rows_compared']:,}"),
            ("Differences", report["differences"]),
        )
    )
    body = (
        f'<div class="about"><span>Cluster <b>{text(report["cluster"])}</b>: restore verification</span>'
        f"<span><time>{text(utc(report['started_at']))}</time>,"
        f" took {text(format_duration(report['seconds']))}</span></div>"
        f'<header class="verdict {tone}">{icon(sign, tone)}'
        f"<div><h1>{text(headline(report))}</h1></div>{advice}{rows}</header>"
        f'<dl class="numbers">{numbers}</dl>{_phases(report)}'
        f"<footer>Restored up to <code>{text(report['restored_gtid'])}</code>. The copy has been removed; nothing was"
        " written to any cluster member.</footer>"
    )
    return FRAME.render(one_line(f"Restore of {report['cluster']}"), f"<main>{body}</main>")


def _phases(report: Mapping[str, Any]) -> str:
    longest = max([*report["phases"].values(), 0.001])
    rows = "".join(
        f"<tr><td>{text(PHASES.get(phase, phase))}</td><td class=number>{text(format_duration(seconds))}</td>"
        '<td width="40%"><svg class="phase" width="100%" height="10" aria-hidden="true">'
        f'<rect width="{max(round(100 * seconds / longest), 1)}%" height="10" fill="currentColor"/></svg></td></tr>'
        for phase, seconds in report["phases"].items()
    )
    return (
        '<section><h2>Duration of each phase</h2><div class="wide"><table><thead><tr><th>Phase</th>'
        f"<th class=number>Time</th><th></th></tr></thead><tbody>{rows}</tbody></table></div></section>"
    )
