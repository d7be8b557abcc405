# SPDX-License-Identifier: GPL-3.0-or-later
"""XA transactions across a switchover, a failover and a rejoin. Transaction N inserts row N, and is named N."""

from __future__ import annotations

import contextlib
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pymysql
import pytest
import xa_client
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import tail
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import membership
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import effects
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import peers, plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.verdict import Replica
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members
from containers import docker
from waiting import eventually

pytestmark = pytest.mark.long
TABLE = (
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY)",
    "CREATE USER app IDENTIFIED BY 'app'",
    "GRANT ALL ON app.* TO app",
)


def prepare(number: int) -> tuple[str, ...]:
    return xa_client.prepare(str(number), f"INSERT INTO app.t VALUES ({number})")


def rows(server: Any) -> set[int]:
    return {row["id"] for row in server.sql("SELECT id FROM app.t")}


def prepared(server: Any) -> set[int]:
    return {int(row["data"]) for row in server.sql("XA RECOVER")}


def executed(server: Any) -> GtidSet:
    return GtidSet.parse(server.value("@@GLOBAL.gtid_executed"))


def until_error(server: Any, work: dict[int, tuple[str, ...]]) -> set[int]:
    """Run the statements of each transaction on one connection, and return those that got OK."""
    done = set()
    with contextlib.suppress(pymysql.err.MySQLError), server.connected("app", "app", 3306) as connection:
        connection._read_timeout = 30
        for number, statements in work.items():
            for statement in statements:
                connection.cursor().execute(statement)
                time.sleep(0.04)
            done.add(number)
    return done


def test_switchover_loses_no_acknowledged_xa_statement(lossless: Any) -> None:
    """The clients stay connected to the old primary, which accepts XA COMMIT even when it is read-only."""
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    waiting = range(600)
    s1.sql(*TABLE, *(statement for number in waiting for statement in prepare(number)))
    s2.catches_up(s1)
    with ThreadPoolExecutor() as pool:
        commits = pool.submit(until_error, s1, {number: (f"XA COMMIT '{number}'",) for number in waiting})
        prepares = pool.submit(until_error, s1, {number: prepare(number) for number in range(2000, 2500)})
        done = failover(mode="planned", primary="s2")
    assert done.get("zero_loss") == "proven", done.get("msg")
    assert 0 < len(commits.result()) < len(waiting), "the switchover must interrupt the commits"
    assert commits.result() <= rows(s2) and prepares.result() <= prepared(s2)
    assert set(waiting) <= rows(s2) | prepared(s2)
    assert executed(s1) <= executed(s2)
    s2.sql(f"XA ROLLBACK '{waiting[-1]}'", f"XA COMMIT '{waiting[-2]}'")
    for replica in (s1, s3):
        replica.catches_up(s2)
        assert (rows(replica), prepared(replica)) == (rows(s2), prepared(s2))


def test_failover_keeps_acknowledged_xa_and_the_old_primary_is_cloned(lossless: Any, tmp_path: Path) -> None:
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    s1.sql(*TABLE, *prepare(1), *prepare(2), *prepare(3), "XA COMMIT '3'")
    binlog, old_uuid = s1.sql("SHOW BINARY LOGS")[-1]["Log_name"], s1.uuid()
    cluster.start_out_of_band_heartbeat()
    for replica in (s2, s3):
        replica.catches_up(s1)
    cluster.heart.stop()
    for replica in (s2, s3):
        replica.sql("STOP REPLICA IO_THREAD")
    size = s1.sql("SHOW BINARY LOGS")[-1]["File_size"]
    with ThreadPoolExecutor() as pool:
        unacknowledged = [
            pool.submit(until_error, s1, {0: statements})
            for statements in (("XA COMMIT '1'",), ("XA ROLLBACK '2'",), prepare(4))
        ]
        eventually(lambda: s1.sql("SHOW BINARY LOGS")[-1]["File_size"] > size)
        time.sleep(0.5)
        assert (rows(s1), prepared(s1)) == ({3}, {1, 2}), "nothing is visible before its acknowledgement"
        s1.kill()
    assert not any(each.result() for each in unacknowledged)
    done = failover(mode="emergency")
    assert done.get("zero_loss") == "proven", done.get("msg")
    new, other = (s2, s3) if done["new_primary"] == "s2" else (s3, s2)
    assert (rows(new), prepared(new)) == ({3}, {1, 2})

    docker("cp", f"{s1.container}:/var/lib/mysql/{binlog}", str(tmp_path))
    stopped = plan.StoppedServer(old_uuid, tail.read_tail(str(tmp_path / binlog), membership(executed(new))))
    with contextlib.closing(Members(cluster.members([s2, s3]), cluster.login, connect_within=5)) as members:
        seen = members.observe(within=5)
        found = Replica(primary=seen.states[new.name], term=seen.term)
        verdict = plan.plan_rewind(stopped, peers.successor(members, found, old_uuid, within=5))
    assert isinstance(verdict, Refusal) and [each.code for each in verdict.reasons] == ["not_only_prepared"]

    s1.start()
    assert prepared(s1), "their locks must not stop the clone"
    cluster.converge(expendable=frozenset({"s1"}))
    assert (rows(s1), prepared(s1)) == ({3}, {1, 2})
    new.sql("XA ROLLBACK '1'", "XA COMMIT '2'")
    for replica in (s1, other):
        replica.catches_up(new)
        assert (rows(replica), prepared(replica)) == ({2, 3}, set())


def test_read_lock_of_a_switchover_lasts_as_long_as_its_run(lossless: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster, _failover = lossless(3)
    s1 = cluster.servers[0]
    s1.sql(*TABLE, *prepare(1))
    monkeypatch.setattr(effects, "HOLDER_TIMEOUT", 5)
    with contextlib.closing(Members(cluster.members(), cluster.login)) as pool:
        run = effects.LiveEffects(pool, "scratch", None, deadline=10)
        run.lock(["s1"], 1, wait=10)
        assert run.block_xa("s1", 10)
        with pytest.raises(pymysql.err.OperationalError, match="Lock wait timeout"):
            s1.sql("SET lock_wait_timeout = 10", "INSERT INTO app.t VALUES (2)")
        run.release_locks()  # the connection stays open and silent, like that of a host without power
        s1.sql("SET lock_wait_timeout = 20", "INSERT INTO app.t VALUES (2)")
