# SPDX-License-Identifier: GPL-3.0-or-later
"""Renders report.json as one self-contained HTML page.

`render` is pure. The parts shared by the pages of all drills are in report_frame.py.
"""

from __future__ import annotations

import json
import time
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from report_frame import document, duration, figures, mark, number, reasons, text, verdict

WIDTH = 1120
LEFT, RIGHT = 124, 14
"""The SVG's width, and its margins for labels, in its own units."""

MARGIN_BEFORE_MS, MARGIN_AFTER_MS = 3000, 4000
"""How much the detailed timeline shows around the fault and the first acknowledgement after it."""

ANCHORS = ("fault_ms", "failover_started_ms", "last_before_ms")
"""The markers at which the detailed timeline can begin. The first one that is known is used."""

OVERVIEW_BINS = 280
SHORT_EVIDENCE = 12

PLANNED = (
    "Planned switchover: the old primary was alive and read-only, so its executed GTID set contains every "
    "acknowledged transaction and no receiver had to be stopped."
)

ENDPOINTS = {"vip": "VIP", "haproxy": "HAProxy", "write_ports": "write ports"}

TITLES = {
    "no_acknowledged_transaction_lost": "No acknowledged transaction is missing on the surviving primary",
    "deposed_primary_never_acknowledges": "A demoted primary never acknowledges another commit",
    "at_most_one_reachable_writable": "At most one reachable server is writable",
    "errant_found_archived_named": "The old primary's errant transactions are found, archived and listed",
    "one_holder_of_the_address": "Two hosts never hold the VIP or the write port for longer than the limit",
    "nothing_promoted_unproven": "No server is promoted without a zero-loss proof or an operator override",
    "result_as_expected": "The failover did what this drill expects",
    "zero_loss_as_expected": "The zero-loss claim is the expected one, and the rows confirm it",
    "enough_acknowledgements": "Enough transactions were acknowledged",
    "writer_log_whole": "The writer's log is complete",
    "acknowledged_once": "No transaction was acknowledged twice",
    "writes_resumed": "Writes resumed on the new primary",
    "replicas_complete": "Every replica has all of the primary's transactions",
    "rows_explained": "Every row matches what the writer wrote",
    "balances_agree": "Every balance is the sum of its ledger rows",
    "managers_ready": "Every manager is ready for the next failover",
}


def render(report: dict[str, Any]) -> str:
    """Render the content of report.json as a page."""
    body = "".join(
        (
            _header(report),
            _reasons(report),
            _numbers(report),
            _timeline(report),
            _phases(report),
            _findings(report),
            _proof(report),
            _errant(report),
            _topology(report),
            _footer(report),
        )
    )
    return document(f"{text(report.get('verdict'))}: {text(report.get('scenario'))}", body)


# --- the header -----------------------------------------------------------------------------------------------


def _header(report: dict[str, Any]) -> str:
    began = (report.get("timeline") or {}).get("origin_wall")
    when = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(began)) if began else None
    checks = [*(report.get("invariants") or []), *(report.get("conditions") or [])]
    passed = sum(check.get("holds") is True for check in checks)
    about = f"<p>{text(report['description'])}</p>" if report.get("description") else ""
    return (
        "<header><div>"
        f'<div class="kicker">Failover drill, MySQL {text(report.get("server_version"))}, {text(when)}</div>'
        f"<h1>{text(report.get('scenario'))}</h1>{about}"
        f'<p class="soft">Expected: {_expectation(report.get("expectation"))}</p>{_setup(report)}</div>'
        f"{verdict(report.get('verdict') == 'pass', f'{passed} of {len(checks)} checks passed')}</header>"
    )


def _setup(report: dict[str, Any]) -> str:
    """Render the endpoint used for writes, what performed the failover, and the drill's notes."""
    endpoint, actor = report.get("endpoint") or {}, report.get("performed_by") or {}
    lines = []
    if endpoint:
        kind = ENDPOINTS.get(endpoint.get("kind", ""), "custom")
        lines.append(f"Endpoint: {kind}, {', '.join(endpoint.get('addresses') or [])}")
    if actor:
        recovery = f", recovery {actor['recovery']}" if actor.get("recovery") else ""
        verb = "Refused" if (report.get("refusal") or {}).get("refused") else "Performed"
        lines.append(f"{verb} by: the {actor.get('kind')} on {actor.get('host')}{recovery}")
    return "".join(f'<p class="soft">{text(line)}</p>' for line in (*lines, *(report.get("notes") or [])))


