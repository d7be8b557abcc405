# SPDX-License-Identifier: GPL-3.0-or-later
"""The level and headline for every cluster state, as a table.

Each case runs from the poll results through verdict, policy decision and status to the displayed text.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.steps import Advice
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.full_check import FullCheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import (
    Attempt,
    Pause,
    Rules,
    Situation,
    Window,
    decide,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.status import cluster_status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import metrics, page, severity, terminal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import Verdict
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.view import View
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Reason
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import applier_errors
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF, Fitness, HostReport, Member

from .fake_mysqld import uuid_of
from .test_readiness import TrackedCluster
from .ui_samples import maintenance, recovery, refused


class Scene(TrackedCluster):
    """A simulated cluster, the manager's actions on it, and the status that the UI shows."""

    def __init__(self, size: int = 3, k: int = 1) -> None:
        super().__init__(size, k)
        self.rules = Rules()
        self.pause: Optional[Pause] = None
        self.last: Optional[Mapping[str, Any]] = None
        self.running = False
        self.attempts: tuple[Attempt, ...] = ()
        self.survey: Optional[FullCheck] = None
        self.advice: Optional[Advice] = None
        self.watch(5)

    @property
    def clock(self) -> float:
        return self.wall + self.now

    def registered(self, name: str, **changes: Any) -> None:
        """Change a member's entry in the membership record."""
        assert self.term is not None
        members = tuple(dataclasses.replace(m, **changes) if m.name == name else m for m in self.term.members)
        self.term = dataclasses.replace(self.term, revision=self.term.revision + 1, members=members)

    def refuse(self) -> None:
        """Record that the failover from db1 has just been refused."""
        self.last = refused(at=self.clock - 1, ended_at=self.clock - 0.5)
        self.attempts = (
            Attempt("automatic", "refused", uuid_of(1), 2, self.clock - 0.5, codes=("too_few_acknowledgers",)),
        )

    def status(self) -> dict[str, Any]:
        names = list(self.uuids)
        members = tuple(Member(name, f"10.0.0.{number}") for number, name in enumerate(names, 1))
        config = ClusterConfig("ledger", members, Login("x"), ReplicationLogin("r", ""), rules=self.rules)
        situation = Situation(self.attempts, self.pause, self.running, term=2)
        decision = decide(self.verdict, self.rules, situation, self.clock)
        death = Verdict("dead", (), "db1", uuid_of(1))
        view = View(config, self.watched, self.verdict, decision, self.clock - 3, self.clock, self.outlook)
        found = cluster_status(
            view,
            self.pause,
            self.last,
            self.attempts,
            self.clock,
            self.now,
            after_death=decide(death, self.rules, situation, self.clock),
            survey=self.survey,
            advice=self.advice,
        )
        # Every part of the UI must be able to render every state.
        state = {"manager": {"now": self.clock, "tick_s": 0.5, "tick_late_s": 0.0}, "clusters": {"ledger": found}}
        assert page.overview(state, [], self.clock) and terminal.status(state, terminal.Styler())
        text = metrics.render(state, [], self.clock)
        level = severity.assess("ledger", found, self.clock).level
        assert f'mysql_ha_cluster_needs_person{{cluster="ledger"}} {int(level == "person")}\n' in text
        return found


def dead(scene: Scene, seconds: float = 1.0) -> None:
    scene.kill()
    scene.watch(seconds)


def read_only(scene: Scene, seconds: float = 3.0) -> None:
    """Simulate a primary that crashed and restarted read-only."""
    dead(scene)
    scene.revive()
    scene.writable = False
    scene.watch(seconds)


def full_disk(scene: Scene, seconds: float = 3.0) -> None:
    scene.disk = False
    scene.watch(seconds)


def without_k(scene: Scene, seconds: float = 3.0) -> None:
    for replica in scene.replicas.values():
        replica.reachable = replica.path = False
    scene.watch(seconds)


def large(scene: Scene, seconds: float = 40.0) -> None:
    scene.disk = False
    end = scene.now + seconds
    while scene.now < end:
        scene.changes["db2"] = {"queueing": "a:77", "relay_bytes": int(scene.now * 1e6)}
        scene.tick()
        scene.advance(0.5)


