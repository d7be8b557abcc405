# SPDX-License-Identifier: GPL-3.0-or-later
"""A deployed cluster: the world of a scenario with its hosts and services, as ``site`` leaves it."""

from __future__ import annotations

import dataclasses

from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.repoint import DEFAULT_CA, receiver_options
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    CONNECTING,
    DISK,
    ON,
    WITNESS,
    TermRow,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.standby import with_roles

from .control_host import ControlHost
from .database_host import DatabaseHost
from .mysqld import Channel, Transaction
from .scenario import Scenario
from .witness import PORT, WitnessHost
from .world import HEARTBEAT_PERIOD, TICK, World


class Deployment:
    def __init__(self, scenario: Scenario, directory: str) -> None:
        self.scenario = scenario
        self.world = world = World(
            scenario.places, scenario.seed or 0, scenario.witnesses, bool(scenario.acknowledgement)
        )
        servers = [m for m in scenario.members if not m.witness]
        self.databases = {
            name: WitnessHost(world, server) if server.is_witness else DatabaseHost(world, server, servers, directory)
            for name, server in world.servers.items()
        }
        self.controls = {
            name: ControlHost(world, name, scenario.members, scenario.lower_k, directory)
            for name in scenario.control_hosts
        }

    def start(self) -> None:
        self._set_up_replication()
        for control in self.controls.values():
            control.start()
        self._tick()

    def stop(self) -> None:
        for control in self.controls.values():
            control.stop()
        self.world.scheduler.close()

    def _tick(self) -> None:
        world = self.world
        world.scheduler.at(world.scheduler.now + TICK, self._tick)
        world.tick()
        for host in self.databases.values():
            host.keeper.tick()
        world.safety.check_fenced()

    def _set_up_replication(self) -> None:
        world, members, k = self.world, with_roles(self.scenario.members), self.scenario.k
        world.accounts.update(world.servers[m.name].account for m in members)
        for server in world.servers.values():
            server.started_at = world.scheduler.wall() - 100
        primary, by_sidecars = world.servers[members[0].name], self.scenario.acknowledgement == WITNESS
        primary.read_only = primary.super_read_only = False
        primary.source_enabled, primary.wait_count = True, k
        for member in members[1:]:
            server = world.servers[member.name]
            options = receiver_options(
                members[0], server.account, "", ca=DEFAULT_CA, connect_retry=1, heartbeat_period=HEARTBEAT_PERIOD
            )
            by_sidecar = by_sidecars and member.acknowledges and not member.witness
            if by_sidecar or member.witness:
                source = {"host": primary.name, "port": 3306, "user": server.account, "connect_retry": 1}
                (server.sidecar or server).follow(
                    world, {**source, "heartbeat_period": HEARTBEAT_PERIOD}, "", member.acknowledges, ""
                )
            if member.witness:
                continue
            server.replica_enabled, server.sync_relay_log = (
                member.acknowledges and not by_sidecar,
                10000 if by_sidecar else 1,
            )
            server.channel = Channel({**options, "SOURCE_AUTO_POSITION": 1}, "", CONNECTING, ON, server.replica_enabled)
        registered = tuple(
            dataclasses.replace(m, server_uuid=world.servers[m.name].uuid, read_replica=not m.acknowledges)
            for m in members
        )
        registered = tuple(
            dataclasses.replace(m, sidecar_port=PORT, sidecar_uuid=world.servers[m.name].sidecar.uuid)
            if by_sidecars and m.acknowledges and not m.witness
            else m
            for m in registered
        )
        mode = self.scenario.acknowledgement or DISK
        row = TermRow(1, 1, primary.uuid, registered, k, acknowledgement=mode, written_at=world.scheduler.wall())
        world.log(primary, Transaction(term=row, heartbeat=world.heartbeat_row(primary, 1)))
        world.replicate()
        for member in members[1:]:
            world.servers[member.name].channel.options["SOURCE_DELAY"] = member.replication_delay
