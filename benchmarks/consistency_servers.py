"""The two servers of the consistency benchmark, and the check itself: ``mysql_consistency``'s code, in-process."""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_names import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import chunk_compare, recheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import TableResult
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.queries import Key, Table
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.layout_reader import read_layout
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.session_settings import reading
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session

from harness.errors import HarnessError

STATEMENT = 1800.0
"""Statement timeout in seconds. The plain statement reads a whole table at once."""


@dataclasses.dataclass(frozen=True)
class ServerLogin:
    """The connection settings of one server. ``password`` is a secret."""

    name: str
    host: str
    port: int
    user: str
    password: str = dataclasses.field(repr=False)
    ca: str = ""

    @classmethod
    def of(cls, found: Mapping[str, Any]) -> ServerLogin:
        return cls(**found)

    def connect(self) -> Session:
        return Session.connect(
            self.name, self.host, self.port, Login(self.user, self.password, ca=self.ca), within=10.0
        )


class Servers:
    """``with Servers(...).open() as servers`` opens sessions with the consistency check's settings.

    ``second`` is another session on the primary. It acts as the replica, so that one server does the work of both.
    """

    def __init__(self, primary: ServerLogin, replica: ServerLogin, schema: str) -> None:
        self.places = primary, replica
        self.schema = schema

    @contextmanager
    def open(self) -> Iterator[Servers]:
        primary_place, replica_place = self.places
        sessions = [
            primary_place.connect(),
            dataclasses.replace(primary_place, name="the same").connect(),
            replica_place.connect(),
        ]
        try:
            with ExitStack() as stack:
                for session in sessions:
                    stack.enter_context(reading(session, statement=STATEMENT))
                self.primary, self.second, self.replica = sessions
                yield self
        finally:
            for session in sessions:
                session.close()

    def table(self, name: str) -> Table:
        """Return the table with its layout.

        :raises HarnessError: it does not exist.
        """
        named = TableName(self.schema, name)
        layout = read_layout(self.primary, named, within=STATEMENT)
        if layout is None:
            raise HarnessError(f"table {name} does not exist")
        return Table(named, layout)

    def seconds(self, sql: str, values: Sequence[Any] = ()) -> float:
        """Return how long a statement takes on the primary."""
        return timed(lambda: self.primary.query(sql, values, within=STATEMENT))


def timed(work: Callable[[], object]) -> float:
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def compare(servers: Servers, name: str, other: Session) -> TableResult:
    """Compare the whole table between the primary and ``other``, with the module's default limits."""
    limits = chunk_compare.Limits()
    found = chunk_compare.WholeTable(servers.table(name), servers.primary, {"there": other}, limits, reveal=True).run()
    return found["there"]


def recheck_rows(servers: Servers, name: str, keys: Sequence[Key]) -> tuple[float, recheck.Recheck]:
    """Recheck rows individually on the primary and the replica. Return the seconds taken and the recheck."""
    again = recheck.Recheck(servers.table(name), servers.primary, servers.replica, recheck.Limits(), reveal=False)

    def work() -> None:
        again.add(keys)
        again.flush()

    return timed(work), again
