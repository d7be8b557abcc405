# SPDX-License-Identifier: BSD-2-Clause
"""Value types for the state of one server at one moment. Pure.

``server/read.py`` builds them from a session, and the planners take them as input. Times are seconds since the epoch,
by the clock that the field names. Durations are seconds unless the name ends in ``_ms``.
"""

from __future__ import annotations

import dataclasses
from typing import Collection, Iterable, Mapping, NamedTuple, Optional, Protocol, TypeVar, Union

from ..gtid import EMPTY, GtidSet
from ..mysql_errors import ER
from .dialect import MAX_COPIES, RETRY_FOREVER

ON = "ON"
CONNECTING = "CONNECTING"
OFF = "OFF"

DISK, MEMORY, WITNESS = "disk", "memory", "witness"
ACKNOWLEDGEMENTS = (DISK, MEMORY, WITNESS)
"""Where a database server's acknowledgement is durable: in its relay log, in its memory, or in its sidecar witness."""

REPLICA, READ_REPLICA = "replica", "read_replica"
"""With ``WITNESS``, the roles of a member. A replica acknowledges once it is registered, and may be the primary."""
DELAYED = "delayed"

WITNESS_FULL = ER.DISK_FULL
"""The receiver error of a witness whose disk is full, or which has reached its size limit: MySQL's ER_DISK_FULL."""

AUTOMATIC_REBUILD = "it is damaged, and is rebuilt automatically (the manager)"
"""The reason in ``Member.out`` with which the manager lets a host replace its server's data."""

MIGRATION_CHANNEL = "migration"
"""The channel on which a member replicates from a server outside the inventory, before the cutover."""


@dataclasses.dataclass(frozen=True)
class Member:
    """A server of the cluster, as configured or as registered in the membership record.

    ``port``: the port that the collection connects to (the admin port). ``replication_port``: the port for replicas and
    clients. ``server_uuid``: empty until the server has been queried. ``acknowledges``: as a replica, it is a semi-sync
    replica whose ACK counts. ``replication_delay``: its apply delay in seconds. ``never_promote``: it is never elected.

    Set only in a membership record: ``out`` is the reason why an operator took it out of service, empty while it is in
    service. ``read_replica`` means that it is configured not to acknowledge, as opposed to not registered yet.

    ``witness``: it is a witness on its own host, not a database server. ``sidecar_port``, ``sidecar_uuid``: those of
    the witness beside this database server, which may acknowledge in its place.

    ``standby``: it is in the city that the inventory names as the standby. That stays so when the cities exchange
    roles: see ``topology/standby.py``.
    """

    name: str
    host: str
    port: int = 33062
    replication_port: int = 3306
    zone: str = ""
    city: str = ""
    priority: int = 100
    server_uuid: str = ""
    acknowledges: bool = True
    out: str = ""
    replication_delay: int = 0
    never_promote: bool = False
    read_replica: bool = False
    witness: bool = False
    sidecar_port: int = 0
    sidecar_uuid: str = ""
    standby: bool = False

    @property
    def role(self) -> str:
        return WITNESS if self.witness else READ_REPLICA if self.read_replica else REPLICA

    @property
    def promotion_obstacle(self) -> str:
        """Return why the member is never elected, as text to follow "NAME is".

        The result is empty if the member may be elected while it is a semi-sync replica.
        """
        reasons = {
            "a witness": self.witness,
            "marked never_promote": self.never_promote,
            DELAYED: self.replication_delay,
        }
        return next((reason for reason, holds in reasons.items() if holds), "")

    @property
    def promotable(self) -> bool:
        return self.acknowledges and not self.promotion_obstacle

    def listens_at(self, host: str, port: int) -> bool:
        """Return whether the member has this host and port. A replica or a clone may use either of its ports."""
        return host == self.host and port in (self.replication_port, self.port)

    def with_sidecar(self, port: int) -> Member:
        """Return the member with a sidecar on this port if it is a semi-sync database server, otherwise unchanged."""
        return dataclasses.replace(self, sidecar_port=port) if port and self.acknowledges and not self.witness else self


