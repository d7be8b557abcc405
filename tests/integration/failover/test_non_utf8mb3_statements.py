# SPDX-License-Identifier: GPL-3.0-or-later
"""Sessions can be listed while a client runs a statement whose text does not fit into utf8mb3."""

from __future__ import annotations

import contextlib
import os
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import snapshot
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.activity import activity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import applier, client_sessions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from waiting import eventually


@contextlib.contextmanager
def running_statement(server, literal):
    """Run the statement in a transaction that locks a row. Yield its session ID and a function that ends it."""
    with server.connected() as connection, ThreadPoolExecutor(1) as pool:
        connection.query("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        connection.query("SELECT * FROM app.ledger FOR SHARE")
        pool.submit(connection.query, b"SELECT " + literal + b" IS NULL AS a, SLEEP(120) AS b")
        number = connection.thread_id()
        eventually(
            lambda: server.value(f"STATE FROM performance_schema.processlist WHERE ID = {number}") == "User sleep"
        )
        try:
            yield number, lambda: server.sql(f"KILL QUERY {number}")
        finally:
            server.sql(f"KILL QUERY {number}")


@pytest.mark.parametrize("literal", ["'\N{BANK}'".encode(), b"_binary'\xd57H\x8e'"], ids=["emoji", "binary"])
def test_clients_transactions_and_the_applier_are_seen(lossless, literal):
    cluster, _failover = lossless(3)
    s1, s2, _s3 = cluster.servers
    s1.sql("CREATE DATABASE app", "CREATE TABLE app.ledger (id INT PRIMARY KEY)", "INSERT INTO app.ledger VALUES (1)")
    assert not s2.value(f"WAIT_FOR_EXECUTED_GTID_SET('{s1.value('@@gtid_executed')}', 30)")
    session = Session.connect(s2.name, s2.address, 33062, cluster.login, within=30)
    with contextlib.closing(session), running_statement(s2, literal) as (number, end):
        s1.sql("DELETE FROM app.ledger")
        assert number in [each.id for each in client_sessions.clients(session, within=30)]
        eventually(lambda: [each.id for each in applier.read_activity(session, within=30).holders] == [number])
        eventually(lambda: client_sessions.long_transactions(session, 1, within=30))
        assert client_sessions.long_transactions(session, 600, within=30) == []
        dump = SimpleNamespace(number=os.getpid(), snapshots=1, has_begun=lambda: True, still_runs=lambda: True)
        snapshot._wait_for(session, dump, "root", 30, time.sleep)
        assert activity(session, within=30, sleep=lambda seconds: (end(), time.sleep(seconds))).now
