# SPDX-License-Identifier: BSD-2-Clause
"""Shutdown guard: prevents a clean shutdown of mysqld from confirming commits that no replica has received.

A clean shutdown releases the commits that wait for their acknowledgement. They are committed in the storage engine,
where they can no longer be rolled back, and clients that are still connected receive OK. The systemd unit of mysqld
therefore runs this program first (``ExecStop=``). It allows the clean shutdown only if one of these holds:

* The source side of semi-sync is off, so no commit waits.
* ``SET GLOBAL super_read_only = ON`` returned. It needs the commit lock, which every waiting commit holds (reference
  manual, "super_read_only"; seen in the lab: error 1205 while a commit waits), so no commit waits and none can start.

Otherwise the guard waits for the acknowledgements for a while. It then kills the application sessions, whose clients
correctly see an unknown outcome, while the replicas stay connected. Finally it kills mysqld, because a killed server
sends no OK. The kill loses no acknowledged transaction; the waiting transactions are found and removed when the server
rejoins.

Before a clean shutdown of a primary, the guard enables offline mode, which disconnects the replicas. Otherwise the
shutdown would keep sending to them for ten seconds (seen on 9.7.4). No failover can start during that time, and
afterwards the primary's last reported semi-sync state is too old for a proof.

``decide`` is pure. ``python3 -m ...stop_guard --pid PID`` runs the guard. It always terminates and exits with 0, so
that the stop continues.
"""

from __future__ import annotations

import argparse
import dataclasses
import os
import signal
import time
from typing import Callable, Optional, Sequence

from ..errors import HaError
from ..services.service_log import stdout_log
from . import client_sessions
from .dialect import SUPER_READ_ONLY
from .session import Login, Session

LEAVE = "leave"
"""A clean shutdown would release no commit: allow it."""
CLOSE = "close"
"""Try to set super_read_only."""
END_SESSIONS = "end_sessions"
"""Kill the application sessions, then try again."""
KILL = "kill"
"""Send SIGKILL, the only remaining way to stop without sending OK to a client."""


@dataclasses.dataclass(frozen=True)
class PollResult:
    """The result of one poll. ``answered``: the query succeeded. ``elapsed``: seconds since the guard started."""

    answered: bool
    elapsed: float
    super_read_only: bool = False
    source_enabled: bool = True
    waiting: int = 0
    sessions_ended: bool = False


@dataclasses.dataclass(frozen=True)
class GuardTimeouts:
    """Time limits in seconds: ``ack_timeout`` for acknowledgements to arrive, ``kill_timeout`` until the SIGKILL."""

    ack_timeout: float = 5.0
    kill_timeout: float = 15.0


def decide(poll: PollResult, budget: GuardTimeouts) -> str:
    """Return the next action. Pure.

    LEAVE requires evidence that no commit is waiting. Without it, the final action is KILL.
    """
    if poll.answered:
        if not poll.source_enabled:
            return LEAVE
        if poll.super_read_only and poll.waiting == 0:
            return LEAVE
    if poll.elapsed >= budget.kill_timeout:
        return KILL
    if poll.answered and poll.elapsed >= budget.ack_timeout and not poll.sessions_ended:
        return END_SESSIONS
    return CLOSE


_POLL_QUERY = f"""SELECT {SUPER_READ_ONLY} AS super_read_only,
    (SELECT COUNT(*) FROM performance_schema.global_variables WHERE VARIABLE_VALUE = 'ON' AND VARIABLE_NAME IN
        ('rpl_semi_sync_source_enabled', 'rpl_semi_sync_master_enabled')) AS source_enabled,
    (SELECT COALESCE(SUM(CAST(VARIABLE_VALUE AS UNSIGNED)), 0) FROM performance_schema.global_status
        WHERE VARIABLE_NAME IN
        ('Rpl_semi_sync_source_wait_sessions', 'Rpl_semi_sync_master_wait_sessions')) AS waiting"""


