"""Render report.json of this drill as a self-contained HTML page in the rejoin drills' layout. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from drills.core.checks import passed
from drills.core.page import document
from drills.programs import frame

text, number = frame.text, frame.number
_HEADLINE = "Consistency check: planted differences"
_FOOTER = (
    "Generated from report.json. Differences are planted with sql_log_bin off on the first replica; the "
    "other is untouched. Whole tables are compared with the collection's account over TLS, in place of "
    "the control host, while clients write to the primary. A row counts as found only with its exact "
    "key, kind and columns."
)


def render(report: Mapping[str, Any]) -> str:
    return document(report, _HEADLINE, _rounds(report) + _details(report), _FOOTER)


def _rounds(report: Mapping[str, Any]) -> str:
    names = ("Planted", "Found", "Comparisons", "Seconds", "Rows", "Rechecked", "Writer iterations")
    head = "".join(f'<th class="number">{name}</th>' for name in names)
    rows = "".join(_round(one) for one in report["rounds"])
    return (
        f'<h2>Cases</h2><table class="rounds"><thead><tr><th></th><th>Case</th>{head}<th>Verdicts</th></tr></thead>'
        f"<tbody>{rows}</tbody></table>"
    )


def _round(one: Mapping[str, Any]) -> str:
    facts = one["facts"]
    names = ("planted", "found", "comparisons", "compared_in", "rows", "rechecked", "writes")
    cells = "".join(f'<td class="number">{number(facts.get(name))}</td>' for name in names)
    verdicts = ", ".join(
        f"{count} {verdict.replace('_', ' ')}" for verdict, count in sorted(facts.get("verdicts", {}).items())
    )
    return (
        f'<tr class="{"" if passed(one) else "bad"}">{frame.mark(passed(one), worded=False)}'
        f"<td><b>{text(one['case'].replace('_', ' '))}</b><span class=about>{text(one['said'])}</span></td>"
        f"{cells}<td>{text(verdicts)}</td></tr>"
    )


def _details(report: Mapping[str, Any]) -> str:
    return "<h2>Evidence</h2>" + "".join(_detail(one) for one in report["rounds"])


def _detail(one: Mapping[str, Any]) -> str:
    facts = one["facts"]
    checks = frame.checks((each["holds"], each["name"], each["said"]) for each in one["checks"])
    plants = frame.checks((each["found"], each["name"], each["identity"]) for each in facts.get("plants", ()))
    notable = "\n".join(
        f"{each['table']} on {each['replica']}, {each['mode']}: {each['verdict']} {each['code']}: {each['why']}"
        for each in facts.get("notable", ())
    )
    hot = facts.get("hot")
    figures = f"<pre>{text(', '.join(f'{name}: {value}' for name, value in hot.items()))}</pre>" if hot else ""
    where = f"planted on {facts['replica']}; primary {facts['primary']}" if facts.get("replica") else ""
    return (
        f"<details><summary>{text(one['case'].replace('_', ' '))}</summary><p>{text(where)}</p>"
        f"{checks}{figures}{plants}<pre>{text(notable)}</pre></details>"
    )
