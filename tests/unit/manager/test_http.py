# SPDX-License-Identifier: GPL-3.0-or-later
"""The HTTP service on loopback and a Unix socket, with a fake API: routes, authorization, limits, bad input."""

from __future__ import annotations

import concurrent.futures
import contextlib
import http.client
import json
import os
import socket
import stat
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import http as service
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import routes
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import http_service
from hypothesis import given
from hypothesis import strategies as st

from .test_metrics import parse
from .test_page import read
from .ui_samples import HISTORY, STATES, FakeApi

TOKEN = "canary-token"


class Running:
    """A running service and its log."""

    def __init__(self, path: Path, api: FakeApi, **options: Any) -> None:
        self.api = api
        self.log: list[tuple[int, str]] = []
        self.path = str(path / "manager.sock")
        options = {"address": "127.0.0.1", "token": TOKEN, "socket_path": self.path, **options}
        self.server = service.serve(api, log=lambda priority, text: self.log.append((priority, text)), **options)

    def ask(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        token: str = "",
        headers: Optional[dict[str, str]] = None,
        over_socket: bool = False,
    ) -> tuple[int, dict[str, str], bytes]:
        connection = http.client.HTTPConnection("127.0.0.1", self.server.port, timeout=10)
        if over_socket:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(10)
            connection.sock.connect(self.path)
        sent = dict(headers or {}, **({"Authorization": f"Bearer {token}"} if token else {}))
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        connection.request(method, path, data, sent)
        response = connection.getresponse()
        answer = response.status, dict(response.getheaders()), response.read()
        connection.close()
        return answer

    def error(self, *arguments: Any, **options: Any) -> tuple[int, str]:
        """Return the status and code of an error response, after checking its format."""
        code, headers, body = self.ask(*arguments, **options)
        found = json.loads(body)
        assert set(found) == {"code", "message", "evidence", "next_step"}
        assert found["message"] and found["next_step"]
        assert headers["Content-Type"].startswith("application/json")
        return code, found["code"]

    def raw(self, data: bytes, *, close: bool = True) -> bytes:
        """Send raw bytes and read until the service closes the connection."""
        with socket.create_connection(("127.0.0.1", self.server.port), timeout=10) as connection:
            connection.sendall(data)
            if close:
                with contextlib.suppress(OSError):  # it has already responded and closed
                    connection.shutdown(socket.SHUT_WR)
            answer = b""
            while True:
                part = connection.recv(65536)
                if not part:
                    return answer
                answer += part


@pytest.fixture(autouse=True)
def _ends_soon(monkeypatch: Any) -> None:
    monkeypatch.setattr(http_service, "POLL_S", 0.02)


@pytest.fixture
def running(tmp_path: Path) -> Iterator[Running]:
    api = FakeApi({"ledger": STATES["healthy"], "orders/eu": STATES["refused"]})
    _fresh(api)
    found = Running(tmp_path, api)
    yield found
    found.server.close()


def _fresh(api: FakeApi) -> None:
    """Make the status look freshly polled."""
    for entry in api.state["clusters"].values():
        entry["updated_at"] = time.time()


# --- reading ---------------------------------------------------------------------------------------------------------
def test_status_route_returns_api_status(running: Running) -> None:
    code, _headers, body = running.ask("GET", "/api/status")
    assert code == 200 and json.loads(body) == running.api.state


def test_clusters_are_listed_most_severe_first(running: Running) -> None:
    found = json.loads(running.ask("GET", "/api/clusters")[2])["clusters"]
    assert [(entry["name"], entry["level"]) for entry in found] == [("orders/eu", "person"), ("ledger", "well")]
    assert found[0]["members"] == 3 and found[0]["members_answering"] == 1 and found[0]["needs_attention"]


def test_cluster_route_accepts_any_name(running: Running) -> None:
    code, _headers, body = running.ask("GET", "/api/clusters/orders%2Feu")
    found = json.loads(body)
    assert code == 200 and found["name"] == "orders/eu" and found["level"] == "person"
    assert found["members"] == running.api.state["clusters"]["orders/eu"]["members"]
    assert running.error("GET", "/api/clusters/nope") == (404, "unknown_cluster")