def no_space(scene: Scene) -> None:
    scene.changes["db3"] = {"no_space": True}
    scene.tick()


def idle(scene: Scene, *names: str) -> None:
    """Simulate replicas with a full data disk: they receive, and their appliers wait without an error."""
    for name in names:
        scene.changes[name] = {"beat_sequence": scene.beat}
    scene.watch(40)


def asynchronous(scene: Scene, seconds: float = 1.0) -> None:
    scene.changes["db1"] = {"source_enabled": False}
    scene.watch(seconds)


def replaced(scene: Scene, *, follows: bool, seconds: float = 1.0) -> None:
    """Simulate db3 as an old primary that is back but not yet a semi-sync replica."""
    scene.registered("db3", acknowledges=False)
    scene.replicas["db3"].receiver = "ON" if follows else OFF
    scene.watch(seconds)


def out(scene: Scene) -> None:
    scene.registered("db3", acknowledges=False, out="new disk")
    scene.watch(1)


def cut_off(scene: Scene, seconds: float = 3.0) -> None:
    scene.reachable = False
    scene.watch(seconds)


def all_unreachable(scene: Scene) -> None:
    """Make all members unreachable."""
    scene.reachable = False
    for replica in scene.replicas.values():
        replica.reachable = False
    scene.watch(3)


def surveyed(scene: Scene, **found: Any) -> None:
    assert scene.term is not None
    scene.survey = FullCheck(scene.clock - 20, scene.term.revision, **found)


def doing(change: Callable[[Scene], None], entry: Mapping[str, Any]) -> Callable[[Scene], None]:
    def happen(scene: Scene) -> None:
        change(scene)
        scene.running, scene.last = True, entry
        scene.tick()

    return happen


def then(*steps: Callable[[Scene], Any]) -> Callable[[Scene], None]:
    def happen(scene: Scene) -> None:
        for step in steps:
            step(scene)

    return happen


def paused(scene: Scene) -> None:
    scene.pause = Pause("anna", "kernel", scene.clock - 60)


def window(scene: Scene) -> None:
    scene.rules = Rules(maintenance=(Window("disks", scene.clock - 60, scene.clock + 600),))


def automatic_off(scene: Scene) -> None:
    scene.rules = Rules(automatic=False)


def nothing(_scene: Scene) -> None:
    return


RUNNING = recovery(outcome="running", new_primary=None, ended_at=None)
SWITCHOVER = recovery(outcome="running", trigger="switchover", new_primary=None, ended_at=None)
OPENING = maintenance(outcome="running", operation="reopen", member="db1")
REGISTERING = maintenance(outcome="running", operation="bring_back", member="db3")
DRIFTED = (Reason("unsafe_settings", "db2 may not have kept what it acknowledged: relay_log_recovery=ON"),)

