# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups taken while XA transactions are prepared, restored to targets before and after their commit."""

from __future__ import annotations

import json
import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

# pylint: disable-next=unused-import
from backup_cluster import REPOSITORY, Cluster, cluster, pitr_cluster, streamed  # noqa: F401 - fixtures
from module_runner import ROOT
from waiting import eventually
from xa_client import prepare, xid

pytestmark = pytest.mark.long
COPY = "/srv/restored/xa"
ACCOUNT = "lossless_backup@'%'"
UNRECORDED = "unrecorded"
"""A dump without a list of the prepared transactions, like those of earlier releases."""


def restore(servers: Cluster, backup: str, **options: Any) -> dict[str, Any]:
    script = f"{scratch.OWN_FIRST} exec python3 {Path(__file__).with_name('restore_copy.py')}"
    inside = [f"--env=PYTHONPATH={ROOT}/build/collections", servers.host]
    given = json.dumps({"into": COPY, "directory": REPOSITORY, "backup": backup, **options})
    command = ["docker", "exec", "-i", *inside, "bash", "-c", script]
    return dict(json.loads(subprocess.run(command, input=given, stdout=subprocess.PIPE, text=True, check=True).stdout))


def on_copy(servers: Cluster, sql: str) -> list[str]:
    client = ("mysql", f"--defaults-file={COPY}/login.cnf", "-BNe", sql)
    return scratch.docker("exec", "--env=MYSQL_TEST_LOGIN_FILE=/dev/null", servers.host, *client).split()


class History:
    """Prepares the transactions ``one``, ``undone`` and ``open``. ``finish`` ends the first two."""

    def __init__(self, servers: Cluster) -> None:
        self.servers, self.s1 = servers, servers.s1
        self.gtids: dict[str, str] = {}
        self.result: dict[str, Any] = {}
        s1 = self.s1
        s1.sql("CREATE DATABASE xa", "CREATE TABLE xa.t (id INT PRIMARY KEY, v CHAR(3) DEFAULT '')")
        s1.sql("INSERT INTO xa.t VALUES (8, 'old'), (9, 'old')")
        # Only the second use of this XID is prepared at the backup.
        s1.sql(*prepare("one", "INSERT INTO xa.t (id) VALUES (7)"), "XA ROLLBACK 'one'")
        changes = ("INSERT INTO xa.t (id) VALUES (1)", "SAVEPOINT s", "UPDATE xa.t SET v = 'new' WHERE id = 8")
        s1.sql("SET binlog_transaction_compression = ON", *prepare("one", *changes, "DELETE FROM xa.t WHERE id = 9"))
        s1.sql(*prepare("undone", "INSERT INTO xa.t (id) VALUES (2)"))
        self.first_file = s1.sql("SHOW BINARY LOGS")[-1]["Log_name"]
        s1.sql("FLUSH BINARY LOGS", *prepare("open", "INSERT INTO xa.t (id) VALUES (3)"))
        # Only the primary knows a transaction without changes: it is not logged.
        s1.sql(*prepare("read", "SELECT * FROM xa.t"))

    def take(self, method: str, **more: Any) -> str:
        if method == UNRECORDED:
            self.s1.sql(f"REVOKE XA_RECOVER_ADMIN ON *.* FROM {ACCOUNT}")
            name = self.take("mysqldump")
            self.s1.sql(f"GRANT XA_RECOVER_ADMIN ON *.* TO {ACCOUNT}")
            return name
        self.servers.s2.catches_up(self.s1)
        return str(self.servers.run(self.servers.request_json(method, **more))["manifest"]["name"])

    def finish(self) -> None:
        for name, statements in {
            "commit one": ("XA COMMIT 'one'",),
            "roll back": ("XA ROLLBACK 'undone'",),
            "prepare late": prepare("late", "INSERT INTO xa.t (id) VALUES (4)"),
            "commit late": ("XA COMMIT 'late'",),
        }.items():
            self.gtids[name] = f"{uuid.uuid4()}:1"
            self.s1.sql(f"SET gtid_next = '{self.gtids[name]}'", *statements)
        self.s1.sql("XA COMMIT 'read'")
        done = GtidSet.parse(str(self.s1.value("@@GLOBAL.gtid_executed")))
        eventually(lambda: done <= streamed(self.servers))

    def restore(self, backup: str, **options: Any) -> dict[str, Any]:
        return restore(self.servers, backup, **options)

    def restored_rows(self, backup: str, **options: Any) -> list[str]:
        self.result = self.restore(backup, **options)
        assert "code" not in self.result, json.dumps(self.result)
        return self.rows()

    def on_copy(self, sql: str) -> list[str]:
        return on_copy(self.servers, sql)

    def rows(self) -> list[str]:
        return self.on_copy("SELECT CONCAT(id, v) FROM xa.t ORDER BY id")


@pytest.fixture
def history(pitr_cluster: Cluster) -> Iterator[History]:  # noqa: F811
    yield History(pitr_cluster)
    for row in pitr_cluster.s1.sql("XA RECOVER CONVERT XID"):
        pitr_cluster.s1.sql(f"XA ROLLBACK {row['data']}")
    pitr_cluster.s1.sql("DROP DATABASE xa")


@pytest.mark.parametrize(("method", "source"), [("mysqldump", "s1"), (UNRECORDED, ""), ("clone", "")])
def test_restore_past_the_commit_has_the_rows(history: History, method: str, source: str) -> None:
    backup = history.take(method, compress=True, source=source)
    history.finish()
    assert history.restored_rows(backup) == ["1", "4", "8new"]
    assert history.result["restored"]["prepared_xa"] == [xid("open")]
    assert any(f"XA COMMIT {xid('open')}" in each for each in history.result["warnings"])
    history.on_copy(f"XA COMMIT {xid('open')}")
    assert history.rows() == ["1", "3", "4", "8new"]


def test_half_of_a_transaction_is_not_skipped(history: History) -> None:
    backup = history.take("mysqldump")
    history.finish()
    for name in ("commit one", "commit late", "prepare late"):
        assert history.restore(backup, without=[history.gtids[name]])["code"] == "xa_half_skipped"
    both = [history.gtids["prepare late"], history.gtids["commit late"]]
    assert history.restored_rows(backup, without=both, replay="mysqlbinlog") == ["1", "8new"]


def test_dump_is_refused_if_a_prepare_was_never_archived(history: History) -> None:
    servers = history.servers
    history.s1.sql("SET sql_log_bin = 0", *prepare("unlogged", "INSERT INTO xa.t (id) VALUES (5)"))
    before = servers.backup_directories()
    out, _errors = servers.start(servers.request_json("mysqldump", source="s1")).communicate(timeout=200)
    refused = json.loads(out)
    assert refused["code"] == "xa_prepare_missing" and xid("unlogged") in refused["evidence"]["xids"]
    assert servers.backup_directories() == before


def test_only_a_recorded_dump_is_independent_of_older_binlogs(history: History) -> None:
    recorded, unrecorded = history.take("mysqldump"), history.take(UNRECORDED)
    history.finish()
    scratch.docker("exec", history.servers.host, "sh", "-c", f"rm {REPOSITORY}/stream/*/{history.first_file}*")
    refused = history.restore(unrecorded)
    assert refused["code"] == "xa_prepare_missing" and "skip" not in json.dumps(refused), refused
    assert history.restored_rows(recorded) == ["1", "4", "8new"]
