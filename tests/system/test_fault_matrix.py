# SPDX-License-Identifier: GPL-3.0-or-later
"""Three gate scenarios of the fault matrix, driven by the manager, on the lab that test_deploy.py deployed."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from . import playbooks

UNIT = "lossless-mysql-ha-manager"
SCENARIOS = ("primary_crash", "only_acknowledger_hangs", "commits_wait_at_crash")


@pytest.fixture
def manager() -> Iterator[None]:
    """Run the manager for this test only: it would pre-empt the failover of playbook-driven drills."""
    done = playbooks.playbook("manager")
    assert done.returncode == 0, playbooks.end(done.stdout)
    yield
    playbooks.on_host("control1", "systemctl", "disable", "--now", UNIT)


@pytest.mark.usefixtures("manager")
def test_three_gate_scenarios_pass() -> None:
    done = playbooks.run("python", "-m", "drills", "matrix", *SCENARIOS, "--driver", "manager")
    assert done.returncode == 0, playbooks.end(done.stdout)
    report = json.loads((playbooks.ROOT / "build" / "drills" / "report.json").read_text())
    assert [row["name"] for row in report["scenarios"]] == list(SCENARIOS)
    assert all(row["lost"] == 0 and row["violations"] == 0 for row in report["scenarios"])
    assert report["scenarios"][1]["outcome"] == "refuse, then fail over"