TABLE: Sequence[tuple[str, Callable[[Scene], None], str, str]] = (
    ("healthy", nothing, "well", "healthy"),
    # --- writes are unavailable
    ("dead, to be replaced", dead, "acting", "write outage: primary dead, failover in progress"),
    (
        "being replaced",
        doing(dead, RUNNING),
        "acting",
        "write outage: primary dead, failover in progress",
    ),
    (
        "being replaced for too long",
        doing(lambda s: dead(s, 40), RUNNING),
        "person",
        "write outage: primary dead, failover in progress",
    ),
    (
        "refused, and tried again",
        then(dead, Scene.refuse),
        "acting",
        "write outage: primary dead, failover unsuccessful, will retry",
    ),
    (
        "refused again and again",
        then(lambda s: dead(s, 40), Scene.refuse),
        "person",
        "write outage: primary dead, failover unsuccessful, will retry",
    ),
    ("dead and paused", then(dead, paused), "person", "write outage: primary dead, failover on hold"),
    (
        "dead, automatic off",
        then(dead, automatic_off),
        "person",
        "write outage: primary dead, failover on hold",
    ),
    ("back, just read-only", read_only, "acting", "write outage: the primary is not writable"),
    (
        "back, being opened",
        doing(read_only, OPENING),
        "acting",
        "write outage: the primary is not writable, db1 is being made writable again",
    ),
    (
        "back, about to be opened",
        doing(read_only, recovery(acknowledged={"by": "anna"})),
        "acting",
        "write outage: the primary is not writable, checking whether db1 can be made writable",
    ),
    (
        "back, read-only for long",
        lambda s: read_only(s, 40),
        "person",
        "write outage: the primary is not writable",
    ),
    (
        "read-only in a window",
        then(lambda s: read_only(s, 40), window),
        "person",
        "write outage: the primary is not writable, in maintenance",
    ),
    ("the primary's disk is full", full_disk, "acting", "write outage: commits are blocked"),
    ("and stays full", lambda s: full_disk(s, 40), "person", "write outage: commits are blocked"),
    (
        "no semi-sync replica is left",
        without_k,
        "acting",
        "write outage: commits are blocked, no failover possible",
    ),
    (
        "and none comes",
        lambda s: without_k(s, 40),
        "person",
        "write outage: commits are blocked, no failover possible",
    ),
    ("a large transaction", large, "acting", "write outage: commits wait for a large transaction"),
    (
        "a very large one",
        lambda s: large(s, 400),
        "person",
        "write outage: commits wait for a large transaction",
    ),
    # --- writes are available but unsafe
    (
        "semi-sync is off",
        asynchronous,
        "acting",
        "commits at risk: the primary does not wait for semi-sync acknowledgements",
    ),
    (
        "and stays off",
        lambda s: asynchronous(s, 40),
        "person",
        "commits at risk: the primary does not wait for semi-sync acknowledgements",
    ),
    # --- writes are available, but failover is not possible
    ("a replica's disk is full", no_space, "notice", "healthy, no failover possible"),
    (
        "a replica is gone",
        lambda s: (setattr(s.replicas["db3"], "reachable", False), s.tick())[0],
        "notice",
        "healthy, no failover possible",
    ),
    ("a replica applies nothing", lambda s: idle(s, "db3"), "notice", "healthy"),
    ("no replica applies", lambda s: idle(s, "db2", "db3"), "notice", "healthy, no failover possible"),
    ("not provable", lambda s: surveyed(s, reasons=DRIFTED), "notice", "healthy, no failover possible"),
    ("a setting drifted", lambda s: surveyed(s, elected="db2", risks=("db2: x is 1, not 0",)), "notice", "healthy"),
    ("full check passed", lambda s: surveyed(s, elected="db2"), "well", "healthy"),
    # --- an operation is in progress
    ("switchover", doing(nothing, SWITCHOVER), "acting", "healthy, switchover in progress"),
    (
        "a member is registered",
        doing(lambda s: replaced(s, follows=True), REGISTERING),
        "acting",
        "healthy, db3 is being brought back into service",
    ),
    (
        "registration is being checked",
        doing(lambda s: replaced(s, follows=True), recovery(acknowledged={"by": "anna"})),
        "acting",
        "healthy, checking whether db3 can be a semi-sync replica again",
    ),
    ("a member comes back", lambda s: replaced(s, follows=False), "notice", "healthy, no failover possible"),
    # --- paused or in maintenance
    ("paused", paused, "quiet", "healthy, paused"),
    ("in a window", window, "quiet", "healthy, in maintenance"),
    ("automatic is off", automatic_off, "quiet", "healthy, no automatic failover"),
    ("out of service", out, "quiet", "healthy, db3 out of service, no failover possible"),
    # --- what the manager cannot see
    ("the manager is partitioned", cut_off, "notice", "primary unreachable from this manager"),
    ("the refusal is over", Scene.refuse, "notice", "healthy"),
)


@pytest.mark.parametrize(("what", "happens", "level", "headline"), TABLE, ids=[row[0] for row in TABLE])
def test_state(what: str, happens: Callable[[Scene], None], level: str, headline: str) -> None:
    scene = Scene()
    happens(scene)
    assessment = severity.assess("ledger", scene.status(), scene.clock)
    assert (assessment.level, assessment.headline) == (level, headline), assessment.why


def why(happens: Callable[[Scene], Any]) -> str:
    scene = Scene()
    happens(scene)
    return "\n".join(severity.assess("ledger", scene.status(), scene.clock).why)


