"""The fault matrix report: build/drills/report.json, and report.html from it. Pure but for ``write``.

verdict             pass or fail
scenarios           [{name, number, gate, description, expected, outcome, runs, acknowledged, unknown, lost,
                      outage_ms {min, median, max} (null without a promotion), violations (number of runs),
                      evidence [{seed, run, reasons}] of those runs, limits}]
not_run             [{name, number, description}]
not_applicable      [{name, number, reason}]: requested, but the cluster lacks a required feature; also in not_run
seed, driver, repeat
conditions          machine load during the runs (harness/machine.py), and server_version
began_at, ended_at  seconds since the epoch
"""

from __future__ import annotations

import statistics
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from drills import paths
from drills.page import render
from drills.scenarios import SCENARIOS
from drills.steps import Scenario
from harness.machine import Condition, summary


def format_outcomes(outcomes: Sequence[str]) -> str:
    """Format the outcomes of one run, in order."""
    return ", then ".join(outcomes).replace("_", " ") or "none"


def row(scenario: Scenario, results: Sequence[Mapping[str, Any]], driver: str) -> dict[str, Any]:
    """Summarize all runs of one scenario."""
    outcomes = Counter(format_outcomes(found["outcome"]) for found in results)
    broken = [found for found in results if found["violations"]]
    lost = [found["lost"] for found in results if found["lost"] is not None]
    return {
        "name": scenario.name,
        "number": scenario.number,
        "gate": scenario.gate,
        "description": scenario.description,
        "expected": format_outcomes(scenario.expected(driver)),
        "outcome": "; ".join(
            name if count == len(results) else f"{name} ({count})" for name, count in outcomes.most_common()
        ),
        "runs": len(results),
        "acknowledged": sum(found["acknowledged"] or 0 for found in results),
        "unknown": sum(found["unknown"] or 0 for found in results),
        # If a run's rows were not read, its loss is unknown: that is a violation, never a 0.
        "lost": sum(lost) if len(lost) == len(results) else None,
        "outage_ms": spread([found["outage_ms"] for found in results]),
        "violations": len(broken),
        "evidence": [
            {"seed": found["seed"], "run": found["directory"], "reasons": found["violations"]} for found in broken
        ],
        "limits": scenario.limits,
    }


def spread(samples: Sequence[float | None]) -> dict[str, float] | None:
    """Return min, median and max over the runs with a promotion; None if there were none."""
    seen = [sample for sample in samples if sample is not None]
    if not seen:
        return None
    return {"min": min(seen), "median": round(statistics.median(seen), 1), "max": max(seen)}


def document(
    results: Sequence[Mapping[str, Any]],
    *,
    seed: int,
    driver: str,
    repeat: int,
    server_version: str,
    began_at: float,
    ended_at: float,
    scenarios: Sequence[Scenario] = SCENARIOS,
    not_applicable: Mapping[str, str] | None = None,
) -> dict[str, Any]:
    """Return the complete report. The runs may be in any order."""
    by_name: dict[str, list[Mapping[str, Any]]] = {}
    for found in results:
        by_name.setdefault(found["scenario"], []).append(found)
    rows = [row(scenario, by_name[scenario.name], driver) for scenario in scenarios if scenario.name in by_name]
    bad = any(one["violations"] or one["lost"] != 0 for one in rows)
    conditions = [Condition(**found["condition"]) for found in results]
    return {
        "verdict": "fail" if bad or not rows else "pass",
        "scenarios": rows,
        "not_run": [
            {"name": one.name, "number": one.number, "description": one.description}
            for one in scenarios
            if one.name not in by_name
        ],
        "not_applicable": [
            {"name": one.name, "number": one.number, "reason": not_applicable[one.name]}
            for one in scenarios
            if not_applicable and one.name in not_applicable
        ],
        "seed": seed,
        "driver": driver,
        "repeat": repeat,
        "conditions": summary(conditions, server_version),
        "began_at": began_at,
        "ended_at": ended_at,
    }


def write(report: Mapping[str, Any], directory: Path) -> None:
    paths.write(directory, report, render(report))
