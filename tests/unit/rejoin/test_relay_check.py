# SPDX-License-Identifier: GPL-3.0-or-later
"""The pre-start check on relay logs that are cut, zeroed or flipped anywhere, judged by a model of the applier."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import itertools
import os
import random
import shutil
import struct
import zlib
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import events, relay_scanner, relay_verifier
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Kind
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import BinlogFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import relay_log_report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import (
    config,
    gate,
    relay_check,
    relay_discard,
    relay_store,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import repoint
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import file_builder
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.file_builder import OTHER, UUID
from ansible_collections.lossless.mysql_ha.tests.unit.rejoin import relay_builder
from ansible_collections.lossless.mysql_ha.tests.unit.rejoin.relay_builder import event, head, rows, transaction

SIZE = len(transaction(1))
XID = 31
"""The size of a transaction's last event."""


@pytest.fixture(autouse=True)
def without_syncs(monkeypatch):
    for name in ("fsync", "fdatasync"):
        monkeypatch.setattr(os, name, lambda _handle: None)


def span(first, last):
    return GtidSet.parse(f"{UUID}:{first}-{last}") if first <= last else EMPTY


def log_of(first, last):
    return head(first - 1) + b"".join(map(transaction, range(first, last + 1)))


def flipped(data, offset, bit=0):
    changed = bytearray(data)
    changed[offset] ^= 1 << bit
    return bytes(changed)


def replay(paths):
    """Read like mysqld. Return the complete transactions in order, the received set, and whether all was readable."""
    numbers, retrieved, current = [], EMPTY, None
    for path in paths:
        data, at = path.read_bytes() if path.exists() else b"", 4
        if data[:4] != events.MAGIC:
            return numbers, retrieved, False
        while at < len(data):
            one = data[at : at + int.from_bytes(data[at + 9 : at + 13], "little")]
            if one[4:5] == bytes([Kind.FORMAT_DESCRIPTION]):
                one = events.format_not_in_use(one)
            if len(one) < 23 or zlib.crc32(one) != events.CRC32_RESIDUE:
                return numbers, retrieved, False
            if one[4] == Kind.PREVIOUS_GTIDS:
                retrieved |= events.decode_gtid_set(one[19:-4])
            elif one[4] == Kind.GTID:
                (current,) = struct.unpack_from("<q", one, 36)
            elif one[4] == Kind.XID and current:
                numbers.append(current)
                retrieved, current = retrieved | span(current, current), None
            at += len(one)
    return numbers, retrieved, current is None


class Host:
    """A stopped replica with these relay logs; None is a missing file."""

    def __init__(self, directory, *files, executed=2):
        self.data, self.executed, self.lines = directory / "host" / "data", executed, []
        shutil.rmtree(self.data.parent, ignore_errors=True)
        relay_builder.write_server(self.data, executed=executed, relay_logs=len(files))
        self.index = self.data / "relay-bin.index"
        for path, content in zip(self.files, files, strict=True):
            if content is not None:
                path.write_bytes(content)
        self.config = str(relay_builder.write_config(self.data.parent, self.data))
        self.settings = config.load(self.config)

    @property
    def files(self):
        return [self.data / name for name in self.index.read_text().split()]

    def snapshot(self):
        return {path.name: path.read_bytes() for path in self.data.glob("*relay*")}

    def check(self, now=0):
        relay_check.check_relay_logs(self.settings, self.lines.append, now=now)
        return relay_log_report.read(self.settings.reports)

    def applies_up_to(self):
        """Return the last transaction that mysqld has after it has applied all, without an error and in order."""
        numbers, retrieved, readable = replay(self.files)
        new = [number for number in dict.fromkeys(numbers) if number > self.executed]
        last = self.executed + len(new)
        assert readable, self.lines
        assert new == list(range(self.executed + 1, last + 1)), self.lines
        assert retrieved == span(1, last), self.lines
        return last


def test_intact_files_are_reported_and_only_sealed(tmp_path):
    host = Host(tmp_path, log_of(3, 5), log_of(6, 7) + event(Kind.STOP))
    before = [path.read_bytes() for path in host.files]
    assert gate.main(["--config", host.config]) == 0
    sealed = host.snapshot()
    assert host.check() == relay_log_report.RelayLogReport(OTHER, span(3, 7), "", relay_builder.COMMITTED_AT + 7, True)
    assert [path.read_bytes() for path in host.files[:-1]] == before
    assert (host.applies_up_to(), host.snapshot()) == (7, sealed)


def test_server_without_relay_logs_gets_an_empty_report(tmp_path):
    assert Host(tmp_path).check() == relay_log_report.RelayLogReport(OTHER)


