# SPDX-License-Identifier: GPL-3.0-or-later
"""Throttling lasts while a server is busy, but never indefinitely."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.throttle import (
    Load,
    Thresholds,
    Throttle,
    busy,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from hypothesis import given
from hypothesis import strategies as st

BUSY = (
    ([], Thresholds(1, 1.0), ""),
    ([Load("p", 5, 0.1)], Thresholds(), ""),
    ([Load("p", 5, 0.1)], Thresholds(threads_running=5), ""),
    ([Load("p", 6, 0.1)], Thresholds(threads_running=5), "p: 6 threads running"),
    ([Load("p", 1, 0.1), Load("r", 9, 0.1)], Thresholds(threads_running=5), "r: 9 threads running"),
    ([Load("p", 99, 0.2)], Thresholds(latency=0.2), ""),
    ([Load("p", 0, 0.21)], Thresholds(latency=0.2), "p: query latency 0.210 s"),
)


@pytest.mark.parametrize(("loads", "bounds", "messages"), BUSY, ids=[str(number) for number in range(len(BUSY))])
def test_busy_server_is_identified(loads: list[Load], bounds: Thresholds, messages: str) -> None:
    assert busy(loads, bounds) == messages


class Fake:
    """Fake servers with a scripted Threads_running and latency."""

    def __init__(self, running: Callable[[float], int], takes: float = 0.0, fails: str = "") -> None:
        self.now = 0.0
        self.running = running
        self.takes = takes
        self.fails = fails
        self.asked: list[str] = []
        self.messages: list[str] = []
        self.name = ""

    def session(self, name: str) -> Any:
        self.name = name
        return self

    def one(self, sql: str, *, within: float) -> dict[str, Any]:
        self.asked.append(self.name)
        self.now += self.takes
        if self.name == self.fails:
            raise StatementFailed("connection_lost", f"{self.name}: gone")
        return {"running": str(self.running(self.now) + 1)}

    def sleep(self, seconds: float) -> None:
        assert seconds > 0
        self.now += seconds

    def pace(self, bounds: Thresholds, **how: Any) -> Throttle:
        return Throttle(["p", "r"], self.session, bounds, statement=5.0, log=self.messages.append,
                        clock=lambda: self.now, sleep=self.sleep, **how)  # fmt: skip


def test_no_queries_without_thresholds() -> None:
    fake = Fake(lambda now: 1000)
    fake.pace(Thresholds()).wait()
    assert fake.asked == []


def test_wait_ends_when_no_server_is_busy() -> None:
    fake = Fake(lambda now: 0 if now > 3 else 50)
    pace = fake.pace(Thresholds(threads_running=10))
    pace.wait()
    assert 3 < fake.now < 6
    assert (pace.held, pace.overrun) == (1, 0)
    assert pace.seconds == pytest.approx(fake.now)
    assert fake.messages == ["throttling: p: 50 threads running"]
    pace.wait()
    assert pace.held == 1


def test_own_thread_is_not_counted() -> None:
    fake = Fake(lambda now: 10)
    fake.pace(Thresholds(threads_running=10)).wait()
    assert fake.now == 0


@given(st.floats(0.1, 300), st.floats(0, 2), st.floats(0.01, 300))
def test_wait_always_ends(max_wait: float, takes: float, until: float) -> None:
    fake = Fake(lambda now: 50, takes)
    pace = fake.pace(Thresholds(10, 0.001, max_wait), until=until)
    pace.wait()
    assert pace.overrun == 1
    assert fake.now <= min(max_wait, until) + 1.6 + 2 * 2 * takes


def test_mutant_throttle_ignores_deadline() -> None:
    fake = Fake(lambda now: 50)
    fake.pace(Thresholds(10, max_wait=60.0)).wait()
    assert fake.now > 59


def test_unreadable_load_causes_no_wait_and_is_logged_once() -> None:
    fake = Fake(lambda now: 0, fails="r")
    pace = fake.pace(Thresholds(threads_running=10))
    for _range in range(3):
        pace.wait()
    assert fake.now == 0
    assert fake.messages == ["cannot read the load of r: r: gone"]
    # The other server still causes a wait.
    fake.running = lambda now: 50 if now < 1 else 0
    pace.wait()
    assert fake.now >= 1
