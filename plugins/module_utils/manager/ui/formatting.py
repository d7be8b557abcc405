# SPDX-License-Identifier: BSD-2-Clause
"""Counts, ages and sentences for status output, and natural sorting of names. Pure."""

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


def counted(number: Any, noun: str) -> str:
    """Format a count with its noun: ``1 cluster``, ``3 clusters``."""
    value = real(number)
    return f"- {noun}s" if value is None else f"{value:.0f} {noun}{'' if value == 1 else 's'}"
