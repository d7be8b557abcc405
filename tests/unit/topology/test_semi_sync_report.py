# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of what the last heartbeat proves about the primary's semi-sync state, and when it proves nothing."""

from __future__ import annotations

import dataclasses
import inspect
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.settings import MAXIMUM_TIMEOUT_MS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    OutOfBandHeartbeat,
    SemiSync,
    ServerState,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import proof, semi_sync_report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.semi_sync_report import (
    FRESH_WITHIN,
    SMALLEST_TIMEOUT_MS,
    evaluate_heartbeat,
    evaluate_primary,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.semi_sync_report import (
    SemiSyncReport as Judgement,
)
from hypothesis import given
from hypothesis import strategies as st

from .situations import NOW, beat, frozen, gtids, primary, receiver, term, uuid

TERM = term(4, 2, no_tx_base=7)


def witness(number: int = 2, **changes: Any) -> ServerState:
    return frozen(TERM, number, receiver=receiver(state="OFF", **changes))


def judge_row(**changes: Any) -> Judgement:
    """Return the evaluation of a heartbeat row with the given changes."""
    return evaluate_heartbeat(TERM, frozen(TERM, 2, heartbeats=(beat(TERM, **changes),)), [witness()])


def test_fresh_row_with_semi_sync_enabled_holds() -> None:
    judged = evaluate_heartbeat(TERM, witness(), [witness(), witness(3)])
    assert judged.holds
    assert judged.reasons == ()
    assert judged.heartbeat == beat(TERM)
    assert judged.heard_by in (uuid(2), uuid(3))


DEGRADED = [
    ({"term": 2}, "semi_sync_testimony_of_another_term"),
    ({"term": 0}, "semi_sync_testimony_of_another_term"),
    ({"source_active": False}, "semi_sync_was_off"),
    ({"no_tx": 8}, "semi_sync_had_degraded"),
    ({"wait_count": 1}, "semi_sync_waited_for_fewer"),
    ({"wait_point": "AFTER_COMMIT"}, "semi_sync_wait_point"),
    ({"wait_point": ""}, "semi_sync_wait_point"),
    ({"timeout_ms": 10_000}, "semi_sync_time_out_too_short"),
    ({"timeout_ms": SMALLEST_TIMEOUT_MS - 1}, "semi_sync_time_out_too_short"),
    ({"wait_no_replica": False}, "semi_sync_gives_up_without_replicas"),
    ({"clients": 4}, "semi_sync_unregistered_acknowledger"),
]


@pytest.mark.parametrize(("change", "reason"), DEGRADED)
def test_row_that_shows_degraded_semi_sync_does_not_hold(change: dict[str, Any], reason: str) -> None:
    judged = judge_row(**change)
    assert not judged.holds
    assert judged.reasons == (reason,)
    assert judged.heartbeat is not None, "the row is evidence, also when it does not hold"


@pytest.mark.parametrize(
    "change",
    [
        {"no_tx": 7},
        {"no_tx": 0},
        {"wait_count": 3},
        {"timeout_ms": SMALLEST_TIMEOUT_MS},
        {"timeout_ms": MAXIMUM_TIMEOUT_MS},
        {"clients": 0},
        {"clients": 3},
    ],
)
def test_harmless_changes_give_no_reason(change: dict[str, Any]) -> None:
    assert judge_row(**change).holds


def test_all_reasons_are_given_at_once() -> None:
    judged = judge_row(
        term=9,
        source_active=False,
        no_tx=99,
        wait_count=0,
        wait_point="",
        timeout_ms=1,
        wait_no_replica=False,
        clients=9,
        written_at=NOW - 99,
    )
    assert set(judged.reasons) == {reason for _change, reason in DEGRADED} | {"semi_sync_unobserved"}


@pytest.mark.parametrize(
    ("version", "log", "holds"),
    [
        ("8.0.33", "binlog.999999", True),
        ("8.0.33", "binlog.1000000", False),
        ("8.4.2", "binlog.1000000", False),
        ("8.4.8", "binlog.1000000", True),
        ("9.7.4", "binlog.1000000", True),
    ],
)
def test_binlog_number_past_the_limit_fails_despite_healthy_status(version: str, log: str, holds: bool) -> None:
    heard = dataclasses.replace(witness(source_log=log), version=version)
    judged = evaluate_heartbeat(TERM, heard, [heard, witness(3)])
    assert (judged.holds, judged.reasons) == (holds, () if holds else ("semi_sync_lost_count",))


def test_missing_heartbeat_row_does_not_hold() -> None:
    for rows in ((), (beat(TERM, server_uuid=uuid(3)),)):
        judged = evaluate_heartbeat(TERM, frozen(TERM, 2, heartbeats=rows), [witness()])
        assert (judged.holds, judged.reasons, judged.heartbeat) == (False, ("semi_sync_unobserved",), None)


NOBODY_HEARD = {
    "no receiver was stopped": [],
    "it replicates from another server": [witness(source_uuid=uuid(4))],
    "it has no source": [frozen(TERM, 2, receiver=None)],
    "it never queued a transaction": [witness(last_queued_at=0.0)],
    "it received less than the elected server": [witness(retrieved=gtids("1:1-99"))],
}


@pytest.mark.parametrize("why", NOBODY_HEARD)
def test_state_without_a_witness_does_not_hold(why: str) -> None:
    elected = frozen(TERM, 2)
    less = [dataclasses.replace(w, executed=gtids("1:1-99")) for w in NOBODY_HEARD[why]]
    judged = evaluate_heartbeat(TERM, elected, less if "less" in why else NOBODY_HEARD[why])
    assert (judged.holds, judged.reasons) == (False, ("semi_sync_unobserved",))


@pytest.mark.parametrize(
    ("gap", "holds"),
    [(0.0, True), (FRESH_WITHIN - 0.01, True), (FRESH_WITHIN + 0.01, False), (60.0, False)],
)
def test_freshness_by_the_primarys_clock(gap: float, holds: bool) -> None:
    """Transactions continued for that long after the last row: the keeper had stopped."""
    row = beat(TERM, written_at=NOW - gap)
    judged = evaluate_heartbeat(
        TERM,
        frozen(TERM, 2, heartbeats=(row,)),
        [witness(last_queued_committed_at=NOW, last_queued_at=NOW, last_heartbeat_at=NOW)],
    )
    assert judged.holds is holds
    assert judged.gap_primary == pytest.approx(gap, abs=0.001)


@pytest.mark.parametrize(
    ("gap", "holds"),
    [(0.0, True), (FRESH_WITHIN - 0.01, True), (FRESH_WITHIN + 0.01, False), (60.0, False)],
)
def test_freshness_by_the_replicas_clock(gap: float, holds: bool) -> None:
    """The replica had contact that long after the last transaction, the heartbeat row: commits had stopped."""
    judged = evaluate_heartbeat(TERM, frozen(TERM, 2), [witness(last_queued_at=NOW - gap, last_heartbeat_at=NOW)])
    assert judged.holds is holds
    assert judged.gap_replica == pytest.approx(gap, abs=0.001)


def test_a_heartbeat_before_the_last_transaction_is_no_gap() -> None:
    judged = evaluate_heartbeat(TERM, witness(), [witness(last_queued_at=NOW, last_heartbeat_at=NOW - 900)])
    assert (judged.holds, judged.gap_replica) == (True, 0.0)


@given(primary=st.integers(-(10**6), 10**6), replica=st.integers(-(10**6), 10**6), stale=st.booleans())
def test_clock_skew_has_no_effect(primary: int, replica: int, stale: bool) -> None:
    """Each gap is measured within one clock, so moving either clock as a whole moves no gap."""
    late = 10.0 if stale else 1.0
    heard = witness(
        last_queued_committed_at=NOW - 0.2 + primary,
        last_queued_at=NOW - 0.2 + replica,
        last_heartbeat_at=NOW - 0.2 + late + replica,
    )
    elected = frozen(TERM, 2, heartbeats=(beat(TERM, written_at=NOW - 0.3 + primary),))
    judged = evaluate_heartbeat(TERM, elected, [heard])
    assert judged.holds is not stale
    assert (judged.gap_primary, judged.gap_replica) == (pytest.approx(0.1, abs=0.01), pytest.approx(late, abs=0.01))


@pytest.mark.parametrize("order", [(2, 3, 4), (4, 3, 2), (3, 4, 2)])
def test_replica_with_the_latest_contact_decides_whether_the_heartbeat_is_stale(order: tuple[int, ...]) -> None:
    """One replica with contact long after the heartbeat row shows that the row was stale, whatever the others saw."""
    late = {2: NOW, 3: NOW + 30, 4: NOW + 1}
    judged = evaluate_heartbeat(TERM, witness(), [witness(number, last_heartbeat_at=late[number]) for number in order])
    assert (judged.holds, judged.reasons, judged.heard_by) == (False, ("semi_sync_unobserved",), uuid(3))


def test_witness_ahead_of_the_elected_server_counts() -> None:
    """It received everything that the elected server did, and had contact with the primary for longer."""
    ahead = witness(3, retrieved=gtids("1:1-101"), last_queued_committed_at=NOW + 30)
    assert not evaluate_heartbeat(TERM, witness(), [witness(), ahead]).holds


def test_freshness_limit_is_configurable() -> None:
    old = witness(last_heartbeat_at=NOW + 5)
    assert not evaluate_heartbeat(TERM, witness(), [old]).holds
    assert evaluate_heartbeat(TERM, witness(), [old], fresh_within=10.0).holds


def test_every_reason_has_a_message() -> None:
    reasons = {reason for _change, reason in DEGRADED} | {"semi_sync_unobserved", "semi_sync_lost_count"}
    assert reasons == set(proof._SEMI_SYNC_MESSAGES)
    source = inspect.getsource(semi_sync_report)
    assert all(f'"{reason}"' in source for reason in reasons)


# --- out-of-band heartbeats -------------------------------------------------------------------------------------------
# Nothing could be committed for the last twenty seconds: the last row is that old.
ROW_AGE = 20.0


def with_out_of_band(number: int = 2, *, ago: float = 0.4, heard: float = 0.0, **changes: Any) -> ServerState:
    """Return a stopped replica with its last contact ``heard`` seconds ago, and an out-of-band heartbeat ``ago``."""
    out_of_band = OutOfBandHeartbeat(beat(TERM, **{"written_at": NOW - ago, **changes}), NOW - ago)
    queued = NOW - ROW_AGE
    server = witness(number, last_queued_at=queued, last_queued_committed_at=queued, last_heartbeat_at=NOW - heard)
    return dataclasses.replace(server, out_of_band_heartbeats=(out_of_band,))


OLD_ROW = frozen(TERM, 2, heartbeats=(beat(TERM, written_at=NOW - ROW_AGE),))


def test_crash_during_a_large_transaction_is_proven_by_out_of_band_heartbeat() -> None:
    silent = dataclasses.replace(with_out_of_band(), out_of_band_heartbeats=())
    assert evaluate_heartbeat(TERM, OLD_ROW, [silent]).reasons == ("semi_sync_unobserved",)
    judged = evaluate_heartbeat(TERM, OLD_ROW, [with_out_of_band(), with_out_of_band(3)])
    assert (judged.holds, judged.way) == (True, "word")
    assert judged.heartbeat and judged.heartbeat.written_at == NOW - 0.4
    assert judged.gap_replica == pytest.approx(0.4)
    assert proof.semi_sync_report_from_result(proof.semi_sync_report_as_result(judged)) == judged


@pytest.mark.parametrize(("ago", "holds"), [(FRESH_WITHIN - 0.01, True), (FRESH_WITHIN + 0.01, False)])
def test_out_of_band_heartbeat_ages_like_a_row(ago: float, holds: bool) -> None:
    assert evaluate_heartbeat(TERM, OLD_ROW, [with_out_of_band(ago=ago)]).holds is holds
    assert evaluate_heartbeat(TERM, OLD_ROW, [with_out_of_band(ago=ago + 5, heard=5)]).holds is holds, (
        "measured up to the last contact"
    )


def test_later_transactions_age_an_out_of_band_heartbeat_on_the_primary_clock() -> None:
    later = with_out_of_band(ago=10)
    assert later.receiver
    at = {"last_queued_committed_at": NOW, "last_queued_at": NOW - 10, "last_heartbeat_at": NOW - 10}
    judged = evaluate_heartbeat(
        TERM, OLD_ROW, [dataclasses.replace(later, receiver=dataclasses.replace(later.receiver, **at))]
    )
    assert not judged.holds


@pytest.mark.parametrize(("change", "reason"), [row for row in DEGRADED if "term" not in row[0]])
def test_degraded_out_of_band_heartbeat_overrides_an_older_row(change: dict[str, Any], reason: str) -> None:
    fresh = frozen(TERM, 2, heartbeats=(beat(TERM, written_at=NOW - 1),))
    assert evaluate_heartbeat(TERM, fresh, [with_out_of_band(**change)]).reasons == (reason,)


@pytest.mark.parametrize("change", [{"term": 9}, {"server_uuid": uuid(4)}])
def test_out_of_band_heartbeat_of_another_term_or_server_is_ignored(change: dict[str, Any]) -> None:
    assert evaluate_heartbeat(TERM, OLD_ROW, [with_out_of_band(**change)]).reasons == ("semi_sync_unobserved",)


def test_replica_without_out_of_band_heartbeat_is_judged_by_the_heartbeat_row() -> None:
    """It had contact for twenty seconds after the last row, and received no semi-sync state in that time."""
    assert not evaluate_heartbeat(
        TERM, OLD_ROW, [with_out_of_band(), dataclasses.replace(with_out_of_band(3), out_of_band_heartbeats=())]
    ).holds


@given(primary=st.integers(-(10**6), 10**6), replica=st.integers(-(10**6), 10**6), ago=st.sampled_from([1.0, 9.0]))
def test_clock_skew_has_no_effect_on_out_of_band_heartbeats(primary: int, replica: int, ago: float) -> None:
    queued = NOW - ROW_AGE
    heard = witness(
        last_queued_committed_at=queued + primary, last_queued_at=queued + replica, last_heartbeat_at=NOW + replica
    )
    out_of_band = OutOfBandHeartbeat(beat(TERM, written_at=NOW - ago + primary), NOW - ago + replica)
    elected = frozen(TERM, 2, heartbeats=(beat(TERM, written_at=queued + primary),))
    assert evaluate_heartbeat(
        TERM, elected, [dataclasses.replace(heard, out_of_band_heartbeats=(out_of_band,))]
    ).holds is (ago < FRESH_WITHIN)


@pytest.mark.parametrize(
    ("executed", "semi_sync", "reasons"),
    [
        ("1:1-100", {}, ()),
        ("1:1-101", {}, ("semi_sync_unobserved",)),
        ("1:1-100", {"source_enabled": False}, ("semi_sync_was_off",)),
        ("1:1-100", {"wait_count": 1}, ("semi_sync_waited_for_fewer",)),
        ("1:1-100", {"no_tx": 8}, ("semi_sync_had_degraded",)),
    ],
)
def test_reachable_primary_reports_its_own_state(executed, semi_sync, reasons) -> None:
    state = primary(TERM, executed=gtids(executed))
    state = dataclasses.replace(state, semi_sync=dataclasses.replace(state.semi_sync, **semi_sync))
    judged = evaluate_primary(TERM, witness(), state)
    assert (judged.holds, judged.reasons, judged.way) == (not reasons, reasons, "query")


@pytest.mark.parametrize(("executed", "holds"), [("1:1-100", True), ("1:1-101", False)])
def test_read_only_primary_needs_no_semi_sync(executed, holds) -> None:
    state = primary(TERM, executed=gtids(executed), read_only=True, super_read_only=True, semi_sync=SemiSync())
    assert evaluate_primary(TERM, witness(), state).holds is holds
