# SPDX-License-Identifier: BSD-2-Clause
"""HTML escaping. Every value enters a page through this module. Pure."""

from __future__ import annotations

import html
from typing import Any


def text(value: Any) -> str:
    """Escape a value for HTML text and attributes. An unknown value becomes a dash."""
    return "&ndash;" if value is None or value in ("", "-") else html.escape(str(value), quote=True)


def sign(kind: str) -> str:
    """Return the markup of a status icon from ``style.ICONS``. It is always shown next to a text label."""
    return f'<svg class="sign {kind}" aria-hidden="true"><use href="#{kind}"/></svg>'
