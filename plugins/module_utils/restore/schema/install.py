# SPDX-License-Identifier: BSD-2-Clause
"""Create the restore point's routines, views and events in the live schemas, and keep the ones that they replace."""

from __future__ import annotations

import dataclasses
import json
from typing import Collection, Optional

from ...binlog.statement_names import TableName
from ...mysql_errors import ER
from ...server.session import StatementFailed
from ..object_names import shown
from ..table.definition import identifier, quote_table
from ..table.pages import table_sql
from . import catalog, notes
from .snapshot import ENABLED, EVENT, ROUTINES, UNKNOWN, VIEW, Grant, StoredObject
from .staging import Staging
from .survey import Survey

_ACCOUNT = "SELECT 1 FROM mysql.user WHERE User = %s AND Host = %s"
_KEPT = (
    "CREATE TABLE IF NOT EXISTS {} (id INT AUTO_INCREMENT PRIMARY KEY, kind VARCHAR(16) NOT NULL,"
    " name VARCHAR(64) NOT NULL, statement LONGBLOB NOT NULL, settings TEXT NOT NULL, state VARCHAR(16) NOT NULL,"
    " grants LONGTEXT NOT NULL) ENGINE=InnoDB CHARSET=utf8mb4"
)


class Installer:
    """Creates the missing objects and, with ``replace``, the changed ones.

    ``created`` counts them. ``remarks``: lines for the operator. ``failures``: views and events that were rejected.
    """

    def __init__(self, survey: Survey, *, replace: bool) -> None:
        self._primary = survey.primary
        self._survey = survey
        self._notes = survey.primary.notes(survey.snapshot)
        self._wanted = survey.objects.to_create(replace=replace)
        self._live = {live.identity: live for _restored, live in survey.objects.changed}
        self.created = 0
        self.remarks: list[str] = []
        self.failures: list[str] = []

    def routines(self) -> None:
        """Create the routines. They need no tables, but the tables' triggers may need them."""
        for each in self._of_kind(ROUTINES):
            live = self._live.get(each.identity)
            # DROP removes the grants. Those of a live routine are the current ones.
            grants = [dataclasses.asdict(grant) for grant in (live or each).grants]
            if grants:
                self._notes.add(notes.GRANTS, [each.kind, *each.named], grants)
            self._create(each, each.statement(), live)
            if grants:
                self.remarks += settle(self._primary, self._notes)
        self.remarks += settle(self._primary, self._notes)

    def views_and_events(self) -> None:
        """Create the views, then the events, which may run at once."""
        for each in self._of_kind([VIEW, EVENT]):
            live = self._live.get(each.identity)
            try:
                self._create(each, self._statement(each, live), live)
            except StatementFailed as error:
                if error.code != "sql_error":
                    raise
                self.failures.append(f"{each}: {error.message}")

    def _of_kind(self, kinds: Collection[str]) -> list[StoredObject]:
        return [each for each in self._wanted if each.kind in kinds]

    def _statement(self, stored: StoredObject, live: Optional[StoredObject]) -> bytes:
        if stored.kind == VIEW:
            return stored.statement().replace(b"CREATE ", b"CREATE OR REPLACE ", 1)
        state = live.state if live is not None and stored.state == UNKNOWN else stored.state
        if state == UNKNOWN:
            user, _at, host = stored.definer.rpartition("@")
            self.remarks.append(
                f"The {stored} is disabled, because the backups do not show whether it was enabled. To enable it:"
                f" ALTER DEFINER = {identifier(user)}@{identifier(host)} EVENT {quote_table(stored.named)} ENABLE"
            )
        return stored.statement(enabled=state == ENABLED)

    def _create(self, stored: StoredObject, statement: bytes, live: Optional[StoredObject]) -> None:
        primary = self._primary
        if live is not None:
            self._keep(live)
        collation = self._survey.live_collation(stored.schema)
        borrowed = bool(stored.collation) and stored.collation != collation
        try:
            if borrowed:
                self._notes.add(notes.COLLATION, [stored.schema], collation)
                set_collation(primary, stored.schema, stored.collation)
            primary.execute(f"USE {identifier(stored.schema)}")
            if live is not None and live.kind != VIEW:
                primary.execute(f"DROP {live.kind} {quote_table(live.named)}")
            primary.execute_as_created(statement, stored.settings)
        finally:
            if borrowed and primary.session.usable:
                _reset_collations(primary, self._notes)
        found = catalog.find(primary.session, stored, within=primary.within)
        if found is None:
            self.remarks.append(f"The {stored} was not created, because its schedule has ended.")
            return
        self.created += 1
        if found.digest != stored.digest:
            self.remarks.append(
                f"Check the {stored}: SHOW CREATE {stored.kind} differs between the primary and the restored copy."
            )

    def _keep(self, live: StoredObject) -> None:
        table = self._survey.names.replaced_definitions(live.schema)
        self._primary.execute(_KEPT.format(quote_table(table)))
        grants = ";\n".join(grant.statement(live.kind, live.named) for grant in live.grants)
        self._primary.session.execute(
            f"INSERT INTO {table_sql(table)} VALUES (NULL, %s, %s, UNHEX(%s), %s, %s, %s)",
            (live.kind, live.name, live.encoded, json.dumps(dict(live.settings)), live.state, grants),
            within=self._primary.within,
        )


def set_collation(primary: Staging, schema: str, collation: str) -> None:
    primary.execute(f"ALTER DATABASE {identifier(schema)} COLLATE {identifier(collation)}")


def _reset_collations(primary: Staging, journal: notes.Notes) -> None:
    for key, collation in journal.read(notes.COLLATION):
        if key[0] in primary.schemas():
            set_collation(primary, key[0], collation)
        journal.remove(notes.COLLATION, key)


def settle(primary: Staging, journal: notes.Notes) -> list[str]:
    """Apply the collations and grants in the notes. Return a line for each grant whose account no longer exists."""
    _reset_collations(primary, journal)
    remarks = []
    for key, given in journal.read(notes.GRANTS):
        kind, routine = key[0], TableName(*key[1:])
        try:
            for grant in (Grant(**each) for each in given):
                if primary.session.one(_ACCOUNT, (grant.user, grant.host), within=primary.within):
                    primary.execute(grant.statement(kind, routine))
                else:
                    remarks.append(f"{grant.account} no longer exists, so it has no grant on {shown(routine)}.")
        except StatementFailed as error:
            # The run was interrupted before it created the routine. The note is for the run that does.
            if error.errno != ER.SP_DOES_NOT_EXIST:
                raise
        else:
            journal.remove(notes.GRANTS, key)
    return remarks
