# SPDX-License-Identifier: GPL-3.0-or-later
"""Read replicas and delayed replicas on real servers: convergence, switchover, failover and errant transactions."""

from __future__ import annotations

import signal
import threading
from contextlib import suppress
from typing import Any

import pymysql
import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from containers import docker
from waiting import eventually

pytestmark = pytest.mark.long

READ = {"acknowledges": False}
DELAYED = {"acknowledges": False, "replication_delay": 3600}
TABLE = ("CREATE DATABASE app", "CREATE TABLE app.ledger (id INT PRIMARY KEY)")


def rows(server: Any) -> list[int]:
    return [row["id"] for row in server.sql("SELECT id FROM app.ledger ORDER BY id")]


def unapplied(server: Any) -> GtidSet:
    seen = server.replica()
    return GtidSet.parse(seen["Retrieved_Gtid_Set"]) - GtidSet.parse(seen["Executed_Gtid_Set"])


def follows(replica: Any, source: Any) -> bool:
    seen = replica.replica()
    return (seen["Source_UUID"], seen["Replica_IO_Running"], seen["Replica_SQL_Running"]) == (
        source.uuid(),
        "Yes",
        "Yes",
    )


def configured(cluster: Any, **roles: dict[str, Any]) -> list[dict[str, Any]]:
    """Converge to these roles, and return the module's ``members``."""
    cluster.converge(members=cluster.members(**roles))
    assert not cluster.converge(members=cluster.members(**roles)).changed
    return [s.as_member(zone=f"z{s.number}", city="one", **roles.get(s.name, {})) for s in cluster.servers]


def test_roles_change_and_a_delay_survives_a_switchover_and_a_restart(lossless: Any) -> None:
    cluster, failover = lossless(4)
    s1, s2, s3, s4 = cluster.servers
    s1.sql(*TABLE)
    s4.catches_up(s1)
    members = configured(cluster, s3=READ, s4=DELAYED)
    eventually(lambda: s1.status("Rpl_semi_sync_source_clients") == "1")
    s1.sql("INSERT INTO app.ledger VALUES (1)")
    eventually(lambda: rows(s3) == [1] and unapplied(s4))
    waiting = unapplied(s4)

    killed = failover.start(mode="planned", primary="s2", members=members, fault="read_replicas:before")
    assert killed.wait(60) == -signal.SIGKILL
    cluster.start_heartbeat(2, 2)
    done = failover(mode="planned", primary="s2", members=members)
    assert done["read_replicas"] == {"s3": "follows", "s4": "follows"}
    eventually(lambda: follows(s3, s2) and follows(s4, s2))
    assert s4.replica()["SQL_Delay"] == 3600 and waiting <= unapplied(s4)

    s4.kill()
    s4.start()
    assert s4.replica()["SQL_Delay"] == 3600 and waiting <= unapplied(s4)
    configured(cluster, s3=READ, s4={**DELAYED, "replication_delay": 7200})
    assert s4.replica()["SQL_Delay"] == 7200 and waiting <= unapplied(s4) and rows(s4) == []

    configured(cluster)
    eventually(lambda: rows(s4) == [1] and s2.status("Rpl_semi_sync_source_clients") == "3")


def test_errant_read_replicas_are_stopped_and_a_hung_one_is_not_waited_for(lossless: Any) -> None:
    cluster, failover = lossless(5)
    s1, s2, s3, s4, s5 = cluster.servers
    s1.sql(*TABLE)
    s5.catches_up(s1)
    members = configured(cluster, s4=READ, s5=DELAYED)
    cluster.heart.stop()
    for server in (s2, s3):
        server.sql("STOP REPLICA IO_THREAD")

    def unacknowledged() -> None:
        with suppress(pymysql.err.MySQLError):
            s1.sql("INSERT INTO app.ledger VALUES (7)")

    threading.Thread(target=unacknowledged, daemon=True).start()
    eventually(lambda: rows(s4) == [7])
    s1.kill()
    docker("pause", s4.container)
    try:
        done = failover(mode="emergency", members=members, deadline=3)
    finally:
        docker("unpause", s4.container)
    assert done["zero_loss"] == "proven"
    assert done["read_replicas"] == {"s4": "unreachable", "s5": "ahead"}
    assert sorted(done["topology_before"]) == ["s1", "s2", "s3"], "read replicas were polled before the promotion"

    with pytest.raises(HaError, match="s4 has errant transactions:"):
        cluster.maintain("follow", "s4")
    assert [s.replica()["Replica_IO_Running"] for s in (s4, s5)] == ["No", "No"]
    assert s5.replica()["Replica_SQL_Running"] == "No" and rows(s5) == []
    assert GtidSet.parse(done["errant"]["s5"]) <= unapplied(s5)
