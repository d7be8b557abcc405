# SPDX-License-Identifier: GPL-3.0-or-later
"""The limits that docs/security.md states for the backup host, a Router host and the network, on real servers."""

from __future__ import annotations

import contextlib

import pymysql
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts, password_hash
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session, StatementFailed

# pylint: disable-next=unused-import
from backup_cluster import PASSWORD, REPOSITORY, cluster, pitr_cluster, streamed  # noqa: F401
from module_runner import Call, play
from waiting import eventually

pytestmark = pytest.mark.long
DENIED = (1044, 1142, 1143, 1227, 1419)
WRITES = (
    *("INSERT INTO trust.t VALUES (2)", "UPDATE trust.t SET id = 2", "DELETE FROM trust.t", "TRUNCATE trust.t"),
    *("DROP TABLE trust.t", "CREATE USER another", "SET GLOBAL log_bin_trust_function_creators = ON"),
    "CREATE TRIGGER trust.g BEFORE INSERT ON trust.t FOR EACH ROW SET NEW.id = 2",
    "CREATE DEFINER = root@localhost EVENT trust.f ON SCHEDULE EVERY 1 DAY DO DELETE FROM trust.t",
)


@pytest.fixture(scope="module")
def servers(pitr_cluster):  # noqa: F811
    pitr_cluster.s1.sql("CREATE DATABASE trust", "CREATE TABLE trust.t (id INT PRIMARY KEY)")
    return pitr_cluster


def connect(servers, user, password):
    login = Login(user, password, ca=str(servers.farm.files / "ca.pem"))
    return contextlib.closing(Session.connect("s1", servers.s1.address, 3306, login, within=30))


def connect_as(servers, duty):
    """Create an account as the roles do, and log in with it."""
    servers.s1.sql("CREATE USER IF NOT EXISTS dba IDENTIFIED BY 'dba'", "GRANT ALL ON *.* TO dba WITH GRANT OPTION")
    with connect(servers, "dba", "dba") as session:
        accounts.ensure(session, accounts.Account(duty, "%", duty), PASSWORD, set_password=False, dry=False, within=30)
    return connect(servers, duty, PASSWORD)


def assert_denied(session, statements):
    for statement in statements:
        with pytest.raises(StatementFailed) as refused:
            session.execute(statement, within=30)
        assert refused.value.errno in DENIED, statement


@pytest.mark.parametrize("duty", [accounts.BACKUP, accounts.STREAM, accounts.REPLICATION, accounts.CLONE])
def test_accounts_of_the_backup_host_cannot_write_rows(servers, duty):
    with connect_as(servers, duty) as session:
        assert_denied(session, WRITES)


def test_backup_account_can_drop_a_trigger_but_not_borrow_the_definer_of_an_event(servers):
    servers.s1.sql(
        "CREATE USER application",
        "CREATE DEFINER = application EVENT trust.e ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1",
        "CREATE TRIGGER trust.audit BEFORE INSERT ON trust.t FOR EACH ROW DO 1",
    )
    with connect_as(servers, accounts.BACKUP) as session:
        session.execute("DROP TRIGGER trust.audit", within=30)
        session.execute("ALTER EVENT trust.e DO DELETE FROM trust.t", within=30)
    assert servers.s1.value("DEFINER FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'trust'") == "backup@%"


def test_router_account_cannot_read_application_tables(servers):
    tables = ("trust.t", "mysql.user", "mysql.slave_master_info", "performance_schema.events_statements_history")
    with connect_as(servers, accounts.ROUTER) as session:
        assert_denied(session, [*WRITES, "SHOW BINLOG EVENTS", *(f"TABLE {table}" for table in tables)])


def test_replication_account_cannot_log_in_without_tls(servers):
    with connect_as(servers, accounts.REPLICATION), pytest.raises(pymysql.OperationalError, match="1045"):
        pymysql.connect(
            host=servers.s1.address, user=accounts.REPLICATION, password=PASSWORD.encode(), ssl_disabled=True
        )


@pytest.mark.parametrize("plugin", ["caching_sha2_password", "sha256_password"])
def test_computed_hashes_are_those_of_the_server(servers, plugin):
    for password in ("a", "Köln $%" * 9, "b" * 32):
        servers.s1.sql("DROP USER IF EXISTS hashed", f"CREATE USER hashed IDENTIFIED WITH {plugin} BY '{password}'")
        stored = servers.s1.value("authentication_string FROM mysql.user WHERE User = 'hashed'")
        assert password_hash.compute(password, password_hash.setting_of(stored)) == stored


def test_donor_gets_its_accounts_from_hashes_and_refuses_a_password_of_the_original(servers):
    done = GtidSet.parse(str(servers.s1.value("@@GLOBAL.gtid_executed")))
    eventually(lambda: done <= streamed(servers))
    issue = "openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=donor"
    scratch.docker(
        "exec", servers.host, "sh", "-c", f"mkdir /srv/donor-tls && cd /srv/donor-tls && {issue} && cp cert.pem ca.pem"
    )
    given = {"into": "/srv/staging", "directory": REPOSITORY, "cluster": "staging", "source_cluster": "scratch"}
    given |= {"hosts": [{"name": "new", "host": "127.0.0.1"}], "port": 3399, "tls_directory": "/srv/donor-tls"}
    (planned,), _printed = play(Call("mysql_restore_cluster", given, host=servers.host))
    assert not planned["failed"], planned
    given |= {"state": "restored", "checkpoint": planned["checkpoint"]}
    given["accounts"] = [{"user": "lossless_clone", "host": "%", "duty": "clone"}]
    (reused, own), printed = play(
        *(
            Call("mysql_restore_cluster", {**given, "passwords": {"clone": each}}, host=servers.host)
            for each in (PASSWORD, "canary")
        )
    )
    assert reused["code"] == "password_reused" and not own["failed"], (reused, own)
    assert "canary" not in printed and "$A$005$" not in printed
    client = ("mysql", "--no-defaults", "-h127.0.0.1", "-P3399", "-ulossless_clone", "-pcanary")
    shown = scratch.docker("exec", servers.host, *client, "-eSHOW GRANTS; SHOW CREATE USER CURRENT_USER")
    assert "BACKUP_ADMIN" in shown and f"REQUIRE SSL PASSWORD EXPIRE INTERVAL {accounts.NOT_LOGGED_YET}" in shown
