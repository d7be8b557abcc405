"""Checks of the drill ``gray_failures``. Times are monotonic. Pure."""

from __future__ import annotations

import bisect
import itertools
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from drills.core.checks import Check, check

NOTICED_WITHIN = 5.0
"""Seconds without a commit after which the status must not say healthy."""
RECONNECTS_WITHIN = 2.0
"""Seconds by which a healthy status may precede the application's next commit."""
TITLES = {
    "outage": "Writes resume in time",
    "moved": "The primary moves once, with a zero-loss proof",
    "stays": "The primary stays",
    "honest": "The status is never healthy while writes fail",
    "reported": "The status names the cause",
    "released": "Clients of the stalled primary are released",
    "no_false_ok": "The old primary acknowledges nothing after the thaw",
    "crawl": "The disk is over 100 times slower",
    "not_elected": "A stalled replica is not elected",
    "manager": "The manager does not crash",
    "whole": "The cluster is whole again without an operator",
    "rows": "Every acknowledged row is on every server",
    "round": "The round ran to completion",
}


class Status(NamedTuple):
    """The manager's status at one time. ``text``: its headline, reasons, risks and obstacles.

    ``warns``: its severity is not OK, although it may call the primary healthy.
    """

    at: float
    healthy: bool
    text: str
    warns: bool = False


def expect(name: str, holds: bool, said: str) -> Check:
    return check(name, [] if holds else [said], said)


def longest_gap(commits: Sequence[float], since: float, until: float) -> float:
    """Return the longest time without a commit, counted from the last one before ``since``."""
    first = max((each for each in commits if each <= since), default=since)
    moments = [first, *(each for each in commits if since < each < until), until]
    return max(later - earlier for earlier, later in itertools.pairwise(moments))


def honest(statuses: Sequence[Status], commits: Sequence[float]) -> Check:
    wrong = []
    for status in statuses:
        earlier = bisect.bisect(commits, status.at)
        resumes = bisect.bisect(commits, status.at + RECONNECTS_WITHIN) > earlier
        if status.healthy and earlier and not resumes and status.at - commits[earlier - 1] > NOTICED_WITHIN:
            wrong.append(f"{status.text!r} after {status.at - commits[earlier - 1]:.1f} s without a commit")
    return check("honest", wrong[-1:], f"{len(statuses)} samples", seen=bool(statuses and commits))


def reported(statuses: Sequence[Status], cause: str, *, writes_go_on: bool = False) -> Check:
    texts = list(dict.fromkeys(each.text for each in statuses if not each.healthy or (writes_go_on and each.warns)))
    naming = [text for text in texts if cause.lower() in text.lower()]
    return expect("reported", bool(naming), naming[0][:300] if naming else f"no {cause!r} in {texts[-3:]}")


def moved(recoveries: Sequence[Mapping[str, Any]]) -> Check:
    proofs = [each["zero_loss"] for each in recoveries if each["outcome"] == "promoted"]
    return expect("moved", proofs == ["proven"], _describe(recoveries))


def stays(recoveries: Sequence[Mapping[str, Any]]) -> Check:
    """Check that no move was even attempted."""
    attempts = [each for each in recoveries if each["trigger"] != "maintenance"]
    return expect("stays", not attempts, _describe(attempts))


def _describe(recoveries: Sequence[Mapping[str, Any]]) -> str:
    lines = (
        " ".join([f"{each['verdict']}: {each['outcome']}", each["zero_loss"] or "", *each["refusal"]]).strip()
        for each in recoveries
    )
    return "; ".join(dict.fromkeys(lines)) or "no recovery"
