# SPDX-License-Identifier: GPL-3.0-or-later
"""A live primary is moved when clients cannot commit, unless there is positive evidence against it."""

from __future__ import annotations

import dataclasses
import functools
from dataclasses import replace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, PLANNED
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import (
    advisor,
    policy,
    readiness,
    status,
    verdict,
    write_stall,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.proxy_report import ProxyReport
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import PollFailure, Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.view import View
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import client_errors
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.applier_progress import Holder
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.keeper_report import Problem
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    FAILED,
    LOGIN_FAILED,
    TIMED_OUT,
    TLS_FAILED,
    Member,
    TermRow,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.write_stall import Activity, Writer

MEMBERS = tuple(Member(f"db{n}", "host", server_uuid=f"0000000{n}-0000-0000-0000-000000000000") for n in (1, 2, 3))
UUID = MEMBERS[0].server_uuid
TERM = TermRow(1, 1, UUID, MEMBERS, 1)
IN_COMMIT, CLIENT = "waiting for handler commit", Holder(42, "shop", "app1")
START = 1000.0
"""The time of the fault."""


class Cluster:
    """Three servers that have been healthy until ``START``."""

    def __init__(self, **settings):
        self.config = ClusterConfig("lab", MEMBERS, Login("manager", ""), ReplicationLogin("", ""), **settings)
        self.now, self.beat = START - 5, 0
        self.view = View(self.config, verdict.ClusterState(), verdict.Verdict("", ()), policy.NoAction(), 0, 0)
        assert self.run(5, commits=always) is None and self.status.level == severity.WELL

    def run(self, seconds, primary=lambda s: s, replicas=lambda s: s, commits=lambda now: False, proxies=()):
        """Poll, with the samples changed by these functions. Return the seconds after which a move was due."""
        for tick in range(1, int(seconds * 2) + 1):
            now = self.now = self.now + 0.5
            self.beat += commits(now)
            one, *others = (
                Sample(m.name, now, now, m.server_uuid, False, term=TERM, beat_sequence=self.beat, keeper_ok=True)
                for m in MEMBERS
            )
            source = {"source_enabled": True, "source_active": True, "clients": 2, "wait_count": 1, "refused": 0}
            receiver = {
                "receiver": "ON",
                "source_uuid": UUID,
                "heartbeats": int(now * 2),
                "last_queued": str(self.beat),
            }
            answers = [primary(replace(one, writable=True, executed=f"{UUID}:1-{self.beat}", **source))]
            answers += [replicas(replace(each, replica_enabled=True, **receiver)) for each in others]
            watched = verdict.record_tick(self.view.watched, verdict.Tick(now, now, {a.name: a for a in answers}))
            found = verdict.judge(watched, self.config.timing)
            stall = write_stall.assess(self.view.stall, watched, found, self.config, proxies)
            found = write_stall.amend(found, stall)
            outlook = readiness.update_write_state(self.view.outlook, watched, found, self.config.timing, now)
            self.view = replace(self.view, watched=watched, verdict=found, stall=stall, outlook=outlook, updated_at=now)
            if stall.moves:
                return tick / 2
        return None

    @property
    def status(self):
        return severity.assess("lab", status.cluster_status(self.view, None, None, (), self.now, self.now), self.now)

    @property
    def stall(self):
        """Return what the advice is told."""
        return advisor.context(self.view, "").stall


def always(_now):
    return True


def having(**values):
    return functools.partial(dataclasses.replace, **values)


def doing(activity, **values):
    """``activity`` maps the seconds since the fault to the fields of an ``Activity``."""
    return lambda s: replace(s, activity=Activity(s.asked_at, **activity(s.asked_at - START)), **values)


def failing(kind):
    return lambda s: PollFailure(s.name, s.asked_at, s.asked_at, kind, "no result")


def disk(latency, **more):
    return doing(lambda t: {"syncs": int(t * 2), "sync_seconds": t * 2 * latency, **{k: v(t) for k, v in more.items()}})


def working(seconds):
    return {"1:1": Writer(CLIENT, steps=int(seconds * 1000))}


def refusing(sample):
    return replace(sample, refused=int(sample.asked_at * 2), activity=Activity(sample.asked_at, full=True))


@pytest.mark.parametrize(
    ("primary", "moves", "cause"),
    [
        (having(waits=IN_COMMIT), (EMERGENCY,), "binlog and redo log"),
        (having(waits="Waiting for semi-sync ACK from replica"), (EMERGENCY,), "no semi-sync acknowledgement"),
        (having(waits="a state of a future version"), (EMERGENCY,), "a state of a future version"),
        (failing(TIMED_OUT), (EMERGENCY,), "cannot query it"),
        (failing(FAILED), (EMERGENCY,), "cannot query it"),
        (having(keeper_ok=False), (PLANNED, EMERGENCY), "keeper is not running"),
        (having(), (PLANNED, EMERGENCY), "commits no heartbeat"),
        # A lock that waits for the hung disk, DDL that hangs, and sessions that pile up are no evidence.
        (doing(lambda t: {"lock": CLIENT}, waits=IN_COMMIT), (EMERGENCY,), "binlog"),
        (doing(lambda t: {"writers": {"1:1": Writer(CLIENT, True, 9000)}}, waits=IN_COMMIT), (EMERGENCY,), "binlog"),
        (doing(lambda t: {"writers": {str(t): Writer(CLIENT, steps=900)}}, waits=IN_COMMIT), (EMERGENCY,), "binlog"),
    ],
)
def test_any_stall_moves_the_primary_on_time(primary, moves, cause):
    cluster = Cluster()
    assert cluster.run(3, primary) is None
    assert cluster.status.impact == "write outage" and cluster.stall.is_total and not cluster.stall.is_progressing
    assert cluster.run(60, primary) == 7
    assert (cluster.view.verdict.verdict, cluster.view.stall.moves) == (verdict.WRITES_STALLED, moves)
    assert cause in cluster.view.verdict.reasons[0]


@pytest.mark.parametrize("kind", [LOGIN_FAILED, TLS_FAILED, FAILED])
def test_a_manager_that_can_query_no_member_pages_without_claiming_an_outage(kind):
    cluster = Cluster()
    assert cluster.run(10, failing(kind), failing(kind)) is None
    assert (cluster.status.level, cluster.status.impact) == (severity.NOTICE, "")
    assert cluster.run(30, failing(kind), failing(kind)) is None
    assert (cluster.status.level, cluster.status.headline) == (severity.PERSON, "unknown, no failover possible")
    assert cluster.run(1, commits=always) is None and cluster.status.level == severity.WELL


@pytest.mark.parametrize(
    ("primary", "replicas", "shown"),
    [
        (doing(lambda t: {"lock": CLIENT}, waits="Waiting for global read lock"), having(), "KILL 42"),
        (having(waits="Waiting for global read lock"), having(), "global read lock"),
        (doing(lambda t: {"writers": working(t)}, waits=IN_COMMIT), having(), "large transaction in session 42"),
        (
            doing(lambda t: {"writers": {"1:1": Writer(CLIENT, True)}, "data_writes": int(t * 500)}, waits=IN_COMMIT),
            having(),
            "DDL in session 42",
        ),
        (having(waits=IN_COMMIT), lambda s: replace(s, queueing="a:9", relay_bytes=s.heartbeats), "large transaction"),
        (having(writable=False), having(), "not writable"),
        (having(keeper_ok=False), having(keeper_ok=False), "systemctl start"),
        (having(waits=IN_COMMIT), failing(TIMED_OUT), "no replica could take over"),
    ],
)
def test_positive_evidence_holds_the_move_back_and_is_named(primary, replicas, shown):
    cluster = Cluster()
    assert cluster.run(200, primary, replicas) is None
    assert shown in f"{cluster.status} {cluster.stall}"
    assert write_stall.SETTLE <= cluster.run(60, having(waits=IN_COMMIT)) <= 12, "the evidence has ended"


def test_sync_of_a_large_transaction_gets_time_for_its_size():
    written = doing(lambda t: {"binlog_bytes": int(1e9) * (t > 1)}, waits=IN_COMMIT)
    assert 50 < Cluster().run(200, written) < 65


def test_events_do_not_hide_that_the_keeper_is_down():
    def commits(sample):
        return replace(sample, executed=f"{UUID}:1-{int(sample.asked_at * 2)}")

    assert Cluster().run(60, lambda s: replace(commits(s), keeper_ok=False)) == 10
    assert Cluster().run(60, lambda s: replace(commits(s), waits="update")) is None, "only the heartbeat row is locked"


def test_limit_can_be_changed_or_turned_off():
    assert Cluster(max_write_stall=30).run(200, having(waits=IN_COMMIT)) == 30
    cluster = Cluster(max_write_stall=0)
    assert cluster.run(200, having(waits=IN_COMMIT)) is None
    assert "The primary is not moved: max_write_stall is off." in cluster.status.why and not cluster.stall.fix


def test_primary_that_commits_only_now_and_then_is_moved_after_a_minute():
    assert 60 <= Cluster().run(200, having(waits=IN_COMMIT), commits=lambda now: now % 8 == 0) <= 63
    assert Cluster().run(200, having(waits=IN_COMMIT), commits=lambda now: now % 10 > 4) is None


def test_routing_problem_moves_the_primary_unless_all_have_it():
    broken = having(keeper_problems=(Problem("new_code", "the write port is gone"),))
    assert Cluster().run(60, broken, commits=always) == 10.5
    reported_late = having(keeper_problems=(Problem("write_port_failed", "timed out", seconds=4),))
    assert Cluster().run(60, reported_late, commits=always) == 6.5
    cluster = Cluster()
    assert cluster.run(60, broken, broken, commits=always) is None
    assert cluster.status.level == severity.PERSON


@pytest.mark.parametrize("changed", [{"source_enabled": False}, {"source_active": False}, {"wait_count": 0}])
def test_primary_without_semi_sync_is_reported_as_such_and_stays_after_its_repair(changed):
    closed = {"keeper_problems": (Problem("lease_not_held", "its keeper admits no clients"),)}
    cluster = Cluster()
    assert cluster.run(60, having(**closed, **changed), commits=always) is None
    assert cluster.status.level == severity.PERSON and cluster.status.impact == "commits at risk"
    assert cluster.run(60, having(**closed), commits=always) == 10.5, "the keeper gets the whole limit to reopen"


def proxy(*cut_off):
    return ProxyReport("app", dict.fromkeys(cut_off, START), frozenset({"db1", "db2", "db3"} - set(cut_off)))


def test_proxies_cause_only_a_switchover_to_a_server_that_all_reach():
    cluster = Cluster()
    assert cluster.run(60, commits=always, proxies=[proxy("db1"), proxy("db1", "db2")]) == 10
    assert (cluster.view.stall.moves, set(cluster.view.stall.unfit)) == ((PLANNED,), {"db2"})


@pytest.mark.parametrize(
    ("proxies", "level"),
    [
        ([proxy("db1"), proxy()], severity.NOTICE),
        ([proxy("db1"), ProxyReport("silent", error="timed out")], severity.NOTICE),
        ([proxy("db1", "db2"), proxy("db1", "db3")], severity.PERSON),
    ],
)
def test_proxies_that_disagree_only_alert(proxies, level):
    cluster = Cluster()
    assert cluster.run(60, commits=always, proxies=proxies) is None
    assert cluster.status.level == level


def test_refused_connections_move_the_primary_only_if_that_helps():
    assert Cluster().run(60, refusing, commits=always) == 10.5
    cluster = Cluster()
    assert cluster.run(60, refusing, refusing, commits=always) is None
    assert cluster.status.level == severity.PERSON and "refuses connections" in cluster.status.headline
    assert cluster.run(10, commits=always) is None, "the storm has ended"
    cluster = Cluster()
    assert not cluster.run(
        60, lambda s: replace(refusing(s), executed=f"{UUID}:1-{s.beat_sequence * 3}"), commits=always
    )
    assert cluster.status.level == severity.NOTICE
    assert not cluster.run(6, commits=always) and cluster.status.level == severity.WELL


@pytest.mark.parametrize(("size", "k", "expected"), [(5, 2, ("db2",)), (3, 1, ())])
def test_stuck_receiver_is_waited_for_only_if_the_quorum_needs_it(size, k, expected):
    members = tuple(Member(f"db{n}", "host", server_uuid=str(n)) for n in range(1, size + 1))
    term, watched = TermRow(1, 1, "1", members, k), verdict.ClusterState()
    for now in range(5):
        answers = {
            m.name: Sample(
                m.name, now, now, m.server_uuid, False, term=term, receiver="ON", heartbeats=now * (m.name != "db2")
            )
            for m in members[1:]
        }
        watched = verdict.record_tick(watched, verdict.Tick(now, now, answers))
    assert verdict.unresponsive(watched, verdict.Timing()) == expected


def test_disk_that_crawls_for_a_minute_moves_the_primary():
    assert 60 <= Cluster().run(200, disk(0.2), disk(0.001), commits=always) <= 65
    assert Cluster().run(200, disk(0.09), disk(0.001), commits=always) is None
    assert Cluster().run(200, disk(0.005), disk(0.00001), commits=always) is None
    assert Cluster().run(200, disk(0.2, writers=working), disk(0.001), commits=always) is None


def test_account_at_its_limit_is_reported_and_moves_nothing():
    cluster = Cluster()
    assert cluster.run(30, having(client_error=client_errors.KNOWN[1226]), commits=always) is None
    assert cluster.view.verdict.verdict == verdict.DEGRADED and "resource limit" in cluster.view.verdict.reasons[0]


def test_read_only_primary_moves_only_if_it_alone_has_restarted():
    def started(at):
        return doing(lambda _t: {"started": at}, writable=False, beat_written_at=50.0)

    assert Cluster().run(30, started(60.0)) == 10.5
    assert Cluster().run(30, started(40.0)) is None
    assert Cluster().run(30, started(60.0), having(last_queued="")) is None
