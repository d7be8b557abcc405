# SPDX-License-Identifier: GPL-3.0-or-later
"""Members that answer but cannot write, recovery without a departed member, and what the manager says about them."""

from __future__ import annotations

import dataclasses
import json
import os
import threading
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import health, host, recovery, service, status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import RECOVERED
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import Heartbeat, ServiceReport
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import elections, groups, hook_template
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.recover import Cause, Recovery
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import (
    member_status,
    metrics,
    page,
    severity,
    terminal,
)

from tests.unit.group.group_snapshots import (
    ALL,
    ALONE,
    NOW,
    TWO,
    WHOLE,
    beat,
    changed,
    done,
    metadata,
    node,
    seen,
    upto,
    uuid,
)

FULL = ServiceReport("/var/lib/mysql")
LOST = {1: "ONLINE", 2: "UNREACHABLE"}
ELECTED = {2: "ONLINE", 3: "ONLINE"}
CONFIG = ClusterConfig("ledger", (), None, None)


def member(n, executed=9, **more):
    return node(n, executed, ALL, **more)


def managed(snapshot, before=None, now=1000.0):
    return groups.entry(CONFIG, snapshot, before or {}, now)


@pytest.mark.parametrize(
    ("primary", "writes", "verdict", "reason", "advice"),
    [
        (member(1), "open", "healthy", "", ""),
        (
            member(1, heartbeats=beat(1, 23)),
            "waiting",
            "degraded",
            "no commit has succeeded for 23 s",
            "lossless.mysql_ha.failover -e mysql_ha_replace_primary=db1",
        ),
        (member(1, heartbeats=beat(1, 23), report=FULL), "waiting", "disk_full", "/var/lib/mysql is full", "Free disk"),
        (
            member(1, heartbeats=beat(1, 23), report=None),
            "unknown",
            "degraded",
            "no heartbeat",
            "systemctl start lossless-mysql-ha-group",
        ),
        (changed(member(1, 4), super_read_only=True), "closed", "degraded", "backlog of 5", "Wait for db1"),
        (changed(member(1), super_read_only=True), "closed", "degraded", "is read-only", "Find out who"),
        (changed(member(1), offline_mode=True), "closed", "degraded", "offline_mode", "Find out who"),
    ],
)
def test_writable_means_that_a_commit_has_just_succeeded(primary, writes, verdict, reason, advice):
    snapshot = seen(primary, *WHOLE[1:])
    found = managed(snapshot, managed(snapshot), 2000.0)
    assert (found["writes"]["state"], found["verdict"]) == (writes, verdict)
    assert reason in " ".join(found["reasons"]) and bool(reason) == bool(found["reasons"])
    assessment = severity.assess("ledger", found, 2000.0)
    assert advice in assessment.next_step and bool(advice) == bool(assessment.next_step)
    assert "mysqld" not in assessment.next_step
    assert (assessment.level == "person") == (writes in ("waiting", "closed")) == (found["group"]["status"] != "OK")


def test_secondaries_show_whether_an_unreachable_primary_commits():
    def poll(sequence, before=None):
        return managed(seen(*(member(n, heartbeats=beat(1, 0, sequence)) for n in (2, 3)), silent=[1]), before)

    assert [poll(n, poll(9))["writes"]["state"] for n in (9, 10)] == ["closed", "open"]


def test_lag_includes_transactions_that_were_never_queued():
    snapshot = seen(*WHOLE[:2], member(3, 2, heartbeats=beat(1, 60, 2), report=FULL))
    found = managed(snapshot)
    assert found["members"]["db3"]["lag_s"] == 60 and "backlog of 7" in " ".join(found["reasons"])
    rendered = metrics.render({"manager": {}, "clusters": {"ledger": found}}, [], 1000.0)
    assert 'mysql_ha_member_disk_full{cluster="ledger",member="db3"} 1' in rendered


def test_old_primary_is_not_blamed_for_transactions_that_another_member_has():
    def reasons(executed):
        return " ".join(status.judge(seen(node(1, executed), node(2, 5, ELECTED), node(3, 9, ELECTED))).reasons)

    assert "errant" not in reasons(9) and "errant transactions aaaaaaaa-0000-4000-8000-000000000000:10" in reasons(10)


