# SPDX-License-Identifier: GPL-3.0-or-later
"""Every check of the drill ``balancer`` holds for the right observation, and fails for each wrong one."""

from __future__ import annotations

import pytest

from drills.balancer import judge
from drills.balancer.judge import Answer, Write

ELSEWHERE, VERIFIED = Answer(11, "other", replicating=True), Answer(30, "old", replicating=True, rejoin="verified")


@pytest.mark.parametrize(
    ("answers", "holds"),
    [
        ([ELSEWHERE, VERIFIED], True),
        ([ELSEWHERE, Answer(12, "old", rejoin="verified"), VERIFIED], False),
        ([ELSEWHERE, Answer(25, "old", replicating=True, rejoin="pending"), VERIFIED], False),
        ([ELSEWHERE, Answer(12, error="lost"), VERIFIED], False),
        ([ELSEWHERE], False),
        ([VERIFIED], None),
    ],
)
def test_reads_on_a_returning_server(answers: list[Answer], holds: bool | None) -> None:
    assert judge.reads(answers, "old", 10, 20)["holds"] is holds


@pytest.mark.parametrize(
    ("other", "holds"),
    [(Answer(1, "new", False), True), (Answer(1, "replica"), False), (Answer(1, error="lost"), False)],
)
def test_only_the_lease_holder_accepts(other: Answer, holds: bool) -> None:
    assert judge.lease_holder([Answer(0, "new", False), other], "new")["holds"] is holds


@pytest.mark.parametrize(("ended", "holds"), [([12, 14], True), ([12, 14.1], False), ([12, None], False), ([], None)])
def test_connections_end_within_the_bound(ended: list[float | None], holds: bool | None) -> None:
    assert judge.closed(ended, 10, 4, "these")["holds"] is holds


def test_a_reload_drops_nothing() -> None:
    commit = {"outcome": "acknowledged", "error": None}
    assert judge.kept([None], [commit])["holds"] is True
    assert judge.kept([None, 5], [commit])["holds"] is False
    assert judge.kept([None], [commit, {"type": "no_connection", "error": {"number": 2013}}])["holds"] is False
    assert judge.kept([None], [])["holds"] is None


def test_recovery_has_a_bound() -> None:
    assert [judge.recovered("unit", seconds, 20)["holds"] for seconds in (20, 21)] == [True, False]


def test_a_pool_may_see_errors_only_around_the_event() -> None:
    event = [Write(1, 1, "old"), Write(2, 2, error=1290), Write(3, 3, "new"), Write(9, 4, "new")]
    assert judge.pool(event, "old", "switchover")["holds"] is True
    assert "error 1290 still came" in judge.pool([*event, Write(8, 5, error=1290)], "old", "switchover")["said"]
    assert judge.pool(event[:2], "old", "switchover")["holds"] is False
    assert judge.pool(event[:3], "old", "switchover")["holds"] is None


def test_an_acknowledged_row_must_be_on_every_server() -> None:
    assert judge.stored([1, 2], {"db1": [1, 2, 3], "db2": [1, 2]})["holds"] is True
    assert judge.stored([1, 2], {"db1": [1, 2], "db2": [1, 3]})["said"] == "db2 lacks 1"


def report(*seconds: tuple[int, int]) -> str:
    lines = ["reconnected\n" * new + f"[ 1s ] thds: 4 tps: {tps}.00 qps: 1.00 err/s: 0.00" for tps, new in seconds]
    return "\n".join([*lines, "    transactions:                        200   (8.00 per sec.)"])


@pytest.mark.parametrize(
    ("status", "output", "rows", "holds"),
    [
        (0, report((90, 0), (20, 4), (90, 0)), 201, [True, True]),
        (0, report((90, 0), (20, 4), (90, 0)), 199, [True, False]),
        (0, report((90, 0), (20, 4), (0, 0)), 200, [False, True]),
        (0, report((90, 0), (90, 0)), 200, [False, True]),
        (1, "FATAL: error 2013", 200, [False]),
    ],
)
def test_sysbench_reconnects_and_loses_nothing(status: int, output: str, rows: int, holds: list[bool]) -> None:
    assert [check["holds"] for check in judge.sysbench(status, output, {"db1": rows})] == holds
