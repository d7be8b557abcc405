# SPDX-License-Identifier: GPL-3.0-or-later
"""Large and sparse files come back as they were, in one pass that finds any damage."""

from __future__ import annotations

import dataclasses
import json
import os
import random

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import manifest, packing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import FRAME, FileCodec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.finalize import finalize_files
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import backup_files

from .fake_remote import small

KEY = bytes(32)
CODECS = pytest.mark.parametrize(
    "codec", [FileCodec(key, compress) for key in (None, KEY) for compress in (False, True)]
)


@pytest.fixture
def backup(tmp_path, monkeypatch):
    monkeypatch.setattr(packing, "SPLIT_ABOVE", FRAME)
    (tmp_path / "backup").mkdir()
    return tmp_path / "backup"


def unpacked(backup, files):
    backup_files.BackupFiles(str(backup), KEY, 2, lambda _line: None).unpack(files, str(backup.parent / "copy"))
    return backup.parent / "copy"


@CODECS
def test_content_and_holes_survive(backup, codec, monkeypatch):
    chance = random.Random(1)
    for size in (0, 1, FRAME, FRAME + 1, 3 * FRAME):
        (backup / f"t.part{size}.ibd").write_bytes(chance.randbytes(size // 2).ljust(size, b"\0"))
    with (backup / "sparse.ibd").open("wb") as file:
        for page in range(150):
            os.pwrite(file.fileno(), chance.randbytes(3000), page * 16384)
        file.truncate(4 * FRAME + 5)
    before = {path.name: path.read_bytes() for path in backup.iterdir()}
    files, size, holes = finalize_files(str(backup), codec, threads=3, split=True)
    assert size == sum(map(len, before.values())) and holes > 3 * FRAME
    assert {file.path for file in files} == set(os.listdir(backup)) and len(files) == (
        6 if codec == FileCodec() else 13
    )
    text = manifest.text(dataclasses.replace(small().backups[0].full.manifest, files=files))
    assert json.loads(text)["format"] == 2
    monkeypatch.setattr(backup_files, "digest", lambda _path: pytest.fail("a second pass"))
    copy = unpacked(backup, manifest.parse(text).files)
    assert {path.name: path.read_bytes() for path in copy.iterdir()} == before
    assert {path.name for path in copy.iterdir() if packing.hole_size(str(path))} == {"sparse.ibd"}
    assert packing.hole_size(str(copy / "sparse.ibd")) > 3 * FRAME


@CODECS
@pytest.mark.parametrize("damage", ["flipped", "swapped", "missing"])
def test_damage_is_found(backup, codec, damage):
    for name in "ab":
        (backup / name).write_bytes(os.urandom(2 * FRAME))
    files = finalize_files(str(backup), codec, threads=2, split=True).files
    first, second = (backup / file.path for file in files[:2])
    data = bytearray(first.read_bytes())
    data[-20] ^= 1
    first.write_bytes(data if damage == "flipped" else second.read_bytes())
    if damage == "missing":
        first.unlink()
    with pytest.raises(HaError) as caught:
        unpacked(backup, files)
    assert (caught.value.code, caught.value.evidence["file"]) == ("stored_damaged", str(first))


@pytest.mark.parametrize("size", [(128 << 20) + 1, 10**10, 64 << 40])
def test_parts_cover_the_file_and_sort_by_name(size):
    parts = packing.parts(size)
    assert sorted(parts) == parts and len(parts) > 4 and max(length for _name, _at, length in parts) <= 1 << 30
    assert [0, *(at + length for _name, at, length in parts)] == [*(at for _name, at, _length in parts), size]
