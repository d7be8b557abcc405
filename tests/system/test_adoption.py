# SPDX-License-Identifier: GPL-3.0-or-later
"""``site`` adopts a primary and a replica that are in use. The tests build on each other, on spare hosts."""

from __future__ import annotations

import time

import pytest

from drills.lifecycle.source_server import SOURCE, Application
from harness.hosts import Hosts
from harness.playbooks import Playbooks, last_failure
from harness.second_cluster import SecondCluster

pytestmark = pytest.mark.long

PASSWORD = "canary-of-the-owner"
START = """set -e
printf '%s\\n' '[mysqld]' 'bind_address=*' "server_id=$1" gtid_mode=ON enforce_gtid_consistency=ON relay_log=relay \\
  > /etc/mysql/mysql.conf.d/owner.cnf
mysqld --initialize-insecure --user=mysql --skip-log-bin
systemctl start mysql
"""
PRIMARY = f"""CREATE DATABASE shop; CREATE TABLE shop.orders (id INT); CREATE TABLE shop.old (id INT) ENGINE = MyISAM;
CREATE USER shop IDENTIFIED BY '{PASSWORD}', report@web1; GRANT INSERT, REPLICATION SLAVE ON *.* TO shop;
INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so';
SET GLOBAL rpl_semi_sync_source_timeout = 700, GLOBAL rpl_semi_sync_source_enabled = ON"""
REPLICA = """FLUSH PRIVILEGES; SET PERSIST read_only = ON; CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (other);
CHANGE REPLICATION SOURCE TO SOURCE_HOST = '{}', SOURCE_USER = 'shop', SOURCE_PASSWORD = '{}', SOURCE_SSL = 1,
SOURCE_AUTO_POSITION = 1; START REPLICA"""


class Owner:
    def __init__(self, place):
        self.hosts = Hosts()
        self.cluster = cluster = SecondCluster(self.hosts, "shop", 2)
        self.names = self.primary, self.replica = cluster.servers.names
        for group in ("mysql_backup", "mysql_manager"):
            del cluster.inventory["children"][group]
        cluster.inventory["vars"]["server_relay_log_basename"] = "relay"
        self.books = Playbooks(place / "runs", cluster.write_inventory(place / "inventory" / "hosts.yml"))
        for number, name in enumerate(self.names, 1):
            self.hosts.run(name, "sh", "-c", START, "sh", str(number))
        first, second = (cluster.host(name)["ansible_host"] for name in self.names)
        self.hosts.sql(self.primary, PRIMARY)
        self.hosts.sql(self.replica, REPLICA.format(first, PASSWORD))
        self.application = Application((first, 3306), (second, 3306), PASSWORD)

    def site(self, **variables):
        return self.books.attempt("site", mysql_ha_restart_primary=True, **variables)

    def fingerprint(self):
        script = "pidof mysqld; find /etc/mysql /etc/systemd/system -type f | sort | xargs md5sum"
        return [self.hosts.run(name, "sh", "-c", script) for name in self.names]


@pytest.fixture(scope="module")
def owner(tmp_path_factory):
    made = Owner(tmp_path_factory.mktemp("adoption"))
    with made.application:
        yield made
    made.cluster.remove()


def test_all_obstacles_are_listed_before_any_change(owner):
    before = owner.fingerprint()
    failure = last_failure(owner.site().output)
    for named in ("shop.old", "report@web1", "errant_transactions", "replication_filters", "RESET PERSIST read_only"):
        assert named in failure, failure
    assert owner.fingerprint() == before


def test_primary_takes_writes_after_a_late_refusal(owner):
    sql, began = owner.hosts.sql, time.time()
    sql(owner.primary, "ALTER TABLE shop.old ENGINE = InnoDB; ALTER USER report@web1 ACCOUNT LOCK")
    sql(owner.primary, f"SET gtid_next = '{sql(owner.replica, 'SELECT @@server_uuid')}:1'; BEGIN; COMMIT")
    sql(owner.replica, "RESET PERSIST read_only")
    sql(owner.replica, "STOP REPLICA; CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (); START REPLICA")
    failure = last_failure(owner.site(replication_admin_password="not-the-admin-password").output)
    assert "member_does_not_answer" in failure, failure
    query = "SELECT @@skip_replica_start, @@read_only, @@rpl_semi_sync_source_enabled, @@rpl_semi_sync_source_timeout"
    assert sql(owner.primary, query).split() == ["1", "0", "1", "700"]
    moved = owner.application.moved(began, SOURCE)
    print(moved["said"])
    assert moved["holds"]


def test_next_run_finishes_under_writes(owner):
    done = owner.site()
    assert not done.status, last_failure(done.output)
    assert owner.hosts.sql(owner.replica, "SELECT DISTINCT proof FROM lossless_ha.term") == "proven"
    for each in (owner.application.moved(done.began, SOURCE), owner.application.is_on(owner.hosts, *owner.names)):
        print(each["said"])
        assert each["holds"]