def test_recoveries_by_cluster_and_number(running: Running) -> None:
    def ids(query: str) -> list[str]:
        return [entry["id"] for entry in json.loads(running.ask("GET", f"/api/recoveries{query}")[2])["recoveries"]]

    assert ids("") == [entry["id"] for entry in HISTORY]
    assert ids("?cluster=orders") == ["r-40", "r-39"]
    assert ids("?cluster=orders&limit=1") == ["r-40"]
    for limit in ("0", "-1", "x", "1001", "1e3", "%C2%B2", "9" * 5000):
        assert running.error("GET", f"/api/recoveries?limit={limit}") == (400, "request_invalid"), limit


def test_explain(running: Running) -> None:
    assert json.loads(running.ask("GET", "/api/explain/ledger")[2])["would"].startswith("db2 would become primary")
    assert running.error("GET", "/api/explain/nope") == (404, "unknown_cluster")


def test_explain_is_cached_for_tcp_clients(running: Running, monkeypatch: Any) -> None:
    asked = []
    explain = running.api.explain
    monkeypatch.setattr(running.api, "explain", lambda name: (asked.append(name), explain(name))[1])
    for _number in range(3):
        assert running.ask("GET", "/?cluster=ledger")[0] == 200
        assert running.ask("GET", "/api/explain/ledger")[0] == 200
    assert asked == ["ledger"]
    for _number in range(2):
        assert running.ask("GET", "/api/explain/ledger", over_socket=True)[0] == 200
    assert asked == ["ledger"] * 3, "the operator gets a fresh answer"
    for _number in range(2):
        assert running.error("GET", "/api/explain/nope") == (404, "unknown_cluster")
    assert asked == ["ledger"] * 3 + ["nope"] * 2, "errors are not cached"


def test_explain_cache_expires_also_when_clock_is_set_back() -> None:
    api = FakeApi()
    asked: list[str] = []
    api.explain = lambda name: asked.append(name) or {"cluster": name}  # type: ignore[method-assign, func-returns-value]
    explainer = routes.Explainer(api, 10.0)
    for now in (100.0, 109.0, 110.0, 50.0, 59.0):
        assert explainer.explain("ledger", now) == {"cluster": "ledger"}
    assert len(asked) == 3


def test_metrics_can_be_scraped(running: Running) -> None:
    code, headers, body = running.ask("GET", "/metrics")
    assert code == 200 and headers["Content-Type"] == "text/plain; version=0.0.4; charset=utf-8"
    assert "mysql_ha_cluster_verdict" in parse(body.decode())


def test_health_route_reports_polling_delay(running: Running) -> None:
    code, _headers, body = running.ask("GET", "/health")
    found = json.loads(body)
    assert code == 200 and (found["healthy"], found["clusters"], found["acting"]) == (True, 2, 0)
    assert found["started_at"] == running.api.state["manager"]["started_at"]
    running.api.state["clusters"]["ledger"]["action"] = "acting"
    assert json.loads(running.ask("GET", "/health")[2])["acting"] == 1
    running.api.state["manager"]["tick_late_s"] = 7.5
    code, _headers, body = running.ask("GET", "/health")
    assert code == 503 and "7.5 s late" in json.loads(body)["reason"]
    running.api.state["manager"]["tick_late_s"] = 0.0
    for entry in running.api.state["clusters"].values():
        entry["updated_at"] = time.time() - 30
    assert running.ask("GET", "/health")[0] == 503


