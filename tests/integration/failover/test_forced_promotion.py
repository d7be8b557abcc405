# SPDX-License-Identifier: GPL-3.0-or-later
"""The modes ``move_city``, ``promote_standby`` and ``last_server`` on real servers."""

from __future__ import annotations

import dataclasses
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from waiting import eventually

pytestmark = pytest.mark.long

TABLE = ("CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY)")
NEAR, FAR = {"city": "Bonn"}, {"city": "Cork", "standby": True}


def has_received(server, gtids):
    received = "CONCAT_WS(',', @@gtid_executed, RECEIVED_TRANSACTION_SET)"
    return server.value(f"GTID_SUBSET('{gtids}', {received}) FROM performance_schema.replication_connection_status")


def placed(lossless, **roles):
    cluster, failover = lossless(len(roles))
    cluster.converge(members=tuple(dataclasses.replace(m, **roles[m.name]) for m in cluster.members()))
    cluster.servers[0].sql(*TABLE)
    members = [each.as_member(**roles[each.name]) for each in cluster.servers]
    return cluster.servers, lambda **options: failover(members=members, decided_by="Ada", **options)


def test_the_standby_takes_what_a_survivor_of_the_other_city_has(lossless):
    (s1, _s2, s3, s4), run = placed(lossless, s1=NEAR, s2=NEAR, s3=FAR, s4=FAR)
    s1.sql("CREATE EVENT d.e ON SCHEDULE EVERY 1 DAY DO DO 1")
    for each in (s3, s4):
        each.sql("STOP REPLICA")
    s1.sql("INSERT INTO d.t VALUES (1)", "XA START 'x'", "INSERT INTO d.t VALUES (2)", "XA END 'x'", "XA PREPARE 'x'")
    assert run(mode="move_city", city="Cork")["code"] == "standby_not_ready"
    assert run(mode="promote_standby", city="Cork")["code"] == "primary_alive"
    s1.kill()
    assert run(mode="promote_standby", city="Bonn")["code"] == "not_the_standby_city"
    assert run(mode="promote_standby", city="Kiel")["code"] == "unknown_city"
    predicted, done = (run(mode="promote_standby", city=" cork", check=check) for check in (True, False))
    assert (done.get("zero_loss"), done.get("k")) == ("unproven", 1), done
    assert predicted["last_transaction"] == done["last_transaction"]
    new, other = (s3, s4) if done["new_primary"] == "s3" else (s4, s3)
    new.sql("XA COMMIT 'x'")
    other.catches_up(new)
    assert other.value("COUNT(*) FROM d.t") == 2
    assert done["events"] or any("d.e" in note.replace("`", "") for note in done["notes"])


def test_a_delayed_replica_applies_everything_as_the_last_server(lossless):
    (s1, s2, s3), run = placed(lossless, s1={}, s2={}, s3={"acknowledges": False, "replication_delay": 3600})
    s1.sql("INSERT INTO d.t VALUES (1)")
    last = s1.value("@@gtid_executed")
    eventually(lambda: has_received(s3, last))
    s1.kill()
    s2.kill()
    done = run(mode="last_server", primary="s3")
    assert done.get("k") == 0, done
    s3.sql("INSERT INTO d.t VALUES (2)")
    assert s3.value("COUNT(*) FROM d.t") == 2


def test_a_blocked_primary_runs_alone_until_its_replica_is_back(lossless):
    cluster, failover = lossless(2)
    s1, s2 = cluster.servers
    s1.sql(*TABLE)
    s2.kill()
    with ThreadPoolExecutor(1) as pool:
        pool.submit(s1.sql, "INSERT INTO d.t VALUES (1)")
        eventually(lambda: s1.status("Rpl_semi_sync_source_wait_sessions") != "0")
        done = failover(mode="last_server", primary="s1", decided_by="Ada")
        assert done.get("k") == 0, done
    s1.sql("INSERT INTO d.t VALUES (2)")
    s2.start()
    assert cluster.converge().after.term.k == 1
    s2.catches_up(s1)
    assert s2.value("COUNT(*) FROM d.t") == 2