@dataclasses.dataclass(frozen=True)
class Receiver:
    """A replica's receiver (I/O) thread on the default channel, which fetches and acknowledges transactions.

    ``state`` is ON, CONNECTING or OFF. ``retrieved`` is RECEIVED_TRANSACTION_SET. ``last_heartbeat_at`` and
    ``last_queued_at`` use this server's clock; ``last_queued_committed_at`` uses the clock of the server that
    originally committed the transaction; 0.0 means never. ``no_space``: the thread is ON but waits for disk space and
    receives nothing. ``source_log``: the source binlog that it read last. ``queueing``: the transaction that a
    witness is receiving.
    """

    state: str
    source_host: str = ""
    source_port: int = 0
    source_uuid: str = ""
    user: str = ""
    retrieved: GtidSet = EMPTY
    auto_position: bool = False
    ssl: bool = False
    ssl_verify: bool = False
    connect_retry: int = 60
    retry_count: int = RETRY_FOREVER
    heartbeat_period: float = 0.0
    heartbeats: int = 0
    last_heartbeat_at: float = 0.0
    last_queued_at: float = 0.0
    last_queued_committed_at: float = 0.0
    error_number: int = 0
    error: str = ""
    no_space: bool = False
    source_log: str = ""
    queueing: str = ""


@dataclasses.dataclass(frozen=True)
class Applier:
    """A replica's applier (SQL) threads on the default channel. ``delay`` is in seconds."""

    state: str
    delay: int = 0
    error_number: int = 0
    error: str = ""
    filtered: bool = False


@dataclasses.dataclass(frozen=True)
class SemiSync:
    """The source and replica sides of semi-sync. ``*_installed`` is false if the plugin of that side is missing.

    ``replica_enabled`` and ``replica_active`` include a sidecar witness. ``by_sidecar``: only that is enabled.
    """

    source_installed: bool = False
    source_enabled: bool = False
    source_active: bool = False
    clients: int = 0
    wait_count: int = 0
    timeout_ms: int = 0
    wait_point: str = ""
    wait_no_replica: bool = False
    no_tx: int = 0
    yes_tx: int = 0
    wait_sessions: int = 0
    replica_installed: bool = False
    replica_enabled: bool = False
    replica_active: bool = False
    by_sidecar: bool = False


@dataclasses.dataclass(frozen=True)
class TermRow:
    """The membership record, a row of ``lossless_ha.term``: the primary, the semi-sync replicas, and k.

    ``no_tx_base``: the primary's count of unacknowledged commits when semi-sync was enabled, which was proven harmless.
    ``proof``: whether the promotion that started this term was ``proven`` or ``unproven``. ``inherited``: the primary's
    GTID set at its promotion; set only in the first record of a term (``topology/lineage.py``).
    k is 0 while a last server runs without semi-sync (``replication/forced.py``).
    """

    revision: int
    term: int
    primary_uuid: str
    members: tuple[Member, ...]
    k: int
    wait_point: str = "AFTER_SYNC"
    acknowledgement: str = "disk"
    no_tx_base: int = 0
    proof: str = "proven"
    run_id: str = ""
    reason: str = ""
    written_at: float = 0.0
    inherited: str = ""

    @property
    def acknowledgers(self) -> tuple[Member, ...]:
        """Return the semi-sync replicas of this term: the registered members whose ACK counts, except the primary."""
        return tuple(m for m in self.members if m.acknowledges and m.server_uuid != self.primary_uuid)

    @property
    def n(self) -> int:
        return len(self.acknowledgers)

    @property
    def acknowledging_servers(self) -> list[Member]:
        return database_servers(self.acknowledgers)

    @property
    def witnesses(self) -> tuple[Member, ...]:
        """Return the members that are witnesses on their own hosts."""
        return tuple(m for m in self.members if m.witness)

    @property
    def has_witnesses(self) -> bool:
        """Return whether the record lists a witness of either kind."""
        return any(m.witness or m.sidecar_port for m in self.members)

    def entry(self, server_uuid: str) -> Optional[Member]:
        return next((m for m in self.members if m.server_uuid == server_uuid), None)

    @property
    def read_replicas(self) -> tuple[Member, ...]:
        """Return the members that are configured not to acknowledge, and do not."""
        replicas = (m for m in self.members if m.server_uuid != self.primary_uuid)
        return tuple(m for m in replicas if m.read_replica and not m.acknowledges)

    @property
    def standbys(self) -> tuple[Member, ...]:
        """Return the members that have the standby role in this term: those on the other side from the primary."""
        primary = self.entry(self.primary_uuid)
        return tuple(m for m in self.members if primary and m.standby != primary.standby)

    @property
    def out_of_service(self) -> Mapping[str, str]:
        """Return the reason for each server that an operator took out of service, by server_uuid."""
        return {m.server_uuid: m.out for m in self.members if m.out and m.server_uuid != self.primary_uuid}

    def is_out_for_rebuild(self, server_uuid: str) -> bool:
        return self.out_of_service.get(server_uuid) == AUTOMATIC_REBUILD


