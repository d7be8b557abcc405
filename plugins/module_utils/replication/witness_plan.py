# SPDX-License-Identifier: BSD-2-Clause
"""What convergence decides about witnesses. Pure."""

from __future__ import annotations

import dataclasses
from typing import Iterable, Iterator, Optional, Sequence

from ..gtid import GtidSet
from ..refusal import Reason
from ..server.state import REPLICA, WITNESS, Member, NoAnswer, ServerState, TermRow, database_servers
from ..topology import lineage
from . import steps
from .situation import DesiredState, Situation


def with_recorded_witnesses(desired: DesiredState, situation: Situation) -> DesiredState:
    """Keep the witnesses of the membership record, unless the desired state lists the witnesses itself."""
    if desired.lists_witnesses or situation.term is None:
        return desired
    kept = tuple(
        dataclasses.replace(m, acknowledges=True, out="", server_uuid="")
        for m in situation.term.witnesses
        if m.name not in desired.names
    )
    return dataclasses.replace(desired, members=desired.members + kept)


def base(primary: ServerState, databases: Sequence[Optional[ServerState]]) -> Optional[GtidSet]:
    """Return where a witness may begin: at what every database server in the quorum has executed.

    :param databases: those servers; None for an unreachable one, in which case the result is None.
    """
    executed = primary.executed
    for state in databases:
        if state is None:
            return None
        executed &= state.executed
    return executed


def base_of_quorum(situation: Situation, primary: ServerState, desired: Sequence[ServerState]) -> Optional[GtidSet]:
    """Return ``base`` for the registered semi-sync replicas, or before the first record for the desired ones."""
    if situation.term is None:
        return base(primary, database_servers(desired))
    return base(primary, [situation.observation.by_uuid(m.server_uuid) for m in situation.term.acknowledging_servers])


def sidecar_missed_failover(situation: Situation, state: ServerState, primary: ServerState) -> bool:
    """Return whether the sidecar has transactions that a failover dropped, and its server has executed all the rest."""
    sidecar, promotions = state.recorded_sidecar, situation.facts_of(primary.name).promotions
    if sidecar is None or sidecar.follows(primary.server_uuid):
        return False
    return bool(lineage.abandoned(sidecar.received, state.executed, promotions))


def reset_stale_sidecar(situation: Situation, state: ServerState, primary: ServerState) -> Optional[steps.Step]:
    if sidecar_missed_failover(situation, state, primary):
        return steps.ResetWitness(state.name, state.server_uuid, "it missed a failover")
    if isinstance(state.sidecar, ServerState) and state.sidecar.receiver and not state.recorded_sidecar:
        return steps.ResetWitness(state.name, state.server_uuid, "no membership record lists it")
    return None


def sidecar_is_unavailable(state: ServerState) -> bool:
    """Return whether the server's sidecar is unreachable or full.

    A full sidecar resumes by itself. Restarting it needs a write, which fails on a full disk.
    """
    return bool(state.silent_sidecar or state.full_sidecar)


def needs_handover(state: ServerState) -> bool:
    """Return whether acknowledgement must move from a server to its sidecar, or back."""
    sidecar = state.recorded_sidecar
    return not state.semi_sync.by_sidecar if state.uses_sidecar else bool(sidecar and sidecar.receiver)


def apply_sidecar_record(term: TermRow, replicas: Iterable[ServerState], primary: ServerState) -> Optional[steps.Step]:
    """Wait until the replicas have applied the record that says who acknowledges for them.

    A failover finds a sidecar in its server's own record, so it must not acknowledge before.
    """
    for state in replicas:
        entry, own = term.entry(state.server_uuid), state.own_entry
        applied = own and state.term and (own.sidecar_uuid, state.term.acknowledgement)
        if entry and entry.sidecar_port and applied != (entry.sidecar_uuid, term.acknowledgement):
            return steps.WaitReceived(state.name, state.server_uuid, primary.name, primary.executed, True)
    return None


