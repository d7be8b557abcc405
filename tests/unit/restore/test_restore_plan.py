# SPDX-License-Identifier: GPL-3.0-or-later
"""Choosing the full backup for a restore, and the reasons to refuse, on two weeks of backups."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import Contents
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.manifest import MYDUMPER, MYSQLDUMP
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import (
    HostFacts,
    RestorePlan,
    RestoreSpec,
    decide,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.request import parse_target
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.run import Report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import (
    Before,
    Moment,
    Newest,
    Through,
    parse_single_gtid,
)
from ansible_collections.lossless.mysql_ha.tests.unit.backup.world import World, schedule

HERE = HostFacts("8.4.2", frozenset({"mysql"}), 1 << 40)


@pytest.fixture(scope="module")
def world() -> World:
    return schedule()


def planned(
    world: World, target: Any, here: HostFacts = HERE, contents: Contents | None = None, **more: Any
) -> RestorePlan:
    found = decide(contents or world.contents, RestoreSpec(target, **more), here)
    assert isinstance(found, RestorePlan), found
    return found


def refused(
    world: World, target: Any, here: HostFacts = HERE, contents: Contents | None = None, **more: Any
) -> Refusal:
    found = decide(contents or world.contents, RestoreSpec(target, **more), here)
    assert isinstance(found, Refusal), found
    return found


def moment(second: float) -> Moment:
    return Moment(int(second * 1e6))


def test_newest_of_equally_verified_backups_before_the_target_is_chosen(world: World) -> None:
    fulls = tuple(dataclasses.replace(full, proofs=()) for full in world.contents.fulls)
    contents = dataclasses.replace(world.contents, fulls=fulls)
    for number in (3, 6, 14):
        between = (fulls[number].manifest.finished_at + fulls[number + 1].manifest.started_at) / 2
        found = planned(world, moment(between), contents=contents)
        assert found.full == fulls[number].manifest and found.files
    assert planned(world, Newest(), contents=contents).full == fulls[-1].manifest
    assert planned(world, moment(world.now - 3600), backup=fulls[-3].name).full == fulls[-3].manifest


def test_gtid_target_is_planned(world: World) -> None:
    late = world.history[-30]
    name = parse_single_gtid(str(late.gtid))
    for target in (Through(name), Before(name)):
        found = planned(world, target)
        assert not late.gtid <= found.full.gtids and found.full.finished_at < late.at
    gone = parse_single_gtid("99999999-0000-0000-0000-000000000001:1")
    assert refused(world, Through(gone)).codes == ("restore_unreachable",)


def test_time_in_a_binlog_gap_is_refused_with_the_nearest_times(world: World) -> None:
    missed = sorted(commit.at for commit in world.missed)
    (reason,) = refused(world, moment(missed[len(missed) // 2])).reasons
    assert reason.code == "restore_unreachable"
    before, after = reason.evidence["before"], reason.evidence["after"]
    assert before < missed[-1] and missed[0] < after and "cannot be restored: " in reason.message
    for nearest in (before, after):
        planned(world, moment(nearest))
    for offered in reason.message.partition("nearest restorable time is ")[2].split(" and "):
        planned(world, parse_target(offered, None, None))


def test_latest_restore_that_ends_at_a_gap_is_flagged(world: World) -> None:
    before_it = planned(world, moment(refused(world, moment(_in_the_gap(world))).reasons[0].evidence["before"]))
    assert not before_it.ends_early and not planned(world, Newest()).ends_early
    why = planned(world, Newest(), backup=before_it.full.name).ends_early
    (warning,) = Report(True, {"restored": {"moment": "noon", "ends_early": why}}).warnings
    assert why and warning.endswith(why)


def _in_the_gap(world: World) -> float:
    return sorted(commit.at for commit in world.missed)[len(world.missed) // 2]


def test_times_outside_the_pitr_window_are_refused(world: World) -> None:
    assert refused(world, moment(world.now + 99)).reasons[0].evidence["after"] is None
    assert refused(world, moment(1.0)).reasons[0].evidence["before"] is None


AGAINST: dict[str, tuple[HostFacts, str]] = {
    "no mysqld on the host": (dataclasses.replace(HERE, mysqld=""), "backup_program_missing"),
    "too new to upgrade it": (dataclasses.replace(HERE, mysqld="10.0.0"), "versions_differ"),
    "older than the source": (dataclasses.replace(HERE, mysqld="8.4.1"), "versions_differ"),
    "no disk space": (dataclasses.replace(HERE, free=1 << 20), "disk_space_short"),
}


@pytest.mark.parametrize("name", AGAINST)
def test_restore_is_refused_for_each_reason(world: World, name: str) -> None:
    here, code = AGAINST[name]
    assert refused(world, Newest(), here).codes == (code,)


def changed(world: World, **changes: Any) -> Contents:
    fulls = world.contents.fulls
    newest = dataclasses.replace(fulls[-1], manifest=dataclasses.replace(fulls[-1].manifest, **changes))
    return dataclasses.replace(world.contents, fulls=(*fulls[:-1], newest))


def test_encrypted_backup_requires_a_key(world: World) -> None:
    contents = changed(world, encrypted=True)
    contents = dataclasses.replace(contents, fulls=contents.fulls[-1:])
    assert refused(world, Newest(), contents=contents).codes == ("stored_key_missing",)
    assert planned(world, Newest(), dataclasses.replace(HERE, has_key=True), contents).full.encrypted


def test_backup_that_the_host_can_load_is_preferred(world: World) -> None:
    for method in (MYDUMPER, MYSQLDUMP):
        contents = changed(world, method=method)
        assert planned(world, Newest(), contents=contents).full.method == method
        without = dataclasses.replace(HERE, loaders=frozenset())
        assert planned(world, Newest(), without, contents).full.method == "clone"
        name = contents.fulls[-1].name
        assert refused(world, Newest(), without, contents, backup=name).codes == ("backup_program_missing",)


def test_unknown_backup_is_refused(world: World) -> None:
    assert refused(world, Newest(), backup="yesterday").codes == ("backup_unknown",)
    empty = dataclasses.replace(world.contents, fulls=())
    assert refused(world, Newest(), contents=empty).codes == ("no_backup",)


def test_physical_backup_is_restored_by_the_next_series_at_most(world: World) -> None:
    newer, name = dataclasses.replace(HERE, mysqld="9.7.4"), world.contents.fulls[-1].name
    assert planned(world, Newest(), newer).full.name == name
    old = changed(world, server_version="8.0.33")
    assert planned(world, Newest(), contents=old).full.name == name
    assert refused(world, Newest(), newer, old, backup=name).codes == ("versions_differ",)


def test_skipping_a_transaction_requires_an_older_backup(world: World) -> None:
    older, newest = (full.manifest for full in world.contents.fulls[-2:])
    assert decide(world.contents, RestoreSpec(Newest()), HERE, newest.gtids - older.gtids).full == older


def test_disk_space_covers_binlogs_up_to_the_target_and_dump_indexes(world: World) -> None:
    def needed(target: Any, **more: Any) -> int:
        return refused(world, target, dataclasses.replace(HERE, free=0), **more).reasons[0].evidence["needed"]

    old = world.contents.fulls[-3]
    assert needed(moment(old.manifest.finished_at + 60)) < needed(Newest(), backup=old.name)
    assert needed(Newest(), contents=changed(world, method=MYSQLDUMP, source_size=1 << 45)) > 1 << 45


def test_mysqlbinlog_replay_requires_its_program(world: World) -> None:
    assert refused(world, Newest(), replay="mysqlbinlog").codes == ("backup_program_missing",)
