# SPDX-License-Identifier: GPL-3.0-or-later
"""Cloning a new member from a restored backup, planned both before and after the backup is restored."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.plan import (
    MATCHING_VARIABLES,
    CloneFacts,
    CloneRequest,
    Ready,
    Running,
    Unchanged,
    Verdict,
    decide,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.predicted_donor import PredictedDonor
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.progress import Progress
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    Member,
    NoAnswer,
    Observation,
    Receiver,
    SemiSync,
    ServerState,
    TermRow,
)

PRIMARY, NEW, DEAD = (f"0000000{n}-0000-0000-0000-000000000000" for n in (1, 4, 9))
BACKUP = Member("the backup", "10.0.0.30", 3306, 3306, acknowledges=False)
MEMBERS = (Member("db1", "10.0.0.1", server_uuid=PRIMARY), Member("db4", "10.0.0.4", server_uuid=NEW), BACKUP)
WANTED = CloneRequest("db4", BACKUP.name, restored=True)
SETTINGS = {name: "same" for name in MATCHING_VARIABLES if not name.startswith("version_")}


def gtids(last: int, of: str = PRIMARY) -> GtidSet:
    return GtidSet.parse(f"{of}:1-{last}")


PREDICTED_DONOR = PredictedDonor("8.4.6", gtids(80), 1 << 30, SETTINGS)
OWN = CloneFacts(
    variables=dict.fromkeys(MATCHING_VARIABLES, "same") | {"max_allowed_packet": str(64 << 20)},
    plugins=frozenset({"clone", "InnoDB"}),
    free=1 << 40,
)
TERM = TermRow(1, 1, PRIMARY, MEMBERS[:1], 1)


def primary(**changes: Any) -> ServerState:
    made = ServerState("db1", PRIMARY, 1, "8.4.6", gtids(100), semi_sync=SemiSync(True, True, True), term=TERM)
    return dataclasses.replace(made, **changes)


def decided(
    predicted_donor: PredictedDonor | None = PREDICTED_DONOR,
    own: CloneFacts = OWN,
    first: ServerState | None = None,
    **state: Any,
) -> Verdict:
    new = ServerState("db4", NEW, 4, "8.4.6", EMPTY, read_only=True, super_read_only=True)
    silent = NoAnswer(BACKUP.name, "refused", "nothing listens there")
    answers = {
        "db1": first or primary(),
        "db4": dataclasses.replace(new, **state),
        BACKUP.name: predicted_donor.as_state(BACKUP.name) if predicted_donor else silent,
    }
    facts = {"db1": CloneFacts(), "db4": own}
    if predicted_donor:
        facts[BACKUP.name] = predicted_donor.as_facts(own)
    return decide(WANTED, Observation(MEMBERS, answers), facts)


def codes(verdict: Verdict) -> tuple[str, ...]:
    assert isinstance(verdict, Refusal), verdict
    assert all(reason.next_step for reason in verdict.reasons)
    return verdict.codes


def test_restored_backup_is_a_donor_without_a_replication_source() -> None:
    found = decided()
    assert isinstance(found, Ready) and found.donor == BACKUP.name and found.data == 1 << 30
    assert PredictedDonor.of(PREDICTED_DONOR.as_dict()) == PREDICTED_DONOR


AGAINST: dict[str, tuple[str, dict[str, Any]]] = {
    "the primary has purged later binlogs": (
        "purged_transactions_needed",
        {"first": primary(purged=gtids(90))},
    ),
    "it has errant transactions": ("errant_transactions", {"executed": gtids(80) | gtids(3, DEAD)}),
    "an earlier primary wrote something since": (
        "donor_incomplete",
        {"first": primary(executed=gtids(100) | gtids(3, DEAD))},
    ),
    "another series": ("versions_differ", {"version": "8.0.40"}),
    "another collation": ("clone_settings_differ", {"settings": {**SETTINGS, "collation_server": "utf8mb4_bin"}}),
    "no disk space on the new server": ("disk_space_short", {"data": 1 << 41}),
}


@pytest.mark.parametrize("what", AGAINST)
def test_refusal_is_predicted_before_the_restore(what: str) -> None:
    code, given = AGAINST[what]
    changes = {name: value for name, value in given.items() if name != "first"}
    assert codes(decided(dataclasses.replace(PREDICTED_DONOR, **changes), first=given.get("first"))) == (code,)


def test_restored_donor_must_exist_only_if_a_clone_is_needed() -> None:
    refused = decided(None)
    assert codes(refused) == ("member_does_not_answer",)
    assert isinstance(refused, Refusal) and "mysql_ha_seed=clone" in refused.reasons[0].next_step
    follows = Receiver("ON", "10.0.0.1", 3306, PRIMARY, auto_position=True)
    assert isinstance(decided(None, executed=gtids(85), receiver=follows), Unchanged)


def test_recipient_cloned_from_a_removed_donor_needs_no_new_clone() -> None:
    """After a run that failed or was killed before it started replication, the backup is not restored again."""
    own = dataclasses.replace(OWN, user_tables=5, clone=Progress("Completed", "then", "10.0.0.30:3306"))
    assert isinstance(decided(None, own, executed=gtids(80)), Unchanged)
    too_old = decided(None, own, first=primary(purged=gtids(90)), executed=gtids(80))
    assert "recipient_has_data" in codes(too_old)


def test_running_clone_is_waited_for() -> None:
    own = dataclasses.replace(OWN, running=True, clone=Progress("In Progress", "now", "10.0.0.30:3306"))
    assert decided(None, own) == Running(BACKUP.name)
