# SPDX-License-Identifier: GPL-3.0-or-later
"""The binlog archiver on real servers: the archive matches the source's files byte for byte, after any fault."""

from __future__ import annotations

import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.source import Connection
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.verify import verify
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from waiting import eventually

from harness.streaming import Service, breaking_proxy

USER, PASSWORD = "t_stream", "stream'canary%s"
ACCOUNT = (
    f"CREATE USER IF NOT EXISTS {USER}@'%' IDENTIFIED BY 'stream\\'canary%s'",
    f"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {USER}@'%'",
    f"GRANT SELECT ON lossless_ha.* TO {USER}@'%'",
)

IN_USE = slice(21, 22)
"""Offset of the in-use flag in a file's first event."""


def source_file(server: scratch.Server, name: str) -> bytes:
    command = ["docker", "exec", server.container, "cat", f"/var/lib/mysql/{name}"]
    return subprocess.run(command, capture_output=True, check=True).stdout


def assert_the_same(service: Service, server: scratch.Server, epoch: str = "0001") -> int:
    """Compare every archived file with the source's, and return the number of files."""
    count = 0
    for path in service.files():
        if not path.parent.name.startswith(epoch):
            continue
        here = bytearray(path.read_bytes())
        there = bytearray(source_file(server, path.name.removesuffix(".part"))[: len(here)])
        here[IN_USE] = there[IN_USE] = b"\0"
        assert here == there, path
        count += 1
    assert verify(Repository.open(str(service.directory))).problems == ()
    assert "canary" not in service.said.read_text()
    return count


@contextmanager
def writing(server: scratch.Server) -> Iterator[None]:
    """Write small transactions, with an occasional large one or a rotation, for the duration of the block."""
    ended = threading.Event()

    def write() -> None:
        with server.connected() as connection, connection.cursor() as cursor:
            number = 0
            while not ended.is_set():
                number += 1
                cursor.execute("INSERT INTO app.t (text) VALUES (REPEAT('x', %s))", (number % 900,))
                if number % 200 == 0:
                    cursor.execute("INSERT INTO app.t (text) SELECT text FROM app.t LIMIT 2000")
                    cursor.execute("FLUSH BINARY LOGS")
                time.sleep(0.003)

    server.sql("CREATE DATABASE IF NOT EXISTS app")
    server.sql("CREATE TABLE IF NOT EXISTS app.t (id BIGINT AUTO_INCREMENT PRIMARY KEY, text LONGTEXT)")
    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def until_has(service: Service, server: scratch.Server) -> None:
    gtids = executed(server)
    eventually(lambda: service.has(gtids), what=gtids)


def executed(server: scratch.Server) -> str:
    return str(server.value("@@GLOBAL.gtid_executed")).replace("\n", "")


@pytest.mark.long
def test_archive_matches_source_after_network_faults_and_kills(lossless: Any, tmp_path: Path) -> None:
    primary = lossless.servers[0]
    primary.sql(*ACCOUNT)
    with breaking_proxy(primary.address, 3306, 7, 15) as broken:
        service = Service(tmp_path, [("s1", "127.0.0.1", broken.port)], USER, PASSWORD)
        with writing(primary), service:
            for _time in range(3):
                before = broken.left
                eventually(lambda before=before: broken.left <= max(before - 5, 0))
                service.end(signal.SIGKILL)
                service.start()
        with service:
            until_has(service, primary)
            # As if a firewall had dropped the connection's state.
            broken.die()
            primary.sql("INSERT INTO app.t (text) VALUES ('after it')")
            until_has(service, primary)
    assert broken.left <= 0
    assert assert_the_same(service, primary) >= 2
    assert [each["reason"] for each in service.entries("epoch")] == ["start"]


@pytest.mark.long
def test_archiver_without_read_timeout_stalls_on_dead_connection(lossless: Any, tmp_path: Path) -> None:
    """The mutant of the test above."""
    primary = lossless.servers[0]
    primary.sql(*ACCOUNT)
    mutant = ("drills.backup.broken", "never_gives_up")
    with (
        breaking_proxy(primary.address, 3306, 7, 0) as broken,
        Service(tmp_path, [("s1", "127.0.0.1", broken.port)], USER, PASSWORD, mutant) as service,
    ):
        until_has(service, primary)
        broken.die()
        primary.sql("CREATE DATABASE behind_it", "DROP DATABASE behind_it")
        time.sleep(2 * Connection.silence)
        assert not service.has(executed(primary))


