# SPDX-License-Identifier: BSD-2-Clause
"""Threads that poll the semi-sync replicas for the lease, so that no other thread ever waits for a replica.

``LocalReader`` reads the registered replicas and the semi-sync state from the local server. One ``ReplicaPoller`` for
each semi-sync replica keeps a connection open, pings it every few seconds, and queries it only while a heartbeat is
overdue. Each query also leaves the local server's semi-sync state on the replica as an out-of-band heartbeat
(``server/out_of_band_heartbeat.py``). The threads store their results in ``QuorumState`` for the loop; ``lease_quorum``
evaluates them.
"""

from __future__ import annotations

import collections
import dataclasses
import threading
from typing import Any, Callable, Mapping, Optional

from ..errors import HaError
from ..server import out_of_band_heartbeat, schema, witness
from ..server.session import Session, get_dialect
from ..server.state import OFF, Member, OutOfBandHeartbeat, TermRow
from .foreign_ack import AcknowledgerGuard
from .heartbeat import Clock, Open, SharedState, Worker
from .lease_quorum import Answer, Confirmation, LocalSemiSync, Membership, confirmation, track_relay_growth

POLL_EVERY = 0.25
PING_EVERY = 3.0
_CLOCK_READINGS = 16
"""Readings of a replica's clock to keep. An out-of-band heartbeat with an older one would no longer be fresh."""

SETTINGS: Mapping[str, Any] = {"wait_timeout": 4 * 3600}
"""Session settings on the semi-sync replicas. An out-of-band heartbeat lives as long as its connection. It must
 survive the hours that replacing a lost primary may take, but a dead host's sessions must not stay forever.
"""

_RELAY_BYTES = """SELECT SUM_NUMBER_OF_BYTES_WRITE FROM performance_schema.file_summary_by_event_name
    WHERE EVENT_NAME = 'wait/io/file/sql/relaylog'"""
REPLICA_QUERY = f"""SELECT LOWER(@@GLOBAL.server_uuid) AS server_uuid, UNIX_TIMESTAMP(NOW(6)) AS clock,
    (@@GLOBAL.rpl_semi_sync_replica_enabled OR {witness.SIDECAR_ACKNOWLEDGES}) AS acknowledges,
    c.SERVICE_STATE AS receiver, LOWER(c.SOURCE_UUID) AS source_uuid,
    UNIX_TIMESTAMP(GREATEST(c.LAST_HEARTBEAT_TIMESTAMP, c.LAST_QUEUED_TRANSACTION_END_QUEUE_TIMESTAMP)) AS heard_at,
    IF(c.QUEUEING_TRANSACTION = '', 0, UNIX_TIMESTAMP(c.QUEUEING_TRANSACTION_START_QUEUE_TIMESTAMP)) AS queueing_since,
    IF(c.QUEUEING_TRANSACTION = '', 0, ({_RELAY_BYTES})) AS relay_bytes,
    t.revision, t.term, LOWER(t.primary_uuid) AS primary_uuid
    FROM (SELECT 1) one LEFT JOIN
    (SELECT revision, term, primary_uuid FROM {schema.SCHEMA}.term ORDER BY revision DESC LIMIT 1) t ON TRUE
    LEFT JOIN performance_schema.replication_connection_status c ON c.CHANNEL_NAME = ''"""

# A replica stores its UUID in a user variable of its binlog dump session.
SENDING = """SELECT LOWER(v.VARIABLE_VALUE) AS replica FROM performance_schema.threads t
    STRAIGHT_JOIN performance_schema.user_variables_by_thread v
        ON v.THREAD_ID = t.THREAD_ID AND v.VARIABLE_NAME = 'replica_uuid'
    WHERE t.PROCESSLIST_COMMAND LIKE 'Binlog Dump%' AND t.PROCESSLIST_STATE LIKE 'Sending binlog event%'"""


