# SPDX-License-Identifier: GPL-3.0-or-later
"""What a promotion meets only on servers that are busy, or have been."""

from __future__ import annotations

import pymysql
import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import in_background
from waiting import eventually

UPDATE = "UPDATE app.account SET balance = balance + 1"
SLOW_WRITE = "SELECT SLEEP(90), (SELECT 1 FROM app.account WHERE FALSE FOR UPDATE)"


def sessions_in(server, state):
    return [row["Id"] for row in server.sql("SHOW PROCESSLIST") if row["State"] == state]


def test_switchover_resolves_the_deadlock_of_a_row_lock_with_read_only(lossless):
    cluster, failover = lossless(3)
    s1, s2, _s3 = cluster.servers
    s1.sql("CREATE DATABASE app", "CREATE TABLE app.account (id INT PRIMARY KEY, balance INT)")
    s1.sql("INSERT INTO app.account VALUES (1, 0)")
    s1.sql("CREATE USER teller IDENTIFIED BY 'Teller-1'", "GRANT ALL ON app.* TO teller")
    # The holder cannot be killed. It is not root, who may commit between read_only and super_read_only.
    s1.sql("CREATE USER batch IDENTIFIED BY 'Batch-12'", "GRANT SELECT, UPDATE, SYSTEM_USER ON *.* TO batch")
    with (
        s1.connected("batch", "Batch-12", 3306) as holder,
        s1.connected("teller", "Teller-1", 3306) as waiter,
        s1.connected() as slow,
    ):
        # Without this, the switchover would wait for only 0.1 s, which a poll can miss.
        delay = in_background(lambda: slow.cursor().execute(SLOW_WRITE))
        eventually(lambda: slow.thread_id() in sessions_in(s1, "User sleep"))
        holder.begin()
        holder.cursor().execute(UPDATE)
        waiting = in_background(lambda: waiter.cursor().execute(UPDATE))
        eventually(lambda: s1.sql("SELECT 1 FROM performance_schema.data_lock_waits"))
        switchover = failover.start(mode="planned", primary="s2", block_budget=20)
        eventually(lambda: sessions_in(s1, "Waiting for global read lock") or switchover.poll() is not None)
        assert switchover.poll() is None, failover.result(switchover)
        second_write = in_background(lambda: (holder.cursor().execute(UPDATE), holder.commit()))
        eventually(lambda: holder.thread_id() in sessions_in(s1, "Waiting for global read lock"))
        s1.sql(f"KILL QUERY {slow.thread_id()}")
        delay.exception(timeout=30)
        report = failover.result(switchover)
        assert report.get("new_primary") == "s2", report
        assert isinstance(waiting.exception(timeout=30), pymysql.OperationalError)
        assert second_write.exception(timeout=30).args[0] == 1290
    assert [each.value("(SELECT balance FROM app.account)") for each in (s1, s2)] == [0, 0]


@pytest.mark.long
def test_replicas_need_not_search_the_old_binlog_of_a_new_primary(lossless):
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    for mode, old, new in (("planned", s1, s2), ("emergency", s2, s3)):
        old.sql(f"CREATE DATABASE {mode}")
        searched = new.sql("SHOW BINARY LOGS")[-1]["Log_name"]
        bytes_read = (
            "(SELECT SUM(SUM_NUMBER_OF_BYTES_READ) FROM performance_schema.file_summary_by_instance"
            f" WHERE LOCATE('/{searched}', FILE_NAME))"
        )
        old.sql(f"CREATE TABLE {mode}.filler (id SERIAL PRIMARY KEY, noise BLOB)")
        old.sql(f"INSERT INTO {mode}.filler (noise) VALUES " + ", ".join(["(RANDOM_BYTES(1000))"] * 2000))
        for replica in cluster.servers:
            replica.catches_up(old)
        before = new.value(bytes_read)
        if mode == "emergency":
            old.kill()
        report = failover(mode=mode, primary=new.name)
        assert report.get("new_primary") == new.name, report
        assert new.value(bytes_read) - before < 1_000_000
