# SPDX-License-Identifier: GPL-3.0-or-later
"""The write port and the health checks, with a real keeper, kernel and mysqld. This machine is the client."""

from __future__ import annotations

import contextlib
import errno
import json
import select
import socket
import urllib.error
import urllib.request

import pymysql
import pytest

from .scratch import HEALTH_PORT, WRITE_PORT, eventually

LEASE = 1.5
RESET = r"^\((2006|2013),(?!.*timed out)"
"""2006 if the reset precedes the statement, as when it answers the client's delayed TCP acknowledgement."""
FIREWALL = """table inet owner {{
    chain input {{
        type filter hook input priority 10; policy accept;
        ct status dnat accept
        ct state established,related accept
        ct state invalid drop
        ip saddr {client} tcp dport {port} reject with tcp reset
    }}
}}"""
"""Like firewalld's rules, with one port closed to the client."""
OTHER_NAT = "table inet owner { chain nat { type nat hook prerouting priority -100; tcp dport 9 redirect to :10; }; }"


def connect(address, port=WRITE_PORT):
    return pymysql.connect(host=address, port=port, user="app", password="app", read_timeout=10, autocommit=True)


def query(connection, statement="SELECT @@hostname"):
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return (cursor.fetchone() or [None])[0]


def accepts(address, port=WRITE_PORT):
    try:
        connect(address, port).close()
    except pymysql.OperationalError as error:
        assert "refused" in str(error) or error.args[0] in (2006, 2013), error
        return False
    return True


def check(host, path, method="GET"):
    request = urllib.request.Request(f"http://{host.address}:{HEALTH_PORT}{path}", method=method)
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=5) as reply:
            return reply.status, json.loads(reply.read() or "{}")
    except urllib.error.HTTPError as reply:
        return reply.code, json.loads(reply.read() or "{}")


def answers(host, path, code, reason=None):
    def holds():
        status, body = check(host, path)
        return status == code and reason in (None, body["reason_code"])

    eventually(f"{host.name}{path} answers {code} {reason or ''}", holds, 10)


def app_sessions(host):
    return int(host.sql("SELECT COUNT(*) FROM performance_schema.processlist WHERE USER = 'app'"))


def test_write_port_is_open_only_on_the_lease_holder_for_ipv4_ipv6_and_local_clients(site):
    db1, db2, _db3 = site.databases
    for address in (db1.address, db1.address6, *site.vips):
        with connect(address) as connection:
            assert query(connection) == "db1"
    assert not accepts(db2.address) and not accepts(db2.address6)
    for address in ("127.0.0.1", "::1", db1.address):
        local = ("mysql", f"-h{address}", f"-P{WRITE_PORT}", "-uapp", "-papp", "-BNe", "SELECT USER()")
        assert db1.run(*local) == f"app@{address}"


def test_switchover_resets_idle_write_port_connections_and_keeps_direct_ones(site):
    db1, db2, _db3 = site.databases
    idle, direct = [connect(db1.address), connect(db1.address6)], connect(db1.address, 3306)
    db1.sql("SET GLOBAL super_read_only=1")
    for connection in idle:
        assert select.select([connection._sock], [], [], 5)[0], "the idle client was not told"
        assert connection._sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == errno.ECONNRESET
    assert query(direct) == "db1"
    eventually("mysqld has ended the two sessions", lambda: app_sessions(db1) == 1, 5)
    direct.close()
    answers(db1, "/primary", 503)
    site.promote(db2)
    answers(db2, "/primary", 200)
    assert accepts(db2.address) and not accepts(db1.address)


@pytest.mark.parametrize("signal", ["STOP", pytest.param("KILL", marks=pytest.mark.long)])
def test_kernel_closes_the_write_port_of_a_frozen_or_killed_keeper_and_blocks_late_replies(site, signal):
    db1 = site.databases[0]
    waiting = [connect(db1.address), connect(db1.address6)]
    idle = [connect(db1.address), connect(db1.address6)]
    db1.signal(signal, "keeper")
    for connection in waiting:
        connection._execute_command(pymysql.constants.COMMAND.COM_QUERY, f"SELECT SLEEP({LEASE + 0.1})")
    assert select.select([connection._sock for connection in waiting], [], [], LEASE + 1.5)[0] == []
    for connection in idle:
        with pytest.raises(pymysql.OperationalError, match=RESET):
            query(connection)
    assert not accepts(db1.address) and not accepts(db1.address6)
    assert accepts(db1.address, 3306)
    assert check(db1, "/primary")[0] == 503
    # As systemd does after the process has ended, or after its watchdog has killed it.
    db1.run(*db1.keeper("--config", "/etc/keeper.json", "--release"))
    for connection in waiting:
        with pytest.raises(pymysql.OperationalError, match=RESET):
            connection._read_query_result()
    assert "lossless_mysql_ha" not in db1.run("nft", "list", "tables")