def test_status_page_shows_all_clusters_one_cluster_or_404(running: Running) -> None:
    code, headers, body = running.ask("GET", "/")
    assert code == 200 and headers["Content-Type"] == routes.HTML
    assert "CRITICAL: 1 of 2 clusters needs an operator" in read(body.decode()).visible_text
    code, _headers, body = running.ask("GET", "/?cluster=ledger")
    assert code == 200 and "If the primary failed now" in read(body.decode()).visible_text
    code, _headers, body = running.ask("GET", "/?cluster=no%3Cb%3E")
    assert code == 404 and "No cluster no<b>" in read(body.decode()).visible_text
    assert "1 of 2" in read(running.ask("GET", "/?find=led")[2].decode()).visible_text


def test_cluster_page_renders_when_explain_fails(running: Running, monkeypatch: Any) -> None:
    def explain(_cluster: str) -> Any:
        raise HaError("connect_timed_out", "no answer from db1", next_step="Look at db1.")

    monkeypatch.setattr(running.api, "explain", explain)
    code, _headers, body = running.ask("GET", "/?cluster=ledger")
    assert code == 200 and "The failover dry run failed: no answer from db1" in read(body.decode()).visible_text


def test_head_matches_get_without_body(running: Running) -> None:
    code, headers, body = running.ask("HEAD", "/api/explain/ledger")
    assert (code, body) == (200, b"") and int(headers["Content-Length"]) > 100


def test_every_response_has_security_headers(running: Running) -> None:
    for path in ("/", "/api/status", "/metrics", "/nope"):
        headers = running.ask("GET", path)[1]
        for name, value in routes.HEADERS.items():
            assert headers[name] == value
        assert headers["Cache-Control"] == "no-store" and headers["X-Content-Type-Options"] == "nosniff"
        assert not [name for name in headers if name.lower().startswith("access-control")]
        assert headers["Connection"] == "close" and "Python" not in headers["Server"]


# --- changing --------------------------------------------------------------------------------------------------------
def test_changes_reach_api(running: Running) -> None:
    until = time.time() + 7200
    changes: list[tuple[str, Any]] = [
        ("/api/clusters/ledger/pause", {"by": "anna", "reason": "disks", "until": until}),
        ("/api/clusters/orders%2Feu/resume", {"by": "anna"}),
        ("/api/recoveries/r-41/ack", {"by": "ben"}),
        ("/api/clusters/ledger/switchover", {"by": "ben", "to": "db2"}),
        ("/api/clusters/ledger/switchover", {"by": "ben"}),
        ("/api/pause", {"by": "anna", "reason": "all of it"}),
        ("/api/resume", {"by": "anna"}),
        ("/api/clusters/ledger/members/db3/take-out", {"by": "anna", "reason": "new disk"}),
        ("/api/clusters/ledger/members/db%2F3/bring-back", {"by": "anna"}),
        ("/api/clusters/ledger/members/db3/repoint", {"by": "anna"}),
        ("/api/clusters/ledger/members/db3/start", {"by": "anna"}),
        ("/api/clusters/ledger/members/db3/stop", {"by": "anna"}),
    ]
    for path, body in changes:
        assert running.ask("POST", path, body, token=TOKEN)[0] == 200, path
    assert running.api.calls == [
        ("pause", "ledger", "anna", "disks", until),
        ("resume", "orders/eu", "anna"),
        ("ack", "r-41", "ben"),
        ("switchover", "ledger", "db2", "ben"),
        ("switchover", "ledger", "auto", "ben"),
        ("pause", "", "anna", "all of it", None),
        ("resume", "", "anna"),
        ("maintain", "ledger", "db3", "take_out", "anna", "new disk"),
        ("maintain", "ledger", "db/3", "bring_back", "anna", ""),
        ("maintain", "ledger", "db3", "repoint", "anna", ""),
        ("maintain", "ledger", "db3", "start", "anna", ""),
        ("maintain", "ledger", "db3", "stop", "anna", ""),
    ]
    lines = [text for _priority, text in running.log]
    assert "HTTP: pause of 'ledger' by 'anna' over a token: done" in lines
    assert "HTTP: take-out of 'ledger/db3' by 'anna' over a token: done" in lines
    assert not [text for text in lines if TOKEN in text]


