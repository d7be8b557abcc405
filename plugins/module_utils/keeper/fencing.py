# SPDX-License-Identifier: BSD-2-Clause
"""The two self-fencing threads, so that neither the loop nor the heartbeat ever waits for fencing.

``PeerPoller`` queries the peers while the loop requests it. ``Fencer`` ends sessions and takes the local server offline
while the loop orders it. Both store their results in ``FencingState`` for the loop. The decisions are made in
``fence_plan``.
"""

from __future__ import annotations

import dataclasses
import threading
from typing import Any, Callable, Mapping, Optional

from ..errors import HaError
from ..mysql_errors import ER
from ..server import client_sessions, schema, witness
from ..server.pool import in_parallel
from ..server.session import Login, Session, StatementFailed
from ..server.state import CONNECTING, OFF, ON, Member
from . import fence_plan
from .fence_plan import PeerReport
from .heartbeat import Clock, Open, SharedState, Worker, read_local_status
from .restart import Restart

POLL_EVERY = 1.0
FIRST_POLLS_EVERY = 0.1
"""In the first second without a lease, suspended connections wait for the result."""
END_AGAIN_AFTER = 0.2
FENCE_AGAIN_AFTER = 2.0
KEEPALIVE_EVERY = 5.0
CLOSE_WITHIN = 3.0
LOGIN_WITHIN = 2.5
"""For a peer that may be in a distant city: a login takes seven round trips."""

SETTINGS: Mapping[str, Any] = {"lock_wait_timeout": 1}
"""Session settings of the fencing connection. Setting super_read_only waits for commits, so it must time out."""


_PEER = f"""SELECT LOWER(@@GLOBAL.server_uuid) AS server_uuid,
    t.revision, t.term, LOWER(t.primary_uuid) AS primary_uuid, t.proof,
    c.SERVICE_STATE AS receiver, LOWER(c.SOURCE_UUID) AS source_uuid
    FROM (SELECT 1) one LEFT JOIN
    (SELECT revision, term, primary_uuid, proof FROM {schema.SCHEMA}.term ORDER BY revision DESC LIMIT 1) t ON TRUE
    LEFT JOIN performance_schema.replication_connection_status c ON c.CHANNEL_NAME = ''"""


@dataclasses.dataclass(frozen=True)
class SparedAccounts:
    """The collection's own accounts, whose sessions are never ended. ``prefix``: of the replication accounts."""

    users: frozenset[str] = frozenset()
    prefix: str = ""

    def spares(self, user: str) -> bool:
        return user in self.users or bool(self.prefix and user.startswith(self.prefix))


@dataclasses.dataclass(frozen=True)
class FencingResult:
    """What was done since the lease was lost.

    ``ended``: sessions ended. ``refused``: accounts whose sessions can be ended only with SYSTEM_USER. ``waits``: why
    the server is not read-only yet.
    """

    ended: int = 0
    refused: tuple[str, ...] = ()
    waits: str = ""


