# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that waiting for a GTID set lasts for the full timeout, regardless of max_execution_time."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.executed import executed, wait_executed


class FakeSession:
    def __init__(self, answer: Any) -> None:
        self.answer = answer
        self.sql = ""
        self.values: Sequence[Any] = ()
        self.within = 0.0

    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> dict[str, Any]:
        self.sql, self.values, self.within = sql, values, within
        return self.answer  # type: ignore[no-any-return]


def test_executed_returns_gtid_executed() -> None:
    assert executed(FakeSession({"gtids": "u:1-7"}), within=3.0) == "u:1-7"  # type: ignore[arg-type]


@pytest.mark.parametrize(("late", "found"), [(0, True), (1, False), (None, False)])
def test_wait_executed_returns_whether_the_set_was_executed(late: Any, found: bool) -> None:
    assert wait_executed(FakeSession({"late": late}), "u:1-7", timeout=2.0, statement=1.0) is found  # type: ignore[arg-type]


@pytest.mark.parametrize("patience", [0.0, 0.2, 95.0, 1e9])
def test_execution_time_hint_is_not_shorter_than_the_timeout(patience: float) -> None:
    session = FakeSession({"late": 0})
    wait_executed(session, "u:1-7", timeout=patience, statement=30.0)  # type: ignore[arg-type]
    hint = re.search(r"MAX_EXECUTION_TIME\((\d+)\)", session.sql)
    assert hint and 1 <= int(hint[1]) < 1 << 32, "0 stands for the session's own limit"
    assert int(hint[1]) >= min(patience * 1000, (1 << 32) - 1)
    gtids, seconds = session.values
    assert gtids == "u:1-7" and seconds > 0, "0 would wait forever"
    assert session.within == patience + 30.0
