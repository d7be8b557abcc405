# SPDX-License-Identifier: GPL-3.0-or-later
"""A real keeper drains real sessions."""

from __future__ import annotations

import contextlib
import itertools
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.drain import warm_up
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import client_sessions, keeper_requests
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.cached_indexes import read_cached
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session

from .scratch import WRITE_PORT, eventually
from .test_write_port import accepts, answers, connect, query

ROWS = itertools.count(-1, -1)


def login(host, user="dba"):
    return contextlib.closing(Session.connect(host.name, host.address, 3306, Login(user, user), within=10))


def ask(session, step, limit=4.0):
    identity = next(ROWS)
    keeper_requests.send(session, {"id": identity, "step": step, "limit": limit}, within=10)
    eventually("the reply", lambda: (keeper_requests.read_reply(session, within=10) or {}).get("id") == identity, 15)
    return keeper_requests.read_reply(session, within=10)["note"]


def insert(connection):
    query(connection, f"INSERT INTO shop.bought VALUES ({next(ROWS)})")


def write_until_it_fails(connection, statements):
    """Return the error, and how many rows its transaction had changed."""
    connection.autocommit(statements == 1)
    try:
        while True:
            changed = 0
            for _statement in range(statements):
                insert(connection)
                changed += 1
            if statements > 1:
                connection.commit()
    except pymysql.MySQLError as error:
        return error.args[0], changed


def test_sessions_end_between_transactions_and_new_ones_wait_until_the_request_ends(site):
    db1 = site.databases[0]
    paths = [(db1.address, WRITE_PORT), (db1.address6, WRITE_PORT), *((vip, 3306) for vip in site.vips)]
    direct, reader = connect(db1.address, 3306), connect(db1.address)
    reader.begin()
    query(reader, "SELECT COUNT(*) FROM shop.bought")
    with ThreadPoolExecutor(8) as pool:
        with login(db1) as session:
            busy = [pool.submit(write_until_it_fails, connect(*path), 4) for path in paths]
            autocommit = pool.submit(write_until_it_fails, connect(db1.address), 1)
            try:
                assert ask(session, "prepare") == "" and not any(each.done() for each in busy)
                assert ask(session, "drain") == ""
                assert [each.result(5)[1] for each in busy] == [0] * 4
                assert autocommit.result(5)[0] in (1317, 2006, 2013)
            except BaseException:
                db1.stop_keeper()
                raise
            with pytest.raises(pymysql.OperationalError):
                query(reader)
            insert(direct)
            waiting = pool.submit(connect, site.vips[0], 3306)
            assert not accepts(db1.address) and not waiting.done()
        assert query(waiting.result()) == "db1" and accepts(db1.address)


def test_a_transaction_that_outlasts_the_limit_is_named(site):
    db1 = site.databases[0]
    with login(db1) as session, connect(db1.address) as writer:
        assert ask(session, "prepare", 0.5) == ""
        writer.begin()
        insert(writer)
        assert f"(session {writer.thread_id()}, " in ask(session, "drain")


def test_an_application_cannot_request_a_drain(site):
    with login(site.databases[0], "app") as application, login(site.databases[0]) as session:
        keeper_requests.send(application, {"id": 1, "step": "drain"}, within=10)
        assert keeper_requests.read_request(session, within=10) is None


def test_only_sessions_that_change_data_are_long_writers(site):
    db1 = site.databases[0]
    reader, locker, report, writer = connections = [connect(db1.address) for _each in range(4)]
    for connection in connections:
        connection.begin()
    query(reader, "SELECT COUNT(*) FROM shop.bought")
    query(locker, "SELECT n FROM shop.bought WHERE n = 2000000000 FOR UPDATE")
    report._execute_command(pymysql.constants.COMMAND.COM_QUERY, "SELECT SLEEP(4), COUNT(*) FROM shop.bought")
    query(writer, "CREATE TABLE IF NOT EXISTS shop.other (n INT PRIMARY KEY)")
    writer.begin()
    query(writer, "INSERT INTO shop.other VALUES (1)")
    with reader, locker, report, writer, login(db1) as session:
        eventually("it is old", lambda: client_sessions.long_writers(session, 1, within=10))
        found = client_sessions.long_writers(session, 1, within=10)
        assert [(each["thread"], each["user"], each["rows_modified"]) for each in found] == [
            (writer.thread_id(), "app", 1)
        ]
        without_innodb_trx = session.query(client_sessions._LONG_WRITERS_BY_LOCKS, (0,), within=10)
        assert {each["thread"] for each in without_innodb_trx} == {writer.thread_id(), locker.thread_id()}


def test_a_replica_leaves_the_rotation_and_lets_its_readers_finish(site):
    db2 = site.databases[1]
    idle, report = connect(db2.address, 3306), connect(db2.address, 3306)
    answers(db2, "/replica", 200)
    with ThreadPoolExecutor() as pool:
        result = pool.submit(query, report, "SELECT SLEEP(5)")
        try:
            db2.run(*db2.program("drain_replica", "--config", "/etc/keeper.json", "--timeout", "30"))
            assert result.result(1) == 0
            answers(db2, "/replica", 503, "draining")
        finally:
            db2.run("rm", "/run/lossless-mysql-ha/draining.json")
    with pytest.raises(pymysql.OperationalError):
        query(idle)


@pytest.mark.long
def test_cached_indexes_are_found_by_name_and_scanned(site):
    table = "shop.`Bücher-2 x`"
    with login(site.databases[0]) as session:
        for statement in (
            f"DROP TABLE IF EXISTS {table}",
            f"CREATE TABLE {table} (id INT PRIMARY KEY, pad TEXT)",
            f"INSERT INTO {table} WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900)"
            " SELECT i, REPEAT('x', 3000) FROM n",
            f"ANALYZE TABLE {table}",
        ):
            session.execute(statement, within=30)
        cached = [each for each in read_cached(session, within=10) if each["table"].startswith("B")]
        assert {each["table"] for each in cached} == {"Bücher-2 x"}
        session.execute("FLUSH LOCAL STATUS", within=10)
        assert warm_up.warm(session, [{**each, "pages": 10**6} for each in cached], 10, lambda: True) == ""
        assert int(session.one("SHOW STATUS LIKE 'Handler_read_next'", within=10)["Value"]) >= 900
