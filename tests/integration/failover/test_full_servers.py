# SPDX-License-Identifier: GPL-3.0-or-later
"""Replication, failover and clones on servers whose max_connections is filled by clients."""

from __future__ import annotations

import contextlib

import pymysql
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import reserved_connection
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from unruly_clients import MAX_CONNECTIONS, create_account, filling_connections, wait_until_full
from waiting import eventually

pytestmark = pytest.mark.long


@pytest.mark.parametrize(("count", "k"), [(3, 1), (5, 2)])
def test_failover_and_clone_succeed_while_all_servers_are_full(lossless, count, k):
    cluster, failover = lossless(count, k=k)
    s1, s2, *_others = cluster.servers
    create_account(*cluster.servers)
    with filling_connections(cluster.servers[1:]):
        s1.kill()
        report = failover(mode="emergency", primary="s2")
        assert (report.get("new_primary"), report.get("zero_loss")) == ("s2", "proven"), report
        s2.sql("CREATE DATABASE shop", "CREATE TABLE shop.t (id INT PRIMARY KEY)")
        eventually(lambda: s2.status("Rpl_semi_sync_source_clients") == str(count - 2))
        s1.create()
        s1.wait()
        wait_until_full(s2)
        cluster.converge(k=k)
        assert s1.value("(SELECT STATE FROM performance_schema.clone_status)") == "Completed"
        s1.catches_up(s2)


def test_replicas_use_the_admin_port_once_they_may_and_offline_mode_still_ends_them(lossless):
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    users = ", ".join(f"{scratch.REPLICATION_PREFIX}{each.number}" for each in cluster.servers)
    s1.sql(f"REVOKE SERVICE_CONNECTION_ADMIN ON *.* FROM {users}")
    s2.catches_up(s1)
    assert failover(mode="planned", primary="s2").get("new_primary") == "s2"
    assert [each.replica()["Source_Port"] for each in (s1, s3)] == [3306, 3306]
    assert not cluster.converge().changed

    s2.sql(f"GRANT SERVICE_CONNECTION_ADMIN ON *.* TO {users}")
    assert cluster.converge(check=True).changed
    cluster.converge()
    assert [each.replica()["Source_Port"] for each in (s1, s3)] == [33062, 33062]
    assert not cluster.converge().changed

    s2.sql("SET GLOBAL offline_mode = ON")
    eventually(lambda: [each.replica()["Last_IO_Errno"] for each in (s1, s3)] == [3032, 3032])
    # MySQL counts a killed dump thread until that wakes up.
    eventually(lambda: s2.status("Rpl_semi_sync_source_clients") == "0", within=10)


def test_reserved_connection_is_used_up_by_the_admin_port_and_can_be_freed(fresh):
    cluster = fresh(1)
    (server,) = cluster.servers
    server.sql("SET GLOBAL read_only = OFF")
    create_account(server)
    with filling_connections([server]), contextlib.ExitStack() as stack:

        def as_root():
            try:
                return stack.enter_context(server.connected(port=3306))
            except pymysql.OperationalError as error:
                if error.args[0] != 1040:
                    raise
                return None

        for _each in range(4):
            admin = Session.connect("s1", server.address, 33062, cluster.login, within=10)
            stack.callback(admin.close)
        assert as_root() is None
        assert reserved_connection.take(admin, as_root, within=10)
        assert server.value("@@max_connections") == MAX_CONNECTIONS
