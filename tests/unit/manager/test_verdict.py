# SPDX-License-Identifier: GPL-3.0-or-later
"""Each fault gets its own verdict, never too early, and never because of the manager's own delays."""

from __future__ import annotations

import dataclasses
import random
from collections.abc import Callable
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import verdict as verdicts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import (
    CONTROLLER_CUT,
    DEAD,
    DEAD_OR_ISOLATED,
    DEGRADED,
    DISK_FULL,
    HEALTHY,
    REPLICATION_CUT,
    STARTS_WITHIN,
    UNKNOWN,
    Timing,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    CONNECTING,
    FAILED,
    LOGIN_FAILED,
    OFF,
    ON,
    REFUSED,
    TLS_FAILED,
)
from hypothesis import example, given
from hypothesis import strategies as st

from .fake_mysqld import uuid_of
from .simulated_cluster import SimulatedCluster

DEATHS = (DEAD, DEAD_OR_ISOLATED)
ACTED_ON = (*DEATHS, REPLICATION_CUT, DISK_FULL)


def healthy_cluster(size: int = 3, k: int = 1, **options: Any) -> SimulatedCluster:
    """Return a healthy cluster that has been polled for a while."""
    story = SimulatedCluster(size, k, **options)
    assert set(story.watch(3.0)) == {HEALTHY}
    return story


# --- each situation has its verdict ----------------------------------------------------------------------------------
@pytest.mark.parametrize(("size", "k"), [(2, 1), (3, 1), (3, 2), (4, 2), (6, 3)])
def test_crash_is_detected_in_first_poll(size: int, k: int) -> None:
    story = healthy_cluster(size, k)
    story.advance(0.13)
    story.kill()
    assert story.tick().verdict == DEAD
    assert story.verdict.primary == "db1" and story.verdict.primary_uuid == uuid_of(1)


@pytest.mark.parametrize(("missed", "verdict"), [(1, DEAD), (3, UNKNOWN)])
def test_crash_is_detected_at_once_after_a_replica_missed_a_poll(missed, verdict):
    story = healthy_cluster()
    story.replicas["db3"].reachable = False
    for _poll in range(missed):
        story.tick()
    story.replicas["db3"].reachable = True
    story.kill()
    assert story.tick().verdict == verdict


def test_receivers_still_connected_trigger_early_poll() -> None:
    story = healthy_cluster()
    story.kill()
    story.replicas["db3"].receiver = ON
    found = story.tick()
    assert (found.verdict, found.poll_again) == (UNKNOWN, Timing().fallen)
    story.replicas["db3"].receiver = CONNECTING
    story.advance(0.05)
    assert story.tick().verdict == DEAD


def test_receiver_that_disconnected_earlier_is_no_evidence_of_crash() -> None:
    story = healthy_cluster(4, 1)
    story.replicas["db4"].receiver = OFF
    story.watch(1.0)
    story.kill()
    assert story.tick().verdict == UNKNOWN, "two of three disconnected, but three are required"
    assert story.until(DEAD_OR_ISOLATED, 4.0) >= 1.85


@pytest.mark.parametrize("how", ["hang", "isolated", "refused, and the receivers seem connected"])
@pytest.mark.parametrize(("size", "k"), [(2, 1), (3, 1), (4, 2)])
def test_hang_is_detected_after_silence_threshold_and_not_before(size: int, k: int, how: str) -> None:
    for offset in range(10):
        story = healthy_cluster(size, k)
        story.advance(offset * 0.05)
        last = max(r.heard_at for r in story.replicas.values())
        story.hang()
        if how == "isolated":
            story.reachable = False
        if how.startswith("refused"):
            story.kind = REFUSED
        story.until(DEAD_OR_ISOLATED, 4.0)
        at = next(at for at, what in story.seen if what == DEAD_OR_ISOLATED)
        assert 2.0 <= at - last <= 3.0, f"{at - last} after the last heartbeat"
        assert HEALTHY not in story.watch(2.0)


def test_crash_before_manager_start_is_detected_after_silence_threshold() -> None:
    story = SimulatedCluster()
    story.kill()
    assert 2.0 <= story.until(DEAD_OR_ISOLATED, 4.0) <= 3.0