@dataclasses.dataclass(frozen=True)
class Heartbeat:
    """A row of ``lossless_ha.heartbeat``: a primary's semi-sync state at a commit. ``written_at`` uses its clock.

    ``purged``: its ``gtid_purged``; empty if its keeper or its table is of an earlier release.
    """

    server_uuid: str
    term: int
    sequence: int
    written_at: float
    source_active: bool
    no_tx: int
    wait_count: int
    wait_point: str
    timeout_ms: int
    clients: int
    wait_no_replica: bool
    purged: str = ""


@dataclasses.dataclass(frozen=True)
class OutOfBandHeartbeat:
    """A heartbeat that the primary's keeper sent directly to this replica (``server/out_of_band_heartbeat.py``).

    ``said_at``: this server's clock, read before the primary's state was queried.
    """

    heartbeat: Heartbeat
    said_at: float


@dataclasses.dataclass(frozen=True)
class Contact:
    """A receiver's last contact with its source; see ``Receiver``. ``out_of_band``: the last such heartbeat's text."""

    source_uuid: str = ""
    connected: bool = False
    last_heartbeat_at: float = 0.0
    last_queued_at: float = 0.0
    last_queued_committed_at: float = 0.0
    out_of_band: str = ""


@dataclasses.dataclass(frozen=True)
class ReceiverCheckpoint:
    """What a keeper last saw on its own server (``server/receiver_checkpoint.py``).

    ``started_at`` identifies the mysqld process, and ``boot`` the host's boot. ``synced``: sync_relay_log was 1.
    ``forgotten``: why the server may lack transactions that it acknowledged. ``bound``: a GTID set that contains all of
    those; empty while none is known.
    """

    server_uuid: str
    started_at: int
    boot: str
    stored: GtidSet = EMPTY
    retrieved: GtidSet = EMPTY
    synced: bool = True
    contact: Contact = Contact()
    forgotten: str = ""
    bound: GtidSet = EMPTY


PENDING, VERIFIED, DIFFERENT, TO_BE_CLONED = "pending", "verified", "different", "to_be_cloned"
WITHDRAWN, GIVEN_UP = "withdrawn", "given_up"
"""The states of a row that records a withdrawn proof instead of a rejoin (``topology/withdrawal.py``)."""


@dataclasses.dataclass(frozen=True)
class Rejoin:
    """A row of ``lossless_ha.rejoin``: the result of an old primary's rejoin.

    Unless its newest row is ``verified``, the server is neither a semi-sync replica nor a candidate for promotion.

    :param state: ``pending`` (rewound, not yet compared), ``verified``, ``different`` (the comparison found
        differences) or ``to_be_cloned`` (not rewound).
    :param gtids: the server's unacknowledged transactions.
    :param archive: the path of the rejoin archive with their events, on that server's host.
    """

    server_uuid: str
    term: int
    state: str
    gtids: str
    archive: str
    detail: str = ""


