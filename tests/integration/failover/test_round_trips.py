# SPDX-License-Identifier: GPL-3.0-or-later
"""Batches on a real server, and the round trips that a failover needs with them."""

from __future__ import annotations

import collections
import contextlib

import pymysql
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import effects, plan, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.locks import Locks
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session, StatementFailed
from waiting import eventually


def check_batch(session):
    assert session.batch([("SET @a = %s", ("'; DO 1; --%s",)), ("SELECT @a AS a", ())], within=5) == [
        [],
        [{"a": "'; DO 1; --%s"}],
    ]
    with pytest.raises(StatementFailed) as failed:
        session.batch([("SELECT 1 AS a", ()), ("SELECT nothing", ()), ("SET @a = 2", ())], within=5)
    assert (failed.value.completed, failed.value.evidence["statement"]) == ([[{"a": 1}]], "SELECT nothing")
    assert session.one("SELECT @a = '2' AS changed", within=5) == {"changed": 0}
    with pytest.raises(StatementFailed) as failed:
        session.batch([("NO SUCH STATEMENT %s", ("canary",)), ("DO 1", ())], within=5, secret=True)
    assert "canary" not in f"{failed.value} {failed.value.evidence} {failed.value.__cause__}"


def test_failover_sends_its_statements_in_batches(lossless, tmp_path, monkeypatch):
    cluster, _failover = lossless(3)
    s1, s2, s3 = cluster.servers
    for batches in (True, False):
        session = Session.connect("s2", s2.address, 33062, cluster.login, within=5, batches=batches)
        with contextlib.closing(session):
            check_batch(session)
            if not batches:
                with pytest.raises(StatementFailed):
                    session.execute("DO 1; DO 2", within=5)

    # One of the connections that were opened in advance breaks unnoticed, and one belongs to the dead primary.
    sessions = {member.name: run.connect(member, cluster.login, within=5) for member in cluster.members()}
    s3.sql(f"KILL {sessions['s3'].thread_id}")
    logins, connect = [], pymysql.connections.Connection.connect

    def logged_in(connection, *arguments):
        logins.append(connection.host)
        return connect(connection, *arguments)

    sent, query = collections.Counter(), pymysql.connections.Connection.query

    def counted(connection, sql, **options):
        # How often the replication threads are polled depends on the machine.
        sent[connection.host] += not (sql.startswith("SELECT") and "QUEUEING_TRANSACTION" in sql)
        return query(connection, sql, **options)

    s2.catches_up(s1)
    s3.catches_up(s1)
    s1.kill()
    eventually(lambda: all(each.replica()["Replica_IO_Running"] == "Connecting" for each in (s2, s3)))
    monkeypatch.setattr(pymysql.connections.Connection, "query", counted)
    monkeypatch.setattr(pymysql.connections.Connection, "connect", logged_in)
    monkeypatch.setattr(Locks, "keep", lambda _locks: None)
    monkeypatch.setattr(run.Run, "verify", lambda self, *_promoted: at_promotion.update(sent) or self.report)
    at_promotion = {}
    login = effects.ReplicationLogin(scratch.REPLICATION_PREFIX, scratch.REPLICATION_PASSWORD, "/scratch/ca.pem")
    request = plan.Request(plan.EMERGENCY, primary="s2", deadline=5.0)
    report = run.fail_over(
        cluster.members(),
        cluster.login,
        login,
        request,
        cluster="c",
        journal_directory=str(tmp_path),
        sessions=sessions,
    )
    assert report.zero_loss == "proven"
    assert logins.count(s3.address) == 1 and not any(each.usable for each in sessions.values())
    assert s2.address not in logins
    assert at_promotion[s3.address] <= 14 + 1, "one more for the ping that finds the connection broken"
