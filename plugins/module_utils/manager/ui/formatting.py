# SPDX-License-Identifier: BSD-2-Clause
"""Formatting of numbers and durations, and natural sorting of names. Pure."""

from __future__ import annotations

import functools
import re
from typing import Any, Optional

from ...coerce import real, sequence


def sentences(value: Any) -> tuple[str, ...]:
    return tuple(str(entry) for entry in sequence(value) if entry)


@functools.lru_cache(maxsize=4096)
def natural(name: str) -> tuple[tuple[int, int, str], ...]:
    """Return a sort key that puts db2 before db10."""
    return tuple(
        (0, int(part[:18]), part) if part[0] in "0123456789" else (1, 0, part)
        for part in re.findall("[0-9]+|[^0-9]+", name)
    )


def age(moment: Any, now: float) -> Optional[float]:
    """Return the seconds since ``moment``, never negative: the clocks of two hosts can differ."""
    at = real(moment)
    return None if at is None else max(0.0, now - at)


def seconds(duration: Any) -> str:
    """Format a duration as ``0.4 s``, ``95 s``, ``12 min``, ``5 h`` or ``3 d``; ``-`` if it is unknown."""
    value = real(duration)
    if value is None:
        return "-"
    if abs(value) < 9.95:
        return f"{value:.1f} s"
    for limit, unit, size in ((120, "s", 1), (7200, "min", 60), (172800, "h", 3600)):
        if abs(value) < limit:
            return f"{int(value / size)} {unit}"
    return f"{int(value / 86400)} d"


def counted(number: Any, noun: str) -> str:
    """Format a count with its noun: ``1 cluster``, ``3 clusters``."""
    value = real(number)
    return f"- {noun}s" if value is None else f"{value:.0f} {noun}{'' if value == 1 else 's'}"


def milliseconds(duration: Any) -> str:
    """Format milliseconds as ``74 ms`` or ``1.24 s``."""
    value = real(duration)
    if value is None:
        return "-"
    return f"{value:.0f} ms" if abs(value) < 1000 else f"{value / 1000:.2f} s"
