# SPDX-License-Identifier: GPL-3.0-or-later
"""Defects of the product that the simulation finds and that are not fixed yet. No other failure is tolerated.

A test requires each to be reproducible, so its entry must be removed when it is fixed.
"""

from __future__ import annotations

import dataclasses
import re

from .scenario import Fault, Scenario, written


@dataclasses.dataclass(frozen=True)
class Defect:
    """``shortfall``: a pattern for what stays wrong. ``scenario`` shows it if its last fault interrupts a run."""

    shortfall: str
    scenario: Scenario


DEFECTS = {
    "the manager does not enable semi-sync on a replica whose registration was interrupted": Defect(
        r"db\d does not acknowledge",
        written(
            "Ax Ay Az", 1, Fault("crash", lasts=3), Fault("slow_applier", after=4), Fault("kill_runs", "", after=5)
        ),
    ),
}


def name_of(failure: str) -> str:
    """Return the known defect that explains all of a failure, or an empty string."""
    shortfalls = failure.partition("\n")[0].removeprefix("not_whole: ").split("; ")
    names = [next((n for n, d in DEFECTS.items() if re.fullmatch(d.shortfall, each)), "") for each in shortfalls]
    return names[0] if all(names) else ""
