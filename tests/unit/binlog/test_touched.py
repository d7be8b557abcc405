# SPDX-License-Identifier: GPL-3.0-or-later
"""The binlog scan: changed keys where they are logged, a full scan where they are not, and no silent omissions."""

from __future__ import annotations

import decimal
import gzip
import io
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import (
    changes,
    events,
    files,
    key_rows,
    key_set,
    log_reader,
    statement_scope,
    touched,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Kind
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import BinlogFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.rows import Change
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_names import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.touched import ScanResult, last_writer, scan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows import canonical
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.lookup import term
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import file_builder
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import row_builder as smith
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.file_builder import OTHER, UUID, Event, Log
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.samples import FIXTURES, SERIES, content, opened, whole
from ansible_collections.lossless.mysql_ha.tests.unit.rows.columns import column
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

needs_zstd = pytest.mark.skipif(files._zstd is None, reason="no libzstd.so.1")
UTF8 = smith.optional(2, smith.packed(255))
FIELDS = [smith.integer(8, 8), smith.varchar(40)]
T, U = TableName("bank", "t"), TableName("bank", "u")


def table_map(table: str = "t", *, key: bytes | None = b"\0", names: bool = True, number: int = 7) -> Event:
    more = UTF8 + (smith.names("id", "v") if names else b"")
    if key is not None:
        more += smith.optional(8, key)
    return int(Kind.TABLE_MAP), smith.table_map(FIELDS, more, table=table, number=number)


def write(*ids: int, number: int = 7) -> Event:
    images = b"".join(smith.image(FIELDS, [each, "x"]) for each in ids)
    return int(Kind.WRITE_ROWS), smith.rows(2, images, number=number)


def delete(*ids: int) -> Event:
    return int(Kind.DELETE_ROWS), write(*ids)[1]


def update(before: int, after: int) -> Event:
    images = smith.image(FIELDS, [before, "x"]) + smith.image(FIELDS, [after, "y"])
    return int(Kind.UPDATE_ROWS), smith.rows(2, images, held=[[True] * 2] * 2)


def file_of(log: Log, name: str = "binlog.000001") -> BinlogFile:
    return BinlogFile(name, io.BytesIO(bytes(log.data)))


@pytest.fixture(name="run_scan")
def _run_scan(tmp_path: Path) -> Callable[..., ScanResult]:
    """Return a function that runs ``scan`` on generated binlogs or other files."""

    def run_scan(*logs: Any, **options: Any) -> ScanResult:
        opened_files = [
            file_of(each, f"binlog.{n:06}") if isinstance(each, Log) else each for n, each in enumerate(logs, 1)
        ]
        return scan(opened_files, options.pop("wanted", None), directory=str(tmp_path / "keys"), **options)

    return run_scan


RunScan = Callable[..., ScanResult]


def keys(found: ScanResult, named: TableName = T) -> list[tuple[Any, ...]]:
    return sorted(found.tables[named]) if named in found.tables else []


# Binlogs from real servers


def of_rows_only(data: bytes) -> tuple[GtidSet, dict[TableName, set[tuple[Any, ...]]], dict[TableName, int]]:
    """Use the full decoder to find the transactions that have only rows of keyed tables, and those keys."""
    file = opened(data)
    wanted, found, counts = EMPTY, {}, {}
    for each in whole(data):
        if not each.gtid:
            continue
        try:
            items = list(changes.changes(file, each.start, each.end))
        except HaError as error:
            assert error.code == "binlog_rows_unsupported"
            continue
        if not all(isinstance(item, Change) and item.table.key for item in items):
            continue
        wanted |= each.gtid.as_set()
        for item in items:
            assert isinstance(item, Change)
            names = [item.table.columns[part.column].name for part in item.table.key]
            named = TableName(item.table.schema, item.table.table)
            counts[named] = counts.get(named, 0) + 1
            for image in (item.before, {**(item.before or {}), **item.after} if item.after else None):
                if image:
                    key = (image[name] for name in names)
                    found.setdefault(named, set()).add(
                        tuple(format(value, "f") if isinstance(value, decimal.Decimal) else value for value in key)
                    )
    return wanted, found, counts


@needs_zstd
@pytest.mark.parametrize("name", [*SERIES, "killed", "torn", "relay", "types"])
def test_keys_match_the_full_decoder(run_scan: RunScan, name: str) -> None:
    data = gzip.decompress((FIXTURES / "types.binlog.gz").read_bytes()) if name == "types" else content(name)
    wanted, expected, counts = of_rows_only(data)
    with run_scan(opened(data), wanted=wanted) as found:
        assert found.complete and found.seen == wanted and not found.missing and not found.full_scans
        assert {named: set(entry) for named, entry in found.tables.items()} == expected
        assert {named: entry.changes for named, entry in found.tables.items()} == counts
        assert {named: entry.keys for named, entry in found.tables.items()} == {n: len(k) for n, k in expected.items()}
    assert expected


@needs_zstd
def test_consecutive_files_of_a_server(run_scan: RunScan) -> None:
    series = [opened(content(name)) for name in SERIES]
    with run_scan(*series) as found:
        assert found.complete
        everything = EMPTY
        for name in SERIES:
            for each in whole(content(name)):
                everything |= each.gtid.as_set() if each.gtid else EMPTY
        assert found.seen == everything
        assert "statement" in found.reasons("bank", "entry") and "ddl" in found.reasons("bank", "account")
    with run_scan(series[0], *series[2:]) as found:
        assert [problem.reason for problem in found.problems] == ["gap"]
        assert found.reasons("any", "table") == ("ddl", "gap")


def test_partial_json_update_from_a_real_server(run_scan: RunScan) -> None:
    """The row was inserted with key 1, and the full decoder does not support its update."""
    only = [each for each in whole(content("special")) if any(t.table == "j" and t.update for t in each.tables)]
    assert len(only) == 1 and only[0].gtid is not None
    with run_scan(opened(content("special")), wanted=only[0].gtid.as_set()) as found:
        assert found.complete and keys(found, TableName("bank", "j")) == [(1,)] and not found.full_scans


@needs_zstd
def test_file_torn_by_a_crash(run_scan: RunScan) -> None:
    with run_scan(opened(content("torn"))) as found:
        assert found.complete and found.unfinished
        assert found.unfinished not in str(found.seen)


# Keys


def test_each_operation_and_each_key_once(run_scan: RunScan) -> None:
    log = Log()
    first = log.transaction(table_map(), write(1, 2, 3), table_map(), update(3, 4))
    last = log.transaction(table_map(), delete(1), table_map(), update(2, 2))
    with run_scan(log) as found:
        entry = found.tables[T]
        assert keys(found) == [(1,), (2,), (3,), (4,)]
        assert (entry.changes, entry.keys, entry.first_gtid, entry.last_gtid) == (6, 4, first, last)
        assert (entry.columns, found.reasons(*T), found.everything) == (("id",), (), ())
        assert str(found.seen) == f"{UUID}:1-2"


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=50)
@given(
    st.lists(st.lists(st.tuples(st.sampled_from("tuv"), st.integers(0, 300)), max_size=40), max_size=12),
    st.integers(0, 20_000),
)
def test_keys_are_complete_with_any_memory_limit(
    run_scan: RunScan, transactions: list[list[tuple[str, int]]], max_bytes: int
) -> None:
    log = Log()
    expected: dict[str, set[tuple[int]]] = {}
    for each in transactions:
        body = []
        for table, key in each:
            body += [table_map(table), write(key)]
            expected.setdefault(table, set()).add((key,))
        log.transaction(*body)
    with run_scan(log, max_bytes=max_bytes) as found:
        assert {named.table: set(entry) for named, entry in found.tables.items()} == expected
        assert all(entry.keys == len(list(entry)) == len(set(entry)) for entry in found.tables.values())


