# SPDX-License-Identifier: GPL-3.0-or-later
"""What MySQL does by itself: commits that wait for acknowledgements, dump threads, receivers, appliers and locks."""

from __future__ import annotations

import dataclasses
import itertools
import random
from collections.abc import Callable, Collection, Mapping
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.settings import MAXIMUM_TIMEOUT_MS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF, ON, Heartbeat

from .foreign_client import SERVER_ID
from .mysqld import DOWN, RUNNING, Channel, Dump, Server, Transaction
from .network import Network
from .safety import Safety
from .scheduler import START, Scheduler
from .witness import PORT, Witness

CLUSTER = "ledger"
TICK = 0.25
NET_TIMEOUT, CONNECT_RETRY, HEARTBEAT_PERIOD, LOCK_TIMEOUT = 4.0, 1.0, 0.5, 8.0
"""Seconds: replica_net_timeout, SOURCE_CONNECT_RETRY, SOURCE_HEARTBEAT_PERIOD, and wait_timeout of a lock holder."""
COPIES = 2
"""With a higher k, MySQL may release a commit that only this many replicas have. Here it always does."""
WRITERS = 3
"""The number of application sessions on each server, and so of commits that can wait there."""


@dataclasses.dataclass(frozen=True)
class Event:
    """One line of the history. ``detail``: a statement, shown only in the full history."""

    at: float
    who: str
    text: str
    detail: bool = False

    def __str__(self) -> str:
        return f"{self.at:7.2f} {self.who}: {self.text}"


