# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of ``mysql_account`` through the local socket: the resulting grants and logins."""

from __future__ import annotations

import re
from typing import Any

import pymysql
import pytest
import scratch
from module_runner import Call, play
from waiting import eventually

MODULE = "mysql_account"
PASSWORD = "first'\\canary%s"
NEW = 'second"\\canary{}'
ALL = "*.*"
GRANTS: dict[str, dict[str, str]] = {
    "admin": {
        ALL: "PROCESS, RELOAD, EVENT, SHOW VIEW, REPLICATION CLIENT, CREATE USER, REPLICATION_SLAVE_ADMIN,"
        " SYSTEM_VARIABLES_ADMIN, SESSION_VARIABLES_ADMIN, CONNECTION_ADMIN, SERVICE_CONNECTION_ADMIN, BACKUP_ADMIN,"
        " CLONE_ADMIN, XA_RECOVER_ADMIN, SET_ANY_DEFINER",
        "performance_schema.*": "SELECT",
        "mysql.*": "SELECT",
        "mysql_innodb_cluster_metadata.*": "SELECT",
        "lossless_ha.*": "ALL PRIVILEGES",
    },
    "manager": {
        ALL: "PROCESS, RELOAD, EVENT, REPLICATION CLIENT, CREATE USER, REPLICATION_SLAVE_ADMIN, SYSTEM_VARIABLES_ADMIN,"
        " CONNECTION_ADMIN, SERVICE_CONNECTION_ADMIN, XA_RECOVER_ADMIN, SET_ANY_DEFINER",
        "performance_schema.*": "SELECT",
        "mysql.user": "SELECT (Host, Super_priv, User, account_locked)",
        "mysql.global_grants": "SELECT",
        "mysql.role_edges": "SELECT",
        "mysql.tables_priv": "SELECT (Db, Table_name, Table_priv, User)",
        "lossless_ha.*": "SELECT",
        "lossless_ha.term": "INSERT",
        "lossless_ha.heartbeat": "INSERT, UPDATE",
    },
    "monitor": {
        ALL: "PROCESS, REPLICATION CLIENT, SERVICE_CONNECTION_ADMIN",
        "performance_schema.*": "SELECT",
        "lossless_ha.*": "SELECT",
    },
    "reconcile": {
        ALL: "SELECT, SHOW VIEW, PROCESS, REPLICATION CLIENT, SERVICE_CONNECTION_ADMIN",
        "lossless_ha.differing_table": "CREATE, INSERT, DELETE",
    },
    "keeper": {
        ALL: "REPLICATION CLIENT, SERVICE_CONNECTION_ADMIN, CONNECTION_ADMIN, SYSTEM_VARIABLES_ADMIN, FLUSH_TABLES",
        "performance_schema.*": "SELECT",
        "lossless_ha.*": "SELECT",
        "lossless_ha.heartbeat": "INSERT, UPDATE",
        "lossless_ha.rejoin": "INSERT, UPDATE",
        "mysql.user": "SELECT (Host, Super_priv, User)",
        "mysql.global_grants": "SELECT",
        "mysql.role_edges": "SELECT",
    },
    "clone": {ALL: "BACKUP_ADMIN, SERVICE_CONNECTION_ADMIN"},
    "replication": {ALL: "REPLICATION SLAVE, SERVICE_CONNECTION_ADMIN"},
    "drill": {"lossless_drill.*": "SELECT, INSERT, UPDATE, CREATE, DROP, INDEX, ALTER"},
}


def call(server: scratch.Server, duty: str, check: bool = False, **options: Any) -> Call:
    given = {"user": f"t_{duty}", "duty": duty, "login_unix_socket": "/tmp/mysqld.sock", "ca_cert": "/scratch/ca.pem"}
    return Call(MODULE, {**given, **options}, check, server.container)


def exists(server: scratch.Server, duty: str) -> bool:
    return bool(server.value(f"(SELECT COUNT(*) FROM mysql.user WHERE User = 't_{duty}')"))


def split_privileges(privileges: str) -> set[str]:
    """Split a privilege list, but not at the commas of a column list."""
    return {each.strip() for each in re.split(r",(?![^(]*\))", privileges.replace("`", ""))}


def granted(server: scratch.Server, duty: str) -> dict[str, set[str]]:
    """Return the privileges in SHOW GRANTS, by object."""
    held: dict[str, set[str]] = {}
    for row in server.sql(f"SHOW GRANTS FOR t_{duty}@'%'"):
        line = next(iter(row.values()))
        assert "GRANT OPTION" not in line
        privileges, _on, subject = line.removeprefix("GRANT ").rpartition(" TO ")[0].partition(" ON ")
        held.setdefault(subject.replace("`", ""), set()).update(split_privileges(privileges))
    held[ALL].discard("USAGE")
    return {subject: privileges for subject, privileges in held.items() if privileges}


