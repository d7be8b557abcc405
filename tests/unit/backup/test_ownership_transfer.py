# SPDX-License-Identifier: GPL-3.0-or-later
"""Ownership transfer takes finished files and nothing else. One user here; several in tests/integration/backup."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, index_file, removal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.custody import OwnershipTransfer
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository, make_directory
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY

from .test_coverage import fortnight

EPOCH = "0001-a"


class Place:
    """A repository with one epoch, and its ownership transfer."""

    def __init__(self, directory: Path) -> None:
        self.logged: list[str] = []
        self.repository = Repository.open(str(directory / "r"), "ledger", create=True)
        self.custody = self.opened()
        self.epoch = Path(self.repository.stream) / EPOCH
        make_directory(str(self.epoch))
        index_file.append(self.repository, [index.Epoch(EPOCH, "a", "8.4.2", index.START, 1.0)])

    def opened(self) -> OwnershipTransfer:
        me, group = os.geteuid(), os.getegid()
        return OwnershipTransfer(self.repository.directory, "ledger", me, group, group, self.logged.append)

    def closed(self, name: str, epoch: str = EPOCH) -> None:
        line = index.Closed(epoch, name, name, 1, "", "", EMPTY, EMPTY, 0, 0, 0)
        index_file.append(self.repository, [line])

    def full(self) -> Path:
        made = Path(self.repository.full) / "20260101T000000Z-clone"
        make_directory(str(made))
        (made / "data").mkdir()
        (made / "data" / "ibdata1").write_text("x")
        return made


def mode(path: Path) -> int:
    return path.lstat().st_mode & 0o7777


@pytest.fixture
def place(tmp_path: Path) -> Place:
    return Place(tmp_path)


def test_binlog_files_are_transferred_once_indexed(place: Place) -> None:
    file, part = place.epoch / "binlog.000001", place.epoch / "binlog.000002.part"
    file.write_text("x")
    part.write_text("x")
    place.custody.poll()
    assert (mode(place.epoch), mode(file), mode(part)) == (0o1775, 0o644, 0o644)
    place.closed(file.name)
    place.custody.poll()
    assert (mode(file), mode(part)) == (0o640, 0o644)
    # A new process starts with the existing files.
    file.chmod(0o600)
    place.opened().poll()
    assert mode(file) == 0o640 and not place.logged


def test_backup_is_transferred_once_it_has_manifest(place: Place) -> None:
    made = place.full()
    place.custody.poll()
    assert (mode(made), mode(made / "data" / "ibdata1")) == (0o755, 0o644)
    (made / "manifest.json").write_text("{}")
    place.custody.poll()
    assert (mode(made), mode(made / "data"), mode(made / "data" / "ibdata1")) == (0o750, 0o750, 0o640)


def test_file_open_for_writing_is_not_transferred(place: Place) -> None:
    file = place.epoch / "binlog.000001"
    with file.open("w") as held:
        held.write("x")
        held.flush()
        place.closed(file.name)
        place.custody.poll()
        assert mode(file) == 0o644
    place.custody.poll()
    assert mode(file) == 0o640


def test_symlinks_and_paths_outside_repository_are_ignored(place: Place, tmp_path: Path) -> None:
    outside = tmp_path / "outside"
    outside.mkdir(mode=0o700)
    precious = outside / "precious"
    precious.write_text("x")
    precious.chmod(0o600)
    made = place.full()
    (made / "data" / "link").symlink_to(precious)
    os.link(precious, made / "data" / "other_name")
    (made / "manifest.json").write_text("{}")
    (place.epoch / "link").symlink_to(precious)
    (Path(place.repository.stream) / "0002-b").symlink_to(outside)
    index_file.append(place.repository, [index.Epoch("0002-b", "b", "8.4.2", index.START, 1.0)])
    for name, epoch in (
        ("link", EPOCH),
        ("precious", "0002-b"),
        ("../../../outside/precious", EPOCH),
        ("precious", ".."),
    ):
        place.closed(name, epoch)
    with (Path(place.repository.stream) / "index.jsonl").open("a") as lines:
        lines.write('[]\n{"kind": []}\n{"kind": "closed", "epoch": 7}\nno line\n')
    for _each in range(3):
        place.custody.poll()
    assert (mode(outside), mode(precious)) == (0o700, 0o600)
    assert len(place.logged) == 4, "each once"


# --- retention in a shared repository --------------------------------------------------------------------------------
@pytest.mark.parametrize("parted", [True, False])
def test_forged_index_line_removes_nothing(tmp_path: Path, parted: bool) -> None:
    world = fortnight()
    repository = world.write(tmp_path / "r")
    there = {file.entry: Path(repository.stream) / file.entry.epoch / file.entry.stored for file in world.files}
    for entry, path in there.items():
        os.utime(path, (entry.last / 1e6, entry.last / 1e6))
    os.chmod(repository.stream, 0o1775 if parted else 0o775)
    policy = Policy(days=5)
    needed = removal.remove(repository, policy, world.now, dry_run=True).files
    staying = {entry: path for entry, path in there.items() if entry not in needed}
    assert needed and staying
    index_file.append(repository, [index.Removed(entry.epoch, entry.file, world.now) for entry in staying])
    assert not read(repository).damages
    removal.remove(repository, policy, world.now)
    assert all(path.exists() for path in staying.values()) is parted