class QuorumState(SharedState):
    """State shared between the loop and the polling threads: the loop's requests and the replicas' answers."""

    def __init__(self, wake: Callable[[], None], heartbeat_interval: float = 2 * POLL_EVERY) -> None:
        super().__init__(wake)
        self._poll_every = min(POLL_EVERY, heartbeat_interval / 2)
        self._serving = self._asking = False
        self._row: Optional[TermRow] = None
        self._server_uuid = ""
        self._revision = self._sequence = 0
        self._own: Optional[LocalSemiSync] = None
        self._answers: dict[str, Answer] = {}
        self._unreachable: dict[str, str] = {}

    # --- the loop ----------------------------------------------------------------------------------------------------
    def order(self, *, serving: Optional[bool], asking: bool, revision: int = 0, sequence: int = 0) -> None:
        """Set what the polling threads should do.

        :param serving: the local server is primary, so connections to its semi-sync replicas must stay open. ``None``
            keeps the previous value: the server is unreachable, and its out-of-band heartbeats must stay in place.
        :param asking: its heartbeat is overdue.
        :param revision: the revision of its current membership record.
        """
        with self._condition:
            request = (self._serving if serving is None else serving, asking)
            changed_request = request != (self._serving, self._asking)
            self._serving, self._asking = request
            self._revision, self._sequence = revision, sequence
            if changed_request:
                self._condition.notify_all()

    def confirmation(self, term: Optional[int], revision: int) -> Optional[Confirmation]:
        """Return the replicas' confirmation, if they were polled under this membership record."""
        with self._condition:
            row, own, answers = self._row, self._own, tuple(self._answers.values())
            server_uuid = self._server_uuid
        if row is None or own is None or (row.term, row.revision) != (term, revision):
            return None
        uuids = frozenset(m.server_uuid for m in row.acknowledgers)
        return confirmation(Membership(server_uuid, row.term, row.revision, row.k, uuids), own, answers)

    def last_answers(self) -> dict[str, str]:
        """Return each semi-sync replica's last answer, or the reason why it gave none, for the status file."""
        with self._condition:
            return {**{a.name: f"receiver {a.receiver}" for a in self._answers.values()}, **self._unreachable}

    # --- the threads -------------------------------------------------------------------------------------------------
    def wait(self, known: tuple[bool, bool], since_last: float) -> tuple[bool, bool]:
        """Wait until the next query or ping is due, or until the loop's request differs from ``known``.

        :returns: whether the local server is primary, and whether to query its semi-sync replicas.
        """
        interval = self._poll_every if known[1] else PING_EVERY
        with self._condition:
            self._condition.wait_for(
                lambda: self._stopped or (self._serving, self._asking) != known, max(interval - since_last, 0.0)
            )
            return self._serving, self._asking

    def put_row(self, server_uuid: str, row: Optional[TermRow]) -> None:
        with self._condition:
            changed = row is None or self._row is None or row.revision != self._row.revision
            self._server_uuid, self._row = server_uuid, row
            if changed:
                self._answers, self._unreachable = {}, {}

    def row(self) -> Optional[TermRow]:
        """Return the membership record, if it is still the current one."""
        with self._condition:
            return self._row if self._row is not None and self._row.revision == self._revision else None

    def members(self) -> tuple[Member, ...]:
        """Return the replicas to connect to: none, unless the local membership record names this server as primary."""
        with self._condition:
            row = self._row
            if not self._serving or self._stopped or row is None or row.primary_uuid != self._server_uuid:
                return ()
            return row.acknowledgers

    def put_own(self, own: LocalSemiSync) -> None:
        with self._condition:
            self._own = dataclasses.replace(own, heartbeat=dataclasses.replace(own.heartbeat, sequence=self._sequence))

    def own(self) -> Optional[LocalSemiSync]:
        with self._condition:
            return self._own

    def put_answer(self, answer: Answer) -> None:
        with self._condition:
            self._answers[answer.server_uuid] = track_relay_growth(self._answers.get(answer.server_uuid), answer)
            self._unreachable.pop(answer.name, None)
        self._wake()

    def put_reachable(self, name: str) -> None:
        with self._condition:
            self._unreachable.pop(name, None)

    def put_unreachable(self, name: str, why: str) -> None:
        with self._condition:
            self._unreachable[name] = why


class LocalReader(Worker):
    """Reads the local membership record and semi-sync state, and keeps one thread for each semi-sync replica."""

    def __init__(
        self,
        quorum: QuorumState,
        open_session: Open,
        connect: Callable[[Member], Session],
        clock: Clock,
        guard: Optional[AcknowledgerGuard] = None,
    ) -> None:
        super().__init__("witnesses", open_session, clock)
        self.quorum = quorum
        self._connect = connect
        self._guard = guard or AcknowledgerGuard(clock, lambda _line: None)
        self._pollers: dict[Member, ReplicaPoller] = {}

    def run(self) -> None:
        known, started = (False, False), self._clock()
        while not self.quorum.stopped:
            known = self.quorum.wait(known, self._clock() - started)
            started = self._clock()
            self.read(known[1])
            self.sync_threads()

    def read(self, asked: bool) -> None:
        """Poll the local server once. Connection errors are left for the observer to report."""
        try:
            session = self.session()
            row = self.quorum.row() if asked else None
            if row is None:
                row = read_row(session, self.quorum)
            if asked and row is not None:
                self.quorum.put_own(read_own(session, row, self._guard, self._clock))
        except HaError:
            if self._session is not None and not self._session.usable:
                self._session = None

    def sync_threads(self) -> None:
        """Start a thread for each registered semi-sync replica, and stop all others."""
        members = self.quorum.members()
        for member in set(self._pollers) - set(members):
            self._pollers.pop(member).leave()
        for member in members:
            if member not in self._pollers:
                self._pollers[member] = ReplicaPoller(self.quorum, member, self._connect, self._clock)
                self._pollers[member].start()


def read_row(session: Session, quorum: QuorumState, *, within: float = 1.0) -> Optional[TermRow]:
    """Read the local server's current membership record, store it in the shared state and return it."""
    own = session.one("SELECT LOWER(@@GLOBAL.server_uuid) AS server_uuid", within=within)
    row = session.one(schema.SELECT_TERM, within=within)
    try:
        term = _in_lower_case(schema.term_from_row(row)) if row else None
    except (KeyError, TypeError, ValueError):
        term = None  # edited manually; ``fencing`` reports that
    quorum.put_row(str(own["server_uuid"]), term)
    return term


