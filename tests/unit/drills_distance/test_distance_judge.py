# SPDX-License-Identifier: GPL-3.0-or-later
"""Each check of the distance drills can fail, and none passes without an observation."""

from __future__ import annotations

import dataclasses
from typing import Any, Optional

import pytest

from drills.distance import judge, mutants, run
from drills.distance.judge import Record
from drills.programs import findings

CUT, HEALED = 100.0, 120.0
UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
RECORD = Record(4, 2, "proven", "failover", ("db1", "db3"))


def ok(sent: float, server: str = "old", took: float = 0.03) -> dict[str, Any]:
    """Return an acknowledgement. The monotonic clock has another origin than the wall clock."""
    return {"commit_started": sent - 70, "ended": sent - 70 + took, "ended_wall": sent + took, "server_uuid": server}


def sample(wall: float, *open_ports: str, reachable: bool = True) -> Any:
    return findings.Sample(wall, wall, {"db1": {"reachable": reachable}}, {findings.WRITE_PORT: open_ports})


@pytest.mark.parametrize(("measured", "holds"), [(0.1, False), (25.6, True), (50.0, False)])
def test_distance(measured: float, holds: bool) -> None:
    assert judge.distance(measured, 25)["holds"] is holds


@pytest.mark.parametrize(
    ("two", "holds"), [([ok(99), ok(99.99)], True), ([ok(99), ok(105, "new")], False), ([], None)], ids=str
)
def test_stalled(two: list[dict[str, Any]], holds: Optional[bool]) -> None:
    assert judge.stalled({"one": [ok(99)], "two": two}, CUT, HEALED)["holds"] is holds


def test_every_surviving_site_must_resume() -> None:
    log = [ok(99), ok(102, "new"), ok(103, "new")]
    assert judge.resumed({"two": log}, CUT, 2) == {"name": "resumed", "holds": True, "said": "two after 3.00 s"}
    assert judge.resumed({"two": log, "three": log[:2]}, CUT, 2)["holds"] is False


@pytest.mark.parametrize(
    ("inside", "outside", "holds"),
    [
        ([ok(99), ok(125, "new")], [ok(104, "new")], True),
        ([ok(99), ok(110, "new")], [ok(104, "new")], False),
        ([ok(99), ok(110, took=15)], [ok(104, "new")], False),
        ([ok(99)], [ok(104, "new"), ok(125)], False),
        ([ok(99)], [ok(99)], None),
    ],
)
def test_one_history(inside: list[Any], outside: list[Any], holds: Optional[bool]) -> None:
    found = judge.one_history(
        {"one": inside, "two": outside}, cut_off="one", uuids=["old"], cut_at=CUT, healed_at=HEALED
    )
    assert found["holds"] is holds


@pytest.mark.parametrize(
    ("samples", "holds"),
    [
        ([sample(99, "db1"), sample(101.5, "db1"), sample(110)], True),
        ([sample(99, "db1"), sample(104, "db1"), sample(110)], False),
        ([sample(99), sample(110)], None),
        ([sample(99, "db1"), sample(110, reachable=False)], None),
    ],
)
def test_port_closed(samples: list[Any], holds: Optional[bool]) -> None:
    assert judge.port_closed(samples, "db1", CUT, HEALED)["holds"] is holds


@pytest.mark.parametrize(
    ("hosts", "term", "holds"),
    [(["far"], 5, True), ([], 5, False), (["far", "far"], 5, False), (["cut_off"], 5, False), (["far"], 6, False)],
)
def test_one_promotion_and_its_proof(hosts: list[str], term: int, holds: bool) -> None:
    reports = [(host, {"new_primary": "db3", "zero_loss": "proven"}) for host in hosts]
    once, *proofs = judge.promotion(reports, ["far"], RECORD, dataclasses.replace(RECORD, term=term))
    assert once["holds"] is holds
    assert [proof["holds"] for proof in proofs] == [False] * len(hosts), "a claim without evidence is no proof"


@pytest.mark.parametrize("change", [{}, {"proof": "unproven"}, {"reason": "failover"}, {"k": 0}], ids=str)
def test_decided(change: dict[str, Any]) -> None:
    record = dataclasses.replace(RECORD, **{"k": 1, "reason": "decided by anna", **change})
    assert judge.decided(record, "anna", ["db3", "db4"])["holds"] is (not change)


def test_the_record_must_count_every_member_and_have_k() -> None:
    assert judge.record_problems(RECORD, ["db1", "db3"], 2) == []
    assert judge.record_problems(RECORD, ["db1", "db2"], 3) == ["db2 is not registered", "k is 2, not 3"]


@pytest.mark.parametrize(
    ("wanted", "second", "holds"),
    [("5-7", ["5", "6-8"], True), ("5-7", ["5-6"], False), ("5-7", [], False), ("", [], None)],
)
def test_archived(wanted: str, second: list[str], holds: Optional[bool]) -> None:
    archives = {"db1": [f"{UUID}:5-9"], "db2": [f"{UUID}:{numbers}" for numbers in second]}
    assert judge.archived(wanted and f"{UUID}:{wanted}", archives)["holds"] is holds


@pytest.mark.parametrize(("extra", "holds"), [({"count": 0}, True), ({"count": 2}, False), (None, None)])
def test_rows_that_only_a_replica_has(extra: Any, holds: Optional[bool]) -> None:
    found = judge.rows("one", {"servers": [{"name": "db2", "role": "replica", "not_on_primary": extra}]})
    assert found[-1]["holds"] is holds
    assert {one["name"] for one in found} <= set(judge.TITLES)


@pytest.mark.parametrize("drill", run.DRILLS)
def test_every_drill_has_a_mutant_that_names_a_check(drill: str) -> None:
    assert mutants.of(drill)
    assert {mutants.MUTANTS[name].check for name in mutants.of(drill)} <= set(judge.TITLES)
