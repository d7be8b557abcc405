# SPDX-License-Identifier: GPL-3.0-or-later
"""A primary that dies while commits are blocked: its heartbeat row is stale, its out-of-band heartbeat is not."""

from __future__ import annotations

import threading
import time
from typing import Any

import pymysql
import pytest
from waiting import eventually

QUEUEING = """(SELECT QUEUEING_TRANSACTION <> '' AND TIMESTAMPDIFF(MICROSECOND,
    QUEUEING_TRANSACTION_START_QUEUE_TIMESTAMP, NOW(6)) > 300000
    FROM performance_schema.replication_connection_status)"""
LOAD = (
    "SET SESSION cte_max_recursion_depth = 1000, SESSION binlog_transaction_compression = OFF",
    "INSERT INTO app.load_ WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 200)"
    " SELECT n, REPEAT('x', 1000000) FROM s",
)
LOCK = ("FLUSH TABLES WITH READ LOCK", "SELECT SLEEP(60)")


def block_commits(server: Any, *statements: str) -> None:
    """Block all other commits until the server dies."""

    def work() -> None:
        try:
            server.sql(*statements)
        except pymysql.err.MySQLError:
            return  # the server died

    threading.Thread(target=work, daemon=True).start()


def stand_still(cluster: Any, seconds: float = 5.0) -> None:
    s1, s2, _s3 = cluster.servers
    s1.sql("CREATE DATABASE app", "CREATE TABLE app.ledger (id INT PRIMARY KEY)", "INSERT INTO app.ledger VALUES (1)")
    block_commits(s1, *LOCK)
    age = "(SELECT TIMESTAMPDIFF(MICROSECOND, written_at, NOW(6)) / 1e6 FROM lossless_ha.heartbeat)"
    eventually(lambda: float(s2.value(age)) > seconds)


@pytest.mark.parametrize(
    "out_of_band", [True, pytest.param(False, marks=pytest.mark.long)], ids=["out-of-band heartbeat", "row only"]
)
def test_crash_while_commits_are_blocked(lossless: Any, out_of_band: bool) -> None:
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    sender = cluster.start_out_of_band_heartbeat() if out_of_band else None
    if sender:
        eventually(lambda: sender.quorum.last_answers() == {"s2": "receiver ON", "s3": "receiver ON"})
    stand_still(cluster)
    s1.kill()
    ended = time.time()
    done = failover(mode="emergency")
    print(f"failover after {time.time() - ended:.1f} s: {done.get('proof')}")
    if out_of_band:
        assert (done["zero_loss"], done["proof"]["testimony"]["way"]) == ("proven", "word")
        fact = next(f for f in done["proof"]["evidence"] if f["claim"] == "testified")
        assert fact["value"]["heard_by"] == "word"
        new = s2 if done["new_primary"] == "s2" else s3
        assert new.sql("SELECT id FROM app.ledger") == [{"id": 1}]
    else:
        assert done["failed"], "without an out-of-band heartbeat the row is stale and the proof must fail"
        assert "semi_sync_unobserved" in str(done)


def test_failover_is_not_delayed_by_a_partially_received_transaction(lossless: Any) -> None:
    """The elected server's applier waits for the rest and ignores STOP REPLICA. The failover must not take a minute."""
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    sender = cluster.start_out_of_band_heartbeat()
    eventually(lambda: sender.quorum.last_answers() == {"s2": "receiver ON", "s3": "receiver ON"})
    s1.sql("CREATE DATABASE app", "CREATE TABLE app.load_ (id INT PRIMARY KEY, v LONGBLOB)")
    eventually(lambda: s2.sql("SHOW TABLES FROM app") and s3.sql("SHOW TABLES FROM app"))
    block_commits(s1, *LOAD)
    eventually(lambda: s2.value(QUEUEING) or s3.value(QUEUEING), 120)
    s1.kill()
    done = failover(mode="emergency")
    assert done.get("zero_loss") == "proven", done.get("msg")
    new, other = (s2, s3) if done["new_primary"] == "s2" else (s3, s2)
    new.sql("INSERT INTO app.load_ VALUES (1, 'after')")
    eventually(lambda: other.value("(SELECT COUNT(*) FROM app.load_)") == new.value("(SELECT COUNT(*) FROM app.load_)"))
    assert new.value("(SELECT COUNT(*) FROM app.load_)") == 1


@pytest.mark.long
def test_last_server_drops_a_partially_received_transaction(lossless: Any) -> None:
    cluster, failover = lossless(2)
    s1, s2 = cluster.servers
    s1.sql("CREATE DATABASE app", "CREATE TABLE app.load_ (id INT PRIMARY KEY, v LONGBLOB)")
    s2.catches_up(s1)
    block_commits(s1, *LOAD)
    eventually(lambda: s2.value(QUEUEING), 120)
    s1.kill()
    # Without another source to connect to, MySQL waits 60 s for the rest of the transaction.
    done = failover.result(failover.start(mode="last_server", primary="s2", decided_by="Ada"), within=120)
    assert done.get("k") == 0, done
    s2.sql("INSERT INTO app.load_ VALUES (1, 'after')")
    assert s2.value("(SELECT COUNT(*) FROM app.load_)") == 1
