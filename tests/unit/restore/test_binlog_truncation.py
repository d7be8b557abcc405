# SPDX-License-Identifier: GPL-3.0-or-later
"""Truncating real binlog files at a recovery target and searching them, with any chunk size."""

from __future__ import annotations

import itertools
from collections.abc import Iterator

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import BinlogFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.transaction_scanner import TransactionScanner
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import object_names, timestamps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import (
    Before,
    Moment,
    Newest,
    Target,
    TargetTracker,
    Through,
    committed_at,
    expand_gtids,
    parse_single_gtid,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.truncate import TruncationFinder
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import samples

SIZES = (1, 19, 700, 1 << 20)
NAMES = (*samples.SERIES, "killed")


def pieces(data: bytes, size: int) -> Iterator[bytes]:
    return (data[at : at + size] for at in range(0, len(data), size))


def cut(data: bytes, target: Target, size: int) -> int:
    found = TruncationFinder(TargetTracker(target, lambda _gtid: False).includes)
    for piece in pieces(data, size):
        if not found.feed(piece):
            break
    return found.keep_bytes


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("name", NAMES)
def test_binlog_is_truncated_at_the_target(name: str, size: int) -> None:
    data = samples.content(name)
    named = [each for each in samples.whole(data) if each.gtid]
    end = samples.whole(data)[-1].end
    assert cut(data, Newest(), size) >= end
    for each in named[:: max(len(named) // 4, 1)]:
        assert each.gtid is not None
        assert cut(data, Through(each.gtid), size) >= each.end
        assert cut(data, Before(each.gtid), size) == each.start


@pytest.mark.parametrize("name", ["plain", "compressed"])
def test_time_target_includes_everything_committed_until_then(name: str) -> None:
    data = samples.content(name)
    every = samples.whole(data)
    for before, after in itertools.pairwise(every):
        if before.original_commit_timestamp < after.original_commit_timestamp:
            assert cut(data, Moment(before.original_commit_timestamp), 1000) == after.start
            assert cut(data, Moment(after.original_commit_timestamp - 1), 1000) == after.start


def test_corrupt_timestamp_does_not_reach_the_target() -> None:
    data = bytearray(samples.content("plain"))
    last = samples.whole(bytes(data))[-1]
    data[last.start + 19 + 42 + 6] ^= 0x20
    course = TargetTracker(Moment(last.original_commit_timestamp), lambda _gtid: False)
    found = TruncationFinder(course.includes)
    found.feed(bytes(data))
    assert found.keep_bytes == last.start and not course.reached


def test_incomplete_transaction_is_dropped() -> None:
    data = samples.content("plain")
    last = samples.whole(data)[-1]
    for missing in (1, last.end - last.start - 1):
        assert cut(data[: last.end - missing], Newest(), 100) == last.start


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("name", NAMES)
def test_scanner_finds_the_start_of_every_transaction(name: str, size: int) -> None:
    data = samples.content(name)
    heads = TransactionScanner()
    found = list(heads.read(pieces(data, size)))
    every = [each for each in samples.whole(data) if each.announced_length]
    assert [(head.offset, head.length, head.moment) for head in found[: len(every)]] == [
        (each.start, each.length, each.immediate_commit_timestamp) for each in every
    ]
    for head, each in zip(found, every, strict=False):
        assert heads.event(head.data).gtid == each.gtid
        assert head.statements or not each.statements
    assert found and committed_at(heads.event(found[0].data))


def test_scanner_misses_no_statement() -> None:
    """A flag in the GTID event shows whether the transaction may contain a statement."""
    with BinlogFile.open(str(samples.FIXTURES / "plain.binlog")) as file:
        wanted = {str(each.gtid) for each in file.transactions() if each.statements}
    heads = TransactionScanner()
    marked = {str(heads.event(head.data).gtid) for head in heads.read([samples.content("plain")]) if head.statements}
    assert wanted and wanted <= marked


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("2026-12-23 14:00:00", 1798034400_000000),
        ("2026-12-23T14:00Z", 1798034400_000000),
        (" 2026-12-23 14:00:00.25 UTC", 1798034400_250000),
        ("2026-12-23 14:00:00,000001+01:00", 1798030800_000001),
        ("2026-12-23 14:00:00 -0530", 1798054200_000000),
    ],
)
def test_timestamps_are_parsed_in_common_formats(text: str, expected: int) -> None:
    assert timestamps.parse(text) == expected


@pytest.mark.parametrize("text", ["", "yesterday", "2026-12-23", "2026-13-23 14:00", "03.12.2026 14:00", "14:00"])
def test_invalid_timestamp_is_refused(text: str) -> None:
    with pytest.raises(HaError) as caught:
        timestamps.parse(text)
    assert caught.value.code == "restore_target_unclear"


def test_table_names_are_parsed_with_and_without_backticks() -> None:
    assert (
        object_names.parse_table_name("shop.orders")
        == object_names.parse_table_name("`shop`.`orders`")
        == ("shop", "orders")
    )
    assert object_names.parse_table_name("my-shop.2024_orders") == ("my-shop", "2024_orders")
    for text in ("orders", "shop.", ".orders", "`a`.`b` x"):
        with pytest.raises(HaError):
            object_names.parse_table_name(text)


def test_gtid_sets_are_expanded_to_single_gtids() -> None:
    uuid = samples.UUID
    assert [each.number for each in expand_gtids([f"{uuid}:5-7", f"{uuid}:6:9"])] == [5, 6, 7, 9]
    assert union(each.as_set() for each in expand_gtids([])) == EMPTY
    for text in (f"{uuid}:1-2", "", f"{uuid}:1-20000"):
        with pytest.raises(HaError):
            parse_single_gtid(text)
    with pytest.raises(HaError):
        expand_gtids([f"{uuid}:1-20000"])
