# SPDX-License-Identifier: GPL-3.0-or-later
"""Parts shared by the pages of all drills: a self-contained HTML document, its style and its header elements.

A page loads no resources and runs no scripts (its tooltips are SVG titles), follows the reader's light or dark setting
and prints on white. The colours are the Okabe-Ito palette, and no information is conveyed by colour alone. Every value
is escaped by `text` where it enters a page. Unless stated otherwise, functions take HTML.
"""

from __future__ import annotations

import html
import time
from collections.abc import Iterable
from typing import Any

MARKS = {
    True: ("holds", "&#10003;", "passed"),
    False: ("broken", "&#10007;", "failed"),
    None: ("unseen", "?", "not observed"),
}

STYLE = """
:root{--ink:#1b1f24;--soft:#59636e;--faint:#8a939d;--line:#d9dee3;--paper:#fff;--card:#f7f8fa;
--ack:#0072b2;--unknown:#e69f00;--failed:#cc79a7;--bad:#b8430a;--good:#00694f;--band:#e8edf3;--band2:#dbe3ec;
--outage:#d55e00;--none:#eceff2;--ro:#9ec9e6}
@media (prefers-color-scheme:dark){:root{--ink:#e6e9ed;--soft:#a4adb7;--faint:#78828d;--line:#323942;--paper:#14171b;
--card:#1c2026;--ack:#56b4e9;--unknown:#e69f00;--failed:#cc79a7;--bad:#f0864a;--good:#3fbf9a;--band:#222a34;
--band2:#2a3441;--outage:#f0864a;--none:#262c33;--ro:#2c5f80}}
@media print{:root{--ink:#000;--soft:#444;--faint:#666;--line:#bbb;--paper:#fff;--card:#fff;--ack:#0072b2;
--unknown:#e69f00;--failed:#cc79a7;--bad:#b8430a;--good:#00694f;--band:#eef1f5;--band2:#e2e8ef;--outage:#d55e00;
--none:#f0f0f0;--ro:#9ec9e6}
*{print-color-adjust:exact;-webkit-print-color-adjust:exact}section,tr,svg{break-inside:avoid}
details>summary{list-style:none}main{padding:0!important}}
*{box-sizing:border-box}
html{font-size:15px}
body{margin:0;background:var(--paper);color:var(--ink);line-height:1.5;
font-family:system-ui,-apple-system,"Segoe UI",Roboto,"Noto Sans",Helvetica,Arial,sans-serif;
font-variant-numeric:tabular-nums}
main{max-width:1180px;margin:0 auto;padding:2.4rem 2rem 4rem}
h1{font-size:1.75rem;line-height:1.2;margin:.15rem 0 .4rem;font-weight:650;letter-spacing:-.01em}
h2{font-size:1.08rem;margin:2.6rem 0 .8rem;font-weight:650}
h3{font-size:.93rem;margin:1.2rem 0 .4rem;font-weight:600;color:var(--soft)}
p{margin:.3rem 0;max-width:75ch}
.kicker,.soft{color:var(--soft)}.kicker{font-size:.86rem}
header{display:flex;gap:1.6rem;align-items:flex-start;border-bottom:1px solid var(--line);padding-bottom:1.5rem}
header>div{flex:1}
.verdict{flex:none;min-width:9.5rem;text-align:center;border:2px solid;border-radius:8px;padding:.7rem 1.1rem}
.verdict b{display:block;font-size:1.7rem;line-height:1.15;letter-spacing:.06em}
.verdict span{font-size:.82rem}
.pass{color:var(--good)}.fail{color:var(--bad)}
.reasons{border-left:3px solid var(--bad);margin:1.5rem 0 0;padding:.1rem 0 .1rem 1.1rem}
.reasons ul{margin:.3rem 0;padding-left:1.1rem}.reasons li{margin:.25rem 0}
.numbers{display:grid;grid-template-columns:repeat(auto-fit,minmax(160px,1fr));gap:1px;background:var(--line);
border:1px solid var(--line);border-radius:8px;overflow:hidden;margin:1.6rem 0 0}
.numbers div{background:var(--paper);padding:.85rem 1rem}
.numbers dt{font-size:.8rem;color:var(--soft)}
.numbers dd{margin:.1rem 0 0;font-size:1.45rem;font-weight:600;line-height:1.2;overflow-wrap:anywhere}
.numbers small{display:block;font-size:.78rem;font-weight:400;color:var(--soft);line-height:1.35;margin-top:.15rem}
table{border-collapse:collapse;width:100%;font-size:.88rem;margin:.3rem 0 1.1rem}
th,td{text-align:left;vertical-align:top;padding:.5rem .8rem .5rem 0;border-bottom:1px solid var(--line);
overflow-wrap:anywhere}
th{font-weight:600;color:var(--soft);font-size:.8rem}
td.number,th.number{text-align:right}
table.facts{width:auto;min-width:19rem}table.facts td:first-child{padding-right:2rem;color:var(--soft)}
table.rounds td,table.rounds th{padding:.4rem .9rem .4rem 0}table.rounds .number{white-space:nowrap}
tr.bad td{background:color-mix(in srgb,var(--bad) 7%,transparent)}
.about{color:var(--soft);font-size:.84rem;line-height:1.4;display:block}
table.checks td:nth-child(2){width:33%}
table.evidence td:first-child,table.evidence td:last-child{white-space:nowrap}
td.mark{width:8.2rem;white-space:nowrap;font-weight:600}
.holds{color:var(--good)}.broken{color:var(--bad)}.unseen{color:var(--soft)}
.mark i{display:inline-block;width:1.35em;height:1.35em;line-height:1.3em;border:1.5px solid currentColor;
border-radius:50%;text-align:center;font-style:normal;font-size:.82em;margin-right:.45em}
code,pre{font-family:ui-monospace,"SF Mono",Menlo,Consolas,"DejaVu Sans Mono",monospace;font-size:.86em}
code{overflow-wrap:anywhere}
pre{background:var(--card);border:1px solid var(--line);border-radius:6px;padding:.8rem;white-space:pre-wrap;
overflow-wrap:anywhere;margin:.4rem 0}
.sides{display:grid;grid-template-columns:repeat(auto-fit,minmax(310px,1fr));gap:2rem}
.sides>*{min-width:0}
@media (max-width:820px){header{flex-direction:column}main{padding:1.2rem}}
details summary{cursor:pointer;color:var(--soft);font-size:.86rem;margin:.5rem 0}
svg{display:block;width:100%;height:auto;overflow:visible}
svg text{font-size:12px;fill:var(--soft);font-family:inherit}
svg .strong{fill:var(--ink);font-weight:600}
svg .over{paint-order:stroke;stroke:var(--paper);stroke-width:4px;stroke-linejoin:round}
.chart{overflow-x:auto}.chart svg{min-width:720px}
.legend{display:flex;flex-wrap:wrap;gap:.3rem 2.2rem;font-size:.82rem;color:var(--soft);margin:.5rem 0 0}
.legend b{font-weight:600;margin-right:.2em}
.legend i{display:inline-block;width:.85em;height:.85em;border-radius:2px;margin:0 .35em 0 .7em;vertical-align:-.08em}
.ack{fill:var(--ack);background:var(--ack)}.unk{fill:var(--unknown);background:var(--unknown)}
.rej{fill:var(--failed);background:var(--failed)}
.writable{fill:var(--ack);background:var(--ack)}.readonly{fill:var(--ro);background:var(--ro)}
.absent{fill:var(--none);background:var(--none);stroke:var(--line)}.offline{fill:var(--unknown);background:var(--unknown)}
.two{fill:var(--outage);background:var(--outage)}
.axis{stroke:var(--line);fill:none}.grid{stroke:var(--line);stroke-dasharray:2 3}
.fault{stroke:var(--outage);stroke-width:1.6}.event{stroke:var(--ink);stroke-width:1.2;stroke-dasharray:4 3}
.outage{fill:var(--outage);opacity:.10}.outage-bar{stroke:var(--outage);stroke-width:2;fill:none}
svg text.alarm{fill:var(--bad);font-weight:600}
.band{fill:var(--band)}.band.odd{fill:var(--band2)}
footer{margin-top:3rem;padding-top:1rem;border-top:1px solid var(--line);font-size:.82rem;color:var(--soft)}
"""


