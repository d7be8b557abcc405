# SPDX-License-Identifier: BSD-2-Clause
"""Topology diagnosis: the primary, a verdict for each server, and a verdict for the cluster. Pure.

A verdict states only what is known. The suffix ``_uncertain`` means that the evidence is consistent with the verdict
but does not prove it: from one observer, a hung host and a network partition look the same.
"""

from __future__ import annotations

import dataclasses
from typing import Optional

from ..gtid import EMPTY, GtidSet, union
from ..refusal import Reason
from ..server import dialect, settings, stand_in
from ..server.acknowledgers import FOREIGN
from ..server.settings import Drift
from ..server.state import (
    CONNECTING,
    MIGRATION_CHANNEL,
    OFF,
    ON,
    REFUSED,
    Member,
    NoAnswer,
    Observation,
    ServerState,
    TermRow,
)
from . import durability, lineage, unreplicated, witnesses
from .durability import DurabilityStatement
from .semi_sync_report import FRESH_WITHIN

# --- verdicts for one server -----------------------------------------------------------------------------------------
PRIMARY = "primary"
PRIMARY_READ_ONLY = "primary_read_only"
"""The membership record names it as primary and it is reachable, but it accepts no writes."""
REPLICA = "replica"
REPLICA_CONNECTING = "replica_connecting"
"""Its receiver is trying to connect to its source."""
REPLICA_STOPPED = "replica_stopped"
"""Replication is configured, and the receiver or applier is stopped without an error."""
REPLICA_BROKEN = "replica_broken"
"""The receiver or applier stopped with an error."""
REPLICA_ASTRAY = "replica_astray"
"""Wrong replication source: it replicates from a server that is not the primary."""
ERRANT = "errant"
"""It has errant transactions, which the primary neither has nor originated."""
FENCED = "fenced"
"""It is not the primary and is in offline mode, because its keeper found it demoted. It serves no clients."""
WRITABLE_STRANGER = "writable_stranger"
"""It is writable but is not the primary."""
EMPTY_SERVER = "empty"
"""It has no transactions and no source, and needs to be seeded."""
STANDALONE = "standalone"
"""It has transactions but no source, and is not the primary."""
DEAD = "dead"
"""The host is up, mysqld is not listening, and no replica is connected to it."""
DEAD_UNCERTAIN = "dead_uncertain"
"""It is unreachable and no replica is connected to it: it is down, hung or partitioned."""
UNREACHABLE_FROM_HERE = "unreachable_from_here"
"""It is unreachable from here, but a replica is connected to it: the observer is partitioned."""
SILENT = "silent"
"""A server other than the primary is unreachable."""
ALIVE_NO_LOGIN = "alive_no_login"
"""It responds, but the login fails."""

# --- verdicts for the cluster ----------------------------------------------------------------------------------------
LOSSLESS = "lossless"
"""The primary waits for k acknowledgements, all semi-sync replicas are connected, and no safety setting drifted."""
LOSSLESS_AT_RISK = "lossless_at_risk"
"""No acknowledged transaction can be lost now, but something needed to survive the next fault is missing."""
LOSSLESS_UNCERTAIN = "lossless_uncertain"
"""Writes work, but a failover now could not be proven lossless."""
ASYNCHRONOUS = "asynchronous"
"""The primary does not wait for acknowledgements."""
BLOCKED = "blocked"
"""Writes are blocked: the primary waits for acknowledgements that do not arrive."""
PRIMARY_DEAD = "primary_dead"
PRIMARY_DEAD_UNCERTAIN = "primary_dead_uncertain"
PRIMARY_UNREACHABLE_FROM_HERE = "primary_unreachable_from_here"
NO_WRITES = "no_writes"
"""The primary of the current term is reachable but read-only."""
SEVERAL_WRITABLE = "several_writable"
NO_PRIMARY = "no_primary"
FRESH = "fresh"
"""All reachable servers are empty."""
NO_ANSWER = "no_answer"


