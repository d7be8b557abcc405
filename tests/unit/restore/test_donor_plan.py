# SPDX-License-Identifier: GPL-3.0-or-later
"""Choosing the backup for a clone donor and predicting its GTID set, on two weeks of backups."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.manifest import MYDUMPER, MYSQLDUMP
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.donor_plan import (
    newest_physical_backup,
    predict_donor,
)
from ansible_collections.lossless.mysql_ha.tests.unit.backup.world import World, schedule


@pytest.fixture(scope="module")
def world() -> World:
    return schedule()


def test_dump_is_not_chosen_for_a_donor(world: World) -> None:
    *earlier, last = world.contents.fulls
    assert newest_physical_backup(world.contents.fulls) == last.name
    for method in (MYDUMPER, MYSQLDUMP):
        dump = dataclasses.replace(last, manifest=dataclasses.replace(last.manifest, method=method))
        assert newest_physical_backup((*earlier, dump)) == earlier[-1].name
        assert newest_physical_backup((*earlier, dump), last.name) == "" == newest_physical_backup((dump,))
    broken = dataclasses.replace(last, problem="a file is missing")
    assert newest_physical_backup((*earlier, broken)) == earlier[-1].name
    assert newest_physical_backup(world.contents.fulls, earlier[0].name) == earlier[0].name


def test_predicted_donor_has_every_committed_transaction(world: World) -> None:
    last = world.contents.fulls[-1]
    found = predict_donor(world.contents, last.name, "8.4.9")
    assert found.executed == union(commit.gtid for commit in world.history) and found.version == "8.4.9"
    assert found.executed > last.manifest.gtids and found.data == last.manifest.data_size
