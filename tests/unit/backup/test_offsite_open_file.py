# SPDX-License-Identifier: GPL-3.0-or-later
"""The open binlog file off-site: uploaded once in immutable increments, reassembled exactly, and its RPO measured."""

from __future__ import annotations

import dataclasses
import json
import random
from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.catalogue import catalogue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite import increments, open_upload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.bring import RepositoryDownload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.copy import OffsiteCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.follow import BinlogUpload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.record import Record
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read

from .fake_remote import Shelf, written
from .test_coverage import fortnight

RPO = 300.0


class Site:
    """A backup host whose archiver is simulated, and its remote."""

    def __init__(self, place: Path) -> None:
        self.place = place
        self.world = fortnight(days=1, files=2)
        self.repository = written(self.world, place / "here")
        self.world.reports_previous = True
        self.remote = Shelf(place / "there")
        self.ending = ".part"
        self.data = b""
        self._random = random.Random(1)
        self._downloads = 0
        self.copy_fulls()
        self.record = Record(self.repository)
        self.restart()

    def copy_fulls(self) -> None:
        OffsiteCopy(self.repository, self.remote, rpo=RPO, clock=lambda: self.world.now).run()

    def restart(self) -> None:
        self.upload = BinlogUpload(self.repository, self.remote, self.record, RPO, clock=lambda: self.world.now)

    @property
    def part(self) -> str:
        return f"stream/{self.world.status.epoch}/{self.world.status.file}{self.ending}"

    def archive(self, size: int, *, commit: bool = True) -> None:
        """Receive bytes a minute later; with ``commit``, they end with a complete transaction."""
        self.world.pause(60.0)
        self.world.commit(int(commit), 0.0)
        self.data += self._random.randbytes(size)
        (self.place / "here" / self.part).write_bytes(self.data)
        status = self.world.status
        told = {**dataclasses.asdict(status), "durable": str(status.durable), "previous": str(status.previous)}
        (self.place / "here/stream/status.json").write_text(json.dumps({**told, "position": len(self.data)}))

    def step(self, size: int, *, commit: bool = True) -> None:
        self.archive(size, commit=commit)
        assert self.upload.poll()

    def download(self) -> tuple[Path, dict[str, str]]:
        self._downloads += 1
        new = self.place / f"new-{self._downloads}"
        return new, RepositoryDownload(str(new), "ledger", self.remote).run()["missing"]

    def assert_complete(self) -> None:
        new, missing = self.download()
        assert missing == {} and (new / self.part).read_bytes() == self.data
        contents = read(Repository.open(str(new)))
        assert contents.status is not None and contents.status.durable == self.world.status.durable
        assert catalogue(contents, 1.0, self.world.now).covered[-1].end == self.world.now

    @property
    def increments(self) -> list[increments.Increment]:
        return increments.parse(self.remote.listing("open"))

    @property
    def uploaded(self) -> int:
        return sum(each.after.size - each.before.size for each in self.increments)

    def path_of(self, increment: increments.Increment) -> Path:
        return next(self.remote.place.rglob(f"*-{increment.checksum}"))

    @property
    def rpo(self) -> float | None:
        offsite = catalogue(read(self.repository), 1.0, self.world.now).offsite
        assert offsite is not None and offsite.rpo_limit_s == RPO
        return offsite.rpo_s


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    found = Site(tmp_path)
    yield found
    found.record.close()


@pytest.mark.parametrize("ending", [".part", ".part.enc"])
def test_each_byte_is_uploaded_once_also_after_a_restart(site: Site, ending: str) -> None:
    site.ending = ending
    for size in (500, 0, 70, 0, 900):
        site.step(size, commit=bool(size))
        site.restart()
    site.assert_complete()
    assert site.uploaded == len(site.data)


