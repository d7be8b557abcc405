# SPDX-License-Identifier: GPL-3.0-or-later
"""The monitoring loop, with fake servers on loopback and a fake failover that records its calls."""

from __future__ import annotations

import dataclasses
import json
import os
import re
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.report import Refused, Report
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import Journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import api, auto_repair, service, watch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.auto_repair import HOST_GRACE
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig, Config, Hook
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import Rules, Window
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.status import explain
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import Timing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.view import View
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.watch import Manager
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Reason, Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.service_runner import EXIT_CONFIG
from ansible_collections.lossless.mysql_ha.tests.unit.topology import situations

from .config_samples import manager_file
from .fake_mysqld import FakeMysqld, columns, uuid_of

TIMEOUT = 15.0
ROOT = Path(__file__).resolve().parents[3]

# The threshold for a late tick is more generous than the default, to allow for a loaded machine.
TIMING = Timing(late=5.0)


class Failover:
    """A stand-in for the failover procedure. ``promote``: make another server primary in the membership record."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.calls: list[tuple[float, Request, str]] = []
        self.ends: BaseException | None = None
        self.go_on = threading.Event()
        self.go_on.set()

    def __call__(self, config: ClusterConfig, request: Request, journal: str, run_id: str, silent: str) -> Report:
        self.calls.append((time.monotonic(), request, silent))
        assert self.go_on.wait(TIMEOUT)
        if self.ends is not None:
            raise self.ends
        report = Report(run_id, request.mode, started_at=time.time())
        report.old_primary, report.new_primary, report.term = "db1", "db2", 3
        report.zero_loss, report.promoted_at = "proven", time.time()
        if request.mode == EMERGENCY:
            self.site.promote(2)
        return report


class Site:
    """One cluster of three fake servers, and its manager in a thread."""

    def __init__(self, place: Path, *, timing: Timing = TIMING, **rules: Any) -> None:
        self.place = place
        self.timing = timing
        self.peers = {n: FakeMysqld(columns(n)) for n in (1, 2, 3)}
        self.lines: list[str] = []
        self.failover = Failover(self)
        self.beat = 17
        self.beating = True
        self._end = threading.Event()
        self.config = Config(
            clusters=(self.cluster(**rules),),
            state_directory=str(place / "state"),
            journal_directory=str(place / "journal"),
        )
        self.manager: Manager
        self.history: History
        threading.Thread(target=self._write_heartbeats, daemon=True).start()

    def cluster(self, name: str = "ledger", **rules: Any) -> ClusterConfig:
        members = tuple(Member(f"db{n}", "127.0.0.1", p.port, zone=f"z{n}") for n, p in self.peers.items())
        login, replication = Login("manager", "canary"), ReplicationLogin("repl_", "canary")
        return ClusterConfig(name, members, login, replication, timing=self.timing, rules=Rules(**rules))

    def _write_heartbeats(self) -> None:
        """Advance the heartbeat row on all servers while the primary is alive and may commit."""
        while not self._end.wait(0.1):
            if self.beating:
                self.beat += 1
                for peer in self.peers.values():
                    peer.columns = {**peer.columns, "beat_sequence": str(self.beat), "relay_bytes": str(self.beat)}

    def change(self, number: int, **changes: str | None) -> None:
        self.peers[number].columns = {**self.peers[number].columns, **changes}

    def promote(self, number: int) -> None:
        for n, peer in self.peers.items():
            peer.columns = columns(n, primary=number, revision="4", term="3", beat_term="3")
        self.beating = True

    def kill(self) -> float:
        """Kill the primary's mysqld, so that its replicas lose the connection."""
        self.beating = False
        self.peers[1].close()
        for number in (2, 3):
            self.change(number, receiver="CONNECTING")
        return time.monotonic()

    def start(self, **how: Any) -> None:
        self.history = History(self.config.state_directory)
        self.manager = Manager(self.config, self.history, self._log, do=self.failover, **how)
        self._thread = threading.Thread(target=self.manager.run, daemon=True)
        self._thread.start()

    def _log(self, priority: int, text: str) -> None:
        self.lines.append(f"<{priority}>{text}")

    def stop(self) -> None:
        self.manager.stop()
        self._thread.join(TIMEOUT)
        self.manager.close()
        self.history.close()

    def end(self) -> None:
        self._end.set()
        if hasattr(self, "manager"):
            self.stop()
        for peer in self.peers.values():
            peer.close()

    def status(self) -> dict[str, Any]:
        return dict(self.manager.status()["clusters"]["ledger"])

    def until(self, done: Callable[[], Any], what: str) -> Any:
        ends = time.monotonic() + TIMEOUT
        while time.monotonic() < ends:
            found = done()
            if found:
                return found
            time.sleep(0.005)
        raise AssertionError(f"{what}: not within {TIMEOUT} s; {self.status()}; {self.lines}")

    def verdict(self, wanted: str) -> None:
        self.until(lambda: self.status()["verdict"] == wanted, wanted)

    def wait_until_healthy(self) -> None:
        """Wait until all members respond to one poll, so the manager knows which replicas are connected."""
        self.verdict("healthy")
        self.until(lambda: {m["answer"] for m in self.status()["members"].values()} == {"ok"}, "all answers")


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    made = Site(tmp_path)
    yield made
    made.end()


