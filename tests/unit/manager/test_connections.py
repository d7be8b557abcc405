# SPDX-License-Identifier: GPL-3.0-or-later
"""The member connections against a fake mysqld on loopback, with and without TLS."""

from __future__ import annotations

import shutil
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import connections
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.connections import (
    ConnectionChanged,
    Links,
    Round,
    Target,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import PollFailure, Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    FAILED,
    LOGIN_FAILED,
    REFUSED,
    TIMED_OUT,
    TLS_FAILED,
    UNREACHABLE,
    Member,
)

from .fake_mysqld import FakeMysqld, columns, uuid_of

TIMEOUT = 10.0
"""Timeout in seconds for something that takes milliseconds, allowing for a loaded machine."""


class World:
    """Fake servers and the connections to them."""

    def __init__(self) -> None:
        self.links = Links()
        self.peers: list[FakeMysqld] = []
        self.targets: list[Target] = []
        self.events: list[Any] = []

    def add(self, peer: FakeMysqld | int, login: Login | None = None, host: str = "127.0.0.1") -> None:
        port = peer if isinstance(peer, int) else peer.port
        if isinstance(peer, FakeMysqld):
            self.peers.append(peer)
        name = f"db{len(self.targets) + 1}"
        self.targets.append(Target(Member(name, host, port), login or Login("manager", "canary")))
        self.links.set("ledger", self.targets)

    def until(self, done: Callable[[], Any], what: str) -> Any:
        ends = time.monotonic() + TIMEOUT
        while time.monotonic() < ends:
            found = done()
            if found:
                return found
            self.events += self.links.poll(time.monotonic() + 0.02)
        raise AssertionError(f"{what}: not within {TIMEOUT} s; {self.events}")

    def connected(self, *names: str) -> None:
        def all_of_them() -> bool:
            return set(names) <= {
                e.member for e in self.events if isinstance(e, ConnectionChanged) and e.why == "connected"
            }

        self.until(all_of_them, "connect")

    def tick(self, deadline: float = TIMEOUT) -> dict[str, Any]:
        self.events = [e for e in self.events if not isinstance(e, Round)]
        self.until(lambda: self.links.ask("ledger", deadline), "the start of the round")
        ended = self.until(lambda: next((e for e in self.events if isinstance(e, Round)), None), "the round")
        return dict(ended.answers)

    def close(self) -> None:
        for peer in self.peers:
            peer.close()
        self.links.close()


@pytest.fixture
def world() -> Iterator[World]:
    made = World()
    yield made
    made.close()


@pytest.fixture(scope="module")
def certificate(tmp_path_factory: pytest.TempPathFactory) -> Path:
    if shutil.which("openssl") is None:
        pytest.skip("there is no openssl to make a certificate with")
    place = tmp_path_factory.mktemp("tls")
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=peer"]
        + ["-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost"]
        + ["-keyout", str(place / "key.pem"), "-out", str(place / "ca.pem")],
        check=True,
        capture_output=True,
    )
    return place


def server_side(certificate: Path) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate / "ca.pem", certificate / "key.pem")
    return context


@pytest.fixture(params=["clear", "tls"])
def make(request: pytest.FixtureRequest, world: World) -> Callable[..., FakeMysqld]:
    """Create a fake server and a connection to it, in plain text or with verified TLS."""
    tls = None
    login = Login("manager", "canary")
    if request.param == "tls":
        place: Path = request.getfixturevalue("certificate")
        tls = server_side(place)
        login = Login("manager", "canary", ca=str(place / "ca.pem"))

    def made(number: int, **changes: Any) -> FakeMysqld:
        peer = FakeMysqld(columns(number, **changes), tls=tls)
        world.add(peer, login)
        return peer

    return made


def test_tick_polls_each_member_once_and_returns_samples(world: World, make: Callable[..., FakeMysqld]) -> None:
    peers = [make(1), make(2, relay_bytes="99", error="x" * 5000), make(3)]
    world.connected("db1", "db2", "db3")
    for count in range(1, 4):
        answers = world.tick()
        assert [type(a) for a in answers.values()] == [Sample] * 3
        assert [p.asked for p in peers] == [count] * 3
    primary, replica = answers["db1"], answers["db2"]
    assert (primary.server_uuid, primary.writable, primary.wait_sessions, primary.uptime) == (uuid_of(1), True, 1, 4242)
    assert (primary.clients, primary.no_tx, primary.source_active, primary.receiver) == (2, 0, True, "")
    assert primary.term is not None and (primary.term.n, primary.term.k, primary.term.revision) == (2, 1, 3)
    assert (replica.receiver, replica.source_uuid, replica.relay_bytes) == ("ON", uuid_of(1), 99)
    assert (replica.clients, replica.beat, len(replica.error)) == (None, (2, 17), 5000)
    peers[1].columns = columns(2, revision="4", k="2")
    changed = world.tick()["db2"]
    assert changed.term.k == 2 and changed.term is not replica.term
    assert world.tick()["db2"].term is changed.term, "the members are parsed in every tick"