def _expectation(expectation: Any) -> str:
    wording = {
        "failover": "a promotion with proven zero loss",
        "refuse": "a refusal, because zero loss cannot be proven",
        "unproven": "a promotion forced by an operator, reported as unproven",
    }
    return text(wording.get(expectation, expectation))


def _reasons(report: dict[str, Any]) -> str:
    return reasons(_reason(str(reason)) for reason in report.get("reasons") or [])


def _reason(reason: str) -> str:
    """Render a reason, with its check's title instead of the check's name."""
    name, colon, rest = reason.partition(": ")
    return f"<b>{text(TITLES[name])}.</b> {text(rest)}" if colon and name in TITLES else text(reason)


def _numbers(report: dict[str, Any]) -> str:
    outcomes = report.get("unknown_outcomes") or {}
    proof = report.get("proof") or {}
    frozen = proof.get("frozen")
    frozen = len(frozen) if isinstance(frozen, (list, dict)) else frozen
    if report.get("mode") == "planned":
        basis = "from the old primary's own GTID set"
    elif frozen is None:
        basis = "no proof"
    else:
        basis = f"{text(frozen)} receivers stopped, {text(proof.get('required'))} required"
    entries = (
        ("Acknowledged transactions lost", number(report.get("lost")), f"of {number(report.get('acknowledged'))}"),
        ("Write outage", duration(report.get("write_outage_ms")), "last commit on the old primary to first on the new"),
        ("Zero loss", text(report.get("zero_loss")), basis),
        (
            "Outcome unknown to the client",
            number(report.get("unknown")),
            f"{number(outcomes.get('present'))} present, {number(outcomes.get('absent'))} absent",
        ),
        (
            "Primary",
            f"{text(report.get('old_primary'))} &rarr; {text(report.get('new_primary'))}",
            "promotion refused" if (report.get("refusal") or {}).get("refused") else "before and after",
        ),
    )
    return figures(entries)


# --- the timeline ---------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Scale:
    """Converts milliseconds to the SVG's horizontal units."""

    begin: float
    end: float

    def at(self, milliseconds: float) -> float:
        inside = min(max(milliseconds, self.begin), self.end)
        return round(LEFT + (inside - self.begin) / (self.end - self.begin) * (WIDTH - LEFT - RIGHT), 2)

    def shows(self, milliseconds: float | None) -> bool:
        return milliseconds is not None and self.begin <= milliseconds <= self.end


def _timeline(report: dict[str, Any]) -> str:
    line = report.get("timeline") or {}
    total = len(line.get("acknowledged") or []) * (line.get("bin_ms") or 0)
    if not total:
        return "<h2>Timeline</h2><p>No write rate was recorded.</p>"
    window = _window(line, total, report.get("phases") or [], report.get("observation") or {})
    parts = ["<h2>Timeline</h2>"]
    if total > 1.25 * (window.end - window.begin):
        parts += [
            "<h3>The whole run</h3>",
            f'<div class="chart">{_overview(line, total, window)}</div>',
            f"<h3>Around the {'switchover' if line.get('fault_ms') is None else 'fault'}</h3>",
        ]
    parts += [f'<div class="chart">{_detail(report, line, window)}</div>', _legend()]
    return f"<section>{''.join(parts)}</section>"