def test_no_files_remain_on_disk(run_scan: RunScan, tmp_path: Path) -> None:
    log = Log()
    log.transaction(table_map(), write(*range(1000)))
    with run_scan(log, max_bytes=10) as found:
        assert [path for path in tmp_path.rglob("*") if path.is_file()]
        assert len(keys(found)) == 1000
    assert not [path for path in tmp_path.rglob("*") if path.is_file()]
    log.data += b"x" * 200
    with pytest.raises(HaError, match="binlog_not_a_binlog"):
        run_scan(log, str(Path(__file__)), max_bytes=10)
    assert not [path for path in tmp_path.rglob("*") if path.is_file()], "nor after an error"


def test_too_many_keys(run_scan: RunScan) -> None:
    log = Log()
    for base in range(0, 100, 10):
        log.transaction(table_map(), write(*range(base, base + 10)), table_map("u"), write(*range(10)))
    for max_bytes in (1 << 20, 0):
        with run_scan(log, max_keys=99, max_bytes=max_bytes) as found:
            assert found.reasons(*T) == ("too_many_keys",) and T not in found.tables
            assert (found.reasons(*U), len(keys(found, U))) == ((), 10)
        with run_scan(log, max_keys=100, max_bytes=max_bytes) as found:
            assert found.reasons(*T) == () and len(keys(found)) == 100


