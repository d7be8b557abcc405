# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a complete proof holds, and that without any one fact it fails and names the missing claim."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Callable, Sequence

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    CONNECTING,
    OFF,
    ON,
    OutOfBandHeartbeat,
    ReceiverCheckpoint,
    ServerState,
    TermRow,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import proof as proofs
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.proof import (
    CLAIMS,
    PROVEN,
    UNPROVEN,
    Fact,
    Proof,
    collect_proof_facts,
    prove,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.semi_sync_report import (
    SemiSyncReport as Judgement,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.semi_sync_report import evaluate_heartbeat

from .situations import GOOD_SETTINGS, NOW, beat, frozen, gtids, receiver, replica, term, uuid


@dataclasses.dataclass(frozen=True)
class Case:
    """A failover at the time of the proof, with the minimum of stopped receivers; the elected server is first."""

    row: TermRow
    held: tuple[ServerState, ...]

    @property
    def elected(self) -> ServerState:
        return self.held[0]

    @property
    def testimony(self) -> Judgement:
        return evaluate_heartbeat(self.row, self.elected, self.held)

    def facts(self) -> tuple[Fact, ...]:
        return collect_proof_facts(self.row, self.elected, self.held, self.testimony, at=NOW)

    def prove(self, facts: Sequence[Fact] | None = None) -> Proof:
        return prove(self.row, self.elected, self.held, self.testimony, self.facts() if facts is None else facts)

    def but(self, number: int, **changes: object) -> Case:
        """Return the same case with one server changed."""
        held = tuple(dataclasses.replace(s, **changes) if s.name == f"db{number}" else s for s in self.held)
        return dataclasses.replace(self, held=held)


def case(size: int = 3, k: int = 1) -> Case:
    row = term(size, k)
    required = row.n - min(k, 2) + 1
    return Case(row, tuple(frozen(row, number) for number in range(2, 2 + required)))


SIZES = [(2, 1), (3, 1), (3, 2), (4, 1), (4, 2), (4, 3), (5, 2)]
FACTS = [(size, k, index) for size, k in SIZES for index in range(len(case(size, k).facts()))]


@pytest.mark.parametrize(("size", "k"), SIZES)
def test_a_complete_situation_is_proven(size: int, k: int) -> None:
    proven = case(size, k).prove()
    assert (proven.zero_loss, proven.missing) == (PROVEN, ())
    assert (proven.n, proven.k, proven.required) == (size - 1, k, size - min(k, 2))
    assert len(proven.frozen) == proven.required
    assert {fact.claim for fact in proven.facts} == set(CLAIMS)


@pytest.mark.parametrize(("size", "k", "index"), FACTS)
def test_without_any_one_fact_the_result_is_unproven_and_names_its_claim(size: int, k: int, index: int) -> None:
    facts = list(case(size, k).facts())
    taken = facts.pop(index)
    unproven = case(size, k).prove(facts)
    assert unproven.zero_loss == UNPROVEN
    assert taken.claim in {item.claim for item in unproven.missing}
    assert all(item.code and item.message and item.next_step for item in unproven.missing)


def test_every_fact_has_server_time_and_value() -> None:
    for fact in case(4, 2).facts():
        assert fact.server_uuid in {uuid(number) for number in range(1, 5)}
        assert fact.at == NOW
        assert fact.value


# For each claim, situations in which it does not hold and gather() must omit it. The number identifies the server.
NOT_GATHERED: dict[str, dict[str, tuple[Callable[[], Case], int]]] = {
    "registered": {
        "the elected server has no membership record": (lambda: case().but(2, term=None), 2),
        "it holds another revision": (lambda: case().but(2, term=term(revision=2)), 2),
    },
    "frozen": {
        "its receiver runs": (lambda: case().but(3, receiver=receiver()), 3),
        "its receiver is only connecting, and would acknowledge if the old primary resumed": (
            lambda: case().but(3, receiver=receiver(state=CONNECTING)),
            3,
        ),
        "it is connecting, and its source UUID is not known yet": (
            lambda: case().but(3, receiver=receiver(state=CONNECTING, source_uuid="")),
            3,
        ),
        "it tries to connect to an address where another server was last": (
            lambda: case().but(3, receiver=receiver(state=CONNECTING, source_uuid=uuid(4))),
            3,
        ),
        "its receiver runs and its source is unknown": (
            lambda: case().but(3, receiver=receiver(state=ON, source_uuid="")),
            3,
        ),
    },
    "kept": {
        "it discards relay logs at a restart": (
            lambda: case().but(3, settings={**GOOD_SETTINGS, "relay_log_recovery": "ON"}),
            3,
        ),
        "it acknowledged before the disk had it": (
            lambda: case().but(3, settings={**GOOD_SETTINGS, "sync_relay_log": "10000"}),
            3,
        ),
        "nothing is known of its settings": (lambda: case().but(3, settings={}), 3),
    },
    "testified": {
        "semi-sync was off": (lambda: case().but(2, heartbeats=(beat(term(), source_active=False),)), 1),
        "there is no heartbeat": (lambda: case().but(2, heartbeats=()), 1),
    },
    "contains": {
        "it received what the elected one did not": (
            lambda: case().but(3, receiver=receiver(state=OFF, retrieved=gtids("1:1-101"))),
            3,
        ),
        "it executed what the elected one did not": (lambda: case().but(3, executed=gtids("1:1-100,3:1")), 3),
    },
    "applied": {
        "the elected server has not executed all it received": (
            lambda: case().but(2, executed=gtids("1:1-99")),
            2,
        ),
    },
}


@pytest.mark.parametrize(
    ("claim", "why"), [(claim, why) for claim in CLAIMS for why in NOT_GATHERED.get(claim, {"(no situation)": None})]
)
def test_false_claim_is_not_collected_and_leaves_zero_loss_unproven(claim: str, why: str) -> None:
    assert claim in NOT_GATHERED, f"the claim {claim!r} has no situation here in which it fails"
    make, number = NOT_GATHERED[claim][why]
    ill = make()
    assert (claim, uuid(number)) in {(fact.claim, fact.server_uuid) for fact in case().facts()}
    assert (claim, uuid(number)) not in {(fact.claim, fact.server_uuid) for fact in ill.facts()}
    unproven = ill.prove()
    assert unproven.zero_loss == UNPROVEN
    assert claim in {item.claim for item in unproven.missing}


def test_every_claim_has_a_remedy() -> None:
    assert set(proofs._REMEDY) == set(CLAIMS) == set(NOT_GATHERED)
    assert proofs.__doc__ is not None
    for claim in CLAIMS:
        assert f"\n    {claim} " in proofs.__doc__


def test_running_receiver_does_not_count_as_stopped_whatever_its_source() -> None:
    assert case().but(3, receiver=receiver(4)).prove().zero_loss == UNPROVEN


def test_server_with_additional_channels_does_not_count_as_stopped() -> None:
    """What it received and acknowledged on those channels is unknown."""
    assert case().but(3, channels=("", "other")).prove().zero_loss == UNPROVEN


def test_server_without_a_source_counts_as_stopped() -> None:
    """But only its keeper can tell it from one on which RESET REPLICA ALL deleted transactions."""
    assert case().but(3, receiver=None, checkpoint=ReceiverCheckpoint(uuid(3), 1, "")).prove().zero_loss == PROVEN
    assert [each.claim for each in case().but(3, receiver=None).prove().missing] == ["kept"]


def test_memory_acknowledgement_allows_an_unsynced_relay_log() -> None:
    relaxed = dict(GOOD_SETTINGS, sync_relay_log="10000")
    row = term(acknowledgement="memory")
    held = tuple(frozen(row, number, settings=relaxed) for number in (2, 3))
    assert Case(row, held).prove().zero_loss == PROVEN


@pytest.mark.parametrize("why", ["not registered", "registered as one that does not acknowledge", "the old primary"])
def test_servers_that_are_not_semi_sync_replicas_do_not_count(why: str) -> None:
    complete = case()
    members = list(complete.row.members)
    unregistered = frozen(complete.row, 9)
    if why == "registered as one that does not acknowledge":
        members.append(dataclasses.replace(members[1], name="db9", server_uuid=uuid(9), acknowledges=False))
    if why == "the old primary":
        unregistered = frozen(complete.row, 1)
    row = dataclasses.replace(complete.row, members=tuple(members))
    short = Case(row, (frozen(row, 2), dataclasses.replace(unregistered, term=row)))
    assert unregistered.server_uuid not in {f.server_uuid for f in short.facts() if f.claim == "frozen"}
    assert "too_few_frozen" in {item.code for item in short.prove().missing}


def test_fact_of_an_unregistered_server_is_ignored() -> None:
    """prove() validates the facts; it does not trust the caller that gathered them."""
    facts = [f for f in case().facts() if f.server_uuid != uuid(3)]
    forged = [Fact(claim, uuid(9), {"forged": True}, NOW) for claim in ("frozen", "kept", "contains")]
    unproven = case().prove([*facts, *forged])
    assert unproven.zero_loss == UNPROVEN
    assert "too_few_frozen" in {item.code for item in unproven.missing}


def test_one_server_counts_once_under_two_names() -> None:
    row = term(3, 1)
    held = (frozen(row, 2), dataclasses.replace(frozen(row, 2), name="db2-again"))
    assert "too_few_frozen" in {item.code for item in Case(row, held).prove().missing}


def test_duplicate_fact_counts_once() -> None:
    facts = case().facts()
    without = [f for f in facts if not (f.claim == "frozen" and f.server_uuid == uuid(3))]
    assert case().prove([*without, *without]).zero_loss == UNPROVEN


def test_spare_stopped_receiver_tolerates_one_missing_fact() -> None:
    row = term(4, 2)
    complete = Case(row, tuple(frozen(row, number) for number in (2, 3, 4)))
    facts = [f for f in complete.facts() if (f.claim, f.server_uuid) != ("frozen", uuid(4))]
    assert complete.prove(facts).zero_loss == PROVEN
    facts = [f for f in facts if (f.claim, f.server_uuid) != ("frozen", uuid(3))]
    assert complete.prove(facts).zero_loss == UNPROVEN


@pytest.mark.parametrize("changes", [{"k": 0}, {"members": ()}])
def test_term_without_semi_sync_proves_nothing(changes: dict[str, object]) -> None:
    row = dataclasses.replace(term(3, 1), **changes)
    unproven = Case(row, (frozen(row, 2), frozen(row, 3))).prove()
    assert unproven.zero_loss == UNPROVEN
    assert "acknowledgers_unknown" in {item.code for item in unproven.missing}


def test_all_that_is_missing_is_named_at_once() -> None:
    row = term(3, 1)
    ill = Case(
        row,
        (
            frozen(row, 2, term=None, heartbeats=(), executed=gtids("1:1-90"), settings={}),
            replica(row, 3, executed=gtids("1:1-101")),
        ),
    )
    assert {item.claim for item in ill.prove().missing} == {"registered", "frozen", "kept", "testified", "applied"}


def test_extra_gtids_of_a_diverged_server_are_named() -> None:
    unproven = case().but(3, executed=gtids("1:1-100,3:5")).prove()
    (item,) = unproven.missing
    assert (item.claim, item.code) == ("contains", "diverged")
    assert f"{uuid(3)}:5" in item.message


def test_unsafe_setting_is_named() -> None:
    unproven = case().but(3, settings={**GOOD_SETTINGS, "relay_log_recovery": "ON"}).prove()
    (item,) = unproven.missing
    assert (item.claim, item.code) == ("kept", "unsafe_settings")
    assert "relay_log_recovery=ON" in item.message


def test_each_semi_sync_problem_is_reported_by_its_code() -> None:
    unproven = case().but(2, heartbeats=(beat(term(), source_active=False, no_tx=3),)).prove()
    assert {item.code for item in unproven.missing} == {"semi_sync_was_off", "semi_sync_had_degraded"}


@pytest.mark.parametrize("ill", [False, True])
def test_the_result_can_be_written_as_json(ill: bool) -> None:
    proven = (case().but(2, heartbeats=()) if ill else case()).prove()
    result = json.loads(json.dumps(proven.as_result()))
    assert set(result) == {"n", "k", "frozen", "required", "testimony", "evidence", "missing"}
    assert bool(result["missing"]) is ill
    assert (result["testimony"]["heartbeat"] is None) is ill
    assert len(result["evidence"]) == len(proven.facts)


@pytest.mark.parametrize("ill", [False, True])
def test_semi_sync_state_round_trips_through_the_journal(ill: bool) -> None:
    given = (case().but(2, heartbeats=()) if ill else case()).testimony
    written = json.loads(json.dumps(proofs.semi_sync_report_as_result(given)))
    assert proofs.semi_sync_report_from_result(written) == given


FILTERED = {**GOOD_SETTINGS, "@filter.channel:.replicate_ignore_db": "big"}


def test_elected_server_with_incomplete_data_is_unproven() -> None:
    (item,) = case().but(2, settings=FILTERED).prove().missing
    assert (item.claim, item.code) == ("kept", "incomplete_data")
    assert "replicate_ignore_db=big" in item.message and "clone" in item.next_step


def test_filter_on_another_replica_does_not_affect_the_proof() -> None:
    """Its relay log was complete, so its received set correctly shows what was acknowledged."""
    proven = case().but(3, settings=FILTERED).prove()
    assert proven.zero_loss == PROVEN
    (fact,) = [f for f in proven.facts if f.claim == "kept" and f.server_uuid == uuid(3)]
    assert fact.value["drift"] == ["replicate_ignore_db=big"]


def test_incomplete_data_and_unsafe_settings_are_reported_separately() -> None:
    unproven = case().but(2, settings={**FILTERED, "relay_log_recovery": "ON"}).prove()
    assert {item.code for item in unproven.missing} == {"incomplete_data", "unsafe_settings"}


def test_replica_that_has_forgotten_does_not_count() -> None:
    (missing,) = case().but(3, forgotten="it was reset").prove().missing
    assert missing.code == "transactions_discarded"
    assert missing.message == "db3 may lack transactions that it acknowledged: it was reset"


def test_quorum_without_the_forgetful_replica_suffices() -> None:
    row = term(5, 2)
    one = Case(row, tuple(frozen(row, number) for number in range(2, 6))).but(5, forgotten="it was reset")
    assert one.prove().zero_loss == PROVEN
    assert one.but(4, forgotten="it was reset").prove().zero_loss == UNPROVEN


@pytest.mark.parametrize(("bound", "result"), [("", UNPROVEN), ("1:1-101", UNPROVEN), ("1:1-100", PROVEN)])
def test_forgetful_replica_counts_if_the_elected_server_has_its_bound(bound: str, result: str) -> None:
    marked = ReceiverCheckpoint(uuid(3), 1, "", forgotten="it was reset", bound=gtids(bound))
    assert case().but(3, forgotten=marked.forgotten, checkpoint=marked).prove().zero_loss == result


@pytest.mark.parametrize("out_of_band", [False, True])
@pytest.mark.parametrize("imported", [False, True])
def test_elected_server_must_have_what_the_primary_reported_as_purged(imported: bool, out_of_band: bool) -> None:
    whole = case()
    purged = f"{uuid(9)}:1-500" if imported else str(whole.elected.executed)
    reported = dataclasses.replace(whole.elected.heartbeats[0], purged=purged)
    if out_of_band:
        proof = whole.but(3, out_of_band_heartbeats=(OutOfBandHeartbeat(reported, NOW),)).prove()
    else:
        proof = whole.but(2, heartbeats=(reported,)).prove()
    assert [(each.claim, each.code) for each in proof.missing] == [("contains", "unreplicated_transactions")] * imported
    assert "purged" not in proof.as_result()["testimony"]["heartbeat"]


def test_replica_that_has_lost_the_record_of_its_sidecar_does_not_count() -> None:
    members = tuple(dataclasses.replace(m, sidecar_port=3307) for m in term().members)
    row = dataclasses.replace(term(), members=members, acknowledgement="witness")
    server = dataclasses.replace(replica(row, 2), term=None, settings={**GOOD_SETTINGS, "sync_relay_log": "10000"})
    assert proofs._unsafe(server, row, server)
    assert not proofs._unsafe(dataclasses.replace(server, settings={**server.settings, "@sidecar": "1"}), row, server)
    restarted = dataclasses.replace(server, settings=GOOD_SETTINGS, receiver=None)
    for own, counts in ((None, False), (term(), True)):
        state = dataclasses.replace(restarted, term=own)
        facts = proofs.collect_proof_facts(row, state, [state], proofs.SemiSyncReport(True, ()), at=0.0)
        assert any(fact.claim == "frozen" for fact in facts) == counts
