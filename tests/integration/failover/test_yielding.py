# SPDX-License-Identifier: GPL-3.0-or-later
"""On real servers, other runs yield to a failover, and a crashed primary waits for it."""

from __future__ import annotations

import contextlib
import time

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import snapshot
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import peers
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.verdict import PeerTimeouts, Replica
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import seed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import (
    ExecutionOptions,
    StepExecutor,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import Pool, in_background
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import CloneLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from waiting import eventually

DEATHS = ["kill", pytest.param("pause", marks=pytest.mark.long)]


@contextlib.contextmanager
def dead(server, how):
    scratch.docker(how, server.container)
    try:
        yield
    finally:
        if how == "pause":
            server.kill()


def runs(server, statement):
    return any(statement in (row["Info"] or "") for row in server.sql("SHOW FULL PROCESSLIST"))


@pytest.mark.parametrize("how", DEATHS)
def test_switchover_keeps_all_replicas_while_it_waits_and_yields(lossless, how):
    cluster, failover = lossless(3)
    s1, s2, _s3 = cluster.servers
    s1.sql("CREATE DATABASE app", "CREATE TABLE app.entry (id INT PRIMARY KEY)")
    s2.catches_up(s1)
    with s2.connected() as reader:
        reader.cursor().execute("LOCK TABLES app.entry READ")
        s1.sql("INSERT INTO app.entry VALUES (1)")
        switchover = failover.start(mode="planned", primary="s2", stall_timeout=600)
        eventually(lambda: runs(s2, "WAIT_FOR_EXECUTED_GTID_SET") or switchover.poll() is not None)
        assert switchover.poll() is None, failover.result(switchover)
        assert s1.status("Rpl_semi_sync_source_clients") == "2"
        with dead(s1, how):
            assert failover.result(switchover)["code"] == "primary_lost"
            reader.cursor().execute("UNLOCK TABLES")
            report = failover(mode="emergency")
    assert (report.get("zero_loss"), report.get("resumed")) == ("proven", ""), report


@pytest.mark.parametrize("how", DEATHS)
def test_member_operation_yields_in_the_middle_of_a_statement(lossless, monkeypatch, how):
    cluster, failover = lossless(3)
    s1, _s2, s3 = cluster.servers
    monkeypatch.setattr(
        StepExecutor, "do", lambda self, *_step: self._pool.session("s3").query("DO SLEEP(600)", within=600)
    )
    operation = in_background(lambda: cluster.maintain("take_out", "s3"))
    eventually(lambda: runs(s3, "DO SLEEP"))
    with dead(s1, how):
        report = failover(mode="emergency")
    assert report.get("zero_loss") == "proven", report
    assert operation.exception(timeout=30).code == "primary_lost"


@pytest.mark.long
@pytest.mark.parametrize("how", ["kill", "pause"])
def test_start_of_a_clone_yields(lossless, monkeypatch, how):
    cluster, failover = lossless(4)
    s1, s4, members = cluster.servers[0], cluster.servers[3], cluster.members()
    cluster.maintain("take_out", "s4")
    s4.create()
    s4.wait()
    monkeypatch.setattr(
        seed._Seeding, "_start", lambda self, *_plan: self._pool.session("s4").query("DO SLEEP(600)", within=600)
    )
    options = ExecutionOptions(scratch.REPLICATION_PASSWORD, CloneLogin(scratch.CLONE, scratch.CLONE_PASSWORD, ""))
    arguments = (members, cluster.login, seed.Request("s4"), DesiredState(members), options)
    operation = in_background(lambda: seed.seed(*arguments, cluster="scratch"))
    eventually(lambda: operation.result() if operation.done() else runs(s4, "DO SLEEP"))
    with dead(s1, how):
        report = failover(mode="emergency")
    assert report.get("zero_loss") == "proven", report
    assert operation.exception(timeout=30).code == "primary_lost"


@pytest.mark.long
@pytest.mark.parametrize("phase", ["commits_blocked", "_apply_until", "_verify_applier_stayed_stopped"])
def test_failover_does_not_wait_for_a_snapshot_check(lossless, monkeypatch, phase):
    cluster, failover = lossless(3)
    s1, s2, _s3 = cluster.servers

    def crash(*_arguments, **_options):
        s1.sql("CREATE DATABASE last_commit")
        s1.kill()
        assert failover(mode="emergency", primary="s2").get("zero_loss") == "proven"
        raise InterruptedError

    monkeypatch.setattr(snapshot, phase, crash)
    with contextlib.ExitStack() as stack:
        reader, admin = (stack.enter_context(contextlib.closing(Pool(cluster.members(), cluster.login))) for _n in "12")
        sessions = (reader.session("s1"), reader.session("s2"), admin.session("s1"), lambda: admin.session("s2"))
        with pytest.raises(InterruptedError):
            stack.enter_context(snapshot.at_one_gtid(*sessions, statement=10, catch_up=10))
    s2.sql("DROP DATABASE last_commit")


@pytest.mark.long
def test_failover_restarts_an_applier_that_a_dead_check_started_with_until(lossless):
    cluster, failover = lossless(3)
    s1, s2, _s3 = cluster.servers
    s1.sql("CREATE DATABASE app", "CREATE TABLE app.entry (id INT PRIMARY KEY)")
    s2.catches_up(s1)
    s2.sql("STOP REPLICA SQL_THREAD")
    until = s1.sql("INSERT INTO app.entry VALUES (1)", "SELECT @@gtid_executed AS gtids")[0]["gtids"]
    s1.sql("INSERT INTO app.entry VALUES (2)")
    with s2.connected() as reader:
        reader.cursor().execute("LOCK TABLES app.entry READ")
        s2.sql(f"START REPLICA SQL_THREAD UNTIL SQL_AFTER_GTIDS = '{until}'")
        s1.kill()
        running = failover.start(mode="emergency", primary="s2", stall_timeout=10)
        eventually(lambda: runs(s2, "WAIT_FOR_EXECUTED_GTID_SET"))
    report = failover.result(running)
    assert (report.get("new_primary"), report.get("zero_loss")) == ("s2", "proven"), report


@pytest.mark.long
def test_crashed_primary_waits_beyond_its_timeout_for_a_running_failover(lossless):
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    own = s1.uuid()
    s1.sql("CREATE DATABASE app", "CREATE TABLE app.entry (id INT PRIMARY KEY)")
    for replica in (s2, s3):
        replica.catches_up(s1)
        # Without a binlog, so that only the appliers are slow.
        trigger = "CREATE TRIGGER app.slow BEFORE INSERT ON app.entry FOR EACH ROW DO SLEEP(15)"
        replica.sql("SET sql_log_bin = 0, GLOBAL super_read_only = 0", trigger, "SET GLOBAL super_read_only = 1")
    s1.sql("SET binlog_format = STATEMENT", "INSERT INTO app.entry VALUES (1)")
    s1.kill()
    running = failover.start(mode="emergency", stall_timeout=60)
    eventually(lambda: s2.replica()["Replica_IO_Running"] == "No")
    began = time.monotonic()
    with contextlib.closing(Members(cluster.members([s2, s3]), cluster.login)) as pool:
        found = peers.ask(pool, own, PeerTimeouts(2, 1), print, cluster="scratch")
    assert isinstance(found, Replica) and time.monotonic() - began > 2
    assert failover.result(running)["new_primary"] == found.primary.name


@pytest.mark.long
def test_crashed_primary_rejoins_while_the_first_record_after_a_switchover_waits_for_it(lossless):
    cluster, failover = lossless(3, k=2)
    s1, s2, s3 = cluster.servers
    own, successor = s1.uuid(), s2.uuid()
    failover.start(fault="term:before", mode="planned", primary="s2").communicate(timeout=60)
    s1.kill()
    members = cluster.members([s2, s3])
    with contextlib.closing(Members(members, cluster.login)) as pool:
        record = schema.revised(pool.observe().term, term=2, primary_uuid=successor)
        with contextlib.closing(Pool(members, cluster.login)) as switchover:
            in_background(lambda: schema.write_term(switchover.session("s2"), record, within=30))
            eventually(lambda: pool.observe().term.term == 2)
            found = peers.ask(pool, own, PeerTimeouts(2, 1), print)
    assert isinstance(found, Replica), found
    assert (found.term.term, found.primary.name, found.primary.term.term) == (2, "s2", 1)