def test_too_many_keys_in_one_event(run_scan: RunScan, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_reader, "_MAX_PLANS", 1)
    log = Log()
    log.transaction(table_map(), write(*range(10_000)), table_map("u"), write(1), table_map(), write(1))
    with run_scan(log, max_keys=5000) as found:
        assert found.reasons(*T) == ("too_many_keys",) and set(found.tables) == {U}


def test_full_disk_during_the_final_merge(run_scan: RunScan, monkeypatch: pytest.MonkeyPatch) -> None:
    log = Log()
    log.transaction(table_map(), write(1, 2))
    log.transaction(table_map(), write(3))
    put = key_set._put

    def full_when_merging(stream: Any, given: Any) -> int:
        if not isinstance(given, list):
            raise OSError(28, "No space left on device")
        return put(stream, given)

    monkeypatch.setattr(key_set, "_put", full_when_merging)
    with run_scan(log, max_bytes=0) as found:
        assert found.reasons(*T) == ("no_room",) and not found.tables


def test_full_disk_marks_tables_for_a_full_scan(run_scan: RunScan, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(*_arguments: Any) -> int:
        raise OSError(28, "No space left on device")

    log = Log()
    log.transaction(table_map(), write(1), table_map("u"), write(2))
    monkeypatch.setattr(key_set, "_put", full)
    with run_scan(log, max_bytes=0) as found:
        assert found.reasons(*T) == found.reasons(*U) == ("no_room",) and not found.tables
        assert {each.detail for each in found.full_scans} == {"No space left on device"}


def test_table_filter_limits_key_extraction(run_scan: RunScan) -> None:
    log = Log()
    log.transaction(table_map(), write(1), table_map("u", key=None), write(2))
    with run_scan(log, tables=lambda _schema, table: table == "t") as found:
        assert keys(found) == [(1,)] and not found.full_scans and set(found.tables) == {T}
    log.statement("DROP TABLE v, U")
    with run_scan(log, tables=lambda _schema, table: table == "u") as found:
        assert found.reasons(*U) == ("no_key", "ddl"), "regardless of case in the statement"


# Tables that need a full scan


def rows_of(kind: Kind, *held: list[bool]) -> Event:
    images = b"".join(smith.image(FIELDS, [1, "x"], each) for each in held)
    return int(kind), smith.rows(2, images, held=held)


OLD = smith.Field(12, b"", bytes)
PARTLY = [True, False]


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ([table_map(key=None), write(1)], "no_key"),
        ([table_map(key=None, names=False), write(1)], "no_key_metadata"),
        ([table_map(key=b"\1"), rows_of(Kind.WRITE_ROWS, PARTLY)], "key_not_logged"),
        ([table_map(key=b"\1"), rows_of(Kind.UPDATE_ROWS, PARTLY, [True, True])], "key_not_logged"),
        ([(19, smith.table_map([OLD], smith.names("a") + smith.optional(8, b"\0")))], "unsupported"),
        ([table_map(), (int(Kind.WRITE_ROWS), write(1)[1] + b"x")], "undecodable"),
        ([table_map(), (int(Kind.WRITE_ROWS), smith.rows(3, b"\0" * 20))], "undecodable"),
        ([(19, table_map()[1] + b"\xff\xff\xff")], "undecodable"),
        ([table_map(), write(1), table_map(key=b"\1"), write(1)], "key_changed"),
    ],
)
@pytest.mark.parametrize("compressed", [False, True])
def test_table_without_logged_keys_needs_a_full_scan(
    run_scan: RunScan, body: list[Event], reason: str, compressed: bool
) -> None:
    log = Log()
    log.transaction(
        table_map("u"), write(5), *([file_builder.payload(*body)] if compressed else body), table_map("u"), write(6)
    )
    with run_scan(log) as found:
        assert found.reasons(*T) == (reason,) and T not in found.tables
        assert found.full_scans[0].gtid == f"{UUID}:1"
        assert found.complete and found.reasons(*U) == () and keys(found, U) == [(5,), (6,)]


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ([write(1)], "undecodable"),
        ([(19, b"\7")], "undecodable"),
        ([(int(Kind.TRANSACTION_PAYLOAD), b"\1\1\5\2\1\377\0abcde")], "undecodable"),
        ([(int(Kind.TRANSACTION_PAYLOAD), b"\1\1\5\2\1\7\0abcde")], "compressed"),
        ([file_builder.query("CALL p()")], "statement"),
        ([file_builder.query("UPDATE t SET v = 1")], "statement"),
        ([file_builder.query("TRUNCATE 'x'")], "ddl"),
        ([file_builder.query("XA COMMIT X'61',X'',1")], "xa_prepared_earlier"),
        ([(int(Kind.QUERY), b"\0\0")], "undecodable"),
    ],
)
def test_unknown_scope_marks_all_tables(run_scan: RunScan, body: list[Event], reason: str) -> None:
    log = Log()
    log.transaction(table_map("u"), write(5), *body)
    with run_scan(log) as found:
        assert found.everything == found.reasons("any", "table") == (reason,)
        assert found.complete, "a full scan of all tables misses nothing"