class Server:
    """The server to stop: queried through its socket, and killed by its PID."""

    def __init__(self, login: Login, pid: int) -> None:
        self._login = login
        self._pid = pid
        self._session: Optional[Session] = None

    def running(self) -> bool:
        try:
            os.kill(self._pid, 0)
        except ProcessLookupError:
            return False
        return True

    def session(self) -> Session:
        if self._session is None or not self._session.usable:
            self._session = Session.connect(
                "this server", "localhost", 0, self._login, within=2.0, settings={"lock_wait_timeout": 1}
            )
        return self._session

    def poll(self) -> PollResult:
        """Read whether the server is read-only, whether semi-sync is enabled, and how many commits wait.

        :raises HaError: the query failed.
        """
        row = self.session().one(_POLL_QUERY, within=2.0)
        return PollResult(
            answered=True,
            elapsed=0.0,
            super_read_only=bool(int(row["super_read_only"])),
            source_enabled=int(row["source_enabled"]) > 0,
            waiting=int(row["waiting"]),
        )

    def close(self) -> None:
        """Block new writes by setting ``super_read_only``.

        :raises HaError: ``sql_error`` 1205 while a commit holds its lock.
        """
        self.session().execute("SET GLOBAL super_read_only = ON", within=3.0)

    def set_offline(self) -> None:
        """Enable offline mode, which disconnects the replicas immediately.

        :raises HaError: the statement failed.
        """
        self.session().execute("SET GLOBAL offline_mode = ON", within=2.0)

    def end_sessions(self) -> int:
        """Kill the client sessions, and return how many were ended.

        :raises HaError: the query failed.
        """
        found = client_sessions.clients(self.session(), within=2.0, with_killed=False)
        return [client_sessions.end(self.session(), client.id, within=2.0) for client in found].count(
            client_sessions.ENDED
        )

    def kill(self) -> None:
        os.kill(self._pid, signal.SIGKILL)


def guard(
    server: Server,
    budget: GuardTimeouts,
    log: Callable[[str], None],
    *,
    clock: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], None] = time.sleep,
) -> str:
    """Make the shutdown safe, and return the final action: LEAVE or KILL.

    :param log: writes one line to the systemd journal.
    """
    started = clock()
    ended = False
    problem = ""
    while True:
        if not server.running():
            log("mysqld has already exited: nothing to do")
            return LEAVE
        try:
            poll = dataclasses.replace(server.poll(), elapsed=clock() - started, sessions_ended=ended)
        except HaError as error:
            poll = PollResult(answered=False, elapsed=clock() - started, sessions_ended=ended)
            problem = f"the server could not be queried ({error.message})"
        action = decide(poll, budget)
        if action == LEAVE:
            why = "super_read_only is on and no commit waits" if poll.source_enabled else "semi-sync source side is off"
            log(f"clean stop: {why}")
            if poll.source_enabled:
                _disconnect_replicas(server, log)
            return LEAVE
        if action == KILL:
            log(
                f"after {poll.elapsed:.1f} s {problem or 'commits may still be waiting'}:"
                f" killing mysqld ({poll.waiting} commit(s) seen waiting for an acknowledgement)."
                " A clean stop would report them to their clients as committed. No acknowledged transaction is lost."
                " Before using this server again, run the playbook lossless.mysql_ha.rejoin or"
                " lossless.mysql_ha.site."
            )
            server.kill()
            return KILL
        try:
            if action == END_SESSIONS:
                log(
                    f"{poll.waiting} commit(s) still waiting for an acknowledgement after {poll.elapsed:.1f} s:"
                    " killing the application sessions; their clients will not know the outcome"
                )
                log(f"{server.end_sessions()} session(s) killed")
                ended = True
            elif poll.answered:
                server.close()
        except HaError as error:
            problem = f"super_read_only could not be set ({error.message})"
        sleep(0.2)


def _disconnect_replicas(server: Server, log: Callable[[str], None]) -> None:
    """Try to disconnect the replicas. If that fails, the stop is still safe, only slower."""
    try:
        server.set_offline()
    except HaError as error:
        log(f"cannot enable offline_mode, so replicas stay connected until the shutdown ends: {error.message}")


_log = stdout_log("stop guard")


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Prevent a mysqld shutdown from confirming unacknowledged commits.")
    parser.add_argument("--socket", default="/run/mysqld/mysqld.sock")
    parser.add_argument("--user", default="root")
    parser.add_argument("--pid", default="", help="PID of mysqld; systemd passes $MAINPID")
    parser.add_argument("--patience", type=float, default=GuardTimeouts.ack_timeout)
    parser.add_argument("--budget", type=float, default=GuardTimeouts.kill_timeout)
    args = parser.parse_args(arguments)
    if not args.pid.isdigit() or int(args.pid) <= 1:
        _log("mysqld is not running: nothing to do")
        return 0
    server = Server(Login(args.user, unix_socket=args.socket), int(args.pid))
    guard(server, GuardTimeouts(args.patience, args.budget), _log)
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
