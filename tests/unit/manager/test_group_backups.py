# SPDX-License-Identifier: GPL-3.0-or-later
"""The manager reports the backups of an InnoDB Cluster as it does those of a semi-sync cluster."""

from __future__ import annotations

import functools
import time
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import backups, groups
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.backup_hosts import BackupHost
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import severity

from tests.unit.group.group_snapshots import WHOLE, seen


def test_unreachable_backup_host_of_a_healthy_group_needs_attention(monkeypatch):
    ask = mock.Mock(side_effect=HaError("backup_host_silent", "backup1 does not answer"))
    healthy = {"verdict": "healthy", "primary": "db1", "group": {"status": "OK"}}
    read = mock.MagicMock(**{"snapshot.return_value": seen(*WHOLE)})
    monkeypatch.setattr(groups, "read", read)
    monkeypatch.setattr(groups, "entry", lambda *_given: {**healthy, "updated_at": time.time()})
    monkeypatch.setattr(groups, "Backups", functools.partial(backups.Backups, ask=ask))
    monkeypatch.setattr(groups, "POLL_INTERVAL", 0.01)
    monitored = groups.Groups(
        mock.Mock(**{"last.return_value": None, "pause_of.return_value": None}), mock.Mock(), lambda _line: None
    )
    monitored.configure([ClusterConfig("ledger", (), None, None, backups=BackupHost("https://backup1:8308", "token"))])
    deadline = time.monotonic() + 10
    while not ((found := monitored.status()["ledger"]).get("backups") or {}).get("trouble"):
        assert time.monotonic() < deadline, found
        time.sleep(0.01)
    monitored.configure([])
    assert severity.assess("ledger", {**found, "backups": None}, time.time()).level == severity.WELL
    assessment = severity.assess("ledger", found, time.time())
    assert assessment.level == severity.NOTICE
    assert "backup1 does not answer" in " ".join(assessment.why)
