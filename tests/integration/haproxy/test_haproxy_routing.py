# SPDX-License-Identifier: GPL-3.0-or-later
"""How a real HAProxy routes with the role's configuration. The drill ``balancer`` does the same with real servers."""

from __future__ import annotations

import contextlib
import json
import socket
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.proxies import Proxies
from haproxy_instance import Client, Instance, Member, control, peer
from waiting import eventually


@pytest.fixture
def members() -> Iterator[list[Member]]:
    """db1 is the primary, db2 and db3 are current replicas, and db4 is not deployed yet."""
    found = [Member(f"db{number}") for number in (1, 2, 3, 4)]
    found[0].write.open()
    found[0].passes, found[1].passes, found[2].passes = {"/primary"}, {"/replica"}, {"/replica"}
    yield found
    for member in found:
        member.release()


@pytest.fixture
def stopped() -> Iterator[Instance]:
    # pytest's own directories are too long for a Unix socket.
    with tempfile.TemporaryDirectory(prefix="haproxy-") as directory:
        instance = Instance(Path(directory))
        yield instance
        instance.stop()


@pytest.fixture
def haproxy(stopped: Instance, members: list[Member]) -> Instance:
    stopped.configure(members[:3])
    stopped.start()
    stopped.wait(primary=["db1"], replicas=["db2", "db3"])
    return stopped


def freeze_checks(haproxy: Instance) -> None:
    for server in haproxy.config.servers:
        if server.checked:
            assert not haproxy.ask(f"disable health {server.backend}/{server.name}").strip()


def test_writers_reach_the_write_port_and_readers_the_replicas(haproxy: Instance, members: list[Member]) -> None:
    assert {peer(haproxy.writer) for _attempt in range(6)} == {"db1/write"}
    assert {peer(haproxy.reader) for _attempt in range(6)} == {"db2/mysql", "db3/mysql"}
    assert members[1].requests == {"/primary", "/replica?lag=5000ms", "/term"}
    report = control.verify(haproxy.config, 10)
    assert report["problems"] == report["warnings"] == []


def test_a_new_primary_gets_clients_before_any_check_has_seen_it(haproxy: Instance, members: list[Member]) -> None:
    freeze_checks(haproxy)
    members[0].write.close()
    assert peer(haproxy.writer) == ""
    members[2].write.open()
    assert peer(haproxy.writer) == "db3/write"
    assert haproxy.status()["primary"] == ["db1"]


def test_only_the_open_write_port_serves_when_every_backend_is_up(haproxy: Instance, members: list[Member]) -> None:
    members[0].write.close()
    members[2].write.open()
    for member in members:
        member.passes = {"/primary"}
    haproxy.wait(primary=["db1", "db2", "db3"])
    with ThreadPoolExecutor(8) as pool:
        assert Counter(pool.map(peer, [haproxy.writer] * 200)) == {"db3/write": 200}


@pytest.mark.parametrize(("seconds", "reached"), [(15, "db3/write"), (0, "")])
def test_new_connections_wait_for_a_primary(stopped: Instance, members: list[Member], seconds, reached) -> None:
    stopped.configure(members[:3], haproxy_wait_for_primary=seconds)
    stopped.start()
    stopped.wait(primary=["db1"], replicas=["db2", "db3"])
    members[0].write.close()
    members[0].passes = set()
    with ThreadPoolExecutor(30) as pool:
        peers = pool.map(peer, [stopped.writer] * 30)
        stopped.wait(primary=[])
        members[2].write.open()
        assert Counter(peers) == {reached: 30}


def test_suspended_connections_stay_open(haproxy: Instance, members: list[Member]) -> None:
    client = Client(haproxy.writer)
    members[1].passes = {"/primary"}
    haproxy.wait(primary=["db1", "db2"])
    members[0].suspended, members[0].passes, members[1].passes = True, set(), set()
    haproxy.wait(primary=["db1"])
    assert client.peer() == "db1/write"
    members[0].suspended = False
    assert client.socket.recv(1) == b""


def test_a_mark_down_closes_the_connections_to_the_old_primary(haproxy: Instance, members: list[Member]) -> None:
    client = Client(haproxy.writer)
    assert client.peer() == "db1/write"
    members[0].passes = set()
    assert client.socket.recv(1) == b""


def test_connection_made_before_the_health_check_is_closed_when_its_host_goes_down(
    haproxy: Instance, members: list[Member]
) -> None:
    members[0].write.close()
    members[1].write.open()
    client = Client(haproxy.writer)
    assert client.peer() == "db2/write"
    members[1].health.close()
    assert client.socket.recv(1) == b""


def test_lag_stops_new_reads_only_and_readers_fall_back_to_the_write_port(
    haproxy: Instance, members: list[Member]
) -> None:
    clients = [Client(haproxy.reader) for _replica in range(2)]
    members[1].passes = set()
    haproxy.wait(replicas=["db3"])
    assert {peer(haproxy.reader) for _attempt in range(4)} == {"db3/mysql"}
    members[2].passes = set()
    haproxy.wait(replicas=[])
    assert peer(haproxy.reader) == "db1/write"
    assert {client.peer() for client in clients} == {"db2/mysql", "db3/mysql"}
    members[0].write.close()
    assert peer(haproxy.reader) == ""


def force(haproxy: Instance, member: Member) -> None:
    """Promote a member whose peers do not learn of it."""
    member.write.open()
    member.term, member.passes = 1002, {"/primary"}
    haproxy.wait(primary=[member.name], replicas=[])
    eventually(lambda: not haproxy.status()["backends"]["writer"]["db1:standby"]["up"], what="db1 is not tried")


