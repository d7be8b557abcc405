# SPDX-License-Identifier: BSD-2-Clause
"""The membership record that replaces a lost one. Pure.

The lost record is not guessed. The new one begins a higher term, and describes what is observed under the cluster lock:

* The highest term in the primary's binlog and on any member is that primary's, and every server that may acknowledge
  is reachable. So no other server was promoted.
* It lists every server that acknowledges. One that has the record has everything before it in the binlog.
* Other replicas are out of service, because the lost rows may have barred them.
* If promotions are forgotten, an ``unproven`` record stands for them, so that no older primary is rewound on trust.
"""

from __future__ import annotations

import dataclasses
from typing import Iterator, Optional, Union

from ..refusal import Reason, Refusal, make_reason
from ..server.state import DIFFERENT, ON, PENDING, TO_BE_CLONED, WITNESS, Member, ServerState, TermRow
from ..topology import lineage
from . import refusals
from .situation import DesiredState, Situation, account_of

NOT_VERIFIED = "it was no semi-sync replica when the membership record was repaired"


@dataclasses.dataclass
class LoggedTerms:
    """What the binlog shows about the membership records.

    :param primaries: each term in the binlog, with its primary's UUID.
    :param revision: the highest revision that was found.
    :param damaged_at: when a statement last destroyed tables or records; 0 if none did.
    """

    primaries: set[tuple[int, str]] = dataclasses.field(default_factory=set)
    revision: int = 0
    damaged_at: int = 0


@dataclasses.dataclass(frozen=True)
class RepairSchema:
    """Copy the records that only ``history_from`` still has, lock the ``accounts`` of non-members, and add ``rows``."""

    name: str
    server_uuid: str
    rows: tuple[TermRow, ...]
    history_from: str
    accounts: tuple[str, ...]

    @property
    def sentence(self) -> str:
        row = self.rows[-1]
        replicas = ", ".join(m.name for m in row.acknowledgers)
        return f"repair the schema lossless_ha on {self.name}: term {row.term}, k={row.k} of {replicas}"


@dataclasses.dataclass(frozen=True)
class ResumeApplier:
    name: str
    server_uuid: str

    @property
    def sentence(self) -> str:
        return f"let {self.name} catch up, without any statement of a dump on mysql.slave_worker_info"


def decide(
    situation: Situation, desired: DesiredState, primary: ServerState, logged: LoggedTerms
) -> Union[RepairSchema, Refusal, None]:
    """Plan the repair. Return None if there never was a term, or the last one was not this server's."""
    states = situation.observation.states.values()
    records = [s.term for s in states if s.term]
    terms = logged.primaries | {(row.term, row.primary_uuid) for row in records}
    terms |= {(beat.term, beat.server_uuid) for s in states for beat in s.heartbeats}
    last = max((term for term, _uuid in terms), default=0)
    if (last, primary.server_uuid) not in terms:
        return None
    semi = primary.semi_sync
    k = semi.wait_count if semi.source_enabled else desired.k
    replicas = _semi_sync_replicas(situation, desired, primary, k)
    if reasons := tuple(_obstacles(situation, desired, primary, replicas, k)):
        return Refusal(reasons)
    # Only a replica that a dump has stopped is sure to have its records until they are copied, and to lose them then.
    stopped = [s for s in replicas if situation.facts_of(s.name).traces.stopped_at and logged.damaged_at]
    holders = [s for s in (primary, *stopped) if s.term and s.term.term == last]
    holder = max(holders, key=lambda s: s.term.revision if s.term else 0, default=None)
    known = holder.term if holder else None
    row = TermRow(
        revision=max(logged.revision, last, *(each.revision for each in records)) + 1,
        term=last + 1,
        primary_uuid=primary.server_uuid,
        members=tuple(_entries(situation, desired, primary, replicas, known)),
        k=k,
        acknowledgement=known.acknowledgement if known else desired.acknowledgement,
        no_tx_base=semi.no_tx,
        reason="the schema lossless_ha was repaired",
        inherited=str(primary.executed),
        # Convergence confirms a record from before the server's start with an acknowledged one.
        written_at=0.0 if semi.source_enabled else primary.clock - primary.uptime - 2,
    )
    gap = dataclasses.replace(row, proof="unproven", reason="earlier membership records were lost")
    rows = (row,) if known else (gap, dataclasses.replace(row, revision=row.revision + 1, term=row.term + 1))
    claimed = {account_of(desired, s) for s in states}
    accounts = situation.facts_of(primary.name).replication_accounts
    unclaimed = tuple(sorted(user for user, is_locked in accounts.items() if not is_locked and user not in claimed))
    source = holder.name if holder and holder is not primary else ""
    return RepairSchema(primary.name, primary.server_uuid, rows, source, unclaimed)