def with_sidecar(
    member: Member, state: Optional[ServerState], recorded: Optional[Member], desired: DesiredState, *, settled: bool
) -> Member:
    """Return a member's entry for the next membership record, with the sidecar that a failover must stop.

    :param recorded: its entry in the current record.
    :param settled: it has no acknowledgement in a sidecar to lose: it is not registered, or has every commit by then.
    """
    wanted = desired.acknowledgement == WITNESS and member.role == REPLICA
    port, uuid = (recorded.sidecar_port, recorded.sidecar_uuid) if recorded else (0, "")
    sidecar = state.sidecar if state else None
    if isinstance(sidecar, ServerState) and sidecar.server_uuid == uuid:
        port = (desired.sidecar_port or port) if wanted or sidecar.receiver else 0
    elif isinstance(sidecar, ServerState) and (settled or not uuid):
        port, uuid = (desired.sidecar_port or port) if wanted and not sidecar.receiver else 0, sidecar.server_uuid
    elif not wanted and not (recorded and recorded.acknowledges and not (state and state.writable)):
        port = 0
    return dataclasses.replace(member, sidecar_port=port, sidecar_uuid=uuid if port else "")


def adds_witnesses(term: Optional[TermRow], desired: DesiredState) -> bool:
    """Return whether the cluster is to get its first witness."""
    wanted = desired.acknowledgement == WITNESS or any(m.witness for m in desired.members)
    return wanted and not (term and term.has_witnesses)


def refusals(situation: Situation, desired: DesiredState) -> Iterator[Reason]:
    """Yield the reasons against a first membership record with witnesses, and against a misplaced witness."""
    for member in desired.members:
        state = situation.state(member.name)
        if state is not None and bool(state.witness) != member.witness:
            kind = "a database server" if member.witness else "a witness"
            yield Reason(
                "not_a_witness" if member.witness else "member_is_a_witness",
                f"{member.name} ({member.host}:{member.port}) is {kind}",
                {"member": member.name},
                "List database servers in members (group mysql), and witnesses in witnesses (group mysql_witness).",
            )
        if state is not None and isinstance(state.sidecar, ServerState) and state.sidecar.server_id != state.server_id:
            yield Reason(
                "sidecar_server_id_differs",
                f"{member.name} has server_id {state.server_id}, and its sidecar witness {state.sidecar.server_id}, so"
                " the primary could count them as two replicas",
                {"member": member.name},
                "Run the playbook lossless.mysql_ha.site. Do not set witness_server_id on a database host.",
            )
    if not adds_witnesses(situation.term, desired):
        return
    silent = sorted(m.name for m in database_servers(desired.members) if m.name in situation.observation.silent)
    outdated = sorted({client for facts in situation.facts.values() for client in facts.outdated_services})
    if outdated or (silent and situation.term):
        what = [f"{client} is of an earlier release" for client in outdated]
        what += [f"the keeper of {name} cannot be checked, because the server is unreachable" for name in silent]
        yield Reason(
            "services_outdated",
            f"cannot add witnesses, which every keeper and manager must know: {'; '.join(what)}",
            {"outdated": outdated, "silent": silent},
            "With all hosts up, run the playbook lossless.mysql_ha.site without the witnesses, which updates those"
            " services; also for managers of other inventories. Then add the witnesses.",
        )


def warnings(replicas: Sequence[ServerState], primary: ServerState, *, can_begin: bool) -> Iterator[str]:
    """Yield a warning for each witness or sidecar that the run could not bring into service.

    :param can_begin: ``base``, from which a witness begins, is known.
    """
    for state in (primary, *replicas):
        if isinstance(state.sidecar, NoAnswer):
            yield (
                f"{state.sidecar.message}. Install or start it with the playbook lossless.mysql_ha.site, and allow"
                " mysql_ha_witness_port in the firewall, then run again"
            )
        if state.full_sidecar:
            yield f"the sidecar witness of {state.name} acknowledges again once it has space: {state.full_sidecar}"
        if state.witness and not can_begin and not state.follows(primary.server_uuid):
            yield (
                f"the witness {state.name} cannot begin while a semi-sync replica is unreachable. Bring that back or"
                " take it out of service, then run again"
            )
