# SPDX-License-Identifier: GPL-3.0-or-later
"""A database host: systemd runs the real pre-start check, then mysqld, then the real rejoin service."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping import rejoin_activity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import follow, gate
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.config import Config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.stopped_server import ServerPaths
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.verdict import PeerTimeouts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.repoint import DEFAULT_CA
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import CloneLogin, Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from .checkpoints import check_relay_logs
from .keeper import Keeper
from .mysqld import ACCOUNT_PREFIX, DOWN, RUNNING, Server
from .scheduler import Process
from .world import CLUSTER, World

LOGIN = Login("admin")
STARTUP, RESTART_SEC = 1.5, 1.0
"""Seconds from the start of mysqld to its first connection, and between two runs of the rejoin service."""


class DatabaseHost:
    """``members``: those in its configuration file. ``journal``: what the rejoin service logged since the start."""

    def __init__(self, world: World, server: Server, members: Sequence[Member], directory: str) -> None:
        self._world = world
        self.server = server
        self.members = tuple(members)
        self.journal: list[str] = []
        self.relay_log_fault = ""
        self.keeper = Keeper(world, server, self._systemctl)
        self._directory = os.path.join(directory, server.name)
        self._unit: Process | None = None
        self._rejoining_since = 0.0
        server.rejoin_activity = self._activity

    @property
    def config(self) -> Config:
        return Config(
            cluster=CLUSTER,
            name=self.server.name,
            members=self.members,
            login=LOGIN,
            keeper=LOGIN,
            socket="mysqld.sock",
            root="root",
            prefix=ACCOUNT_PREFIX,
            password="",
            replication_ca=DEFAULT_CA,
            paths=ServerPaths(self._directory, "binlog.index"),
            archives=self._directory,
            records=self._directory,
            timeouts=PeerTimeouts(),
            clone=CloneLogin("clone", ""),
        )

    def stop(self, *, cleanly: bool = False) -> None:
        if self._unit is not None:
            self._world.scheduler.kill(self._unit)
            self._unit = None
        if self.server.status != DOWN:
            self.server.stop(cleanly=cleanly)

    def power_off(self) -> None:
        server = self.server
        if server.channel and server.sync_relay_log != 1:
            server.channel.cut_relay_log(0)
        if server.sidecar:
            server.sidecar.stop(cleanly=False)
        self.stop()
        self.keeper = Keeper(self._world, self.server, self._systemctl)

    def start(self) -> None:
        if self.server.sidecar and self.server.name not in self._world.network.off:
            self.server.sidecar.start()
        if self._unit is None and self.server.status == DOWN and self.server.name not in self._world.network.off:
            self._spawn(self._run_units)

    def restart(self) -> None:
        """Restart mysqld through systemd, whose stop guard kills it if commits wait."""
        self.stop(cleanly=self.server.status == RUNNING and not self.server.data.waiting)
        self.start()

    def _run_units(self) -> None:
        clock, server = self._world.scheduler, self.server
        self.journal.clear()
        try:
            gate.run_check(self.config, self._log, now=clock.wall(), host=server.name)
        except HaError as error:
            self._log(str(error))
        check_relay_logs(server, self.relay_log_fault)
        self.relay_log_fault = ""
        server.started_at, server.shut_down_cleanly = clock.wall(), False
        server.recover()
        clock.sleep(STARTUP)
        server.status = RUNNING
        self._run_rejoin_unit()

    def _run_rejoin_unit(self) -> None:
        self._rejoining_since = self._world.scheduler.now
        while self._rejoin() != 0:
            self._world.scheduler.sleep(RESTART_SEC)
        self._unit = None

    def _activity(self) -> tuple[str, float, str]:
        activity = rejoin_activity.Activity(rejoin_activity.RUNNING, "it runs", 0, 0.0, self._rejoining_since)
        return activity.describe(self._world.scheduler.now, self._unit is not None)

    def _systemctl(self, arguments: Sequence[str]) -> str:
        """Do what the keeper asks: restart mysqld, start the rejoin service, or show the pre-start check."""
        if arguments[0] == "restart":
            self.restart()
        elif arguments[0] == "start" and self._unit is None:
            self._spawn(self._run_rejoin_unit)
        return "rejoin.gate"

    def _spawn(self, work: Callable[[], None]) -> None:
        self._unit = Process(self.server.name, f"rejoin {self.server.name}")
        self._world.scheduler.spawn(self._unit, work)

    def _rejoin(self) -> int:
        service = follow.RejoinService(self.config, self._log, now=self._world.scheduler.wall, host=self.server.name)
        try:
            return service.run()
        except HaError as error:
            self._log(str(error))
            return follow.EXIT_AGAIN
        finally:
            service.close()

    def _log(self, line: str) -> None:
        if line not in self.journal[-2:]:
            self.journal.append(line)
            self._world.note(f"rejoin {self.server.name}", line)
