# SPDX-License-Identifier: GPL-3.0-or-later
"""Monitoring a clone by the recipient's status, across lost connections, a restart and a manual start."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Iterator
from typing import Any
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import physical
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.backup_job import Timeouts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import copy as clone
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.copy import (
    PreparedClone,
    Statement,
    finish,
    follow,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.progress import Progress, Stage
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import ConnectFailed, StatementFailed
from ansible_collections.lossless.mysql_ha.tests.unit.fake_time import replace_time

BEGUN = PreparedClone("db2", before="yesterday", held="00000001-0000-0000-0000-000000000000:1-5")
EARLIER = Progress("Completed", "yesterday", "10.0.0.2:3306")
COPYING = Progress(
    "In Progress",
    "today",
    "10.0.0.2:3306",
    9,
    stages=(Stage("DROP DATA", "Completed"), Stage("FILE COPY", "In Progress")),
)
DONE = Progress(
    "Completed", "today", "10.0.0.2:3306", executed="00000001-0000-0000-0000-000000000000:1-7", binlog_file="b.7"
)
BROKEN = Progress("Failed", "today", error_number=3862, error="donor is gone", stages=COPYING.stages)
REFUSED = Progress("Failed", "today", error_number=3870, error="plugin x", stages=(Stage("DROP DATA", "Not Started"),))
LOST = StatementFailed("connection_lost", "gone")
AWAY = ConnectFailed("refused", "connection refused")


class Session:
    name = "db4"
    usable = True

    def __init__(self, executed: str = "00000001-0000-0000-0000-000000000000:1-9") -> None:
        self.done: list[str] = []
        self.executed = executed

    def execute(self, sql: str, values: Any = (), *, within: float, secret: bool = False) -> None:
        self.done.append(sql % values if values else sql)

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        return {"gtids": self.executed}

    def query(self, sql: str, values: Any = (), *, within: float) -> list[dict[str, Any]]:
        return []

    def close(self) -> None:
        self.usable = False


class ScriptedRecipient:
    """A scripted recipient: one status per poll, the last one forever. ``alive``: the clone's thread exists."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *responses: Any, alive: bool = True) -> None:
        self.responses = list(responses)
        self.now = 0.0
        self.session = Session()
        self.lines: list[str] = []
        replace_time(monkeypatch, monotonic=lambda: self.now, time=lambda: 1e9 + self.now, sleep=self.sleep)
        monkeypatch.setattr(clone, "read_progress", lambda session, within: self.next_response())
        monkeypatch.setattr(clone, "is_alive", lambda session, seen, within: alive)

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def next_response(self) -> Any:
        found = self.responses[0] if len(self.responses) == 1 else self.responses.pop(0)
        if isinstance(found, Exception):
            raise found
        return found

    def connect(self) -> Any:
        if isinstance(self.responses[0], ConnectFailed):
            self.next_response()
        return self.session

    def follow(self, **options: Any) -> Any:
        given: dict[str, Any] = {"statement_within": 1.0, "clone_within": 1000.0, "restart_within": 60.0}
        return follow(
            "db4",
            options.pop("begun", BEGUN),
            self.connect,
            report_progress=lambda text, seen: self.lines.append(text),
            **{**given, **options},
        )


def ended(error: StatementFailed | None) -> Statement:
    statement = Statement(Session(), "CLONE", (), within=1.0)  # type: ignore[arg-type]
    statement.ended, statement.error = True, error
    return statement


def test_clone_is_monitored_across_the_restart(monkeypatch: pytest.MonkeyPatch) -> None:
    going_down = StatementFailed("sql_error", "Server shutdown in progress", errno=1053)
    recipient = ScriptedRecipient(monkeypatch, EARLIER, COPYING, COPYING, going_down, LOST, AWAY, AWAY, DONE)
    assert recipient.follow() is recipient.session
    assert any("copying files" in text for text in recipient.lines) and any(
        "unreachable" in text for text in recipient.lines
    )


def test_lost_monitoring_connection_is_not_a_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    recipient = ScriptedRecipient(monkeypatch, COPYING, AWAY, AWAY, COPYING, DONE)
    assert recipient.follow(statement=ended(LOST)) is recipient.session


def test_earlier_completed_clone_is_not_mistaken_for_this_one(monkeypatch: pytest.MonkeyPatch) -> None:
    recipient = ScriptedRecipient(monkeypatch, EARLIER, alive=False)
    with pytest.raises(HaError) as caught:
        recipient.follow(statement=ended(LOST))
    assert caught.value.code == "clone_failed"


