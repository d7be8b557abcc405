# SPDX-License-Identifier: GPL-3.0-or-later
"""The severity and headline of a cluster. Each rule has a test cluster that only this rule decides."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.steps import REPAIR
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import formatting, member_status, severity
from hypothesis import given
from hypothesis import strategies as st

from .ui_samples import HISTORY, NOW, STATES, cluster, maintenance, many, member, recovery, refused, status

SEEN = {"by": "anna", "at": NOW}


@pytest.mark.parametrize(
    ("found", "level"),
    [
        (STATES["healthy"], "well"),
        (STATES["dead"], "acting"),
        (STATES["acting"], "acting"),
        (STATES["held"], "person"),
        (STATES["refused"], "person"),
        (STATES["paused"], "quiet"),
        (STATES["promoted"], "notice"),
        (STATES["replication_cut"], "acting"),
        (STATES["controller_cut"], "notice"),
        # Whether some replica or none is reachable, the fault is on the manager's side.
        (cluster(verdict="controller_cut", heard_by=["db2"]), "notice"),
        ({**STATES["controller_cut"], "heard_by": []}, "notice"),
        (cluster(verdict="controller_cut", heard_by=[]), "person"),
        (STATES["lagging"], "notice"),
        (STATES["unknown"], "notice"),
        (STATES["would_act"], "notice"),
        (cluster(verdict="unknown", action="waiting"), "acting"),
        (cluster(verdict="dead", action="waiting", last_recovery=refused()), "person"),
        (cluster(verdict="dead", action="waiting", last_recovery=recovery(outcome="failed")), "person"),
        (cluster(verdict="dead", action="acting", last_recovery=refused()), "acting"),
        (cluster(verdict="dead", action="waiting", last_recovery=refused(acknowledged=SEEN)), "acting"),
        (cluster(verdict="dead", action="waiting", last_recovery=recovery(outcome="running")), "acting"),
        (cluster(verdict="dead", action="none"), "person"),
        (cluster(verdict="dead_or_isolated", action="none"), "person"),
        (cluster(verdict="replication_cut", action="none"), "person"),
        (cluster(verdict="something_new"), "notice"),
        (cluster(verdict=None), "notice"),
        (cluster(action="waiting"), "well"),
        (cluster(action="acting"), "acting"),
        (cluster(last_recovery=recovery(outcome="running")), "acting"),
        (cluster(maintenance={"reason": "disks", "from": NOW - 1, "until": NOW + 1}), "quiet"),
        (cluster(updated_at=NOW - 60), "notice"),
        (cluster(updated_at=NOW + 60), "well"),
        (cluster(updated_at=None), "well"),
        (cluster(last_recovery=recovery()), "notice"),
        (cluster(last_recovery=recovery(acknowledged=SEEN)), "well"),
        (cluster(last_recovery=recovery(trigger="switchover")), "well"),
        (cluster(last_recovery=refused(acknowledged=SEEN)), "well"),
        (cluster(members={"db1": member(1), "db2": member(2, "db1", answer="timed_out")}), "notice"),
        (cluster(members={"db1": member(1), "db2": member(2, "db1", receiver="")}), "notice"),
        (cluster(members={"db1": member(1), "db2": member(2, "db3")}), "notice"),
        (
            cluster(members={"db1": member(1), "db2": member(2, "db1", answer="refused", out_of_service="disk")}),
            "quiet",
        ),
        (cluster(members={"db1": member(1), "db2": member(2, "", receiver="", out_of_service="disk")}), "quiet"),
        (cluster(last_recovery=maintenance(outcome="running")), "acting"),
        (cluster(last_recovery=maintenance(outcome="refused")), "well"),
        ({}, "notice"),
    ],
)
def test_level(found: dict[str, Any], level: str) -> None:
    assessment = severity.assess("ledger", found, NOW)
    assert assessment.level == level
    assert assessment.needs_attention == (level in ("person", "acting", "notice"))


@pytest.mark.parametrize(
    ("found", "doing"),
    [
        (cluster(last_recovery=recovery(outcome="running", trigger="switchover")), "switchover in progress"),
        (cluster(action="acting", last_recovery=maintenance(outcome="running")), "db3 is being taken out of service"),
        (cluster(members={"db1": member(1), "db2": member(2, "db1", out_of_service="disk")}), "db2 out of service"),
        (cluster(verdict="dead", action="waiting", last_recovery=recovery(outcome="running")), "failover in progress"),
        (cluster(verdict="dead", action="waiting", last_recovery=refused()), "failover unsuccessful, will retry"),
        (cluster(verdict="dead", action="waiting"), "confirming the failure"),
        (cluster(verdict="dead", action="held"), "failover on hold"),
        (cluster(paused=SEEN, maintenance=SEEN), "paused, in maintenance"),
        (cluster(), ""),
    ],
)
def test_action_text(found: dict[str, Any], doing: str) -> None:
    assert severity.assess("ledger", found, NOW).doing == doing


def test_warning_on_a_healthy_cluster_does_not_read_as_just_healthy() -> None:
    headlines = [
        severity.headline_with_duration(severity.assess(name, STATES[name], NOW), STATES[name], NOW)
        for name in ("healthy", "would_act")
    ]
    assert headlines == ["OK: healthy for 3 d", "WARNING: healthy for 3 d, but needs attention"]


def test_hold_reason_is_not_repeated() -> None:
    found = cluster(verdict="unknown", action="waiting", reasons=["db1 is late."], held_by=["db1 is late.", "Wait."])
    assert severity.holds(found) == ("Wait.",)


def test_pause_does_not_hide_dead_primary() -> None:
    """A pause explains why the manager does not act; it does not make the cluster healthy."""
    assert severity.assess("a", {**STATES["dead"], "action": "held", "paused": SEEN}, NOW).level == "person"


def test_unreachable_member_of_paused_cluster_is_expected() -> None:
    members = {"db1": member(1), "db2": member(2, "db1", answer="refused")}
    assert severity.assess("a", cluster(members=members, paused={"by": "anna"}), NOW).level == "quiet"


def test_refusal_and_next_step_are_in_status() -> None:
    assessment = severity.assess("orders", STATES["refused"], NOW)
    assert "Too few semi-sync replicas are reachable: 1 of 2. db3 is unreachable." in assessment.why
    assert assessment.next_step == "Start mysqld on db1, db3."
    assert assessment.commands == (REPAIR, "mysql-ha ack r-42")


def test_commands_quote_cluster_name() -> None:
    assessment = severity.assess("a; rm -rf /", STATES["held"], NOW)
    assert assessment.commands == (REPAIR, "mysql-ha explain 'a; rm -rf /'", "mysql-ha resume 'a; rm -rf /'")


def test_clusters_sort_by_severity_then_naturally() -> None:
    found = {"b10": STATES["healthy"], "b2": STATES["healthy"], "z": STATES["refused"], "y": STATES["acting"]}
    assert [row.name for row in severity.rows(status(found), NOW)] == ["z", "y", "b2", "b10"]


@pytest.mark.parametrize(
    ("found", "sentence"),
    [
        ({}, "No clusters are monitored"),
        ({"a": STATES["healthy"]}, "OK: healthy"),
        ({"a": STATES["paused"]}, "OK: healthy; paused or in maintenance"),
        ({"a": STATES["refused"]}, "CRITICAL: this cluster needs an operator"),
        ({"a": STATES["acting"]}, "WARNING: recovery or operation in progress"),
        ({"a": STATES["lagging"]}, "WARNING: this cluster needs attention"),
        (many(6), "OK: all 6 clusters are healthy"),
        (many(7), "CRITICAL: 1 of 7 clusters needs an operator"),
        (many(300), "CRITICAL: 2 of 300 clusters need an operator"),
        ({**many(6), "z": STATES["acting"]}, "WARNING: recovery or operation in progress on 1 of 7 clusters"),
        ({**many(6), "z": STATES["lagging"]}, "WARNING: 1 of 7 clusters needs attention"),
        ({**many(6), "z": STATES["paused"]}, "OK: all 7 clusters are healthy; 1 paused or in maintenance"),
    ],
)
def test_summary(found: dict[str, Any], sentence: str) -> None:
    assert severity.summary(severity.rows(status(found), NOW)) == sentence


@pytest.mark.parametrize(
    ("of_member", "kind", "words"),
    [
        (member(2, "db1"), "on", "replicating"),
        (member(2, "db1", receiver="CONNECTING"), "trying", "connecting"),
        (member(2, "db1", receiver="OFF"), "off", "stopped"),
        (member(2, "uuid-1", receiver="CONNECTING"), "trying", "connecting"),
        (member(2, "uuid-9"), "astray", "wrong source uuid-9"),
        (member(2, "db3"), "astray", "wrong source db3"),
        (member(2, ""), "none", "no source"),
        (member(2, "", answer="refused"), "none", "unknown"),
    ],
)
def test_link(of_member: dict[str, Any], kind: str, words: str) -> None:
    found = {"primary": "db1", "primary_uuid": "uuid-1"}
    assert member_status.link(of_member, found) == (kind, words)


def test_recovery_lines() -> None:
    assert severity.recovery_line(recovery()) == (
        "2026-01-31 03:02:04 UTC: db1 to db2, zero loss proven, outage 742 ms, not yet acknowledged."
    )
    assert severity.recovery_line(HISTORY[2]) == "2026-01-27 03:12:04 UTC: db1 to db2, zero loss proven, outage 96 ms."
    assert "the failover from db1 was refused" in severity.recovery_line(refused())
    assert "the switchover from db1 was refused" in severity.recovery_line({**refused(), "trigger": "switchover"})
    assert "db1 is being replaced." in severity.recovery_line(recovery(outcome="running"))


def test_stale_status_is_never_titled_ok() -> None:
    state = status({"a": STATES["healthy"]})
    assert severity.title(state, severity.rows(state, NOW), NOW) == "OK: healthy"
    later = NOW + 5
    assert (
        severity.title(state, severity.rows(state, later), later)
        == "WARNING: polling is delayed, this status may be stale"
    )


# --- the health of the loop ------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("changes", "later", "late"),
    [
        ({}, 0.0, False),
        ({"tick_late_s": 0.9}, 0.0, False),
        ({"tick_late_s": 1.1}, 0.0, True),
        ({"tick_s": 5.0, "tick_late_s": 9.0}, 0.0, False),
        # A hung loop still reports its last, outdated figures.
        ({}, 1.2, False),
        ({}, 5.0, True),
        ({"tick_late_s": None}, 0.0, False),
    ],
)
def test_delayed_or_stalled_loop_is_reported(changes: Any, later: float, late: bool) -> None:
    assert bool(severity.manager_problem(status({"a": STATES["healthy"]}, **changes), NOW + later)) is late


def test_a_manager_that_has_not_ticked_yet_is_not_healthy() -> None:
    assert severity.manager_problem(status({}, tick_late_s=None), NOW) == "no poll has completed yet"


def test_one_stale_cluster_does_not_mark_loop_stalled() -> None:
    """The loop is judged by the newest update; a stale cluster is flagged in its own status."""
    found = {"a": STATES["healthy"], "b": cluster(updated_at=NOW - 100)}
    assert severity.manager_problem(status(found), NOW) == ""
    assert severity.assess("b", found["b"], NOW).level == "notice"


# --- formatting ------------------------------------------------------------------------------------------------------
def test_counts() -> None:
    assert [formatting.counted(value, "member") for value in (1, 3, None)] == ["1 member", "3 members", "- members"]


@given(st.sets(st.text()))
def test_natural_order_is_total(names: set[str]) -> None:
    """The result does not depend on the input order."""
    there = sorted(names, key=formatting.natural)
    back = there[::-1]
    back.sort(key=formatting.natural)
    assert back == there


_ANYTHING = st.recursive(
    st.none() | st.booleans() | st.floats() | st.integers() | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=8,
)


@given(st.dictionaries(st.sampled_from(sorted(cluster())), _ANYTHING))
def test_malformed_cluster_still_gets_level(changes: dict[str, Any]) -> None:
    """The UI must not fail: operators rely on it exactly when something is wrong."""
    assessment = severity.assess("ledger", cluster(**changes), NOW)
    assert assessment.level in severity.LEVELS and assessment.headline


# --- operations on a member ------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("found", "words"),
    [
        (maintenance(), "db3 taken out of service"),
        (maintenance(operation="bring_back"), "db3 brought back into service"),
        (maintenance(operation="repoint"), "db3 repointed to the primary"),
        (maintenance(operation="start", changed=False), "db3 already started"),
        (maintenance(operation="stop", outcome="refused"), "db3 not stopped: refused"),
        (maintenance(outcome="failed"), "db3 not taken out of service: failed before completion"),
        (maintenance(outcome="running"), "db3 is being taken out of service"),
        (recovery(), "promoted"),
    ],
)
def test_history_entry_result_text(found: dict[str, Any], words: str) -> None:
    assert severity.result_text(found) == words


def test_member_operation_shows_requester_and_needs_no_acknowledgement() -> None:
    line = severity.recovery_line(maintenance())
    assert line == "2026-01-31 03:02:04 UTC: db3 taken out of service, new disk (anna)."
    assert not severity.is_unacknowledged(maintenance(outcome="failed"))
    assert severity.request_text(maintenance(reason="")) == "requested by anna"


def test_out_of_service_member_is_shown_with_consequence_and_command() -> None:
    found = cluster(n=1, members={"db1": member(1), "db2": member(2, "db1"), "db3": member(3, out_of_service="disk")})
    assessment = severity.assess("the ledger", found, NOW)
    assert assessment.why == (
        "db3 is out of service: disk.",
        "No failover until then: a new primary would have 0 semi-sync replicas and need 1.",
    )
    assert assessment.commands == ("mysql-ha member bring-back 'the ledger' db3",)
    assert len(severity.assess("ledger", {**found, "n": 2}, NOW).why) == 1
