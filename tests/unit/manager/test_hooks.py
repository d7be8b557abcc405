# SPDX-License-Identifier: GPL-3.0-or-later
"""The hooks of docs/events.md, against local test servers."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import email
import email.policy
import hmac
import http.server
import json
import re
import socket
import socketserver
import threading
import time
from pathlib import Path

import pytest
import yaml
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.recover import Recovery

from .config_samples import cluster_file, manager_file
from .test_recover import CAUSE, Procedure, refusal, script

_PAGE = (Path(__file__).parents[3] / "docs" / "events.md").read_text()
_SHOWN = yaml.safe_load(re.sub("{{.*?}}", "canary", re.search("```yaml(.*?)```", _PAGE, re.S)[1]))
SHOWN = {each["name"]: each for each in _SHOWN["manager_cluster_defaults"]["hooks"]["after"]}
ODD = 'le"d\\ger ${id} \u00e9\nBcc: x'


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.got.append((self.path, self.headers, self.rfile.read(int(self.headers["Content-Length"] or 0))))
        self.send_response(self.server.answers.pop(0) if self.server.answers else 201)
        self.send_header("Location", "/elsewhere")
        self.end_headers()

    def do_GET(self):
        self.do_POST()


class Relay(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 here\r\n")
        for line in self.rfile:
            if b"<gone@" in line or b"<busy@" in line:
                self.wfile.write(b"550 unknown\r\n" if b"<gone@" in line else b"450 later\r\n")
                continue
            if line.startswith(b"data"):
                self.wfile.write(b"354 go on\r\n")
                self.server.got.append(b"".join(iter(self.rfile.readline, b".\r\n")))
            self.wfile.write(b"221 bye\r\n" if line.upper().startswith(b"QUIT") else b"250 ok\r\n")


def parsed(**hooks):
    return config.parse(json.dumps(manager_file(clusters=[cluster_file(hooks=hooks)]))).clusters[0]


@pytest.fixture
def deliver(tmp_path):
    def run(*hooks, answers=(), ends=None, scheme="http", user=""):
        with (
            socketserver.TCPServer(("127.0.0.1", 0), Receiver if scheme == "http" else Relay) as server,
            contextlib.closing(History(str(tmp_path))) as history,
        ):
            server.got, server.answers, pauses = [], list(answers), []
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            here = [
                {**each, "url": f"{scheme}://{user}127.0.0.1:{server.server_address[1]}/{each['name']}"}
                for each in hooks
            ]
            recovery = Recovery(dataclasses.replace(parsed(after=here), name=ODD), history, "/j", do=Procedure(ends))
            recovery.automatic(CAUSE)
            assert not server.got, "the failover must not wait for after hooks"
            recovery.run_after_hooks(pauses.append)
            server.shutdown()
            assert "canary" not in Path(history.path).read_text()
            return server.got, history.entries()[0]["hooks"], pauses

    return run


def test_awx_job_is_started_with_signed_body(deliver):
    ((_path, headers, body),), _results, _pauses = deliver({**SHOWN["awx"], "secret": "canary"}, SHOWN["pagerduty"])
    assert json.loads(body) == {"extra_vars": {"mysql_ha_returning": "db1"}}
    assert headers["Authorization"] == "Bearer canary"
    assert headers["X-Hub-Signature-256"] == f"sha256={hmac.new(b'canary', body, 'sha256').hexdigest()}"


def test_placeholders_are_escaped_and_refusal_starts_no_job(deliver):
    got, _results, _pauses = deliver(SHOWN["awx"], SHOWN["slack"], SHOWN["pagerduty"], ends=refusal())
    slack, paged = (json.loads(body) for _path, _headers, body in got)
    assert slack["text"].startswith(f"{ODD}: replacing db1: refused; ") and paged["payload"]["source"] == ODD


def test_failed_hook_is_retried_after_other_hooks_ran(deliver):
    got, results, pauses = deliver(SHOWN["slack"], SHOWN["rulebook"], answers=[503, 200, 429])
    assert [path for path, _headers, _body in got] == ["/slack", "/rulebook", "/slack", "/slack"] and pauses == [1, 2]
    assert len({headers["X-Lossless-Delivery"] for _path, headers, _body in got}) == 1
    assert [(each["name"], each["ok"], each["attempts"]) for each in results] == [
        ("rulebook", True, 1),
        ("slack", True, 3),
    ]


@pytest.mark.parametrize(("answer", "attempts"), [(401, 1), (500, 5)])
def test_retries_stop_at_limit_or_permanent_error(deliver, answer, attempts):
    _got, (result,), _pauses = deliver(SHOWN["slack"], answers=[answer] * 9)
    assert (result["message"], result["attempts"]) == (f"returned status {answer}", attempts)


def test_status_303_counts_as_delivered(deliver):
    got, (result,), _pauses = deliver(SHOWN["awx"], answers=[303])
    assert len(got) == 1 and result["ok"]


@pytest.mark.parametrize("answer", [301, 302, 307, 308])
def test_redirect_is_not_followed_and_counts_as_failure(deliver, answer):
    """Following it would send a GET without the body, which can succeed: AWX without the trailing slash does that."""
    got, (result,), _pauses = deliver(SHOWN["awx"], answers=[answer])
    assert [headers["Authorization"] for _path, headers, _body in got] == ["Bearer canary"]
    assert not result["ok"] and result["message"].startswith(f"returned status {answer}, a redirect:")


def test_url_credentials_become_basic_auth_and_are_not_sent_to_dns(deliver, monkeypatch):
    look_up = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda host, *more: look_up(host, *more) if host == "127.0.0.1" else [])
    ((_path, headers, _body),), _results, _pauses = deliver(SHOWN["slack"], user="ann:canary%40@")
    assert headers["Authorization"] == f"Basic {base64.b64encode(b'ann:canary@').decode()}"


def test_mail(deliver):
    (sent,), _results, _pauses = deliver(SHOWN["mail"], scheme="smtp")
    message = email.message_from_bytes(sent, policy=email.policy.default)
    assert "db2 is primary instead of db1" in message["Subject"] and message["Bcc"] is None
    assert re.fullmatch(r"<\S+@example\.com>", message["Message-ID"])


@pytest.mark.parametrize(
    ("to", "mails", "attempts", "expected"),
    [
        ("gone@example.com, dba@example.com", 1, 1, "returned status 550 for gone@example.com"),
        ("busy@example.com, dba@example.com", 1, 1, "returned status 450 for busy@example.com"),
        ("gone@example.com", 0, 1, "returned status 550 for gone@example.com"),
        ("busy@example.com", 0, 2, "returned status 450 for busy@example.com"),
    ],
)
def test_refused_mail_recipient_is_named_and_no_duplicate_is_sent(deliver, to, mails, attempts, expected):
    hook = {**SHOWN["mail"], "headers": {"From": "manager@example.com", "To": to}, "attempts": 2}
    sent, (result,), _pauses = deliver(hook, scheme="smtp")
    assert (len(sent), result["attempts"], result["message"]) == (mails, attempts, expected)


def before(tmp_path, **hook):
    with contextlib.closing(History(str(tmp_path))) as history:
        return Recovery(parsed(before=[{"name": "x", **hook}]), history, "/j", do=Procedure()).automatic(CAUSE)


def test_hanging_dns_delays_failover_by_at_most_hook_timeout(tmp_path, monkeypatch):
    over = threading.Event()
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_asked: (over.wait(5), [])[1])
    entry = before(tmp_path, url="http://127.0.0.1/", timeout=0.05)
    over.set()
    assert (entry["outcome"], entry["hooks"][0]["message"]) == ("promoted", "timed out after 0.05 s")


def test_hook_program_completes_while_its_child_keeps_running(tmp_path):
    go, done = tmp_path / "go", tmp_path / "done"
    run = script(tmp_path, "hook", f"(until [ -e {go} ]; do sleep 0.02; done; echo still here && touch {done}) &")
    entry = before(tmp_path, run=list(run), timeout=5, must_succeed=True)
    go.touch()
    assert entry["outcome"] == "promoted"
    deadline = time.monotonic() + 10
    while not done.exists():
        assert time.monotonic() < deadline
        time.sleep(0.02)


@pytest.mark.parametrize(
    ("when", "wrong", "expected"),
    [
        ("after", {"body": {"a": ["${clsuter}"]}}, "clsuter"),
        ("after", {"headers": {"A": "canary\n"}}, "one line"),
        ("after", {"outcomes": ["done"]}, "outcomes are"),
        ("after", {"url": "smtp://relay.example"}, "From and To"),
        ("before", {"attempts": 3}, "after a recovery"),
    ],
)
def test_invalid_hook_is_rejected_at_config_time(when, wrong, expected):
    with pytest.raises(HaError, match=expected) as raised:
        parsed(**{when: [{"name": "x", "url": "http://awx.example", **wrong}]})
    assert "canary" not in str(raised.value)
