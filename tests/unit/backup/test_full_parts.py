# SPDX-License-Identifier: GPL-3.0-or-later
"""The parts of a full backup, without servers: row counting, finalizing, snapshots and interruptions."""

from __future__ import annotations

import itertools
import os
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import background, file_codec, manifest, programs
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.definitions import Definition
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import (
    dump_definitions,
    fallback_dump,
    finalize,
    logical,
    physical,
    xtrabackup,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.dump_rows import (
    MydumperRowCounter,
    MysqldumpRowCounter,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.mydumper_release import release_of
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.snapshot import open_together
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.programs import (
    environment,
    find,
    option_file,
    version_in,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.copy import Throttle
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, StatementFailed
from hypothesis import given
from hypothesis import strategies as st

NAME = "20261223T011500Z-clone"


# --- rows in a dump --------------------------------------------------------------------------------------------------
def escaped(text: str) -> str:
    for letter, written in (("\\", "\\\\"), ("'", "\\'"), ("\n", "\\n"), ('"', '\\"')):
        text = text.replace(letter, written)
    return text


NAMES = st.text("a`'( ,;", min_size=1, max_size=5)
VALUES = st.text("ab(),'\\\n`\";", max_size=8)


@given(
    tables=st.dictionaries(st.tuples(NAMES, NAMES), st.lists(VALUES, max_size=4), max_size=4),
    columns=st.booleans(),
    size=st.integers(1, 60),
)
def test_mysqldump_rows_are_counted_in_chunks_of_any_size(tables: Any, columns: bool, size: int) -> None:
    lines = []
    for (schema, table), values in tables.items():
        quoted = "`" + table.replace("`", "``") + "`"
        lines += [f"USE `{schema.replace('`', '``')}`;", f"-- Dumping data for table {quoted}"]
        head = f"INSERT INTO {quoted}{' (`(`, `b``(`)' if columns else ''} VALUES "
        if values:
            lines.append(head + ",".join(f"(1,'{escaped(value)}',0x28)" for value in values) + ";")
    text = "\n".join([*lines, "-- Dump completed on 2026-12-23", ""]).encode()
    counter = MysqldumpRowCounter()
    for at in range(0, len(text), size):
        counter.feed(text[at : at + size])
    assert dict(counter.rows) == {name: len(values) for name, values in tables.items() if values}
    assert counter.complete


def test_truncated_dump_is_incomplete() -> None:
    counter = MysqldumpRowCounter()
    counter.feed(b"USE `a`;\nINSERT INTO `t` VALUES (1,'x'),(2,'")
    assert not counter.complete and counter.rows["a", "t"] == 2
    counter.feed(b"-- Dump completed on 2026-12-23');\n")
    assert not counter.complete


@given(size=st.integers(1, 40))
def test_mydumper_rows_are_counted(size: int) -> None:
    text = b'/*!40101 SET NAMES binary*/;\nINSERT INTO `big` (`b`,`c`) VALUES\n("\\n(",1),\n("(",2);\nINSERT'
    text += b' INTO `big` (`b`,`c`) VALUES\n("",3);\n'
    counter = MydumperRowCounter()
    for at in range(0, len(text), size):
        counter.feed("a.big.sql", text[at : at + size])
    assert counter.rows == {("a", "big"): 3}


def test_mydumper_files_are_mapped_to_tables() -> None:
    counter = MydumperRowCounter()
    for name in ("a.t.sql", "a.u.00000.sql", "a.u.00001.sql", "a.t-schema.sql", "a-schema-create.sql", "metadata"):
        counter.feed(name, b"INSERT INTO `x` VALUES\n(1);\n")
    assert counter.rows == {("a", "t"): 1, ("a", "u"): 2}


def test_missing_rows_are_reported() -> None:
    tables = (manifest.Table("a", "t", 3), manifest.Table("a", "empty", 0))
    logical._compare(tables, {("a", "t"): 3})
    with pytest.raises(HaError, match=r"a\.t: 2 of 3") as caught:
        logical._compare(tables, {("a", "t"): 2})
    assert caught.value.code == "copy_incomplete"


def dumped(
    program: Path,
    monkeypatch: pytest.MonkeyPatch,
    text: str,
    is_tool_active: Iterator[bool],
    data: int = 0,
    defined: Any = (),
) -> Any:
    """Run a backup with this script in place of mydumper."""

    def take(_job: Any, program: Any, way: Any) -> Any:
        way.prepare(SimpleNamespace(query=lambda *_sql, within: [], dialect=Dialect((8, 4, 2))))
        program.start()
        lock = SimpleNamespace(still_held=lambda: None, is_tool_active=lambda *_who: next(is_tool_active))
        try:
            return logical.Snapshot(EMPTY, None), way.follow(None, defined, lock), dump_definitions.warnings(defined)
        finally:
            program.close()

    program.write_text(f"#!/bin/sh\n{text}\n")
    program.chmod(0o755)
    monkeypatch.setattr(logical, "_take", take)
    monkeypatch.setattr(logical, "_compare", lambda *_counts: None)
    job: Any = SimpleNamespace(
        login=Login("b"),
        source=SimpleNamespace(host="db1", port=1),
        program=str(program),
        program_version="0.10.0",
        directory=str(program.parent),
        throttle=Throttle(data, threads=2),
        readers=1,
        codec=file_codec.FileCodec(),
        timeouts=SimpleNamespace(statement=1.0, table=1.0),
        workers=1,
        data=0,
        report_progress=lambda _line: None,
    )
    return logical.mydumper(job)


def test_view_skipped_by_mydumper_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    views = [Definition("VIEW", "app", name, name.encode(), broken=name == "broken") for name in ("broken", "good")]
    (warning,) = dumped(tmp_path / "mydumper", monkeypatch, "", itertools.repeat(True), defined=views).warnings
    script = (tmp_path / "programs.sql").read_text()
    assert "may lack them: app.broken." in warning and "good" in script and "broken" not in script


@pytest.mark.parametrize(
    ("largest", "ours"), [(None, False), (0, False), ((1 << 63) - 1, False), (-1, True), ((1 << 64) - 1, True)]
)
def test_key_that_overflows_mydumper_uses_fallback_dump(largest: Any, ours: bool) -> None:
    session = mock.Mock()
    key = {"schema": "app", "table": "t", "name": "id"}
    session.query.side_effect = [[key], [{**key, "index": "PRIMARY"}], [key]]
    session.one.return_value = {"largest": largest}
    assert fallback_dump.tables_with_overflowing_keys(session, within=1, table_within=1) == (
        {("app", "t")} if ours else set()
    )


@pytest.mark.parametrize(("errno", "code"), [(1525, "tablespace_outside"), (3862, "clone_failed")])
def test_external_tablespace_is_reported(monkeypatch: pytest.MonkeyPatch, errno: int, code: str) -> None:
    evidence = {"errno": errno, "clone": {"error": "Incorrect file path value: '/fast/app/t.ibd'"}}
    for name in ("prepare", "from_donor"):
        monkeypatch.setattr(physical, name, mock.Mock())
    monkeypatch.setattr(physical, "follow", mock.Mock(side_effect=HaError("clone_failed", "", evidence=evidence)))
    with pytest.raises(HaError) as caught:
        physical._clone(mock.Mock(throttle=Throttle()), mock.Mock(), mock.MagicMock())
    assert caught.value.code == code and ("/fast/app/t.ibd" in caught.value.message) == (errno == 1525)


def test_clone_starts_with_all_threads(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    own, prepare = mock.MagicMock(), mock.Mock(side_effect=HaError("clone_failed", ""))
    monkeypatch.setattr(physical, "ScratchMysqld", own)
    monkeypatch.setattr(physical, "prepare", prepare)
    monkeypatch.setattr(physical, "read_clone_facts", mock.MagicMock())
    own.return_value.__exit__.return_value = None
    job = mock.Mock(directory=str(tmp_path), codec=file_codec.FileCodec(), throttle=Throttle(data=50, threads=3))
    with pytest.raises(HaError):
        physical.clone_backup(job)
    options = own.return_value.__enter__.return_value.start.call_args.args
    assert {"--clone-max-concurrency=3", "--clone-autotune-concurrency=OFF"} <= set(options)
    assert prepare.call_args.kwargs["throttle"] == Throttle(data=50)


def test_hung_dump_tool_fails_the_backup(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """mydumper 0.10 occasionally hangs after its last row."""
    monkeypatch.setattr(logical, "_POLL_INTERVAL", 0.05)
    monkeypatch.setattr(logical, "_HANG_TIMEOUT", 0.06)
    is_tool_active = iter([True, True, False, False, False, False])
    with pytest.raises(HaError) as caught:
        dumped(tmp_path / "mydumper", monkeypatch, "exec sleep 60", is_tool_active)
    assert caught.value.code == "backup_program_stuck" and len(list(is_tool_active)) <= 3


@pytest.mark.parametrize(("data", "least"), [(0, 0.0), (4, 0.7)])
def test_mydumper_respects_bandwidth_limit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, data: int, least: float
) -> None:
    write = f"for n in 1 2 3 4; do head -c 1048576 /dev/zero >{tmp_path}/dump/a.$n.sql; sleep 0.05; done"
    began = time.monotonic()
    dumped(tmp_path / "mydumper", monkeypatch, write, itertools.repeat(True), data)
    assert least <= time.monotonic() - began < 10


# --- finalizing ------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize("codec", [file_codec.FileCodec(), file_codec.FileCodec(bytes(32), compress=True)])
def test_every_file_is_finalized_with_checksum(
    tmp_path: Path, codec: file_codec.FileCodec, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(finalize, "_PUNCH_HOLE_EVERY", file_codec.FRAME)
    (tmp_path / "data" / "app").mkdir(parents=True)
    wanted = {"data/ibdata1": b"x" * 3_000_000, "data/app/t.ibd": b"y", "accounts.sql": b""}
    for name, data in wanted.items():
        (tmp_path / name).write_bytes(data)
    ready = manifest.File("dump.sql", 3, "aa")
    (tmp_path / "dump.sql").write_bytes(b"zzz")
    files, total, _holes = finalize.finalize_files(str(tmp_path), codec, (ready,), threads=2)
    assert total == sum(map(len, wanted.values())) and ready in files and len(files) == 4
    assert {str(each.relative_to(tmp_path)) for each in tmp_path.rglob("*") if each.is_file()} == {
        f.path for f in files
    }
    for file in files:
        lies = tmp_path / file.path
        if file != ready:
            plain = file.path.removesuffix(file_codec.name_suffixes(codec))
            assert b"".join(file_codec.read_chunks(str(lies), bytes(32))) == wanted[plain]
            assert lies.stat().st_size == file.size


def test_only_interrupted_backups_are_removed(tmp_path: Path) -> None:
    for name in (NAME, "20261223T021500Z-mydumper", "somebody's", "20261223T031500Z-clone.old"):
        (tmp_path / name / "data").mkdir(parents=True)
    (tmp_path / NAME / manifest.MANIFEST).write_text("")
    (tmp_path / "lock").write_text("")
    assert finalize.remove_interrupted(str(tmp_path)) == ["20261223T021500Z-mydumper"]
    assert sorted(os.listdir(tmp_path)) == sorted([NAME, "somebody's", "20261223T031500Z-clone.old", "lock"])


# --- programs --------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("said", "version"),
    [
        ("/usr/sbin/mysqld  Ver 9.7.4-2 for Linux on x86_64 ((Debian))", "9.7.4-2"),
        ("mysqldump  Ver 8.4.2 for Linux on x86_64 (conda-forge)", "8.4.2"),
        ("mysqldump  Ver 10.19 Distrib 10.11.14-MariaDB, for debian-linux-gnu (x86_64)", "10.11.14-MariaDB"),
        ("mydumper 0.10.0, built against MySQL 10.11.14", "0.10.0"),
        ("xtrabackup version 8.0.35-30 based on MySQL server 8.0.35 Linux (x86_64)", "8.0.35-30"),
        ("mydumper v0.19.3-1, built against MySQL 8.4.5", "0.19.3-1"),
        ("what?", ""),
    ],
)
def test_program_version_is_parsed(said: str, version: str) -> None:
    assert version_in(said) == version


def test_symlinked_mysqld_is_resolved(tmp_path: Path) -> None:
    (tmp_path / "unpacked").touch(mode=0o755)
    (tmp_path / "mysqld").symlink_to("unpacked")
    assert find(str(tmp_path / "mysqld")) == str(tmp_path / "unpacked")


def test_option_file_escapes_login() -> None:
    text = option_file(Login("b", 'p"w\\#\n', ca="/ca.pem"), "10.0.0.1", 33062, release_of("0.10.0").options)
    assert 'password="p\\"w\\\\#\\n"\n' in text and 'ssl-mode="VERIFY_IDENTITY"' not in text
    assert "ssl-mode=VERIFY_IDENTITY" in text and text.count("[mydumper]") == 1
    assert "explain_format = TRADITIONAL" in text.partition("[mydumper]")[2], "or no table is split into chunks"


def test_operator_client_settings_are_not_inherited(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("MYSQL_HOST", "MYSQL_PWD", "MYSQL_TEST_LOGIN_FILE", "AWS_CA_BUNDLE", "SSL_CERT_FILE"):
        monkeypatch.setenv(name, "of a person")
    assert [name for name, value in environment().items() if value == "of a person"] == ["SSL_CERT_FILE"]


@pytest.mark.parametrize(("limit", "options"), [(0, []), (3, ["--throttle=1"]), (59, ["--throttle=5"])])
def test_xtrabackup_is_throttled_in_chunks_of_ten_megabytes(limit: int, options: list[str]) -> None:
    assert xtrabackup.throttle(limit) == options


def test_xtrabackup_gtid_set_may_span_lines() -> None:
    one, other = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5", "4e11fa47-71ca-11e1-9e33-c80aa9429562:1-9"
    assert str(xtrabackup.parse_binlog_info(f"binlog.000002\t157\t{one},\n{other}\n")) == f"{one},{other}"


# --- the snapshot ----------------------------------------------------------------------------------------------------
class Server:
    """A fake session that answers queries and records statements."""

    name, usable = "db1", True

    def __init__(self, *, long: int = 0, refuses: int = 0, opened: int = 2) -> None:
        self.long, self.refuses, self.opened = long, refuses, opened
        self.told: list[str] = []

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        self.told.append(sql)
        if sql.startswith("FLUSH") and self.refuses:
            self.refuses -= 1
            raise StatementFailed("sql_error", "timeout", errno=1205)

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        if "gtid_executed" in sql:
            return {"gtids": "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5"}
        self.long -= 1
        return {"number": int(self.long >= 0)}

    def query(self, sql: str, values: Any = (), *, within: float) -> list[dict[str, Any]]:
        if sql.startswith("XA RECOVER"):
            assert self.told[-1] != "UNLOCK TABLES"
            return [{"formatID": 7, "gtrid_length": 2, "bqual_length": 1, "data": "0x6F27FF"}]
        assert "INNODB_TRX" in sql
        return [{"number": self.opened}]

    def instant(self, still_runs: Any = lambda: True) -> Any:
        server: Any = self
        program: Any = SimpleNamespace(
            number=7,
            snapshots=2,
            start=lambda: self.told.append("start"),
            has_begun=lambda: True,
            still_runs=still_runs,
        )
        return open_together(server, [server], program, "b", within=1, sleep=lambda _seconds: None)


def test_tool_starts_under_read_lock_which_is_then_released() -> None:
    server = Server(long=1, refuses=1)
    snapshot = server.instant()
    assert str(snapshot.gtids).endswith(":1-5") and snapshot.prepared_xa == (("X'6f27',X'ff',7",), 1)
    held = server.told[server.told.index("start") - 2 :]
    assert [each.split()[0] for each in held] == ["FLUSH", "START", "start", "UNLOCK", "SET"]
    # A failed lock request is released too, because it keeps some of its locks.
    assert server.told.count("UNLOCK TABLES") == 2


def test_read_lock_is_released_on_error() -> None:
    def fails() -> bool:
        raise HaError("backup_program_failed", "no")

    server = Server(opened=0)
    with pytest.raises(HaError):
        server.instant(fails)
    assert server.told[-2:] == ["UNLOCK TABLES", "SET SESSION wait_timeout = @saved_wait_timeout"]
    with pytest.raises(HaError) as caught:
        Server(long=99).instant()
    assert caught.value.code == "snapshot_not_locked"


def test_tool_that_exited_under_read_lock_is_consistent() -> None:
    assert str(Server(opened=0).instant(lambda: False).gtids).endswith(":1-5")


# --- in the background -----------------------------------------------------------------------------------------------
def followed(full: Path, work: Any) -> Any:
    seen = background.follow_in_background(str(full), work, run="", seconds=0.0)
    while seen.result is None:
        seen = background.follow_in_background(str(full), work, run=seen.run, seconds=0.1)
    return seen


def test_background_backup_reports_progress(tmp_path: Path) -> None:
    def work(report_progress: Any) -> Any:
        time.sleep(0.3)
        report_progress("half")
        time.sleep(0.6)
        return {"by": os.getpid()}

    first = background.follow_in_background(str(tmp_path), work, run="", seconds=0.5)
    assert (first.line, first.result, first.joined) == ("half", None, False)
    # A second caller attaches to the running backup.
    second = background.follow_in_background(str(tmp_path), work, run="", seconds=5)
    assert second.joined and second.run == first.run and second.result and second.result["by"] != os.getpid()
    assert followed(tmp_path, lambda _say: {"by": 0}).result == {"by": 0}


def test_background_error_and_kill_are_reported(tmp_path: Path) -> None:
    def fails(_say: Any) -> Any:
        raise HaError("disk_space_short", "no room", evidence={"free": 0}, next_step="Make some.")

    with pytest.raises(HaError, match="no room") as caught:
        followed(tmp_path, fails)
    assert (caught.value.code, caught.value.evidence, caught.value.next_step) == (
        "disk_space_short",
        {"free": 0},
        "Make some.",
    )
    deaths = {"killed": lambda _say: os.kill(os.getpid(), signal.SIGKILL), "ZeroDivisionError": lambda _say: 1 / 0}
    for cause, dies in deaths.items():
        with pytest.raises(HaError, match=cause) as caught:
            followed(tmp_path, dies)
        assert caught.value.code == "backup_interrupted"
    assert "ZeroDivisionError" in (tmp_path / "at_work.log").read_text()


@pytest.mark.parametrize(
    ("content", "error"),
    [("not a program", "Exec format error"), ("#!/bin/sh\necho no libaio >&2; exit 127", "no libaio")],
)
def test_program_that_cannot_be_run_reports_why(tmp_path: Path, content: str, error: str) -> None:
    program = tmp_path / "mysqld"
    program.write_text(content)
    program.chmod(0o755)
    assert programs.program_of("mysqld", str(program)) == (str(program), "", error)
