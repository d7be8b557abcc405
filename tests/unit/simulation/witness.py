# SPDX-License-Identifier: GPL-3.0-or-later
"""A witness, on its own host or as a sidecar: a replica without a database, whose orders survive a restart."""

from __future__ import annotations

import json
import types
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import acknowledgers, schema, witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF, ON, TermRow

from .mysqld import DOWN, RUNNING, Channel, Data, Server, gtid_set

if TYPE_CHECKING:
    from .world import World

PORT = witness.DEFAULT_PORT
RECORD_LAG = 0.6
"""Seconds after which a witness reports a membership record that it has received."""


class Witness(Server):
    """``data.log[data.purged:]`` is its tail. ``beside``: the database server of a sidecar."""

    is_witness = True

    def __init__(self, name: str, beside: Server | None = None) -> None:
        super().__init__(name)
        self.beside = beside
        self.key = f"{name}+" if beside else name
        self.uuid = f"{self.uuid[:-1]}1" if beside else self.uuid
        self.running = self.ordered = False

    def stop(self, *, cleanly: bool) -> None:
        self.status, self.boots = DOWN, self.boots + 1
        self.dumps, self.out_of_band = {}, {}
        if self.channel:
            self.running = self.channel.receiver != OFF or self.running
            self.channel.receiver, self.channel.dump = OFF, None
            self.channel.heartbeats = 0

    def start(self) -> None:
        if self.status == DOWN:
            self.status = RUNNING
            if self.running:
                self._start_receiver(ordered=False)
            self.running = False

    def is_deregistered_on(self, source: Server) -> bool:
        last = self.channel.last_queued
        return acknowledgers.is_deregistered(self.uuid, source.data.term, source.uuid, last.written_at if last else 0.0)

    def _start_receiver(self, *, ordered: bool = True) -> None:
        if self.channel.receiver == OFF:
            self.ordered = ordered
            self.channel.receiver, self.channel.receiver_error, self.channel.retry_at = CONNECTING, (0, ""), 0.0
            self.channel.semi_sync = self.replica_enabled

    def delete_old(self, world: World) -> None:
        """Delete at once what the retention rule allows, so that a catch-up never finds more than it may count on."""
        source = world.source_of(self.channel) if self.channel and self.channel.receiver == ON else None
        if self.beside is not None:
            holders = [self.beside]
        elif source is not None and source.data.term and not source.data.term.standbys:
            holders = [source, *(world.servers[m.name] for m in source.data.term.acknowledgers if not m.witness)]
        else:
            return
        data = self.data
        while data.purged < len(data.log) and all(
            world.answers(self.name, holder)
            and data.log[data.purged].number <= holder.data.executed.get(data.log[data.purged].origin, 0)
            for holder in holders
        ):
            data.purged += 1

    def execute(self, world: World, verb: str, options: Mapping[str, Any]) -> None:
        if verb == witness.STOP and self.channel:
            self.channel.receiver, self.channel.dump, self.channel.receiver_error = OFF, None, (0, "")
        elif verb == witness.START:
            if self.channel is None:
                raise StatementFailed("sql_error", "the witness has no source")
            self._start_receiver()
        elif verb == witness.ACKNOWLEDGE:
            self.replica_enabled = options["on"]
        elif verb in (witness.FOLLOW, witness.RESET):
            if self.channel and self.channel.receiver != OFF:
                raise StatementFailed("sql_error", "the receiver must be stopped first")
            (self.follow if verb == witness.FOLLOW else self._reset)(world, **options)

    def follow(self, world: World, source: Mapping[str, Any], password: str, acknowledge: bool, base: str) -> None:
        executed = GtidSet.parse(base)
        if gtid_set(self.data.executed) < executed:
            holder = self.beside or world.servers[source["host"]]
            self.data = Data(each for each in holder.data.log if each.gtid <= executed)
        names = {"host": "HOST", "port": "PORT", "user": "USER"}
        options = {f"SOURCE_{names.get(key, key.upper())}": value for key, value in source.items()}
        self.channel, self.replica_enabled = Channel(options, applier=ON), acknowledge
        self._start_receiver()

    def _reset(self, world: World, errant: str) -> None:
        gtids, tail = GtidSet.parse(errant), self.data.log[self.data.purged :]
        world.safety.archived.update((self.name, each) for each in tail if each.gtid <= gtids)
        own = set(self.beside.data.log) if self.beside else set()
        world.safety.discard(self, [each for each in tail if each not in own], "the reset of the witness")
        self.data, self.channel, self.replica_enabled = Data(), None, False

    def record(self, world: World) -> TermRow | None:
        rows = [] if self.beside else self.data.terms
        return next((row for row in reversed(rows) if row.written_at <= world.scheduler.wall() - RECORD_LAG), None)

    def report(self, world: World) -> dict[str, Any]:
        """Return the result of WITNESS STATUS."""
        term, channel = self.record(world), self.channel
        beat = max(self.out_of_band.values(), key=lambda each: each.said_at, default=None)
        return {
            "server_uuid": self.uuid,
            "server_id": self.server_id,
            "version": "9.7.4",
            "clock": world.scheduler.wall(),
            "uptime": 1,
            "received": str(gtid_set(self.data.executed)),
            "purged": str(gtid_set({each.origin: each.number for each in self.data.log[: self.data.purged]})),
            "size": 0,
            "limit": 1,
            "waits_for": [],
            "acknowledge": self.replica_enabled,
            "term": term and {**vars(term), "members": schema.members_as_json(term)},
            "heartbeat": json.dumps({**vars(beat.heartbeat), "said_at": beat.said_at}) if beat else "",
            "another_password": False,
            "receiver": channel and _receiver(channel),
        }


def _receiver(channel: Channel) -> dict[str, Any]:
    last = channel.last_queued
    return {
        "state": channel.receiver,
        "semi_sync": channel.semi_sync,
        "source_host": channel.source,
        "source_port": channel.options["SOURCE_PORT"],
        "source_uuid": channel.source_uuid,
        "user": channel.options["SOURCE_USER"],
        "connect_retry": channel.options["SOURCE_CONNECT_RETRY"],
        "heartbeat_period": channel.options["SOURCE_HEARTBEAT_PERIOD"],
        **dict.fromkeys(("auto_position", "ssl", "ssl_verify"), True),
        "heartbeats": channel.heartbeats,
        "last_heartbeat_at": channel.last_heartbeat_at,
        "last_queued": f"{last.origin}:{last.number}" if last else "",
        "last_queued_at": channel.last_queued_at,
        "last_queued_committed_at": last.written_at if last else 0.0,
        "error_number": channel.receiver_error[0],
        "error": channel.receiver_error[1],
    }


class WitnessHost:
    """The host of a witness, with what the faults and the operator use of a ``DatabaseHost``."""

    def __init__(self, world: World, server: Witness) -> None:
        self._world = world
        self.server = server
        self.members = ()
        self.journal: list[str] = []
        self.keeper = types.SimpleNamespace(tick=lambda: None)

    def stop(self, *, cleanly: bool = False) -> None:
        self.server.stop(cleanly=cleanly)

    def power_off(self) -> None:
        self.stop()

    def start(self) -> None:
        if self.server.name not in self._world.network.off:
            self.server.start()

    def restart(self) -> None:
        self.stop()
        self.start()
