# SPDX-License-Identifier: GPL-3.0-or-later
"""The two copies of a migration's checkpoint."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration import run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration.checkpoint_copy import pack, store, unpack
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration.model import FENCED, Migration
from ansible_collections.lossless.mysql_ha.plugins.module_utils.recovery.model import FINISHED, SEEDED, Checkpoint

FIRST = Checkpoint("first", "shop", "migration source", {}, 0.0, SEEDED)


@pytest.fixture
def hosts(tmp_path):
    backup, member = (Migration(*[None] * 6, into=str(tmp_path / name)) for name in ("backup", "member"))
    assert store(member.file, unpack(pack(backup.file.write(FIRST))))
    return backup, member


def test_outdated_copy_does_not_hide_that_the_source_is_read_only(hosts):
    backup, member = hosts
    fenced = member.record(FIRST, {FENCED: {"read_only": 0}})
    assert not store(member.file, backup.file.read())
    assert run.read_checkpoint(member, "", backup.file.read()).restored[FENCED]
    for later in (fenced, dataclasses.replace(fenced, phase=FINISHED), member.record(fenced, {FENCED: None})):
        assert run.record(backup, later, deletes_copies=False)["changed"]
        assert pack(backup.file.read()) == pack(later)


def test_only_the_backup_host_starts_another_run(hosts):
    backup, member = hosts
    second = backup.file.write(FIRST, run_id="second")
    assert not run.record(backup, member.record(FIRST, {}), deletes_copies=False)["changed"]
    assert store(member.file, second)


def test_masked_copy_is_refused():
    text = pack(FIRST)
    with pytest.raises(HaError, match="changed on its way"):
        unpack(text.replace(text[40:44], "********"))
