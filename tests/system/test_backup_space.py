# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups and restored copies on a small file system that they share with the binlog archiver."""

from __future__ import annotations

import concurrent.futures
import os
import shutil

import pytest

from harness import backup_host, side_server
from harness.backup_host import HOST, PLACE
from harness.hosts import Hosts
from lab.process import wait_until

pytestmark = pytest.mark.long
MIB = 1 << 20
SIZE, RESERVE = 4000 * MIB, 1000 * MIB
ROWS = """WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
    SELECT NULL, REPEAT(SHA2(RAND(), 256), 60) FROM n, n m"""


@pytest.fixture(scope="module")
def backed_up():
    hosts = Hosts()
    with side_server.running(hosts, HOST, "space", backup_host.source(1)) as server:
        server.sql("CREATE DATABASE a", "CREATE TABLE a.t (id SERIAL, v TEXT) COMPRESSION = 'lz4'")
        server.sql("SET sql_log_bin = 0", f"INSERT INTO a.t {ROWS}")
        server.stop()
        server.start()
        server.open_writes()
        backups = backup_host.Backups(hosts, [server])
        backups.create()
        server.shell(f"cd {PLACE}; mount -t tmpfs -o size={SIZE} small {PLACE}; tar c . | tar x -C {PLACE}")
        try:
            backups.start_stream()
            backups.catch_up(server)
            yield server, backups, backups.take()["name"]
        finally:
            backups.remove()
            server.shell(f"umount -l {PLACE}; rm -rf {PLACE}")


def leave(backups, free):
    with (backups.root / "filler").open("wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(backups.root).free - free)


def test_page_compressed_table_is_stored_in_parts_and_stays_sparse(backed_up):
    server, backups, name = backed_up
    assert len(list((backups.root / "repository/full" / name).glob("data/a/t.ibd.part*"))) > 4
    with backups.restored() as (_result, cursor):
        cursor.execute("CHECKSUM TABLE a.t")
        assert cursor.fetchall() == server.sql("CHECKSUM TABLE a.t")
        restored = (backups.root / "copy/data/a/t.ibd").stat()
    assert restored.st_blocks * 512 < restored.st_size / 2


@pytest.mark.parametrize("job", ["take", "restore", "verify"])
def test_job_is_refused_or_gives_way_and_archiving_continues(backed_up, job):
    server, backups, name = backed_up
    options = {"method": "clone", "source": server.name, "compress": True, "backup": name}

    def written():
        return [
            each
            for each in (*backups.root.glob("copy"), *backups.root.glob("repository/full/*-clone"))
            if each.name != name
        ]

    try:
        leave(backups, RESERVE + 100 * MIB)
        assert "reserved for binlog archiving" in str(backups.attempt(job, **options))
        (backups.root / "filler").unlink()
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            running = thread.submit(backups.attempt, job, **options)
            wait_until(lambda: bool(written()), deadline=60, what="the job", hint="", every=0.05)
            # Shrinking the file system is quicker than filling it.
            size = SIZE - shutil.disk_usage(backups.root).free + 200 * MIB
            server.shell(f"mount -o remount,size={size} {PLACE}")
            found = running.result()
        assert "so that binlog archiving can continue" in str(found) and not found.get("tried") and not written()
        server.sql("INSERT INTO a.t VALUES ()")
        backups.catch_up(server)
    finally:
        (backups.root / "filler").unlink(missing_ok=True)
        server.shell(f"mount -o remount,size={SIZE} {PLACE}")
