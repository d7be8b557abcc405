# SPDX-License-Identifier: GPL-3.0-or-later
"""The history survives a restart, and write failures are reported."""

from __future__ import annotations

import errno
import json
import os
import stat
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import history
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History


@pytest.fixture
def store(tmp_path: Path) -> Iterator[History]:
    made = History(str(tmp_path / "state"), clock=lambda: 1000.0)
    yield made
    made.close()


def entry(name: str, cluster: str = "ledger", outcome: str = "running") -> dict[str, Any]:
    return {"id": name, "cluster": cluster, "at": 900.0, "trigger": "automatic", "outcome": outcome, "old_term": 2}


def reopen(store: History) -> History:
    """Simulate a restart."""
    store.close()
    return History(os.path.dirname(store.path), clock=lambda: 2000.0)


def maintenance(name: str, outcome: str) -> dict[str, Any]:
    more = {"trigger": "maintenance", "member": "db3", "operation": "take_out", "by": "ann", "reason": "disk"}
    return {**entry(name, outcome=outcome), **more}


def test_member_operation_is_last_recovery_only_while_running(store: History) -> None:
    store.begin(entry("r1", outcome="promoted"))
    store.begin(maintenance("r2", "running"))
    assert (store.last("ledger") or {})["id"] == "r2"
    store.change("r2", outcome="done")
    assert (store.last("ledger") or {})["id"] == "r1"
    assert [e["id"] for e in store.entries("ledger")] == ["r2", "r1"]


def test_interrupted_member_operation_must_be_repeated(store: History) -> None:
    store.begin(maintenance("r1", "running"))
    store.begin(entry("r2"))
    fresh = reopen(store)
    try:
        fresh.close_interrupted()
        steps = [e["next_step"] for e in fresh.entries("ledger")]
        assert steps == [
            "The next run resumes from the failover journal.",
            "Run the operation again: it continues from the current state.",
        ]
    finally:
        fresh.close()


def test_everything_survives_a_restart(store: History) -> None:
    store.begin(entry("r1", outcome="promoted"))
    store.change("r1", zero_loss="proven", ended_at=905.0)
    store.begin(entry("r2", "other", "refused"))
    store.acknowledge("r2", "ann")
    store.pause(["ledger", "other"], "bob", "upgrade", None)
    store.resume("other", "bob")
    store.pause(["short"], "bob", "x", 1500.0)
    assert store.pause_of("short") is not None
    after = reopen(store)
    assert [e["id"] for e in after.entries()] == ["r2", "r1"]
    assert [e["id"] for e in after.entries("ledger")] == ["r1"]
    (attempt,) = after.attempts("ledger")
    assert (attempt.zero_loss, attempt.ended_at, attempt.term, attempt.acknowledged) == ("proven", 905.0, 2, False)
    assert after.attempts("other")[0].acknowledged
    pause = after.pause_of("ledger")
    assert pause is not None and (pause.by, pause.at) == ("bob", 1000.0)
    assert after.pause_of("other") is None and after.pause_of("short") is None
    after.resume("", "ann")
    assert after.pause_of("ledger") is None
    after.close()


def test_history_is_private_and_locked_against_second_manager(store: History) -> None:
    assert stat.S_IMODE(os.stat(store.path).st_mode) == 0o600
    with pytest.raises(HaError) as caught:
        History(os.path.dirname(store.path))
    assert caught.value.code == "manager_runs_already"


def test_interrupted_recovery_is_closed_once(store: History) -> None:
    store.begin(entry("r1"))
    store.begin(entry("r2", outcome="refused"))
    after = reopen(store)
    (closed,) = after.close_interrupted()
    assert (closed["id"], closed["outcome"], closed["codes"]) == ("r1", "failed", ["interrupted"])
    assert after.close_interrupted() == []
    last = reopen(after)
    assert last.entries()[1]["outcome"] == "failed"
    last.close()


