# SPDX-License-Identifier: GPL-3.0-or-later
"""When the manager looks at a cluster in full."""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Callable, Mapping
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.face import metrics, urgency
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import Rest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.status import cluster_status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.survey import SOON, Survey, Surveys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.view import View
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Reason
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from .test_readiness import Told

PATIENCE = 10.0


def view_of(story: Told, **config: Any) -> View:
    members = tuple(Member(name, "10.0.0.1") for name in story.uuids)
    known = ClusterConfig("ledger", members, Login("x"), ReplicationLogin("r", ""), **config)
    return View(known, story.watched, story.verdict, Rest(), 0.0, 0.0, story.outlook)


class Looking:
    """Full looks by a clock that the test sets. ``found``: what the next one says."""

    def __init__(self) -> None:
        self.now = 1000.0
        self.found: dict[str, Any] = {"elected": "db2"}
        self.looks: list[float] = []
        self.trouble: list[str] = []
        self.story = Told()
        self.story.watch(3)
        self.surveys = Surveys(
            lambda _name, error: self.trouble.append(str(error)),
            ask=self._ask,
            clock=lambda: self.now,
            chance=lambda: 1.0,
        )

    def _ask(self, _config: ClusterConfig, _stuck: Mapping[str, str]) -> Survey:
        self.looks.append(self.now)
        if "error" in self.found:
            raise HaError("failed", self.found["error"])
        return Survey(self.now, 3, **self.found)

    def pass_time(self, seconds: float, **config: Any) -> int:
        """Ticks for that long; how many looks there were."""
        before, end = len(self.looks), self.now + seconds
        while self.now < end:
            self.now += 0.5
            self.surveys.tick(view_of(self.story, **config))
            until(lambda: not any(known.busy for known in self.surveys._known.values()))
        return len(self.looks) - before


def until(holds: Callable[[], bool]) -> None:
    ends = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < ends
        time.sleep(0.001)


def test_a_healthy_cluster_is_looked_at_in_full_now_and_then() -> None:
    looking = Looking()
    assert looking.pass_time(10) == 1
    assert looking.pass_time(280) == 0 and looking.pass_time(30) == 1
    found = looking.surveys.of("ledger")
    assert found is not None and found.elected == "db2"


def test_soon_after_something_has_changed_it_is_looked_at_again() -> None:
    looking = Looking()
    looking.pass_time(20)
    looking.story.replicas["db3"].receiver = "OFF"
    looking.story.tick()
    assert looking.pass_time(1) == 1 and looking.pass_time(60) == 0
    looking.story.replicas["db3"].receiver = "ON"
    looking.story.tick()
    assert looking.pass_time(1) == 1


def test_a_filter_that_somebody_sets_is_a_change() -> None:
    looking = Looking()
    looking.pass_time(20)
    looking.story.changes["db3"] = {"filters": 1}
    looking.story.tick()
    assert looking.pass_time(1) == 1 and looking.pass_time(60) == 0


def test_what_was_found_is_not_held_against_it_for_long() -> None:
    looking = Looking()
    looking.found = {"reasons": (Reason("unsafe_settings", "x"),)}
    assert looking.pass_time(10) == 1 and looking.surveys.of("ledger") is None, "a busy moment"
    assert looking.pass_time(SOON) == 1
    found = looking.surveys.of("ledger")
    assert found is not None and found.reasons
    looking.found = {"elected": "db2"}
    assert looking.pass_time(3 * SOON + 1) == 1
    found = looking.surveys.of("ledger")
    assert found is not None and not found.reasons


def test_a_look_that_fails_is_said_and_made_again() -> None:
    looking = Looking()
    looking.found = {"error": "no"}
    assert looking.pass_time(10) == 1 and looking.trouble == ["no [failed]"]
    assert looking.surveys.of("ledger") is None
    assert looking.pass_time(SOON) == 1


def test_no_look_while_the_primary_is_silent_or_where_none_is_wanted() -> None:
    looking = Looking()
    assert looking.pass_time(400, survey_every=0.0) == 0
    looking.story.reachable = False
    looking.story.tick()
    assert looking.pass_time(400) == 0
    looking.story.reachable, looking.story.disk = True, False
    looking.story.watch(4)
    assert looking.pass_time(400) == 0, "commits that hang testify nothing"


def test_a_primary_that_clients_cannot_reach_pages_within_half_a_minute_and_no_longer_than_it_lasts() -> None:
    looking = Looking()
    looking.story.changes["db1"] = {"keeper_ok": True}
    looking.story.tick()
    looking.pass_time(20)

    def shown() -> tuple[urgency.Look, str]:
        survey = dataclasses.replace(looking.surveys.of("ledger"), revision=looking.story.watched.term.revision)
        cluster = cluster_status(view_of(looking.story), None, None, (), looking.now, 0.0, survey=survey)
        cluster["updated_at"] = looking.now
        text = metrics.render({"clusters": {"ledger": cluster}}, (), looking.now)
        return urgency.look("ledger", cluster, looking.now), text

    looking.found["outages"] = ("db1: write port 3307: `nft` failed",)
    looking.story.changes["db1"] = {"keeper_ok": False}
    looking.story.tick()
    looking.pass_time(2 * SOON)
    look, text = shown()
    assert (look.level, look.headline) == (urgency.PERSON, "nobody can write: clients cannot reach the primary")
    assert "db1: write port 3307: `nft` failed." in look.why and "mysql-ha switchover" in look.next_step
    assert 'mysql_ha_cluster_writable{cluster="ledger"} 0' in text
    since = looking.surveys.of("ledger").outage_since
    assert looking.pass_time(90) and looking.surveys.of("ledger").outage_since == since

    del looking.found["outages"]
    looking.story.changes["db1"] = {"keeper_ok": True}
    looking.story.tick()
    looking.pass_time(SOON + 1)
    assert shown()[0].level == urgency.WELL
