# SPDX-License-Identifier: GPL-3.0-or-later
"""When a live primary of a group gives up its role, what the status says, and how an operator replaces it."""

from __future__ import annotations

import itertools
from types import SimpleNamespace
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import heartbeat, notices, stall, stall_watch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.cluster import Cluster
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.config import Config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import FAILED_OVER, SWITCHED_OVER
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.stall import Vitals
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import ServiceReport, Trouble
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import groups
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import deadline
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.applier_progress import Holder
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.write_stall import Activity, Writer

from tests.unit.group.group_snapshots import ALL, WHOLE, beat, changed, done, node, seen

HUNG = ServiceReport(disk_stalled="/var/lib/mysql")
CLIENT = Holder(7, "shop")


@pytest.fixture
def watch(monkeypatch):
    """Return a function that watches db1 for 90 simulated seconds, and returns its first move with the time."""

    def run(vitals, *, commits=False, own=WHOLE[0], others=WHOLE[1:], posted=(), **settings):
        clock, moves = SimpleNamespace(now=0.0), []
        clock.monotonic, clock.sleep = lambda: clock.now, lambda seconds: setattr(clock, "now", clock.now + seconds)
        monkeypatch.setattr(stall_watch, "time", clock)
        monkeypatch.setattr(deadline, "time", clock)
        monkeypatch.setattr(notices, "read", lambda _pool, _on, notice, **_k: dict(posted).get(notice, set()))
        config = Config(Cluster("ledger", seen(*WHOLE).members, None), "db1", None, None, "mysql", 0, **settings)
        beats = heartbeat.Writer()
        found = stall_watch.StallWatch(config, beats, mock.Mock(stalled=""), lambda *_a: moves.append("leave"), print)
        found._read_others = lambda: seen(*others)
        found._read_vitals = lambda names, *_a: {n: v for n in names if (v := vitals(n, int(clock.now)))}
        found._switch_over = moves.append
        while clock.now < 90 and not moves:
            clock.now += 1
            beats.alive_at = clock.now if commits else 0.0
            found.check(own)
            if found._switchover:
                found._switchover.result()
        return (moves[0], clock.now) if moves else None

    return run


def idle(_name, now):
    return Vitals(Activity(now), heartbeat_state="a state that no rule knows")


@pytest.mark.parametrize("vitals", [idle, lambda *_a: None], ids=["answers", "silent"])
def test_primary_leaves_at_the_limit_whatever_the_cause(watch, vitals):
    assert watch(vitals) == ("leave", 10) and watch(vitals, max_write_stall=30) == ("leave", 30)


@pytest.mark.parametrize(
    "evidence",
    [
        lambda now: Vitals(Activity(now, lock=CLIENT), heartbeat_state="Waiting for global read lock"),
        lambda now: Vitals(Activity(now, writers={"1:1": Writer(CLIENT, steps=1000 * now)})),
        lambda now: Vitals(Activity(now), serves=False),
        lambda now: Vitals(Activity(now), reconfiguring=True),
    ],
    ids=["lock", "progress", "read-only", "switchover"],
)
def test_evidence_holds_the_move_back_only_while_it_lasts(watch, evidence):
    assert watch(lambda name, now: evidence(now) if now <= 40 else idle(name, now)) == ("leave", 50)


def test_primary_stays_if_a_move_is_off_or_would_not_help(watch):
    hung = [node(n, view=ALL, report=HUNG) for n in (2, 3)]
    assert not watch(lambda _name, now: Vitals(Activity(now), commits=now))
    assert not watch(idle, max_write_stall=0)
    assert not watch(idle, posted={notices.HOLD: {"paused by ann: storage work"}})
    assert not watch(idle, posted={notices.COOLDOWN: {"db3"}})
    assert not watch(idle, others=hung) and watch(idle, others=[WHOLE[1], hung[1]])
    assert not watch(idle, others=[WHOLE[1], hung[1]], own=node(1, view=ALL, variables={"consistency": "AFTER"}))


def test_operator_overrides_the_cooldown_and_the_setting(watch):
    assert watch(idle, posted={notices.COOLDOWN: {"db3"}, notices.STEP_DOWN: {"db1"}}, max_write_stall=0)
    assert not watch(idle, commits=True, posted={notices.STEP_DOWN: {"db2"}})


