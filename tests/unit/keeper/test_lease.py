# SPDX-License-Identifier: GPL-3.0-or-later
"""The lease decision, tested by tables, by invariants over hypothesis inputs, and by mutants: deliberately broken
copies of the decision that the invariants must catch.
"""

from __future__ import annotations

import dataclasses
import math
from collections.abc import Callable

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import lease
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.lease import (
    HOLD,
    NOTHING,
    PROBE,
    PROBE_MAX_AGE,
    RELEASE,
    RENEW,
    TAKE,
    WAIT,
    AddressState,
    Beat,
    Decision,
    Facts,
    LocalStatus,
    Probe,
    Timing,
    decide,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.lease_quorum import Confirmation
from hypothesis import example, given, settings
from hypothesis import strategies as st

TIMING = Timing()
NOW = 1000.0
ME, OTHER = "me", "other"
SEEN = LocalStatus(asked_at=NOW - 0.02, server_uuid=ME, writable=True, term=7, revision=9, primary_uuid=ME, k=1)
BEAT = Beat(sent_at=NOW - 0.1, server_uuid=ME, term=7, sequence=3)
FACTS = Facts(now=NOW, seen=SEEN, beat=BEAT)
CLEAN = Probe(started_at=NOW - 0.07)
VOUCHED = Confirmation(at=NOW - 0.05, server_uuid=ME, revision=9, by=("db2",))
LATE = dataclasses.replace(FACTS, beat=dataclasses.replace(BEAT, sent_at=NOW - 30), confirmation=VOUCHED)
FREE, HELD = AddressState(probe=CLEAN), AddressState(held=True, renewed_from=BEAT.sent_at)


def seen(**changes: object) -> Facts:
    return dataclasses.replace(FACTS, seen=dataclasses.replace(SEEN, **changes))


def beat(**changes: object) -> Facts:
    return dataclasses.replace(FACTS, beat=dataclasses.replace(BEAT, **changes))


def late(beat: dict[str, object] | None = None, **changes: object) -> Facts:
    """Return facts with a heartbeat that is half a minute overdue, and replicas that confirm the lease."""
    facts = dataclasses.replace(LATE, confirmation=dataclasses.replace(VOUCHED, **changes))
    return dataclasses.replace(facts, beat=dataclasses.replace(facts.beat, **(beat or {})))


TABLE = [
    ("the keeper is stopping", dataclasses.replace(FACTS, stopping=True), "stopping", NOTHING, RELEASE),
    ("mysqld is down", dataclasses.replace(FACTS, gone="refused"), "server_gone", NOTHING, RELEASE),
    ("never answered", Facts(now=NOW), "starting", NOTHING, RELEASE),
    ("unreachable for longer than the lease", seen(asked_at=NOW - 1.51), "server_silent", NOTHING, RELEASE),
    ("answered in the future", seen(asked_at=NOW + 0.01), "server_silent", NOTHING, RELEASE),
    ("no membership record", seen(term=None), "no_term", NOTHING, RELEASE),
    ("the term names another", seen(primary_uuid=OTHER), "not_primary", NOTHING, RELEASE),
    ("read-only", seen(writable=False), "read_only", NOTHING, RELEASE),
    ("no heartbeat yet", dataclasses.replace(FACTS, beat=None), "no_lease", WAIT, RELEASE),
    ("heartbeat of an older term", beat(term=6), "no_lease", WAIT, RELEASE),
    ("heartbeat of a newer term", beat(term=8), "no_lease", WAIT, RELEASE),
    ("heartbeat of another server", beat(server_uuid=OTHER), "no_lease", WAIT, RELEASE),
    ("lease expired", beat(sent_at=NOW - 1.51), "lease_expired", WAIT, RELEASE),
    ("lease from the future", beat(sent_at=NOW + 0.01), "lease_expired", WAIT, RELEASE),
    ("semi-sync off", beat(source_active=False), "not_acknowledged", WAIT, RELEASE),
    ("semi-sync off, and late", beat(source_active=False, sent_at=NOW - 30), "not_acknowledged", WAIT, RELEASE),
    ("waited for fewer than k, and late", beat(wait_count=0, sent_at=NOW - 30), "lease_expired", WAIT, RELEASE),
    ("waited for fewer than k", dataclasses.replace(seen(k=2)), "not_acknowledged", WAIT, RELEASE),
    ("entitled", FACTS, "lease_young", TAKE, HOLD),
    ("entitled, and the next heartbeat is nearly overdue", beat(sent_at=NOW - 1.0), "lease_young", TAKE, HOLD),
    (
        "k=0 asks for no acknowledgement",
        dataclasses.replace(seen(k=0), beat=dataclasses.replace(BEAT, source_active=False)),
        "lease_young",
        TAKE,
        HOLD,
    ),
    ("no commit returns, and k replicas confirm", LATE, "lease_vouched", WAIT, RENEW),
    ("the replicas confirmed longer ago than the lease", late(at=NOW - 1.51), "lease_expired", WAIT, RELEASE),
    ("the replicas confirm in the future", late(at=NOW + 0.01), "lease_expired", WAIT, RELEASE),
    ("the replicas were counted under another record", late(revision=8), "lease_expired", WAIT, RELEASE),
    ("the replicas have another source", late(server_uuid=OTHER), "lease_expired", WAIT, RELEASE),
    ("the replicas confirm, and this term had no heartbeat", late(beat={"term": 6}), "no_lease", WAIT, RELEASE),
    (
        "the replicas confirm, and semi-sync was off",
        late(beat={"source_active": False}),
        "not_acknowledged",
        WAIT,
        RELEASE,
    ),
    (
        "the replicas confirm, and mysqld is down",
        dataclasses.replace(LATE, gone="refused"),
        "server_gone",
        NOTHING,
        RELEASE,
    ),
    (
        "the replicas confirm, and the server is unreachable",
        dataclasses.replace(LATE, seen=dataclasses.replace(SEEN, asked_at=NOW - 1.51)),
        "server_silent",
        NOTHING,
        RELEASE,
    ),
]


@pytest.mark.parametrize(("facts", "code", "free", "held"), [row[1:] for row in TABLE], ids=[row[0] for row in TABLE])
def test_decision_table(facts: Facts, code: str, free: str, held: str) -> None:
    without, with_it = decide(facts, FREE, TIMING), decide(facts, HELD, TIMING)
    # Confirmation by k semi-sync replicas is enough to keep the VIP, but not to take it.
    why = "lease_overdue" if code == "lease_vouched" else code
    assert (without.code, without.action, with_it.code, with_it.action) == (why, free, code, held)
    assert without.text and with_it.text


@pytest.mark.parametrize(
    ("address", "action", "code"),
    [
        (AddressState(), PROBE, "lease_young"),
        (AddressState(probe=Probe(NOW - 0.02)), WAIT, "lease_young"),
        (AddressState(probe=Probe(NOW - 0.061)), TAKE, "lease_young"),
        (AddressState(probe=Probe(NOW - 0.17)), PROBE, "lease_young"),
        (AddressState(probe=Probe(NOW + 5.0)), PROBE, "lease_young"),
        (AddressState(probe=Probe(NOW - 0.02, "02:00"), conflict_since=NOW), WAIT, "lease_young"),
        (AddressState(probe=Probe(NOW - 0.061, "02:00"), conflict_since=NOW - 0.1), PROBE, "stranger"),
        (AddressState(probe=Probe(NOW - 0.061, "02:00"), conflict_since=NOW - 3.6), WAIT, "stranger_stays"),
        (AddressState(probe=Probe(NOW - 0.51, "02:00"), conflict_since=NOW - 3.6), PROBE, "stranger_stays"),
        (AddressState(held=True, renewed_from=NOW - 0.6), RENEW, "lease_young"),
        (AddressState(held=True, renewed_from=BEAT.sent_at, rival_at=NOW), HOLD, "lease_young"),
    ],
)
def test_action_with_a_valid_lease(address: AddressState, action: str, code: str) -> None:
    decision = decide(FACTS, address, TIMING)
    assert (decision.action, decision.code) == (action, code)


@pytest.mark.parametrize(
    ("rival_at", "sent_at", "action"),
    [
        (NOW, NOW - 1.2, RELEASE),
        (NOW, NOW - 0.9, HOLD),
        (NOW - 1.3, NOW - 1.2, HOLD),
    ],
    ids=["our heartbeat is overdue", "it is not overdue", "it was acknowledged after the rival's announcement"],
)
def test_rival_wins_only_against_an_overdue_lease(rival_at: float, sent_at: float, action: str) -> None:
    address = AddressState(held=True, renewed_from=sent_at, rival_at=rival_at, rival="02:00")
    facts = beat(sent_at=sent_at)
    assert decide(facts, address, TIMING).action == action
    free = dataclasses.replace(address, held=False, probe=CLEAN)
    assert action == HOLD or decide(facts, free, TIMING).action == WAIT, "nor is it taken back"


def test_overdue_lease_keeps_the_vip_but_does_not_take_it() -> None:
    facts = beat(sent_at=NOW - 1.4)
    assert decide(facts, HELD, TIMING).action == HOLD
    decision = decide(facts, FREE, TIMING)
    assert (decision.action, decision.code) == (WAIT, "lease_overdue")


def test_candidate_probes_once_while_its_heartbeat_is_in_flight() -> None:
    facts = dataclasses.replace(FACTS, beat=None)
    assert decide(facts, AddressState(), TIMING).action == PROBE
    assert decide(facts, AddressState(probe=Probe(NOW - 100)), TIMING).action == WAIT


@pytest.mark.parametrize(
    ("facts", "asks"),
    [
        (FACTS, False),
        (beat(sent_at=NOW - 0.59), False),
        (beat(sent_at=NOW - 0.61), True),
        (LATE, True),
        (beat(sent_at=NOW - 9), True),
        (late(beat={"term": 6}), False),
        (dataclasses.replace(FACTS, beat=None), False),
        (dataclasses.replace(LATE, gone="refused"), False),
    ],
)
def test_semi_sync_replicas_are_polled_while_a_heartbeat_is_late(facts: Facts, asks: bool) -> None:
    assert lease.should_poll_replicas(facts, TIMING) is asks


@pytest.mark.parametrize(
    ("facts", "term"),
    [(FACTS, 7), (seen(writable=False), None), (seen(primary_uuid=OTHER), None), (seen(asked_at=NOW - 2), None)],
)
def test_only_the_primary_writes_heartbeats(facts: Facts, term: int | None) -> None:
    assert lease.heartbeat_term(facts, TIMING) == term


@given(age=st.floats(-10, 1.5), lease_s=st.floats(0.2, 30))
def test_kernel_lifetime_ends_within_a_second_after_the_lease(age: float, lease_s: float) -> None:
    timing = Timing(lease=lease_s)
    seconds = lease.kernel_lifetime(NOW, NOW - age, timing)
    assert seconds >= 1
    elapsed = max(age, 0.0)
    if elapsed <= lease_s:
        assert lease_s - 1e-6 <= elapsed + seconds <= lease_s + 1.0 + 1e-6
        assert elapsed + seconds + lease.KERNEL_LATENESS <= timing.kernel_bound + 1e-6


@pytest.mark.parametrize(
    ("changes", "word"),
    [
        ({"tick": 0.0}, "tick"),
        ({"lease": math.nan}, "lease"),
        ({"tick": 0.6}, "tick"),
        ({"heartbeat_interval": 0.75}, "one late heartbeat"),
        ({"failover_notice": 1.52}, "failover_notice"),
        ({"probe_wait": 1.1}, "probe_wait"),
    ],
)
def test_inconsistent_timing_is_refused(changes: dict[str, float], word: str) -> None:
    found = lease.problems(dataclasses.replace(TIMING, **changes))
    assert found
    assert any(word in problem for problem in found)


def test_default_timing_is_consistent() -> None:
    assert lease.problems(TIMING) == ()
    assert (TIMING.bound, TIMING.kernel_bound) == (1.52, 3.5)


# --- invariants -------------------------------------------------------------------------------------------------------
times = st.one_of(
    st.floats(NOW - 4, NOW + 2),
    st.sampled_from([NOW, NOW - 1.5, NOW - 1.51, NOW + 1e-6, -math.inf, math.inf, NOW - 1e9, NOW + 1e9]),
)
uuids = st.sampled_from([ME, OTHER])
macs = st.sampled_from(["", "02:00:00:00:00:01"])
all_seen = st.builds(
    LocalStatus,
    asked_at=times,
    server_uuid=uuids,
    writable=st.booleans(),
    term=st.one_of(st.none(), st.integers(6, 8)),
    revision=st.integers(0, 3),
    primary_uuid=uuids,
    k=st.integers(0, 2),
)
all_beats = st.builds(
    Beat,
    sent_at=times,
    server_uuid=uuids,
    term=st.integers(6, 8),
    source_active=st.booleans(),
    wait_count=st.integers(0, 2),
)
all_vouched = st.one_of(
    st.none(), st.builds(Confirmation, at=times, server_uuid=uuids, revision=st.sampled_from([0, 1, 1, 1, 2]))
)
all_facts = st.builds(
    Facts,
    now=st.just(NOW),
    seen=st.one_of(st.none(), all_seen),
    beat=st.one_of(st.none(), all_beats),
    gone=st.sampled_from(["", "", "refused"]),
    stopping=st.booleans(),
    confirmation=all_vouched,
)
# Half of the cases are nearly valid, because broken decisions show when all but one condition hold.
nearly = st.builds(
    lambda s, b, stopping, gone, confirmation: Facts(NOW, s, b, gone, stopping, confirmation),
    st.builds(
        lambda at, uuid, writable, term, primary, k: LocalStatus(at, uuid, writable, term, 1, primary, k),
        st.one_of(st.just(NOW), times),
        st.sampled_from([ME, ME, ME, OTHER]),
        st.sampled_from([True, True, True, False]),
        st.sampled_from([7, 7, 7, 8, None]),
        st.sampled_from([ME, ME, ME, OTHER]),
        st.sampled_from([1, 1, 2]),
    ),
    st.builds(
        lambda at, uuid, term, active, count: Beat(at, uuid, term, 1, active, count),
        st.one_of(st.just(NOW), times),
        st.sampled_from([ME, ME, ME, OTHER]),
        st.sampled_from([7, 7, 7, 6]),
        st.sampled_from([True, True, True, False]),
        st.sampled_from([2, 2, 1, 0]),
    ),
    st.sampled_from([False, False, False, True]),
    st.sampled_from(["", "", "", "refused"]),
    all_vouched,
)
probes = st.one_of(st.none(), st.builds(Probe, st.one_of(st.floats(NOW - 0.3, NOW + 0.1), times), macs))
addresses = st.builds(
    AddressState,
    held=st.booleans(),
    renewed_from=times,
    probe=probes,
    rival_at=st.one_of(st.none(), times),
    rival=macs,
    conflict_since=st.one_of(st.none(), times),
)
cases = st.tuples(st.one_of(nearly, all_facts), addresses)


def violated(facts: Facts, address: AddressState, decision: Decision) -> str:
    """Return the guarantee that the decision violates. Written from the guarantees, not from the code."""
    action, s, b, now = decision.action, facts.seen, facts.beat, facts.now
    if action in (TAKE, HOLD, RENEW):
        if facts.stopping or facts.gone or s is None or b is None:
            return "held without an answer or a heartbeat"
        v = facts.confirmation
        said = v is not None and (v.server_uuid, v.revision) == (s.server_uuid, s.revision)
        followed = said and 0 <= now - v.at <= TIMING.lease
        if not (0 <= now - b.sent_at <= TIMING.lease or followed):
            return "held with an expired lease"
        if not 0 <= now - s.asked_at <= TIMING.lease:
            return "held on an answer that is too old"
        if s.term is None or s.primary_uuid != s.server_uuid:
            return "held though the newest term names another"
        if b.term != s.term or b.server_uuid != s.server_uuid:
            return "held for another term or server"
        if not s.writable:
            return "held while not writable"
        if s.k and not (b.source_active and b.wait_count >= s.k):
            return "held without an acknowledgement"
    if action == TAKE and b is not None:
        probe = address.probe
        if address.held or probe is None or probe.other_mac:
            return "taken without a probe, or from another host"
        if not TIMING.probe_wait - 1e-9 <= now - probe.started_at <= TIMING.probe_wait + PROBE_MAX_AGE:
            return "taken on a probe that is not over, or too old"
        if not 0 <= now - b.sent_at <= TIMING.doubt_after:
            return "taken on a lease that is overdue, or on a replica confirmation"
    if address.held and action not in (HOLD, RENEW, RELEASE):
        return "forgot that it holds the address"
    if not address.held and action in (HOLD, RENEW, RELEASE):
        return "released what it does not hold"
    if not decision.code or not decision.text:
        return "gave no reason"
    return ""


Decide = Callable[[Facts, AddressState, Timing], Decision]


@settings(max_examples=600)
@given(cases)
@example((FACTS, HELD))
@example((FACTS, FREE))
def test_no_decision_violates_a_guarantee(case: tuple[Facts, AddressState]) -> None:
    facts, address = case
    assert violated(facts, address, decide(facts, address, TIMING)) == ""


def _with_facts(change: Callable[[Facts], Facts]) -> Decide:
    return lambda facts, address, timing: decide(change(facts), address, timing)


def _with_address(change: Callable[[AddressState], AddressState]) -> Decide:
    return lambda facts, address, timing: decide(facts, change(address), timing)


def _beat(facts: Facts, **changes: object) -> Facts:
    return dataclasses.replace(facts, beat=facts.beat and dataclasses.replace(facts.beat, **changes))


def _vouched(facts: Facts, **changes: object) -> Facts:
    return dataclasses.replace(
        facts, confirmation=facts.confirmation and dataclasses.replace(facts.confirmation, **changes)
    )


def _seen(facts: Facts, **changes: object) -> Facts:
    return dataclasses.replace(facts, seen=facts.seen and dataclasses.replace(facts.seen, **changes))


# The valid case, and cases with one condition violated, which is where a broken decision shows.
ONE_WRONG = [FACTS, beat(sent_at=NOW - 2.5), *(row[1] for row in TABLE)]
ADDRESSES = [
    FREE,
    HELD,
    AddressState(),
    AddressState(probe=Probe(NOW - 0.01)),
    AddressState(probe=Probe(NOW - 0.07, "02:00:00:00:00:01")),
    AddressState(probe=Probe(NOW - 9.0)),
]

MUTANTS: dict[str, Decide] = {
    "the lease never ends": _with_facts(lambda f: _beat(f, sent_at=f.now)),
    "the lease is counted from the commit's return": _with_facts(
        lambda f: _beat(f, sent_at=min(f.beat.sent_at + 1, f.now) if f.beat else 0)
    ),
    "a lease from the future is valid": _with_facts(
        lambda f: _beat(f, sent_at=min(f.beat.sent_at, f.now) if f.beat else 0)
    ),
    "an old answer is as good as a new one": _with_facts(lambda f: _seen(f, asked_at=f.now)),
    "the heartbeat's term is ignored": _with_facts(
        lambda f: _beat(f, term=f.seen.term) if f.seen and f.seen.term else f
    ),
    "the heartbeat's server is ignored": _with_facts(
        lambda f: _beat(f, server_uuid=f.seen.server_uuid) if f.seen else f
    ),
    "the primary of the term is ignored": _with_facts(
        lambda f: _seen(f, primary_uuid=f.seen.server_uuid) if f.seen else f
    ),
    "writability is ignored": _with_facts(lambda f: _seen(f, writable=True)),
    "semi-sync is ignored": _with_facts(lambda f: _beat(f, source_active=True)),
    "the count of acknowledgements is ignored": _with_facts(lambda f: _beat(f, wait_count=9)),
    "a dead mysqld is not noticed": _with_facts(lambda f: dataclasses.replace(f, gone="")),
    "a stop is not noticed": _with_facts(lambda f: dataclasses.replace(f, stopping=False)),
    "a replica confirmation never expires": _with_facts(lambda f: _vouched(f, at=f.now)),
    "the record revision is ignored": _with_facts(lambda f: _vouched(f, revision=f.seen.revision) if f.seen else f),
    "the replicas' source is ignored": _with_facts(
        lambda f: _vouched(f, server_uuid=f.seen.server_uuid) if f.seen else f
    ),
    "a replica confirmation counts as a heartbeat": _with_facts(
        lambda f: _beat(f, sent_at=f.confirmation.at) if f.confirmation else f
    ),
    "another host's answer is ignored": _with_address(
        lambda a: dataclasses.replace(a, probe=a.probe and dataclasses.replace(a.probe, other_mac=""))
    ),
    "a probe is always over": _with_address(
        lambda a: dataclasses.replace(a, probe=a.probe and dataclasses.replace(a.probe, started_at=NOW - 0.07))
    ),
    "what is held is forgotten": _with_address(lambda a: dataclasses.replace(a, held=False)),
    "everything is held": _with_address(lambda a: dataclasses.replace(a, held=True)),
}


@pytest.mark.parametrize("mutant", MUTANTS.values(), ids=MUTANTS.keys())
def test_invariants_catch_a_broken_decision(mutant: Decide) -> None:
    caught = {
        violated(facts, address, mutant(facts, address, TIMING)) for facts in ONE_WRONG for address in ADDRESSES
    } - {""}
    assert caught, "the invariants do not notice this mutant"


def test_invariants_accept_the_real_decision() -> None:
    for facts in ONE_WRONG:
        for address in ADDRESSES:
            assert violated(facts, address, decide(facts, address, TIMING)) == ""


@given(st.lists(st.floats(-5, 5), max_size=30), st.floats(0, 3))
def test_clock_jump_never_extends_a_lease(jumps: list[float], start: float) -> None:
    """Whatever the clock does, a held VIP is covered by a heartbeat that is recent on that same clock."""
    now, address = NOW + start, HELD
    for jump in jumps:
        now += jump
        decision = decide(dataclasses.replace(FACTS, now=now), address, TIMING)
        assert (decision.action == RELEASE) == address.held or 0 <= now - BEAT.sent_at <= TIMING.lease
        if decision.action == RELEASE:
            address = dataclasses.replace(address, held=False, probe=None)