@pytest.mark.parametrize("kind", [Kind.QUERY, Kind.EXECUTE_LOAD_QUERY])
def test_statement_based_dml_marks_its_schemas(run_scan: RunScan, kind: Kind) -> None:
    """binlog_format=STATEMENT: the table, and all schemas that the statement or its triggers used."""
    text = "LOAD DATA INFILE 'x' INTO TABLE `t`" if kind == Kind.EXECUTE_LOAD_QUERY else "INSERT INTO t VALUES (1)"
    log = Log()
    log.transaction(
        (int(Kind.INTVAR), bytes(9)), (int(Kind.BEGIN_LOAD_QUERY), bytes(4)), (9, bytes(4)), (11, bytes(4)),
        file_builder.query(text, databases=("bank", "audit"), kind=kind),
    )  # fmt: skip
    log.transaction(table_map("u"), write(1))
    with run_scan(log) as found:
        assert found.complete and found.everything == ()
        assert found.reasons(*T) == found.reasons(*U) == found.reasons("audit", "any") == ("statement",)
        assert found.reasons("other", "t") == ()
        assert [(each.schema, each.table, each.detail) for each in found.full_scans] == [
            ("bank", "t", text.split()[0]), ("bank", "", text.split()[0]), ("audit", "", text.split()[0]),
        ]  # fmt: skip


