# SPDX-License-Identifier: GPL-3.0-or-later
"""A failover that is killed while a replica fetches its backlog without syncing."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.settings import DEFERRED_SYNC


@pytest.mark.long
def test_next_run_completes_the_failover_with_a_proof(lossless):
    cluster, failover = lossless(3)
    s1, s2, s3 = cluster.servers
    s1.sql("CREATE DATABASE app", "CREATE TABLE app.t (id SERIAL PRIMARY KEY, body LONGBLOB)")
    s3.sql("STOP REPLICA IO_THREAD")
    s1.sql(*["INSERT INTO app.t (body) VALUES (REPEAT(RANDOM_BYTES(1000), 200))"] * 300)
    s2.catches_up(s1)
    s1.kill()
    with s3.connected() as connection, failover.start(mode="emergency") as first:
        while not connection.query(f"SELECT 1 WHERE @@sync_relay_log = {DEFERRED_SYNC}"):
            assert first.poll() is None, failover.result(first)
        first.kill()
    assert s3.value("@@sync_relay_log") == DEFERRED_SYNC

    report = failover(mode="emergency")
    assert report.get("zero_loss") == "proven" and not report.get("failed"), report
    s3.catches_up(s2)
    for server in (s2, s3):
        assert (server.value("@@sync_relay_log"), server.value("(SELECT COUNT(*) FROM app.t)")) == (1, 300)
