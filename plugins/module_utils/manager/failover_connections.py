# SPDX-License-Identifier: BSD-2-Clause
"""Keeps an idle connection to each member of a cluster that spans cities, so that a failover need not log in.

A TLS login takes seven round trips. Nothing depends on these connections: a failover checks each before using it, and
opens a new one otherwise.
"""

from __future__ import annotations

import dataclasses
import functools
import threading
import time
from typing import Any, Callable, Collection, Mapping, Optional

from ..errors import HaError
from ..failover.plan import Request
from ..failover.report import Report
from ..failover.run import connect
from ..server.pool import in_background
from ..server.session import Login, Session
from ..server.state import Member
from .config import ClusterConfig
from .recover import run_failover

REFRESH_EVERY = 10.0
"""Seconds between two pings, which keep firewalls from dropping the connection, and between two attempts to connect."""


@dataclasses.dataclass
class _Slot:
    """One member's connection. ``session`` is None while it is being opened or pinged."""

    member: Member
    login: Login
    session: Optional[Session] = None
    due: float = 0.0
    busy: bool = False


class FailoverConnections:
    """The idle connections that a failover can take over, by cluster and member.

    ``tick`` is called by the monitoring loop and never blocks. ``fail_over`` runs in a recovery's thread.
    """

    def __init__(
        self,
        *,
        open_session: Callable[..., Session] = connect,
        start: Callable[[Callable[[], None]], Any] = in_background,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._open, self._start, self._clock = open_session, start, clock
        self._guard = threading.Lock()
        self._slots: dict[str, dict[str, _Slot]] = {}

    def tick(self, config: ClusterConfig, reachable: Collection[str]) -> None:
        """Open or ping the connections that are due, and close those of unreachable or changed members."""
        spans_cities = len({m.city for m in config.members}) > 1
        wanted = {m.name: m for m in config.members if spans_cities and m.name in reachable}
        with self._guard:
            slots = self._slots.setdefault(config.name, {})
            for name, slot in list(slots.items()):
                if (slot.member, slot.login) != (wanted.get(name), config.login):
                    _close(slots.pop(name).session)
            for name, member in wanted.items():
                slots.setdefault(name, _Slot(member, config.login))
            due = [(slot, slot.session) for slot in slots.values() if not slot.busy and slot.due <= self._clock()]
            for slot, _session in due:
                slot.session, slot.busy = None, True
        for slot, session in due:
            self._start(functools.partial(self._refresh, config, slot, session))

    def _refresh(self, config: ClusterConfig, slot: _Slot, session: Optional[Session]) -> None:
        within = config.effect_deadline
        try:
            if session is None:
                session = self._open(slot.member, slot.login, within=within)
            else:
                session.query("SELECT 1", within=within)
        except HaError:
            _close(session)
            session = None
        with self._guard:
            slot.session, slot.busy, slot.due = session, False, self._clock() + REFRESH_EVERY
            if self._slots.get(config.name, {}).get(slot.member.name) is not slot:
                _close(session)

    def take(self, cluster: str) -> Mapping[str, Session]:
        """Return the cluster's idle connections, which the caller must close."""
        with self._guard:
            return {name: slot.session for name, slot in self._slots.pop(cluster, {}).items() if slot.session}

    def forget(self, cluster: str) -> None:
        for session in self.take(cluster).values():
            session.close()

    def fail_over(self, config: ClusterConfig, request: Request, journal: str, run_id: str, silent: str) -> Report:
        """Run the failover procedure on these connections."""
        return run_failover(config, request, journal, run_id, silent, sessions=self.take(config.name))


def _close(session: Optional[Session]) -> None:
    if session is not None:
        session.close()
