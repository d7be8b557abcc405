# SPDX-License-Identifier: BSD-2-Clause
"""Atomically swap the restored table in, and keep the live table under another name.

Foreign keys, triggers and the AUTO_INCREMENT counter do not follow a table's name, so they are created on the restored
table first. A swap interrupted before the RENAME TABLE starts over; after it, only the cleanup is repeated.
"""

from __future__ import annotations

import re
from typing import Optional

from ...binlog.statement_names import TableName
from ...errors import HaError
from ...refusal import Refusal
from . import orphans, policy
from .definition import CHECK, Definition, Facts, ForeignKey, TableSnapshot, identifier, quote_table
from .names import StagingNames
from .staging_table import Primary, no_restored_table_error

_COUNTER = re.compile(r"AUTO_INCREMENT=(\d+)")


class Swap:
    """One swap. After ``run``, ``renamed`` lists the triggers and constraints that have new names."""

    def __init__(self, primary: Primary, staging: StagingNames, snapshot: Optional[TableSnapshot]) -> None:
        self._primary = primary
        self._staging = staging
        self._snapshot = snapshot
        self._schema = primary.table.schema
        self.renamed: list[str] = []

    def _named(self, name: str) -> TableName:
        return TableName(self._schema, name)

    def run(self, *, dry: bool = False) -> bool:
        """Swap the tables. Return False if they were already swapped.

        :raises HaError: the swap was refused; all reasons are in the evidence.
        """
        existing = self._primary.names()
        live = self._primary.facts(self._primary.table.table)
        if self._staging.restored not in existing:
            if live is None:
                raise no_restored_table_error(self._primary.table)
            if self._staging.before in existing and not dry:
                self._release_previous_table()
            return False
        restored = self._primary.require_facts(self._staging.restored)
        keys = self._foreign_keys(live)
        against = policy.swap_refusals(live, restored, orphans.count(self._primary, restored, keys))
        if against:
            raise Refusal(against).as_error()
        if not dry:
            self._swap(live, restored, keys)
        return True

    def _foreign_keys(self, live: Optional[Facts]) -> tuple[ForeignKey, ...]:
        definition = self._definition(live)
        if definition is not None:
            return definition.foreign_keys
        raise HaError(
            "recover_copy_gone",
            f"cannot swap: {self._schema}.{self._primary.table.table} was dropped, and the restored copy that has its"
            " triggers and foreign keys no longer exists",
            next_step="Run recover_table with the recovery target again to recreate the copy, then swap.",
        )

    def _swap(self, live: Optional[Facts], restored: Facts, keys: tuple[ForeignKey, ...]) -> None:
        self._copy_triggers(live, restored)
        self._name_checks(live)
        self._drop_foreign_keys(restored)
        self._add_foreign_keys(live, keys)
        try:
            late = orphans.count(self._primary, restored, keys)
            if any(late.values()):
                raise Refusal(policy.swap_refusals(None, restored, late)).as_error()
            self._exchange(live)
        except HaError:
            # Left on the staging table, the foreign keys would block changes to the parent tables.
            if self._primary.session.usable:
                left = self._primary.facts(self._staging.restored)
                if left is not None:
                    self._drop_foreign_keys(left)
            raise
        self._release_previous_table()

    # --- triggers and constraints ------------------------------------------------------------------------------------
    def _new_name(self, name: str, live: Optional[Facts]) -> str:
        """Return the name for a trigger or constraint: a new one if the live table still uses the original."""
        if live is None:
            return name
        own = self._staging.unique_name(name)
        self.renamed.append(f"{name} is now {own}")
        return own

    def _name_checks(self, live: Optional[Facts]) -> None:
        """Record the new names that explicitly named CHECK constraints got when the staging table was created."""
        definition = self._definition(live)
        if definition is None:
            return
        for part in definition.parts:
            if part.kind == CHECK and not definition.is_generated(part.name):
                self.renamed.append(f"{part.name} is now {self._staging.unique_name(part.name)}")

    def _definition(self, live: Optional[Facts]) -> Optional[Definition]:
        """Return the definition to match: the live table's, or the copy's if the live table was dropped."""
        if live is not None:
            return live.definition
        return self._snapshot.definition if self._snapshot is not None else None

    def _copy_triggers(self, live: Optional[Facts], restored: Facts) -> None:
        primary = self._primary
        for trigger in restored.triggers:
            primary.execute(f"DROP TRIGGER IF EXISTS {quote_table(self._named(trigger.name))}")
        triggers_to_create = (
            live.triggers if live is not None else self._snapshot.triggers if self._snapshot is not None else ()
        )
        if not triggers_to_create:
            return
        query = "SELECT @@SESSION.sql_mode AS sql_mode, @@SESSION.collation_connection AS collation"
        before = primary.session.one(query, within=primary.within)
        for trigger in triggers_to_create:
            self._set_session_context(trigger.sql_mode, trigger.collation)
            primary.execute(trigger.create(restored.named, self._new_name(trigger.name, live)))
        self._set_session_context(str(before["sql_mode"]), str(before["collation"]))

    def _set_session_context(self, sql_mode: str, collation: str) -> None:
        values = (sql_mode, collation)
        self._primary.session.execute(
            "SET SESSION sql_mode = %s, SESSION collation_connection = %s", values, within=self._primary.within
        )

    def _add_foreign_keys(self, live: Optional[Facts], keys: tuple[ForeignKey, ...]) -> None:
        if not keys:
            return
        restored, definition = self._named(self._staging.restored), self._definition(live)
        added = []
        for key in keys:
            # A generated constraint name changes automatically when the table is renamed.
            generated = definition is not None and definition.is_generated(key.name)
            name = "" if generated else f"CONSTRAINT {identifier(self._new_name(key.name, live))} "
            parent = restored if key.parent == self._primary.table else key.parent
            columns, others = (", ".join(map(identifier, each)) for each in (key.columns, key.parent_columns))
            added.append(
                f"ADD {name}FOREIGN KEY ({columns}) REFERENCES {quote_table(parent)} ({others}) {key.rest}".strip()
            )
        # With foreign_key_checks on, ALTER TABLE would copy the table, here and on every replica.
        self._primary.execute("SET SESSION foreign_key_checks = 0")
        self._primary.execute(f"ALTER TABLE {quote_table(restored)} {', '.join(added)}")
        self._primary.execute("SET SESSION foreign_key_checks = 1")

    def _drop_foreign_keys(self, table: Facts) -> None:
        dropped = ", ".join(f"DROP FOREIGN KEY {identifier(key.name)}" for key in table.definition.foreign_keys)
        if dropped:
            self._primary.execute(f"ALTER TABLE {quote_table(table.named)} {dropped}")

    # --- the rename --------------------------------------------------------------------------------------------------
    def _exchange(self, live: Optional[Facts]) -> None:
        restored, now = quote_table(self._named(self._staging.restored)), quote_table(self._primary.table)
        if live is None:
            self._primary.execute(f"RENAME TABLE {restored} TO {now}")
            return
        before = quote_table(self._named(self._staging.before))
        self._primary.execute(f"LOCK TABLES {now} WRITE, {restored} WRITE")
        try:
            # Do not reuse AUTO_INCREMENT values that were assigned after the restore point.
            counters = [self._counter(name) for name in (self._primary.table.table, self._staging.restored)]
            if counters[0] > counters[1]:
                self._primary.execute(f"ALTER TABLE {restored} AUTO_INCREMENT = {counters[0]}")
            self._primary.execute(f"RENAME TABLE {now} TO {before}, {restored} TO {now}")
        finally:
            if self._primary.session.usable:
                self._primary.execute("UNLOCK TABLES")

    def _counter(self, name: str) -> int:
        found = self._primary.facts(name)
        match = _COUNTER.search(found.definition.tail) if found else None
        return int(match[1]) if match else 0

    def _release_previous_table(self) -> None:
        """Drop the foreign keys of the previous table, so that it does not block changes to its parent tables."""
        before = self._primary.facts(self._staging.before)
        if before is not None:
            self._drop_foreign_keys(before)