@dataclasses.dataclass(frozen=True)
class WitnessTail:
    """The bytes that a witness stores and may store, and the replicas whose lag keeps it from deleting any."""

    size: int = 0
    limit: int = 0
    waits_for: tuple[str, ...] = ()

    @property
    def usage(self) -> float:
        return self.size / self.limit if self.limit else 0.0


class Fitness(NamedTuple):
    """The one judgement of whether a server is a good copy (docs/safety.md, "Damaged members").

    It says nothing about what the server has received, so it never affects the quorum or the proof.

    :param damage: a clause for each damaged file, and for a hole in its GTID set.
    :param differs: a consistency check has found other rows than on the primary.
    :param lacks_binlogs: its data is intact, but as the primary it could not serve a replica that is far behind.
    """

    damage: tuple[str, ...] = ()
    differs: bool = False
    lacks_binlogs: bool = False

    @property
    def objection(self) -> str:
        """Return why the server must serve no reads, and be neither a donor nor a backup source; empty if it may."""
        if self.damage:
            more = f", and {len(self.damage) - 1} more" if self.damage[1:] else ""
            return f"it is damaged ({self.damage[0]}{more})"
        return "a consistency check has found that its rows differ" if self.differs else ""

    @property
    def rank(self) -> tuple[int, bool, bool]:
        """Return the key by which the better candidate for promotion sorts first."""
        return len(self.damage), self.differs, self.lacks_binlogs


@dataclasses.dataclass(frozen=True)
class HostReport:
    """What the keeper or the group service has found on its server (``housekeeping``).

    ``certificates``: their expiry by name, in epoch seconds. ``free_disk``: the free share of its fullest file system.
    ``conntrack``: the used share of its connection tracking table. ``pages_checked_at``: when the last complete scan of
    its pages began. ``awaits_rebuild``: it is damaged, and may be rebuilt without an operator.
    ``rejoining``: what its rejoin service is doing, after ``rejoining_for`` seconds. ``gave_up``: why that has left the
    server without replication.
    """

    warnings: tuple[str, ...] = ()
    fitness: Fitness = Fitness()
    certificates: Mapping[str, float] = dataclasses.field(default_factory=dict)
    free_disk: Optional[float] = None
    conntrack: Optional[float] = None
    pages_checked_at: Optional[float] = None
    awaits_rebuild: bool = False
    rejoining: str = ""
    rejoining_for: float = 0.0
    gave_up: str = ""


