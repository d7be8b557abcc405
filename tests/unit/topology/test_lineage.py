# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of errant GTID detection, including reused GTIDs, and of its data in the membership record."""

from __future__ import annotations

import dataclasses
import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import TermRow
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.lineage import abandoned, check_not_retired
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import bare, gtids, registered, uuid

# Server 1 died after 1:100 with 1:101 unacknowledged; server 2 wrote 2:1-50; then server 1 went on with 1:101.
HISTORY = (
    TermRow(2, 2, uuid(2), (), 1, inherited=str(gtids("1:1-100"))),
    TermRow(3, 3, uuid(1), (), 1, inherited=str(gtids("1:1-100,2:1-50"))),
)
NOW = gtids("1:1-200,2:1-50")


@pytest.mark.parametrize("held", ["", "1:1-7", "1:1-100", "1:1-100,2:1", "1:1-100,2:1-50", "1:1-101,2:1-50"])
def test_prefix_of_the_history_has_no_errant_gtids(held: str) -> None:
    assert not abandoned(gtids(held), NOW, HISTORY)


def test_a_reused_gtid_is_found_although_the_primary_has_it() -> None:
    assert gtids("1:1-101") <= NOW
    assert abandoned(gtids("1:1-101"), NOW, HISTORY) == gtids("1:101")


def test_gtids_abandoned_by_a_later_promotion_are_found() -> None:
    assert abandoned(gtids("1:1-100,2:1-52"), NOW, HISTORY) == gtids("2:51-52")


def test_rows_from_before_a_gtid_reset_prove_nothing() -> None:
    assert not abandoned(gtids("3:1-5"), gtids("3:1-9"), HISTORY)


def test_membership_record_stores_new_fields_in_keys_that_older_releases_ignore() -> None:
    delayed = registered(2, acknowledges=False, read_replica=True, replication_delay=60, never_promote=True)
    row = TermRow(2, 2, uuid(1), (registered(1), delayed, registered(3)), 1, inherited=str(NOW))
    stored = schema.members_as_json(row)
    assert schema.term_from_row({**dataclasses.asdict(row), "members": stored}) == row
    released = {"name", "server_uuid", "host", "port", "replication_port", "zone", "city", "priority", "acknowledges"}
    assert [set(entry) - released for entry in json.loads(stored)] == [
        {"out", "inherited"},
        {"out", "read_replica", "replication_delay", "never_promote"},
        {"out"},
    ]


RESTORED = TermRow(1_000_001, 1_000_001, uuid(11), (registered(11), registered(12)), 1)
BEFORE_RESTORE = TermRow(9, 4, uuid(1), (registered(1), registered(2)), 1)


@pytest.mark.parametrize(
    ("server", "current", "retired"),
    [
        (2, RESTORED, True),
        (12, RESTORED, False),  # cloned by the restore, and yet to receive the new record
        (13, RESTORED, False),  # seeded from a backup of the old timeline
        (2, TermRow(20, 7, uuid(1), (registered(1),), 1), False),  # removed from a cluster that was never restored
    ],
)
def test_only_a_member_of_the_replaced_cluster_is_retired(server: int, current: TermRow, retired: bool) -> None:
    found = [each.code for each in check_not_retired(bare(server, term=BEFORE_RESTORE), current)]
    assert found == (["server_retired"] if retired else [])
