# SPDX-License-Identifier: GPL-3.0-or-later
"""The health checks: what they answer for each state, and that bad clients do not disturb them."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import socket

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import (
    health_routes,
    health_service,
    replica,
    status,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.heartbeat import LocalState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import http_service

NOW = 100.0
GOOD = replica.Sample("me", "p", True, False, False, "", "ON", "p", "ON", 0, 7, 0.3, 60.0)
PRIMARY = {
    "clock": NOW,
    "lease_until": NOW + 1,
    "problems": [],
    "reason": "primary of term 2",
    "reason_code": "lease_young",
    "replica": {"lag": 0.1, "reason": "", "reason_code": "primary", "sampled_at": NOW, "serving": False},
    "term": 2,
    "writable": True,
    "write_port": {"open": True, "error": "", "reason": ""},
}


def monitor():
    return replica.ReplicaMonitor(LocalState(lambda: None), lambda: None, lambda: NOW)


def of_replica(**changes):
    sampled = monitor()
    sampled.record(dataclasses.replace(GOOD, **changes), NOW)
    return {**PRIMARY, "lease_until": None, "reason_code": "not_primary", "writable": False, "replica": sampled.status}


def ask(values, target, method="GET", now=NOW):
    return health_routes.answer(http_service.Request(method, target), values, now)


@pytest.mark.parametrize(
    ("values", "now", "codes"),
    [
        (PRIMARY, NOW, "200 503 503 200 200"),
        (PRIMARY, NOW + 1, "503 503 503 503 200"),
        (PRIMARY, NOW + 4, "503 503 503 503 503"),
        (PRIMARY, NOW - 1, "503 503 503 503 503"),
        ({**PRIMARY, "write_port": None}, NOW, "200 503 503 200 200"),
        ({**PRIMARY, "write_port": {"open": False, "error": "x", "reason": ""}}, NOW, "503 503 503 503 200"),
        (of_replica(), NOW, "503 200 200 200 200"),
        (of_replica(heartbeat_age=9.0), NOW, "503 200 503 503 200"),
        (of_replica(receiver="CONNECTING"), NOW, "503 200 200 200 200"),
        ({**of_replica(), "clock": NOW + 4}, NOW + 4, "503 503 503 503 200"),
        ({**of_replica(), "writable": True}, NOW, "503 503 503 503 200"),
        ({**of_replica(), "reason_code": "server_gone"}, NOW, "503 503 503 503 503"),
        ({}, NOW, "503 503 503 503 503"),
        ({"holding": True, "standing": "entitled"}, NOW, "503 503 503 503 503"),
    ],
)
def test_status_codes(values, now, codes):
    targets = ("/primary", "/replica", "/replica?lag=5s", "/read-only?lag=5s", "/health")
    for method in health_routes.METHODS:
        assert " ".join(str(ask(values, target, method, now).status) for target in targets) == codes
    assert ask(values, "/metrics", now=now).status == 200


@pytest.mark.parametrize(
    ("changes", "code"),
    [
        ({"primary_uuid": ""}, "no_term"),
        ({"primary_uuid": "me"}, "primary"),
        ({"read_only": False}, "writable"),
        ({"offline": True}, "offline"),
        ({"out_of_service": True}, "out_of_service"),
        *(({"rejoin": state}, "unverified") for state in ("pending", "different", "to_be_cloned")),
        ({"delay": 3600}, "delayed"),
        ({"receiver": "OFF"}, "receiver_stopped"),
        ({"receiver": "CONNECTING", "heartbeat_age": 11.0}, "source_lost"),
        ({"applier": "OFF"}, "applier_stopped"),
        ({"source_uuid": "old"}, "wrong_source"),
        ({"heartbeat_age": None}, "catching_up"),
        ({"heartbeat_age": 4.0, "uptime": 3.0}, "catching_up"),
        ({"rejoin": "verified"}, "replicating"),
    ],
)
def test_each_obstacle_is_named(changes, code):
    reply = ask(of_replica(**changes), "/replica")
    assert (json.loads(reply.body)["reason_code"], reply.status) == (code, 200 if code == "replicating" else 503)


@pytest.mark.parametrize(
    ("members", "out"),
    [
        ('[{"server_uuid": "ME", "out": "größer"}]', True),
        ('[{"server_uuid": "me", "out": ""}, {"server_uuid": "other", "out": "disk"}]', False),
        ('[{"server_uuid": "me"}]', False),
        ("[7]", True),
    ],
)
def test_only_its_own_entry_takes_a_replica_out_of_service(members, out):
    assert replica.is_out_of_service(members, "me") == out


def test_a_primary_clock_that_is_ahead_does_not_hide_a_stalled_replica():
    sampled = monitor()
    for moment in (NOW, NOW + 8):
        sampled.record(dataclasses.replace(GOOD, heartbeat_age=-60.0), moment)
    assert sampled.status["lag"] == 8.0


@pytest.mark.parametrize(
    ("text", "seconds"), [("5", 5), ("5s", 5), ("5S", 5), ("5+s", 5), ("0.5", 0.5), ("500ms", 0.5), ("2min", 120)]
)
def test_lag_is_a_duration(text, seconds):
    assert health_routes.parse_lag(f"lag={text}") == seconds


@pytest.mark.parametrize("query", ["lag=", "lag=16kB", "lag=-1", "lag=nan", "lga=5", "lag=1&lag=9", "lag=" + "9" * 400])
def test_a_limit_that_is_not_understood_is_refused_not_ignored(query):
    assert ask(of_replica(), f"/replica?{query}").status == 400


def test_other_paths_and_methods():
    assert [ask(PRIMARY, path).status for path in ("/", "/primary/", "/leader", "/nothing")] == [200, 200, 200, 404]
    assert ask(PRIMARY, "/primary", "POST").status == 405
    assert ask(PRIMARY, "/primary", "OPTIONS").body == b""
    assert b"mysql_ha_keeper_replica_lag_seconds 0.3\n" in ask(of_replica(), "/metrics").body


@pytest.fixture
def port(tmp_path):
    path = str(tmp_path / "keeper.json")
    status.write(path, {})
    with contextlib.closing(http_service.Listeners()) as listeners:
        yield health_service.listen(listeners, "127.0.0.1", 0, path)


def first_line(port, request):
    with socket.create_connection(("127.0.0.1", port), timeout=10) as connection:
        connection.sendall(request)
        return connection.makefile("rb").readline()


def test_more_slow_clients_than_threads_do_not_fail_a_check(port):
    with contextlib.ExitStack() as slow:
        for number in range(3 * health_service.THREADS):
            slow.enter_context(socket.create_connection(("127.0.0.1", port))).sendall(b"GET /pri")
            if number % 16 == 15:
                assert first_line(port, b"GET /metrics HTTP/1.0\r\n\r\n").split()[1] == b"200"


@pytest.mark.parametrize(
    "request_bytes",
    [
        b"GET /" + b"a" * 65532,
        b"GET / HTTP/1.1\r\n" + b"A: b\r\n" * 101,
        b"GET / HTTP/1.1\r\nContent-Length: 99999999999\r\n\r\n",
    ],
    ids=["line", "headers", "body"],
)
def test_an_oversized_request_is_refused_and_the_next_is_served(port, request_bytes):
    assert first_line(port, request_bytes).split()[1] == b"413"
    assert health_service.probe("127.0.0.1", port, 5.0) == ""


@pytest.mark.parametrize(
    ("values", "target"), [(PRIMARY, "/primary?"), (PRIMARY, "/term?"), (of_replica(), "/replica?lag=5s&")]
)
def test_a_proxy_that_knows_a_forced_term_gets_409(values, target):
    codes = [ask(values, f"{target}terms={terms}").status for terms in (",,", "-,2,9,", "2,,1002,")]
    assert codes == [425, 200, 409]
    assert ask(values, "/term?terms=1002").body == b"2"
