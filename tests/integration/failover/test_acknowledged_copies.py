# SPDX-License-Identifier: GPL-3.0-or-later
"""How many replicas have a commit that MySQL releases with k=3; see ``durability.MAX_COPIES``."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import durability
from waiting import eventually

STOP, START = "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD"
WAIT_COUNT = "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count = {}"


@pytest.mark.long
def test_mysql_releases_a_commit_with_two_copies_although_it_waits_for_three(fresh):
    cluster = fresh(5)
    cluster.converge(k=4)
    primary, *replicas = cluster.servers
    furthest, behind, middle, last = replicas
    primary.sql("SET GLOBAL log_error_verbosity = 3, GLOBAL rpl_semi_sync_source_trace_level = 16")
    primary.sql("CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY)")

    def has(server, number):
        return bool(server.sql(f"SELECT 1 FROM d.t WHERE id = {number}"))

    def acknowledges(server, number):
        eventually(lambda: has(server, number), what=f"row {number} on {server.name}")
        line = f"%, {server.replica()['Read_Source_Log_Pos']}) from server {server.number}."
        eventually(lambda: primary.sql(f"SELECT 1 FROM performance_schema.error_log WHERE DATA LIKE '{line}'"))

    def resume(server, number):
        server.sql(START)
        acknowledges(server, number)

    with ThreadPoolExecutor(4) as pool:

        def insert(number, *receivers):
            commit = pool.submit(primary.sql, f"INSERT INTO d.t VALUES ({number})")
            for each in receivers:
                acknowledges(each, number)
            return commit

        try:
            for replica in replicas:
                replica.catches_up(primary)
                replica.sql(STOP)
            # The order of the first acknowledgements decides which of them MySQL takes for the smallest.
            first = insert(0)
            for replica in (furthest, behind, last):
                resume(replica, 0)
            last.sql(STOP)
            insert(1, furthest, behind)
            behind.sql(STOP)
            watched = insert(2, furthest)
            # This releases row 0. The rows 1 and 2 then wait together, for the position of row 2.
            resume(middle, 2)
            first.result(30)
            middle.sql(STOP)
            insert(3, furthest)
            assert not watched.done()

            primary.sql(WAIT_COUNT.format(3))
            watched.result(10)
            assert primary.status("Rpl_semi_sync_source_no_tx") == "0"
            assert sum(has(each, 2) for each in replicas) == durability.guaranteed_copies(3) == 2
        finally:
            primary.sql("SET GLOBAL rpl_semi_sync_source_enabled = OFF")
