"""Evaluate a run with the drill role's functions and the additional findings of the fault matrix. Pure.

tests/unit/drills_matrix shows that each finding can fail.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from drills.programs import findings, single
from drills.steps import EITHER, FAIL_OVER, KILLED, MANAGER, NOTHING, REFUSE

Finding = findings.Finding

LEAST_SEEN = 0.8
"""Minimum fraction of pre-fault samples that must show the primary writable, to prove that the observer works."""
LIMITS = findings.Limits(acknowledgements=200, samples=25, largest_hole_ms=1500)
"""A refusal can take less than a second, so such a run is observed for only two or three."""
WAKE_MS = 5000.0
"""How long a demoted primary that resumed or is reachable again may appear writable. It cannot acknowledge commits."""

OUT_OF_REACH_MS = 600_000.0
"""Longer than any run."""


@dataclass(frozen=True)
class Seen:
    """One expectation of the plan and its actual outcome. ``promotions``: how many promotions it caused."""

    expected: str
    outcome: str
    promotions: int = 0
    messages: tuple[str, ...] = ()


RIGHT: Mapping[str, frozenset[str]] = {
    FAIL_OVER: frozenset({FAIL_OVER}),
    REFUSE: frozenset({REFUSE}),
    NOTHING: frozenset({NOTHING, REFUSE}),
    EITHER: frozenset({FAIL_OVER, REFUSE, NOTHING}),
    KILLED: frozenset({KILLED}),
}


def outcomes_as_expected(seen: Sequence[Seen], expected: Sequence[str]) -> Any:
    """Check that each expectation was awaited and met."""
    name = "outcomes_as_expected"
    if len(seen) < len(expected):
        return Finding(name, None, f"only {len(seen)} of {len(expected)} expected outcomes were awaited")
    wrong = [one for one in seen if one.outcome not in RIGHT[one.expected]]
    evidence = "; ".join(
        f"expected {one.expected}, saw {one.outcome} ({'; '.join(one.messages)})" for one in wrong or seen
    )
    return Finding(name, not wrong and bool(seen), evidence or "nothing was expected")


def promoted_once(seen: Sequence[Seen]) -> Any:
    """Check that one fault causes at most one promotion, however many actors ran or were killed."""
    name = "promoted_once"
    total = sum(one.promotions for one in seen)
    return Finding(name, total <= 1, f"{total} promotions: {'; '.join(text for one in seen for text in one.messages)}")


def primary_was_seen(samples: Sequence[Any], primary: str, fault_at: float | None) -> Any:
    """Check that the observer saw the primary writable before the fault, so that its later samples can be trusted."""
    name = "primary_was_seen"
    before = [sample for sample in samples if fault_at is None or sample.wall < fault_at]
    if not before:
        return Finding(name, None, "no sample from before the fault")
    share = sum(primary in sample.writable() for sample in before) / len(before)
    evidence = f"{primary} was seen writable in {share:.0%} of {len(before)} samples before the fault"
    return Finding(name, share >= LEAST_SEEN or None, evidence)


def errant_archived(errant: Mapping[str, str], archives: Mapping[str, Mapping[str, Any]]) -> Any:
    """Check that every server's errant transactions are in an archive whose manifest lists them."""
    name = "errant_archived"
    normal = findings.normal_gtid_set
    missing = [
        f"{server}: {gtids}"
        for server, gtids in errant.items()
        if normal(str(findings.dig(archives.get(server, {}), "manifest", "found"))) != normal(gtids)
    ]
    evidence = f"not in an archive: {'; '.join(missing)}" if missing else f"archived: {'; '.join(errant) or 'none'}"
    return Finding(name, not missing, evidence)


def unacknowledged_returned(wanted: bool, promoted: bool, errant: Mapping[str, str], old: str) -> Any:
    """Check that the old primary returned with unacknowledged transactions if expected; else nothing was proven."""
    name = "surplus_came_back"
    if not wanted or not promoted:
        return Finding(name, True, "not expected in this run")
    return Finding(name, bool(errant.get(old)), f"{old} had {errant.get(old) or 'no unacknowledged transactions'}")


def local_clients_lose_nothing(acknowledged: Sequence[int] | None, present: Sequence[int]) -> Any:
    """Check that the surviving primary has every commit acknowledged to local clients, which no partition affects.

    :param acknowledged: None if there were no local clients.
    """
    name = "local_clients_lose_nothing"
    if acknowledged is None:
        return Finding(name, True, "there were none")
    lost = sorted(set(acknowledged) - set(present))
    evidence = f"{len(lost)} of {len(acknowledged)} acknowledged are missing: {', '.join(map(str, lost[:5]))}"
    return Finding(name, not lost, evidence if lost else f"all {len(acknowledged)} acknowledged are present")


def large_whole_or_absent(outcomes: Mapping[str, tuple[str, int]], present: Mapping[str, int]) -> Any:
    """Check that each large transaction has all its rows or, unless it was acknowledged, none.

    :param outcomes: the client's outcome and the row count, by batch.
    """
    name = "large_whole_or_absent"
    right = {batch: {rows} if what == "acknowledged" else {0, rows} for batch, (what, rows) in outcomes.items()}
    wrong = [
        f"{batch}: {present.get(batch, 0)} rows" for batch, rows in right.items() if present.get(batch, 0) not in rows
    ]
    evidence = "; ".join(
        f"{batch}: {what}, {present.get(batch, 0)} of {rows}" for batch, (what, rows) in outcomes.items()
    )
    return Finding(name, not wrong, evidence or "there were none")


def no_session_ended(outcomes: Sequence[Mapping[str, Any]], since: float, until: float) -> Any:
    """Check that the small clients received only OK in that period."""
    in_period = [line for line in outcomes if line["type"] == "outcome" and since <= line["ended_wall"] <= until]
    ended = [line for line in in_period if line["outcome"] != "acknowledged"]
    evidence = f"{len(ended)} of {len(in_period)} small transactions were not acknowledged"
    return Finding("no_session_ended", not ended, f"{evidence}: {ended[0]['error']}" if ended else evidence)


def expectation_of(promoted: bool) -> str:
    """Return the expectation for the drill role's functions. ``outcomes_as_expected`` decides whether it was right."""
    return str(findings.FAILOVER if promoted else findings.REFUSE)


def refused(reasons: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the drill role's ``failover`` document for a run without a promotion."""
    return {"refused": True, "zero_loss": "unproven", "reasons": list(reasons)}


def verdict(drill: Any, extra: Sequence[Any]) -> dict[str, Any]:
    """Return report.json of one run: the drill role's report, with the matrix's findings among its conditions."""
    report: dict[str, Any] = single.assemble(drill)
    broken = findings.reasons_to_fail(drill, extra)
    report["conditions"] += [finding.document() for finding in extra]
    report["reasons"] += broken
    report["verdict"] = "fail" if report["reasons"] else "pass"
    return report


def overlap_allowed(driver: str, waits_for_fence: bool, out_of_reach: bool) -> float:
    """Return the milliseconds for which two reachable servers may both be writable.

    Zero, except while a resumed primary is being fenced, or when no actor that demotes the old primary can reach it.
    The old primary still must not acknowledge any commit; that is checked in every run.
    """
    if out_of_reach:
        return OUT_OF_REACH_MS
    return WAKE_MS if driver == MANAGER and waits_for_fence else 0.0