@pytest.mark.parametrize("hearing", [1, 2, 3])
def test_partition_between_manager_and_primary_is_never_acted_on(hearing: int) -> None:
    story = healthy_cluster(4, 2)
    story.reachable = False
    for name in list(story.replicas)[hearing:]:
        story.cut_replication(name)
    seen = story.watch(60.0)
    assert not set(seen) & set(ACTED_ON)
    assert CONTROLLER_CUT in seen[:6] and seen[-1] == CONTROLLER_CUT
    assert "still received from it" in story.verdict.reasons[1]
    assert len(story.verdict.evidence["heard_by"]) == hearing


def test_fully_partitioned_manager_reports_controller_cut() -> None:
    story = healthy_cluster()
    story.reachable = False
    for replica in story.replicas.values():
        replica.reachable = False
    assert set(story.watch(60.0)) == {CONTROLLER_CUT}


@pytest.mark.parametrize(
    ("size", "k", "gone", "verdict"), [(3, 1, 1, CONTROLLER_CUT), (4, 2, 1, DEAD), (4, 2, 2, CONTROLLER_CUT)]
)
def test_too_few_semi_sync_replicas_are_no_proof_of_death(size: int, k: int, gone: int, verdict: str) -> None:
    story = healthy_cluster(size, k)
    for name in list(story.replicas)[:gone]:
        story.replicas[name].reachable = False
    story.tick()
    story.kill()
    assert story.tick().verdict == verdict
    for replica in list(story.replicas.values())[gone:]:
        replica.receiver = ON
    assert verdict == DEAD or not set(story.watch(20.0)) & set(DEATHS)


def test_primary_refusing_connections_is_dead_even_with_too_few_replicas() -> None:
    """The failover is refused with a reason for the operator; a supposed manager partition would alert no operator."""
    story = healthy_cluster()
    story.replicas["db2"].reachable = False
    story.tick()
    story.kill()
    first = story.tick()
    assert (first.verdict, first.poll_again) == (CONTROLLER_CUT, Timing().fallen)
    story.advance(0.05)
    assert story.tick().verdict == DEAD
    assert "1 of 2 semi-sync replicas are reachable, 2 are required" in " ".join(story.verdict.reasons)
    silent = healthy_cluster()
    silent.replicas["db2"].reachable = False
    silent.tick()
    silent.hang()
    assert not set(silent.watch(20.0)) & set(DEATHS), "a timeout may be the manager's own partition"
    assert silent.verdict.evidence["heard_by"] == []


@pytest.mark.parametrize("kind", [LOGIN_FAILED, TLS_FAILED, FAILED])
def test_primary_that_rejects_login_is_alive(kind: str) -> None:
    story = healthy_cluster()
    story.hang()
    story.kind = kind
    assert set(story.watch(20.0)) == {UNKNOWN}


@pytest.mark.parametrize("receivers", [CONNECTING, ON])
def test_replication_partition_is_detected_after_threshold(receivers: str) -> None:
    story = healthy_cluster(4, 2)
    story.cut_replication()
    for replica in story.replicas.values():
        replica.receiver = receivers
    assert 3.0 <= story.until(REPLICATION_CUT, 7.0) + 0.5 <= 4.5
    assert "acknowledgements, but" in story.verdict.reasons[0] and story.verdict.evidence["wait_sessions"] == 3


def miss_polls(story, count):
    story.reachable = False
    for _poll in range(count):
        story.advance(0.5)
        story.tick()
    story.reachable = True
    story.advance(0.5)


@pytest.mark.parametrize(("missed", "late"), [(1, False), (20, False), (0, True)])
def test_blocked_commits_are_not_healthy_after_a_gap_in_the_polls(missed, late):
    story = healthy_cluster(cut_after=10.0)
    story.cut_replication()
    story.until(DEGRADED, 4.0)
    miss_polls(story, missed)
    assert story.tick(late=late).verdict == DEGRADED
    assert set(story.watch(8.0 if missed > 2 else 2.0)) == {DEGRADED}, "replicas get time to reconnect"


def test_partition_is_detected_although_the_busy_primary_misses_polls():
    story, seen = healthy_cluster(), []
    story.cut_replication()
    for _round in range(4):
        miss_polls(story, 1)
        seen += story.watch(1.0)
    assert REPLICATION_CUT in seen


def test_late_tick_without_a_response_restarts_the_partition_threshold():
    story = healthy_cluster()
    story.cut_replication()
    story.tick()
    story.advance(20.0)
    story.reachable = False
    story.tick(late=True)
    story.reachable = True
    assert set(story.watch(2.5)) == {DEGRADED}


