# SPDX-License-Identifier: GPL-3.0-or-later
"""Healing every fault succeeds although a mysqld ends meanwhile."""

from __future__ import annotations

from unittest import mock

import pytest

from lab.errors import LabError
from lab.faults import replication


def heal_with_failing_query(monkeypatch, *pids):
    target = mock.Mock(**{"run.return_value": "active", "sql.side_effect": LabError("lost connection")})
    monkeypatch.setattr(replication, "main_pid", mock.Mock(side_effect=pids))
    replication.heal_applier_error(target)
    return target


@pytest.mark.parametrize("pids", [(7, 0), (7, 8), (0, 0)])
def test_query_may_fail_if_mysqld_has_ended(pids, monkeypatch):
    assert heal_with_failing_query(monkeypatch, *pids).sql.call_count == 1


def test_failed_query_on_a_running_mysqld_is_an_error(monkeypatch):
    with pytest.raises(LabError, match="lost connection"):
        heal_with_failing_query(monkeypatch, 7, 7)