class FencingState(SharedState):
    """State shared between the loop and the fencing threads: the loop's decision and the threads' results."""

    def __init__(self, wake: Callable[[], None]) -> None:
        super().__init__(wake)
        self._decision = fence_plan.Decision(fence_plan.NOTHING, "starting", "")
        self._generation = 0
        self._members: tuple[Member, ...] = ()
        self._own_uuid = ""
        self._revision: Optional[int] = None
        self._reported: dict[str, PeerReport] = {}
        self._unreachable: dict[str, str] = {}
        self._done = FencingResult()
        self._trouble = ""

    # --- the loop ----------------------------------------------------------------------------------------------------
    def order(self, decision: fence_plan.Decision) -> None:
        with self._condition:
            before, self._decision = self._decision, decision
            asked, asks = before.action != fence_plan.NOTHING, decision.action != fence_plan.NOTHING
            if asked and not asks:
                # The reports belong to the period without a lease. Discard them, and any that are still in flight.
                self._generation += 1
                self._reported, self._unreachable, self._done, self._trouble = {}, {}, FencingResult(), ""
            if _key(before) != _key(decision):
                self._condition.notify_all()

    def reported(self) -> tuple[PeerReport, ...]:
        with self._condition:
            return tuple(self._reported.values())

    def unreachable(self) -> dict[str, str]:
        """Return the error for each unreachable peer."""
        with self._condition:
            return dict(self._unreachable)

    def done(self) -> FencingResult:
        with self._condition:
            return self._done

    def trouble(self) -> tuple[str, ...]:
        with self._condition:
            return tuple(text for text in (self._trouble, self._done.waits) if text)

    def acknowledgers(self) -> frozenset[str]:
        """Return the semi-sync replicas in the local server's latest membership record."""
        with self._condition:
            return frozenset(m.server_uuid for m in self._members if m.acknowledges and m.server_uuid != self._own_uuid)

    # --- the threads -------------------------------------------------------------------------------------------------
    def is_current(self, decision: fence_plan.Decision) -> bool:
        """Return whether this decision is still the current one."""
        with self._condition:
            return not self._stopped and _key(self._decision) == _key(decision)

    def wait_for_work(self, within: float) -> Optional[fence_plan.Decision]:
        """Wait until there is local work: sessions to end, a fence to set, a restart, or a record to read."""

        def due() -> bool:
            decision = self._decision
            if decision.action in (fence_plan.END_SESSIONS, fence_plan.FENCE) or decision.is_demoted_and_silent:
                return True
            return decision.action == fence_plan.ASK_PEERS and decision.revision != self._revision

        with self._condition:
            self._condition.wait_for(lambda: self._stopped or due(), within)
            return self._decision if due() and not self._stopped else None

    def wait_for_question(self, within: float) -> Optional[tuple[int, tuple[Member, ...]]]:
        """Wait until the peers must be polled. Return a number for this period without a lease, and the peers."""

        def asks() -> bool:
            return self._decision.action != fence_plan.NOTHING

        with self._condition:
            self._condition.wait_for(lambda: self._stopped or asks(), within)
            return None if self._stopped or not asks() else (self._generation, self._peers())

    def _peers(self) -> tuple[Member, ...]:
        return tuple(m for m in self._members if m.server_uuid not in ("", self._own_uuid))

    def wait_for_change(self, of: fence_plan.Decision, within: float) -> None:
        """Wait until the decision changes, the timeout expires or the keeper stops."""
        if within > 0:
            with self._condition:
                self._condition.wait_for(lambda: self._stopped or _key(self._decision) != _key(of), within)

    def wait_for_other(self, question: tuple[int, tuple[Member, ...]], within: float) -> None:
        """Wait until this period without a lease ends, the peers change or the timeout expires."""
        if within > 0:
            with self._condition:
                self._condition.wait_for(lambda: self._stopped or (self._generation, self._peers()) != question, within)

    def put_row(self, own_uuid: str, revision: int, members: tuple[Member, ...]) -> None:
        with self._condition:
            self._own_uuid, self._revision, self._members = own_uuid, revision, members
            self._condition.notify_all()

    def put_report(self, generation: int, reported: PeerReport) -> None:
        with self._condition:
            if generation != self._generation:
                return
            before = self._reported.get(reported.name)
            if reported.receiver == OFF:
                since = before.off_since if before is not None and before.receiver == OFF else None
                reported = dataclasses.replace(reported, off_since=reported.asked_at if since is None else since)
            self._reported[reported.name] = reported
            self._unreachable.pop(reported.name, None)
            changed = before is None or dataclasses.replace(before, asked_at=reported.asked_at) != reported
        if changed:
            self._wake()

    def put_unreachable(self, generation: int, name: str, why: str) -> None:
        with self._condition:
            if generation == self._generation:
                self._unreachable[name] = why

    def put_done(self, decision: fence_plan.Decision, ended: int, refused: tuple[str, ...], waits: str) -> None:
        with self._condition:
            self._trouble = ""
            if self._decision.action != fence_plan.NOTHING and decision.action != fence_plan.NOTHING:
                self._done = FencingResult(self._done.ended + ended, refused or self._done.refused, waits)

    def put_error(self, text: str) -> None:
        with self._condition:
            self._trouble = text


def _key(decision: fence_plan.Decision) -> tuple[str, int, int]:
    """Return the part of a decision that the threads act on. Its text changes with every tick."""
    return decision.action, decision.term, decision.revision