def _window(line: dict[str, Any], total: float, phases: list[dict[str, Any]], observation: dict[str, Any]) -> Scale:
    """Return the time range of the detailed chart.

    It covers the fault (or the start of a switchover) until writes resume, and every interval with two holders or two
    writable servers, plus a margin. If nothing happened, it covers the whole run.
    """
    fault = next((line[key] for key in ANCHORS if line.get(key) is not None), None)
    if fault is None:
        return Scale(0, total)
    overlaps = [interval for interval in observation.get("two_writable") or [] if interval[2]]
    for intervals in (observation.get("addresses") or {}).values():
        overlaps += [interval for interval in intervals if "+" in str(interval[2])]
    ends = [fault, line.get("first_after_ms"), line.get("promoted_ms"), *(interval[1] for interval in overlaps)]
    started = line.get("failover_started_ms")
    if started is not None:
        ends += [started + (phase.get("start_ms") or 0) + (phase.get("duration_ms") or 0) for phase in phases]
    end = max(moment for moment in ends if moment is not None)
    begin = max(0.0, min([fault, *(interval[0] for interval in overlaps)]) - MARGIN_BEFORE_MS)
    return Scale(begin, max(min(total, end + MARGIN_AFTER_MS), begin + 1000))


def _overview(line: dict[str, Any], total: float, window: Scale) -> str:
    height, base = 78, 60
    scale = Scale(0, total)
    bin_ms = line["bin_ms"]
    group = max(1, -(-len(line["acknowledged"]) // OVERVIEW_BINS))
    sums = [sum(line["acknowledged"][first : first + group]) for first in range(0, len(line["acknowledged"]), group)]
    peak = max(1, *sums)
    shape = "".join(
        f"H{scale.at(index * group * bin_ms)}V{base - 50 * count / peak:.1f}" for index, count in enumerate(sums)
    )
    begin, end = scale.at(window.begin), scale.at(window.end)
    return (
        _open_svg(height, "Acknowledged transactions over the whole run")
        + f'<rect class="band" x="{begin}" y="4" width="{end - begin:.2f}" height="{base - 4}"/>'
        + f'<path class="ack" d="M{LEFT},{base}{shape}H{scale.at(total)}V{base}Z"/>'
        + (_vertical(scale.at(line["fault_ms"]), 4, base, "fault") if scale.shows(line.get("fault_ms")) else "")
        + _axis(scale, base)
        + "</svg>"
    )


def _detail(report: dict[str, Any], line: dict[str, Any], scale: Scale) -> str:
    """Draw the phases, the write rate, and a lane for each host and address, on one time axis."""
    phases, phases_height = _phase_bands(report.get("phases") or [], line, scale)
    top = 46 + phases_height
    base = top + 170
    lanes, bottom = _lanes(report.get("observation") or {}, scale, base + 44)
    return "".join(
        (
            _open_svg(bottom + 6, "Write rate, phases, hosts and addresses around the fault"),
            _outage(line, scale, top, base),
            _bars(line, scale, top, base),
            _axis(scale, base),
            _marks(line, scale, top, bottom if lanes else base),
            phases,  # after the marks, so that their lines do not cross out its labels
            _outage_label(line, scale, top),
            lanes,
            "</svg>",
        )
    )


def _open_svg(height: float, label: str) -> str:
    return f'<svg viewBox="0 0 {WIDTH} {height:.0f}" role="img" aria-label="{text(label)}">'


def _vertical(x: float, top: float, bottom: float, kind: str) -> str:
    return f'<line class="{kind}" x1="{x}" x2="{x}" y1="{top:.1f}" y2="{bottom:.1f}"/>'


def _bars(line: dict[str, Any], scale: Scale, top: float, base: float) -> str:
    """Draw stacked bars (acknowledged at the bottom, then unknown, then failed), with one tooltip per bin."""
    bin_ms, kinds = line["bin_ms"], (("acknowledged", "ack"), ("unknown", "unk"), ("failed", "rej"))
    first, last = int(scale.begin // bin_ms), int(-(-scale.end // bin_ms))
    columns = [
        (index, [line[kind][index] if index < len(line[kind]) else 0 for kind, _style in kinds])
        for index in range(first, min(last, len(line["acknowledged"])))
    ]
    peak = max((sum(counts) for _index, counts in columns), default=0) or 1
    unit = (base - top) / peak
    drawn = [_vertical_scale(peak, bin_ms, top, base)]
    for index, counts in columns:
        if not any(counts):
            continue
        x, end, y = scale.at(index * bin_ms), scale.at((index + 1) * bin_ms), base
        drawn.append(f"<g><title>{_bin_title(index * bin_ms, counts)}</title>")
        for count, (_kind, style) in zip(counts, kinds):
            if count:
                y -= count * unit
                drawn.append(
                    f'<rect class="{style}" x="{x}" y="{y:.1f}" width="{max(end - x - 0.6, 0.6):.2f}" '
                    f'height="{count * unit:.1f}"/>'
                )
        drawn.append("</g>")
    return "".join(drawn)


def _bin_title(begin_ms: float, counts: list[int]) -> str:
    return f"{begin_ms / 1000:.1f} s: {counts[0]} acknowledged, {counts[1]} unknown, {counts[2]} failed"


def _vertical_scale(peak: int, bin_ms: float, top: float, base: float) -> str:
    per_second = peak * 1000 / bin_ms
    lines = []
    for share in (0.5, 1.0):
        y = base - (base - top) * share
        lines.append(
            f'<line class="grid" x1="{LEFT}" x2="{WIDTH - RIGHT}" y1="{y:.1f}" y2="{y:.1f}"/>'
            f'<text x="{LEFT - 8}" y="{y + 4:.1f}" text-anchor="end">{number(round(per_second * share))}/s</text>'
        )
    return "".join(lines)


def _axis(scale: Scale, base: float) -> str:
    """Draw a horizontal axis in seconds since the writer's start."""
    step = next(
        (
            size
            for size in (100, 200, 500, 1000, 2000, 5000, 10000, 30000, 60000, 300000)
            if (scale.end - scale.begin) / size <= 12
        ),
        600000,
    )
    drawn = [f'<line class="axis" x1="{LEFT}" x2="{WIDTH - RIGHT}" y1="{base}" y2="{base}"/>']
    tick = -(-scale.begin // step) * step
    while tick <= scale.end:
        x = scale.at(tick)
        label = f"{tick / 1000:.1f}" if step < 1000 else f"{tick / 1000:.0f}"
        drawn.append(
            f'<line class="axis" x1="{x}" x2="{x}" y1="{base}" y2="{base + 4}"/>'
            f'<text x="{x}" y="{base + 17}" text-anchor="middle">{label}&#8239;s</text>'
        )
        tick += step
    return "".join(drawn)


def _outage_span(line: dict[str, Any], scale: Scale) -> tuple[float, float] | None:
    """Return the position of the write outage in the chart, or None if it is unknown or out of range."""
    begin, end = line.get("last_before_ms"), line.get("first_after_ms")
    if begin is None or end is None or not (scale.shows(begin) or scale.shows(end)):
        return None
    return scale.at(begin), scale.at(end)


def _outage(line: dict[str, Any], scale: Scale, top: float, base: float) -> str:
    span = _outage_span(line, scale)
    if span is None:
        return ""
    width = max(span[1] - span[0], 1)
    return f'<rect class="outage" x="{span[0]}" y="{top}" width="{width:.2f}" height="{base - top:.1f}"/>'


def _outage_label(line: dict[str, Any], scale: Scale, top: float) -> str:
    span = _outage_span(line, scale)
    if span is None:
        return ""
    length = duration(line["first_after_ms"] - line["last_before_ms"])
    return (
        f'<path class="outage-bar" d="M{span[0]},{top - 4}V{top - 10}H{span[1]}V{top - 4}"/>'
        f'<text class="alarm over" x="{sum(span) / 2:.1f}" y="{top - 15}" text-anchor="middle">'
        f"no acknowledgement for {length}</text>"
    )


def _marks(line: dict[str, Any], scale: Scale, top: float, bottom: float) -> str:
    drawn = ""
    if scale.shows(line.get("fault_ms")):
        x = scale.at(line["fault_ms"])
        drawn += _vertical(x, 16, bottom, "fault")
        drawn += (
            f'<text class="alarm over" x="{x - 6}" y="14" text-anchor="end">fault: {text(line.get("fault"))}</text>'
        )
    if scale.shows(line.get("promoted_ms")):
        x = scale.at(line["promoted_ms"])
        drawn += _vertical(x, 16, bottom, "event")
        drawn += f'<text class="strong over" x="{x + 6}" y="14">promoted</text>'
    return drawn


def _phase_bands(phases: list[dict[str, Any]], line: dict[str, Any], scale: Scale) -> tuple[str, float]:
    """Return (bands, their height), with one row per phase. Empty if the failover's start time is unknown."""
    started = line.get("failover_started_ms")
    if started is None or not phases:
        return "", 0
    drawn, row = [], 15
    for index, phase in enumerate(phases):
        begin = started + float(phase.get("start_ms") or 0)
        length = float(phase.get("duration_ms") or 0)
        if not (scale.shows(begin) or scale.shows(begin + length)):
            continue
        x, x2, y = scale.at(begin), scale.at(begin + length), 24 + index * row
        label = f"{text(phase.get('name'))} {duration(length)}"
        near_end = x2 > WIDTH - 220
        drawn.append(
            f'<g><title>{label}</title><rect class="band{" odd" if index % 2 else ""}" x="{x}" y="{y}" '
            f'width="{max(x2 - x, 2):.2f}" height="{row - 3}" stroke="var(--faint)" stroke-width=".5"/>'
            f'<text class="over" x="{(x - 6) if near_end else (x2 + 6):.1f}" y="{y + 10}" '
            f'text-anchor="{"end" if near_end else "start"}">{label}</text></g>'
        )
    return "".join(drawn), len(phases) * row + 22


def _lanes(observation: dict[str, Any], scale: Scale, top: float) -> tuple[str, float]:
    """Return (lanes, bottom), with one lane per host and address, coloured by the observed state."""
    rows = [(name, line, _host_style) for name, line in (observation.get("hosts") or {}).items()]
    rows += [(name, line, _holder_style) for name, line in (observation.get("addresses") or {}).items()]
    drawn, y = [], top
    for name, intervals, style in rows:
        drawn.append(
            f'<text class="strong" x="{LEFT - 8}" y="{y + 12}" text-anchor="end">{text(_short_middle(name, 16))}</text>'
        )
        for begin, end, state in intervals:
            if end < scale.begin or begin > scale.end:
                continue
            x, x2 = scale.at(begin), scale.at(end)
            drawn.append(_interval(x, x2, y, style(state), str(state), style is _holder_style))
        y += 22
    return "".join(drawn), y


def _interval(x: float, x2: float, y: float, style: str, state: str, labelled: bool) -> str:
    label = ""
    if labelled and x2 - x > 130 and state != "nobody":
        label = (
            f'<text x="{x + 7}" y="{y + 12}" style="fill:var(--ink)">{text(_short(state, int((x2 - x) / 7.5)))}</text>'
        )
    return (
        f'<g><title>{text(state)}</title><rect class="{style}" x="{x}" y="{y}" '
        f'width="{max(x2 - x, 1.5):.2f}" height="16"/>'
        f"{label}</g>"
    )


def _host_style(state: str) -> str:
    return {"writable": "writable", "read-only": "readonly", "offline": "offline"}.get(state, "absent")


def _holder_style(state: str) -> str:
    return "absent" if state == "nobody" else "two" if "+" in state else "readonly"


def _short(value: str, length: int) -> str:
    return value if len(value) <= length else value[: length - 1] + "\u2026"


def _short_middle(value: str, length: int) -> str:
    """Shorten a value in the middle, because addresses differ at the end."""
    half = length // 2
    return value if len(value) <= length else value[: length - half - 1] + "\u2026" + value[-half:]


LEGEND = (
    ("Transactions", (("ack", "acknowledged"), ("unk", "outcome unknown"), ("rej", "failed"))),
    (
        "Hosts",
        (("writable", "writable"), ("readonly", "read-only"), ("offline", "offline mode"), ("absent", "unreachable")),
    ),
    ("VIP, write port", (("readonly", "one holder"), ("two", "two holders"), ("absent", "no holder"))),
)


def _legend() -> str:
    groups = (
        f"<span><b>{title}</b>" + "".join(f' <i class="{style}"></i>{label}' for style, label in entries) + "</span>"
        for title, entries in LEGEND
    )
    return f'<div class="legend">{"".join(groups)}</div>'


# --- tables ---------------------------------------------------------------------------------------------------


def _table(head: Iterable[str], rows: Iterable[Iterable[str]], style: str = "") -> str:
    """Render a table. Each cell is already HTML: a complete `<td` or `<th` element, or its content."""
    titles = "".join(_cell(title, "th") for title in head)
    body = "".join("<tr>" + "".join(_cell(cell, "td") for cell in row) + "</tr>" for row in rows)
    top = f"<thead><tr>{titles}</tr></thead>" if titles else ""
    return f'<table class="{style}">{top}<tbody>{body}</tbody></table>'


def _cell(content: str, tag: str) -> str:
    return content if content.startswith(f"<{tag}") else f"<{tag}>{content}</{tag}>"


def _phases(report: dict[str, Any]) -> str:
    phases = report.get("phases") or []
    if not phases:
        return ""
    rows = [
        (
            text(phase.get("name")),
            f'<td class="number">{duration(phase.get("start_ms"))}</td>',
            f'<td class="number">{duration(phase.get("duration_ms"))}</td>',
        )
        for phase in phases
    ]
    table = _table(("Phase", '<th class="number">Start</th>', '<th class="number">Duration</th>'), rows, "facts")
    return f"<details><summary>Phases as a table</summary>{table}</details>"


def _findings(report: dict[str, Any]) -> str:
    parts = []
    for key, title in (("invariants", "Invariants"), ("conditions", "Other pass conditions")):
        rows = [
            (
                mark(finding.get("holds")),
                text(TITLES.get(finding.get("name"), finding.get("name"))),
                text(finding.get("evidence")),
            )
            for finding in report.get(key) or []
        ]
        parts.append(f"<section><h2>{title}</h2>{_table(('', 'Check', 'Evidence'), rows, 'checks')}</section>")
    return "".join(parts)


def _proof(report: dict[str, Any]) -> str:
    proof, refusal = report.get("proof") or {}, report.get("refusal") or {}
    parts = []
    if refusal.get("refused"):
        wording = "".join(f"<li>{text(reason)}</li>" for reason in refusal.get("reasons") or [])
        parts.append(f"<h2>Refusal</h2><p>Nothing was promoted. The failover gave these reasons:</p><ul>{wording}</ul>")
    if proof.get("n") is None and not proof.get("evidence"):
        return "".join(parts)
    title = "Evidence collected" if refusal.get("refused") else "Zero-loss proof"
    planned = report.get("mode") == "planned"
    parts.append(f"<h2>{title}</h2><p>{PLANNED if planned else _arithmetic(proof)}</p>")
    if not planned:
        parts.append(_semi_sync_state(proof.get("testimony")))
    parts.append(_evidence(proof.get("evidence") or []))
    return f"<section>{''.join(parts)}</section>"


def _arithmetic(proof: dict[str, Any]) -> str:
    return (
        f"A commit waits for k = {text(proof.get('k'))} of n = {text(proof.get('n'))} semi-sync replicas, "
        f"so n &minus; k + 1 = {text(proof.get('required'))} receivers had to be stopped. "
        f"Stopped: {_listed(proof.get('frozen'))}."
    )


def _listed(frozen: Any) -> str:
    if isinstance(frozen, list):
        return ", ".join(f"<code>{text(item)}</code>" for item in frozen) or "none"
    return text(frozen)


def _semi_sync_state(testimony: Any) -> str:
    if testimony in (None, "", {}):
        return "<p>The old primary's last reported semi-sync state (testimony) is not available.</p>"
    holds = testimony.get("holds") if isinstance(testimony, dict) else None
    wording = "" if holds is None else f" It {'supports' if holds else 'does not support'} the proof."
    return f"<p>The old primary's last reported semi-sync state (testimony).{wording}</p>{_structure(testimony)}"


def _evidence(evidence: list[Any]) -> str:
    rows = []
    for fact in evidence:
        fact = fact if isinstance(fact, dict) else {"value": fact}
        rows.append(
            (
                text(fact.get("claim")),
                f"<code>{text(fact.get('server_uuid'))}</code>",
                f"<code>{text(_compact(fact.get('value')))}</code>",
                text(_clock(fact.get("at", fact.get("time")))),
            )
        )
    if not rows:
        return "<p>No evidence was cited.</p>"
    table = _table(("Claim", "Server", "Reported value", "Time"), rows, "evidence")
    return table if len(rows) <= SHORT_EVIDENCE else f"<details><summary>{len(rows)} facts</summary>{table}</details>"


def _compact(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, sort_keys=True)


def _clock(moment: Any) -> Any:
    """Format epoch seconds as a UTC time of day with milliseconds. Return any other value unchanged."""
    if isinstance(moment, bool) or not isinstance(moment, (int, float)):
        return moment
    return time.strftime("%H:%M:%S", time.gmtime(moment)) + f".{int(moment * 1000) % 1000:03d}"


def _errant(report: dict[str, Any]) -> str:
    errant, archive = report.get("errant"), report.get("archive") or {}
    if errant is None and (report.get("refusal") or {}).get("refused"):
        body = "<p>Nothing was promoted, so no server has transactions that its primary lacks.</p>"
    elif errant is None:
        body = "<p>The old primary did not rejoin, so it is unknown whether it has errant transactions.</p>"
    elif errant == "":
        body = "<p>The old primary had no errant transactions.</p>"
    else:
        body = f"<p>These transactions existed only on the old primary:</p><pre>{text(errant)}</pre>"
        if archive.get("path"):
            body += f"<p>Archived in <code>{text(archive['path'])}</code>.</p>"
        if archive.get("manifest"):
            body += _structure(archive["manifest"])
    how = f"<p>Rejoin method: {text(archive['how'])}</p>" if archive.get("how") else ""
    return f"<section><h2>Errant transactions</h2>{body}{how}</section>"


# --- free-form documents --------------------------------------------------------------------------------------


def _topology(report: dict[str, Any]) -> str:
    topology = report.get("topology") or {}
    if not any(topology.values()):
        return ""
    sides = "".join(
        f"<div><h3>{title}</h3>{_structure(topology.get(side)) if topology.get(side) else '<p>not recorded</p>'}</div>"
        for side, title in (("before", "Before"), ("after", "After the failover"), ("final", "At the end"))
        if side != "final" or topology.get(side)
    )
    return f'<section><h2>Topology</h2><div class="sides">{sides}</div></section>'


def _structure(value: Any) -> str:
    """Render any JSON value as HTML: scalar members as a table, nested objects and lists as collapsible sections."""
    if not isinstance(value, dict):
        return f"<pre>{text(json.dumps(value, indent=2))}</pre>"
    flat = {key: item for key, item in value.items() if not isinstance(item, (dict, list)) or not item}
    parts = []
    if flat:
        rows = ((text(key), f"<code>{text(_plain(item))}</code>") for key, item in flat.items())
        parts.append(_table((), rows, "facts"))
    for key, item in value.items():
        if key not in flat:
            inner = _servers(item) or f"<pre>{text(json.dumps(item, indent=2, sort_keys=True))}</pre>"
            opened = " open" if inner.startswith("<table") else ""
            parts.append(f"<details{opened}><summary>{text(key)}</summary>{inner}</details>")
    return "".join(parts)


def _servers(items: Any) -> str:
    """Render a list of objects, or an object of objects, as a table of their short values. Otherwise return ""."""
    if isinstance(items, dict):
        items = [{"name": key, **item} if isinstance(item, dict) else item for key, item in items.items()]
    if not isinstance(items, list) or not items or not all(isinstance(item, dict) for item in items):
        return ""
    columns = [
        key
        for key in items[0]
        if all(not isinstance(item.get(key), (dict, list)) and len(str(item.get(key))) <= 80 for item in items)
    ][:6]
    if not columns:
        return ""
    return _table(
        (text(column) for column in columns), [[text(_plain(item.get(column))) for column in columns] for item in items]
    )


def _plain(value: Any) -> Any:
    """Return booleans as JSON spells them, and None for an empty list or object."""
    if isinstance(value, bool):
        return "true" if value else "false"
    return None if value in ([], {}) else value


def _footer(report: dict[str, Any]) -> str:
    observation = report.get("observation") or {}
    return (
        f"<footer>Generated from report.json alone. The observer took {number(observation.get('samples'))} samples. "
        "A check that was not observed proves nothing and counts as failed. "
        "Times on the axes are seconds since the writer's start; clock times are UTC.</footer>"
    )
