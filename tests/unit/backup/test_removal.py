# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading a damaged repository, and retention on disk: the next run completes one that was killed at any step."""

from __future__ import annotations

import dataclasses
import functools
import json
import os
import stat
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, index_file, removal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import Contents, without_removed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import Reader, read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.archive import Archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.plan import NewEpoch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import fault_points

from .test_coverage import fortnight
from .world import World

POLICY = Policy(days=5)


class Killed(BaseException):
    """Simulates the death of the process."""


def files(repository: Repository) -> set[str]:
    top = Path(repository.directory)
    return {
        path.relative_to(top).as_posix() for path in top.rglob("*") if path.is_file() and path.suffix != ".jsonl"
    } - {"full/lock", "stream/lock"}


def removed(repository: Repository) -> set[str]:
    lines = (Path(repository.stream) / "index.jsonl").read_text().splitlines()
    return {entry.file for entry in index.entries(lines) if isinstance(entry, index.Removed)}


def test_repository_round_trip(tmp_path: Path) -> None:
    world = fortnight()
    assert read(world.write(tmp_path / "r")) == world.contents


def test_removals_are_recorded_and_the_rest_is_untouched(tmp_path: Path) -> None:
    world = fortnight(proven=-1)
    repository = world.write(tmp_path / "r")
    before = files(repository)
    said = removal.remove(repository, POLICY, world.now, dry_run=True)
    assert files(repository) == before
    assert removal.remove(repository, POLICY, world.now) == said
    world.apply(said)
    assert read(repository) == dataclasses.replace(world.contents, entries=without_removed(world.entries))
    assert said.fulls and said.files
    gone = before - files(repository)
    assert {path.split("/")[1] for path in gone if path.startswith("full/")} == {each.name for each in said.fulls}
    assert {path for path in gone if path.startswith("stream/")} == {
        f"stream/{file.epoch}/{file.stored}" for file in said.files
    }
    again = removal.remove(repository, POLICY, world.now)
    assert not again.fulls and not again.files