@dataclasses.dataclass(frozen=True)
class ServerVerdict:
    """The verdict for one server, with ``reasons`` for the operator.

    ``lag``: replication lag in seconds by heartbeat, None if unknown; for a delayed replica, the lag beyond its delay.
    ``read_replica``: the membership record lists it as a read replica.
    """

    name: str
    verdict: str
    reasons: tuple[str, ...] = ()
    errant: GtidSet = EMPTY
    drift: tuple[Drift, ...] = ()
    lag: Optional[float] = None
    read_replica: bool = False


@dataclasses.dataclass(frozen=True)
class Diagnosis:
    """The cluster verdict. ``primary`` names the primary of record, even if it is down; None if there is none."""

    verdict: str
    reasons: tuple[str, ...]
    primary: Optional[str]
    primary_uuid: str
    term: Optional[TermRow]
    servers: dict[str, ServerVerdict]
    durability: Optional[DurabilityStatement]

    @property
    def lossless_doubted(self) -> bool:
        """Return whether the observed state may lose commits in a failure that the layout survives."""
        return self.verdict in (LOSSLESS_UNCERTAIN, ASYNCHRONOUS)

    @property
    def errant(self) -> dict[str, GtidSet]:
        return {name: s.errant for name, s in self.servers.items() if s.errant}


def primary_of_record(observation: Observation) -> tuple[Optional[str], str]:
    """Return the primary's name and server_uuid.

    Use the newest membership record, else the only writable server, else the replicas' common source. The name is None
    if that identifies no single server. For a replication group, return the first of its primaries.
    """
    if observation.elected:
        return observation.elected[0].name, observation.elected[0].server_uuid
    term = observation.term
    if term:
        state = observation.by_uuid(term.primary_uuid)
        if state:
            return state.name, term.primary_uuid
        registered = next((m for m in term.members if m.server_uuid == term.primary_uuid), None)
        for member in observation.members:
            if registered and member.name not in observation.states and _same_server(member, registered):
                return member.name, term.primary_uuid
        return (registered.name if registered else None), term.primary_uuid
    writable = [s for s in observation.states.values() if s.writable and not s.receiver]
    if len(writable) == 1:
        return writable[0].name, writable[0].server_uuid
    if not writable:
        replicas = [s for s in observation.states.values() if s.receiver and s.receiver.source_host]
        sources = {_source_of(s, observation) for s in replicas}
        if len(sources) == 1:
            return sources.pop()
    return None, ""


def _source_of(server: ServerState, observation: Observation) -> tuple[Optional[str], str]:
    """Return the name and server_uuid of a replica's source. A receiver that has just started has no UUID yet."""
    receiver = server.receiver
    if receiver is None:
        raise AssertionError("a replica must have a receiver")
    for member in observation.members:
        state = observation.states.get(member.name)
        address = member.listens_at(receiver.source_host, receiver.source_port)
        if address or (state and receiver.source_uuid == state.server_uuid):
            return member.name, state.server_uuid if state else receiver.source_uuid
    return None, ""


def _same_server(member: Member, registered: Member) -> bool:
    return member.name == registered.name or (member.host, member.port) == (registered.host, registered.port)


def errant(server: ServerState, observation: Observation, primary: Optional[ServerState], primary_uuid: str) -> GtidSet:
    """Return the server's errant transactions.

    With AFTER_SYNC, a replica can be ahead of the primary by the primary's own transactions, which wait there for their
    acknowledgement. So if the primary is reachable, transactions that it originated are not errant.

    If the primary is unreachable, a transaction is errant if this server originated it and no other server received it.
    A former primary originated part of the history, but every server that knows the current term has that part. If no
    other server knows the current term, or there is no primary, nothing can be compared and the result is empty.
    """
    if not primary_uuid or server.server_uuid == primary_uuid:
        return EMPTY
    if primary:
        return lineage.ahead(server.received, primary, [primary.term] if primary.term else [])
    others = [
        s.received
        for s in observation.states.values()
        if s.server_uuid != server.server_uuid and _term_number(s.term) == _term_number(observation.term)
    ]
    return server.executed.of([server.server_uuid]) - union(others) if others else EMPTY


