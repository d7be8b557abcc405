# SPDX-License-Identifier: GPL-3.0-or-later
"""A repository's metadata: its identity, the index and manifests survive a round trip, and damage is detected."""

from __future__ import annotations

import dataclasses
import json
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, manifest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.names import binlog_sort_key
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
ENTRIES = (
    index.Epoch("0001-a", UUID, "8.4.2", index.START, 1.5, missing=GtidSet.parse(f"{UUID}:1-3")),
    index.Closed(
        "0001-a", "binlog.000001", "binlog.000001.zst", 9, "aa", "bb", GtidSet(), GtidSet.parse(f"{UUID}:4-9"), 6, 1, 2
    ),
    index.Removed("0001-a", "binlog.000001", 3.25),
)


def written() -> list[str]:
    lines: list[str] = []
    for entry in ENTRIES:
        lines.append(index.line(entry, index.digest(lines[-1]) if lines else ""))
    return lines


def test_index_round_trip() -> None:
    assert tuple(index.entries(written())) == ENTRIES


@pytest.mark.parametrize(
    ("broken", "number"),
    [
        (lambda lines: lines[1:], 1),
        (lambda lines: [lines[0], lines[2]], 2),
        (lambda lines: [lines[0].replace("1.5", "1.6"), *lines[1:]], 2),
        (lambda lines: [*lines[:2], lines[2][:-1]], 3),
        (lambda lines: [lines[0], "[]"], 2),
    ],
)
def test_changed_or_lost_index_line_is_detected(broken: object, number: int) -> None:
    with pytest.raises(HaError) as caught:
        list(index.entries(broken(written())))  # type: ignore[operator]
    assert (caught.value.code, caught.value.evidence["line"]) == ("index_broken", number)


def test_unknown_fields_of_newer_release_are_ignored() -> None:
    found = {**json.loads(written()[0]), "weather": "fine"}
    assert list(index.entries([json.dumps(found)])) == [ENTRIES[0]]


def test_manifest_round_trip() -> None:
    file, table = manifest.File("a/b", 3, "cc"), manifest.Table("s", "t", 7, "dd")
    server = ("db2", UUID, "8.4.2", GtidSet.parse(f"{UUID}:1-9"))
    settings = {"innodb_page_size": "4096"}
    made = manifest.Manifest(
        "n", "c", manifest.CLONE, "t", *server, 1.0, 2.0, 3, 4, (file,), (table,), settings=settings
    )
    assert manifest.parse(manifest.text(made)) == made
    for text in ("", "{}", manifest.text(made)[:-9], manifest.text(made).replace('"format": 1', '"format": 3')):
        with pytest.raises(HaError):
            manifest.parse(text)
    assert manifest.proofs([json.dumps(dataclasses.asdict(manifest.Proof(1.0, "pass")))]) == (
        manifest.Proof(1.0, "pass"),
    )


def test_repository_belongs_to_one_cluster(tmp_path: Path) -> None:
    place = str(tmp_path / "made" / "here")
    with pytest.raises(HaError, match="holds no repository"):
        Repository.open(place, "ledger")
    Repository.open(place, "ledger", create=True)
    assert Repository.open(place).cluster == "ledger"
    with pytest.raises(HaError) as caught:
        Repository.open(place, "orders", create=True)
    assert caught.value.code == "repository_foreign"
    (Path(place) / "repository.json").write_text('{"format": 2, "cluster": "ledger"}')
    with pytest.raises(HaError) as caught:
        Repository.open(place, "ledger")
    assert caught.value.code == "repository_newer"


def test_repository_is_not_created_in_non_empty_directory(tmp_path: Path) -> None:
    (tmp_path / "somebodys.txt").write_text("")
    with pytest.raises(HaError) as caught:
        Repository.open(str(tmp_path), "ledger", create=True)
    assert caught.value.code == "repository_unusable" and [path.name for path in tmp_path.iterdir()] == [
        "somebodys.txt"
    ]


def test_dot_files_do_not_prevent_creation(tmp_path: Path) -> None:
    """Ansible leaves a directory in the home of its become_user, and the repository is that user's home."""
    for name in (".ansible", "lost+found"):
        (tmp_path / name).mkdir()
    assert Repository.open(str(tmp_path), "ledger", create=True).cluster == "ledger"


def test_write_lock_is_exclusive(tmp_path: Path) -> None:
    place = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    with place.writing("stream"), place.writing("full"):
        with pytest.raises(HaError) as caught, place.writing("stream"):
            pytest.fail("two writers hold the lock")
        assert caught.value.code == "repository_busy"
    with place.writing("stream"):
        pass


def test_binlog_names_sort_numerically() -> None:
    assert sorted(["binlog.1000000", "binlog.999999", "binlog.000002"], key=binlog_sort_key)[-1] == "binlog.1000000"