def test_hung_member_times_out_and_late_response_is_discarded(world: World, make: Callable[..., FakeMysqld]) -> None:
    make(1)
    slow = make(2, heartbeats="1")
    world.connected("db1", "db2")
    world.tick()
    slow.hold()
    answers = world.tick(0.1)
    assert isinstance(answers["db1"], Sample)
    assert (answers["db2"].kind, answers["db2"].message) == (TIMED_OUT, "db2: query timed out")
    again = world.tick(0.1)
    assert again["db2"].kind == TIMED_OUT, "it was polled again while a query was pending"
    slow.columns = columns(2, heartbeats="2")
    asked = slow.asked
    slow.go_on()
    world.until(lambda: slow.asked == asked + 1, "the late answer")
    slow.columns = columns(2, heartbeats="3")
    ends = time.monotonic() + TIMEOUT
    answer = world.tick()["db2"]
    while not isinstance(answer, Sample) and time.monotonic() < ends:
        answer = world.tick()["db2"]
    assert answer.heartbeats == 3
    assert slow.logins == 1


def test_broken_connection_wakes_loop_and_reconnects_immediately(world: World, make: Callable[..., FakeMysqld]) -> None:
    make(1)
    world.connected("db1")
    world.tick()
    world.events = []
    # Wait past the last attempt: attempts are limited to one per second.
    time.sleep(connections.RETRY_SECONDS)
    began = time.monotonic()
    world.peers[0].close()
    world.until(lambda: [e for e in world.events if isinstance(e, ConnectionChanged)], "the wake-up")
    noticed = time.monotonic() - began
    world.until(lambda: len([e for e in world.events if isinstance(e, ConnectionChanged)]) > 1, "what is there now")
    assert noticed < TIMEOUT / 2
    silence = world.tick()["db1"]
    assert isinstance(silence, PollFailure)
    assert (silence.kind, silence.alive) == (REFUSED, False)


def test_closed_fake_server_keeps_its_port() -> None:
    """Otherwise a fake server of a parallel test can get the port, and respond in place of the dead one."""
    peer = FakeMysqld(columns(1))
    peer.close()
    with socket.socket() as other, pytest.raises(OSError, match="Address already in use"):
        other.bind(("127.0.0.1", peer.port))
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", peer.port))


def test_connection_loss_during_tick_is_the_poll_result(world: World, make: Callable[..., FakeMysqld]) -> None:
    make(1)
    make(2)
    world.connected("db1", "db2")
    world.peers[1].hold()
    assert world.links.ask("ledger", TIMEOUT)
    world.peers[1].drop_connections()
    ended = world.until(lambda: next((e for e in world.events if isinstance(e, Round)), None), "the round")
    assert isinstance(ended.answers["db1"], Sample)
    assert ended.answers["db2"].kind == TIMED_OUT and "connection lost" in ended.answers["db2"].message


def test_link_reconnects(world: World, make: Callable[..., FakeMysqld]) -> None:
    peer = make(1)
    world.connected("db1")
    world.events = []
    peer.drop_connections()
    world.connected("db1")
    assert isinstance(world.tick()["db1"], Sample)
    assert peer.logins == 2


def test_connection_attempts_are_rate_limited(world: World) -> None:
    peer = FakeMysqld(columns(1))
    peer.login_error = (1040, "Too many connections")
    world.add(peer)
    began = time.monotonic()
    world.until(lambda: peer.logins >= 3, "attempts")
    assert time.monotonic() - began > 1.5 * connections.RETRY_SECONDS
    silence = world.tick()["db1"]
    assert (silence.kind, silence.errno, silence.alive) == (FAILED, 1040, True)


@pytest.mark.parametrize(
    ("errno", "kind"),
    [(1045, LOGIN_FAILED), (1040, FAILED)],
)
def test_server_that_rejects_login_counts_as_alive(world: World, errno: int, kind: str) -> None:
    peer = FakeMysqld(columns(1))
    peer.login_error = (errno, "no")
    world.add(peer)
    world.until(lambda: peer.logins, "a login")

    def poll_failure() -> PollFailure | None:
        silence = world.tick()["db1"]
        return silence if silence.kind != TIMED_OUT else None

    silence = world.until(poll_failure, "the failure")
    assert (silence.kind, silence.alive) == (kind, True)
    assert "canary" not in silence.message


def test_untrusted_certificate_is_no_evidence_of_death(world: World, certificate: Path, tmp_path: Path) -> None:
    other = tmp_path / "missing.pem"
    world.add(FakeMysqld(columns(1), tls=server_side(certificate)), Login("manager", "x", ca=str(other)))

    def poll_failure() -> PollFailure | None:
        silence = world.tick()["db1"]
        return silence if silence.kind != TIMED_OUT else None

    assert world.until(poll_failure, "the failure").kind == TLS_FAILED


