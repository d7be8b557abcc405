# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup status end to end: repository, catalogue service, manager, page, CLI and metrics."""

from __future__ import annotations

import contextlib
import dataclasses
import http.client
import http.server
import json
import os
import re
import select
import subprocess
import sys
import threading
import time
import weakref
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils import coerce
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import answers
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import catalogue as backup_catalogue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import backups as asking
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.backup_hosts import BackupHost
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig, parse
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import (
    backup_status,
    cli,
    metrics,
    page,
    severity,
    terminal,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import http_service

from tests.unit.backup.world import World, schedule
from tests.unit.ports import reserve_port

from .config_samples import cluster_file, manager_file
from .test_cli import Session
from .test_metrics import parse as samples
from .test_page import read
from .test_watch import Site
from .ui_samples import NOW, STATES, FakeApi, backups, cluster, recovery, status

TOKEN = "canary-of-the-catalogue"


@pytest.fixture(autouse=True)
def _ends_soon(monkeypatch: Any) -> None:
    monkeypatch.setattr(http_service, "POLL_S", 0.02)


class Host:
    """A backup host with a running catalogue service."""

    def __init__(self, world: World, place: Path) -> None:
        self.log: list[str] = []
        site = answers.CatalogueHandler(world.write(place), TOKEN, 15, lambda: world.now)
        self._listeners = http_service.Listeners()
        reservation = reserve_port()
        weakref.finalize(self, reservation.close)
        self.port = self._listeners.listen(
            *reservation.getsockname(),
            http_service.Site(site.answer, lambda _priority, line: self.log.append(line), "it", 4),
        )
        self.url = f"http://127.0.0.1:{self.port}"

    def ask(self, method: str = "GET", path: str = "/catalogue", token: str = TOKEN) -> tuple[int, Any]:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)
        with contextlib.closing(connection):
            connection.request(method, path, headers={"Authorization": f"Bearer {token}"} if token else {})
            reply = connection.getresponse()
            return reply.status, json.loads(reply.read() or "null")

    def close(self) -> None:
        self._listeners.close()


@pytest.fixture
def host(tmp_path: Path) -> Iterator[Host]:
    found = Host(schedule(NOW), tmp_path / "repository")
    yield found
    found.close()


# --- the backup host -------------------------------------------------------------------------------------------------
def test_catalogue_describes_two_week_repository(host: Host) -> None:
    code, data = host.ask()
    world = schedule(NOW)
    assert 0 < data.pop("free_disk_ratio") <= 1 and data.pop("jobs") == data.pop("copies") == []
    assert data.pop("allow_unencrypted_offsite") is False
    assert code == 200 and data == json.loads(
        json.dumps(backup_catalogue.catalogue(world.contents, 15, world.now).as_json())
    )
    assert data["promise"]["state"] == "broken" and len(data["gaps"]) == 2 and len(data["fulls"]) == 17


def test_token_grants_access_only_to_catalogue(host: Host) -> None:
    assert host.ask(token="")[0] == 401 and host.ask(token="another")[0] == 401
    for path in ("/", "/full", "/catalogue/x", "/catalogue/../repository.json", "/api/status"):
        assert (host.ask(path=path)[0], host.ask(path=path)[1]["code"]) == (404, "not_found")
    for method in ("POST", "PUT", "DELETE"):
        assert host.ask(method)[0] == 405


def test_catalogue_service_requires_token(tmp_path: Path) -> None:
    with pytest.raises(HaError) as caught:
        answers.serve(
            World().write(tmp_path / "r"), address="127.0.0.1", port=0, token="", days=1, log=lambda *_line: None
        )
    assert caught.value.code == "token_unset"


def test_catalogue_process_serves_until_stopped(tmp_path: Path, request: pytest.FixtureRequest) -> None:
    reservation = reserve_port()
    request.addfinalizer(reservation.close)
    port = reservation.getsockname()[1]
    repository = schedule(NOW).write(tmp_path / "r")
    given = {"directory": repository.directory, "cluster": "ledger", "token": TOKEN, "listen_port": port}
    path = tmp_path / "catalogue.json"
    path.write_text(json.dumps(given))
    path.chmod(0o600)
    command = [sys.executable, "-m", answers.__name__, "--config", str(path)]
    environ = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    with subprocess.Popen(command, env=environ, stderr=subprocess.PIPE, text=True) as program:
        try:
            assert program.stderr is not None
            assert select.select([program.stderr], [], [], 60)[0], "no startup line"
            assert program.stderr.readline() == f"<6>serving the catalogue of ledger on 127.0.0.1, port {port}\n"
            assert asking.fetch_catalogue(BackupHost(f"http://127.0.0.1:{port}", TOKEN))["cluster"] == "ledger"
            program.terminate()
            assert program.wait(20) == 0
        finally:
            # Leaving the with block waits for the process, which would run forever after a failed assertion.
            program.kill()


