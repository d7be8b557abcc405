"""Checks that the lifecycle drills share."""

from __future__ import annotations

import itertools
import time
from collections.abc import Sequence

from drills.core.checks import Check, check
from drills.disaster.application import Load
from drills.disaster.stage import Stage
from harness.playbooks import Run

LONGEST_PAUSE = 15.0


def refusal(done: Run, expected: Sequence[str], changes: Sequence[str] = ()) -> Check:
    """Check that a run failed with all the expected texts in its output."""
    wrong = [f"{text} is not in {done.log}" for text in expected if text not in done.output]
    return check("refusal", [*wrong, *changes, *([] if done.status else ["it succeeded"])], ", ".join(expected))


def says(done: Run, name: str, text: str) -> Check:
    return check(name, [] if text in done.output else [f"{text} is not in {done.log}"], text)


def backup_verified(done: Run) -> Check:
    return says(done, "verified", "The backup was restored and matches")


def term(stage: Stage) -> int:
    return int(stage.hosts.sql(stage.servers.primary(), "SELECT MAX(term) FROM lossless_ha.term"))


def one_switchover(stage: Stage, term_before: int) -> Check:
    query = f"SELECT reason FROM lossless_ha.term WHERE term > {term_before} ORDER BY revision"
    reasons, terms = stage.hosts.sql(stage.servers.primary(), query).splitlines(), term(stage) - term_before
    planned = terms == 1 and any(word in reasons[0] for word in ("planned", "switchover"))
    return check("switchover", [] if planned else [f"{terms} new terms: {reasons}"], "; ".join(reasons[:1]))


def writes_continued(load: Load, since: float) -> Check:
    moments = sorted([since, *(each.ended for each in load.acknowledged(since)), time.time()])
    longest = max(later - earlier for earlier, later in itertools.pairwise(moments))
    said = f"the longest pause was {longest:.1f} s"
    return check("pause", [said] if longest > LONGEST_PAUSE else [], said)