def test_ddl_marks_its_tables(run_scan: RunScan) -> None:
    log = Log()
    log.transaction(table_map(), write(1), table_map("u"), write(1))
    log.statement("ALTER TABLE `T` RENAME TO x")
    log.statement("CREATE USER u IDENTIFIED BY 'canary'")
    with run_scan(log) as found:
        assert found.reasons(*T) == found.reasons("bank", "X") == ("ddl",), "lower_case_table_names"
        assert found.reasons(*U) == () and keys(found, U) == [(1,)]
        assert "canary" not in repr(found.full_scans)


def test_too_many_marked_tables_marks_all(run_scan: RunScan, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(touched, "_MAX_FULL_SCANS", 5)
    log = Log()
    for number in range(20):
        log.statement(f"DROP TABLE t{number}")
    with run_scan(log) as found:
        assert found.reasons("bank", "t19") == ("too_many_tables",) and len(found.full_scans) == 6


# Transactions


@pytest.mark.parametrize("earlier", [False, True])
def test_xa_rows_are_logged_at_prepare(run_scan: RunScan, earlier: bool) -> None:
    log = Log()
    log.transaction(
        file_builder.query("XA START X'61',X'',1"), table_map(), write(1), file_builder.xa_prepare("a"), end=False
    )
    log.statement("XA COMMIT X'61',X'',1")
    wanted = GtidSet.parse(f"{UUID}:2") if earlier else None
    with run_scan(log, wanted=wanted) as found:
        assert found.complete and found.everything == (("xa_prepared_earlier",) if earlier else ())
        assert keys(found) == ([] if earlier else [(1,)])


def test_only_requested_transactions_are_included(run_scan: RunScan) -> None:
    log = Log()
    for number in range(1, 11):
        log.transaction(table_map(), write(number), tag="tag" if number % 2 else "", number=number)
    log.transaction(table_map(), write(99), origin=OTHER, number=5)
    wanted = GtidSet.parse(f"{UUID}:2-4:tag:7,{OTHER}:5-6")
    with run_scan(log, wanted=wanted) as found:
        assert keys(found) == [(2,), (4,), (7,), (99,)]
        missing = found.missing
        assert missing == GtidSet.parse(f"{UUID}:3,{OTHER}:6")
        assert not found.complete and found.reasons(*T) == ("missing_transactions",)
    with run_scan(log, wanted=wanted - missing) as found:
        assert found.complete and found.seen == wanted - missing


def test_unrequested_transactions_are_not_read(run_scan: RunScan) -> None:
    """A transaction that was not requested may contain anything."""
    log = Log()
    log.transaction((int(Kind.QUERY), b"\0\0"), (200, b""), (int(Kind.INCIDENT), b"\1\0\0"))
    log.transaction(table_map(), write(1))
    with run_scan(log, wanted=GtidSet.parse(f"{UUID}:2")) as found:
        assert found.complete and not found.full_scans and keys(found) == [(1,)]


def test_anonymous_transactions_are_always_read(run_scan: RunScan) -> None:
    log = Log()
    log.anonymous(table_map(), write(1))
    for wanted in (None, EMPTY):
        with run_scan(log, wanted=wanted) as found:
            assert found.complete and keys(found) == [(1,)] and found.tables[T].first_gtid == ""


def test_transaction_continued_from_an_earlier_file(run_scan: RunScan) -> None:
    log = Log()
    for event in (table_map(), write(1)):
        log.put(*event)
    log.put(Kind.XID, bytes(8))
    for wanted in (None, EMPTY):
        with run_scan(log, wanted=wanted) as found:
            assert keys(found) == [(1,)]


def test_table_id_does_not_outlive_its_transaction(run_scan: RunScan) -> None:
    log = Log()
    log.transaction(table_map(), (int(Kind.WRITE_ROWS), smith.rows(2, smith.image(FIELDS, [1, "x"]), flags=0)))
    log.transaction(write(2))
    with run_scan(log) as found:
        assert found.everything == ("undecodable",)


def test_dummy_end_of_statement_event_is_ignored(run_scan: RunScan) -> None:
    log = Log()
    log.transaction(table_map(), (int(Kind.WRITE_ROWS), smith.rows(0, b"", number=0xFFFFFF, held=[[]])))
    with run_scan(log) as found:
        assert not found.full_scans and not found.tables


def test_out_of_order_and_very_many_intervals(run_scan: RunScan, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_reader, "_MAX_INTERVALS", 3)
    log = Log()
    numbers = [5, 4, 9, 1, 3, 2, 8, 6, 7, 20]
    for number in numbers:
        log.transaction(number=number)
    with run_scan(log) as found:
        assert found.seen == GtidSet.parse(f"{UUID}:1-9:20")


# Incomplete files


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ([(200, b"what is this")], "unknown_event"),
        ([(int(Kind.LARGE_TRANSACTION_HEADER), b"")], "unknown_event"),
        ([file_builder.payload((200, b""))], "unknown_event"),
        ([(int(Kind.INCIDENT), b"\1\0\0")], "incident"),
    ],
)
def test_uninterpretable_event_is_a_problem(run_scan: RunScan, body: list[Event], reason: str) -> None:
    log = Log()
    log.transaction(table_map(), write(1), *body)
    with run_scan(log) as found:
        assert not found.complete and found.everything == found.reasons("any", "table") == (reason,)
        assert keys(found) == [(1,)]