def test_replication_partition_threshold_is_configurable() -> None:
    story = healthy_cluster(cut_after=10.0)
    story.cut_replication()
    assert REPLICATION_CUT not in story.watch(9.0)
    assert REPLICATION_CUT in story.watch(3.0)


def test_one_receiving_replica_is_not_enough_for_k_of_two() -> None:
    story = healthy_cluster(4, 2)
    story.cut_replication("db3", "db4")
    story.until(REPLICATION_CUT, 7.0)
    story = healthy_cluster(5, 2)
    story.cut_replication("db4", "db5")
    assert set(story.watch(20.0)) == {HEALTHY}


def test_stopped_receivers_are_not_a_partition() -> None:
    story = healthy_cluster()
    for replica in story.replicas.values():
        replica.receiver = OFF
    seen = story.watch(20.0)
    assert REPLICATION_CUT not in seen and seen[-1] == DEGRADED
    assert "bring back" in story.verdict.reasons[0]


@pytest.mark.parametrize(
    ("gone", "how", "verdict"), [((), SimulatedCluster.hang, DEAD_OR_ISOLATED), (("db2",), SimulatedCluster.kill, DEAD)]
)
def test_primary_gets_limited_time_to_start_after_power_failure(
    gone: tuple[str, ...], how: Callable[[SimulatedCluster], None], verdict: str
) -> None:
    """No receiver is running. That ends when the primary is back, and writes are unavailable until then."""
    story = healthy_cluster()
    how(story)
    for name, replica in story.replicas.items():
        replica.receiver = OFF
        replica.reachable = name not in gone
    assert story.until(verdict, STARTS_WITHIN + 2.0) >= STARTS_WITHIN


def test_reachable_primary_is_not_replaced_for_stopped_receivers() -> None:
    story = healthy_cluster()
    for replica in story.replicas.values():
        replica.receiver = OFF
    assert not set(story.watch(20.0)) & set(DEATHS)


@pytest.mark.parametrize(
    ("damage", "expected"),
    [
        (lambda s: setattr(s, "disk", False), "commits on db1 have been blocked"),
        (lambda s: setattr(s, "writable", False), "read-only"),
    ],
)
def test_malfunctioning_primary_is_degraded(damage: Callable[[SimulatedCluster], None], expected: str) -> None:
    story = healthy_cluster()
    damage(story)
    seen = story.watch(20.0)
    assert not set(seen) & set(ACTED_ON) and seen[-1] == DEGRADED
    assert expected in story.verdict.reasons[0]


def test_primary_without_semi_sync_is_degraded(monkeypatch: pytest.MonkeyPatch) -> None:
    story = healthy_cluster()
    poll = story.poll

    def without() -> dict[str, Any]:
        answers = poll()
        return {**answers, "db1": dataclasses.replace(answers["db1"], source_enabled=False)}

    monkeypatch.setattr(story, "poll", without)
    assert story.tick().verdict == DEGRADED


def test_changed_server_uuid_is_reported_and_not_treated_as_primary() -> None:
    story = healthy_cluster()
    story.uuids["db1"] = uuid_of(77)
    found = story.tick()
    assert found.verdict == UNKNOWN
    assert any("db1 is now a different server" in note for note in found.notes)
    assert set(story.watch(10.0)) == {UNKNOWN}
    story = healthy_cluster()
    story.uuids["db2"] = uuid_of(78)
    story.kill()
    assert story.tick().verdict == CONTROLLER_CUT, "an unregistered server was counted as a semi-sync replica"


def test_changed_server_uuid_is_no_longer_reported_once_it_is_registered() -> None:
    story = healthy_cluster()
    registered, story.uuids["db2"] = story.uuids["db2"], uuid_of(78)
    assert story.tick().notes
    story.uuids["db2"] = registered
    assert story.tick().notes == ()
    assert not story.watched.marks["db2"].was_uuid, "it would be reported again if it left the membership record"


def test_second_writable_server_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    story = healthy_cluster()
    assert story.verdict.notes == ()
    poll = story.poll
    monkeypatch.setattr(story, "poll", lambda: {**poll(), "db3": dataclasses.replace(poll()["db3"], writable=True)})
    found = story.tick()
    assert found.verdict == HEALTHY and found.notes == ("db3 is writable but is not the primary of term 2",)


