# SPDX-License-Identifier: GPL-3.0-or-later
"""When the manager runs a full check of a cluster."""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Callable, Mapping
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.full_check import (
    MIN_INTERVAL,
    FullCheck,
    FullChecks,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import NoAction
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.status import cluster_status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import metrics, severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.view import View
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Reason
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from .test_readiness import TrackedCluster

TIMEOUT = 10.0


def view_of(story: TrackedCluster, **config: Any) -> View:
    members = tuple(Member(name, "10.0.0.1") for name in story.uuids)
    known = ClusterConfig("ledger", members, Login("x"), ReplicationLogin("r", ""), **config)
    return View(known, story.watched, story.verdict, NoAction(), 0.0, 0.0, story.outlook)


class Checker:
    """Full checks on a fake clock. ``found``: the result of the next one."""

    def __init__(self) -> None:
        self.now = 1000.0
        self.found: dict[str, Any] = {"elected": "db2"}
        self.looks: list[float] = []
        self.trouble: list[str] = []
        self.story = TrackedCluster()
        self.story.watch(3)
        self.surveys = FullChecks(
            lambda _name, error: self.trouble.append(str(error)),
            ask=self._ask,
            clock=lambda: self.now,
            chance=lambda: 1.0,
        )

    def _ask(self, _config: ClusterConfig, _stuck: Mapping[str, str]) -> FullCheck:
        self.looks.append(self.now)
        if "error" in self.found:
            raise HaError("failed", self.found["error"])
        return FullCheck(self.now, 3, **self.found)

    def pass_time(self, seconds: float, **config: Any) -> int:
        """Tick for that long and return the number of full checks."""
        before, end = len(self.looks), self.now + seconds
        while self.now < end:
            self.now += 0.5
            self.surveys.tick(view_of(self.story, **config))
            until(lambda: not any(known.busy for known in self.surveys._known.values()))
        return len(self.looks) - before


def until(holds: Callable[[], bool]) -> None:
    ends = time.monotonic() + TIMEOUT
    while not holds():
        assert time.monotonic() < ends
        time.sleep(0.001)


def test_healthy_cluster_gets_periodic_full_check() -> None:
    checker = Checker()
    assert checker.pass_time(10) == 1
    assert checker.pass_time(280) == 0 and checker.pass_time(30) == 1
    found = checker.surveys.of("ledger")
    assert found is not None and found.elected == "db2"


def test_change_triggers_early_full_check() -> None:
    checker = Checker()
    checker.pass_time(20)
    checker.story.replicas["db3"].receiver = "OFF"
    checker.story.tick()
    assert checker.pass_time(1) == 1 and checker.pass_time(60) == 0
    checker.story.replicas["db3"].receiver = "ON"
    checker.story.tick()
    assert checker.pass_time(1) == 1


def test_new_replication_filter_counts_as_change() -> None:
    checker = Checker()
    checker.pass_time(20)
    checker.story.changes["db3"] = {"filters": 1}
    checker.story.tick()
    assert checker.pass_time(1) == 1 and checker.pass_time(60) == 0


def test_finding_needs_confirmation_and_clears_soon() -> None:
    checker = Checker()
    checker.found = {"reasons": (Reason("unsafe_settings", "x"),)}
    assert checker.pass_time(10) == 1 and checker.surveys.of("ledger") is None, "a busy moment"
    assert checker.pass_time(MIN_INTERVAL) == 1
    found = checker.surveys.of("ledger")
    assert found is not None and found.reasons
    checker.found = {"elected": "db2"}
    assert checker.pass_time(3 * MIN_INTERVAL + 1) == 1
    found = checker.surveys.of("ledger")
    assert found is not None and not found.reasons


def failover_status(checker: Checker) -> dict[str, Any]:
    survey = dataclasses.replace(checker.surveys.of("ledger"), revision=checker.story.watched.term.revision)
    return cluster_status(view_of(checker.story), None, None, (), checker.now, 0.0, survey=survey)["failover"]


@pytest.mark.parametrize(
    "fault",
    [
        lambda story, on: setattr(story.replicas["db3"], "reachable", not on),
        lambda story, on: setattr(story.replicas["db3"], "receiver", "OFF" if on else "ON"),
        lambda story, on: story.changes.update(db3={"no_space": on}),
    ],
    ids=["unreachable", "disconnected", "disk full"],
)
def test_a_refusal_is_not_shown_once_the_replica_that_may_have_caused_it_is_back(fault) -> None:
    checker = Checker()
    checker.found = {"reasons": (Reason("any", "found by the check"),)}
    fault(checker.story, True)
    checker.story.watch(10)
    checker.pass_time(3 * MIN_INTERVAL)
    assert failover_status(checker)["possible"] is False

    fault(checker.story, False)
    checker.story.watch(10)
    shown = failover_status(checker)
    assert (shown["possible"], shown["obstacles"]) == (None, [])

    checker.pass_time(3 * MIN_INTERVAL)
    assert failover_status(checker)["obstacles"] == ["found by the check"], "it had another cause"


def test_a_refusal_is_still_shown_while_commits_are_blocked() -> None:
    checker = Checker()
    checker.found = {"reasons": (Reason("any", "found by the check"),)}
    checker.pass_time(3 * MIN_INTERVAL)
    checker.story.disk = False
    checker.story.watch(4)
    assert checker.pass_time(60) == 0 and failover_status(checker)["obstacles"] == ["found by the check"]


def test_failed_check_is_logged_and_retried() -> None:
    checker = Checker()
    checker.found = {"error": "no"}
    assert checker.pass_time(10) == 1 and checker.trouble == ["no [failed]"]
    assert checker.surveys.of("ledger") is None
    assert checker.pass_time(MIN_INTERVAL) == 1


def test_no_check_while_primary_is_unreachable_or_checks_are_disabled() -> None:
    checker = Checker()
    assert checker.pass_time(400, survey_every=0.0) == 0
    checker.story.reachable = False
    checker.story.tick()
    assert checker.pass_time(400) == 0
    checker.story.reachable, checker.story.disk = True, False
    checker.story.watch(4)
    assert checker.pass_time(400) == 0, "blocked commits report no semi-sync state"


def test_client_routing_outage_is_critical_within_30_seconds_and_clears() -> None:
    checker = Checker()
    checker.story.changes["db1"] = {"keeper_ok": True}
    checker.story.tick()
    checker.pass_time(20)

    def shown() -> tuple[severity.Assessment, str]:
        survey = dataclasses.replace(checker.surveys.of("ledger"), revision=checker.story.watched.term.revision)
        cluster = cluster_status(view_of(checker.story), None, None, (), checker.now, 0.0, survey=survey)
        cluster["updated_at"] = checker.now
        text = metrics.render({"clusters": {"ledger": cluster}}, (), checker.now)
        return severity.assess("ledger", cluster, checker.now), text

    checker.found["outages"] = ("db1: write port 3307: `nft` failed",)
    checker.story.changes["db1"] = {"keeper_ok": False}
    checker.story.tick()
    checker.pass_time(2 * MIN_INTERVAL)
    assessment, text = shown()
    assert (assessment.level, assessment.headline) == (
        severity.PERSON,
        "write outage: clients cannot reach the primary",
    )
    assert "db1: write port 3307: `nft` failed." in assessment.why
    assert 'mysql_ha_cluster_writable{cluster="ledger"} 0' in text
    since = checker.surveys.of("ledger").outage_since
    assert checker.pass_time(90) and checker.surveys.of("ledger").outage_since == since

    del checker.found["outages"]
    checker.story.changes["db1"] = {"keeper_ok": True}
    checker.story.tick()
    checker.pass_time(MIN_INTERVAL + 1)
    assert shown()[0].level == severity.WELL