def _term_number(term: Optional[TermRow]) -> int:
    return term.term if term else 0


def lag(server: ServerState, primary: Optional[ServerState], primary_uuid: str) -> Optional[float]:
    """Return the seconds between the primary's newest heartbeat and the newest one applied here, by the same clock.

    Return None if the lag is unknown. That includes a keeper that stopped writing heartbeats: equal rows then prove
    nothing.
    """

    def beat(state: Optional[ServerState]) -> Optional[float]:
        rows = state.heartbeats if state else ()
        return next((b.written_at for b in rows if b.server_uuid == primary_uuid), None)

    applied_at, written_at = beat(server), beat(primary)
    if primary is None or applied_at is None or written_at is None or primary.clock - written_at > FRESH_WITHIN:
        return None
    return round(max(written_at - applied_at, 0.0), 3)


def connected_replicas(observation: Observation, primary_uuid: str) -> list[str]:
    """Return the servers whose receiver is connected to the primary."""
    return [
        s.name
        for s in observation.states.values()
        if s.receiver and s.receiver.state == ON and s.receiver.source_uuid == primary_uuid
    ]


def progressed(before: Observation, after: Observation, primary_uuid: str) -> list[str]:
    """Return the servers that received heartbeats or transactions from the primary between two observations."""
    names = []
    for name, now in after.states.items():
        was = before.states.get(name)
        if not was or not now.receiver or not was.receiver or now.receiver.source_uuid != primary_uuid:
            continue
        if now.receiver.heartbeats > was.receiver.heartbeats or was.receiver.retrieved < now.receiver.retrieved:
            names.append(name)
    return names


def diagnose(observation: Observation, *, acknowledgement: str = "disk") -> Diagnosis:
    """Compute the verdicts for every server and for the cluster.

    :param acknowledgement: the intended acknowledgement mode, used if there is no membership record yet.
    """
    term = observation.term
    name, uuid = primary_of_record(observation)
    primary = observation.by_uuid(uuid) if uuid else None
    mode = term.acknowledgement if term else acknowledgement
    servers = {
        member.name: _server_verdict(member.name, observation, name, uuid, primary, mode)
        for member in observation.members
    }
    statement = None
    if term:
        own = next((m for m in term.members if m.server_uuid == term.primary_uuid), None)
        if own:
            statement = durability.assess_durability(own, term.acknowledgers, term.k, term.acknowledgement)
    verdict, reasons = _cluster_verdict(observation, servers, name, uuid, primary, term)
    return Diagnosis(verdict, tuple(reasons), name, uuid, term, servers, statement)


def _server_verdict(
    name: str,
    observation: Observation,
    primary_name: Optional[str],
    primary_uuid: str,
    primary: Optional[ServerState],
    acknowledgement: str,
) -> ServerVerdict:
    answer = observation.answers[name]
    if isinstance(answer, NoAnswer):
        return _unreachable_verdict(answer, observation, name == primary_name, primary_uuid)
    drifted = settings.drift(answer.settings, answer.required_mode(acknowledgement))
    errant_gtids = errant(answer, observation, primary, primary_uuid)
    lag_seconds = lag(answer, primary, primary_uuid) if answer.server_uuid != primary_uuid else None
    if lag_seconds is not None and answer.applier:
        lag_seconds = round(max(lag_seconds - answer.applier.delay, 0.0), 3)
    verdict, reasons = _reachable_verdict(answer, primary_uuid, errant_gtids)
    term = observation.term
    read_replica = term is not None and answer.server_uuid in {m.server_uuid for m in term.read_replicas}
    if read_replica and verdict == ERRANT:
        reasons = [f"{reason} (archive them and rejoin it: {lineage.rejoin_command(name)})" for reason in reasons]
    if term and answer.server_uuid in term.out_of_service:
        reasons.append(f"out of service: {term.out_of_service[answer.server_uuid]}")
    return ServerVerdict(name, verdict, tuple(reasons), errant_gtids, drifted, lag_seconds, read_replica)


