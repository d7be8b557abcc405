# SPDX-License-Identifier: BSD-2-Clause
"""Publish and read the keeper's report on client routing, through the keeper's own session on the local server.

The report is a user variable, so it needs no commit and no further port, and it disappears with the keeper. As with
the out-of-band heartbeat, only the accounts that may write the heartbeat row are trusted.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Mapping, Optional, Sequence

from . import out_of_band_heartbeat, signals
from .session import Session

VARIABLE = "lossless_ha_keeper_report"

OK_LOCK = "lossless_ha.keeper_ok"
"""The signal that the keeper raises while it has no problem. Cheap to poll; only a hint to read the report."""

DAMAGED, AWAITS_REBUILD = DAMAGE_CODES = ("damaged", "awaits_rebuild")
"""The codes of a damaged server. With the second, its host may rebuild it without an operator."""


@dataclasses.dataclass(frozen=True)
class Problem:
    """A fault in client routing on one host. ``blocks_writes``: as the primary, clients could not reach this host.

    ``seconds``: for how long the keeper's tests of the client paths had been failing when it was reported.
    """

    code: str
    message: str
    blocks_writes: bool = True
    seconds: float = dataclasses.field(default=0.0, compare=False)


Reports = Mapping[str, Optional[tuple[Problem, ...]]]
"""By member name; None where no keeper reports."""


def publish(session: Session, problems: Sequence[Problem], *, within: float, warns: bool = False) -> None:
    """Replace the report in this session. ``warns``: the host report has a warning."""
    text = json.dumps([dataclasses.asdict(problem) for problem in problems])
    session.execute(f"SET @{VARIABLE} = %s", (text,), within=within)
    signals.set_signal(session, OK_LOCK, not (problems or warns), within=within)


def read(session: Session, *, within: float) -> Optional[tuple[Problem, ...]]:
    """Return the problems that this server's keeper reports; None if no keeper reports."""
    reports = map(parse, out_of_band_heartbeat.keeper_variable(session, VARIABLE, within=within))
    return next((report for report in reports if report is not None), None)


def parse(text: str) -> Optional[tuple[Problem, ...]]:
    """Parse a report; return None if the text is not one."""
    try:
        return tuple(
            Problem(str(e["code"]), str(e["message"]), bool(e["blocks_writes"]), float(e.get("seconds", 0)))
            for e in json.loads(text)
        )
    except (KeyError, TypeError, ValueError):
        return None


def missing(reports: Reports) -> list[str]:
    """Return the members whose keeper is not running. Pure.

    A missing report counts only where another member has one: keepers of earlier releases publish none.
    """
    names = [name for name, report in reports.items() if report is None]
    return names if len(names) < len(reports) else []


def findings(reports: Reports, primary: Optional[str]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return what keeps clients from the primary now, and the other problems, as sentences. Pure.

    Damage is left to the host report.
    """
    stopped = missing(reports)
    not_running = (Problem("keeper_down", "its keeper is not running; run `systemctl start lossless-mysql-ha-keeper`"),)
    outages: list[str] = []
    risks: list[str] = []
    for name, report in sorted(reports.items()):
        problems = not_running if name in stopped else report or ()
        for problem in (each for each in problems if each.code not in DAMAGE_CODES):
            # The role restarts the primary's keeper last, so an older one may still run there.
            down = name == primary and problem.blocks_writes and report is not None
            (outages if down else risks).append(f"{name}: {problem.message}")
    return tuple(outages), tuple(risks)