def test_ruleset_flush_ends_connections_even_if_another_table_keeps_nat_active(site):
    db1 = site.databases[0]
    db1.run("nft", "-f", "-", stdin=OTHER_NAT)
    idle, waiting = connect(db1.address), connect(db1.address)
    waiting._read_timeout = 2
    waiting._execute_command(pymysql.constants.COMMAND.COM_QUERY, "SELECT SLEEP(1)")
    db1.signal("STOP", "keeper")
    db1.run("nft", "-f", "-", stdin=f"flush ruleset\n{OTHER_NAT}")
    assert not accepts(db1.address)
    with pytest.raises(pymysql.OperationalError, match=RESET):
        query(idle)
    with pytest.raises(pymysql.OperationalError, match="2013"):
        waiting._read_query_result()


@pytest.mark.parametrize("command", ["flush ruleset", "flush table inet lossless_mysql_ha"])
def test_keeper_restores_flushed_nftables_rules(site, command):
    db1 = site.databases[0]
    db1.run("nft", command)
    eventually("the write port is open again", lambda: accepts(db1.address), 3)


def test_host_firewall_filters_the_write_port_and_the_mysql_port_separately(site):
    db1, gateway = site.databases[0], site.v4[1]
    for closed, other in ((3306, WRITE_PORT), (WRITE_PORT, 3306)):
        db1.run("nft", "-f", "-", stdin=FIREWALL.format(client=gateway, port=closed))
        assert accepts(db1.address, other) and not accepts(db1.address, closed)
        db1.run("nft", "delete table inet owner")


def test_one_source_port_can_be_used_for_both_ports_at_once(site):
    db1 = site.databases[0]
    for ports in ((3306, WRITE_PORT), (WRITE_PORT, 3306)):
        source, connections = 0, []
        for port in ports:
            sock = socket.socket()
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            sock.bind(("", source))
            source = sock.getsockname()[1]
            sock.settimeout(3)
            sock.connect((db1.address, port))
            connections.append(pymysql.connect(user="app", password="app", host=db1.address, defer_connect=True))
            connections[-1].connect(sock)
        assert len({query(connection, "SELECT CONNECTION_ID()") for connection in connections}) == 2
        for connection in connections:
            connection.close()


@pytest.mark.long
def test_write_port_in_use_is_reported_and_opened_once_it_is_free(site):
    db1 = site.databases[0]
    db1.stop_keeper()
    db1.start("squatter", "python3", "-m", "http.server", str(WRITE_PORT))
    eventually("it listens", lambda: db1.run("ss", "-Hltn", "sport", "=", f":{WRITE_PORT}"))
    db1.start_keeper()
    try:
        answers(db1, "/primary", 503, "write_port_closed")
        assert [(p["code"], p["blocks_writes"]) for p in db1.status()["problems"]] == [("write_port_failed", True)]
    finally:
        db1.signal("TERM", "squatter")
    answers(db1, "/primary", 200)
    assert accepts(db1.address)


@pytest.mark.long
def test_self_check_detects_firewall_rules_that_block_the_write_port(site):
    db1 = site.databases[0]
    db1.stop_keeper()
    db1.run("nft", "table inet owner { chain raw { type filter hook input priority 0; tcp dport 3307 reject; }; }")
    db1.start_keeper()
    eventually("it is reported", lambda: "does not reach mysqld" in str(db1.status()["problems"]), 15)


def test_health_checks_report_primary_and_replica_roles(site):
    db1, db2, _db3 = site.databases
    answers(db2, "/replica?lag=5s", 200)
    for method in ("GET", "HEAD", "OPTIONS"):
        paths = ("/primary", "/replica", "/read-only", "/health")
        assert [check(db1, path, method)[0] for path in paths] == [200, 503, 200, 200]
        assert [check(db2, path, method)[0] for path in paths] == [503, 200, 200, 200]


@pytest.mark.long
def test_replica_health_check_fails_if_lagging_stopped_delayed_unverified_or_out_of_service(site):
    db1, db2, _db3 = site.databases
    with contextlib.closing(connect(db2.address, 3306)) as holder:
        query(holder, "LOCK TABLES shop.bought READ")
        db1.sql("INSERT INTO shop.bought VALUES (-1); DELETE FROM shop.bought WHERE n = -1")
        answers(db2, "/replica?lag=1500ms", 503, "lagging")
        assert check(db2, "/replica")[0] == 200
    answers(db2, "/replica?lag=1500ms", 200)
    db2.sql("STOP REPLICA SQL_THREAD")
    answers(db2, "/replica", 503, "applier_stopped")
    db2.sql("CHANGE REPLICATION SOURCE TO SOURCE_DELAY=60; START REPLICA")
    answers(db2, "/replica", 503, "delayed")
    db2.sql("STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0; START REPLICA")
    db1.sql(f"INSERT INTO lossless_ha.rejoin VALUES ('{site.uuid(db2)}', 1, 'pending', '', '', '', NOW())")
    answers(db2, "/replica", 503, "unverified")
    out = "UPDATE lossless_ha.term SET members = JSON_SET(members, '$[1].out', '{}') ORDER BY revision DESC LIMIT 1;"
    db1.sql("DELETE FROM lossless_ha.rejoin;" + out.format("Wartung größer"))
    answers(db2, "/replica", 503, "out_of_service")
    db1.sql(out.format(""))
    answers(db2, "/replica", 200)
