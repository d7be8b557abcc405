# SPDX-License-Identifier: GPL-3.0-or-later
"""Off-site copies: each file is uploaded once, the remote is consistent after any interruption, downloads match."""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import manifest, removal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.catalogue import catalogue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite import copy, fetch_files, names, plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.bring import RETAINED, RepositoryDownload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.copy import OffsiteCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError

from .fake_remote import Shelf, lies_in, small, written
from .world import World


@pytest.fixture
def world() -> World:
    return small()


@pytest.fixture
def local_repo(world: World, tmp_path: Path) -> Repository:
    return written(world, tmp_path / "here")


@pytest.fixture
def remote_dir(tmp_path: Path) -> Shelf:
    return Shelf(tmp_path / "there")


def bring(remote_dir: Shelf, place: Path, **how: Any) -> dict[str, Any]:
    return RepositoryDownload(str(place), "ledger", remote_dir).run(**how)


def assert_consistent(remote_dir: Shelf, local_repo: Path) -> None:
    """Check that nothing on the remote depends on a file that is missing there."""
    listed = remote_dir.listing()

    def has(path: str, size: int) -> bool:
        return size in [listed[copy] for copy in names.copies(path, listed)]

    for name in listed:
        if name.endswith("/manifest.json"):
            try:
                made = manifest.parse((remote_dir.place / name).read_text())
            except HaError:
                continue  # truncated, so it does not count
            assert all(has(f"full/{made.name}/{file.path}", file.size) for file in made.files), name
        if name.startswith("lines/stream/index.jsonl/"):
            for line in (remote_dir.place / name).read_text().splitlines(keepends=True):
                entry = json.loads(line) if line.endswith("\n") else {}
                if entry.get("kind") == "closed":
                    path = f"stream/{entry['epoch']}/{entry['stored']}"
                    assert has(path, os.path.getsize(local_repo / path)), name


def test_download_matches_upload_byte_for_byte(local_repo: Repository, remote_dir: Shelf, tmp_path: Path) -> None:
    found = OffsiteCopy(local_repo, remote_dir).run()
    assert (
        found["behind"] == 0
        and not found["troubles"]
        and set(found["fulls"]) == {each.name for each in os.scandir(local_repo.full) if each.is_dir()}
    )
    assert bring(remote_dir, tmp_path / "new")["missing"] == {}
    assert lies_in(tmp_path / "new") == lies_in(tmp_path / "here")
    assert bring(remote_dir, tmp_path / "new")["changed"] is False


def test_remote_is_consistent_after_interruption_at_any_point(local_repo: Repository, tmp_path: Path) -> None:
    for whole in (True, False):
        remote_dir, cuts = Shelf(tmp_path / f"there-{whole}", whole=whole), 0
        while True:
            remote_dir.room = 4
            try:
                OffsiteCopy(local_repo, remote_dir).run()
                break
            except HaError as error:
                assert error.code == "offsite_failed"
            cuts += 1
            assert_consistent(remote_dir, tmp_path / "here")
        assert cuts > 5
        remote_dir.room = 1 << 30
        assert bring(remote_dir, tmp_path / f"new-{whole}")["missing"] == {}
        assert lies_in(tmp_path / f"new-{whole}") == lies_in(tmp_path / "here")


def test_each_file_is_uploaded_and_read_back_once(local_repo: Repository, remote_dir: Shelf) -> None:
    OffsiteCopy(local_repo, remote_dir).run()
    copied, read_back = list(remote_dir.order), list(remote_dir.read_back)
    assert len(set(copied)) == len(copied) and sorted(copied) == sorted(read_back)
    assert OffsiteCopy(local_repo, remote_dir).run()["copied"] == 0
    assert (remote_dir.order, remote_dir.read_back) == (copied, read_back)


