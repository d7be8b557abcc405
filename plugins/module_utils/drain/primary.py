# SPDX-License-Identifier: BSD-2-Clause
"""Drain a primary before a switchover: end its client sessions between their transactions."""

from __future__ import annotations

import time
from typing import Callable, Collection, Protocol

from ..server import client_sessions
from ..server.deadline import Deadline
from ..server.session import Session
from . import activity, plan
from .activity import Peer
from .gate import WriteGate
from .plan import Activity

_POLL_EVERY = 0.002
_REPLY_SECONDS = 0.15
"""Seconds in which a COMMIT that has released its locks is expected to reply."""
_SINGLE_STEPS = 10
"""After so many rounds that ended no session, the gate stays open a little, for transactions of many statements."""
_OPEN_SECONDS = 0.003
_NAMED = 5


class Endpoints(Protocol):
    """The ways by which clients reach this server only while it is the primary."""

    def peers(self) -> Collection[Peer]: ...

    def hold(self, seconds: float) -> None: ...

    def admit(self) -> None: ...


class Drain:
    """One drain. ``limit``: seconds for the running transactions. The methods raise ``HaError``."""

    def __init__(self, session: Session, connect: Callable[[], Session], endpoints: Endpoints, limit: float) -> None:
        """Prepare the drain without affecting any client: find the persistent sessions, which outlast a request."""
        self._session, self._endpoints, self._limit = session, endpoints, limit
        self._request_seconds = limit / 4
        self._routed = endpoints.peers()
        self._remaining: set[int] = set()
        self._ended: set[int] = set()
        self._interrupted: set[int] = set()
        self._persistent = self._routed_threads()
        if self._persistent:
            time.sleep(self._request_seconds)
        self._gate = WriteGate(session, connect, limit)

    def run(self) -> str:
        """Hold new connections and end the sessions. Return a note on those that did not finish in time."""
        # The switchover has the same limit for making the server read-only.
        self._endpoints.hold(self._request_seconds + 2 * self._limit + 1)
        requests = Deadline(self._request_seconds)
        self._routed = self._endpoints.peers()
        self._remaining = self._routed_threads()
        recent = self._remaining - self._persistent
        requests.wait_until(lambda: not activity.read(self._session, recent), 0.01)
        try:
            unfinished = self._end_sessions(requests) if self._routed else []
        finally:
            self._gate.remove()
        if not unfinished:
            return ""
        return f"sessions that did not finish in time ({len(unfinished)}): {', '.join(map(str, unfinished[:_NAMED]))}"

    def close(self) -> None:
        self._gate.remove()
        self._endpoints.admit()

    def _routed_threads(self) -> set[int]:
        return {thread for thread, peer in activity.read_peers(self._session) if peer in self._routed} - self._ended

    def _end_sessions(self, requests: Deadline) -> list[Activity]:
        began, replies, steps = time.monotonic(), Deadline(_REPLY_SECONDS), 0
        unfinished: list[Activity] = []
        had_turn: set[int] = set()
        while True:
            self._gate.close()
            clients, elapsed = activity.read(self._session, self._remaining), time.monotonic() - began
            due = [
                each
                for each in clients
                if plan.ends_on_primary(each, elapsed, self._limit, had_turn=each.id in had_turn)
            ]
            for client in due:
                self._end(client)
            unfinished += [each for each in due if each.writes and each.thread in self._ended]
            had_turn |= {each.id for each in clients if each.writes}
            left = [each for each in clients if each.thread in self._remaining]
            if not left:
                # mysqld may have accepted a connection late.
                self._remaining = self._routed_threads()
                left = activity.read(self._session, self._remaining)
                replies.restart()
            if any(each.writes or each.at_gate for each in left):
                replies.restart()
            only_readers = replies.over and requests.over and elapsed >= plan.PRIMARY_PATIENCE
            if not left or only_readers or elapsed >= self._limit:
                for client in left if only_readers else ():
                    client_sessions.end(self._session, client.id, within=activity.WITHIN)
                return unfinished + left
            steps = 0 if due else steps
            if any(each.at_gate for each in left):
                self._gate.open()
                had_turn |= {each.id for each in left if each.at_gate}
                steps += elapsed >= plan.PRIMARY_PATIENCE
                time.sleep(_OPEN_SECONDS if steps > _SINGLE_STEPS else 0.0)
            else:
                time.sleep(_POLL_EVERY)

    def _end(self, client: Activity) -> None:
        """End a session. An autocommit statement first gets error 1317: a lost connection would hide its outcome."""
        if client.at_gate and client.id not in self._interrupted and activity.autocommits(self._session, client):
            client_sessions.end(self._session, client.id, within=activity.WITHIN, only_statement=True)
            self._interrupted.add(client.id)
        elif activity.end_if_unchanged(self._session, client):
            self._remaining.remove(client.thread)
            self._ended.add(client.thread)
