# SPDX-License-Identifier: GPL-3.0-or-later
"""A receiver that starts a transaction over gets a longer timeout for one connection."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import resent_transaction


class Replica:
    """``poll`` returns the timeout that the next connection gets."""

    usable = True

    def __init__(self, directory):
        self.timeout, self.last, self.connected_at, self.now, self.ended = 4, "a:1", 100, 100, 0
        self._worker = resent_transaction.ResentTransaction(None, lambda: self, None, None, directory, print)
        self._worker._end_connection = self._end_connection

    def _end_connection(self, *_uuids):
        self.ended += 1

    def one(self, sql, *, within):
        if "replica_net_timeout" in sql:
            return {"value": self.timeout}
        return {"server_uuid": "a", "source_uuid": "b", "last": self.last, "at": self.connected_at, "now": self.now}

    def execute(self, sql, parameters, *, within):
        self.timeout = parameters[1]

    def poll(self, *, reconnected=True):
        self.now += 5
        self.connected_at = self.now if reconnected else self.connected_at
        self._worker.check()
        return self.timeout


@pytest.fixture
def replica(tmp_path):
    made = Replica(str(tmp_path))
    assert (made.poll(), made.poll()) == (4, 4)
    return made


def test_each_further_attempt_gets_more_time(replica):
    assert [replica.poll() for _poll in range(9)] == [4, 30, 4, 120, 4, 480, 4, 480, 4]


def test_idle_receiver_is_left_alone(replica):
    assert {replica.poll(reconnected=False) for _poll in range(5)} == {4}
    replica.last = "a:2"
    assert (replica.poll(), replica.ended) == (4, 0)


def test_new_transaction_ends_the_patient_connection(replica):
    assert (replica.poll(), replica.poll()) == (4, 30)
    replica.last = "a:2"
    assert [replica.poll() for _poll in range(4)] == [4, 4, 4, 30] and replica.ended == 1


def test_timeout_is_restored_if_the_source_accepts_no_connection(replica):
    assert (replica.poll(), replica.poll()) == (4, 30)
    assert [replica.poll(reconnected=False) for _poll in range(5)] == [30, 30, 30, 4, 4]
