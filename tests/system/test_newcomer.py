# SPDX-License-Identifier: GPL-3.0-or-later
"""From the README's inventory with one secret to Django's migrations and a CDC reader, through a failover.

The tests build on each other, on spare hosts.
"""

from __future__ import annotations

import os
import re
import secrets
import subprocess
import sys
import zipfile

import pymysql
import pytest

from harness.hosts import Hosts
from harness.playbooks import Playbooks
from harness.second_cluster import SecondCluster
from lab.config import CHECKOUT
from lab.process import wait_until

pytestmark = pytest.mark.long

PACKAGES = ("django==5.2.20", "mysql-replication==1.0.17")
PASSWORD = "it's 100% {not} \\ plain"
CA = "/etc/lossless-mysql-ha/ca"
USERS = [
    {"name": "shop", "password": PASSWORD, "priv": "shop.*:ALL"},
    {"name": "cdc", "password": PASSWORD, "priv": "*.*:REPLICATION SLAVE,REPLICATION CLIENT/shop.*:SELECT"},
]
SETTINGS = """import pymysql
pymysql.install_as_MySQLdb()
INSTALLED_APPS = ["django.contrib." + name for name in ("contenttypes", "auth", "sessions")]
DATABASES = {{"default": {{"ENGINE": "django.db.backends.mysql", "NAME": "shop", "OPTIONS": {login!r}}}}}
"""
READER = """from pymysqlreplication import BinLogStreamReader, row_event
for event in BinLogStreamReader({login!r}, 4242, blocking=True, auto_position={gtids!r}, slave_heartbeat=1,
                                only_events=[row_event.WriteRowsEvent], only_tables=["auth_group"]):
    print(*(row["values"]["name"] for row in event.rows), flush=True)
"""


class Newcomer:
    def __init__(self, place):
        self.place, self.hosts = place, Hosts()
        self.cluster = cluster = SecondCluster(self.hosts, "shop", 3)
        self.variables, groups = cluster.inventory["vars"], cluster.inventory["children"]
        for key in (*cluster.passwords, "mysql_ha_vip_addresses"):
            del self.variables[key]
        self.variables.update(mysql_ha_secret=secrets.token_hex(16), mysql_ha_databases=["shop"], mysql_ha_users=USERS)
        groups["mysql_haproxy"] = groups.pop("mysql_backup")
        self.books = Playbooks(place / "runs", place / "inventory" / "hosts.yml")
        self.environment = {**os.environ, "PYTHONPATH": f"{place}:{place / 'packages'}"}

    def play(self, playbook, *options, fails=False, **variables):
        self.cluster.write_inventory(self.place / "inventory" / "hosts.yml")
        done = self.books.attempt(playbook, *options, **variables)
        assert bool(done.status) == fails, done.output[-4000:]
        assert "100%" not in done.output and self.variables["mysql_ha_secret"] not in done.output
        return done.output

    def login(self, user, host=None):
        address = self.cluster.host(host or self.cluster.backup)["ansible_host"]
        tls = {"ssl_ca": str(self.place / "ca.pem"), "ssl_verify_cert": True, "ssl_verify_identity": True}
        return {"host": address, "port": 3306 if host else 5000, "user": user, "password": PASSWORD, **tls}

    def insert(self, name):
        def attempt():
            try:
                with pymysql.connect(**self.login("shop"), autocommit=True) as connection:
                    connection.query(f"INSERT IGNORE INTO shop.auth_group (name) VALUES ('{name}')")
            except pymysql.OperationalError:
                return False
            return True

        self.until(attempt)

    def status(self):
        return self.hosts.run(self.cluster.control, "mysql-ha", "status", check=False)

    def until(self, holds):
        wait_until(holds, deadline=90, what="the condition", hint=self.status, every=0.5)

    def start_reader(self, host):
        gtids = self.hosts.sql(host, "SELECT @@gtid_executed").replace("\\n", "")
        program = self.place / f"{host}.py"
        program.write_text(READER.format(login=self.login("cdc", host), gtids=gtids))
        with program.with_suffix(".rows").open("w") as rows:
            return subprocess.Popen([sys.executable, program], stdout=rows, env=self.environment)


@pytest.fixture(scope="module")
def new(tmp_path_factory):
    place, pip = tmp_path_factory.mktemp("newcomer"), (sys.executable, "-m", "pip", "-q")
    subprocess.run([*pip, "install", "--target", place / "packages", *PACKAGES], check=True)
    subprocess.run([*pip, "download", "--no-deps", "--dest", place, "ansible==12.3.0"], check=True)
    with zipfile.ZipFile(max(place.glob("ansible-*.whl"))) as wheel:
        wanted = [name for name in wheel.namelist() if name.startswith("ansible_collections/community/mysql/")]
        wheel.extractall(CHECKOUT / "build" / "collections", wanted)
    made = Newcomer(place)
    yield made
    made.cluster.remove()


def test_site_says_how_to_connect_and_django_migrates(new):
    assert f"mysql -h {new.login('shop')['host']} -P 5000 -u shop" in new.play("site")
    (new.place / "ca.pem").write_text(new.hosts.run(new.cluster.control, "cat", f"{CA}/ca.pem"))
    (new.place / "settings.py").write_text(SETTINGS.format(login=new.login("shop")))
    subprocess.run([sys.executable, "-m", "django", "migrate", "--settings=settings"], env=new.environment, check=True)


def test_readers_on_replicas_miss_no_row_and_one_on_the_primary_is_reported(new):
    servers = new.cluster.servers
    old, readers = servers.primary(), [new.start_reader(name) for name in servers.names]
    try:
        new.until(lambda: new.status().count("compressed_binlog_read") == 1)
        new.insert("before")
        new.hosts.run(old, "systemctl", "kill", "--kill-whom=main", "-s", "KILL", "mysql")
        new.insert("after")
        files = [new.place / f"{name}.rows" for name in servers.names if name != old]
        new.until(lambda: all(each.read_text().split() == ["before", "after"] for each in files))
    finally:
        for each in readers:
            each.kill()
            each.wait()
    new.until(lambda: not servers.problems())
    assert servers.primary() != old


def test_lists_drop_nothing_and_change_nothing_twice(new):
    new.hosts.sql(new.cluster.servers.primary(), "GRANT SELECT ON other.* TO shop; ALTER USER shop REQUIRE SSL")
    assert not re.search(r"changed=[1-9]", new.play("site", "--tags", "mysql_ha_applications", "-vvv"))


def test_users_wait_for_acknowledgements(new):
    primary = new.cluster.servers.primary()
    count = "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count"
    new.hosts.sql(primary, f"{count} = 3")
    try:
        assert "would block all logins" in new.play("site", "--tags", "mysql_ha_applications", fails=True)
    finally:
        new.hosts.sql(primary, f"{count} = 1")


def test_secret_is_rotated_and_lost_ca_comes_from_the_vault(new):
    def password():
        return new.hosts.run(new.cluster.servers.names[0], "cat", "/etc/lossless-mysql-ha/keeper.password")

    copy, before = new.hosts.run(new.cluster.control, "cat", f"{CA}/ca-key.pem", f"{CA}/ca.pem"), password()
    new.hosts.run(new.cluster.control, "rm", "-r", CA)
    assert "set mysql_ha_ca" in new.play("site", fails=True)
    new.variables.update(mysql_ha_secret=secrets.token_hex(16), mysql_ha_ca=copy)
    assert "PRIVATE KEY" not in new.play("change_passwords", "--diff")
    assert password() != before
    new.play("switchover")
    new.insert("with the old trust store")
