# SPDX-License-Identifier: GPL-3.0-or-later
"""Tables that unlogged foreign key cascades may have changed are never reported as unchanged."""

from __future__ import annotations

import io
from collections.abc import Callable, Sequence
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.cascades import (
    Cascades,
    ForeignKey,
    foreign_keys,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Kind
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import BinlogFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_names import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.touched import (
    FullScan,
    ScanResult,
    last_writer,
    scan,
)
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import file_builder
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import row_builder as smith
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.file_builder import UUID, Event, Log

FIELDS = [smith.integer(8, 8), smith.varchar(40), smith.varchar(40)]
ENDS, NO_CHECKS, IN_THE_LOG = 0x1, 0x2, 0x10
CHILD, GRANDCHILD = TableName("bank", "child"), TableName("other", "grandchild")


def key(
    child: str,
    parent: str,
    referenced: str = "id",
    on_delete: str = "CASCADE",
    on_update: str = "CASCADE",
) -> ForeignKey:
    """``child`` and ``parent`` are ``schema.table``."""
    return ForeignKey(
        TableName(*child.split(".")), ("p",), TableName(*parent.split(".")), (referenced,), on_delete, on_update
    )


def table_map(table: str = "t", *, names: bool = True) -> Event:
    more = smith.optional(2, smith.packed(255)) + (smith.names("id", "code", "v") if names else b"")
    return int(Kind.TABLE_MAP), smith.table_map(FIELDS, more + smith.optional(8, b"\0"), table=table)


Row = tuple[int, "str | None", str]


def rows(kind: Kind, *images: Row, flags: int = 0, held: Sequence[Sequence[bool]] = (), ends: bool = True) -> Event:
    which = held or [[True] * 3] * (2 if kind == Kind.UPDATE_ROWS else 1)
    data = b"".join(smith.image(FIELDS, image, which[place % len(which)]) for place, image in enumerate(images))
    body = bytearray(smith.rows(3, data, held=which))
    body[6:8] = (ends * ENDS | flags).to_bytes(2, "little")
    return int(kind), bytes(body)


def delete(flags: int = 0) -> Event:
    return rows(Kind.DELETE_ROWS, (1, "a", "x"), flags=flags)


def update(before: Row, after: Row, **options: Any) -> Event:
    return rows(Kind.UPDATE_ROWS, before, after, **options)


RunScan = Callable[..., ScanResult]


@pytest.fixture(name="run_scan")
def _run_scan(tmp_path: Any) -> RunScan:
    def run_scan(log: Log, *keys: ForeignKey, **options: Any) -> ScanResult:
        file = BinlogFile("binlog.000001", io.BytesIO(bytes(log.data)))
        return scan([file], directory=str(tmp_path), cascades=Cascades(keys), **options)

    return run_scan


def full_scan_tables(found: ScanResult) -> set[str]:
    return {f"{each.schema}.{each.table}" for each in found.full_scans}


def binlog_of(*events: Event) -> Log:
    log = Log()
    log.transaction(*events)
    return log


CASCADING = key("bank.child", "bank.t")


@pytest.mark.parametrize(
    ("event", "reached"),
    [
        (delete(), True),
        (delete(IN_THE_LOG), False),
        (delete(NO_CHECKS), False),
        (rows(Kind.WRITE_ROWS, (1, "a", "x")), False),
        (update((1, "a", "x"), (1, "b", "y")), False),
        (update((1, "a", "x"), (2, "a", "x")), True),
        (update((1, "a", "x"), (2, "a", "x"), flags=IN_THE_LOG), False),
        (rows(Kind.UPDATE_ROWS, (1, "a", "x"), (1, "a", "y"), (3, "a", "x"), (4, "a", "x")), True),
    ],
    ids=["delete", "logged", "no checks", "insert", "another column", "its column", "its column, logged", "later row"],
)
def test_which_events_cascade_to_a_child(run_scan: RunScan, event: Event, reached: bool) -> None:
    with run_scan(binlog_of(table_map(), event), CASCADING) as found:
        assert found.reasons(*CHILD) == (("foreign_key",) if reached else ())
        assert not found.everything and TableName("bank", "t") in found.tables
        if reached:
            assert found.full_scans == (FullScan(*CHILD, "foreign_key", "of bank.t", f"{UUID}:1"),)


def test_replace_cascades_on_a_replica(run_scan: RunScan) -> None:
    """The source left the child rows alone, and flags the events as fully logged."""
    gone = rows(Kind.DELETE_ROWS, (1, "a", "x"), flags=IN_THE_LOG, ends=False)
    written = rows(Kind.WRITE_ROWS, (1, "a", "y"), flags=IN_THE_LOG)
    with run_scan(binlog_of(table_map(), gone, written), CASCADING) as found:
        assert found.reasons(*CHILD) == ("foreign_key",)
    with run_scan(binlog_of(table_map(), delete(IN_THE_LOG), table_map(), written), CASCADING) as found:
        assert not found.full_scans, "two statements"


def test_cascade_flag_is_read_from_each_event(run_scan: RunScan) -> None:
    """After an upgrade a binlog has both forms, and the server's current setting does not describe older events."""
    log = binlog_of(table_map(), delete())
    log.transaction(table_map(), delete(IN_THE_LOG))
    with run_scan(log, CASCADING) as found:
        assert full_scan_tables(found) == {"bank.child"}


@pytest.mark.parametrize(
    ("before", "after", "held", "reached"),
    [
        ((1, None, "x"), (1, None, "y"), (), False),
        ((1, None, "x"), (1, "a", "x"), (), True),
        ((1, "a", "x"), (1, None, "x"), (), True),
        ((1, "a", "x"), (1, "A", "x"), (), True),
        ((1, "a", "x"), (1, "a", "y"), [[True, False, False], [False, False, True]], False),
        ((1, "a", "x"), (1, "b", "y"), [[True, False, False], [False, True, False]], True),
    ],
    ids=["NULL stays", "from NULL", "to NULL", "another case", "minimal, not written", "minimal, written"],
)
def test_referenced_column_outside_the_primary_key(
    run_scan: RunScan, before: Row, after: Row, held: Any, reached: bool
) -> None:
    with run_scan(
        binlog_of(table_map(), update(before, after, held=held)), key("bank.child", "bank.t", "CODE")
    ) as found:
        assert (found.reasons(*CHILD) != ()) is reached


@pytest.mark.parametrize(
    ("keys", "reached"),
    [
        ([CASCADING, key("other.grandchild", "bank.child")], {"bank.child", "other.grandchild"}),
        ([key("bank.child", "bank.t", on_delete="SET NULL"), key("other.grandchild", "bank.child")], {"bank.child"}),
        (
            [key("bank.child", "bank.t", on_delete="SET NULL"), key("other.grandchild", "bank.child", "p")],
            {"bank.child", "other.grandchild"},
        ),
        ([CASCADING, key("other.grandchild", "bank.child", on_delete="")], {"bank.child"}),
        ([key("bank.child", "bank.t", on_delete="")], set()),
        ([key("bank.t", "bank.t")], {"bank.t"}),
        ([CASCADING, key("bank.t", "bank.child")], {"bank.child", "bank.t"}),
        ([key("Bank.Child", "BANK.T")], {"Bank.Child"}),
    ],
    ids=["chain", "ends", "by the column", "refused below", "refused", "itself", "in a circle", "case"],
)
def test_cascades_are_followed_through_all_levels(run_scan: RunScan, keys: list[ForeignKey], reached: set[str]) -> None:
    with run_scan(binlog_of(table_map(), delete()), *keys) as found:
        assert full_scan_tables(found) == reached


def test_dropped_foreign_key_marks_its_table_and_children(run_scan: RunScan) -> None:
    """The statement that dropped it is in the binlog: the table and its possible cascade targets are scanned."""
    log = binlog_of(table_map(), delete())
    log.statement("ALTER TABLE child DROP FOREIGN KEY gone")
    below = key("other.grandchild", "bank.child")
    with run_scan(log, below) as found:
        assert full_scan_tables(found) == {"bank.child", "other.grandchild"}
    log = binlog_of(table_map(), delete())
    log.statement("ALTER TABLE child ADD COLUMN more INT")
    with run_scan(log, below) as found:
        assert full_scan_tables(found) == {"bank.child"}, "its foreign keys are unchanged"
    with run_scan(binlog_of(table_map(), delete()), below, altered=[CHILD]) as found:
        assert full_scan_tables(found) == {"bank.child", "other.grandchild"}, (
            "it was dropped after the requested transactions"
        )
    with run_scan(binlog_of(table_map(), delete(IN_THE_LOG)), below, altered=[CHILD]) as found:
        assert not found.full_scans, "everything is in the binlog"


def test_statement_marks_child_tables(run_scan: RunScan) -> None:
    log = Log()
    log.statement("DELETE FROM t", databases=["bank"])
    with run_scan(log, key("other.grandchild", "bank.t")) as found:
        assert found.reasons(*GRANDCHILD) == ("foreign_key",)


def test_without_column_names_any_update_may_cascade(run_scan: RunScan) -> None:
    changed = update((1, "a", "x"), (1, "a", "y"))
    with run_scan(binlog_of(table_map(names=False), changed), CASCADING) as found:
        assert found.reasons(*CHILD) == ("foreign_key",)


def test_filtered_out_parent_still_cascades(run_scan: RunScan) -> None:
    with run_scan(binlog_of(table_map(), delete()), CASCADING, tables=lambda _schema, table: table == "child") as found:
        assert found.reasons(*CHILD) == ("foreign_key",)


def test_cascade_in_compressed_transaction(run_scan: RunScan) -> None:
    with run_scan(binlog_of(file_builder.payload(table_map(), delete())), CASCADING) as found:
        assert found.reasons(*CHILD) == ("foreign_key",)


def test_no_last_writer_after_a_possible_cascade() -> None:
    log = binlog_of(table_map("child"), rows(Kind.WRITE_ROWS, (1, "a", "x")))
    log.transaction(table_map(), delete())

    def writer(*keys: ForeignKey) -> dict[Any, str]:
        file = BinlogFile("binlog.000001", io.BytesIO(bytes(log.data)))
        return last_writer([file], *CHILD, [(1,)], cascades=Cascades(keys))

    assert writer() == {(1,): f"{UUID}:1"}
    assert writer(CASCADING) == {}


def test_foreign_keys_are_parsed_from_the_query_result() -> None:
    def part(name: str, column: str, referenced: str, **rules: str) -> dict[str, str]:
        reported_text = {"schema": "b", "table": "c", "name": name, "part": column, "parent_schema": "a", "parent": "p"}
        return {**reported_text, "referenced": referenced, "on_delete": "NO ACTION", "on_update": "RESTRICT", **rules}

    found = foreign_keys([part("f", "x", "k"), part("f", "y", "l"), part("g", "z", "m", on_delete="SET NULL")])
    child, parent = TableName("b", "c"), TableName("a", "p")
    assert found == (
        ForeignKey(child, ("x", "y"), parent, ("k", "l"), "", ""),
        ForeignKey(child, ("z",), parent, ("m",), "SET NULL", ""),
    )