# --- polling by the manager ------------------------------------------------------------------------------------------
def config(host: Optional[BackupHost], name: str = "ledger") -> ClusterConfig:
    return dataclasses.replace(parse(json.dumps(manager_file())).clusters[0], name=name, backups=host)


class Poller:
    """``Backups`` with a fake clock, and the warnings that it logged."""

    def __init__(self, **options: Any) -> None:
        self.now = 0.0
        self.troubles: list[str] = []
        self.backups = asking.Backups(
            lambda _name, why: self.troubles.append(why),
            clock=lambda: self.now,
            wall=lambda: NOW + self.now,
            chance=lambda: 0.5,
            **options,
        )

    def poll(self, cluster_config: ClusterConfig) -> asking.CatalogueState:
        """Trigger a request and wait for it to finish."""
        self.backups.tick(cluster_config)
        until = time.monotonic() + 20
        while self.backups._entries[cluster_config.name].busy and time.monotonic() < until:
            threading.Event().wait(0.005)
        found = self.backups.of(cluster_config.name)
        assert found is not None
        return found


def test_backup_host_is_polled_every_30_seconds(host: Host) -> None:
    poller = Poller()
    ledger = config(BackupHost(host.url, TOKEN))
    first = poller.poll(ledger)
    assert (
        first.catalogue is not None
        and first.catalogue["cluster"] == "ledger"
        and (first.at, first.trouble) == (NOW, "")
    )
    poller.now = 29.0
    assert poller.poll(ledger) is first
    poller.now = 31.0
    assert poller.poll(ledger).at == NOW + 31
    poller.backups.tick(config(None))
    assert poller.backups.of("ledger") is None
    poller.backups.close()


def test_unreachable_backup_host_keeps_last_catalogue(host: Host) -> None:
    poller = Poller()
    ledger = config(BackupHost(host.url, TOKEN))
    first = poller.poll(ledger)
    host.close()
    for poller.now in (100.0, 400.0):
        found = poller.poll(ledger)
        assert found.catalogue == first.catalogue and found.at == NOW and "is unreachable" in found.trouble
    assert len(poller.troubles) == 1, "logged once, not at every poll"
    assessment = backup_status.assess_backups({"backups": found.as_json()}, NOW + 400)
    assert assessment is not None and assessment.attention and "400 s old" not in assessment.headline
    assert any("This backup status is 6 min old" in sentence for sentence in assessment.why)
    poller.backups.close()


def test_wrong_token_cluster_or_service_is_reported(host: Host) -> None:
    poller = Poller()
    for number, (url, token, name, why) in enumerate(
        (
            (host.url, "wrong", "a", "status 401"),
            (host.url, TOKEN, "orders", "has the backups of ledger, not of orders"),
            (f"{host.url}/elsewhere", TOKEN, "ledger", "status 404"),
            ("https" + host.url[4:], TOKEN, "ledger", "is unreachable"),
        )
    ):
        poller.now = 100.0 * number
        found = poller.poll(config(BackupHost(url, token), name))
        assert found.catalogue is None and why in found.trouble and TOKEN not in found.trouble, found
    poller.backups.close()


def test_slow_or_endless_response_is_aborted(monkeypatch: pytest.MonkeyPatch) -> None:
    ended = threading.Event()

    class Slow(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()
            with contextlib.suppress(OSError):
                while not ended.wait(0.01):
                    self.wfile.write(b" " * self.server.piece)  # type: ignore[attr-defined]

        def log_message(self, *_arguments: Any) -> None:
            """Suppress request logging."""

    monkeypatch.setattr(asking, "TIMEOUT", 0.5)
    for piece, why in ((1, "timed out"), (1 << 20, "too large")):
        ended.clear()
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Slow)
        server.piece = piece  # type: ignore[attr-defined]
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            with pytest.raises(HaError, match=why):
                asking.fetch_catalogue(BackupHost(f"http://127.0.0.1:{server.server_port}", TOKEN))
        finally:
            ended.set()
            server.shutdown()
            server.server_close()