def test_primary_is_unknown_without_membership_record() -> None:
    story = SimulatedCluster()
    story.term = None
    assert set(story.watch(5.0)) == {UNKNOWN}
    story.reachable = False
    for replica in story.replicas.values():
        replica.reachable = False
    assert story.tick().verdict == CONTROLLER_CUT


def test_after_a_failover_the_new_primary_is_judged() -> None:
    story = healthy_cluster()
    story.kill()
    story.tick()
    assert story.term is not None
    story.term = dataclasses.replace(story.term, revision=4, term=3, primary_uuid=uuid_of(2))
    assert story.tick().primary == "db2"
    assert not story.watched.attached


# --- mysqld shutdown -------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(("reports_shutdown", "within"), [(True, 1.05), (False, 1.75)])
@pytest.mark.parametrize(("size", "k"), [(2, 1), (3, 1), (4, 2)])
def test_shutdown_is_detected_while_last_heartbeat_is_still_fresh(
    size: int, k: int, reports_shutdown: bool, within: float
) -> None:
    for offset in range(10):
        story = healthy_cluster(size, k)
        story.advance(offset * 0.05)
        story.shut_down(reports_shutdown=reports_shutdown)
        assert story.until(DEAD, 4.0) <= within
        assert "shutting down" in story.verdict.reasons[1]
        assert CONTROLLER_CUT not in story.watch(2.0)


def test_commit_in_progress_at_shutdown_may_finish() -> None:
    story = healthy_cluster()
    story.commit_large("send")
    story.shut_down(reports_shutdown=True)
    assert not set(story.watch(3.5)) & set(ACTED_ON)
    story.commit_large("")
    assert story.until(DEAD, 1.5) <= 1.05


def test_network_rejecting_connections_is_a_partition() -> None:
    for offset in range(10):
        story = healthy_cluster()
        story.advance(offset * 0.05)
        story.reachable, story.kind = False, REFUSED
        seen = story.watch(60.0)
        assert not set(seen) & set(ACTED_ON) and seen[-1] == CONTROLLER_CUT


def test_stalled_commits_behind_rejecting_network_are_not_a_shutdown() -> None:
    story = healthy_cluster()
    story.reachable, story.kind = False, REFUSED
    story.watch(10.0)
    story.commit_large("write")
    assert not set(story.watch(20.0)) & set(ACTED_ON)


@pytest.mark.parametrize(("size", "k"), [(3, 1), (3, 2), (5, 2)])
def test_full_disk_verdict_needs_threshold(size: int, k: int) -> None:
    story = healthy_cluster(size, k)
    story.full = True
    assert 3.0 <= story.until(DISK_FULL, 7.0) + 0.5 <= 4.5
    assert "db1 is full" in story.verdict.reasons[0] and story.verdict.primary == "db1"
    story.full = False
    assert story.watch(2.0)[-1] == HEALTHY


def test_no_full_disk_verdict_with_too_few_replicas_to_fence() -> None:
    story = healthy_cluster(3, 1)
    story.full = True
    for replica in story.replicas.values():
        replica.receiver = OFF
    assert not set(story.watch(20.0)) & set(ACTED_ON)


def test_rejecting_network_without_keeper_is_a_partition() -> None:
    story = healthy_cluster()
    story.disk = False
    story.watch(5.0)
    story.reachable, story.kind = False, REFUSED
    assert not set(story.watch(20.0)) & set(ACTED_ON)


# --- a large transaction ---------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("where", "waits", "expected"),
    [
        ("write", "waiting for handler commit", "commits on db1 have been blocked"),
        ("write", "Waiting for global read lock", "commits on db1 have been blocked"),
        ("send", "waiting for handler commit", "db2, db3 are receiving a large transaction"),
    ],
)
def test_commits_blocked_by_large_transaction_or_lock_are_not_a_partition(
    where: str, waits: str, expected: str
) -> None:
    story = healthy_cluster()
    story.commit_large(where)
    story.waits = waits
    seen = story.watch(60.0)
    assert not set(seen) & set(ACTED_ON) and seen[-1] == DEGRADED
    assert expected in story.verdict.reasons[0]


