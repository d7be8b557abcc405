# SPDX-License-Identifier: GPL-3.0-or-later
"""The catalogue claims no PITR across a transaction that no replica could apply."""

from __future__ import annotations

import dataclasses
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.catalogue import BROKEN, YOUNG
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import FullBackup, Unappliable
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.coverage import production_ranges
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.unappliable import Reading, Suspects
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from .test_catalogue import catalogue_of
from .test_coverage import HOUR
from .world import SERVERS, World

GTID = f"{SERVERS['db1']}:7"
AHEAD, BEHIND = (Reading(GtidSet.parse(f"{SERVERS['db1']}:1-{last}"), {}, {}) for last in (9, 6))
FAILED = BEHIND._replace(failed={GTID: 5.0})


@pytest.mark.parametrize(
    ("later", "is_recorded"),
    [
        pytest.param((AHEAD, FAILED, FAILED), True, id="all replicas"),
        pytest.param((FAILED, FAILED), True, id="the primary is lost"),
        pytest.param((AHEAD, AHEAD, FAILED), False, id="another replica has applied it"),
        pytest.param((AHEAD, BEHIND, BEHIND), False, id="it is being applied"),
    ],
)
def test_failure_is_recorded_only_if_it_lasts_on_every_replica(later, is_recorded):
    suspects = Suspects().after((AHEAD, FAILED, FAILED), 100)
    assert suspects.confirmed((AHEAD, FAILED, FAILED), 119) == []
    assert suspects.after(later, 120).confirmed(later, 120) == [Unappliable(GTID, 5.0, 100)] * is_recorded


def test_skip_is_recorded_at_once():
    assert Suspects().confirmed([AHEAD._replace(recorded={GTID: 5.0})], 100) == [Unappliable(GTID, 5.0, 100)]


def test_gap_lasts_until_the_next_backup_or_a_verification_that_passes_it():
    world = World()
    world.back_up()
    world.commit(3, HOUR)
    stuck = world.history[-1]
    record = (Unappliable(str(stuck.gtid), stuck.at, stuck.at + 20),)
    world.commit(3, HOUR)
    found = catalogue_of(world, unappliable=record)
    assert (found.covered[-1].end, found.promise.state) == (stuck.at, BROKEN)
    assert found.promise.why == f"no replica could apply {stuck.gtid}" and "full backup now" in found.promise.mend
    assert production_ranges(dataclasses.replace(world.contents, unappliable=record))[0].span.end == world.now
    with mock.patch.object(FullBackup, "proven_at", world.now):
        assert catalogue_of(world, unappliable=record).promise.state == YOUNG
    world.back_up()
    resumed = world.now
    world.commit(3, HOUR)
    assert [(each.start, each.end) for each in catalogue_of(world, unappliable=record).gaps] == [(stuck.at, resumed)]