@dataclasses.dataclass(frozen=True)
class ServerState:
    """The state of one server. ``settings`` holds the raw values of the variables that ``server/settings.py`` checks.

    ``binary_log`` is the name of the binlog that was current when the connection was opened; empty if unknown.
    ``clock`` is the server's NOW(6). ``asked_at`` and ``answered_at`` are the observer's monotonic clock before and
    after the queries, and give the age of the values.

    ``witness`` is set on a witness, which has the state of a read-only replica that has applied all it received.
    ``sidecar``: the state of this database server's sidecar witness, if it has one and the observer reads those.
    ``forgotten``: why it may lack transactions that it acknowledged, as a clause; empty if there is no sign of that.
    ``admin_port_users``: the users that may log in on its admin port; empty if the observer cannot read the grants.
    """

    name: str
    server_uuid: str
    server_id: int
    version: str
    executed: GtidSet
    purged: GtidSet = EMPTY
    version_comment: str = ""
    read_only: bool = False
    super_read_only: bool = False
    """Whether it is in effect: see ``dialect.SUPER_READ_ONLY``."""
    offline_mode: bool = False
    uptime: int = 0
    clock: float = 0.0
    receiver: Optional[Receiver] = None
    applier: Optional[Applier] = None
    channels: tuple[str, ...] = ()
    semi_sync: SemiSync = SemiSync()
    term: Optional[TermRow] = None
    heartbeats: tuple[Heartbeat, ...] = ()
    settings: Mapping[str, str] = dataclasses.field(default_factory=dict)
    binary_log: str = ""
    asked_at: float = 0.0
    answered_at: float = 0.0
    out_of_band_heartbeats: tuple[OutOfBandHeartbeat, ...] = ()
    witness: Optional[WitnessTail] = None
    sidecar: Optional[Answer] = None
    forgotten: str = ""
    checkpoint: Optional[ReceiverCheckpoint] = None
    host_report: Optional[HostReport] = None
    admin_port_users: frozenset[str] = frozenset()

    def port_for(self, member: Member, user: str) -> int:
        """Return the port through which ``user`` replicates from this server, ``member``, or clones it.

        That is the admin port if the user may use it, because clients cannot fill it.
        """
        admitted = user in self.admin_port_users and self.settings.get("admin_port") == str(member.port)
        return member.port if admitted and not member.witness else member.replication_port

    def as_source(self, member: Member, user: str) -> Member:
        """Return this server's ``member`` with ``port_for`` as its ``replication_port``."""
        return dataclasses.replace(member, replication_port=self.port_for(member, user))

    @property
    def fitness(self) -> Fitness:
        return self.host_report.fitness if self.host_report else Fitness()

    @property
    def writable(self) -> bool:
        """Return whether the server is not read-only. In offline mode only administrators can write: see ``fenced``."""
        return not (self.read_only or self.super_read_only)

    @property
    def fenced(self) -> bool:
        """Return whether the server is in offline mode, which admits only administrators and no replicas."""
        return self.offline_mode

    @property
    def stored(self) -> GtidSet:
        """Return all GTIDs in this server's own logs: executed, or received but not yet applied."""
        return self.executed | self.receiver.retrieved if self.receiver else self.executed

    @property
    def received(self) -> GtidSet:
        """Return all GTIDs that this member may have acknowledged: ``stored``, and those in its sidecar witness."""
        sidecar = self.recorded_sidecar
        return self.stored | sidecar.stored if sidecar else self.stored

    @property
    def unapplied(self) -> GtidSet:
        """Return the GTIDs that the replica received but has not applied."""
        return self.received - self.executed if self.receiver or self.sidecar else EMPTY

    @property
    def own_entry(self) -> Optional[Member]:
        """Return this server's entry in the newest membership record that it has applied."""
        return self.term.entry(self.server_uuid) if self.term else None

    def is_next_record(self, record: TermRow) -> bool:
        """Return whether this server wrote the record as the successor of the newest one that it has committed."""
        own = self.term
        return own is not None and (record.primary_uuid, record.revision) == (self.server_uuid, own.revision + 1)

    def uncommitted_acknowledgers(self, record: TermRow, others: Iterable[ServerState] = ()) -> frozenset[str]:
        """Return the server UUIDs that the record adds, if it still waits for acknowledgements on this primary.

        They must not acknowledge yet. The other semi-sync replicas may lack the record, and fail over without them.

        :param others: the reachable members. If k of the earlier replicas have applied the record, every quorum has it.
        """
        own = self.term
        if own is None or own.term != record.term or not self.is_next_record(record):
            return frozenset()
        earlier = {m.server_uuid for m in own.acknowledgers}
        if sum(s.server_uuid in earlier and not s.witness and s.term == record for s in others) >= own.k:
            return frozenset()
        return frozenset(m.server_uuid for m in record.acknowledgers) - earlier

    @property
    def recorded_sidecar(self) -> Optional[ServerState]:
        """Return the sidecar witness if it is reachable and is the one in ``own_entry``. No other may acknowledge."""
        if not isinstance(self.sidecar, ServerState):
            return None
        entry = self.own_entry
        return self.sidecar if entry and entry.sidecar_uuid == self.sidecar.server_uuid else None

    @property
    def silent_sidecar(self) -> Optional[NoAnswer]:
        """Return why the sidecar witness in ``own_entry`` could not be read. It may be acknowledging."""
        entry = self.own_entry
        return self.sidecar if entry and entry.sidecar_port and isinstance(self.sidecar, NoAnswer) else None

    @property
    def full_sidecar(self) -> str:
        """Return the error of a sidecar witness that waits for space, and then acknowledges again by itself."""
        receiver = self.recorded_sidecar.receiver if self.recorded_sidecar else None
        if receiver is None or not (self.uses_sidecar and self.semi_sync.by_sidecar):
            return ""
        return receiver.error if (receiver.state, receiver.error_number) == (CONNECTING, WITNESS_FULL) else ""

    @property
    def uses_sidecar(self) -> bool:
        """Return whether the server's sidecar witness is to acknowledge in its place."""
        return self.recorded_sidecar is not None and self.term is not None and self.term.acknowledgement == WITNESS

    @property
    def in_group(self) -> bool:
        """Return whether the server has joined a replication group and has not left it permanently."""
        return "@group" in self.settings

    @property
    def in_quorum(self) -> bool:
        """Return whether the server is ONLINE in a replication group and has quorum."""
        return self.settings.get("@group") == "1"

    @property
    def origins(self) -> list[str]:
        """Return the UUIDs that transactions committed here get in their GTIDs: the server's own, or its group's."""
        if not self.in_quorum:
            return [self.server_uuid]
        named = (self.settings.get(f"group_replication_{each}", "") for each in ("group_name", "view_change_uuid"))
        return [each.lower() for each in named if each not in ("", "AUTOMATIC")]

    def required_mode(self, acknowledgement: str) -> str:
        """Return the mode by which to judge its settings. Before a migration's cutover, it syncs no relay log."""
        return MEMORY if MIGRATION_CHANNEL in self.channels else acknowledgement

    @property
    def other_channels(self) -> tuple[str, ...]:
        """Return the non-default channels. The collection does not read what they receive or acknowledge."""
        return tuple(name for name in self.channels if name)

    @property
    def source_uuid(self) -> str:
        """Return the last source that the receiver was connected to; empty if there is none."""
        return self.receiver.source_uuid if self.receiver else ""

    def follows(self, server_uuid: str) -> bool:
        """Return whether the receiver is connected, or connecting, to the given source."""
        return bool(self.receiver and self.receiver.state != OFF and self.receiver.source_uuid == server_uuid)


