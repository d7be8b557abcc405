# SPDX-License-Identifier: BSD-2-Clause
"""Coercion and formatting of untrusted JSON values for pages and terminals. Pure."""

from __future__ import annotations

import math
from typing import Any, Mapping, Optional, Sequence


def mapping(value: Any) -> Mapping[str, Any]:
    """Return the value if it is a mapping, otherwise an empty mapping."""
    return value if isinstance(value, Mapping) else {}


def sequence(value: Any) -> Sequence[Any]:
    """Return the value if it is a list or a tuple, otherwise an empty tuple."""
    return value if isinstance(value, (list, tuple)) else ()


def real(value: Any) -> Optional[float]:
    """Return the value as a finite float, or None."""
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        return None
    try:
        number = float(value)
    except OverflowError:
        return None
    return number if math.isfinite(number) else None


def utc(moment: Any) -> str:
    """Format epoch seconds as ``2026-01-31 03:12:04 UTC``, or ``-`` if the value is not a valid time."""
    value = real(moment)
    if value is None or abs(value) > 2e11:
        return "-"
    days, rest = divmod(math.floor(value), 86400)
    year, month, day = _date_from_days(days)
    return f"{year:04d}-{month:02d}-{day:02d} {rest // 3600:02d}:{rest // 60 % 60:02d}:{rest % 60:02d} UTC"


def _date_from_days(days: int) -> tuple[int, int, int]:
    """Convert days since 1970-01-01 to year, month and day. Years start in March here, so the leap day is last."""
    era, day_of_era = divmod(days + 719468, 146097)
    year_of_era = (day_of_era - day_of_era // 1460 + day_of_era // 36524 - day_of_era // 146096) // 365
    day_of_year = day_of_era - (365 * year_of_era + year_of_era // 4 - year_of_era // 100)
    shifted = (5 * day_of_year + 2) // 153
    day = day_of_year - (153 * shifted + 2) // 5 + 1
    month = shifted + 3 if shifted < 10 else shifted - 9
    return year_of_era + era * 400 + (month <= 2), month, day
