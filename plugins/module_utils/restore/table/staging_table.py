# SPDX-License-Identifier: BSD-2-Clause
"""Create, complete, find and drop the staging table next to the live table. Runs on the primary's host."""

from __future__ import annotations

import os
from typing import Optional, Sequence

from ...binlog.statement_names import TableName
from ...errors import HaError
from ...rows import session_settings
from ...server import schema
from ...server.session import Login, Session, StatementFailed
from ...units import format_size
from . import account, facts, names
from .definition import Facts, TableSnapshot, identifier, quote_table
from .names import StagingNames

_SPACE_FACTOR = 2.5
"""Disk space needed, as a multiple of the table's size in the copy: rows go to both the table and the binlog."""
_TABLES = (
    "SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_TYPE = 'BASE TABLE'"
    " AND LEFT(TABLE_NAME, %s) = %s"
)
_SCHEMA = "SELECT COUNT(*) AS number FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = %s"
_KEYLESS = (
    "SELECT VARIABLE_NAME AS name FROM performance_schema.session_variables"
    " WHERE VARIABLE_NAME IN ('sql_require_primary_key', 'sql_generate_invisible_primary_key')"
)
_LOCK_WAIT_TIMEOUT = 1205
_COUNT_TIMEOUT = 3600
"""Timeout in seconds for counting a table's rows."""


