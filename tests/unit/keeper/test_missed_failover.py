# SPDX-License-Identifier: GPL-3.0-or-later
"""When the keeper starts the rejoin service on a replica."""

from __future__ import annotations

import dataclasses
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import missed_failover
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.replica import Sample
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import registered, term, uuid

OLD = term(4, 2)
NEW = dataclasses.replace(OLD, term=OLD.term + 1, revision=OLD.revision + 1, primary_uuid=uuid(3))
STRANDED = Sample(uuid(2), uuid(1), receiver="CONNECTING", source_uuid=uuid(1), applier="ON", sequence=7)
READ_REPLICA = dataclasses.replace(OLD, members=(registered(1), registered(2, acknowledges=False), registered(3)))


@pytest.mark.parametrize(
    ("changes", "own", "others", "missed"),
    [
        ({}, OLD, [OLD, NEW], NEW),
        ({"receiver": "OFF"}, OLD, [NEW], NEW),
        ({}, OLD, [], None),
        ({}, OLD, [dataclasses.replace(OLD, revision=99)], None),
        ({}, READ_REPLICA, [NEW], None),
        ({"source_uuid": uuid(3)}, OLD, [NEW], None),
        ({"applier": "OFF"}, OLD, [NEW], None),
        ({"read_only": False}, OLD, [NEW], None),
    ],
)
def test_only_a_newer_term_with_another_source_was_missed(changes, own, others, missed):
    assert missed_failover.missed_term(dataclasses.replace(STRANDED, **changes), own, others) == missed


def test_service_is_started_once_and_only_after_heartbeats_have_stopped(monkeypatch):
    now, calls, answers = [0.0], [], [None, ""]

    def connect(member):
        if member.name != "db3":
            raise HaError("connect_timed_out", "no response")
        return SimpleNamespace(term=NEW, close=lambda: None)

    monkeypatch.setattr(missed_failover, "read_sample", lambda _session: STRANDED)
    monkeypatch.setattr(missed_failover, "read_term", lambda session: session.term)
    local = SimpleNamespace(term=OLD, usable=True)
    worker = missed_failover.MissedFailover(
        None, lambda: local, connect, lambda: now[0], print, lambda command: calls.append(now[0]) or answers.pop(0)
    )
    for now[0] in (100.0, 109.0, 111.0, 113.0, 115.0):
        worker.check()
    assert calls == [111.0, 113.0], "systemctl failed at first"


@pytest.mark.parametrize(
    ("restarted", "still_registered", "applier", "starts"),
    [(False, False, "", True), (True, False, "", False), (False, True, "ON", False), (False, True, "", True)],
)
def test_primary_that_was_closed_and_then_replaced_starts_the_service(
    monkeypatch, restarted, still_registered, applier, starts
):
    members = (registered(1, acknowledges=still_registered), registered(2), registered(3))
    peer = SimpleNamespace(term=dataclasses.replace(NEW, members=members), close=lambda: None)
    samples = [
        Sample(uuid(1), uuid(1), read_only=False, uptime=50),
        Sample(uuid(1), uuid(1), applier=applier, uptime=5 if restarted else 70),
    ]
    monkeypatch.setattr(missed_failover, "read_sample", lambda _session: samples.pop(0))
    monkeypatch.setattr(missed_failover, "read_term", lambda session: session.term)
    local, now, calls = SimpleNamespace(term=OLD, usable=True), [0.0], []
    worker = missed_failover.MissedFailover(
        None, lambda: local, lambda _member: peer, lambda: now[0], print, calls.append
    )
    for now[0] in (100.0, 120.0):
        worker.check()
    assert bool(calls) == starts