def test_backup_poll_never_blocks_loop() -> None:
    poller, free = Poller(ask=lambda _host: free.wait(20) and {"cluster": "ledger"}), threading.Event()
    begun = time.monotonic()
    for _tick in range(100):
        poller.backups.tick(config(BackupHost("http://backup1", TOKEN)))
    assert time.monotonic() - begun < 2 and poller.backups.of("ledger") == asking.CatalogueState()
    free.set()
    poller.backups.close()


def test_failover_runs_while_backup_host_hangs(tmp_path: Path) -> None:
    site, poller, free = Site(tmp_path), threading.Event(), threading.Event()

    def ask(_host: BackupHost) -> dict[str, Any]:
        poller.set()
        free.wait(60)
        return {"cluster": "ledger", "promise": {}}

    ledger = dataclasses.replace(site.config.clusters[0], backups=BackupHost("http://backup1:8307", TOKEN))
    site.config = dataclasses.replace(site.config, clusters=(ledger,))
    try:
        site.start(backups=asking.Backups(lambda *_words: None, ask=ask))
        site.wait_until_healthy()
        assert poller.wait(10) and site.status()["backups"]["catalogue"] is None
        site.kill()
        site.until(lambda: site.failover.calls, "the failover")
        free.set()
        site.until(lambda: site.status()["backups"]["catalogue"], "the catalogue")
    finally:
        free.set()
        site.end()


@pytest.mark.parametrize(
    ("given", "why"),
    [
        ({"url": "backup1:8307", "token": "x"}, "url must have the form"),
        ({"url": "http://backup1:port", "token": "x"}, "url must have the form"),
        ({"url": "http://me@127.0.0.1", "token": "x"}, "url must have the form"),
        ({"url": "http://backup1:8307"}, "needs the token"),
        ({"token": "x"}, "'url' is missing"),
    ],
)
def test_invalid_backups_config_is_rejected(given: dict[str, str], why: str) -> None:
    with pytest.raises(HaError, match=re.escape(why)) as caught:
        parse(json.dumps(manager_file(clusters=[cluster_file(backups=given)])))
    assert caught.value.code == "config_invalid" and "secret" not in str(caught.value)
    right = cluster_file(backups={"url": "https://backup1.example:8307/ledger", "token": "x"})
    found = parse(json.dumps(manager_file(clusters=[right]))).clusters[0]
    assert found.backups == BackupHost("https://backup1.example:8307/ledger", "x")


# --- displayed status ------------------------------------------------------------------------------------------------
def assess(**changes: Any) -> backup_status.BackupStatus:
    found = backup_status.assess_backups({"backups": backups(**changes)}, NOW)
    assert found is not None
    return found


def test_only_actionable_backup_problems_need_attention() -> None:
    """A closed gap only has to age out; a warning that stays for two weeks would mask the next one."""
    over = cluster(backups=backups(15))
    assert severity.assess("ledger", over, NOW).level == severity.WELL
    assert assess(days=15).headline == "PITR is missing 28 h of the last 15 days" and not assess(days=15).attention
    world = schedule(NOW - 7200)
    world.stop()
    world.commit(12, 600.0)
    data = backup_catalogue.catalogue(world.contents, 5, NOW).as_json()
    state = cluster(backups={"asked_at": NOW, "known_at": NOW, "trouble": "", "catalogue": data})
    found = severity.assess("ledger", state, NOW)
    assert (found.level, found.headline) == (severity.NOTICE, "healthy, backups need attention")
    assert "Get the binlog archiver running again" in found.next_step
    # While the primary is lost, backup problems are not shown.
    dead = {**state, "verdict": "dead", "writes": {"state": "closed"}}
    assert not any("ackup" in sentence for sentence in severity.assess("ledger", dead, NOW).why)