def test_hung_host_uses_no_worker_and_causes_no_delay(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connections, "REACH_SECONDS", 0.3)
    used: list[str] = []
    world.links._log_in = lambda target, sock: used.append(target.member.name)  # type: ignore[assignment,return-value]
    for number in range(1, 2 * connections.WORKERS + 1):
        hung = FakeMysqld(columns(number))
        hung.greets = False
        world.add(hung)
    world.links._log_in = connections.log_in
    responds = FakeMysqld(columns(99))
    world.add(responds)
    world.connected(f"db{2 * connections.WORKERS + 1}")
    assert used == []
    time.sleep(0.3)
    answers = world.tick(0.2)
    assert isinstance(answers[f"db{2 * connections.WORKERS + 1}"], Sample)
    assert {a.kind for n, a in answers.items() if n != f"db{2 * connections.WORKERS + 1}"} == {TIMED_OUT}


def test_unresolvable_host_name_is_reported(world: World) -> None:
    world.add(1, host="no-such-host.invalid")

    def poll_failure() -> PollFailure | None:
        silence = world.tick()["db1"]
        return silence if silence.kind == UNREACHABLE else None

    assert world.until(poll_failure, "the failure")


def test_host_names_are_resolved(world: World) -> None:
    peer = FakeMysqld(columns(1))
    world.add(peer, host="localhost")
    world.connected("db1")
    assert isinstance(world.tick()["db1"], Sample)


@pytest.mark.parametrize("errno", [1146, 1193])
def test_sql_error_counts_as_response(world: World, errno: int) -> None:
    peer = FakeMysqld(columns(1))
    world.add(peer)
    world.connected("db1")
    peer.error = (errno, "no such thing")
    silence = world.tick()["db1"]
    assert (silence.kind, silence.errno, silence.alive) == (FAILED, errno, True)
    peer.error = None

    def responds() -> bool:
        return isinstance(world.tick()["db1"], Sample)

    world.until(responds, "an answer")
    assert peer.logins == (2 if errno == 1193 else 1), "variable names are read again after a plugin change"


def test_response_received_while_manager_was_suspended_counts(world: World) -> None:
    """The deadline has passed when the process resumes, but the response arrived in time."""
    world.add(FakeMysqld(columns(1)))
    world.connected("db1")
    assert world.links.ask("ledger", 0.05)
    time.sleep(0.5)
    ended = world.until(lambda: next((e for e in world.events if isinstance(e, Round)), None), "the round")
    assert isinstance(ended.answers["db1"], Sample)
    assert ended.ended_at - ended.asked_at > 0.4, "the delay must be visible"


def test_clusters_can_be_added_and_removed(world: World) -> None:
    peer = FakeMysqld(columns(1))
    world.add(peer)
    world.connected("db1")
    world.links.set("ledger", [*world.targets, Target(Member("db2", "127.0.0.1", 1), Login("x"))])
    assert isinstance(world.tick()["db1"], Sample)
    assert peer.logins == 1, "an unchanged member was connected to again"
    world.links.ask("ledger", TIMEOUT)
    world.links.set("ledger", [])
    assert world.links.ask("ledger", 1.0), "the round of a removed cluster is still in progress"


def test_unsolicited_response_closes_connection(world: World) -> None:
    held: list[socket.socket] = []

    def log_in(target: Target, sock: socket.socket) -> connections.Established:
        ours, theirs = socket.socketpair()
        held.append(theirs)
        sock.close()
        return connections.Established(ours, b"question")

    world.links._log_in = log_in
    world.add(FakeMysqld(columns(1)))
    world.connected("db1")
    held[0].send(b"\x05\0\0\x01\xff\x53\x04no")
    world.events = []
    world.until(lambda: [e for e in world.events if isinstance(e, ConnectionChanged) and e.why == "no"], "the end")


@pytest.mark.parametrize("completes", [True, False])
def test_first_round_waits_a_limited_time_for_a_slower_login(world, make, completes):
    proceed, skipped = threading.Event(), [0.0]

    def log_in(target, sock):
        if target.member.name == "db1":
            proceed.wait(TIMEOUT)
        return connections.log_in(target, sock)

    world.links.close()
    world.links = Links(log_in=log_in, clock=lambda: time.monotonic() + skipped[0])
    make(1), make(2)
    world.connected("db2")
    assert not world.links.ask("ledger", TIMEOUT)
    if completes:
        proceed.set()
    else:
        skipped[0] = connections.FIRST_ATTEMPT_SECONDS
    assert isinstance(world.tick()["db1"], Sample if completes else PollFailure)
    proceed.set()