def test_a_refusal_comes_with_its_evidence(running: Running) -> None:
    code, _headers, body = running.ask("POST", "/api/clusters/ledger/switchover", {"by": "b", "to": "db3"}, token=TOKEN)
    found = json.loads(body)
    assert code == 409 and found["code"] == "target_not_healthy"
    assert found["evidence"]["reasons"][0]["message"] == "db3 has a replication error"
    assert found["next_step"] == "Fix db3, or choose another replica."


def test_change_to_unknown_target_is_rejected(running: Running) -> None:
    params = {"by": "anna", "reason": "x"}
    assert running.error("POST", "/api/clusters/nope/pause", params, token=TOKEN) == (404, "unknown_cluster")
    assert running.error("POST", "/api/recoveries/r-0/ack", params, token=TOKEN) == (404, "unknown_recovery")
    assert running.error("POST", "/api/clusters/ledger/members/db3/skip", params, token=TOKEN) == (404, "not_found")
    assert running.error("POST", "/api/clusters/ledger/members/db1/stop", params, token=TOKEN)[0] == 409


def test_without_the_token_nothing_changes(running: Running) -> None:
    path, params = "/api/clusters/ledger/pause", {"by": "eve", "reason": "x"}
    assert running.error("POST", path, params) == (401, "token_missing")
    for header in ("Basic abc", "Bearer", "Bearer ", TOKEN):
        assert running.error("POST", path, params, headers={"Authorization": header}) == (401, "token_missing"), header
    for token in (TOKEN[:-1], TOKEN + "x", TOKEN.upper(), "\xe9"):
        assert running.error("POST", path, params, token=token) == (401, "token_wrong"), token
    assert running.ask("POST", path, params)[1]["WWW-Authenticate"].startswith("Bearer ")
    assert running.api.calls == []
    assert (4, "HTTP: rejected a change request with a wrong token, from 127.0.0.1") in running.log


def test_without_a_configured_token_tcp_is_read_only(tmp_path: Path) -> None:
    running = Running(tmp_path, FakeApi(), token="")
    try:
        params = {"by": "eve", "reason": "x"}
        for token in ("", "None", " "):
            path = "/api/clusters/ledger/pause"
            assert running.error("POST", path, params, token=token) == (403, "changes_not_allowed")
        assert running.ask("GET", "/api/status")[0] == 200
        assert running.ask("POST", "/api/clusters/ledger/pause", params, over_socket=True)[0] == 200
        assert running.api.calls == [("pause", "ledger", "eve", "x", None)]
    finally:
        running.server.close()


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"{}",
        b"[]",
        b"null",
        b"{",
        b"\xff",
        b"[" * 60000,
        {"by": ""},
        {"by": " "},
        {"by": 7, "reason": "x"},
        {"by": "a"},
        {"by": "a", "reason": ""},
        {"by": "a\nb", "reason": "x"},
        {"by": "a", "reason": "\x1b[2J"},
        {"by": "a" * 501, "reason": "x"},
        {"by": "a", "reason": "x", "until": 1},
        {"by": "a", "reason": "x", "until": "tomorrow"},
        {"by": "a", "reason": "x", "until": True},
        b'{"by": "a", "reason": "x", "until": NaN}',
        b'{"by": "a", "reason": "x", "until": 1e999}',
        {"by": "a", "reason": "x", "untill": 9999999999},
        {"by": "a", "reason": "x", "to": ["db1"]},
    ],
    ids=lambda body: repr(body)[:40],
)
def test_invalid_change_request_changes_nothing(running: Running, body: Any) -> None:
    path = "/api/clusters/ledger/pause"
    assert running.error("POST", path, body, token=TOKEN) == (400, "request_invalid")
    assert running.api.calls == []


@given(st.binary(max_size=200) | st.text().map(lambda text: json.dumps({"by": text, "reason": text}).encode()))
def test_any_body_is_parsed_or_rejected(body: bytes) -> None:
    try:
        params = routes.parse_change_request(body, 1000.0)
    except HaError as error:
        assert error.code == "request_invalid"
    else:
        assert params.by and params.by.isprintable() and params.reason.isprintable()


