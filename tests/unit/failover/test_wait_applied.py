# SPDX-License-Identifier: GPL-3.0-or-later
"""Waiting for an applier while it makes progress. In an emergency, a client that blocks it is killed."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.wait_applied import (
    KILL_BLOCKER_AFTER,
    ApplierWait,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import client_sessions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.applier_progress import (
    ApplierActivity,
    ApplierThread,
    Holder,
)

UUID = "00000001-0000-0000-0000-000000000000"
HAS, WANTED = GtidSet.parse(f"{UUID}:1-7"), GtidSet.parse(f"{UUID}:1-8")
READER = Holder(27, "backup", "10.0.0.9", 400)


def held(*holders: Holder) -> ApplierActivity:
    return ApplierActivity(HAS, (ApplierThread("Waiting for global read lock", f"{UUID}:8"),), 5, holders)


class Server:
    """LiveEffects for one server whose applier finishes at ``ends``, or once no client blocks it."""

    def __init__(
        self, ends: float, work: Callable[[float], ApplierActivity], outcome: str = client_sessions.ENDED
    ) -> None:
        self.now = 0.0
        self.ends = ends
        self.does = work
        self.outcome = outcome
        self.ended: list[tuple[float, int]] = []
        self.error = ""

    def clock(self) -> float:
        return self.now

    def keep_locks(self) -> None:
        pass

    def applied(self, name: str, gtids: GtidSet, wait: float) -> tuple[bool, GtidSet, str]:
        self.now += wait
        freed = self.outcome == client_sessions.ENDED and bool(self.ended)
        return self.now >= self.ends or freed, HAS, self.error

    def applier_activity(self, name: str) -> ApplierActivity:
        return self.does(self.now)

    def start_appliers(self, names):
        self.ends = self.now
        return dict.fromkeys(names)

    def end_session(self, name: str, session: int) -> str:
        self.ended.append((self.now, session))
        return self.outcome


def wait(server: Server, *, urgent: bool = True) -> tuple[str, list[str]]:
    notes: list[str] = []
    return ApplierWait(server, 10.0, urgent, notes.append).wait("db2", WANTED), notes


def test_statement_that_runs_for_an_hour_is_waited_for() -> None:
    server = Server(
        3600.0, lambda now: ApplierActivity(HAS, (ApplierThread("altering table", f"{UUID}:8"),), int(now * 10))
    )
    assert wait(server) == ("", []) and server.now >= 3600.0


def test_stalled_applier_times_out_and_reports_its_position() -> None:
    server = Server(3600.0, lambda now: ApplierActivity(HAS, (ApplierThread("altering table", f"{UUID}:8"),), 7))
    assert wait(server)[0] == f"no progress for 10 s: it is applying {UUID}:8 (altering table)"
    assert server.now < 12.0


def test_stopped_applier_is_started_only_in_an_emergency() -> None:
    urgent, planned = (Server(3600.0, lambda now: ApplierActivity(HAS, (), 0)) for _mode in range(2))
    assert wait(urgent)[0] == "" and urgent.now <= 1.0
    assert "no progress" in wait(planned, urgent=False)[0]


def test_applier_error_is_reported_immediately() -> None:
    server = Server(3600.0, lambda now: held())
    server.error = "duplicate key"
    assert wait(server)[0] == "its applier stopped: duplicate key" and server.now < 1.0


def test_blocking_client_is_killed_in_an_emergency() -> None:
    server = Server(3600.0, lambda now: held(READER))
    failure, notes = wait(server)
    assert failure == "" and [session for _at, session in server.ended] == [27]
    assert KILL_BLOCKER_AFTER <= server.ended[0][0] <= KILL_BLOCKER_AFTER + 1.5
    assert notes == ["db2: killed session 27 of backup from 10.0.0.9: the applier was waiting for global read lock"]


def test_no_client_is_killed_in_a_switchover() -> None:
    server = Server(3600.0, lambda now: held(READER))
    failure, _said = wait(server, urgent=False)
    assert "held by session 27 of backup" in failure and not server.ended


def test_client_that_cannot_be_killed_is_reported_once() -> None:
    root = dataclasses.replace(READER, user="root")
    server = Server(3600.0, lambda now: held(root), client_sessions.REFUSED)
    failure, notes = wait(server)
    assert "held by session 27 of root" in failure and len(server.ended) == len(notes) == 1
    assert "not allowed to kill" in notes[0]


def test_failed_poll_is_ignored() -> None:
    def fails(now: float) -> ApplierActivity:
        if now < 9.0:
            raise HaError("deadline_exceeded", "too late")
        return ApplierActivity(HAS, (ApplierThread("altering table", f"{UUID}:8"),), int(now * 10))

    assert wait(Server(60.0, fails))[0] == ""
