# SPDX-License-Identifier: GPL-3.0-or-later
"""A control host, which runs the real ``Manager`` on simulated links, with its history and journals in real files."""

from __future__ import annotations

import concurrent.futures
import math
import os
from collections.abc import Mapping, Sequence
from typing import Any
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig, Config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.connections import (
    ConnectionChanged,
    Round,
    Target,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import PollFailure
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.watch import Manager
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import REFUSED, TIMED_OUT, Member

from . import readings
from .database_host import LOGIN
from .mysqld import ACCOUNT_PREFIX, DOWN
from .scheduler import Executor, Process
from .world import CLUSTER, World

REPLICATION = ReplicationLogin(ACCOUNT_PREFIX, "")


class ControlHost:
    """The host, and the manager's ``Links``. ``manager`` is None while it does not run."""

    def __init__(self, world: World, name: str, members: Sequence[Member], lower_k: str, directory: str) -> None:
        self._world = world
        self.name = name
        self.manager: Manager | None = None
        self.journals = os.path.join(directory, name, "journal")
        self.cluster = ClusterConfig(CLUSTER, tuple(members), LOGIN, REPLICATION, lower_k=lower_k)
        self._state = os.path.join(directory, name, "state")
        self._process = Process(name, f"manager {name}")
        self._targets: list[str] = []
        self._events: list[Any] = []
        self._round: Round | None = None
        self._silent: set[str] = set()
        self._idle_until = self._step_at = math.inf

    # --- the service --------------------------------------------------------------------------------------------------
    @property
    def _config(self) -> Config:
        return Config((self.cluster,), journal_directory=self.journals)

    def start(self) -> None:
        clock = self._world.scheduler
        if self.manager is not None or self.name in self._world.network.off:
            return
        process = self._process = Process(self.name, f"manager {self.name}")
        history = History(self._state, clock=clock.wall)
        process.cleanups.append(history.close)
        self._events, self._round = [], None
        with mock.patch.object(concurrent.futures, "ThreadPoolExecutor", lambda *sizes: Executor(clock, process)):
            self.manager = Manager(self._config, history, self._log, links=self, clock=clock.monotonic, wall=clock.wall)
        self.wake()

    def stop(self) -> None:
        self._world.scheduler.kill(self._process)
        self.manager = None

    def configure(self, cluster: ClusterConfig) -> None:
        self.cluster = cluster
        if self.manager is not None:
            self.manager.reload(self._config)

    def status(self) -> Mapping[str, Any]:
        return self.manager.status()["clusters"][CLUSTER]

    def _log(self, level: int, line: str) -> None:
        self._world.note(self._process.name, line.removeprefix(f"{CLUSTER}: "))

    def _step_by(self, when: float) -> None:
        if when < self._step_at:
            self._step_at = when
            self._world.scheduler.at(when, lambda: self._step(when))

    def _step(self, when: float) -> None:
        """Run the manager's loop until it would block."""
        if when != self._step_at:
            return
        self._step_at, self._idle_until = math.inf, -math.inf
        while self.manager is not None and self._idle_until <= when:
            self.manager.step(when + 1.0)
        if self.manager is not None:
            self._step_by(self._idle_until)

    # --- the links ----------------------------------------------------------------------------------------------------
    def set(self, cluster: str, targets: Sequence[Target]) -> None:
        self._targets = [target.member.name for target in targets]

    def ask(self, cluster: str, deadline: float) -> bool:
        """Poll the members. As on real links, only the first poll of a silent member waits for the deadline."""
        if self._round is not None:
            return False
        world, now = self._world, self._world.scheduler.now
        answers: dict[str, Any] = {}
        silent = set()
        for name in self._targets:
            server = world.servers[name]
            if world.answers(self.name, server):
                answers[name] = readings.sample(world, server)
            elif server.status == DOWN and world.network.reaches(self.name, name):
                answers[name] = PollFailure(name, now, now, REFUSED, f"{name}: connection refused")
            else:
                silent.add(name)
                waited = 0.0 if name in self._silent else deadline
                answers[name] = PollFailure(name, now, now + waited, TIMED_OUT, f"{name}: no response")
        self._round, self._silent = Round(cluster, now, now + deadline * bool(silent - self._silent), answers), silent
        return True

    def poll(self, until: float) -> list[Any]:
        if self._round is not None and self._round.ended_at <= self._world.scheduler.now:
            self._events.append(self._round)
            self._round = None
        events, self._events = self._events, []
        self._idle_until = -math.inf if events else min(until, self._round.ended_at if self._round else until)
        return events

    def wake(self) -> None:
        self._step_by(self._world.scheduler.now)

    def connection_reset(self, member: str) -> None:
        if self.manager is not None and self._world.network.reaches(self.name, member):
            self._events.append(ConnectionChanged(CLUSTER, member, "the connection was reset"))
            self.wake()
