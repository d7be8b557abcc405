# SPDX-License-Identifier: BSD-2-Clause
"""A ``HostReport`` as the keeper publishes it, in a user variable of its session, and as the status shows it. Pure."""

from __future__ import annotations

import dataclasses
import json
from typing import Any, Iterable, Mapping, Optional

from .state import Fitness, HostReport, Observation

VARIABLE = "lossless_ha_host_report"


def as_json(report: HostReport) -> dict[str, Any]:
    values = dataclasses.asdict(report)
    return {**values.pop("fitness")._asdict(), **values}


def serialize(report: HostReport) -> str:
    return json.dumps(as_json(report))


def from_json(values: Mapping[str, Any]) -> HostReport:
    certificates = {str(name): float(at) for name, at in dict(values["certificates"]).items()}
    return HostReport(
        tuple(map(str, values["warnings"])),
        Fitness(tuple(map(str, values.get("damage", ()))), bool(values["differs"]), bool(values.get("lacks_binlogs"))),
        certificates,
        values["free_disk"],
        values.get("conntrack"),
        values.get("pages_checked_at"),
        bool(values.get("awaits_rebuild")),
        str(values.get("rejoining", "")),
        float(values.get("rejoining_for", 0)),
        str(values.get("gave_up", "")),
    )


def find(texts: Iterable[str]) -> Optional[HostReport]:
    """Return the report among the keeper's user variables."""
    for text in texts:
        try:
            return from_json(json.loads(text))
        except (KeyError, TypeError, ValueError):
            continue
    return None


def by_member(observation: Observation) -> dict[str, HostReport]:
    return {name: state.host_report for name, state in observation.states.items() if state.host_report}


def warnings(observation: Observation) -> list[str]:
    return [f"{name}: {warning}" for name, report in by_member(observation).items() for warning in report.warnings]


def as_status(report: Optional[HostReport]) -> dict[str, Any]:
    """Return the report's part of a member's entry in the manager's status."""
    known = report or HostReport()
    return {
        "certificates": dict(known.certificates),
        "free_disk_ratio": known.free_disk,
        "conntrack_ratio": known.conntrack,
        "damage": list(known.fitness.damage),
        "pages_checked_at": known.pages_checked_at,
    }
