# SPDX-License-Identifier: BSD-2-Clause
"""Resume writes on a restarted primary, from its own host, if no other server was promoted in the meantime.

This needs neither an operator nor the manager. The peers are polled until k semi-sync replicas are connected;
``replication/reopen.py`` then plans each step, under the cluster lock. Until then it waits: for replicas that are also
starting, for a failover that another run has started, or for the lock.
"""

from __future__ import annotations

import time
from typing import Callable, Optional

from ..errors import HaError
from ..files import forced_term
from ..replication import reopen
from ..replication.effects import ExecutionOptions
from ..replication.run import converge
from ..replication.situation import DesiredState
from ..server.read import read_state
from ..server.session import Login, Session
from ..server.state import Member, NoAnswer, Observation, ServerState, TermRow
from ..topology.lineage import was_forced_since
from ..topology.observe import Members
from .config import Config
from .peers import POLL_TIMEOUT as DISTANT_TIMEOUT
from .verdict import newest_term

POLL_INTERVAL = 0.2
POLL_TIMEOUT = 0.8
"""Short, so that an unreachable peer does not delay the others."""
STATEMENT_WITHIN = 5.0
RECEIVED_WITHIN = 600.0

MEANS = ExecutionOptions(
    statement=STATEMENT_WITHIN, connect=STATEMENT_WITHIN, stall=30.0, receive_within=RECEIVED_WITHIN
)


def attached(own: ServerState, observation: Observation, term: TermRow) -> list[str]:
    """Return the registered semi-sync replicas that replicate from this server with semi-sync active. Pure."""
    registered = {member.server_uuid for member in term.acknowledgers}
    return sorted(
        state.name
        for state in observation.states.values()
        if state.server_uuid in registered
        and state.receiver is not None
        and state.follows(own.server_uuid)
        and state.receiver.state == "ON"
        and state.semi_sync.replica_active
    )


class WriteResumer:
    """Loop that runs until this server is writable or another server is primary.

    :param session: returns the connection to this server, through its Unix socket.
    """

    def __init__(
        self,
        settings: Config,
        peers: Members,
        session: Callable[[], Session],
        log: Callable[[str], None],
        *,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._settings = settings
        self._peers = peers
        self._session = session
        self._log = log
        self._sleep = sleep
        self._last_message = ""

    def run(self) -> bool:
        """Return True once this server is writable, or False if another server is primary."""
        while True:
            own = read_state(self._session(), within=STATEMENT_WITHIN)
            if own.writable:
                self._log_once("this server is writable")
                return True
            # A standby city that was promoted meanwhile must get the time to say so.
            distant = own.term is not None and own.term.standbys
            observation = self._peers.observe(within=DISTANT_TIMEOUT if distant else POLL_TIMEOUT)
            term = newest_term(own.term, observation.term)
            if term is None or term.primary_uuid != own.server_uuid:
                return False
            if not self._peers.add(m for m in term.members if m.server_uuid != own.server_uuid):
                self._try_resume(own, observation, term)
            self._sleep(POLL_INTERVAL)

    def _try_resume(self, own: ServerState, observation: Observation, term: TermRow) -> None:
        if was_forced_since(term.term, forced := forced_term.read(self._settings.reports, own.server_uuid, term.term)):
            self._log_once(f"staying read-only: the server promoted by force in term {forced} is unreachable")
            return
        connected = attached(own, observation, term)
        if len(connected) < term.k:
            names = ", ".join(connected) or "none"
            self._log_once(f"waiting to resume writes: {term.k} semi-sync replicas required, connected: {names}")
            return
        try:
            sentences = self._resume(observation)
        except HaError as error:
            self._log_once(f"cannot resume writes yet: {error}")
            return
        for sentence in sentences:
            self._log(sentence)

    def _resume(self, observation: Observation) -> list[str]:
        settings = self._settings
        own = next(member for member in settings.members if member.name == settings.name)
        members: tuple[Member, ...] = (own, *self._peers.members)
        silent: dict[str, NoAnswer] = observation.silent
        report = converge(
            members,
            settings.login,
            DesiredState(members, user_prefix=settings.prefix),
            MEANS,
            cluster=settings.cluster,
            connect_timeout=DISTANT_TIMEOUT if any(m.standby for m in members) else POLL_TIMEOUT,
            decide=reopen.next_step,
            logins={own.name: Login(settings.root, unix_socket=settings.socket)},
            silent=silent,
        )
        return [step["sentence"] for step in report.steps]

    def _log_once(self, message: str) -> None:
        """Log a message unless it repeats the previous one."""
        if message != self._last_message:
            self._log(message)
        self._last_message = message


def is_still_primary(own: ServerState, observation: Optional[TermRow] = None) -> bool:
    """Return whether the newest known membership record names this server as primary. Pure."""
    term = newest_term(own.term, observation)
    return term is not None and term.primary_uuid == own.server_uuid