# --- the unix socket -------------------------------------------------------------------------------------------------
def test_socket_is_owner_only_and_needs_no_token(running: Running) -> None:
    mode = os.stat(running.path).st_mode
    assert stat.S_ISSOCK(mode) and stat.S_IMODE(mode) == 0o600
    params = {"by": "root", "reason": "x"}
    assert running.ask("POST", "/api/clusters/ledger/pause", params, over_socket=True)[0] == 200
    assert (6, "HTTP: pause of 'ledger' by 'root' over the socket: done") in running.log


def test_socket_is_created_with_private_mode(tmp_path: Path, monkeypatch: Any) -> None:
    """The mode is set at creation, not by a later chmod."""
    modes = []
    listen = http_service.BoundedServer.server_activate

    def activate(self: Any) -> None:
        if self.site.trusted:
            modes.append(stat.S_IMODE(os.stat(self.server_address).st_mode))
        listen(self)

    monkeypatch.setattr(http_service.BoundedServer, "server_activate", activate)
    before = os.umask(0)
    try:
        Running(tmp_path, FakeApi()).server.close()
        assert os.umask(0) == 0, "the umask must be restored"
    finally:
        os.umask(before)
    assert modes == [0o600]


def test_only_stale_socket_is_replaced(tmp_path: Path) -> None:
    path = tmp_path / "manager.sock"
    with socket.socket(socket.AF_UNIX) as dead:
        dead.bind(str(path))
    first = Running(tmp_path, FakeApi())
    with pytest.raises(HaError) as refused:
        Running(tmp_path, FakeApi())
    assert refused.value.code == "listen_failed" and "another manager" in refused.value.message
    assert first.ask("GET", "/api/status", over_socket=True)[0] == 200
    first.server.close()
    assert not path.exists()
    path.write_text("precious")
    with pytest.raises(HaError) as refused:
        Running(tmp_path, FakeApi())
    assert refused.value.code == "listen_failed" and path.read_text() == "precious"


def test_close_keeps_socket_of_successor(tmp_path: Path) -> None:
    first = Running(tmp_path, FakeApi(), address="")
    os.unlink(first.path)
    second = Running(tmp_path, FakeApi(), address="")
    first.server.close()
    assert os.path.exists(second.path)
    second.server.close()


def test_port_in_use_is_reported_and_cleaned_up(running: Running, tmp_path: Path) -> None:
    other = tmp_path / "other"
    other.mkdir()
    with pytest.raises(HaError) as refused:
        Running(other, FakeApi(), port=running.server.port)
    assert refused.value.code == "listen_failed" and not (other / "manager.sock").exists()


def test_closed_server_refuses_connections(tmp_path: Path) -> None:
    running = Running(tmp_path, FakeApi())
    running.server.close()
    running.server.close()
    with pytest.raises(ConnectionRefusedError):
        running.ask("GET", "/api/status")


def test_ipv6(tmp_path: Path) -> None:
    try:
        running = Running(tmp_path, FakeApi(), address="::1", socket_path="")
    except HaError:
        pytest.skip("no IPv6 here")
    with socket.create_connection(("::1", running.server.port), timeout=5) as connection:
        connection.sendall(b"GET /api/status HTTP/1.1\r\nHost: [::1]:8306\r\n\r\n")
        assert connection.recv(100).startswith(b"HTTP/1.1 200")
    running.server.close()


# --- bad requests ----------------------------------------------------------------------------------------------------
@pytest.mark.parametrize("host", ["evil.example", "evil.example:80", "127.0.0.1.evil.example", "10.0.0.1", "[::2]:1"])
def test_foreign_host_header_is_rejected_on_loopback(running: Running, host: str) -> None:
    assert running.error("GET", "/api/status", headers={"Host": host}) == (403, "host_not_allowed")
    params = {"by": "eve", "reason": "x"}
    path = "/api/clusters/ledger/pause"
    assert running.error("POST", path, params, token=TOKEN, headers={"Host": host}) == (403, "host_not_allowed")


