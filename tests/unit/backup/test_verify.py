# SPDX-License-Identifier: GPL-3.0-or-later
"""Verification of the archived binlog: any flipped bit is reported with its file and offset."""

from __future__ import annotations

import json
import os
import random
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import PLAIN, FileCodec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.archive import Archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.verify import verify
from ansible_collections.lossless.mysql_ha.tests.unit.backup.test_stream import FILES, KEY, executed, receive


def kept(place: Path, codec: FileCodec = PLAIN) -> Repository:
    repository = Repository.open(str(place / "r"), "ledger", create=True)
    receive(repository, random.Random(3), None, FILES, codec)
    archive = Archive(repository, codec)
    said = {"epoch": archive.epoch, "file": archive.known.file, "position": archive.known.size}
    archive.close()
    (Path(repository.stream) / "status.json").write_text(json.dumps(said))
    return repository


def paths(repository: Repository) -> list[Path]:
    return sorted(Path(repository.stream).glob("0*/*"))


def test_intact_archive_has_no_problems(tmp_path: Path) -> None:
    found = verify(kept(tmp_path))
    assert (found.problems, found.files) == ((), len(FILES) - 1)
    assert found.gtids <= executed() and found.transactions


@pytest.mark.parametrize("codec", [PLAIN, FileCodec(KEY, compress=True)], ids=["plain", "encrypted"])
def test_any_flipped_bit_is_reported_with_offset(tmp_path: Path, codec: FileCodec) -> None:
    repository = kept(tmp_path, codec)
    assert verify(repository, codec.key).problems == ()
    chance = random.Random(5)
    for path in paths(repository):
        before = path.read_bytes()
        path.chmod(0o640)
        for _time in range(12):
            offset = chance.randrange(len(before))
            data = bytearray(before)
            data[offset] ^= 1 << chance.randrange(8)
            path.write_bytes(data)
            (problem,) = verify(repository, codec.key).problems
            assert problem.file.endswith(path.name)
            if problem.offset is not None:
                assert problem.offset <= offset
        path.write_bytes(before)


def test_missing_or_truncated_file_is_detected(tmp_path: Path) -> None:
    repository = kept(tmp_path)
    first, second, *_others = paths(repository)
    os.unlink(first)
    second.chmod(0o640)
    second.write_bytes(second.read_bytes()[:-30])
    assert [problem.code for problem in verify(repository).problems] == ["file_missing", "file_damaged"]


def test_open_file_is_not_reported_as_damaged(tmp_path: Path) -> None:
    """The last file may end anywhere."""
    repository = kept(tmp_path)
    (Path(repository.stream) / "status.json").unlink()
    last = paths(repository)[-1]
    data = last.read_bytes()
    for size in range(len(data) - 300, len(data), 7):
        last.write_bytes(data[:size])
        assert verify(repository).problems == (), size
