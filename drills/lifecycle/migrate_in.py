"""A standalone server on a spare host takes writes, and ``migrate_in`` replaces the lab's cluster with its data."""

from __future__ import annotations

import contextlib
import itertools
import threading
import time
from collections.abc import Iterator

import pymysql
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration.preflight import PRIVILEGES
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.accounts import random_password

from drills.comeback.judge import Check, check
from drills.disaster.stage import Stage, settled
from drills.lifecycle import checks
from lab import existing_server, spare_hosts

_OPTIONS = "/etc/mysql/mysql.conf.d/zz-source.cnf"
_START = f"""set -e
printf '[mysqld]\\nautocommit=1\\nbind_address=*\\nserver_id=77\\ngtid_mode=ON\\n' > {_OPTIONS}
printf 'enforce_gtid_consistency=ON\\nbinlog_format=ROW\\nplugin_load_add=mysql_clone.so\\n' >> {_OPTIONS}
mysqld --initialize-insecure --user=mysql --skip-log-bin
systemctl start mysql
"""
_EVENTS = {"nightly": "ENABLED", "of_root": "ENABLED", "paused": "DISABLED"}
_APPLICATION = """CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY);
CREATE TABLE shop.still (id INT PRIMARY KEY, v INT); INSERT INTO shop.still VALUES (1, 1);
CREATE USER shop IDENTIFIED BY '{password}'; GRANT ALL ON shop.* TO shop;
CREATE DEFINER = shop EVENT shop.nightly ON SCHEDULE EVERY 1 DAY DO DO 1;
CREATE EVENT shop.of_root ON SCHEDULE EVERY 1 DAY DO DO 1;
CREATE EVENT shop.paused ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1;
CREATE USER migration IDENTIFIED BY '{password}'; GRANT {privileges} ON *.* TO migration"""


class Application(threading.Thread):
    """Writes to whichever of the addresses accepts it. ``acknowledged``: the address and time of each ID."""

    def __init__(self, addresses: tuple[str, str], password: str) -> None:
        super().__init__(daemon=True)
        self._addresses, self._password, self.ends = addresses, password, threading.Event()
        self.acknowledged: dict[int, tuple[str, float]] = {}

    def run(self) -> None:
        for number in itertools.count(1):
            if self.ends.wait(0.05):
                return
            address = self._addresses[number % 2]
            with contextlib.suppress(pymysql.err.Error), self._connect(address) as connection:
                connection.cursor().execute("INSERT INTO shop.orders VALUES (%s)", (number,))
                connection.commit()
                self.acknowledged[number] = (address, time.time())

    def _connect(self, address: str) -> pymysql.Connection:
        return pymysql.connect(
            host=address,
            user="shop",
            password=self._password,
            ssl={"verify_mode": 0},
            connect_timeout=1,
            read_timeout=5,
        )

    def times(self, address: str) -> list[float]:
        return [at for where, at in list(self.acknowledged.values()) if where == address]


def cut_over(stage: Stage) -> Iterator[Check]:
    servers, lab, password = stage.servers, stage.hosts.lab, random_password()
    (source,) = spare_hosts.create(lab.client, lab.config, lab.where, 1)
    stage.cleanups.append(lambda: spare_hosts.remove(lab.client, lab.config, lab.where))
    address, endpoint = str(lab.where.host(source)), stage.cluster.access.address
    # The members must be able to hold its data, as in docs/migrate-in.md.
    settings = stage.hosts.run(servers.names[0], "cat", existing_server.OWN_FILE, check=False)
    stage.hosts.run(source, "sh", "-c", f'printf "%s\\n" "$1" > {existing_server.OWN_FILE}; {_START}', "sh", settings)
    stage.hosts.sql(source, _APPLICATION.format(password=password, privileges=", ".join(PRIVILEGES)))
    stage.playbooks.variables |= {"mysql_ha_source_host": address, "mysql_ha_source_password": password}
    if stage.hosts.sql(source, "SELECT VERSION()") != stage.hosts.sql(servers.names[0], "SELECT VERSION()"):
        # After the drill major_upgrade, a new host has the older series.
        stage.playbooks.variables["mysql_ha_source_method"] = "mysqldump"
    application = Application((address, endpoint), password)
    application.start()
    try:
        stage.playbooks.run("migrate_in", mysql_ha_restore_confirm=stage.name)
        writable = [name for name in servers.names if stage.hosts.sql(name, "SELECT @@super_read_only") != "1"]
        yield check("read_only", writable, "the members are read-only before the cutover")
        yield checks.refusal(stage.playbooks.attempt("site", "--tags=mysql_ha_replication"), ("replication channels",))

        stage.hosts.sql(source, "SET sql_log_bin = 0; UPDATE shop.still SET v = 2; COMMIT")
        refused = stage.playbooks.attempt("migrate_in", mysql_ha_cut_over=True)
        fenced = ["the source is read-only"] if stage.hosts.sql(source, "SELECT @@read_only") != "0" else []
        yield checks.refusal(refused, ("migration_differs", "still"), fenced)
        stage.hosts.sql(source, "SET sql_log_bin = 0; UPDATE shop.still SET v = 1; COMMIT")

        stage.playbooks.run("migrate_in", mysql_ha_cut_over=True)
    finally:
        application.ends.set()
        application.join()
    yield from _taken_over(stage, application, address, endpoint)
    stage.hosts.sql(
        servers.primary(), "".join(f"DROP EVENT shop.{name};" for name in _EVENTS) + "DROP USER shop, migration"
    )


def _taken_over(stage: Stage, application: Application, address: str, endpoint: str) -> Iterator[Check]:
    servers, before, after = stage.servers, application.times(address), application.times(endpoint)
    outage = min(after, default=0.0) - max(before)
    stage.facts["write_outage_s"] = round(outage, 1)
    yield check("serving", [] if after else ["no write reached the cluster"], f"{outage:.1f} s after the source's last")
    yield check("read_only", [] if outage > 0 else ["both sides took writes"], "the source stopped first")
    servers.catch_up()
    has = {name: set(map(int, stage.hosts.sql(name, "SELECT id FROM shop.orders").split())) for name in servers.names}
    lost = [f"{name} lacks {len(gone)}" for name, ids in has.items() if (gone := set(application.acknowledged) - ids)]
    yield check("rows", lost, f"{len(before)} on the source, {len(after)} on the cluster")
    yield settled("replicated", servers.problems, f"{len(servers.names)} members")
    events = stage.hosts.sql(servers.primary(), "SELECT STATUS FROM information_schema.EVENTS ORDER BY EVENT_NAME")
    yield check("events", [] if events.split() == list(_EVENTS.values()) else [events], ", ".join(_EVENTS))
    yield stage.is_monitored(servers)
    yield stage.archives(servers)