def test_large_event_read_before_sending_is_not_a_partition() -> None:
    """On MySQL 9.7.4 nothing arrives or is queued for seconds, and a receiver may reconnect meanwhile."""
    story = healthy_cluster()
    story.commit_large("send")
    story.sending = 2
    for replica in story.replicas.values():
        replica.queueing = ""
    assert not set(story.watch(4.0)) & set(ACTED_ON)
    assert "receiving a large transaction" in story.verdict.reasons[0]


def test_partition_during_large_transaction_is_detected_when_receivers_time_out() -> None:
    story = healthy_cluster()
    story.commit_large("send")
    story.watch(4.0)
    for replica in story.replicas.values():
        replica.path, replica.receiver = False, CONNECTING
    assert story.until(REPLICATION_CUT, 2.0) <= 1.0


def test_host_loss_during_large_transaction_is_detected_without_extra_delay() -> None:
    story = healthy_cluster()
    story.commit_large("send")
    story.hang()
    assert story.until(DEAD_OR_ISOLATED, 4.0) <= 3.0


# --- a failover that another process started -------------------------------------------------------------------------
def test_abandoned_failover_is_still_due() -> None:
    story = healthy_cluster()
    story.hang()
    story.until(DEAD_OR_ISOLATED, 10.0)
    for replica in story.replicas.values():
        replica.receiver = OFF
    assert set(story.watch(5.0)) == {DEAD_OR_ISOLATED}
    assert story.tick(late=True).verdict == UNKNOWN
    assert set(story.watch(5.0)) == {UNKNOWN}, "what was measured before a late tick counted after it"


def test_repointed_replica_is_no_evidence_about_primary() -> None:
    story = healthy_cluster()
    story.hang()
    story.replicas["db2"].receiver = OFF
    story.replicas["db3"].source = uuid_of(2)
    assert story.until(DEAD_OR_ISOLATED, 10.0) < 4.0


def test_writable_primary_that_an_unfinished_failover_has_fenced_is_replaced() -> None:
    story = healthy_cluster()
    story.cut_replication()
    story.replicas["db2"].receiver = OFF
    story.replicas["db3"].receiver, story.replicas["db3"].source = ON, uuid_of(2)
    assert story.until(REPLICATION_CUT, 10.0) < 5.0


@pytest.mark.parametrize(
    ("offline", "receivers", "sources", "turned"),
    [
        (True, (OFF, OFF), (1, 1), True),
        (True, (OFF, ON), (1, 2), True),
        (False, (OFF, ON), (1, 2), True),
        (False, (OFF, OFF), (1, 1), False),
        (True, (OFF, ON), (1, 1), False),
        (True, (CONNECTING, CONNECTING), (1, 1), False),
    ],
)
def test_read_only_primary_with_unfinished_failover_is_recognized(
    offline: bool, receivers: tuple[str, str], sources: tuple[int, int], turned: bool
) -> None:
    story = healthy_cluster()
    story.writable, story.offline = False, offline
    story.cut_replication()
    for replica, receiver, source in zip(story.replicas.values(), receivers, sources, strict=True):
        replica.receiver, replica.source = receiver, uuid_of(source)
    found = story.tick()
    assert (found.verdict, found.closed, found.turned) == (DEGRADED, True, turned)
    assert ("by an unfinished failover" in found.reasons[0]) == turned


# --- the manager's own delays ----------------------------------------------------------------------------------------
def test_suspended_manager_restarts_measurements() -> None:
    story = healthy_cluster()
    story.hang()
    story.watch(1.0)
    # The manager is suspended. The responses arrived before that, and are read only now.
    answers = story.poll()
    story.advance(30.0)
    story.poll = lambda: answers  # type: ignore[method-assign]
    assert story.tick(late=True).verdict == UNKNOWN
    del story.poll  # type: ignore[method-assign]
    assert story.until(DEAD_OR_ISOLATED, 4.0) >= 1.8


def test_suspended_manager_does_not_declare_live_primary_dead() -> None:
    story = healthy_cluster()
    for seconds in (0.9, 3.0, 60.0):
        story.advance(seconds)
        assert story.tick(late=True).verdict == HEALTHY
        assert set(story.watch(2.0)) == {HEALTHY}


def test_primary_that_resumes_after_hang_is_not_partitioned() -> None:
    story = healthy_cluster()
    story.hang()
    story.reachable = False
    story.watch(1.0)
    story.advance(20.0)
    story.revive()
    story.reachable = True
    assert not set(story.watch(3.0)) & set(ACTED_ON)