def test_ignorable_event_is_ignored(run_scan: RunScan) -> None:
    log = Log()
    log.put(200, b"of a newer version", flags=int(events.Flag.IGNORABLE))
    log.transaction(table_map(), write(1))
    with run_scan(log) as found:
        assert found.complete and not found.everything


def two_files(previous: str) -> tuple[Log, Log]:
    first, second = Log(), Log(previous)
    first.transaction(table_map(), write(1))
    first.rotate()
    second.transaction(table_map(), write(2), number=9)
    return first, second


@pytest.mark.parametrize(
    ("previous", "complete"),
    [(f"{UUID}:1", True), (f"{UUID}:1-2", False), ("", False), (f"{UUID}:1,{OTHER}:1", False)],
)
def test_files_must_be_consecutive(run_scan: RunScan, previous: str, complete: bool) -> None:
    with run_scan(*two_files(previous)) as found:
        assert found.complete == complete and found.everything == (() if complete else ("gap",))
        assert keys(found) == [(1,), (2,)]
    wanted = GtidSet.parse(f"{UUID}:1:9")
    with run_scan(*two_files(previous), wanted=wanted) as found:
        assert found.complete, "all requested transactions are present"
    if complete:
        with run_scan(*reversed(two_files(previous))) as found:
            assert not found.complete


def test_file_without_previous_gtids_is_a_gap(run_scan: RunScan) -> None:
    first, second = two_files(f"{UUID}:1")
    second.data = second.data[:4] + second.data[4 : 4 + int.from_bytes(second.data[13:17], "little")]
    with run_scan(first, second) as found:
        assert [problem.reason for problem in found.problems] == ["gap"]


def test_anonymous_files_are_sequenced_by_name(run_scan: RunScan) -> None:
    first, second = Log(), Log()
    first.anonymous(table_map(), write(1))
    second.anonymous(table_map(), write(2))
    with run_scan(first.rotate(), second) as found:
        assert found.complete
    first.rotate("binlog.000007")
    with run_scan(first, second) as found:
        assert found.everything == ("gap",)


