"""Checks of the unattended drills. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from drills.core.checks import Check, check

ROWS = "rows"
TITLES = {
    "writes": "Writes resume without an operator",
    "pause": "Writes continued during the event",
    "whole": "Every server is back, registered and acknowledging, without an operator",
    "rows": "Every acknowledged transaction is on every server",
}


def writes(after: float) -> Check:
    return check("writes", [], f"the first write {after:.1f} s after that was possible")


def pause(longest: float, bound: float) -> Check:
    wrong = [f"nothing was acknowledged for {longest:.1f} s"] if longest > bound else []
    return check("pause", wrong, f"the longest pause was {longest:.1f} s")


def whole(after: float) -> Check:
    return check("whole", [], f"{after:.0f} s later")


def trouble(name: str, message: str) -> Check:
    return check(name, [message], "")


def rows(found: Mapping[str, Any]) -> Check:
    """Check that no transaction was lost. ``found``: the checker's result."""
    acknowledged = int(found["counts"]["acknowledged"])
    wrong = []
    for server in found["servers"]:
        if server["error"]:
            wrong.append(f"{server['name']}: {server['error']}")
            continue
        for what in ("lost", "phantom", "alien", "altered"):
            if server[what]["count"]:
                wrong.append(f"{server['name']}: {server[what]['count']} {what}")
    return check("rows", wrong, f"{acknowledged} acknowledged, none missing", seen=acknowledged > 0)