def test_new_binlog_file_does_not_wait_for_full_backup(
    world: World, local_repo: Repository, remote_dir: Shelf, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(plan, "STEP_ITEMS", 1)
    OffsiteCopy(local_repo, remote_dir).run()
    newest = max(backup.full.name for backup in world.backups)
    order = [name for name in remote_dir.order if name.startswith(("full/2", "stream/"))]
    assert order[: len(world.files)] == [f"stream/{f.entry.epoch}/{f.entry.stored}" for f in world.files]
    assert order[len(world.files)].startswith(f"full/{newest}/")


def test_corrupted_remote_file_is_detected_and_uploaded_again(
    local_repo: Repository, remote_dir: Shelf, world: World, tmp_path: Path
) -> None:
    OffsiteCopy(local_repo, remote_dir).run()
    name = f"stream/{world.files[2].entry.epoch}/{world.files[2].entry.stored}"
    damaged = bytearray((remote_dir.place / name).read_bytes())
    damaged[0] ^= 1
    (remote_dir.place / name).write_bytes(damaged)
    assert OffsiteCopy(local_repo, remote_dir, again=1e9).run()["troubles"] == []
    found = OffsiteCopy(local_repo, remote_dir, again=1e-9, clock=_Clock()).run()
    assert [name in trouble for trouble in found["troubles"]] == [True]
    assert (remote_dir.place / name).read_bytes() == damaged and (remote_dir.place / f"{name}~2").exists()
    assert bring(remote_dir, tmp_path / "new")["missing"] == {}
    assert lies_in(tmp_path / "new") == lies_in(tmp_path / "here")


class _Clock:
    """A clock that is one day ahead and then stands still."""

    def __init__(self) -> None:
        self.now = 4e9

    def __call__(self) -> float:
        return self.now


def test_locally_damaged_file_is_reported_and_blocks_nothing(
    local_repo: Repository, remote_dir: Shelf, world: World, tmp_path: Path
) -> None:
    file, backup = world.files[1].entry, world.backups[0].full.name
    stream = f"stream/{file.epoch}/{file.stored}"
    for path in (stream, f"full/{backup}/data/m.ibd"):
        data = (tmp_path / "here" / path).read_bytes()
        (tmp_path / "here" / path).write_bytes(bytes([data[0] ^ 1]) + data[1:])
    found = OffsiteCopy(local_repo, remote_dir).run()
    assert len(found["troubles"]) == 2 and all("is damaged locally" in trouble for trouble in found["troubles"])
    assert backup not in found["fulls"] and len(found["fulls"]) == len(world.backups) - 1
    before = remote_dir.listing()
    assert len(OffsiteCopy(local_repo, remote_dir).run()["troubles"]) == 2 and remote_dir.listing() == before
    came = bring(remote_dir, tmp_path / "new")
    assert list(came["missing"]) == [stream] and backup not in came["fulls"]


def test_expired_files_stay_on_remote_and_can_be_left_there(
    local_repo: Repository, remote_dir: Shelf, world: World, tmp_path: Path
) -> None:
    OffsiteCopy(local_repo, remote_dir).run()
    before = remote_dir.listing()
    went = removal.remove(local_repo, Policy(fulls=1, days=0.5), world.now)
    assert went.fulls and went.files
    assert OffsiteCopy(local_repo, remote_dir).run()["copied"] == 2
    assert before.items() <= remote_dir.listing().items()
    assert RepositoryDownload(str(tmp_path / "new"), "ledger", remote_dir).download(RETAINED)["missing"] == {}
    assert lies_in(tmp_path / "new") == lies_in(tmp_path / "here")
    assert OffsiteCopy(Repository.open(str(tmp_path / "new")), remote_dir).run()["copied"] == 0


def test_newest_downloads_one_backup_and_later_binlog(
    local_repo: Repository, remote_dir: Shelf, world: World, tmp_path: Path
) -> None:
    OffsiteCopy(local_repo, remote_dir).run()
    came = bring(remote_dir, tmp_path / "new", newest=True)
    newest = max(backup.full.name for backup in world.backups)
    assert came["fulls"] == [newest] and 0 < came["files"] < len(world.files) and not came["missing"]
    days = 365.0
    old, new = (catalogue(read(each), days, world.now) for each in (local_repo, Repository.open(str(tmp_path / "new"))))
    assert not new.damages and [full.name for full in new.fulls] == [newest]
    assert new.fulls[0].start == next(full.start for full in old.fulls if full.name == newest)
    # The open file is not off-site.
    closed = max(file.entry.last for file in world.files) / 1e6
    assert new.fulls[0].end == pytest.approx(closed)
    # The new host continues the off-site copy.
    again = OffsiteCopy(Repository.open(str(tmp_path / "new")), remote_dir).run()
    assert again["behind"] == 0 and again["copied"] == 0 and not again["troubles"]


def test_interrupted_download_resumes(
    local_repo: Repository, remote_dir: Shelf, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    OffsiteCopy(local_repo, remote_dir).run()
    for large in (1 << 30, 0):
        monkeypatch.setattr(fetch_files, "LARGE", large)
        new, cuts, remote_dir.room = tmp_path / f"new-{large}", 0, 12
        while True:
            try:
                assert bring(remote_dir, new)["missing"] == {}
                break
            except HaError as error:
                assert error.code == "offsite_failed"
            with pytest.raises(HaError) as caught:
                Repository.open(str(new), "ledger", create=True)
            assert caught.value.code == "repository_unusable", "no new repository is created in it"
            cuts, remote_dir.room = cuts + 1, 16 + 2 * cuts
        remote_dir.room = 1 << 30
        assert cuts > 1
        assert lies_in(new) == lies_in(tmp_path / "here")


# --- refused ---------------------------------------------------------------------------------------------------------
def _refused(act: Any) -> str:
    with pytest.raises(HaError) as caught:
        act()
    assert caught.value.next_step
    return caught.value.code


def test_remote_of_another_cluster_is_refused(local_repo: Repository, remote_dir: Shelf, tmp_path: Path) -> None:
    OffsiteCopy(local_repo, remote_dir).run()
    before = remote_dir.listing()
    other = Repository.open(str(tmp_path / "orders"), "orders", create=True)
    assert _refused(OffsiteCopy(other, remote_dir).run) == "offsite_foreign"
    assert _refused(RepositoryDownload(str(tmp_path / "new"), "orders", remote_dir).run) == "offsite_foreign"
    assert _refused(RepositoryDownload(str(tmp_path / "orders"), "ledger", remote_dir).run) == "repository_foreign"
    assert _refused(RepositoryDownload(str(tmp_path / "here"), "ledger", remote_dir).run) == "offsite_target_used"
    assert remote_dir.listing() == before


def test_remote_with_other_files_is_refused(local_repo: Repository, remote_dir: Shelf, tmp_path: Path) -> None:
    remote_dir.place.mkdir()
    (remote_dir.place / "letters.txt").write_text("")
    assert _refused(OffsiteCopy(local_repo, remote_dir).run) == "offsite_foreign"
    assert (
        _refused(RepositoryDownload(str(tmp_path / "new"), "ledger", Shelf(tmp_path / "none")).run) == "offsite_empty"
    )
    Repository.open(str(tmp_path / "new"), "ledger", create=True)
    (tmp_path / "used").mkdir()
    (tmp_path / "used" / "letters.txt").write_text("")
    assert _refused(RepositoryDownload(str(tmp_path / "used"), "ledger", remote_dir).run) == "offsite_target_used"
    assert os.listdir(tmp_path / "used") == ["letters.txt"]


def _new_repository(tmp_path: Path, commits: int) -> Repository:
    """Create a new repository of the same cluster, as on a host where the old one was not downloaded first."""
    world = World(start=5.0)
    for _each in range(commits):
        world.commit()
        world.rotate()
    return written(world, tmp_path / f"anew-{commits}")


@pytest.mark.parametrize(("commits", "code"), [(1, "offsite_ahead"), (60, "offsite_foreign")])
def test_two_repositories_of_one_cluster_are_never_mixed(
    local_repo: Repository, remote_dir: Shelf, tmp_path: Path, commits: int, code: str
) -> None:
    OffsiteCopy(local_repo, remote_dir).run()
    before = remote_dir.listing()
    assert _refused(OffsiteCopy(_new_repository(tmp_path, commits), remote_dir).run) == code
    assert remote_dir.listing() == before


def test_concurrent_copy_is_refused(local_repo: Repository, remote_dir: Shelf, tmp_path: Path) -> None:
    (tmp_path / "here" / "offsite").mkdir()
    with local_repo.writing("offsite"):
        assert _refused(OffsiteCopy(local_repo, remote_dir).run) == "repository_busy"


def test_unreachable_remote_keeps_last_known_status(
    local_repo: Repository, remote_dir: Shelf, monkeypatch: pytest.MonkeyPatch
) -> None:
    OffsiteCopy(local_repo, remote_dir).run()
    known = read(local_repo).offsite
    assert known is not None and known.through > 0 and not known.trouble

    def down(**_which: Any) -> dict[str, int]:
        raise HaError("offsite_failed", "no route")

    monkeypatch.setattr(remote_dir, "listing", down)
    assert _refused_without_step(OffsiteCopy(local_repo, remote_dir).run) == "offsite_failed"
    now = read(local_repo).offsite
    assert now is not None and (now.through, now.behind, now.trouble) == (known.through, 0, "no route")


def _refused_without_step(act: Any) -> str:
    with pytest.raises(HaError) as caught:
        act()
    return caught.value.code


# --- as a program ----------------------------------------------------------------------------------------------------
CANARY = "canary-of-the-store"


@pytest.mark.parametrize(
    ("changes", "mode", "code", "why"),
    [
        ({"remote": f":s3,secret_access_key={CANARY}:bucket"}, 0o600, "config_invalid", "remote must be name:path"),
        ({"remote": f"offsite,secret_access_key={CANARY}:bucket"}, 0o600, "config_invalid", "line 4"),
        ({"remote": "/srv/copies"}, 0o600, "config_invalid", "remote must be name:path"),
        ({"rclone_config": "rclone.conf"}, 0o600, "config_invalid", "absolute path"),
        ({"transfers": 0}, 0o600, "config_invalid", "at least 1"),
        ({"secret": CANARY}, 0o600, "config_invalid", "unknown key"),
        ({}, 0o644, "config_not_private", "rclone.conf"),
        ({"rclone": "/nowhere/rclone"}, 0o600, "rclone_missing", "/nowhere/rclone"),
        ({"cluster": "orders"}, 0o600, "repository_foreign", "ledger"),
        (
            {"rclone": "{fails}"},
            0o600,
            "offsite_failed",
            "rclone: Failed to lsf: last error was: https://store/bucket: no",
        ),
    ],
)
def test_invalid_settings_are_reported_without_secrets(
    local_repo: Repository,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    changes: dict[str, Any],
    mode: int,
    code: str,
    why: str,
) -> None:
    fails = tmp_path / "fails"
    output = f"2026/12/23 05:00:00 ERROR : first\n2026/12/23 05:00:01 Failed to lsf: last error was: https://x:{CANARY}@store"
    fails.write_text(f"#!/bin/sh\nprintf '%s/bucket: no\\n' '{output}' >&2\nexit 1\n")
    rclone, path = tmp_path / "rclone.conf", tmp_path / "offsite.json"
    rclone.write_text(f"[offsite]\nsecret_access_key = {CANARY}\n")
    given = {
        "cluster": "ledger",
        "directory": local_repo.directory,
        "remote": "offsite:bucket",
        "rclone_config": str(rclone),
    }
    path.write_text(json.dumps({**given, **changes}, indent=1).replace("{fails}", str(fails)))
    for file, its_mode in ((fails, 0o755), (rclone, mode), (path, 0o600)):
        file.chmod(its_mode)
    assert copy.main(["--config", str(path)]) == 1
    told = capsys.readouterr()
    assert f"[{code}]" in told.err and why in told.err and CANARY not in told.err + told.out