def _unreachable_verdict(
    answer: NoAnswer, observation: Observation, is_primary: bool, primary_uuid: str
) -> ServerVerdict:
    reasons: list[str] = [answer.message]
    if answer.alive:
        return ServerVerdict(answer.name, ALIVE_NO_LOGIN, tuple(reasons))
    if not is_primary:
        return ServerVerdict(answer.name, SILENT, tuple(reasons))
    connected = connected_replicas(observation, primary_uuid)
    if connected:
        reasons.append(f"replicas still connected to it: {', '.join(connected)}")
        return ServerVerdict(answer.name, UNREACHABLE_FROM_HERE, tuple(reasons))
    reasons.append("no reachable replica is connected to it")
    return ServerVerdict(answer.name, DEAD if answer.kind == REFUSED else DEAD_UNCERTAIN, tuple(reasons))


def _reachable_verdict(server: ServerState, primary_uuid: str, errant_gtids: GtidSet) -> tuple[str, list[str]]:
    if server.server_uuid == primary_uuid:
        if server.fenced:
            return PRIMARY_READ_ONLY, ["it is the registered primary but is in offline mode"]
        if server.writable:
            return PRIMARY, []
        return PRIMARY_READ_ONLY, ["it is the registered primary but is read-only"]
    if server.fenced:
        waits = "; commits are still waiting there, restart mysqld" if server.writable else ""
        return FENCED, [f"it is in offline mode (fenced) and serves no clients{waits}"]
    if server.writable:
        return WRITABLE_STRANGER, ["it is writable but is not the primary"]
    if errant_gtids:
        return ERRANT, [f"it has errant transactions: {errant_gtids}{stand_in.explain(errant_gtids)}"]
    receiver, applier = server.receiver, server.applier
    if receiver is None or applier is None or not (receiver.source_host or receiver.source_uuid):
        if not server.executed:
            return EMPTY_SERVER, []
        return STANDALONE, ["it has transactions but no replication source"]
    if receiver.error_number and receiver.state != ON:
        broken = f"receiver: {receiver.error} ({receiver.error_number})"
        if receiver.state == CONNECTING:
            return REPLICA_CONNECTING, [broken]
        return REPLICA_BROKEN, [broken]
    if applier.error_number:
        return REPLICA_BROKEN, [f"applier: {applier.error} ({applier.error_number})"]
    if primary_uuid and receiver.source_uuid and receiver.source_uuid != primary_uuid:
        return REPLICA_ASTRAY, [f"it replicates from {receiver.source_host} ({receiver.source_uuid}), not the primary"]
    if receiver.state == OFF or applier.state == OFF:
        stopped = [what for what, state in (("receiver", receiver.state), ("applier", applier.state)) if state == OFF]
        return REPLICA_STOPPED, [f"stopped: {' and '.join(stopped)}"]
    if receiver.state == CONNECTING:
        return REPLICA_CONNECTING, ["the receiver is connecting"]
    return REPLICA, []


def _cluster_verdict(
    observation: Observation,
    servers: dict[str, ServerVerdict],
    primary_name: Optional[str],
    primary_uuid: str,
    primary: Optional[ServerState],
    term: Optional[TermRow],
) -> tuple[str, list[str]]:
    if not observation.states:
        return NO_ANSWER, [answer.message for answer in observation.silent.values()]
    unexpected = [s.name for s in servers.values() if s.verdict == WRITABLE_STRANGER]
    writable = unexpected + ([primary.name] if primary and primary.writable and not primary.fenced else [])
    if len(writable) > 1:
        return SEVERAL_WRITABLE, [f"writable at the same time: {', '.join(sorted(writable))}"]
    if not primary_uuid and primary_name is None:
        if all(s.verdict == EMPTY_SERVER for s in servers.values() if s.name in observation.states):
            return FRESH, ["all reachable servers are empty"]
        if any(MIGRATION_CHANNEL in s.channels for s in observation.states.values()):
            return NO_PRIMARY, ["a migration awaits its cutover (docs/migrate-in.md)"]
        return NO_PRIMARY, ["no single server can be identified as the primary"]
    if primary is None:
        silent = servers.get(primary_name or "")
        verdict = {
            DEAD: PRIMARY_DEAD,
            DEAD_UNCERTAIN: PRIMARY_DEAD_UNCERTAIN,
            UNREACHABLE_FROM_HERE: PRIMARY_UNREACHABLE_FROM_HERE,
            ALIVE_NO_LOGIN: PRIMARY_UNREACHABLE_FROM_HERE,
        }.get(silent.verdict if silent else "", PRIMARY_DEAD_UNCERTAIN)
        return verdict, list(silent.reasons) if silent else ["the primary of record is not among the members"]
    if primary.fenced or not primary.writable:
        how = "in offline mode" if primary.fenced else "read-only"
        return NO_WRITES, [f"{primary.name} is the primary of record but is {how}"]
    return _writable_primary_verdict(observation, servers, primary, term)


