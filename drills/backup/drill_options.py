"""Input and result types shared by the backup drills."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any

from drills.core.checks import Check


@dataclass(frozen=True)
class DrillOptions:
    """Drill options. ``place``: working directory. ``cuts``: connection interruptions. ``mutant``: may be empty."""

    place: Path
    cuts: int
    seed: int
    mutant: str


Outcome = tuple[list[Check], dict[str, Any]]
"""The checks, and facts for the report."""