def test_group_member_is_not_checked(tmp_path, monkeypatch):
    host = Host(tmp_path, log_of(3, 5)[:-1])
    before = host.snapshot()
    monkeypatch.setattr(config, "GROUP_CONFIG_PATH", host.config)
    gate.main(["--config", host.config])
    assert (host.snapshot(), relay_log_report.read(host.settings.reports)) == (before, None)


@pytest.mark.parametrize("files", [[log_of(3, 5)], []], ids=["default_name", "elsewhere"])
def test_older_configuration_finds_the_default_name_or_reports_that_it_cannot(tmp_path, files):
    host = Host(tmp_path, *files)
    host.settings = dataclasses.replace(host.settings, relay_log_index="")
    report = host.check()
    assert (report.complete, "not configured" in report.damage) == ((span(3, 5), False) if files else (EMPTY, True))


def test_spanning_and_resent_transactions_are_normal(tmp_path):
    rest = transaction(2)[-XID:] + transaction(3) + transaction(4)[:-XID]
    host = Host(tmp_path, head(1) + rest, log_of(4, 5)[:-XID], head(4) + transaction(5)[-XID:])
    report = host.check()
    assert (report.complete, report.damage, report.saved, host.applies_up_to()) == (span(3, 5), "", "", 5)


@pytest.mark.parametrize("checksum", [True, False])
def test_tagged_and_large_transactions_are_read(tmp_path, checksum):
    log = file_builder.Log(checksum=checksum)
    gtids = [log.transaction(tag="batch"), log.transaction((Kind.WRITE_ROWS, b"r" * 3_000_000)), log.transaction()]
    report = Host(tmp_path, bytes(log.data), executed=0).check()
    assert (report.complete, report.damage, report.saved) == (GtidSet.parse(",".join(gtids)), "", "")


@pytest.mark.parametrize("seed", range(5))
def test_mixed_origins_and_tags_are_verified_in_bulk_as_they_are_event_by_event(tmp_path, monkeypatch, seed):
    chance, data = random.Random(seed), b""
    origins = itertools.product(
        [chance.randbytes(16) for _server in range(2)], (b"", b"a", b"_9", b"t" * 24, b"t" * 32)
    )
    numbers = {each: 1 << chance.randrange(50) for each in origins}
    for origin, tag in chance.choices(list(numbers), k=300):
        numbers[origin, tag] += chance.choice((1, 1, 1, 2))
        build = functools.partial(relay_builder.tagged, tag=tag) if tag else relay_builder.transaction
        number = numbers[origin, tag] if tag else numbers[origin, tag] % 1000 + 1
        data += build(number, relay_builder.rows(chance.randbytes(chance.randrange(9))), origin=origin)
    assert relay_verifier.Verifier().verify(data, 0).end == len(data)
    paths = [tmp_path / f"relay-bin.{number}" for number in range(8)]
    for path in paths:
        flipped = bytearray(data)
        flipped[chance.randrange(len(data))] ^= 1 << chance.randrange(8)
        path.write_bytes(relay_builder.head(0) + flipped)
    in_bulk = relay_scanner.scan(paths)
    monkeypatch.setattr(
        relay_verifier.Verifier, "verify", lambda _self, _buffer, at: relay_verifier.Verified(at, at, ())
    )
    assert in_bulk == relay_scanner.scan(paths)


def test_tagged_transactions_of_a_real_server_are_verified_in_bulk():
    path = Path(file_builder.__file__).with_name("fixtures") / "tagged.binlog"
    with BinlogFile.open(str(path)) as file:
        tagged = [each for each in file.transactions() if each.gtid.tag]
    assert tagged
    for each in tagged:
        verified = relay_verifier.Verifier().verify(path.read_bytes()[: each.end], each.start)
        assert (verified.end, *verified.origins) == (each.end, (each.start, [[each.gtid.number] * 2]))


def test_tail_that_is_cut_or_zeroed_at_any_offset_is_no_damage(tmp_path):
    whole = log_of(3, 4)
    for missing in range(1, SIZE):
        for zeros in (0, missing + missing % 2 * 4096) if missing >= 4 else (0,):
            host = Host(tmp_path, whole[:-missing] + bytes(zeros))
            report = host.check()
            assert (report.complete, report.damage, host.applies_up_to()) == (span(3, 3), "", 3), (missing, zeros)


def test_any_flipped_byte_of_the_last_transaction_is_damage(tmp_path):
    lengths = itertools.product(range(-SIZE + 9, -SIZE + 13), range(8))
    for offset, bit in (*((offset, offset % 8) for offset in range(-SIZE, 0)), *lengths):
        host = Host(tmp_path, flipped(log_of(3, 4), offset, bit))
        assert "relay-bin.000001 is damaged" in host.check().damage, (offset, bit)
        assert host.applies_up_to() == 3


