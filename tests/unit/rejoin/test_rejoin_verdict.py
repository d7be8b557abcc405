# SPDX-License-Identifier: GPL-3.0-or-later
"""The verdict that a server starting after a crash derives from its peers' responses."""

from __future__ import annotations

import dataclasses
from typing import Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.verdict import (
    PeerTimeouts,
    PollAgain,
    Replica,
    StillPrimary,
    Unknown,
    Verdict,
    judge_peers,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    TIMED_OUT,
    Answer,
    NoAnswer,
    Observation,
    ServerState,
    TermRow,
)
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import (
    frozen,
    gtids,
    primary,
    receiver,
    replica,
    term,
    uuid,
)

TIMEOUTS = PeerTimeouts(total=30, settle=3)
OLD = term(4, 1)
NEW = dataclasses.replace(term(4, 1, primary=2), term=2, revision=2)


def observation_of(*answers: Answer) -> Observation:
    return Observation((), {answer.name: answer for answer in answers})


def silent(number: int) -> NoAnswer:
    return NoAnswer(f"db{number}", TIMED_OUT, "no answer within 2 s")


def peer(number: int, row: Optional[TermRow] = OLD, **changes: object) -> ServerState:
    return replica(row or OLD, number, term=row, **changes)


FOLLOWING = peer(4, receiver=receiver(2))


def verdict_of(*answers: Answer, waited: float = 10.0) -> Verdict:
    return judge_peers(uuid(1), observation_of(*answers), waited=waited, timeouts=TIMEOUTS)


@pytest.mark.parametrize("source", [None, receiver(3)], ids=["elected", "re-pointed"])
def test_failover_is_seen_while_no_receiver_is_stopped(source) -> None:
    answers = (peer(2, receiver=source), peer(3), peer(4))
    assert verdict_of(*answers) == PollAgain("source changed on db2: a failover may be in progress")
    assert verdict_of(*answers, waited=30) == StillPrimary(OLD)


def test_reachable_new_primary_decides_immediately() -> None:
    new = primary(NEW, 2)
    following = peer(3, NEW, receiver=receiver(2))
    assert verdict_of(following, new, silent(4), waited=0.0) == Replica(NEW, new)


def test_semi_sync_replica_does_not_return_to_a_primary_that_may_have_been_replaced() -> None:
    answers = (primary(NEW, 2), silent(3), silent(4))
    assert isinstance(verdict_of(*answers), PollAgain)
    verdict = verdict_of(*answers, waited=30)
    assert isinstance(verdict, Unknown) and verdict.reason.code == "primary_in_doubt"


def test_one_peer_with_a_newer_term_causes_a_wait_for_its_primary() -> None:
    assert isinstance(verdict_of(peer(3, NEW), peer(4), silent(2), waited=29), PollAgain)
    end = verdict_of(peer(3, NEW), peer(4), silent(2), waited=30)
    assert isinstance(end, Unknown)
    assert end.reason.code == "successor_does_not_answer"


def test_primary_without_its_membership_record_is_awaited() -> None:
    assert isinstance(verdict_of(peer(3, NEW), primary(OLD, 2)), PollAgain)


@pytest.mark.parametrize(
    ("record", "waiting", "fourth", "rejoins"),
    [
        pytest.param(NEW, 1, FOLLOWING, True, id="all others follow"),
        pytest.param(NEW, 0, FOLLOWING, False, id="no commit waits"),
        pytest.param(NEW, 1, silent(4), False, id="a replica is unreachable"),
        pytest.param(NEW, 1, peer(4), False, id="a replica follows the old primary"),
        pytest.param(NEW, 1, dataclasses.replace(FOLLOWING, executed=gtids("1:1-101")), False, id="a replica has more"),
        pytest.param(dataclasses.replace(NEW, members=NEW.members[1:]), 1, FOLLOWING, False, id="not registered"),
    ],
)
def test_old_primary_rejoins_a_successor_whose_first_record_waits_for_it(record, waiting, fourth, rejoins) -> None:
    new = primary(OLD, 2)
    new = dataclasses.replace(new, semi_sync=dataclasses.replace(new.semi_sync, wait_sessions=waiting))
    found = verdict_of(new, peer(3, record, receiver=receiver(2)), fourth)
    assert found == (Replica(record, new) if rejoins else PollAgain("the primary of term 2 is unreachable"))


def test_still_primary_when_all_but_one_peer_agree_after_the_settle_time() -> None:
    assert verdict_of(peer(2), peer(3), silent(4)) == StillPrimary(OLD)
    assert isinstance(verdict_of(peer(2), peer(3), peer(4), waited=2.9), PollAgain)


@pytest.mark.parametrize("answers", [(), (peer(2),)])
def test_two_unreachable_peers_could_hide_a_promotion(answers: tuple[Answer, ...]) -> None:
    missing = [silent(n) for n in (2, 3, 4)][len(answers) :]
    assert isinstance(verdict_of(*answers, *missing), PollAgain)
    end = verdict_of(*answers, *missing, waited=31)
    assert isinstance(end, Unknown)
    assert end.reason.code == "too_few_peers_answer"
    assert end.reason.next_step


def test_only_peer_must_respond() -> None:
    assert isinstance(verdict_of(silent(2), waited=31), Unknown)
    assert verdict_of(peer(2)) == StillPrimary(OLD)


def test_stopped_receivers_may_indicate_a_failover() -> None:
    stopped = frozen(OLD, 2)
    assert isinstance(verdict_of(stopped, peer(3), peer(4)), PollAgain)
    assert verdict_of(stopped, peer(3), peer(4), waited=30) == StillPrimary(OLD)


def test_never_started_receivers_do_not_indicate_a_failover() -> None:
    """After a power failure every replica is in that state, and the primary must not wait for it to change."""
    booted = frozen(OLD, 2)
    assert booted.receiver is not None
    booted = dataclasses.replace(
        booted, receiver=dataclasses.replace(booted.receiver, heartbeats=0, last_queued_at=0.0, last_heartbeat_at=0.0)
    )
    assert verdict_of(booted, peer(3), peer(4)) == StillPrimary(OLD)


def test_no_wait_without_a_membership_record() -> None:
    assert verdict_of(peer(2, None), peer(3, None), peer(4, None), waited=0.0) == StillPrimary(None)


def test_no_wait_without_peers() -> None:
    assert verdict_of(waited=0.0) == StillPrimary(None)


def test_every_quorum_sees_every_promotion() -> None:
    """A completed promotion is recorded on at least two peers, so one of them responds if any one is unreachable."""
    for holders in ((2, 3), (2, 4)):
        for missing in (2, 3, 4):
            states = [
                silent(n) if n == missing else (primary(NEW, n) if n == 2 else peer(n, NEW if n in holders else OLD))
                for n in (2, 3, 4)
            ]
            assert not isinstance(verdict_of(*states), StillPrimary)