def test_rpo_of_a_quiet_server_is_bounded_and_grows_when_copying_stops(site: Site) -> None:
    site.step(500)
    for _minute in range(3):
        site.step(0, commit=False)
        assert site.rpo == 0
    site.remote.room = 0
    for minute in (1, 2):
        site.archive(10)
        assert not site.upload.poll() and site.rpo == 60 * minute
    site.world.pause(1000.0)
    assert site.rpo == 1120, "also if the service is dead"
    site.remote.room = 1 << 30
    site.step(10)
    assert site.rpo == 0
    site.copy_fulls()
    assert site.rpo == 0, "the other process keeps what this one reported"


def test_tail_that_was_truncated_and_received_again_is_replaced(site: Site) -> None:
    site.step(500)
    site.step(100)
    site.data += b"the start of a large transaction"
    for _minute in range(2):
        site.step(100, commit=False)
    site.data = site.data[:600]
    site.step(400)
    site.assert_complete()
    assert site.uploaded == len(site.data) + 232


def test_file_that_was_encrypted_anew_is_never_mixed_with_the_old_one(site: Site) -> None:
    site.ending = ".part.enc"
    for _minute in range(3):
        site.step(500)
    site.data = site.data[::-1]
    site.step(10)
    site.assert_complete()


def test_small_increments_are_merged(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(open_upload, "MERGE_COUNT", 5)
    for _minute in range(16):
        site.step(100)
    site.assert_complete()
    assert [each.after.size for each in increments.newest_chain(site.increments)] == [600, 1200, 1300, 1400, 1500, 1600]
    assert site.uploaded <= 2 * len(site.data)


def test_increments_are_renewed_before_they_expire(site: Site) -> None:
    site.step(500)
    first = site.increments[0]
    site.world.pause(open_upload.RENEW_AFTER)
    site.step(10)
    site.path_of(first).unlink()
    site.assert_complete()


@pytest.mark.parametrize("damage", ["deleted", "changed", "truncated"])
def test_download_falls_back_to_the_state_before_a_damaged_increment(site: Site, damage: str) -> None:
    site.step(500)
    durable = site.world.status.durable
    site.step(100)
    site.step(100)
    path = site.path_of(site.increments[1])
    data = path.read_bytes()
    path.unlink()
    if damage != "deleted":
        path.write_bytes(data[:-1] + bytes([data[-1] ^ 1]) if damage == "changed" else data[:20])
    new, missing = site.download()
    status = read(Repository.open(str(new))).status
    assert len(missing) == 1 and (new / site.part).read_bytes() == site.data[:500]
    assert status is not None and status.durable == durable


def test_interrupted_increment_is_not_built_on(site: Site) -> None:
    site.step(500)
    site.remote.room = 0
    site.archive(100)
    assert not site.upload.poll()
    site.remote.room = 1 << 30
    site.restart()
    site.step(100)
    site.assert_complete()


def test_open_file_waits_for_the_index_line_of_the_file_before_it(site: Site) -> None:
    site.step(500)
    site.world.rotate()
    site.data = b""
    site.archive(300)
    assert not site.upload.poll() and site.rpo == 60 and len(site.increments) == 1


def test_binlog_is_uploaded_while_a_full_backup_is(site: Site) -> None:
    with site.repository.writing("offsite"):
        site.step(500)
    site.assert_complete()


def test_new_host_continues_the_increments_of_the_lost_one(site: Site) -> None:
    site.step(500)
    new, _missing = site.download()
    # The lost host uploads once more after the download.
    site.step(100)
    site.data = site.data[:500]
    (site.place / "here").rename(site.place / "lost")
    new.rename(site.place / "here")
    site.restart()
    site.step(200)
    site.assert_complete()
    assert site.uploaded == 800


@pytest.mark.parametrize("stored", ["../binlog.000001.part", "index.jsonl", "binlog.000001.part/../../x", 7])
def test_increment_cannot_name_another_file(stored: str) -> None:
    with pytest.raises(ValueError, match="invalid"):
        increments.parse_header(increments.header(stored, {"file": "binlog.000001"}))
