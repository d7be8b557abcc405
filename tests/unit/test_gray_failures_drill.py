# SPDX-License-Identifier: GPL-3.0-or-later
"""How the drill gray_failures judges."""

from __future__ import annotations

import pytest

from drills.gray import judge, run
from drills.registry import DRILLS


@pytest.mark.parametrize(("commits", "gap"), [([1, 9, 21, 29], 12), ([1, 9], 21), ([25, 29], 15)])
def test_an_outage_counts_from_the_last_commit_and_need_not_have_ended(commits, gap):
    assert judge.longest_gap(commits, 10, 30) == gap


@pytest.mark.parametrize(
    ("at", "healthy", "holds"), [(3, True, True), (19, True, True), (8, True, False), (8, False, True)]
)
def test_a_healthy_status_during_an_outage_fails(at, healthy, holds):
    assert judge.honest([judge.Status(at, healthy, "")], [1, 20])["holds"] is holds


def test_a_status_that_was_never_read_is_no_pass():
    assert judge.honest([], [1])["holds"] is None


@pytest.mark.parametrize("proofs", [[], ["unproven"], ["proven", "proven"]])
def test_anything_but_one_proven_move_fails(proofs):
    recoveries = [{"verdict": "dead", "outcome": "promoted", "zero_loss": each, "refusal": []} for each in proofs]
    assert judge.moved(recoveries)["holds"] is False


def test_only_the_semi_sync_layouts_get_haproxy():
    assert DRILLS[run.NAME].environment({})["LAB_HAPROXY"] == "yes"
    assert "LAB_HAPROXY" not in DRILLS[run.NAME].environment({}, ["innodb_cluster"])
