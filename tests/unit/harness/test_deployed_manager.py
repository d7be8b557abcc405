# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the CLI client of the deployed manager: readiness, pausing and recovery history."""

from __future__ import annotations

import json
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import Verdict

from harness import manager
from harness.errors import HarnessError
from harness.manager import BY, Manager, manager_paused, parse_journal_report


class Hosts:
    """A fake control host. ``seen`` holds the successive responses to ``status``."""

    def __init__(self, *seen: dict[str, Any], active: bool = True) -> None:
        self.seen = list(seen) or [status()]
        self.active = active
        self.history: list[dict[str, Any]] = []
        self.commands: list[tuple[str, ...]] = []

    def run(self, _name: str, *command: str, check: bool = True) -> str:
        if command[0] == "systemctl":
            return "active" if self.active else "inactive"
        self.commands.append(command[2:])
        if command[2] == "status":
            return json.dumps({"clusters": {"lab": self.seen.pop(0) if len(self.seen) > 1 else self.seen[0]}})
        if command[2] == "history":
            return json.dumps({"recoveries": self.history})
        return "{}"


def status(verdict: str = "healthy", primary: str = "db1", paused_by: str = "") -> dict[str, Any]:
    paused = {"by": paused_by, "reason": "r"} if paused_by else None
    return {"verdict": verdict, "primary": primary, "reasons": ["some reason"], "paused": paused}


def cluster(hosts: Hosts) -> Any:
    return SimpleNamespace(hosts=hosts, access=SimpleNamespace(cluster="lab"))


def test_ready_waits_for_healthy_primary_and_acknowledges_old_recoveries(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(manager, "_POLL_INTERVAL", 0.0)
    hosts = Hosts(status("unknown"), status(primary="db2"), status())
    hosts.history = [{"id": "r1", "ended_at": 1.0, "acknowledged": None}, {"id": "r2", "ended_at": None}]
    Manager(cluster(hosts)).ready("db1")
    assert ("ack", "r1", "--by", BY) in hosts.commands
    assert not [command for command in hosts.commands if command[:2] == ("ack", "r2")]
    assert hosts.commands.count(("status",)) == 3


def test_ready_reports_the_reason_on_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(manager, "READY_SECONDS", 0.0)
    with pytest.raises(HarnessError, match="sees db1 as degraded: some reason"):
        Manager(cluster(Hosts(status("degraded")))).ready("db1")


def test_ready_waits_for_a_starting_manager(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(manager, "_POLL_INTERVAL", 0.0)
    hosts = Hosts()
    answers = ['{"message": "starting"}', "no JSON", '{"recoveries": []}']
    later = hosts.run

    def run(name: str, *command: str, check: bool = True) -> str:
        return answers.pop(0) if answers and "history" in command else later(name, *command)

    monkeypatch.setattr(hosts, "run", run)
    Manager(cluster(hosts)).ready("db1")
    assert answers == []


def test_ready_resumes_its_own_pause_but_not_an_operators(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(manager, "_POLL_INTERVAL", 0.0)
    hosts = Hosts(status(paused_by=BY), status())
    Manager(cluster(hosts)).ready("db1")
    assert ("resume", "lab", "--by", BY) in hosts.commands
    monkeypatch.setattr(manager, "READY_SECONDS", 0.0)
    with pytest.raises(HarnessError, match="anna has paused"):
        Manager(cluster(Hosts(status(paused_by="anna")))).ready("db1")


def test_manager_is_resumed_after_an_exception() -> None:
    hosts = Hosts()
    with pytest.raises(RuntimeError), manager_paused(cluster(hosts)):
        raise RuntimeError
    assert [command[0] for command in hosts.commands] == ["pause", "resume"]
    none = Hosts(active=False)
    with manager_paused(cluster(none)):
        pass
    assert none.commands == []


def test_missing_manager_is_an_error() -> None:
    with pytest.raises(HarnessError, match="deploy"):
        Manager(cluster(Hosts(active=False)))


def test_since_returns_new_finished_recoveries_oldest_first(monkeypatch: pytest.MonkeyPatch) -> None:
    hosts = Hosts()
    hosts.history = [{"id": name, "ended_at": 2.0} for name in ("c", "b", "a")]
    assert [entry["id"] for entry in Manager(cluster(hosts)).since(["a"])] == ["b", "c"]
    hosts.history[0]["ended_at"] = None
    monkeypatch.setattr(manager, "READY_SECONDS", 0.0)
    with pytest.raises(HarnessError, match="has not ended"):
        Manager(cluster(hosts)).since(["a"])


def test_the_report_is_at_the_end_of_the_journal() -> None:
    report = Report("run", "emergency", new_primary="db2", promoted_at=5.0).as_result()
    text = f'{{"what": "begin"}}\n{json.dumps({"what": "end", "report": report})}\n'
    assert parse_journal_report(text) == report
    with pytest.raises(HarnessError, match="no final report"):
        parse_journal_report('{"what": "begin"}\n')


def test_monitor_only_manager_cannot_fail_over() -> None:
    access: Any = SimpleNamespace(members=(), admin=None, replication=None)
    config = manager.monitor_only_config(access, "c001")
    assert config.rules.dry_run and config.timing.tick == 0.5
    assert manager.monitor_only_config(access, "fine", 0.1).timing.tick == 0.1
    with pytest.raises(HaError, match="never fails over"):
        manager.refuse_failover(config, Request("emergency"), "", "", "")


def test_until_healthy_waits_for_every_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(manager, "_POLL_INTERVAL", 0.0)
    seen = [Verdict("unknown", ("not polled yet",)), Verdict("healthy", ())]
    pending = [seen[0], seen[0]]

    class Late:
        @property
        def view(self) -> Any:
            return SimpleNamespace(verdict=pending.pop() if pending else seen[1])

    early = SimpleNamespace(view=SimpleNamespace(verdict=seen[1]))
    watching: Any = SimpleNamespace(_clusters={"early": early, "late": Late()})
    manager.until_healthy(watching, 2, 5.0)
    assert not pending
    watching._clusters["late"] = SimpleNamespace(view=SimpleNamespace(verdict=seen[0]))
    with pytest.raises(HarnessError, match="unknown: not polled yet"):
        manager.until_healthy(watching, 2, 0.0)
