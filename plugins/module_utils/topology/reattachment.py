# SPDX-License-Identifier: BSD-2-Clause
"""Whether a stopped semi-sync replica may acknowledge its primary again. Pure.

A failover fences the old primary by stopping receivers. A replica that has not received the new membership record does
not know why it was stopped. If it returned to the old primary, that could acknowledge commits beside the new one.
"""

from __future__ import annotations

from typing import Iterable, Optional

from ..gtid import GtidSet
from ..server.state import OFF, ON, ServerState, TermRow
from . import durability


def doubt(server_uuid: str, term: TermRow, primary: ServerState, states: Iterable[ServerState], *, locked: bool) -> str:
    """Return why a promotion cannot be ruled out, or an empty string if the replica may acknowledge again.

    :param states: the reachable members.
    :param locked: the caller holds the cluster lock on all of them, so no promotion is in progress there.
    """
    others = {m.server_uuid: m.name for m in term.acknowledgers if m.server_uuid != server_uuid}
    if not term.k or len(others) == term.n or len(others) < durability.promotion_known_to(term.n, term.k):
        return ""  # it is not registered, or no new primary could commit without it
    reachable = {state.server_uuid: state for state in states if state.server_uuid in others}
    if sum(_acknowledges(state, primary) for state in reachable.values()) >= durability.guaranteed_copies(term.k):
        return ""  # a failover leaves fewer
    silent = sorted(name for uuid, name in others.items() if uuid not in reachable)
    if len(silent) >= durability.promotion_known_to(term.n, term.k):
        return f"{', '.join(silent)} are unreachable, and one of them may have been promoted"
    for state in reachable.values():
        foreign = of_other_primaries(state, term, primary)
        if foreign:
            return f"{state.name} has {foreign}, which {primary.name} lacks"
        if not locked and _takes_part_in_promotion(state, primary):
            return f"{state.name} takes part in the promotion of another server"
    return ""


def waiting_successor(own: ServerState, term: TermRow, states: Iterable[ServerState]) -> Optional[ServerState]:
    """Return the promoted server whose first commit waits for this restarted replica, if there is one.

    The failover had re-pointed the replica, and taken the old primary offline, which therefore admits no replica.

    :param states: the reachable members. All must be there, or a later promotion could be hidden.
    """
    others = {state.server_uuid: state for state in states if state.server_uuid != own.server_uuid}
    registered = {m.server_uuid: m for m in term.acknowledgers}
    old = others.get(term.primary_uuid)
    if (
        own.receiver is None
        or old is None
        or not old.offline_mode
        or set(registered) - set(others) != {own.server_uuid}
    ):
        return None
    promoted = [s for uuid, s in others.items() if uuid in registered and s.writable and s.semi_sync.source_enabled]
    if len(promoted) != 1 or registered[promoted[0].server_uuid].host != own.receiver.source_host:
        return None
    complete = (old.executed | own.received.of([old.server_uuid])) <= promoted[0].executed
    return promoted[0] if complete else None


def of_other_primaries(state: ServerState, term: TermRow, primary: ServerState) -> GtidSet:
    """Return the transactions that a replica received from a third member, and that the primary lacks."""
    third = {member.server_uuid for member in term.members} - {primary.server_uuid, state.server_uuid}
    return (state.received - primary.executed).of(third)


def _acknowledges(state: ServerState, primary: ServerState) -> bool:
    connected = state.receiver is not None and state.receiver.state == ON and state.follows(primary.server_uuid)
    return connected and state.semi_sync.replica_active


def _takes_part_in_promotion(state: ServerState, primary: ServerState) -> bool:
    receiver = state.receiver
    if receiver is None:
        return state.semi_sync.source_enabled
    return receiver.state != OFF and receiver.source_uuid not in ("", primary.server_uuid)