@pytest.mark.parametrize(("seen", "dropped"), [(BROKEN, True), (REFUSED, False)])
def test_failure_reports_the_data_state_and_restores_super_read_only(
    monkeypatch: pytest.MonkeyPatch, seen: Progress, dropped: bool
) -> None:
    recipient = ScriptedRecipient(monkeypatch, COPYING, seen)
    begun = PreparedClone("db2", "yesterday", settings={"clone_max_data_bandwidth": 0})
    with pytest.raises(HaError) as caught:
        recipient.follow(begun=begun)
    assert caught.value.code == "clone_failed" and seen.error in caught.value.message
    assert caught.value.evidence["dropped"] is dropped
    assert recipient.session.done == ["SET GLOBAL super_read_only = ON", "SET GLOBAL clone_max_data_bandwidth = 0"]


@pytest.mark.parametrize("drop", ["Completed", "Failed"])
def test_failed_backup_does_not_report_lost_data(monkeypatch: pytest.MonkeyPatch, drop: str) -> None:
    ScriptedRecipient(monkeypatch, dataclasses.replace(BROKEN, stages=(Stage("DROP DATA", drop),)))
    for name in ("prepare", "from_donor"):
        monkeypatch.setattr(physical, name, mock.Mock())
    physical.prepare.return_value = BEGUN
    physical.from_donor.return_value.start.return_value = None
    job = mock.Mock(throttle=clone.Throttle(), timeouts=Timeouts())
    with pytest.raises(HaError) as caught:
        physical._clone(job, mock.Mock(), mock.MagicMock(starts=1))
    assert caught.value.message.endswith("failed: donor is gone. No existing data was modified.")
    assert caught.value.evidence["dropped"] is False


def test_donor_is_not_made_read_only(monkeypatch: pytest.MonkeyPatch) -> None:
    recipient = ScriptedRecipient(monkeypatch, BROKEN)
    with pytest.raises(HaError):
        recipient.follow(begun=PreparedClone("db2", opened=False))
    assert recipient.session.done == []


def test_server_error_fails_the_clone_before_it_starts(monkeypatch: pytest.MonkeyPatch) -> None:
    recipient = ScriptedRecipient(monkeypatch, EARLIER)
    busy = StatementFailed("sql_error", "db4: error 3634", errno=3634)
    with pytest.raises(HaError) as caught:
        recipient.follow(statement=ended(busy))
    assert caught.value.evidence["errno"] == 3634 and "Another clone" in caught.value.next_step


def test_clone_without_a_thread_has_failed(monkeypatch: pytest.MonkeyPatch) -> None:
    """mysqld was killed during the clone and restarted."""
    recipient = ScriptedRecipient(monkeypatch, COPYING, AWAY, COPYING, alive=False)
    with pytest.raises(HaError) as caught:
        recipient.follow()
    assert caught.value.code == "clone_failed" and recipient.now > clone.GRACE


def test_unsupervised_mysqld_is_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    unsupervised = ended(StatementFailed("sql_error", "error 3707", errno=clone.NO_SUPERVISOR))
    recipient = ScriptedRecipient(monkeypatch, COPYING, LOST, *[AWAY] * 20, DONE)
    assert recipient.follow(statement=unsupervised) is recipient.session
    assert any("start mysqld on that host now" in text for text in recipient.lines)
    recipient = ScriptedRecipient(monkeypatch, COPYING, AWAY)
    with pytest.raises(HaError) as caught:
        recipient.follow(statement=unsupervised)
    assert caught.value.code == "no_supervisor" and "run again" in caught.value.next_step


def test_recipient_that_does_not_come_back_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    recipient = ScriptedRecipient(monkeypatch, COPYING, AWAY)
    with pytest.raises(HaError) as caught:
        recipient.follow()
    assert caught.value.code == "not_back_after_clone" and 60 <= recipient.now < 70


def test_timed_out_clone_keeps_running(monkeypatch: pytest.MonkeyPatch) -> None:
    recipient = ScriptedRecipient(monkeypatch, COPYING)
    with pytest.raises(HaError) as caught:
        recipient.follow(clone_within=20.0)
    assert caught.value.code == "clone_timed_out" and "still running" in caught.value.message


def test_monitoring_can_be_paused_and_resumed(monkeypatch: pytest.MonkeyPatch) -> None:
    recipient = ScriptedRecipient(monkeypatch, COPYING)
    left = recipient.follow(should_pause=lambda seen, seconds: seconds >= 5)
    assert isinstance(left, PreparedClone) and left.seen.lasted >= 5 and left.seen.still >= 0
    again = PreparedClone.of(json.loads(json.dumps(left.as_dict())))
    assert again == left
    recipient.responses, recipient.session = [COPYING, DONE], Session()
    assert recipient.follow(begun=again) is recipient.session


