# SPDX-License-Identifier: BSD-2-Clause
"""What the off-site copy can restore, as text. The catalogue is untrusted input. Pure."""

from __future__ import annotations

from typing import Iterator

from ...coerce import mapping, real, sequence, utc
from ...units import format_duration
from .formatting import age
from .member_status import Fields

HEADINGS = ("OFF-SITE BACKUP", "PITR FROM", "TO", "ALSO LOCAL", "AUTHENTICATED")


def _history(data: Fields) -> Fields:
    return mapping(mapping(data.get("offsite")).get("history"))


def verification(data: Fields) -> Fields:
    """Return the result of the last verification from the off-site copy alone; empty if there was none."""
    return mapping(mapping(data.get("offsite")).get("verification"))


def facts(data: Fields, now: float) -> Iterator[tuple[str, str]]:
    """Yield the start of the newest range without a gap, and when the copy last passed verification."""
    starts = [real(mapping(span).get("start")) for span in sequence(_history(data).get("covered"))]
    if starts:
        earlier = f" (with gaps since {utc(starts[0])})" if len(starts) > 1 else ""
        yield "off-site PITR", f"since {utc(starts[-1])}{earlier}"
    if verification(data).get("verdict") == "pass":
        yield "off-site verified", f"{format_duration(age(verification(data).get('at'), now), coarse=True)} ago"


def conflicts(data: Fields) -> list[str]:
    return [
        f"The off-site object {name} is ignored: {why}."
        for name, why in mapping(_history(data).get("conflicts")).items()
    ]


def rows(data: Fields) -> list[tuple[str, ...]]:
    """Return a row for each complete backup on the remote, newest first."""
    local = [mapping(full).get("name") for full in sequence(data.get("fulls"))]
    return [
        (
            str(full.get("name")),
            *(utc(full.get(key)) for key in ("start", "end")),
            *("yes" if each else "no" for each in (full.get("name") in local, full.get("authenticated"))),
        )
        for full in map(mapping, reversed(sequence(_history(data).get("fulls"))))
    ]
