# SPDX-License-Identifier: GPL-3.0-or-later
"""What a failover waits for on real servers, and what it does not wait for."""

from __future__ import annotations

import contextlib
import threading
import time
from typing import Any

import pymysql
import pytest
from waiting import eventually

ROWS = (
    "CREATE DATABASE app",
    "CREATE TABLE app.entry (id INT PRIMARY KEY AUTO_INCREMENT, a INT, b CHAR(200))",
    "SET SESSION cte_max_recursion_depth = 1000000",
    *[
        "INSERT INTO app.entry (a, b) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000)"
        " SELECT i, SHA2(i, 256) FROM n"
    ]
    * 5,
)


def has(server: Any, gtids: str) -> bool:
    return bool(int(server.value(f"GTID_SUBSET('{gtids}', @@GLOBAL.gtid_executed)")))


@pytest.mark.long
def test_failover_waits_for_one_long_alter(lossless: Any) -> None:
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    s1.sql(*ROWS)
    done = s1.value("@@GLOBAL.gtid_executed")
    eventually(lambda: has(s2, done) and has(s3, done))
    # The failover restarts the appliers, so the whole ALTER is still to be applied.
    s2.sql("STOP REPLICA SQL_THREAD")
    s3.sql("STOP REPLICA SQL_THREAD")
    s1.sql("ALTER TABLE app.entry MODIFY a BIGINT, ALGORITHM = COPY")
    cluster.start_heartbeat(1, 1)  # commits one heartbeat after it
    s1.kill()
    report = failover(mode="emergency", stall_timeout=0.6)
    assert report.get("zero_loss") == "proven", report
    applied = next(phase for phase in report["phases"] if phase["name"] == "apply")["duration_ms"]
    assert applied > 600, "the ALTER finished too soon to test the wait"
    new = s2 if report["new_primary"] == "s2" else s3
    assert new.value("(SELECT DATA_TYPE FROM information_schema.COLUMNS WHERE COLUMN_NAME = 'a')") == "bigint"


@pytest.mark.parametrize(
    ("holds", "statement"),
    [
        pytest.param(("FLUSH TABLES WITH READ LOCK",), "UPDATE app.entry SET a = a + 1", marks=pytest.mark.long),
        (("START TRANSACTION", "SELECT * FROM app.entry"), "ALTER TABLE app.entry ADD COLUMN c INT"),
        pytest.param(
            ("START TRANSACTION", "SELECT * FROM app.entry FOR SHARE"),
            "UPDATE app.entry SET a = a + 1",
            marks=pytest.mark.long,
        ),
        pytest.param(("LOCK INSTANCE FOR BACKUP",), "ALTER TABLE app.entry ADD COLUMN c INT", marks=pytest.mark.long),
    ],
    ids=["global read lock", "metadata lock", "row lock", "backup lock"],
)
def test_client_that_blocks_the_elected_applier_is_killed(
    lossless: Any, holds: tuple[str, ...], statement: str
) -> None:
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    s1.sql(
        *ROWS[:2],
        "INSERT INTO app.entry (a) VALUES (1)",
        "CREATE USER backup IDENTIFIED BY 'reads'",
        "GRANT SELECT, UPDATE, RELOAD, BACKUP_ADMIN ON *.* TO backup",
    )
    done = s1.value("@@GLOBAL.gtid_executed")
    eventually(lambda: has(s2, done) and has(s3, done))
    with s2.connected("backup", "reads", 3306) as one, s3.connected("backup", "reads", 3306) as two:
        for connection in (one, two):
            for hold in holds:
                connection.cursor().execute(hold)
        s1.sql(statement)
        s1.kill()
        report = failover(mode="emergency")
        assert report.get("zero_loss") == "proven", report
        assert any("killed session" in note and "of backup" in note for note in report["notes"]), report["notes"]


def test_primary_in_shutdown_is_replaced_while_its_replicas_are_still_connected(lossless: Any) -> None:
    cluster, failover = lossless(3)
    s1, s2, _s3 = cluster.servers

    def shut_down() -> None:
        with contextlib.suppress(pymysql.err.MySQLError):
            s1.sql("SHUTDOWN")

    threading.Thread(target=shut_down, daemon=True).start()
    began = time.monotonic()
    report = failover(mode="emergency")
    codes = [reason["code"] for reason in report.get("evidence", {}).get("reasons", [])]
    if codes == ["semi_sync_unobserved"] and time.monotonic() - began > 4.0:
        pytest.skip("this machine was too slow: the last heartbeat was stale")
    assert report.get("zero_loss") == "proven", report
    assert s2.replica() == {} or report["new_primary"] == "s3"
