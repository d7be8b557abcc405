# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of ``mysql_topology_info`` on a real cluster, healthy and degraded, against direct queries."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from fake_keeper import HeartbeatWriter
from module_runner import Call, play
from waiting import eventually

MODULE = "mysql_topology_info"


def topology_info(cluster: Any) -> dict[str, Any]:
    """Return the module's result. Check that check mode returns the same, and that neither changes anything."""
    before = settings(cluster)
    arguments = cluster.arguments(MODULE)
    (result, checked), _printed = play(Call(MODULE, arguments), Call(MODULE, arguments, check=True))
    assert settings(cluster) == before
    for each in (result, checked):
        assert not each["failed"] and each["changed"] is False, each
    same = ("verdict", "primary", "primary_uuid", "term", "durability", "errant")
    assert {name: result[name] for name in same} == {name: checked[name] for name in same}
    return result


def settings(cluster: Any) -> list[Any]:
    """Return the state that reading must not change. Heartbeats continue, so GTID sets are compared by origin."""
    return [
        [server.split(":")[0] for server in str(what[0]).split(",")] + list(what[1:])
        for what in scratch.snapshot_servers([s for s in cluster.servers if s.name not in cluster.paused])
    ]


@contextmanager
def paused(cluster: Any, server: scratch.Server) -> Iterator[None]:
    """Simulate a hung server: its connections stay open, but it does not respond."""
    cluster.paused = {server.name}
    scratch.docker("pause", server.container)
    try:
        yield
    finally:
        scratch.docker("unpause", server.container)
        cluster.paused = set()


def test_topology_info_matches_servers_when_healthy_and_degraded(lossless: Any) -> None:
    lossless.paused = set()
    s1, s2, s3 = lossless.servers
    number = int(s1.value("(SELECT MAX(term) FROM lossless_ha.term)"))
    heart = HeartbeatWriter(lossless, 1, number)
    try:
        assert_healthy(lossless, topology_info(lossless), number)

        s2.sql("STOP REPLICA")
        degraded = topology_info(lossless)
        assert degraded["verdict"] == "lossless_at_risk"
        assert degraded["servers"]["s2"]["verdict"] == "replica_stopped"
        assert any("s2" in reason for reason in degraded["reasons"])
        assert degraded["servers"]["s2"]["lag_s"] > degraded["servers"]["s3"]["lag_s"]
        s2.sql("START REPLICA")
        eventually(lambda: s1.status("Rpl_semi_sync_source_clients") == "2")

        with paused(lossless, s3):
            degraded = topology_info(lossless)
        assert degraded["verdict"] == "lossless_at_risk"
        unreachable = degraded["servers"]["s3"]
        assert (unreachable["verdict"], unreachable["answered"], unreachable["kind"]) == ("silent", False, "timed_out")
        assert s3.address in unreachable["error"] and "network" in unreachable["next_step"]
        assert [degraded["servers"][name]["verdict"] for name in ("s1", "s2")] == ["primary", "replica"]

        s1.sql("SET GLOBAL sync_binlog = 0")
        degraded = topology_info(lossless)
        s1.sql("SET GLOBAL sync_binlog = 1")
        assert degraded["verdict"] == "lossless_uncertain"
        assert [(d["name"], d["actual"]) for d in degraded["servers"]["s1"]["drift"]] == [("sync_binlog", "0")]
        assert any("sync_binlog is 0, not 1" in reason for reason in degraded["reasons"])
    finally:
        heart.stop()

    age = "(SELECT TIMESTAMPDIFF(MICROSECOND, MAX(written_at), NOW(6)) FROM lossless_ha.heartbeat)"
    eventually(lambda: int(s1.value(age)) > 3_100_000)
    alone = topology_info(lossless)
    assert alone["verdict"] == "lossless_uncertain"
    assert ["s1 writes no heartbeat" in reason for reason in alone["reasons"]] == [True]
    assert [alone["servers"][s.name]["lag_s"] for s in lossless.servers] == [None, None, None]


def test_replication_filter_is_reported_until_removed(lossless: Any) -> None:
    lossless.paused = set()
    s2 = lossless.servers[1]

    def ignore(schemas: str) -> None:
        change = f"CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = ({schemas})"
        s2.sql("STOP REPLICA SQL_THREAD", change, "START REPLICA SQL_THREAD")

    def drift() -> list[tuple[str, str, bool]]:
        return [(d["name"], d["actual"], d["safety"]) for d in topology_info(lossless)["servers"]["s2"]["drift"]]

    ignore("big, small")
    try:
        assert drift() == [("replicate_ignore_db", "big,small", True)]
        with pytest.raises(HaError) as refused:
            lossless.converge()
        assert [reason["code"] for reason in refused.value.evidence["reasons"]] == ["replication_filters"]
    finally:
        ignore("")
    assert drift() == []
    lossless.converge()


def assert_healthy(cluster: Any, result: dict[str, Any], number: int) -> None:
    s1, s2, s3 = cluster.servers
    assert (result["verdict"], result["reasons"], result["errant"]) == ("lossless", [], {})
    assert result["msg"] == "lossless"
    assert (result["primary"], result["primary_uuid"]) == ("s1", s1.uuid())
    assert (result["term"]["term"], result["term"]["n"], result["term"]["k"]) == (number, 2, 1)
    durability = result["durability"]
    assert (durability["n"], durability["k"], durability["freeze_required"]) == (2, 1, 2)
    assert {level["level"]: level["survived"] for level in durability["levels"]} == {
        "host": True,
        "zone": True,
        "city": False,
    }
    for server in cluster.servers:
        reported = result["servers"][server.name]
        assert reported["answered"] and reported["server_uuid"] == server.uuid() and reported["drift"] == []
        assert reported["version"] == server.value("@@version")
        assert reported["super_read_only"] == (server.variable("super_read_only") == "ON")
        executed = server.value("@@GLOBAL.gtid_executed")
        assert server.value(f"GTID_SUBSET('{reported['gtid_executed']}', '{executed}')") == 1
        assert reported["gtid_executed"]
    assert result["servers"]["s1"]["writable"] and result["servers"]["s1"]["lag_s"] is None
    assert result["servers"]["s1"]["semi_sync"]["clients"] == 2
    for server in (s2, s3):
        reported = result["servers"][server.name]
        assert (reported["verdict"], reported["writable"]) == ("replica", False)
        assert reported["receiver"]["source_host"] == server.replica()["Source_Host"] == s1.address
        assert 0 <= reported["lag_s"] < 3
