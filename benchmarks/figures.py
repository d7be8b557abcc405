"""Sample series and their statistics: median, 90th percentile and worst value."""

from __future__ import annotations

import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

LOWER, HIGHER = "lower", "higher"
"""Whether lower or higher values are better."""


def percentile(samples: Sequence[float], share: float) -> float:
    """Return the nearest-rank percentile: the smallest sample that at least ``share`` of the samples do not exceed.

    :raises ValueError: there are no samples, or ``share`` is not between 0 and 1.
    """
    if not samples:
        raise ValueError("no samples")
    if not 0 <= share <= 1:
        raise ValueError(f"share must be between 0 and 1, not {share}")
    # Floating-point error can put the product just above an integer, but 0.9 * 20 must be rank 18.
    rank = max(math.ceil(round(share * len(samples), 9)), 1)
    return sorted(samples)[rank - 1]


@dataclass(frozen=True)
class Series:
    """One quantity, measured repeatedly. ``p90``: 90% of the samples are at least this good."""

    unit: str
    samples: tuple[float, ...]
    better: str = LOWER

    @property
    def median(self) -> float:
        return statistics.median(self.samples)

    @property
    def p90(self) -> float:
        if self.better == HIGHER:
            return -percentile([-sample for sample in self.samples], 0.9)
        return percentile(self.samples, 0.9)

    @property
    def worst(self) -> float:
        return min(self.samples) if self.better == HIGHER else max(self.samples)

    def meets(self, target: float) -> bool:
        """Return whether 90% of the samples meet the target. A median would hide the bad cases that matter."""
        return self.p90 >= target if self.better == HIGHER else self.p90 <= target

    def as_dict(self) -> dict[str, Any]:
        if not self.samples:
            return {"unit": self.unit, "samples": [], "median": None, "p90": None, "worst": None}
        return {
            "unit": self.unit,
            "samples": [rounded(sample) for sample in self.samples],
            "median": rounded(self.median),
            "p90": rounded(self.p90),
            "worst": rounded(self.worst),
        }


def rounded(value: float, digits: int = 4) -> float:
    """Round to significant digits, because more would be noise."""
    if not value or not math.isfinite(value):
        return value
    return round(value, max(digits - 1 - math.floor(math.log10(abs(value))), 0))
