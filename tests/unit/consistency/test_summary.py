# SPDX-License-Identifier: GPL-3.0-or-later
"""Building the report of a run."""

from __future__ import annotations

import itertools
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import repair
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.report import summary


def plan(way: str, rows: int, table: str = "s.t", mode: str = "whole") -> dict[str, Any]:
    return {"table": table, "replica": "r1", "way": way, "rows": rows, "sql": [], "why": "", "mode": mode}


def reported_plans(*kept: dict[str, Any]) -> list[tuple[str, str, int]]:
    outcome = summary.Outcome(
        "c", "p", ["r1"], [], 1.0, 2.0, True, False, None, "", servers=[], results=[], asserted=[], plans=kept
    )
    found = summary.of(outcome)["repair"]
    assert not any("mode" in each for each in found)
    return [(each["table"], each["way"], each["rows"]) for each in found]


def test_most_severe_repair_plan_across_modes_is_reported() -> None:
    few, more = plan(repair.ROWS, 2, mode="recent_time"), plan(repair.ROWS, 9, mode="recent_binlog")
    some, many = plan(repair.CLONE, 1, mode="snapshot"), plan(repair.CLONE, 5000)
    for kept in itertools.permutations((few, more, some, many)):
        assert reported_plans(*kept) == [("s.t", repair.CLONE, 5000)]
    for kept in itertools.permutations((few, more)):
        assert reported_plans(*kept) == [("s.t", repair.ROWS, 9)]
    for kept in itertools.permutations((more, some)):
        assert reported_plans(*kept) == [("s.t", repair.CLONE, 1)]


def test_each_table_has_its_own_plan_in_order_of_discovery() -> None:
    kept = (plan(repair.ROWS, 2), plan(repair.ROWS, 3, "s.u"), plan(repair.CLONE, 40))
    assert reported_plans(*kept) == [("s.t", repair.CLONE, 40), ("s.u", repair.ROWS, 3)]