@pytest.mark.parametrize("jump", [-86400.0, -3.0, 3.0, 86400.0])
def test_server_clock_jumps_are_ignored(jump: float) -> None:
    story = healthy_cluster()
    story.wall += jump
    assert set(story.watch(5.0)) == {HEALTHY}
    story.hang()
    story.wall -= 2 * jump
    assert story.until(DEAD_OR_ISOLATED, 4.0) >= 1.4


def test_hang_of_replica_does_not_count_as_silence() -> None:
    story = healthy_cluster(2, 1)
    story.replicas["db2"].hung = True
    story.watch(5.0)
    story.reachable = False
    story.replicas["db2"].hung = False
    assert story.tick().verdict not in DEATHS
    assert not set(story.watch(5.0)) & set(DEATHS), "the replica receives from the primary; only the manager cannot"


# --- random event sequences ------------------------------------------------------------------------------------------
def wrong(story: SimulatedCluster, late: bool) -> str:
    """Return how the last verdict contradicts the simulated truth, or an empty string."""
    found = story.verdict.verdict
    if found not in ACTED_ON or story.term is None:
        return ""
    if late:
        return f"{found} in a late tick"
    answering = {n: r for n, r in story.replicas.items() if isinstance(story.answers[n], Sample)}
    required = story.term.n - story.term.k + 1
    if found == REPLICATION_CUT:
        if not isinstance(story.answers["db1"], Sample):
            return "a partition verdict, but the primary is unreachable"
        hearing = [n for n, r in answering.items() if r.receiver == ON and story.now - r.heard_at < 1.0]
        return f"a partition verdict, but {hearing} receive from it" if len(hearing) >= story.term.k else ""
    if found == DISK_FULL:
        return "" if story.full and len(answering) >= required else f"full: {story.full}, and {list(answering)} answer"
    if isinstance(story.answers["db1"], Sample):
        return f"{found}, but the primary is reachable"
    seen_to_fall = found == DEAD and answering and not any(r.receiver == ON for r in answering.values())
    if len(answering) < required and not (seen_to_fall and story.answers["db1"].kind == REFUSED):
        return f"{found} with {len(answering)} of {required} semi-sync replicas"
    if found == DEAD and story.answers["db1"].kind == REFUSED and story.now - story.committed_at >= 1.0:
        return ""  # two faults within a second can look like a shutdown; no working primary is replaced
    for name, replica in answering.items():
        fallen = replica.receiver != ON
        if story.now - replica.heard_at < story.timing.silence and not (found == DEAD and fallen):
            return f"{found}, but {name} received from it {story.now - replica.heard_at:.2f} s ago"
    return ""


def inject_event(story: SimulatedCluster, chance: random.Random) -> bool:
    """Inject a random event, then poll. Return whether that poll was late."""
    replica = chance.choice(list(story.replicas.values()))
    what = chance.randrange(16)
    if what == 0:
        chance.choice([story.kill, story.shut_down])()
    elif what == 1:
        story.hang()
    elif what in (2, 3, 4):
        story.revive()
    elif what == 5:
        story.reachable = not story.reachable
        story.kind = chance.choice([REFUSED, "timed_out"])
    elif what == 6:
        replica.path = not replica.path
    elif what == 7:
        replica.reachable = not replica.reachable
    elif what == 8:
        replica.hung = not replica.hung
    elif what == 9:
        replica.receiver = chance.choice([OFF, CONNECTING, ON])
    elif what == 10:
        story.disk = not story.disk
        story.full = not story.disk and chance.random() < 0.5
    elif what == 11:
        story.wall += chance.uniform(-1e5, 1e5)
    late = what == 12
    stale = False
    if late:
        answers = story.poll()
        story.advance(chance.uniform(0.3, 20.0))
        stale = chance.random() < 0.5
        if stale:
            story.poll = lambda: answers  # type: ignore[method-assign]
    story.tick(late=late)
    if stale:
        del story.poll  # type: ignore[method-assign]
    return late


def violations(seed: int, steps: int = 120) -> str:
    chance = random.Random(seed)
    size = chance.choice([2, 3, 4, 5])
    story = SimulatedCluster(size, chance.randint(1, size - 1))
    for _step in range(steps):
        late = inject_event(story, chance)
        found = wrong(story, late)
        if found:
            return found
        for _look in range(chance.choice([0, 0, 1, 6])):
            story.advance(chance.choice([0.05, 0.15, 0.5, 0.5]))
            story.tick()
            found = wrong(story, False)
            if found:
                return found
        story.advance(chance.choice([0.05, 0.5, 0.5]))
    return ""


