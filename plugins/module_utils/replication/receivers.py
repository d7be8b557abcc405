# SPDX-License-Identifier: BSD-2-Clause
"""The receivers of one member: that of its database server and of its sidecar witness, or that of a witness.

A database server and its sidecar are one semi-sync replica. At most one of them acknowledges, and the member is frozen
only when both are stopped. A sidecar that does not acknowledge stores nothing.
"""

from __future__ import annotations

import dataclasses
from typing import Callable, Optional

from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..server import witness
from ..server.session import Session
from ..server.state import MEMORY, Member, NoAnswer, ServerState
from ..topology.observe import Members
from . import repoint, semi_sync

Errant = Callable[[GtidSet], GtidSet]
"""Returns the part of a member's GTIDs that its new source lacks."""
_UNSYNCED = 10000
"""MySQL's default for sync_relay_log, for a server whose sidecar acknowledges."""


def no_errant(received: GtidSet) -> GtidSet:
    return EMPTY


@dataclasses.dataclass(frozen=True)
class Link:
    """A source, and how to connect to it. ``ca`` is a path on the replica."""

    target: Member
    user: str
    password: str = dataclasses.field(repr=False)
    ca: str = repoint.DEFAULT_CA
    connect_retry: int = 1
    heartbeat_period: float = 0.5


def stop(pool: Members, name: str, *, within: float) -> None:
    """Stop all receivers of a member."""
    try:
        repoint.stop_receiver(pool.session(name), within=within)
    finally:
        sidecar = pool.sidecar(name)
        if sidecar is not None:
            repoint.stop_receiver(sidecar, within=within)


def start(pool: Members, name: str, *, within: float) -> None:
    """Start a member's replication threads with their current sources."""
    repoint.start(pool.session(name), within=within)
    sidecar = _acknowledging_sidecar(pool, name, within)
    if sidecar is not None:
        repoint.start(sidecar, within=within)


def require_connected(pool: Members, name: str, *, within: float) -> None:
    """Check once that all receivers that the member uses are connected.

    :raises HaError: ``receiver_not_connected``.
    """
    repoint.require_connected(pool.session(name), within=within)
    sidecar = _acknowledging_sidecar(pool, name, within)
    if sidecar is not None:
        repoint.require_connected(sidecar, within=within)


def _acknowledging_sidecar(pool: Members, name: str, within: float) -> Optional[Session]:
    sidecar = pool.sidecar(name)
    return sidecar if sidecar is not None and witness.read_state(sidecar, within=within).receiver else None


def repoint_member(
    pool: Members,
    state: ServerState,
    link: Link,
    *,
    acknowledge: bool,
    errant: Errant = no_errant,
    base: GtidSet = EMPTY,
    still_locked: Callable[[], None] = lambda: None,
    within: float,
    stall: Optional[float] = None,
) -> None:
    """Re-point a member, like ``repoint.repoint``.

    :param base: for a witness, transactions that every database server in the quorum has executed.
    """
    session = pool.session(state.name)
    if state.witness:
        repoint.require_same_read_only_server(session, state.server_uuid, within=within)
        _stop_unless_errant(session, link, errant, within)
        _follow(session, link, acknowledge, base, within)
        return
    if acknowledge and state.silent_sidecar:
        # The server must not acknowledge in its place: the sidecar may be running.
        repoint_server(pool, state, link, acknowledge=False, errant=errant, within=within, stall=stall)
        raise sidecar_unreachable(state.name, state.silent_sidecar)
    sidecar = pool.sidecar(state.name) if isinstance(state.sidecar, ServerState) else None
    # A sidecar that has acknowledged goes on, also if the server is to take over: see ``hand_over_to_server``.
    by_sidecar = acknowledge and (state.uses_sidecar or _holds_acknowledged(state))
    if sidecar is not None and by_sidecar:
        _stop_unless_errant(sidecar, link, errant, within)
    elif sidecar is not None:
        release_sidecar(pool, state, errant, within=within)
    threads = repoint_server(
        pool,
        state,
        link,
        acknowledge=acknowledge and not by_sidecar,
        errant=errant,
        still_locked=still_locked,
        within=within,
        stall=stall,
    )
    if sidecar is not None and by_sidecar:
        _follow_in_place_of(session, sidecar, link, threads.executed, within)


def _holds_acknowledged(state: ServerState) -> bool:
    return state.recorded_sidecar is not None and state.recorded_sidecar.receiver is not None


