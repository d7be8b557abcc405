# SPDX-License-Identifier: GPL-3.0-or-later
"""A replica pair under writes and a backup host. Each test file that imports the fixtures gets its own.

The backup host is a container with the image's mysqld and clients.
"""

from __future__ import annotations

import base64
import json
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pymysql
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import manifest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import table_checksums
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session
from containers import WITHOUT_SYNC
from module_runner import ROOT
from replica_pair import Pair
from waiting import eventually

PASSWORD = "backup'canary\\\"%s"
KEY = base64.b64encode(bytes(range(32))).decode()
REPOSITORY = "/srv/backup"
TABLES = (
    "CREATE DATABASE app",
    "CREATE TABLE app.written (id INT AUTO_INCREMENT PRIMARY KEY, v VARCHAR(40))",
    "CREATE TABLE app.odd (a FLOAT, b BIT(3), c JSON, d BLOB, e TEXT, g INT AS (a + 1))",
    "INSERT INTO app.odd (a, b, c, d, e) VALUES (0.1, 5, '{\"x\": \"(\"}', X'00275C0A28', '\\'),(\\n`\\\\'),"
    " (0.1, 5, '{\"x\": \"(\"}', X'00275C0A28', '\\'),(\\n`\\\\'), (NULL, NULL, NULL, NULL, '')",
    "CREATE TABLE app.large (id INT AUTO_INCREMENT PRIMARY KEY, body LONGTEXT)",
    "INSERT INTO app.large (body) VALUES " + ", ".join(["(REPEAT('(x', 400000))"] * 8),
    # mydumper 0.10 omits both columns.
    "CREATE TABLE app.dated (id INT PRIMARY KEY, at DATETIME DEFAULT CURRENT_TIMESTAMP, hidden INT INVISIBLE)",
    "INSERT INTO app.dated (id, at, hidden) VALUES (1, '2001-02-03', 7)",
    "CREATE VIEW app.seen AS SELECT id FROM app.written",
    "CREATE PROCEDURE app.nothing() SELECT ';;'",
    "CREATE TRIGGER app.shout BEFORE INSERT ON app.odd FOR EACH ROW SET NEW.e = UPPER(NEW.e)",
)
IN_FORCE = (
    "INSERT INTO lossless_ha.term"
    " VALUES (1, 1, @@server_uuid, '[]', 1, 'AFTER_SYNC', 'disk', 0, 'proven', 'r', '', NOW())"
)
A_ZONE = (
    "INSERT INTO mysql.time_zone VALUES (1, 'N')",
    "INSERT INTO mysql.time_zone_name VALUES ('UTC', 1)",
    "INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 0, 0, 'UTC')",
)
"""It is in no dump, but the binlog refers to it."""


class Cluster:
    """A cluster and a backup host. s1 takes one row per transaction, s2 replicates from it, s3 takes restores."""

    def __init__(self, farm: scratch.Farm) -> None:
        self.farm = farm
        self.s1, self.s2, self.s3 = farm.fresh(3)
        Pair([self.s1, self.s2]).make(*TABLES)
        account = accounts.Account("lossless_backup", "%", accounts.BACKUP)
        quoted = pymysql.converters.escape_string(PASSWORD)
        self.s1.sql(f"CREATE USER {account.sql_name} IDENTIFIED BY '{quoted}' REQUIRE SSL")
        self.s1.sql(*(f"GRANT {what} ON {where} TO {account.sql_name}" for what, where in self.s1.grants(account)))
        # Transactions other than those that insert a row.
        self.others = GtidSet.parse(str(self.s1.value("@@GLOBAL.gtid_executed")))
        self.host = f"{farm.name}-backup"
        scratch.docker(
            *("run", "-d", "--name", self.host, "--network", farm.name, "-v", f"{farm.files}:/scratch:ro"),
            *("-v", f"{ROOT}:{ROOT}:ro", "-v", "/srv", *WITHOUT_SYNC, *scratch.of_installation()),
            *("--entrypoint", "bash", scratch.image(), "-c", f"{scratch.OWN_FIRST} exec sleep infinity"),
        )
        # Operators often have a login file for the live primary on this host; none of our programs may use it.
        own = f"[client]\nhost={self.s1.address}\nport=33062\nuser=root\nprotocol=tcp\n"
        kept = f"printf %s '{own}' >~/.my.cnf; mysql_config_editor set -h {self.s1.address} -P 33062 -u root"
        scratch.docker("exec", self.host, "bash", "-c", f"{scratch.OWN_FIRST} {kept}")
        self._ends = threading.Event()
        self._writer = threading.Thread(target=self._write, daemon=True)
        self._writer.start()

    def _write(self) -> None:
        with self.s1.connected() as connection, connection.cursor() as cursor:
            while not self._ends.is_set():
                cursor.execute("INSERT INTO app.written (v) VALUES (UUID())")
                # Every later restore replays these transactions.
                time.sleep(0.04)

    def close(self) -> None:
        self._ends.set()
        self._writer.join(10)
        scratch.docker("rm", "-f", "-v", self.host, check=False)

    def request_json(self, method: str, **more: Any) -> dict[str, Any]:
        members = {server.name: server.address for server in (self.s1, self.s2)}
        given = {"do": "take", "directory": REPOSITORY, "members": members, "password": PASSWORD, "method": method}
        return {**given, "ca": "/scratch/ca.pem", **more}

    def start(self, request_json: dict[str, Any], **environment: str) -> subprocess.Popen[str]:
        """Start the helper on the backup host."""
        inside = {"PYTHONPATH": str(ROOT / "build" / "collections"), **environment}
        command = ["docker", "exec", "-i", *(f"--env={name}={value}" for name, value in inside.items()), self.host]
        script = f"{scratch.OWN_FIRST} exec python3 {Path(__file__).with_name('take_backup.py')}"
        return begin([*command, "bash", "-c", script], request_json)

    def run(self, request_json: dict[str, Any], **environment: str) -> dict[str, Any]:
        return result_of(self.start(request_json, **environment))

    def backup_directories(self) -> list[str]:
        """Return the backup directories, complete or not."""
        found = scratch.docker("exec", self.host, "ls", f"{REPOSITORY}/full", check=False).split()
        return [name for name in found if name[0].isdigit()]

    def is_exact(self, made: dict[str, Any]) -> None:
        """Check that the backup is of the replica and has as many rows as transactions."""
        known = manifest.parse(json.dumps(made))
        written = next(table.rows for table in known.tables if table.table == "written")
        assert known.source == "s2" and written == len(known.gtids - self.others) > 0

    def held_by_s3(self) -> set[tuple[str, str, int, str]]:
        login = Login("root", ca=str(self.farm.files / "ca.pem"))
        session = Session.connect("s3", self.s3.address, 33062, login, within=5)
        try:
            return contents(
                vars(each) for each in table_checksums.tables([session], checksums=True, within=10, table_within=60)
            )
        finally:
            session.close()

    def emptied_s3(self) -> None:
        self.s3.create()
        self.s3.wait()
        self.s3.sql("SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF")