class Fencer(Worker):
    """Ends sessions and takes the server offline, using a connection that is opened in advance."""

    def __init__(
        self,
        fencing_state: FencingState,
        open_session: Open,
        clock: Clock,
        spared: SparedAccounts,
        *,
        deadline: float,
        restart: Optional[Restart] = None,
    ) -> None:
        super().__init__("fencer", open_session, clock)
        self._restart = restart
        self.fencing_state = fencing_state
        self._spared = spared
        self._deadline = deadline
        self._killed: frozenset[int] = frozenset()

    def run(self) -> None:
        while not self.fencing_state.stopped:
            order = self.fencing_state.wait_for_work(KEEPALIVE_EVERY)
            if order is None:
                self.keep_alive()
                continue
            started = self._clock()
            self.execute_decision(order)
            interval = FENCE_AGAIN_AFTER if order.action == fence_plan.FENCE else END_AGAIN_AFTER
            self.fencing_state.wait_for_change(order, started + interval - self._clock())

    def keep_alive(self) -> None:
        """Keep the connection open, and read the list of peers before it is needed."""
        try:
            self._read_row(self.session())
        except HaError:
            # Not reported here: the observer polls the same server and reports its errors.
            self._session = None

    def execute_decision(self, order: fence_plan.Decision) -> None:
        """Execute the decision once. The loop repeats it for as long as it applies."""
        if self._restart is not None and order.is_demoted_and_silent:
            self._restart.silent((order.term, order.revision), self._clock())
        try:
            session = self.session()
            self._read_row(session)
            if order.action == fence_plan.ASK_PEERS:
                self.fencing_state.put_done(order, 0, (), "")
                return
            seen = read_local_status(session, self._clock(), within=self._deadline)
            if not fence_plan.still_holds(order, seen) or not self.fencing_state.is_current(order):
                return
            if order.action == fence_plan.END_SESSIONS:
                ended, refused = self._end_sessions(session, order)
                self.fencing_state.put_done(order, ended, refused, "")
            elif order.action == fence_plan.FENCE:
                waits = self._fence(session, seen.offline, seen.super_read_only)
                self.fencing_state.put_done(order, 0, (), waits)
                if self._restart is not None:
                    self._restart.fenced((order.term, order.revision), self._clock())
        except HaError as error:
            self.fencing_state.put_error(f"self-fencing: {error.message}")

    def _read_row(self, session: Session) -> None:
        """Read the registered members from the membership record.

        :raises HaError: ``term_row_not_understood``; see also ``Session.query``.
        """
        own = session.one("SELECT LOWER(@@GLOBAL.server_uuid) AS server_uuid", within=self._deadline)
        rows = schema.query_if_exists(session, schema.SELECT_TERM, within=self._deadline) or []
        try:
            term = schema.term_from_row(rows[0]) if rows else None
        except (KeyError, TypeError, ValueError) as error:
            raise HaError(
                "term_row_not_understood",
                f"cannot parse the latest membership record (revision {rows[0]['revision']}): {type(error).__name__}",
                evidence={"revision": rows[0]["revision"]},
                next_step="It was written manually. Run the playbook lossless.mysql_ha.site to write a new one.",
            ) from error
        self.fencing_state.put_row(
            str(own["server_uuid"]),
            term.revision if term else 0,
            tuple(dataclasses.replace(m, server_uuid=m.server_uuid.lower()) for m in term.members) if term else (),
        )

    def _end_sessions(self, session: Session, order: fence_plan.Decision) -> tuple[int, tuple[str, ...]]:
        """End application sessions. Return how many, and the accounts whose sessions the keeper may not end."""
        sessions = {
            client.id: client.user
            for client in client_sessions.clients(session, within=self._deadline, with_killed=False)
            if not self._spared.spares(client.user)
        }
        ended, refused = 0, set()
        for session_id, user in sessions.items():
            # If the lease is back, do not end another session.
            if not self.fencing_state.is_current(order):
                break
            outcome = client_sessions.end(session, session_id, within=self._deadline)
            if outcome == client_sessions.REFUSED:
                refused.add(user)
            if outcome == client_sessions.ENDED:
                # A blocked commit stays in the process list although its client is disconnected.
                ended += session_id not in self._killed
                self._killed |= {session_id}
        self._killed &= sessions.keys()
        return ended, tuple(sorted(refused))

    def _fence(self, session: Session, offline: bool, super_read_only: bool) -> str:
        """Set offline_mode, which never blocks, then super_read_only. Return why the latter failed, if it did."""
        if not offline:
            session.execute("SET GLOBAL offline_mode = ON", within=self._deadline)
        if super_read_only:
            return ""
        try:
            session.execute("SET GLOBAL super_read_only = ON", within=CLOSE_WITHIN)
        except StatementFailed as error:
            if error.errno != ER.LOCK_WAIT_TIMEOUT:
                raise
            return "cannot set super_read_only: commits are still waiting for an acknowledgement; restart mysqld"
        return ""


