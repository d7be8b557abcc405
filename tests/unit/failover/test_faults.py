# SPDX-License-Identifier: GPL-3.0-or-later
"""Fault injection points: inactive unless requested; a triggered one kills the process without cleanup."""

from __future__ import annotations

import ast
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import faults

SCRIPT = """
import atexit, sys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.faults import POINTS, reach
atexit.register(print, "cleaned up")
try:
    for point in POINTS:
        print(point, flush=True)
        reach(point)
finally:
    print("finally", flush=True)
"""


def run(point: str | None) -> subprocess.CompletedProcess[str]:
    """Pass all points in a subprocess."""
    environment = {k: v for k, v in os.environ.items() if k != faults.VARIABLE}
    environment["PYTHONPATH"] = os.pathsep.join(sys.path)
    if point is not None:
        environment[faults.VARIABLE] = point
    return subprocess.run(
        [sys.executable, "-c", SCRIPT], env=environment, capture_output=True, text=True, check=False, timeout=30
    )


@pytest.mark.parametrize("point", [faults.POINTS[0], "freeze:after", "silence:before", faults.POINTS[-1]])
def test_fault_point_kills_the_process_without_cleanup(point: str) -> None:
    done = run(point)
    assert done.returncode == -signal.SIGKILL
    assert done.stdout.split() == list(faults.POINTS[: faults.POINTS.index(point) + 1])


@pytest.mark.parametrize("point", [None, "", "freeze", "freeze:", "FREEZE:AFTER", "nowhere:before"])
def test_unreached_fault_point_has_no_effect(point: str | None) -> None:
    done = run(point)
    assert done.returncode == 0
    assert done.stdout.split() == [*faults.POINTS, "finally", "cleaned", "up"]


def test_fault_points_are_inactive_by_default(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv(faults.VARIABLE, raising=False)
    for point in faults.POINTS:
        faults.reach(point)


def phases_of_the_procedure() -> list[str]:
    """Return the names in every ``with run.phase("...")`` of the package."""
    calls = [
        node
        for path in Path(faults.__file__).parent.glob("*.py")
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr == "phase"
    ]
    assert calls
    assert all(isinstance(call.args[0], ast.Constant) for call in calls), "a phase name must be a literal"
    return [call.args[0].value for call in calls]  # type: ignore[attr-defined]


def test_every_phase_has_fault_points_before_and_after() -> None:
    assert set(phases_of_the_procedure()) == set(faults.PHASES)
    assert set(faults.POINTS) == {f"{phase}:{moment}" for phase in faults.PHASES for moment in ("before", "after")}
    assert len(set(faults.PHASES)) == len(faults.PHASES)
