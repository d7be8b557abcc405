# SPDX-License-Identifier: GPL-3.0-or-later
"""mysqld starts as soon as there is disk space, or after the timeout."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import disk_space


class Disk:
    """A disk that is full until a given time."""

    def __init__(self, until: float) -> None:
        self.now, self.until, self.lines = 0.0, until, list[str]()

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def wait(self, *directories: str) -> None:
        how: Any = {"left": lambda _directory: disk_space.NEEDED if self.now >= self.until else 0}
        disk_space.wait(directories, self.lines.append, clock=lambda: self.now, sleep=self.sleep, **how)


def test_no_wait_with_free_space() -> None:
    disk = Disk(0)
    disk.wait("/data", "/log")
    assert (disk.now, disk.lines) == (0, [])


def test_wait_ends_when_space_is_freed_and_logs_once() -> None:
    disk = Disk(24)
    disk.wait("/data", "/log")
    assert 24 <= disk.now < 25
    assert len(disk.lines) == 1 and disk.lines[0].startswith("/data: 0 bytes are free")


def test_full_disk_does_not_block_startup_forever() -> None:
    disk = Disk(1e9)
    disk.wait("/data", "/log")
    assert disk.now == disk_space.WITHIN and "still full" in disk.lines[-1]


def test_temporary_tablespaces_count_as_free(tmp_path: Path, monkeypatch: Any) -> None:
    """A query filled the disk with temporary tables and crashed mysqld; only a start frees that space."""
    full = type("Full", (), {"f_blocks": 1000, "f_bavail": 0, "f_frsize": 4096})
    monkeypatch.setattr(disk_space.os, "statvfs", lambda _directory: full)
    (tmp_path / "ibdata1").write_bytes(b"x" * disk_space.NEEDED)
    assert disk_space.free(str(tmp_path)) == 0
    (tmp_path / "#innodb_temp").mkdir()
    for name in ("ibtmp1", "#innodb_temp/temp_1.ibt"):
        (tmp_path / name).write_bytes(b"x" * disk_space.NEEDED)
    assert (disk_space.free(str(tmp_path)) or 0) >= 2 * disk_space.NEEDED


def test_file_system_without_size_is_not_full(tmp_path: Path, monkeypatch: Any) -> None:
    assert (disk_space.free(str(tmp_path)) or 0) > 0
    assert disk_space.free(str(tmp_path / "missing")) is None
    nothing = type("Nothing", (), {"f_blocks": 0, "f_bavail": 0, "f_frsize": 4096})
    monkeypatch.setattr(disk_space.os, "statvfs", lambda _directory: nothing)
    assert disk_space.free(str(tmp_path)) is None
