# SPDX-License-Identifier: BSD-2-Clause
"""Poll the backlogs of a primary's replicas. A replica that hangs delays one poll, and is then left out."""

from __future__ import annotations

import concurrent.futures
import time
from typing import Callable, Optional, Sequence

from ..errors import HaError
from ..gtid import GtidSet
from ..server.pool import in_background
from ..server.session import Session
from ..server.state import Member
from .backlog import Backlog, position

WITHIN = 1.0
_RETRY_AFTER = 2.0
_PRIMARY = "SELECT @@GLOBAL.gtid_executed AS executed, @@GLOBAL.gtid_purged AS purged"
# No row from a delayed replica, whose backlog does not shrink when the primary slows down.
_REPLICA = """SELECT @@GLOBAL.gtid_executed AS executed FROM DUAL
    WHERE NOT EXISTS (SELECT 1 FROM performance_schema.replication_applier_configuration WHERE DESIRED_DELAY > 0)"""

Connect = Callable[[Member], Session]


class _Replica:
    def __init__(self, member: Member, connect: Connect) -> None:
        self._member, self._connect = member, connect
        self._session: Optional[Session] = None
        self._retry_at = 0.0
        self._reachable = True
        self.answer: Optional[concurrent.futures.Future[Optional[GtidSet]]] = None

    def ask(self) -> bool:
        """Start a query unless one is running. Return whether its answer is worth waiting for."""
        if (self.answer and not self.answer.done()) or time.monotonic() < self._retry_at:
            return False
        reachable = self._reachable
        self.answer = in_background(self._read, f"backlog-{self._member.name}")
        return reachable

    def _read(self) -> Optional[GtidSet]:
        try:
            if self._session is None or not self._session.usable:
                self._session = self._connect(self._member)
            row = self._session.one(_REPLICA, within=WITHIN)
        except HaError:
            self._reachable, self._retry_at = False, time.monotonic() + _RETRY_AFTER
            return None
        self._reachable = True
        return GtidSet.parse(row["executed"]) if row else None

    def close(self) -> None:
        if self.answer:
            self.answer.add_done_callback(lambda _answer: self._session.close() if self._session else None)


class Poller:
    """Keeps a connection to each replica that it polls."""

    def __init__(self, connect: Connect) -> None:
        self._connect = connect
        self._replicas: dict[Member, _Replica] = {}
        self._backlogs: dict[str, Backlog] = {}

    def poll(self, primary: Session, members: Sequence[Member]) -> dict[str, Backlog]:
        """Return the backlog of each of these members that answers, by name.

        :raises HaError: the primary could not be read.
        """
        self._keep(members)
        row, at = primary.one(_PRIMARY, within=WITHIN), time.monotonic()
        answers = {member.name: each.answer for member, each in self._replicas.items() if each.ask() and each.answer}
        concurrent.futures.wait(answers.values(), timeout=WITHIN)
        executed, purged = GtidSet.parse(row["executed"]), GtidSet.parse(row["purged"])
        applied = {name: answer.result() for name, answer in answers.items() if answer.done()}
        self._backlogs = {
            name: self._backlogs.get(name, Backlog()).at(position(at, executed, purged, gtids))
            for name, gtids in applied.items()
            if gtids is not None
        }
        return self._backlogs

    def close(self) -> None:
        """Close the connections. A later poll starts anew."""
        self._keep(())
        self._backlogs = {}

    def _keep(self, members: Sequence[Member]) -> None:
        for member in self._replicas.keys() - set(members):
            self._replicas.pop(member).close()
        self._replicas = {each: self._replicas.get(each) or _Replica(each, self._connect) for each in members}
