# SPDX-License-Identifier: GPL-3.0-or-later
"""Starting a timeline in a repository with files of real servers, interrupted at each step."""

from __future__ import annotations

import contextlib
import random
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, repository_reader, timeline
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import PLAIN, FileCodec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.index_file import append
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream import plan, status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.archive import Archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.verify import verify
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import fault_points
from ansible_collections.lossless.mysql_ha.tests.unit.backup.test_stream import FILES, KEY, UUID, receive, stored

BASE = GtidSet.parse(f"{UUID}:1-3")


class Killed(BaseException):
    pass


def archived(place, codec=PLAIN):
    """Return a repository whose last file is open, and its GTID set."""
    repository = Repository.open(str(place), "ledger", create=True)
    receive(repository, random.Random(1), None, FILES, codec)
    with contextlib.closing(Archive(repository, codec)) as archive:
        status.write(repository, status.of(archive, status.CONNECTING, complete_at=4e9))
        return repository, archive.has


def begin(repository, codec=PLAIN, **changed):
    options = {"base": BASE, "parent": 1, "restored_to": 5.0, "complete": False, "run_id": "a", **changed}
    return timeline.begin(repository, codec, **options)


@pytest.mark.parametrize("codec", [PLAIN, FileCodec(KEY, True)], ids=["plain", "encrypted"])
@pytest.mark.parametrize("point", ["archive:published", "archive:indexed", ""])
def test_open_file_is_kept_and_one_timeline_starts_after_any_interruption(tmp_path, monkeypatch, codec, point):
    repository, gtids = archived(tmp_path, codec)
    files = stored(repository, codec.key)

    def reach(reached):
        if reached == point:
            raise Killed

    interruption = pytest.raises(Killed) if point else contextlib.nullcontext()
    with interruption, monkeypatch.context() as patch:
        patch.setattr(fault_points, "reach", reach)
        begin(repository, codec)
    entry = begin(repository, codec)
    with contextlib.closing(Archive(repository, codec)) as archive:
        assert archive.known == plan.ArchivePosition(had=BASE)
    contents = repository_reader.read(repository)
    assert [each for each in contents.entries if isinstance(each, index.Timeline)] == [entry]
    assert (entry.number, entry.retired, entry.discarded, entry.replaced_through) == (2, (UUID,), gtids - BASE, 4e9)
    assert (timeline.archived(contents, 1), timeline.archived(contents)) == (gtids, BASE)
    assert timeline.archived_through(contents) == entry.at
    assert stored(repository, codec.key) == files
    assert not list(Path(repository.stream).glob("*/*.part*"))
    checked = verify(repository, codec.key)
    assert (checked.files, checked.problems) == (len(FILES), ())


def test_unknown_parent_changes_nothing_and_inherited_skips_are_not_repeated(tmp_path):
    repository, _gtids = archived(tmp_path)
    with pytest.raises(HaError, match="no timeline 2"):
        begin(repository, parent=2)
    skipped = GtidSet.parse(f"{UUID}:2")
    assert begin(repository, skipped=skipped).skipped == skipped
    assert begin(repository, parent=2, skipped=skipped, run_id="b").skipped == EMPTY


def test_first_epoch_of_a_timeline_starts_at_the_base_not_at_the_newest_file():
    new = "bbbbbbbb-0000-0000-0000-000000000000"
    previous = {"binlog.000001": EMPTY, "binlog.000002": GtidSet.parse(f"{new}:1-4")}
    files = tuple(plan.LogFile(name, 500) for name in previous)
    source = plan.Source("db1", new, "8.4.2", "ON", BASE | GtidSet.parse(f"{new}:1-9"), files, purged=BASE)
    decision = plan.decide(plan.ArchivePosition(had=BASE), source, previous.__getitem__)
    assert decision == plan.NewEpoch(index.START, "binlog.000001", unlogged=BASE)


def test_file_removed_between_two_kept_ones_is_no_damage(tmp_path):
    repository, _gtids = archived(tmp_path)
    begin(repository)
    middle = [each for each in repository_reader.read(repository).entries if isinstance(each, index.Closed)][-2]
    append(repository, [index.Removed(middle.epoch, middle.file, 1.0)])
    assert middle.gtids
    assert verify(repository).problems == ()
