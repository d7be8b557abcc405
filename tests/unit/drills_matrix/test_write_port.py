# SPDX-License-Identifier: GPL-3.0-or-later
"""The write port in the matrix: each way in which it can be open is noticed, and no scenario is skipped silently."""

from __future__ import annotations

import dataclasses
from types import SimpleNamespace
from typing import Any

import pytest

from drills import matrix, page, report, routed
from drills.errors import DrillError
from drills.programs import findings
from drills.scenarios import BY_NAME, GATE
from drills.steps import HAPROXY, VIP, WRITE_PORT
from drills.write_port import Closure, judged
from tests.unit.drills_matrix.conftest import found

CLOSED = Closure("db1", 10.0, 12.0, "bash: connect: Connection refused")


def samples(*open_at: float) -> list[Any]:
    """db2 holds the write port throughout; db1 too at these moments."""
    moments = [9.0 + step / 2 for step in range(9)]
    return [findings.Sample(at, at, {}, {findings.WRITE_PORT: ("db1", "db2")[at not in open_at :]}) for at in moments]


def test_observations_outside_the_period_are_ignored() -> None:
    # The second OK arrived before the period, and a busy client read it later.
    acknowledged = [{"ended_wall": 9.9}, {"ended_wall": 10.2, "unread": 0.3}, {"ended_wall": 12.1, "unread": None}]
    assert judged(CLOSED, samples(9.5, 12.5), acknowledged).holds is True


@pytest.mark.parametrize(
    ("closure", "seen", "acknowledged", "holds", "evidence"),
    [
        (dataclasses.replace(CLOSED, local_error=""), samples(), [], False, "from the host itself"),
        (CLOSED, samples(11.0), [], False, "open in 1 of 5 samples"),
        (CLOSED, samples(), [{"ended_wall": 11.0}], False, "1 commits were acknowledged"),
        (dataclasses.replace(CLOSED, local_error="failed"), samples(), [], None, "not refused"),
        (CLOSED, samples()[:3], [], None, "only 1 samples"),
    ],
)
def test_an_open_or_unobserved_port_is_no_pass(
    closure: Closure, seen: list[Any], acknowledged: list[Any], holds: bool | None, evidence: str
) -> None:
    finding = judged(closure, seen, acknowledged)
    assert finding.holds is holds and evidence in finding.evidence


def test_without_a_vip_only_the_scenario_about_the_vip_leaves_the_gate() -> None:
    reasons = {one.name: one.does_not_apply({WRITE_PORT, HAPROXY}) for one in GATE}
    assert {name: reason for name, reason in reasons.items() if reason} == {
        "old_host_returns_with_address": "the cluster has no VIP"
    }


def test_with_a_vip_alone_the_gate_is_the_original_fourteen() -> None:
    applying = {one.number for one in GATE if not one.does_not_apply({VIP})}
    assert applying == {1, 2, 3, 4, 5, 8, 9, 10, 11, 14, 15, 19, 20, 22}


def test_a_session_in_which_nothing_applies_fails(capsys: pytest.CaptureFixture[str]) -> None:
    cluster: Any = SimpleNamespace(access=SimpleNamespace(address="10.0.0.100", write_ports={}, haproxy_writer=None))
    with pytest.raises(DrillError, match="no scenario applies"):
        matrix.run(cluster, [BY_NAME["routed_crash"]], 1, 1, "")
    assert "routed_crash: does not apply; the cluster has no write port and no HAProxy" in "".join(capsys.readouterr())


def test_report_and_page_name_what_does_not_apply() -> None:
    whole = report.document(
        [found()],
        seed=1,
        driver="manager",
        repeat=1,
        server_version="9.7.4",
        began_at=1.8e9,
        ended_at=1.8e9,
        not_applicable={"old_host_returns_with_address": "the cluster has no VIP"},
    )
    assert [(one["number"], one["reason"]) for one in whole["not_applicable"]] == [(22, "the cluster has no VIP")]
    assert "the cluster has no VIP" in page.render(whole)


@pytest.mark.parametrize("name", routed.DRILLS)
def test_each_routed_drill_writes_through_haproxy_and_has_a_mutant(name: str) -> None:
    assert HAPROXY in BY_NAME[name].requires and routed.DRILLS[name]