Listed = TypeVar("Listed", Member, ServerState)


def database_servers(members: Iterable[Listed]) -> list[Listed]:
    """Return the members that are not witnesses."""
    return [each for each in members if not each.witness]


REFUSED = "refused"
TIMED_OUT = "timed_out"
UNREACHABLE = "unreachable"
LOGIN_FAILED = "login_failed"
TLS_FAILED = "tls_failed"
NOT_SUPPORTED = "not_supported"
FAILED = "failed"

NEXT_STEP: Mapping[str, str] = {
    REFUSED: "Check that mysqld is running on that host and listens on the admin address and port.",
    TIMED_OUT: "Check the host and its network: it does not respond. Nothing was changed on it.",
    UNREACHABLE: "Check the host name, the address and the route.",
    LOGIN_FAILED: "Check the account, its password and the host it may connect from. "
    "If the password has expired, run the playbook lossless.mysql_ha.site.",
    TLS_FAILED: "Check that the server has TLS enabled, its certificate's dates and names, and the CA file.",
    NOT_SUPPORTED: "Use MySQL 8.0.26 or later.",
    FAILED: "If the error names a privilege, run the playbook lossless.mysql_ha.site. "
    "Otherwise see the server's error log; it may have run out of connections.",
}
"""The hint for the operator, by kind of connection failure."""

IN_RESTART_LOOP, IN_PRE_START_CHECK = "mysqld is in a restart loop", "mysqld starts after its pre-start check"
WAITS_FOR_SPACE = "waiting for disk space"
"""What a host answers in place of mysqld's greeting (``restart_loop.py``)."""


