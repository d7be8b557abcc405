# SPDX-License-Identifier: BSD-2-Clause
"""Find the replicas that answer queries but store nothing, as with a hung or full disk. Pure.

Their receivers cannot be stopped. A run that can do without them treats them as unreachable, which the proof allows
for any replica.
"""

from __future__ import annotations

from typing import Collection, Sequence

from ..server.state import ON, ServerState, TermRow

STALLED_AFTER = 2.0
"""Seconds by which a connected receiver must have missed the primary's last contact with another replica."""


def dispensable(replicas: Sequence[ServerState], term: TermRow, required: int, never: Collection[str]) -> set[str]:
    """Return the stalled replicas if the others suffice for the proof, the new primary and its acknowledgements.

    :param replicas: the reachable registered semi-sync replicas.
    :param never: the members that may not be promoted.
    """
    shortest = min((_silence(each) for each in replicas), default=0.0)
    stalled = {each.name for each in replicas if _is_stalled(each, replicas, term, shortest)}
    others = [each for each in replicas if each.name not in stalled]
    enough = len({each.server_uuid for each in others}) >= max(required, term.k + 1)
    return stalled if enough and any(not each.witness and each.name not in never for each in others) else set()


def _is_stalled(state: ServerState, replicas: Sequence[ServerState], term: TermRow, shortest: float) -> bool:
    receiver = state.receiver
    if receiver is None or receiver.state != ON or receiver.source_uuid != term.primary_uuid:
        return False
    is_behind = any(other.received - state.stored for other in replicas)
    return receiver.no_space or (is_behind and _silence(state) - shortest >= STALLED_AFTER)


def _silence(state: ServerState) -> float:
    """Return the seconds since the replica last received anything, on its own clock."""
    receiver = state.receiver
    return state.clock - (max(receiver.last_queued_at, receiver.last_heartbeat_at) if receiver else 0.0)