def test_next_run_completes_removal_killed_at_any_step(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    world = fortnight(days=5, files=1)
    whole = world.write(tmp_path / "whole")
    removal.remove(whole, Policy(days=2), world.now)
    reached: list[str] = []
    step = 0
    while True:
        repository = world.write(tmp_path / str(step))
        seen: list[str] = []

        def reach(seen: list[str], last: int, point: str) -> None:
            seen.append(point)
            if len(seen) > last:
                raise Killed

        monkeypatch.setattr(fault_points, "reach", functools.partial(reach, seen, step))
        try:
            removal.remove(repository, Policy(days=2), world.now)
            break
        except Killed:
            reached.append(seen[-1])
        monkeypatch.setattr(fault_points, "reach", lambda _point: None)
        half = read(repository)
        assert not half.damages and not half.absent, "removals are recorded before files are deleted"
        removal.remove(repository, Policy(days=2), world.now)
        assert files(repository) == files(whole), reached[-1]
        assert removed(repository) == removed(whole)
        step += 1
    assert set(reached) == {
        "removal:full_said",
        "removal:full_renamed",
        "removal:files_said",
        "removal:file_gone",
    }


def test_archiver_continues_during_removal(tmp_path: Path) -> None:
    """Both append to one index, and neither truncates the other's lines."""
    world = fortnight()
    repository = world.write(tmp_path / "r")
    with repository.writing("stream"):
        archive = Archive(repository)
        removed_now = removal.remove(repository, POLICY, world.now).files
        archive.prepare(NewEpoch("failover", "binlog.000001"), "uuid-of-another", "8.4.2")
        archive.close()
    assert removed(repository) == {file.file for file in removed_now}
    assert read(repository).epochs[-1].server_uuid == "uuid-of-another" and not read(repository).damages


def test_concurrent_removal_is_refused(tmp_path: Path) -> None:
    repository = fortnight().write(tmp_path / "r")
    with repository.writing("full"), pytest.raises(HaError) as caught:
        removal.remove(repository, POLICY, 0)
    assert caught.value.code == "repository_busy"


# --- damage ----------------------------------------------------------------------------------------------------------
def _name(world: World, number: int) -> str:
    return world.backups[number].full.name


def damaged(tmp_path: Path, part: str, text: Any) -> tuple[World, Repository, Contents]:
    world = fortnight()
    repository = world.write(tmp_path / "r")
    path = Path(repository.directory) / part.format(name=_name(world, 3))
    path.write_text(text(path.read_text()) if callable(text) else text)
    return world, repository, read(repository)


@pytest.mark.parametrize(
    ("part", "text", "code"),
    [
        ("full/{name}/manifest.json", "{}", "manifest_broken"),
        ("full/{name}/manifest.json", lambda old: old.replace('"format": 1', '"format": 9'), "manifest_newer"),
        ("full/{name}/manifest.json", lambda old: old.replace('"name": "', '"name": "../'), "repository_damaged"),
        (
            "full/{name}/manifest.json",
            lambda old: old.replace('"size": 4000000000', '"size": "x"'),
            "repository_damaged",
        ),
        ("full/{name}.proofs.jsonl", "[]\n", "manifest_broken"),
        ("full/removed.jsonl", '{"name": 1}\n', "repository_damaged"),
        ("stream/index.jsonl", lambda old: old.replace("0001-", "0002-", 1), "index_broken"),
    ],
)
def test_damaged_part_is_reported_and_blocks_removal_only(tmp_path: Path, part: str, text: Any, code: str) -> None:
    world, repository, found = damaged(tmp_path, part, text)
    assert [damage.code for damage in found.damages] == [code]
    assert found.damages[0].next_step or code.startswith("manifest_")
    others = {backup.full.name for backup in world.backups} - {_name(world, 3)}
    assert {full.name for full in found.fulls} >= others
    before = files(repository)
    with pytest.raises(HaError) as caught:
        removal.remove(repository, POLICY, world.now)
    assert caught.value.code == "retention_blind" and files(repository) == before


def test_index_is_trusted_up_to_broken_line(tmp_path: Path) -> None:
    world, _repository, found = damaged(tmp_path, "stream/index.jsonl", lambda old: old.replace("000020", "000021", 1))
    assert found.entries == tuple(world.entries[: len(found.entries)]) and 15 < len(found.entries) < 25


def test_truncated_status_affects_nothing_else(tmp_path: Path) -> None:
    _world, _repository, found = damaged(tmp_path, "stream/status.json", '{"at": 17')
    assert found.status is None and [damage.part for damage in found.damages] == ["stream/status.json"]


def test_names_outside_repository_are_rejected(tmp_path: Path) -> None:
    world = fortnight()
    repository = world.write(tmp_path / "r")
    epoch = world.files[0].entry.epoch
    index_file.append(repository, [index.Removed(epoch, "../../precious", 1.0)])
    found = read(repository)
    assert [damage.code for damage in found.damages] == ["index_broken"] and found.entries == tuple(world.entries)


def test_interrupted_backup_is_not_listed_and_missing_files_are_reported(tmp_path: Path) -> None:
    world = fortnight()
    repository = world.write(tmp_path / "r")
    full = Path(repository.full)
    (full / _name(world, 2) / "manifest.json").unlink()
    (full / _name(world, 3) / "data" / "ibdata1").unlink()
    file = world.files[9].entry
    (Path(repository.stream) / file.epoch / file.stored).unlink()
    found = read(repository)
    assert not found.damages and _name(world, 2) not in {each.name for each in found.fulls}
    assert [each.name for each in found.fulls if "data/ibdata1" in each.problem] == [_name(world, 3)]
    assert found.absent == {(file.epoch, file.stored)}


# --- the index has two writers ---------------------------------------------------------------------------------------
def test_append_reads_last_index_line_first(tmp_path: Path) -> None:
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    entries = fortnight(days=1).entries
    for entry in entries:
        index_file.append(repository, [entry])
    path = Path(repository.stream) / "index.jsonl"
    assert stat.S_IMODE(os.stat(path).st_mode) == 0o640
    # A crash left half a line.
    with path.open("a") as file:
        file.write('{"kind": "clo')
    index_file.append(repository, entries[1:2])
    reader = Reader(repository)
    lines = path.read_text().splitlines()
    assert tuple(index.entries(lines)) == (*entries, entries[1])
    assert not reader.read().damages


def test_long_index_lines_are_read_completely(tmp_path: Path) -> None:
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    long = [index.Epoch(f"000{number}-{'x' * 40_000}", "", "", "start", 1.0) for number in range(3)]
    for each in long:
        index_file.append(repository, [each])
    assert read(repository).entries == tuple(long)


# --- as a program ----------------------------------------------------------------------------------------------------
def config(tmp_path: Path, repository: Repository, **changes: Any) -> str:
    path = tmp_path / "catalogue.json"
    given = {"directory": repository.directory, "cluster": "ledger", "promise_days": 5, "token": "canary", **changes}
    path.write_text(json.dumps(given))
    path.chmod(0o600)
    return str(path)


def test_program_prints_what_was_removed(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    world = fortnight()
    repository = world.write(tmp_path / "r")
    assert removal.main(["--config", config(tmp_path, repository), "--dry-run"]) == 0
    would = json.loads(capsys.readouterr().out)
    assert would["dry_run"] and not would["changed"]
    assert would["fulls"] == [_name(world, number) for number in (*range(7), 8, 9, 10)]
    assert removal.main(["--config", config(tmp_path, repository)]) == 0
    assert json.loads(capsys.readouterr().out) == {**would, "dry_run": False, "changed": True}


@pytest.mark.parametrize(
    ("changes", "code"),
    [
        ({"keep_days": 3}, "retention_contradicts"),
        ({"promise_days": -1}, "retention_contradicts"),
        ({"keep_fulls": "many"}, "config_invalid"),
        ({"cluster": "orders"}, "repository_foreign"),
        ({"directory": "/nowhere"}, "repository_missing"),
        ({"token_file": "/x"}, "config_invalid"),
    ],
)
def test_invalid_settings_remove_nothing(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], changes: dict[str, Any], code: str
) -> None:
    repository = fortnight().write(tmp_path / "r")
    before = files(repository)
    assert removal.main(["--config", config(tmp_path, repository, **changes)]) == 1
    said = capsys.readouterr()
    assert f"[{code}]" in said.err and "canary" not in said.err + said.out and files(repository) == before