@pytest.mark.extended
@given(st.integers(0, 2**32))
@example(4294967295)  # fails if the stale responses of a late poll are also returned by later polls
def test_no_event_sequence_leads_to_false_verdict(seed: int) -> None:
    assert violations(seed) == ""


def test_random_sequences_include_deaths() -> None:
    """The property would hold vacuously if no sequence contained a death."""
    seen: set[str] = set()
    for seed in range(60):
        chance = random.Random(seed)
        story = SimulatedCluster(3, 1)
        for _step in range(120):
            inject_event(story, chance)
            for _look in range(chance.choice([0, 0, 1, 6])):
                story.advance(0.5)
                story.tick()
            story.advance(0.5)
        seen |= {what for _at, what in story.seen}
    assert seen == set(verdicts.VERDICTS) - {verdicts.WRITES_STALLED}, "that one is added by write_stall.py"


MUTANTS: dict[str, tuple[str, Any]] = {
    "silence is measured from the last answer of any kind": ("_quiet", lambda mark: 99.0),
    "one semi-sync replica is enough": ("_required", lambda term: 1),
    "no replica needs to have been connected": ("_on", lambda mark, term: False),
    "stopped receivers count as evidence": ("_receiver_running", lambda mark: True),
}


@pytest.mark.parametrize("mutant", list(MUTANTS)[:3])
def test_mutant_with_broken_rule_is_detected(mutant: str, monkeypatch: pytest.MonkeyPatch) -> None:
    name, function = MUTANTS[mutant]
    monkeypatch.setattr(verdicts, name, function)
    assert any(violations(seed) for seed in range(200)), f"undetected mutant: {mutant}"


def test_mutant_counting_late_ticks_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    note = verdicts.record_tick
    monkeypatch.setattr(
        verdicts, "record_tick", lambda watched, tick: note(watched, dataclasses.replace(tick, late=False))
    )
    assert any("late" in violations(seed) for seed in range(300))


def test_mutant_trusting_stopped_receivers_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(verdicts, "_receiver_running", lambda mark: True)
    story = healthy_cluster()
    for replica in story.replicas.values():
        replica.receiver = OFF
    story.hang()
    assert set(story.watch(20.0)) & set(DEATHS)


# --- timing ----------------------------------------------------------------------------------------------------------
def test_default_thresholds_are_consistent_and_bad_ones_are_reported() -> None:
    assert verdicts.problems(Timing()) == ()
    for changes, begins in [
        ({"deadline": 0.5}, "deadline"),
        ({"silence": 1.4}, "silence"),
        ({"stall": 1.0}, "stall"),
        ({"confirm": 0.6}, "confirm"),
        ({"fallen": 0.6}, "fallen"),
        ({"tick": 0.0}, "tick"),
        ({"late": float("nan")}, "late"),
    ]:
        found = verdicts.problems(dataclasses.replace(Timing(), **changes))
        assert found and found[0].startswith(f"{begins} "), (changes, found)


def test_heartbeat_counts_are_passed_to_failover() -> None:
    story = healthy_cluster()
    assert verdicts.quiet_heartbeat_counts(story.watched, story.timing) == {}
    story.hang()
    story.until(DEAD_OR_ISOLATED, 4.0)
    heard = verdicts.quiet_heartbeat_counts(story.watched, story.timing)
    assert heard == {uuid_of(i): story.replicas[f"db{i}"].heartbeats for i in (2, 3)}


@pytest.mark.parametrize(("dropped", "forgotten"), [(["db1", "db2"], False), (["db1", "db2", "db3"], True)])
def test_term_is_forgotten_only_if_every_server_has_dropped_its_records(dropped, forgotten):
    story = healthy_cluster()
    answers = story.poll() | {
        name: verdicts.PollFailure(name, story.now, story.now, FAILED, "", 1049) for name in dropped
    }
    watched = verdicts.record_tick(story.watched, verdicts.Tick(story.now, story.now, answers))
    assert (watched.term is None) == forgotten
    assert verdicts.judge(watched, story.timing).verdict == UNKNOWN