@pytest.mark.parametrize("host", ["localhost", "LOCALHOST:1", "127.0.0.1", "127.0.0.1:9999", "[::1]:8306", "[::1]"])
def test_loopback_host_headers_are_accepted(running: Running, host: str) -> None:
    assert running.ask("GET", "/api/status", headers={"Host": host})[0] == 200


def test_any_host_header_is_accepted_beyond_loopback(tmp_path: Path) -> None:
    running = Running(tmp_path, FakeApi(), address="0.0.0.0")
    try:
        assert running.ask("GET", "/api/status", headers={"Host": "ha1.example"})[0] == 200
    finally:
        running.server.close()


@pytest.mark.parametrize(
    "path", ["/nope", "/api", "/api/", "/api/status/", "/api/clusters/", "/api/clusters//pause", "/.."]
)
def test_unknown_path_returns_404(running: Running, path: str) -> None:
    assert running.error("GET", path) == (404, "not_found")


def test_wrong_method_returns_allowed_methods(running: Running) -> None:
    for method in ("POST", "PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "MADEUP"):
        assert running.error(method, "/api/status", token=TOKEN) == (405, "method_not_allowed")
    for method in ("GET", "PUT", "DELETE"):
        assert running.error(method, "/api/clusters/ledger/pause", token=TOKEN) == (405, "method_not_allowed")
    assert running.ask("GET", "/api/clusters/ledger/pause")[1]["Allow"] == "POST"
    assert running.ask("PUT", "/api/status")[1]["Allow"] == "GET, HEAD"
    assert running.api.calls == []


def test_request_body_size_is_limited(running: Running) -> None:
    path = "/api/clusters/ledger/pause"
    most = json.dumps({"by": "a", "reason": "x"}).encode().ljust(http_service.BODY_LIMIT)
    assert running.ask("POST", path, most, token=TOKEN)[0] == 200
    assert running.error("POST", path, most + b" ", token=TOKEN) == (413, "request_too_large")
    assert running.error("POST", path, b"x" * 900_000, token=TOKEN) == (413, "request_too_large")
    huge = b"POST /api/pause HTTP/1.1\r\nHost: localhost\r\nContent-Length: %s\r\n\r\n"
    assert b" 413 " in running.raw(huge % (b"9" * 4000))
    assert running.api.calls == [("pause", "ledger", "a", "x", None)]


@pytest.mark.parametrize(
    ("data", "status"),
    [
        (b"POST /api/pause HTTP/1.1\r\nHost: localhost\r\nContent-Length: -1\r\n\r\n", 400),
        (b"POST /api/pause HTTP/1.1\r\nHost: localhost\r\nContent-Length: x\r\n\r\n", 400),
        (b"POST /api/pause HTTP/1.1\r\nHost: localhost\r\nContent-Length: 50\r\n\r\n{}", 400),
        (b"POST /api/pause HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n", 400),
        (b"nonsense\r\n\r\n", 400),
        (b"GET / HTTP/9.9\r\n\r\n", 400),
        (b"GET /" + b"a" * 70000 + b" HTTP/1.1\r\n\r\n", 413),
        (b"GET / HTTP/1.1\r\n" + b"a: b\r\n" * 200 + b"\r\n", 413),
        (b"GET / HTTP/1.1\r\nA: " + b"b" * 70000 + b"\r\n\r\n", 413),
        (b"GET /?%s HTTP/1.1\r\nHost: localhost\r\n\r\n" % (b"&a=b" * 50), 400),
    ],
    ids=lambda value: repr(value)[:50],
)
def test_malformed_request_gets_json_error(running: Running, data: bytes, status: int) -> None:
    answer = running.raw(data)
    head, _empty, body = answer.partition(b"\r\n\r\n")
    assert head.startswith(b"HTTP/1.1 %d " % status), answer[:300]
    assert json.loads(body)["code"] in ("request_invalid", "request_too_large")
    assert running.ask("GET", "/health")[0] == 200


def test_empty_request_gets_no_response(running: Running) -> None:
    assert running.raw(b"") == b""


# --- load ------------------------------------------------------------------------------------------------------------
def test_request_has_overall_deadline(tmp_path: Path) -> None:
    """With a timeout per read, a client that trickles bytes could stay connected forever."""
    running = Running(tmp_path, FakeApi(), read_s=0.6)
    try:
        begun = time.monotonic()
        with socket.create_connection(("127.0.0.1", running.server.port), timeout=10) as slow:
            slow.settimeout(0.1)
            answer = b""
            while time.monotonic() - begun < 8 and not answer:
                try:
                    slow.sendall(b"G")
                    answer = slow.recv(1000)
                except TimeoutError:
                    continue
        assert answer.startswith(b"HTTP/1.1 408 "), answer
        assert 0.5 < time.monotonic() - begun < 4
    finally:
        running.server.close()


def test_tcp_overload_is_reported_and_socket_stays_available(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(service, "THREADS", 3)
    running = Running(tmp_path, FakeApi(), read_s=30.0)
    try:
        entered, done = threading.Semaphore(0), threading.Event()
        monkeypatch.setattr(running.api, "resume", lambda *_given: (entered.release(), done.wait(20), {})[2])
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            changes = [
                pool.submit(running.ask, "POST", "/api/resume", {"by": "a"}, token=TOKEN) for _number in range(3)
            ]
            assert all(entered.acquire(timeout=10) for _change in changes)
            head, _empty, body = running.raw(b"").partition(b"\r\n\r\n")
            assert head.startswith(b"HTTP/1.1 503 ") and json.loads(body)["code"] == "too_busy"
            assert running.ask("GET", "/api/status", over_socket=True)[0] == 200
            done.set()
            assert [change.result()[0] for change in changes] == [200] * 3, "a running change is never evicted"
        deadline = time.monotonic() + 20
        while (status := running.ask("GET", "/api/status")[0]) == 503 and time.monotonic() < deadline:
            continue  # until the threads have noticed
        assert status == 200
    finally:
        running.server.close()


def test_threads_are_released(running: Running) -> None:
    for _number in range(3 * service.THREADS):
        assert running.ask("GET", "/api/recoveries")[0] == 200


def test_api_bug_gives_error_response_and_log_line_and_leaks_no_thread(running: Running, monkeypatch: Any) -> None:
    def status() -> Any:
        raise KeyError("secret words")

    monkeypatch.setattr(running.api, "status", status)
    for _number in range(service.THREADS + 2):
        assert running.error("GET", "/api/status") == (500, "defect")
    priority, line = running.log[-1]
    assert priority == 3 and line.startswith("HTTP: internal error: KeyError at test_http.py:") and "secret" not in line


def test_unserializable_result_gives_error_instead_of_partial_response(running: Running) -> None:
    running.api.state["manager"]["tick_s"] = float("nan")
    assert running.error("GET", "/api/status") == (500, "defect")


def test_long_switchover_does_not_block_reads(running: Running, monkeypatch: Any) -> None:
    done = threading.Event()
    monkeypatch.setattr(running.api, "switchover", lambda *_arguments: {"waited": done.wait(10)})
    found: list[Any] = []
    path = "/api/clusters/ledger/switchover"
    asking = threading.Thread(target=lambda: found.append(running.ask("POST", path, {"by": "a"}, token=TOKEN)))
    asking.start()
    assert running.ask("GET", "/api/status")[0] == 200
    done.set()
    asking.join(10)
    assert found[0][0] == 200 and json.loads(found[0][2]) == {"waited": True}


def test_token_is_not_in_repr() -> None:
    api = FakeApi()
    front = routes.Context(api, TOKEN, True, lambda _priority, _text: None, routes.Explainer(api, 1.0))
    assert TOKEN not in repr(front)
