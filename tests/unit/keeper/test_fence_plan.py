# SPDX-License-Identifier: GPL-3.0-or-later
"""The fencing decision, tested by tables, by invariants over hypothesis inputs, and by mutants: deliberately broken
copies of the decision that the invariants must catch.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import fence_plan, lease
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.fence_plan import (
    ASK_PEERS,
    END_SESSIONS,
    FENCE,
    NOTHING,
    Decision,
    Facts,
    PeerReport,
    Tenure,
    decide,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.lease import Beat, LocalStatus, Timing
from hypothesis import example, given, settings
from hypothesis import strategies as st

TIMING = Timing()
NOW = 1000.0
ME, NEW, THIRD = "me", "new", "third"
SEEN = LocalStatus(NOW - 0.02, ME, True, term=7, revision=9, primary_uuid=ME, k=1)
YOUNG, OLD = Beat(NOW - 0.1, ME, 7, 3), Beat(NOW - 5.0, ME, 7, 3)
LONG = Tenure(NOW - 60.0, ME, 7)
SAME = PeerReport("db2", NEW, NOW - 0.1, 7, 9, ME, "proven", "ON", ME)
SAME3 = PeerReport("db3", THIRD, NOW - 0.1, 7, 9, ME, "proven", "ON", ME)
NEWER = PeerReport("db2", NEW, NOW - 0.1, 8, 10, NEW, "proven", "OFF", ME)
OFF2 = dataclasses.replace(SAME, receiver="OFF", off_since=NOW - 2.0)
OFF3 = dataclasses.replace(SAME3, receiver="OFF", off_since=NOW - 2.0)
BASE = Facts(lease.Facts(NOW, SEEN, OLD), LONG, frozenset({NEW, THIRD}), (SAME, SAME3))


def local(**changes: object) -> Facts:
    return dataclasses.replace(BASE, local=dataclasses.replace(BASE.local, **changes))


def seen(**changes: object) -> Facts:
    return local(seen=dataclasses.replace(SEEN, **changes))


def reported(*answers: PeerReport, facts: Facts = BASE) -> Facts:
    return dataclasses.replace(facts, reported=answers)


def opened(**changes: object) -> Facts:
    """Return a semi-sync replica that a failover has made writable."""
    return dataclasses.replace(seen(primary_uuid=THIRD, **changes), acknowledgers=frozenset({ME, NEW}))


OFFLINE = {"writable": False, "offline": True}
TABLE = [
    ("a valid lease", local(beat=YOUNG), NOTHING, "lease_young"),
    ("a valid lease, and a newer term", reported(NEWER, facts=local(beat=YOUNG)), NOTHING, "lease_young"),
    (
        "a newer term was there before a heartbeat that was acknowledged",
        reported(dataclasses.replace(NEWER, asked_at=NOW - 0.2), facts=local(beat=YOUNG)),
        NOTHING,
        "contradiction",
    ),
    ("the keeper is stopping", local(stopping=True), NOTHING, "stopping"),
    ("mysqld is down", local(gone="refused"), NOTHING, "server_gone"),
    ("never answered", local(seen=None), NOTHING, "starting"),
    ("no membership record", seen(term=None), NOTHING, "no_term"),
    ("a replica", seen(primary_uuid=NEW, writable=False), NOTHING, "not_primary"),
    (
        "it is being promoted: writable before its record",
        reported(NEWER, facts=seen(primary_uuid=NEW)),
        ASK_PEERS,
        "not_primary",
    ),
    ("being promoted", reported(dataclasses.replace(NEWER, primary_uuid=ME), facts=opened()), ASK_PEERS, "not_primary"),
    ("another was promoted instead", reported(NEWER, facts=opened()), FENCE, "deposed"),
    ("the same, with waiting commits", reported(NEWER, facts=opened(**OFFLINE)), FENCE, "deposed"),
    ("an offline replica", reported(NEWER, facts=opened(**OFFLINE, super_read_only=True)), NOTHING, "not_primary"),
    ("read-only", seen(writable=False), NOTHING, "read_only"),
    ("read-only, and demoted", reported(NEWER, facts=seen(writable=False)), NOTHING, "read_only"),
    ("it hangs", seen(asked_at=NOW - 9.0), ASK_PEERS, "server_silent"),
    ("it hangs, and is demoted", reported(NEWER, facts=seen(asked_at=NOW - 9.0)), ASK_PEERS, "server_silent"),
    ("a replica that hangs", seen(asked_at=NOW - 9.0, primary_uuid=NEW), NOTHING, "server_silent"),
    ("a read-only server that hangs", seen(asked_at=NOW - 9.0, writable=False), NOTHING, "server_silent"),
    ("the lease expired", BASE, END_SESSIONS, "lease_expired"),
    ("no heartbeat for a whole lease", local(beat=None), END_SESSIONS, "no_lease"),
    ("it answers again", dataclasses.replace(BASE, tenure=Tenure(NOW - 1.4, ME, 7)), ASK_PEERS, "lease_expired"),
    ("the keeper started", dataclasses.replace(local(beat=None), tenure=None), ASK_PEERS, "no_lease"),
    (
        "a tenure that starts in the future",
        dataclasses.replace(BASE, tenure=Tenure(NOW + 5, ME, 7)),
        ASK_PEERS,
        "lease_expired",
    ),
    ("no peer answers", reported(), END_SESSIONS, "peers_silent"),
    ("they answered long ago", reported(dataclasses.replace(SAME, asked_at=NOW - 9)), END_SESSIONS, "peers_silent"),
    ("k=1: all but one stopped", reported(OFF2, SAME3), END_SESSIONS, "lease_expired"),
    ("k=1: all stopped", reported(OFF2, OFF3), END_SESSIONS, "frozen"),
    ("k=2 of 2: one stopped", reported(OFF2, SAME3, facts=seen(k=2)), END_SESSIONS, "frozen"),
    (
        "stopped a moment ago",
        reported(OFF2, dataclasses.replace(OFF3, off_since=NOW - 0.5)),
        END_SESSIONS,
        "lease_expired",
    ),
    ("connecting", reported(OFF2, dataclasses.replace(SAME3, receiver="CONNECTING")), END_SESSIONS, "lease_expired"),
    (
        "stopped, and not registered",
        dataclasses.replace(reported(OFF2, OFF3), acknowledgers=frozenset({NEW, "fourth"})),
        END_SESSIONS,
        "lease_expired",
    ),
    (
        "no replica is registered",
        dataclasses.replace(reported(OFF2, OFF3), acknowledgers=frozenset()),
        END_SESSIONS,
        None,
    ),
    ("deposed", reported(NEWER, SAME3), FENCE, "deposed"),
    ("demoted by a revision", reported(dataclasses.replace(NEWER, term=7)), FENCE, "deposed"),
    ("demoted, reported long ago", reported(dataclasses.replace(NEWER, asked_at=NOW - 99)), FENCE, "deposed"),
    ("demoted, and it has just resumed", dataclasses.replace(reported(NEWER), tenure=None), FENCE, "deposed"),
    (
        "demoted, and commits wait for no acknowledgement",
        reported(NEWER, facts=local(beat=dataclasses.replace(YOUNG, source_active=False))),
        FENCE,
        "deposed",
    ),
    ("demoted and offline", reported(NEWER, facts=seen(**OFFLINE)), FENCE, "deposed"),
    ("demoted, offline, read-only", reported(NEWER, facts=seen(**OFFLINE, super_read_only=True)), FENCE, "deposed"),
    ("offline, and not demoted", seen(**OFFLINE), ASK_PEERS, "offline"),
    (
        "a newer record that names us",
        reported(dataclasses.replace(NEWER, primary_uuid=ME)),
        END_SESSIONS,
        "lease_expired",
    ),
    (
        "a newer record that names another, and a yet newer one that names us",
        reported(NEWER, dataclasses.replace(SAME3, term=9, revision=11)),
        END_SESSIONS,
        "lease_expired",
    ),
    ("the same record, naming another", reported(dataclasses.replace(NEWER, term=7, revision=9)), END_SESSIONS, None),
    ("an older record, naming another", reported(dataclasses.replace(NEWER, term=6, revision=8)), END_SESSIONS, None),
    ("a peer without a membership record", reported(PeerReport("db2", NEW, NOW - 0.1)), END_SESSIONS, "lease_expired"),
    (
        "semi-sync was switched off",
        local(beat=dataclasses.replace(YOUNG, source_active=False)),
        ASK_PEERS,
        "not_acknowledged",
    ),
    (
        "semi-sync was switched off, and a large transaction delays the heartbeat",
        local(beat=dataclasses.replace(YOUNG, source_active=False, sent_at=NOW - 30)),
        ASK_PEERS,
        "not_acknowledged",
    ),
]


@pytest.mark.parametrize(("facts", "action", "code"), [row[1:] for row in TABLE], ids=[row[0] for row in TABLE])
def test_decision_table(facts: Facts, action: str, code: str | None) -> None:
    decision = decide(facts, TIMING)
    assert decision.action == action
    assert code is None or decision.code == code
    assert decision.text


def test_demotion_names_the_peer_and_the_term() -> None:
    decision = decide(reported(NEWER, SAME3), TIMING)
    assert decision.deposed_by == NEWER
    assert "db2 has term 8.10, which names new as primary" in decision.text
    assert (decision.term, decision.revision) == (7, 9)


def test_frozen_decision_names_the_stopped_receivers() -> None:
    assert "db2, db3 are stopped" in decide(reported(OFF2, OFF3), TIMING).text


def test_primary_tenure_is_tracked() -> None:
    started = fence_plan.tenure(lease.Facts(NOW, SEEN, None), TIMING, None)
    assert started == Tenure(NOW, ME, 7)
    later = lease.Facts(NOW + 0.5, dataclasses.replace(SEEN, asked_at=NOW + 0.5), OLD)
    assert fence_plan.tenure(later, TIMING, started) == started
    hung = lease.Facts(NOW + 3.0, SEEN, OLD)
    assert fence_plan.tenure(hung, TIMING, started) is None
    closed = dataclasses.replace(later, seen=dataclasses.replace(SEEN, asked_at=NOW + 0.5, writable=False))
    assert fence_plan.tenure(closed, TIMING, started) is None
    for other in ({"term": 8}, {"server_uuid": NEW, "primary_uuid": NEW}):
        facts = dataclasses.replace(later, seen=dataclasses.replace(SEEN, asked_at=NOW + 0.5, **other))
        found = fence_plan.tenure(facts, TIMING, started)
        assert found is not None and found.since == NOW + 0.5


@pytest.mark.parametrize(
    ("action", "changes", "holds"),
    [
        (END_SESSIONS, {}, True),
        (END_SESSIONS, {"revision": 10}, False),
        (END_SESSIONS, {"term": 8}, False),
        (END_SESSIONS, {"primary_uuid": NEW}, False),
        (END_SESSIONS, {"writable": False}, False),
        (END_SESSIONS, OFFLINE, False),
        (FENCE, {}, True),
        (FENCE, OFFLINE, True),
        (FENCE, {"writable": False, "super_read_only": True}, False),
        (FENCE, {"revision": 10, "term": 8, "primary_uuid": NEW}, False),
    ],
)
def test_decision_is_rechecked_before_acting(action: str, changes: dict[str, object], holds: bool) -> None:
    decision = Decision(action, "x", "x", 7, 9)
    assert fence_plan.still_holds(decision, dataclasses.replace(SEEN, **changes)) is holds


# --- invariants ------------------------------------------------------------------------------------------------------
uuids = st.sampled_from([ME, ME, ME, NEW])
times = st.sampled_from([NOW, NOW - 0.1, NOW - 1.4, NOW - 1.6, NOW - 60, NOW + 1])
all_seen = st.builds(
    LocalStatus,
    asked_at=times,
    server_uuid=uuids,
    writable=st.sampled_from([True, True, False]),
    term=st.sampled_from([7, 7, 7, 8, None]),
    revision=st.integers(8, 11),
    primary_uuid=uuids,
    k=st.integers(0, 2),
    offline=st.booleans(),
    super_read_only=st.booleans(),
)
all_beats = st.builds(
    Beat,
    sent_at=times,
    server_uuid=uuids,
    term=st.sampled_from([7, 7, 8]),
    source_active=st.sampled_from([True, True, False]),
)
all_heard = st.lists(
    st.builds(
        PeerReport,
        name=st.sampled_from(["db2", "db3"]),
        server_uuid=st.sampled_from([NEW, THIRD]),
        asked_at=times,
        term=st.integers(6, 9),
        revision=st.integers(8, 12),
        primary_uuid=st.sampled_from([ME, NEW, THIRD, ""]),
        receiver=st.sampled_from(["ON", "CONNECTING", "OFF"]),
        off_since=st.one_of(st.none(), times),
    ),
    max_size=3,
).map(tuple)
cases = st.builds(
    Facts,
    local=st.builds(
        lease.Facts,
        now=st.just(NOW),
        seen=st.one_of(st.none(), all_seen, all_seen, all_seen),
        beat=st.one_of(st.none(), all_beats, all_beats),
        gone=st.sampled_from(["", "", "", "refused"]),
        stopping=st.sampled_from([False, False, False, True]),
    ),
    tenure=st.one_of(st.none(), st.builds(Tenure, times, st.just(ME), st.just(7))),
    acknowledgers=st.sampled_from([frozenset(), frozenset({NEW}), frozenset({NEW, THIRD}), frozenset({ME, THIRD})]),
    reported=all_heard,
)


def violated(facts: Facts, decision: Decision) -> str:
    """Return the guarantee that the decision violates. Written from the guarantees, not from the code."""
    s, b, now = facts.local.seen, facts.local.beat, facts.local.now
    if not decision.code or not decision.text:
        return "gave no reason"
    if decision.action not in (NOTHING, ASK_PEERS, END_SESSIONS, FENCE):
        return "returned an unknown action"
    if decision.action == NOTHING:
        return ""
    if facts.local.stopping or facts.local.gone or s is None:
        return "acted on a server that is down"
    if s.term is None:
        return "acted on a server without a record"
    if s.primary_uuid != s.server_uuid:
        opened = s.writable or not s.super_read_only
        half_promoted = decision.action == FENCE and s.server_uuid in facts.acknowledgers
        if not opened or not (half_promoted or decision.action == ASK_PEERS):
            return "acted on a server that its own record does not name"
    if not s.writable and not s.offline:
        return "acted on a server that is read-only"
    leased = (
        b is not None
        and s.primary_uuid == s.server_uuid
        and (b.server_uuid, b.term) == (s.server_uuid, s.term)
        and 0 <= now - b.sent_at <= TIMING.lease
        and (s.k == 0 or (b.source_active and b.wait_count >= s.k))
        and s.writable
        and 0 <= now - s.asked_at <= TIMING.lease
    )
    if leased:
        return "acted with a valid lease"
    if decision.action == ASK_PEERS:
        return ""
    if not 0 <= now - s.asked_at <= TIMING.lease:
        return "acted on a server that does not answer"
    newest = max((h for h in facts.reported), key=lambda h: (h.term, h.revision), default=None)
    demoted = (
        newest is not None
        and (newest.term, newest.revision) > (s.term, s.revision)
        and newest.primary_uuid not in ("", s.server_uuid)
    )
    if decision.action == FENCE:
        return "" if demoted else "fenced a server that was not demoted"
    if demoted:
        return "left a demoted server unfenced"
    if not s.writable:
        return "ended sessions on a server that takes no writes"
    if facts.tenure is None or not now - facts.tenure.since >= TIMING.lease:
        return "did not wait for the heartbeat"
    return ""


Decide = Callable[[Facts, Timing], Decision]


@settings(max_examples=1000)
@given(cases)
@example(BASE)
@example(reported(NEWER))
@example(local(seen=dataclasses.replace(SEEN, primary_uuid=NEW, k=0), beat=dataclasses.replace(OLD, sent_at=NOW)))
def test_no_decision_violates_a_guarantee(facts: Facts) -> None:
    assert violated(facts, decide(facts, TIMING)) == ""


def _changed(change: Callable[[Facts], Facts]) -> Decide:
    return lambda facts, timing: decide(change(facts), timing)


def _seen(facts: Facts, **changes: object) -> Facts:
    now = facts.local.seen and dataclasses.replace(facts.local.seen, **changes)
    return dataclasses.replace(facts, local=dataclasses.replace(facts.local, seen=now))


def _instead(action: str, other: str, code: str = "") -> Decide:
    def mutant(facts: Facts, timing: Timing) -> Decision:
        decision = decide(facts, timing)
        hit = decision.action == action and code in ("", decision.code)
        return dataclasses.replace(decision, action=other) if hit else decision

    return mutant


MUTANTS: dict[str, Decide] = {
    "the lease is ignored": _changed(lambda f: dataclasses.replace(f, local=dataclasses.replace(f.local, beat=None))),
    "a stop is not noticed": _changed(
        lambda f: dataclasses.replace(f, local=dataclasses.replace(f.local, stopping=False))
    ),
    "a dead mysqld is not noticed": _changed(
        lambda f: dataclasses.replace(f, local=dataclasses.replace(f.local, gone=""))
    ),
    "an old answer is as good as a new one": _changed(lambda f: _seen(f, asked_at=NOW)),
    "the primary in the record is ignored": _changed(
        lambda f: _seen(f, primary_uuid=f.local.seen.server_uuid) if f.local.seen else f
    ),
    "a read-only server is fenced, too": _changed(lambda f: _seen(f, writable=True)),
    "any newer record demotes": _changed(
        lambda f: dataclasses.replace(f, reported=tuple(dataclasses.replace(h, primary_uuid=NEW) for h in f.reported))
    ),
    "any record demotes": _changed(
        lambda f: dataclasses.replace(f, reported=tuple(dataclasses.replace(h, term=h.term + 5) for h in f.reported))
    ),
    "the first peer is trusted": _changed(lambda f: dataclasses.replace(f, reported=f.reported[:1])),
    "no peer is trusted": _changed(lambda f: dataclasses.replace(f, reported=())),
    "the heartbeat is not waited for": _changed(lambda f: dataclasses.replace(f, tenure=LONG)),
    "stopped receivers demote": _instead(END_SESSIONS, FENCE, "frozen"),
    "unreachable peers demote": _instead(END_SESSIONS, FENCE, "peers_silent"),
    "a server that is manually offline is fenced": _instead(ASK_PEERS, FENCE, "offline"),
    "a lease in contradiction is fenced": _instead(NOTHING, FENCE, "contradiction"),
    "a fenced server is opened": _instead(FENCE, "open"),
}


@pytest.mark.parametrize("mutant", MUTANTS.values(), ids=MUTANTS.keys())
def test_invariants_catch_a_broken_decision(mutant: Decide) -> None:
    caught = {violated(facts, mutant(facts, TIMING)) for _name, facts, *_expected in TABLE} - {""}
    assert caught, "the invariants do not notice this mutant"


def test_invariants_accept_the_real_decision() -> None:
    for _name, facts, *_expected in TABLE:
        assert violated(facts, decide(facts, TIMING)) == ""
