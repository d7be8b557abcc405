"""Render report.json of the fault matrix as a self-contained HTML page in the drill role's style. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from drills.programs import frame

text, number, duration = frame.text, frame.number, frame.duration

BAR = 120
"""Width of an outage bar in pixels."""

STYLE = """
main{max-width:1320px}
table.matrix td{padding:.6rem .9rem .6rem 0}
table.matrix td.number,table.matrix th.number{white-space:nowrap;padding-right:1.1rem}
table.matrix td:nth-child(2){width:33%}table.matrix td:nth-child(3),table.matrix td:nth-child(4){width:11%}
.name{font-weight:600;display:block}
.gate{font-size:.7rem;font-weight:600;color:var(--soft);border:1px solid var(--line);border-radius:4px;
padding:.05rem .35rem;margin-left:.5rem;vertical-align:.1em;white-space:nowrap}
.range{display:inline-block;width:120px;height:14px;vertical-align:-2px}
.range line{stroke:var(--faint);stroke-width:2}.range circle{fill:var(--outage)}.range .base{stroke:var(--line)}
.zero{color:var(--good);font-weight:600}.some{color:var(--bad);font-weight:600}
.limits dt{font-weight:600;margin-top:.7rem}.limits dd{margin:.1rem 0 0;color:var(--soft);max-width:90ch}
"""

FOOTER = (
    "<footer>Generated from report.json. Write outage: from the old primary's last acknowledged commit "
    "to the new primary's first, as the application saw it through the VIP or HAProxy. A dash means that "
    "no server was promoted. A refusal also satisfies the expectation nothing, because a refused attempt "
    "changes nothing. A run whose rows could not be read counts as a violation.</footer>"
)


def render(report: Mapping[str, Any]) -> str:
    """Return the complete page."""
    passed = report["verdict"] == "pass"
    body = _header(report, passed) + _broken(report) + _numbers(report) + _matrix(report) + _limits(report)
    return frame.document(f"{'pass' if passed else 'fail'}: fault matrix", body + FOOTER, STYLE)


def _header(report: Mapping[str, Any], passed: bool) -> str:
    rows = report["scenarios"]
    held = sum(not row["violations"] for row in rows)
    version = report["conditions"].get("server_version")
    who = {
        "manager": "The manager detected and handled each fault automatically.",
        "procedure": "The failover procedure ran right after each fault: these figures exclude detection time.",
    }.get(report["driver"], report["driver"])
    return (
        f'<header><div><div class="kicker">Fault matrix, MySQL {text(version)}, {frame.day(report["began_at"])}</div>'
        f"<h1>{len(rows)} faults under load, and their outcomes</h1><p>{text(who)}</p>"
        '<p class="soft">Every run checks that no acknowledged transaction is missing, that a demoted primary '
        "acknowledges nothing, that one reachable server at most is writable and one host holds the VIP or the write "
        "port, and that nothing is promoted without proof.</p></div>"
        f"{frame.verdict(passed, f'{held} of {len(rows)} as expected')}</header>"
    )


def _broken(report: Mapping[str, Any]) -> str:
    items = (
        f"<b>{text(_title(row['name']))}</b>, seed {text(one['seed'])}: "
        f"{'; '.join(text(reason) for reason in one['reasons'])}<br><code>{text(one['run'])}</code>"
        for row in report["scenarios"]
        for one in row["evidence"]
    )
    return frame.reasons(items, "Violations")


def _numbers(report: Mapping[str, Any]) -> str:
    rows, machine = report["scenarios"], report["conditions"]
    runs = sum(row["runs"] for row in rows)
    lost = None if any(row["lost"] is None for row in rows) else sum(row["lost"] for row in rows)
    entries = (
        ("Acknowledged transactions lost", number(lost), f"of {number(sum(row['acknowledged'] for row in rows))}"),
        ("Runs", number(runs), f"{number(sum(row['violations'] for row in rows))} with a violation"),
        (
            "Outcome unknown to the client",
            number(sum(row["unknown"] for row in rows)),
            "neither acknowledged nor rejected",
        ),
        (
            "Session seed",
            text(report["seed"]),
            f"{number(report['repeat'])} run(s) of each, driver {text(report['driver'])}",
        ),
        (
            "Machine",
            f"load {text(machine.get('load'))}",
            f"{text(machine.get('cores'))} cores, at worst {text(machine.get('load_worst'))}",
        ),
    )
    return frame.figures(entries)


def _title(name: str) -> str:
    return name.replace("_", " ")


def _matrix(report: Mapping[str, Any]) -> str:
    longest = max((row["outage_ms"]["max"] for row in report["scenarios"] if row["outage_ms"]), default=1.0)
    rows = "".join(_row(row, longest) for row in report["scenarios"])
    head = (
        '<th class="number">No.</th><th>Fault</th><th>Expected</th><th>Outcome</th><th class="number">Runs</th>'
        '<th class="number">Lost</th><th class="number">Write outage: min</th><th class="number">median</th>'
        '<th class="number">max</th><th></th><th>Verdict</th>'
    )
    return f'<h2>The matrix</h2><table class="matrix"><thead><tr>{head}</tr></thead><tbody>{rows}</tbody></table>'


def _row(row: Mapping[str, Any], longest: float) -> str:
    outage = row["outage_ms"] or {}
    good = not row["violations"] and row["lost"] == 0
    gate = '<span class="gate">release gate</span>' if row["gate"] else ""
    lost = f'<span class="{"zero" if row["lost"] == 0 else "some"}">{number(row["lost"])}</span>'
    numbers = "".join(f'<td class="number">{duration(outage.get(key))}</td>' for key in ("min", "median", "max"))
    return (
        f'<tr class="{"" if good else "bad"}"><td class="number">{text(row["number"])}</td>'
        f'<td><span class="name">{text(_title(row["name"]))}{gate}</span>'
        f'<span class="about">{text(row["description"])}</span></td>'
        f"<td>{text(row['expected'])}</td><td>{text(row['outcome'])}</td>"
        f'<td class="number">{number(row["runs"])}</td><td class="number">{lost}</td>{numbers}'
        f"<td>{_range(outage, longest)}</td>"
        f"{frame.mark(good)}</tr>"
    )


def _range(outage: Mapping[str, Any], longest: float) -> str:
    """Draw the range from the shortest to the longest outage, with a dot at the median. All rows share one scale."""
    if not outage:
        return ""

    def at(milliseconds: float) -> float:
        return round(4 + milliseconds / longest * (BAR - 8), 1)

    return (
        f'<svg class="range" viewBox="0 0 {BAR} 14" role="img" aria-label="of {longest / 1000:.1f} s">'
        f'<line class="base" x1="4" x2="{BAR - 4}" y1="7" y2="7"/>'
        f'<line x1="{at(outage["min"])}" x2="{at(outage["max"])}" y1="7" y2="7"/>'
        f'<circle cx="{at(outage["median"])}" cy="7" r="3.5"/></svg>'
    )


def _limits(report: Mapping[str, Any]) -> str:
    limited = [row for row in report["scenarios"] if row["limits"]]
    parts = []
    if limited:
        items = "".join(f"<dt>{text(_title(row['name']))}</dt><dd>{text(row['limits'])}</dd>" for row in limited)
        parts.append(f'<h2>Limitations of this lab</h2><dl class="limits">{items}</dl>')
    if report.get("not_applicable"):
        items = "".join(
            f"<dt>{text(_title(one['name']))}</dt><dd>{text(one['reason'])}</dd>" for one in report["not_applicable"]
        )
        parts.append(f'<h2>Does not apply to this cluster</h2><dl class="limits">{items}</dl>')
    if report["not_run"]:
        names = ", ".join(text(_title(one["name"])) for one in report["not_run"])
        parts.append(f'<h2>Not run this time</h2><p class="soft">{names}</p>')
    return "".join(parts)
