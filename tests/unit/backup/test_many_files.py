# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups of many files: nothing routine reads their lists, and nothing relies on one that was not checked."""

from __future__ import annotations

import dataclasses
import json
import random
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import (
    file_audit,
    manifest,
    manifest_file,
    removal,
    retention,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.answers import CatalogueHandler
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.copy import OffsiteCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.follow import BinlogUpload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.record import Record
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from .fake_remote import Shelf, add_tables, small, written
from .world import SERVERS, schedule


@pytest.fixture
def large(tmp_path):
    world = small()
    repository = written(world, tmp_path / "here")
    for backup in world.backups:
        add_tables(tmp_path / "here", backup.full.name, 300)
    return world, repository


def lose_a_file(repository, backup):
    Path(repository.full, backup.full.name, "data", "t7.ibd").unlink()


def test_routine_work_reads_no_list_of_files(large, tmp_path, monkeypatch):
    world, repository = large
    shelf, parsed, parse = Shelf(tmp_path / "remote"), [], manifest.parse
    assert OffsiteCopy(repository, shelf).run()["behind"] == 0
    monkeypatch.setattr(manifest, "parse", lambda text: parsed.append(len(text)) or parse(text))
    assert len(CatalogueHandler(repository, "token", 1).catalogue()["fulls"]) == len(world.backups)
    assert not removal.remove(repository, Policy(fulls=99), world.now).fulls
    assert OffsiteCopy(repository, shelf).run()["behind"] == 0
    record = Record(repository)
    assert BinlogUpload(repository, shelf, record, 60).poll()
    assert 0 < max(parsed) < 2000 and len(record.read) < 50


@pytest.mark.parametrize("intervals", [1, 20_000])
def test_summary_has_everything_but_the_lists(tmp_path, intervals):
    tables = [manifest.Table('\n "compressed": ', f'\n "files": [{n}', n) for n in range(500)]
    gtids = GtidSet({(SERVERS["db1"], ""): [(2 * n + 1, 2 * n + 1) for n in range(intervals)]})
    whole = dataclasses.replace(
        small().backups[0].full.manifest,
        tables=tuple(tables),
        gtids=gtids,
        encrypted=True,
        disabled_events=(("s", "e"),) * 400,
    )
    path = tmp_path / "manifest.json"
    path.write_text(manifest.text(whole))
    assert manifest_file.read(str(path)).summary() == whole.summary()
    path.write_text(json.dumps(json.loads(manifest.text(whole)), indent=1, sort_keys=True))
    assert manifest_file.read(str(path)).summary() == whole.summary()
    with pytest.raises(HaError):
        list(whole.summary().files)


def test_retention_keeps_the_older_backup_when_the_newest_is_incomplete(large):
    world, repository = large
    lose_a_file(repository, world.backups[-1])
    removal.remove(repository, Policy(fulls=1), world.now)
    assert [full.name for full in read(repository).fulls] == [each.full.name for each in world.backups[-2:]]


def test_retention_removes_nothing_that_it_would_keep_after_checking_all():
    world, chance, checks = schedule(), random.Random(5), []
    names = [each.full.name for each in world.backups]
    for _round in range(40):
        policy = Policy(chance.randint(1, 3), chance.choice([0, 3, 8, 15]))
        truth = {name: "incomplete" for name in names if chance.random() < 0.3}
        contents, unchecked = world.contents, set(names)
        while full := retention.relied_on(contents, unchecked, policy, world.now):
            unchecked.remove(full.name)
            contents = contents.with_problems({full.name: truth.get(full.name, "")})
        needed = set(retention.plan(world.contents.with_problems(truth), policy, world.now).kept) - set(truth)
        assert needed <= set(retention.plan(contents, policy, world.now).kept)
        checks.append(len(names) - len(unchecked))
    assert sum(checks) < 5 * len(checks)


def test_audit_choice_and_upload_notice_a_missing_file(large, tmp_path, monkeypatch):
    world, repository = large
    name = world.backups[-1].full.name
    lose_a_file(repository, world.backups[-1])
    monkeypatch.setattr(file_audit, "_DELAY", 0)
    audit = file_audit.FileAudit(repository)
    audit.problems(read(repository), world.now)
    audit._thread.join()
    assert "t7.ibd" in audit.problems(read(repository), world.now)[name]
    chosen = manifest_file.choose(repository, read(repository), lambda c: max(f.name for f in c.fulls if not f.problem))
    assert "t7.ibd" in chosen.fulls[-1].problem and len(chosen.fulls[-2].manifest.files) > 300
    found = OffsiteCopy(repository, Shelf(tmp_path / "remote")).run()
    assert found["behind"] == 1 and "t7.ibd" in found["troubles"][0] and name not in found["fulls"]


def test_record_of_an_earlier_release_is_split_without_reading_anything_back(large, tmp_path):
    world, repository = large
    shelf, directory = Shelf(tmp_path / "remote"), tmp_path / "here" / "offsite"
    OffsiteCopy(repository, shelf).run()
    before = {path: sorted(path.read_text().splitlines()) for path in directory.glob("read*.jsonl")}
    assert len(before) == len(world.backups) + 1
    for path in before:
        path.unlink()
    (directory / "read.jsonl").write_text("".join(f"{line}\n" for lines in before.values() for line in lines))
    shelf.read_back.clear()
    assert OffsiteCopy(repository, shelf).run()["behind"] == 0 and not shelf.read_back
    assert {path: sorted(path.read_text().splitlines()) for path in before} == before
