# SPDX-License-Identifier: GPL-3.0-or-later
"""Surviving logs continue the archive with one true history, and everything else is named."""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import json
import random
import tracemalloc

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import file_codec, timeline
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.archive import Archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import events
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery import run, summary
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.model import Order
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.salvage import (
    gtid_length,
    host_logs,
    plan,
    scan,
    store,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.salvage.model import BINLOG, RELAY_LOG, WITNESS
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import file_builder

from .logs import GROUP, A, B, C, Site, gtids, log_file, promote, write

FIRST = promote([], A, 1, 19)
GAP = "after a gap"


@pytest.fixture(autouse=True)
def without_sync(monkeypatch):
    for name in ("fsync", "fdatasync"):
        monkeypatch.setattr(f"os.{name}", lambda _handle: None)


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path, FIRST[:6])


def damaged(history, number):
    """Return a file in which the GTID event of ``history[number]`` is overwritten."""
    data, at = log_file(history), len(log_file(history[:number]))
    return data[:at] + b"\xff" * 30 + data[at + 30 :]


def test_witness_continues_the_archive(site):
    site.add(WITNESS, log_file(FIRST[:9], 3), log_file(FIRST, 9) + bytes(999))
    sentences = list(summary.recovered(plan.decide(*site.scan())))
    assert sentences == [f"Recovered: 14 transactions from the witness on host1 ({A}:7-20)."]
    for _run in range(2):
        assert site.recover() == {}
        site.has(FIRST)


def test_each_restart_of_the_logical_clock_begins_a_file(site):
    site.add(WITNESS, log_file(FIRST, rotates_every=8))
    site.recover()
    site.has(FIRST)


def test_file_that_was_closed_after_the_last_status_is_no_binlog_reset(site):
    site.scan()
    with contextlib.closing(Archive(site.repository)) as archive:
        archive.end()
    site.has(FIRST[:6])


def test_gap_before_a_witness_is_named_until_other_logs_close_it(site):
    site.add(WITNESS, log_file(FIRST, 14))
    assert f"after a gap ({A}:7-14 missing)" in next(summary.unusable(plan.decide(*site.scan())))
    site.add(RELAY_LOG, log_file(FIRST[:16], 9, previous=False), server=B)
    assert site.recover() == {("host1", GAP): gtids(FIRST[14:]), ("host2", GAP): gtids(FIRST[9:16])}
    site.has(FIRST[:6])
    site.add(BINLOG, log_file(FIRST[:9]), server=B)
    assert site.recover() == {}
    site.has(FIRST)


def test_hole_within_a_relay_log_is_a_gap(site):
    site.add(RELAY_LOG, log_file(FIRST[:9] + FIRST[10:]))
    assert site.recover() == {("host1", GAP): gtids(FIRST[10:])}
    site.has(FIRST[:9])


@pytest.mark.parametrize("lost", [1, 31, 100])
def test_torn_transaction_is_left_out(site, lost):
    site.add(BINLOG, log_file(FIRST)[:-lost], server=A)
    assert site.recover() == {("host1", "torn"): EMPTY}
    site.has(FIRST[:-1])


def test_transactions_behind_damage_are_used_once_another_log_bridges_it(site):
    site.add(WITNESS, damaged(FIRST, 10))
    assert site.recover() == {("host1", "damaged"): EMPTY, ("host1", GAP): gtids(FIRST[11:])}
    site.has(FIRST[:10])
    site.add(BINLOG, log_file(FIRST[:12]), server=B)
    site.recover()
    site.has(FIRST)


@pytest.mark.parametrize("resent", [False, True])
def test_transaction_across_two_relay_logs_is_restored_once(site, resent):
    whole, cut = log_file(FIRST), len(log_file(FIRST[:10])) - 31
    site.add(RELAY_LOG, whole[:cut], log_file(FIRST, 9) if resent else log_file(FIRST[:9], 9) + whole[cut:])
    assert site.recover() == {}
    site.has(FIRST)


def test_undecodable_term_is_named_and_its_transactions_are_restored(site):
    second = promote(FIRST, B, "unknown", 0)
    site.add(WITNESS, log_file(second))
    assert site.recover() == {("host1", scan.UNKNOWN_TERM): EMPTY}
    site.has(second)


def test_encrypted_file_is_named(site):
    (path,) = site.add(BINLOG, b"\xfdbin" + bytes(600), server=A)
    (sentence,) = summary.unusable(plan.decide(*site.scan()))
    assert "encrypted" in sentence and str(path) in sentence


@pytest.mark.parametrize("archived", [6, 10, 12])
def test_transactions_that_a_failover_dropped_are_left_out_even_if_archived(tmp_path, archived):
    site, second = Site(tmp_path, FIRST[:archived]), promote(FIRST[:10], B, 2, 4)
    site.add(BINLOG, log_file(FIRST), server=A)
    site.add(WITNESS, log_file(second, 5))
    assert site.recover() == {("host1", plan.DROPPED): gtids(FIRST[max(archived, 10) :])}
    site.has(second)


