# SPDX-License-Identifier: GPL-3.0-or-later
"""Like a replica, a witness that reconnects does not acknowledge what it already has."""

import signal
import time

import pytest
import test_witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import heartbeat, lease, lost_ack, replica_poller
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import in_background
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ON

witnessed = test_witness.witnessed


@pytest.mark.long
def test_keeper_ends_the_wait_for_a_lost_acknowledgement_of_the_witness(witnessed):
    cluster, _failover, witness = witnessed()
    (s1, s2), primary = cluster.servers, cluster.members()[0]

    def connect():
        return Session.connect(primary.name, primary.host, primary.port, cluster.login, within=10)

    s2.sql("STOP REPLICA IO_THREAD")
    witness._process.send_signal(signal.SIGSTOP)
    commit = in_background(lambda: schema.write_heartbeat(connect(), 1, within=60))
    time.sleep(3)
    for dump in s1.sql("SELECT ID FROM performance_schema.processlist WHERE LEFT(COMMAND, 11) = 'Binlog Dump'"):
        s1.sql(f"KILL {dump['ID']}")
    witness._process.send_signal(signal.SIGCONT)
    time.sleep(3)
    assert witness.state().receiver.state == ON and not commit.done()

    state, quorum = heartbeat.LocalState(bool), replica_poller.QuorumState(bool)
    state.put_seen(heartbeat.read_local_status(connect(), 0.0, within=10))
    lost_ack.LostAcknowledgement(state, quorum, connect, time.monotonic, lease.Timing(), print).start()
    try:
        commit.result(10)
    finally:
        state.stop()
