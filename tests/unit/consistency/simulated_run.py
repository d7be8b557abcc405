# SPDX-License-Identifier: GPL-3.0-or-later
"""An in-memory cluster for complete runs: a primary, applying replicas, failing sessions, and killed runs.

Row queries are symbolic (``SymbolicTable``); all other statements are the real SQL.
"""

from __future__ import annotations

import collections
import dataclasses
import functools
import hashlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Optional
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import (
    chunk_compare,
    run,
    table_check,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.queries import Key, Table, TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import durable_file
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows import chunks
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.lookup import Range, Statement
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import pool as pools
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import (
    ConnectFailed,
    Login,
    StatementFailed,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import (
    OFF,
    ON,
    REFUSED,
    Applier,
    Member,
    NoAnswer,
    Receiver,
    ServerState,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import observe
from ansible_collections.lossless.mysql_ha.tests.unit.consistency.simulated_pair import serially
from ansible_collections.lossless.mysql_ha.tests.unit.fake_batch import Batches

STATEMENT = 0.01
"""Duration of a statement in seconds."""
LOGIN = Login("reader", "pass-reader-canary")
ADMIN = Login("admin", "pass-admin-canary")
COLUMNS = (
    {"name": "id", "data_type": "bigint", "type": "bigint", "charset": "", "collation": "", "nullable": "NO",
     "formula": "", "extra": "", "octets": 0},
    {"name": "c", "data_type": "varchar", "type": "varchar(40)", "charset": "utf8mb4", "collation": "utf8mb4_bin",
     "nullable": "YES", "formula": "", "extra": "", "octets": 160},
)  # fmt: skip
Rows = dict[int, str]


class Killed(BaseException):
    """The process of the run was killed."""


class SymbolicTable(Table):
    """A table whose queries are symbolic: a name, the table, and arguments."""

    def _ask(self, word: str, *arguments: Any) -> Statement:
        return word, (self.named, *arguments)

    def aggregate(self, range_: Range) -> Statement:
        return self._ask("aggregate", range_)

    def rows_of(self, range_: Range, most: int) -> Statement:
        return self._ask("rows_of", range_, most)

    def boundary(self, after: Range, number: int) -> Statement:
        return self._ask("boundary", after, number)

    def edges(self) -> Statement:
        return self._ask("edges")

    def rows_at(self, keys: Sequence[Key], *, lock: bool = False, **_more: Any) -> Statement:
        return self._ask("rows_at", tuple(keys))

    def details_at(self, keys: Sequence[Key], *, reveal: bool) -> Statement:
        return self._ask("rows_at", tuple(keys))

    def multiset(self, prefix: str = "") -> Statement:
        return self._ask("aggregate", Range(None, None))

    def buckets(self, prefixes: Sequence[str], digits: int) -> Statement:
        return self._ask("buckets", tuple(prefixes), digits)

    def digests(self, prefixes: Sequence[str], most: int) -> Statement:
        return self._ask("digests", tuple(prefixes), most)

    def values_of_digests(self, identities: Sequence[str], most: int) -> Statement:
        return self._ask("shown_with", tuple(identities), most)


@dataclasses.dataclass
class Held:
    """A table on one server. Without a key, ``rows`` are indexed by numbers that are not column values."""

    rows: Rows
    keyed: bool = True
    columns: tuple[Mapping[str, Any], ...] = COLUMNS
    kind: str = "BASE TABLE"
    engine: str = "InnoDB"
    estimate: int = 0

    def copy(self) -> Held:
        return dataclasses.replace(self, rows=dict(self.rows))

    def content(self, key: int, value: str) -> str:
        return digest((key, value) if self.keyed else value)


parsed = functools.lru_cache(GtidSet.parse)


@functools.lru_cache(maxsize=4096)
def digest(values: Any) -> str:
    return hashlib.sha256(repr(values).encode()).hexdigest()


class Node:
    """A server. ``errant``: its errant GTIDs."""

    def __init__(self, world: World, name: str, number: int) -> None:
        self.world = world
        self.name = name
        self.uuid = f"{number:08x}-0000-0000-0000-000000000000"
        self.tables: dict[TableName, Held] = {}
        self.done = 0
        self.applier = ON
        self.until: Optional[int] = None
        self.stops_after = 0
        """Number of status reads until STOP has stopped the applier."""
        self.breaks = ""
        """An error with which the applier stops whenever it is started; empty if it runs normally."""
        self.errant = ""
        self.started = 0.0
        self.grants = ["GRANT SELECT, PROCESS ON *.* TO `reader`@`%`"]
        self.filtered = False
        self.down = False
        self.packet = 64 << 20
        self.lock_refused = 0
        """Number of times that the global read lock times out."""
        self.locked_by: Optional[Sim] = None
        self.changed: set[TableName] = set()
        """Tables altered since the snapshots were opened."""
        self.exchanged: set[str] = set()
        """InnoDB names of the tables that have been replaced."""
        self.long_statements = 0
        """Number of times that the process list shows a long-running statement."""
        self.log: list[str] = []
        self.before: Callable[[str], None] = lambda sql: None

    @property
    def primary(self) -> bool:
        return self is self.world.primary

    def apply(self) -> None:
        if self.primary:
            self.done = len(self.world.committed)
        while self.applier == ON and self.done < len(self.world.committed):
            if self.until is None or self.done < self.until:
                self.change(self.world.committed[self.done])
                self.done += 1
            else:
                break
        if not self.primary and self.until is not None and self.done >= self.until:
            self.applier, self.until = OFF, None

    def change(self, change: tuple[TableName, int, Optional[str]]) -> None:
        named, key, value = change
        rows = self.tables[named].rows if named in self.tables else {}
        if value is None:
            rows.pop(key, None)
        else:
            rows[key] = value

    @property
    def executed(self) -> str:
        self.apply()
        own = f"{self.world.primary.uuid}:1-{self.done}" if self.done else ""
        return ",".join(part for part in (own, self.errant) if part)

    def state(self) -> ServerState:
        replica = not self.primary
        return ServerState(
            self.name,
            self.uuid,
            1,
            "9.7.4",
            parsed(self.executed),
            read_only=replica,
            super_read_only=replica,
            receiver=Receiver(ON, source_uuid=self.world.primary.uuid) if replica else None,
            applier=Applier(self.applier, filtered=self.filtered) if replica else None,
            settings=self.world.settings,
            clock=self.started + 60,
            uptime=60,
        )


class Sim(Batches):
    """A session."""

    version = "9.7.4"

    def __init__(self, node: Node, user: str) -> None:
        self.node = node
        self.name = node.name
        self.usable = True
        self.user = user
        self.snapshot: Optional[dict[TableName, Held]] = None
        self.holds: set[TableName] = set()
        """Tables on which this transaction holds metadata locks."""

    def close(self) -> None:
        """Release the connection's locks, as the server does on disconnect."""
        self.usable = False
        self.snapshot = None
        self.holds.clear()
        if self.node.locked_by is self:
            self.node.world.unlock(self.node)

    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> dict[str, Any]:
        rows = self.query(sql, values, within=within)
        return rows[0] if rows else {}

    def execute(self, sql: str, values: Sequence[Any] = (), *, within: float, secret: bool = False) -> None:
        self.query(sql, values, within=within)

    def query(self, sql: str, values: Sequence[Any] = (), *, within: float) -> list[Any]:
        assert within > 0
        world = self.node.world
        world.count += 1
        world.trace.append((self.name, sql))
        world.now += STATEMENT
        fault = world.faults.get(world.count)
        if world.killed or fault == "killed":
            world.killed = True
            raise Killed
        if fault == "dies":
            self.node.down = True
        if self.node.down or fault == "lost":
            self.close()
        if not self.usable:
            raise StatementFailed(
                "connection_lost", f"{self.name}: the connection broke", evidence={"member": self.name}, next_step="x"
            )
        self.node.log.append(sql)
        world.writer(world)
        self.node.before(sql)
        if fault == "error":
            raise StatementFailed("sql_error", f"{self.name}: no", errno=1290, evidence={"member": self.name})
        return self.answer(sql, values)

    def answer(self, sql: str, values: Sequence[Any]) -> list[Any]:
        node = self.node
        node.apply()
        if " " not in sql and sql != "ROLLBACK":
            return self._rows(sql, *values)
        if sql.startswith("SET "):
            return []
        if sql.startswith("SELECT @@SESSION.max_allowed_packet"):
            return [{"packet": node.packet}]
        if "WAIT_FOR_EXECUTED_GTID_SET" in sql:
            late = bool(parsed(values[0]) - parsed(node.executed))
            node.world.now += values[1] if late else 0
            return [{"late": int(late)}]
        if "replication_connection_configuration" in sql:
            return self._threads()
        if "gtid_executed AS executed" in sql:
            return [{"server_uuid": node.uuid, "executed": node.executed}]
        if "gtid_executed" in sql:
            return [{"gtids": node.executed}]
        if "PROCESSLIST_TIME >= 1" in sql:
            node.long_statements -= 1
            return [{"number": int(node.long_statements >= 0)}]
        if "INNODB_TABLES" in sql:
            names = [f"{named.schema}/{named.table}" for named in node.tables]
            return [{"name": name, "id": 7 if name in node.exchanged else 1} for name in names]
        if sql.startswith("SHOW GRANTS"):
            return [{"Grants for reader@%": line} for line in node.grants]
        if "Threads_running" in sql:
            return [{"running": node.world.running}]
        if "REPLICA SQL_THREAD" in sql or ("TABLES" in sql and "information_schema" not in sql):
            return self._act(sql, values)
        if sql.startswith("START TRANSACTION"):
            self.snapshot = {named: held.copy() for named, held in node.tables.items()}
            return []
        if sql == "ROLLBACK":
            self.snapshot = None
        if sql.startswith("ROLLBACK"):
            self.holds.clear()
        if sql.startswith(("ROLLBACK", "SAVEPOINT")):
            return []
        assert "information_schema" in sql, sql
        return self._schema(sql, values)

    def _threads(self) -> list[Any]:
        node = self.node
        if node.stops_after:
            node.stops_after -= 1
            if not node.stops_after:
                node.applier = OFF
        if node.primary:
            return []
        row = {"host": "p", "receiver": "ON", "applier": node.applier, "source_uuid": node.world.primary.uuid}
        broken = bool(node.breaks) and node.applier == OFF
        return [{**row, "applier_error": 1062 if broken else 0, "applier_message": node.breaks if broken else ""}]

    def _act(self, sql: str, values: Sequence[Any]) -> list[Any]:
        node = self.node
        assert self.user == ADMIN.user, f"{self.user} may not: {sql}"
        if sql.startswith("STOP REPLICA"):
            if node.world.slow_stop and node.applier == ON:
                node.stops_after, node.world.slow_stop = node.world.slow_stop, 0
            elif not node.stops_after:
                node.applier, node.until = OFF, None
        elif sql.startswith("START REPLICA"):
            if node.applier == OFF and not node.breaks:
                node.until = _number(values[0]) if values else None
                node.applier = ON
                node.apply()
        elif sql.startswith("FLUSH"):
            node.locked_by = self
            if node.lock_refused:
                # It keeps the component locks that it has acquired.
                node.lock_refused -= 1
                raise StatementFailed("sql_error", "lock wait", errno=1205, evidence={"member": self.name})
            node.locked_by = self
        else:
            assert sql == "UNLOCK TABLES", sql
            node.world.unlock(node)
        return []

    # --- tables ---
    def _schema(self, sql: str, values: Sequence[Any]) -> list[Any]:
        tables = self.node.tables
        if "TABLE_NAME = %s" not in sql:
            return [
                {"schema": named.schema, "table": named.table, "engine": held.engine,
                 "estimate": held.estimate or len(held.rows)}
                for named, held in tables.items() if held.kind == "BASE TABLE"
            ]  # fmt: skip
        held = tables.get(TableName(*values))
        if held is None:
            return []
        if "information_schema.COLUMNS" in sql:
            return [dict(column) for column in held.columns]
        if "information_schema.STATISTICS" in sql:
            return [{"name": "PRIMARY", "part": "id", "prefix": None, "nullable": ""}] if held.keyed else []
        return [{"kind": held.kind}]

    def _rows(self, word: str, named: TableName, *arguments: Any) -> list[Any]:
        tables = self.node.tables if self.snapshot is None else self.snapshot
        held = tables.get(named)
        if held is None:
            raise StatementFailed("sql_error", "no such table", errno=1146, evidence={"member": self.name})
        if self.snapshot is not None:
            self.holds.add(named)
            if named in self.node.changed:
                raise StatementFailed("sql_error", "it has changed", errno=1412, evidence={"member": self.name})
        rows = held.rows if held.keyed else dict(enumerate(held.rows.values()))
        if word == "aggregate":
            inside = [held.content(key, value) for key, value in rows.items() if _holds(arguments[0], key)]
            total = sum(int(each, 16) for each in inside)
            return [{"number": len(inside), "digest": f"{total:x}", "total": str(total)}]
        if word == "rows_of":
            found = [_row(key, rows[key]) for key in sorted(rows) if _holds(arguments[0], key)]
            return found[: arguments[1] + 1]
        if word == "boundary":
            keys = [key for key in sorted(rows) if _holds(arguments[0], key)]
            return [{"k0": keys[arguments[1] - 1]}] if len(keys) >= arguments[1] else []
        if word == "edges":
            return [{"least": min(rows, default=None), "most": max(rows, default=None)}]
        if word == "rows_at":
            return [_row(key, rows[key]) for (key,) in arguments[0] if key in rows]
        content = {key: held.content(key, value) for key, value in rows.items()}
        return self._bag(word, list(content.values()), rows, content, *arguments)

    def _bag(self, word: str, bag: list[str], rows: Rows, content: Mapping[int, str], *arguments: Any) -> list[Any]:
        prefixes, number = frozenset(arguments[0]), arguments[1]
        lengths = {len(prefix) for prefix in prefixes} or {0}
        assert len(lengths) == 1
        (length,) = lengths
        within = [each for each in bag if not prefixes or each[:length] in prefixes]
        if word == "buckets":
            parts: dict[str, list[str]] = {}
            for each in within:
                parts.setdefault(each[: length + number], []).append(each)
            return [
                {"bucket": first, "number": len(its), "total": str(sum(int(each, 16) for each in its))}
                for first, its in parts.items()
            ]
        if word == "digests":
            return [
                {"identity": each, "content": times} for each, times in sorted(collections.Counter(within).items())
            ][: number + 1]
        assert word == "shown_with", word
        wanted = [key for key in rows if content[key] in prefixes][:number]
        return [{"identity": content[key], "v0": str(key), "v1": rows[key]} for key in wanted]


def _number(gtids: str) -> int:
    return int(gtids.partition(":")[2].partition("-")[2])


def _holds(range_: Range, key: int) -> bool:
    return (range_.after is None or key > range_.after[0]) and (range_.upto is None or key <= range_.upto[0])


def _row(key: int, value: str) -> dict[str, Any]:
    return {"k0": key, "n0": str(key), "content": digest((key, value)), "d0": str(key), "d1": value,
            "v0": str(key), "v1": value}  # fmt: skip


class World:
    """A primary ``p`` and replicas ``r1``, ``r2`` with identical data.

    :param faults: by statement number: ``error``, ``lost``, ``dies`` (the server), ``killed`` (the run).
    """

    def __init__(self, tables: Mapping[str, Held], replicas: int = 2) -> None:
        self.now = 1000.0
        self.count = 0
        self.trace: list[tuple[str, str]] = []
        self.faults: dict[int, str] = {}
        self.killed = False
        self.running = 1
        self.settings: dict[str, str] = {}
        self.slow_stop = 0
        self.writer: Callable[[World], None] = lambda world: None
        self.committed: list[tuple[TableName, int, Optional[str]]] = []
        self._waiting: list[tuple[TableName, int, Optional[str]]] = []
        self.sessions: list[Sim] = []
        names = ["p", *(f"r{number}" for number in range(1, replicas + 1))]
        self.nodes = {name: Node(self, name, number) for number, name in enumerate(names, 1)}
        self.primary = self.nodes["p"]
        for node in self.nodes.values():
            node.tables = {TableName("s", name): held.copy() for name, held in tables.items()}
        if tables:
            first = TableName("s", next(iter(tables)))
            self.commit(first, 1, self.primary.tables[first].rows.get(1, "v1"))
        for node in self.nodes.values():
            node.apply()

    def clock(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def commit(self, named: TableName, key: int, value: Optional[str]) -> None:
        """Commit on the primary, waiting while the global read lock is held."""
        change = (named, key, value)
        if self.primary.locked_by is not None:
            self._waiting.append(change)
            return
        self.committed.append(change)
        self.primary.change(change)

    def unlock(self, node: Node) -> None:
        node.locked_by = None
        waiting, self._waiting = self._waiting, []
        for change in waiting:
            self.commit(*change)

    def held(self, node: str, table: str) -> Held:
        return self.nodes[node].tables[TableName("s", table)]

    # Replacements for the connection pool's functions
    def connect(self, name: str, host: str, port: int, login: Login, **_more: Any) -> Sim:
        if self.killed:
            raise Killed
        if self.nodes[name].down:
            raise ConnectFailed(REFUSED, f"{name}: refused", evidence={"member": name}, next_step="Start it.")
        session = Sim(self.nodes[name], login.user)
        self.sessions.append(session)
        return session

    def read_state(self, session: Sim, *, within: float) -> ServerState:
        return session.node.state()

    def request(self, **asked: Any) -> run.Request:
        members = tuple(Member(name, name) for name in self.nodes)
        given = {"primary": "p", "now": self.now, "admin": ADMIN, **asked}
        return run.Request("simulated", members, LOGIN, **given)

    @contextmanager
    def patched(self) -> Iterator[None]:
        with (
            mock.patch.object(observe.Session, "connect", self.connect),
            mock.patch.object(observe, "read_state", self.read_state),
            mock.patch.object(observe, "in_parallel", serially),
            mock.patch.object(pools, "in_parallel", serially),
            mock.patch.object(chunk_compare, "in_parallel", serially),
            mock.patch.object(table_check, "Table", SymbolicTable),
            # Single-row chunks, with a checkpoint after each.
            mock.patch.object(chunks, "_GROWTH", 1.0),
            mock.patch.object(table_check, "_SAVE_EVERY", 0.0),
            # Durability of files is tested elsewhere.
            mock.patch.object(durable_file.os, "fsync", lambda handle: None),
            mock.patch.object(durable_file.os, "fdatasync", lambda handle: None),
        ):
            yield

    def run(self, **asked: Any) -> dict[str, Any]:
        """Run one check, as a separate process would."""
        self.killed = False
        with self.patched():
            try:
                return run.run(self.request(**asked), clock=self.clock, sleep=self.sleep)
            finally:
                for session in self.sessions:
                    session.close()


def keyed(*numbers: int) -> Held:
    """Build a table whose keys are so far apart that each row is its own chunk."""
    return Held({number * 10_000: f"v{number}" for number in numbers})


def silent(name: str) -> NoAnswer:
    return NoAnswer(name, REFUSED, f"{name}: refused")


def verdicts(report: Mapping[str, Any]) -> dict[tuple[str, str], tuple[str, str]]:
    """Return verdict and code by table and replica."""
    found = {(each["table"], each["replica"]): (each["verdict"], each["code"]) for each in report["tables"]}
    assert len(found) == len(report["tables"]), "a table is listed twice"
    return found


def lasting(report: Mapping[str, Any]) -> dict[str, Any]:
    """Return a report without the fields that vary between runs."""
    found = {name: value for name, value in report.items() if name not in ("seconds", "resumed", "started_at")}
    found["tables"] = [{name: value for name, value in each.items() if name != "seconds"} for each in report["tables"]]
    return found