def begin(command: list[str], request_json: dict[str, Any], **how: Any) -> subprocess.Popen[str]:
    pipe = subprocess.PIPE
    process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, **how)
    assert process.stdin
    process.stdin.write(json.dumps(request_json))
    process.stdin.close()
    process.stdin = None
    return process


def result_of(process: subprocess.Popen[str]) -> dict[str, Any]:
    out, errors = process.communicate(timeout=300)
    assert PASSWORD not in out + errors
    assert process.returncode == 0, errors[-3000:]
    found: dict[str, Any] = json.loads(out)
    assert "code" not in found, found
    return found


def contents(tables: Any) -> set[tuple[str, str, int, str]]:
    return {(each["schema"], each["table"], each["rows"], each["checksum"]) for each in tables}


@pytest.fixture(scope="module")
def cluster(farm: scratch.Farm) -> Iterator[Cluster]:
    made = Cluster(farm)
    try:
        yield made
    finally:
        made.close()


def streamed(cluster: Cluster) -> GtidSet:
    """Return the GTIDs that the archiver has on disk."""
    request_json = scratch.docker("exec", cluster.host, "cat", f"{REPOSITORY}/stream/status.json", check=False)
    return GtidSet.parse(json.loads(request_json)["durable"] if request_json.startswith("{") else "")


@pytest.fixture(scope="module")
def pitr_cluster(cluster: Cluster) -> Cluster:
    """A cluster that is ready for PITR: the binlog archiver is running, and there is a full backup."""
    account = accounts.Account("lossless_stream", "%", accounts.STREAM)
    cluster.s1.sql(f"CREATE USER {account.sql_name} IDENTIFIED BY 'stream' REQUIRE SSL")
    cluster.s1.sql(*(f"GRANT {what} ON {where} TO {account.sql_name}" for what, where in cluster.s1.grants(account)))
    members = [{"name": server.name, "host": server.address} for server in (cluster.s1, cluster.s2)]
    config = {"cluster": "scratch", "directory": REPOSITORY, "members": members, "server_id": 4242}
    config |= {"user": "lossless_stream", "password": "stream", "ca": "/scratch/ca.pem"}
    service = "ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.service"
    script = f"umask 077; cat >/srv/stream.json; {scratch.OWN_FIRST} export PYTHONPATH={ROOT}/build/collections"
    script += f"; setsid python3 -m {service} --config /srv/stream.json >/srv/stream.log 2>&1 </dev/null &"
    subprocess.run(
        ["docker", "exec", "-i", cluster.host, "bash", "-c", script], input=json.dumps(config).encode(), check=True
    )
    eventually(lambda: streamed(cluster))
    cluster.s1.sql(*A_ZONE)
    cluster.s2.catches_up(cluster.s1)
    # A dump is loaded by a client, which must be able to reach the restored server.
    cluster.run(cluster.request_json("mysqldump"))
    return cluster