def expected_grants(server: scratch.Server, duty: str) -> dict[str, set[str]]:
    return {
        subject: split_privileges(server.farm.translate_privileges(privileges))
        for subject, privileges in GRANTS[duty].items()
    }


def logs_in(server: scratch.Server, duty: str, password: str, *, tls: bool = True) -> bool:
    secured: dict[str, Any] = {"ssl": {"ca": str(server.farm.files / "ca.pem")}} if tls else {"ssl_disabled": True}
    try:
        pymysql.connect(host=server.address, port=3306, user=f"t_{duty}", password=password, **secured).close()
    except pymysql.err.OperationalError as error:
        assert error.args[0] in (1045, 2061), error
        return False
    return True


@pytest.fixture
def servers(lossless: Any) -> Any:
    """Return the servers, with the accounts of earlier tests removed."""
    for duty in GRANTS:
        lossless.servers[0].sql(f"DROP USER IF EXISTS t_{duty}@'%'")
    return lossless.servers


def test_each_duty_gets_exactly_its_grants_and_a_second_run_changes_nothing(servers: Any) -> None:
    primary, replica = servers[:2]
    untouched = scratch.snapshot_servers(servers)
    planned, _printed = play(*(call(primary, duty, True, password=PASSWORD) for duty in GRANTS))
    assert scratch.snapshot_servers(servers) == untouched
    calls = [call(primary, duty, password=PASSWORD) for duty in GRANTS]
    results, printed = play(*calls, *calls, call(primary, "monitor"))
    made, again = results[: len(GRANTS)], results[len(GRANTS) : -1]
    assert "canary" not in printed
    assert not results[-1]["failed"] and not results[-1]["changed"], "omitting the password must leave it unchanged"
    for duty, plan, done, second in zip(GRANTS, planned, made, again, strict=True):
        assert plan["changed"] and done["changed"], (duty, done)
        assert (plan["via"], plan["changes"]) == (done["via"], done["changes"]) == ("primary", ["create the account"])
        assert plan["diff"] == done["diff"]
        assert done["diff"]["before"] == "" and f"duty: {duty}" in done["diff"]["after"]
        assert not second["failed"] and not second["changed"], second
        assert granted(primary, duty) == expected_grants(primary, duty)
        assert logs_in(primary, duty, PASSWORD)
        assert not logs_in(primary, duty, PASSWORD, tls=False), "TLS is required"
        assert not logs_in(primary, duty, "wrong")
    eventually(lambda: all(exists(replica, duty) for duty in GRANTS))
    assert granted(replica, "drill") == expected_grants(replica, "drill")


def test_account_password_and_grants_are_fixed_and_dropped_account_is_recreated(servers: Any) -> None:
    primary = servers[0]
    play(call(primary, "monitor", password=PASSWORD))
    primary.sql("GRANT SELECT ON *.* TO t_monitor@'%'", "REVOKE PROCESS ON *.* FROM t_monitor@'%'")
    primary.sql("ALTER USER t_monitor@'%' REQUIRE NONE ACCOUNT LOCK")
    untouched = scratch.snapshot_servers(servers)
    (planned,), _printed = play(call(primary, "monitor", True, password=NEW))
    assert scratch.snapshot_servers(servers) == untouched
    (done, again), printed = play(*[call(primary, "monitor", password=NEW)] * 2)
    assert planned["changes"] == done["changes"]
    assert {"change the TLS requirement", "revoke SELECT on *.*"} < set(done["changes"])
    assert any(change.startswith("grant PROCESS") for change in done["changes"])
    assert not again["changed"]
    assert granted(primary, "monitor") == expected_grants(primary, "monitor")
    locked = primary.sql("SELECT account_locked AS l, ssl_type AS t FROM mysql.user WHERE User = 't_monitor'")[0]
    assert locked["l"] == "Y", "the account lock must be left unchanged"
    assert locked["t"], "TLS is required again"
    assert "canary" not in printed

    primary.sql("ALTER USER t_monitor@'%' ACCOUNT UNLOCK")
    (done, again), printed = play(*[call(primary, "monitor", password="third'canary")] * 2)
    assert done["changes"] == ["set the password"] and "password: changed" in done["diff"]["after"]
    assert not again["changed"] and "canary" not in printed
    assert logs_in(primary, "monitor", "third'canary")
    assert not logs_in(primary, "monitor", NEW)

    primary.sql("DROP USER t_monitor@'%'")
    (missing, refused, back), _printed = play(
        call(primary, "monitor"),
        call(primary, "monitor", password=NEW, state="absent"),
        call(primary, "monitor", password=NEW),
    )
    assert (missing["failed"], missing["code"]) == (True, "password_missing") and missing["next_step"]
    assert refused["failed"] and "state" in refused["msg"], "the module must not remove accounts"
    assert back["changes"] == ["create the account"] and logs_in(primary, "monitor", NEW)


