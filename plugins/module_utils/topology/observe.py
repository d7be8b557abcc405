# SPDX-License-Identifier: BSD-2-Clause
"""Parallel polling of all members under one deadline.

A slow member does not delay the results of the others: at the deadline it counts as ``timed_out``, and its late
response is discarded.
"""

from __future__ import annotations

import dataclasses
import functools
import time
from typing import Any, Mapping, Optional, Sequence

from ..errors import HaError
from ..server import keeper_report, witness
from ..server.deadline import Deadline
from ..server.pool import Pool, in_parallel, no_answer
from ..server.read import read_log, read_state
from ..server.session import ConnectFailed, Login, Session, StatementFailed
from ..server.state import TIMED_OUT, Answer, Member, NoAnswer, Observation, ServerState

LOG_WITHIN = 0.25
"""Timeout in seconds for the binlog status query. It takes under a millisecond unless the binlog is being written."""
_SIDECAR_SHARE = 0.8
"""The part of a poll's remaining time in which a sidecar witness must respond."""


class Members(Pool):
    """A connection pool that can read the state of its members."""

    def __init__(
        self,
        members: Sequence[Member],
        login: Login,
        *,
        logs: bool = True,
        witnesses: bool = False,
        **pool_options: Any,
    ) -> None:
        """Create the connection pool, and choose what each poll reads.

        :param logs: whether ``observe`` also reads the binlog name and filters.
        :param witnesses: whether it also reads the witnesses of the membership record. Few accounts may do that.
        """
        super().__init__(members, login, **pool_options)
        self._reads_logs = logs
        self._logs: dict[str, tuple[Session, str, Mapping[str, str]]] = {}
        self._reads_witnesses = witnesses
        self._sidecar_ports: dict[str, int] = {}
        self._former_sidecar_ports: dict[str, int] = {}
        self._sidecars: dict[str, Session] = {}
        self._last_read: dict[str, ServerState] = {}

    def as_source(self, member: Member, user: str) -> Member:
        """Return the member with the ``replication_port`` that this user is to use, by the state last read from it."""
        state = self._last_read.get(member.name)
        return state.as_source(member, user) if state else member

    def sidecar(self, name: str) -> Optional[Session]:
        """Return the connection to a member's sidecar witness; None if it had none when its state was last read.

        :raises ConnectFailed: if no connection can be opened.
        """
        port, session = self._sidecar_ports.get(name), self._sidecars.get(name)
        if not port:
            return None
        if session is None or not session.usable:
            host, label = self.member(name).host, f"the sidecar witness of {name}"
            session = Session.connect(label, host, port, self.login, within=self._connect_within, program=self._program)
            self._sidecars[name] = session
        self._require_not_aborted(name)
        return session

    def add_former_sidecars(self, observation: Observation) -> bool:
        """From now on, also read the sidecars of servers that lost their data. Return whether that adds one.

        Such a server has no record that names its sidecar, which may have survived and still be acknowledging.
        """
        known = len(self._former_sidecar_ports)
        for member in observation.term.members if observation.term else ():
            state = observation.states.get(member.name)
            if member.sidecar_port and state and state.own_entry is None and state.sidecar is None:
                self._former_sidecar_ports[member.name] = member.sidecar_port
        return len(self._former_sidecar_ports) > known

    def read(self, name: str, *, within: float) -> ServerState:
        """Read one member's state, with that of its sidecar witness.

        :raises ConnectFailed, StatementFailed: the member itself is unreachable.
        """
        ends = time.monotonic() + within
        return self._with_sidecar(name, read_state(self.session(name), within=within), ends)

    def _with_sidecar(self, name: str, state: ServerState, ends: float) -> ServerState:
        entry = state.own_entry
        if not self._reads_witnesses or state.witness:
            return state
        recorded = entry.sidecar_port if entry else self._former_sidecar_ports.get(name, 0)
        self._sidecar_ports[name] = self.member(name).sidecar_port or recorded
        if not self._sidecar_ports[name]:
            return state
        asked_at = time.monotonic()
        # A sidecar that hangs must not make its server look unreachable.
        within = max(ends - asked_at, 0.0) * _SIDECAR_SHARE

        def read() -> Optional[ServerState]:
            sidecar = self.sidecar(name)
            return witness.read_state(sidecar, within=within) if sidecar else None

        found = in_parallel({name: read}, within=within)[name]
        if isinstance(found, ServerState):
            return witness.with_sidecar(state, dataclasses.replace(found, name=name))
        if isinstance(found, (ConnectFailed, StatementFailed)):
            return witness.with_sidecar(state, no_answer(name, found, asked_at))
        message = f"the sidecar witness of {name}: no response within {within:.1f} s"
        return witness.with_sidecar(state, NoAnswer(name, TIMED_OUT, message, 0, asked_at, time.monotonic()))

    def abort(self) -> None:
        super().abort()
        for session in list(self._sidecars.values()):
            session.abort()

    def close(self) -> None:
        super().close()
        while self._sidecars:
            self._sidecars.popitem()[1].close()

    def observe(self, names: Optional[Sequence[str]] = None, *, within: float = 2.0) -> Observation:
        """Read the state of all members, or of the named ones."""
        observation = self._observe([m.name for m in self.members] if names is None else list(names), within)
        if names is not None or not self._reads_witnesses or observation.term is None:
            return observation
        known = len(self.members)
        if not self.add(observation.term.witnesses):
            return observation
        more = self._observe([m.name for m in self.members[known:]], within)
        return dataclasses.replace(observation, members=self.members, answers={**observation.answers, **more.answers})

    def _observe(self, selected: Sequence[str], within: float) -> Observation:
        started = time.monotonic()
        deadline = Deadline(within)
        wall = time.time()

        def query(name: str) -> Answer:
            asked_at = time.monotonic()
            try:
                session = self.session(name)
                state = self._last_read[name] = read_state(session, within=deadline.left)
                if self._reads_logs and not state.witness:
                    state = self._with_log(session, state, started + within - time.monotonic())
                state = self._with_sidecar(name, state, started + within)
                # The response time includes connecting.
                return dataclasses.replace(state, asked_at=asked_at)
            except (ConnectFailed, StatementFailed) as error:
                return no_answer(name, error, asked_at)

        outcome = in_parallel({name: functools.partial(query, name) for name in selected}, within=within)
        ended = time.monotonic()
        answers: dict[str, Answer] = {}
        for name, answer in outcome.items():
            if isinstance(answer, HaError):
                raise answer
            if answer is None:
                member = self.member(name)
                message = f"{name} ({member.host}:{member.port}): no response within {within:g} s"
                answer = NoAnswer(name, TIMED_OUT, message, asked_at=started, answered_at=ended)
            answers[name] = answer
        return Observation(
            members=tuple(m for m in self.members if m.name in answers),
            answers=answers,
            started=started,
            wall=wall,
            elapsed=ended - started,
        )

    def keeper_reports(self, observation: Observation, *, within: float = 2.0) -> keeper_report.Reports:
        """Read the keepers' reports from the reachable members, omitting any member whose query fails."""
        servers = list(observation.database_servers)
        outcome = self.on_each(servers, lambda each: (keeper_report.read(each, within=within),), within=within)
        return {name: answer[0] for name, answer in outcome.items() if isinstance(answer, tuple)}

    def _with_log(self, session: Session, state: ServerState, left: float) -> ServerState:
        """Add the binlog name and filters to the state. Query them once per connection, and only when that is safe.

        The query can block behind a waiting or large commit, and its timeout closes the connection. It is therefore
        never sent on a connection that holds a lock, and its failure never discards the rest of the state.
        """
        known = self._logs.get(session.name)
        if known is None or known[0] is not session:
            if session.name in self._pinned or state.semi_sync.wait_sessions or left < LOG_WITHIN:
                return state
            try:
                known = (session, *read_log(session, within=LOG_WITHIN))
            except StatementFailed:
                return state
            self._logs[session.name] = known
        return dataclasses.replace(state, binary_log=known[1], settings={**state.settings, **known[2]})
