# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the binlog status is queried once per connection, and never at the cost of the remaining state."""

from __future__ import annotations

import types
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import SemiSync, ServerState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import observe
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members

from .situations import member, primary, term

FILTER = {"@filter.binlog.binlog_ignore_db": "big"}


class Pool:
    """A ``Members`` pool with ``db1`` that counts the binlog status queries."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, semi_sync: SemiSync | None = None, *, held_up: bool = False):
        self.asked = 0
        self.state: ServerState = primary(term())
        if semi_sync is not None:
            self.state = primary(term(), semi_sync=semi_sync)
        self.members = Members([member(1)], Login("u"))
        self.connect()

        def read_log(_session: Any, *, within: float) -> Any:
            assert 0 < within <= observe.LOG_WITHIN
            self.asked += 1
            if held_up:
                raise StatementFailed("deadline_exceeded", "no answer")
            return "binlog.000007", FILTER

        monkeypatch.setattr(observe, "read_state", lambda _session, *, within: self.state)
        monkeypatch.setattr(observe, "read_log", read_log)

    def connect(self) -> None:
        session: Any = types.SimpleNamespace(name="db1", usable=True)
        self.members._sessions["db1"] = session

    def observe_state(self) -> ServerState:
        return self.members.observe().states["db1"]


def test_binlog_status_is_queried_once_per_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    pool = Pool(monkeypatch)
    for _look in range(3):
        seen = pool.observe_state()
        assert seen.binary_log == "binlog.000007" and FILTER.items() <= seen.settings.items()
    assert pool.asked == 1
    pool.connect()
    pool.observe_state()
    assert pool.asked == 2


def test_blocked_binlog_query_keeps_the_remaining_state(monkeypatch: pytest.MonkeyPatch) -> None:
    pool = Pool(monkeypatch, held_up=True)
    assert pool.observe_state() is not None and pool.observe_state().binary_log == ""


def test_a_connection_that_holds_a_lock_is_not_put_at_risk(monkeypatch: pytest.MonkeyPatch) -> None:
    pool = Pool(monkeypatch)
    pool.members.pin("db1")
    assert (pool.observe_state().binary_log, pool.asked) == ("", 0)


def test_binlog_status_is_not_queried_while_commits_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    pool = Pool(monkeypatch, SemiSync(source_enabled=True, wait_sessions=1))
    assert (pool.observe_state().binary_log, pool.asked) == ("", 0)
