"""The steps of one case: the application's tables, changes to a replica outside replication, and the check."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import recheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import run as comparing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import SNAPSHOT, WHOLE
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.prepare import RecentOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.confirmation import ROW_PAUSES

from drills.comeback import clients
from drills.errors import DrillError
from drills.reconcile import mutants, tables
from drills.reconcile.tables import SCHEMA
from harness.cluster import Cluster

CAUGHT_UP_WITHIN = 120.0
_BEHIND_WITHIN = 30.0
LIMITS = comparing.Limits()
RECENT = RecentOptions()
_POLL_INTERVAL = 0.1


class Stage:
    """One case. ``replica`` is modified, ``others`` are not. ``locks``: the seconds of each row lock, in all checks."""

    def __init__(self, cluster: Cluster, mutant: str = "") -> None:
        self.cluster = cluster
        self.mutant = mutant
        self.primary = cluster.primary().name
        replicas = [member.name for member in cluster.access.members if member.name != self.primary]
        self.replica, *self.others = replicas
        self.locks: list[float] = []

    def socket(self, name: str) -> str:
        return f"/proc/{self.cluster.hosts.pid(name)}/root/run/mysqld/mysqld.sock"

    # --- the application's tables ------------------------------------------------------------------------------------
    def prepare(self, more: Sequence[str] = ()) -> None:
        """Create all tables on all servers. ``more``: statements to run on the primary afterwards."""
        with clients.cursor(self.socket(self.primary)) as cursor:
            vectors = not cursor.connection.get_server_info().startswith("8.")
            for statement in (*tables.prepare(vectors=vectors), *more):
                cursor.execute(statement)
        self.caught_up()

    def caught_up(self) -> None:
        """Wait for the replicas to catch up, or raise DrillError."""
        with clients.cursor(self.socket(self.primary)) as cursor:
            cursor.execute("SELECT REPLACE(@@GLOBAL.gtid_executed, '\\n', '') AS gtids")
            gtids = str(cursor.fetchone()["gtids"])
        for name in (self.replica, *self.others):
            with clients.cursor(self.socket(name)) as cursor:
                cursor.execute("SELECT WAIT_FOR_EXECUTED_GTID_SET(%s, %s) AS late", (gtids, CAUGHT_UP_WITHIN))
                if cursor.fetchone()["late"]:
                    raise DrillError(f"{name} did not catch up within {CAUGHT_UP_WITHIN:g} s")

    def clean(self) -> None:
        """Restore the replica's replication and drop the drill's schema, whatever happened."""
        with clients.cursor(self.socket(self.replica)) as cursor:
            cursor.execute("SET GLOBAL read_only = ON")
            cursor.execute("SET GLOBAL super_read_only = ON")
        with clients.cursor(self.socket(self.primary)) as cursor:
            cursor.execute(f"DROP DATABASE IF EXISTS {SCHEMA}")
        self.cluster.repair()
        self.caught_up()

    def clone(self) -> None:
        """Clone the replica, which discards its errant transactions.

        Tables without a key are dropped first, because convergence refuses a cluster that has any.
        """
        with clients.cursor(self.socket(self.primary)) as cursor:
            for table in tables.TABLES:
                if not table.key:
                    cursor.execute(f"DROP TABLE {table.full_name}")
        self.cluster.repair()

    # --- changes outside replication ---------------------------------------------------------------------------------
    def change_replica(self, statements: Sequence[str], *, logged: bool = False) -> None:
        """Run statements on the replica. ``logged``: as an errant transaction with its own GTID.

        Each statement must change a row; otherwise nothing was planted.
        """
        with clients.cursor(self.socket(self.replica)) as cursor:
            cursor.execute("SET GLOBAL super_read_only = OFF")
            try:
                cursor.execute("SET SESSION sql_log_bin = %s", (int(logged),))
                for statement in statements:
                    rows = cursor.execute(statement)
                    if not rows and statement.startswith(("INSERT", "UPDATE", "DELETE")):
                        raise DrillError(f"{self.replica}: no row was changed by {statement}")
            finally:
                cursor.execute("SET GLOBAL super_read_only = ON")

    @contextmanager
    def delayed(self, seconds: int) -> Iterator[None]:
        """Delay the replica's applier by that many seconds."""
        self._delay(seconds)
        try:
            yield
        finally:
            self._delay(0)

    def _delay(self, seconds: int) -> None:
        with clients.cursor(self.socket(self.replica)) as cursor:
            cursor.execute("STOP REPLICA SQL_THREAD")
            cursor.execute(f"CHANGE REPLICATION SOURCE TO SOURCE_DELAY = {int(seconds)}")
            cursor.execute("START REPLICA SQL_THREAD")

    @contextmanager
    def open_transaction(self, statements: Sequence[str]) -> Iterator[None]:
        """Keep a transaction open on the primary, and commit it when the block ends."""
        with clients.cursor(self.socket(self.primary)) as cursor:
            cursor.execute("BEGIN")
            for statement in statements:
                cursor.execute(statement)
            yield
            cursor.execute("COMMIT")

    @property
    def binlog_index(self) -> str:
        """Return the path of the primary's binlog index as seen from this machine."""
        return f"/proc/{self.cluster.hosts.pid(self.primary)}/root/var/lib/mysql/binlog.index"

    @contextmanager
    def applier_stopped(self) -> Iterator[None]:
        """Stop the replica's applier, and wait until it has unapplied transactions."""
        with clients.cursor(self.socket(self.replica)) as cursor:
            cursor.execute("STOP REPLICA SQL_THREAD")
        try:
            self._until_behind()
            yield
        finally:
            with clients.cursor(self.socket(self.replica)) as cursor:
                cursor.execute("START REPLICA SQL_THREAD")

    def _until_behind(self) -> None:
        ends = time.monotonic() + _BEHIND_WITHIN
        while True:
            with clients.cursor(self.socket(self.replica)) as cursor:
                cursor.execute(
                    "SELECT GTID_SUBTRACT(RECEIVED_TRANSACTION_SET, @@GLOBAL.gtid_executed) AS waiting"
                    " FROM performance_schema.replication_connection_status"
                )
                if any(row["waiting"] for row in cursor.fetchall()):
                    return
            if time.monotonic() > ends:
                raise DrillError(f"{self.replica} has no unapplied transactions although its applier is stopped")
            time.sleep(_POLL_INTERVAL)

    # --- the consistency check ---------------------------------------------------------------------------------------
    def compare(
        self,
        modes: Sequence[str] = (WHOLE,),
        *,
        include: Sequence[str] = (SCHEMA,),
        limits: comparing.Limits = LIMITS,
        assertions: Sequence[Mapping[str, Any]] = (),
        rounds: int = len(ROW_PAUSES),
        recent: RecentOptions = RECENT,
        state_directory: str = "",
    ) -> dict[str, Any]:
        """Run the check, with the mutant if there is one, and return the report.

        :param rounds: recheck rounds before a changing row is locked. With fewer rounds it is locked sooner.
        """
        fewer = mock.patch.object(recheck, "ROW_PAUSES", ROW_PAUSES[:rounds])
        with mutants.applied(self.mutant), self._locks_timed(), fewer:
            return comparing.run(
                self._request(
                    modes,
                    include,
                    limits=limits,
                    assertions=tuple(assertions),
                    recent=recent,
                    state_directory=state_directory,
                )
            )

    def truth(self, include: Sequence[str] = (SCHEMA,)) -> dict[str, Any]:
        """Run the check without a mutant and return the report."""
        return comparing.run(self._request((WHOLE,), include))

    def _request(self, modes: Sequence[str], include: Sequence[str], **more: Any) -> comparing.Request:
        reach = self.cluster.access
        return comparing.Request(
            reach.cluster,
            reach.members,
            reach.reconcile,
            modes=tuple(modes),
            include=tuple(include),
            reveal=True,
            now=time.time(),
            admin=reach.admin if SNAPSHOT in modes else None,
            **more,
        )

    @contextmanager
    def _locks_timed(self) -> Iterator[None]:
        """Time each row comparison under a lock."""
        original = recheck.Recheck._locked

        def locked(asking: recheck.Recheck, key: Any) -> Any:
            began = time.monotonic()
            try:
                return original(asking, key)
            finally:
                self.locks.append(time.monotonic() - began)

        with mock.patch.object(recheck.Recheck, "_locked", locked):
            yield