def test_full_primary_moves_only_if_no_client_commits_and_another_has_room(watch):
    def full(names, rate):
        return watch(lambda name, now: Vitals(Activity(now, full=name in names), commits=rate * now), commits=True)

    assert full({"db1", "db2"}, 0) == ("db3", 10)
    assert not full({"db1"}, 1) and not full({"db1", "db2", "db3"}, 0)


def test_errors_of_the_server_move_it_and_those_of_an_account_do_not(watch):
    def raising(number):
        return watch(lambda _name, now: Vitals(Activity(now, errors={number: now})), commits=True)

    assert raising(1184) == raising(1461) == ("db2", 11) and not raising(1226)


def test_primary_moves_only_if_all_routers_are_cut_off_and_reach_one_member(watch):
    def using(**member_of):
        def vitals(name, now):
            return Vitals(Activity(now), router_queries={host: now * (name == m) for host, m in member_of.items()})

        return watch(vitals, commits=True)

    assert using(app1="db3", app2="db3") == ("db3", 7)
    assert not using(app1="db3", app2="db1") and not using(app1="db3", app2="db2") and not using(app1="")


@pytest.mark.parametrize(("seconds", "move"), [(0.2, ("db2", 61)), (0.05, None)])
def test_primary_moves_after_its_disk_has_crawled_for_a_minute(watch, seconds, move):
    def vitals(name, now):
        return Vitals(Activity(now, syncs=now, sync_seconds=now * (seconds if name == "db1" else 0.001)))

    assert watch(vitals, commits=True) == move


def test_hung_secondary_leaves_only_if_two_working_disks_remain():
    assert stall.can_be_spared(WHOLE[2], seen(*WHOLE[:2]))
    assert not stall.can_be_spared(WHOLE[2], seen(WHOLE[0], node(2, view=ALL, report=HUNG)))


@pytest.mark.parametrize(
    ("primary", "reason", "advice"),
    [
        ({"free_connections": 0}, "error 1040", "performance_schema.accounts"),
        ({"metadata": None, "report": ServiceReport(unregistered=True)}, "are missing", "lossless.mysql_ha.site"),
        ({"report": ServiceReport(trouble=Trouble("cut off", "Switch.", refuses_clients=True))}, "cut off", "Switch."),
    ],
)
def test_cluster_is_not_healthy_while_clients_are_refused(primary, reason, advice):
    found = groups.entry(ClusterConfig("ledger", (), None, None), seen(node(1, view=ALL, **primary), *WHOLE[1:]), {}, 0)
    assert (found["verdict"], found["writes"]["state"]) == ("degraded", "closed")
    assert reason in " ".join(found["reasons"]) and advice in found["advice"]["text"]


def test_failover_replaces_any_primary_that_a_switchover_refuses():
    stalled, refused = node(1, view=ALL, heartbeats=beat(1, 23)), 0
    primaries = (WHOLE[0], stalled, changed(stalled, super_read_only=True), changed(stalled, offline_mode=True), None)
    secondaries = ((WHOLE[n - 1], node(n, view=ALL, report=HUNG), node(n), None) for n in (2, 3))
    for nodes in itertools.product(primaries, *secondaries):
        snapshot = seen(*filter(None, nodes), silent=[n for n in ALL if not nodes[n - 1]])
        replaces = done(snapshot, FAILED_OVER, replace_primary="db1") in (["StepDown db2"], ["StepDown db3"])
        assert replaces == any(each in WHOLE for each in nodes[1:])
        if done(snapshot, SWITCHED_OVER) == {"group_primary_stalled"}:
            refused += 1
            assert replaces
    assert refused


def test_repeated_failover_spares_the_new_primary():
    assert done(seen(*WHOLE), FAILED_OVER, replace_primary="db2") == []
    assert done(seen(*WHOLE), FAILED_OVER, replace_primary="db2", primary="db3") == ["CatchUp db3", "SetPrimary db1"]
    assert done(seen(*WHOLE), FAILED_OVER, replace_primary="bd1") == {"cluster_option_invalid"}


def test_heartbeat_waits_for_a_dump_and_never_counts_backwards(monkeypatch):
    monkeypatch.setattr(heartbeat, "read", mock.Mock(side_effect=[beat(1, sequence=90), (), beat(1, sequence=5)]))
    writer, session = heartbeat.Writer(), mock.Mock()
    assert ["was dropped" in writer.write(session, within=1) for _time in range(3)] == [False, True, False]
    assert [call.args[1][0] for call in session.execute.call_args_list] == [91, 92]