class Peer:
    """The connection to one peer, running one query at a time."""

    def __init__(self, member: Member, login: Callable[[], Login], clock: Clock, deadline: float) -> None:
        self.member = member
        self._login = login
        self._clock = clock
        self._deadline = deadline
        self._busy = threading.Lock()
        self._session: Optional[Session] = None

    def ask(self, fencing_state: FencingState, generation: int) -> None:
        if not self._busy.acquire(blocking=False):
            return  # the previous query has not timed out yet
        try:
            asked_at = self._clock()
            if self._session is None or not self._session.usable:
                member = self.member
                self._session = Session.connect(
                    member.name, member.host, member.port, self._login(), within=max(self._deadline, LOGIN_WITHIN)
                )
            fencing_state.put_report(generation, read_peer(self._session, self.member, asked_at, within=self._deadline))
        except HaError as error:
            fencing_state.put_unreachable(generation, self.member.name, error.message)
        finally:
            self._busy.release()

    def close(self) -> None:
        with self._busy:
            if self._session is not None:
                self._session.close()
            self._session = None


def read_peer(session: Session, member: Member, asked_at: float, *, within: float) -> PeerReport:
    """Read a peer's latest membership record and receiver state.

    :raises HaError: ``another_server`` if it is not the registered server; see also ``Session.query``.
    """
    if witness.is_witness(session):
        row = witness.as_replica_row(witness.execute(session, witness.STATUS, within=within))
    else:
        row = session.one(_PEER, within=within)
    if row["server_uuid"] != member.server_uuid:
        raise HaError(
            "another_server",
            f"{member.name}: the server that responds ({row['server_uuid']}) is not the registered one",
            evidence={"member": member.name, "expected": member.server_uuid, "seen": row["server_uuid"]},
            next_step="Check the member addresses, then run the playbook lossless.mysql_ha.site.",
        )
    receiver = str(row["receiver"] or OFF)
    return PeerReport(
        name=member.name,
        server_uuid=member.server_uuid,
        asked_at=asked_at,
        term=int(row["term"] or 0),
        revision=int(row["revision"] or 0),
        primary_uuid=str(row["primary_uuid"] or ""),
        proof=str(row["proof"] or ""),
        receiver=receiver if receiver in (ON, CONNECTING) else OFF,
        source_uuid=str(row["source_uuid"] or ""),
    )


class PeerPoller(threading.Thread):
    """Polls all peers in parallel, only while there is no lease."""

    def __init__(
        self, fencing_state: FencingState, login: Callable[[], Login], clock: Clock, *, deadline: float
    ) -> None:
        """Create the poller. ``login`` is called for each new connection."""
        super().__init__(name="asker", daemon=True)
        self.fencing_state = fencing_state
        self._login = login
        self._clock = clock
        self._deadline = deadline
        self._peers: dict[Member, Peer] = {}

    def run(self) -> None:
        period, since = -1, 0.0
        while not self.fencing_state.stopped:
            question = self.fencing_state.wait_for_question(KEEPALIVE_EVERY)
            if question is None:
                self._close_others(())
                continue
            generation, members = question
            started = self._clock()
            if generation != period:
                period, since = generation, started
            self.ask(generation, members)
            interval = FIRST_POLLS_EVERY if started - since < POLL_EVERY else POLL_EVERY
            self.fencing_state.wait_for_other(question, started + interval - self._clock())

    def ask(self, generation: int, members: tuple[Member, ...]) -> None:
        """Query each peer once. Reports are stored as they arrive; a slow peer is not waited for."""
        self._close_others(members)
        for member in members:
            self._peers.setdefault(member, Peer(member, self._login, self._clock, self._deadline))
        work = {
            peer.member.name: (lambda p=peer: p.ask(self.fencing_state, generation)) for peer in self._peers.values()
        }
        in_parallel(work, within=POLL_EVERY)

    def _close_others(self, members: tuple[Member, ...]) -> None:
        for member in set(self._peers) - set(members):
            self._peers.pop(member).close()
