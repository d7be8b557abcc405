# SPDX-License-Identifier: BSD-2-Clause
"""The timelines in a backup catalogue, as rows of text for the CLI and the page. Pure.

The catalogue is untrusted input: a value of the wrong type counts as unknown.
"""

from __future__ import annotations

from ...coerce import mapping, real, sequence, utc
from .member_status import Fields

HEADINGS = ("Timeline", "Origin", "In production", "Restorable", "Discarded")
LISTED = 40
"""Maximum number of timelines listed, newest first."""


def is_forked(catalogue: Fields) -> bool:
    return len(sequence(catalogue.get("timelines"))) > 1


def rows(catalogue: Fields) -> list[tuple[str, ...]]:
    """Return the cells under ``HEADINGS``, newest timeline first; none if the cluster was never rebuilt."""
    found = sequence(catalogue.get("timelines")) if is_forked(catalogue) else ()
    return [_row(mapping(each)) for each in list(found)[: -LISTED - 1 : -1]]


def of_backup(full: Fields) -> str:
    """Return the timelines that can be restored from a full backup."""
    return ", ".join(map(_number, list(sequence(full.get("serves")))[-LISTED:])) or "none"


def _row(timeline: Fields) -> tuple[str, ...]:
    start, end = real(timeline.get("start")), real(timeline.get("end"))
    period = [f"{word} {utc(at)}" for word, at in (("from", start), ("until", end)) if at is not None]
    discarded = real(timeline.get("discarded"))
    return (
        _number(timeline.get("number")) + (" (current)" if end is None else ""),
        _origin(timeline),
        " ".join(period),
        _restorable(timeline, start, end),
        f"{_number(discarded)} transaction{'' if discarded == 1 else 's'}" if discarded else "-",
    )


def _origin(timeline: Fields) -> str:
    if not real(timeline.get("parent")):
        return "-"
    restored_to, skipped = real(timeline.get("restored_to")), real(timeline.get("skipped"))
    return (
        _number(timeline.get("parent"))
        + (f" as of {utc(restored_to)}" if restored_to else "")
        + (f", {_number(skipped)} skipped" if skipped else "")
        + (", rebuilt by hand" if timeline.get("inferred") else "")
    )


def _restorable(timeline: Fields, start: object, end: object) -> str:
    covered = [mapping(span) for span in sequence(timeline.get("covered"))]
    if not covered:
        return "no"
    first, last = real(covered[0].get("start")), real(covered[-1].get("end"))
    limits = [] if first == start else [f"from {utc(first)}"]
    limits += [] if end in (None, last) else [f"until {utc(last)}"]
    return (" ".join(limits) or "yes") + (", with gaps" if len(covered) > 1 else "")


def _number(value: object) -> str:
    found = real(value)
    return "?" if found is None else f"{found:.0f}"