@pytest.mark.parametrize("last", [True, False])
def test_torn_file_makes_the_scan_incomplete_unless_it_is_the_last(run_scan: RunScan, last: bool) -> None:
    first, second = Log(), Log(f"{UUID}:1")
    first.transaction(table_map(), write(1))
    first.transaction(table_map(), write(2))
    del first.data[-3:]
    second.transaction(table_map(), write(3), number=2)
    with run_scan(first, *([] if last else [second])) as found:
        assert found.complete == last
        assert found.everything == (() if last else ("torn",))
        if last:
            assert found.unfinished == f"{UUID}:2" and str(found.seen) == f"{UUID}:1"
    with run_scan(first, wanted=GtidSet.parse(f"{UUID}:1-2")) as found:
        assert found.everything == ("missing_transactions",) and str(found.missing) == f"{UUID}:2"


def test_damaged_file_makes_the_scan_incomplete(run_scan: RunScan) -> None:
    log = Log()
    log.transaction(table_map(), write(1))
    broken = log.put(*table_map())
    log.data[broken + 30] ^= 1
    log.transaction(table_map(), write(2), number=2)
    with run_scan(log) as found:
        assert not found.complete and found.everything == ("damaged",) and keys(found) == [(1,)]
        assert found.problems[0].path == "binlog.000001"


def test_invalid_gtid_is_a_problem(run_scan: RunScan) -> None:
    for body in (file_builder.plain(0, UUID, "", 0), b"\1"):
        log = Log()
        log.transaction(table_map(), write(1))
        log.put(Kind.GTID, body)
        with run_scan(log) as found:
            assert not found.complete and "damaged" in found.everything


@pytest.mark.parametrize("data", [b"", b"\xfebin", bytes(Log().data)])
def test_empty_files(run_scan: RunScan, data: bytes) -> None:
    with run_scan(BinlogFile("x", io.BytesIO(data))) as found:
        assert found.complete and not found.tables and not found.seen
    with run_scan() as found:
        assert not found.tables


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=300)
@given(st.data())
def test_any_corrupt_byte_raises_only_clean_errors(run_scan: RunScan, data: st.DataObject) -> None:
    """Checksums are off, so that corrupt bytes reach the decoders."""
    log = Log(checksum=False)
    for number in range(4):
        log.transaction(table_map(), update(number, number + 10), table_map("u"), write(number))
    log.rotate()
    place = data.draw(st.integers(4, len(log.data) - 1))
    log.data[place] = data.draw(st.integers(0, 255))
    try:
        found = run_scan(log)
    except HaError as error:
        assert error.code in ("binlog_version_unsupported", "binlog_not_a_binlog")
        return
    with found:
        for entry in found.tables.values():
            try:
                list(entry)
            except HaError as error:
                assert error.code == "binlog_event_malformed"


def test_paths_and_files(tmp_path: Path) -> None:
    log = Log()
    log.transaction(table_map(), write(1))
    path = tmp_path / "binlog.000001"
    path.write_bytes(log.data)
    with scan([str(path)], directory=str(tmp_path)) as found:
        assert keys(found) == [(1,)]
    with pytest.raises(HaError, match="binlog_unreadable"):
        scan([str(tmp_path / "nothing")], directory=str(tmp_path))
    path.write_bytes(b"\xfdbin" + bytes(100))
    with pytest.raises(HaError, match="binlog_encrypted"):
        scan([str(path)], directory=str(tmp_path))


# Last writer


def test_last_writer_returns_the_latest_gtid_of_each_key() -> None:
    first, second = two_files(f"{UUID}:1")
    third = second.transaction(table_map(), write(1), table_map("u"), write(2))
    logs = [file_of(first), file_of(second)]
    assert last_writer(logs, "bank", "t", [(1,), (2,), (3,)]) == {(1,): third, (2,): f"{UUID}:9"}
    assert last_writer(logs, "bank", "t", [(1,)], wanted=GtidSet.parse(f"{UUID}:1")) == {(1,): f"{UUID}:1"}
    assert last_writer(logs, "bank", "nothing", [(1,)]) == {}