def test_a_crash_wakes_the_manager_long_before_the_next_tick(tmp_path: Path) -> None:
    site = Site(tmp_path, timing=Timing(tick=10.0, silence=40.0, stall=40.0, late=5.0))
    try:
        site.start()
        site.wait_until_healthy()
        # Connection attempts are at least a second apart, and the first one was a moment ago.
        time.sleep(1.1)
        began = site.kill()
        site.until(lambda: site.failover.calls, "the failover")
        assert site.failover.calls[0][0] - began < 5.0, (
            "no faster than the next tick: the broken connection did not wake the loop"
        )
    finally:
        site.end()


class Operations:
    """A stand-in for member operations. ``due``: why the operation cannot start."""

    def __init__(self, due: str = "") -> None:
        self.asked: list[str] = []
        self.done: list[tuple[str, str]] = []
        self.due = due

    def is_due(self, _config: ClusterConfig, request: Any) -> str:
        self.asked.append(request.member)
        return self.due

    def __call__(self, _config: ClusterConfig, request: Any) -> Any:
        self.done.append((request.operation, request.member))
        nothing = SimpleNamespace(term=None)
        return SimpleNamespace(changed=True, steps=(), warnings=(), after=nothing, durability=None)


def closed(site: Site) -> None:
    """Simulate a restarted primary: reachable, read-only, with its replicas connected again."""
    site.beating = False
    site.change(1, read_only="1", source_enabled="0")
    site.verdict("degraded")


def test_restarted_primary_is_made_writable_if_its_host_does_not(site: Site) -> None:
    operations = Operations()
    site.start(maintain=operations, is_due=operations.is_due)
    site.wait_until_healthy()
    began = time.monotonic()
    closed(site)
    site.until(lambda: operations.done, "the operation")
    assert operations.done == [("reopen", "db1")]
    assert time.monotonic() - began >= HOST_GRACE, "its own host gets the first attempt"
    site.change(1, read_only="0")
    entry = site.until(lambda: site.manager.recoveries("ledger"), "its entry")[0]
    assert (entry["trigger"], entry["operation"], entry["member"]) == ("maintenance", "reopen", "db1")


def test_failed_receiver_is_restarted(site: Site) -> None:
    operations = Operations()
    site.start(maintain=operations, is_due=operations.is_due)
    site.wait_until_healthy()
    site.change(3, receiver="OFF", error_number="0")
    time.sleep(0.7)
    assert not operations.asked, "a manually stopped receiver is left alone"
    site.change(3, receiver="OFF", error_number="2013")
    site.until(lambda: operations.done, "the operation")
    assert operations.done == [("start", "db3")]


