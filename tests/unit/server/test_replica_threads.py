# SPDX-License-Identifier: GPL-3.0-or-later
"""STOP REPLICA of a thread that is busy for longer than ``rpl_stop_replica_timeout``."""

from __future__ import annotations

import itertools

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import replica_threads
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed


class Replica:
    def __init__(self, errors):
        self.errors, self.statements = iter(errors), []

    def execute(self, sql, values=(), *, within):
        self.statements.append(sql % values)
        errno = next(self.errors, 0)
        if errno:
            raise StatementFailed("sql_error", "not stopped", errno=errno)


@pytest.mark.parametrize(("channel", "statement"), [(None, "STOP REPLICA"), ("", "STOP REPLICA FOR CHANNEL ")])
def test_busy_threads_are_waited_for(channel, statement):
    replica = Replica([1875, 1876])
    replica_threads.stop(replica, channel, within=60)
    assert replica.statements == [statement] * 3


@pytest.mark.parametrize(("errors", "errno"), [([1227], 1227), (itertools.repeat(1876), 1876)])
def test_other_error_or_thread_that_never_stops_is_raised(errors, errno):
    with pytest.raises(StatementFailed) as raised:
        replica_threads.stop(Replica(errors), within=0.01)
    assert raised.value.errno == errno
