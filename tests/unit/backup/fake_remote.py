# SPDX-License-Identifier: GPL-3.0-or-later
"""A write-once remote backed by a directory, and a repository whose files match its index and manifests."""

from __future__ import annotations

import dataclasses
import hashlib
import os
import random
import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import manifest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError

from .test_coverage import fortnight
from .world import World


class Shelf:
    """A write-once remote: overwriting a file fails the test.

    :param room: the number of further files that are accepted; the connection then breaks in the middle of the next.
    :param whole: whether an interrupted upload is visible, as with SFTP, or not, as with S3.
    """

    def __init__(self, place: Path, *, whole: bool = False) -> None:
        self.place = place
        self.whole = whole
        self.room = 1 << 30
        self.order: list[str] = []
        self.read_back: list[str] = []

    def _use(self) -> None:
        if not self.room:
            raise HaError("offsite_failed", "the connection broke")
        self.room -= 1

    def listing(self, under: str = "", without: Sequence[str] = ()) -> dict[str, int]:
        top = self.place / under
        skipped = {path for pattern in without for path in top.glob(pattern)}
        found = [path for path in top.rglob("*") if path.is_file() and skipped.isdisjoint(path.parents)]
        return {path.relative_to(self.place).as_posix(): path.stat().st_size for path in found}

    def put(self, directory: str) -> None:
        for path in sorted(Path(directory).rglob("*")):
            if path.is_dir():
                continue
            name = path.relative_to(directory).as_posix()
            target = self.place / name
            assert not target.exists(), f"{name} already exists"
            data = path.read_bytes()
            target.parent.mkdir(parents=True, exist_ok=True)
            if not self.room and not self.whole:
                target.write_bytes(data[: len(data) // 2])
            self._use()
            target.write_bytes(data)
            self.order.append(name)

    def digests(self, names: Sequence[str]) -> dict[str, str]:
        self._use()
        self.read_back += names
        return {name: hashlib.sha256((self.place / name).read_bytes()).hexdigest() for name in names}

    def get(self, names: Sequence[str], directory: str) -> None:
        for name in names:
            target = Path(directory) / name
            target.parent.mkdir(parents=True, exist_ok=True)
            if not self.room:
                target.write_bytes((self.place / name).read_bytes()[:1])
            self._use()
            shutil.copy(self.place / name, target)

    def read(self, name: str, begin: int = 0) -> Iterator[bytes]:
        data = (self.place / name).read_bytes()[begin:]
        middle = len(data) // 2
        yield data[:middle]
        self._use()
        yield data[middle:]


def written(world: World, place: Path) -> Repository:
    """Like ``World.write``, but with file contents and matching checksums."""
    chance = random.Random(1)
    contents: dict[str, bytes] = {}
    for file in world.files:
        data = chance.randbytes(chance.randint(1, 300))
        entry = dataclasses.replace(file.entry, stored_sha256=hashlib.sha256(data).hexdigest())
        world.entries[world.entries.index(file.entry)] = file.entry = entry
        contents[f"stream/{entry.epoch}/{entry.stored}"] = data
    for backup in world.backups:
        files = {f"data/{name}": chance.randbytes(chance.randint(0, 300)) for name in ("ibdata1", "app/t.ibd", "m.ibd")}
        about = backup.full.manifest
        named = tuple(manifest.File(name, len(d), hashlib.sha256(d).hexdigest()) for name, d in files.items())
        backup.full = dataclasses.replace(backup.full, manifest=dataclasses.replace(about, files=named))
        contents |= {f"full/{about.name}/{name}": data for name, data in files.items()}
    repository = world.write(place)
    for name, data in contents.items():
        path = place / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
    for backup in world.backups:
        # A schema without tables.
        (place / "full" / backup.full.name / "data" / "empty").mkdir()
    return repository


def add_tables(place: Path, name: str, number: int) -> None:
    """Add that many files to a backup."""
    top = place / "full" / name
    about = manifest.parse((top / "manifest.json").read_text())
    files = [manifest.File(f"data/t{each}.ibd", 1, hashlib.sha256(b"x").hexdigest()) for each in range(number)]
    for file in files:
        (top / file.path).write_bytes(b"x")
    (top / "manifest.json").write_text(manifest.text(dataclasses.replace(about, files=(*about.files, *files))))


def small() -> World:
    return fortnight(days=3, files=2)


def lies_in(place: Path) -> dict[str, bytes]:
    """Return a repository's files, except its status files. Directory names end with a slash."""
    found = {}
    for top, directories, files in os.walk(place):
        for name in files:
            path = Path(top) / name
            found[path.relative_to(place).as_posix()] = path.read_bytes()
        for name in directories:
            found[(Path(top) / name).relative_to(place).as_posix() + "/"] = b""
    ours = ("offsite/", "stream/lock", "full/lock", "stream/status.json")
    # An empty list is equivalent to a missing one.
    silent = [name for name, data in found.items() if name.endswith(".jsonl") and not data]
    return {name: data for name, data in found.items() if not name.startswith(ours) and name not in silent}
