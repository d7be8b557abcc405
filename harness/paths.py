"""Output and working directories of drills and benchmarks."""

from __future__ import annotations

from lab.config import CHECKOUT, load

RESULTS = CHECKOUT / "build" / "bench"
WORK = RESULTS / "work" / load().name
"""Per-lab state: connection details (with passwords, mode 0700), the last run's writer logs, and failover journals.
A killed failover is resumed by the next run, in the same lab only."""
