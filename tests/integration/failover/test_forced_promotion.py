# SPDX-License-Identifier: GPL-3.0-or-later
"""The modes ``move_city``, ``promote_standby`` and ``last_server`` on real servers."""

from __future__ import annotations

import dataclasses
from concurrent.futures import ThreadPoolExecutor

import pytest
from waiting import eventually

pytestmark = pytest.mark.long

TABLE = ("CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY)")


def placed(lossless, **roles):
    cluster, failover = lossless(len(roles))
    cluster.converge(members=tuple(dataclasses.replace(m, **roles[m.name]) for m in cluster.members()))
    cluster.servers[0].sql(*TABLE)
    members = [each.as_member(**roles[each.name]) for each in cluster.servers]
    return cluster.servers, lambda **options: failover(members=members, decided_by="Ada", **options)


def test_the_standby_takes_what_a_survivor_of_the_other_city_has(lossless):
    near, far = {"city": "Bonn"}, {"city": "Cork", "standby": True}
    (s1, _s2, s3, s4), run = placed(lossless, s1=near, s2=near, s3=far, s4=far)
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
    received = "CONCAT_WS(',', @@gtid_executed, RECEIVED_TRANSACTION_SET)"
    eventually(
        lambda: s3.value(f"GTID_SUBSET('{last}', {received}) FROM performance_schema.replication_connection_status")
    )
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