class Primary:
    """A connection to the local server, which must be the primary. Use it as a context manager."""

    def __init__(self, login: Login, table: TableName, *, within: float) -> None:
        """Connect, and check that this server is the writable primary.

        :raises HaError: ``recover_not_primary``.
        """
        self.login = login
        self.table = table
        self.within = within
        self.session = Session.connect("this server", "localhost", 0, login, within=within)
        try:
            session_settings.prepare(self.session, statement=within)
            self.term = self._term()
        except HaError:
            self.session.close()
            raise

    def __enter__(self) -> Primary:
        return self

    def __exit__(self, *_error: object) -> None:
        self.session.close()

    def _term(self) -> int:
        read_only = int(self.session.one("SELECT @@GLOBAL.read_only AS it", within=self.within)["it"])
        try:
            own = self.session.one(schema.SELECT_OWN_TERM, within=self.within)
        except StatementFailed as error:
            if error.errno not in schema.MISSING_TABLE_ERRORS:
                raise
            own = {}
        if not own or read_only:
            raise HaError(
                "recover_not_primary",
                "the membership record does not name this server as primary" if not own else "this server is read-only",
                evidence={"read_only": bool(read_only)},
                next_step="Run the playbook again; it looks up the current primary. The status playbook also shows it.",
            )
        return int(own["term"])

    def execute(self, sql: str) -> None:
        """Execute a statement.

        :raises HaError: ``recover_table_in_use``: the lock wait timed out.
        """
        try:
            self.session.execute(sql, within=self.within)
        except StatementFailed as error:
            if error.errno != _LOCK_WAIT_TIMEOUT:
                raise
            raise HaError(
                "recover_table_in_use",
                f"timed out waiting for a lock that another session holds on {self.table.schema}.{self.table.table}",
                next_step="Find the session with SELECT * FROM sys.schema_table_lock_waits. Then run it again.",
            ) from error

    def facts(self, name: str) -> Optional[Facts]:
        """Return the facts of a table in the same schema; None if it does not exist."""
        return facts.read(self.session, TableName(self.table.schema, name), within=self.within)

    def require_facts(self, name: str) -> Facts:
        """Return the facts of a table that must exist.

        :raises HaError: ``recover_nothing_there``.
        """
        found = self.facts(name)
        if found is None:
            raise no_restored_table_error(self.table)
        return found

    def names(self) -> list[str]:
        """Return the names of all tables that share the prefix of this table's staging tables."""
        prefix = self.table.table[: names.PREFIX_LENGTH]
        rows = self.session.query(_TABLES, (self.table.schema, len(prefix), prefix), within=self.within)
        return [str(row["name"]) for row in rows]

    # --- during the transfer -----------------------------------------------------------------------------------------
    def create_staging_table(self, snapshot: TableSnapshot, host: str, password: str) -> str:
        """Create the empty staging table and the account that writes to it.

        :returns: the user name; empty if the table is already complete or was swapped in.
        :raises HaError: the request was refused.
        """
        staging, existing = snapshot.staging, self.names()
        if staging.restored in existing or staging.before in existing:
            return ""
        self._precheck(snapshot)
        self.abort()
        live = self.facts(self.table.table)
        for row in self.session.query(_KEYLESS, within=self.within):
            self.execute(f"SET SESSION {row['name']} = OFF")
        encrypted = live is not None and live.definition.encrypted
        self.execute(snapshot.definition.create(staging, staging.arriving, encrypted=encrypted))
        into = TableName(self.table.schema, staging.arriving)
        return account.create_account(self.session, self.table, into, host, password, within=self.within)

    def _precheck(self, snapshot: TableSnapshot) -> None:
        if snapshot.engine != "InnoDB":
            raise HaError(
                "recover_engine",
                f"{snapshot.schema}.{snapshot.table} uses {snapshot.engine or 'no engine'},"
                " which does not support transactions",
                next_step="Export the table, and load the file while no client writes to it.",
            )
        if not int(self.session.one(_SCHEMA, (snapshot.schema,), within=self.within)["number"]):
            raise HaError(
                "recover_schema_gone",
                f"the schema {snapshot.schema} no longer exists",
                next_step=f"Run CREATE DATABASE {identifier(snapshot.schema)} on the primary, then run it again.",
            )
        datadir = str(self.session.one("SELECT @@GLOBAL.datadir AS place", within=self.within)["place"])
        stats = os.statvfs(datadir)
        free, needed = stats.f_bavail * stats.f_frsize, int(snapshot.size * _SPACE_FACTOR)
        if free < needed:
            raise HaError(
                "disk_space_short",
                f"not enough disk space in the primary's data directory: {format_size(free)} free,"
                f" {format_size(needed)} needed",
                evidence={"free": free, "needed": needed},
                next_step="Free disk space on the primary and the replicas, or export the table.",
            )

    def complete(self, snapshot: TableSnapshot, rows: int) -> bool:
        """Verify the row count, rename the staging table to its ``__restored_`` name and drop the account.

        :returns: whether it was renamed by this call.
        :raises HaError: ``recover_incomplete``.
        """
        staging, existing = snapshot.staging, self.names()
        if staging.arriving not in existing:
            return False
        arriving = TableName(self.table.schema, staging.arriving)
        count = (
            f"SELECT /*+ MAX_EXECUTION_TIME({_COUNT_TIMEOUT * 1000}) */ COUNT(*) AS number FROM {quote_table(arriving)}"
        )
        number = int(self.session.one(count, within=float(_COUNT_TIMEOUT))["number"])
        if number != rows:
            raise HaError(
                "recover_incomplete",
                f"the staging table has {number} rows, but {rows} were sent",
                next_step="Run it again; the transfer starts over.",
            )
        self.execute(
            f"RENAME TABLE {quote_table(arriving)} TO {quote_table(TableName(self.table.schema, staging.restored))}"
        )
        account.drop_accounts(self.session, self.login, self.table, self.term, within=self.within)
        return True

    def abort(self) -> bool:
        """Drop incomplete staging tables and the temporary account. Return whether there was anything to drop."""
        left = self._of_kind(names.ARRIVING)
        self._drop(left)
        return account.drop_accounts(self.session, self.login, self.table, self.term, within=self.within) or bool(left)

    # --- after the transfer ------------------------------------------------------------------------------------------
    def find_restore(self, snapshot: Optional[TableSnapshot]) -> StagingNames:
        """Return the table names of the restore that matches the copy or, without a copy, of the only restore.

        :raises HaError: ``recover_nothing_there``; ``recover_several``.
        """
        if snapshot is not None:
            return snapshot.staging
        # Include restores that were already swapped in, so that repeating a swap changes nothing.
        kinds = (names.RESTORED, names.BEFORE)
        marks = sorted({mark for kind in kinds for mark in names.marks(self.table.table, self.names(), kind)})
        if not marks:
            raise no_restored_table_error(self.table)
        if len(marks) > 1:
            raise HaError(
                "recover_several",
                f"{self.table.schema}.{self.table.table} was restored more than once: {', '.join(marks)}",
                evidence={"restores": marks},
                next_step="Give the target of that restore (mysql_ha_restore_before or mysql_ha_restore_until).",
            )
        return StagingNames(self.table.table, marks[0])

    def discard(self, snapshot: Optional[TableSnapshot]) -> bool:
        """Drop the restored table, and return whether it existed. A former live table kept by a swap is not dropped."""
        left = [self.find_restore(snapshot).restored] if snapshot is not None else self._of_kind(names.RESTORED)
        existing = self.names()
        self._drop([name for name in left if name in existing])
        return bool(set(left) & set(existing))

    def restored(self) -> list[str]:
        """Return the names of all restored versions of this table."""
        return self._of_kind(names.RESTORED)

    def _of_kind(self, kind: str) -> list[str]:
        marks = names.marks(self.table.table, self.names(), kind)
        restores = (StagingNames(self.table.table, mark) for mark in marks)
        return [each.arriving if kind == names.ARRIVING else each.restored for each in restores]

    def _drop(self, tables: Sequence[str]) -> None:
        for name in tables:
            self.execute(f"DROP TABLE IF EXISTS {quote_table(TableName(self.table.schema, name))}")


def no_restored_table_error(table: TableName) -> HaError:
    return HaError(
        "recover_nothing_there",
        f"there is no restored table for {table.schema}.{table.table} on the primary",
        next_step="First run recover_table with a target: mysql_ha_restore_before, mysql_ha_restore_until or"
        " mysql_ha_restore_through.",
    )
