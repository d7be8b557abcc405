# SPDX-License-Identifier: GPL-3.0-or-later
"""The routing hook with real processes, the DNS update that it can run, and the keeper's report."""

from __future__ import annotations

import math
import time
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import dns_hook, hook, preflight, self_check
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.heartbeat import LocalState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.lease import Timing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.keeper_report import Problem, findings


def until(holds):
    deadline = time.monotonic() + 20
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.005)


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Start a runner whose hook is a shell script in a directory of its own."""
    monkeypatch.setattr(hook, "FIRST_RETRY", 0.01)
    monkeypatch.setattr(hook, "FIRST_REPEAT", 0.01)
    runners = []

    def started(script, **options):
        command = ("/bin/sh", "-c", f'cd "$0"; {script}', str(tmp_path))
        runners.append(hook.HookRunner(hook.Hook(command, **options), time.monotonic, lambda *_line: None))
        runners[-1].start()
        return runners[-1]

    yield started
    for runner in runners:
        runner.stop()


def lines(path):
    return path.read_text().splitlines() if path.exists() else []


def is_running(pid):
    try:
        return Path("/proc", pid, "stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def test_it_gets_the_term_and_nothing_of_the_keepers_environment_and_is_retried(start, tmp_path, monkeypatch):
    monkeypatch.setenv("NOTIFY_SOCKET", "/run/notify")
    script = 'echo "$LOSSLESS_MYSQL_HA_TERM $LOSSLESS_MYSQL_HA_CLUSTER$NOTIFY_SOCKET" >>runs; [ $(wc -l <runs) -ge 3 ]'
    runner = start(script, interval=0, variables={"cluster": "a; b"})
    runner.order(7, math.inf)
    until(lambda: runner.status()["applied"])
    assert lines(tmp_path / "runs") == ["7 a; b"] * 3
    runner.order(8, math.inf)
    until(lambda: lines(tmp_path / "runs")[3:] == ["8 a; b"])


def test_a_hook_that_has_succeeded_is_repeated(start, tmp_path):
    start("echo >>runs").order(1, math.inf)
    until(lambda: len(lines(tmp_path / "runs")) >= 3)


@pytest.mark.parametrize("end", ["withdrawn", "expired"])
def test_it_is_killed_with_its_children_when_the_lease_ends_and_not_started_again(start, tmp_path, end):
    runner = start("sleep 60 & echo $! >>children; wait")
    runner.order(1, math.inf)
    until(lambda: lines(tmp_path / "children"))
    runner.order(*((None, math.inf) if end == "withdrawn" else (1, time.monotonic())))
    until(lambda: not is_running(lines(tmp_path / "children")[0]))
    runner.stop()
    assert len(lines(tmp_path / "children")) == 1


def test_a_hook_that_hangs_is_killed_retried_and_reported(start):
    runner = start("sleep 60", timeout=0.05)
    runner.order(1, math.inf)
    until(lambda: runner.status()["failures"] >= 2)
    (problem,) = self_check.problems({"addresses": {}, "write_port": None, "hook": runner.status()}, {})
    assert problem == Problem(
        "vip_hook_failed", "vip_hook fails: it did not end within 0.05 s (vip_hook_timeout)", True
    )


def test_pauses_double_up_to_their_limits():
    assert [hook.pause(hook.Hook(()), failures, 0) for failures in (1, 2, 5, 10**6)] == [1, 2, 10, 10]
    assert [hook.pause(hook.Hook(()), 0, successes) for successes in (1, 2, 5, 10**6)] == [5, 10, 60, 60]


@pytest.mark.parametrize(
    ("records", "first"),
    [
        ([], "prereq nxrrset db. TXT"),
        (['"lossless-mysql-ha cluster=a_b term=9"'], 'prereq yxrrset db. TXT "lossless-mysql-ha cluster=a_b term=9"'),
        (['"lossless-mysql-ha cluster=a_b term=10"'], 'prereq yxrrset db. TXT "lossless-mysql-ha cluster=a_b term=10"'),
        (['"lossless-mysql-ha cluster=a_b term=11"'], None),
        (['"lossless-mysql-ha cluster=other term=1"'], None),
        (['"v=spf1 -all"'], None),
    ],
)
def test_a_dns_update_requires_the_record_that_was_read_and_yields_to_a_newer_term(records, first):
    if first is None:
        with pytest.raises(HaError, match="dns_update_failed"):
            dns_hook.update_script("db.", 1, "fd00::1", 'a"b', 10, records)
    else:
        script = dns_hook.update_script("db.", 1, "fd00::1", 'a"b', 10, records).splitlines()
        assert script[0] == first and "update add db. 1 AAAA fd00::1" in script


def test_a_failing_self_check_is_reported_from_its_third_time_on_until_it_passes():
    results = ["refused"] * 3 + [""]
    check = self_check.SelfCheck(
        LocalState(lambda: None), lambda: None, lambda: 0.0, {"health": lambda: results.pop(0)}
    )
    status = {"addresses": {}, "write_port": None, "hook": None}
    seen = []
    for _attempt in range(5):
        check.run_tests(status)
        seen.append([problem.code for problem in check.assess(status)])
    assert seen == [[], [], ["health_check_down"], [], []]


@pytest.mark.parametrize(
    ("times", "codes"), [([0.5] * 20, ["lease_too_short"]), ([0.5] * 19, []), ([0.03] + [5.0] * 19, [])]
)
def test_lease_is_too_short_only_if_every_recent_commit_is_slow(times, codes):
    state = LocalState(lambda: None)
    for seconds in times:
        state.put_commit_time(seconds)
    check = self_check.SelfCheck(state, lambda: None, lambda: 0.0, {}, Timing().commit_margin)
    assert [each.code for each in check.assess({"addresses": {}, "write_port": None, "hook": None})] == codes


def test_only_a_blocking_problem_of_the_primary_is_an_outage():
    blocking, minor = Problem("a", "blocking"), Problem("b", "minor", blocks_writes=False)
    outages, risks = findings({"db1": (blocking, minor), "db2": (blocking,), "db3": None, "db4": ()}, "db1")
    assert outages == ("db1: blocking",)
    assert [risk.split(";")[0] for risk in risks] == ["db1: minor", "db2: blocking", "db3: its keeper is not running"]
    assert findings({"db1": None, "db2": None}, "db1") == ((), ())


@pytest.mark.parametrize(
    ("rules", "found"),
    [("ports: 3306/tcp 3307/tcp", True), ("3300:3310/tcp ALLOW", True), ("33070/tcp 10.0.0.0/24 22/tcp", False)],
)
def test_firewall_rules_are_searched_for_the_port(rules, found):
    assert preflight.mentions(rules, 3307) == found


@pytest.mark.parametrize("ports", [(3306, 0), (33062, 0), (0, 3306)])
def test_a_port_of_mysqld_is_refused(ports):
    with pytest.raises(HaError, match="port_in_use"):
        preflight.check(preflight.Request(*ports, 3306, 33062))