@pytest.mark.parametrize(
    ("nodes", "full_for", "behind_for", "leaves"),
    [
        ((member(1, report=FULL), *WHOLE[1:]), 2, 0, True),
        ((member(1, report=FULL), *WHOLE[1:]), 1, 0, False),
        ((member(3, report=FULL), *WHOLE[:2]), 2, 0, True),
        ([member(n, report=FULL) for n in ALL], 60, 60, False),
        ((member(1, report=FULL),), 60, 60, False),
        ((member(1, 8), *WHOLE[1:]), 0, 10, True),
        ((member(1, 8), *WHOLE[1:]), 0, 9, False),
        ((member(3, 8), *WHOLE[:2]), 0, 600, False),
    ],
)
def test_member_leaves_only_if_another_would_do_better(nodes, full_for, behind_for, leaves):
    assert bool(health.why_leave(nodes[0], seen(*nodes), full_for, behind_for)) == leaves


def test_locked_primary_is_not_behind():
    assert not health.is_behind(WHOLE[0], seen(*WHOLE))
    assert health.is_behind(member(1, 8), seen(member(1, 8), *WHOLE[1:]))


def test_secondary_is_not_killed_at_the_cost_of_quorum():
    assert health.may_be_killed(WHOLE[2], seen(*WHOLE)) and health.may_be_killed(TWO[0], seen(*TWO))
    assert not health.may_be_killed(TWO[1], seen(*TWO))
    assert not health.may_be_killed(WHOLE[2], seen(*TWO, WHOLE[2]))


@pytest.mark.parametrize(
    ("lag", "hidden", "ours", "max_lag", "change"),
    [
        (11, False, False, 10, True),
        (9, False, False, 10, None),
        (9, True, True, 10, None),
        (4, True, True, 10, False),
        (0, True, False, 10, None),
        (99, False, False, 0, None),
        (99, True, True, 0, False),
    ],
)
def test_lagging_member_leaves_the_rotation_unless_an_operator_has_hidden_it(lag, hidden, ours, max_lag, change):
    *others, third = metadata().instances
    instances = (*others, dataclasses.replace(third, hidden=hidden, hidden_for_lag=ours))
    primary = member(1, metadata=dataclasses.replace(metadata(), instances=instances))
    snapshot = seen(primary, WHOLE[1], member(3, 5, heartbeats=beat(1, lag, 5)))
    assert health.rotation_changes(primary, snapshot, max_lag) == ({} if change is None else {uuid(3): change})


def test_member_waits_until_it_reaches_the_whole_group():
    assert health.why_wait(node(3), seen(TWO[1], node(3), silent=[1]), 0) == "it cannot reach db1:3306"
    assert "not expelled" in health.why_wait(node(3), seen(*WHOLE[:2], node(3)), 0)
    assert not health.why_wait(node(3), seen(*TWO, node(3)), 0)


def test_partitioned_members_get_time_to_find_each_other():
    apart = seen(*(node(n, view={m: "ONLINE" if m == n else "UNREACHABLE" for m in ALL}) for n in ALL))
    assert [bool(health.why_wait(apart.nodes["db1"], apart, seconds)) for seconds in (9, 10)] == [True, False]


def test_service_rejoins_only_its_own_member_and_none_with_a_full_disk():
    alone = node(1, view={1: "ONLINE"})
    assert done(seen(alone, node(2), node(3)), RECOVERED, member="db3") == ["Prepare db3", "Join db3"]
    closed = done(seen(changed(alone, offline_mode=True), node(2), node(3, report=FULL)), RECOVERED, member="db1")
    assert closed == ["Prepare db2", "Join db2", "Open db1", "AwaitOnline db2", "Open db2"]
    assert done(seen(*TWO, node(3, report=FULL))) == {"member_disk_full"}


def test_group_recovers_without_a_member_that_left_before():
    assert done(seen(node(1, view=LOST), node(2), silent=[3]), RECOVERED) == [
        "Close db1",
        "ForceQuorum db1",
        "Distrust db1",
    ]
    # The restarted member has more, so the other must stop, which erases its view.
    before = seen(node(1, view=LOST), node(2, 10), silent=[3])
    assert done(before, RECOVERED) == ["Stop db1"]
    stopped = seen(node(1), node(2, 10), silent=[3])
    assert done(stopped, RECOVERED) == {"members_unread"}
    assert "Bootstrap db2" in done(dataclasses.replace(stopped, departed=recovery.departed(before)), RECOVERED)


