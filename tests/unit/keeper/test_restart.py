# SPDX-License-Identifier: GPL-3.0-or-later
"""A demoted primary is restarted once, after a delay, and only if its unit has the pre-start check."""

from __future__ import annotations

from collections.abc import Sequence

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.restart import (
    AFTER,
    AFTER_SILENT,
    Restart,
    systemctl,
)

GATED = "{ path=/usr/bin/env ; argv[]=/usr/bin/env python3 -m a.rejoin.gate --config /x ; ignore_errors=yes }"
RESTARTED = ("restart", "--no-block", "mysql")


class Systemd:
    def __init__(self, start_pre: str = GATED) -> None:
        self.start_pre = start_pre
        self.asked: list[tuple[str, ...]] = []
        self.busy = 0

    def __call__(self, arguments: Sequence[str]) -> str | None:
        if self.busy:
            self.busy -= 1
            return None
        self.asked.append(tuple(arguments))
        return self.start_pre if arguments[0] == "show" else ""


def watched(systemd: Systemd, unit: str = "mysql") -> tuple[Restart, list[str]]:
    logged: list[str] = []
    return Restart(unit, logged.append, systemd), logged


def test_mysqld_is_restarted_once_for_each_demotion() -> None:
    systemd = Systemd()
    restart, logged = watched(systemd)
    for row, begin in (((3, 1), 100.0), ((5, 2), 500.0)):
        systemd.asked.clear()
        for seconds in (0.0, 2.0, AFTER - 0.1):
            restart.fenced(row, begin + seconds)
        assert systemd.asked == []
        for seconds in (AFTER, AFTER + 2, AFTER + 100):
            restart.fenced(row, begin + seconds)
        assert systemd.asked == [("show", "--property=ExecStartPre", "--value", "mysql"), RESTARTED]
    assert len(logged) == 2 and "restarting mysql" in logged[0]


@pytest.mark.parametrize(
    ("start_pre", "unit"), [("", "mysql"), ("{ path=/usr/bin/mysqld_pre ; }", "mysql"), (GATED, "")]
)
def test_mysqld_is_not_restarted_without_the_pre_start_check_or_a_unit(start_pre: str, unit: str) -> None:
    systemd = Systemd(start_pre)
    restart, logged = watched(systemd, unit)
    for now in (0.0, AFTER, 2 * AFTER):
        restart.fenced((3, 1), now)
    assert RESTARTED not in systemd.asked and logged == []


@pytest.mark.parametrize("busy", [1, 2, 5])
def test_failed_systemctl_is_retried(busy: int) -> None:
    systemd = Systemd()
    restart, _said = watched(systemd)
    restart.fenced((3, 1), 0.0)
    systemd.busy = busy
    for turn in range(10):
        restart.fenced((3, 1), AFTER + 2 * turn)
    assert systemd.asked.count(RESTARTED) == 1


def test_systemctl_returns_none_without_systemd(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "/nowhere")
    assert systemctl(("show", "--property=ExecStartPre", "--value", "mysql")) is None


def test_silent_server_gets_more_time_than_a_fenced_one() -> None:
    systemd = Systemd()
    restart, logged = watched(systemd)
    for now in (0.0, AFTER, AFTER_SILENT - 0.1):
        restart.silent((3, 1), now)
    assert systemd.asked == []
    restart.silent((3, 1), AFTER_SILENT)
    assert systemd.asked[-1] == RESTARTED and "not responding" in logged[0]
