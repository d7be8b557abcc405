# SPDX-License-Identifier: GPL-3.0-or-later
"""A healthy primary that commits nothing for a while, because of a large transaction or a backup lock.

The application host loads data through the VIP, and a concurrent session must not be affected.
"""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from .scratch import Client, Host, Site, eventually
from .test_fencing import CUT_OFF_ENTIRELY
from .test_keeper import BOUND, SUSPENSION, WITHIN, both, dropped, measured

Record = Callable[[str, object], None]
ROW = 500_000

READER = r"""
import json, select, sys, time, pymysql
def say(what, error=None):
    print(json.dumps({"at": time.time(), "what": what, "error": error}), flush=True)
try:
    connection = pymysql.connect(host=sys.argv[1], user="app", password="app", connect_timeout=5, autocommit=True)
    say("connected")
    while not select.select([sys.stdin], [], [], 0.1)[0]:
        with connection.cursor() as cursor:
            cursor.execute("SELECT COUNT(*) FROM shop.bought")
        say("read")
except (pymysql.err.MySQLError, OSError) as error:
    say("error", error.args[0] if error.args else str(error))
"""
"""A session that reads through the VIP and does not reconnect when it breaks."""

LOADER = r"""
import json, sys, time, pymysql
address, rows, size = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
connection = pymysql.connect(host=address, user="app", password="app", connect_timeout=5)
with connection.cursor() as cursor:
    cursor.execute("CREATE TABLE IF NOT EXISTS shop.load_ (n INT PRIMARY KEY AUTO_INCREMENT, v LONGBLOB NOT NULL)")
    for _number in range(rows):
        cursor.execute("INSERT INTO shop.load_ (v) SELECT REPEAT(RANDOM_BYTES(500), %s)", (size // 500,))
    began = time.time()
    connection.commit()
    print(json.dumps(time.time() - began))
    cursor.execute("DROP TABLE shop.load_")
"""


def undisturbed(site: Site, reader: Client, since: float) -> None:
    """Assert that the session is still alive, the VIP stayed, and no session was ended."""
    reader.goes_on(5)
    events = reader.end()
    assert [e for e in events if e["what"] not in ("connected", "read")] == []
    assert both(site, ["db1"])
    journal = site.databases[0].journal()
    assert "released on" not in journal
    assert "ending application sessions" not in journal
    assert site.databases[0].dropped_at(site.vips[0], since) is None


@pytest.mark.parametrize("compressed", ["ON", "OFF"])
def test_transaction_of_100_mb_does_not_disturb_clients(site: Site, record_property: Record, compressed: str) -> None:
    began = time.time()
    reader = site.client(READER, site.vips[0])
    reader.meets("read")
    site.databases[0].sql(f"SET GLOBAL binlog_transaction_compression = {compressed}")
    took = json.loads(site.app.run("python3", "-c", LOADER, site.vips[0], str(10**8 // ROW), str(ROW)))
    measured(record_property, f"the commit of 100 MB, compression {compressed}", took)
    undisturbed(site, reader, began)


@contextmanager
def locked(host: Host, seconds: int) -> Iterator[subprocess.Popen[str]]:
    """Hold the global read lock, as a backup does, so that nothing commits."""
    command = ["docker", "exec", "-i", host.container, "mysql", "-uroot", "-S/tmp/mysqld.sock", "-BN"]
    backup = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    assert backup.stdin
    backup.stdin.write(f"FLUSH TABLES WITH READ LOCK; SELECT SLEEP({seconds}); UNLOCK TABLES;")
    backup.stdin.close()
    try:
        yield backup
    finally:
        # The session keeps sleeping without its client, and holds the lock.
        host.sql(
            host.sql(
                "SELECT CONCAT('KILL ', ID, ';') FROM performance_schema.processlist WHERE INFO LIKE '%SLEEP(%'"
                " AND ID <> CONNECTION_ID()"
            )
        )
        backup.kill()
        backup.wait(30)


def confirmed_by_replicas(host: Host) -> Any:
    status = host.status()
    return status["reason_code"] == "lease_vouched" and status["lease_age"] > 2 * BOUND


def test_backup_read_lock_disconnects_no_client(site: Site, record_property: Record) -> None:
    host, began = site.databases[0], time.time()
    reader = site.client(READER, site.vips[0])
    reader.meets("read")
    with locked(host, 5) as backup:
        eventually("the semi-sync replicas confirm the lease", lambda: confirmed_by_replicas(host), within=WITHIN)
        backup.wait(60)
    undisturbed(site, reader, began)


def test_primary_isolated_during_a_lock_releases_the_vip_within_the_bound(site: Site, record_property: Record) -> None:
    host = site.databases[0]
    with locked(host, 60):
        eventually("the semi-sync replicas confirm the lease", lambda: confirmed_by_replicas(host), within=WITHIN)
        cut = time.time()
        for replica in site.databases[1:]:
            replica.run("nft", "-f", "-", stdin=CUT_OFF_ENTIRELY)
        eventually("the VIP is released", lambda: both(site, []), within=WITHIN)
        measured(record_property, "from the partition to no holder", dropped(site, cut), BOUND + SUSPENSION + 0.5)


def test_failover_during_a_lock_releases_the_vip_within_the_bound(site: Site, record_property: Record) -> None:
    host = site.databases[0]
    with locked(host, 60):
        eventually("the semi-sync replicas confirm the lease", lambda: confirmed_by_replicas(host), within=WITHIN)
        for replica in site.databases[1:]:
            replica.sql("STOP REPLICA IO_THREAD")
        frozen = time.time()
        eventually("the VIP is released", lambda: both(site, []), within=WITHIN)
        measured(record_property, "from stopping the receivers to no holder", dropped(site, frozen - 0.5) - 0.5, BOUND)
