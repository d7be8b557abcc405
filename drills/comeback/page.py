"""Render report.json of a rejoin drill as a self-contained HTML page in the drill role's style. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from drills.core.checks import passed
from drills.core.page import document
from drills.programs import frame

text, number = frame.text, frame.number

_FOOTER = (
    "Generated from report.json. Rows are compared by a checksum over every value of every row in all "
    "schemas except MySQL's and the collection's. Definitions are compared by SHOW CREATE, without the "
    "AUTO_INCREMENT counter. kill -9 preserves writes in the kernel's page cache, so this drill does not "
    "test durability after a power failure."
)
_HEADLINES = {
    "rewind": "The old primary is rewound",
    "rewind_refused": "An unsafe rewind is refused",
    "clone_rejoin": "The old primary is cloned",
}


def render(report: Mapping[str, Any]) -> str:
    title = _HEADLINES.get(report["scenario"], report["scenario"])
    return document(report, title, _rounds(report) + _details(report), _FOOTER)


def _rounds(report: Mapping[str, Any]) -> str:
    names = ("Clients", "Unacknowledged transactions", "Largest", "From start to result")
    head = "".join(f'<th class="number">{name}</th>' for name in names)
    rows = "".join(_round(one) for one in report["rounds"])
    return (
        f'<h2>Rounds</h2><table class="rounds"><thead><tr><th></th><th>Round</th>{head}<th>Rejoin result</th></tr>'
        "</thead>"
        f"<tbody>{rows}</tbody></table>"
    )


def _round(one: Mapping[str, Any]) -> str:
    facts = one["facts"]
    largest = facts.get("largest")
    back = facts.get("back_in")
    cells = (
        number(facts.get("asked")),
        number(facts.get("waited")),
        "&ndash;"
        if not largest
        else f"{number(largest / 1048576)} MiB"
        if largest >= 1 << 20
        else f"{number(largest)} B",
        "&ndash;" if back is None else frame.duration(back * 1000),
    )
    return (
        f'<tr class="{"" if passed(one) else "bad"}">{frame.mark(passed(one), worded=False)}'
        f"<td><b>{text(one['case'].replace('_', ' '))}</b><span class=about>{text(one['said'])}</span></td>"
        + "".join(f'<td class="number">{cell}</td>' for cell in cells)
        + f"<td>{text(facts.get('state'))}<span class=about>{text(facts.get('detail'))}</span></td></tr>"
    )


def _details(report: Mapping[str, Any]) -> str:
    return "<h2>Evidence</h2>" + "".join(_detail(one) for one in report["rounds"])


def _detail(one: Mapping[str, Any]) -> str:
    facts = one["facts"]
    checks = frame.checks((each["holds"], each["name"], each["said"]) for each in one["checks"])
    journal = "\n".join(facts.get("journal") or [])
    where = f"{text(facts.get('old'))} &rarr; {text(facts.get('new'))}; archived in {text(facts.get('archive'))}"
    return (
        f"<details><summary>{text(one['case'].replace('_', ' '))}</summary><p>{where}</p>"
        f"{checks}<pre>{text(journal)}</pre></details>"
    )
