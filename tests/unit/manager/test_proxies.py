"""What the manager concludes from the proxies' reports. A real HAProxy is in ``tests/integration/haproxy``."""

from __future__ import annotations

import contextlib
import json
import socket
import time
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import proxies
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.proxy_report import (
    REACHED,
    REJECTED,
    TIMED_OUT,
    UNKNOWN,
    advance,
    parse,
)

from tests.integration.waiting import eventually

PRIMARY, REPLICA, OPEN, REFUSED = "UP,L7OK,", "DOWN,L7STS,", "UP,* L4OK,", "DOWN,L4CON,Connection refused"
OK = b"HTTP/1.0 200 OK\r\n\r\n"
CLUSTER = SimpleNamespace(name="a/b", members=[SimpleNamespace(name="db1")], innodb_cluster=False)


def statistics(writer=PRIMARY, host=OPEN, port=OPEN):
    rows = f"writer,db1,{writer}\nhosts,db1,{host}\nwrite_ports,db1,{port}\n"
    return f"# pxname,svname,status,check_status,last_chk\n{rows}"


@pytest.mark.parametrize(
    ("checks", "expected"),
    [
        ((PRIMARY, OPEN, OPEN), REACHED),
        ((REPLICA, OPEN, REFUSED), REACHED),
        ((PRIMARY, OPEN, REFUSED), REJECTED),
        ((REPLICA, OPEN, "DOWN,L4CON,No route to host"), REJECTED),
        ((PRIMARY, OPEN, "UP 1/2,L4TOUT,"), TIMED_OUT),
        ((REFUSED, REFUSED, OPEN), REJECTED),
        ((PRIMARY, "UP 4/5,L4TOUT,", OPEN), UNKNOWN),
        (("DOWN,INI,",) * 3, UNKNOWN),
        (("MAINT,,", OPEN, REFUSED), UNKNOWN),
    ],
)
def test_a_closed_write_port_is_told_from_a_blocked_one(checks, expected):
    assert parse(statistics(*checks), ["db1", "db2"]) == {"db1": expected}


@pytest.mark.parametrize(
    ("answers", "cut_off"),
    [
        ({10: REACHED, 11: TIMED_OUT}, {}),
        ({10: REACHED, 13: TIMED_OUT}, {}),
        ({10: REACHED, 11: TIMED_OUT, 12: TIMED_OUT}, {"db1": 9}),
        ({10: REJECTED, 12: REACHED, 13: REJECTED}, {}),
        ({10: REJECTED, 20: REJECTED}, {}),
    ],
)
def test_only_an_unbroken_failure_is_a_cut(answers, cut_off):
    reading = None
    for now, state in answers.items():
        reading = advance(reading, {"db1": state}, now)
    assert reading.report("app1") == proxies.ProxyReport("app1", cut_off)


@pytest.fixture(name="polling")
def fast_proxies(tmp_path, monkeypatch):
    for name, seconds in (("INTERVAL", 0.02), ("TIMEOUT", 0.5), ("FRESH", 0.5)):
        monkeypatch.setattr(proxies, name, seconds)
    with contextlib.closing(proxies.Proxies(str(tmp_path))) as polling:
        yield polling


@pytest.fixture(name="request_")
def first_request(polling, tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(10)
        entry = {"name": "app1", "host": "127.0.0.1", "port": server.getsockname()[1], "path": "/report"}
        (tmp_path / "proxies.a%2Fb.json").write_text(json.dumps({"proxies": [entry]}))
        polling.tick(CLUSTER)
        with server.accept()[0] as connection:
            connection.recv(1000)
            yield connection


def expect_unknown(polling, error):
    eventually(lambda: any(error in each.error for each in polling.of("a/b")), what=error)
    (report,) = polling.of("a/b")
    assert not report.cut_off and not report.reaches


@pytest.mark.parametrize(
    ("answer", "error"),
    [
        (b"HTTP/1.0 302 Found\r\n\r\n", "no report for this cluster"),
        (b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nFFFF\r\n#", "incomplete"),
        (OK, "not an HAProxy report"),
        (OK + bytes(range(256)), "not an HAProxy report"),
        (OK + b"x" * proxies.MAX_BYTES, "longer than"),
        (OK + statistics().replace("db1", "other").encode(), "no member"),
        (OK + statistics().encode(), "timed out"),
    ],
    ids=["redirect", "truncated", "empty", "binary", "long", "other cluster", "valid, then silent"],
)
def test_a_proxy_without_a_fresh_valid_report_is_unknown(polling, request_, answer, error):
    request_.sendall(answer)
    request_.close()
    expect_unknown(polling, error)


def test_a_trickling_answer_is_abandoned(polling, request_):
    with pytest.raises(ConnectionError):
        for _byte in range(100):
            request_.send(b"H")
            time.sleep(0.05)
    expect_unknown(polling, "timed out")


def test_a_damaged_registration_is_reported_until_it_is_gone(polling, tmp_path):
    path = tmp_path / "proxies.a%2Fb.json"
    path.write_text('{"proxies": [1]}')
    polling.tick(CLUSTER)
    expect_unknown(polling, "cannot read")
    path.unlink()
    eventually(lambda: not polling.of("a/b"), what="no proxies")