def test_stopped_receivers_are_started_when_writes_are_unavailable(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(auto_repair, "OPERATOR_GRACE", 1.0)
    operations = Operations()
    site.start(maintain=operations, is_due=operations.is_due)
    site.wait_until_healthy()
    site.beating = False
    began = time.monotonic()
    for number in (2, 3):
        site.change(number, receiver="OFF", error_number="0")
    site.until(lambda: operations.done, "the operation")
    assert time.monotonic() - began >= 1.0, "the operator gets the first attempt"
    assert operations.done[0] == ("start", "db2")


def test_primary_is_not_made_writable_with_too_few_semi_sync_replicas(site: Site) -> None:
    operations = Operations()
    site.start(maintain=operations, is_due=operations.is_due)
    site.wait_until_healthy()
    for number in (2, 3):
        site.change(number, receiver="CONNECTING")
    closed(site)
    time.sleep(HOST_GRACE + 1.0)
    assert not operations.asked


def test_paused_manager_does_not_make_primary_writable(site: Site) -> None:
    operations = Operations()
    site.start(maintain=operations, is_due=operations.is_due)
    site.wait_until_healthy()
    site.manager.pause("ledger", "ann", "work on its disk", None)
    closed(site)
    time.sleep(HOST_GRACE + 1.0)
    assert not operations.asked
    site.manager.resume("ledger", "ann")
    site.until(lambda: operations.done, "the operation")


def test_refused_reopen_is_logged_once_and_not_recorded(site: Site) -> None:
    operations = Operations("s2 holds what s1 lacks")
    site.start(maintain=operations, is_due=operations.is_due)
    site.wait_until_healthy()
    closed(site)
    site.until(lambda: len(operations.asked) > 1, "the second attempt")
    assert not operations.done
    assert not site.manager.recoveries("ledger")
    assert sum("is not writable yet" in line for line in site.lines) == 1


def test_a_crash_is_acted_on_once(site: Site) -> None:
    site.start()
    site.wait_until_healthy()
    site.kill()
    site.until(lambda: site.failover.calls, "the failover")
    _at, request, silent = site.failover.calls[0]
    assert (request.mode, silent, request.cut) == (EMERGENCY, "db1", False)
    site.until(lambda: site.manager.recoveries("ledger")[0]["outcome"] == "promoted", "its end")
    site.verdict("healthy")
    entry = site.manager.recoveries("ledger")[0]
    assert (entry["outcome"], entry["verdict"], entry["old_primary"], entry["new_primary"]) == (
        "promoted",
        "dead",
        "db1",
        "db2",
    )
    assert entry["outage_ms"] > 0
    time.sleep(0.7)
    assert len(site.failover.calls) == 1
    assert site.status()["primary"] == "db2" and site.status()["term"] == 3
    assert any("ledger: dead: db1 is unreachable (refused)" in line for line in site.lines), site.lines
    assert "canary" not in "".join(site.lines) + json.dumps(site.manager.status()) + json.dumps(entry)


def test_hang_triggers_failover_after_silence_with_heartbeat_counts(site: Site) -> None:
    site.start()
    site.wait_until_healthy()
    site.beating = False
    site.peers[1].hold()
    began = time.monotonic()
    site.until(lambda: site.failover.calls, "the failover")
    at, request, silent = site.failover.calls[0]
    assert 1.8 < at - began < 6.0
    assert request.quiet == {uuid_of(2): 5, uuid_of(3): 5} and silent == "db1"


def test_replication_partition_triggers_failover_without_waiting_for_primary(site: Site) -> None:
    site.start()
    site.wait_until_healthy()
    site.beating = False
    for number in (2, 3):
        site.change(number, receiver="CONNECTING")
    site.until(lambda: site.failover.calls, "the failover")
    _at, request, silent = site.failover.calls[0]
    assert request.cut and silent == ""


def test_pause_blocks_failover_with_reason_until_resumed(site: Site) -> None:
    site.start()
    site.wait_until_healthy()
    site.manager.pause("", "ann", "upgrade", None)
    site.kill()
    site.until(lambda: site.status()["action"] == "held", "held")
    status = site.status()
    assert status["held_by"] == ["paused by ann: upgrade"] and status["paused"]["by"] == "ann"
    time.sleep(0.7)
    assert site.failover.calls == []
    site.manager.resume("ledger", "ann")
    site.until(lambda: site.failover.calls, "the failover")


def test_dry_run_is_recorded_once(tmp_path: Path) -> None:
    site = Site(tmp_path, dry_run=True)
    try:
        site.start()
        site.wait_until_healthy()
        site.kill()
        entry = site.until(site.manager.recoveries, "an entry")[0]
        time.sleep(1.2)
        assert entry["outcome"] == "would_act" and len(site.manager.recoveries()) == 1
        assert site.failover.calls == []
    finally:
        site.end()


def test_failover_on_a_full_disk_is_recorded_afterwards(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    site.start()
    site.wait_until_healthy()

    def full(_text: str) -> None:
        raise OSError(28, "no space")

    monkeypatch.setattr(f"{History.__module__}.PROBE_EVERY", 0.0)
    with monkeypatch.context() as disk:
        disk.setattr(site.history._file, "append", full)
        site.kill()
        site.until(lambda: [each["outcome"] for each in site.history.entries()] == ["promoted"], "promoted")
        assert "no space" in site.status()["failover"]["risks"][-1]
    site.until(lambda: '"outcome": "promoted"' in Path(site.history.path).read_text(), "recorded")


def test_interrupted_recovery_is_resumed_at_next_start(site: Site) -> None:
    site.start()
    site.wait_until_healthy()
    site.failover.go_on.clear()
    site.kill()
    site.until(lambda: site.failover.calls, "the failover")
    running = site.manager.recoveries()[0]
    assert running["outcome"] == "running" and site.status()["action"] == "acting"
    # Simulate a killed manager: the history keeps its entry, which never ends.
    text = Path(site.history.path).read_text()
    site.failover.ends = HaError("killed", "as far as this test goes")
    site.failover.go_on.set()
    site.stop()
    Path(site.history.path).write_text(text)
    site.failover.ends = None
    site.failover.calls.clear()
    site.start()
    site.until(lambda: site.failover.calls, "the failover")
    site.until(lambda: site.manager.recoveries()[0]["outcome"] == "promoted", "its end")
    first, second = site.manager.recoveries()[1], site.manager.recoveries()[0]
    assert (first["id"], first["outcome"], first["codes"]) == (running["id"], "failed", ["interrupted"])
    assert running["id"] in second["reasons"][0]
    time.sleep(0.7)
    assert len(site.failover.calls) == 1


def leave_journal(site: Site, run_id: str = "run-1", alive: bool = False) -> Journal:
    """Write the journal of a module run on this host that was killed earlier, after stopping two receivers."""
    journal = Journal(site.config.journal_directory, "ledger", run_id)
    journal.acquire()
    journal.write("begin", request={}, old_primary="db1")
    journal.write("freeze", names=["db2", "db3"], old_primary="db1")
    if not alive:
        journal.release()
    os.utime(journal.path, (0, time.time() - 60))
    return journal


def test_interrupted_module_run_is_resumed_once(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("JOURNALS_EVERY", "JOURNALS_EVERY_WHEN_ILL"):
        monkeypatch.setattr(watch, name, 0.1)
    left = leave_journal(site)
    site.change(1, read_only="1")
    site.start()
    site.until(lambda: site.failover.calls, "the recovery")
    taken = site.until(lambda: [r for r in site.manager.recoveries() if r["ended_at"]], "its end")[0]
    assert left.run_id in taken["reasons"][0] and taken["old_primary"] == "db1"
    assert site.failover.calls[0][1].mode == EMERGENCY
    site.verdict("healthy")
    time.sleep(1.5)
    # The fake failover leaves the journal unchanged, as a real refused one does.
    assert len(site.failover.calls) == 1


def test_resumed_run_gets_what_the_primary_had_committed(site: Site) -> None:
    committed = "00000001-aaaa-11ef-8000-000000000000:1-42"
    site.change(1, executed=committed)
    leave_journal(site)
    site.start()
    site.until(lambda: site.failover.calls, "the recovery")
    assert site.failover.calls[0][1].committed == committed


def test_journals_of_healthy_cluster_are_scanned_too(site: Site) -> None:
    leave_journal(site)
    site.start()
    site.until(lambda: site.failover.calls, "the recovery")


@pytest.mark.parametrize("why", ["alive", "ended", "paused", "paused and run again", "another cluster", "cut off"])
def test_runs_that_are_not_resumed(site: Site, why: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch, "JOURNALS_EVERY_WHEN_ILL", 0.1)
    if why == "cut off":
        for number in (1, 2, 3):
            site.peers[number].close()
    else:
        site.change(1, read_only="1")
    journal = leave_journal(site, alive=why == "alive")
    if why == "ended":
        Path(journal.path).write_text('{"what": "end"}\n')
        os.utime(journal.path, (0, 0))
    elif why == "another cluster":
        os.rename(journal.directory, f"{journal.directory}-2")
    site.start()
    if why.startswith("paused"):
        site.manager.pause("", "ann", "maintenance", None)
    time.sleep(1.5)
    assert site.failover.calls == []
    if why == "paused":
        site.manager.resume("", "ann")
        site.until(lambda: site.failover.calls, "the recovery")
    elif why == "paused and run again":
        Path(journal.path).write_text('{"what": "end"}\n')
        site.manager.resume("", "ann")
        time.sleep(1.5)
        assert site.failover.calls == []
    journal.release()


def test_damaged_journal_is_logged_before_any_recovery(site: Site) -> None:
    with open(leave_journal(site).path, "a") as out:
        out.write("garbage\n")
    site.start()
    line = site.until(lambda: [line for line in site.lines if "automatic failover is impossible" in line], "the line")[
        0
    ]
    assert "journal_damaged" in line or "is not a valid record" in line


def test_only_one_recovery_of_a_cluster_at_a_time(site: Site) -> None:
    site.start()
    site.wait_until_healthy()
    site.failover.go_on.clear()
    results: list[Any] = []
    other = threading.Thread(target=lambda: results.append(site.manager.switchover("ledger", "db2", "ann")))
    other.start()
    site.until(lambda: site.failover.calls, "the switchover")
    with pytest.raises(HaError) as caught:
        site.manager.switchover("ledger", "db3", "bob")
    assert caught.value.code == "recovery_running"
    site.kill()
    time.sleep(0.7)
    assert len(site.failover.calls) == 1, "a failover ran during a switchover"
    site.failover.go_on.set()
    other.join(TIMEOUT)
    assert results[0]["trigger"] == "switchover" and results[0]["outcome"] == "promoted"
    site.until(lambda: len(site.failover.calls) == 2, "the failover that was due")


@pytest.mark.parametrize(("term", "acknowledged_by"), [("3", None), ("1000001", "restore_cluster")])
def test_restore_acknowledges_a_failed_failover(site: Site, term: str, acknowledged_by: str | None) -> None:
    site.failover.ends = HaError("connection_lost", "the replicas died too")
    site.start()
    site.wait_until_healthy()
    site.kill()
    site.until(lambda: [e for e in site.manager.recoveries() if e["outcome"] == "failed"], "its end")
    for number in (2, 3):
        site.peers[number].columns = columns(number, primary=2, revision=f"{term}0", term=term, beat_term=term)
    site.beating = True
    site.until(lambda: site.status()["term"] == int(term), "the new term")
    assert (site.manager.recoveries()[-1].get("acknowledged") or {}).get("by") == acknowledged_by
    assert not site.status()["failover"]["held_by"]


def refuse_until_primary_returns(site: Site, error: HaError) -> None:
    site.failover.ends, known = error, len(site.manager.recoveries())
    site.beating = False
    site.peers[1].hold()
    for number in (2, 3):
        site.change(number, receiver="CONNECTING")
    site.until(lambda: sum(e["outcome"] == "refused" for e in site.manager.recoveries()) > known, "the refusal")
    assert not site.manager.recoveries()[0]["acknowledged"]
    for number in (2, 3):
        site.change(number, receiver="ON")
    site.peers[1].go_on()
    site.beating = True
    site.wait_until_healthy()


def test_a_refusal_ends_when_the_primary_returns_and_the_next_one_runs_the_hooks_again(site: Site) -> None:
    cluster = dataclasses.replace(site.config.clusters[0], after=(Hook("page", ("/bin/true",), timeout=TIMEOUT),))
    site.config = dataclasses.replace(site.config, clusters=(cluster,))
    site.start()
    site.wait_until_healthy()
    refuse_until_primary_returns(site, HaError("hook_failed", "the hook failed"))
    hook_failures = site.manager.recoveries()
    refusal = Refusal((Reason("too_few_acknowledgers", "db3 is unreachable"),))
    for _incident in range(2):
        refuse_until_primary_returns(site, Refused(refusal, Report("run", EMERGENCY)))
        assert site.until(lambda: site.manager.recoveries()[0]["acknowledged"], "its end")["by"] == "the manager"
    site.until(lambda: sum(bool(e["hooks"]) for e in site.manager.recoveries()) == 3, "one hook for each incident")
    assert [e["id"] for e in site.manager.recoveries() if not e["acknowledged"]] == [e["id"] for e in hook_failures]


def test_bug_in_recovery_does_not_stop_manager(site: Site) -> None:
    site.failover.ends = ZeroDivisionError("a defect")
    site.start()
    site.wait_until_healthy()
    site.kill()
    site.until(lambda: any("ZeroDivisionError" in line for line in site.lines), "its line")
    entry = site.until(lambda: [e for e in site.manager.recoveries() if e["outcome"] == "failed"], "its end")[0]
    assert entry["codes"] == ["defect"]
    assert site.status()["verdict"] in ("dead", "dead_or_isolated")


def test_after_hooks_block_nothing(tmp_path: Path) -> None:
    site = Site(tmp_path)
    slow = tmp_path / "slow"
    slow.write_text(f"#!/bin/sh\nwhile [ ! -e {tmp_path}/go ]; do sleep 0.05; done\n")
    slow.chmod(0o755)
    cluster = dataclasses.replace(site.config.clusters[0], after=(Hook("slow", (str(slow),), timeout=TIMEOUT),))
    site.config = dataclasses.replace(site.config, clusters=(cluster,))
    try:
        site.start()
        site.wait_until_healthy()
        site.kill()
        site.until(lambda: [e for e in site.manager.recoveries() if e["outcome"] == "promoted"], "its end")
        site.verdict("healthy")
        assert site.status()["action"] == "none" and site.manager.recoveries()[0]["hooks"] == []
        (tmp_path / "go").write_text("")
        site.until(lambda: site.manager.recoveries()[0]["hooks"], "the hook")
    finally:
        site.end()


def test_reload_adds_and_removes_clusters(site: Site) -> None:
    site.start()
    site.wait_until_healthy()
    logins = site.peers[1].logins
    second = dataclasses.replace(site.cluster("other"), members=site.config.clusters[0].members[:1])
    site.manager.reload(dataclasses.replace(site.config, clusters=(*site.config.clusters, second)))
    site.until(lambda: "other" in site.manager.status()["clusters"], "the second cluster")
    site.until(lambda: site.manager.status()["clusters"]["other"]["verdict"] == "healthy", "its verdict")
    assert site.peers[1].logins == logins + 1, "an unchanged cluster was connected to again"
    site.manager.reload(dataclasses.replace(site.config, clusters=(second,)))
    site.until(lambda: list(site.manager.status()["clusters"]) == ["other"], "the first one's end")
    with pytest.raises(HaError) as caught:
        site.manager.pause("ledger", "ann", "x", None)
    assert caught.value.code == "unknown_cluster"


def test_status_has_documented_shape(tmp_path: Path) -> None:
    now = time.time()
    site = Site(tmp_path, maintenance=(Window("disks", now - 60, now + 60),))
    try:
        site.start()
        site.wait_until_healthy()
        status = site.manager.status()
        documented = (api.__doc__ or "").partition("``recoveries()``")[0]
        assert set(status["manager"]) == {
            "version", "host", "pid", "started_at", "now", "dry_run", "clusters", "members", "tick_s", "tick_late_s",
            "tick_duration_s", "cpu_s",
        }  # fmt: skip
        cluster = status["clusters"]["ledger"]
        assert set(cluster) == {
            "verdict", "reasons", "since", "action", "held_by", "primary", "primary_uuid", "term", "n", "k", "paused",
            "maintenance", "cooldown_until", "members", "last_recovery", "updated_at", "semi_sync_clients",
            "heartbeat_age_s", "heard_by", "writes", "failover", "backups", "layout", "standby",
            "withdrawn_proofs", "schema_damage", "commit_delay_s", "advice",
        }  # fmt: skip
        members = cluster["members"]
        assert set(members["db1"]) == {
            "certificates", "free_disk_ratio", "conntrack_ratio", "damage", "pages_checked_at",
            "address", "zone", "city", "role", "answer", "answered_at", "writable", "receiver", "source", "lag_s",
            "message", "acknowledges", "out_of_service", "stuck", "loose_since", "returning", "doing", "backlog_s",
            "applier_stopped", "failed_transaction",
            "applies_nothing_s", "read_replica", "replication_delay_s", "never_promote", "errant",
            "witness", "sidecar", "witness_bytes", "witness_limit_bytes", "unreplicated",
        }  # fmt: skip
        for key in (*status["manager"], *cluster, *members["db1"], *cluster["writes"], *cluster["failover"]):
            assert re.search(rf"\b{key}\b", documented), f"{key} is not documented in api.py"
        assert [m["role"] for m in members.values()] == ["primary", "replica", "replica"]
        assert [m["acknowledges"] for m in members.values()] == [None, True, True]
        assert cluster["semi_sync_clients"] == 2 and 0.15 <= cluster["heartbeat_age_s"] < TIMEOUT
        assert 0 < status["manager"]["tick_duration_s"] < TIMEOUT
        assert (members["db2"]["source"], members["db2"]["lag_s"], members["db2"]["receiver"]) == ("db1", 0.0, "ON")
        assert abs(members["db1"]["answered_at"] - now) < 60
        assert (cluster["n"], cluster["k"], cluster["primary_uuid"]) == (2, 1, uuid_of(1))
        assert cluster["maintenance"] == {"reason": "disks", "from": now - 60, "until": now + 60}
        json.dumps(status)
    finally:
        site.end()


def test_explain_runs_failover_dry_run() -> None:
    healthy = situations.healthy(situations.term(3, 1))
    config = ClusterConfig("ledger", healthy.members, Login("x"), ReplicationLogin("r", ""))
    view = View(config, watch.ClusterState(), watch.Verdict("healthy", ()), watch.NoAction(), 0.0, 0.0)
    found = explain(view, healthy, ())
    assert found["would"] == "a semi-sync replica would be promoted"
    assert found["plan"] and not found["obstacles"] and found["durability"]
    assert "paused" in explain(view, healthy, ("paused by ann",))["would"]
    alone = situations.healthy(situations.term(2, 1))
    left = explain(dataclasses.replace(view, config=dataclasses.replace(config, members=alone.members)), alone, ())
    assert [o["code"] for o in left["obstacles"]] == ["too_few_acknowledgers_left"] and not left["plan"]
    broken = situations.replaced(healthy, situations.no_answer(3))
    refused = explain(view, broken, ())
    assert refused["would"].startswith("no replica would be promoted") and not refused["plan"]
    assert [o["code"] for o in refused["obstacles"]] == ["too_few_acknowledgers"]


def test_the_version_is_that_of_the_collection() -> None:
    assert f"version: {watch.VERSION}\n" in (ROOT / "galaxy.yml").read_text()


# --- the process -----------------------------------------------------------------------------------------------------
class Reloaded:
    def __init__(self) -> None:
        self.taken: list[Config] = []

    def reload(self, config: Config) -> None:
        self.taken.append(config)


def private(path: Path, text: str) -> None:
    path.write_text(text)
    path.chmod(0o600)


def test_changed_config_is_reloaded_once_and_invalid_one_is_not(tmp_path: Path) -> None:
    path = tmp_path / "manager.json"
    private(path, json.dumps(manager_file()))
    lines: list[str] = []
    manager = Reloaded()
    current = service.config.load(str(path))
    reloader = service.Reloader(str(path), current, manager, lambda _p, text: lines.append(text))  # type: ignore[arg-type]
    reloader.check(False)
    reloader.check(True)
    assert manager.taken == [] and lines == []
    private(path, json.dumps(manager_file(tick=0.5, clusters=[])))
    reloader.check(False)
    reloader.check(False)
    assert (
        manager.taken == [] and len(lines) == 1 and "keeping the old settings" in lines[0] and "line 3" not in lines[0]
    )
    private(path, json.dumps(manager_file(dry_run=True, listen_port=9000)))
    reloader.check(False)
    reloader.check(False)
    assert [c.dry_run for c in manager.taken] == [True]
    assert "listen_port: changed" in lines[1] and "after a restart" in lines[1]


def test_check_option_reports_errors_and_exit_code(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "manager.json"
    private(path, json.dumps(manager_file()))
    assert service.main(["--config", str(path), "--check"]) == 0
    private(path, json.dumps(manager_file(nonsense=1)))
    assert service.main(["--config", str(path), "--check"]) == EXIT_CONFIG
    assert "line 1: unknown key 'nonsense'" in capsys.readouterr().err
    assert service.main(["--config", str(tmp_path / "none")]) == EXIT_CONFIG


def test_the_process_serves_reloads_and_ends(tmp_path: Path) -> None:
    """Run it as systemd does: SIGHUP reloads, SIGTERM stops, and the HTTP service is started and closed."""
    import os
    import signal
    import subprocess
    import sys

    peer = FakeMysqld(columns(1))
    path = tmp_path / "manager.json"
    values = manager_file(state_directory=str(tmp_path / "state"), journal_directory=str(tmp_path / "journal"))
    values["clusters"][0]["members"] = [{"name": "db1", "host": "127.0.0.1", "port": peer.port}]
    values["clusters"][0]["ca"] = ""
    private(path, json.dumps(values))
    program = (
        "import sys\n"
        f"from {service.__name__} import main\n"
        "class Face:\n"
        "    def close(self): print('closed', flush=True)\n"
        "def serve(api, config, say):\n"
        "    print('serving', len(api.status()['clusters']), config.listen_port, flush=True)\n"
        "    return Face()\n"
        "sys.exit(main(sys.argv[1:], serve))\n"
    )
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "build" / "collections")}
    with subprocess.Popen(
        [sys.executable, "-c", program, "--config", str(path)],
        env=environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as process:
        try:
            assert process.stdout is not None
            seen = ""
            while "ledger: healthy" not in seen:
                line = process.stdout.readline()
                assert line, seen
                seen += line
                if "watching" in line:
                    continue
            values["clusters"].append({**values["clusters"][0], "name": "second"})
            private(path, json.dumps(values))
            process.send_signal(signal.SIGHUP)
            while "second: healthy" not in seen:
                line = process.stdout.readline()
                assert line, seen
                seen += line
            process.send_signal(signal.SIGTERM)
            seen += process.communicate(timeout=TIMEOUT)[0]
        finally:
            process.kill()
            peer.close()
    assert process.returncode == 0, seen
    assert "serving 1 8306" in seen and "closed" in seen and "monitoring 1 clusters, 1 members" in seen
    assert "canary" not in seen