def text(value: Any) -> str:
    """Escape a value for HTML. An unknown value becomes an en dash."""
    return "&ndash;" if value is None or value == "" else html.escape(str(value), quote=True)


def number(value: Any) -> str:
    """Format a number with thin spaces as thousands separators. Any other value is passed to `text`."""
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        return text(value)
    digits = f"{value:,.0f}" if value == int(value) or abs(value) >= 100 else f"{value:,.1f}"
    return digits.replace(",", "&#8239;")


def duration(milliseconds: float | None) -> str:
    """Format milliseconds as a readable duration."""
    if milliseconds is None:
        return "&ndash;"
    if milliseconds < 1000:
        return f"{number(milliseconds)}&#8239;ms"
    return f"{milliseconds / 1000:.2f}&#8239;s"


def day(moment: float) -> str:
    """Format seconds since the epoch as a UTC date and time."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(moment))


def document(title: str, body: str, style: str = "") -> str:
    """Return the complete page. `style` contains additional CSS rules for this page."""
    return (
        '<!DOCTYPE html>\n<html lang="en"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width, initial-scale=1">'
        '<meta name="color-scheme" content="light dark">'
        f"<title>{title}</title><style>{STYLE}{style}</style></head><body><main>{body}</main></body></html>\n"
    )


def verdict(passed: bool, detail: str) -> str:
    """Return the verdict box at the top of the page."""
    label = "pass" if passed else "fail"
    return f'<div class="verdict {label}"><b>{label.upper()}</b><span>{detail}</span></div>'


def reasons(items: Iterable[str], title: str = "Why it failed") -> str:
    """Return the section that lists the reasons, or "" if there are none."""
    listed = "".join(f"<li>{item}</li>" for item in items)
    return f'<section class="reasons"><h3>{title}</h3><ul>{listed}</ul></section>' if listed else ""


def figures(entries: Iterable[tuple[str, str, str]]) -> str:
    """Return the headline figures, each with its title and a note."""
    cells = "".join(
        f"<div><dt>{title}</dt><dd>{value}<small>{note}</small></dd></div>" for title, value, note in entries
    )
    return f'<dl class="numbers">{cells}</dl>'


def mark(holds: bool | None, worded: bool = True) -> str:
    """Return the cell that shows a check's result (None: not observed). `worded` adds a label to the symbol."""
    style, sign, label = MARKS[holds]
    return f'<td class="mark {style}"><i>{sign}</i>{label if worded else ""}</td>'


def checks(found: Iterable[tuple[bool | None, Any, Any]]) -> str:
    """Return a table of checks from plain (result, title, evidence) values."""
    rows = "".join(
        f"<tr>{mark(holds)}<td>{text(title)}</td><td>{text(detail)}</td></tr>" for holds, title, detail in found
    )
    return f'<table class="checks"><tbody>{rows}</tbody></table>'