def test_last_commit_of_an_old_primary_is_not_appended_to_a_later_term(tmp_path):
    second = promote(FIRST[:9], B, 2, 4)
    site = Site(tmp_path, second)
    site.add(BINLOG, log_file(FIRST[:10]), server=A)
    site.add(WITNESS, log_file(FIRST[:10]))
    assert list(site.recover()) == [("host1", "dropped by a failover, or errant"), ("host2", plan.DIVERGED)]
    site.has(second)


def test_failover_is_recognized_from_a_witness_that_has_deleted_its_record(site):
    second = promote(FIRST[:10], B, 2, 8)
    site.add(BINLOG, log_file(FIRST), server=A)
    site.add(WITNESS, log_file(second, 14))
    assert site.recover() == {("host1", plan.DROPPED): gtids(FIRST[10:]), ("host2", GAP): gtids(second[14:])}
    site.has(FIRST[:10])


def test_gtids_reused_after_a_rewind_name_the_later_transactions(site):
    third = promote(promote(FIRST[:10], B, 2, 2), A, 3, 2)
    site.add(RELAY_LOG, log_file(FIRST), server=C)
    site.add(WITNESS, log_file(third))
    assert site.recover() == {("host1", plan.DROPPED): gtids(FIRST[10:])}
    assert site.recover()
    site.has(third)


def test_term_of_a_replica_between_two_terms_of_the_same_primary_is_a_gap(site):
    third = promote(promote(FIRST[:10], B, 2, 2), A, 3, 6)
    site.add(WITNESS, log_file(FIRST[:12]))
    site.add(BINLOG, log_file(third, 15), server=B)
    assert site.recover() == {("host2", GAP): gtids(third[15:])}
    site.has(FIRST[:12])


def test_term_of_a_replica_is_a_gap_even_if_no_heartbeat_follows_it(site):
    third = write(promote(promote(FIRST[:10], B, 2, 2), A, 3, 1), A, 3)
    site.add(WITNESS, log_file(FIRST[:12]))
    site.add(BINLOG, log_file(third, 15), server=B)
    assert site.recover() == {("host2", GAP): gtids(third[15:])}
    site.has(FIRST[:12])


@pytest.mark.parametrize(("position", "purged"), [(2, 4), (8, 0), (12, 0)])
def test_errant_transaction_is_no_gap_without_heartbeats(tmp_path, position, purged):
    history = write([], A, 14)
    site = Site(tmp_path, history[:6])
    site.add(BINLOG, log_file(history[:position] + write([], B, 1) + history[position:], purged), server=B)
    site.recover()
    site.has(history)


def test_log_from_before_a_gtid_reset_is_not_used(tmp_path):
    since_reset = write([], A, 6, 1)
    site = Site(tmp_path, since_reset)
    site.add(WITNESS, log_file(FIRST))
    assert site.recover() == {("host1", plan.DIVERGED): gtids(FIRST[6:])}


def test_promotion_that_no_replica_received_drops_nothing(site):
    site.add(BINLOG, log_file(promote(FIRST[:10], B, 2, 0)), server=B)
    site.add(WITNESS, log_file(FIRST))
    assert list(site.recover()) == [("host1", plan.ERRANT)]
    site.has(FIRST)


def test_errant_transaction_is_left_out_of_a_replicas_binlog(site):
    errant = write([], B, 1)
    site.add(BINLOG, log_file(FIRST[:10] + errant + FIRST[10:]), server=B)
    assert site.recover() == {("host1", plan.ERRANT): gtids(errant)}
    site.has(FIRST)


def test_errant_transaction_of_a_promoted_replica_is_restored(site):
    second = promote(FIRST[:10] + write([], B, 1) + FIRST[10:], B, 2, 2)
    site.add(BINLOG, log_file(second), server=B)
    assert site.recover() == {}
    site.has(second)


def test_log_of_a_replaced_timeline_is_not_used(site):
    timeline.begin(
        site.repository, site.codec, base=gtids(FIRST[:6]), parent=1, restored_to=1, complete=False, run_id="x"
    )
    second = promote(write(FIRST[:6], C, 2), C, 1_000_001, 4)
    site.add(WITNESS, log_file(FIRST))
    site.add(BINLOG, log_file(second, 6, previous=False), server=C)
    assert site.recover() == {("host1", plan.OTHER_TIMELINE): gtids(FIRST[6:])}
    site.has(second)


@pytest.mark.parametrize("purged", [0, 12])
def test_histories_of_a_group_that_was_restarted_without_a_member_are_not_mixed(tmp_path, purged):
    old = write([], GROUP, 14)
    new = write(old[:10], GROUP, 8 if purged else 2)
    site = Site(tmp_path, old[:6])
    site.add(BINLOG, log_file(old), server=A, group=True)
    site.add(BINLOG, log_file(new, purged), server=B, group=True)
    assert list(site.recover()) == [("host2" if purged else "host1", plan.DIVERGED)]
    site.has(old if purged else new)