@pytest.mark.parametrize(
    "snapshot",
    [
        pytest.param(seen(ALONE, node(2), silent=[3]), id="in the view"),
        pytest.param(seen(node(1, view=LOST), silent=[2, 3]), id="the view was not read"),
        pytest.param(seen(node(1, view=LOST, queued=1), node(2), silent=[3]), id="transactions only in memory"),
        pytest.param(seen(node(1, view={1: "RECOVERING", 2: "UNREACHABLE"}), node(2), silent=[3]), id="recovering"),
        pytest.param(seen(node(1, view=LOST), node(2, joining=True), silent=[3]), id="one is joining"),
        pytest.param(
            seen(node(1, view=LOST), node(2, view={2: "ONLINE", 3: "UNREACHABLE"}), silent=[3]), id="another view"
        ),
        pytest.param(
            seen(node(1, view={**LOST, 4: "UNREACHABLE"}), node(2), node(4), silent=[3]),
            id="the others were a majority",
        ),
    ],
)
def test_absent_member_is_waited_for_without_proof(snapshot):
    assert done(snapshot, RECOVERED) == {"members_unread"}


def elections_in(*snapshots):
    known, found = elections.Primary(), []
    for each in snapshots:
        known, election = elections.follow(known, status.judge(each), each)
        found += (
            [(election.old.name, election.old.verdict, election.new, election.planned, election.outage)]
            if election
            else []
        )
    return found


def test_election_is_recorded_once_its_primary_commits():
    beats = (*beat(1, 8), Heartbeat(uuid(2), 10, NOW - 1, NOW))
    serving = [node(n, view=ELECTED, heartbeats=beats) for n in ELECTED]
    waiting = [node(n, view=ELECTED, heartbeats=beat(1, 8)) for n in ELECTED]
    crash = [seen(*WHOLE), seen(*waiting, silent=[1])]
    assert not elections_in(*crash)
    assert elections_in(*crash, *[seen(*serving, silent=[1])] * 2) == [("db1", "dead", "db2", False, 7.0)]
    full = seen(member(1, report=FULL), *WHOLE[1:])
    assert elections_in(seen(*WHOLE), full, seen(*serving, silent=[1]))[0][1] == "disk_full"
    assert elections_in(seen(*WHOLE), full, seen(*WHOLE), seen(*serving, silent=[1]))[0][1] == "dead"
    view = tuple(dataclasses.replace(each, primary=each.server_uuid == uuid(2)) for each in WHOLE[0].view)
    moved = (
        changed(dataclasses.replace(n, view=view, heartbeats=beats), super_read_only=n.name != "db2") for n in WHOLE
    )
    assert elections_in(seen(*WHOLE), seen(*moved)) == [("db1", "", "db2", True, 7.0)]


@pytest.mark.parametrize(
    ("uptime", "rejoined", "expected"), [(1, False, "dead"), (1, True, "dead"), (107, False, "degraded")]
)
def test_primary_that_restarted_between_two_polls_is_recorded_as_dead(uptime, rejoined, expected):
    before = seen(changed(WHOLE[0], answered_at=100.0, uptime=100), *WHOLE[1:])
    view = tuple(dataclasses.replace(each, primary=each.server_uuid == uuid(2)) for each in WHOLE[0].view)
    old, *others = (node(n, view=ELECTED if n > 1 else (), heartbeats=beat(2)) for n in (1, 2, 3))
    if rejoined:
        old, *others = (dataclasses.replace(each, view=view) for each in (old, *others))
    after = seen(changed(old, asked_at=107.0, answered_at=107.0, uptime=uptime), *others)
    assert [each[:4] for each in elections_in(before, after)] == [("db1", expected, "db2", False)]


@pytest.mark.parametrize(("first_takes", "second_takes"), [(0.0, 0.0), (0.0, 9.0), (9.0, 0.0), (9.0, 9.0)])
def test_slow_poll_is_no_restart(first_takes, second_takes):
    first = changed(WHOLE[0], asked_at=100.0, answered_at=100.0 + first_takes, uptime=100)
    second = changed(WHOLE[0], asked_at=110.0, answered_at=110.0 + second_takes, uptime=110)
    assert not second.restarted_since(first)
    assert changed(second, uptime=1).restarted_since(first)


