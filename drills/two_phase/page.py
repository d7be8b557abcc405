"""Render report.json of this drill as a self-contained HTML page in the drill role's style. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from drills.programs import frame

text, number = frame.text, frame.number

FOOTER = (
    "<footer>Generated from report.json. kill -9 preserves writes in the kernel's page cache: this drill "
    "shows that binlog and engine agree after a crash at any time, not that a disk is durable. "
    "AUTO_INCREMENT counters are not compared, because a rolled-back insert consumes values.</footer>"
)


def render(report: Mapping[str, Any], titles: Mapping[str, str]) -> str:
    """Return the complete page. ``titles``: the check titles by name."""
    passed = report["verdict"] == "pass"
    body = (
        _header(report, passed)
        + _reasons(report, titles)
        + _numbers(report)
        + _checks(report, titles)
        + _instants(report)
        + _rounds(report)
    )
    return frame.document(f"{'pass' if passed else 'fail'}: two-phase commit", body + FOOTER)


def _header(report: Mapping[str, Any], passed: bool) -> str:
    summary = f"{sum(check['holds'] is True for check in report['checks'])} of {len(report['checks'])} checks passed"
    mutant = f"<p><b>With a mutant: {text(report['mutant'])}.</b> The drill must fail.</p>" if report["mutant"] else ""
    return (
        f'<header><div><div class="kicker">Drill, MySQL {text(report["server_version"])}, '
        f"{frame.day(report['began_at'])}</div>"
        f"<h1>The two-phase commit, killed {number(report['rounds'])} times</h1><p>{text(report['description'])}.</p>"
        f"{mutant}"
        '<p class="soft">One server with the settings of the collection, eight clients, and a second server that gets '
        "only the first one's binlog. Both are reused in every round. Seed "
        f"{text(report['seed'])}; load of the machine {text(report['conditions']['load'])}.</p></div>"
        f"{frame.verdict(passed, summary)}</header>"
    )


def _reasons(report: Mapping[str, Any], titles: Mapping[str, str]) -> str:
    return frame.reasons(
        f"<b>{text(titles[one['name']])}.</b> {text(one['said'])}"
        for one in report["checks"]
        if one["holds"] is not True
    )


def _numbers(report: Mapping[str, Any]) -> str:
    unknown = report["unknown_outcomes"]
    entries = (
        ("Transactions compared", number(report["transactions"]), f"in {number(report['rounds'])} rounds"),
        ("Torn tails truncated by recovery", number(report["torn_tails"]), f"{number(report['torn_bytes'])} bytes"),
        ("Largest transaction", f"{number(report['largest_transaction'] / 1048576)} MiB", "in the binlog"),
        (
            "Prepared when killed",
            number(report["committed_by_recovery"] + report["rolled_back_by_recovery"]),
            f"{number(report['committed_by_recovery'])} committed by recovery,"
            f" {number(report['rolled_back_by_recovery'])} rolled back",
        ),
        ("Waited for an acknowledgement", number(report["waiting_commits"]), "in the binlog, so committed"),
        (
            "Outcome unknown to the client",
            number(unknown["there"] + unknown["absent"]),
            f"{number(unknown['there'])} present, {number(unknown['absent'])} absent",
        ),
    )
    return frame.figures(entries)


def _checks(report: Mapping[str, Any], titles: Mapping[str, str]) -> str:
    found = ((one["holds"], titles[one["name"]], one["said"]) for one in report["checks"])
    return f"<h2>Checks</h2>{frame.checks(found)}"


def _instants(report: Mapping[str, Any]) -> str:
    keys = ("rounds", "transactions", "torn", "committed", "rolled_back", "waiting")
    names = ("Rounds", "Transactions", "Torn tails", "Committed by recovery", "Rolled back", "Waited")
    head = "".join(f'<th class="number">{name}</th>' for name in names)
    rows = "".join(
        f"<tr><td><b>{text(one['aim'].replace('_', ' '))}</b><span class=about>{text(one['said'])}</span></td>"
        + "".join(f'<td class="number">{number(one[key])}</td>' for key in keys)
        + "</tr>"
        for one in report["instants"]
    )
    return (
        f'<h2>Kills by stage</h2><table class="rounds"><thead><tr><th>Killed</th>{head}</tr></thead>'
        f"<tbody>{rows}</tbody></table>"
    )


def _rounds(report: Mapping[str, Any]) -> str:
    names = ("Transactions", "Torn bytes", "Committed", "Rolled back", "Waited", "Recovery", "Replay")
    head = "".join(f'<th class="number">{name}</th>' for name in names)
    rows = "".join(_round(one) for one in report["history"])
    return (
        '<details><summary>Every round</summary><table class="rounds"><thead><tr><th class="number">No.</th>'
        f"<th>Seed</th><th>Killed</th>{head}</tr></thead><tbody>{rows}</tbody></table></details>"
    )


def _round(one: Mapping[str, Any]) -> str:
    bad = any(one[key] for key in ("differences", "left_wrong", "beyond", "released"))
    seconds = one["seconds"]
    cells = (
        number(one["transactions"]),
        number(one["torn"]),
        number(one["committed"]),
        number(one["rolled_back"]),
        number(len(one["waiting"])),
        frame.duration(seconds["recovery"] * 1000),
        frame.duration(seconds["replay"] * 1000),
    )
    return (
        f'<tr class="{"bad" if bad else ""}"><td class="number">{number(one["number"])}</td>'
        f"<td>{text(one['seed'])}</td><td>{text(one['aim'].replace('_', ' '))}</td>"
        + "".join(f'<td class="number">{cell}</td>' for cell in cells)
        + "</tr>"
    )
