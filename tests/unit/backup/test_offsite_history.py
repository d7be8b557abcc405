# SPDX-License-Identifier: GPL-3.0-or-later
"""What local retention has removed stays restorable from the remote, and long-term backups stay in both places."""

from __future__ import annotations

import calendar
import dataclasses
import json
import time

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import (
    index,
    index_file,
    recalled,
    removal,
    retention,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.catalogue import DAY, catalogue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite import survey, trial_download
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.bring import ALL, RepositoryDownload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.copy import OffsiteCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.remote_contents import Trust
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import backup_status, offsite_history
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.download import for_search
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification import offsite, rotation, run

from .fake_remote import lies_in
from .test_offsite_download import Lost, needs
from .world import World


@pytest.fixture
def lost(tmp_path):
    """Four backups are off-site, and retention has removed three."""
    found = Lost(tmp_path)
    assert len(removal.remove(found.repository, Policy(fulls=1), found.world.now).fulls) == 3
    found.upload(found.old)
    return found


def recall(lost, wanted, **how):
    wanted = dataclasses.replace(wanted, accept_existing=True, only_add=True)
    return RepositoryDownload(str(lost.old), "ledger", lost.remote).download(wanted, **how)


def served(lost):
    return json.loads(json.dumps(catalogue(read(lost.repository), 0, lost.world.now).as_json()))


def test_new_host_gets_every_backup_of_the_remote_with_its_binlog(lost):
    assert lost.download(lost.after(0), dry_run=True)["fulls"] == lost.names[:1]
    assert lost.download(ALL)["fulls"] == lost.names[::-1]
    assert all(lost.after(number).suffices(read(Repository.open(str(lost.new)))) for number in range(4))
    assert lost.upload(lost.new)["copied"] == 0


def test_recall_ends_at_the_target_and_retention_removes_it_only_after_the_hold(lost):
    before, wanted = lies_in(lost.old), lost.after(0)
    assert recall(lost, wanted, dry_run=True)["changed"] and lies_in(lost.old) == before
    assert recall(lost, wanted)["fulls"] == lost.names[:1]
    removal.remove(lost.repository, Policy(fulls=1), time.time())
    assert wanted.suffices(read(lost.repository)) and len(read(lost.repository).recalled.files) == 1
    assert not recall(lost, wanted)["changed"] and lost.upload(lost.old)["copied"] == 0
    removal.remove(lost.repository, Policy(fulls=1), time.time() + recalled.HOLD)
    assert {name for name, _data in lies_in(lost.old).items() ^ before.items()} == {"full/removed.jsonl"}


def test_recall_reaches_a_moment_just_before_a_backup_finished(lost):
    wanted = needs(lost.world.backups[1].full.manifest.finished_at - 1)
    recall(lost, wanted)
    assert wanted.suffices(read(lost.repository))


def test_recalled_backup_outlasts_the_hold_if_a_rollback_depends_on_it(lost):
    recall(lost, lost.after(0))
    fork, last = lost.world.files[0].entry, lost.world.files[-1].entry
    replaced = last.previous | last.gtids
    timeline = index.Timeline(2, 1, fork.gtids, fork.last / 1e6, lost.world.now + 9, replaced=replaced)
    index_file.append(lost.repository, [dataclasses.replace(timeline, discarded=replaced - fork.gtids)])
    removal.remove(lost.repository, Policy(fulls=1), time.time() + recalled.HOLD)
    assert served(lost)["timelines"][-1]["covered"] and lost.after(0).suffices(read(lost.repository))


def test_search_gets_the_binlog_and_no_backup(lost):
    wanted = for_search(lost.world.files[3].entry.first)
    assert recall(lost, wanted)["fulls"] == [] and len(read(lost.repository).recalled.files) == 3
    assert wanted.suffices(read(lost.repository))


def test_unreachable_remote_leaves_the_decision_to_the_restore(lost):
    lost.remote.room = 0
    assert "unavailable" not in recall(lost, needs(), dry_run=True)
    assert "offsite_failed" in recall(lost, lost.after(0), dry_run=True)["unavailable"]


def test_window_follows_the_remote_and_an_expired_file_of_a_retained_backup_is_renewed(lost):
    rows = offsite_history.rows(served(lost))
    assert [(row[0], row[3]) for row in rows] == list(zip(lost.names[::-1], ("yes", "no", "no", "no"), strict=True))
    assert dict(offsite_history.facts(served(lost), 0)) == {"off-site PITR": f"since {rows[-1][1]}"}
    for name in lost.names[::3]:
        (lost.remote.place / "full" / name / "data/ibdata1").unlink()
    assert (
        OffsiteCopy(lost.repository, lost.remote, clock=lambda: time.time() + survey.CHECK_EVERY).run()["copied"] == 1
    )
    assert offsite_history.rows(served(lost)) == rows[:-1]


@pytest.mark.parametrize("file", ["manifest.json", "data/ibdata1"])
def test_backup_in_an_archive_storage_class_blocks_no_other(lost, monkeypatch, file):
    get = lost.remote.get

    def get_unless_archived(names, directory):
        readable = [name for name in names if name != f"full/{lost.names[0]}/{file}"]
        get(readable, directory)
        if len(readable) < len(names):
            raise HaError("offsite_failed", "rclone: Object in DEEP_ARCHIVE, restore first")

    monkeypatch.setattr(lost.remote, "get", get_unless_archived)
    found = lost.download(ALL)
    assert found["fulls"] == lost.names[:0:-1] and "archive" in found["missing"][f"full/{lost.names[0]}/{file}"]


@pytest.mark.parametrize("code", ["offsite_failed", "offsite_damaged"])
def test_verification_fails_on_what_only_the_remote_lacks(lost, code):
    max(lost.remote.place.glob("stream/*/*")).unlink()
    lost.remote.room *= code != "offsite_failed"
    trial_download.download(lost.repository, lost.remote, Trust())
    with pytest.raises(HaError, match=code):
        offsite.verify(run.Request(str(lost.old), "ledger", str(lost.new), (), Login("a"), Login("b"), 1), print)
    assert code in backup_status.failed_verifications(served(lost))[0]["verdict"]


def test_long_term_backups_survive_nightly_retention_across_a_new_year_without_their_binlog():
    world, policy = World(calendar.timegm((2025, 11, 28, 1, 0, 0))), Policy(1, 2, 2, weekly=3, monthly=2, yearly=2)
    for _day in range(48):
        world.back_up()
        world.commit(1, DAY - 5)
        world.rotate()
        plan = retention.plan(world.contents, policy, world.now)
        world.apply(plan)
    assert {name[:8]: plan.kept[name] for name in plan.standalone} == {
        "20251128": "the yearly backup of 2025",
        "20251201": "the monthly backup of 2025-12",
        "20251229": "the weekly backup of 2025-12-29",
        "20260101": "the yearly backup of 2026",
        "20260105": "the weekly backup of 2026-01-05",
        "20260112": "the weekly backup of 2026-01-12",
    }
    assert len(world.files) == 2 and catalogue(world.contents, 2, world.now).promise.state == "kept"
    assert plan.standalone.isdisjoint(full.name for full in rotation.without_outlived(world.contents))
    assert not retention.plan(world.contents, policy, world.now + 3000 * DAY).fulls


def test_an_unreadable_verification_result_is_reported(lost):
    assert not backup_status.failed_verifications(served(lost))
    (lost.old / "full/offsite-verification.json").write_text('{"verdict": "fa')
    (found,) = backup_status.failed_verifications(served(lost))
    assert "offsite-verification.json cannot be read" in found["verdict"]
