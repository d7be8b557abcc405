# SPDX-License-Identifier: GPL-3.0-or-later
"""A restore waits for a binlog that is being compressed, as long as the archiver is running."""

from __future__ import annotations

import time
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import Status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.index import Closed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import wait_for_archiver


@pytest.mark.parametrize(("age", "indexed"), [(0, 2), (3600, 0)])
def test_repository_is_reread_until_every_closed_binlog_is_indexed(tmp_path, monkeypatch, age, indexed):
    (tmp_path / "epoch").mkdir()
    for name in (".nfs1", "binlog.000001.zst", "binlog.000002.part", "binlog.000003.part"):
        (tmp_path / "epoch" / name).touch()
    closed = [Closed("epoch", f"binlog.00000{n}", "", 0, "", "", EMPTY, EMPTY, 0, 0, 0) for n in (1, 2)]
    status = Status(time.time() - age, "streaming", epoch="epoch", file="binlog.000003")
    looks = iter(SimpleNamespace(status=status, entries=closed[:number]) for number in range(3))
    monkeypatch.setattr(wait_for_archiver.repository_reader, "read", lambda _repository: next(looks))
    monkeypatch.setattr(wait_for_archiver, "_POLL_INTERVAL", 0)
    assert len(wait_for_archiver.read(SimpleNamespace(stream=str(tmp_path))).entries) == indexed
