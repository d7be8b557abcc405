# SPDX-License-Identifier: BSD-2-Clause
"""The fault injection points of a failover, before and after each phase (see ``fault_points.py``)."""

from __future__ import annotations

from ..services.fault_points import VARIABLE, reach

PHASES = (
    "observe",
    "lock",
    "silence",
    "freeze",
    "elect",
    "catch_up",
    "apply",
    "prepare",
    "block",
    "drain",
    "acknowledgers",
    "arm",
    "fence",
    "lease",
    "open",
    "term",
    "demote",
    "verify",
    "read_replicas",
)
POINTS = tuple(f"{phase}:{moment}" for phase in PHASES for moment in ("before", "after"))

__all__ = ["PHASES", "POINTS", "VARIABLE", "reach"]