def _writable_primary_verdict(
    observation: Observation, servers: dict[str, ServerVerdict], primary: ServerState, term: Optional[TermRow]
) -> tuple[str, list[str]]:
    semi = primary.semi_sync
    if term is None:
        return ASYNCHRONOUS, ["no membership record: no semi-sync replica is registered"]
    if not term.k:
        return ASYNCHRONOUS, [durability.RPO_SUSPENDED]
    if not (semi.source_enabled and semi.source_active):
        return ASYNCHRONOUS, [f"{primary.name} does not wait for acknowledgements: semi-sync is off"]
    gaps = unreplicated.describe(unreplicated.by_member(observation))
    if semi.wait_sessions and semi.clients < semi.wait_count:
        return BLOCKED, [
            f"commits are waiting; {semi.clients} semi-sync replicas connected, {semi.wait_count} required",
            *gaps,
        ]
    doubts = uncertain(observation, servers, primary, term)
    if doubts or (gaps and unreplicated.prevents_failover(observation, primary, term)):
        return LOSSLESS_UNCERTAIN, gaps + doubts
    risks = [f"{s.name}: {'; '.join(s.reasons) or s.verdict}" for s in servers.values() if _risky(s, term)]
    registered = {m.server_uuid for m in term.acknowledgers}
    attached = [s for s in observation.states.values() if s.server_uuid in registered and is_acknowledging(s, primary)]
    if len(attached) < term.n:
        absent = [m.name for m in term.acknowledgers if m.server_uuid not in {s.server_uuid for s in attached}]
        risks.append(f"registered semi-sync replicas that are not acknowledging: {', '.join(absent)}")
    risks += [*gaps, *witnesses.risks(observation)]
    risks += [
        _binlog_number_warning(s)
        for s in observation.states.values()
        if _near_binlog_overflow(s, dialect.MAX_BINLOG_NUMBER * 0.9)
    ]
    out = {m.name for m in term.members} - _in_service(term)
    risks += [
        f"{s.name}: {d.name} is {d.actual}, not {d.expected}"
        for s in servers.values()
        for d in s.drift
        if s.name not in out
    ]
    return (LOSSLESS_AT_RISK, risks) if risks else (LOSSLESS, [])


def _near_binlog_overflow(server: ServerState, after: float) -> bool:
    return dialect.log_number(server.binary_log) > after and dialect.has_binlog_number_bug(server.version)


def _binlog_number_warning(server: ServerState) -> str:
    return (
        f"{server.name} is writing {server.binary_log}: as primary, MySQL {server.version} stops waiting for"
        f" acknowledgements after binlog number {dialect.MAX_BINLOG_NUMBER}. Upgrade to 8.4.8 or 9.7. Until then,"
        " switch over to a server with a lower binlog number and clone this one, which resets its number to 1"
    )


def _risky(server: ServerVerdict, term: TermRow) -> bool:
    return server.verdict not in (PRIMARY, REPLICA) and server.name in _in_service(term)