def check_random_failovers(directory, seed):
    chance, histories = random.Random(seed), [FIRST[:10]]
    for term in range(2, chance.randint(2, 6)):
        last = histories[-1]
        origin = chance.choice([each for each in (A, B, C) if each != last[-1].origin])
        histories.append(promote(last[: len(last) - chance.randint(0, 4)], origin, term, chance.randint(5, 9)))
    archived = chance.choice(histories)
    archived = archived[: chance.randint(2, len(archived))]
    site, whole = Site(directory, archived), chance.random() < 0.5
    for _log in range(chance.randint(1, 4)):
        history, kind = chance.choice(histories), chance.choice([WITNESS, BINLOG, RELAY_LOG])
        start, middle, end = sorted(chance.randint(0, len(history)) for _bound in range(3))
        files = [(history[:middle], start), (history[: chance.choice([end, len(history)])], middle)]
        server = "" if kind == WITNESS else chance.choice([A, B, C])
        site.add(kind, *(log_file(*each, previous=kind != RELAY_LOG) for each in files), server=server)
    if whole:
        site.add(WITNESS, log_file(histories[-1]))
    site.recover()
    restored, end = site.scan()[0].tip_at, None
    for history in histories:
        end = next((history[: number + 1] for number, each in enumerate(history) if each.at == restored), end)
    assert restored >= archived[-1].at
    site.has(histories[-1] if whole else end)


@pytest.mark.parametrize("seeds", [range(40), pytest.param(range(40, 3000), marks=pytest.mark.long)])
def test_any_surviving_logs_give_a_history_that_a_primary_had(tmp_path, seeds):
    for seed in seeds:
        (tmp_path / str(seed)).mkdir()
        check_random_failovers(tmp_path / str(seed), seed)


@pytest.mark.parametrize("key", [None, bytes(32)], ids=["plain", "encrypted"])
@pytest.mark.parametrize("step", range(7))
def test_interrupted_recovery_is_completed_by_the_next_run(tmp_path, monkeypatch, step, key):
    site, second = Site(tmp_path, FIRST[:12], file_codec.FileCodec(key)), promote(FIRST[:10], B, 2, 8)
    site.add(WITNESS, log_file(second[:13]), log_file(second[:16], 13), log_file(second, 16))
    site.add(BINLOG, log_file(FIRST), server=A)
    steps = itertools.count()

    def interrupt(_point):
        if next(steps) == step:
            raise InterruptedError

    monkeypatch.setattr(store, "reach", interrupt)
    with pytest.raises(HaError):
        site.recover()
    site.recover()
    site.has(second)


def test_log_that_changes_after_the_scan_is_not_archived(site):
    (path,) = site.add(WITNESS, log_file(FIRST))
    scanned = site.scan()
    path.write_bytes(path.read_bytes().replace(b"row data", b"bad data"))
    with pytest.raises(HaError) as raised:
        site.recover(scanned)
    assert raised.value.code == "surviving_log_changed"
    path.write_bytes(log_file(FIRST))
    site.recover()
    site.has(FIRST)


def test_large_transaction_is_recovered_in_bounded_memory(site, monkeypatch):
    monkeypatch.setattr(plan, "CHUNK_SIZE", 1 << 20)
    history = [*FIRST[:6], FIRST[6]._replace(events=((events.Kind.ROWS_QUERY, bytes(24 << 20)),)), *FIRST[7:]]
    site.add(WITNESS, log_file(history))
    tracemalloc.start()
    try:
        site.recover()
        assert tracemalloc.get_traced_memory()[1] < 10 << 20
    finally:
        tracemalloc.stop()
    site.has(history)


def test_copy_reads_no_logs_and_not_even_the_repository(site):
    request = dataclasses.replace(site.request, directory="/nonexistent")
    assert "archive_end" not in run.survey(Order("staging", "ledger", {}), request, [])


@pytest.mark.parametrize(("cluster", "found"), [("ledger", 1), ("other", 0), (None, 1)])
def test_witness_is_read_unless_it_belongs_to_another_cluster(site, tmp_path, cluster, found):
    (tmp_path / "witness.000007").write_bytes(log_file(FIRST))
    if cluster:
        (tmp_path / "witness.json").write_text(json.dumps({"cluster": cluster, "directory": str(tmp_path)}))
    directory = "/nonexistent" if cluster else str(tmp_path)
    logs = host_logs.of_witness("ha1", "ledger", str(tmp_path / "witness.json"), directory, site.scan()[0])
    assert [each.series[0].gtids for each in logs] == [gtids(FIRST[6:])] * found


@pytest.mark.parametrize("rest", [1, 100, 16_200, 1 << 33])
@pytest.mark.parametrize("tag", ["", "batch"])
def test_declared_length_is_corrected(tag, rest):
    kind, build = (events.Kind.GTID_TAGGED, file_builder.tagged) if tag else (events.Kind.GTID, file_builder.plain)
    body = gtid_length.corrected(kind, build(5, A, tag, 7), rest)
    event = events.decode_any_gtid(kind, body)
    assert (event.gtid, event.transaction_length) == (events.Gtid(A, tag, 5), len(body) + rest)
