# SPDX-License-Identifier: GPL-3.0-or-later
"""The wait for replication to catch up lasts only while the lag shrinks."""

from __future__ import annotations

import functools
import types

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.migration import channel


def approach(monkeypatch, lags):
    waited = []
    clock = functools.partial(sum, waited)
    monkeypatch.setattr(channel, "time", types.SimpleNamespace(monotonic=clock))
    monkeypatch.setattr(channel, "Deadline", functools.partial(channel.Deadline, clock=clock))
    channel.approach(lambda _stall: waited.append(lags[len(waited)]))
    return waited


def test_backlog_that_shrinks_is_awaited(monkeypatch):
    assert approach(monkeypatch, [3600, 600, 100, 15, 20, 2, 0.5, 0.1])[-1] == 0.5


@pytest.mark.parametrize("lags", [[30, 45, 70], [30, 30, 30]])
def test_lag_that_does_not_shrink_is_refused(monkeypatch, lags):
    with pytest.raises(HaError, match=r"at least 30\.0 s behind"):
        approach(monkeypatch, lags)
