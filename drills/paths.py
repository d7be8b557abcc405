"""Output locations of the drills."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from drills.programs import drill_common
from harness.paths import WORK
from lab.config import CHECKOUT

REPORTS = CHECKOUT / "build" / "drill"
"""The report of the last drill, and a directory for each drill."""
RESULTS = CHECKOUT / "build" / "drills"
"""Of the fault matrix: report.json, report.html, and a directory for each run: <scenario>-<n>."""
JOURNALS = WORK / "drills-journal"
"""Failover journals of the procedure's control hosts. The next run resumes a run that was killed."""


def write(directory: Path, report: Mapping[str, Any], page: str) -> None:
    """Write report.json and report.html, each atomically."""
    directory.mkdir(parents=True, exist_ok=True)
    drill_common.write_file(str(directory / "report.json"), json.dumps(report, indent=2, default=str) + "\n")
    drill_common.write_file(str(directory / "report.html"), page)
