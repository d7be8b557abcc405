# SPDX-License-Identifier: GPL-3.0-or-later
"""Statements that are judged by their progress, and tables that are read in key ranges."""

from __future__ import annotations

import contextlib
import time
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import (
    fallback_dump,
    physical,
    table_checksums,
    table_scan,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.backup_job import Timeouts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows import layout_reader
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.deadline import StallTimeout
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session, StatementFailed

KEYS = {
    "dense": ("BIGINT", "i - 90"),
    "gap": ("BIGINT UNSIGNED", "IF(i < 200, i, 18446744073709551615 - (300 - i))"),
    "thin": ("BIGINT", "i * 1000003"),
    "100%": ("VARCHAR(40) CHARSET latin1", "CONCAT(ELT(i % 3 + 1, 'a', 'Ä', 'b '), i)"),
    "zero": ("DATE", "CONCAT(1000 + i, '-00-00')"),
    "real": ("FLOAT", "i / 7"),
    "stamp": ("TIMESTAMP(3)", "FROM_UNIXTIME(1e9 + i / 7)"),
}
NUMBERS = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300) SELECT"


@pytest.fixture(scope="module")
def server(farm):
    (found,) = farm.fresh(1)
    found.sql("SET GLOBAL read_only = OFF", "CREATE DATABASE big")
    shapes = {name: (f"k {kind} PRIMARY KEY, v INT", f"{value}, i") for name, (kind, value) in KEYS.items()}
    shapes |= {"pair": ("k INT, v INT, PRIMARY KEY (k, v DESC)", "i % 2, i"), "keyless": ("v INT", "i % 9")}
    for name, (columns, values) in shapes.items():
        found.sql(
            "SET sql_mode = ''",
            f"CREATE TABLE big.`{name}` ({columns})",
            f"INSERT INTO big.`{name}` {NUMBERS} {values} FROM n",
        )
    return found


@pytest.fixture
def connect(server, farm):
    login = Login("root", ca=str(farm.files / "ca.pem"))
    with contextlib.ExitStack() as stack:
        yield lambda: stack.enter_context(
            contextlib.closing(Session.connect("s1", server.address, 33062, login, within=10))
        )


@pytest.mark.parametrize("checksums", [True, False])
def test_ranges_add_up_to_the_whole_table(connect, monkeypatch, checksums):
    def read():
        found = table_checksums.tables(
            [connect(), connect(), connect()], checksums=checksums, within=10, table_within=10
        )
        return [each for each in found if each.schema == "big"]

    whole = read()
    monkeypatch.setattr(table_checksums, "SMALL", 10)
    monkeypatch.setattr(table_scan, "_MOST_ROWS", 17)
    assert read() == whole and [each.rows for each in whole] == [300] * 9


def test_slow_statement_may_finish_and_one_without_progress_may_not(connect):
    began = time.monotonic()
    assert (
        connect().one("SELECT SUM(1) AS n FROM big.dense WHERE NOT SLEEP(0.01)", within=StallTimeout(1.5))["n"] == 300
    )
    assert time.monotonic() - began > 3
    with pytest.raises(StatementFailed, match="no response within"):
        connect().one("SELECT SLEEP(20)", within=StallTimeout(0.5))


def test_copy_is_kept_when_a_table_cannot_be_read_in_time(connect):
    connect().execute("LOCK TABLES big.dense WRITE", within=10)
    job = SimpleNamespace(timeouts=Timeouts(copy=0.5), workers=2, checksums=True, report_progress=print)
    found = physical.read_copy(job, SimpleNamespace(session=lambda start_within: connect()))
    assert found.gtids and not found.tables and "no row counts" in found.warnings[0]


def test_known_layout_is_never_taken_for_another(server, connect, monkeypatch):
    cached, columns = (
        connect(),
        (
            "v CHAR(3)",
            "v CHAR(3) NOT NULL",
            "v CHAR(3) NOT NULL UNIQUE",
            "v CHAR(3) CHARSET latin1",
            "v BINARY(2) DEFAULT X'FF00'",
            "v VARBINARY(9) AS (_binary X'FF')",
            "v VARCHAR(9) AS ('😀')",
            "v VARCHAR(9) AS ('😁')",
        ),
    )
    monkeypatch.setattr(layout_reader, "MANY", 0)
    server.sql("CREATE DATABASE twins")
    for column in columns * 2:
        server.sql(f"CREATE TABLE twins.t (id INT PRIMARY KEY, {column})")
        first, second = (layout_reader.read_layout(each, ("twins", "t"), within=10) for each in (cached, connect()))
        assert first == second and first is not None
        server.sql("DROP TABLE twins.t")
        assert layout_reader.read_layout(cached, ("twins", "t"), within=10) is None
    assert len(layout_reader._caches[cached].layouts) >= 5


def test_only_a_chunk_key_can_overflow(server, connect):
    shapes = {"secondary": "k INT PRIMARY KEY, v INT, KEY (v)", "indexed": "k INT, v INT, UNIQUE (v, k)"}
    server.sql("CREATE DATABASE signed")
    for name, columns in shapes.items():
        server.sql(f"CREATE TABLE signed.`{name}` ({columns})", f"INSERT INTO signed.`{name}` VALUES (1, -1)")
    found = fallback_dump.tables_with_overflowing_keys(connect(), within=10, table_within=10)
    assert found == {("big", "gap"), ("signed", "indexed")}