def test_flip_in_an_executed_transaction_loses_nothing(tmp_path):
    for offset in range(-5 * SIZE, -2 * SIZE, 7):
        host = Host(tmp_path, flipped(log_of(3, 7), offset), executed=5)
        assert (host.check().damage, host.applies_up_to()) == ("", 7), offset


def test_transactions_behind_a_lost_one_are_saved_and_not_applied(tmp_path):
    host = Host(tmp_path, flipped(log_of(3, 5), -SIZE - 40), log_of(6, 7))
    report = host.check()
    assert (report.complete, host.applies_up_to()) == (span(3, 3) | span(5, 7), 3)
    assert replay([Path(report.saved, relay_check.WITHHELD)]) == ([5, 6, 7], span(5, 7), True)


def test_lost_transaction_of_another_origin_is_noticed(tmp_path):
    hidden = flipped(transaction(1, sequence=4, origin=bytes(16)), 30)
    host = Host(tmp_path, log_of(3, 3) + hidden + transaction(4, sequence=5), executed=3)
    assert (bool(host.check().damage), host.applies_up_to()) == (True, 3)


def test_events_in_the_rows_of_a_torn_transaction_are_not_taken_for_transactions(tmp_path):
    host = Host(tmp_path, log_of(3, 3) + transaction(4, rows(transaction(2) + transaction(4) + b"r" * 99))[:-60])
    assert (host.check().complete, host.applies_up_to()) == (span(3, 3), 3)


def test_torn_file_of_an_earlier_start_is_cut_without_copying_later_files(tmp_path):
    host = Host(tmp_path, log_of(3, 5)[:-9], log_of(5, 7))
    assert (host.check().damage, host.applies_up_to(), host.files[1].read_bytes()) == ("", 7, log_of(5, 7))


def test_own_transactions_never_count_as_received(tmp_path):
    host = Host(tmp_path, b"")
    (host.data / "auto.cnf").write_text(f"[auto]\nserver-uuid={UUID}\n")
    host.check()
    assert replay(host.files) == ([], EMPTY, True)


def test_earlier_reset_replica_stays_visible(tmp_path):
    host = Host(tmp_path, head(0) + transaction(5) + transaction(6)[:-9], executed=7)
    host.check()
    assert replay(host.files)[1] == span(5, 7)


def test_system_tablespace_may_be_elsewhere(tmp_path):
    host = Host(tmp_path, log_of(3, 4)[:-9])
    (host.data / "ibdata1").unlink()
    assert (host.check().damage, host.applies_up_to()) == ("", 3)


def test_damaged_index_is_rebuilt(tmp_path):
    for length, filler in itertools.product(range(38), (b"", bytes(20))):
        host = Host(tmp_path, log_of(3, 4), log_of(5, 6))
        host.index.write_bytes(host.index.read_bytes()[:length] + filler)
        assert (host.check().damage, host.applies_up_to()) == ("", 6), length


@pytest.mark.parametrize("listed", [True, False])
def test_empty_newest_file_is_damage_only_if_mysqld_had_listed_it(tmp_path, listed):
    host = Host(tmp_path, log_of(3, 4), b"")
    if not listed:
        host.index.write_text("./relay-bin.000001\n")
    assert (bool(host.check().damage), host.applies_up_to()) == (listed, 4)


def test_encrypted_files_are_reported_and_left_alone(tmp_path):
    host = Host(tmp_path, log_of(3, 4)[:-9], events.ENCRYPTED_MAGIC + b"secret" * 99)
    before = host.snapshot()
    assert "encrypted" in host.check().damage
    assert host.snapshot() == before


@pytest.mark.parametrize("blocked", ["reports", "records"])
def test_nothing_changes_unless_it_was_reported_and_saved(tmp_path, blocked):
    host = Host(tmp_path, log_of(3, 4)[:-9])
    before = host.snapshot()
    Path(getattr(host.settings, blocked)).touch()
    assert host.check().damage
    assert host.snapshot() == before


def test_routine_repairs_are_pruned_and_displace_no_lost_transactions(tmp_path):
    host = Host(tmp_path, flipped(log_of(3, 4), -9))
    damaged = Path(host.check().saved)
    for now in range(1, 9):
        host.files[-1].write_bytes(log_of(4, 4)[:-9])
        host.check(now)
    assert damaged.exists() and len(list(damaged.parent.iterdir())) == relay_store.KEPT + 1


def test_executed_beginning_of_a_large_file_is_skipped_but_no_unapplied_transaction(tmp_path):
    whole = log_of(3, 20_000)
    host = Host(tmp_path, whole, executed=15_000)
    skipped = relay_scanner.scan([str(host.files[0])], span(1, 15_000)).skipped
    assert span(3, 5000) <= skipped <= span(3, 15_000 - relay_scanner.REREAD)
    assert host.check().complete == span(3, 20_000)
    assert Host(tmp_path, flipped(whole, -5000 * SIZE + 100), executed=15_000).check().damage