def test_archiver_stores_every_kind_of_event(lossless: Any, tmp_path: Path) -> None:
    """Covers a multi-packet event, a compressed transaction, an XA transaction and a partial row image."""
    primary = lossless.servers[0]
    primary.sql(*ACCOUNT)
    ca = str(lossless.farm.files / "ca.pem")
    with writing(primary), Service(tmp_path, [("s1", primary.address, 3306)], USER, PASSWORD, ca=ca) as service:
        eventually(lambda: service.status().get("state") == "streaming")
        with primary.connected() as connection, connection.cursor() as cursor:
            for statement in (
                "INSERT INTO app.t (text) VALUES (REPEAT('y', 40000000))",
                "SET SESSION binlog_transaction_compression = ON",
                "INSERT INTO app.t (text) VALUES (REPEAT('z', 3000000))",
                "SET SESSION binlog_transaction_compression = OFF",
                "SET SESSION binlog_row_image = MINIMAL",
                "UPDATE app.t SET text = 'less' LIMIT 10",
                "XA START 'a'",
                "INSERT INTO app.t (text) VALUES ('xa')",
                "XA END 'a'",
                "XA PREPARE 'a'",
                "XA COMMIT 'a'",
            ):
                cursor.execute(statement)
        until_has(service, primary)
    assert_the_same(service, primary)


def test_archiver_follows_failover_and_records_unacknowledged_transactions(lossless: Any, tmp_path: Path) -> None:
    first, second, third = lossless.servers
    first.sql(*ACCOUNT)
    ca = str(lossless.farm.files / "ca.pem")
    members = [(server.name, server.address, 3306) for server in lossless.servers]
    try:
        with Service(tmp_path, members, USER, PASSWORD, ca=ca) as service:
            first.sql("CREATE DATABASE IF NOT EXISTS app")
            until_has(service, first)
            # No replica acknowledges any more; the archiver still receives the waiting transactions.
            for replica in (second, third):
                replica.catches_up(first)
                replica.sql("STOP REPLICA IO_THREAD")
            threading.Thread(target=_lost, args=(first,), daemon=True).start()
            waits = eventually(lambda: service.durable - GtidSet.parse(executed(first)))
            first.kill()
            for replica in (second, third):
                replica.sql("STOP REPLICA")
            second.sql(
                "SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF",
                "INSERT INTO lossless_ha.term SELECT revision + 1, term + 1, @@GLOBAL.server_uuid, members, 0, '', '',"
                " 0, '', '', '', NOW() FROM lossless_ha.term ORDER BY revision DESC LIMIT 1",
                "CREATE DATABASE after_it",
            )
            until_has(service, second)
        epochs = service.entries("epoch")
        assert [(each["reason"], each["server_uuid"]) for each in epochs[1:]] == [("failover", second.uuid())]
        assert epochs[1]["alone"] == str(waits) and not epochs[1]["missing"]
        assert_the_same(service, second, "0002")
    finally:
        lossless.farm.layout += 1


def _lost(server: scratch.Server) -> None:
    try:
        server.sql("CREATE DATABASE nobody_was_told")
    except scratch.pymysql.err.MySQLError:
        return


def test_archiver_reports_purged_transactions_and_binlog_reset(fresh: Any, tmp_path: Path) -> None:
    (server,) = fresh(1).servers
    server.sql("SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF", *ACCOUNT[:2], "CREATE DATABASE app")
    service = Service(tmp_path, [("s1", server.address, 3306)], USER, PASSWORD, ca=str(server.farm.files / "ca.pem"))
    with service:
        until_has(service, server)
    server.sql("CREATE DATABASE missed", "FLUSH BINARY LOGS", "CREATE DATABASE there", "FLUSH BINARY LOGS")
    names = [str(row["Log_name"]) for row in server.sql("SHOW BINARY LOGS")]
    server.sql(f"PURGE BINARY LOGS TO '{names[-2]}'")
    had = service.durable
    with service:
        until_has(service, server)
    (gap,) = service.entries("epoch")[1:]
    purged = GtidSet.parse(str(server.value("@@GLOBAL.gtid_purged")))
    assert (gap["reason"], gap["missing"]) == ("gap", str(purged - had)) and purged - had
    reset = "RESET MASTER" if server.farm.dialect.version < (8, 2) else "RESET BINARY LOGS AND GTIDS"
    server.sql(reset, "CREATE DATABASE anew")
    with service:
        eventually(lambda: len(service.entries("epoch")) == 3)
        eventually(lambda: service.status()["state"] == "streaming" and service.status()["lag_s"] == 0)
    assert service.entries("epoch")[2]["reason"] == "reset"
    assert_the_same(service, server, "0003")