class World:
    """The servers and the network in virtual time.

    ``locks``: the connection that holds each server's advisory lock. ``accounts``: the replication accounts, which the
    role ``server`` creates everywhere. ``after_change`` is called after each statement that changes a server.
    ``first_records``: for each term and primary, the host from which its first record was written, and when.
    ``repointing_seen``: for each host and source, when it last saw a replica that another host had pointed there.
    """

    def __init__(
        self, places: Mapping[str, tuple[str, str]], seed: int, witnesses: Collection[str] = (), sidecars: bool = False
    ) -> None:
        self.scheduler = Scheduler()
        self.network = Network(places)
        self.chance = random.Random(seed)
        self.servers = {
            name: (Witness if name in witnesses else Server)(name) for name in places if name.startswith("db")
        }
        for server in self.servers.values():
            server.sidecar = Witness(server.name, server) if sidecars and not server.is_witness else None
        self.processes = [*self.servers.values(), *(s.sidecar for s in self.servers.values() if s.sidecar)]
        self.safety = Safety(self.scheduler, self.network, self.servers)
        self.accounts: set[str] = set()
        self.locks: dict[str, Any] = {}
        self.first_records: dict[tuple[int, str], tuple[str, float]] = {}
        self.repointing_seen: dict[tuple[str, str], float] = {}
        self.events: list[Event] = []
        self.after_change: Callable[[], None] = lambda: None
        self._threads = itertools.count(1)

    def note(self, who: str, text: str, *, detail: bool = False) -> None:
        self.events.append(Event(self.scheduler.now - START, who, text, detail))

    def answers(self, host: str, server: Server) -> bool:
        return server.status == RUNNING and self.network.reaches(host, server.name)

    def at(self, host: str, port: int) -> Server:
        server = self.servers[host]
        return server.sidecar if port == PORT and server.sidecar else server

    def source_of(self, channel: Channel) -> Server:
        return self.at(channel.source, channel.options["SOURCE_PORT"])

    def tick(self) -> None:
        self.write()
        self.replicate()
        for server in self.processes:
            if server.is_witness and server.status == RUNNING:
                server.delete_old(self)
        self._expire_locks()

    # --- commits ------------------------------------------------------------------------------------------------------
    def write(self) -> None:
        """Start a commit on every server that admits applications, whether or not it is the primary."""
        for server in self.servers.values():
            if server.serves and not server.disk_full and len(server.data.waiting) < WRITERS:
                self.log(server, Transaction(awaited=True))

    def write_unevenly(self) -> None:
        """Start two commits, each of which reaches only some replicas for now."""
        for _commit in range(2):
            self.write()
            self.replicate([each.key for each in self.processes if self.chance.random() < 0.5])

    def log(self, server: Server, transaction: Transaction) -> Transaction:
        """Give a transaction its GTID and write it to the binlog. ``replicate`` completes the commit."""
        own = [each.number for each in server.data.waiting if each.origin == server.uuid]
        transaction.origin, transaction.written_at = server.uuid, self.scheduler.wall()
        transaction.number = 1 + max(own, default=server.data.executed.get(server.uuid, 0))
        server.data.log.append(transaction)
        if transaction.term:
            self.safety.check_record(server, transaction.term)
        return transaction

    def heartbeat_row(self, server: Server, term: int) -> Heartbeat:
        before = server.data.heartbeats.get(server.uuid)
        return Heartbeat(
            server.uuid,
            term,
            before.sequence + 1 if before else 1,
            self.scheduler.wall(),
            server.source_enabled,
            server.no_tx,
            server.wait_count,
            "AFTER_SYNC",
            MAXIMUM_TIMEOUT_MS,
            server.clients,
            True,
        )

    def _release(self, server: Server) -> None:
        """Complete the commits that have enough acknowledgements, or need none."""
        data, end = server.data, len(server.data.log)
        if server.source_enabled:
            # MySQL keeps one acknowledgement for each server_id, even after that replica has left.
            kept = server.acknowledgements
            for dump in server.dumps.values():
                if dump.semi_sync and self._is_connected(dump, server):
                    kept[dump.replica.server_id] = max(dump.acknowledged, kept.get(dump.replica.server_id, 0))
            if server.foreign and server.foreign.connected:
                kept[SERVER_ID] = end
            acks = kept.values()
            if len(acks) < server.wait_count:
                return
            end = max(sorted(acks)[-min(server.wait_count, COPIES)], data.committed)
        released = data.log[data.committed : end]
        for each in released:
            if each.awaited and each.origin == server.uuid:
                self.safety.acknowledge(server, each)
            data.commit(data.committed + 1)

    def _is_connected(self, dump: Dump, source: Server) -> bool:
        channel = dump.replica.channel
        return channel is not None and channel.dump is dump and self.answers(source.name, dump.replica)

    # --- replication --------------------------------------------------------------------------------------------------
    def replicate(self, late: Collection[str] = ()) -> None:
        """Let every receiver and applier do what it can now. The ``late`` replicas receive no transaction."""
        running = [server for server in self.processes if server.status == RUNNING]
        for server in running:
            channel = server.channel
            if channel is None:
                continue
            if channel.receiver == CONNECTING and channel.retry_at <= self.scheduler.now:
                self._connect(server, channel)
            if server.disk_full:
                continue
            if channel.receiver == ON:
                self._receive(server, channel, server.key in late)
            if channel.relay and channel.applier == ON:
                self._apply(server, channel)
        for server in running:
            if server.foreign:
                (server.foreign.disconnect if server.offline else server.foreign.connect_if_due)(self.scheduler.now)
            if server.dumps:
                self._end_dumps(server)
            if server.data.committed < len(server.data.log) and not server.disk_hangs:
                self._release(server)

    def _end_dumps(self, source: Server) -> None:
        """End the dump threads whose replica is gone. Across a partition, the source does not notice that."""
        for name, dump in list(source.dumps.items()):
            channel = dump.replica.channel
            if (channel is None or channel.dump is not dump) and self.network.reaches(source.name, dump.replica.name):
                del source.dumps[name]

    def _connect(self, replica: Server, channel: Channel) -> None:
        source, user = self.source_of(channel), channel.options["SOURCE_USER"]
        channel.retry_at = self.scheduler.now + CONNECT_RETRY
        checks_record = isinstance(replica, Witness) and channel.semi_sync and not replica.ordered
        if isinstance(replica, Witness):
            replica.ordered = False
        if not self.answers(replica.name, source):
            channel.receiver_error = (2003, "Can't connect to MySQL server")
        elif source.offline:
            channel.receiver_error = (3032, "The server is currently in offline mode")
        elif user in source.data.locked and not source.is_witness:
            channel.receiver_error = (3118, "Account is locked")
        elif checks_record and replica.is_deregistered_on(source):
            channel.receiver_error = (3118, "the membership record no longer registers this witness")
        else:
            channel.source_uuid = source.uuid
            channel.semi_sync = channel.semi_sync or (replica.replica_enabled and not replica.is_witness)
            refusal = _dump_refusal(source, replica, channel)
            if refusal:
                channel.receiver, channel.receiver_error = OFF, (13114, f"Got fatal error 1236: {refusal}")
                return
            dump = Dump(next(self._threads), replica, replica.uuid, user, channel.semi_sync)
            channel.dump = source.dumps[replica.key] = dump
            channel.dump.started_at = self.scheduler.now
            channel.receiver, channel.receiver_error, channel.heard_at = ON, (0, ""), self.scheduler.now

    def _receive(self, replica: Server, channel: Channel, late: bool) -> None:
        source, dump, now = self.source_of(channel), channel.dump, self.scheduler.now
        closed = source.status == DOWN or source.dumps.get(replica.key) is not dump
        if closed or source.status != RUNNING or not self.network.delivers(source.name, replica.name):
            if (closed and self.network.reaches(replica.name, source.name)) or now - channel.heard_at >= NET_TIMEOUT:
                channel.receiver, channel.dump, channel.retry_at = CONNECTING, None, now
            return
        if dump.semi_sync or replica.acknowledges:
            source.contact[replica.name] = now
        log, wall = source.data.log, self.scheduler.wall()
        while not late and dump.sent < len(log) and log[dump.sent].written_at <= wall - replica.receive_lag:
            each = log[dump.sent]
            dump.sent += 1
            if not replica.has_gtid(each):
                dump.acknowledged = dump.sent
            # A receiver discards the events that have its own server_id.
            if each.origin != replica.uuid and not replica.has_gtid(each):
                channel.relay.append(each)
                channel.retrieved[each.origin] = each.number
                channel.first_retrieved.setdefault(each.origin, each.number)
                channel.last_queued, channel.last_queued_at, channel.heard_at = each, wall, now
        if now - channel.heard_at >= HEARTBEAT_PERIOD:
            channel.heartbeats += 1
            channel.last_heartbeat_at, channel.heard_at = wall, now

    def _apply(self, server: Server, channel: Channel) -> None:
        """Apply the relay log. With source-side semi-sync enabled, each transaction waits like a client's."""
        data, due = server.data, self.scheduler.wall() - channel.delay - server.apply_lag
        if server.is_witness:
            data.log += channel.relay
            data.commit(len(data.log))
            channel.relay.clear()
        while channel.relay and channel.relay[0].written_at <= due and data.committed == len(data.log):
            if self.scheduler.now < server.applied_at + server.apply_pace:
                return
            each, server.applied_at = channel.relay[0], self.scheduler.now
            if each.term and data.term and each.term.revision <= data.term.revision:
                channel.applier, channel.applier_error = OFF, (1062, "Duplicate entry for key 'term.PRIMARY'")
                return
            data.log.append(channel.relay.popleft())
            if not server.source_enabled:
                data.commit(len(data.log))

    # --- advisory locks -----------------------------------------------------------------------------------------------
    def _expire_locks(self) -> None:
        """Close the connections of lock holders whose keep-alives no longer arrive."""
        now = self.scheduler.now
        for name, holder in list(self.locks.items()):
            if holder.usable and self.network.reaches(holder.process.host, name):
                holder.heard_at = now
            elif now - holder.heard_at >= LOCK_TIMEOUT:
                holder.expired = True
                del self.locks[name]

    def lock_holder(self, server: Server) -> Any:
        holder = self.locks.get(server.name)
        if holder is not None:
            closed = not holder.usable and self.network.reaches(holder.process.host, server.name)
            if closed or holder.boots != server.boots:
                del self.locks[server.name]
        return self.locks.get(server.name)


def _dump_refusal(source: Server, replica: Server, channel: Channel) -> str:
    """Return why auto-positioning fails, if it does."""
    logged = max((each.number for each in source.data.waiting if each.origin == source.uuid), default=0)
    own = max(logged, source.data.executed.get(source.uuid, 0))
    if max(channel.retrieved.get(source.uuid, 0), replica.data.executed.get(source.uuid, 0)) > own:
        return "the replica has more GTIDs than the source has, using the source's SERVER_UUID"
    if not all(replica.has_gtid(each) for each in source.data.log[: source.data.purged]):
        return "the source has purged binary logs containing GTIDs that the replica requires"
    return ""
