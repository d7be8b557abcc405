"""Checks of the InnoDB Cluster drills. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from drills.comeback.judge import Check, check

TITLES = {
    "served": "Writes continued through Router",
    "blocked": "Without quorum nothing was acknowledged",
    "refused": "An unprovable recovery was refused",
    "named": "After an operator accepted data loss, recovery continued and reported unproven",
    "probed": "Probes that do not log in block no client",
    "conflict": "Of two transactions that change one row, one is rolled back with an error",
    "gaps": "Each primary uses its own AUTO_INCREMENT offset",
    "cloned": "A member was cloned while writes continued",
    "kept": "Every server has every acknowledged transaction, and the balances are correct",
    "round": "The round ran to completion",
}
_LEAST = 100


def kept(checked: Mapping[str, Any]) -> Check:
    """Check that no transaction was lost. ``checked``: the checker's result."""
    wrong = []
    for server in checked["servers"]:
        if server["error"]:
            wrong.append(f"{server['name']}: {server['error']}")
            continue
        lists = {key: server[key] for key in ("lost", "phantom", "alien", "altered", "not_on_primary")}
        lists["wrong balances"] = server["balances"]["mismatches"]
        wrong += [f"{server['name']}: {each['count']} {key}" for key, each in lists.items() if each and each["count"]]
    counts = checked["counts"]
    summary = f"{counts['acknowledged']} acknowledged, 0 lost; {counts['failed']} failed, {counts['unknown']} unknown"
    return check("kept", wrong, summary, seen=counts["acknowledged"] >= _LEAST)


def served(checked: Mapping[str, Any], after: int) -> Check:
    """Check that writes resumed. ``after``: the transactions acknowledged after the case."""
    pause = (checked["outage"]["largest_gap_ms"] or 0) / 1000
    return check("served", [] if after else ["nothing was acknowledged afterwards"], f"longest pause {pause:.1f} s")


def equal(name: str, found: object, expected: object) -> Check:
    return check(name, [] if found == expected else [f"{found}, not {expected}"], str(found))
