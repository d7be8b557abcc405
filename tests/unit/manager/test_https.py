# SPDX-License-Identifier: GPL-3.0-or-later
"""The API over TLS, its named tokens, and the record of who asked from where."""

from __future__ import annotations

import contextlib
import io
import json
import os
import socket
import time

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config, request_log
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.access import Https
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import certificate, cli, http
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui.client import Client
from ansible_collections.lossless.mysql_ha.plugins.module_utils.programs import openssl

from .test_http import TOKEN, Running
from .ui_samples import FakeApi

TOKENS = {"anna": "canary-0123456789a", "awx": "canary-0123456789b"}


def issue(path, days=30):
    key = ("-newkey", "ed25519", "-nodes", "-keyout", path / "key", "-days", days)
    openssl.run("req", "-x509", *key, "-out", path / "cert", "-subj", "/CN=a", "-addext", "subjectAltName=IP:127.0.0.1")
    return Https("127.0.0.1", 0, f"{path}/cert", f"{path}/key")


@pytest.fixture
def running(tmp_path):
    found = Running(tmp_path, FakeApi(), tokens=TOKENS, https=issue(tmp_path), state_directory=str(tmp_path))
    found.url = f"https://127.0.0.1:{found.server.https_port}"
    found.client = lambda **given: Client(**{"url": found.url, "ca_file": f"{tmp_path}/cert", **given})
    with contextlib.closing(found.server):
        yield found


def test_the_history_says_who_asked_from_where(running, tmp_path):
    running.client(token=TOKENS["anna"]).post("api", "pause", body={"reason": "disks"})
    running.client(token=TOKENS["awx"]).post("api", "resume", body={"by": "anna"})
    running.ask("POST", "/api/clusters/nope/resume", {"by": "ben"}, token=TOKEN, headers={"X-Forwarded-For": "::2"})
    running.ask("POST", "/api/resume", {"by": "carl"}, over_socket=True)
    assert running.error("POST", "/api/resume", {"by": "eve"}, token="anna") == (401, "token_wrong")
    assert [call[2] for call in running.api.calls] == ["anna", "awx for anna", "carl"]
    options = cli.parser().parse_args(["history", "--url", running.url, "--ca-file", f"{tmp_path}/cert"])
    text = cli.run(options, cli.Environment(io.StringIO()))[1]
    local, *remote = (line.partition("  ")[2] for line in text.partition("Requests:\n")[2].splitlines())
    assert local.startswith(f"uid {os.geteuid()} ") and local.endswith("by carl: done")
    assert remote == [
        "127.0.0.1 over http with the token (shared): resume of nope by ben: unknown_cluster",
        "127.0.0.1 over https with the token awx: resume of all clusters by anna: done",
        "127.0.0.1 over https with the token anna: pause of all clusters by anna: done",
    ]
    assert "canary" not in f"{running.log}{(tmp_path / request_log.FILE).read_text()}"


def test_the_newest_requests_survive_restarts_and_damage(tmp_path, monkeypatch):
    monkeypatch.setattr(request_log, "KEEP", 2)
    for number, cluster in enumerate(["a", "a", "a", "a", "b", ""]):
        request_log.RequestLog(str(tmp_path)).record(request_log.RequestRecord(str(number), 0, "pause", cluster))
        with (tmp_path / request_log.FILE).open("a") as file:
            file.write('[]\n{"torn')
    assert [each["id"] for each in request_log.RequestLog(str(tmp_path)).entries("a", 9)] == ["5", "3"]


def test_the_client_sends_no_token_to_an_unverified_manager(running, tmp_path):
    for wrong, code in (
        ({"ca_file": ""}, "manager_unreachable"),
        ({"url": running.url.replace("127.0.0.1", "localhost")}, "manager_unreachable"),
        ({"ca_file": f"{tmp_path}/key"}, "ca_unreadable"),
        ({"url": f"http://127.0.0.1:{running.server.port}"}, "url_invalid"),
    ):
        with pytest.raises(HaError) as refused:
            running.client(token=TOKEN, **wrong).post("api", "resume", body={"by": "anna"})
        assert refused.value.code == code and "--ca-file" in refused.value.message + refused.value.next_step
    assert running.api.calls == []


def test_a_renewed_certificate_is_served_and_a_damaged_one_is_not(running, tmp_path):
    https = issue(tmp_path)
    assert running.client().get("api", "status")
    (tmp_path / "key").write_text("torn")
    assert running.client().get("api", "status") and "cannot load the certificate" in running.log[-1][1]
    with pytest.raises(HaError, match="cannot load the certificate"):
        certificate.check_listener(https)


def test_the_metrics_have_the_expiry_of_the_certificate_in_use(running, tmp_path):
    def days_left():
        lines = running.ask("GET", "/metrics")[2].decode().splitlines()
        dates = [float(line.split()[-1]) for line in lines if 'certificate="manager"' in line]
        return {round((date - time.time()) / 86400) for date in dates}

    assert days_left() == {30}
    issue(tmp_path, days=60)
    assert days_left() == {60}
    issue(tmp_path, days=90)
    (tmp_path / "key").write_text("torn")
    assert days_left() == {60}


def test_idle_connections_keep_no_client_out(running):
    with contextlib.ExitStack() as idle:
        for port in [running.server.port, running.server.https_port] * (http.THREADS + 4):
            idle.enter_context(socket.create_connection(("127.0.0.1", port)))
        assert running.ask("GET", "/api/status")[0] == 200 and running.client().get("api", "status")


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ({"tokens": {"anna": "canary"}}, "at least 16"),
        ({"tokens": {"anna": 12345678901234567}}, "at least 16"),
        ({"tokens": {"the manager": TOKENS["anna"]}}, "a name in tokens"),
        ({"tokens": TOKENS, "token": TOKENS["awx"]}, "equals another"),
        ({"https": {"address": "::1", "port": 8306, "certificate": "a", "key": "b"}}, "not listen_port"),
    ],
)
def test_invalid_settings_are_refused_without_quoting_a_token(given, said):
    cluster = {"name": "a", "user": "b", "members": [{"name": "db1", "host": "db1"}], "replication": {"password": "c"}}
    with pytest.raises(HaError, match=said) as refused:
        config.parse(json.dumps({"clusters": [cluster], **given}))
    assert "canary" not in str(refused.value)
