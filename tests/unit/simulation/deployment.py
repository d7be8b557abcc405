# SPDX-License-Identifier: GPL-3.0-or-later
"""A deployed cluster: the world of a scenario with its hosts and services, as ``site`` leaves it."""

from __future__ import annotations

import dataclasses

from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.repoint import DEFAULT_CA, receiver_options
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, ON, TermRow

from .control_host import ControlHost
from .database_host import DatabaseHost
from .mysqld import Channel, Transaction
from .scenario import Scenario
from .world import HEARTBEAT_PERIOD, TICK, World


class Deployment:
    def __init__(self, scenario: Scenario, directory: str) -> None:
        self.scenario = scenario
        self.world = world = World(scenario.places, scenario.seed or 0)
        self.databases = {
            name: DatabaseHost(world, server, scenario.members, directory) for name, server in world.servers.items()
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
        world, members, k = self.world, self.scenario.members, self.scenario.k
        world.accounts.update(world.servers[m.name].account for m in members)
        for server in world.servers.values():
            server.started_at = world.scheduler.wall() - 100
        primary = world.servers[members[0].name]
        primary.read_only = primary.super_read_only = False
        primary.source_enabled, primary.wait_count = True, k
        for member in members[1:]:
            server = world.servers[member.name]
            options = receiver_options(
                members[0], server.account, "", ca=DEFAULT_CA, connect_retry=1, heartbeat_period=HEARTBEAT_PERIOD
            )
            server.replica_enabled = member.acknowledges
            server.channel = Channel({**options, "SOURCE_AUTO_POSITION": 1}, "", CONNECTING, ON, member.acknowledges)
        registered = tuple(
            dataclasses.replace(m, server_uuid=world.servers[m.name].uuid, read_replica=not m.acknowledges)
            for m in members
        )
        row = TermRow(1, 1, primary.uuid, registered, k, written_at=world.scheduler.wall())
        world.log(primary, Transaction(term=row, heartbeat=world.heartbeat_row(primary, 1)))
        world.replicate()
        for member in members[1:]:
            world.servers[member.name].channel.options["SOURCE_DELAY"] = member.replication_delay
