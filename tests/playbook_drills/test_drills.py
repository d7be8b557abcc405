# SPDX-License-Identifier: GPL-3.0-or-later
"""Every drill in playbooks/vars/drill_scenarios.yml, with and without a manager, including one that must fail."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest
import yaml

from lab.process import wait_until
from tests.system import playbooks

SCENARIOS: dict[str, Any] = yaml.safe_load((playbooks.ROOT / "playbooks" / "vars" / "drill_scenarios.yml").read_text())[
    "drill_scenarios"
]
LEAVES_UNACKNOWLEDGED = {"primary_isolated"}
MANAGER = "lossless-mysql-ha-manager"
MUST_FAIL = {"semisync_off_on_purpose"}


@pytest.fixture(scope="module", autouse=True)
def deployed() -> None:
    for name in ("site", "manager"):
        done = playbooks.playbook(name)
        assert done.returncode == 0, playbooks.end(done.stdout)


def on_control(*command: str) -> str:
    return playbooks.on_host("control1", *command)


def history() -> list[dict[str, Any]]:
    return list(json.loads(on_control("mysql-ha", "history", "lab", "--limit", "1000", "--json"))["recoveries"])


@pytest.fixture(scope="module", autouse=True)
def acknowledge_old_recoveries(deployed: None) -> None:
    """Other suites leave unacknowledged recoveries, and while those exist a drill does not acknowledge its own."""
    for entry in history():
        if entry["trigger"] == "automatic" and not entry["acknowledged"]:
            on_control("mysql-ha", "ack", entry["id"])


@pytest.fixture(params=["manager", "playbook"])
def actor(request: pytest.FixtureRequest) -> Iterator[str]:
    """The component that performs the failover."""
    if request.param == "playbook":
        on_control("systemctl", "stop", MANAGER)
    yield request.param
    on_control("systemctl", "start", MANAGER)
    wait_until(
        lambda: '"recoveries"' in on_control("mysql-ha", "history", "lab", "--json"),
        deadline=30,
        what="manager startup",
        hint="run: make lab-logs",
    )


def drill(scenario: str) -> tuple[int, dict[str, Any], str]:
    done = playbooks.playbook("failover_drill", "-e", f"drill_scenario={scenario}")
    report = json.loads((playbooks.ROOT / "build" / "drill" / "report.json").read_text())
    assert report["scenario"] == scenario, playbooks.end(done.stdout)
    return done.returncode, report, done.stdout


@pytest.mark.parametrize("scenario", sorted(set(SCENARIOS) - MUST_FAIL))
def test_drill(scenario: str, actor: str) -> None:
    status, report, output = drill(scenario)
    assert status == 0 and report["verdict"] == "pass", playbooks.end(output)
    assert report["lost"] == 0
    assert report["performed_by"]["kind"] == ("playbook" if SCENARIOS[scenario]["mode"] == "planned" else actor)
    if report["performed_by"]["kind"] == "manager":
        recovery = next(entry for entry in history() if entry["id"] == report["performed_by"]["recovery"])
        # The manager closes a refusal as soon as the primary is back, before the drill ends.
        assert recovery["acknowledged"]["by"] == (
            "the manager" if recovery["outcome"] == "refused" else "failover_drill"
        )
    if scenario in LEAVES_UNACKNOWLEDGED:
        assert report["errant"] and report["archive"]["manifest"]["found"], "commits were waiting at the partition"


@pytest.mark.parametrize("scenario", sorted(MUST_FAIL))
def test_drill_fails_when_semi_sync_is_disabled(scenario: str, actor: str) -> None:
    status, report, output = drill(scenario)
    assert status != 0 and report["verdict"] == "fail", playbooks.end(output)
    assert report["zero_loss"] != "proven"
    assert report["performed_by"]["kind"] == actor and report["refusal"]["refused"]


def test_paused_manager_is_reported_and_stays_paused() -> None:
    on_control("mysql-ha", "pause", "lab", "--reason", "storage maintenance", "--for", "1h")
    try:
        assert json.loads(on_control("mysql-ha", "status", "lab", "--json"))["paused"]
        status, report, output = drill("primary_crash")
        paused = json.loads(on_control("mysql-ha", "status", "lab", "--json"))["paused"]
    finally:
        on_control("mysql-ha", "resume", "lab")
    assert status == 0 and report["performed_by"]["kind"] == "playbook", playbooks.end(output)
    assert "storage maintenance" in " ".join(report["notes"]) and paused