def test_replica_is_unchanged_and_new_server_gets_no_errant_transaction(servers: Any, stray: scratch.Server) -> None:
    replica = servers[1]
    untouched = scratch.snapshot_servers([*servers, stray])
    logged = stray.sql(stray.farm.dialect.binary_log_status)
    (left, planned), _printed = play(
        call(replica, "clone", password=PASSWORD), call(stray, "clone", True, password=PASSWORD)
    )
    assert (left["changed"], left["via"], left["changes"]) == (False, "replication", [])
    assert (planned["changed"], planned["via"]) == (True, "local")
    assert scratch.snapshot_servers([*servers, stray]) == untouched
    (made, again), _printed = play(*[call(stray, "clone", password=PASSWORD)] * 2)
    assert made["changed"] and not again["changed"]
    assert stray.sql(stray.farm.dialect.binary_log_status) == logged, "the change was written to the binlog"
    assert (stray.variable("super_read_only"), stray.variable("read_only")) == ("ON", "ON")
    assert granted(stray, "clone") == expected_grants(stray, "clone") and logs_in(stray, "clone", PASSWORD)
    assert not exists(replica, "clone")


def expired(servers: Any, duty: str) -> list[tuple[Any, ...]]:
    """Return the password_expired flag and the password lifetime in days on each server."""
    asked = f"SELECT password_expired AS flag, password_lifetime AS days FROM mysql.user WHERE User = 't_{duty}'"
    return [tuple(server.sql(asked)[0].values()) for server in servers]


@pytest.mark.parametrize("by_hand", ["N", pytest.param("Y", marks=pytest.mark.long)])
def test_expired_replication_accounts_are_restored_without_blocking(lossless: Any, servers: Any, by_hand: str) -> None:
    primary, *replicas = servers
    play(call(primary, "monitor", password=PASSWORD))
    eventually(lambda: all(exists(replica, "monitor") for replica in replicas))
    for server in servers:
        read_only = server.variable("super_read_only")
        server.sql(
            "SET SESSION sql_log_bin = 0", "SET GLOBAL default_password_lifetime = 365, GLOBAL password_history = 5",
            "SET GLOBAL super_read_only = OFF",
            "UPDATE mysql.user SET password_lifetime = NULL, password_last_changed = NOW() - INTERVAL 366 DAY,"
            f" password_expired = '{by_hand}' WHERE User LIKE 'lossless%' OR User = 't_monitor'",
            "FLUSH LOCAL PRIVILEGES", f"SET GLOBAL super_read_only = {read_only}",
        )  # fmt: skip
    try:
        for replica in replicas:
            replica.sql("STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD")
        eventually(lambda: all(replica.replica()["Last_IO_Errno"] == 1862 for replica in replicas))

        def replication(number: int) -> Call:
            named = {"user": f"lossless_repl_{number}", "password": scratch.REPLICATION_PASSWORD}
            return call(primary, "replication", **named)

        everywhere = [call(server, "monitor", password=PASSWORD) for server in servers]
        results, printed = play(*everywhere, *(replication(replica.number) for replica in replicas))
        assert all(done["changed"] for done in results), results
        # The first replica may have reconnected in time to acknowledge the last change.
        assert [done["via"] for done in results[:-1]] == ["local"] * 4
        assert [done["pending"] for done in results[:-1]] == [True, False, False, True]
        assert "canary" not in printed
        assert all(logs_in(server, "monitor", PASSWORD) for server in servers)

        eventually(lambda: all(replica.replica()["Replica_IO_Running"] == "Yes" for replica in replicas))
        later = [everywhere[0], *(replication(replica.number) for replica in replicas)]
        results, _printed = play(*later, *later)
        assert not any(done["pending"] for done in results)
        assert [done["changed"] for done in results[:2] + results[3:]] == [True, True, False, False, False]
        eventually(lambda: expired(servers, "monitor") == [("N", 0)] * 3)
    finally:
        for server in servers:
            read_only = server.variable("super_read_only")
            server.sql(
                "SET SESSION sql_log_bin = 0", "SET GLOBAL default_password_lifetime = 0, GLOBAL password_history = 0",
                "SET GLOBAL super_read_only = OFF",
                "UPDATE mysql.user SET password_last_changed = NOW(), password_expired = 'N'"
                " WHERE User LIKE 'lossless%'",
                "FLUSH LOCAL PRIVILEGES", f"SET GLOBAL super_read_only = {read_only}",
            )  # fmt: skip