def test_failed_full_backup_is_reported_with_reason() -> None:
    known = backups(5)
    assert severity.assess("ledger", cluster(backups=known), NOW).level == severity.WELL
    failure = {"schedule": "nightly", "since": NOW - 90000, "times": 2, "why": "db2 is late", "next_step": "Fix it."}
    known["catalogue"]["failed"] = [failure]
    assessment = backup_status.assess_backups(cluster(backups=known), NOW)
    assert assessment is not None and assessment.attention and assessment.next_step == "Fix it."
    assert (
        assessment.why[0].startswith("The full backup nightly failed 2 times, first at 2026-")
        and "db2 is late" in assessment.why[0]
    )
    exported = samples(metrics.render(status({"ledger": cluster(backups=known)}), (), NOW))
    assert list(exported["mysql_ha_backup_failed_schedules"].values()) == [1.0]


def test_timeline_draws_and_labels_every_element() -> None:
    document = page.overview(status({"ledger": cluster(backups=backups(15))}), (), NOW)
    found = read(document)
    shapes = [attributes.get("class") for tag, attributes in found.tags if tag in ("rect", "circle")]
    # The legend repeats each kind once; the oldest backups are outside the timeline.
    assert (shapes.count("covered"), shapes.count("gap")) == (2 + 1 + 1, 2 + 1)
    assert shapes.count("full") + shapes.count("proven") == 15 + 2
    for words in ("restorable", "not restorable", "verified full backup", "15 d ago", "now"):
        assert words in found.visible_text
    assert "style=" not in document, "the content security policy forbids inline styles"


def test_terminal_draws_same_timeline() -> None:
    drawn = terminal.backups({"ledger": cluster(backups=backups(15))}, NOW, terminal.Styler(), in_full=True)
    line = next(line for line in drawn.splitlines() if line.startswith("    ["))
    assert re.fullmatch(r" {4}\[=+x+=+\]", line) and len(line) == 4 + 2 + terminal.WIDTH
    assert drawn.splitlines()[1].split() == list("FPFFPFFPFFPFFP")
    assert "20260130T024703Z-clone" in drawn
    short = terminal.backups(
        {"ledger": cluster(), "a": cluster(backups=backups(5))}, NOW, terminal.Styler(), in_full=False
    )
    assert short.startswith(". a  PITR covers the last 5 days\n") and "no backup host is configured" in short


@pytest.mark.parametrize(("days", "said"), [(1, "24 h"), (0.25, "6 h"), (1 / 1440, "60 s"), (1.5, "1.5 days")])
def test_a_short_window_is_not_a_fraction_of_a_day(days: float, said: str) -> None:
    drawn = terminal.backups({"a": cluster(backups=backups(days))}, NOW, terminal.Styler(), in_full=False)
    assert drawn.startswith(f". a  PITR covers the last {said}\n")


def test_backups_command_queries_manager(tmp_path: Path) -> None:
    lacks = backups(15, trouble="backup1:8307 is unreachable", known_at=NOW - 4000)
    session = Session(tmp_path, FakeApi({"ledger": cluster(backups=lacks), "orders": cluster(backups=backups(5))}))
    session.now = NOW
    assert session.run("backups", "orders") == cli.DONE
    assert session.out.startswith(". orders  PITR covers the last 5 days") and "FULL BACKUP" in session.out
    assert session.run("backups") == cli.ATTENTION
    assert "! ledger  PITR is missing 28 h of the last 15 days" in session.out and "FULL BACKUP" not in session.out
    assert session.run("--json", "backups", "ledger") == cli.ATTENTION
    assert json.loads(session.out)["clusters"] == {"ledger": lacks}
    assert session.run("backups", "nope") == cli.ATTENTION and "[unknown_cluster]" in session.err
    session.server.close()


def copied(**changes: Any) -> dict[str, Any]:
    """Build a backup status with an off-site copy."""
    data = backups(5)
    given = {"at": NOW, "whole_at": NOW - 900, "through": NOW - 3600, "behind": 0, "trouble": ""}
    given = {**given, "rpo_s": 40.0, "rpo_limit_s": 300.0, **changes}
    fulls = [{**each, "signed": True} for each in data["catalogue"]["fulls"]]
    return {**data, "catalogue": {**data["catalogue"], "offsite": given, "fulls": fulls, "free_disk_ratio": 0.5}}


