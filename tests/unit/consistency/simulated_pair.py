# SPDX-License-Identifier: GPL-3.0-or-later
"""An in-memory primary and replicas, with rows, a GTID log, replication lag, locks, writers and injected errors.

Time is simulated: statements and sleeps advance it. Queries are symbolic instead of SQL.
"""

from __future__ import annotations

import bisect
import dataclasses
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Optional
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import chunk_compare, recheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import TableResult
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.queries import Key, Table, TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recheck import Recheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.layout import Layout
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.lookup import Range, Statement
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.tests.unit.rows.columns import column

STATEMENT = 0.02
"""Duration of a statement in seconds."""
NUMBERED = Layout((column("id", "bigint"), column("c", "varchar", octets=40)), (("id",),))
PAIRED = Layout((column("a", "int"), column("b", "int"), column("c", "varchar", octets=40)), (("a", "b"),))
UUID, HANGS = "00000001-0000-0000-0000-000000000000", "00000001-0000-0000-0000-000000000000:hangs:1"
TICK = 0.01
POLL = 0.1
"""Interval at which a replica polls for the GTIDs that a client waits for."""

Contents = dict[Key, str]


class SymbolicTable(Table):
    """A table whose queries are symbolic: a name and arguments."""

    def aggregate(self, range_: Range) -> Statement:
        return "aggregate", (range_,)

    def rows_of(self, range_: Range, most: int) -> Statement:
        return "rows_of", (range_, most)

    def boundary(self, after: Range, number: int) -> Statement:
        return "boundary", (after, number)

    def edges(self) -> Statement:
        return "edges", ()

    def rows_at(self, keys: Sequence[Key], *, lock: bool = False, within: float = 0.0) -> Statement:
        return "rows_at", (tuple(keys), lock)

    def details_at(self, keys: Sequence[Key], *, reveal: bool) -> Statement:
        return "details_at", (tuple(keys),)


@dataclasses.dataclass
class Commit:
    number: int
    at: float
    changes: Mapping[Key, Optional[str]]
    before: frozenset[Key]
    """The rows that existed before the commit."""


