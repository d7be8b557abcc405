# SPDX-License-Identifier: GPL-3.0-or-later
"""The receiver checkpoint finds each way of forgetting, and vouches for an intact replica."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import relay_log_report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import checkpoint, service, write_port
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.checkpoint_plan import PrimarySample, Tracker
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import receiver_checkpoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF, Contact, ReceiverCheckpoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.semi_sync_report import evaluate_heartbeat
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import (
    NOW,
    frozen,
    gtids,
    receiver,
    term,
    uuid,
)

CONTACT = Contact(uuid(1), True, NOW - 0.5, NOW - 0.7, NOW - 0.7)
BEFORE = ReceiverCheckpoint(uuid(2), 1, "first", gtids("1:1-98"), gtids("1:50-98"), contact=CONTACT)
REBOOTED = ReceiverCheckpoint(uuid(2), 2, "second", gtids("1:1-100"), gtids("1:50-100"), contact=Contact(uuid(1)))
REPORT = relay_log_report.RelayLogReport(uuid(2), gtids("1:90-100"), last_committed_at=NOW - 0.2)
RESET = replace(BEFORE, retrieved=gtids(""), contact=Contact())
UNSYNCED = replace(BEFORE, synced=False)


def after(last, sample, report):
    return Tracker(last).record(sample, report, is_primary=False)


@pytest.mark.parametrize(
    ("last", "sample", "report"),
    [
        (BEFORE, BEFORE, None),
        (BEFORE, REBOOTED, REPORT),
        (UNSYNCED, replace(REBOOTED, boot="first"), REPORT),
        (UNSYNCED, REBOOTED, replace(REPORT, closed=True)),
        (None, BEFORE, None),
    ],
)
def test_intact_replica_is_not_marked(last, sample, report):
    assert not after(last, sample, report).forgotten


@pytest.mark.parametrize(
    ("last", "sample", "report", "reason"),
    [
        (BEFORE, replace(RESET, stored=gtids("1:1-95")), None, ":96-98"),
        (BEFORE, RESET, None, "RESET REPLICA"),
        (BEFORE, replace(REBOOTED, retrieved=gtids("1:99-100")), REPORT, "RESET REPLICA"),
        (BEFORE, REBOOTED, None, "no pre-start check"),
        (BEFORE, REBOOTED, replace(REPORT, server_uuid=uuid(3)), "no pre-start check"),
        (BEFORE, REBOOTED, replace(REPORT, damage="bad checksum", saved="/saved"), "bad checksum (saved in /saved)"),
        (BEFORE, REBOOTED, replace(REPORT, complete=gtids("1:90-103")), ":101-103"),
        (UNSYNCED, REBOOTED, REPORT, "sync_relay_log"),
        (None, REBOOTED, REPORT, "no checkpoint"),
        (None, RESET, None, "no checkpoint"),
        (replace(BEFORE, forgotten="earlier"), REBOOTED, REPORT, "earlier"),
    ],
)
def test_loss_is_marked(last, sample, report, reason):
    assert reason in after(last, sample, report).forgotten


def primary(sequence, number=1, active=True):
    return PrimarySample(uuid(number), 1, sequence, active, gtids("1:1-120"))


def refetched(last):
    return replace(BEFORE, stored=gtids(f"1:1-{last}"), retrieved=gtids(f"1:99-{last}"))


@pytest.mark.parametrize(
    ("second", "last", "counts"),
    [
        (primary(9), 120, True),
        (primary(9), 119, False),
        (primary(8), 120, False),
        (primary(9, number=3), 120, False),
        (primary(9, active=False), 120, False),
    ],
)
def test_mark_ends_only_after_catching_up_with_a_live_primary(second, last, counts):
    tracker = Tracker(after(BEFORE, RESET, None))
    tracker.record_primary(primary(7))
    tracker.record_primary(second)
    assert counts == (not tracker.record(refetched(last), None, is_primary=False).forgotten)


def test_second_loss_needs_a_new_bound():
    tracker = Tracker(replace(refetched(110), forgotten="first"))
    tracker.record_primary(primary(7))
    tracker.record_primary(primary(9))
    tracker.record(RESET, None, is_primary=False)
    tracker.record_primary(primary(10))
    assert tracker.record(refetched(120), None, is_primary=False).forgotten


def test_observer_sees_a_reset_before_the_keeper_does():
    state = frozen(term(), 2, receiver=receiver(state=OFF, retrieved=gtids("")))
    texts = ["null", "{}", receiver_checkpoint.serialize(replace(BEFORE, forgotten="earlier", bound=gtids("1:1-99")))]
    seen = receiver_checkpoint.with_published(state, texts)
    assert "RESET REPLICA" in seen.forgotten and not seen.checkpoint.bound


@pytest.mark.parametrize(
    ("contact", "committed_at", "holds"),
    [
        pytest.param(CONTACT, NOW - 0.2, True, id="fresh"),
        pytest.param(replace(CONTACT, last_heartbeat_at=NOW + 1.5), NOW - 0.2, False, id="idle without heartbeat rows"),
        pytest.param(Contact(uuid(1), True, NOW + 2, NOW + 2, NOW + 2), NOW + 3, False, id="later commits"),
        pytest.param(Contact(uuid(1), True, NOW - 9, NOW - 9, NOW - 9), NOW - 0.2, False, id="its keeper was down"),
        pytest.param(replace(CONTACT, source_uuid=uuid(3)), NOW - 0.2, False, id="another source"),
    ],
)
def test_heartbeat_is_fresh_after_a_reboot_only_if_it_was_before(contact, committed_at, holds):
    found = after(replace(BEFORE, contact=contact), REBOOTED, replace(REPORT, last_committed_at=committed_at))
    erased = receiver(state=OFF, last_heartbeat_at=0.0, last_queued_at=0.0, last_queued_committed_at=0.0)
    state = receiver_checkpoint.with_checkpoint(frozen(term(), 2, receiver=erased), after(found, REBOOTED, None))
    assert evaluate_heartbeat(term(), state, [state]).holds == holds


def test_torn_checkpoint_is_never_misread(tmp_path):
    checkpoint.store(BEFORE, str(tmp_path))
    assert checkpoint.load(str(tmp_path)) == BEFORE
    whole = (tmp_path / checkpoint.NAME).read_bytes().rstrip()
    for length in range(0, len(whole), 7):
        (tmp_path / checkpoint.NAME).write_bytes(whole[:length].ljust(len(whole), b"\0"))
        assert checkpoint.load(str(tmp_path)) is None


@pytest.mark.parametrize(("system", "contact"), [("stopping\n", CONTACT), ("running\n", Contact()), (None, Contact())])
def test_contact_is_erased_if_the_receiver_outlives_the_keeper(tmp_path, system, contact):
    checkpoint.store(BEFORE, str(tmp_path))
    checkpoint.end_watch(str(tmp_path), lambda arguments: system)
    assert checkpoint.load(str(tmp_path)) == replace(BEFORE, contact=contact)


def test_clean_up_at_boot_keeps_the_contact(monkeypatch):
    ended, settings = [], SimpleNamespace(addresses=(), write_port=None, run_directory="/none", host="db1", port=1)
    monkeypatch.setattr(write_port, "run", lambda *arguments: "")
    monkeypatch.setattr(checkpoint, "end_watch", ended.append)
    monkeypatch.delenv("SERVICE_RESULT", raising=False)
    service.release(settings)
    assert not ended
    monkeypatch.setenv("SERVICE_RESULT", "signal")
    service.release(settings)
    assert ended == [relay_log_report.DIRECTORY]


def test_second_start_does_not_hide_what_the_first_found(tmp_path):
    first = replace(REPORT, damage="bad checksum")
    for report in (first, replace(REPORT, complete=gtids("1:90-95"), closed=True)):
        relay_log_report.write(report, str(tmp_path))
    assert relay_log_report.read(str(tmp_path)) == first