@pytest.mark.parametrize(
    ("changes", "warns"), [({}, True), ({"allow_unencrypted_offsite": True}, False), ({"offsite": None}, False)]
)
def test_unencrypted_offsite_copy_needs_attention_unless_it_is_allowed(changes: dict[str, Any], warns: bool) -> None:
    data = copied()
    data["catalogue"]["fulls"][-1]["signed"] = False
    data["catalogue"].update(changes)
    found = backup_status.assess_backups({"backups": data}, NOW)
    assert found is not None and found.attention == ("mysql_ha_backup_key" in found.next_step) == warns


def test_offsite_status_is_shown() -> None:
    def offsite_fact(**changes: Any) -> tuple[str, bool]:
        found = backup_status.assess_backups({"backups": copied(**changes)}, NOW)
        assert found is not None
        return dict(found.facts)["off-site"], found.attention

    until = f"complete until {coerce.utc(NOW - 3600)}"
    assert "off-site" not in dict(assess(days=5).facts)
    assert offsite_fact() == (until, False)
    assert offsite_fact(behind=3) == (f"{until}, 3 pending", False)
    assert offsite_fact(through=0, whole_at=None, behind=40) == ("nothing yet, 40 pending", False)
    # A night without network raises no warning; a full day does.
    assert offsite_fact(trouble="no route", whole_at=NOW - 80000)[1] is False
    assert offsite_fact(trouble="no route", whole_at=NOW - 90000)[1] is True
    found = backup_status.assess_backups({"backups": copied(trouble="no route", whole_at=NOW - 90000)}, NOW)
    assert found is not None and "lossless-mysql-ha-offsite" in found.next_step
    assert any("no route" in sentence for sentence in found.why)


def test_offsite_rpo_is_shown_and_needs_attention_past_its_limit() -> None:
    def shown(data: dict[str, Any]) -> tuple[str, bool]:
        found = backup_status.assess_backups({"backups": data}, NOW)
        assert found is not None and "off-site RPO" in dict(found.facts)
        text = metrics.render(status({"ledger": cluster(backups=data)}), (), NOW)
        return re.findall(r"^mysql_ha_backup_offsite_rpo_seconds.* (.*)", text, re.MULTILINE)[0], found.attention

    assert shown(copied()) == ("40", False)
    assert shown(copied(rpo_s=301)) == ("301", True)
    assert shown(copied(rpo_s=301, rpo_limit_s=0)) == ("301", False)
    assert shown(copied(rpo_s=None)) == ("+Inf", True)
    assert shown({**copied(), "trouble": "no route", "known_at": NOW - 280}) == ("320", True)


def test_backup_metrics_match_alert_rules() -> None:
    known = samples(metrics.render(status({"ledger": cluster(backups=copied()), "new": cluster()}), (), NOW))
    given = {name for name in known if name.startswith("mysql_ha_backup_")}
    page_text = (Path(__file__).resolve().parents[3] / "docs" / "backup-catalogue.md").read_text()
    assert set(re.findall(r"mysql_ha_backup_\w+", page_text)) == given


def test_alert_rules_and_dashboard_use_existing_metrics() -> None:
    every = {"ledger": cluster(backups=copied(), last_recovery=recovery(), failover={"possible": True})}
    every["ledger"]["standby"] = {"city": "Dublin", "rpo_s": 0.1}
    every["ledger"]["failover"].update(backlog_s=0.0, max_lag_s=2.0)
    every["ledger"]["members"]["db3"].update(witness=True, witness_bytes=1, witness_limit_bytes=2, unreplicated=0)
    every["ledger"]["members"]["db2"].update(certificates={"CA": NOW}, free_disk_ratio=0.5, conntrack_ratio=0.1)
    known = samples(metrics.render(status({**STATES, **every}), (), NOW))
    for path in (Path(__file__).resolve().parents[3] / "extensions" / "monitoring").iterdir():
        assert not set(re.findall(r"mysql_ha_\w+", path.read_text())).difference(known), path.name


def test_backup_names_are_escaped() -> None:
    evil = "<script>alert(1)</script>\x1b[2J"
    data = backups(15)
    for full in data["catalogue"]["fulls"]:
        full.update(name=evil, source=evil, method=evil, server_version=evil, problem=evil)
    found = {evil: cluster(backups=data)}
    for document in (page.overview(status(found), (), NOW), page.cluster(evil, status(found), (), {}, NOW)):
        assert len(read(document).scripts) == 1 and evil in read(document).visible_text
    assert "\x1b" not in terminal.backups(found, NOW, terminal.Styler(), in_full=True)