@dataclasses.dataclass(frozen=True)
class NoAnswer:
    """A server whose state could not be read, and the cause.

    ``kind``: ``refused`` (the host is up, nothing listens), ``timed_out`` (hung, or a network partition),
    ``unreachable`` (no route, or unknown host name), ``login_failed``, ``tls_failed``, ``not_supported`` (not a
    supported MySQL version), or ``failed`` (any other error from the server).
    """

    name: str
    kind: str
    message: str
    errno: int = 0
    asked_at: float = 0.0
    answered_at: float = 0.0

    @property
    def alive(self) -> bool:
        """Return whether a MySQL server responded, in which case the failure is no evidence that it is down."""
        return self.kind in (LOGIN_FAILED, TLS_FAILED, NOT_SUPPORTED, FAILED)

    @property
    def next_step(self) -> str:
        return NEXT_STEP[self.kind]


Answer = Union[ServerState, NoAnswer]


@dataclasses.dataclass(frozen=True)
class Observation:
    """The states of all members, read in parallel.

    ``started`` is monotonic time, ``wall`` is epoch seconds, and ``elapsed`` is seconds.
    """

    members: tuple[Member, ...]
    answers: Mapping[str, Answer]
    started: float = 0.0
    wall: float = 0.0
    elapsed: float = 0.0

    @property
    def states(self) -> dict[str, ServerState]:
        return {name: answer for name, answer in self.answers.items() if isinstance(answer, ServerState)}

    @property
    def database_servers(self) -> dict[str, ServerState]:
        """Return ``states`` without the witnesses."""
        return {name: state for name, state in self.states.items() if not state.witness}

    @property
    def silent(self) -> dict[str, NoAnswer]:
        return {name: answer for name, answer in self.answers.items() if isinstance(answer, NoAnswer)}

    @property
    def next_step(self) -> str:
        """Return the hints for the unreachable members, without duplicates."""
        return " ".join(dict.fromkeys(answer.next_step for answer in self.silent.values()))

    def by_uuid(self, server_uuid: str) -> Optional[ServerState]:
        return next((s for s in self.states.values() if s.server_uuid == server_uuid), None)

    def member(self, name: str) -> Member:
        return next(m for m in self.members if m.name == name)

    @property
    def elected(self) -> list[ServerState]:
        """Return the primaries of a replication group. If there is one, any membership record predates the group."""
        return [state for _name, state in sorted(self.states.items()) if state.in_quorum and state.writable]

    @property
    def term(self) -> Optional[TermRow]:
        """Return the newest membership record on any reachable server, unless it was never acknowledged."""
        servers = self.states.values()
        rows = sorted((s.term for s in servers if s.term), key=lambda row: (row.term, row.revision), reverse=True)
        return next((row for row in rows if not never_acknowledged(row, servers)), None)


class RecordHolder(Protocol):
    """What ``never_acknowledged`` needs to know about a server."""

    @property
    def server_uuid(self) -> str: ...
    @property
    def writable(self) -> bool: ...
    @property
    def source_uuid(self) -> str: ...
    @property
    def term(self) -> Optional[TermRow]: ...


def never_acknowledged(row: TermRow, servers: Collection[RecordHolder]) -> bool:
    """Return whether this record of a promotion exists only because its server's crash recovery committed it.

    Then only that server has it, and is read-only. And so many of the record's semi-sync replicas are with another
    primary that fewer than k can ever have acknowledged it. With the record in their relay logs, they would have been
    refused there for errant transactions.
    """
    key = (row.term, row.revision, row.primary_uuid)
    registered, elsewhere, found = {m.server_uuid for m in row.acknowledgers}, set(), False
    for server in servers:
        own = server.term
        if own is None:
            continue
        if (own.term, own.revision, own.primary_uuid) == key:
            if server.server_uuid != row.primary_uuid or server.writable:
                return False
            found = True
        elif own.primary_uuid != row.primary_uuid and server.server_uuid in registered:
            with_its_primary = server.server_uuid if server.writable else server.source_uuid
            if with_its_primary == own.primary_uuid:
                elsewhere.add(server.server_uuid)
    return found and bool(elsewhere) and row.n - len(elsewhere) < min(row.k, MAX_COPIES)
