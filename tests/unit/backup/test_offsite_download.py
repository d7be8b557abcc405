# SPDX-License-Identifier: GPL-3.0-or-later
"""Downloads for a restore: only what the target needs, and nothing that was left off-site is lost."""

from __future__ import annotations

import dataclasses
import os
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, index_file, removal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite import names
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.bring import (
    ALL,
    NEWEST,
    RepositoryDownload,
    Wanted,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.copy import OffsiteCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.verify import verify
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.download import Needs
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import RestoreSpec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import Moment, Newest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import fault_points

from .fake_remote import Shelf, lies_in, written
from .world import World


class Lost:
    """The off-site copy of a lost host: four backups, each followed by two binlog files."""

    def __init__(self, place: Path, *, proven: bool = True) -> None:
        self.world = world = World()
        for _day in range(4):
            world.back_up(proven=proven)
            for _file in range(2):
                world.commit(2, 600.0)
                world.rotate()
        self.names = [backup.full.name for backup in world.backups]
        self.old, self.new, self.remote = place / "old", place / "new", Shelf(place / "there")
        self.repository = written(world, self.old)
        self.upload(self.old)

    def upload(self, place: Path) -> dict[str, Any]:
        return OffsiteCopy(Repository.open(str(place)), self.remote).run()

    def download(self, wanted: Wanted, **how: bool) -> dict[str, Any]:
        return RepositoryDownload(str(self.new), "ledger", self.remote).download(wanted, **how)

    def after(self, backup: int) -> Wanted:
        return needs(self.world.backups[backup].full.manifest.finished_at + 700)


def needs(moment: float = 0.0, **how: bool) -> Wanted:
    found = Needs(RestoreSpec(Moment(int(moment * 1e6)) if moment else Newest()))
    return dataclasses.replace(found.as_wanted(), accept_existing=True, **how)


@pytest.fixture
def lost(tmp_path: Path) -> Lost:
    return Lost(tmp_path)


def test_latest_state_needs_one_verified_backup_and_a_second_run_needs_no_remote(lost: Lost) -> None:
    predicted = lost.download(needs(), dry_run=True)
    assert not lost.new.exists()
    found = lost.download(needs())
    assert (found["fulls"], found["files"]) == (predicted["fulls"], predicted["files"]) == (lost.names[3:], 2)
    lost.remote.place.rename(lost.remote.place.with_name("gone"))
    assert lost.download(needs())["changed"] is False


def test_target_that_only_surviving_logs_can_reach_needs_the_latest_state(lost: Lost) -> None:
    late, early = (Needs(RestoreSpec(Moment(at)), surviving_logs=True) for at in (1 << 52, 1))
    for refused in (needs((1 << 52) / 1e6), Wanted(early.choose, early.suffices)):
        with pytest.raises(HaError, match="cannot be restored"):
            lost.download(refused, dry_run=True)
    assert lost.download(Wanted(late.choose, late.suffices))["fulls"] == lost.names[3:]


def test_unverified_backup_comes_with_a_fallback(tmp_path: Path) -> None:
    lost = Lost(tmp_path, proven=False)
    assert lost.download(needs())["fulls"] == [lost.names[3], lost.names[2]]


def test_damaged_backup_is_replaced_by_an_older_one_with_its_binlog(lost: Lost) -> None:
    path = lost.remote.place / "full" / lost.names[3] / "data/ibdata1"
    path.write_bytes(bytes(path.stat().st_size))
    found = lost.download(needs())
    assert (found["fulls"], found["files"], len(found["missing"])) == ([lost.names[2]], 4, 1)


def test_older_target_adds_to_an_earlier_download(lost: Lost) -> None:
    lost.download(needs())
    assert lost.download(lost.after(1), dry_run=True)["changed"]
    assert lost.download(lost.after(1))["fulls"] == [lost.names[1]]
    contents = read(Repository.open(str(lost.new)))
    assert [full.name for full in contents.fulls] == lost.names[1::2] and lost.after(1).suffices(contents)


def test_what_was_left_off_site_is_no_damage_and_survives_retention_and_uploads(lost: Lost) -> None:
    lost.download(NEWEST)
    new = Repository.open(str(lost.new))
    assert not read(new).damages and "file_missing" not in [problem.code for problem in verify(new).problems]
    removal.remove(new, Policy(fulls=1), lost.world.now)
    assert lost.upload(lost.new)["troubles"] == []
    third = lost.new.with_name("third")
    assert RepositoryDownload(str(third), "ledger", lost.remote).run()["missing"] == {}
    assert lost.download(ALL)["missing"] == {}
    assert lies_in(third) == lies_in(lost.new) == lies_in(lost.old)


def test_backup_of_a_discarded_timeline_is_chosen_only_for_a_target_on_it(lost: Lost) -> None:
    fork = lost.world.files[2].entry
    last = lost.world.files[-1].entry
    base, replaced = fork.previous | fork.gtids, last.previous | last.gtids
    timeline = index.Timeline(2, 1, base, fork.last / 1e6, lost.world.now + 9, complete=True, replaced=replaced)
    index_file.append(lost.repository, [dataclasses.replace(timeline, discarded=replaced - base)])
    assert lost.upload(lost.old)["through"] == timeline.at
    for wanted, backup in ((NEWEST, 1), (needs(), 1), (lost.after(3), 3)):
        assert lost.download(wanted, dry_run=True)["fulls"] == [lost.names[backup]]


def test_unreachable_target_or_empty_remote_creates_nothing(lost: Lost) -> None:
    with pytest.raises(HaError, match="restore_unreachable"):
        lost.download(needs(1000.0))
    lost.remote = Shelf(lost.new.with_name("empty"))
    with pytest.raises(HaError, match="offsite_empty"):
        lost.download(needs())
    assert not lost.new.exists()


@pytest.mark.parametrize("has_binlog", [False, True])
@pytest.mark.parametrize("killed_at", [0, 1, 2, 3])
def test_repository_without_backups_is_replaced(
    lost: Lost, has_binlog: bool, killed_at: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    new = World(lost.world.now).write(lost.new) if has_binlog else Repository.open(str(lost.new), "ledger", create=True)
    with new.writing("stream"), pytest.raises(HaError, match="repository_busy"):
        lost.download(ALL)
    reached: list[str] = []

    def reach(name: str) -> None:
        reached.append(name)
        if killed_at and reached == ["offsite:set_aside"] * killed_at:
            raise KeyboardInterrupt

    monkeypatch.setattr(fault_points, "reach", reach)
    if killed_at:
        with pytest.raises(KeyboardInterrupt):
            lost.download(ALL)
    lost.download(ALL)
    assert {name: data for name, data in lies_in(lost.new).items() if name[0] != "."} == lies_in(lost.old)
    assert len(list(lost.new.glob(".replaced-*/stream/index.jsonl"))) == has_binlog


def test_repository_with_backups_is_never_replaced(lost: Lost) -> None:
    before = lies_in(lost.old)
    assert RepositoryDownload(str(lost.old), "ledger", lost.remote).download(needs(mirror=True))["changed"] is False
    assert lies_in(lost.old) == before


def test_interrupted_index_upload_of_the_lost_host_blocks_nothing(lost: Lost) -> None:
    size = os.path.getsize(lost.old / "stream/index.jsonl")
    (lost.remote.place / names.segment_name("stream/index.jsonl", size, size + 900)).write_text('{"kind": "clo')
    lost.download(ALL)
    index_file.append(Repository.open(str(lost.new)), [index.Epoch("0002-a", "a", "8.4.2", "failover", 1.0)])
    assert lost.upload(lost.new)["copied"] == 1
    third = lost.new.with_name("third")
    RepositoryDownload(str(third), "ledger", lost.remote).run()
    assert (third / "stream/index.jsonl").read_text() == (lost.new / "stream/index.jsonl").read_text()


def test_mirror_follows_the_other_cluster_and_never_writes_to_its_remote(lost: Lost) -> None:
    assert lost.download(dataclasses.replace(ALL, mirror=True))["fulls"] == lost.names[::-1]
    removal.remove(lost.repository, Policy(fulls=1), lost.world.now)
    lost.upload(lost.old)
    before = list(lost.remote.order)
    assert lost.download(needs(mirror=True))["fulls"] == lost.names[3:]
    assert lies_in(lost.new) == lies_in(lost.old) and lost.remote.order == before