def damaged_history(seed):
    """Return three files with transactions 3 to 11 and one fault, and the last transaction that must survive."""
    rng = random.Random(seed)
    files, places, executed = [], {}, rng.randint(2, 11)
    for number in range(3, 12):
        data = transaction(number, rows(rng.randbytes(rng.randint(1, 4))))
        places[number] = []
        if number % 3 == 0:
            style = rng.choice(["whole", "resent", "spanning"]) if files else "whole"
            if style != "whole":
                files[-1] += data[:-XID]
            if style == "spanning":
                places[number].append((len(files) - 1, len(files[-1])))
                data = data[-XID:]
            files.append(head(number - 1))
        files[-1] += data
        places[number].append((len(files) - 1, len(files[-1])))
    file = rng.randrange(3)
    data = files[file]
    at = rng.randrange(len(data))
    hole = min(rng.randint(1, 600), len(data) - at)
    faults = {
        "cut": data[:at],
        "zero": data[:at] + bytes(hole) + data[at + hole :],
        "flip": flipped(data, at, rng.randrange(8)),
        "delete": None,
    }
    (name,) = rng.choices(list(faults), (3, 3, 3, 1))
    files[file] = faults[name]
    before = [number for number, ends in places.items() if ends[-1] <= (file, 0 if name == "delete" else at)]
    looks_torn = file == 2 and (name == "cut" or (name == "zero" and at + hole == len(data)))
    return SimpleNamespace(files=files, executed=executed, survives=max([executed, *before]), looks_torn=looks_torn)


@pytest.mark.parametrize("seeds", [range(170), pytest.param(range(170, 6000), marks=pytest.mark.long)])
def test_any_fault_is_repaired_in_order_and_any_loss_is_reported(tmp_path, seeds):
    for seed in seeds:
        history = damaged_history(seed)
        host = Host(tmp_path, *history.files, executed=history.executed)
        host.lines.append(f"seed {seed}")
        report, last = host.check(), host.applies_up_to()
        assert last >= history.survives, seed
        assert last == 11 or report.damage or history.looks_torn, seed
        for path, original in zip(host.files, history.files, strict=False):
            if original and path.read_bytes() != original:
                (saved,) = Path(report.saved).glob(f"{path.name}.from-*")
                assert path.read_bytes()[: int(saved.name.rpartition("-")[2])] + saved.read_bytes() == original, seed
        repaired = host.snapshot()
        host.check()
        assert host.snapshot() == repaired, seed


class Crash(BaseException):
    """Stands for the end of the process."""


@pytest.mark.parametrize("seeds", [range(20), pytest.param(range(20, 800), marks=pytest.mark.long)])
def test_repair_that_crashes_at_any_point_ends_like_an_uninterrupted_one(tmp_path, monkeypatch, seeds):
    left = [0]

    def reach(_point):
        left[0] -= 1
        if not left[0]:
            raise Crash

    monkeypatch.setattr(relay_check, "reach", reach)
    for seed in seeds:
        history, outcomes = damaged_history(seed), set()
        for point in itertools.count(1):
            host, left[0] = Host(tmp_path, *history.files, executed=history.executed), point
            host.lines.append(f"seed {seed}, point {point}")
            with contextlib.suppress(Crash):
                host.check()
            finished, left[0] = left[0] > 0, 0
            report = host.check()
            outcomes.add((report.complete, report.damage, host.applies_up_to()))
            if finished:
                break
        assert len(outcomes) == 1, seed


@pytest.mark.parametrize(
    ("changes", "missing", "obstacle"),
    [
        ({}, [], ""),
        ({"writable": False}, [], "db1 does not accept writes"),
        ({"offline_mode": True}, [], "db1 does not accept writes"),
        ({"executed": span(1, 8)}, [], f"db1 has not committed {UUID}:9"),
        ({"purged": span(1, 6)}, [], f"db1 has purged {UUID}:6"),
        ({}, ["binlog.000003"], "db1 lists binlog files that are missing: binlog.000003"),
    ],
)
def test_relay_logs_are_discarded_only_if_the_primary_can_send_them_again(changes, missing, obstacle):
    primary = {"name": "db1", "writable": True, "offline_mode": False, "executed": span(1, 9), "purged": span(1, 5)}
    assert (
        relay_discard.find_obstacle(span(3, 9), span(1, 5), SimpleNamespace(**primary | changes), missing) == obstacle
    )


def test_unreadable_relay_log_is_not_called_a_difference_in_the_data():
    assert "differs" in repoint.applier_broken("db2", 1062, "").next_step
    assert "differs" not in repoint.applier_broken("db2", 13121, "").next_step