def test_reasons_name_an_unreachable_member_once():
    lost = seen(*(node(n, view=ELECTED, heartbeats=beat(2)) for n in ELECTED), silent=[1])
    _known, election = elections.follow(elections.Primary("db1", uuid(1)), status.judge(lost), lost)
    assert election.old.reasons == ("db1: connection refused",)
    assert "db1: connection refused" in status.judge(lost).reasons


def test_election_needs_an_acknowledgement_and_starts_no_cooldown(tmp_path):
    history = History(str(tmp_path))
    Recovery(CONFIG, history, "").record_election(Cause("dead", (), "db3", uuid(3)), "db1", uuid(1), False, 7.0)
    entry = history.last("ledger")
    assert not history.attempts("ledger")
    history.close()
    assert hook_template.facts(entry, "after")["summary"] == "ledger: db1 is primary instead of db3"
    found = {"manager": {"now": 1000.0}, "clusters": {"ledger": {**managed(seen(*WHOLE)), "last_recovery": entry}}}
    rendered = metrics.render(found, [entry], 1000.0)
    assert 'outage_seconds{cluster="ledger"} 7' in rendered and 'unacknowledged{cluster="ledger"} 1' in rendered
    for shown in (page.overview(found, [entry], 1000.0), terminal.status(found, terminal.Styler())):
        assert f"mysql-ha ack {entry['id']}" in shown and "None" not in shown


def test_unproven_restart_is_reported_once_even_by_a_restarted_manager(tmp_path, monkeypatch):
    report = ServiceReport(unproven_restart="the group was restarted and may have lost commits")
    snapshot, polls = seen(member(1, report=report), *WHOLE[1:]), threading.Semaphore(0)
    monkeypatch.setattr(groups, "read", mock.MagicMock(snapshot=lambda *_a, **_k: polls.release() or snapshot))
    monkeypatch.setattr(groups, "POLL_INTERVAL", 0.01)
    history, hooks = History(str(tmp_path)), mock.Mock()
    for _manager in range(2):
        monitored = groups.Groups(history, hooks, print)
        monitored.configure([CONFIG])
        assert all(polls.acquire(timeout=20) for _poll in range(4))
        found = monitored.status()["ledger"]
        monitored.configure([])
    (entry,) = history.entries()
    history.close()
    assert hooks.call_count == 1
    assert hook_template.facts(entry, "after")["summary"] == f"ledger: {report.unproven_restart}"
    (why,) = severity.assess("ledger", found, found["updated_at"]).why
    assert why.endswith("restarted from db1, zero loss unproven, not yet acknowledged.")


@pytest.mark.parametrize(
    ("blocks", "free", "files", "inodes", "full"),
    [(9, 0, 9, 9, True), (9, 9, 9, 0, True), (9, 9, 9, 9, False), (9, 9, 0, 0, False), (0, 0, 0, 0, False)],
)
def test_disk_is_full_without_bytes_or_inodes(monkeypatch, blocks, free, files, inodes, full):
    found = mock.Mock(f_blocks=blocks, f_bavail=free, f_frsize=1 << 20, f_files=files, f_favail=inodes)
    monkeypatch.setattr(os, "statvfs", lambda _path: found)
    assert host.full_directory(["/data"], host.FULL_BELOW) == "/data" * full


def test_service_reads_the_released_configuration():
    released = dict.fromkeys(("cluster", "user", "password", "recovery_password", "ca"), "x")
    released.update(name="db1", members=[{"name": "db1", "host": "db1"}])
    assert service.parse(json.dumps(released), "group.json").local.unix_socket == "/run/mysqld/mysqld.sock"
    with pytest.raises(HaError, match="db2 is not among the members"):
        service.parse(json.dumps({**released, "name": "db2"}), "group.json")


def test_primary_that_does_not_commit_is_not_called_read_only():
    members = managed(seen(member(1, heartbeats=beat(1, 23)), *WHOLE[1:]))["members"]
    assert [member_status.write_state(members[name]) for name in ("db1", "db2")] == ["not writable", "read-only"]


