# SPDX-License-Identifier: GPL-3.0-or-later
"""Lease confirmation by semi-sync replicas, tested by tables, against a simulated promotion, and with mutants."""

from __future__ import annotations

import dataclasses
import itertools
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import lease_quorum
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.lease_quorum import (
    QUEUEING_TIMEOUT,
    Answer,
    LocalSemiSync,
    Membership,
    confirmation,
    confirmed_at,
    track_relay_growth,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Heartbeat
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.durability import freeze_required
from hypothesis import given
from hypothesis import strategies as st

ME, OTHER = "me", "other"
NOW, THERE = 1000.0, 5_000_000.0
SAID = Heartbeat(ME, 7, 3, 9e8, True, 0, 1, "AFTER_SYNC", 4294967295, 2, True)
OWN = LocalSemiSync(NOW, SAID)
ROW = Membership(ME, 7, 9, 1, frozenset({"a", "b"}))
A = Answer("db2", "a", NOW, "ON", ME, True, THERE, THERE - 0.25, term=7, revision=9, primary_uuid=ME)


def answer(**changes: Any) -> Answer:
    return dataclasses.replace(A, **changes)


MOMENTS = [
    ("it received a heartbeat just now", {}, NOW - 0.25),
    ("its clock was set back since", {"heard_at": THERE + 9}, NOW),
    ("it has received nothing for long", {"heard_at": THERE - 3}, NOW - 3),
    ("it never received anything", {"heard_at": 0.0}, None),
    ("its receiver is stopped", {"receiver": "OFF"}, None),
    ("its receiver is connecting", {"receiver": "CONNECTING"}, None),
    ("it has another source", {"source_uuid": OTHER}, None),
    ("it does not acknowledge", {"acknowledges": False}, None),
    ("a large transaction is coming in", {"heard_at": THERE - 60, "queueing_since": THERE - 59}, NOW),
    (
        "it has been queueing for too long",
        {"heard_at": THERE - 2 * QUEUEING_TIMEOUT, "queueing_since": THERE - 2 * QUEUEING_TIMEOUT},
        NOW - 2 * QUEUEING_TIMEOUT,
    ),
    (
        "queueing for long, and the relay log grows",
        {"heard_at": THERE - 999, "queueing_since": THERE - 999, "grown_at": NOW - 1},
        NOW,
    ),
]


@pytest.mark.parametrize(("changes", "at"), [row[1:] for row in MOMENTS], ids=[row[0] for row in MOMENTS])
def test_time_confirmed_by_a_replica_answer(changes: dict[str, Any], at: float | None) -> None:
    assert confirmed_at(answer(**changes), OWN) == (None if at is None else pytest.approx(at))


def test_replica_that_is_being_sent_an_event_counts_as_connected() -> None:
    """A source reads a whole 1 GB event before it sends the first byte."""
    unreachable = answer(heard_at=THERE - 5)
    assert confirmed_at(unreachable, dataclasses.replace(OWN, sending=frozenset({"a"}))) == NOW
    assert confirmed_at(unreachable, dataclasses.replace(OWN, sending=frozenset({"b"}))) == NOW - 5


def test_last_relay_log_growth_is_tracked() -> None:
    seen = None
    for at, written, grown_at in ((1.0, 5, 1.0), (2.0, 9, 1.0), (3.0, 9, 1.0), (4.0, 9, 1.0), (5.0, 10, 4.0)):
        seen = track_relay_growth(seen, answer(asked_at=at, relay_bytes=written))
        assert seen.grown_at == grown_at


NOTHING = [
    ("no replica answered", ROW, OWN, ()),
    ("only an unregistered server answered", ROW, OWN, (answer(server_uuid="c"),)),
    ("one is too few", dataclasses.replace(ROW, k=2), OWN, (A,)),
    ("the local server was not queried", ROW, None, (A,)),
    ("another server answered here", ROW, LocalSemiSync(NOW, dataclasses.replace(SAID, server_uuid=OTHER)), (A,)),
    ("semi-sync was switched off", ROW, LocalSemiSync(NOW, dataclasses.replace(SAID, source_active=False)), (A,)),
    ("it waits for fewer", ROW, LocalSemiSync(NOW, dataclasses.replace(SAID, wait_count=0)), (A,)),
    (
        "one of them knows that another was promoted",
        ROW,
        OWN,
        (A, answer(server_uuid="b", receiver="OFF", term=8, revision=10, primary_uuid=OTHER)),
    ),
]


@pytest.mark.parametrize(("row", "own", "answers"), [row[1:] for row in NOTHING], ids=[row[0] for row in NOTHING])
def test_insufficient_answers_confirm_nothing(
    row: Membership, own: LocalSemiSync | None, answers: tuple[Answer, ...]
) -> None:
    assert confirmation(row, own, answers) is None


def test_confirmation_uses_the_kth_most_recent_answer_and_the_local_state() -> None:
    answers = (A, answer(name="db3", server_uuid="b", asked_at=NOW - 0.5))
    one = confirmation(ROW, OWN, answers)
    two = confirmation(
        dataclasses.replace(ROW, k=2), LocalSemiSync(NOW, dataclasses.replace(SAID, wait_count=2)), answers
    )
    assert one and two
    assert (one.at, one.by) == (NOW - 0.25, ("db2",))
    assert (two.at, two.by) == (NOW - 0.75, ("db2", "db3"))
    late = confirmation(ROW, dataclasses.replace(OWN, asked_at=NOW - 1), answers)
    assert late and late.at == NOW - 1


def test_newer_record_that_still_names_this_server_is_not_a_demotion() -> None:
    assert confirmation(ROW, OWN, (answer(revision=10),))


def cases() -> list[tuple[int, int]]:
    return [(n, k) for n in range(1, 6) for k in range(1, n + 1)]


@pytest.mark.parametrize(("n", "k"), cases())
def test_no_later_time_is_confirmed_once_a_promotion_stopped_enough_receivers(n: int, k: int) -> None:
    """Check the safety argument for every set of receivers that a promotion may stop, whether they stay stopped or
    replicate from the new primary. With n-k stopped, the others do confirm, so the bound is tight up to k=2.
    """
    names = [str(number) for number in range(n)]
    row = Membership(ME, 7, 9, k, frozenset(names))
    own = LocalSemiSync(NOW, dataclasses.replace(SAID, wait_count=k))
    required = freeze_required(n, k)
    assert required > n - k
    for changes in ({"receiver": "OFF"}, {"source_uuid": OTHER}):
        for size in range(n - k, required + 1):
            for frozen in itertools.combinations(names, size):
                answers = [answer(name=u, server_uuid=u, **(changes if u in frozen else {})) for u in names]
                assert (confirmation(row, own, answers) is None) == (size > n - k)


@given(
    st.integers(1, 4).flatmap(lambda n: st.tuples(st.just(n), st.integers(1, n))),
    st.lists(st.floats(0, 10), min_size=4, max_size=4),
    st.lists(st.floats(0, 10), min_size=4, max_size=4),
    st.floats(0, 10),
)
def test_no_answer_confirms_a_time_after_the_promotion(
    size: tuple[int, int], asked: list[float], order: list[float], gap: float
) -> None:
    """Each replica is stopped and polled at its own times, and counts as connected if it was polled first."""
    n, k = size
    names = [str(number) for number in range(n)]
    frozen_at = dict(zip(names, order, strict=False))
    answers = [
        answer(name=u, server_uuid=u, asked_at=at, receiver="ON" if at < frozen_at[u] else "OFF", heard_at=THERE - gap)
        for u, at in zip(names, asked, strict=False)
    ]
    complete = sorted(frozen_at.values())[freeze_required(n, k) - 1]
    row = Membership(ME, 7, 9, k, frozenset(names))
    found = confirmation(row, LocalSemiSync(99.0, dataclasses.replace(SAID, wait_count=k)), answers)
    assert found is None or found.at <= complete


def test_queueing_timeout_covers_the_largest_event() -> None:
    assert lease_quorum.QUEUEING_TIMEOUT >= 2**30 / 2e6
