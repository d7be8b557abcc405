# SPDX-License-Identifier: GPL-3.0-or-later
"""A hung disk under the manager's history and journals delays a failover only briefly, and loses no record."""

from __future__ import annotations

import os
import threading

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import read_records
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import state_disk
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.deadline import Deadline


@pytest.fixture
def thawed(monkeypatch):
    event = threading.Event()
    event.set()
    monkeypatch.setattr(os, "fdatasync", lambda _handle: event.wait(20))
    yield event
    event.set()


def test_history_works_from_memory_and_is_whole_after_the_thaw(tmp_path, thawed):
    history = History(str(tmp_path))
    thawed.clear()
    history.begin({"id": "1", "cluster": "lab", "outcome": "running"})
    history.change("1", outcome="promoted")
    assert history.hangs and history.writable() and history.entries()[0]["outcome"] == "promoted"
    thawed.set()
    assert Deadline(10).wait_until(lambda: not history.hangs, 0.01)
    history.close()
    again = History(str(tmp_path))
    assert again.entries()[0]["outcome"] == "promoted"
    again.close()


def test_failovers_continue_and_their_journals_are_written_in_order(tmp_path, thawed):
    thawed.clear()
    for run in ("1", "2"):
        journal = state_disk.QueuedJournal(str(tmp_path), "lab", run, urgent=True)
        journal.acquire()
        for what in ("begin", "promote", "end"):
            journal.write(what)
        journal.release()
    assert not os.path.exists(journal.path)
    thawed.set()
    Deadline(10).wait_until(lambda: os.path.exists(journal.path) and len(read_records(journal.path)) == 3, 0.01)
    assert [record["what"] for record in read_records(journal.path)] == ["begin", "promote", "end"]


def test_switchover_takes_no_step_without_its_journal(tmp_path, thawed, monkeypatch):
    journal = state_disk.QueuedJournal(str(tmp_path), "lab", "1", urgent=False)
    journal.acquire()
    thawed.clear()
    monkeypatch.setattr(state_disk, "SLOW_SECONDS", 0.05)
    with pytest.raises(HaError, match="the disk does not respond"):
        journal.write("begin")


def test_only_a_failover_continues_on_a_full_disk_and_its_journal_has_no_gap(tmp_path, monkeypatch):
    def full(_handle):
        raise OSError(28, "No space left on device")

    urgent, planned = (state_disk.QueuedJournal(str(tmp_path), str(each), "1", urgent=each) for each in (True, False))
    for journal in (urgent, planned):
        journal.acquire()
        journal.write("begin")
    with monkeypatch.context() as disk:
        disk.setattr(os, "fdatasync", full)
        urgent.write("freeze")
        with pytest.raises(HaError, match="No space"):
            planned.write("freeze")
    urgent.write("promote")
    assert "promote" not in [record["what"] for record in read_records(urgent.path)]
