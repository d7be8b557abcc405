# SPDX-License-Identifier: BSD-2-Clause
"""Asking all members at once, under one deadline.

The slowest member does not delay what is known of the others: after the deadline it counts as ``timed_out`` and its
late answer is dropped.
"""

from __future__ import annotations

import dataclasses
import functools
import time
from typing import Any, Mapping, Optional, Sequence

from ..errors import HaError
from ..server import keeper_report
from ..server.deadline import Deadline
from ..server.pool import Pool, in_parallel, no_answer
from ..server.read import read_log, read_state
from ..server.session import PROGRAM, ConnectFailed, Login, Session, StatementFailed
from ..server.state import TIMED_OUT, Answer, Member, NoAnswer, Observation, ServerState

LOG_WITHIN = 0.25
"""Seconds for what the binary log says of itself: it takes a fraction of one thousandth, unless somebody is writing."""


class Members(Pool):
    """A pool whose members can be asked for their state."""

    def __init__(
        self,
        members: Sequence[Member],
        login: Login,
        *,
        settings: Optional[Mapping[str, Any]] = None,
        connect_within: float = 1.0,
        program: str = PROGRAM,
        logins: Optional[Mapping[str, Login]] = None,
        logs: bool = True,
    ) -> None:
        """
        :param logs: whether ``observe`` also asks for the name and the filters of the binary log.
        """
        super().__init__(
            members, login, settings=settings, connect_within=connect_within, program=program, logins=logins
        )
        self._asks_logs = logs
        self._logs: dict[str, tuple[Session, str, Mapping[str, str]]] = {}

    def observe(self, names: Optional[Sequence[str]] = None, *, within: float = 2.0) -> Observation:
        """Ask the members, all or those named, for their state."""
        asked = [m.name for m in self.members] if names is None else list(names)
        started = time.monotonic()
        deadline = Deadline(within)
        wall = time.time()

        def ask(name: str) -> Answer:
            asked_at = time.monotonic()
            try:
                session = self.session(name)
                state = read_state(session, within=deadline.left)
                if self._asks_logs:
                    state = self._with_log(session, state, started + within - time.monotonic())
                # Connecting is part of the answer.
                return dataclasses.replace(state, asked_at=asked_at)
            except (ConnectFailed, StatementFailed) as error:
                return no_answer(name, error, asked_at)

        outcome = in_parallel({name: functools.partial(ask, name) for name in asked}, within=within)
        ended = time.monotonic()
        answers: dict[str, Answer] = {}
        for name, answer in outcome.items():
            if isinstance(answer, HaError):
                raise answer
            if answer is None:
                member = self.member(name)
                said = f"{name} ({member.host}:{member.port}): no answer within {within:g} s"
                answer = NoAnswer(name, TIMED_OUT, said, asked_at=started, answered_at=ended)
            answers[name] = answer
        return Observation(
            members=tuple(m for m in self.members if m.name in answers),
            answers=answers,
            started=started,
            wall=wall,
            elapsed=ended - started,
        )

    def keeper_reports(self, observation: Observation, *, within: float = 2.0) -> keeper_report.Reports:
        """Read the keepers' reports from the members that answered. One that fails now is left out."""

        def ask(name: str) -> tuple[Optional[tuple[keeper_report.Problem, ...]]]:
            return (keeper_report.read(self.session(name), within=within),)

        outcome = in_parallel({name: functools.partial(ask, name) for name in observation.states}, within=within)
        return {name: answer[0] for name, answer in outcome.items() if isinstance(answer, tuple)}

    def _with_log(self, session: Session, state: ServerState, left: float) -> ServerState:
        """Add what is known of the binary log: asked once for each connection, and where nothing can come of it.

        The question may wait for a commit that waits, or for a large one, and then costs the connection: so not one
        that holds a lock, and never the rest of the answer.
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
