# SPDX-License-Identifier: BSD-2-Clause
"""Test this host's write port and health endpoint as a client would, and publish the keeper's report."""

from __future__ import annotations

import math
from typing import Any, Callable, Mapping, Optional, Sequence

from ..errors import HaError
from ..server import keeper_report
from ..server.keeper_report import Problem
from ..server.session import ConnectFailed
from ..server.state import REFUSED, TIMED_OUT, UNREACHABLE
from .heartbeat import Clock, LocalState, Open, Worker

PUBLISH_EVERY = 1.0
TEST_EVERY = 10.0
FAILURES_TO_REPORT = 3
"""A test is repeated each second after a failure. One failure may be a restart, or the port being closed on purpose."""

TIMEOUT = 2.0


def problems(status: Mapping[str, Any], failed_tests: Mapping[str, str]) -> list[Problem]:
    """List the faults in client routing, from the keeper's status and the tests that keep failing. Pure."""
    found = []
    for address, entry in status["addresses"].items():
        if entry["error"]:
            found.append(Problem("vip_failed", f"VIP {address}: {entry['error']}", not entry["holding"]))
        elif entry["reason_code"] == "stranger_stays" and entry["conflict"]:
            found.append(Problem("vip_conflict", f"VIP {address} is in use by {entry['conflict']}"))
    port, hook = status["write_port"], status["hook"]
    if port is not None and port["error"]:
        found.append(Problem("write_port_failed", f"write port {port['port']}: {port['error']}", not port["open"]))
    if port is not None and "write_port" in failed_tests:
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


def connect_test(open_session: Open) -> Callable[[], str]:
    """Return a test that logs in. Any answer of mysqld passes it, a refused login too."""

    def test() -> str:
        try:
            open_session().close()
        except ConnectFailed as error:
            return error.message if error.kind in (REFUSED, TIMED_OUT, UNREACHABLE) else ""
        except HaError:
            return ""
        return ""

    return test


class SelfCheck(Worker):
    """``tests``: by name (``write_port``, ``health``), each returning why it failed, or "".

    ``commit_margin``: see ``lease.Timing``. ``other_problems`` returns those that other threads have found.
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
        self._failed: Mapping[str, str] = {}
        self._status: Optional[Mapping[str, Any]] = None

    def assess(self, status: Mapping[str, Any]) -> list[Problem]:
        """Take the loop's newest status, and return the problems."""
        self._status = status
        return self._problems(status)

    def _problems(self, status: Mapping[str, Any]) -> list[Problem]:
        found, took = problems(status, self._failed), self._local_state.fastest_commit()
        if took > self._commit_margin:
            text = (
                f"every commit takes at least {took:.2f} s, and the lease allows {self._commit_margin:.2f} s: one late"
                " heartbeat disconnects the clients. Raise vip_lease, vip_failover_notice and the manager's silence"
            )
            found.append(Problem("lease_too_short", text, blocks_writes=False))
        return [*found, *self._other_problems()]

    def run(self) -> None:
        while not self._local_state.wait_for_stop(PUBLISH_EVERY):
            status = self._status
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
        failed = dict(self._failed)
        for name, test in self._tests.items():
            if name == "write_port" and not status["write_port"]["open"]:
                error, self._due[name] = "", -math.inf
            elif self._clock() >= self._due[name]:
                error = test()
                self._due[name] = self._clock() + (0.0 if error else TEST_EVERY)
            else:
                continue
            self._failures[name] = self._failures[name] + 1 if error else 0
            failed[name] = error
        self._failed = {name: error for name, error in failed.items() if self._failures[name] >= FAILURES_TO_REPORT}