def _semi_sync_replicas(situation: Situation, desired: DesiredState, primary: ServerState, k: int) -> list[ServerState]:
    """Return the primary's replicas that have semi-sync enabled.

    If restarts have left fewer than k, add the other replicas that are meant to acknowledge and have no unverified
    rejoin, no locked replication account and no errant transactions.
    """
    others = [s for s in situation.observation.states.values() if s.source_uuid == primary.server_uuid]
    enabled = [s for s in others if s.semi_sync.replica_enabled or s.semi_sync.replica_active]

    def is_fit(state: ServerState) -> bool:
        member, results = (
            desired.member(state.name),
            {f.returns.get(state.server_uuid) for f in situation.facts.values()},
        )
        return bool(member and member.acknowledges) and not (
            results & {PENDING, DIFFERENT, TO_BE_CLONED}
            or situation.facts_of(primary.name).replication_accounts.get(account_of(desired, state))
            or refusals.errant(situation, state, primary)
        )

    return enabled if len(enabled) >= k else [s for s in others if s in enabled or is_fit(s)]


def _obstacles(
    situation: Situation, desired: DesiredState, primary: ServerState, replicas: list[ServerState], k: int
) -> Iterator[Reason]:
    cannot = f"cannot repair the schema lossless_ha on {primary.name}"
    for member in (m for m in desired.members if m.acknowledges):
        state = situation.state(member.name)
        answer = state.sidecar if state else situation.observation.answers[member.name]
        if answer is not None and not isinstance(answer, ServerState):
            how = f"{answer.next_step} Or turn its host off, and remove it from the inventory."
            message = f"{cannot}: every server that may acknowledge must be reachable: {answer.message}"
            yield make_reason("member_does_not_answer", message, how, member=member.name)
    for state in replicas:
        in_transit = primary.writable or primary.semi_sync.wait_sessions
        # Without a record, ``received`` omits the sidecar.
        received = state.stored | state.sidecar.stored if isinstance(state.sidecar, ServerState) else state.stored
        if more := lineage.ahead(received, primary, ()) if in_transit else received - primary.executed:
            how = f"Archive them from the logs of {state.name}, turn its host off, and remove it from the inventory."
            message = f"{cannot}: {state.name} has {more}, which it lacks"
            yield make_reason("errant_transactions", message, how, member=state.name, gtids=str(more))
    active = [s for s in replicas if s.semi_sync.replica_active and s.receiver and s.receiver.state == ON]
    if len(replicas) < k:
        message = f"{cannot}: {len(replicas)} replicas can acknowledge, and {k} must"
        yield make_reason("too_few_acknowledgers", message, "Bring the semi-sync replicas back.")
    elif primary.semi_sync.source_enabled and len(active) < k:
        message = f"{cannot}: its commits wait for {k} acknowledgements, and {len(active)} replicas are connected"
        how = f"Run mysql-ha pause, and restart mysqld on {primary.name}, which starts read-only. Then run this again."
        yield make_reason("too_few_acknowledgers", message, how)


def _entries(
    situation: Situation,
    desired: DesiredState,
    primary: ServerState,
    replicas: list[ServerState],
    known: Optional[TermRow],
) -> Iterator[Member]:
    for member in situation.observation.members:
        state = situation.state(member.name)
        if state is None or not (member.name in desired.names or state in replicas):
            continue
        acknowledges = state in replicas or (state is primary and member.acknowledges)
        out = known.out_of_service.get(state.server_uuid, "") if known else ""
        sidecar = state.sidecar if isinstance(state.sidecar, ServerState) else None
        if sidecar and not (sidecar.receiver or desired.acknowledgement == WITNESS):
            sidecar = None
        port = member.sidecar_port or (state.own_entry.sidecar_port if state.own_entry else 0)
        yield dataclasses.replace(
            member,
            server_uuid=state.server_uuid,
            acknowledges=acknowledges,
            read_replica=not member.acknowledges,
            out="" if acknowledges else out or (NOT_VERIFIED if member.acknowledges else ""),
            sidecar_port=port if sidecar else 0,
            sidecar_uuid=sidecar.server_uuid if sidecar else "",
        )