class World:
    """The simulated cluster.

    :param writer: called before every statement; may ``commit``.
    :param unseen: seconds for which a commit is visible before its GTID is in gtid_executed.
    """

    def __init__(self, rows: Contents, *, writer: Callable[[World], None] = lambda world: None, unseen: float = 0.0):
        self.now = 0.0
        self.rows = dict(rows)
        self.log: list[Commit] = []
        self.locked: frozenset[Key] = frozenset()
        self.longest_lock = 0.0
        self._locked_at = 0.0
        self.unseen = unseen
        self.writer = writer
        self.waiting: list[Mapping[Key, Optional[str]]] = []
        self.hanging: Mapping[Key, Optional[str]] = {}
        """A transaction already on the replicas (``Replica.ahead``), visible on the primary at ``hangs_until``."""
        self.hangs_until = float("inf")
        self.longest_answer = 0
        self.primary = Server(self, "p")
        self.replicas: dict[str, Replica] = {}

    def clock(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        """Advance the time while the writers keep running."""
        ends = self.now + seconds
        while self.now < ends:
            self.now = min(ends, self.now + TICK)
            self.writer(self)

    def commit(self, changes: Mapping[Key, Optional[str]]) -> None:
        """Commit on the primary, waiting for row locks. Changes without effect are dropped."""
        if self.locked & set(changes):
            self.waiting.append(changes)
            return
        changed = {key: value for key, value in changes.items() if self.rows.get(key) != value}
        if changed:
            self.log.append(Commit(len(self.log) + 1, self.now, changed, frozenset(changed.keys() & self.rows.keys())))
            apply(self.rows, changed)

    def lock(self, keys: frozenset[Key]) -> None:
        self.locked, self._locked_at = keys, self.now

    def release(self) -> None:
        if self.locked:
            self.longest_lock = max(self.longest_lock, self.now - self._locked_at)
        self.locked = frozenset()
        waiting, self.waiting = self.waiting, []
        for changes in waiting:
            self.commit(changes)

    def acknowledge(self) -> None:
        """Commit the waiting transaction once its time has come."""
        if self.hanging and self.now >= self.hangs_until:
            apply(self.rows, self.hanging)
            self.hanging = {}

    def executed(self) -> str:
        self.acknowledge()
        return gtids(bisect.bisect(self.log, self.now, key=lambda each: each.at + self.unseen), hung=not self.hanging)


def gtids(number: int, *, hung: bool) -> str:
    """Return the GTID set of that many commits, optionally with the waiting one."""
    return ",".join([*([f"{UUID}:1-{number}"] if number else []), *([HANGS] if hung else [])])


def apply(rows: Contents, changes: Mapping[Key, Optional[str]]) -> None:
    for key, value in changes.items():
        if value is None:
            rows.pop(key, None)
        else:
            rows[key] = value


class Server:
    """A session on the primary."""

    def __init__(self, world: World, name: str) -> None:
        self.world = world
        self.name = name
        self.usable = True
        self.statements = 0
        self.fails_at: Optional[int] = None
        self.fails_with = StatementFailed("sql_error", f"{name}: broken", errno=1290, evidence={"member": name})
        self.closes = False
        self.damaged = False

    @property
    def rows(self) -> Contents:
        return self.world.rows

    @property
    def executed(self) -> str:
        return self.world.executed()

    def _waited(self, wanted: str, patience: float) -> list[Any]:
        ends = self.world.now + patience
        while GtidSet.parse(wanted) - GtidSet.parse(self.executed):
            if self.world.now >= ends:
                return [{"late": 1}]
            self.world.sleep(min(POLL, ends - self.world.now))
        return [{"late": 0}]

    def query(self, sql: str, values: Sequence[Any] = (), *, within: float, secret: bool = False) -> list[Any]:
        if not self.usable:
            raise StatementFailed("connection_lost", f"{self.name}: gone", evidence={"member": self.name})
        self.statements += 1
        self.world.now += STATEMENT
        self.world.writer(self.world)
        self.world.acknowledge()
        if self.fails_at is not None and self.statements >= self.fails_at:
            self.fails_at = None
            if self.closes:
                self.close()
            raise self.fails_with
        answer = self.answer(sql, values)
        self.world.longest_answer = max(self.world.longest_answer, len(answer))
        return answer

    def close(self) -> None:
        """Roll back the open transaction, as the server does on disconnect."""
        self.usable = False
        self.world.release()

    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> Any:
        rows = self.query(sql, values, within=within)
        return rows[0] if rows else {}

    def execute(self, sql: str, values: Sequence[Any] = (), *, within: float) -> None:
        self.query(sql, values, within=within)

    def answer(self, sql: str, values: Sequence[Any]) -> list[Any]:
        if sql == "aggregate":
            inside = [(key, value) for key, value in self.rows.items() if _holds(values[0], key)]
            digest = 0
            for item in inside:
                digest ^= hash(item)
            return [{"number": len(inside), "digest": digest}]
        if sql == "rows_of":
            found = [self._row(key) for key in sorted(self.rows) if _holds(values[0], key)][: values[1] + 1]
            return found * 2 if self.damaged else found
        if sql == "boundary":
            keys = [key for key in sorted(self.rows) if _holds(values[0], key)]
            return [self._row(keys[values[1] - 1])] if len(keys) >= values[1] else []
        if sql == "edges":
            numbers = [key[0] for key in self.rows]
            return [{"least": min(numbers, default=None), "most": max(numbers, default=None)}]
        if sql == "rows_at":
            found = [self._row(key) for key in values[0] if key in self.rows]
            if values[1]:
                self.world.lock(frozenset(key for key in values[0] if key in self.rows))
            return found * 2 if self.damaged else found
        if sql == "details_at":
            return [self._row(key) for key in values[0] if key in self.rows]
        if "gtid_executed" in sql:
            return [{"gtids": self.executed}]
        if "WAIT_FOR_EXECUTED_GTID_SET" in sql:
            return self._waited(str(values[0]), values[1])
        if "wait_timeout" in sql:
            return [{"seconds": 28800}]
        if sql.startswith("START TRANSACTION"):
            return []
        assert sql == "ROLLBACK", sql
        self.world.release()
        return []

    def _row(self, key: Key) -> dict[str, Any]:
        parts = {f"k{place}": part for place, part in enumerate(key)}
        names = {f"n{place}": str(part) for place, part in enumerate(key)}
        values = {f"d{place}": part for place, part in enumerate((*key, self.rows[key]))}
        return {**parts, **names, **values, "content": self.rows[key]}


class Replica(Server):
    """A session on a replica.

    :param lag: seconds, or a function of the time.
    :param planted: local changes that bypassed replication.
    """

    def __init__(
        self,
        world: World,
        name: str,
        rows: Contents,
        *,
        lag: float = 0.0,
        planted: Optional[Mapping[Key, Optional[str]]] = None,
    ) -> None:
        super().__init__(world, name)
        self._rows = dict(rows)
        apply(self._rows, planted or {})
        self.lag = lag
        self.done = 0
        self.stands_still = False
        self.overwrites = True
        """If false, applied transactions have no effect."""
        self.ahead = False
        world.replicas[name] = self

    @property
    def rows(self) -> Contents:
        return self._rows

    @property
    def executed(self) -> str:
        self.apply()
        return gtids(self.done, hung=self.ahead or not self.world.hanging)

    def apply(self) -> None:
        if self.world.hanging and not self.ahead:
            self.ahead = True
            apply(self._rows, self.world.hanging)
        while self.done < len(self.world.log) and not self.stands_still:
            commit = self.world.log[self.done]
            if commit.at + self.lag > self.world.now:
                return
            if any((key in commit.before) != (key in self._rows) for key in commit.changes):
                self.stands_still = True  # row not found (1032), or duplicate key (1062)
                return
            if self.overwrites:
                apply(self._rows, commit.changes)
            self.done += 1

    def answer(self, sql: str, values: Sequence[Any]) -> list[Any]:
        self.apply()
        return super().answer(sql, values)


def _holds(range_: Range, key: Key) -> bool:
    return (range_.after is None or key > range_.after) and (range_.upto is None or key <= range_.upto)


def serially(work: Mapping[str, Callable[[], Any]], *, within: float) -> dict[str, Any]:
    """Replace ``in_parallel`` with a deterministic order."""
    found: dict[str, Any] = {}
    for name, function in work.items():
        try:
            found[name] = function()
        except HaError as error:
            found[name] = error
    return found


def compare(world: World, layout: Layout = NUMBERED, **limits: Any) -> dict[str, TableResult]:
    """Run mode whole."""
    patience = limits.pop("catch_up", 60.0)
    lock, listed = limits.pop("lock", 2.0), limits.pop("listed", 100)
    given = chunk_compare.Limits(recheck.Limits(catch_up=patience, lock=lock, listed=listed), **limits)
    with mock.patch.object(chunk_compare, "in_parallel", serially):
        return chunk_compare.WholeTable(
            SymbolicTable(TableName("s", "t"), layout),
            world.primary,  # type: ignore[arg-type]
            world.replicas,  # type: ignore[arg-type]
            given,
            reveal=False,
            clock=world.clock,
            sleep=world.sleep,
        ).run()


def rechecking(world: World, replica: Replica, layout: Layout = NUMBERED, **limits: Any) -> Recheck:
    return Recheck(
        SymbolicTable(TableName("s", "t"), layout),
        world.primary,  # type: ignore[arg-type]
        replica,  # type: ignore[arg-type]
        recheck.Limits(**limits),
        reveal=False,
        clock=world.clock,
        sleep=world.sleep,
    )
