# SPDX-License-Identifier: GPL-3.0-or-later
"""A transaction is applied row by row from the relay log, exactly or not at all; and the record of a skipped one."""

from __future__ import annotations

import contextlib
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import repoint, row_by_row
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema, skipped_transactions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session
from replica_pair import Pair
from scratch import docker
from waiting import eventually

TABLES = {
    "keyless": "(a INT, b INT, c INT, d CHAR(1), UNIQUE (a, b, c))",
    "parent": "(id INT PRIMARY KEY, doc JSON, body BLOB, twice INT AS (id * 2))",
    "child": "(id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)",
    "parts": "(id INT, note VARCHAR(300)) PARTITION BY HASH (id) PARTITIONS 3",
    "unsafe": "(id INT) ENGINE=MyISAM",
}
CHANGES = (
    "INSERT INTO keyless VALUES (1,1,1,'x'), (1,1,1,'y'), (1,1,1,'x'), (1,1,1,'z')"
    " ON DUPLICATE KEY UPDATE d = VALUES(d)",
    "INSERT INTO parent (id, doc, body) VALUES (1, '[1]', NULL), (2, NULL, REPEAT('\\0', 9000)), (3, '{}', '')",
    "INSERT INTO child VALUES (1, 1), (2, 2), (3, 2)",
    "SAVEPOINT here",
    "INSERT INTO parts VALUES (1, 'a'), (1, 'a'), (2, NULL), (3, REPEAT('é', 300))",
    "UPDATE parts SET id = id + 1",
    "DELETE FROM parent WHERE id = 2",
)


@pytest.fixture(scope="module")
def pair(farm):
    made = Pair(farm.fresh(2, extra={2: "relay_log=relay-bin"}))
    made.make(*schema.CREATE)
    return made


@pytest.fixture
def replica(pair):
    """A session on the replica, whose applier is stopped. The tables are new."""
    tables = (f"CREATE TABLE {name} {definition}" for name, definition in TABLES.items())
    pair.primary.sql("DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop", "USE shop", *tables)
    pair.replica.sql("START REPLICA")
    pair.caught_up()
    pair.replica.sql("STOP REPLICA SQL_THREAD")
    with connect(pair.replica) as session:
        yield session


def connect(server):
    login = Login("root", ca=str(server.farm.files / "ca.pem"))
    return contextlib.closing(Session.connect(server.name, server.address, 33062, login, within=30))


def next_transaction(pair, replica):
    wanted = GtidSet.parse(pair.primary.value("@@GLOBAL.gtid_executed"))
    eventually(lambda: wanted <= repoint.read_threads(replica, within=30).retrieved)
    data = Path(docker("volume", "inspect", "-f", "{{.Mountpoint}}", pair.replica.volume).strip())
    files = sorted(map(str, data.glob("relay-bin.0*")))
    return row_by_row.next_transaction(files, repoint.read_threads(replica, within=30).unapplied)


def contents(server):
    return {name: sorted(map(repr, server.sql(f"TABLE shop.{name}"))) for name in TABLES}


@pytest.mark.parametrize("compressed", ["OFF", "ON"])
def test_result_is_that_of_the_source_and_the_applier_goes_on(pair, replica, compressed):
    pair.primary.sql("USE shop", f"SET binlog_transaction_compression = {compressed}", "BEGIN", *CHANGES, "COMMIT")
    expected = contents(pair.primary)
    pair.primary.sql("DELETE FROM shop.keyless")
    assert row_by_row.apply(replica, next_transaction(pair, replica), within=30) == ""
    assert contents(pair.replica) == expected and "'z'" in expected["keyless"][0]
    pair.replica.sql("START REPLICA")
    pair.caught_up()
    assert contents(pair.replica) == contents(pair.primary)


def test_missing_row_changes_nothing_and_its_skip_shows_which_server_differs(pair, replica):
    pair.primary.sql("SET sql_log_bin = 0", "INSERT INTO shop.parent (id) VALUES (9)")
    pair.primary.sql("BEGIN", "INSERT INTO shop.parts VALUES (1, 'a')", "DELETE FROM shop.parent", "COMMIT")
    before, found = contents(pair.replica), next_transaction(pair, replica)
    assert row_by_row.apply(replica, found, within=30) == "a row fails with error 1032"
    assert contents(pair.replica) == before and next_transaction(pair, replica) == found

    skipped_transactions.skip(replica, str(found.transaction.gtid), "anna", 5.0, "/archive", within=30)
    (skip,) = skipped_transactions.read(replica, within=30)
    assert next_transaction(pair, replica) is None and (skip.operator, skip.differs_on_replica) == ("anna", True)
    skipped_transactions.announce(replica, within=30)
    assert not skipped_transactions.read(replica, within=30)[0].differs_on_replica


@pytest.mark.parametrize(
    ("statement", "why"), [("INSERT INTO unsafe VALUES (1)", "not an"), ("DROP TABLE parts", "not an ordinary")]
)
def test_what_cannot_be_rolled_back_is_not_tried(pair, replica, statement, why):
    pair.primary.sql("USE shop", statement)
    before = contents(pair.replica)
    assert why in row_by_row.apply(replica, next_transaction(pair, replica), within=30)
    assert contents(pair.replica) == before


def test_error_is_that_of_the_failed_worker_and_not_of_one_that_it_stopped(replica, monkeypatch):
    """MySQL reports error 3030 only in a race, so the rows of the workers are given."""
    workers = (
        "(VALUES ROW('', 1062, 'Worker 4 failed', 9), ROW('', 1032, 'Worker 1 failed', 8),"
        " ROW('', 3030, 'Worker 2 failed', 7), ROW('', 0, '', 0)) AS workers"
        " (CHANNEL_NAME, LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE, APPLYING_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP)"
    )
    table = "performance_schema.replication_applier_status_by_worker"
    monkeypatch.setattr(repoint, "_READ", [(sql.replace(table, workers), values) for sql, values in repoint._READ])
    threads = repoint.read_threads(replica, within=30)
    assert (threads.applier_error, threads.applier_message) == (1032, "Worker 1 failed")
