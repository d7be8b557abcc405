# SPDX-License-Identifier: GPL-3.0-or-later
"""Group steps on a server whose plugin is busy at the first attempt of every statement."""

from __future__ import annotations

import contextlib
import dataclasses
from types import SimpleNamespace
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.group import advise
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import (
    agent,
    effects,
    run,
    steps,
    unproven_restart,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.cluster import Cluster
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import RECOVERED, DesiredState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed

from tests.unit.group.group_snapshots import ALL, changed, node, seen


class Busy:
    def __init__(self):
        self.refused, self.done = None, []

    def query(self, sql, _values, within):
        if self.refused != sql:
            self.refused = sql
            raise StatementFailed("sql_error", "db1: This option cannot be set while ... is ongoing", errno=3724)
        self.done.append(sql)
        return []


@pytest.mark.parametrize(
    ("step", "last"),
    [
        # A failure here would leave the survivor offline, and the omitted members unmarked.
        (steps.ForceQuorum("db1", ("db1",), ()), "SET GLOBAL group_replication_force_members = ''"),
        (steps.Configure("db1", {"member_weight": "50"}), "SET PERSIST group_replication_member_weight = %s"),
    ],
)
def test_set_variable_is_retried_while_the_plugin_is_busy(monkeypatch, step, last):
    server = Busy()
    monkeypatch.setattr(effects, "_POLL_EVERY", 0)
    monkeypatch.setattr(effects.Effects, "_require_seed_has_everything", lambda *_asked: None)
    monkeypatch.setattr(effects.Effects, "_primary", lambda *_asked: server)
    snapshot = SimpleNamespace(nodes={"db1": SimpleNamespace(variables={"local_address": "db1:3306"})})
    effects.Effects(
        SimpleNamespace(session=lambda _name: server), None, snapshot, effects.ExecutionOptions(""), "", "run"
    ).do(step)
    assert server.done[-1] == last


@pytest.mark.parametrize("view", [(), ALL], ids=["offline", "rejoined by start_on_boot"])
@pytest.mark.parametrize(("executed", "fails"), [(9, False), (8, True)])
def test_restart_waits_for_the_new_mysqld_and_checks_its_transactions(monkeypatch, view, executed, fails):
    running, locks, killed = node(1, view={1: "ONLINE", 2: "UNREACHABLE"}), mock.Mock(), []
    running = changed(running, answered_at=100.0, uptime=90)
    restarted = changed(node(1, executed, view), asked_at=104.0, answered_at=104.0, uptime=1)
    polls = [running, StatementFailed("sql_error", "db1: the connection was lost"), restarted]
    monkeypatch.setattr(effects, "_POLL_EVERY", 0)
    monkeypatch.setattr(effects, "kill", killed.append)
    monkeypatch.setattr(effects.Effects, "_read", mock.Mock(side_effect=polls))
    monkeypatch.setattr(effects.Effects, "_query", lambda *_asked: [])
    restart = effects.Effects(None, locks, seen(running), effects.ExecutionOptions(""), "", "run")
    with pytest.raises(HaError, match=":9 after its restart") if fails else contextlib.nullcontext():
        restart.do(steps.Restart("db1", "mysqld"))
    assert killed == ["mysqld"] and locks.take.called != fails


@pytest.mark.parametrize(
    ("torn", "received", "in_the_group", "discarded"),
    [(True, 5, 0, True), (True, 9, 9, True), (True, 9, 8, False), (False, 5, 9, False)],
)
def test_torn_relay_log_is_discarded_unless_it_alone_has_a_transaction(
    monkeypatch, torn, received, in_the_group, discarded
):
    def gtids(count):
        return node(1, count).server.executed if count else EMPTY

    member, statements = dataclasses.replace(node(1, 5), received=gtids(received)), []
    monkeypatch.setattr(effects.Effects, "_read", lambda *_asked: member)
    monkeypatch.setattr(effects.Effects, "_query", lambda _self, _name, sql, *_values: statements.append(sql) or torn)
    starting = effects.Effects(None, None, seen(member), effects.ExecutionOptions(""), "", "run")
    starting._discard_torn_relay_log("db1", gtids(in_the_group))
    assert ("RESET REPLICA FOR CHANNEL %s" in statements) == discarded


@pytest.mark.parametrize(
    ("broken", "expected"),
    [
        ({"db2"}, ["Join db2", "Join db3", "Open db1", "AwaitOnline db3", "Open db3", "Join db2"]),
        ({"db2", "db3"}, ["Join db2", "Join db3"]),
    ],
)
def test_member_that_cannot_join_holds_up_no_other_and_opens_no_group_of_one(monkeypatch, tmp_path, broken, expected):
    snapshot, tried = seen(changed(node(1, view={1: "ONLINE"}), offline_mode=True), node(2), node(3)), []

    def do(_self, step):
        if not isinstance(step, steps.Prepare):
            tried.append(f"{type(step).__name__} {step.on}")
            if step.on in broken:
                raise HaError("group_step_failed", f"{step.on}: its applier fails")

    monkeypatch.setattr(effects.Effects, "do", do)
    monkeypatch.setattr(run._Run, "_poll", lambda _self: snapshot)
    monkeypatch.setattr(run, "Locks", mock.Mock())
    cluster = Cluster("ledger", (), mock.Mock(), journal_directory=str(tmp_path))
    with pytest.raises(HaError, match="its applier fails") as raised:
        run.converge(cluster, DesiredState(RECOVERED), effects.ExecutionOptions(""))
    assert tried == expected
    assert "db2: join the group (postponed: db2: its applier fails)" in raised.value.evidence["done"]
    failed = seen(snapshot.nodes["db1"], *(node(number, applier_failed=True, errors=("x",)) for number in (2, 3)))
    assert "once a second member has joined" in advise(failed).text


@pytest.mark.parametrize(("sync_binlog", "reported"), [("0", True), ("1", False)])
def test_unproven_restart_outlasts_a_failed_step_and_the_service(monkeypatch, tmp_path, sync_binlog, reported):
    def do(_self, step):
        if isinstance(step, steps.Bootstrap):
            raise HaError("group_step_failed", "the connection was lost")

    def report_of_a_new_service():
        return agent.Agent(agent.Config(cluster, "db1", options, cluster.login, "mysql", 0), print)._publish()

    snapshot = seen(node(1), node(2), node(3, carries={"sync_binlog": sync_binlog}))
    monkeypatch.setattr(effects.Effects, "do", do)
    monkeypatch.setattr(run._Run, "_poll", lambda _self: snapshot)
    monkeypatch.setattr(run, "Locks", mock.Mock())
    monkeypatch.setattr(agent, "Pool", mock.Mock())
    cluster, options = Cluster("ledger", (), mock.Mock(), journal_directory=str(tmp_path)), effects.ExecutionOptions("")
    assert not report_of_a_new_service().unproven_restart
    with pytest.raises(HaError, match="the connection was lost"):
        run.converge(cluster, DesiredState(RECOVERED, member="db1"), options)
    assert ("db3 had sync_binlog=0" in report_of_a_new_service().unproven_restart) == reported
    monkeypatch.setattr(unproven_restart, "REPORTED_FOR", 0)
    assert not report_of_a_new_service().unproven_restart


@pytest.mark.parametrize(
    ("state", "answer", "free", "held"),
    [
        ("RECOVERING", [{"1": 1}], 0, True),
        ("RECOVERING", [{"1": 1}], 100, False),
        ("RECOVERING", [], 0, False),
        ("RECOVERING", HaError("deadline_exceeded", "no response"), 0, False),
        ("ONLINE", [{"1": 1}], 0, False),
    ],
)
def test_full_donor_makes_room_for_a_refused_member_without_a_notice(monkeypatch, state, answer, free, held):
    monkeypatch.setattr(agent.notices, "read", lambda *_asked, within: set())
    monkeypatch.setattr(agent.connection_reserve, "hold", lambda _session, within: True)
    cluster = Cluster("ledger", (), mock.Mock())
    service = agent.Agent(agent.Config(cluster, "db1", effects.ExecutionOptions(""), cluster.login, "mysql", 0), print)
    service._peers = mock.Mock(on_each=lambda *_asked, within: {"db2": answer})
    service._last = node(1, view={1: "ONLINE", 2: state}, free_connections=free)
    assert service._reserve_connections() == held