def test_truncated_last_line_is_ignored(store: History) -> None:
    store.begin(entry("r1"))
    with open(store.path, "a", encoding="utf-8") as file:
        file.write('{"what": "recovery", "values": {"id": "r2"')
    after = reopen(store)
    assert [e["id"] for e in after.entries()] == ["r1"]
    after.begin(entry("r3"))
    last = reopen(after)
    assert [e["id"] for e in last.entries()] == ["r3", "r1"]
    last.close()


@pytest.mark.parametrize("line", ["no json", "{}", '{"what": "change", "values": {}}', "[]"])
def test_damaged_file_is_reported_with_line_number(store: History, line: str) -> None:
    store.begin(entry("r1"))
    store.close()
    with open(store.path, "a", encoding="utf-8") as file:
        file.write(line + "\n")
    with pytest.raises(HaError) as caught:
        History(os.path.dirname(store.path))
    assert caught.value.code == "history_damaged" and "line 2" in caught.value.message
    # The lock was released: the manager starts once the file is moved away.
    os.rename(store.path, f"{store.path}.damaged")
    History(os.path.dirname(store.path)).close()


def test_full_disk_is_reported_and_retried(store: History, monkeypatch: pytest.MonkeyPatch) -> None:
    store.begin(entry("r1"))
    size = os.stat(store.path).st_size
    real = os.write
    left = [10]

    def full(handle: int, data: bytes) -> int:
        if left[0]:
            count, left[0] = real(handle, data[: left[0]]), 0
            return count
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(history.os, "write", full)
    with pytest.raises(HaError) as caught:
        store.begin(entry("r2"))
    assert caught.value.code == "history_unwritable"
    assert os.stat(store.path).st_size == size, "a partial line was left in the file"
    assert not store.writable() and "No space left" in store.unwritable
    assert [e["id"] for e in store.entries()] == ["r1"], "an unrecorded recovery must not count as started"
    monkeypatch.setattr(history.os, "write", real)
    assert not store.writable(), "test writes are rate-limited"
    store._probed_at -= history.PROBE_EVERY
    assert store.writable() and store.unwritable == ""
    with open(store.path, encoding="utf-8") as file:
        assert [json.loads(line)["what"] for line in file] == ["recovery", "probe"]


def test_uncreatable_directory_is_reported(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    with pytest.raises(HaError) as caught:
        History(str(tmp_path / "file" / "state"))
    assert caught.value.code == "history_unwritable"


def test_compaction_drops_old_recoveries(store: History, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(history, "KEEP", 3)
    for number in range(5):
        store.begin(entry(f"r{number}", outcome="refused"))
    assert len(store.entries()) == 5
    for number in range(5, 7):
        store.begin(entry(f"r{number}", outcome="refused"))
    assert [e["id"] for e in store.entries("ledger")] == ["r6", "r5", "r4"]
    store.begin(entry("r7", outcome="refused"))
    after = reopen(store)
    assert [e["id"] for e in after.entries()] == ["r7", "r6", "r5"]
    assert after.entries(limit=1)[0]["id"] == "r7" and after.entries(limit=0) == []
    after.close()


def test_compaction_keeps_what_still_needs_an_operator(store, monkeypatch):
    monkeypatch.setattr(history, "KEEP", 2)
    store.begin(entry("older", outcome="promoted"))
    store.begin({**entry("unproven", outcome="promoted"), "zero_loss": "unproven"})
    store.begin({**entry("lost", outcome="done"), "trigger": "withdrawal", "withdrawal": {"given_up": False}})
    for number in range(9):
        store.begin(entry(f"r{number}", "another", "refused"))
    after = reopen(store)
    assert [e["id"] for e in after.entries("ledger")] == ["lost", "unproven"]
    after.close()


def test_unknown_recovery_cannot_be_acknowledged(store: History) -> None:
    with pytest.raises(HaError) as caught:
        store.acknowledge("r9", "ann")
    assert caught.value.code == "unknown_recovery"