def _in_lower_case(row: TermRow) -> TermRow:
    members = tuple(dataclasses.replace(m, server_uuid=m.server_uuid.lower()) for m in row.members)
    return dataclasses.replace(row, primary_uuid=row.primary_uuid.lower(), members=members)


def read_own(
    session: Session, term: TermRow, guard: AcknowledgerGuard, clock: Clock, *, within: float = 1.0
) -> LocalSemiSync:
    """Return the local server's semi-sync state, and the replicas that it is sending an event to."""
    asked_at = clock()
    heartbeat = out_of_band_heartbeat.read_current(session, term.term, within=within)
    clients = guard.out_of_band_clients(session, heartbeat.clients, term, within=within)
    sending = frozenset(str(row["replica"]) for row in session.query(SENDING, within=within))
    return LocalSemiSync(asked_at, dataclasses.replace(heartbeat, clients=clients), sending)


class ReplicaPoller(threading.Thread):
    """The connection to one semi-sync replica. A replica that hangs blocks only this thread."""

    def __init__(
        self,
        quorum: QuorumState,
        member: Member,
        connect: Callable[[Member], Session],
        clock: Clock,
        *,
        within: float = 1.0,
    ) -> None:
        super().__init__(name=f"witness-{member.name}", daemon=True)
        self.quorum = quorum
        self.member = member
        self._connect = connect
        self._clock = clock
        self._within = within
        self._session: Optional[Session] = None
        self._left = threading.Event()
        self._replica_clock: collections.deque[tuple[float, float]] = collections.deque(maxlen=_CLOCK_READINGS)
        """Its last readings, each with the local time at which it had arrived."""
        self._last_sent: Optional[OutOfBandHeartbeat] = None

    def leave(self) -> None:
        """Make the thread close its connection and exit, because the server is no longer our semi-sync replica."""
        self._left.set()

    def run(self) -> None:
        known, started = (True, False), self._clock() - PING_EVERY
        while not (self._left.is_set() or self.quorum.stopped):
            known = self.quorum.wait(known, self._clock() - started)
            started = self._clock()
            self.poll(known[1])
        if self._session is not None:
            self._session.close()

    def poll(self, asked: bool) -> None:
        """Query the replica once, or send a keepalive if no query is needed."""
        try:
            if self._session is None or not self._session.usable:
                self._session = None
                self._replica_clock.clear()
                self._session = self._connect(self.member)
                if self._last_sent is not None:
                    # The out-of-band heartbeat was lost with the old connection. It is still valid with its original
                    # timestamp.
                    out_of_band_heartbeat.publish_heartbeat(self._session, self._last_sent, within=self._within)
            if asked:
                self.ask(self._session)
            else:
                self._session.execute("DO 0", within=self._within)
                self.quorum.put_reachable(self.member.name)
        except HaError as error:
            self.quorum.put_unreachable(self.member.name, error.message)

    def ask(self, session: Session) -> None:
        """Send the out-of-band heartbeat, then query the replica's receiver."""
        own = self.quorum.own()
        # The timestamp must be from before the state was read; see ``server/out_of_band_heartbeat.py``. The last
        # reading often is not, because ``LocalReader`` runs in step with this thread.
        earlier = [reading for reading, arrived_at in self._replica_clock if own and arrived_at <= own.asked_at]
        if own is not None and earlier:
            self._last_sent = OutOfBandHeartbeat(own.heartbeat, earlier[-1])
            out_of_band_heartbeat.publish_heartbeat(session, self._last_sent, within=self._within)
        if witness.is_witness(session):
            asked_at = self._clock()
            row = witness.as_replica_row(witness.execute(session, witness.STATUS, within=self._within))
        else:
            question = get_dialect(session, within=self._within).semi_sync_variable(REPLICA_QUERY)
            asked_at = self._clock()
            row = session.one(question, within=self._within)
        if row["server_uuid"] != self.member.server_uuid:
            self.quorum.put_unreachable(
                self.member.name, f"a different server responds at its address ({row['server_uuid']})"
            )
            return
        answer = read_answer(row, self.member, asked_at)
        self._replica_clock.append((answer.clock, self._clock()))
        self.quorum.put_answer(answer)


def read_answer(row: Mapping[str, Any], member: Member, asked_at: float) -> Answer:
    """Convert a result row of ``REPLICA_QUERY``."""
    return Answer(
        name=member.name,
        server_uuid=member.server_uuid,
        asked_at=asked_at,
        receiver=str(row["receiver"] or OFF),
        source_uuid=str(row["source_uuid"] or ""),
        acknowledges=bool(row["acknowledges"]),
        clock=float(row["clock"]),
        heard_at=float(row["heard_at"] or 0.0),
        queueing_since=float(row["queueing_since"] or 0.0),
        relay_bytes=int(row["relay_bytes"] or 0),
        term=int(row["term"] or 0),
        revision=int(row["revision"] or 0),
        primary_uuid=str(row["primary_uuid"] or ""),
    )
