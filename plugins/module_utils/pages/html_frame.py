# SPDX-License-Identifier: BSD-2-Clause
"""What all HTML pages share: the document skeleton, escaping, icons and the Content-Security-Policy. Pure.

A page loads no external resources. Its policy allows only its own stylesheet and script, by hash, so a value that
bypassed ``escape`` still could not run or load anything. ``style`` and event handler attributes are not allowed.
"""

from __future__ import annotations

import base64
import dataclasses
import hashlib
import html
from typing import Any, Mapping

from .html_style import BASE_STYLE


def escape(value: Any) -> str:
    """Escape a value for HTML text and quoted attributes. An unknown value becomes a dash."""
    return "&ndash;" if value is None or value in ("", "-") else html.escape(str(value), quote=True)


def icon(name: str, tone: str = "") -> str:
    """Return the markup of one of the frame's icons. Always show it next to a text label.

    :param tone: the CSS class that colours it; by default its name.
    """
    return f'<svg class="sign {escape(tone or name)}" aria-hidden="true"><use href="#{escape(name)}"/></svg>'


@dataclasses.dataclass(frozen=True)
class Frame:
    """The constant parts of one kind of page. They are inserted unescaped.

    :param style: CSS that follows ``BASE_STYLE``.
    :param icons: SVG shapes on a 16 by 16 grid, by name.
    :param served: the policy is sent as an HTTP header. Otherwise the page is a file, and contains its policy.
    """

    style: str
    icons: Mapping[str, str]
    script: str = ""
    served: bool = False

    @property
    def stylesheet(self) -> str:
        return BASE_STYLE + self.style

    @property
    def policy(self) -> str:
        """Return the Content-Security-Policy that allows exactly this stylesheet and script."""
        script = f"script-src {_hash(self.script)}; " if self.script else ""
        return f"default-src 'none'; style-src {_hash(self.stylesheet)}; {script}img-src data:"

    def render(self, title: str, body: str, *, head: str = "") -> str:
        """Return the complete document. ``title`` is plain text; ``body`` and ``head`` are HTML."""
        policy = "" if self.served else f'<meta http-equiv="Content-Security-Policy" content="{self.policy}">'
        script = f"<script>{self.script}</script>" if self.script else ""
        symbols = "".join(
            f'<symbol id="{name}" viewBox="0 0 16 16">{shape}</symbol>' for name, shape in self.icons.items()
        )
        return (
            '<!DOCTYPE html>\n<html lang="en"><head><meta charset="utf-8">'
            '<meta name="viewport" content="width=device-width, initial-scale=1">'
            f'<meta name="color-scheme" content="light dark">{policy}{head}'
            f'<link rel="icon" href="data:,"><title>{escape(title)}</title><style>{self.stylesheet}</style></head>'
            f'<body><svg class="signs" width="0" height="0" aria-hidden="true"><defs>{symbols}</defs></svg>'
            f"{body}{script}</body></html>\n"
        )


def _hash(content: str) -> str:
    return "'sha256-" + base64.b64encode(hashlib.sha256(content.encode()).digest()).decode() + "'"
