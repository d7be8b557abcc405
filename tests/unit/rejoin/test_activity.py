# SPDX-License-Identifier: GPL-3.0-or-later
"""A host says that it is rejoining only while it is, and says why it has given up."""

from __future__ import annotations

import socket

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping import rejoin_activity as activity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import gate_progress
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import IN_PRE_START_CHECK, Member

from tests.integration.waiting import eventually

NOTHING = ("", 0.0, "")


@pytest.fixture
def path(tmp_path):
    return str(tmp_path / "rejoin.json")


def test_killed_service_is_not_reported_as_rejoining(path):
    activity.Reporter(100, path).report(activity.RUNNING, 101, "cloning")
    assert activity.read(path).describe(130, True) == ("cloning", 30, "")
    assert activity.read(path).describe(130, False) == NOTHING


def test_retry_keeps_the_start_and_the_last_error(path):
    activity.Reporter(100, path).report(activity.RETRYING, 110, "no peer answers")
    assert activity.read(path).describe(110 + activity.RESTARTED_WITHIN, False) == NOTHING
    activity.Reporter(115, path)
    assert activity.read(path).describe(120, True) == ("no peer answers", 20, "")


def test_reason_for_giving_up_stays_until_an_attempt_succeeds(path):
    activity.Reporter(100, path).report(activity.GAVE_UP, 101, "it has errant transactions")
    assert activity.read(path).describe(9000, False) == ("", 0.0, "it has errant transactions")
    activity.Reporter(9000, path).succeed()
    assert activity.read(path) is None


def test_long_pre_start_check_reports_its_phase_and_frees_the_port(monkeypatch):
    monkeypatch.setattr(gate_progress, "_QUIET_FOR", 0.0)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = probe.getsockname()

    def greeting():
        with socket.socket() as client:
            return b"" if client.connect_ex(address) else client.recv(1000)

    with gate_progress.Progress(Member("db1", *address)) as progress:
        progress.phase = "reading"
        eventually(lambda: IN_PRE_START_CHECK.encode() in (text := greeting()) and text.endswith(b"is reading"))
    assert not greeting()
