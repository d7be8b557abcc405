# SPDX-License-Identifier: GPL-3.0-or-later
"""The command of docs/uninstall.md. The lab is deployed again afterwards."""

import contextlib
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from harness.cluster import Cluster
from harness.playbooks import Playbooks, last_failure
from harness.servers import Servers
from lab.process import wait_until

pytestmark = [pytest.mark.lab, pytest.mark.long]

COUNT = "SELECT COUNT(*) FROM kept.t"
LEFT = (
    "(systemctl list-units --plain; ps -eo args; nft list tables) | grep 'lossless.mysql.ha' | grep -v 'grep\\|slice'"
)
APPLIER = "SELECT SERVICE_STATE FROM performance_schema.replication_applier_status"
WRITTEN_EVERY_SECOND = """CREATE DATABASE broken; CREATE TABLE broken.t (id INT PRIMARY KEY);
CREATE EVENT broken.e ON SCHEDULE EVERY 1 SECOND DO TRUNCATE TABLE broken.t"""
PASSWORD = "Kept-after-uninstall-1"
APPLICATION = f"""CREATE TABLE kept.written (id INT AUTO_INCREMENT PRIMARY KEY);
CREATE USER kept IDENTIFIED BY '{PASSWORD}'; GRANT INSERT ON kept.* TO kept"""


@contextlib.contextmanager
def writing(cluster, name):
    """Commit on one connection to the server's own address, and fail at the first error. Yield the commits' times."""
    (member,) = (each for each in cluster.access.members if each.name == name)
    stop, committed = threading.Event(), []
    login = {"user": "kept", "password": PASSWORD, "ssl_ca": cluster.access.ca, "read_timeout": 60}

    def write(connection):
        while not stop.wait(0.05):
            connection.query("INSERT INTO kept.written VALUES ()")
            connection.commit()
            committed.append(time.monotonic())

    with (
        pymysql.connect(host=member.host, port=member.replication_port, **login) as client,
        ThreadPoolExecutor() as pool,
    ):
        done = pool.submit(write, client)
        try:
            yield committed
        finally:
            stop.set()
        done.result()


@pytest.fixture
def cluster():
    opened = Cluster.open()
    opened.repair()
    return opened


def check(cluster, directory):
    return Playbooks(directory).attempt("uninstall", "--check", mysql_ha_uninstall=cluster.access.cluster)


def test_an_account_that_defines_an_event_is_not_dropped(cluster, tmp_path):
    hosts, primary = cluster.hosts, cluster.primary().name
    event = "CREATE DEFINER = lossless_admin EVENT defined.nightly ON SCHEDULE EVERY 1 DAY DO DO 1"
    hosts.sql(primary, f"CREATE DATABASE defined; {event}")
    try:
        refused = check(cluster, tmp_path)
        assert refused.status and "event defined.nightly (lossless_admin@%)" in last_failure(refused.output)
        hosts.sql(primary, "ALTER DEFINER = root@localhost EVENT defined.nightly ENABLE")
        assert check(cluster, tmp_path).status == 0
    finally:
        hosts.sql(primary, "DROP DATABASE defined")


def test_a_server_that_only_the_collection_leads_to_its_settings_is_refused(cluster, tmp_path):
    hosts, name = cluster.hosts, cluster.access.members[-1].name
    hosts.run(name, "sh", "-c", "mv /etc/mysql/my.cnf /etc/mysql/saved && echo [client] >/etc/mysql/my.cnf")
    try:
        refused = check(cluster, tmp_path)
    finally:
        hosts.run(name, "mv", "/etc/mysql/saved", "/etc/mysql/my.cnf")
    assert refused.status and "no my.cnf includes" in last_failure(refused.output)


def test_a_replica_that_does_not_replicate_is_reported(cluster, tmp_path):
    hosts, primary = cluster.hosts, cluster.primary().name
    replica = next(each.name for each in cluster.access.members if each.name != primary)
    hosts.sql(primary, WRITTEN_EVERY_SECOND)
    Servers(hosts, [primary, replica]).catch_up()
    try:
        hosts.inject(replica, "applier_error", {"table": "broken.t"})
        wait_until(lambda: hosts.sql(replica, APPLIER) == "OFF", deadline=60, what="the error", hint=replica)
        output = " ".join(check(cluster, tmp_path).output.split())
    finally:
        hosts.heal()
        hosts.sql(primary, "DROP DATABASE broken")
    assert re.findall(r"(\S+) does not replicate", output) == [replica]
    assert len(re.findall(r"certificate of \S+ expires", output)) == len(cluster.access.members)


def test_the_servers_go_on_without_the_collection(cluster, tmp_path):
    playbooks = Playbooks(tmp_path)
    hosts, primary, names = cluster.hosts, cluster.primary().name, [m.name for m in cluster.access.members]
    hosts.sql(primary, "CREATE DATABASE kept; CREATE TABLE kept.t (id INT PRIMARY KEY); INSERT INTO kept.t VALUES (1)")
    hosts.sql(primary, APPLICATION)
    assert playbooks.attempt("uninstall", mysql_ha_uninstall="another").status
    playbooks.variables["mysql_ha_uninstall"] = cluster.access.cluster
    assert "zz-server.cnf" in playbooks.run("uninstall", "--check").output
    assert cluster.observe()[1].verdict == "lossless"
    pids = [hosts.run(name, "pgrep", "-x", "mysqld") for name in names]

    replica = next(name for name in names if name != primary)
    with writing(cluster, primary) as committed:
        assert playbooks.attempt(
            "uninstall", kill_when=lambda: hosts.run(replica, "find", "/etc/mysql", "-name", "zz-server.cnf")
        ).killed
        playbooks.run("uninstall")
    assert not re.search(r"changed=[1-9]", playbooks.run("uninstall").output)

    assert [hosts.run(name, "pgrep", "-x", "mysqld") for name in names] == pids
    assert {hosts.run(name, "sh", "-c", LEFT, check=False) for name in hosts.names} == {""}
    for name in (primary, *(name for name in names if name != primary)):
        hosts.run(name, "systemctl", "restart", "mysql")
    hosts.sql(primary, "INSERT INTO kept.t VALUES (2)")
    for name in names:
        wait_until(lambda name=name: hosts.sql(name, COUNT) == "2", deadline=60, what="the second row", hint=name)
        assert hosts.sql(name, "SELECT COUNT(*) FROM kept.written") == str(len(committed)) != "0"
        assert hosts.sql(name, "SELECT @@read_only, @@log_bin").split() == [str(int(name != primary)), "1"]
        assert not hosts.sql(
            name, "SHOW DATABASES LIKE 'lossless%'; SELECT 1 FROM mysql.user WHERE User = 'lossless_admin'"
        )
        hosts.run(name, "sh", "-c", "rm /etc/mysql/*/zz-server.cnf /etc/systemd/system/mysql.service.d/server.conf")

    hosts.sql(primary, "DROP DATABASE kept; DROP USER kept")
    Playbooks(tmp_path).run("site", mysql_ha_restart_primary=True)
    assert cluster.primary().name == primary
