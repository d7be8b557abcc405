# SPDX-License-Identifier: BSD-2-Clause
"""Plan the recovery when so many members have lost their disks that neither a commit nor a failover is possible. Pure.

Every missing member must answer as a new, empty server, so no other primary can exist. The survivor with the most
transactions then registers them in a new term, without semi-sync and while it is closed to applications. Convergence
clones them from there. Nothing shows what the lost disks held, so the term is unproven, and an operator decides.
"""

from __future__ import annotations

import dataclasses
from typing import Optional, Union

from ..refusal import Reason, Refusal, is_operator_name
from ..server.fitness import rebuild_command
from ..server.state import Member, ServerState, TermRow, database_servers, never_acknowledged
from ..topology import durability
from ..topology.proof import UNPROVEN
from . import refusals, steps
from .situation import DesiredState, Situation


def decide(situation: Situation, desired: DesiredState) -> Union[steps.TakeOver, Refusal, None]:
    """Return None in any other situation."""
    term, seen = situation.term, situation.observation
    if term is None or not (term.n and term.k) or any(state.in_group for state in seen.states.values()):
        return None
    quorum = [m for m in term.members if m in term.acknowledgers or m.server_uuid == term.primary_uuid]
    left = [state for state in (seen.by_uuid(m.server_uuid) for m in quorum) if state]
    lost = [m.name for m in quorum if not seen.by_uuid(m.server_uuid)]
    new = {name: state for name in lost if (state := situation.state(name)) and not state.received}
    survivor = _survivor(term, left)
    if not lost or len(new) < len(lost) or survivor is None:
        return None
    row = dataclasses.replace(
        term,
        revision=term.revision + 1,
        written_at=0.0,
        term=term.term + 1,
        primary_uuid=survivor.server_uuid,
        members=tuple(_replaced(m, new[m.name], situation) if m.name in new else m for m in term.members),
        proof=UNPROVEN,
        no_tx_base=survivor.semi_sync.no_tx,
        reason=f"rebuilt from {survivor.name}; data loss accepted by {desired.accepted_by}"[:255],
        inherited=str(survivor.received),
    )
    if never_acknowledged(row, [dataclasses.replace(s, term=row) if s is survivor else s for s in left]):
        return None  # the other survivors would void this record; they can fail over with a lower k
    names = [name for name, state in new.items() if not state.witness]
    if not (desired.rebuild >= set(names) and desired.accepted_by and is_operator_name(desired.accepted_by)):
        reason = Reason(
            "quorum_disks_lost",
            f"{', '.join(lost)} came back empty, and {survivor.name} cannot commit without them. Nothing proves that it"
            " has every acknowledged transaction",
            {"survivor": survivor.name, "members": names},
            f"If their data is lost for good, run: {rebuild_command(*names)} -e mysql_ha_accept_data_loss=NAME."
            " Then run site.",
        )
        return Refusal((reason,)) if names else None
    if survivor.name in desired.rebuild:
        message = f"cannot rebuild {survivor.name}: it has the only complete copy"
        return Refusal((Reason("member_is_primary", message, {"member": survivor.name}, "Name only the others."),))
    if blocked := refusals.check_not_blocked(survivor, names):
        return Refusal((blocked,))
    return steps.TakeOver(survivor.name, survivor.server_uuid, row)


def _survivor(term: TermRow, left: list[ServerState]) -> Optional[ServerState]:
    """Return the server to continue from; None if the cluster can do without this."""
    primary = next((each for each in left if each.server_uuid == term.primary_uuid), None)
    if primary is None:
        needed = max(term.k + 1, durability.freeze_required(term.n, term.k))
    else:
        needed = 1 + (term.k if primary.writable else durability.confirmations_required(term.n, term.k))
    if len(left) >= needed:
        return None
    if primary and primary.writable:
        return primary
    complete = [s for s in database_servers(left) if all(other.received <= s.received for other in left)]
    return primary if primary in complete else next(iter(complete), None)


def _replaced(old: Member, state: ServerState, situation: Situation) -> Member:
    now = situation.observation.member(old.name)
    return dataclasses.replace(now, server_uuid=state.server_uuid, acknowledges=True, sidecar_port=0, sidecar_uuid="")
