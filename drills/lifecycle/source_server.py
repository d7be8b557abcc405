"""A standalone server on a spare host, and an application that writes to it or to the cluster."""

from __future__ import annotations

import contextlib
import itertools
import re
import threading
import time
from collections.abc import Sequence
from typing import NamedTuple

import pymysql
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect, version_tuple
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.tls import unverified_context

from drills.core.checks import Check, check
from harness.hosts import Hosts
from lab import existing_server, spare_hosts
from lab.config import CHECKOUT
from lab.process import wait_until

SOURCE, CLUSTER = "source", "cluster"
EVENTS = {"nightly": "ENABLED", "of_root": "ENABLED", "paused": "DISABLED"}
_START = f"""set -e
printf '%s\\n' "$1" > {existing_server.OWN_FILE}
printf '[mysqld]\\nbind_address=*\\nserver_id=77\\n%s\\n' "$2" > /etc/mysql/mysql.conf.d/zz-source.cnf
mysqld --initialize-insecure --user=mysql --skip-log-bin --autocommit=ON
systemctl start mysql
"""
_APPLICATION = """CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY);
CREATE TABLE shop.still (id INT PRIMARY KEY, v INT); INSERT INTO shop.still VALUES (1, 1);
CREATE USER shop IDENTIFIED BY '{password}'; GRANT ALL ON shop.* TO shop;
CREATE DEFINER = shop EVENT shop.nightly ON SCHEDULE EVERY 1 DAY DO DO 1;
CREATE EVENT shop.of_root ON SCHEDULE EVERY 1 DAY DO DO 1;
CREATE EVENT shop.paused ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1;
CREATE USER migration IDENTIFIED BY '{password}' REQUIRE SSL; GRANT {privileges} ON *.* TO migration"""


def create(hosts: Hosts, password: str, options: Sequence[str] = (), settings: str = "") -> str:
    """Start the source, and return the name of its host. ``settings``: an option file that ``options`` override."""
    page = (CHECKOUT / "docs" / "migrate-in.md").read_text()
    privileges = re.findall(r"GRANT (.+?) ON \*\.\* TO migration", page, re.DOTALL)[0]
    (name,) = spare_hosts.create(hosts.lab.client, hosts.lab.config, hosts.lab.where, 1)
    hosts.run(name, "sh", "-c", _START, "sh", settings, "\n".join(options))
    hosts.sql(name, _APPLICATION.format(password=password, privileges=privileges))
    return name


def allow_rollback(hosts: Hosts, name: str) -> None:
    definer = Dialect(version_tuple(hosts.sql(name, "SELECT VERSION()"))).set_definer_privilege
    hosts.sql(name, f"GRANT RELOAD, REPLICATION_SLAVE_ADMIN, SYSTEM_USER, {definer} ON *.* TO migration")


def runs_events(hosts: Hosts, name: str) -> Check:
    query = "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'shop' ORDER BY EVENT_NAME"
    found = hosts.sql(name, query).split()
    return check("events", [] if found == list(EVENTS.values()) else found, f"{', '.join(EVENTS)} on {name}")


class Write(NamedTuple):
    number: int
    side: str
    began: float
    ended: float


class Application:
    """Keeps trying to write to both sides, each time on a new connection. ``acknowledged`` lists what succeeded."""

    def __init__(self, source: tuple[str, int], cluster: tuple[str, int], password: str) -> None:
        self._password, self._ends, self._numbers = password, threading.Event(), itertools.count(1)
        self._threads = [
            threading.Thread(target=self._write, args=each) for each in ((SOURCE, *source), (CLUSTER, *cluster))
        ]
        self.acknowledged: list[Write] = []

    def __enter__(self) -> Application:
        for each in self._threads:
            each.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._ends.set()
        for each in self._threads:
            each.join()

    def _write(self, side: str, host: str, port: int) -> None:
        tls = unverified_context("", "")
        while not self._ends.wait(0.1):
            number = next(self._numbers)
            with (
                contextlib.suppress(pymysql.err.Error),
                pymysql.connect(
                    host=host,
                    port=port,
                    user="shop",
                    password=self._password,
                    ssl=tls,
                    connect_timeout=1,
                    read_timeout=5,
                    write_timeout=5,  # also that of the TLS handshake
                ) as connection,
            ):
                began = time.time()
                connection.cursor().execute("INSERT INTO shop.orders VALUES (%s)", (number,))
                connection.commit()
                self.acknowledged.append(Write(number, side, began, time.time()))

    def _since(self, moment: float) -> list[Write]:
        return sorted((each for each in self.acknowledged[:] if each.began > moment), key=lambda each: each.ended)

    def wait(self, side: str) -> None:
        """:raises LabError: that side takes no write."""
        now = time.time()
        wait_until(
            lambda: any(each.side == side for each in self._since(now)),
            deadline=60,
            what=f"a write on the {side}",
            hint="see the output of the last playbook",
        )

    def longest_pause(self, since: float) -> float:
        moments = [since, *(each.ended for each in self._since(since))]
        return round(max(later - earlier for earlier, later in itertools.pairwise(moments)), 2)

    def moved(self, since: float, *sides: str) -> Check:
        """Check that the writes went to these sides, in this order."""
        self.wait(sides[-1])
        seen = tuple(side for side, _writes in itertools.groupby(each.side for each in self._since(since)))
        said = f"writes went to: {', '.join(seen[:9])}; the longest pause was {self.longest_pause(since)} s"
        return check("read_only", [] if seen == sides else [said], said)

    def is_on(self, hosts: Hosts, *names: str) -> Check:
        """Check that these servers have, or soon get, every write that was acknowledged so far."""
        numbers, deadline = {each.number for each in self.acknowledged[:]}, time.monotonic() + 30
        while True:
            has = {name: set(map(int, hosts.sql(name, "SELECT id FROM shop.orders").split())) for name in names}
            lost = [f"{name} lacks {len(numbers - ids)}" for name, ids in has.items() if numbers - ids]
            if not lost or time.monotonic() > deadline:
                return check("rows", lost, f"{len(numbers)} on {len(names)} servers")
            time.sleep(0.5)
