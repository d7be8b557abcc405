# SPDX-License-Identifier: BSD-2-Clause
"""Query the other members on behalf of a rejoining server."""

from __future__ import annotations

import time
from typing import Any, Callable, Optional

from ..files import forced_term
from ..server import locks, schema
from ..server.session import Session
from ..server.state import Observation, TermRow
from ..topology.lineage import was_forced_since
from ..topology.observe import Members
from ..topology.withdrawal_queries import read_withdrawals
from . import verdict
from .plan import PROVEN, NewPrimary
from .verdict import PeerTimeouts, PollAgain, Replica, StillPrimary, Verdict

POLL_TIMEOUT = 2.0
POLL_INTERVAL = 0.3


def ask(
    peers: Members,
    own_uuid: str,
    timeouts: PeerTimeouts,
    log: Callable[[str], None],
    *,
    own_term: Optional[TermRow] = None,
    cluster: str = "",
    directory: str = "",
    skip_settle: Callable[[Observation], bool] = lambda _observation: False,
    clock: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], None] = time.sleep,
) -> Verdict:
    """Poll the peers until they yield a verdict or the timeout expires. Log each reason for waiting once.

    Members of the newest membership record are polled too, and stay in ``peers``: this host's configuration file may
    predate a member.

    :param own_term: the server's own newest membership record, if it can be read.
    :param cluster: if given, the timeouts do not run while a failover holds its lock, however long that takes. They do
        run between two attempts, so one that is refused again and again does not keep this server down.
    :param directory: where this host remembers a forced promotion (``forced_term``); empty to do without.
    :param skip_settle: returns whether the peers' GTIDs make it safe not to wait for a possible failover.
    """
    started = polled_at = clock()
    last_reason = ""
    while True:
        observation = peers.observe(within=POLL_TIMEOUT)
        if observation.term is not None and peers.add(m for m in observation.term.members if m.server_uuid != own_uuid):
            continue
        failing_over, now = bool(cluster) and _is_failing_over(peers, observation, cluster), clock()
        started, polled_at = started + (now - polled_at if failing_over else 0.0), now
        found = verdict.judge_peers(own_uuid, observation, waited=now - started, timeouts=timeouts, own_term=own_term)
        if directory and (forced := _forced_term(directory, own_uuid, own_term, observation)):
            found = verdict.after_forced_promotion(found, forced, observation, now - started, timeouts)
        if not isinstance(found, PollAgain):
            return found
        if observation.term is not None and observation.term.primary_uuid == own_uuid and skip_settle(observation):
            return StillPrimary(observation.term)
        if found.why != last_reason:
            last_reason = found.why
            log(f"waiting: {last_reason}")
        sleep(POLL_INTERVAL)


def _forced_term(directory: str, own_uuid: str, own_term: Optional[TermRow], observation: Observation) -> int:
    """Store a forced term that the peers show now. Return one that they have shown earlier, and no longer do."""
    newest = verdict.newest_term(observation.term, own_term)
    if newest is None:
        return 0
    own = own_term.term if own_term else 0
    stored = forced_term.read(directory, own_uuid, own or newest.term)
    forced_in_turn = own and was_forced_since(own, newest.term)
    if was_forced_since(newest.term, stored) and not forced_in_turn:
        return stored
    if newest.primary_uuid != own_uuid and was_forced_since(own, newest.term):
        forced_term.store(directory, own_uuid, own, newest.term)
    return 0


def _is_failing_over(peers: Members, observation: Observation, cluster: str) -> bool:
    term = observation.term
    if term is None or observation.by_uuid(term.primary_uuid) or not verdict.signs_of_failover(term, observation):
        return False
    servers = list(observation.database_servers)
    held = peers.on_each(servers, lambda each: locks.is_held(each, cluster, within=POLL_TIMEOUT), within=POLL_TIMEOUT)
    return True in held.values()


_OWN_TERM = schema.SELECT_TERM.replace("ORDER BY", "WHERE primary_uuid = %s ORDER BY")
_UNPROVEN = schema.SELECT_TERM.replace("ORDER BY revision DESC", "WHERE term > %s AND proof <> %s ORDER BY revision")


def successor(
    peers: Members, found: Replica, own_uuid: str, *, within: float, since: Optional[int] = None
) -> NewPrimary:
    """Read the primary's GTIDs and what it has recorded about the rejoining server.

    :param since: consider every promotion after this term, even if the server was primary again later.
    :raises HaError: the primary could not be queried.
    """
    primary = found.primary
    session = peers.session(primary.name)
    before = _row(session, _OWN_TERM, (own_uuid,), within)
    last = before.term if before else 0
    return NewPrimary(
        primary.name,
        primary.server_uuid,
        found.term,
        primary.executed,
        before,
        next((beat for beat in primary.heartbeats if beat.server_uuid == own_uuid), None),
        _row(session, _UNPROVEN, (last if since is None else min(last, since), PROVEN), within),
        schema.read_promotions(session, within=within),
        tuple(each for each in read_withdrawals(session, within=within) if each.server_uuid == own_uuid),
    )


def _row(session: Session, select: str, values: tuple[Any, ...], within: float) -> Optional[TermRow]:
    row = session.one(select, values, within=within)
    return schema.term_from_row(row) if row else None
