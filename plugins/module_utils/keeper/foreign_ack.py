# SPDX-License-Identifier: BSD-2-Clause
"""End and report the primary's foreign acknowledgers, and mark the heartbeats that they may affect."""

from __future__ import annotations

import contextlib
import dataclasses
import math
import threading
import weakref
from typing import Callable, Optional

from ..errors import HaError
from ..housekeeping import config as housekeeping
from ..server import client_sessions, dump_threads, schema
from ..server.dump_threads import Acknowledgers, DumpThread
from ..server.keeper_report import Problem
from ..server.session import Session
from ..server.state import TermRow
from .foreign_ack_plan import Sightings, missed_a_session

_LOG_EVERY = 60.0


@dataclasses.dataclass(frozen=True)
class _Scan:
    dumps: tuple[DumpThread, ...] = ()
    term: Optional[TermRow] = None

    @property
    def acknowledgers(self) -> Acknowledgers:
        return dump_threads.classify(self.term, self.dumps)


class AcknowledgerGuard:
    """Shared by the threads of both heartbeats, each with its own session. ``revision``: of the current record."""

    def __init__(self, clock: Callable[[], float], log: Callable[[str], None]) -> None:
        self._clock, self._log = clock, log
        self._lock = threading.Lock()
        self._sightings = Sightings()
        self._scans: weakref.WeakKeyDictionary[Session, _Scan] = weakref.WeakKeyDictionary()
        self._error = ""
        self._logged_at = -math.inf

    @property
    def problems(self) -> list[Problem]:
        recent = self._sightings.is_recent(self._clock())
        return [Problem("foreign_acknowledger", self._describe(), blocks_writes=False)] if recent else []

    def commit_heartbeat(self, session: Session, term: int, revision: int, *, within: float) -> bool:
        """Commit the heartbeat row. Return whether only members can have acknowledged it."""
        began, ended = self._clock(), dump_threads.count_ended(session, within=within)
        before = self._scan(session, revision, within)
        found = before.acknowledgers
        clients = found.clients(suspect=self._sightings.expects_return(began))
        schema.write_keeper_heartbeat(session, term, clients, found.threads, within=within)
        after = self._scan(session, revision, within)
        ended = dump_threads.count_ended(session, within=within) - ended
        with self._lock:
            if self._sightings.affects(began) or missed_a_session(before.dumps, after.dumps, ended):
                return False
            self._sightings = dataclasses.replace(self._sightings, uncovered=False)
        return True

    def out_of_band_clients(self, session: Session, counted: int, term: TermRow, *, within: float) -> int:
        """Return ``clients`` for an out-of-band heartbeat, given MySQL's count."""
        found = self._scan(session, term.revision, within, term).acknowledgers
        return found.correct(counted, suspect=self._sightings.uncovered)

    def _scan(self, session: Session, revision: int, within: float, term: Optional[TermRow] = None) -> _Scan:
        last = self._scans.get(session, _Scan())
        scan = _Scan(dump_threads.read(session, last.dumps, within=within), term or last.term)
        # A member is registered before it acknowledges, so a record that is read after its thread names it.
        if scan.term is None or scan.term.revision != revision or scan.acknowledgers.foreign:
            scan = _Scan(scan.dumps, _read_term(session, within))
        self._scans[session] = scan
        if foreign := scan.acknowledgers.foreign:
            with self._lock:
                self._sightings = self._sightings.seen(foreign, self._clock())
            self._error = max(_end(session, each.id, within) for each in foreign)
            if self._clock() - self._logged_at >= _LOG_EVERY:
                self._logged_at = self._clock()
                self._log(self._describe())
        return scan

    def _describe(self) -> str:
        sightings = self._sightings
        clients = ", ".join(sorted({f"{each.user}@{each.host}" for each in sightings.sessions}))
        outcome = "its session was ended"
        if self._error:
            outcome = f"its session cannot be ended ({self._error}), so a failover would be refused"
        elif sightings.expects_return(self._clock()):
            outcome = "it keeps reconnecting, so a failover would be refused"
        return (
            f"{clients} acknowledged commits but is not a registered semi-sync replica; {outcome}. Turn off semi-sync"
            " in that client. On a MySQL replica: SET GLOBAL rpl_semi_sync_replica_enabled = OFF;"
            " STOP REPLICA IO_THREAD; START REPLICA IO_THREAD"
        )


def _read_term(session: Session, within: float) -> Optional[TermRow]:
    try:
        return schema.term_from_row(session.one(schema.SELECT_TERM, within=within))
    except (KeyError, TypeError, ValueError):
        return None  # edited manually; ``fencing`` reports that


def _end(session: Session, connection: int, within: float) -> str:
    """Kill a connection, as the host's root user if necessary. Return why that failed, if it did."""
    outcome = client_sessions.end(session, connection, within=within)
    try:
        if outcome == client_sessions.REFUSED and (settings := housekeeping.load()):
            with contextlib.closing(settings.connect_as_root()) as root:
                outcome = client_sessions.end(root, connection, within=within)
    except HaError as error:
        return error.message
    return "its account has SYSTEM_USER" if outcome == client_sessions.REFUSED else ""
