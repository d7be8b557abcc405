"""A one-screen summary of a drill report."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from lab.errors import LabError


def load(path: Path) -> dict[str, Any]:
    try:
        report = json.loads(path.read_text())
    except FileNotFoundError as error:
        raise LabError(f"{path} does not exist; run: make demo") from error
    except ValueError as error:
        raise LabError(f"{path} is not JSON ({error}); run the drill again") from error
    if not isinstance(report, dict):
        raise LabError(f"{path} is not a report; run the drill again")
    return report


def render(report: dict[str, Any]) -> str:
    """Format the report's scalar values, with the verdict last so that it stays visible."""
    lines = [
        f"  {key.replace('_', ' ')}: {value}"
        for key, value in report.items()
        if key != "verdict" and isinstance(value, (str, int, float, bool))
    ]
    actor, endpoint = report.get("performed_by"), report.get("endpoint")
    if actor:
        lines.append(f"  performed by: the {actor['kind']}" + (f" on {actor['host']}" if actor.get("host") else ""))
    if endpoint:
        lines.append(f"  endpoint: {endpoint['kind']} {', '.join(endpoint['addresses'])}")
    return "\n".join([*lines, f"VERDICT: {report.get('verdict', 'none in the report')}"])
