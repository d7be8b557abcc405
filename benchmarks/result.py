"""One benchmark result with the context needed to evaluate it, as a JSON file and as a table row."""

from __future__ import annotations

import dataclasses
import json
import os
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from benchmarks.figures import Series
from harness.machine import Condition, summary

HEADINGS = ("name", "unit", "runs", "median", "p90", "worst", "target", "met", "load", "steal")


@dataclasses.dataclass
class Result:
    """One benchmark result.

    ``conditions``: the machine's condition during each sample. ``phases``: components of the result, or values that
    explain it. ``target`` applies to the 90th percentile, and the optional ``target_median`` to the median (lower is
    better). ``must``: missing the target fails the command.
    """

    name: str
    series: Series
    conditions: list[Condition]
    server_version: str
    target: float | None = None
    phases: Mapping[str, Series] = dataclasses.field(default_factory=dict)
    notes: Sequence[str] = ()
    started_at: float = dataclasses.field(default_factory=time.time)
    target_median: float | None = None
    must: bool = False

    @property
    def met(self) -> bool | None:
        """Return whether all targets are met, or None without a target or without samples."""
        if self.target is None or not self.series.samples:
            return None
        median_met = self.target_median is None or self.series.median <= self.target_median
        return median_met and self.series.meets(self.target)

    @property
    def failed(self) -> bool:
        """Return whether a mandatory (``must``) target was missed. Other missed targets are only reported."""
        return self.must and self.met is False

    def as_dict(self) -> dict[str, Any]:
        return {
            "name": self.name,
            **self.series.as_dict(),
            "better": self.series.better,
            "target": self.target,
            "target_median": self.target_median,
            "met": self.met,
            "phases": {name: series.as_dict() for name, series in self.phases.items() if series.samples},
            "machine": summary(self.conditions, self.server_version),
            "conditions": [condition.as_dict() for condition in self.conditions],
            "started_at": time.strftime("%FT%TZ", time.gmtime(self.started_at)),
            "notes": list(self.notes),
        }

    def write(self, directory: Path) -> Path:
        """Replace the result's file atomically."""
        directory.mkdir(parents=True, exist_ok=True)
        path = directory / f"{self.name}.json"
        fresh = path.with_suffix(f".{os.getpid()}.tmp")
        fresh.write_text(json.dumps(self.as_dict(), indent=2) + "\n")
        fresh.replace(path)
        return path


def table(documents: Sequence[Mapping[str, Any]]) -> str:
    """Format the results as a table with aligned columns."""
    rows = [HEADINGS, *(_cells(document) for document in documents)]
    widths = [max(len(row[column]) for row in rows) for column in range(len(HEADINGS))]
    return "\n".join("  ".join(_aligned(row, widths)).rstrip() for row in rows)


def _aligned(row: Sequence[str], widths: Sequence[int]) -> list[str]:
    """Align the first two columns (text) left and the numbers right."""
    cells = list(zip(row, widths, strict=True))
    return [cell.ljust(width) for cell, width in cells[:2]] + [cell.rjust(width) for cell, width in cells[2:]]


def _cells(document: Mapping[str, Any]) -> tuple[str, ...]:
    machine = document["machine"]
    return (
        document["name"],
        document["unit"],
        str(len(document["samples"])),
        *(_number(document[key]) for key in ("median", "p90", "worst")),
        _targets(document.get("target_median"), document["target"]),
        {True: "yes", False: "no", None: "-"}[document["met"]],
        f"{machine['load']:.1f}",
        f"{machine['steal'] * 100:.1f}%",
    )


def _targets(median: float | None, p90: float | None) -> str:
    """Format the target, or the median and 90th percentile targets if there are both."""
    return _number(p90) if median is None else f"{_number(median)}/{_number(p90)}"


def _number(value: float | None) -> str:
    return "-" if value is None else f"{value:g}"
