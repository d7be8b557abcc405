# SPDX-License-Identifier: BSD-2-Clause
"""The colours and base CSS of all HTML pages. Pure.

Pages follow the browser's light or dark mode. Colours are from the Okabe-Ito palette. A page's own CSS comes after
this and overrides it.
"""

from __future__ import annotations

BASE_STYLE = """
:root{--ink:#1b1f24;--soft:#59636e;--faint:#8a939d;--line:#d9dee3;--paper:#f4f6f8;--card:#fff;
--bad:#b8430a;--info:#00669f;--notice:#8a5a00;--quiet:#6a5a8c;--well:#00694f;
--bad-wash:#fdf0e9;--info-wash:#e9f3fa;--notice-wash:#fbf4e4;--quiet-wash:#f3f0f8;--well-wash:#e8f5f0;
--mark:#ffd9a8;--bar:#9ec9e6;--bar-strong:#0072b2}
@media (prefers-color-scheme:dark){:root{--ink:#e6e9ed;--soft:#a4adb7;--faint:#78828d;--line:#2f363f;--paper:#121519;
--card:#1a1e24;--bad:#f5935b;--info:#6cbcf0;--notice:#e8b04a;--quiet:#b9a8de;--well:#45c39f;
--bad-wash:#2c1d15;--info-wash:#14242f;--notice-wash:#29220f;--quiet-wash:#221d2e;--well-wash:#12261f;
--mark:#6b3d12;--bar:#2c5f80;--bar-strong:#56b4e9}}
*{box-sizing:border-box}
html{font-size:15px}
body{margin:0;background:var(--paper);color:var(--ink);line-height:1.45;font-variant-numeric:tabular-nums;
font-family:system-ui,-apple-system,"Segoe UI",Roboto,"Noto Sans",Helvetica,Arial,sans-serif}
main{margin:0 auto;padding:1.4rem 1.6rem 4rem}
a{color:inherit;text-decoration-color:var(--faint);text-underline-offset:.18em}
a:hover{text-decoration-color:currentColor}
:focus-visible{outline:2px solid var(--info);outline-offset:2px;border-radius:3px}
h1,h2,h3{font-weight:650}h1{line-height:1.2;letter-spacing:-.015em}h2{display:flex;align-items:center;gap:.5rem}
p{margin:.3rem 0;max-width:85ch}small{font-size:.8rem;color:var(--soft)}
.soft{color:var(--soft);font-weight:400}
code,.value,pre{font-family:ui-monospace,"SF Mono",Menlo,Consolas,"DejaVu Sans Mono",monospace;font-size:.87em}
code{overflow-wrap:anywhere}
.sign{width:1.05em;height:1.05em;flex:none;fill:none;stroke:currentColor;stroke-width:1.8;stroke-linecap:round;
stroke-linejoin:round;vertical-align:-.14em}
svg.signs{position:absolute}
.about{display:flex;flex-wrap:wrap;justify-content:space-between;gap:.2rem 2rem;color:var(--soft);font-size:.86rem}
.about b{font-weight:600;color:var(--ink)}
.card{background:var(--card);border:1px solid var(--line);border-left:4px solid var(--faint);border-radius:8px;
padding:.9rem 1.1rem 1rem;min-width:0}
.card.notice{border-left-color:var(--notice)}.card.quiet{border-left-color:var(--quiet)}
.wide{overflow-x:auto;background:var(--card);border:1px solid var(--line);border-radius:8px;padding:.1rem 1.1rem}
table{border-collapse:collapse;width:100%;font-size:.88rem}
th,td{text-align:left;vertical-align:top;padding:.45rem 1rem .45rem 0;border-bottom:1px solid var(--line)}
tbody:last-child tr:last-child td{border-bottom:0}
th{font-weight:600;color:var(--soft);font-size:.8rem;white-space:nowrap}
td.number,th.number{text-align:right;white-space:nowrap}
summary{cursor:pointer;color:var(--soft)}
@media (max-width:700px){main{padding:1rem .8rem 3rem}}
@media print{:root{--paper:#fff}.card,tr{break-inside:avoid}}
"""
