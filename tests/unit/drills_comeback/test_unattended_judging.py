# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks of the unattended drills."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from drills.unattended import judge, stage


def test_write_pause_over_the_bound_fails() -> None:
    assert judge.pause(3.2, 30.0)["holds"] is True
    assert judge.pause(31.0, 30.0)["holds"] is False


def test_longest_pause_includes_the_start_and_end_of_the_period(monkeypatch: Any) -> None:
    """If writes never resume, the pause lasts until the end."""
    monkeypatch.setattr(stage.time, "time", lambda: 160.0)
    seen = [{"ended_wall": moment} for moment in (90.0, 101.0, 109.0, 110.0)]
    of = stage.Stage(cluster=None, writer=SimpleNamespace(elsewhere=lambda _uuid: seen))  # type: ignore[arg-type]
    assert of.longest_pause(100.0) == 50.0
    monkeypatch.setattr(stage.time, "time", lambda: 111.0)
    assert of.longest_pause(100.0) == 8.0
