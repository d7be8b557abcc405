# SPDX-License-Identifier: BSD-2-Clause
"""How the group service takes its own member out of the group. The others then elect a primary if they need one."""

from __future__ import annotations

import concurrent.futures
import contextlib
import threading
from typing import Callable

from ..errors import HaError
from ..server.deadline import Deadline
from ..server.pool import Pool, in_background
from ..server.session import ConnectFailed
from . import health, host, read
from .cluster import Cluster
from .state import Node

UNLIMITED = 86400.0
"""Timeout for a statement that may block as long as the fault lasts. Retrying it would pile up blocked threads."""
_LEAVE_WITHIN = 3.0
"""Seconds after which a member that was told to leave, and is still in the group, is killed."""
_WITHIN = 2.0
_CLOSE = "SET GLOBAL offline_mode = ON"


class Departure:
    """Takes the local member out of the group, in a background thread. Any thread may start it.

    :param unit: the systemd unit of the member's mysqld.
    :param local: opens a connection pool for the member's Unix socket.
    """

    def __init__(self, cluster: Cluster, unit: str, local: Callable[[], Pool], log: Callable[[str], None]) -> None:
        self._cluster, self._unit, self._local, self._log = cluster, unit, local, log
        self._running = threading.Lock()

    @property
    def under_way(self) -> bool:
        return self._running.locked()

    def start(self, own: Node) -> bool:
        """Start to leave. Return False if the member is leaving already."""
        if not self._running.acquire(blocking=False):
            return False
        threading.Thread(target=self._supervise, args=(own,), name="departure", daemon=True).start()
        return True

    def _execute(self, name: str, *statements: str) -> None:
        """Run statements that may return only when the server can write again."""
        with self._cluster.pool() as network, contextlib.closing(self._local()) as local:
            try:
                # Unlike the socket, the admin port has no connection limit.
                session = network.session(name)
            except ConnectFailed:
                session = local.session(name)
            for statement in statements:
                session.execute(statement, within=UNLIMITED)

    def _supervise(self, own: Node) -> None:
        try:
            stop = in_background(lambda: self._execute(own.name, "STOP GROUP_REPLICATION", _CLOSE), "leave")
            # A member reports its old role for 3 s after it has left, so make Router ask another. Not with a full disk:
            # that kills the commits that wait for space, and mysqld aborts while Router is rerouting.
            if not own.disk_full:
                in_background(lambda: self._execute(own.name, _CLOSE), "close")
            while concurrent.futures.wait([stop], _LEAVE_WITHIN).not_done:
                if self._kill_if_in_group(own):
                    concurrent.futures.wait([stop], 10 * _LEAVE_WITHIN)
                    return
            if error := stop.exception():
                self._log(str(error))
                # Another session may be stopping it already.
                self._kill_if_in_group(own, after=_LEAVE_WITHIN)
        finally:
            self._running.release()

    def _kill_if_in_group(self, own: Node, after: float = 0.0) -> bool:
        cluster = self._cluster
        others = [each for each in cluster.members if each.name != own.name]
        try:
            with contextlib.closing(read.pool(others, cluster.login, connect_within=_WITHIN)) as pool:
                if Deadline(after).wait_until(
                    lambda: not health.may_be_killed(own, read.snapshot(pool, cluster.name, within=_WITHIN)), 0.5
                ):
                    return False
            self._log("it cannot leave the group: killing mysqld")
            host.kill(self._unit)
        except HaError as error:
            self._log(error.message)
            return False
        return True