def _in_service(term: TermRow) -> frozenset[str]:
    """Return the members that are in service, excluding those that an operator took out."""
    return frozenset(m.name for m in term.members if m.server_uuid not in term.out_of_service)


def is_acknowledging(server: ServerState, primary: ServerState) -> bool:
    return bool(
        server.semi_sync.replica_enabled
        and (server.semi_sync.replica_active or not server.semi_sync.by_sidecar)
        and server.receiver
        and server.receiver.state == ON
        and server.receiver.source_uuid == primary.server_uuid
    )


def uncertain(
    observation: Observation, servers: dict[str, ServerVerdict], primary: ServerState, term: TermRow
) -> list[str]:
    """Return the reasons why a failover could not be proven lossless if the primary failed now."""
    semi = primary.semi_sync
    doubts = []
    if semi.wait_count < term.k:
        doubts.append(
            f"{primary.name} waits for {semi.wait_count} acknowledgements; the membership record requires {term.k}"
        )
    if semi.wait_point != "AFTER_SYNC":
        doubts.append(f"{primary.name} waits at {semi.wait_point}, not AFTER_SYNC")
    if semi.no_tx > term.no_tx_base:
        doubts.append(f"{primary.name} committed {semi.no_tx - term.no_tx_base} transactions without acknowledgement")
    if semi.timeout_ms < settings.MAXIMUM_TIMEOUT_MS:
        doubts.append(f"{primary.name} would stop waiting after {semi.timeout_ms} ms")
    if not semi.wait_no_replica:
        doubts.append(f"{primary.name} would stop waiting when its semi-sync replicas disconnect")
    if semi.clients > term.n:
        doubts.append(f"{semi.clients} semi-sync replicas are connected, but {term.n} are registered")
    if _near_binlog_overflow(primary, dialect.MAX_BINLOG_NUMBER):
        doubts.append(_binlog_number_warning(primary))
    doubts += [
        f"{s.name} has additional replication channels: {', '.join(s.other_channels)}"
        for s in observation.states.values()
        if s.other_channels and s.server_uuid in {m.server_uuid for m in term.acknowledgers}
    ]
    doubts += [
        f"{s.name} is missing {lost}, which it originated as primary and so cannot receive again: clone it"
        for s in observation.states.values()
        if s.receiver and s.server_uuid in {m.server_uuid for m in term.acknowledgers}
        if (lost := primary.executed.of([s.server_uuid]) - s.received)
    ]
    unexpected = [
        s.name
        for s in observation.states.values()
        if s.server_uuid not in {m.server_uuid for m in term.acknowledgers}
        and s.server_uuid != primary.server_uuid
        and is_acknowledging(s, primary)
    ]
    if unexpected:
        doubts.append(f"unregistered servers are acknowledging: {', '.join(unexpected)}")
    doubts += [
        f"{s.name}: {d.name} is {d.actual}, not {d.expected}: {d.why}"
        for s in servers.values()
        for d in s.drift
        if d.safety and d.spoils != settings.LATER and s.name in _in_service(term) and not s.read_replica
    ]
    beat = next((b for b in primary.heartbeats if b.server_uuid == primary.server_uuid), None)
    if beat is None or primary.clock - beat.written_at > FRESH_WITHIN:
        doubts.append(f"{primary.name} writes no heartbeat: its keeper is not running, or commits are blocked")
    elif beat.clients >= FOREIGN:
        doubts.append(f"a client of {primary.name} acknowledges commits without being a registered semi-sync replica")
    return doubts


def group_replication_refusals(observation: Observation) -> tuple[Reason, ...]:
    """Return a refusal reason if any member uses Group Replication.

    Only the group assigns the roles of those members, whatever their membership record says.
    """
    names = sorted(each.name for each in observation.states.values() if each.in_group)
    reason = Reason(
        "group_elects_itself",
        f"Group Replication is set up on {', '.join(names)}",
        {"members": names},
        "Use the playbook lossless.mysql_ha.innodb_cluster. To return to semi-sync, run"
        " lossless.mysql_ha.dissolve_cluster.",
    )
    return (reason,) if names else ()
