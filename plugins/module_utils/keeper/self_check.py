# SPDX-License-Identifier: BSD-2-Clause
"""Test this host's write port, VIPs and health endpoint as a client would, and publish the keeper's report."""

from __future__ import annotations

import dataclasses
import math
from typing import Any, Callable, Mapping, Optional, Sequence

from ..errors import HaError
from ..server import keeper_report
from ..server.keeper_report import Problem
from ..server.pool import in_parallel
from . import lease
from .heartbeat import Clock, LocalState, Open, Worker

PUBLISH_EVERY = 1.0
TEST_EVERY = 10.0
"""Seconds between two tests on a host that serves no writes. Otherwise, and after a failure, they run each second."""
LOGIN_EVERY = 1.5 * PUBLISH_EVERY
"""Every second test."""
FAILURES_TO_REPORT = 3
REPORT_AFTER = 2.0
"""A test is reported after that many failures, or after two that span so many seconds. One may be a restart."""
HEARTBEATS_WITHOUT_LEASE = 5

TIMEOUT = 2.0


def problems(status: Mapping[str, Any], failed_tests: Mapping[str, str]) -> list[Problem]:
    """List the faults in client routing, from the keeper's status and the tests that keep failing. Pure."""
    found = []
    for address, entry in status["addresses"].items():
        if entry["error"]:
            found.append(Problem("vip_failed", f"VIP {address}: {entry['error']}", not entry["holding"]))
        elif entry["reason_code"] == "stranger_stays" and entry["conflict"]:
            found.append(Problem("vip_conflict", f"VIP {address} is in use by {entry['conflict']}"))
        elif entry["holding"] and address in failed_tests:
            text = f"VIP {address} is assigned but does not reach mysqld: {failed_tests[address]}"
            found.append(Problem("vip_failed", f"{text}; check the firewall and mysql_ha_bind_address"))
    port, hook = status["write_port"], status["hook"]
    if port is not None and port["error"]:
        found.append(Problem("write_port_failed", f"write port {port['port']}: {port['error']}", not port["open"]))
    if port is not None and port["open"] and "write_port" in failed_tests:
        text = f"write port {port['port']} is open but does not reach mysqld: {failed_tests['write_port']}"
        found.append(Problem("write_port_failed", text))
    if "health" in failed_tests:
        text = f"the health check does not answer: {failed_tests['health']}"
        # Without a write port no balancer depends on it.
        found.append(
            Problem("health_check_down", f"{text}; see `systemctl status lossless-mysql-ha-health`", bool(port))
        )
    if hook is not None and hook["failures"]:
        # A repetition that fails leaves the route that an earlier run has set.
        found.append(Problem("vip_hook_failed", f"vip_hook fails: {hook['error']}", not hook["applied"]))
    return found


def _is_offered(status: Mapping[str, Any], test: str) -> bool:
    if test == "write_port":
        return bool(status["write_port"]["open"])
    return test == "health" or bool(status["addresses"][test]["holding"])


class SelfCheck(Worker):
    """The thread that runs the keeper's self-tests and publishes its report.

    :param tests: the tests by name (``write_port``, ``health``, or a VIP). Each returns why it failed, or "".
    :param commit_margin: see ``lease.Timing``.
    :param other_problems: returns the problems that other threads have found.
    """

    def __init__(
        self,
        local_state: LocalState,
        open_session: Open,
        clock: Clock,
        tests: Mapping[str, Callable[[], str]],
        commit_margin: float = math.inf,
        other_problems: Callable[[], Sequence[Problem]] = tuple,
        warns: Callable[[], bool] = bool,
    ) -> None:
        super().__init__("self-check", open_session, clock)
        self._local_state = local_state
        self._tests = tests
        self._commit_margin = commit_margin
        self._other_problems, self._warns = other_problems, warns
        self._due = dict.fromkeys(tests, -math.inf)
        self._failures = dict.fromkeys(tests, 0)
        self._failing_since: dict[str, float] = {}
        self._unserved_beats: set[int] = set()
        self._failed: Mapping[str, str] = {}
        self._status: Optional[Mapping[str, Any]] = None

    def assess(self, status: Mapping[str, Any]) -> list[Problem]:
        """Take the loop's newest status, and return the problems."""
        self._status = status
        if status.get("holding") or status.get("standing", lease.NOBODY) == lease.NOBODY:
            self._unserved_beats = set()
        elif len(self._unserved_beats) < HEARTBEATS_WITHOUT_LEASE and status["standing"] == lease.CANDIDATE:
            self._unserved_beats.add(status["heartbeat_sequence"])
        return self._problems(status)

    def _problems(self, status: Mapping[str, Any]) -> list[Problem]:
        found, took = problems(status, self._failed), self._local_state.fastest_commit()
        seconds = max((self._clock() - self._failing_since[name] for name in self._failed), default=0.0)
        found = [dataclasses.replace(each, seconds=round(seconds, 1)) for each in found]
        if len(self._unserved_beats) >= HEARTBEATS_WITHOUT_LEASE:
            # The heartbeat row advances, so nothing else shows that clients are shut out.
            found.append(Problem("lease_not_held", f"its keeper admits no clients: {status['reason']}"))
        if took > self._commit_margin:
            text = (
                f"every commit takes at least {took:.2f} s, and the lease allows {self._commit_margin:.2f} s: one late"
                " heartbeat disconnects the clients. Raise mysql_ha_failure_timeout, and vip_lease if it is set"
            )
            found.append(Problem("lease_too_short", text, blocks_writes=False))
        return [*found, *self._other_problems()]

    def run(self) -> None:
        began = self._clock()
        while not self._local_state.wait_for_stop(began + PUBLISH_EVERY - self._clock()):
            began, status = self._clock(), self._status
            if status is None:
                continue
            self.run_tests(status)
            try:
                keeper_report.publish(self.session(), self._problems(status), within=TIMEOUT, warns=self._warns())
            except HaError:
                # The observer polls the same server and reports the error.
                continue

    def run_tests(self, status: Mapping[str, Any]) -> None:
        """Run the tests that are due."""
        began = self._clock()
        offered = {name: test for name, test in self._tests.items() if _is_offered(status, name)}
        serves = status.get("standing") == lease.ENTITLED
        due = {name: test for name, test in offered.items() if serves or began >= self._due[name]}
        errors, failed = in_parallel(due, within=2 * TIMEOUT), {}
        for name in self._tests:
            # Each test has its own timeout. One that is still running waits for a name lookup or a slow login.
            error = str(errors.get(name) or "")
            if name in due:
                self._due[name] = began + (0.0 if error else TEST_EVERY)
            self._failures[name] = failures = self._failures[name] + 1 if error else 0
            if failures == 1:
                self._failing_since[name] = began
            lasts = failures > 1 and self._clock() - self._failing_since[name] >= REPORT_AFTER
            if lasts or failures >= FAILURES_TO_REPORT:
                failed[name] = error
        self._failed = failed
