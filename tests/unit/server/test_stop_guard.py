# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the stop guard allows a clean shutdown only with evidence that no commit is waiting."""

from __future__ import annotations

import itertools
from typing import Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import stop_guard
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.stop_guard import (
    CLOSE,
    END_SESSIONS,
    KILL,
    LEAVE,
    GuardTimeouts,
    PollResult,
    decide,
)
from hypothesis import given
from hypothesis import strategies as st

BUDGET = GuardTimeouts(ack_timeout=5, kill_timeout=15)

looks = st.builds(
    PollResult,
    answered=st.booleans(),
    elapsed=st.floats(0, 30),
    super_read_only=st.booleans(),
    source_enabled=st.booleans(),
    waiting=st.integers(0, 3),
    sessions_ended=st.booleans(),
)


@given(looks)
def test_clean_stop_requires_evidence(poll: PollResult) -> None:
    if decide(poll, BUDGET) == LEAVE:
        assert poll.answered
        assert not poll.source_enabled or (poll.super_read_only and poll.waiting == 0)


@given(looks)
def test_guard_always_terminates(poll: PollResult) -> None:
    if poll.elapsed >= BUDGET.kill_timeout:
        assert decide(poll, BUDGET) in (LEAVE, KILL)


@given(looks)
def test_guard_never_kills_early(poll: PollResult) -> None:
    if poll.elapsed < BUDGET.kill_timeout:
        assert decide(poll, BUDGET) != KILL


@pytest.mark.parametrize(
    ("poll", "expected"),
    [
        (PollResult(True, 0, super_read_only=True, source_enabled=False), LEAVE),
        (PollResult(True, 0, source_enabled=False), LEAVE),
        (PollResult(True, 0, source_enabled=True), CLOSE),
        (PollResult(True, 6, source_enabled=True, waiting=2), END_SESSIONS),
        (PollResult(True, 7, source_enabled=True, waiting=2, sessions_ended=True), CLOSE),
        (PollResult(True, 15, source_enabled=True, waiting=2, sessions_ended=True), KILL),
        (PollResult(True, 15, source_enabled=True, waiting=0, sessions_ended=True), KILL),
        (PollResult(True, 16, super_read_only=True, source_enabled=True), LEAVE),
        (PollResult(False, 3), CLOSE),
        (PollResult(False, 15), KILL),
    ],
)
def test_decisions(poll: PollResult, expected: str) -> None:
    assert decide(poll, BUDGET) == expected


class FakeServer(stop_guard.Server):
    """A fake server. Its commits are acknowledged at a given time or never, and it may become unreachable."""

    def __init__(
        self, *, acknowledged_at: Optional[float], unreachable_from: float = 1e9, applications: int = 2
    ) -> None:
        self.now = 0.0
        self.acknowledged_at = acknowledged_at
        self.unreachable_from = unreachable_from
        self.applications = applications
        self.read_only = self.offline = False
        self.killed_at: Optional[float] = None

    @property
    def waiting(self) -> int:
        return 0 if self.acknowledged_at is not None and self.now >= self.acknowledged_at else 1

    def _answer(self) -> None:
        if self.now >= self.unreachable_from:
            self.now += 2
            raise HaError("connect_timed_out", "no answer")

    def running(self) -> bool:
        return self.killed_at is None

    def poll(self) -> PollResult:
        self._answer()
        return PollResult(True, 0, self.read_only, True, self.waiting)

    def close(self) -> None:
        self._answer()
        if self.waiting:
            self.now += 1
            raise HaError("sql_error", "Lock wait timeout exceeded (1205)")
        self.read_only = True

    def set_offline(self) -> None:
        assert self.read_only and self.waiting == 0, "replicas were disconnected while commits waited for them"
        self._answer()
        self.offline = True

    def end_sessions(self) -> int:
        self._answer()
        ended, self.applications = self.applications, 0
        return ended

    def kill(self) -> None:
        self.killed_at = self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds


def run(server: FakeServer) -> tuple[str, list[str]]:
    lines: list[str] = []
    outcome = stop_guard.guard(server, BUDGET, lines.append, clock=lambda: server.now, sleep=server.sleep)
    return outcome, lines


def test_clean_stop_when_no_commit_waits() -> None:
    server = FakeServer(acknowledged_at=0)
    assert run(server)[0] == LEAVE
    assert server.now < 1 and server.applications == 2 and server.offline


def test_a_late_acknowledgement_is_waited_for() -> None:
    server = FakeServer(acknowledged_at=3)
    assert run(server)[0] == LEAVE
    assert server.applications == 2 and server.read_only


def test_an_acknowledgement_after_the_sessions_ended_still_counts() -> None:
    server = FakeServer(acknowledged_at=9)
    assert run(server)[0] == LEAVE
    assert server.applications == 0 and server.read_only


def test_unacknowledged_commit_is_never_released() -> None:
    server = FakeServer(acknowledged_at=None)
    outcome, lines = run(server)
    assert outcome == KILL and not server.read_only and not server.offline and server.applications == 0
    assert server.killed_at is not None and server.killed_at <= BUDGET.kill_timeout + 3
    assert "killing mysqld" in lines[-1]


@pytest.mark.parametrize("unreachable_from", [0, 4, 8])
def test_unreachable_server_is_killed(unreachable_from: float) -> None:
    server = FakeServer(acknowledged_at=None, unreachable_from=unreachable_from)
    assert run(server)[0] == KILL
    assert server.killed_at is not None and server.killed_at <= BUDGET.kill_timeout + 3


@given(st.one_of(st.none(), st.floats(0, 40)), st.floats(0, 40))
def test_no_clean_stop_while_a_commit_waits(acknowledged_at: Optional[float], unreachable_from: float) -> None:
    server = FakeServer(acknowledged_at=acknowledged_at, unreachable_from=unreachable_from)
    outcome, _said = run(server)
    if outcome == LEAVE:
        assert server.read_only and server.waiting == 0
    assert server.now <= BUDGET.kill_timeout + 5


def test_primary_stops_even_if_offline_mode_fails() -> None:
    class OfflineModeFails(FakeServer):
        def set_offline(self) -> None:
            raise HaError("sql_error", "denied")

    outcome, lines = run(OfflineModeFails(acknowledged_at=0))
    assert outcome == LEAVE and "denied" in lines[-1]


def test_server_that_already_exited() -> None:
    server = FakeServer(acknowledged_at=None)
    server.killed_at = 0.0
    assert run(server)[0] == LEAVE


@pytest.mark.parametrize("pid", ["", "0", "1", "${MAINPID}"])
def test_no_process_to_guard(pid: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert stop_guard.main(["--pid", pid]) == 0
    assert "nothing to do" in capsys.readouterr().out


def test_default_timeouts_are_in_order() -> None:
    assert all(a < b for a, b in itertools.pairwise((0, GuardTimeouts().ack_timeout, GuardTimeouts().kill_timeout)))
