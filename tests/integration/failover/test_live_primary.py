# SPDX-License-Identifier: GPL-3.0-or-later
"""A running primary is replaced with the full proof, and a real server shows the evidence against doing so."""

from __future__ import annotations

import contextlib
import itertools
import threading
import time

import pymysql
import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import write_stall
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.write_stall_queries import (
    ACTIVITY,
    parse_activity,
)
from waiting import eventually

CREATE = ("CREATE DATABASE app", "CREATE TABLE app.t (id INT PRIMARY KEY, v CHAR(200))")


def test_named_primary_is_replaced_once_and_returns_no_false_ok(lossless):
    cluster, failover = lossless(3)
    s1, s2, _s3 = cluster.servers
    s1.sql(*CREATE)
    acknowledged = []

    def write():
        with contextlib.suppress(pymysql.err.MySQLError), s1.connected() as connection:
            for number in itertools.count():
                connection.cursor().execute("INSERT INTO app.t (id) VALUES (%s)", (number,))
                acknowledged.append(number)
                time.sleep(0.02)

    threading.Thread(target=write, daemon=True).start()
    assert "-e mysql_ha_replace_primary=s1" in failover(mode="emergency")["next_step"]
    done = failover(mode="emergency", replace_primary="s1", primary="s2")
    assert (done.get("zero_loss"), done.get("new_primary")) == ("proven", "s2"), done
    again = failover(mode="emergency", replace_primary="s1")
    assert (again["changed"], again["new_primary"]) == (False, "s2")
    assert acknowledged and set(acknowledged) <= {row["id"] for row in s2.sql("SELECT id FROM app.t")}
    s1.kill()  # ends the commits that wait there


@contextlib.contextmanager
def running(server, *statements):
    """Run statements in the background until the block ends. Yield the ID of their session."""
    with server.connected() as connection:

        def work():
            with contextlib.suppress(pymysql.err.MySQLError):
                for statement in statements:
                    connection.cursor().execute(statement)

        thread, session = threading.Thread(target=work, daemon=True), connection.thread_id()
        thread.start()
        yield session
        server.sql(f"KILL {session}")
        thread.join(60)


@pytest.mark.long
def test_locks_and_progress_are_recognized(fresh):
    (server,) = fresh(1).servers
    rows = "WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 1000) SELECT n, n FROM s"
    server.sql("SET GLOBAL read_only = OFF", *CREATE, f"INSERT INTO app.t {rows}")

    def activity():
        return parse_activity(server.value(ACTIVITY), 0.0)

    def progress():
        before = activity()
        time.sleep(1)
        return write_stall.progress(before, activity())

    with running(server, "FLUSH TABLES WITH READ LOCK") as session:
        eventually(lambda: f"session {session} of root" in write_stall.deliberate_lock(activity(), ""))
    with running(
        server, "UPDATE app.t SET v = CONCAT('😀', SLEEP(0.005))", "UPDATE app.t SET v = SLEEP(0.005)"
    ) as session:
        eventually(lambda: f"large transaction in session {session}" in progress())
    # Enough rows to keep a processor with SHA instructions busy until the statement is killed.
    server.sql(*(f"INSERT INTO app.t SELECT id + {1000 << power}, v FROM app.t" for power in range(6)))
    slow = "ALTER TABLE app.t ADD w CHAR(64) AS (SHA2(REPEAT(CONCAT(id, 'x'), 200000), 256)) STORED"
    with running(server, slow) as session:
        eventually(lambda: f"DDL in session {session}" in progress())
    reader = "SELECT SUM(SLEEP(0.005)) FROM app.t"
    with running(server, "INSERT INTO app.t VALUES (0, SLEEP(60))"), running(server, reader, reader):
        eventually(lambda: activity().writers)
        assert not progress() and not activity().lock