def test_status_does_not_guess_what_a_returned_server_does() -> None:
    found = why(lambda s: replaced(s, follows=False))
    assert "db3 is not replicating from the primary for 1.5 s." in found and "rejoin" not in found
    assert "db3 replicates from the primary but is not a semi-sync replica yet" in why(
        then(lambda s: replaced(s, follows=True), Scene.refuse)
    )


def test_activity_that_a_host_reports_is_shown() -> None:
    cloned = Advice(activity={"db3": "is being cloned from 10.0.0.2:3306, 43 %"})
    found = why(then(lambda s: replaced(s, follows=False), lambda s: setattr(s, "advice", cloned)))
    assert "db3 is being cloned from 10.0.0.2:3306, 43 %." in found


def test_witness_that_keeps_trying_is_shown_with_its_error() -> None:
    scene = Scene()
    status = scene.status()
    status["members"]["db3"].update(witness=True, receiver="CONNECTING", message="No space left on device")
    found = "\n".join(severity.assess("ledger", status, scene.clock).why)
    assert "The witness db3 is not receiving, and keeps trying: No space left on device." in found
    assert "lossless.mysql_ha.site" not in found


def test_outage_start_and_escalation_are_shown() -> None:
    assert "This becomes CRITICAL" in why(read_only)
    assert "It has not recovered automatically" in why(lambda s: read_only(s, 40))
    assert "no immediate action is needed" in why(Scene.refuse)
    assert "no disk space is left for its relay log" in why(no_space)


def test_automatic_failover_blockers_are_shown_in_advance() -> None:
    scene = Scene()
    automatic_off(scene)
    assert severity.holds(scene.status()) == ("automatic failover is off for this cluster",)


def test_write_and_failover_state_are_exported_as_metrics() -> None:
    def shown(happens: Callable[[Scene], Any]) -> str:
        scene = Scene()
        happens(scene)
        return metrics.render({"clusters": {"ledger": scene.status()}}, [], scene.clock)

    of = '{cluster="ledger"}'
    assert f"mysql_ha_cluster_writable{of} 1\n" in shown(nothing)
    assert f"mysql_ha_cluster_writable{of} 0\n" in shown(read_only)
    assert "mysql_ha_cluster_writable{" not in shown(all_unreachable), "an unknown state has no sample"
    assert f"mysql_ha_cluster_failover_possible{of} 1\n" in shown(lambda s: surveyed(s, elected="db2"))
    assert f"mysql_ha_cluster_failover_possible{of} 0\n" in shown(no_space)
    assert 'mysql_ha_member_attached{cluster="ledger",member="db3"} 0\n' in shown(no_space)


@pytest.mark.parametrize(
    ("name", "headline"), [("db2", "WARNING: a replica is damaged"), ("db1", "CRITICAL: the primary is damaged")]
)
def test_cluster_with_a_damaged_member_is_not_called_healthy(name, headline) -> None:
    scene = Scene()
    surveyed(scene, elected="db3", hosts={name: HostReport(fitness=Fitness(("shop/orders.ibd is missing",)))})
    status = scene.status()
    found = severity.assess("ledger", status, scene.clock)
    assert severity.with_severity(found.level, found.headline) == headline
    text = metrics.render({"clusters": {"ledger": status}}, [], scene.clock)
    assert f'mysql_ha_member_damaged{{cluster="ledger",member="{name}"}} 1\n' in text


def test_transaction_that_stops_every_applier_is_critical_at_once_and_shows_no_row() -> None:
    failed = applier_errors.describe_failure(
        "Worker 1 failed executing transaction 'a:7' at source log binlog.000002, end_log_pos 450; Could not execute"
        " Write_rows event on table shop.orders; Duplicate entry 'secret' for key 'orders.PRIMARY', Error_code: 1062;"
    )
    scene, levels = Scene(), []
    for name in ("db2", "db3"):
        scene.changes[name] = {"applier_stopped": True, "failed_transaction": failed}
        scene.watch(1)
        found = severity.assess("ledger", scene.status(), scene.clock)
        levels.append(found.level == severity.PERSON)
    assert levels == [False, True] and found.headline.startswith("every applier has stopped with an error")
    assert found.why[0] == "db2 cannot apply a:7 (table shop.orders, error 1062)."
