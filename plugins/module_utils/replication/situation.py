# SPDX-License-Identifier: BSD-2-Clause
"""The inputs of the convergence planner: the desired state and the observed situation. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional

from ..gtid import EMPTY, GtidSet
from ..server.accounts import replication_user
from ..server.state import OFF, Member, Observation, ServerState, TermRow
from ..server.unfit_tables import UnfitTables
from ..topology import standby
from ..topology.diagnose import primary_of_record
from ..topology.schema_damage import Traces
from ..topology.withdrawal import Withdrawal


@dataclasses.dataclass(frozen=True)
class DesiredState:
    """The desired state of replication. Durations are in seconds.

    * ``members``: the servers that belong in the cluster.
    * ``primary``: used only if nothing identifies a primary.
    * ``survive``: the disaster levels that must be survived without data loss.
    * ``expendable``: servers whose data may be overwritten.
    * ``rebuild``: expendable servers that are yet to be cloned in this run, whatever their state.
    * ``accepted_by``: the operator who accepts a possible data loss: see ``last_server``.
    * ``given_up``: acknowledged transactions whose loss an operator accepts. Only a rejoin sets and records that.
    * ``ca``: a path on the replicas.
    * ``untouched``: members that do not acknowledge now, and are neither checked nor attached in this run.
    * ``lists_witnesses``: ``members`` includes all witnesses. Otherwise those of the membership record stay.
    * ``sidecar_port``: the port of the sidecar witnesses; 0 for that in the membership record.
    * ``both_cities``: the standby city acknowledges too, as it does during a planned move.
    """

    members: tuple[Member, ...]
    k: int = 1
    acknowledgement: str = "disk"
    survive: tuple[str, ...] = ("host",)
    primary: str = ""
    expendable: frozenset[str] = frozenset()
    user_prefix: str = "lossless_repl_"
    ca: str = ""
    connect_retry: int = 1
    heartbeat_period: float = 0.5
    untouched: frozenset[str] = frozenset()
    lists_witnesses: bool = False
    sidecar_port: int = 0
    given_up: GtidSet = EMPTY
    rebuild: frozenset[str] = frozenset()
    accepted_by: str = ""
    both_cities: bool = False

    @classmethod
    def of(cls, members: tuple[Member, ...], options: Mapping[str, Any], **fields: Any) -> DesiredState:
        """Build the desired state from the module options that describe a whole cluster."""
        return cls(
            members,
            k=options["acknowledgements"],
            acknowledgement=options["acknowledgement"],
            survive=tuple(options["survive"]),
            user_prefix=options["replication_user_prefix"],
            ca=options["replication_ca"] or "",
            connect_retry=options["connect_retry"],
            heartbeat_period=options["heartbeat_period"],
            lists_witnesses=options["witnesses"] is not None,
            sidecar_port=options["witness_port"],
            **fields,
        )

    @property
    def names(self) -> frozenset[str]:
        return frozenset(m.name for m in self.members)

    def serves(self, member: Member) -> bool:
        """Return whether the run may change this member."""
        return member.name in self.rebuild or not (member.out or member.name in self.untouched)

    def member(self, name: str) -> Optional[Member]:
        return next((m for m in self.members if m.name == name), None)


@dataclasses.dataclass(frozen=True)
class ServerFacts(UnfitTables):
    """The facts that are read from a server in addition to its state.

    * ``user_tables``: the number of application tables.
    * ``own_schema``: the tables of ``lossless_ha`` exist. ``schema_outdated``: they are of an earlier release.
    * ``replication_accounts``: the accounts with the replication prefix, and whether each is locked.
    * ``dump_users``: the accounts of the connected replicas.
    * ``filters``: the binlog filters.
    * ``clone_active``: the clone plugin is active.
    * ``cloning``: the donor of a clone that is running on this server.
    * ``wiped_by_clone``: a failed clone has deleted its data, whatever gtid_executed says.
    * ``applier_error``: the error of the applier's worker. The state only shows that a worker stopped.
    * ``another_password``: the receiver does not use the configured replication password, and its source accepts the
      configured one.
    * ``returns``: the outcome of each demoted server's last rejoin (``schema.Rejoin.state``), by server_uuid.
    * ``promotions``: see ``schema.read_promotions``.
    * ``outdated_services``: the connected keepers and managers that know no witnesses.
    * ``withdrawals``: the withdrawn proofs.
    * ``traces``: those of damage to ``lossless_ha``; read only with the tables.
    """

    user_tables: int = 0
    own_schema: bool = False
    schema_outdated: bool = False
    replication_accounts: Mapping[str, bool] = dataclasses.field(default_factory=dict)
    dump_users: tuple[str, ...] = ()
    filters: tuple[str, ...] = ()
    clone_active: bool = True
    cloning: str = ""
    wiped_by_clone: bool = False
    applier_error: str = ""
    another_password: bool = False
    returns: Mapping[str, str] = dataclasses.field(default_factory=dict)
    promotions: tuple[TermRow, ...] = ()
    outdated_services: tuple[str, ...] = ()
    withdrawals: tuple[Withdrawal, ...] = ()
    traces: Traces = Traces()


@dataclasses.dataclass(frozen=True)
class Situation:
    """One poll of the whole cluster. ``observation`` may include registered servers that are no longer members."""

    observation: Observation
    facts: Mapping[str, ServerFacts]

    @property
    def term(self) -> Optional[TermRow]:
        return self.observation.term

    def state(self, name: str) -> Optional[ServerState]:
        return self.observation.states.get(name)

    def facts_of(self, name: str) -> ServerFacts:
        return self.facts.get(name, ServerFacts())


@dataclasses.dataclass(frozen=True)
class Primary:
    """The server that convergence treats as the primary, and why."""

    name: str
    server_uuid: str
    why: str


def find_primary(situation: Situation, desired: DesiredState) -> Optional[Primary]:
    """Identify the current primary from the observation. Use the desired state only if nothing identifies one.

    It is the server named by the newest membership record, else the writable one, else the replicas' source. Failing
    those, it is a server that has every transaction of the others: the requested one, then a promotable one, then the
    highest priority, then the first.
    """
    observation = situation.observation
    name, uuid = primary_of_record(observation)
    if observation.term:
        return Primary(name, uuid, "the membership record names it") if name else None
    if any(s.writable for s in observation.states.values()) or any(
        s.receiver and s.receiver.source_host for s in observation.states.values()
    ):
        if not name:
            return None
        state = observation.states.get(name)
        return Primary(name, uuid, "it is writable" if state and state.writable else "the replicas replicate from it")
    states = {m.name: observation.states[m.name] for m in desired.members if m.name in observation.states}
    servers = {n: s for n, s in states.items() if not s.witness}
    full = [n for n, s in servers.items() if all(other.received <= s.executed for other in servers.values())]
    if not full:
        return None
    order = [m.name for m in desired.members]
    priority = {m.name: m.priority for m in desired.members}
    promotable = {m.name for m in desired.members if m.promotable}
    chosen = min(full, key=lambda n: (n != desired.primary, n not in promotable, -priority[n], order.index(n)))
    why = "all servers are empty" if not states[chosen].executed else "it has every transaction of the others"
    return Primary(chosen, states[chosen].server_uuid, why)


def is_demoted(primary: ServerState, term: TermRow) -> bool:
    """Return whether an abandoned switchover has left the primary read-only, as a stopped replica of its target."""
    receiver = primary.receiver
    if primary.writable or receiver is None or receiver.state != OFF or not primary.received <= primary.executed:
        return False
    return any(member.listens_at(receiver.source_host, receiver.source_port) for member in term.acknowledgers)


def apply_standby(desired: DesiredState, primary: str) -> DesiredState:
    """Adjust the desired state so that the standby city consists of read replicas."""
    if desired.both_cities:
        return desired
    return dataclasses.replace(desired, members=standby.with_roles(desired.members, primary))


def apply_out_of_service(desired: DesiredState, situation: Situation) -> DesiredState:
    """Adjust the desired state so that a member taken out of service stays out until it is brought back.

    ``read_replica`` preserves the configured value of ``acknowledges``. A member that another run has registered in the
    meantime is no longer ``untouched``.
    """
    out = situation.term.out_of_service if situation.term else {}
    uuids = {m.name: m.server_uuid for m in situation.term.members} if situation.term else {}

    def why(member: Member) -> str:
        state = situation.state(member.name)
        return out.get(state.server_uuid if state else uuids.get(member.name, ""), "")

    members = tuple(
        dataclasses.replace(m, acknowledges=m.acknowledges and not why(m), out=why(m), read_replica=not m.acknowledges)
        for m in desired.members
    )
    registered = {m.name for m in situation.term.acknowledgers} if situation.term else set()
    return dataclasses.replace(desired, members=members, untouched=desired.untouched - registered)


def account_of(desired: DesiredState, state: ServerState) -> str:
    """Return the name of a server's replication account."""
    return replication_user(desired.user_prefix, state.server_id)
