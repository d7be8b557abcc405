# SPDX-License-Identifier: GPL-3.0-or-later
"""A clone is flushed to disk while it is written, without losing a disk error."""

from __future__ import annotations

import errno
import os
import queue
import threading

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import FileCodec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import write_back


def grow(path, megabytes):
    path.touch()
    os.truncate(path, megabytes << 20)
    os.utime(path, (megabytes, megabytes))


def test_large_files_are_synced_after_each_change(tmp_path, monkeypatch):
    synced = queue.SimpleQueue()
    monkeypatch.setattr(os, "fdatasync", lambda handle: synced.put(os.fstat(handle).st_size >> 20))
    (tmp_path / "bank").mkdir()
    grow(tmp_path / "small.ibd", 1)
    grow(tmp_path / "bank" / "entry.ibd", 10)
    with write_back.flush_in_background(str(tmp_path), FileCodec()):
        assert synced.get(timeout=30) == 10
        grow(tmp_path / "later.ibd", 30)
        assert synced.get(timeout=30) == 30


def test_failed_write_fails_the_backup(tmp_path, monkeypatch):
    asked = threading.Event()

    def fails(_handle):
        asked.set()
        raise OSError(errno.EIO, "Input/output error")

    monkeypatch.setattr(os, "fdatasync", fails)
    grow(tmp_path / "entry.ibd", 10)
    with pytest.raises(OSError, match="Input/output"), write_back.flush_in_background(str(tmp_path), FileCodec()):
        assert asked.wait(30)


def test_concurrent_rename_is_not_an_error(tmp_path, monkeypatch):
    synced = queue.SimpleQueue()

    def renames(handle):
        for path in tmp_path.glob("*.clone"):
            path.rename(path.with_suffix(""))
        synced.put(os.fstat(handle).st_size >> 20)

    monkeypatch.setattr(os, "fdatasync", renames)
    grow(tmp_path / "a.clone", 10)
    grow(tmp_path / "b.clone", 20)
    with write_back.flush_in_background(str(tmp_path), FileCodec()):
        assert {synced.get(timeout=30) for _time in range(3)} == {10, 20}


@pytest.mark.parametrize("codec", [FileCodec(compress=True), FileCodec(key=b"k" * 32)])
def test_no_early_flush_before_compression_or_encryption(tmp_path, monkeypatch, codec):
    synced = threading.Event()
    monkeypatch.setattr(os, "fdatasync", lambda _handle: synced.set())
    monkeypatch.setattr(write_back, "_EVERY", 0.001)
    grow(tmp_path / "entry.ibd", 10)
    with write_back.flush_in_background(str(tmp_path), codec):
        assert not synced.wait(0.2)