def repoint_server(
    pool: Members,
    state: ServerState,
    link: Link,
    *,
    acknowledge: Optional[bool],
    errant: Errant = no_errant,
    still_locked: Callable[[], None] = lambda: None,
    within: float,
    stall: Optional[float] = None,
) -> repoint.Threads:
    """Re-point only the database server. Its sidecar stays as it is."""
    return repoint.repoint(
        pool.session(state.name),
        state,
        link.target,
        link.user,
        link.password,
        ca=link.ca,
        connect_retry=link.connect_retry,
        heartbeat_period=link.heartbeat_period,
        acknowledge=acknowledge,
        still_locked=still_locked,
        errant=errant,
        within=within,
        stall=stall,
    )


def acknowledge_by_sidecar(pool: Members, state: ServerState, link: Link, errant: Errant, *, within: float) -> Session:
    """Let the sidecar of a server that replicates from ``link`` acknowledge in its place. Return its connection."""
    session, sidecar = pool.session(state.name), _sidecar(pool, state.name)
    _stop_unless_errant(sidecar, link, errant, within)
    if not state.semi_sync.by_sidecar:
        repoint.stop_receiver(session, within=within)
        semi_sync.set_acknowledge(session, False, within=within)
        repoint.start(session, within=within)
    _follow_in_place_of(session, sidecar, link, repoint.read_threads(session, within=within).executed, within)
    return sidecar


def hand_over_to_server(pool: Members, state: ServerState, *, within: float, stall: float) -> None:
    """Release the sidecar of a semi-sync replica, once the server has executed all that it acknowledged."""
    received = repoint.stop_receiver(_sidecar(pool, state.name), within=within).retrieved
    repoint.wait_executed(pool.session(state.name), received, within=within, stall=stall)
    release_sidecar(pool, state, no_errant, within=within)


def release_sidecar(pool: Members, state: ServerState, errant: Errant, *, within: float) -> None:
    """Stop and empty a sidecar whose transactions are not needed. Errant ones are archived on its host."""
    if not isinstance(state.sidecar, ServerState):
        return
    # The server may acknowledge next.
    synced = _UNSYNCED if state.term and state.term.acknowledgement == MEMORY else 1
    pool.session(state.name).execute("SET GLOBAL sync_relay_log = %s", (synced,), within=within)
    reset(_sidecar(pool, state.name), errant, within=within)


def reset(session: Session, errant: Errant, *, within: float) -> None:
    """Stop a witness, archive its errant transactions, and make it forget its source and all it has received."""
    threads = repoint.stop_receiver(session, within=within)
    if threads.configured or threads.retrieved:
        witness.execute(session, witness.RESET, errant=str(errant(threads.retrieved)), within=within)


def sidecar_unreachable(name: str, answer: NoAnswer) -> HaError:
    return HaError(
        "sidecar_unreachable",
        answer.message,
        evidence={"member": name, "kind": answer.kind},
        next_step=f"On {name}, run: systemctl start lossless-mysql-ha-witness. Its journal says why it had stopped.",
    )


def _sidecar(pool: Members, name: str) -> Session:
    sidecar = pool.sidecar(name)
    if sidecar is None:
        raise HaError("situation_changed", f"{name} no longer has a sidecar witness", next_step="Run again.")
    return sidecar


def _stop_unless_errant(session: Session, link: Link, errant: Errant, within: float) -> None:
    gtids = errant(repoint.stop_receiver(session, within=within).retrieved)
    if gtids:
        raise HaError(
            "errant_transactions",
            f"{session.name} was stopped: it has errant GTIDs {gtids}, which {link.target.name} lacks",
            evidence={"member": session.name, "gtids": str(gtids)},
            next_step="Run the playbook lossless.mysql_ha.site, which archives them.",
        )


def _follow_in_place_of(server: Session, sidecar: Session, link: Link, executed: GtidSet, within: float) -> None:
    _follow(sidecar, link, True, executed, within)
    server.execute("SET GLOBAL sync_relay_log = %s", (_UNSYNCED,), within=within)


def _follow(session: Session, link: Link, acknowledge: bool, base: GtidSet, within: float) -> None:
    source = {
        "host": link.target.host,
        "port": link.target.replication_port,
        "user": link.user,
        "connect_retry": link.connect_retry,
        "heartbeat_period": link.heartbeat_period,
    }
    witness.execute(
        session,
        witness.FOLLOW,
        source=source,
        password=link.password,
        acknowledge=acknowledge,
        base=str(base),
        within=within,
    )
