# SPDX-License-Identifier: BSD-2-Clause
"""Drain a primary before a switchover: end its client sessions between their transactions."""

from __future__ import annotations

import time
from typing import Callable, Collection, Protocol

from ..server import client_sessions
from ..server.deadline import Deadline
from ..server.session import Session
from . import activity, plan
from .gate import WriteGate
from .plan import Activity

Peer = tuple[str, int]

_POLL_EVERY = 0.002
_REPLY_SECONDS = 0.15
"""Seconds in which a COMMIT that has released its locks is expected to reply."""
_SINGLE_STEPS = 10
"""For so many rounds, the gate closes again at once. Then it stays open, so that long transactions get through."""
_OPEN_SECONDS = 0.01
_NAMED = 5


class Endpoints(Protocol):
    """The ways by which clients reach this server only while it is the primary."""

    def peers(self) -> Collection[Peer]: ...

    def hold(self, seconds: float) -> None: ...

    def admit(self) -> None: ...


class Drain:
    """One drain. ``limit``: seconds for the running transactions. The methods raise ``HaError``."""

    def __init__(self, session: Session, connect: Callable[[], Session], endpoints: Endpoints, limit: float) -> None:
        """Prepare it, without affecting a client: find the persistent sessions, which outlast a request."""
        self._session, self._endpoints, self._limit = session, endpoints, limit
        self._request_seconds = limit / 4
        self._peers = endpoints.peers()
        self._ended: set[int] = set()
        self._interrupted: set[int] = set()
        self._persistent = {each.thread for each in self._clients()}
        if self._persistent:
            time.sleep(self._request_seconds)
        self._gate = WriteGate(session, connect, limit)

    def run(self) -> str:
        """Hold new connections and end the sessions. Return a note on those that did not finish in time."""
        # The switchover has the same limit for making the server read-only.
        self._endpoints.hold(self._request_seconds + 2 * self._limit + 1)
        requests = Deadline(self._request_seconds)
        self._peers = self._endpoints.peers()
        requests.wait_until(lambda: all(each.thread in self._persistent for each in self._clients()), 0.005)
        try:
            unfinished = self._end_sessions(requests) if self._clients() else []
        finally:
            self._gate.remove()
        if not unfinished:
            return ""
        return f"{len(unfinished)} sessions did not finish in time: {', '.join(map(str, unfinished[:_NAMED]))}"

    def close(self) -> None:
        self._gate.remove()
        self._endpoints.admit()

    def _clients(self) -> list[Activity]:
        found = activity.read(self._session)
        return [each for each in found if (each.address, each.port) in self._peers and each.id not in self._ended]

    def _end_sessions(self, requests: Deadline) -> list[Activity]:
        began, replies, steps = time.monotonic(), Deadline(_REPLY_SECONDS), 0
        unfinished: list[Activity] = []
        had_turn: set[int] = set()
        while True:
            self._gate.close()
            clients, elapsed = self._clients(), time.monotonic() - began
            due = [
                each
                for each in clients
                if plan.ends_on_primary(each, elapsed, self._limit, had_turn=each.id in had_turn)
            ]
            for client in due:
                self._end(client)
            unfinished += [each for each in due if each.writes]
            had_turn |= {each.id for each in clients if each.writes}
            left = [each for each in clients if each.id not in self._ended]
            if any(each.writes or each.at_gate for each in left):
                replies.restart()
            only_readers = replies.over and requests.over and elapsed >= plan.PRIMARY_PATIENCE
            if not left or only_readers or elapsed >= self._limit:
                for client in left if only_readers else ():
                    self._end(client)
                return unfinished + left
            # A killed statement must have left the gate before it opens.
            if not due and any(each.at_gate for each in left):
                self._gate.open()
                had_turn |= {each.id for each in left if each.at_gate}
                steps += elapsed >= plan.PRIMARY_PATIENCE
                time.sleep(_OPEN_SECONDS if steps > _SINGLE_STEPS else 0.0)
            else:
                time.sleep(_POLL_EVERY)

    def _end(self, client: Activity) -> None:
        """End a session. An autocommit statement first gets error 1317: a lost connection would hide its outcome."""
        first = client.at_gate and client.id not in self._interrupted and activity.autocommits(self._session, client)
        client_sessions.end(self._session, client.id, within=activity.WITHIN, only_statement=first)
        (self._interrupted if first else self._ended).add(client.id)
