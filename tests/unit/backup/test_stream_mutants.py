# SPDX-License-Identifier: GPL-3.0-or-later
"""Mutation tests of the binlog archiver: with one guard removed, that guard's test must fail."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import threading
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream import archive, partial_binlog
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import stream_copier as copier
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY
from ansible_collections.lossless.mysql_ha.tests.unit.backup import fake_clients
from ansible_collections.lossless.mysql_ha.tests.unit.backup import test_stream as guards
from ansible_collections.lossless.mysql_ha.tests.unit.backup.test_stream_client import Running, Server

NOT_RAISED = {"expected_exception": pytest.fail.Exception, "match": "DID NOT RAISE"}


def test_without_checksums_flipped_bit_is_archived(tmp_path, monkeypatch):
    monkeypatch.setattr(copier, "zlib", SimpleNamespace(crc32=lambda *_bytes: copier.CRC32_RESIDUE))
    with pytest.raises(AssertionError, match="the flipped bit was not detected"):
        guards.test_bit_flipped_in_transit_is_not_archived(tmp_path, 2000)


def test_without_overlap_check_different_binlog_is_appended(tmp_path, monkeypatch):
    blind = SimpleNamespace(update=lambda _bytes: None, hexdigest=lambda: "")
    monkeypatch.setattr(partial_binlog, "hashlib", SimpleNamespace(sha256=lambda *_bytes: blind))
    with pytest.raises(**NOT_RAISED):
        guards.test_different_binlog_with_same_file_names_is_detected(tmp_path)


def test_without_previous_gtids_check_reset_is_missed(tmp_path, monkeypatch):
    monkeypatch.setattr(archive.Archive, "previous", lambda _self, _gtids: None)
    with pytest.raises(**NOT_RAISED):
        guards.test_binlog_reset_while_connected_is_detected(tmp_path)


def test_without_recording_unacknowledged_gtids_they_count_as_archived(tmp_path, monkeypatch):
    prepare = archive.Archive.prepare

    def forgetful(self, decision, *source):
        return prepare(
            self, dataclasses.replace(decision, alone=EMPTY) if hasattr(decision, "alone") else decision, *source
        )

    monkeypatch.setattr(archive.Archive, "prepare", forgetful)
    with pytest.raises(AssertionError, match=r"GtidSet.* == GtidSet"):
        guards.test_reused_gtids_do_not_count_as_archived(tmp_path)


def test_with_write_errors_ignored_full_disk_is_not_reported(tmp_path, monkeypatch):
    write = archive.Archive.write

    def careless(self, data):
        with contextlib.suppress(HaError):
            write(self, data)

    monkeypatch.setattr(archive.Archive, "write", careless)
    with pytest.raises(AssertionError):
        guards.test_full_disk_loses_nothing(tmp_path, monkeypatch)


@pytest.mark.parametrize("locked", [True, False])
def test_only_the_lock_refuses_second_archiver(tmp_path, monkeypatch, locked):
    if not locked:
        monkeypatch.setattr(repository.durable_file, "lock_file", lambda _path: os.open(os.devnull, os.O_RDONLY))
    server, refused = Server(tmp_path / "server"), []
    program = fake_clients.install(tmp_path / "bin", server.place)
    server.write(*guards.FILES[0])
    monkeypatch.setattr(threading, "excepthook", lambda ended: refused.append(ended.exc_value))
    with Running(tmp_path, program) as first:
        first.until_has(server.executed)
        with Running(tmp_path, program):
            pass
    assert [each.code for each in refused if isinstance(each, HaError)] == (["repository_busy"] if locked else [])
