# SPDX-License-Identifier: GPL-3.0-or-later
"""A connection to a simulated server, in place of ``server.session.Session``: round trips, timeouts and resets."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import ConnectFailed, StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import REFUSED, TIMED_OUT

from . import statements
from .mysqld import DOWN, HUNG, Transaction
from .world import World

_POLL = 0.1


class Connection:
    """``expired``: the server has closed it. ``heard_at``: its last keep-alive. ``transaction``: the open one."""

    def __init__(
        self, world: World, name: str, host: str, within: float, *, port: int = 0, batches: bool = False
    ) -> None:
        self.world = world
        self.name = name
        self.process = world.scheduler.process
        self.server = world.at(self.process.host if host == "localhost" else host, port)
        self.version = "9.7.4-witness" if self.server.is_witness else "9.7.4"
        self.boots = self.server.boots
        self.heard_at = world.scheduler.now
        self.expired = False
        self.transaction: Transaction | None = None
        self._batches = batches
        self._open = True
        self._within = within
        world.scheduler.check_alive()
        if self._is_silent():
            world.scheduler.spend(within)
            raise ConnectFailed(TIMED_OUT, f"{name}: no response within {within:g} s")
        if self.server.status == DOWN:
            world.scheduler.spend(self._round_trip)
            raise ConnectFailed(REFUSED, f"{name}: connection refused", errno=2003)

    @property
    def usable(self) -> bool:
        return self._open and self.process.alive

    @property
    def _round_trip(self) -> float:
        return self.world.network.round_trip(self.process.host, self.server.name)

    def close(self) -> None:
        self._open = False

    abort = close

    def call(self, work: Callable[[], Any], within: float) -> Any:
        """Do something on the server in one round trip. If a fault strikes meanwhile, only the response is lost."""
        self._within = within
        if self.server.status != HUNG and self.world.network.delivers(self.process.host, self.server.name):
            self.world.scheduler.check_alive()
            self._require_same_session()
        else:
            self._require_connected()
        result = work()
        self._require_connected()
        self.world.scheduler.spend(self._round_trip)
        return result

    def query(self, sql: str, values: Sequence[Any] = (), *, within: float, secret: bool = False) -> list[Any]:
        return self.call(lambda: statements.run(self, sql, values or ()), within)

    def execute(self, sql: str, values: Sequence[Any] = (), *, within: float, secret: bool = False) -> None:
        self.query(sql, values, within=within)

    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> Any:
        rows = self.query(sql, values, within=within)
        return rows[0] if rows else {}

    def batch(self, batch: Sequence[tuple[str, Sequence[Any]]], *, within: float, secret: bool = False) -> list[Any]:
        """Run several statements. Sent together, they all run even if the client is cut off or killed meanwhile."""
        if not self._batches:
            return [self.query(sql, values, within=within) for sql, values in batch]

        def run(sql: str, values: Sequence[Any]) -> list[Any]:
            self._require_same_session()
            return statements.run(self, sql, values)

        return self.call(lambda: [run(sql, values) for sql, values in batch], within)

    def wait_for(self, holds: Callable[[], bool], seconds: float | None = None) -> bool:
        """Block the statement until the condition holds, for at most ``seconds``, or else until the client gives up."""
        clock = self.world.scheduler
        ends = clock.now + (self._within if seconds is None else seconds)
        while not holds():
            if clock.now >= ends:
                if seconds is None:
                    raise self._failure("deadline_exceeded", "the statement timed out")
                return False
            clock.sleep(_POLL)
            self._require_same_session()
        return True

    def _is_silent(self) -> bool:
        return self.server.status == HUNG or not self.world.network.reaches(self.process.host, self.server.name)

    def _require_connected(self) -> None:
        self.world.scheduler.check_alive()
        if self._open and self._is_silent():
            self.world.scheduler.spend(self._within)
            raise self._failure("deadline_exceeded", "no response")
        self._require_same_session()

    def _require_same_session(self) -> None:
        if not self._open or self.expired or self.boots != self.server.boots:
            raise self._failure("connection_lost", "the connection was lost")

    def _failure(self, code: str, message: str) -> StatementFailed:
        self.close()
        return StatementFailed(code, f"{self.name}: {message}")
