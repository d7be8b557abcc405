# SPDX-License-Identifier: GPL-3.0-or-later
"""Each check of the backup drills passes for a good observation and fails for a bad one."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from drills.backup import judge

GOOD = [
    judge.broke(500, 500, "cuts"),
    judge.identical({"binlog.1": "a"}, {"binlog.1": "a", "binlog.2": "b"}),
    judge.complete(""),
    judge.durable_survived([], 3),
    judge.verified([]),
    judge.noticed(["start", "gap"], "gap"),
    judge.listed("clone", 1, 0, 1),
    judge.cleared("clone", []),
    judge.table("beside", "17", "17"),
    judge.table("everywhere", "", ""),
]
BROKEN = [
    judge.broke(500, 499, "cuts"),
    judge.identical({"binlog.1": "a"}, {"binlog.1": "b"}),
    judge.identical({"binlog.1": "a"}, {}),
    judge.complete("uuid:7"),
    judge.durable_survived(["uuid:7"], 3),
    judge.verified([SimpleNamespace(file="binlog.1", why="a bit")]),
    judge.noticed(["start"], "gap"),
    judge.listed("clone", 0, 0, 1),
    judge.listed("clone", 1, 1, 1),
    judge.listed("clone", 1, 0, 0),
    judge.listed("clone", 1, 0, 1, "it failed"),
    judge.cleared("clone", ["20261223T011500Z-clone"]),
    judge.table("beside", "17", "18"),
    judge.table("everywhere", "", "db2"),
]


@pytest.mark.parametrize("found", GOOD, ids=lambda found: found["name"])
def test_check_passes(found: judge.Check) -> None:
    assert found["holds"] is True and found["name"] in judge.TITLES


@pytest.mark.parametrize("found", BROKEN, ids=lambda found: found["name"])
def test_check_can_fail(found: judge.Check) -> None:
    assert found["holds"] is False and found["said"]


def test_check_without_observation_does_not_pass() -> None:
    assert judge.identical({}, {})["holds"] is None and judge.durable_survived([], 0)["holds"] is None