def last_running(**more):
    return node(1, view=LOST, **{"checkpoint_age": 1 << 20, **more})


def by_its_service(snapshot, member="db1"):
    return done(snapshot, RECOVERED, member=member, unit="mysql")


def test_service_restarts_the_last_running_member_and_keeps_the_proof():
    before = seen(last_running(), node(2), silent=[3])
    assert by_its_service(before) == ["Restart db1"]
    restarted = dataclasses.replace(seen(node(1), node(2), silent=[3]), departed=recovery.departed(before))
    assert by_its_service(restarted)[-2:] == ["Bootstrap db1", "Distrust db1"]


def test_nothing_is_restarted_without_a_proof():
    assert by_its_service(seen(last_running(), silent=[2, 3])) == {"members_unread"}


@pytest.mark.parametrize(
    "survivor",
    [
        pytest.param(last_running(queued=1), id="transactions only in memory"),
        pytest.param(last_running(received=upto(10)), id="a backlog"),
        pytest.param(last_running(carries={"innodb_flush_log_at_trx_commit": "0"}), id="commits are not synced"),
        pytest.param(last_running(checkpoint_age=recovery.RESTART_BELOW), id="a long crash recovery"),
        pytest.param(last_running(checkpoint_age=None), id="an unknown crash recovery"),
        pytest.param(last_running(report=FULL), id="a full disk"),
    ],
)
def test_member_is_not_killed_where_a_restart_could_lose_data_or_time(survivor):
    assert by_its_service(seen(survivor, node(2), node(3)))[-1] in ("ForceQuorum db1", "Stop db1")


def test_only_the_members_own_service_restarts_it():
    snapshot = seen(last_running(), node(2), silent=[3])
    assert "ForceQuorum db1" in by_its_service(snapshot, "db2") and "ForceQuorum db1" in done(snapshot, RECOVERED)
    assert health.why_wait(node(2), snapshot, 0) == "the group service on db1 will bootstrap the group"
    assert not health.why_wait(node(2), snapshot, health.QUORUM_GRACE) and not health.why_wait(node(1), snapshot, 0)
    assert not health.why_wait(node(2), seen(last_running(report=None), node(2), silent=[3]), 0)


def test_recovered_group_opens_while_its_second_member_catches_up():
    plan = done(seen(*map(node, ALL)), RECOVERED)
    assert plan[plan.index("Join db2") :] == ["Join db2", "Open db1", "AwaitOnline db2", "Open db2", "Join db3"]


@pytest.mark.parametrize(
    "view", [ALL, {1: "ONLINE", 2: "UNREACHABLE", 3: "UNREACHABLE"}], ids=["claims quorum", "alone"]
)
def test_service_restarts_a_member_that_has_not_noticed_its_expulsion(view):
    group = [node(n, view=ELECTED, view_number=2) for n in (2, 3)]
    assert by_its_service(seen(node(1, view=view, view_number=1, checkpoint_age=0), *group)) == ["Restart db1"]
    assert by_its_service(seen(node(1, view=view, view_number=1), *group))[0] == "Stop db1"


def test_member_that_has_just_joined_is_not_taken_for_expelled():
    joined = node(1, view=ALL, view_number=3, checkpoint_age=0)
    assert not recovery.needs_restart(joined, seen(joined, *(node(n, view=ELECTED, view_number=2) for n in (2, 3))))


def test_member_with_an_applier_error_is_cloned_only_with_consent():
    broken = seen(*TWO, node(3, errors=("Duplicate entry '777'",), applier_failed=True))
    step = managed(broken)["advice"]["steps"][0]
    assert step["command"].endswith("rebuild -e mysql_ha_rebuild=db3") and not step["automatic"]
    assert "Clone db3" not in done(broken, RECOVERED)
    assert "Clone db3" in done(broken, RECOVERED, expendable=frozenset({"db3"}))
    assert "Clone db3" not in done(seen(*TWO, node(3)), RECOVERED, expendable=frozenset({"db3"}))


@pytest.mark.parametrize("report", [ServiceReport(""), FULL])
def test_writable_member_outside_the_group_is_reported_even_with_a_full_disk(report):
    left = changed(node(3, report=report), read_only=False, super_read_only=False)
    assert "it is writable" in " ".join(managed(seen(*TWO, left))["reasons"])