def test_last_writer_with_changed_key_and_small_cache(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(touched, "_MAX_CACHED_VALUES", 2)
    log = Log()
    for number in range(20):
        log.transaction(table_map(), update(number, number + 1))
    found = last_writer([file_of(log)], "bank", "t", [(number,) for number in range(21)])
    assert found == {(0,): f"{UUID}:1", **{(number,): f"{UUID}:{min(number + 1, 20)}" for number in range(1, 21)}}


def test_enum_key_is_found_by_its_number(run_scan: RunScan) -> None:
    """The member's name does not matter: this one is in cp1251, which is not decoded."""
    name = "да".encode("cp1251")
    members = smith.packed(2) + smith.packed(2) + name + smith.packed(2) + b"no"
    more = smith.names("e", "v") + smith.optional(8, b"\0") + smith.optional(10, smith.packed(51))
    fields = [smith.ENUM, smith.integer(3, 4)]
    mapped = (int(Kind.TABLE_MAP), smith.table_map(fields, more + smith.optional(6, members)))
    log = Log()
    for number in (1, 2, 1):
        log.transaction(mapped, (int(Kind.WRITE_ROWS), smith.rows(2, smith.image(fields, [number, 5]))))
    with run_scan(log) as found:
        assert keys(found) == [(1,), (2,)] and found.tables[T].columns == ("e",)
    enum = column("e", "enum", charset="cp1251")
    asked = [canonical.key_of([enum], {"k0": number}) for number in (1, 2)]
    assert last_writer([file_of(log)], "bank", "t", asked) == {(1,): f"{UUID}:3", (2,): f"{UUID}:2"}
    assert term(enum, asked[0][0], "=") == ("`e` = %s", (1,))


@pytest.mark.parametrize(
    "unattributable",
    [
        [file_builder.query("INSERT INTO t VALUES (1)", databases=("bank",))],
        [file_builder.query("CALL p()")],
        [(200, b"")],
        [table_map(key=None), write(1)],
        [file_builder.query("ALTER TABLE T ADD x INT")],
    ],
)
def test_no_last_writer_after_an_unattributable_change(unattributable: list[Event]) -> None:
    first, second = two_files(f"{UUID}:1")
    second.transaction(*unattributable)
    after = second.transaction(table_map(), write(5))
    logs = [file_of(first), file_of(second)]
    assert last_writer(logs, "bank", "t", [(1,), (2,), (5,)]) == {(5,): after}


# Mutation tests


def assert_all_changes_found(run_scan: RunScan) -> None:
    """Check one binlog with a compressed transaction, a changed key and a statement."""
    log = Log()
    log.transaction(file_builder.payload(table_map(), write(1)))
    log.transaction(table_map(), update(2, 3))
    log.transaction(file_builder.query("DELETE FROM u", databases=("other",)))
    with run_scan(log) as found:
        assert keys(found) == [(1,), (2,), (3,)]
        assert found.reasons(*U) == ("statement",) and found.reasons("other", "x") == ("statement",)


def test_mutant_baseline_passes(run_scan: RunScan) -> None:
    assert_all_changes_found(run_scan)


def _without_before(plan: Any, before: Any, after: Any, position: int, data: bytes, partial: bool) -> Any:
    for some in _UPDATED(plan, before, after, position, data, partial):
        yield key_rows.Keys(some.rows, some.keys[1::2])


_UPDATED = key_rows.KeyPlan._updated


@pytest.mark.parametrize(
    ("where", "name", "mutant"),
    [
        (log_reader.Reader, "_payload", lambda *_arguments: None),
        (key_rows.KeyPlan, "_updated", _without_before),
        (log_reader, "scope_of", lambda _query: statement_scope.NOTHING),
    ],
    ids=["compressed transactions dropped", "keys before an update dropped", "statements dropped"],
)
def test_mutant_is_detected(
    run_scan: RunScan, monkeypatch: pytest.MonkeyPatch, where: Any, name: str, mutant: Callable[..., Any]
) -> None:
    monkeypatch.setattr(where, name, mutant)
    with pytest.raises((AssertionError, KeyError)):
        assert_all_changes_found(run_scan)
