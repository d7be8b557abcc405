# SPDX-License-Identifier: GPL-3.0-or-later
"""Gate scenarios of the fault matrix, driven by the manager."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest

from harness.cluster import Cluster

from . import playbooks

UNIT = "lossless-mysql-ha-manager"


@pytest.fixture
def manager(deployed: Cluster) -> Iterator[None]:
    """Run the manager for this test only: it would pre-empt the failover of playbook-driven drills."""
    done = playbooks.playbook("manager")
    assert done.returncode == 0, playbooks.end(done.stdout)
    yield
    playbooks.on_host("control1", "systemctl", "disable", "--now", UNIT)


def run_matrix(*scenarios: str) -> list[dict[str, Any]]:
    """Run scenarios that must pass without a loss, and return their rows of the report."""
    done = playbooks.run("python", "-m", "drills", "matrix", *scenarios, "--driver", "manager")
    assert done.returncode == 0, playbooks.end(done.stdout)
    rows = json.loads((playbooks.ROOT / "build" / "drills" / "report.json").read_text())["scenarios"]
    assert [row["name"] for row in rows] == list(scenarios)
    assert all(row["lost"] == 0 and row["violations"] == 0 for row in rows)
    return list(rows)


@pytest.mark.usefixtures("manager")
def test_manager_refuses_until_it_can_prove_a_failover() -> None:
    (row,) = run_matrix("only_acknowledger_hangs")
    assert row["outcome"] == "refuse, then fail over"


@pytest.mark.long
@pytest.mark.usefixtures("manager")
def test_manager_fails_over_after_a_crash() -> None:
    assert len(run_matrix("primary_crash", "commits_wait_at_crash")) == 2