def peers_for(seconds: float, *ports: int) -> set[str]:
    end, seen = time.monotonic() + seconds, set()
    while time.monotonic() < end:
        seen |= set(map(peer, ports))
        time.sleep(0.01)
    return seen


def test_clients_follow_a_forced_promotion_in_one_city(haproxy: Instance, members: list[Member]) -> None:
    client = Client(haproxy.writer)
    force(haproxy, members[2])
    assert client.peer() == ""
    assert peers_for(0.3, haproxy.writer, haproxy.reader) == {"db3/write"}


def test_the_old_primary_stays_down_while_the_forced_one_restarts(haproxy: Instance, members: list[Member]) -> None:
    force(haproxy, members[2])
    members[2].write.close()
    members[2].term, members[2].passes = None, set()
    assert peers_for(3, haproxy.writer) == {""}


def test_the_old_primary_stays_down_during_a_reload(haproxy: Instance, members: list[Member]) -> None:
    force(haproxy, members[2])
    haproxy.configure(members[:3], haproxy_max_connections=199)
    haproxy.reload()
    assert peers_for(2, haproxy.writer, haproxy.reader) == {"db3/write"}


def test_no_replica_is_read_from_before_its_first_check(stopped: Instance, members: list[Member]) -> None:
    for member in members[1:]:
        member.answering.clear()
    stopped.configure(members[:3])
    stopped.start()
    assert stopped.status()["replicas"] == []
    stopped.wait(primary=["db1"])
    assert {peer(stopped.reader) for _attempt in range(4)} == {"db1/write"}


def test_a_reload_keeps_connections_and_server_states(haproxy: Instance, members: list[Member]) -> None:
    haproxy.ask("set server reader/db3 state maint")
    kept = [Client(haproxy.writer), Client(haproxy.reader)]
    members[3].answering.clear()
    done = threading.Event()

    def connect(port: int) -> set[str]:
        seen = {peer(port)}
        while not done.is_set():
            seen.add(peer(port))
        return seen

    with ThreadPoolExecutor(2) as pool:
        writers, readers = (pool.submit(connect, port) for port in (haproxy.writer, haproxy.reader))
        try:
            # The new member comes first, so every server's number changes.
            haproxy.configure([members[3], *members[:3]])
            assert not haproxy.status()["config_loaded"]
            haproxy.reload()
            after = haproxy.status()
        finally:
            done.set()
    assert (after["primary"], after["replicas"]) == (["db1"], ["db2"])
    assert after["backends"]["reader"]["db3"]["status"] == "MAINT"
    assert (writers.result(), readers.result()) == ({"db1/write"}, {"db2/mysql"})
    assert [client.peer() for client in kept] == ["db1/write", "db2/mysql"]


def test_a_reload_applies_a_changed_port(haproxy: Instance, members: list[Member]) -> None:
    members[3].name, members[3].passes = "db1", {"/primary"}
    members[3].write.open()
    members[0].release()
    haproxy.configure([members[3], *members[1:3]])
    haproxy.reload()
    haproxy.ask("set server writer/db1:standby state maint")
    assert peer(haproxy.writer) == "db1/write"


def test_verify_names_a_missing_primary_and_a_missing_health_service(haproxy: Instance, members: list[Member]) -> None:
    members[0].write.close()
    members[0].passes = set()
    members[1].health.close()
    haproxy.wait(primary=[])
    problems = " ".join(control.verify(haproxy.config, 0)["problems"])
    assert f"writer endpoint 127.0.0.1:{haproxy.writer} does not lead to a MySQL server" in problems
    assert "No member passes the health check /primary" in problems
    assert f"db2 serves no health checks on port {members[1].health.number}" in problems


def test_the_endpoints_are_not_shared_with_another_process(haproxy: Instance) -> None:
    with socket.socket() as other, pytest.raises(OSError, match="in use"):
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        other.bind(("127.0.0.1", haproxy.writer))


def test_ipv6_works_on_both_sides(stopped: Instance) -> None:
    member = Member("db6", "::1")
    try:
        member.passes = {"/primary"}
        member.write.open()
        stopped.configure([member], ("127.0.0.1", "::1"))
        stopped.start()
        eventually(lambda: peer(stopped.writer, "::1") == "db6/write")
        assert control.verify(stopped.config, 10)["problems"] == []
    finally:
        member.release()


def test_the_manager_learns_of_rejected_dropped_and_unchecked_members(stopped: Instance, members: list[Member]) -> None:
    stopped.configure(members)
    stopped.start()
    entry = {"name": "app1", "host": "127.0.0.1", "port": stopped.report, "path": "/test/report"}
    (stopped.directory / "proxies.test.json").write_text(json.dumps({"proxies": [entry]}))
    with contextlib.closing(Proxies(str(stopped.directory))) as proxies:
        proxies.tick(SimpleNamespace(name="test", members=members, innodb_cluster=False))
        eventually(lambda: [len(each.reaches) for each in proxies.of("test")] == [4], what="all are reached")
        began = time.monotonic()
        members[0].write.close()
        members[1].write.drop()
        members[2].health.close()
        eventually(lambda: set(proxies.of("test")[0].cut_off) == {"db1", "db2", "db3"}, what="three are cut off")
        (report,) = proxies.of("test")
    assert report.reaches == {"db4"}
    assert all(-1.5 < since - began < 3 for since in report.cut_off.values())
