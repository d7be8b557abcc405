# SPDX-License-Identifier: BSD-2-Clause
"""Watch, on a primary, for the forced promotion of another server.

A failover ends the lease by taking the primary's replicas away. A forced promotion cannot reach them, so the old
primary may go on committing, and only the term of a peer shows that it must stop.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import functools
import threading
from typing import Callable, Optional

from ..errors import HaError
from ..files import forced_term
from ..server.pool import in_background
from ..server.session import Session
from ..server.state import Member, TermRow, database_servers
from ..topology.lineage import was_forced_since
from .fencing import read_peer
from .heartbeat import Clock, LocalState, Open, Worker
from .missed_failover import read_term
from .replica import QUERY_TIMEOUT

POLL_EVERY = 1.0


class TermWatch(Worker):
    """Polls each peer in its own thread, so that one that is unreachable does not delay the others."""

    def __init__(
        self,
        local_state: LocalState,
        open_session: Open,
        connect: Callable[[Member], Session],
        clock: Clock,
        directory: str,
    ) -> None:
        super().__init__("term-watch", open_session, clock)
        self._local_state, self._connect = local_state, connect
        self._directory, self._storing = directory, threading.Lock()
        self._record: Optional[TermRow] = None
        self._watches: dict[Member, concurrent.futures.Future[None]] = {}

    def run(self) -> None:
        while not self._local_state.wait_for_stop(POLL_EVERY / 4):
            # The observer and the fencer read the same record, and report the errors.
            with contextlib.suppress(HaError, KeyError, TypeError, ValueError):
                self.update()

    def update(self) -> None:
        """Follow the local membership record. A restarted primary watches before it becomes writable."""
        seen = self._local_state.read()[0]
        if seen and seen.term and (stored := forced_term.read(self._directory, seen.server_uuid, seen.term)):
            self._remember(seen.server_uuid, seen.term, stored)
        if seen is None or seen.primary_uuid != seen.server_uuid:
            self._record = None
        elif self._record is None or self._record.revision != seen.revision:
            self._record = read_term(self.session())
        self._watches = {peer: each for peer, each in self._watches.items() if not each.done()}
        for peer in database_servers(self._record.members) if self._record else ():
            if peer not in self._watches and seen and peer.server_uuid != seen.server_uuid:
                self._watches[peer] = in_background(functools.partial(self._watch, peer))

    def _remember(self, server_uuid: str, own_term: int, peer_term: int) -> None:
        if was_forced_since(own_term, peer_term):
            self._local_state.put_peer_term(own_term, peer_term)
        with self._storing:
            forced_term.store(self._directory, server_uuid, own_term, peer_term)

    def _watch(self, peer: Member) -> None:
        began = self._clock()
        with contextlib.suppress(HaError), contextlib.closing(self._connect(peer)) as session:
            while (own := self._record) and peer in own.members:
                report = read_peer(session, peer, self._clock(), within=QUERY_TIMEOUT)
                if was_forced_since(own.term, report.term) and report.primary_uuid != own.primary_uuid:
                    self._remember(own.primary_uuid, own.term, report.term)
                if self._local_state.wait_for_stop(POLL_EVERY):
                    return
        self._local_state.wait_for_stop(began + POLL_EVERY - self._clock())
