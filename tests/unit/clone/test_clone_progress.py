# SPDX-License-Identifier: GPL-3.0-or-later
"""Parsing clone_status and clone_progress, and formatting the progress line."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import progress as clone_progress
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.progress import (
    Meter,
    Progress,
    Stage,
    from_rows,
    line,
    unreachable_line,
)

GIB = 1 << 30
NAMES = ("DROP DATA", "FILE COPY", "PAGE COPY", "REDO COPY", "FILE SYNC", "RESTART", "RECOVERY")


def at(stage: str, data: int = 0, estimate: int = 4 * GIB, state: str = "In Progress") -> Progress:
    place = NAMES.index(stage)
    stages = [Stage(name, "Completed") for name in NAMES[:place]]
    stages.append(Stage(stage, state, estimate, data, data))
    stages += [Stage(name, "Not Started") for name in NAMES[place + 1 :]]
    return Progress("In Progress" if state == "In Progress" else state, "2026", "10.0.0.2:3306", stages=tuple(stages))


def test_server_rows_are_parsed() -> None:
    status: dict[str, Any] = {
        "state": "Completed",
        "began": "2026-11-27 22:00:00.123",
        "source": "10.0.0.2:3306",
        "thread": 0,
        "error_number": 0,
        "error": "",
        "executed": "a:1-5,\nb:1",
        "binlog_file": "binlog.000007",
        "binlog_position": 1183,
    }
    stages = [{"stage": "FILE COPY", "state": "Completed", "estimate": 10, "data": 10, "network": 12}]
    found = from_rows(status, stages)
    assert (found.executed, found.binlog_file, found.binlog_position) == ("a:1-5,b:1", "binlog.000007", 1183)
    assert (found.data, found.network, found.stage) == (10, 12, "FILE COPY")
    assert from_rows({}, ()) == Progress()


def test_stage_is_the_running_or_last_completed_one() -> None:
    assert Progress().stage == ""
    assert at("PAGE COPY").stage == "PAGE COPY"
    assert at("FILE SYNC", state="Completed").stage == "FILE SYNC"
    assert at("FILE COPY", state="Failed").stage == "FILE COPY"


@pytest.mark.parametrize(
    ("progress", "dropped", "handed_over"),
    [
        (Progress("Failed", stages=(Stage("DROP DATA", "Not Started"),)), False, False),
        (at("DROP DATA"), True, False),
        (at("FILE COPY"), True, False),
        (at("FILE SYNC"), True, False),
        (at("RESTART"), True, True),
    ],
)
def test_dropped_and_copied_flags_follow_the_stages(progress: Progress, dropped: bool, handed_over: bool) -> None:
    assert (progress.has_dropped, progress.handed_over) == (dropped, handed_over)


def test_line_shows_stage_bytes_rate_and_remaining_time() -> None:
    text = line("db4", "db2", at("FILE COPY", GIB), 96 * (1 << 20), 0.0)
    assert text == "db4 from db2: copying files, 1.0 GiB of 4.0 GiB (25 %), 96.0 MiB/s, about 32 s left"


def test_stall_is_reported_without_a_remaining_time() -> None:
    text = line("db4", "db2", at("FILE COPY", GIB), 96 * (1 << 20), 7.0)
    assert "no progress for 7 s" in text and "left" not in text
    assert "no progress" not in line("db4", "db2", at("RECOVERY", GIB), 0.0, 70.0)


def test_line_for_an_unreachable_recipient_gives_the_next_step() -> None:
    assert "start mysqld on that host now" in unreachable_line("db4", "db2", True, 3, True)
    assert "start it now" not in unreachable_line("db4", "db2", True, 3, False)
    assert "start it now" in unreachable_line("db4", "db2", True, 30, False)
    assert "start it now" not in unreachable_line("db4", "db2", False, 3, False)
    assert "start it now" in unreachable_line("db4", "db2", False, 30, False)
    assert "the copy continues on the servers" in unreachable_line("db4", "db2", False, 3, False)


def test_rate_covers_only_the_last_seconds() -> None:
    meter = Meter()
    assert meter.rate == 0.0
    for second in range(60):
        # Fast at first, then slow.
        done = 100 * second if second < 30 else 3000 + 10 * (second - 30)
        meter.take(float(second), at("FILE COPY", done))
    assert meter.rate == pytest.approx(10, rel=0.2)
    meter.take(60.0, at("FILE COPY", 0))
    assert meter.rate == 0.0, "another clone began"


def test_any_progress_ends_a_stall() -> None:
    meter = Meter()
    meter.take(0.0, at("FILE COPY", 5))
    meter.take(8.0, at("FILE COPY", 5))
    assert meter.still_for(8.0) == 8.0
    meter.take(9.0, at("PAGE COPY", 5))
    assert meter.still_for(9.0) == 0.0


def test_every_clone_stage_has_a_description() -> None:
    assert set(clone_progress._STAGE_DESCRIPTIONS) == set(NAMES)