def in_turns(recipient: ScriptedRecipient, seconds: float = 5.0, **options: Any) -> list[PreparedClone]:
    """Monitor with one process after another, as the action plugin does, until the clone ends or an error is raised."""
    begun: Any = BEGUN
    turns = []
    for _turn in range(1000):
        recipient.session = Session()
        begun = recipient.follow(begun=begun, should_pause=lambda seen, so_far: so_far >= seconds, **options)
        if not isinstance(begun, PreparedClone):
            return turns
        turns.append(begun)
    raise AssertionError("no end")


def test_timeouts_span_several_processes(monkeypatch: pytest.MonkeyPatch) -> None:
    for responses, alive, code, after in (
        ([COPYING, AWAY], True, "not_back_after_clone", 60),
        ([COPYING], True, "clone_timed_out", 100),
        ([COPYING], False, "clone_failed", clone.GRACE),
    ):
        recipient = ScriptedRecipient(monkeypatch, *responses, alive=alive)
        with pytest.raises(HaError) as caught:
            in_turns(recipient, clone_within=100.0)
        assert caught.value.code == code and after <= recipient.now < after + 12, (code, recipient.now)


def test_transfer_rate_spans_several_processes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Data arrives in bursts, so a call of one second may see no progress."""
    at = [dataclasses.replace(COPYING, stages=(Stage("FILE COPY", "In Progress", 900, n * 100),)) for n in range(1, 9)]
    recipient = ScriptedRecipient(monkeypatch, *[seen for seen in at for _look in range(6)], DONE)
    in_turns(recipient, 1.0)
    with_rate = [text for text in recipient.lines if "/s, about" in text]
    assert len(with_rate) > len(recipient.lines) // 2, recipient.lines


def test_stall_is_reported_across_several_processes(monkeypatch: pytest.MonkeyPatch) -> None:
    stage = Stage("FILE COPY", "In Progress", 100, 50)
    recipient = ScriptedRecipient(monkeypatch, *[dataclasses.replace(COPYING, stages=(stage,))] * 100, DONE)
    in_turns(recipient)
    assert any("no progress for 1" in text for text in recipient.lines), recipient.lines[-3:]


def test_progress_callback_can_abort_monitoring(monkeypatch: pytest.MonkeyPatch) -> None:
    def lost() -> None:
        raise HaError("lock_lost", "gone")

    with pytest.raises(HaError, match="gone"):
        ScriptedRecipient(monkeypatch, COPYING).follow(progress=lost)


# --- verification ----------------------------------------------------------------------------------------------------
def holding(monkeypatch: pytest.MonkeyPatch, seen: Progress, executed: str) -> Iterator[Any]:
    monkeypatch.setattr(clone, "read_progress", lambda session, within: seen)
    session = Session(executed)
    yield session
    yield finish(session, BEGUN, within=1.0)  # type: ignore[arg-type]


def test_finish_records_the_position_and_resets_replication(monkeypatch: pytest.MonkeyPatch) -> None:
    session, cloned = holding(monkeypatch, DONE, "00000001-0000-0000-0000-000000000000:1-9")
    assert cloned.as_result()["gtid_executed"] == DONE.executed and cloned.binlog_file == "b.7"
    assert session.done == ["RESET REPLICA ALL FOR CHANNEL ''"]


@pytest.mark.parametrize(
    ("seen", "executed"),
    [
        (DONE, "00000001-0000-0000-0000-000000000000:1-4"),  # less than the donor had at the start
        (DONE, "00000001-0000-0000-0000-000000000000:1-6"),  # less than clone_status reports
        (COPYING, "00000001-0000-0000-0000-000000000000:1-9"),
        (BROKEN, "00000001-0000-0000-0000-000000000000:1-9"),
    ],
)
def test_clone_that_lacks_transactions_is_never_complete(
    monkeypatch: pytest.MonkeyPatch, seen: Progress, executed: str
) -> None:
    with pytest.raises(HaError) as caught:
        list(holding(monkeypatch, seen, executed))
    assert caught.value.code == "clone_incomplete"


def test_clone_statement_does_not_expose_the_password() -> None:
    statement = clone.from_donor(
        Session(),
        ("h", 3306),
        clone.CloneLogin("u", "canary"),
        within=1.0,  # type: ignore[arg-type]
    )
    assert "canary" not in repr(statement) + repr(clone.CloneLogin("u", "canary"))


def test_failed_drop_is_not_reported_as_an_empty_server(monkeypatch: pytest.MonkeyPatch) -> None:
    held = Progress("Failed", "today", error_number=1205, error="Lock wait", stages=(Stage("DROP DATA", "Failed"),))
    with pytest.raises(HaError) as caught:
        ScriptedRecipient(monkeypatch, held).follow()
    assert "XA RECOVER" in caught.value.message and "It is now empty" not in caught.value.message
    with pytest.raises(HaError) as caught:
        ScriptedRecipient(monkeypatch, BROKEN).follow()
    assert "It is now empty" in caught.value.message and "XA RECOVER" not in caught.value.message