def test_a_backlog_is_applied_and_a_server_stopped_by_hand_catches_up(lossless):
    """The situations of mariadb-operator 209, Orchestrator 989 and 1289, and Percona's MySQL operator 1542."""
    (s1, s2, s3, s4), run = placed(lossless, s1=NEAR, s2=NEAR, s3={**FAR, "priority": 9}, s4=FAR)
    s3.sql("STOP REPLICA")
    s4.sql("STOP REPLICA SQL_THREAD")
    s1.sql(*(f"INSERT INTO d.t VALUES ({number})" for number in range(200)))
    last = s1.value("@@gtid_executed")
    eventually(lambda: has_received(s4, last))
    s1.kill()
    s2.kill()
    done = run(mode="promote_standby", city="Cork")
    assert (done.get("new_primary"), done.get("k")) == ("s4", 1), done
    s3.catches_up(s4)
    assert [each.value("COUNT(*) FROM d.t") for each in (s3, s4)] == [200, 200]
    assert not s4.sql("SHOW REPLICA STATUS")
    assert not run(mode="promote_standby", city="Cork")["changed"]


def test_a_primary_that_only_this_host_cannot_reach_is_not_replaced(lossless):
    """The situations of repmgr 821 and Patroni 2587. The address of both active servers has a closed port."""
    cluster, failover = lossless(4)
    roles = {"s1": NEAR, "s2": NEAR, "s3": FAR, "s4": FAR}
    cluster.converge(members=tuple(dataclasses.replace(m, **roles[m.name]) for m in cluster.members()))
    members = [each.as_member(**roles[each.name]) for each in cluster.servers]
    members = [each if each.get("standby") else {**each, "port": 33999} for each in members]
    done = failover(mode="promote_standby", city="Cork", members=members, decided_by="Ada")
    assert done.get("code") == "primary_alive_elsewhere", done
    assert [each.replica()["Replica_IO_Running"] for each in cluster.servers[2:]] == ["Yes", "Yes"]


def test_a_standby_of_one_server_serves_alone(lossless):
    """The layout of MySQL bug 106937."""
    (s1, s2, s3), run = placed(lossless, s1=NEAR, s2=NEAR, s3=FAR)
    s3.catches_up(s1)
    s1.kill()
    s2.kill()
    done = run(mode="promote_standby", city="Cork")
    assert (done.get("new_primary"), done.get("k")) == ("s3", 0), done
    s3.sql("INSERT INTO d.t VALUES (1)")


def test_a_server_that_is_never_promoted_can_be_named_as_the_last_one(lossless):
    """The layout of Orchestrator 1360."""
    (s1, s2, s3), run = placed(lossless, s1={}, s2={}, s3={"never_promote": True})
    s3.catches_up(s1)
    s1.kill()
    s2.kill()
    assert run(mode="last_server", primary="s3").get("k") == 0
    s3.sql("INSERT INTO d.t VALUES (1)")


def test_a_privileged_writer_does_not_stop_the_primary_from_running_alone(lossless):
    """It commits while the run lifts super_read_only to lock the replication accounts."""
    cluster, failover = lossless(2)
    s1, s2 = cluster.servers
    s1.sql("CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY AUTO_INCREMENT)")
    s2.kill()
    with ThreadPoolExecutor(1) as pool, s1.connected() as connection:
        run = pool.submit(failover, mode="last_server", primary="s1", decided_by="Ada")
        while not run.done():
            try:
                connection.cursor().execute("INSERT INTO d.t VALUES ()")
            except pymysql.err.OperationalError as error:
                assert "super-read-only" in str(error), error
    assert run.result().get("k") == 0, run.result().get("msg")


def test_commits_do_not_wait_for_a_returning_replica_that_is_far_behind(lossless):
    """The situation of mysync 136."""
    cluster, failover = lossless(2)
    s1, s2 = cluster.servers
    s1.sql("CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY, filler LONGBLOB)")
    s2.kill()
    assert failover(mode="last_server", primary="s1", decided_by="Ada").get("k") == 0
    s1.sql(*(f"INSERT INTO d.t VALUES ({number}, REPEAT(RANDOM_BYTES(1024), 40))" for number in range(1500)))
    backlog = s1.value("@@gtid_executed")
    s2.start()
    with ThreadPoolExecutor(1) as pool:
        converged = pool.submit(cluster.converge)
        eventually(lambda: converged.done() or s1.value("@@rpl_semi_sync_source_enabled"), 120)
        behind = s2.value(f"GTID_SUBTRACT('{backlog}', @@gtid_executed)")
        assert not behind or has_received(s2, backlog), behind
        assert converged.result().after.term.k == 1
